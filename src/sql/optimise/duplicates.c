// SPDX-License-Identifier: Apache-2.0
//
// Walks down with the knowledge whether duplicates matter. They do not matter to a common table
// expression if they matter to none of its readers. See duplicates.h.
#include "sql/optimise/duplicates.h"

#include "sql/optimise/paced.h"

#define BUILD_FACTOR 4

typedef struct Walk {
    Optimiser *o;
    IdSet counted; /* ids of the CTEs that have a reader to which duplicates matter */
} Walk;

typedef struct NodeUse {
    Walk *walk;
    IdSet columns;
    bool is_volatile;
} NodeUse;

static void visit(Walk *walk, Plan *plan, bool is_set);

static bool visit_subquery(void *arg, Expr *expr)
{
    if (expr->kind == EXPR_SUBQUERY)
        visit(arg, expr->subquery.plan, false);
    return true;
}

static void note_expr(void *arg, Expr **expr)
{
    NodeUse *use = arg;

    expr_walk(*expr, visit_subquery, use->walk);
    idset_add_expr(use->walk->o->scope, &use->columns, *expr);
    use->is_volatile |= expr_is_volatile(*expr);
}

static bool ignores_duplicates(const AggregatePlan *aggregate)
{
    for (uint32_t i = 0; i < aggregate->aggs.count; i++) {
        const Expr *agg = aggregate->aggs.data[i];
        const AggInfo *info = agg->agg.info;
        if (info->is_routine ||
            !(agg->agg.distinct || info->known == AGG_MIN || info->known == AGG_MAX))
            return false;
    }
    return true;
}

static bool child_is_set(const Walk *walk, const Plan *plan, int child, bool is_set)
{
    switch (plan->kind) {
    case PLAN_FILTER:
    case PLAN_PROJECT: return is_set;
    case PLAN_DISTINCT: return true;
    case PLAN_AGGREGATE: return ignores_duplicates(&plan->aggregate);
    case PLAN_CTE: return child == 1 ? is_set : !idset_has(&walk->counted, plan->cte.id);
    case PLAN_JOIN:
        switch (plan->join.type) {
        case JOIN_SEMI:
        case JOIN_ANTI:
        case JOIN_ANTI_NULL:
        case JOIN_MARK: return child == 1 || is_set;
        default: return is_set && plan->join.type != JOIN_SINGLE && !plan->join.dependent;
        }
    default: return false;
    }
}

static void make_semi(Optimiser *o, Plan *plan, const IdSet *used)
{
    JoinPlan *join = &plan->join;
    IdSet left = idset_of_plan(o->scope, plan->children[0]),
          right = idset_of_plan(o->scope, plan->children[1]);
    bool keeps_right = idset_overlaps(used, &right);
    Plan *kept = plan->children[keeps_right], *other = plan->children[!keeps_right];

    if ((keeps_right && idset_overlaps(used, &left)) ||
        plan->rows_estimate <= kept->rows_estimate || plan_is_volatile(plan) || plan_is_paced(plan))
        return;
    if (keeps_right) {
        ExprList keys = join->left_keys;
        join->left_keys = join->right_keys;
        join->right_keys = keys;
        join->build_left = !join->build_left;
    }
    /* Only a probing row can stop at its first match. */
    join->build_left &= other->rows_estimate > BUILD_FACTOR * kept->rows_estimate;
    plan->children[0] = kept;
    plan->children[1] = other;
    plan->rows_estimate = kept->rows_estimate;
    join->type = JOIN_SEMI;
    join_set_columns(o, plan);
}

static void visit(Walk *walk, Plan *plan, bool is_set)
{
    NodeUse use = {.walk = walk};

    plan_each_expr(plan, note_expr, &use);
    if (plan->kind == PLAN_CTE_REF && !is_set)
        idset_add(walk->o->scope, &walk->counted, plan->cte.id);
    for (int i = 1; i >= 0; i--) { /* the readers of a CTE come before it */
        Plan *child = plan->children[i];
        if (child == NULL)
            continue;
        bool child_set = !use.is_volatile && child_is_set(walk, plan, i, is_set);
        if (child_set && (plan->kind == PLAN_PROJECT || plan->kind == PLAN_AGGREGATE) &&
            child->kind == PLAN_JOIN && child->join.type == JOIN_INNER &&
            child->join.method == JOIN_HASH && !child->join.dependent)
            make_semi(walk->o, child, &use.columns);
        visit(walk, child, child_set);
    }
}

void drop_duplicates(Optimiser *o, Plan *plan)
{
    if (o->statement->joins_tried && !o->env->planner.as_written && !paths_are_off(o))
        visit(&(Walk){.o = o}, plan, false);
}

void drop_needless_distinct(Optimiser *o, Plan *plan)
{
    AggregatePlan *aggregate = &plan->aggregate;

    if (aggregate->sets_count || o->env->planner.as_written || paths_are_off(o))
        return;
    for (uint32_t i = 0; i < aggregate->aggs.count; i++) {
        const Expr *agg = aggregate->aggs.data[i];
        IdSet key = {0};
        if (!agg->agg.distinct || agg->agg.info->is_routine || agg->agg.info->known != AGG_COUNT ||
            agg->args[0]->kind != EXPR_COLUMN)
            continue;
        idset_add(o->scope, &key, agg->args[0]->column.id);
        for (uint32_t k = 0; k < aggregate->groups.count; k++) {
            if (aggregate->groups.data[k]->kind == EXPR_COLUMN)
                idset_add(o->scope, &key, aggregate->groups.data[k]->column.id);
        }
        if (!plan_is_unique(o, plan->children[0], &key))
            continue;
        aggregate->aggs.data[i] = expr_copy(o->scope, agg);
        aggregate->aggs.data[i]->agg.distinct = false;
    }
}
