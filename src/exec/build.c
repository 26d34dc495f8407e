// SPDX-License-Identifier: Apache-2.0
//
// From a plan to the steps of a query: each node adds its own, its children's before them, in the
// order in which they must run. Here is the dispatch; each operator builds itself in its own file.
#include "exec/builders.h"

#include "exec/demand/pace.h"
#include "exec/eval/eval.h"
#include "exec/fast_paths.h"
#include "exec/file_scan.h"
#include "exec/fragment/fragment_int.h"
#include "exec/guard.h"
#include "exec/join/invariant.h"
#include "exec/node_time.h"
#include "exec/offload/offload.h"
#include "exec/set_expand.h"
#include "exec/window/top_filter.h"
#include "sql/plan/fallback.h"
#include "sql/plan/partition.h"
#include "sql/plan/traits.h"

#define COST_MAX 1e12 /* beyond it estimates are wild, and progress has no use for them */

typedef struct CountStage {
    Stage stage;
    ExecCounter *counter;
} CountStage;

/* Rows and batches that a node gives; what becomes of them is the time of the node above. */
static Status count_push(Worker *worker, Stage *stage, void *state UNUSED, const Batch *in)
{
    CountStage *self = (CountStage *)stage;
    ExecCounter *counter = self->counter;

    atomic_fetch_add_explicit(&counter->rows, in->rows_count, memory_order_relaxed);
    atomic_fetch_add_explicit(&counter->batches, 1, memory_order_relaxed);
    ExecCounter *below = node_time_switch(counter->above);
    Status st = stage_push(worker, stage->next, in);
    node_time_switch(below);
    return st;
}

static const StageOps count_ops = {.name = "count", .push = count_push};

static Stage *count_stage_new(Query *query, ExecCounter *counter, Stage *to)
{
    CountStage *self = scope_new(query->scope, CountStage);

    self->counter = counter;
    counter->above = query->counted;
    atomic_fetch_add_explicit(&counter->loops, 1, memory_order_relaxed);
    self->stage.key_prefix = to->key_prefix;
    return stage_init(query, &self->stage, &count_ops, to, false);
}

static Status test_guard(Query *query, const Expr *guard, bool *holds)
{
    Status st = OK;
    Eval *eval;
    Datum value;

    *holds = true;
    if (guard == NULL)
        return OK;
    TRY(eval_compile(query->caller, guard, &(Visible){0}, &eval));
    st = eval_datum(query->caller, eval, &value);
    /* The scan's filter raises it again, if a row gets that far. */
    if (st != OK && eval_is_value_error(st)) {
        error_clear(query->ctx);
        return OK;
    }
    TRY(st);
    *holds = !value.is_null && value.boolean;
done:
    return st;
}

static Status build_guarded_scan(Query *query, const Plan *plan, Stage *to)
{
    bool holds;
    Status st = test_guard(query, plan->scan.guard, &holds);

    return st == OK && holds ? build_scan(query, plan, to) : st;
}

Status guard_test(Query *query, const Plan *plan, bool *holds)
{
    const Expr *guard = NULL;

    if (plan->kind == PLAN_SCAN)
        guard = plan->scan.guard;
    else if (plan->kind == PLAN_SETOP)
        guard = plan->setop.guard;
    return test_guard(query, guard, holds);
}

Status build_unless_pruned(Query *query, const Plan *plan, Stage *to)
{
    bool holds;
    Status st = guard_test(query, plan_guarded(plan), &holds);

    return st == OK && holds ? build_plan(query, plan, to) : st;
}

