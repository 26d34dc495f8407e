// SPDX-License-Identifier: Apache-2.0
//
// An EXISTS or IN subquery that has another subquery inside, which reads the outermost row. The
// inner one has become a join by now, and its conditions cannot be pulled out of that join.
// - A semijoin becomes an inner join, since duplicates do not change whether a row exists.
// - For any other join, the distinct outer values are joined in below it (see domain.c).
// Join ordering can turn either form into a probe, which runs row by row. An inner subquery that
// reads nothing but the outermost row is still a condition, and moves out. See unnest_int.h.
#include "sql/optimise/paths/early.h"
#include "sql/optimise/paths/probe.h"
#include "sql/optimise/unnest/unnest_int.h"

#include <math.h>

/* For fewer outer rows, planning the alternative takes longer than running the subquery. */
#define RUNS_MIN 32.0

static bool passes_rows(const Plan *plan)
{
    return plan->kind == PLAN_FILTER || plan->kind == PLAN_PROJECT ||
           (plan->kind == PLAN_JOIN && !plan->join.dependent && plan->join.type != JOIN_FULL);
}

/* Without such an equality, an inner join could give all pairs of rows. */
static bool has_own_equality(Pull *p, const Plan *join)
{
    IdSet left = idset_of_plan(p->o->scope, join->children[0]);
    IdSet right = idset_of_plan(p->o->scope, join->children[1]);
    Expr *inner, *outer;

    for (uint32_t i = 0; i < join->join.conditions.count; i++) {
        const Expr *condition = join->join.conditions.data[i];
        if (condition_separates(p->o, condition, &right, &inner, &outer) &&
            expr_uses(p->o, outer, &left) && !expr_uses(p->o, condition, &p->outer))
            return true;
    }
    return false;
}

static bool join_reads_outer(Pull *p, const Plan *join)
{
    for (uint32_t i = 0; i < join->join.conditions.count; i++) {
        if (expr_uses(p->o, join->join.conditions.data[i], &p->outer))
            return true;
    }
    return plan_uses(p->o, join->children[1], &p->outer);
}

/* Turns the semijoins that read outer columns into inner joins, in place. */
static Plan *without_semijoins(Pull *p, Plan *plan)
{
    const PlanColumn *columns = plan->columns;
    uint32_t count = plan->columns_count;

    if (!passes_rows(plan))
        return plan;
    plan->children[0] = without_semijoins(p, plan->children[0]);
    if (plan->kind != PLAN_JOIN)
        return plan;
    if (plan->join.type == JOIN_SEMI && join_reads_outer(p, plan) && has_own_equality(p, plan))
        plan->join.type = JOIN_INNER;
    if (plan->join.type != JOIN_INNER)
        return plan;
    plan->children[1] = without_semijoins(p, plan->children[1]);
    join_set_columns(p->o, plan);
    return plan_shaped(p->o->scope, plan, columns, count);
}

/* Takes out the conditions with subqueries that read outer columns and none of the plan's. */
static Plan *take_outer_tests(Pull *p, Plan *plan, ExprList *out)
{
    ExprList rest = {0};

    if (!passes_rows(plan))
        return plan;
    plan->children[0] = take_outer_tests(p, plan->children[0], out);
    if (plan->kind != PLAN_FILTER)
        return plan;
    IdSet own = idset_of_plan(p->o->scope, plan->children[0]);
    for (uint32_t i = 0; i < plan->filter.conditions.count; i++) {
        Expr *condition = plan->filter.conditions.data[i];
        bool moves = expr_has_subquery(condition) && expr_uses(p->o, condition, &p->outer) &&
                     !expr_uses(p->o, condition, &own);
        array_push(p->o->scope, moves ? out : &rest, condition);
    }
    return plan_filter(p->o->scope, plan->children[0], &rest);
}

/* Joins their subqueries to the outer side, and appends what is left of them. False if one of them
   would have to run for each pair of rows. */
static bool lift_outer_tests(Unnest *u, const ExprList *tests, ExprList *out)
{
    LiftMode mode = {.conditional = true, .false_is_null = true};

    for (uint32_t i = 0; i < tests->count; i++) {
        Expr *lifted = unnest_lift(u, tests->data[i], mode);
        if (expr_has_subquery(lifted))
            return false;
        array_push(u->o->scope, out, lifted);
    }
    return true;
}

// --- through a domain --------------------------------------------------------------------------

