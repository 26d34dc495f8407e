// SPDX-License-Identifier: Apache-2.0
//
// Calls routines for the executor. Each call gets a statement frame and, for its duration, the role
// and settings that its definition asks for.
#include "catalog/acl.h"
#include "catalog/property/property.h"
#include "catalog/sync/versions.h"
#include "commands/introspect/object_address.h"
#include "exec/agg/agg_routine.h"
#include "exec/eval/scalar.h"
#include "exec/row_store.h"
#include "os/clock.h"
#include "session/open_query.h"
#include "session/route/cursors.h"
#include "session/route/move.h"
#include "session/routine/hold.h"
#include "session/routine/routine_int.h"

#define LEADER_CALLS 16u

static Str save_setting(const Settings *settings, Scope *scope, Str name)
{
    SettingId id = setting_find(name);

    return str_copy(scope, id == SETTINGS_COUNT ? settings_custom(settings, name)
                                                : settings_show(settings, scope, id));
}

/* The value that a commit would leave. SET changes it, and SET LOCAL does not. */
static Str lasting_setting(const Session *session, Scope *scope, Str name)
{
    return session->settings_after ? save_setting(session->settings_after, scope, name) : (Str){0};
}

static Status restore_setting(Session *session, Str name, Str value)
{
    SettingId id = setting_find(name);

    if (id != SETTINGS_COUNT)
        return settings_set(&session->ctx, session->settings, id, value);
    settings_set_custom(session->settings, name, value);
    return OK;
}

/* Triggers are an edge's own, unlike the definitions that its role exists for. */
static bool runs_as_owner(const Invocation *invocation, const Routine *routine)
{
    const Session *session = invocation->session;

    return routine->security_definer ||
           (session->role_state.is_edge && invocation->trigger &&
            session->role == session->login_role && routine->head.object.oid >= OID_USER_MIN &&
            !property_is_true(&invocation->trigger->trigger->head.object, PROPERTY_BORROWED));
}

/* The role that the routine runs as; 0: the caller. */
static Oid role_of(const Invocation *invocation, const Routine *routine)
{
    if (runs_as_owner(invocation, routine))
        return routine->head.object.owner;
    return invocation->call->role == invocation->session->role ? OID_INVALID
                                                               : invocation->call->role;
}

/* The routine would decide by old rows, which may grant what has since been revoked. Within a
   policy it reads the present. */
static Status check_past_as_owner(Session *session, const Object *routine)
{
    Timestamp past = session->txn ? txn_past(session->txn) : 0;

    if (!past || txn_snapshot_ts(session->txn) != past ||
        acl_has_role(session->catalog, session->role, routine->owner))
        return OK;
    return error_raise(&session->ctx, E_INSUFFICIENT_PRIVILEGE,
                       "cannot read the past with the rights of the owner of \"%s\"",
                       routine->name.ptr);
}

static Status run_configured(Invocation *invocation, const Compiled *compiled)
{
    Status st = OK;
    Session *session = invocation->session;
    const Routine *routine = compiled->call->routine;
    Str *saved = scope_new_array(invocation->scope, Str, routine->settings_count + 1);
    Str *lasting = scope_new_array(invocation->scope, Str, routine->settings_count + 1);
    Oid caller = session->role;
    bool restricted = session->role_state.restricted;
    Oid role = role_of(invocation, routine);
    bool switches = role != OID_INVALID;
    uint32_t applied = 0;

    if (switches && (st = check_past_as_owner(session, &routine->head.object)) != OK)
        return st;
    invocation->frame.may_commit = false;
    invocation->frame.invoker = switches ? caller : OID_INVALID;
    if (switches && invocation->call->role) /* the centre must not act in the writer's name */
        invocation->frame.invoker = invocation->call->role;
    if (switches)
        session_switch_role(session, role, true);
    for (; applied < routine->settings_count; applied++) {
        const RoutineSetting *setting = &routine->settings[applied];
        saved[applied] = save_setting(session->settings, invocation->scope, setting->name);
        TRY(session_set(session, setting->name, setting->value, true));
        lasting[applied] = lasting_setting(session, invocation->scope, setting->name);
    }
    st = compiled->language->run(invocation, compiled->body);
    for (uint32_t i = 0; st == OK && i < applied; i++) { /* a plain SET outlasts the routine */
        Str now = lasting_setting(session, invocation->scope, routine->settings[i].name);
        if (now.ptr && !str_equal(now, lasting[i]))
            saved[i] = now;
    }
done:
    for (; applied > 0; applied--) {
        Status restored =
            restore_setting(session, routine->settings[applied - 1].name, saved[applied - 1]);
        st = st == OK ? restored : st;
    }
    if (switches)
        session_switch_role(session, caller, restricted);
    if (routine->settings_count)
        session_apply_settings(session);
    session_check_names(session); /* the calling statement points at the search path */
    return st;
}

