// SPDX-License-Identifier: Apache-2.0
//
// Rows and costs of plan nodes, from those of their children. Costs are rough microseconds of one
// core; only their order matters.
#include "catalog/row_stamp.h"
#include "catalog/statistics.h"
#include "catalog/system_views.h"
#include "foreign/foreign.h"
#include "sql/optimise/access.h"
#include "sql/optimise/condition_order.h"
#include "sql/optimise/one_time.h"
#include "sql/plan/nearest.h"
#include "sql/plan/partition.h"
#include "sql/plan/sorted_input.h"
#include "storage/parquet/set.h"
#include "types/array.h"

#include <math.h>

#define ROWS_OF_FUNCTION 1000.0
#define ROWS_OF_VIEW     100.0
#define ANTI_SHARE_MIN   0.1
#define RECURSION_FACTOR 10.0
#define ARRAY_LENGTH     10.0
#define COST_SUBQUERY    (4 * COST_NESTED_RUN) /* for each row, before it is planned */
#define UNDERESTIMATE    0.01
#define SET_FACTOR       10.0

double estimate_join_rows(JoinType type, double left, double right, double share)
{
    double inner = left * right * share;

    switch (type) {
    case JOIN_INNER: return MAX(inner, 1);
    case JOIN_LEFT: return MAX(inner, left);
    case JOIN_RIGHT: return MAX(inner, right);
    case JOIN_FULL: return MAX(MAX(inner, left), right);
    case JOIN_SEMI: return left * MIN(right * share, 1);
    case JOIN_ANTI:
    case JOIN_ANTI_NULL: return left * MAX(1 - MIN(right * share, 1), ANTI_SHARE_MIN);
    case JOIN_MARK:
    case JOIN_SINGLE: return left;
    }
    return left;
}

/* What a statistics object has counted for the group's columns of the origin's table; 0: nothing.
 */
static double counted_groups(Optimiser *o, const ExprList *groups, const ColumnOrigin *first)
{
    uint32_t id = 0;

    for (uint32_t i = 0; first->table && i < groups->count; i++) {
        const Expr *group = groups->data[i];
        const ColumnOrigin *origin =
            group->kind == EXPR_COLUMN ? column_origin(o, group->column.id) : NULL;
        if (origin && origin->size == first->size && origin->scan != first->scan)
            return 0;
        if (origin && origin->size == first->size)
            id = statistics_group_id(id, table_stored_column(first->table, origin->position)->id);
    }
    const ColumnStatistics *counted = id ? statistics_column(first->table->statistics, id) : NULL;

    return counted ? counted->distinct : 0;
}

/* Columns of one table have together at most as many values as the table rows. */
double estimate_groups(Optimiser *o, const ExprList *groups, double rows)
{
    double product = 1;
    const ColumnOrigin *tables[8] = {0}; /* the first column of each */
    double of_table[8];
    uint32_t count = 0;

    for (uint32_t i = 0; i < groups->count; i++) {
        const Expr *group = groups->data[i];
        const ColumnOrigin *origin =
            group->kind == EXPR_COLUMN ? column_origin(o, group->column.id) : NULL;
        double distinct = expr_distinct(o, group, rows);
        uint32_t at = 0;
        while (origin && at < count && tables[at]->size != origin->size)
            at++;
        if (origin == NULL || at == ARRAY_COUNT(tables)) {
            product *= distinct;
            continue;
        }
        if (at == count) {
            tables[count] = origin;
            of_table[count++] = 1;
        }
        of_table[at] = MIN(of_table[at] * distinct, MAX(origin->size->rows, 1));
    }
    for (uint32_t i = 0; i < count; i++) {
        double counted = groups->count > 1 ? counted_groups(o, groups, tables[i]) : 0;
        product *= counted > 0 ? MIN(counted, of_table[i]) : of_table[i];
    }
    return MAX(MIN(product, rows), 1);
}

