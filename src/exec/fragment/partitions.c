// SPDX-License-Identifier: Apache-2.0
//
// Unions of partitions in a fragment. The coordinator tests their guards, so that it locates and
// sends only the partitions that this run reads, and it separates those with different layouts. The
// plan may be shared, so changed nodes are copies. Scans never are, since join filters refer to
// them. The calling thread.
#include "catalog/table_shards.h"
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

/* The node over what is left of its children, which is NULL where nothing is. */
static Plan *over_remains(Scope *scope, Plan *plan, Plan *children[2])
{
    if (!children[0] && !children[1])
        return NULL;
    if (plan->kind == PLAN_SETOP && !(children[0] && children[1]))
        return rename_arm(scope, plan, children[0] ? children[0] : children[1]);
    for (int i = 0; i < 2; i++) /* the data nodes get the guards of a join's empty side */
        children[i] = children[i] ? children[i] : plan->children[i];
    return with_children(scope, plan, children);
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
    *out = over_remains(query->scope, plan, children);
done:
    return st;
}

static Plan *keep_layout(Scope *scope, Plan *plan, const Table *like)
{
    Plan *children[2] = {0};

    if (plan->kind == PLAN_EXCHANGE)
        return plan;
    if (plan->kind == PLAN_SCAN)
        return table_shards_match(plan->scan.table, like) ? plan : NULL;
    for (int i = 0; i < 2 && plan->children[i]; i++)
        children[i] = keep_layout(scope, plan->children[i], like);
    return over_remains(scope, plan, children);
}

/* OPT-6 makes the rows of the results add up to those of the fragment. */
FragmentList fragment_split_by_layout(Scope *scope, Plan *plan)
{
    ARRAY(const Table *) layouts = {0};
    FragmentParts parts = {0};
    FragmentList fragments = {0};

    fragment_find_parts(scope, plan, &parts);
    for (uint32_t i = 0; i < parts.scans.count; i++) {
        const Table *table = parts.scans.data[i]->scan.table;
        uint32_t at = 0;

        while (at < layouts.count && !table_shards_match(layouts.data[at], table))
            at++;
        if (at == layouts.count)
            array_push(scope, &layouts, table);
    }
    if (layouts.count <= 1) {
        array_push(scope, &fragments, plan);
        return fragments;
    }
    for (uint32_t i = 0; i < parts.inputs.count; i++)
        ASSERT(parts.inputs.data[i]->exchange.kind == EXCHANGE_BROADCAST);
    for (uint32_t i = 0; i < layouts.count; i++)
        array_push(scope, &fragments, keep_layout(scope, plan, layouts.data[i]));
    return fragments;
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
