// SPDX-License-Identifier: Apache-2.0
//
// A union of partitions stays on their shards, so that it takes one gather, and the joins and
// aggregates above it can run there too. Its arms are scans under filters and projections. A top-N
// or LIMIT in an arm is a cut (paths/early.h): any superset of its rows will do, so it may run once
// for each shard or set. See distribute.h.
#include "sql/optimise/distribute/distribute.h"

#include "sql/optimise/one_time.h"
#include "sql/plan/shard_limit.h"

/* What fetching a plan's rows would cost, in rows. */
typedef struct Fetching {
    double rows;
    double scans; /* that each take a round trip */
} Fetching;

static bool is_union(const Plan *plan)
{
    return plan->kind == PLAN_SETOP && plan->setop.of_partitions && !plan->setop.is_merged;
}

static bool have_equal_values(const ExprList *a, const ExprList *b)
{
    bool are_equal = a->count == b->count;

    for (uint32_t i = 0; are_equal && i < a->count; i++)
        are_equal = expr_equal(a->data[i], b->data[i]);
    return are_equal;
}

/* What holds for the rows of both arms. The spreads are over the union's columns. If their layouts
   differ, no key says where a row is, so the nodes above cannot rely on any (OPT-6). */
static Spread common_spread(Optimiser *o, const Spread sides[2])
{
    Spread both = {.table = sides[0].table, .key_length = sides[0].key_length};

    if (have_equal_values(&sides[0].pinned, &sides[1].pinned))
        both.pinned = sides[0].pinned;
    if (sides[0].is_whole != sides[1].is_whole ||
        !table_shards_match(sides[0].table, sides[1].table))
        return both;
    both.is_whole = sides[0].is_whole;
    if (sides[0].keys.count && sides[1].keys.count && both.key_length == sides[1].key_length &&
        !memcmp(sides[0].keys.data[0], sides[1].keys.data[0], both.key_length * sizeof(ColumnId)))
        array_push(o->scope, &both.keys, sides[0].keys.data[0]);
    return both;
}

static Spread spread_of(Optimiser *o, Plan *plan, bool is_cut, Fetching *out);

static Spread spread_of_union(Optimiser *o, Plan *plan, Fetching *out)
{
    Fetching costs[2] = {0};
    Spread sides[2] = {0};

    for (int side = 0; side < 2; side++) {
        Plan *arm = plan->children[side];
        Spread below = spread_of(o, arm, false, &costs[side]);
        ExprList columns = {0};

        if (!below.table)
            return below;
        for (uint32_t i = 0; i < arm->columns_count; i++)
            array_push(o->scope, &columns, plan_column_expr(o->scope, &arm->columns[i]));
        sides[side] = distribute_renamed(o, &below, plan, &columns);
    }
    if (plan->setop.picks_one)
        *out = costs[costs[0].rows < costs[1].rows];
    else
        *out = (Fetching){costs[0].rows + costs[1].rows, costs[0].scans + costs[1].scans};
    return common_spread(o, sides);
}

/* A guard or a LIMIT is likely to spare the round trip, and a row that is to be changed is locked
   by it. */
static Spread spread_of_scan(Optimiser *o, const Plan *plan, bool is_cut, Fetching *out)
{
    const ScanPlan *scan = &plan->scan;
    Plan unordered = *plan;

    out->scans = is_cut || !(scan->guard || scan->stops_early || scan->with_key);
    out->rows = is_cut ? 0 : scan->rows_read;
    unordered.scan.is_ordered &= !is_cut;
    return distribute_scan(o, &unordered);
}

/* Changes nothing. `is_cut`: only a cut above the plan relies on its order. */
static Spread spread_of(Optimiser *o, Plan *plan, bool is_cut, Fetching *out)
{
    Plan *child = plan->children[0];
    Spread below;

    if (!distribute_can_ship(plan))
        return (Spread){0};
    switch (plan->kind) {
    case PLAN_SCAN: return spread_of_scan(o, plan, is_cut, out);
    case PLAN_SETOP: return is_union(plan) && !is_cut ? spread_of_union(o, plan, out) : (Spread){0};
    case PLAN_FILTER: return spread_of(o, child, is_cut, out);
    case PLAN_PROJECT:
        below = spread_of(o, child, is_cut, out);
        return below.table ? distribute_renamed(o, &below, plan, &plan->project.exprs) : below;
    case PLAN_SORT:
        if (!plan->sort.limit || plan->sort.offset || plan->sort.presorted || is_cut)
            return (Spread){0};
        return spread_of(o, child, false, out);
    case PLAN_LIMIT:
        if (!plan_limits_each_shard(plan) || plan->limit.offset ||
            one_time_is_gate(plan->limit.limit))
            return (Spread){0};
        return spread_of(o, child, true, out);
    default: return (Spread){0};
    }
}

Spread distribute_partitions(Optimiser *o, Plan *plan)
{
    Fetching cost = {0};
    Spread spread = is_union(plan) ? spread_of_union(o, plan, &cost) : (Spread){0};

    if (!spread.table ||
        cost.rows + MAX(cost.scans - 1, 0) * ROUND_TRIP_ROWS < o->env->planner.fragment_rows)
        return (Spread){0};
    distribute_all_subqueries(o, plan);
    return spread;
}