static Status run_body(Invocation *invocation, const Compiled *compiled)
{
    const Routine *routine = compiled->call->routine;

    if (role_of(invocation, routine) || routine->settings_count)
        return run_configured(invocation, compiled);
    return compiled->language->run(invocation, compiled->body);
}

static bool is_tracked(const Session *session, const Compiled *compiled)
{
    enum { TRACK_NONE, TRACK_PL, TRACK_ALL }; /* the choices of track_functions */
    int64_t needed = compiled->call->routine->language == LANGUAGE_SQL ? TRACK_ALL : TRACK_PL;

    return settings_int(session->settings, SETTING_TRACK_FUNCTIONS) >= needed &&
           compiled->call->routine->head.object.oid >= OID_USER_MIN;
}

/* Whether a caller on the stack is the same routine, whose total time includes this call's. */
static bool is_recursive(const TrackedCall *call)
{
    const TrackedCall *outer = call->outer;

    while (outer && outer->routine != call->routine)
        outer = outer->outer;
    return outer != NULL;
}

/* As in PostgreSQL, a call that fails is not counted. */
static Status run_tracked(Invocation *invocation, const Compiled *compiled)
{
    SessionUsage *usage = &invocation->session->usage;
    TrackedCall call = {usage->call, compiled->call->routine->head.object.oid};
    int64_t started_ns = clock_mono_ns(), called_ns = usage->called_ns;

    usage->call = &call;
    Status st = run_body(invocation, compiled);

    usage->call = call.outer;
    if (st != OK)
        return st;
    int64_t total_ns = clock_mono_ns() - started_ns;
    int64_t self_ns = total_ns - (usage->called_ns - called_ns);

    usage->called_ns += self_ns;
    usage_add(&usage->counters, call.routine, USAGE_CALLS, invocation->paused == NULL);
    usage_add(&usage->counters, call.routine, USAGE_CALL_SELF_NS, (uint64_t)self_ns);
    if (!is_recursive(&call))
        usage_add(&usage->counters, call.routine, USAGE_CALL_NS, (uint64_t)total_ns);
    return OK;
}

Status routine_invoke(Session *session, Invocation *invocation, Compiled *compiled)
{
    Status st = OK;
    const TriggerFiring *trigger = invocation->trigger;

    invocation->session = session;
    invocation->ctx = &session->ctx;
    if (!invocation->paused)
        invocation->scope = scope_open(invocation->result_scope, "call");
    if (compiled == NULL)
        TRY(routine_compiled(invocation,
                             trigger ? trigger->trigger->function : invocation->call->info.oid,
                             &compiled));
    const Routine *routine = compiled->call->routine;
    if (invocation->call == NULL)
        invocation->call = compiled->call;
    if ((routine->result == OID_TRIGGER && trigger == NULL) ||
        (routine->result == OID_EVENT_TRIGGER && invocation->frame.event == NULL))
        FAIL(&session->ctx, E_FEATURE_NOT_SUPPORTED,
             "trigger functions can only be called as triggers");
    invocation->result = datum_null(invocation->call->result.base);
    invocation->frame.read_only = routine->volatility != VOLATILE;
    invocation->frame.trigger = trigger;
    if (UNLIKELY(compiled->leader_calls) && move_is_possible(session)) {
        compiled->leader_calls--;
        TRY(move_to_leader(session, &session->ctx));
    }
    TRY(nested_enter(session, &invocation->frame));
    st = is_tracked(session, compiled) ? run_tracked(invocation, compiled)
                                       : run_body(invocation, compiled);
    if (UNLIKELY(invocation->frame.has_own_cursors))
        st = cursors_settle_own(session, st);
    nested_leave(session);
    if (st == STATUS_MOVE && session->routing.needs_leader)
        compiled->leader_calls = LEADER_CALLS;
done:
    session->ctx.error.position = 0; /* it would point into the body, not the client's text */
    invocation->compiled = compiled;
    if (!invocation->paused)
        scope_close(invocation->scope);
    return st;
}

