// SPDX-License-Identifier: Apache-2.0
//
// One walk from the top knows whether a node's reader may stop early. The readers of a WITH query
// are visited before its definition, which may stop early if one of them does. See paced.h.
#include "sql/optimise/paced.h"

#include "sql/plan/row_order.h"
#include "sql/plan/traits.h"

typedef struct Definition {
    bool matters; /* it is observable how far it is read */
    bool may_stop;
} Definition;

typedef struct Marking {
    Scope *scope;
    U64Map *definitions; /* by the id of their WITH query */
} Marking;

static bool passes_rows_on(const Plan *plan)
{
    switch (plan->kind) {
    case PLAN_PROJECT:
    case PLAN_PROJECT_SET:
    case PLAN_FILTER:
    case PLAN_LIMIT:
    case PLAN_LOCK_ROWS:
    case PLAN_JOIN:
    case PLAN_CTE: return true;
    case PLAN_SETOP: return plan->setop.op == SETOP_UNION_ALL;
    default: return false;
    }
}

static bool is_observable(const Plan *plan)
{
    return plan->kind == PLAN_RECURSIVE || plan->kind == PLAN_LOCK_ROWS ||
           (plan->kind == PLAN_PROJECT && node_is_volatile(plan));
}

static bool reads_what_matters(const Marking *m, const Plan *plan)
{
    const Definition *read =
        plan->kind == PLAN_CTE_REF ? u64map_get(m->definitions, plan->cte.id) : NULL;

    for (int i = 0; i < 2 && plan->children[i]; i++) {
        if (reads_what_matters(m, plan->children[i]))
            return true;
    }
    return read && read->matters;
}

static void mark(Marking *m, Plan *plan, bool may_stop);

static bool mark_subquery(void *m, Expr *expr)
{
    if (expr->kind == EXPR_SUBQUERY)
        mark(m, expr->subquery.plan, expr->subquery.kind == SUBQUERY_EXISTS);
    return true;
}

static void mark_subqueries(void *m, Expr **expr)
{
    expr_walk(*expr, mark_subquery, m);
}

/* One that writes runs to its end in any case. */
static void mark_with(Marking *m, Plan *with, bool may_stop)
{
    Plan *query = with->children[0];
    Definition *definition = scope_new(m->scope, Definition);

    definition->matters =
        query->kind != PLAN_MODIFY && (plan_is_volatile(query) || plan_traits(query).is_recursive ||
                                       reads_what_matters(m, query));
    u64map_put(m->definitions, with->cte.id, definition);
    mark(m, with->children[1], may_stop);
    u64map_remove(m->definitions,
                  with->cte.id); /* a recursion reads its working table by that id */
    mark(m, query, definition->may_stop);
}

static void mark(Marking *m, Plan *plan, bool may_stop)
{
    Definition *read = plan->kind == PLAN_CTE_REF ? u64map_get(m->definitions, plan->cte.id) : NULL;

    if (read)
        read->may_stop |= may_stop;
    plan->is_paced = may_stop && (read ? read->matters : is_observable(plan));
    if (plan->kind == PLAN_CTE) {
        mark_with(m, plan, may_stop);
        return;
    }
    plan_each_expr(plan, mark_subqueries, m);
    may_stop =
        (may_stop && passes_rows_on(plan)) || (plan->kind == PLAN_LIMIT && plan->limit.limit);
    for (int i = 0; i < 2 && plan->children[i]; i++)
        mark(m, plan->children[i], may_stop);
}

void paced_mark(Optimiser *o, Plan *plan)
{
    mark(&(Marking){o->scope, u64map_new(o->scope)}, plan, false);
}

bool plan_is_paced(const Plan *plan)
{
    if (plan->is_paced)
        return true;
    for (int i = plan->kind == PLAN_CTE; i < 2 && plan->children[i] && passes_rows_on(plan); i++) {
        if (plan_is_paced(plan->children[i]))
            return true;
    }
    return false;
}