static double const_count(const Expr *limit)
{
    if (limit == NULL || limit->kind != EXPR_CONST || limit->constant.is_null ||
        limit->type.oid != OID_INT8 || limit->constant.int64 < 0)
        return INFINITY;
    return (double)limit->constant.int64;
}

/* The factor by which dbaspot.underestimate_filters distorts the rows that pass. */
static double test_error(const Optimiser *o, const ExprList *conditions)
{
    return o->env->planner.underestimates && conditions->count ? UNDERESTIMATE : 1;
}

static void estimate_scan(Optimiser *o, Plan *plan)
{
    AccessPath path;

    if (plan->scan.method != SCAN_METHOD_NONE)
        return;
    access_choose(o, plan, &plan->scan.filters, &path);
    double share = selectivity_of_list(o, &plan->scan.filters);
    if (!path.bounds.is_point)
        share = sample_selectivity(o, &plan->scan.filters, share);
    share *= test_error(o, &plan->scan.filters);
    plan->rows_estimate = MAX(table_size(o, plan->scan.table)->rows * share, 1);
    if (path.bounds.is_point || path.index || path.branches.count)
        plan->rows_estimate = MIN(plan->rows_estimate, path.rows);
    plan->cost = path.cost;
}

static void estimate_join(Optimiser *o, Plan *plan)
{
    const Plan *left = plan->children[0], *right = plan->children[1];
    double share = selectivity_of_list(o, &plan->join.conditions);

    if (plan->rows_estimate > 0)
        return;
    plan->rows_estimate =
        estimate_join_rows(plan->join.type, left->rows_estimate, right->rows_estimate, share);
    plan->cost = left->cost + plan->rows_estimate * COST_OUTPUT_ROW;
    if (plan->join.dependent)
        plan->cost += MAX(left->rows_estimate, 1) * (right->cost + COST_NESTED_RUN);
    else
        plan->cost += right->cost + right->rows_estimate * COST_BUILD_ROW +
                      left->rows_estimate * COST_PROBE_ROW;
}

static void estimate_aggregate(Optimiser *o, Plan *plan)
{
    const Plan *child = plan->children[0];
    const AggregatePlan *agg = &plan->aggregate;
    double rows = child->rows_estimate;

    plan->rows_estimate = agg->groups.count ? estimate_groups(o, &agg->groups, rows) : 1;
    plan->aggregate.groups_estimate = plan->rows_estimate;
    plan->cost = child->cost + rows * (COST_GROUP_ROW + agg->aggs.count * COST_CONDITION) +
                 plan->rows_estimate * COST_OUTPUT_ROW;
}

static void estimate_distinct(Optimiser *o, Plan *plan)
{
    const Plan *child = plan->children[0];
    ExprList columns = plan->distinct.on;

    for (uint32_t i = 0; plan->distinct.on.count == 0 && i < plan->columns_count; i++)
        array_push(o->scope, &columns, plan_column_expr(o->scope, &plan->columns[i]));
    plan->rows_estimate = estimate_groups(o, &columns, child->rows_estimate);
    plan->cost = child->cost + child->rows_estimate * COST_GROUP_ROW;
}

static bool is_picked(const Plan *arm)
{
    arm = plan_guarded(arm);
    return arm->kind == PLAN_SCAN ? arm->scan.is_picked
                                  : arm->kind == PLAN_SETOP && arm->setop.picks_one;
}

