// SPDX-License-Identifier: Apache-2.0
//
// Walks the plan that uses a common table expression from its top, and notes for each reader
// whether a LIMIT or EXISTS can stop it. See cte_demand.h.
#include "exec/demand/cte_demand.h"

#include "exec/demand/producer.h"
#include "exec/fast_paths.h"
#include "exec/join/hash_join.h"
#include "exec/limit.h"

/* A query gives up its workers only if the expression has so many times the rows that it scans. */
#define ONE_THREAD_ROWS_FACTOR 16

/* How a node's rows are read. */
typedef struct Reading {
    bool may_stop;
    bool in_any_thread; /* as a subquery is, which each worker evaluates */
} Reading;

/* All readers of one expression together. */
typedef struct Readers {
    struct Readers *outer;
    uint32_t id;
    Reading reading;
} Readers;

typedef struct Walk {
    Readers *readers; /* of the expressions that are in scope, innermost first */
    double rows_scanned;
} Walk;

static void visit_plan(Walk *walk, const Plan *plan, Reading reading);

static bool visit_subquery(void *walk, Expr *expr)
{
    if (expr->kind == EXPR_SUBQUERY)
        visit_plan(
            walk, expr->subquery.plan,
            (Reading){.may_stop = expr->subquery.kind == SUBQUERY_EXISTS, .in_any_thread = true});
    return true;
}

static void visit_expr(void *walk, Expr **expr)
{
    expr_walk(*expr, visit_subquery, walk);
}

static Reading reading_of_join_input(const Plan *plan, int child, Reading reading)
{
    const JoinPlan *join = &plan->join;

    if (join->dependent && child == 1)
        return (Reading){.may_stop = join->type != JOIN_INNER && join->type != JOIN_LEFT,
                         .in_any_thread = true};
    bool builds_left = join->method == JOIN_HASH && hash_join_builds_left(plan);
    if (child != builds_left)
        reading.may_stop = false;
    return reading;
}

static Reading reading_of_input(const Plan *plan, int child, Reading reading)
{
    switch (plan->kind) {
    case PLAN_FILTER:
    case PLAN_PROJECT:
    case PLAN_PROJECT_SET: break;
    case PLAN_LIMIT: reading.may_stop |= limit_cuts_rows(plan); break;
    case PLAN_JOIN: return reading_of_join_input(plan, child, reading);
    case PLAN_SETOP: reading.may_stop &= plan->setop.op == SETOP_UNION_ALL; break;
    case PLAN_AGGREGATE:
    case PLAN_DISTINCT:
    case PLAN_SORT:
    case PLAN_WINDOW: reading.may_stop = false; break;
    default: return (Reading){.in_any_thread = true};
    }
    return reading;
}

/* Visits the plan that uses the expression, and returns how it is read there. */
static Reading visit_readers(Walk *walk, const Plan *cte, Reading reading)
{
    Readers readers = {.outer = walk->readers, .id = cte->cte.id, .reading.may_stop = true};

    walk->readers = &readers;
    visit_plan(walk, cte->children[1], reading);
    walk->readers = readers.outer;
    return readers.reading;
}

static void note_reader(const Walk *walk, uint32_t id, Reading reading)
{
    Readers *readers = walk->readers;

    while (readers && readers->id != id)
        readers = readers->outer;
    if (readers == NULL)
        return;
    readers->reading.may_stop &= reading.may_stop;
    readers->reading.in_any_thread |= reading.in_any_thread;
}

static void visit_plan(Walk *walk, const Plan *plan, Reading reading)
{
    if (plan->kind == PLAN_CTE) {
        Reading inner = visit_readers(walk, plan, reading);

        inner.in_any_thread |= reading.in_any_thread;
        visit_plan(walk, plan->children[0], inner);
        return;
    }
    if (plan->kind == PLAN_CTE_REF)
        note_reader(walk, plan->cte.id, reading);
    if (plan->kind == PLAN_SCAN)
        walk->rows_scanned += plan->scan.rows_read;
    plan_each_expr((Plan *)plan, visit_expr, walk);
    for (int i = 0; i < 2; i++) {
        if (plan->children[i])
            visit_plan(walk, plan->children[i], reading_of_input(plan, i, reading));
    }
}

static bool stages_may_stop(const Query *query, const Stage *stage)
{
    if (limit_cuts_among(stage) || producer_rows_wanted(stage))
        return true;
    while (stage->next)
        stage = stage->next;
    return stage == query->early_end;
}

CteDemand cte_demand(const Query *query, const Plan *cte, const Stage *to)
{
    Walk walk = {0};

    if (!query_has_fast_paths(query))
        return CTE_DEMAND_ALL;
    Reading reading = visit_readers(&walk, cte, (Reading){.may_stop = stages_may_stop(query, to)});
    if (!reading.may_stop || plan_is_volatile(cte))
        return CTE_DEMAND_ALL;
    if (!reading.in_any_thread || query->workers_max == 1)
        return CTE_DEMAND_FIRST_ROWS;
    double rows = cte->children[0]->rows_estimate;
    if (walk.rows_scanned > MAX(rows / ONE_THREAD_ROWS_FACTOR, BATCH_ROWS_MAX))
        return CTE_DEMAND_ALL;
    return CTE_DEMAND_ONE_THREAD;
}
