// SPDX-License-Identifier: Apache-2.0
//
// Sums of `CASE WHEN condition THEN value ELSE 0 END` over numerics, in batches of few groups. The
// zero has another scale than the values, so the CASE would widen every row to a full numeric.
// Instead the values are added as they are, and the zeros are only counted.
#include "base/scratch.h"
#include "exec/agg/agg.h"
#include "func/numeric/sum.h"

struct AggWhen {
    Eval *condition, *value;
};

static bool is_plain_zero(const Expr *expr)
{
    const Numeric *value = &expr->constant.numeric;

    return expr->kind == EXPR_CONST && !expr->constant.is_null &&
           type_phys(expr->constant.type) == PHYS_NUMERIC && value->kind == NUMERIC_FINITE &&
           value->coefficient == 0 && value->scale == 0;
}

Status agg_when_compile(Worker *worker, const AggItem *item, const Visible *visible, AggWhen **out)
{
    Status st = OK;
    const Expr *arg = item->expr->args[0];

    if (item->expr->agg.filter || arg->kind != EXPR_CASE || arg->args_count != 3 ||
        arg->type.typmod >= 0 || !is_plain_zero(arg->args[2]) || expr_has_subquery(arg))
        return OK;
    const Expr *value = arg->args[1];
    if (value->kind == EXPR_CAST && value->type.typmod < 0 &&
        value->args[0]->type.oid == OID_NUMERIC)
        value = value->args[0];
    AggWhen *when = *out = scope_new(worker->scope, AggWhen);
    TRY(eval_compile(worker, arg->args[0], visible, &when->condition));
    TRY(eval_compile(worker, value, visible, &when->value));
    eval_may_narrow(when->value);
done:
    return st;
}

Status agg_when_push(AggState *state, const AggStage *self, uint32_t at, const Batch *in)
{
    Status st = OK;
    Worker *worker = state->worker;
    AggGroups *groups = state->few;
    uint32_t *rows = scope_new_scratch(worker->batch, uint32_t, in->rows_count + 1);
    const Vector *v;
    Batch passed;

    TRY(eval_run(worker, state->whens[at]->condition, in, &v));
    uint32_t count = eval_select_true(v, in->rows_count, rows), zeros[AGG_FEW_MAX];
    memcpy(zeros, groups->rows_of, sizeof zeros);
    for (uint32_t i = 0; i < groups->few.groups_count; i++)
        groups->states[i] =
            agg_item_state(self, at, agg_tuple_states(state->table, groups->tuples[i]));
    for (uint32_t i = 0; i < count; i++) {
        state->states[i] = groups->states[groups->codes[rows[i]]];
        zeros[groups->codes[rows[i]]]--;
    }
    for (uint32_t i = 0; i < groups->few.groups_count; i++)
        ((NumericSum *)groups->states[i])->count += zeros[i];
    if (count == 0)
        goto done;
    batch_slice(&passed, worker->batch, in, rows, count);
    TRY(eval_run(worker, state->whens[at]->value, &passed, &v));
    TRY(agg_update(state, self, at, &v, count));
done:
    return st;
}
