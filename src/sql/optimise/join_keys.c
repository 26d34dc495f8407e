// SPDX-License-Identifier: Apache-2.0
//
// A join's conditions as hash keys and a rest: equalities of something of the left side with
// something of the right one, both in a common type, are keys.
#include "sql/optimise/optimise_int.h"
#include "sql/plan/key_types.h"

/* Another key goes first only if it lets so many times fewer rows pass. */
#define STRICTER_FACTOR 2

typedef struct JoinSides {
    Optimiser *o;
    IdSet left, right;
} JoinSides;

bool join_key_types(Optimiser *o, Expr **a, Expr **b)
{
    return plan_unify_key_types(o->scope, a, b);
}

/* The side is made of `own` columns and, maybe, of enclosing queries' ones. */
static bool is_side(const JoinSides *s, const Expr *expr, const IdSet *own, const IdSet *other)
{
    IdSet used = idset_of_expr(s->o->scope, expr);

    return idset_overlaps(&used, own) && !idset_overlaps(&used, other);
}

bool join_is_three_valued(const Optimiser *o, const JoinPlan *join)
{
    return join->type == JOIN_ANTI_NULL ||
           (join->type == JOIN_MARK && !idset_has(&o->two_valued, join->mark));
}

/* As the 1 in (1, x) NOT IN (…). */
static bool is_constant_operand(const JoinSides *s, const Plan *join, const Expr *expr)
{
    IdSet used = idset_of_expr(s->o->scope, expr);

    return join_is_three_valued(s->o, &join->join) && !idset_overlaps(&used, &s->right);
}

static bool as_key(JoinSides *s, Plan *join, Expr *condition, bool *null_safe)
{
    bool distinct = condition->kind == EXPR_DISTINCT && condition->test.negated;

    if (!distinct && predicate_compare(condition) != COMPARE_EQ)
        return false;
    Expr *a = condition->args[0], *b = condition->args[1];
    if (expr_is_volatile(condition) || expr_has_subquery(condition))
        return false;
    if (is_side(s, a, &s->right, &s->left) && is_side(s, b, &s->left, &s->right)) {
        Expr *swap = a;
        a = b;
        b = swap;
    } else if (!is_side(s, b, &s->right, &s->left) ||
               !(is_side(s, a, &s->left, &s->right) || is_constant_operand(s, join, a))) {
        return false;
    }
    if (!join_key_types(s->o, &a, &b))
        return false;
    *null_safe = distinct;
    array_push(s->o->scope, &join->join.left_keys, a);
    array_push(s->o->scope, &join->join.right_keys, b);
    return true;
}

static void split_conditions(Optimiser *o, Plan *plan)
{
    JoinPlan *join = &plan->join;
    JoinSides s = {.o = o};
    bool any = false;

    s.left = idset_of_plan(o->scope, plan->children[0]);
    s.right = idset_of_plan(o->scope, plan->children[1]);
    join->left_keys = join->right_keys = join->residual = (ExprList){0};
    bool *null_safe = scope_new_array(o->scope, bool, join->conditions.count + 1);
    for (uint32_t i = 0; i < join->conditions.count; i++) {
        if (!as_key(&s, plan, join->conditions.data[i], &null_safe[join->left_keys.count]))
            array_push(o->scope, &join->residual, join->conditions.data[i]);
        else
            any |= null_safe[join->left_keys.count - 1];
    }
    join->null_safe = any ? null_safe : NULL;
}

/* The share of the probe side's values of a key that the build side has. */
static double present_share(Optimiser *o, const Plan *plan, uint32_t at)
{
    const JoinPlan *join = &plan->join;
    const Expr *keys[] = {join->left_keys.data[at], join->right_keys.data[at]};
    const Expr *built = keys[!join->build_left], *probed = keys[join->build_left];

    if (built->kind != EXPR_COLUMN || probed->kind != EXPR_COLUMN ||
        (built->type.oid != OID_INT4 && built->type.oid != OID_INT8))
        return 1;
    return MIN(expr_distinct(o, built, plan->children[!join->build_left]->rows_estimate) /
                   expr_distinct(o, probed, plan->children[join->build_left]->rows_estimate),
               1);
}

/* Scans test the first key in a bitmap, which is much cheaper than hashing all keys. */
static void put_strictest_key_first(Optimiser *o, Plan *plan)
{
    JoinPlan *join = &plan->join;
    uint32_t strictest = 0;

    if (join->left_keys.count < 2 || join->null_safe || join_is_three_valued(o, join))
        return;
    double least = present_share(o, plan, 0) / STRICTER_FACTOR;
    for (uint32_t i = 1; i < join->left_keys.count; i++) {
        double share = present_share(o, plan, i);

        if (share < least) {
            least = share;
            strictest = i;
        }
    }
    Expr *left = join->left_keys.data[strictest], *right = join->right_keys.data[strictest];
    join->left_keys.data[strictest] = join->left_keys.data[0];
    join->right_keys.data[strictest] = join->right_keys.data[0];
    join->left_keys.data[0] = left;
    join->right_keys.data[0] = right;
}

void join_choose_keys(Optimiser *o, Plan *plan)
{
    JoinPlan *join = &plan->join;

    if (join->method == JOIN_INDEX)
        return;
    split_conditions(o, plan);
    bool hash = join->left_keys.count > 0 && !join->dependent &&
                !(join->residual.count && join_is_three_valued(o, join));
    if (hash) {
        if (join->method != JOIN_HASH) {
            bool mirrored = join->type == JOIN_INNER || join->type == JOIN_LEFT ||
                            join->type == JOIN_SEMI || join->type == JOIN_ANTI ||
                            join->type == JOIN_FULL;
            join->build_left =
                mirrored && plan->children[0]->rows_estimate < plan->children[1]->rows_estimate;
        }
        join->method = JOIN_HASH;
        put_strictest_key_first(o, plan);
        return;
    }
    join->method = JOIN_NESTED_LOOP;
    join->build_left = false;
    join->left_keys = join->right_keys = (ExprList){0};
    join->null_safe = NULL;
    join->residual = join->conditions;
}
