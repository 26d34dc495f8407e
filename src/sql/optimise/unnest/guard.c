// SPDX-License-Identifier: Apache-2.0
//
// Keeps unnesting from raising errors that the query as written does not. A join evaluates a
// subquery for every outer row and over every inner row, also those that a CASE branch or the
// correlation would have excluded. Expressions that can fail are therefore wrapped in CASE WHEN
// guard THEN ... END, which still allows a hash join.
#include "sql/optimise/paced.h"
#include "sql/optimise/unnest/unnest_int.h"
#include "sql/plan/effects.h"

/* Guards repeat the arguments before them; beyond this many the subquery stays nested. */
#define GUARD_ARGS_MAX   256
/* An IN subquery over more rows becomes a gated join: only joins spill to disk. */
#define LAZY_ROWS_MAX    100000
/* Each gate copies the plan so far, earlier gates included; this bounds the growth. */
#define GATE_COLUMNS_MAX 20000

static Expr *test_of(Scope *scope, ExprKind kind, Expr *arg, BoolTest test, bool negated)
{
    Expr *expr = expr_new(scope, kind, sql_type(OID_BOOL), 1);

    expr->args[0] = arg;
    expr->test.test = test;
    expr->test.negated = negated;
    return expr;
}

/* What args[before] must have been for args[at] to be evaluated; NULL: anything. */
static Expr *reaches(Scope *scope, const Expr *expr, uint32_t before, uint32_t at)
{
    Expr *arg = expr->args[before];

    switch (expr->kind) {
    case EXPR_AND: return test_of(scope, EXPR_IS_BOOL, arg, IS_FALSE, true);
    case EXPR_OR: return test_of(scope, EXPR_IS_BOOL, arg, IS_TRUE, true);
    case EXPR_COALESCE: return test_of(scope, EXPR_IS_NULL, arg, IS_TRUE, false);
    case EXPR_CASE:
        return before % 2 ? NULL : test_of(scope, EXPR_IS_BOOL, arg, IS_TRUE, before + 1 != at);
    default: return NULL;
    }
}

LiftMode guard_argument(Optimiser *o, const Expr *expr, uint32_t at, LiftMode mode)
{
    bool boolean = expr->kind == EXPR_AND || expr->kind == EXPR_OR;
    bool unguardable = mode.conditional && mode.guard == NULL;
    ExprList parts = {0};

    if (mode.guard)
        array_push(o->scope, &parts, mode.guard);
    if (expr->kind == EXPR_AGG && expr->agg.filter)
        array_push(o->scope, &parts, expr->agg.filter);
    for (uint32_t i = 0; i < MIN(at, GUARD_ARGS_MAX); i++) {
        Expr *part = reaches(o->scope, expr, i, at);
        if (part)
            array_push(o->scope, &parts, part);
    }
    Expr *guard = expr_and(o->scope, parts.data, parts.count);
    unguardable |=
        guard && (at > GUARD_ARGS_MAX || expr_is_volatile(guard) || expr_has_subquery(guard));
    return (LiftMode){.conditional = mode.conditional || guard,
                      .false_is_null = boolean && mode.false_is_null,
                      .guard = unguardable ? NULL : guard};
}

typedef struct Guarding {
    Optimiser *o;
    IdSet outer;
    LiftMode mode;
    bool possible;
    bool inner_partial; /* an expression visited so far is partial on inner rows */
} Guarding;

static bool node_can_fail(const Expr *expr)
{
    if (expr->kind == EXPR_FUNC)
        return expr->func.info->set == NULL &&
               (expr->func.op == NULL || expr->func.op->result != OID_BOOL);
    return expr->kind == EXPR_CAST && expr->cast.explicit_cast;
}

static void guard_outer_values(void *arg, Expr **slot)
{
    Guarding *g = arg;
    Scope *scope = g->o->scope;
    Expr *expr = *slot;

    if (!g->mode.conditional || !expr_can_fail(expr) || !expr_uses(g->o, expr, &g->outer))
        return;
    if (node_can_fail(expr)) {
        if (g->mode.guard)
            *slot = expr_guarded(scope, expr_copy(scope, g->mode.guard), expr);
        else
            g->possible &= !expr_is_partial(expr);
        return;
    }
    Expr *copy = *slot = scope_new(scope, Expr);
    *copy = *expr;
    copy->args = scope_new_array(scope, Expr *, expr->args_count + 1);
    for (uint32_t i = 0; i < expr->args_count; i++) {
        copy->args[i] = expr->args[i];
        guard_outer_values(g, &copy->args[i]);
    }
}

