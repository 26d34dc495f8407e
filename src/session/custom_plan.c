// SPDX-License-Identifier: Apache-2.0
//
// Decides when planning with parameter values is worth its time. A statement whose custom plans
// gain nothing is planned again only now and then, unless planning is trivial beside its cost.
#include "session/custom_plan.h"

#include "sql/plan/effects.h"

/* Costs are roughly microseconds, and planning takes about 50. */
#define GENERIC_COST_MIN    400.0
#define GENERIC_COST_ALWAYS 20000.0
#define GAIN_MIN            3.0
#define MISSES_MAX          5
#define PARTITIONS_MIN      64 /* so many cost more to lock and skip than a new plan */
#define RETRY_RUNS          32

enum { CACHE_MODE_AUTO, CACHE_MODE_GENERIC, CACHE_MODE_CUSTOM };

/* One scan that picks its index at run time. Below a sort, the values may also allow an order. */
static bool adapts_itself(const Plan *plan)
{
    while (plan->children[0] && !plan->children[1] && plan->kind != PLAN_SORT)
        plan = plan->children[0];
    return plan->kind == PLAN_SCAN && plan->scan.method == SCAN_FULL && plan->scan.branches.count;
}

static bool add_subquery(void *cost, Expr *expr);

static void add_subqueries(void *cost, Expr **expr)
{
    expr_walk(*expr, add_subquery, cost);
}

/* A node's cost leaves out the subqueries in its expressions. */
static void add_nested(double *cost, Plan *plan)
{
    plan_each_expr(plan, add_subqueries, cost);
    for (int i = 0; i < 2 && plan->children[i]; i++)
        add_nested(cost, plan->children[i]);
}

static double total_cost(Plan *plan)
{
    double cost = plan->cost;

    add_nested(&cost, plan);
    return cost;
}

static bool add_subquery(void *cost, Expr *expr)
{
    if (expr->kind == EXPR_SUBQUERY)
        *(double *)cost += total_cost(expr->subquery.plan);
    return true;
}

static int64_t cache_mode(const Session *session)
{
    return settings_int(session->settings, SETTING_PLAN_CACHE_MODE);
}

CustomPlanning custom_plan_assess(const PlannedStatement *generic)
{
    double cost = generic->is_short ? 0 : total_cost(generic->plan);

    return (CustomPlanning){cost, cost >= GENERIC_COST_MIN && !adapts_itself(generic->plan)};
}

bool custom_plan_is_due(const Session *session, CustomPlanning planning, uint32_t *misses)
{
    if (cache_mode(session) != CACHE_MODE_AUTO)
        return cache_mode(session) == CACHE_MODE_CUSTOM;
    if (!planning.may_gain)
        return false;
    uint32_t before = (*misses)++;
    return before < MISSES_MAX || before % RETRY_RUNS == 0 ||
           planning.generic_cost > GENERIC_COST_ALWAYS;
}

bool custom_plan_pays(const Session *session, const PlannedStatement *custom,
                      const PlannedStatement *generic)
{
    return cache_mode(session) == CACHE_MODE_CUSTOM ||
           total_cost(custom->plan) * GAIN_MIN < total_cost(generic->plan);
}

Status custom_plan_try(Session *session, Run *run)
{
    Prepared *prepared = run->prepared;
    PlannedStatement *plan = &run->plan;
    BindEnv env;

    /* A portal that is fetched in parts outlives the run. */
    if (prepared == NULL || run->params_count == 0 || run->has_plan || run->rows_max ||
        (run->portal && (run->portal->rows || run->portal->done)))
        return OK;
    uint32_t misses = prepared->custom_misses;
    CustomPlanning planning = custom_plan_assess(&prepared->plan);
    /* Unlike a routine's statement, it usually has to lock its tables for each run. */
    planning.may_gain |= prepared->plan.tables_count >= PARTITIONS_MIN;
    if (!custom_plan_is_due(session, planning, &prepared->custom_misses))
        return OK;
    for (uint32_t i = 0; i < run->params_count; i++) {
        if (datum_stalls_loop(&run->params[i]))
            return OK;
    }
    session_bind_env_for(session, &env, prepared);
    env.text = prepared->text;
    env.on_loop = session->request.on_loop;
    env.param_values = run->params;
    *plan = (PlannedStatement){.scope = scope_open(session->scope, "plan")};
    catalog_pin(session->catalog, plan->scope);
    Status st = sql_bind(&session->ctx, plan->scope, &env, prepared->statement->body, plan);
    if (st == OK &&
        sql_optimise(&session->ctx, plan->scope, &env, session->node->storage, plan) == OK)
        run->has_plan = plan->tables_count * GAIN_MIN < prepared->plan.tables_count ||
                        custom_plan_pays(session, plan, &prepared->plan);
    error_clear(&session->ctx); /* the prepared plan serves then */
    if (run->has_plan)
        prepared->custom_misses = 0;
    else
        session_plan_free(plan);
    if (st != STATUS_TO_POOL)
        return OK;
    prepared->custom_misses = misses;
    return st;
}
