// SPDX-License-Identifier: Apache-2.0
//
// One walk over a plan collects all its traits.
// See traits.h.
#include "sql/plan/traits.h"

#include "catalog/system_views.h"

static void add_plan(PlanTraits *traits, const Plan *plan);

/* The text of such a value is, or may hold, a name from the catalog. */
static bool is_named_type(Oid oid)
{
    const TypeInfo *info = type_info(oid);

    return info && (info->is_oid_alias || oid == OID_RECORD || type_is_user(oid));
}

static void add_function(PlanTraits *traits, const FuncInfo *info)
{
    if (info == NULL)
        return;
    traits->has_placement[info->placement] = true;
    traits->needs_session_thread |= info->volatility == VOLATILE || info->parallel != PARALLEL_SAFE;
}

static bool add_node(void *arg, Expr *expr)
{
    PlanTraits *traits = arg;

    if (expr->kind == EXPR_FUNC || expr->kind == EXPR_NULLIF || expr->kind == EXPR_ANY)
        add_function(traits, expr->func.info);
    else if (expr->kind == EXPR_CAST)
        traits->needs_session_thread |=
            is_named_type(expr->type.oid) || is_named_type(expr->args[0]->type.oid);
    else if (expr->kind == EXPR_SUBQUERY)
        add_plan(traits, expr->subquery.plan);
    return true;
}

static void add_expr(void *traits, Expr **expr)
{
    expr_walk(*expr, add_node, traits);
}

static void add_plan(PlanTraits *traits, const Plan *plan)
{
    if (plan == NULL)
        return;
    if (plan->kind == PLAN_VIRTUAL && plan->virtual_table.view)
        traits->has_placement[plan->virtual_table.view->placement] = true;
    traits->has_table |= plan->kind == PLAN_SCAN || plan->kind == PLAN_MODIFY;
    traits->has_virtual_table |= plan->kind == PLAN_VIRTUAL;
    traits->is_recursive |= plan->kind == PLAN_RECURSIVE;
    traits->reads_cte |= plan->kind == PLAN_CTE_REF;
    plan_each_expr((Plan *)plan, add_expr, traits);
    add_plan(traits, plan->children[0]);
    add_plan(traits, plan->children[1]);
}

PlanTraits plan_traits(const Plan *plan)
{
    PlanTraits traits = {0};

    add_plan(&traits, plan);
    return traits;
}
