// SPDX-License-Identifier: Apache-2.0
//
// What a LIMIT saves below it. If the input can stream in the wanted order, the sort goes.
// Otherwise the sort stays, and a second LIMIT cuts its input to a superset of the wanted rows, as
// far down as that is right: below outer joins, in each arm of a UNION ALL, and, with ties, below
// groups and windows. See early.h.
#include "sql/optimise/paths/early.h"
#include "sql/optimise/one_time.h"

#include "sql/optimise/access.h"
#include "sql/optimise/first_rows.h"
#include "sql/optimise/join_order.h"
#include "sql/plan/effects.h"
#include "sql/plan/exchange.h"
#include "sql/plan/partition.h"

#include <math.h>

/* The wanted rows may lie further in than an even spread suggests. */
#define EARLY_RISK          1.5
#define COST_PARTITIONS_FEW 100.0 /* cheaper than planning each partition again */
#define COST_TRIVIAL        10.0  /* cheaper than planning it again */
#define COST_WORTH_CHUNKS   200.0
#define COST_GATHER         200.0 /* a round trip */
#define COST_GATHERED_ROW   0.1
#define GROUPS_AHEAD_MAX    1e6

static Expr *bigint(Optimiser *o, int64_t value)
{
    return expr_const(o->scope, &(Datum){.type = sql_type(OID_INT8), .int64 = value});
}

Plan *early_first_row(Optimiser *o, Plan *plan)
{
    Plan *limit = plan_over(o->scope, PLAN_LIMIT, plan);

    limit->limit.limit = bigint(o, 1);
    return limit;
}

/* With the top-N sort that follows. */
static double sorted_cost(const Plan *plan)
{
    return plan ? plan->cost + plan->rows_estimate * COST_TOP_ROW : INFINITY;
}

static Plan *cheaper(Plan *a, Plan *b)
{
    return sorted_cost(b) < sorted_cost(a) ? b : a;
}

// --- cutting ---

SortKey *early_copy_keys(Optimiser *o, const Goal *goal)
{
    SortKey *keys = scope_new_array(o->scope, SortKey, goal->keys_count + 1);

    for (uint32_t i = 0; i < goal->keys_count; i++)
        keys[i] = goal->keys[i];
    return keys;
}

Plan *early_limit_stream(Optimiser *o, Plan *plan, const Goal *goal)
{
    Stream stream = order_stream(o, plan, goal);

    if (stream.plan == NULL)
        return NULL;
    Plan *limit = plan_over(o->scope, PLAN_LIMIT, stream.plan);
    limit->limit.limit = goal->limit;
    limit->limit.with_ties = goal->needs_ties || stream.sorted < goal->keys_count;
    limit->limit.counts_groups = goal->counts_groups;
    limit->limit.keys = early_copy_keys(o, goal);
    limit->limit.keys_count = limit->limit.with_ties ? stream.sorted : 0;
    limit->rows_estimate = MAX(plan->rows_estimate * stream.share, 1);
    limit->cost = order_stream_cost(&stream);
    return limit;
}

static Plan *cut_stream(Optimiser *o, Plan *plan, const Goal *goal)
{
    Plan *limit = early_limit_stream(o, plan, goal);

    return limit ? early_bound_guess(o, limit, plan, goal) : NULL;
}

Plan *early_cut_by_sort(Optimiser *o, Plan *plan, const Goal *goal)
{
    if (goal->needs_ties || goal->keys_count == 0)
        return NULL;
    Plan *sort = plan_over(o->scope, PLAN_SORT, plan);
    sort->sort.keys = early_copy_keys(o, goal);
    sort->sort.keys_count = goal->keys_count;
    sort->sort.limit = goal->limit;
    sort->rows_estimate = MIN(plan->rows_estimate, goal->rows);
    sort->cost = sorted_cost(plan);
    return sort;
}

