// SPDX-License-Identifier: Apache-2.0
//
// Sorts the conditions of an as-of join into keys, the inequality, and conditions on one side. All
// of them limit the rows among which the nearest is chosen. See asof.h.
#include "sql/plan/asof.h"

#include "sql/plan/idset.h"
#include "sql/plan/key_types.h"

typedef struct Split {
    Scope *scope;
    IdSet left, right;
    JoinPlan join;
    Expr *ordered[2]; /* the sides of the inequality */
    ExprList right_filters;
} Split;

static bool reads(const Split *s, const Expr *expr, const IdSet *side)
{
    IdSet used = idset_of_expr(s->scope, expr);

    return idset_overlaps(&used, side);
}

static Expr *as_plain_numeric(Scope *scope, Expr *expr)
{
    if (expr->type.typmod < 0)
        return expr;
    Expr *cast = expr_new(scope, EXPR_CAST, sql_type(OID_NUMERIC), 1);

    cast->args[0] = expr;
    return cast;
}

/* How the condition compares sides[0], of the left input, with sides[1], of the right. */
static CompareOp as_comparison(const Split *s, const Expr *condition, Expr *sides[2])
{
    CompareOp op = COMPARE_NONE;

    if (condition->kind == EXPR_DISTINCT && condition->test.negated)
        op = COMPARE_EQ;
    else if (condition->kind == EXPR_FUNC && condition->func.op && condition->args_count == 2)
        op = condition->func.op->means.compare;
    if (op == COMPARE_NONE)
        return op;
    bool is_swapped = reads(s, condition->args[0], &s->right);

    sides[0] = condition->args[is_swapped];
    sides[1] = condition->args[!is_swapped];
    if (reads(s, sides[0], &s->right) || reads(s, sides[1], &s->left) ||
        !plan_unify_key_types(s->scope, &sides[0], &sides[1]))
        return COMPARE_NONE;
    if (sides[0]->type.oid == OID_NUMERIC && sides[0]->type.typmod != sides[1]->type.typmod) {
        sides[0] = as_plain_numeric(s->scope, sides[0]);
        sides[1] = as_plain_numeric(s->scope, sides[1]);
    }
    return is_swapped ? compare_commute(op) : op;
}

static void add_key(Split *s, Expr *left, Expr *right, bool is_null_safe)
{
    s->join.null_safe[s->join.left_keys.count] = is_null_safe;
    array_push(s->scope, &s->join.left_keys, left);
    array_push(s->scope, &s->join.right_keys, right);
}

static AsofProblem add_condition(Split *s, Expr *condition)
{
    static const AsofMatch matches[] = {[COMPARE_GE] = ASOF_GE,
                                        [COMPARE_GT] = ASOF_GT,
                                        [COMPARE_LE] = ASOF_LE,
                                        [COMPARE_LT] = ASOF_LT};
    Expr *sides[2];

    if (!reads(s, condition, &s->left)) {
        array_push(s->scope, &s->right_filters, condition);
        return ASOF_VALID;
    }
    if (!reads(s, condition, &s->right)) { /* a left row that fails it is kept by a left join */
        add_key(s, condition, expr_bool(s->scope, true), false);
        return ASOF_VALID;
    }
    CompareOp op = as_comparison(s, condition, sides);

    if (op == COMPARE_NONE || op == COMPARE_NE)
        return ASOF_OTHER_CONDITION;
    if (op == COMPARE_EQ) {
        add_key(s, sides[0], sides[1], condition->kind == EXPR_DISTINCT);
        return ASOF_VALID;
    }
    if (s->ordered[0])
        return ASOF_SECOND_INEQUALITY;
    memcpy(s->ordered, sides, sizeof sides);
    s->join.match = matches[op];
    return ASOF_VALID;
}

AsofProblem plan_make_asof(Scope *scope, Plan *join, Expr **culprit)
{
    const ExprList *conditions = &join->join.conditions;
    Plan *right = join->children[1];
    Split s = {.scope = scope,
               .left = idset_of_plan(scope, join->children[0]),
               .right = idset_of_plan(scope, right),
               .join = {.type = join->join.type,
                        .null_safe = scope_new_array(scope, bool, conditions->count + 1)}};

    ASSERT(join->kind == PLAN_JOIN && (s.join.type == JOIN_INNER || s.join.type == JOIN_LEFT));
    for (uint32_t i = 0; i < conditions->count; i++) {
        *culprit = conditions->data[i];
        AsofProblem problem = add_condition(&s, *culprit);

        if (problem != ASOF_VALID)
            return problem;
    }
    *culprit = NULL;
    if (s.ordered[0] == NULL)
        return ASOF_NO_INEQUALITY;
    add_key(&s, s.ordered[0], s.ordered[1], false);
    if (s.right_filters.count > 0) {
        Plan *filter = plan_new(scope, PLAN_FILTER, right->columns_count);

        for (uint32_t i = 0; i < right->columns_count; i++)
            filter->columns[i] = right->columns[i];
        filter->children[0] = right;
        filter->filter.conditions = s.right_filters;
        join->children[1] = filter;
    }
    join->kind = PLAN_ASOF_JOIN;
    join->join = s.join;
    return ASOF_VALID;
}
