// SPDX-License-Identifier: Apache-2.0
//
// Optimises copies of subtrees to learn what one probe would cost. The number and the size of such
// trials are limited, which bounds planning time. See probe.h.
#include "sql/optimise/paths/probe.h"

#include "sql/plan/partition.h"

#define TRIALS_MAX      48 /* trials nest, so their number could grow exponentially */
#define NODES_MAX       64
#define COST_ROUND_TRIP 200.0
/* Of a read that is rehearsed and then fetched with those of other rows (exec/join/look_ahead.h).
 */
#define COST_READ_AHEAD 25.0
#define COST_PLAN_ARM   10.0

/* An uncorrelated subquery runs once, but every probe would hash or copy its rows again. */
static bool find_repeated(void *found, Expr *expr)
{
    *(bool *)found |= expr->kind == EXPR_SUBQUERY && expr->subquery.outer_count == 0 &&
                      expr->subquery.kind != SUBQUERY_SCALAR &&
                      expr->subquery.kind != SUBQUERY_EXISTS;
    return true;
}

static void check_expr(void *found, Expr **expr)
{
    *(bool *)found |= expr_is_volatile(*expr);
    expr_walk(*expr, find_repeated, found);
}

static bool is_repeatable(const Plan *plan, uint32_t *nodes)
{
    bool found = false;

    if (plan == NULL)
        return true;
    if (++*nodes > NODES_MAX || plan->kind == PLAN_MODIFY || plan->kind == PLAN_LOCK_ROWS ||
        plan->kind == PLAN_CTE || plan->kind == PLAN_RECURSIVE || plan->kind == PLAN_FUNCTION ||
        plan->kind == PLAN_PROJECT_SET || (plan->kind == PLAN_VIRTUAL && !plan->virtual_table.view))
        return false;
    if (plan->kind == PLAN_SETOP && plan->setop.of_partitions) /* its arms are alike */
        return is_repeatable(plan->children[0], nodes);
    plan_each_expr((Plan *)plan, check_expr, &found);
    return !found && is_repeatable(plan->children[0], nodes) &&
           is_repeatable(plan->children[1], nodes);
}

bool probe_is_possible(const Plan *plan)
{
    return is_repeatable(plan, &(uint32_t){0});
}

Plan *probe_plan(Optimiser *o, const Plan *logical, const ExprList *conditions)
{
    if (paths_are_off(o) || o->trials == TRIALS_MAX)
        return NULL;
    o->trials++;
    Plan *plan = plan_copy(o, logical);
    if (push_conditions(o, &plan, conditions) == OK)
        return plan;
    error_clear(o->ctx);
    return NULL;
}

double probe_planning_cost(const Plan *logical)
{
    if (logical == NULL)
        return 0;
    bool is_arm = logical->kind == PLAN_SCAN && logical->scan.partition;
    return (is_arm ? COST_PLAN_ARM : 0) + probe_planning_cost(logical->children[0]) +
           probe_planning_cost(logical->children[1]);
}

static double remote_reads(const Plan *plan)
{
    if (plan == NULL)
        return 0;
    if (plan->kind == PLAN_SCAN)
        return relation_is_sharded(plan->scan.table->relation_id);
    double left = remote_reads(plan->children[0]), right = remote_reads(plan->children[1]);
    return plan->kind == PLAN_SETOP && plan->setop.picks_one ? MAX(left, right) : left + right;
}

double probe_cost(const Plan *plan)
{
    return COST_NESTED_RUN + plan->cost + remote_reads(plan) * COST_ROUND_TRIP;
}

double probe_cost_of_many(const Plan *plan, double runs, double table_rows)
{
    /* The probes before a copy cost as much as the copy itself. */
    double copying = 2 * table_rows * COST_REMOTE_ROW / MAX(runs, 1);

    return COST_NESTED_RUN + plan->cost + remote_reads(plan) * MIN(copying, COST_ROUND_TRIP);
}

/* A LATERAL item passes on the rows of each run by themselves, unless it is a function. */
static bool gives_batches(const Plan *plan)
{
    if (plan == NULL)
        return true;
    if (plan->kind == PLAN_JOIN && plan->join.dependent)
        return plan_guarded(plan->children[1])->kind == PLAN_FUNCTION &&
               gives_batches(plan->children[0]);
    return gives_batches(plan->children[0]) && gives_batches(plan->children[1]);
}

static bool join_gives_batches(const JoinGraph *g, const JoinNode *node)
{
    if (node->plan || !node->left)
        return gives_batches(node->plan ? node->plan : g->b->rels[__builtin_ctzll(node->set)].plan);
    return !node->probe && join_gives_batches(g, node->left) && join_gives_batches(g, node->right);
}

double probe_cost_in_join(const JoinGraph *g, const JoinNode *left, const Plan *plan)
{
    double reads = remote_reads(plan);

    if (reads == 0 || g->b->o->statement->runs_routines || !join_gives_batches(g, left))
        return probe_cost(plan);
    return COST_NESTED_RUN + plan->cost + reads * COST_READ_AHEAD;
}