/* These joins give at least one row for each left row. */
static Plan *cut_join(Optimiser *o, const Plan *plan, const Goal *goal)
{
    const JoinChoice *choice = u64map_get(o->joins, (uintptr_t)plan);
    JoinType type = plan->join.type;

    if ((type != JOIN_LEFT && type != JOIN_SINGLE && type != JOIN_MARK) ||
        (!choice && !plan->join.dependent))
        return NULL;
    IdSet columns = idset_of_plan(o->scope, plan->children[0]);
    Goal below = order_goal_within(o, goal, &columns);
    Plan *few = early_cut(o, plan->children[0], &below);
    if (few == NULL || choice == NULL)
        return order_rebuild(o, plan, few);
    JoinNode *left = scope_new_array(o->scope, JoinNode, 2), *join = left + 1;
    *left = (JoinNode){.set = choice->node->left->set,
                       .rows = MAX(few->rows_estimate, 1),
                       .cost = few->cost,
                       .plan = few};
    join->rows = choice->node->rows * left->rows / choice->node->left->rows;
    graph_join(choice->graph, left, choice->node->right, join);
    return graph_reshape(o, graph_plan(choice->graph, join), plan);
}

static ExprList column_exprs(Optimiser *o, const Plan *plan)
{
    ExprList exprs = {0};

    for (uint32_t i = 0; i < plan->columns_count; i++)
        array_push(o->scope, &exprs, plan_column_expr(o->scope, &plan->columns[i]));
    return exprs;
}

static Plan *cut_union(Optimiser *o, const Plan *plan, const Goal *goal)
{
    Plan both = *plan;

    for (int i = 0; i < 2; i++) {
        Goal below = order_goal_of_arm(o, goal, plan, i);
        below.is_in_union = plan->setop.of_partitions;
        if (plan->setop.op == SETOP_UNION)
            below.needs_ties = below.counts_groups = true;
        both.children[i] = cheaper(plan->children[i], early_cut(o, plan->children[i], &below));
    }
    return order_rebuild(o, &both, both.children[0]);
}

/* N distinct values of some grouping keys make at least N whole groups. */
static Plan *cut_groups(Optimiser *o, const Plan *plan, const ExprList *groups, const Goal *goal)
{
    Goal below = plan->kind == PLAN_AGGREGATE ? order_goal_below(o, goal, plan, groups) : *goal;
    uint32_t count = 0;

    while (count < below.keys_count && list_has(groups, below.keys[count].expr))
        count++;
    below.keys_count = count;
    below.needs_ties = below.counts_groups = true;
    return order_rebuild(o, plan, early_cut(o, plan->children[0], &below));
}

/* How far an offset reaches forwards, if it counts in that direction (1) or in the other (-1). */
static double reach_of(const Expr *offset, int direction)
{
    if (offset->kind != EXPR_CONST || offset->constant.is_null ||
        (offset->type.oid != OID_INT4 && offset->type.oid != OID_INT8))
        return INFINITY;
    int64_t value = offset->type.oid == OID_INT4 ? offset->constant.int32 : offset->constant.int64;
    return MAX((double)value * direction, 0);
}

/* How many groups of peers after a row's own the call may read. */
static double groups_ahead(const WindowPlan *window, uint32_t at)
{
    const Expr *call = window->calls.data[at];
    const WindowFrame *frame = &window->frames[window->frame_at[at]];

    if (frame->order_count < window->keys_count)
        return INFINITY;
    if (call->kind == EXPR_AGG && frame->end <= AST_BOUND_CURRENT_ROW)
        return 0;
    if (call->kind == EXPR_AGG)
        return frame->end_offset && frame->mode != AST_FRAME_RANGE ? reach_of(frame->end_offset, 1)
                                                                   : INFINITY;
    if (call->ignores_nulls)
        return INFINITY;
    switch (call->window->kind) {
    case WINDOW_ROW_NUMBER:
    case WINDOW_RANK:
    case WINDOW_DENSE_RANK: return 0;
    case WINDOW_LAG: return call->args_count == 1 ? 0 : reach_of(call->args[1], -1);
    case WINDOW_LEAD: return call->args_count == 1 ? 1 : reach_of(call->args[1], 1);
    default: return INFINITY;
    }
}

static bool has_no_ties(Optimiser *o, const Plan *plan, const Goal *goal)
{
    IdSet columns = {0};

    for (uint32_t i = 0; i < goal->keys_count; i++) {
        const Expr *key = goal->keys[i].expr;
        if (key->kind == EXPR_COLUMN && expr_is_not_null(plan, key))
            idset_add(o->scope, &columns, key->column.id);
    }
    return plan_is_unique(o, plan, &columns);
}

