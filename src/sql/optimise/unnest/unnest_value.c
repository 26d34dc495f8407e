// SPDX-License-Identifier: Apache-2.0
//
// Subqueries as values: aggregates without GROUP BY, alone or as a LATERAL item, and the walk
// through an expression. An aggregate that is correlated by equalities is computed for all their
// values at once and joined; where a row finds none, count is 0 and every other aggregate NULL, and
// what the subquery computes of it is computed above the join, so that the "count bug" cannot
// happen.
#include "sql/optimise/access.h"
#include "sql/optimise/paced.h"
#include "sql/optimise/paths/probe.h"
#include "sql/optimise/unnest/unnest_int.h"
#include "sql/plan/effects.h"
#include "sql/plan/partition.h"
#include "sql/plan/traits.h"

#include <math.h>

/* A hashed IN cannot spill to disk. */
#define SET_ROWS_MAX 1e6

bool unnest_limit_is_idle(const Plan *limit)
{
    const Expr *count = limit->limit.limit;

    if (limit->limit.offset || limit->limit.with_ties)
        return false;
    return count == NULL ||
           (count->kind == EXPR_CONST && (count->constant.is_null || (count->type.oid == OID_INT8 &&
                                                                      count->constant.int64 >= 1)));
}

static void through_project(Optimiser *o, const Plan *plan, ScalarAggregate *s)
{
    U64Map *map = u64map_new(o->scope);

    for (uint32_t i = 0; i < plan->columns_count; i++)
        u64map_put(map, plan->columns[i].id, plan->project.exprs.data[i]);
    list_substitute(o, &s->outputs, map);
    list_substitute(o, &s->having, map);
}

static bool find_aggregate(Optimiser *o, Plan *plan, ScalarAggregate *s)
{
    for (uint32_t i = 0; i < plan->columns_count; i++)
        array_push(o->scope, &s->outputs, plan_column_expr(o->scope, &plan->columns[i]));
    for (;; plan = plan->children[0]) {
        switch (plan->kind) {
        case PLAN_PROJECT: through_project(o, plan, s); break;
        case PLAN_FILTER: list_append(o->scope, &s->having, &plan->filter.conditions); break;
        case PLAN_SORT:
            if (plan->sort.limit || plan->sort.offset)
                return false;
            break;
        case PLAN_LIMIT:
            if (!unnest_limit_is_idle(plan))
                return false;
            break;
        case PLAN_AGGREGATE:
            s->aggregate = plan;
            for (uint32_t i = 0; i < plan->aggregate.aggs.count; i++) {
                if (plan->aggregate.aggs.data[i]->agg.info->is_routine)
                    return false; /* its result for no rows is not known */
            }
            for (uint32_t i = 0; i < plan->aggregate.aggs.count; i++) {
                if (plan->aggregate.aggs.data[i]->agg.info->extension)
                    return false; /* its value for no rows is not known */
            }
            return plan->aggregate.groups.count == 0 && plan->aggregate.sets_count == 0;
        default: return false;
        }
    }
}

static bool aggregate_is_free(Pull *p, const Plan *aggregate)
{
    for (uint32_t i = 0; i < aggregate->aggregate.aggs.count; i++) {
        const Expr *agg = aggregate->aggregate.aggs.data[i];
        /* A partial one must see only the groups that are asked for. */
        if (expr_uses(p->o, agg, &p->outer) || expr_is_partial(agg))
            return false;
    }
    return pull_is_possible(p, aggregate->children[0], true);
}

/* Without rows count is 0; the others are NULL, as the outer join gives them. */
static U64Map *empty_values(Optimiser *o, const Plan *aggregate)
{
    U64Map *map = u64map_new(o->scope);
    uint32_t groups = aggregate->aggregate.groups.count;

    for (uint32_t i = 0; i < aggregate->aggregate.aggs.count; i++) {
        const PlanColumn *column = &aggregate->columns[groups + i];
        if (!aggregate->aggregate.aggs.data[i]->agg.info->zero_if_empty)
            continue;
        Expr *coalesce = expr_new(o->scope, EXPR_COALESCE, column->type, 2);
        Datum zero = {.type = column->type};
        coalesce->args[0] = plan_column_expr(o->scope, column);
        coalesce->args[1] = expr_const(o->scope, &zero);
        u64map_put(map, column->id, coalesce);
    }
    return map;
}

