// SPDX-License-Identifier: Apache-2.0
//
// Numeric arithmetic is moved because it costs more than carrying its result, and it cannot fail on
// a row that has no match, short of values with 131,072 digits. A call that builds a value is
// moved too, without its errors. An operand with a subquery is moved
// only to become a hash key, and keeps the guards of its own side. See join_operands.h.
#include "sql/optimise/join_operands.h"

#include "sql/optimise/distribute/distribute.h"
#include "sql/plan/effects.h"
#include "sql/plan/traits.h"

#include <math.h>

#define PAIRS_PER_ROW_MIN 8

static bool is_arithmetic(const Expr *expr)
{
    if (expr->kind == EXPR_FUNC && expr->func.info->known == KNOWN_NUMERIC_ARITHMETIC)
        return is_arithmetic(expr->args[0]) && is_arithmetic(expr->args[1]);
    return expr->kind == EXPR_COLUMN || expr->kind == EXPR_CONST || expr->kind == EXPR_PARAM;
}

static Expr *add_column(Optimiser *o, Plan **slot, Expr *value)
{
    Plan *child = *slot, *project = plan_new(o->scope, PLAN_PROJECT, child->columns_count + 1);
    PlanColumn *added = &project->columns[child->columns_count];

    project->children[0] = child;
    project->rows_estimate = child->rows_estimate;
    project->cost = child->cost;
    for (uint32_t i = 0; i < child->columns_count; i++) {
        project->columns[i] = child->columns[i];
        array_push(o->scope, &project->project.exprs,
                   plan_column_expr(o->scope, &child->columns[i]));
    }
    *added = (PlanColumn){o->column_next++, value->type, "operand"};
    array_push(o->scope, &project->project.exprs, value);
    *slot = project;
    return plan_column_expr(o->scope, added);
}

/* How many pairs of rows meet on the equalities that are hash keys as they stand. */
static double pairs_on_plain_keys(Optimiser *o, const Plan *join, const IdSet *right)
{
    double rows[] = {join->children[0]->rows_estimate, join->children[1]->rows_estimate};
    double pairs = rows[0] * rows[1];
    bool has_key = false;
    Expr *inner, *outer;

    for (uint32_t i = 0; i < join->join.conditions.count; i++) {
        const Expr *condition = join->join.conditions.data[i];
        if (expr_has_subquery(condition) ||
            !condition_separates(o, condition, right, &inner, &outer))
            continue;
        double values = fmax(expr_distinct(o, outer, rows[0]), expr_distinct(o, inner, rows[1]));
        pairs /= fmax(values, 1);
        has_key = true;
    }
    return has_key && !paths_are_forced(o) ? pairs : INFINITY;
}

/* A call that makes a range, a text or another value of varying length. */
static bool builds_value(Optimiser *o, Expr *operand)
{
    return type_phys(operand->type) == PHYS_STRING && !expr_is_volatile(operand) &&
           !expr_traits(operand).has_routine && !expr_runs_model(operand) &&
           (!o->may_change_settings || expr_is_immutable(operand)) && !distribute_is_needed(o);
}

/* If the call fails for a row, each pair computes it again, and only a pair raises the error. */
static Expr *add_fallible_column(Optimiser *o, Plan **side, Expr *operand)
{
    Expr *either = expr_new(o->scope, EXPR_COALESCE, operand->type, 2);

    either->args[0] = add_column(o, side, expr_unless_failing(o->scope, operand));
    either->args[1] = operand;
    return either;
}