static void estimate_setop(Plan *plan)
{
    double left = plan->children[0]->rows_estimate, right = plan->children[1]->rows_estimate;

    plan->setop.picks_one =
        plan->setop.of_partitions && is_picked(plan->children[0]) && is_picked(plan->children[1]);
    if (plan->setop.picks_one) {
        plan->cost = MAX(plan->children[0]->cost, plan->children[1]->cost) + COST_LOOKUP;
        plan->rows_estimate = MAX(left, right);
        return;
    }
    plan->cost = plan->children[0]->cost + plan->children[1]->cost;
    if (setop_compares_rows(plan->setop.op))
        plan->cost += (left + right) * COST_GROUP_ROW;
    switch (plan->setop.op) {
    case SETOP_ATTEMPT: plan->cost = plan->children[1]->cost; /* fall through */
    case SETOP_HEAD:
    case SETOP_ENOUGH: plan->rows_estimate = right; break;
    case SETOP_UNION_ALL: plan->rows_estimate = left + right; break;
    case SETOP_UNION: plan->rows_estimate = MAX((left + right) / 2, 1); break;
    case SETOP_INTERSECT:
    case SETOP_INTERSECT_ALL: plan->rows_estimate = MAX(MIN(left, right) / 2, 1); break;
    default: plan->rows_estimate = MAX(left / 2, 1); break;
    }
}

static void estimate_limit(Plan *plan, const Expr *limit)
{
    bool is_unknown =
        limit && limit->kind != EXPR_CONST && !expr_has_subquery(limit) && !one_time_is_gate(limit);
    double rows = plan->rows_estimate;
    double taken = is_unknown ? wanted_rows(limit, NULL) : const_count(limit);

    plan->rows_estimate = MIN(rows, MAX(taken, 1));
}

double estimate_array_length(const Expr *array)
{
    ArrayView view;

    if (array->kind != EXPR_CONST || array->constant.is_null)
        return array->kind == EXPR_ARRAY ? MAX(array->args_count, 1) : ARRAY_LENGTH;
    array_view(datum_str(&array->constant), &view);
    return MAX(view.count, 1);
}

static double function_rows(const Expr *call)
{
    double values[3] = {0, 0, 1};

    if (call->kind != EXPR_FUNC || call->func.info->is_routine || call->args_count == 0)
        return ROWS_OF_FUNCTION;
    const TypeInfo *type = type_info(call->args[0]->type.oid);
    if (call->func.info->known == KNOWN_UNNEST && type && type->category == 'A')
        return estimate_array_length(call->args[0]);
    if (call->func.info->known != KNOWN_SERIES)
        return ROWS_OF_FUNCTION;
    for (uint32_t i = 0; i < MIN(call->args_count, 3); i++) {
        const Expr *arg = call->args[i];
        if (arg->kind != EXPR_CONST || (arg->type.oid != OID_INT4 && arg->type.oid != OID_INT8))
            return ROWS_OF_FUNCTION;
        values[i] = arg->type.oid == OID_INT4 ? arg->constant.int32 : (double)arg->constant.int64;
    }
    return values[2] == 0 ? 1 : MAX((values[1] - values[0]) / values[2] + 1, 1);
}

static bool add_subquery_cost(void *cost, Expr *expr)
{
    if (expr->kind == EXPR_SUBQUERY && expr->subquery.outer_count)
        *(double *)cost += COST_SUBQUERY;
    return true;
}

static double project_row_cost(const Plan *plan)
{
    double cost = COST_CONDITION;

    for (uint32_t i = 0; i < plan->project.exprs.count; i++)
        expr_walk(plan->project.exprs.data[i], add_subquery_cost, &cost);
    return cost;
}

/* Of the first row of each arm. */
static double arms_cost(const Plan *plan)
{
    return plan_is_merged(plan) ? arms_cost(plan->children[0]) + arms_cost(plan->children[1])
                                : COST_NESTED_RUN + COST_LOOKUP;
}

