// SPDX-License-Identifier: Apache-2.0
//
// A statement whose custom plans gain nothing is planned again only now and then, unless planning
// is trivial beside its cost. See custom_plan.h.
#include "sql/plan/custom_plan.h"

#include "sql/plan/partition.h"
#include "sql/plan/seen_plans.h"

/* Costs are roughly microseconds, and planning takes about 50. */
#define GENERIC_COST_MIN    400.0
#define GENERIC_COST_ALWAYS 20000.0
#define GAIN_MIN            3.0
#define MISSES_MAX          5
#define RETRY_RUNS          32

enum { CACHE_MODE_AUTO, CACHE_MODE_GENERIC, CACHE_MODE_CUSTOM };

/* One scan that picks its index at run time. Below a sort, the values may also allow an order. */
static bool adapts_itself(const Plan *plan)
{
    while (plan->children[0] && !plan->children[1] && plan->kind != PLAN_SORT)
        plan = plan->children[0];
    return plan->kind == PLAN_SCAN && plan->scan.method == SCAN_FULL && plan->scan.branches.count;
}

typedef struct Total {
    double cost;
    SeenPlans seen;
} Total;

static bool add_subquery(void *arg, Expr *expr);

static void add_subqueries(void *total, Expr **expr)
{
    expr_walk(*expr, add_subquery, total);
}

/* A node's cost leaves out the subqueries in its expressions. */
static void add_nested(Total *total, Plan *plan)
{
    plan_each_expr(plan, add_subqueries, total);
    for (int i = 0; i < 2 && plan->children[i]; i++)
        add_nested(total, plan->children[i]);
}

static double total_cost(Plan *plan)
{
    Total total = {.cost = plan->cost};

    add_nested(&total, plan);
    return total.cost;
}

static bool add_subquery(void *arg, Expr *expr)
{
    Total *total = arg;

    if (expr->kind == EXPR_SUBQUERY && seen_plans_add(&total->seen, expr->subquery.plan))
        total->cost += total_cost(expr->subquery.plan);
    return true;
}

static int64_t cache_mode(const Settings *settings)
{
    return settings_int(settings, SETTING_PLAN_CACHE_MODE);
}

bool custom_plan_is_allowed(const Settings *settings)
{
    return cache_mode(settings) != CACHE_MODE_GENERIC;
}

bool custom_plan_is_expected(const PlannedStatement *generic, uint32_t misses)
{
    return generic->tables_count >= MANY_PARTITIONS && misses == 0;
}

CustomPlanning custom_plan_assess(const PlannedStatement *generic)
{
    double cost = generic->is_short ? 0 : total_cost(generic->plan);

    return (CustomPlanning){.generic_cost = cost,
                            .may_gain = cost >= GENERIC_COST_MIN && !adapts_itself(generic->plan)};
}

bool custom_plan_is_due(const Settings *settings, CustomPlanning planning, uint32_t *misses)
{
    if (cache_mode(settings) != CACHE_MODE_AUTO)
        return cache_mode(settings) == CACHE_MODE_CUSTOM;
    if (planning.is_atypical || !planning.may_gain)
        return planning.is_atypical;
    uint32_t before = (*misses)++;
    return before < MISSES_MAX || before % RETRY_RUNS == 0 ||
           planning.generic_cost > GENERIC_COST_ALWAYS;
}

bool custom_plan_pays(const Settings *settings, const PlannedStatement *custom,
                      const PlannedStatement *generic)
{
    return cache_mode(settings) == CACHE_MODE_CUSTOM ||
           total_cost(custom->plan) * GAIN_MIN < total_cost(generic->plan);
}

CustomPlanning custom_plan_assess_locking(const PlannedStatement *generic)
{
    CustomPlanning planning = custom_plan_assess(generic);

    planning.may_gain |= generic->tables_count >= MANY_PARTITIONS;
    return planning;
}

bool custom_plan_locks_less(const PlannedStatement *custom, const PlannedStatement *generic)
{
    return custom->tables_count * GAIN_MIN < generic->tables_count;
}
