// SPDX-License-Identifier: Apache-2.0
//
// An ordered scan that the coordinator merges fetches every row before it filters it. Instead, each
// shard can read in order, filter, and stop at the LIMIT; the sort above then merges these few
// rows. That reads as far in each shard as the merge would in all, but sends only matches.
//
// This is the one gather that is made before distribution, since only here is it known that a
// superset of the LIMIT's rows will do. See shard_cut.h.
#include "sql/optimise/distribute/shard_cut.h"

#include "catalog/table_layout.h"
#include "sql/optimise/distribute/distribute.h"

/* Of a table that does not name their number. */
#define USUAL_SHARDS  12.0
#define COST_SENT_ROW 0.1

static double shards_of(const Spread *spread)
{
    uint32_t shards = table_layout(spread->table->options).shards;

    if (spread->pinned.count || spread->is_whole)
        return 1;
    return shards ? shards : USUAL_SHARDS;
}

/* Under a policy, matches may be far rarer than estimated, and no budget ends a fragment. Only in
   the table's own order does that cost no more than a full scan. */
static bool is_risky(const Plan *scan)
{
    return early_is_guess(scan) && scan->scan.method == SCAN_INDEX && !scan->scan.index->clustered;
}

static bool is_correlated(Optimiser *o, const Plan *plan)
{
    ColumnList outer = {0};

    plan_outer_columns(o->scope, plan, &outer);
    return outer.count > 0;
}

Plan *shard_cut(Optimiser *o, Plan *plan, const Goal *goal)
{
    Goal each = *goal;

    if (plan->kind != PLAN_SCAN || !relation_is_sharded(plan->scan.table->relation_id) ||
        plan->scan.method != SCAN_METHOD_NONE || o->env->planner.fragment_rows < 0 ||
        goal->keys_count == 0 || goal->is_hopeful)
        return NULL;
    Spread spread = distribute_scan(o, plan);
    if (!spread.table)
        return NULL;
    double shards = shards_of(&spread);
    each.share = MIN(goal->share * shards, 1);
    each.is_at_shards = true;
    Plan *limit = early_limit_stream(o, plan, &each);
    if (!limit || !distribute_can_ship(limit) || is_risky(limit->children[0]) ||
        is_correlated(o, limit))
        return NULL;
    Plan *scan = limit->children[0], unordered = *scan;
    unordered.scan.is_ordered = false;
    spread = distribute_scan(o, &unordered); /* the index may not lie with the rows */
    if (!spread.table)
        return NULL;
    scan->scan.stops_early |= each.share < 1;
    distribute_gather(o, &limit, &spread);
    limit->cost += COST_FRAGMENT + limit->rows_estimate * COST_SENT_ROW;
    if (o->env->planner.fragment_rows == 0) /* which asks for fragments of any size */
        limit->cost = 0;
    return limit;
}
