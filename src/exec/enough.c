// SPDX-License-Identifier: Apache-2.0
//
// SETOP_ENOUGH: the rows of the first input are held back. If they reach its LIMIT they are the
// result, and the steps of the second input are skipped; otherwise they are dropped.
#include "exec/exec_int.h"
#include "exec/row_store.h"

typedef struct Enough {
    const Expr *count;
    RowStore *rows;
    Step *choice;
    Step **behind_rest; /* the link that follows the steps of the second input */
} Enough;

static Status choose(Query *query, void *arg)
{
    Enough *self = arg;
    int64_t count;
    Status st = eval_count(query, self->count, false, &count);

    if (st == OK && count >= 0 && self->rows->rows_count >= (uint64_t)count)
        self->choice->next = *self->behind_rest;
    else
        row_store_clear(self->rows);
    return st;
}

Status build_enough(Query *query, const Plan *plan, Stage *to)
{
    Status st = OK;
    Enough *self = scope_new(query->scope, Enough);
    SqlType *types = scope_new_array(query->scope, SqlType, plan->columns_count + 1);
    const Plan *limit = plan->children[0];

    while (limit->kind == PLAN_PROJECT)
        limit = limit->children[0];
    ASSERT(limit->kind == PLAN_LIMIT);
    self->count = limit->limit.limit;
    for (uint32_t i = 0; i < plan->columns_count; i++)
        types[i] = plan->columns[i].type;
    self->rows = scope_new(query->scope, RowStore);
    row_store_init(self->rows, query->scope, types, plan->columns_count);
    TRY(build_plan(query, plan->children[0], store_stage_new(query, self->rows)));
    Step **link = query->steps_end;
    query_add_step(query, choose, self);
    self->choice = *link;
    TRY(build_plan(query, plan->children[1], to));
    self->behind_rest = query->steps_end;
    pipeline_add(query, store_source_new(query, &self->rows), to);
done:
    return st;
}
