// SPDX-License-Identifier: Apache-2.0
//
// The stage that passes rows on one by one, and the source that hands out no more rows than are
// wanted. See pace.h.
#include "exec/demand/pace.h"

#include "exec/fast_paths.h"
#include "exec/guard.h"
#include "exec/limit.h"
#include "sql/plan/row_order.h"

bool pace_may_end_early(const Query *query, const Stage *stage)
{
    if (limit_is_among(stage) || producer_rows_wanted(stage))
        return true;
    while (stage->next)
        stage = stage->next;
    return stage == query->early_end;
}

uint64_t pace_rows(const Query *query, const Stage *stage)
{
    uint64_t rows = limit_rows_wanted(stage), asked = producer_rows_wanted(stage);

    while (stage->next)
        stage = stage->next;
    if (query->row_by_row || stage == query->early_end)
        asked = 1;
    return asked ? MIN(rows, asked) : rows;
}

static bool node_has_effects(const Plan *plan)
{
    if (plan->kind == PLAN_JOIN && plan->join.dependent && plan_is_volatile(plan->children[1]))
        return true;
    return plan->kind == PLAN_LOCK_ROWS || node_is_volatile(plan) ||
           ((plan->kind == PLAN_PROJECT || plan->kind == PLAN_FILTER) && node_is_partial(plan));
}

bool pace_plan_has_effects(const Plan *plan)
{
    return plan && (node_has_effects(plan) || pace_plan_has_effects(plan->children[0]) ||
                    pace_plan_has_effects(plan->children[1]));
}

typedef struct LaterInput {
    const Stage *to;
    Step *guard;
    Step **behind; /* the link that follows its steps */
} LaterInput;

bool pace_reader_is_done(const Query *query, const Stage *stage)
{
    if (!query->has_enough)
        return false;
    while (stage->next)
        stage = stage->next;
    return stage == query->early_end;
}

static Status skip_if_satisfied(Query *query, void *arg)
{
    const LaterInput *self = arg;

    if (limit_is_reached(self->to) || pace_reader_is_done(query, self->to))
        self->guard->next = *self->behind;
    return OK;
}

Status build_unless_satisfied(Query *query, const Plan *plan, Stage *to)
{
    if (!query->below_limit || !pace_plan_has_effects(plan))
        return build_plan(query, plan, to);
    LaterInput *self = scope_new(query->scope, LaterInput);
    Step **link = query->steps_end;
    query_add_step(query, skip_if_satisfied, self);
    self->to = to;
    self->guard = *link;
    Status st = build_plan(query, plan, to);
    self->behind = query->steps_end;
    return st;
}

/* With what the query held when their turn to be built came. */
typedef struct LaterPartitions {
    const Plan *plan;
    Stage *to;
    ExecCounter *counted;
    struct JoinFilter *join_filters;
} LaterPartitions;

/* The query's list of steps is lent to those that are built now. */
static Status run_partitions(Query *query, void *arg)
{
    Status st = OK;
    const LaterPartitions *self = arg;

    if (limit_is_reached(self->to) || pace_reader_is_done(query, self->to))
        return OK;
    Query before = {.steps = query->steps,
                    .steps_end = query->steps_end,
                    .counted = query->counted,
                    .join_filters = query->join_filters,
                    .below_limit = query->below_limit};
    query->steps = NULL;
    query->steps_end = &query->steps;
    query->counted = self->counted;
    query->join_filters = self->join_filters;
    query->below_limit = true;
    TRY(build_unless_pruned(query, self->plan, self->to));
    TRY(query_execute(query));
done:
    query->steps = before.steps;
    query->steps_end = before.steps_end;
    query->counted = before.counted;
    query->join_filters = before.join_filters;
    query->below_limit = before.below_limit;
    return st;
}