void join_precompute_operands(Optimiser *o, Plan *join)
{
    bool is_right = join->children[1]->rows_estimate < join->children[0]->rows_estimate;
    Plan **small = &join->children[is_right];
    ExprList *conditions = &join->join.conditions;
    double pairs_min = paths_are_forced(o) ? 0 : (*small)->rows_estimate * PAIRS_PER_ROW_MIN;

    if (join->join.dependent || paths_are_off(o) || o->env->planner.as_written)
        return;
    for (uint32_t i = 0; i < 2 * conditions->count; i++) {
        Expr **condition = &conditions->data[i / 2];
        if ((*condition)->kind != EXPR_FUNC || (*condition)->args_count != 2 ||
            (*condition)->args[i % 2]->kind != EXPR_FUNC || expr_has_subquery(*condition))
            continue;
        Expr *operand = (*condition)->args[i % 2], *column = NULL;
        IdSet own = idset_of_plan(o->scope, *small), used = idset_of_expr(o->scope, operand);
        if (!idset_within(&used, &own) || !idset_overlaps(&used, &own))
            continue;
        IdSet right = idset_of_plan(o->scope, join->children[1]);
        if (is_arithmetic(operand)) {
            if (join->join.type == JOIN_INNER && join->rows_estimate >= pairs_min)
                column = add_column(o, small, operand);
        } else if (predicate_compare(*condition) != COMPARE_EQ && builds_value(o, operand) &&
                   join->children[!is_right]->rows_estimate >= pairs_min &&
                   pairs_on_plain_keys(o, join, &right) >= pairs_min) {
            column = add_fallible_column(o, small, operand);
        }
        if (column == NULL)
            continue;
        *condition = expr_copy(o->scope, *condition);
        (*condition)->args[i % 2] = column;
    }
}

/* The only side whose columns the operand reads; -1: none or both. */
static int side_of(Optimiser *o, const Expr *operand, const IdSet sides[2])
{
    IdSet used = idset_of_expr(o->scope, operand);
    bool is_right = idset_overlaps(&used, &sides[1]);

    return idset_overlaps(&used, &sides[0]) == is_right ? -1 : is_right;
}

/* The operand of condition `at`, for the rows that pass the earlier conditions on its side. */
static Expr *with_guards(Optimiser *o, const JoinPlan *join, uint32_t at, const IdSet *other,
                         Expr *operand)
{
    ExprList guards = {0};

    for (uint32_t i = 0; i < at && !join_is_three_valued(o, join); i++) {
        const Expr *condition = join->conditions.data[i];
        if (!expr_uses(o, condition, other) && !expr_is_volatile(condition))
            array_push(o->scope, &guards, expr_copy(o->scope, condition));
    }
    return guards.count
               ? expr_guarded(o->scope, expr_and(o->scope, guards.data, guards.count), operand)
               : operand;
}

static Expr *without_subqueries(Optimiser *o, Plan *join, uint32_t at)
{
    Expr *equality = join->join.conditions.data[at];
    IdSet sides[] = {idset_of_plan(o->scope, join->children[0]),
                     idset_of_plan(o->scope, join->children[1])};
    int first = side_of(o, equality->args[0], sides);
    double pairs = pairs_on_plain_keys(o, join, &sides[1]);

    if (first < 0 || side_of(o, equality->args[1], sides) != !first)
        return equality;
    equality = expr_copy(o->scope, equality);
    for (int i = 0; i < 2; i++) {
        int own = i ? !first : first;
        Plan **side = &join->children[own];
        if (expr_has_subquery(equality->args[i]) && pairs > 2 * (*side)->rows_estimate)
            equality->args[i] = add_column(
                o, side, with_guards(o, &join->join, at, &sides[!own], equality->args[i]));
    }
    return equality;
}

void join_precompute_keys(Optimiser *o, Plan *join)
{
    ExprList *conditions = &join->join.conditions;

    if (join->join.dependent || o->env->planner.as_written)
        return;
    for (uint32_t i = 0; i < conditions->count; i++) {
        Expr *condition = conditions->data[i];
        bool is_equality = predicate_compare(condition) == COMPARE_EQ ||
                           (condition->kind == EXPR_DISTINCT && condition->test.negated);
        if (!is_equality || !expr_has_subquery(condition) || expr_is_volatile(condition))
            continue;
        ExprList own = {0};
        list_append(o->scope, &own, conditions);
        own.data[i] = without_subqueries(o, join, i);
        *conditions = own;
    }
}
