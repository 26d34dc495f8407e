// SPDX-License-Identifier: Apache-2.0
//
// Two operators that try a cheap first input, and run the steps of the second only if they must.
//
// SETOP_ENOUGH: the rows of the first input are held back. If they reach its LIMIT they are the
// result; otherwise they are dropped.
// SETOP_HEAD: they are passed on at once. If the reader wants more, the second input follows
// without that many rows.
#include "exec/demand/pace.h"
#include "exec/limit.h"
#include "exec/row_store.h"

typedef struct Enough {
    Stage stage; /* SETOP_HEAD */
    const Expr *count;
    RowStore *rows;
    uint64_t seen_count, skipped_count; /* of the input that is running */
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

static Status end_head(Query *query, void *arg)
{
    Enough *self = arg;
    int64_t count;
    Status st = eval_count(query, self->count, false, &count);

    if (self->seen_count < (uint64_t)count || limit_is_reached(&self->stage) ||
        pace_reader_is_done(query, &self->stage))
        self->choice->next = *self->behind_rest;
    self->skipped_count = self->seen_count;
    self->seen_count = 0;
    return st;
}

static Status head_push(Worker *worker, Stage *stage, void *state UNUSED, const Batch *in)
{
    Enough *self = (Enough *)stage;
    uint64_t repeated = self->skipped_count - MIN(self->seen_count, self->skipped_count);
    Batch rest;

    self->seen_count += in->rows_count;
    if (repeated == 0)
        return stage_emit(worker, stage, in);
    if (repeated >= in->rows_count)
        return OK;
    batch_range(&rest, worker->batch, in, (uint32_t)repeated, in->rows_count - (uint32_t)repeated);
    return stage_emit(worker, stage, &rest);
}

Status build_enough(Query *query, const Plan *plan, Stage *to)
{
    Status st = OK;
    static const StageOps head_ops = {.name = "head", .push = head_push};
    Enough *self = scope_new(query->scope, Enough);
    const Plan *limit = plan->children[0];
    bool is_head = plan->setop.op == SETOP_HEAD;

    while (limit->kind == PLAN_PROJECT)
        limit = limit->children[0];
    ASSERT(limit->kind == PLAN_LIMIT);
    self->count = limit->limit.limit;
    if (is_head) {
        to = stage_init(query, &self->stage, &head_ops, to, true);
    } else {
        self->rows = scope_new(query->scope, RowStore);
        row_store_init(self->rows, query->scope, plan_column_types(query->scope, plan),
                       plan->columns_count);
    }
    TRY(build_plan(query, plan->children[0], is_head ? to : store_stage_new(query, self->rows)));
    Step **link = query->steps_end;
    query_add_step(query, is_head ? end_head : choose, self);
    self->choice = *link;
    TRY(build_plan(query, plan->children[1], to));
    self->behind_rest = query->steps_end;
    if (!is_head)
        pipeline_add(query, store_source_new(query, &self->rows), to);
done:
    return st;
}