void routine_append_signature(const Invocation *invocation, StrBuf *out)
{
    const Routine *routine = invocation->call->routine;
    const TypeIoContext *io = &invocation->session->io;

    if (!routine->head.object.oid ||
        !io->reg_output(io->reg_arg, OID_REGPROCEDURE, routine->head.object.oid, out))
        strbuf_append_str(out, routine->head.object.name);
}

/* The planner evaluates constants and samples with a Ctx of its own. */
static Status check_context(const FuncCall *call)
{
    Session *session = call->session ? call->session->session : NULL;

    if (session && call->ctx == &session->ctx)
        return OK;
    return error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED,
                       "function %s cannot be called in this context", call->func->name);
}

static Status call_once(const FuncCall *call, const Datum *args, uint32_t args_count,
                        Invocation *invocation)
{
    const RoutineCall *site = (const RoutineCall *)call->func;
    Status st = check_context(call);

    if (st != OK)
        return st;
    Session *session = call->session->session;
    invocation->call = site;
    invocation->args = args;
    invocation->columns = site->columns;
    if (args_count > site->args_count) { /* a column definition list */
        RowShape *defined = scope_new(invocation->result_scope, RowShape);
        row_shape_unpack(session->catalog, invocation->result_scope, &args[args_count - 1],
                         defined);
        invocation->columns = defined;
    }
    if (site->info.set)
        invocation->set = set_result_new(invocation->result_scope, site->result.base,
                                         session_result_store(session, invocation->result_scope));
    return routine_invoke(session, invocation, NULL);
}

static void forget_addresses(void *arg)
{
    Session *session = arg;

    session->nested.addresses = NULL;
}

static ObjectAddresses *addresses_of(Session *session)
{
    if (session->nested.addresses == NULL) {
        session->nested.addresses = object_addresses_new(session->txn_scope);
        scope_defer(session->txn_scope, forget_addresses, session);
    }
    return session->nested.addresses;
}

static Status call_scalar(FuncCall *call, const Vector *const *args, uint32_t rows, Vector *out)
{
    Status st = OK;

    if (((const RoutineCall *)call->func)->routine->language == LANGUAGE_INTERNAL) {
        TRY(check_context(call));
        TRY(move_to_leader(call->session->session, call->ctx)); /* as for a query of the catalogs */
        return object_address_call(addresses_of(call->session->session), call, args, rows, out);
    }
    Datum *values = scope_new_array(call->scope, Datum, call->args_count + 1);

    for (uint32_t row = 0; row < rows; row++) {
        Invocation invocation = {.result_scope = call->scope, .result.is_null = true};
        bool skip = false;
        for (uint32_t i = 0; i < call->args_count; i++) {
            values[i] = datum_from_vector(args[i], row);
            skip |= values[i].is_null && call->func->strict;
        }
        if (!skip)
            TRY(call_once(call, values, call->args_count, &invocation));
        scalar_store(call->scope, &invocation.result, row, rows, out);
    }
done:
    return st;
}

static Status call_set(FuncCall *call, const Datum *args, uint32_t args_count, Batch *out,
                       bool *done)
{
    Status st = OK;
    Invocation *invocation = call->state;

    if (invocation == NULL) {
        call->state = invocation = scope_new(call->state_scope, Invocation);
        *invocation = (Invocation){.result_scope = call->state_scope, .may_pause = call->on_demand};
        TRY(call_once(call, args, args_count, invocation));
    } else if (invocation->paused) {
        set_result_clear(invocation->set);
        TRY(routine_invoke(invocation->session, invocation, invocation->compiled));
    }
    TRY(set_result_read(call->ctx, call->scope, invocation->set, out, done));
    *done = *done && !invocation->paused;
done:
    return st;
}

