// SPDX-License-Identifier: Apache-2.0
//
// One walk over a plan collects all its traits.
// See traits.h.
#include "sql/plan/traits.h"

#include "catalog/system_views.h"
#include "catalog/table_shards.h"
#include "sql/plan/routine_call.h"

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
    traits->is_unrepeatable |= info->volatility == VOLATILE && info->known != KNOWN_NEXTVAL &&
                               (info->touches == TOUCHES_ANYTHING || info->extension != NULL);
    traits->has_routine |= info->is_routine || info->in_session;
    traits->has_placed_builtin |= !info->is_routine && info->placement != ON_ANY_NODE;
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

static bool changes_unique_key(const Table *table, const bool *updated)
{
    for (uint32_t at = 0; at < table->columns_count; at++) {
        if ((!updated || updated[at]) &&
            table_column_is_in_unique_key(table, table->columns[at].id))
            return true;
    }
    return false;
}

static bool removes_keys(const ModifyPlan *modify)
{
    const ConflictPlan *conflict = modify->conflict;

    if (modify->kind == MODIFY_INSERT)
        return conflict && conflict->do_update &&
               changes_unique_key(modify->table, conflict->updated);
    return modify->kind != MODIFY_UPDATE || modify->routing ||
           changes_unique_key(modify->table, modify->updated);
}

static void add_modification(PlanTraits *traits, const ModifyPlan *modify)
{
    const TriggerSet *set = modify->triggers;

    traits->removes_keys |= removes_keys(modify);
    for (uint32_t i = 0; set && i < set->triggers.count; i++) {
        if (set->triggers.data[i].when)
            expr_walk(set->triggers.data[i].when, add_node, traits);
    }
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
    if (plan->kind == PLAN_MODIFY)
        add_modification(traits, &plan->modify);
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

PlanTraits expr_traits(Expr *expr)
{
    PlanTraits traits = {0};

    expr_walk(expr, add_node, &traits);
    return traits;
}