static bool find_variable(void *found, Expr *expr)
{
    *(bool *)found |= expr->kind == EXPR_COLUMN || expr->kind == EXPR_PARAM ||
                      expr->kind == EXPR_SUBQUERY || expr_is_operand(expr);
    return true;
}

static bool is_fixed(Expr *expr)
{
    bool found = expr_is_volatile(expr);

    expr_walk(expr, find_variable, &found);
    return !found;
}

/* A comparison with a value such as current_setting('app.user')::int needs no guard. PostgreSQL
   computes that value while it plans, so no row of either side can spare the error. */
static bool needs_guard(Expr *expr)
{
    if (!expr_is_partial(expr))
        return false;
    if (predicate_compare(expr) == COMPARE_NONE)
        return true;
    for (int i = 0; i < 2; i++) {
        if (expr->args[i]->kind == EXPR_COLUMN && is_fixed(expr->args[1 - i]))
            return false;
    }
    return true;
}

static void note_inner_partial(void *arg, Expr **expr)
{
    Guarding *g = arg;

    g->inner_partial |= needs_guard(*expr) && !expr_uses(g->o, *expr, &g->outer);
}

static void note_needs_guard(void *found, Expr **expr)
{
    *(bool *)found |= needs_guard(*expr);
}

bool guard_is_needed(Plan *plan)
{
    bool found = false;

    if (plan == NULL)
        return false;
    plan_each_expr(plan, note_needs_guard, &found);
    return found || guard_is_needed(plan->children[0]) || guard_is_needed(plan->children[1]);
}

/* A partial condition behind a correlated one must see only the rows that match. */
static void guard_by_correlation(Guarding *g, ExprList *conditions)
{
    Scope *scope = g->o->scope;
    ExprList correlated = {0}, all = {0};

    /* Outer rows that the guard excludes must match nothing. */
    if (g->inner_partial && g->mode.guard && conditions->count > 0 &&
        expr_uses(g->o, expr_and(scope, conditions->data, conditions->count), &g->outer))
        array_push(scope, &all, expr_copy(scope, g->mode.guard));
    list_append(scope, &all, conditions);
    *conditions = all;
    for (uint32_t i = 0; i < conditions->count; i++) {
        Expr *cond = conditions->data[i];
        if (expr_is_volatile(cond) || expr_has_subquery(cond))
            continue;
        if (expr_uses(g->o, cond, &g->outer))
            array_push(scope, &correlated, cond);
        else if (correlated.count > 0 && needs_guard(cond))
            conditions->data[i] = expr_guarded(
                scope, expr_copy(scope, expr_and(scope, correlated.data, correlated.count)), cond);
    }
}

static void guard_plan(Guarding *g, Plan *plan)
{
    if (plan == NULL)
        return;
    plan_each_expr(plan, note_inner_partial, g);
    plan_each_expr(plan, guard_outer_values, g);
    if (plan->kind == PLAN_FILTER)
        guard_by_correlation(g, &plan->filter.conditions);
    guard_plan(g, plan->children[0]);
    guard_plan(g, plan->children[1]);
}

/* Notes partial expressions; returns the rows of the tables that the plan reads. */
static double survey_plan(Guarding *g, Plan *plan)
{
    if (plan == NULL)
        return 0;
    plan_each_expr(plan, note_inner_partial, g);
    if (plan->kind == PLAN_SCAN)
        return table_size(g->o, plan->scan.table)->rows;
    if (plan->kind == PLAN_VIRTUAL || plan->kind == PLAN_CTE_REF)
        return LAZY_ROWS_MAX + 1; /* not known yet */
    return survey_plan(g, plan->children[0]) + survey_plan(g, plan->children[1]);
}

/* Adds LIMIT CASE WHEN NOT EXISTS (an outer row that passes the guard) THEN 0 END to the subquery.
   False if the outer rows cannot be read twice. */
