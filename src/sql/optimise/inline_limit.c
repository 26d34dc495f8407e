// SPDX-License-Identifier: Apache-2.0
//
// Later passes replace a computed column by its expression, so a chain of subqueries that each use
// a column twice doubles an expression at each step. Where that grows too large, an OFFSET 0 ends
// the chain. See inline_limit.h.
#include "sql/optimise/inline_limit.h"

#include "sql/plan/leakproof.h"

/* Expression nodes that inlining may add to one plan node. */
#define INLINED_NODES_MAX 20000u

typedef struct Growth {
    const U64Map *added;
    uintptr_t nodes, inlined;
} Growth;

static uintptr_t added_by(const U64Map *added, ColumnId column)
{
    return (uintptr_t)u64map_get(added, column);
}

static void note(U64Map *added, ColumnId column, uintptr_t nodes)
{
    if (nodes)
        u64map_put(added, column, (void *)nodes); /* NOLINT: a number */
    else if (added_by(added, column))
        u64map_remove(added, column);
}

static bool count_node(void *arg, Expr *expr)
{
    Growth *growth = arg;

    growth->nodes++;
    if (expr->kind == EXPR_COLUMN)
        growth->inlined += added_by(growth->added, expr->column.id);
    return true;
}

/* Returns the most that inlining adds to one of the expressions. */
static uintptr_t note_columns(U64Map *added, const Plan *plan, const ExprList *exprs)
{
    uintptr_t most = 0;

    for (uint32_t i = 0; i < exprs->count; i++) {
        Growth growth = {.added = added};

        expr_walk(exprs->data[i], count_node, &growth);
        note(added, plan->columns[i].id,
             MIN(growth.nodes - 1 + growth.inlined, (uintptr_t)UINT32_MAX));
        if (growth.nodes > 1)
            most = MAX(most, growth.inlined);
    }
    return most;
}

void inline_limit(Optimiser *o, U64Map *added, Plan *plan)
{
    const ExprList *exprs = plan->kind == PLAN_PROJECT       ? &plan->project.exprs
                            : plan->kind == PLAN_PROJECT_SET ? &plan->project_set.exprs
                            : plan->kind == PLAN_AGGREGATE   ? &plan->aggregate.groups
                                                             : NULL;

    for (uint32_t i = 0; plan->kind == PLAN_SETOP && i < plan->columns_count; i++)
        note(added, plan->columns[i].id,
             MAX(added_by(added, plan->children[0]->columns[i].id),
                 added_by(added, plan->children[1]->columns[i].id)));
    if (exprs == NULL || note_columns(added, plan, exprs) <= INLINED_NODES_MAX)
        return;
    Plan *fence = plan->children[0] = plan_barrier(o->scope, plan->children[0]);
    fence->limit.is_barrier = false; /* no condition passes */
    for (uint32_t i = 0; i < fence->columns_count; i++)
        note(added, fence->columns[i].id, 0);
    note_columns(added, plan, exprs);
}