static double most_groups_ahead(const WindowPlan *window)
{
    double ahead = 0;

    for (uint32_t i = 0; window->partition_count == 0 && i < window->calls.count; i++)
        ahead = MAX(ahead, groups_ahead(window, i));
    return ahead;
}

bool early_can_cut_window(const WindowPlan *window)
{
    return most_groups_ahead(window) <= GROUPS_AHEAD_MAX;
}

/* Keeps whole partitions, or the start of the only one. */
static Plan *cut_window(Optimiser *o, const Plan *plan, const Goal *goal)
{
    const WindowPlan *window = &plan->window;
    uint32_t usable = window->partition_count ? window->partition_count : window->keys_count;
    Goal below = *goal;
    double ahead = most_groups_ahead(window);

    if (ahead > GROUPS_AHEAD_MAX)
        return NULL;
    if (ahead > 0) {
        below.limit = early_rows_needed(o, goal->limit, bigint(o, (int64_t)ahead));
        below.rows += ahead;
    }
    for (below.keys_count = 0; below.keys_count < MIN(usable, goal->keys_count);
         below.keys_count++) {
        const SortKey *a = &goal->keys[below.keys_count], *b = &window->keys[below.keys_count];
        if (!expr_equal(a->expr, b->expr) ||
            (window->partition_count == 0 &&
             (a->descending != b->descending || a->nulls_first != b->nulls_first)))
            break;
    }
    below.counts_groups |= ahead > 0 && !has_no_ties(o, plan->children[0], &below);
    below.needs_ties = true;
    return order_rebuild(o, plan, early_cut(o, plan->children[0], &below));
}

Plan *early_cut_below(Optimiser *o, const Plan *plan, const Goal *goal)
{
    Goal below;
    ExprList groups;

    switch (plan->kind) {
    case PLAN_PROJECT:
        below = order_goal_below(o, goal, plan, &plan->project.exprs);
        return order_rebuild(o, plan, early_cut(o, plan->children[0], &below));
    case PLAN_SORT: /* whole groups, for DISTINCT ON */
        if (!is_plain_sort(plan) || !goal->counts_groups)
            return NULL;
        return order_rebuild(o, plan, early_cut(o, plan->children[0], goal));
    case PLAN_LIMIT: /* a cut passes no filter, so it meets only visible rows */
        if (!plan->limit.is_barrier || plan->children[0]->kind != PLAN_SETOP)
            return NULL;
        return order_rebuild(o, plan, early_cut(o, plan->children[0], goal));
    case PLAN_JOIN: return cut_join(o, plan, goal);
    case PLAN_SETOP: return plan->setop.op <= SETOP_UNION ? cut_union(o, plan, goal) : NULL;
    case PLAN_AGGREGATE:
        return plan->aggregate.sets_count ? NULL
                                          : cut_groups(o, plan, &plan->aggregate.groups, goal);
    case PLAN_DISTINCT:
        groups = plan->distinct.on.count ? plan->distinct.on : column_exprs(o, plan);
        return cut_groups(o, plan, &groups, goal);
    case PLAN_WINDOW: return cut_window(o, plan, goal);
    default: return NULL;
    }
}

Plan *early_cut(Optimiser *o, Plan *plan, const Goal *goal)
{
    Goal own = *goal;

    if (goal->needs_ties && goal->keys_count == 0)
        return NULL;
    own.share = MIN(
        MAX(goal->counts_groups ? goal->share : 0, goal->rows / MAX(plan->rows_estimate, 1)), 1);
    Plan *best = plan->kind == PLAN_SETOP && !goal->is_in_union ? cut_stream(o, plan, &own) : NULL;
    if ((best && (sorted_cost(best) < COST_PARTITIONS_FEW || paths_are_forced(o))) ||
        (plan->kind == PLAN_SETOP && (goal->keeps_unions || goal->is_hopeful)))
        return best;
    best = cheaper(best, early_cut_below(o, plan, &own));
    if (plan->kind != PLAN_PROJECT && plan->kind != PLAN_SETOP)
        best = cheaper(best, cut_stream(o, plan, &own));
    return goal->is_hopeful ? best : cheaper(best, early_cut_by_sort(o, plan, &own));
}

