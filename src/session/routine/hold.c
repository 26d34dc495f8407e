// SPDX-License-Identifier: Apache-2.0
//
// The session takes the hold's settings while the condition is bound or evaluated, so that they
// also apply inside its routines. See hold.h.
#include "session/routine/hold.h"

#include "commands/retention/hold_settings.h"
#include "exec/trigger/trigger.h"
#include "session/session_int.h"
#include "sql/bind/routine/routine.h"

typedef struct HeldCondition {
    BoundTrigger bound;
    Scalar *compiled; /* NULL before the first row */
} HeldCondition;

typedef struct HoldState {
    Scope *scratch; /* for one row */
    RowShape shape;
    HoldSettings settings;
    HeldCondition own, sessions; /* under the hold's settings, and under the session's */
} HoldState;

static Status open_test(Session *session, HoldTest *test)
{
    HoldState *self = scope_new(test->scope, HoldState);
    BindEnv env;

    session_bind_env(session, &env, NULL, 0);
    self->scratch = scope_open(test->scope, "legal hold");
    self->shape = row_shape_of_relation(catalog_by_oid(session->catalog, test->hold->head.parent));
    self->settings = hold_settings(test->scope, &env, test->hold);
    Status st = hold_check_search_path(&session->ctx, self->scratch, &env, test->hold);
    test->state = st == OK ? self : NULL;
    return st;
}

static Status evaluate(Session *session, const HoldTest *test, HeldCondition *condition,
                       const Datum *row, bool *out)
{
    Status st = OK;
    ScalarEnv env = {.ctx = &session->ctx,
                     .scope = test->state->scratch,
                     .io = &session->io,
                     .session = &session->info};
    TriggerFiring firing = {.shape = &test->state->shape, .rows[TRIGGER_OLD_ROW] = row};

    if (!condition->compiled) {
        BindEnv *names = scope_new(test->scope, BindEnv);

        session_bind_env(session, names, NULL, 0);
        condition->bound = (BoundTrigger){.trigger = test->hold};
        TRY(trigger_bind_condition(&session->ctx, test->scope, names, &condition->bound, NULL));
        condition->compiled = scalar_compile(test->scope, condition->bound.when);
    }
    TRY(trigger_test_condition(env, condition->compiled, &condition->bound.refs, &firing, out));
done:
    return st;
}

static Status evaluate_with_settings(Session *session, const HoldTest *test, const Datum *row,
                                     bool *out)
{
    Status st = OK;
    HoldState *self = test->state;
    const SettingId *ids = self->settings.ids;
    Str saved[HOLD_SETTINGS_COUNT];
    uint32_t count = 0;

    while (count < HOLD_SETTINGS_COUNT) {
        uint32_t at = count++;

        saved[at] =
            str_copy(self->scratch, settings_show(session->settings, self->scratch, ids[at]));
        if (!str_equal(saved[at], self->settings.values[at]))
            TRY(session_set(session, str_from(setting_info(ids[at])->name),
                            self->settings.values[at], true));
    }
    session_check_names(session);
    st = evaluate(session, test, &self->own, row, out);
done:
    for (uint32_t at = 0; at < count; at++) {
        if (str_equal(saved[at], settings_show(session->settings, self->scratch, ids[at])))
            continue;
        Status restored = settings_set(&session->ctx, session->settings, ids[at], saved[at]);
        st = st == OK ? restored : st;
    }
    session_apply_settings(session);
    session_check_names(session); /* the calling statement points at the search path */
    return st;
}

static bool is_unknown_name(Status st)
{
    return st == E_UNDEFINED_FUNCTION || st == E_UNDEFINED_TABLE || st == E_UNDEFINED_OBJECT;
}

/* A hold of an earlier release has no settings. It covers the rows that it did then, and those
   that it does under the server's settings, if its code finds its names there. */
Status session_test_hold(Session *session, HoldTest *test, const Datum *row, bool *out)
{
    Status st = OK;

    if (!test->state)
        TRY(open_test(session, test));
    scope_reset(test->state->scratch);
    st = evaluate_with_settings(session, test, row, out);
    if (test->state->settings.is_recorded || (st == OK ? *out : !is_unknown_name(st)))
        return st;
    error_clear(&session->ctx);
    st = evaluate(session, test, &test->state->sessions, row, out);
done:
    return st;
}
