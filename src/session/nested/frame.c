// SPDX-License-Identifier: Apache-2.0
//
// Keeps the stack of statement frames, and gives running code its subtransactions, transaction
// control, casts and lock waits. See nested.h.
#include "session/audit/audit.h"
#include "session/open_query.h"
#include "session/route/delegation.h"
#include "session/route/move.h"
#include "session/run/lifecycle.h"
#include "session/session_cursor.h"
#include "session/session_int.h"
#include "session/session_replay.h"
#include "sql/parse/parse.h"
#include "types/cast.h"

/* PostgreSQL's default max_stack_depth. */
#define STACK_BYTES_MAX ((uintptr_t)2 << 20)

static Status wait_in_place(void *session, Ctx *ctx)
{
    return session_wait_for_lock(session, ctx);
}

void nested_init(Session *session)
{
    session->nested.waiter = (TxnWaiter){.wait = wait_in_place, .arg = session};
    session->nested.epochs = strmap_new(session->scope);
    session->info.routines = &routine_hooks;
}

Status nested_enter(Session *session, NestedFrame *frame)
{
    Status st = OK;
    NestedState *state = &session->nested;
    uintptr_t here = (uintptr_t)__builtin_frame_address(0);

    if (session->request.on_loop)
        return STATUS_TO_POOL;
    if (state->frame == NULL)
        state->stack_base = here;
    if (here + STACK_BYTES_MAX < state->stack_base) {
        error_raise(&session->ctx, E_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
        error_hint(&session->ctx, "Check for a function or trigger that calls itself without end.");
        return E_STATEMENT_TOO_COMPLEX;
    }
    TRY(ctx_check_cancel(&session->ctx));
    if (session->txn == NULL)
        TRY(session_txn_ensure(session));
    if (session_coordinates(session) && !txn_runs_delegated_routines(session->txn))
        TRY(move_to_leader(session, &session->ctx)); /* its plan did not show the call */
    txn_frame_push(session->txn, &frame->txn);
    frame->outer = state->frame;
    /* In the past all frames have one snapshot, except those of a policy, which see the present. */
    bool outer_inherits = frame->outer && frame->outer->inherits && !txn_past(session->txn);
    frame->inherits = frame->read_only && (outer_inherits || frame->txn.suspends);
    if (frame->inherits)
        frame->inherited =
            outer_inherits ? frame->outer->inherited : txn_frame_snapshot(&frame->txn);
    state->frame = frame;
    state->last_txn = txn_id(session->txn);
    state->waiter.in_place++;
done:
    return st;
}

void nested_leave(Session *session)
{
    NestedState *state = &session->nested;

    txn_frame_pop(session->txn, &state->frame->txn);
    state->frame = state->frame->outer;
    state->waiter.in_place--;
}

Status nested_need_held_rows(Session *session)
{
    HeldRows *rows = session->nested.held_rows;

    if (rows == NULL)
        return OK;
    rows->are_needed = true;
    if (!rows->are_waiting)
        return OK;
    /* No client gets this error, and WHEN OTHERS does not catch its code. */
    return error_raise(&session->ctx, E_QUERY_CANCELED, "earlier rows must be written first");
}

void nested_context(const Session *session, StrBuf *out)
{
    for (const NestedFrame *frame = session->nested.frame; frame; frame = frame->outer) {
        if (frame->describe == NULL)
            continue;
        if (frame->running)
            strbuf_printf(out, "\nSQL statement \"%.*s\"", STR_ARGS(frame->running->text));
        strbuf_append_c(out, out->len ? "\n" : "");
        frame->describe(frame->describe_arg, out);
    }
}

const Catalog *nested_catalog(const Session *session)
{
    return session->catalog;
}

bool nested_setting_is_on(const Session *session, SettingId id)
{
    return settings_bool(session->settings, id);
}

Status nested_bind_collation(Session *session, Scope *scope, const AstName *name,
                             DeclaredType *type)
{
    BindEnv env;

    session_bind_env(session, &env, NULL, 0);
    return sql_bind_collation(&session->ctx, scope, &env, name, type->base.oid, &type->collation);
}

Status nested_bind_type(Session *session, Scope *scope, const AstTypeName *name, DeclaredType *out)
{
    BindEnv env;

    session_bind_env(session, &env, NULL, 0);
    return routine_bind_type(&session->ctx, scope, &env, name, out);
}

const char *nested_type_name(Session *session, Scope *scope, SqlType type)
{
    BindEnv env;

    session_bind_env(session, &env, NULL, 0);
    return sql_type_format(&env, scope, type);
}

static Status convert_by_user_cast(Session *session, Scope *scope, SqlType type, Datum *value)
{
    Status st = OK;
    Scope *own = scope_open(scope, "cast");
    Str text = str_from(
        scope_printf(own, "SELECT $1::%s", nested_type_name(session, own, sql_type(type.oid))));
    Arguments args = routine_arguments(NULL, value, 1);
    NestedQuery *query = scope_new(own, NestedQuery);
    AstList parsed;
    Datum result;

    TRY(sql_parse(&session->ctx, own, text, &parsed));
    nested_query_init(query, own, text, ((AstStatement *)parsed.items[0])->body);
    TRY(nested_value(session, own, query, &args.variables, &result));
    *value = datum_copy(scope, &result);
    if (!value->is_null && !type_equal(value->type, type))
        TRY(cast_datum(&session->ctx, scope, value, type, false, &session->io, value));
done:
    scope_close(own);
    return st;
}

static bool has_user_cast(Session *session, Scope *scope, Oid from, Oid to)
{
    const UserCast *cast = catalog_cast(session->catalog, scope, from, to);

    if (cast == NULL && type_info(from)->element && type_info(to)->element)
        cast =
            catalog_cast(session->catalog, scope, type_info(from)->element, type_info(to)->element);
    return cast && cast->context != 'e';
}

static Status convert(Session *session, Scope *scope, SqlType type, Datum *value)
{
    Status st = OK;
    Datum from = *value;
    StrBuf text = {0};

    if (from.is_null) {
        *value = datum_null(type);
        return OK;
    }
    if (from.type.oid == OID_INT4 && type.oid == OID_INT8) {
        *value = (Datum){.type = type, .int64 = from.int32};
        return OK;
    }
    CastMethod built_in = cast_find(from.type.oid, type.oid, CAST_ASSIGNMENT);
    /* A user's cast takes the place of a conversion through text. */
    if (built_in != CAST_FUNCTION && built_in != CAST_BINARY &&
        has_user_cast(session, scope, from.type.oid, type.oid)) {
        TRY(convert_by_user_cast(session, scope, type, value));
    } else if (built_in != CAST_NONE) {
        TRY(cast_datum(&session->ctx, scope, &from, type, false, &session->io, value));
    } else {
        type_output_datum(&text, &from, &session->io);
        TRY(type_input(&session->ctx, scope, type, str_copy(scope, strbuf_str(&text)), &session->io,
                       value));
    }
    value->type = type;
done:
    strbuf_free(&text);
    return st;
}

Status nested_cast(Session *session, Scope *scope, DeclaredType type, Datum *value)
{
    Status st = OK;
    NestedQuery *check;

    if (!type_equal(value->type, type.base))
        TRY(convert(session, scope, type.base, value));
    if (type.domain == 0)
        return OK;
    Arguments args = routine_arguments(NULL, value, 1);
    TRY(routine_domain_query(session, scope, type.domain, &check));
    TRY(nested_value(session, scope, check, &args.variables, &(Datum){0}));
done:
    return st;
}

void nested_savepoint(Session *session, Savepoint *savepoint)
{
    *savepoint = (Savepoint){0};
    session_push_savepoint(session, savepoint);
}

void nested_release(Session *session, Savepoint *savepoint, bool roll_back)
{
    uint32_t at = 0;
    void *portal;
    Str name;

    if (roll_back) {
        session_audit_handled(session);
        session_close_cursors_since(session, savepoint);
        session_settings_rollback(session, savepoint);
        txn_cancel_wait(session->txn);
        txn_rollback_to(session->txn, savepoint->mark);
        session_undo_remote_writes(session, savepoint);
    }
    session_settings_release(session, savepoint);
    while (strmap_next(session->portals, &at, &name, &portal)) {
        if (((Portal *)portal)->savepoint == savepoint)
            ((Portal *)portal)->savepoint = savepoint->outer;
    }
    session_set_savepoints(session, savepoint->outer);
}

Status nested_end_transaction(Session *session, bool commit, bool chain)
{
    Status st = OK;
    Isolation isolation = session->isolation;
    bool read_only = session->read_only, waits;

    if (!session->nested.frame->may_commit)
        FAIL(&session->ctx, E_INVALID_TRANSACTION_TERMINATION, "invalid transaction termination");
    if (session->savepoints)
        FAIL(&session->ctx, E_INVALID_TRANSACTION_TERMINATION,
             "cannot %s while a subtransaction is active", commit ? "commit" : "roll back");
    TRY(move_to_leader(session, &session->ctx));
    if (!commit)
        TRY(open_queries_complete(session));
    /* Running the CALL again would repeat what it has committed. */
    replay_forbid(session);
    if (commit)
        TRY(session_txn_commit(session, &waits));
    else
        session_txn_abort(session);
    if (chain) {
        session->isolation = isolation;
        session->read_only = read_only;
    }
    TRY(session_txn_ensure(session));
    replay_forbid(session);
    session->routing.has_led = session->routing.context.is_leader;
done:
    return st;
}

bool session_is_replica_role(const Session *session)
{
    return settings_int(session->settings, SETTING_REPLICATION_ROLE) == 1;
}

uint32_t nested_trigger_depth(const Session *session)
{
    uint32_t depth = 0;

    for (const NestedFrame *frame = session->nested.frame; frame; frame = frame->outer)
        depth += frame->trigger != NULL;
    return depth;
}