/* What is spent before the first row comes out. */
static double startup_cost(const Plan *plan)
{
    switch (plan->kind) {
    case PLAN_SCAN: return plan->scan.terms ? plan->cost : COST_LOOKUP;
    case PLAN_FILTER:
    case PLAN_PROJECT:
    case PLAN_PROJECT_SET:
    case PLAN_LIMIT:
    case PLAN_LOCK_ROWS: return startup_cost(plan->children[0]);
    case PLAN_SETOP:
        return plan->setop.of_partitions ? startup_cost(plan->children[0]) : plan->cost;
    case PLAN_SORT:
        if (nearest_limit_is_of_rounds(plan->sort.limit))
            return 0;
        if (plan->sort.presorted)
            return startup_cost(sort_grouped_input(plan) ? sort_grouped_input(plan)
                                                         : plan->children[0]);
        return plan->sort.has_sorted_arms ? arms_cost(plan->children[0]) : plan->cost;
    case PLAN_WINDOW:
        return window_has_sorted_input(plan) ? startup_cost(plan->children[0]) : plan->cost;
    case PLAN_JOIN: break;
    default: return plan->children[0] ? plan->cost : 0;
    }
    if (plan->join.method == JOIN_INDEX || plan->join.dependent)
        return startup_cost(plan->children[0]);
    const Plan *built = plan->children[!plan->join.build_left];
    if (plan->join.build_left && plan->join.type != JOIN_INNER)
        return plan->cost;
    return built->cost + built->rows_estimate * COST_BUILD_ROW +
           startup_cost(plan->children[plan->join.build_left]);
}

double estimate_partial_cost(const Plan *plan, double share)
{
    double startup = fmin(startup_cost(plan), plan->cost);

    return startup + (plan->cost - startup) * MIN(share, 1);
}

static void estimate_source(Optimiser *o, Plan *plan)
{
    const Plan *made;

    switch (plan->kind) {
    case PLAN_VIRTUAL:
        plan->rows_estimate = plan->virtual_table.view
                                  ? system_view_estimate(plan->virtual_table.view, o->env->catalog)
                                  : ROWS_OF_VIEW;
        if (plan->virtual_table.foreign)
            plan->rows_estimate = MAX(plan->virtual_table.foreign->rows_estimate, 1);
        if (plan->virtual_table.files)
            plan->rows_estimate = MAX(plan->virtual_table.files->rows_estimate, 1);
        break;
    case PLAN_FUNCTION: plan->rows_estimate = function_rows(plan->function.call); break;
    case PLAN_VALUES: plan->rows_estimate = plan->values.rows_count; break;
    case PLAN_ROWS: plan->rows_estimate = plan->batch.rows_count; break;
    default:
        made = u64map_get(o->ctes, plan->cte.id);
        plan->rows_estimate = made && made->rows_estimate > 0 ? made->rows_estimate : 1000;
        break;
    }
    plan->cost = plan->rows_estimate * COST_SCAN_ROW;
    if (plan->kind == PLAN_VIRTUAL && plan->virtual_table.view)
        access_system_view(o, plan);
}

/* The rows that pass `rank <= k` or `rank = k` over this window; 0: it is another condition. */
static double rows_of_first_ranks(Optimiser *o, const Plan *plan, const Expr *condition)
{
    const WindowPlan *window = &plan->window;
    const PlanColumn *results = plan->columns + plan->columns_count - window->calls.count;
    CompareOp op = predicate_compare(condition);
    ExprList keys = {0};

    if (op == COMPARE_NONE || !compare_bounds_above(op))
        return 0;
    const Expr *rank = condition->args[0], *bound = condition->args[1];
    if (rank->kind != EXPR_COLUMN || bound->kind != EXPR_CONST || bound->constant.is_null ||
        (bound->type.oid != OID_INT4 && bound->type.oid != OID_INT8))
        return 0;
    double last =
        bound->type.oid == OID_INT4 ? bound->constant.int32 : (double)bound->constant.int64;
    for (uint32_t i = 0; i < window->calls.count; i++) {
        const Expr *call = window->calls.data[i];

        if (results[i].id != rank->column.id || call->kind != EXPR_WINDOW ||
            call->window->kind > WINDOW_DENSE_RANK)
            continue;
        for (uint32_t k = 0; k < window->partition_count; k++)
            array_push(o->scope, &keys, window->keys[k].expr);
        double each = op == COMPARE_EQ ? 1 : MAX(last - (op == COMPARE_LT), 1);
        return MIN(estimate_groups(o, &keys, plan->rows_estimate) * each, plan->rows_estimate);
    }
    return 0;
}

