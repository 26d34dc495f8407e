// SPDX-License-Identifier: Apache-2.0
//
// Physical choices that need no columns' places: how tables are read, LIMIT and ORDER BY as one
// top-N sort or as a scan in order, aggregation methods.
#include "sql/optimise/access.h"
#include "sql/optimise/condition_order.h"
#include "sql/optimise/duplicates.h"
#include "sql/optimise/one_time.h"
#include "sql/optimise/paths/early.h"
#include "sql/plan/effects.h"

#define LIMIT_UNKNOWN 25.0 /* a parameter */

double wanted_rows(const Expr *limit, const Expr *offset)
{
    double rows = 0;
    const Expr *parts[2] = {limit, offset};

    if (limit == NULL || one_time_is_gate(limit))
        return 0;
    for (int i = 0; i < 2; i++) {
        bool known = parts[i] && parts[i]->kind == EXPR_CONST && !parts[i]->constant.is_null &&
                     parts[i]->type.oid == OID_INT8;
        if (parts[i])
            rows += known ? (double)parts[i]->constant.int64 : LIMIT_UNKNOWN;
    }
    return MAX(rows, 1);
}

/* LIMIT over a sort, maybe with projections between, becomes the sort's own. */
static void merge_limit(Plan **slot)
{
    Plan *limit = *slot, *child = limit->children[0];
    Plan *sort = child;

    while (sort->kind == PLAN_PROJECT)
        sort = sort->children[0];
    if (limit->limit.with_ties || !is_plain_sort(sort))
        return;
    /* Rows that OFFSET skips are still computed. */
    if (child != sort && limit->limit.offset && plan_is_volatile(child))
        return;
    sort->sort.limit = limit->limit.limit;
    sort->sort.offset = limit->limit.offset;
    sort->rows_estimate = MIN(sort->rows_estimate, limit->rows_estimate);
    child->rows_estimate = MIN(child->rows_estimate, limit->rows_estimate);
    *slot = child;
}

/* A projection that can fail or is costly goes above the LIMIT, so that rows beyond it raise no
   error and take no time. */
static void project_after_limit(Plan **slot)
{
    Plan *limit = *slot, *project = limit->children[0];
    bool moves = false;

    if (limit->kind != PLAN_LIMIT || limit->limit.with_ties || project->kind != PLAN_PROJECT ||
        project->columns_count != limit->columns_count)
        return;
    for (uint32_t i = 0; i < project->columns_count; i++)
        moves |= expr_is_partial(project->project.exprs.data[i]) ||
                 expr_is_costly(project->project.exprs.data[i]);
    if (!moves || plan_is_volatile(project))
        return;
    limit->children[0] = project->children[0];
    limit->columns = limit->children[0]->columns;
    limit->columns_count = limit->children[0]->columns_count;
    project->children[0] = limit;
    project->rows_estimate = limit->rows_estimate;
    *slot = project;
}

static void choose_scan(Optimiser *o, Plan *plan)
{
    AccessPath path;
    ExprList conjuncts = plan->scan.filters;

    if (plan->scan.table->definition && !plan->scan.table->definition->populated)
        o->unpopulated = plan->scan.table;
    if (plan->scan.method != SCAN_METHOD_NONE)
        return;
    access_choose(o, plan, &conjuncts, &path);
    access_apply(o, plan, &conjuncts, &path);
    access_add_trials(o, plan);
    access_add_rivals(o, plan, &conjuncts, &path);
}

void physical_plan(Optimiser *o, Plan **slot)
{
    Plan *plan = *slot;

    if (!o->env->planner.as_written && is_plain_sort(plan))
        order_from_scan(o, slot);
    /* A gate (one_time.h) must remain a LIMIT node, which can skip its input. */
    if (plan->kind == PLAN_LIMIT && !one_time_is_gate(plan->limit.limit) &&
        !(plan->limit.limit && expr_has_subquery(plan->limit.limit)))
        merge_limit(slot);
    project_after_limit(slot);
    plan = *slot;
    for (int i = 0; i < 2; i++) {
        if (plan->children[i])
            physical_plan(o, &plan->children[i]);
    }
    if (plan->kind == PLAN_SCAN)
        choose_scan(o, plan);
    /* Policies may have become conditions of these. */
    if (plan->kind == PLAN_FILTER)
        conditions_defer_costly(o, &plan->filter.conditions, true);
    if (plan->kind == PLAN_JOIN) {
        conditions_defer_costly(o, &plan->join.conditions, true);
        conditions_defer_costly(o, &plan->join.residual, true);
    }
    if (plan->kind == PLAN_AGGREGATE) {
        plan->aggregate.method = plan->aggregate.groups.count ? AGG_HASH : AGG_PLAIN;
        drop_needless_distinct(o, plan);
    }
}