// --- LIMIT ---

static Expr *binary(Optimiser *o, ExprKind kind, Expr *a, Expr *b)
{
    Expr *expr = expr_new(o->scope, kind, sql_type(OID_INT8), 2);

    expr->args[0] = a;
    expr->args[1] = b;
    return expr;
}

static bool is_plain_count(const Expr *count)
{
    return count->type.oid == OID_INT8 && !expr_has_subquery(count) && !expr_is_volatile(count);
}

Expr *early_rows_needed(Optimiser *o, Expr *limit, Expr *offset)
{
    Expr *parts[2] = {limit, offset};

    if (!is_plain_count(parts[0]) || (parts[1] && !is_plain_count(parts[1])))
        return NULL;
    if (parts[1] == NULL)
        return parts[0];
    Expr *half = bigint(o, INT64_MAX / 4), *zero = bigint(o, 0);
    Expr *sum = binary(o, EXPR_FUNC, binary(o, EXPR_LEAST, parts[0], half),
                       binary(o, EXPR_LEAST, binary(o, EXPR_GREATEST, parts[1], zero), half));
    sum->func.op = operator_exact("+", OID_INT8, OID_INT8);
    sum->func.info = sum->func.op->func;
    return simplify(o, sum);
}

static bool pays(const Optimiser *o, double cost, double instead)
{
    return paths_are_forced(o) ? isfinite(cost) : cost * EARLY_RISK < instead;
}

/* A window without partitions gives its rows in its order, so the first ones need only the start of
   its input. Returns the plan itself if that does not pay. */
static Plan *cut_by_window_order(Optimiser *o, Plan *plan, Goal goal, double instead)
{
    IdSet columns = idset_of_plan(o->scope, plan->children[0]);

    goal.keys = plan->window.keys;
    goal.keys_count = plan->window.partition_count ? 0 : plan->window.keys_count;
    goal.share = MIN(goal.rows / MAX(plan->rows_estimate, 1), 1);
    goal = order_goal_within(o, &goal, &columns);
    Plan *few = cut_window(o, plan, &goal);
    return few && pays(o, few->cost, instead) ? few : plan;
}

/* For a sort whose input cannot be cut: one that gives its rows as the input comes. If that pays,
   it sets *cost to that of the wanted rows; otherwise it returns the sort itself. */
static Plan *sort_incrementally(Optimiser *o, Plan *sort, Goal goal, double *cost)
{
    IdSet columns = idset_of_plan(o->scope, sort->children[0]);

    if (sort->cost < COST_WORTH_CHUNKS && (!paths_are_forced(o) || plan_is_volatile(sort)))
        return sort;
    goal = order_goal_within(o, &goal, &columns);
    goal.may_merge = true;
    Stream stream = order_stream(o, sort->children[0], &goal);
    if (!stream.plan || stream.sorted == 0 || !pays(o, order_stream_cost(&stream), *cost))
        return sort;
    *cost = order_stream_cost(&stream);
    if (stream.sorted == sort->sort.keys_count)
        return stream.plan;
    Plan *incremental = order_rebuild(o, sort, stream.plan);
    incremental->sort.presorted = stream.sorted;
    return incremental;
}

/* Whether a table has conditions beside its policy, so that there may be next to no rows. */
static bool is_blind(const Plan *plan)
{
    while (plan->children[0])
        plan = plan->children[0];
    return plan->kind == PLAN_SCAN && plan->scan.is_protected && plan->scan.filters.count > 1;
}

static bool joins_by_row(const Plan *plan)
{
    return plan && ((plan->kind == PLAN_JOIN && plan->join.dependent) ||
                    joins_by_row(plan->children[0]) || joins_by_row(plan->children[1]));
}