Status build_node(Query *query, const Plan *plan, Stage *to)
{
    Stage *expansion =
        query_has_fast_paths(query) && !query->row_by_row ? set_expand_new(query, plan, to) : NULL;

    if (expansion)
        return build_plan(query, plan->children[0], expansion);
    switch (plan->kind) {
    case PLAN_SCAN: return (plan->scan.guard ? build_guarded_scan : build_scan)(query, plan, to);
    case PLAN_VIRTUAL:
        if (plan->virtual_table.foreign)
            return build_foreign(query, plan, to);
        return plan->virtual_table.files ? build_files(query, plan, to)
                                         : build_virtual(query, plan, to);
    case PLAN_FUNCTION: return build_function(query, plan, to);
    case PLAN_VALUES: return build_values(query, plan, to);
    case PLAN_ROWS: return build_rows(query, plan, to);
    case PLAN_FILTER: return build_filter(query, plan, to);
    case PLAN_PROJECT: return build_project(query, plan, to);
    case PLAN_JOIN: return build_join(query, plan, to);
    case PLAN_ASOF_JOIN: return build_asof_join(query, plan, to);
    case PLAN_AGGREGATE: return build_aggregate(query, plan, to);
    case PLAN_DISTINCT: return build_distinct(query, plan, to);
    case PLAN_SORT: return build_sort(query, plan, to);
    case PLAN_LIMIT: return build_limit(query, plan, to);
    case PLAN_SETOP: return build_setop(query, plan, to);
    case PLAN_CTE: return build_cte(query, plan, to);
    case PLAN_CTE_REF: return build_cte_ref(query, plan, to);
    case PLAN_RECURSIVE: return build_recursive(query, plan, to);
    case PLAN_PROJECT_SET: return build_project_set(query, plan, to);
    case PLAN_MODIFY: return build_modify(query, plan, to);
    case PLAN_LOCK_ROWS: return build_lock_rows(query, plan, to);
    case PLAN_EXCHANGE: return build_exchange(query, plan, to);
    case PLAN_WINDOW: return build_window(query, plan, to);
    }
    return error_raise(query->ctx, E_INTERNAL, "plan node %d is unknown", plan->kind);
}

/* An index join takes its fallback while it runs. */
static Status build_with_fallback(Query *query, const Plan *plan, Stage *to)
{
    const Fallback *fallback = plan_fallback(plan);
    bool holds;

    if (fallback == NULL || fallback->kind == FALLBACK_HASH_REST)
        return build_node(query, plan, to);
    Status st = test_guard(query, plan->kind == PLAN_SCAN ? plan->scan.guard : NULL, &holds);
    return st == OK && holds ? build_with_invariant(query, plan, to) : st;
}

/* Costs are those of a node with all below it. */
static double own_cost(const Plan *plan)
{
    double cost = plan->cost;

    for (int i = 0; i < 2; i++)
        cost -= plan->children[i] ? plan->children[i]->cost : 0;
    return MIN(MAX(cost, 0), COST_MAX);
}

Status build_plan(Query *query, const Plan *plan, Stage *to)
{
    const ExecCounters *counters = query->env->counters;
    const Plan *above = query->building, *consumer = query->consumer;
    ExecCounter *above_counted = query->counted;
    double above_cost = query->own_cost;

    if (UNLIKELY(query->row_by_row || query->producer)) {
        bool is_input = above && above->children[0] == plan;
        if (is_input && pace_pulls(query, above, to))
            return build_pulled(query, plan, to);
        to = is_input ? pace_before(query, above, to) : to;
        query->reads_tables |= plan->kind == PLAN_SCAN || plan->kind == PLAN_VIRTUAL ||
                               plan->kind == PLAN_JOIN || plan->kind == PLAN_EXCHANGE ||
                               (plan->kind == PLAN_RECURSIVE && plan_traits(plan).has_table);
    }
    query->own_cost = 0;
    if (above && above->children[0] == plan && query_has_fast_paths(query))
        to = top_filter_before(query, above, consumer, to);
    if (counters && plan->node_id < counters->count) {
        ExecCounter *counter = &counters->nodes[plan->node_id];
        to = count_stage_new(query, counter, to);
        query->counted = counter;
    }
    query->building = plan;
    query->consumer = above;
    if (query->env->progress && query->parent == NULL)
        query->own_cost = own_cost(plan);
    bool is_offloaded = false;
    Status st = query->env->gpu == GPU_OFF ? OK : offload_build(query, plan, to, &is_offloaded);
    if (st == OK && !is_offloaded)
        st = UNLIKELY(plan->fallback) ? build_with_fallback(query, plan, to)
                                      : build_node(query, plan, to);
    query->building = above;
    query->consumer = consumer;
    query->counted = above_counted;
    query->own_cost = above_cost;
    return st;
}