static bool add_gate(Unnest *u, Expr *subquery, Expr *guard)
{
    Scope *scope = u->o->scope;

    if (guard == NULL || u->o->column_next > GATE_COLUMNS_MAX || plan_is_volatile(u->child) ||
        plan_is_paced(u->child))
        return false;
    ExprList conditions = {0};
    expr_conjuncts(scope, guard, &conditions);
    Expr *needed = expr_new(scope, EXPR_SUBQUERY, sql_type(OID_BOOL), 0);
    needed->subquery.kind = SUBQUERY_EXISTS;
    needed->subquery.plan = plan_clone(u->o, plan_filter(scope, u->child, &conditions), NULL);
    subquery_renew_outer(u->o, needed);
    Plan *gate = plan_over(scope, PLAN_LIMIT, subquery->subquery.plan);
    gate->limit.limit = expr_guarded(scope, test_of(scope, EXPR_IS_BOOL, needed, IS_FALSE, false),
                                     expr_const(scope, &(Datum){.type = sql_type(OID_INT8)}));
    subquery->subquery.plan = gate;
    return true;
}

bool guard_subquery(Unnest *u, Expr *subquery, LiftMode mode)
{
    Guarding g = {u->o, idset_of_plan(u->o->scope, u->child), mode, true, false};

    for (uint32_t i = 0; i < subquery->args_count; i++)
        guard_outer_values(&g, &subquery->args[i]);
    if (plan_uses(u->o, subquery->subquery.plan, &g.outer)) {
        if (plan_is_volatile(subquery->subquery.plan) ||
            unnest_meets_other_settings(u->o, subquery->subquery.plan))
            return false; /* it runs once for each outer row */
        subquery->subquery.plan = plan_copy(u->o, subquery->subquery.plan);
        guard_plan(&g, subquery->subquery.plan);
        subquery_renew_outer(u->o, subquery);
    } else if (mode.conditional && subquery->subquery.kind == SUBQUERY_ANY) {
        bool is_small = survey_plan(&g, subquery->subquery.plan) <= LAZY_ROWS_MAX;
        if (g.inner_partial &&
            ((is_small && subquery_is_hashable(subquery)) || !add_gate(u, subquery, mode.guard)))
            return false; /* it runs when the first row needs it */
    }
    return g.possible;
}

Expr *guard_hoist_result(Optimiser *o, Plan **plan, ColumnId result)
{
    if ((*plan)->kind != PLAN_PROJECT || (*plan)->columns[0].id != result)
        return NULL;
    Expr *value = (*plan)->project.exprs.data[0];
    Plan *child = (*plan)->children[0];
    uint32_t count = child->columns_count;
    if (!expr_is_partial(value))
        return NULL;
    Plan *marked = *plan = plan_new(o->scope, PLAN_PROJECT, count + 1);
    marked->children[0] = child;
    for (uint32_t i = 0; i < count; i++) {
        marked->columns[i] = child->columns[i];
        array_push(o->scope, &marked->project.exprs,
                   plan_column_expr(o->scope, &child->columns[i]));
    }
    marked->columns[count] = (PlanColumn){column_new(o), sql_type(OID_BOOL), "matched"};
    array_push(o->scope, &marked->project.exprs, expr_bool(o->scope, true));
    return expr_guarded(o->scope, plan_column_expr(o->scope, &marked->columns[count]), value);
}

void guard_lateral(Optimiser *o, Plan *filter)
{
    Plan *join = filter->children[0];
    ExprList below = {0}, above = {0};

    if (join->kind != PLAN_JOIN || !join->join.dependent ||
        (join->join.type != JOIN_INNER && join->join.type != JOIN_LEFT))
        return;
    IdSet right = idset_of_plan(o->scope, join->children[1]);
    for (uint32_t i = 0; i < filter->filter.conditions.count; i++) {
        Expr *cond = filter->filter.conditions.data[i];
        bool stays =
            expr_uses(o, cond, &right) || expr_is_volatile(cond) || expr_has_subquery(cond);
        array_push(o->scope, stays ? &above : &below, cond);
    }
    join->children[0] = plan_filter(o->scope, join->children[0], &below);
    filter->filter.conditions = above;
}