static Status read_transition(FuncCall *call, const Datum *args UNUSED, uint32_t args_count UNUSED,
                              Batch *out, bool *done)
{
    const NestedFrame *frame = ((Session *)call->session->session)->nested.frame;
    const TransitionScan *scan = (const TransitionScan *)call->func;
    const RowStore *rows =
        frame && frame->trigger && frame->trigger->trigger->head.object.oid == scan->info.oid
            ? frame->trigger->tables[scan->is_new ? TRIGGER_NEW_ROW : TRIGGER_OLD_ROW]
            : NULL;

    if (rows == NULL || rows->columns_count != out->columns_count)
        return error_raise(call->ctx, E_UNDEFINED_TABLE,
                           "transition table \"%s\" exists only in its trigger", scan->info.name);
    if (call->state == NULL)
        call->state = scope_new(call->state_scope, uint32_t);
    uint32_t at = (*(uint32_t *)call->state)++;
    *done = at >= rows->batches.count;
    if (!*done)
        *out = rows->batches.data[at];
    return OK;
}

Status routine_fire_now(Session *session, Scope *scope, TriggerFiring *firing)
{
    Invocation invocation = {.trigger = firing, .columns = firing->shape, .result_scope = scope};

    firing->result = NULL;
    return routine_invoke(session, &invocation, NULL);
}

static bool is_enabled(void *arg, const Trigger *trigger)
{
    const Session *session = arg;
    bool is_replica =
        session_is_replica_role(session) || session->nested.synced_table == trigger->head.parent;

    return trigger->mode == TRIGGER_ALWAYS ||
           trigger->mode == (is_replica ? TRIGGER_ON_REPLICA : TRIGGER_ON_ORIGIN);
}

static HeldRows *mind_rows(void *arg, HeldRows *rows)
{
    Session *session = arg;
    HeldRows *before = session->nested.held_rows;

    session->nested.held_rows = rows;
    return before;
}

static Status validate(void *arg, const Routine *routine)
{
    Status st = OK;
    Session *session = arg;
    const Language *language = routine_language(routine);
    Scope *scope = scope_open(session->scope, "validation");
    void *body;

    TRY(language->compile(session, scope, routine, &body));
    if (language->validate)
        TRY(language->validate(session, body));
done:
    scope_close(scope);
    return st;
}

static void enter(void *arg, ActiveStatement *active)
{
    Session *session = arg;

    active->outer = session->nested.active;
    session->nested.active = active;
    session->nested.waiter.in_place += !session->request.on_loop;
}

static void leave(void *arg)
{
    Session *session = arg;

    features_notify(session, FEATURE_STATEMENT_ENDS);
    session->nested.active = session->nested.active->outer;
    session->nested.waiter.in_place -= !session->request.on_loop;
}

/* Runs the action of a foreign key. */
static Status as_role(void *arg, Oid role, Status (*fn)(void *arg), void *fn_arg)
{
    Session *session = arg;
    Oid caller = session->role;
    bool restricted = session->role_state.restricted;

    if (role != caller)
        session_switch_role(session, role, true);
    session->nested.key_actions++;
    Status st = fn(fn_arg);
    session->nested.key_actions--;
    if (role != caller) {
        session_switch_role(session, caller, restricted);
        session_check_names(session);
    }
    return st;
}

static Status is_held(void *session, HoldTest *test, const Datum *row, bool *out)
{
    return session_test_hold(session, test, row, out);
}

const RoutineHooks routine_hooks = {
    .call = call_scalar,
    .call_set = call_set,
    .read_transition = read_transition,
    .aggregate = &agg_routine_kernels,
    .fire = routine_fire,
    .is_enabled = is_enabled,
    .mind_rows = mind_rows,
    .is_held = is_held,
    .validate = validate,
    .enter = enter,
    .leave = leave,
    .as_role = as_role,
};
