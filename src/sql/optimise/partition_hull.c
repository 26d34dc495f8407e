// SPDX-License-Identifier: Apache-2.0
//
// The guards of partitions compare their bounds with values. A union gets a guard that compares the
// outermost bounds of its arms. Partitions are in the order of their bounds under a balanced tree
// of unions, so the executor finds the one for a key in logarithmic time.
#include "sql/optimise/optimise_int.h"
#include "sql/plan/partition.h"
#include "types/compare.h"

/* The constant on the left of `test` is at most, or else at least, the value on its right. */
typedef struct Limit {
    const Expr *test;
    bool is_low;
} Limit;

/* All hold. */
typedef ARRAY(Limit) Limits;

static bool are_alike(Limit a, Limit b)
{
    return a.is_low == b.is_low && a.test->kind == b.test->kind &&
           type_equal(a.test->args[0]->type, b.test->args[0]->type) &&
           expr_equal(a.test->args[1], b.test->args[1]);
}

/* What holds if either does. */
static Limits hull(Scope *scope, Limits a, Limits b)
{
    Limits both = {0};

    for (uint32_t i = 0; i < a.count; i++) {
        uint32_t k = 0;
        while (k < b.count && !are_alike(a.data[i], b.data[k]))
            k++;
        if (k == b.count)
            continue;
        int order =
            datum_compare(&a.data[i].test->args[0]->constant, &b.data[k].test->args[0]->constant);
        array_push(scope, &both, (order < 0) == a.data[i].is_low ? a.data[i] : b.data[k]);
    }
    return both;
}

static void add_limits(Scope *scope, const Expr *guard, Limits *out)
{
    Limits either = {0};

    for (uint32_t i = 0; guard->kind == EXPR_AND && i < guard->args_count; i++)
        add_limits(scope, guard->args[i], out);
    for (uint32_t i = 0; guard->kind == EXPR_OR && i < guard->args_count; i++) {
        Limits arm = {0};
        add_limits(scope, guard->args[i], &arm);
        either = i ? hull(scope, either, arm) : arm;
    }
    for (uint32_t i = 0; i < either.count; i++)
        array_push(scope, out, either.data[i]);
    if ((guard->kind != EXPR_FUNC && guard->kind != EXPR_ANY) || !guard->func.op)
        return;
    const Expr *bound = guard->args[0];
    Expr comparison = *guard;
    comparison.kind = EXPR_FUNC;
    CompareOp op = predicate_compare(&comparison);
    if (bound->kind != EXPR_CONST || bound->constant.is_null || bound->type.oid >= OID_USER_MIN ||
        type_info(bound->type.oid)->element)
        return;
    if (op == COMPARE_EQ || op == COMPARE_LT || op == COMPARE_LE)
        array_push(scope, out, (Limit){guard, true});
    if (op == COMPARE_EQ || op == COMPARE_GT || op == COMPARE_GE)
        array_push(scope, out, (Limit){guard, false});
}

static Expr *guard_of(Scope *scope, Limits limits)
{
    ExprList tests = {0};

    for (uint32_t i = 0; i < limits.count; i++) {
        const OperatorInfo *written = limits.data[i].test->func.op;
        const OperatorInfo *op =
            operator_exact(limits.data[i].is_low ? "<=" : ">=", written->left, written->right);
        if (op == NULL)
            continue;
        Expr *test = scope_new(scope, Expr);
        *test = *limits.data[i].test;
        test->func.op = op;
        test->func.info = op->func;
        array_push(scope, &tests, test);
    }
    return expr_and(scope, tests.data, tests.count);
}

typedef struct Walk {
    Scope *scope;
    U64Map *seen; /* plans of subqueries, which the copies of an expression share */
} Walk;

static Limits visit(Walk *walk, Plan *plan);

static bool visit_subquery(void *arg, Expr *expr)
{
    Walk *walk = arg;

    if (expr->kind == EXPR_SUBQUERY && !u64map_get(walk->seen, (uintptr_t)expr->subquery.plan)) {
        u64map_put(walk->seen, (uintptr_t)expr->subquery.plan, expr);
        visit(walk, expr->subquery.plan);
    }
    return true;
}

static void visit_expr(void *walk, Expr **expr)
{
    expr_walk(*expr, visit_subquery, walk);
}

/* Returns what holds if the plan has rows. */
static Limits visit(Walk *walk, Plan *plan)
{
    Limits below[2] = {0};

    plan_each_expr(plan, visit_expr, walk);
    for (int i = 0; i < 2 && plan->children[i]; i++)
        below[i] = visit(walk, plan->children[i]);
    if (plan->kind == PLAN_SCAN && plan->scan.guard)
        add_limits(walk->scope, plan->scan.guard, &below[0]);
    if (plan->kind == PLAN_SCAN || plan_passes_guard(plan))
        return below[0];
    if (plan->kind != PLAN_SETOP || !plan->setop.of_partitions)
        return (Limits){0};
    Limits both = hull(walk->scope, below[0], below[1]);
    plan->setop.guard = guard_of(walk->scope, both);
    return both;
}

void guard_unions(Optimiser *o, Plan *plan)
{
    if (o->has_guards)
        visit(&(Walk){o->scope, u64map_new(o->scope)}, plan);
}
