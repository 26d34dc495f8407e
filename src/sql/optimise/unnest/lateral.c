// SPDX-License-Identifier: Apache-2.0
//
// In `FROM a, unnest(a.ids) e JOIN b ON …` the whole join depends on a, so b would be read once for
// each row of a. The nodes of such a LATERAL item are moved above the join with a, until only
// functions still run row by row. See unnest_int.h.
#include "sql/optimise/carry.h"
#include "sql/optimise/unnest/unnest_int.h"

static bool only_computes(const Plan *plan)
{
    if (plan->children[0] == NULL)
        return plan->kind == PLAN_FUNCTION || plan->kind == PLAN_VALUES;
    return only_computes(plan->children[0]) &&
           (plan->children[1] == NULL || only_computes(plan->children[1]));
}

/* Whether the outer side is joined to this plan as it is. */
static bool is_end(Pull *p, const Plan *plan)
{
    return only_computes(plan) || pull_is_possible(p, plan, false);
}

/* The child that takes the outer side; -1: the node cannot stand above that side. */
static int taking_child(Pull *p, const Plan *plan)
{
    switch (plan->kind) {
    case PLAN_FILTER: return 0;
    /* The LIMIT may be a fence against inlining (inline_limit.h). */
    case PLAN_PROJECT: return plan->children[0]->kind == PLAN_LIMIT ? -1 : 0;
    case PLAN_JOIN:
        if (plan->join.dependent || join_side_is_optional(plan, 0))
            return -1;
        if (!plan_uses(p->o, plan->children[1], &p->outer))
            return 0;
        return plan->join.type == JOIN_INNER && !plan_uses(p->o, plan->children[0], &p->outer) ? 1
                                                                                               : -1;
    default: return -1;
    }
}

/* Gives at least the columns of both. */
static Plan *merge(Pull *p, Plan *outer, Plan *plan)
{
    Optimiser *o = p->o;

    if (is_end(p, plan)) {
        Plan *join = plan_new(o->scope, PLAN_JOIN, 0);
        join->join = (JoinPlan){.type = JOIN_INNER, .dependent = true};
        join->children[0] = outer;
        join->children[1] = plan;
        join_set_columns(o, join);
        unnest_lateral(o, &join);
        return join;
    }
    int side = taking_child(p, plan);
    ASSERT(side >= 0);
    plan->children[side] = merge(p, outer, plan->children[side]);
    if (plan->kind != PLAN_PROJECT)
        plan_renew_columns(o, plan);
    for (uint32_t i = 0; i < outer->columns_count; i++)
        plan_carry(o, plan, outer->columns[i].id);
    return plan;
}

bool lateral_merge(Pull *p, Plan **slot)
{
    Scope *scope = p->o->scope;
    const Plan *join = *slot, *below = join->children[1];

    if (join->join.type != JOIN_INNER || paths_are_off(p->o) || is_end(p, below))
        return false;
    do {
        int side = taking_child(p, below);
        if (side < 0 || ctx_check_cancel(p->o->ctx) != OK)
            return false;
        below = below->children[side];
    } while (!is_end(p, below));
    Plan *merged = merge(p, join->children[0], join->children[1]);
    *slot = plan_shaped(scope, plan_filter(scope, merged, &join->join.conditions), join->columns,
                        join->columns_count);
    return true;
}