/* The aggregate, grouped by what it was correlated with, joined to the child. */
static Plan *join_keyed(Pull *p, Plan *child, Plan *aggregate)
{
    Optimiser *o = p->o;
    Plan *join = plan_new(o->scope, PLAN_JOIN, 0);

    aggregate->children[0] = pull_conditions(p, aggregate->children[0]);
    pull_add_groups(p, aggregate, &p->conds);
    join->children[0] = child;
    join->children[1] = aggregate;
    join->join.type = JOIN_LEFT;
    join->join.conditions = p->conds;
    join_set_columns(o, join);
    return join;
}

static Plan *trial(Optimiser *o, Plan *plan)
{
    origins_note(o, plan);
    return probe_is_possible(plan) ? probe_plan(o, plan, &(ExprList){0}) : NULL;
}

static double largest_table(Optimiser *o, const Plan *plan)
{
    if (plan == NULL)
        return 0;
    if (plan->kind == PLAN_SCAN)
        return table_size(o, plan->scan.table)->rows;
    return fmax(largest_table(o, plan->children[0]), largest_table(o, plan->children[1]));
}

/* Join ordering can turn a keyed aggregate back into a probe, but not a domain join, so that choice
   is made here. The domain join hashes its input at least, and without an equality it compares all
   pairs. */
static bool probing_is_cheaper(const Pull *p, Plan *child, Plan *aggregate)
{
    Optimiser *o = p->o;
    const Plan *probe = trial(o, aggregate);
    double rows = largest_table(o, aggregate);
    Pull pull = {.o = o, .outer = p->outer};
    bool has_equality = false;

    if (probe == NULL || paths_are_forced(o))
        return probe != NULL;
    IdSet own =
        idset_of_plan(o->scope, pull_conditions(&pull, plan_copy(o, aggregate->children[0])));
    for (uint32_t i = 0; i < pull.conds.count; i++)
        has_equality |=
            condition_separates(o, pull.conds.data[i], &own, &(Expr *){0}, &(Expr *){0});
    double pairs_cost = rows * COST_NESTED_PAIR; /* for each outer row */
    bool is_cheap = probe_cost(probe) < pairs_cost;

    if (!has_equality && is_cheap)
        return true;
    if (has_equality ? !is_cheap : probe_cost_of_many(probe, INFINITY, rows) >= pairs_cost)
        return false;
    const Plan *outer = trial(o, child);
    double runs = fmin(outer ? outer->rows_estimate : rows, o->page_rows ? o->page_rows : INFINITY);
    if (!has_equality)
        return probe_cost_of_many(probe, runs, rows) < pairs_cost;
    return runs * probe_cost(probe) < (rows + runs) * (COST_PROBE_ROW + COST_GROUP_ROW);
}

/* NULL: it cannot be freed of its correlation. */
static Plan *join_aggregate(Pull *p, Plan *child, ScalarAggregate *s)
{
    Plan *join;

    if (aggregate_is_free(p, s->aggregate))
        join = join_keyed(p, child, s->aggregate);
    else if (domain_is_possible(p, s->aggregate) && !plan_is_paced(child) &&
             !probing_is_cheaper(p, child, s->aggregate))
        join = domain_join(p, child, s->aggregate);
    else
        return NULL;
    U64Map *map = empty_values(p->o, s->aggregate);
    list_substitute(p->o, &s->outputs, map);
    list_substitute(p->o, &s->having, map);
    return join;
}

static Expr *value_if(Optimiser *o, const ExprList *having, Expr *value)
{
    if (having->count == 0)
        return value;
    return expr_guarded(o->scope, expr_and(o->scope, having->data, having->count), value);
}