static double filter_share(Optimiser *o, const Plan *plan)
{
    const Plan *child = plan->children[0];
    ExprList others = {0};
    double share = 1;

    if (child->kind != PLAN_WINDOW)
        return selectivity_of_list(o, &plan->filter.conditions);
    for (uint32_t i = 0; i < plan->filter.conditions.count; i++) {
        double rows = rows_of_first_ranks(o, child, plan->filter.conditions.data[i]);

        if (rows > 0)
            share = MIN(share, rows / MAX(child->rows_estimate, 1));
        else
            array_push(o->scope, &others, plan->filter.conditions.data[i]);
    }
    return share * selectivity_of_list(o, &others);
}

void estimate_node(Optimiser *o, Plan *plan)
{
    const Plan *child = plan->children[0];

    if (child && plan->kind != PLAN_JOIN && plan->kind != PLAN_SETOP) {
        plan->rows_estimate = child->rows_estimate;
        plan->cost = child->cost;
    }
    switch (plan->kind) {
    case PLAN_SCAN: estimate_scan(o, plan); break;
    case PLAN_VIRTUAL:
    case PLAN_FUNCTION:
    case PLAN_VALUES:
    case PLAN_ROWS:
    case PLAN_CTE_REF: estimate_source(o, plan); break;
    case PLAN_FILTER:
        if (child->kind != PLAN_VIRTUAL ||
            child->virtual_table.key == NULL) /* else few rows come */
            plan->cost += child->rows_estimate * COST_CONDITION * plan->filter.conditions.count;
        plan->cost +=
            child->rows_estimate * conditions_routines_cost(o, &plan->filter.conditions, NULL);
        plan->rows_estimate *= filter_share(o, plan);
        plan->rows_estimate *= test_error(o, &plan->filter.conditions);
        plan->rows_estimate = MAX(plan->rows_estimate, 1);
        break;
    case PLAN_PROJECT: plan->cost += plan->rows_estimate * project_row_cost(plan); break;
    case PLAN_JOIN: estimate_join(o, plan); break;
    case PLAN_ASOF_JOIN: /* it sorts the right rows, and searches them for each left one */
        plan->cost += plan->children[1]->cost +
                      (plan->rows_estimate + plan->children[1]->rows_estimate) * COST_SORT_ROW *
                          log2(plan->children[1]->rows_estimate + 2);
        break;
    case PLAN_AGGREGATE: estimate_aggregate(o, plan); break;
    case PLAN_DISTINCT: estimate_distinct(o, plan); break;
    case PLAN_SORT:
        if (!sort_only_declares_order(plan))
            plan->cost += plan->rows_estimate * COST_SORT_ROW * log2(plan->rows_estimate + 2);
        estimate_limit(plan, plan->sort.limit);
        break;
    case PLAN_WINDOW:
        if (!window_has_sorted_input(plan))
            plan->cost += plan->rows_estimate * COST_SORT_ROW * log2(plan->rows_estimate + 2);
        plan->cost += plan->rows_estimate * COST_CONDITION * plan->window.calls.count;
        break;
    case PLAN_LIMIT: estimate_limit(plan, plan->limit.limit); break;
    case PLAN_SETOP: estimate_setop(plan); break;
    case PLAN_CTE:
        plan->rows_estimate = plan->children[1]->rows_estimate;
        plan->cost = child->cost + plan->children[1]->cost;
        break;
    case PLAN_RECURSIVE: plan->rows_estimate *= RECURSION_FACTOR; break;
    case PLAN_PROJECT_SET: plan->rows_estimate *= SET_FACTOR; break;
    case PLAN_MODIFY: plan->cost += plan->rows_estimate * COST_LOOKUP; break;
    default: break;
    }
}
