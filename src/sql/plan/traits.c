// SPDX-License-Identifier: Apache-2.0
//
// One walk over a plan collects all its traits.
// See traits.h.
#include "sql/plan/traits.h"

#include "catalog/system_views.h"
#include "catalog/table_shards.h"
#include "foreign/foreign.h"
#include "sql/plan/recheck.h"
#include "sql/plan/routine_call.h"
#include "sql/plan/seen_plans.h"

typedef struct Walk {
    PlanTraits traits;
    SeenPlans seen;
} Walk;

static void add_plan(Walk *walk, const Plan *plan);

/* The text of such a value is, or may hold, a name from the catalog. */
static bool is_named_type(Oid oid)
{
    const TypeInfo *info = type_info(oid);

    return info && (info->is_oid_alias || oid == OID_RECORD || type_is_user(oid));
}

static bool is_datetime_type(Oid oid)
{
    const TypeInfo *info = type_info(oid);

    if (info && (info->element || info->subtype))
        return is_datetime_type(info->element ? info->element : info->subtype);
    return oid == OID_DATE || oid == OID_TIME || oid == OID_TIMETZ || oid == OID_TIMESTAMP ||
           oid == OID_TIMESTAMPTZ || oid == OID_INTERVAL;
}

static void add_function(PlanTraits *traits, const FuncInfo *info)
{
    if (info == NULL)
        return;
    traits->has_placement[info->placement] = true;
    traits->is_unrepeatable |= info->volatility == VOLATILE && info->known != KNOWN_NEXTVAL &&
                               (info->touches == TOUCHES_ANYTHING || info->extension != NULL);
    traits->writes_shared |= info->writes && info->placement != ON_CLIENT_NODE;
    traits->has_routine |= info->is_routine || info->in_session;
    traits->has_placed_builtin |= !info->is_routine && info->placement != ON_ANY_NODE;
    traits->needs_session_thread |= info->volatility == VOLATILE || info->parallel != PARALLEL_SAFE;
}

static bool add_node(void *arg, Expr *expr)
{
    Walk *walk = arg;
    PlanTraits *traits = &walk->traits;

    if (expr->kind == EXPR_FUNC || expr->kind == EXPR_NULLIF || expr->kind == EXPR_ANY)
        add_function(traits, expr->func.info);
    else if (expr->kind == EXPR_CONST)
        traits->has_datetime_constant |=
            !expr->constant.is_null && is_datetime_type(expr->type.oid);
    else if (expr->kind == EXPR_CAST)
        traits->needs_session_thread |=
            is_named_type(expr->type.oid) || is_named_type(expr->args[0]->type.oid);
    else if (expr->kind == EXPR_SUBQUERY && seen_plans_add(&walk->seen, expr->subquery.plan))
        add_plan(walk, expr->subquery.plan);
    return true;
}

static void add_expr(void *walk, Expr **expr)
{
    expr_walk(*expr, add_node, walk);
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

static void add_modification(Walk *walk, const ModifyPlan *modify)
{
    const TriggerSet *set = modify->triggers;

    walk->traits.removes_keys |= removes_keys(modify);
    walk->traits.has_recheck |=
        (modify->recheck && !modify->recheck->is_optional) || modify->conflict;
    for (uint32_t i = 0; set && i < set->triggers.count; i++) {
        if (set->triggers.data[i].when)
            expr_walk(set->triggers.data[i].when, add_node, walk);
    }
}

static void add_plan(Walk *walk, const Plan *plan)
{
    PlanTraits *traits = &walk->traits;

    if (plan == NULL)
        return;
    if (plan->kind == PLAN_VIRTUAL && plan->virtual_table.view)
        traits->has_placement[plan->virtual_table.view->placement] = true;
    if (plan->kind == PLAN_VIRTUAL && plan->virtual_table.foreign) /* where their view reads them */
        traits->has_placement[ON_LEADER] |= plan->virtual_table.foreign->rejects.rejects != NULL;
    traits->has_table |= plan->kind == PLAN_SCAN || plan->kind == PLAN_MODIFY;
    traits->has_virtual_table |= plan->kind == PLAN_VIRTUAL;
    traits->is_recursive |= plan->kind == PLAN_RECURSIVE;
    traits->needs_session_thread |= plan->kind == PLAN_LOCK_ROWS;
    traits->has_recheck |= plan->kind == PLAN_LOCK_ROWS && plan->lock_rows.recheck;
    traits->reads_cte |= plan->kind == PLAN_CTE_REF;
    if (plan->kind == PLAN_MODIFY)
        add_modification(walk, &plan->modify);
    plan_each_expr((Plan *)plan, add_expr, walk);
    add_plan(walk, plan->children[0]);
    add_plan(walk, plan->children[1]);
}

PlanTraits plan_traits(const Plan *plan)
{
    Walk walk = {0};

    add_plan(&walk, plan);
    return walk.traits;
}

PlanTraits expr_traits(Expr *expr)
{
    Walk walk = {0};

    expr_walk(expr, add_node, &walk);
    return walk.traits;
}

PlanTraits statement_traits(const PlannedStatement *statement)
{
    return statement->traits ? *statement->traits : plan_traits(statement->plan);
}

void statement_keep_traits(Scope *scope, PlannedStatement *statement)
{
    PlanTraits *traits = scope_new(scope, PlanTraits);

    *traits = plan_traits(statement->plan);
    statement->traits = traits;
}