Status build_later_partitions(Query *query, const Plan *plan, Stage *to)
{
    /* A producer could not pause within the one step that runs them all. */
    if (!query->outer || !query->below_limit || query->producer || query->row_by_row ||
        !query_has_fast_paths(query) || !pace_may_end_early(query, to))
        return build_unless_pruned(query, plan, to);
    LaterPartitions *self = scope_new(query->scope, LaterPartitions);
    *self = (LaterPartitions){plan, to, query->counted, query->join_filters};
    query_add_step(query, run_partitions, self);
    return OK;
}

// --- one by one ---------------------------------------------------------------------------------

static Status single_rows_open(Worker *worker, Stage *stage UNUSED, void **row_scope)
{
    *row_scope = scope_open(worker->scope, "row");
    return OK;
}

static Status single_rows_push(Worker *worker, Stage *stage, void *row_scope, const Batch *in)
{
    Status st = OK;
    Scope *batch_scope = worker->batch;
    Batch one;

    if (in->rows_count == 1)
        return stage_push(worker, stage->next, in);
    worker->batch = row_scope;
    for (uint32_t row = 0; row < in->rows_count && !pipeline_stops(worker->pipeline); row++) {
        batch_range(&one, row_scope, in, row, 1);
        TRY(stage_emit(worker, stage, &one));
        scope_reset(row_scope);
    }
done:
    worker->batch = batch_scope;
    return st;
}

static const StageOps single_rows_ops = {
    .name = "single rows", .open = single_rows_open, .push = single_rows_push};

static bool observes_order(const Plan *node)
{
    if (node_is_volatile(node))
        return true;
    if (node->kind == PLAN_JOIN)
        return plan_is_volatile(node->children[1]) ||
               (node->join.dependent && plan_reads_settings(node->children[1]));
    return node->kind == PLAN_PROJECT && node_reads_settings(node);
}

Stage *pace_before(Query *query, const Plan *node, Stage *to)
{
    if (!query->row_by_row || !observes_order(node))
        return to;
    Stage *stage = scope_new(query->scope, Stage);
    stage->key_prefix = to->key_prefix;
    return stage_init(query, stage, &single_rows_ops, to, false);
}

// --- on demand ----------------------------------------------------------------------------------

Status puller_init(Query *query, const Plan *input, Puller *out)
{
    row_store_init(&out->rows, scope_open(query->scope, "pulled rows"),
                   plan_column_types(query->scope, input), input->columns_count);
    return producer_new_part(query, query->scope, input, row_store_sink(&out->rows), &out->input);
}

Status puller_next(Puller *puller, Scope *scope, uint64_t wanted, uint64_t rows_max, Batch *out)
{
    Status st = OK;
    RowStore *rows = &puller->rows;

    store_reader_next(&puller->reader, scope, rows, rows_max, out);
    if (out->rows_count || wanted == 0)
        return OK;
    scope_reset(rows->scope);
    row_store_init(rows, rows->scope, rows->types, rows->columns_count);
    puller->reader = (StoreReader){0};
    TRY(producer_run(puller->input, wanted));
    store_reader_next(&puller->reader, scope, rows, rows_max, out);
done:
    return st;
}

typedef struct PullSource {
    Source source;
    const Stage *to;
    Puller input;
} PullSource;

bool pace_pulls(const Query *query, const Plan *node, const Stage *to)
{
    return query->producer && producer_rows_wanted(to) && node_has_effects(node);
}

static Status pull_next(Worker *worker, Source *source, void *state UNUSED, Batch *out)
{
    PullSource *self = (PullSource *)source;
    uint64_t wanted = pace_rows(worker->query, self->to);

    return puller_next(&self->input, worker->batch, wanted, wanted, out);
}

static const SourceOps pull_ops = {
    .name = "pull", .prepare = source_one_morsel, .begin = source_begin_nothing, .next = pull_next};

Status build_pulled(Query *query, const Plan *input, Stage *to)
{
    Status st = OK;
    PullSource *self = scope_new(query->scope, PullSource);

    self->source.ops = &pull_ops;
    self->to = to;
    TRY(puller_init(query, input, &self->input));
    pipeline_add(query, &self->source, to);
done:
    return st;
}