/* Of bringing the sharded tables that the plan reads whole to the coordinator. */
static double gather_cost(Optimiser *o, const Plan *plan)
{
    if (plan == NULL)
        return 0;
    if (plan->kind != PLAN_SCAN)
        return gather_cost(o, plan->children[0]) + (plan->kind == PLAN_JOIN && plan->join.dependent
                                                        ? 0
                                                        : gather_cost(o, plan->children[1]));
    if (!relation_is_sharded(plan->scan.table->relation_id) || !access_reads_all(o, plan))
        return 0;
    return COST_GATHER + plan->rows_estimate * COST_GATHERED_ROW;
}

/* Improves the plan in the slot, and returns the cost of its wanted rows. */
static double improve(Optimiser *o, Plan **slot, Goal goal)
{
    Plan *plan = *slot, *input = is_plain_sort(plan) ? plan->children[0] : plan;
    const Plan *sort =
        plan->kind == PLAN_DISTINCT && plan->distinct.on.count ? plan->children[0] : plan;

    goal.share = MIN(goal.rows / MAX(input->rows_estimate, 1), 1);
    double cost = input == plan ? estimate_partial_cost(plan, goal.share) : sorted_cost(input);
    if (joins_by_row(input)) /* no shard can run such a join */
        cost += gather_cost(o, input);
    if (is_plain_sort(sort)) {
        goal.keys = sort->sort.keys;
        goal.keys_count = sort->sort.keys_count;
    }
    /* For a cursor, only a head can give up on a guess. */
    bool is_cursor = !goal.limit && goal.rows >= FIRST_ROWS_OF_CURSOR && input != plan;
    if (is_cursor && is_blind(input)) {
        *slot = early_add_head(o, plan, goal.rows, &cost);
        if (*slot != plan)
            return cost;
    }
    Goal whole = goal;
    whole.needs_ties = false;
    whole.needs_all_keys = true;
    Stream stream = order_stream(o, input, &whole);
    double streamed = order_stream_cost(&stream);
    /* Reading everything in order risks nothing if it is no dearer. */
    bool is_safe = stream.plan && stream.plan->cost <= MAX(cost, input->cost);
    /* A guess is left to a cut, which can give up. */
    if (stream.plan && !is_safe && goal.limit && input != plan && early_is_guess(stream.plan) &&
        !plan_is_volatile(plan))
        streamed = INFINITY;
    if (is_safe || pays(o, streamed, cost)) {
        *slot = is_cursor ? early_bound_lookups(o, plan, stream.plan, goal.rows) : stream.plan;
        cost = streamed;
    }
    if (*slot == plan && input != plan && (!goal.limit || plan_is_volatile(plan))) {
        *slot = sort_incrementally(o, plan, goal, &cost);
        if (*slot == plan)
            *slot = early_add_head(o, plan, goal.rows, &cost);
        return cost;
    }
    bool appends = *slot != plan && plan_guarded(*slot)->kind == PLAN_SETOP;
    if (!goal.limit || cost < COST_TRIVIAL || appends || plan_is_volatile(plan))
        return cost;
    if (plan->kind == PLAN_WINDOW) {
        if (*slot != plan)
            return cost;
        *slot = cut_by_window_order(o, plan, goal, cost);
        return *slot == plan ? cost : (*slot)->cost;
    }
    IdSet columns = idset_of_plan(o->scope, input);
    goal = order_goal_within(o, &goal, &columns);
    Plan *tried = *slot == plan ? early_add_trials(o, input, &goal) : input;
    if (tried != input)
        *slot = input == plan ? tried : order_rebuild(o, plan, tried);
    if (tried != input || !goal.keys_count)
        return cost;
    Plan *few = input == plan ? early_cut_below(o, input, &goal) : early_cut(o, input, &goal);
    bool is_better = pays(o, sorted_cost(few), cost) && (*slot == plan || sorted_cost(few) < cost);
    /* Forced paths take either way, so that tests meet both. */
    bool wants_attempt =
        paths_are_forced(o) ? fmod(goal.rows, 2) == 1 : !is_better && *slot == plan;
    Plan *attempt = wants_attempt && input != plan ? early_add_attempt(o, input, &goal) : NULL;
    if (attempt)
        *slot = order_rebuild(o, plan, attempt);
    if (attempt || !is_better)
        return cost;
    *slot = input == plan ? few : order_rebuild(o, plan, few);
    return sorted_cost(few);
}

