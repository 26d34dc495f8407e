// SPDX-License-Identifier: Apache-2.0
//
// The access path of a system view: all of it, or the objects that an equality on a key column
// names (catalog/view_keys.h).
#include "catalog/system_views.h"
#include "sql/optimise/access.h"

/* A view with keys grows with the schema, and plans must suit large ones. */
#define COST_WHOLE_VIEW  1000.0
#define COST_VIEW_ROW    0.5
#define COST_VIEW_LOOKUP 15.0

static bool is_oid_like(Oid type)
{
    return type == OID_OID || type == OID_REGCLASS || type == OID_REGTYPE;
}

/* Sets the key if the filter is `column = value` with the column on this side. */
static void match_key(Optimiser *o, Plan *plan, const Expr *filter, int side)
{
    VirtualPlan *view = &plan->virtual_table;
    const Expr *subject = filter->args[side];
    Expr *value = filter->args[!side];
    IdSet own = idset_of_plan(o->scope, plan), used = idset_of_expr(o->scope, value);

    while (subject->kind == EXPR_CAST && subject->type.typmod < 0 &&
           (is_oid_like(subject->type.oid) || subject->type.oid == OID_TEXT) &&
           is_oid_like(subject->type.oid) == is_oid_like(subject->args[0]->type.oid))
        subject = subject->args[0];
    const PlanColumn *column =
        subject->kind == EXPR_COLUMN ? plan_column(plan, subject->column.id) : NULL;
    Oid type = value->type.oid;
    if (column == NULL || idset_overlaps(&used, &own) ||
        !(column->type.oid == OID_NAME ? type == OID_NAME || type == OID_TEXT : is_oid_like(type)))
        return;
    uint32_t at = view->column_at[column - plan->columns];
    if (system_view_key(view->view, at) && (view->key == NULL || is_oid_like(type))) {
        view->key = value;
        view->key_at = at;
    }
}

void access_system_view(Optimiser *o, Plan *plan)
{
    const VirtualPlan *view = &plan->virtual_table;

    for (uint32_t i = 0; i < 2 * view->filters.count && !paths_are_off(o); i++) {
        if (predicate_compare(view->filters.data[i / 2]) == COMPARE_EQ)
            match_key(o, plan, view->filters.data[i / 2], (int)(i % 2));
    }
    if (view->key)
        plan->cost = COST_VIEW_LOOKUP;
    else if (view->view->keys)
        plan->cost = MAX(plan->rows_estimate * COST_VIEW_ROW, COST_WHOLE_VIEW);
}