Expr *unnest_scalar_aggregate(Unnest *u, Expr *subquery)
{
    Optimiser *o = u->o;
    Plan *plan = subquery->subquery.plan;
    ScalarAggregate s = {0};
    Pull p = {.o = o, .outer = idset_of_plan(o->scope, u->child)};
    uint32_t at = 0;

    while (at < plan->columns_count && plan->columns[at].id != subquery->subquery.outputs[0])
        at++;
    if (at == plan->columns_count || !find_aggregate(o, plan, &s) ||
        (u->is_only_link && !aggregate_is_free(&p, s.aggregate)))
        return NULL;
    Plan *join = join_aggregate(&p, u->child, &s);
    if (join == NULL)
        return NULL;
    u->child = join;
    return value_if(o, &s.having, s.outputs.data[at]);
}

// --- LATERAL -----------------------------------------------------------------------------------

/* Each left row has exactly one right row. */
static bool lateral_aggregate(Optimiser *o, Plan **slot)
{
    Plan *plan = *slot, *right = plan->children[1];
    ScalarAggregate s = {0};
    Pull p = {.o = o, .outer = idset_of_plan(o->scope, plan->children[0])};

    if (!find_aggregate(o, right, &s))
        return false;
    if (plan->join.type == JOIN_LEFT && (s.having.count || plan->join.conditions.count))
        return false;
    Plan *join = join_aggregate(&p, plan->children[0], &s);
    if (join == NULL)
        return false;
    Plan *filter = plan_filter(o->scope, join, &s.having);
    Plan *project = plan_new(o->scope, PLAN_PROJECT, plan->columns_count);
    project->children[0] = filter;
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        uint32_t left_count = plan->children[0]->columns_count;
        Expr *expr = i < left_count ? plan_column_expr(o->scope, &plan->columns[i])
                                    : s.outputs.data[i - left_count];
        project->columns[i] = plan->columns[i];
        array_push(o->scope, &project->project.exprs, expr);
    }
    *slot = plan_filter(o->scope, project, &plan->join.conditions);
    return true;
}

/* PostgreSQL runs such a subquery for each row, and merges any other into the query. */
static bool needs_all_rows(const Plan *plan)
{
    return plan &&
           (plan->kind == PLAN_AGGREGATE || plan->kind == PLAN_DISTINCT ||
            plan->kind == PLAN_WINDOW || plan->kind == PLAN_SORT || plan->kind == PLAN_LIMIT ||
            needs_all_rows(plan->children[0]) || needs_all_rows(plan->children[1]));
}

void unnest_lateral(Optimiser *o, Plan **slot)
{
    Plan *plan = *slot;
    IdSet before = idset_of_plan(o->scope, plan);
    Pull p = {.o = o, .outer = idset_of_plan(o->scope, plan->children[0])};

    if (!plan_uses(o, plan->children[1], &p.outer)) {
        plan->join.dependent = false;
        return;
    }
    if ((plan->join.type != JOIN_INNER && plan->join.type != JOIN_LEFT) ||
        (unnest_meets_other_settings(o, plan->children[1]) && needs_all_rows(plan->children[1])) ||
        plan_is_volatile(plan->children[1]) || lateral_aggregate(o, slot) ||
        lateral_merge(&p, slot) || !pull_is_possible(&p, plan->children[1], false))
        return;
    plan->children[1] = pull_conditions(&p, plan->children[1]);
    list_append(o->scope, &plan->join.conditions, &p.conds);
    plan->join.dependent = false;
    join_set_columns(o, plan);
    *slot = plan_narrow(o->scope, plan, &before);
}

// --- inside expressions ------------------------------------------------------------------------

static Expr *lift_subquery(Unnest *u, Expr *expr, LiftMode mode)
{
    switch (expr->subquery.kind) {
    case SUBQUERY_SCALAR: return unnest_scalar_value(u, expr, mode);
    case SUBQUERY_EXISTS: return unnest_exists_value(u, expr);
    case SUBQUERY_ANY: return unnest_any_value(u, expr, mode);
    default: return expr;
    }
}

static void lift_agg_parts(Unnest *u, Expr *agg)
{
    SortKey *order = scope_new_array(u->o->scope, SortKey, agg->agg.order_count + 1);

    if (agg->agg.filter)
        agg->agg.filter = unnest_lift(u, agg->agg.filter, (LiftMode){.false_is_null = true});
    for (uint32_t i = 0; i < agg->agg.order_count; i++) {
        order[i] = agg->agg.order[i];
        order[i].expr = unnest_lift(u, order[i].expr, (LiftMode){0});
    }
    agg->agg.order = order;
}