typedef struct OuterSearch {
    Pull *p;
    bool found;
} OuterSearch;

static void find_correlated_subquery(void *arg, Expr **expr)
{
    OuterSearch *search = arg;

    search->found |= expr_has_subquery(*expr) && expr_uses(search->p->o, *expr, &search->p->outer);
}

/* Moves the correlated conditions of each right side into its join, in place. Afterwards only the
   leftmost input needs the outer values. False if that cannot be done. */
static bool free_right_sides(Pull *p, Plan *plan)
{
    OuterSearch search = {.p = p};

    if (pull_is_possible(p, plan, false))
        return true;
    plan_each_expr(plan, find_correlated_subquery, &search);
    if (!passes_rows(plan) || search.found)
        return false;
    if (plan->kind == PLAN_JOIN && plan_uses(p->o, plan->children[1], &p->outer)) {
        Pull right = {.o = p->o, .outer = p->outer};
        if (join_is_three_valued(p->o, &plan->join) ||
            !pull_is_possible(&right, plan->children[1], false))
            return false;
        plan->children[1] = pull_conditions(&right, plan->children[1]);
        list_append(p->o->scope, &right.conds, &plan->join.conditions);
        plan->join.conditions = right.conds;
    }
    return free_right_sides(p, plan->children[0]);
}

static Plan *trial(Optimiser *o, Plan *plan)
{
    origins_note(o, plan);
    return probe_is_possible(plan) ? probe_plan(o, plan, &(ExprList){0}) : NULL;
}

/* How often the subquery would run; 0 if that is not known. */
static double expected_runs(Unnest *u)
{
    const Plan *outer = trial(u->o, u->child);

    return outer ? fmin(outer->rows_estimate, u->o->page_rows ? u->o->page_rows : INFINITY) : 0;
}

static bool pays(Optimiser *o, Plan *joined, Plan *correlated, double runs)
{
    const Plan *whole = trial(o, joined);
    const Plan *probe = whole ? trial(o, early_first_row(o, correlated)) : NULL;

    return probe && whole->cost < runs * probe_cost(probe);
}

static Plan *join_with_domain(Unnest *u, Pull *p, Plan *plan, ExprList *conds)
{
    Optimiser *o = u->o;
    Plan *copy = plan_copy(o, plan);
    U64Map *ids = u64map_new(o->scope);
    ExprList same = {0};

    if (!free_right_sides(p, copy))
        return NULL;
    double runs = paths_are_forced(o) ? INFINITY : expected_runs(u);
    Plan *domain = runs < RUNS_MIN ? NULL : domain_from_table(p, u->child, plan, ids, &same);
    if (domain == NULL)
        return NULL;
    for (uint32_t i = 0; i < plan->columns_count; i++) /* IN compares these */
        u64map_put(ids, plan->columns[i].id, (void *)(uintptr_t)plan->columns[i].id);
    Plan *join = plan_new(o->scope, PLAN_JOIN, 0);
    join->join = (JoinPlan){.type = JOIN_INNER, .dependent = true};
    join->children[0] = domain;
    join->children[1] = plan_clone(o, copy, ids);
    join_set_columns(o, join);
    if (!lateral_merge(&(Pull){.o = o, .outer = idset_of_plan(o->scope, domain)}, &join) ||
        !(paths_are_forced(o) || pays(o, join, plan, runs)))
        return NULL;
    list_append(o->scope, conds, &same);
    return join;
}

Plan *exists_within_free(Unnest *u, Plan *plan, ExprList *conds)
{
    Optimiser *o = u->o;
    Pull p = {.o = o, .outer = idset_of_plan(o->scope, u->child)};
    Unnest lifted = *u;
    ExprList tests = {0};

    if (paths_are_off(o) || !passes_rows(plan) || plan_is_volatile(plan) || guard_is_needed(plan) ||
        unnest_meets_other_settings(o, plan))
        return NULL;
    plan = take_outer_tests(&p, plan_copy(o, plan), &tests);
    Plan *joined = without_semijoins(&p, plan_copy(o, plan));
    if (pull_is_possible(&p, joined, false))
        joined = pull_conditions(&p, joined);
    else
        joined = join_with_domain(u, &p, plan, &p.conds);
    if (joined == NULL || !lift_outer_tests(&lifted, &tests, &p.conds))
        return NULL;
    u->child = lifted.child;
    list_append(o->scope, conds, &p.conds);
    return joined;
}
