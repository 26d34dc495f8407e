// SPDX-License-Identifier: Apache-2.0
//
// In PostgreSQL, a common table expression with several readers keeps their conditions from the
// rows that it drops. So it is inlined only where no expression can fail on such rows. See
// cte_inline.h.
#include "sql/optimise/cte_inline.h"

#include "sql/optimise/paths/probe.h"
#include "sql/plan/row_order.h"
#include "sql/plan/traits.h"

#define READERS_MAX   4
/* Of the join's rows over those of its tables. */
#define EXPANSION_MIN 2.0

typedef struct Readers {
    uint32_t cte;
    Plan *refs[READERS_MAX];
    uint32_t count;
    bool is_repeated; /* the node being visited may run many times */
    bool must_stay;
} Readers;

static void find_readers(Readers *readers, Plan *plan);

static bool find_in_subquery(void *arg, Expr *expr)
{
    Readers *readers = arg;
    bool was_repeated = readers->is_repeated;

    if (expr->kind == EXPR_SUBQUERY) {
        readers->is_repeated = true;
        find_readers(readers, expr->subquery.plan);
        readers->is_repeated = was_repeated;
    }
    return true;
}

static void find_in_expr(void *readers, Expr **expr)
{
    expr_walk(*expr, find_in_subquery, readers);
}

static void find_readers(Readers *readers, Plan *plan)
{
    bool was_repeated = readers->is_repeated;

    if (plan->kind == PLAN_CTE_REF && plan->cte.id == readers->cte) {
        readers->must_stay |= readers->is_repeated || readers->count == READERS_MAX;
        if (!readers->must_stay)
            readers->refs[readers->count++] = plan;
    }
    if (plan->kind == PLAN_FILTER || plan->kind == PLAN_JOIN)
        readers->must_stay |= node_is_partial(plan);
    plan_each_expr(plan, find_in_expr, readers);
    for (int i = 0; i < 2 && plan->children[i]; i++) {
        readers->is_repeated |= i == 1 && (plan->kind == PLAN_RECURSIVE ||
                                           (plan->kind == PLAN_JOIN && plan->join.dependent));
        find_readers(readers, plan->children[i]);
    }
    readers->is_repeated = was_repeated;
}

/* The number of tables, if the plan only joins and filters them; else 0. */
static uint32_t joined_tables(const Plan *plan)
{
    if (node_is_partial(plan))
        return 0;
    if (plan->kind == PLAN_FILTER || plan->kind == PLAN_PROJECT)
        return joined_tables(plan->children[0]);
    if (plan->kind != PLAN_JOIN || plan->join.type != JOIN_INNER || plan->join.dependent)
        return plan->kind == PLAN_SCAN;
    uint32_t left = joined_tables(plan->children[0]), right = joined_tables(plan->children[1]);
    return left && right ? left + right : 0;
}

static double rows_of_tables(Optimiser *o, const Plan *plan)
{
    if (plan == NULL)
        return 0;
    if (plan->kind == PLAN_SCAN)
        return table_size(o, plan->scan.table)->rows;
    return rows_of_tables(o, plan->children[0]) + rows_of_tables(o, plan->children[1]);
}

static bool is_expanding_join(Optimiser *o, Plan *common)
{
    if (joined_tables(common) < 2 || !probe_is_possible(common) ||
        plan_traits(common).has_routine || plan_reads_settings(common))
        return false;
    origins_note(o, common);
    const Plan *planned = probe_plan(o, common, &(ExprList){0});
    return planned && (paths_are_forced(o) ||
                       planned->rows_estimate >= EXPANSION_MIN * rows_of_tables(o, common));
}

static void inline_reader(Optimiser *o, Plan *ref, const Plan *common)
{
    Plan *copy = plan_clone(o, common, NULL);
    ExprList exprs = {0};

    for (uint32_t i = 0; i < ref->columns_count; i++)
        array_push(o->scope, &exprs, plan_column_expr(o->scope, &copy->columns[i]));
    ref->kind = PLAN_PROJECT;
    ref->project.exprs = exprs;
    ref->children[0] = copy;
}

void cte_inline(Optimiser *o, Plan **slot)
{
    Plan *plan = *slot;

    for (int i = 0; i < 2 && plan->children[i]; i++)
        cte_inline(o, &plan->children[i]);
    if (plan->kind != PLAN_CTE || !plan->cte.may_inline || !is_expanding_join(o, plan->children[0]))
        return;
    Readers readers = {.cte = plan->cte.id};
    find_readers(&readers, plan->children[1]);
    if (readers.must_stay)
        return;
    for (uint32_t i = 0; i < readers.count; i++)
        inline_reader(o, readers.refs[i], plan->children[0]);
    *slot = plan_shaped(o->scope, plan->children[1], plan->columns, plan->columns_count);
}