static bool is_row_by_row(const Plan *plan)
{
    return plan->kind == PLAN_PROJECT || plan->kind == PLAN_PROJECT_SET ||
           plan->kind == PLAN_LOCK_ROWS;
}

static double improve_below(Optimiser *o, Plan **slot, Goal goal)
{
    Plan *plan = *slot;

    if (!is_row_by_row(plan))
        return improve(o, slot, goal);
    if (plan->kind != PLAN_PROJECT) /* it may skip any number of rows */
        goal.limit = NULL;
    double own = MAX(plan->cost - plan->children[0]->cost, 0) *
                 MIN(goal.rows / MAX(plan->rows_estimate, 1), 1);
    double cost = improve_below(o, &plan->children[0], goal);
    estimate_node(o, plan);
    return cost + own;
}

void early_limit(Optimiser *o, Plan *limit)
{
    const Expr *count = limit->limit.limit;

    estimate_node(o, limit);
    if (paths_are_off(o) || !count || (count->kind == EXPR_CONST && count->constant.is_null) ||
        one_time_is_gate(count))
        return;
    Goal goal = {.rows = wanted_rows(count, limit->limit.offset),
                 .needs_ties = limit->limit.with_ties,
                 .limit = early_rows_needed(o, limit->limit.limit, limit->limit.offset)};
    limit->cost = improve_below(o, &limit->children[0], goal);
}

void early_first_rows(Optimiser *o, Plan **slot, double rows)
{
    const Plan *below = *slot;

    while (is_row_by_row(below))
        below = below->children[0];
    if ((is_plain_sort(below) || below->kind == PLAN_WINDOW) && !paths_are_off(o))
        improve_below(o, slot, (Goal){.rows = rows});
}

// --- numbered rows ---

/* The bound of a condition that lets only the first rows of the window's order pass; else NULL. */
static Expr *bound_of_number(Optimiser *o, const Plan *plan, const Expr *condition,
                             bool *counts_groups)
{
    const WindowPlan *window = &plan->window;
    const PlanColumn *results = plan->columns + plan->children[0]->columns_count;
    CompareOp op = predicate_compare(condition);

    if (op != COMPARE_LT && op != COMPARE_LE && op != COMPARE_EQ)
        return NULL;
    Expr *bound = condition->args[1];
    if ((bound->type.oid != OID_INT4 && bound->type.oid != OID_INT8) || !expr_is_invariant(bound) ||
        !expr_is_immutable(bound) || expr_is_partial(bound))
        return NULL;
    for (uint32_t i = 0; i < window->calls.count; i++) {
        const Expr *call = window->calls.data[i];
        if (!expr_is_column(condition->args[0], results[i].id) || call->kind != EXPR_WINDOW ||
            (call->window->kind != WINDOW_ROW_NUMBER && call->window->kind != WINDOW_RANK &&
             call->window->kind != WINDOW_DENSE_RANK))
            continue;
        *counts_groups = call->window->kind == WINDOW_DENSE_RANK;
        if (bound->type.oid == OID_INT8)
            return bound;
        Expr *cast = expr_new(o->scope, EXPR_CAST, sql_type(OID_INT8), 1);
        cast->args[0] = bound;
        return cast;
    }
    return NULL;
}

Plan *early_numbered(Optimiser *o, Plan *plan, const ExprList *conditions)
{
    if (paths_are_off(o) || plan->window.partition_count)
        return plan;
    for (uint32_t i = 0; i < conditions->count; i++) {
        bool counts_groups = false;
        Expr *bound = bound_of_number(o, plan, conditions->data[i], &counts_groups);
        if (bound == NULL)
            continue;
        if (plan_is_volatile(plan)) /* asked last, since it walks all the windows below */
            break;
        bound = simplify(o, binary(o, EXPR_GREATEST, expr_copy(o->scope, bound), bigint(o, 0)));
        Goal goal = {
            .rows = wanted_rows(bound, NULL), .limit = bound, .counts_groups = counts_groups};
        return cut_by_window_order(o, plan, goal, plan->cost);
    }
    return plan;
}
