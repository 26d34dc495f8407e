// SPDX-License-Identifier: Apache-2.0
//
// Three operators that try a cheap first input, and run the steps of the second only if they must.
//
// SETOP_ENOUGH: the rows of the first input are held back. If they reach its LIMIT they are the
// result; otherwise they are dropped.
// SETOP_ATTEMPT: likewise, but they are the result if the first input ends within its budget.
// If it runs for many outer rows, the attempts end once they have cost as much as hashing the
// second. SETOP_HEAD: they are passed on at once. If the reader wants more, the second input
// follows. Both are sorted, and the node above drops the rows that do not come after the head's
// last one. Counting them would not do, since a changed setting can change what a cursor's
// conditions select.
#include "exec/builders.h"
#include "exec/demand/pace.h"
#include "exec/demand/presorted.h"
#include "exec/eval/eval.h"
#include "exec/join/invariant.h"
#include "exec/limit.h"
#include "exec/row_store.h"
#include "sql/plan/fallback.h"

typedef struct Repeats {
    Stage stage;
    const Plan *plan;
    SortKeys keys;
    StrBuf last, key;
    uint64_t head_rows_count;
    enum { IN_HEAD, IN_REPEATS, IN_REST } phase;
} Repeats;

typedef struct Enough {
    Repeats *repeats; /* SETOP_HEAD */
    const Plan *plan;
    const Expr *count; /* of the LIMIT */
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

/* In a query of its own, which can be given up at any point. */
static Status attempt(Query *query, void *arg)
{
    Enough *self = arg;
    Scope *scope = scope_open(query->scope, "attempt");
    Query *own = query_new(query->ctx, scope, query->env, query, query->outer);
    int64_t granted = MIN(self->plan->setop.work, query->budget ? *query->budget : INT64_MAX);
    int64_t left = granted;

    own->depth = query->depth;
    own->counted = self->choice->node;
    own->workers_max = 1;
    own->avoids_device = true;
    own->budget = &left;
    Status st = build_plan(own, self->plan->children[0], store_stage_new(own, self->rows));
    if (st == OK)
        st = query_execute(own);
    scope_close(scope);
    invariant_note_work(query, self->plan->children[1], (uint64_t)(granted - left));
    if (st == OK) {
        self->choice->next = *self->behind_rest;
    } else if (st == STATUS_TO_POOL && (left < 0 || query->budget == NULL)) {
        error_clear(query->ctx);
        row_store_clear(self->rows);
        if (query->budget && query->env->rows_sent &&
            self->plan->children[1]->cost >= CHEAP_COST_MAX)
            return STATUS_TO_POOL;
    } else {
        return st;
    }
    return budget_spend(query->ctx, query->budget, (uint64_t)(granted - left));
}

static Status end_head(Query *query, void *arg)
{
    Enough *self = arg;
    int64_t count;
    Status st = eval_count(query, self->count, false, &count);

    if (self->repeats->head_rows_count < (uint64_t)count ||
        limit_is_reached(&self->repeats->stage) ||
        pace_reader_is_done(query, &self->repeats->stage))
        self->choice->next = *self->behind_rest;
    self->repeats->phase = IN_REPEATS;
    return st;
}

static Status repeats_open(Worker *worker, Stage *stage, void **state)
{
    Repeats *self = (Repeats *)stage;

    *state = &self->keys;
    return sort_keys_compile(worker, self->plan->children[0], &self->keys);
}

static Status repeats_push(Worker *worker, Stage *stage, void *keys, const Batch *in)
{
    Status st = OK;
    Repeats *self = (Repeats *)stage;
    uint32_t first = 0;
    Batch rest;

    if (self->phase == IN_REST || in->rows_count == 0)
        return stage_emit(worker, stage, in);
    TRY(sort_keys_evaluate(worker, keys, in));
    if (self->phase == IN_HEAD) {
        sort_keys_encode(keys, in->rows_count - 1, &self->last);
        self->head_rows_count += in->rows_count;
        return stage_emit(worker, stage, in);
    }
    while (first < in->rows_count &&
           str_compare(sort_keys_encode(keys, first, &self->key), strbuf_str(&self->last)) <= 0)
        first++;
    if (first == in->rows_count)
        return OK;
    self->phase = IN_REST;
    batch_range(&rest, worker->batch, in, first, in->rows_count - first);
    TRY(stage_emit(worker, stage, &rest));
done:
    return st;
}

static const StageOps repeats_ops = {.name = "repeats", .open = repeats_open, .push = repeats_push};

Status build_without_repeats(Query *query, const Plan *plan, Stage *to)
{
    Repeats *self = scope_new(query->scope, Repeats);

    self->plan = plan;
    self->keys = (SortKeys){.keys = plan->limit.keys, .count = plan->limit.keys_count};
    strbuf_init_in(&self->last, query->caller->scope);
    strbuf_init_in(&self->key, query->caller->scope);
    return build_plan(query, plan->children[0],
                      stage_init(query, &self->stage, &repeats_ops, to, true));
}

static Repeats *find_repeats(Stage *stage)
{
    while (stage && stage->ops != &repeats_ops)
        stage = stage->next;
    ASSERT(stage);
    return (Repeats *)stage;
}

Status build_enough(Query *query, const Plan *plan, Stage *to)
{
    Status st = OK;
    Enough *self = scope_new(query->scope, Enough);
    const Plan *limit = plan->children[0];
    bool is_head = plan->setop.op == SETOP_HEAD, is_attempt = plan->setop.op == SETOP_ATTEMPT;
    bool is_kept = false;

    if (is_attempt)
        TRY(invariant_has_table(query, plan->children[1], &is_kept));
    if (is_kept)
        return build_plan(query, plan->children[1], to);
    while (limit->kind == PLAN_PROJECT)
        limit = limit->children[0];
    ASSERT(is_attempt || limit->kind == PLAN_LIMIT);
    self->plan = plan;
    self->count = is_attempt ? NULL : limit->limit.limit;
    if (is_head) {
        self->repeats = find_repeats(to);
    } else {
        self->rows = scope_new(query->scope, RowStore);
        row_store_init(self->rows, query->scope, plan_column_types(query->scope, plan),
                       plan->columns_count);
    }
    if (!is_attempt)
        TRY(build_plan(query, plan->children[0],
                       is_head ? to : store_stage_new(query, self->rows)));
    Step **link = query->steps_end;
    query_add_step(query, is_head ? end_head : is_attempt ? attempt : choose, self);
    self->choice = *link;
    TRY(build_plan(query, plan->children[1], to));
    self->behind_rest = query->steps_end;
    if (!is_head)
        pipeline_add(query, store_source_new(query, &self->rows), to);
done:
    return st;
}
