// SPDX-License-Identifier: Apache-2.0
//
// Runs the transition, combine and final functions of CREATE AGGREGATE, row by row, with
// PostgreSQL's rules for strict functions and missing initial values.
#include "exec/agg/agg_routine.h"

#include "exec/eval/cell_change.h"
#include "sql/plan/routine_call.h"
#include "types/cast.h"

#define STEP_ARGS_MAX (ARRAY_COUNT(agg_routine_kernels.args) + 1)

typedef struct State {
    ScalarCell cell;
    bool started; /* else the value is the initial one */
} State;

static uint32_t state_bytes(const SqlType *args UNUSED)
{
    return sizeof(State);
}

static Datum current(const RoutineAggregate *agg, const State *state)
{
    return state->started ? state->cell.value : agg->initial;
}

static void compile(const RoutineAggregate *agg, AggregateStep *step)
{
    ExprList operands;

    step->compiled = scalar_compile(agg->scope, step->call);
    step->change = cell_change_new(agg->scope, step->call, 0, &operands);
    if (step->change && (operands.count != 1 || operands.data[0]->kind != EXPR_PARAM ||
                         operands.data[0]->param.at != 1))
        step->change = NULL;
}

static Status run_step(AggCall *call, AggregateStep *step, Scope *scope, const Datum *args,
                       Datum *out)
{
    const RoutineAggregate *agg = (const RoutineAggregate *)call->agg;
    const Datum *params[STEP_ARGS_MAX];
    ScalarEnv env = {call->ctx, scope, call->io, agg->session, params, STEP_ARGS_MAX, NULL};

    for (size_t i = 0; i < STEP_ARGS_MAX; i++)
        params[i] = &args[i];
    if (step->compiled == NULL)
        compile(agg, step);
    return scalar_run(&env, step->compiled, out);
}

static Status keep(AggCall *call, State *state, const Datum *value)
{
    if (call->states_are_copied)
        state->cell.capacity = 0;
    state->started = true;
    return scalar_cell_set(call->ctx, call->scope, &state->cell, value);
}

/* args[0] is left for the state. */
static Status advance(AggCall *call, AggregateStep *step, Scope *scratch, Datum *args, State *state)
{
    Status st = OK;
    const RoutineAggregate *agg = (const RoutineAggregate *)call->agg;
    CellTarget target = {.cell = &state->cell, .scope = call->scope};
    Datum next = args[1];

    for (size_t i = 1; step->strict && i < STEP_ARGS_MAX; i++) {
        if (args[i].is_null)
            return OK;
    }
    if (step->change && state->started && !call->states_are_copied) {
        ScalarEnv env = {
            .ctx = call->ctx, .scope = scratch, .io = call->io, .session = agg->session};
        TRY(cell_change_apply(&env, step->change, &args[1], &target, &next));
        return target.is_changed ? OK : keep(call, state, &next);
    }
    TRY(scalar_cell_refresh(call->ctx, &state->cell));
    args[0] = current(agg, state);
    if (step->strict && args[0].is_null && !state->started)
        TRY(cast_datum(call->ctx, scratch, &args[1], args[0].type, false, call->io, &next));
    else
        TRY(run_step(call, step, scratch, args, &next));
    TRY(keep(call, state, &next));
done:
    return st;
}

static Status update(AggCall *call, const Vector *const *args, uint32_t rows, void *const *states)
{
    Status st = OK;
    RoutineAggregate *agg = (RoutineAggregate *)call->agg;
    Scope *scratch = scope_open(call->scope, "transition");
    Datum values[STEP_ARGS_MAX] = {0};

    for (uint32_t row = 0; row < rows; row++) {
        scope_reset(scratch);
        for (uint32_t i = 0; i < agg->info.args_count; i++) {
            Datum value = datum_from_vector(args[i], row);
            values[i + 1] = value.is_null ? datum_null(sql_type(value.type.oid)) : value;
            if (!value.is_null && type_is_scaled(value.type))
                TRY(cast_datum(call->ctx, scratch, &value, sql_type(OID_NUMERIC), false, call->io,
                               &values[i + 1]));
        }
        TRY(advance(call, &agg->transition, scratch, values, states[row]));
    }
done:
    scope_close(scratch);
    return st;
}

static Status combine(AggCall *call, void *into, const void *from)
{
    RoutineAggregate *agg = (RoutineAggregate *)call->agg;
    State other = *(const State *)from;
    Status st = scalar_cell_refresh(call->ctx, &other.cell);
    Datum values[STEP_ARGS_MAX] = {[1] = other.cell.value};

    if (st != OK || !other.started)
        return st;
    if (!((State *)into)->started)
        return keep(call, into, &values[1]);
    if (agg->combine.call == NULL)
        return error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED,
                           "aggregate %s needs a COMBINEFUNC for this query", agg->info.name);
    return advance(call, &agg->combine, call->scope, values, into);
}

static Status finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    Status st = OK;
    RoutineAggregate *agg = (RoutineAggregate *)call->agg;
    Datum values[STEP_ARGS_MAX] = {0};

    for (uint32_t i = 0; i < agg->info.args_count; i++)
        values[i + 1] = datum_null(sql_type(agg->info.args[i]));
    for (uint32_t i = 0; i < count; i++) {
        TRY(scalar_cell_refresh(call->ctx, &((State *)states[i])->cell));
        Datum result = values[0] = current(agg, states[i]);
        if (agg->final.call)
            TRY(run_step(call, &agg->final, call->scope, values, &result));
        scalar_store(call->scope, &result, i, count, out);
    }
done:
    return st;
}

const AggInfo agg_routine_kernels = {.state_bytes = state_bytes,
                                     .update = update,
                                     .combine = combine,
                                     .finish = finish,
                                     .ordered = true,
                                     .is_routine = true};