Expr *unnest_lift(Unnest *u, Expr *expr, LiftMode mode)
{
    if (!expr_has_subquery(expr))
        return expr;
    Expr *copy = scope_new(u->o->scope, Expr);
    *copy = *expr;
    copy->args = scope_new_array(u->o->scope, Expr *, expr->args_count + 1);
    if (copy->kind == EXPR_AGG)
        lift_agg_parts(u, copy);
    for (uint32_t i = 0; i < expr->args_count; i++) {
        Expr *arg = expr->args[i];
        copy->args[i] =
            expr_has_subquery(arg) ? unnest_lift(u, arg, guard_argument(u->o, copy, i, mode)) : arg;
    }
    if (copy->kind != EXPR_SUBQUERY || copy->subquery.reads_present)
        return copy;
    Expr *guarded = expr_copy(u->o->scope, copy);
    Expr *lifted = guard_subquery(u, guarded, mode) ? lift_subquery(u, guarded, mode) : guarded;
    return lifted == guarded ? copy : lifted;
}

bool unnest_prefers_set(const Unnest *u, const Expr *subquery)
{
    Optimiser *o = u->o;
    const Plan *plan = subquery->subquery.plan;
    IdSet outputs = {0};

    if (!o->is_repeated || subquery->subquery.outer_count || !subquery_is_hashable(subquery) ||
        largest_table(o, plan) > SET_ROWS_MAX)
        return false;
    if (!plan_traits(u->child).has_table)
        return true;
    /* This node may yet be unnested itself, and test a whole table. A join then compares rows with
     * NULLs faster. */
    if (subquery->args_count > 1)
        return o->page_rows > 0;
    /* A join can look up a table's rows in the other's key. */
    idset_add(o->scope, &outputs, subquery->subquery.outputs[0]);
    return plan_guarded(plan)->kind != PLAN_SCAN || !plan_is_unique(o, plan, &outputs);
}

// --- in the conditions of outer joins ------------------------------------------------------------

/* Whether an index serves a scan that reads outer columns. Others, such as those of a policy, do
 * not make a run cheap. */
static bool looks_up(Optimiser *o, const Plan *plan, const IdSet *outer)
{
    if (plan && plan->kind == PLAN_SCAN)
        return plan_uses(o, plan, outer) && !access_reads_all(o, plan);
    return plan && (looks_up(o, plan->children[0], outer) || looks_up(o, plan->children[1], outer));
}

static Expr *lift_to_side(void *arg, Expr *expr)
{
    Unnest *sides = arg;
    Optimiser *o = sides->o;

    if (expr->kind != EXPR_SUBQUERY || expr->subquery.kind != SUBQUERY_EXISTS)
        return expr;
    IdSet left = idset_of_plan(o->scope, sides[0].child),
          right = idset_of_plan(o->scope, sides[1].child);
    bool uses_right = expr_uses(o, expr, &right);
    if (expr_uses(o, expr, &left) == uses_right)
        return expr;
    const Plan *probe = trial(o, expr->subquery.plan);
    if (probe == NULL ||
        (!paths_are_forced(o) &&
         (looks_up(o, probe, uses_right ? &right : &left) || probe->cost < 4 * COST_NESTED_RUN)))
        return expr;
    return unnest_lift(&sides[uses_right], expr, (LiftMode){.conditional = true});
}

void unnest_outer_join(Optimiser *o, Plan **slot)
{
    Plan *join = *slot;
    Unnest sides[] = {{.o = o, .child = join->children[0]}, {.o = o, .child = join->children[1]}};
    ExprList *conditions = &join->join.conditions;
    const PlanColumn *columns = join->columns;
    uint32_t count = join->columns_count;

    for (uint32_t i = 0; i < conditions->count; i++) {
        if (expr_has_subquery(conditions->data[i]))
            conditions->data[i] = expr_rewrite(o->scope, conditions->data[i], lift_to_side, sides);
    }
    if (sides[0].child == join->children[0] && sides[1].child == join->children[1])
        return;
    join->children[0] = sides[0].child;
    join->children[1] = sides[1].child;
    join_set_columns(o, join);
    *slot = plan_shaped(o->scope, join, columns, count);
}
