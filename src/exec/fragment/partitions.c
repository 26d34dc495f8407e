// SPDX-License-Identifier: Apache-2.0
//
// Unions of partitions in a fragment. The coordinator tests their guards, so that it locates and
// sends only the partitions that this run reads. The plan may be shared, so changed nodes are
// copies. Scans never are, since join filters refer to them. The calling thread.
#include "exec/fragment/fragment_int.h"
#include "exec/guard.h"
#include "sql/plan/partition.h"

/* A smaller partition is cheaper to fetch than to send a fragment for. */
#define GATHERED_ROWS_MIN 500.0

static Plan *with_children(Scope *scope, Plan *plan, Plan *children[2])
{
    if (children[0] == plan->children[0] && children[1] == plan->children[1])
        return plan;
    Plan *copy = scope_new(scope, Plan);
    *copy = *plan;
    copy->children[0] = children[0];
    copy->children[1] = children[1];
    return copy;
}

/* A node of that kind with the columns of `like`. */
static Plan *node_over(Scope *scope, PlanKind kind, const Plan *like, Plan *child)
{
    Plan *plan = scope_new(scope, Plan);

    *plan = (Plan){.kind = kind,
                   .node_id = UINT32_MAX,
                   .rows_estimate = child->rows_estimate,
                   .columns = like->columns,
                   .columns_count = like->columns_count,
                   .children = {child}};
    return plan;
}

/* The only arm that is left of a union, under the union's column ids. */
static Plan *rename_arm(Scope *scope, const Plan *both, Plan *arm)
{
    Plan *project = node_over(scope, PLAN_PROJECT, both, arm);

    project->node_id = both->node_id;
    for (uint32_t i = 0; i < arm->columns_count; i++) {
        const PlanColumn *column = &arm->columns[i];
        Expr *value = expr_column(scope, column->id, column->type, column->name);

        value->column.slot = (int32_t)i;
        array_push(scope, &project->project.exprs, value);
    }
    return project;
}

Status fragment_prune(Query *query, Plan *plan, Plan **out)
{
    Status st = OK;
    Plan *children[2] = {0};
    bool may_have_rows;

    TRY(guard_test(query, plan, &may_have_rows));
    *out = may_have_rows ? plan : NULL;
    if (!may_have_rows || plan->kind == PLAN_SCAN || plan->kind == PLAN_EXCHANGE)
        return OK;
    for (int i = 0; i < 2 && plan->children[i]; i++)
        TRY(fragment_prune(query, plan->children[i], &children[i]));
    if (!children[0] && !children[1]) {
        *out = NULL;
    } else if (plan->kind == PLAN_SETOP && !(children[0] && children[1])) {
        *out = rename_arm(query->scope, plan, children[0] ? children[0] : children[1]);
    } else {
        for (int i = 0; i < 2; i++) /* the data nodes get the guards of a join's empty side */
            children[i] = children[i] ? children[i] : plan->children[i];
        *out = with_children(query->scope, plan, children);
    }
done:
    return st;
}

static Plan *gather_arm(Scope *scope, Plan *arm)
{
    const Plan *scan = plan_guarded(arm);

    if (scan->kind != PLAN_SCAN)
        return fragment_gather_partitions(scope, arm);
    if (scan->scan.rows_read < GATHERED_ROWS_MIN)
        return arm;
    Plan *gather = node_over(scope, PLAN_EXCHANGE, arm, arm);
    gather->exchange = (ExchangePlan){.kind = EXCHANGE_GATHER, .table = scan->scan.table};
    return gather;
}

Plan *fragment_gather_partitions(Scope *scope, Plan *plan)
{
    Plan *children[2] = {0};

    if (plan->kind == PLAN_EXCHANGE)
        return plan;
    for (int i = 0; i < 2 && plan->children[i]; i++) {
        if (plan->kind == PLAN_SETOP)
            children[i] = gather_arm(scope, plan->children[i]);
        else
            children[i] = fragment_gather_partitions(scope, plan->children[i]);
    }
    return with_children(scope, plan, children);
}
