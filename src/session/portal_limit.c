// SPDX-License-Identifier: Apache-2.0
//
// Counts the rows of a lazy portal across fetches.
// See portal_limit.h.
#include "session/portal_limit.h"

#include "types/compare.h"

Plan *portal_limit_find(Plan *top)
{
    for (; top->kind == PLAN_PROJECT; top = top->children[0]) {
        for (uint32_t i = 0; i < top->columns_count; i++) {
            if (top->project.exprs.data[i]->kind != EXPR_COLUMN)
                return NULL;
        }
    }
    if (top->kind != PLAN_LIMIT)
        return NULL;
    for (uint32_t i = 0; i < top->limit.keys_count; i++) {
        if (top->limit.keys[i].expr->kind != EXPR_COLUMN)
            return NULL;
    }
    return top;
}

/* Leaves *out as it is if the count is absent or NULL. */
static Status evaluate(Ctx *ctx, Scope *scope, const Expr *expr, const ExecEnv *env, int64_t *out)
{
    Vector value;
    Status st = expr ? exec_eval(ctx, scope, expr, env, NULL, &value) : OK;

    if (st == OK && expr && !vector_is_null(&value, 0))
        *out = vector_at(&value, int64_t, 0);
    return st;
}

Status portal_limit_start(Ctx *ctx, PortalLimit *self, const ExecEnv *env)
{
    Status st = OK;
    int64_t skip = 0, left = INT64_MAX;

    TRY(evaluate(ctx, self->scope, self->limit->limit.offset, env, &skip));
    TRY(evaluate(ctx, self->scope, self->limit->limit.limit, env, &left));
    if (skip < 0)
        FAIL(ctx, E_INVALID_ROW_COUNT_IN_OFFSET, "OFFSET must not be negative");
    if (left < 0)
        FAIL(ctx, E_INVALID_ROW_COUNT_IN_LIMIT, "LIMIT must not be negative");
    self->skip = (uint64_t)skip;
    self->left = (uint64_t)left;
done:
    return st;
}

uint64_t portal_limit_input(const PortalLimit *self, uint64_t wanted)
{
    if (self->limit == NULL)
        return wanted;
    return self->left ? self->skip + MIN(wanted, self->left) : self->last_keys != NULL;
}

static Datum sort_key(const PortalLimit *self, const Batch *in, uint32_t row, uint32_t key)
{
    return datum_from_vector(&in->columns[self->limit->limit.keys[key].expr->column.slot], row);
}

static bool admits(PortalLimit *self, const Batch *in, uint32_t row)
{
    uint32_t keys = self->limit->limit.keys_count;

    if (self->left == 0) {
        for (uint32_t i = 0; self->last_keys && i < keys; i++) {
            Datum key = sort_key(self, in, row, i);
            if (!datum_equal(&key, &self->last_keys[i]))
                self->last_keys = NULL;
        }
        return self->last_keys != NULL;
    }
    if (--self->left == 0 && self->limit->limit.with_ties) {
        self->last_keys = scope_new_array(self->scope, Datum, keys + 1);
        for (uint32_t i = 0; i < keys; i++) {
            Datum key = sort_key(self, in, row, i);
            self->last_keys[i] = datum_copy(self->scope, &key);
        }
    }
    return true;
}

void portal_limit_apply(PortalLimit *self, Scope *scope, const Batch *in, Batch *out)
{
    uint32_t first = (uint32_t)MIN(self->skip, in->rows_count), end = first;
    uint32_t count = self->top->columns_count;
    Batch selected = {in->rows_count, count, scope_new_array(scope, Vector, count + 1)};

    self->skip -= first;
    while (end < in->rows_count && admits(self, in, end))
        end++;
    for (uint32_t i = 0; i < count; i++) {
        int32_t slot = (int32_t)i;
        for (const Plan *plan = self->top; plan != self->limit; plan = plan->children[0])
            slot = plan->project.exprs.data[slot]->column.slot;
        selected.columns[i] = in->columns[slot];
    }
    *out = (Batch){0};
    if (end > first)
        batch_range(out, scope, &selected, first, end - first);
}
