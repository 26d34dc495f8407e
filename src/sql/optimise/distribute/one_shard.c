// SPDX-License-Identifier: Apache-2.0
//
// A query whose scans all have the same shard key is sent to that shard as one fragment, whatever
// its size, unless a single look-up answers it.
#include "catalog/table_shards.h"
#include "sql/optimise/distribute/distribute.h"

/* The rows that the first round trip of a scan brings. */
#define LOOKUP_ROWS_MAX 32.0

typedef struct Routing {
    Optimiser *o;
    Spread spread; /* of the scans so far */
    bool saves_round_trips;
} Routing;

static bool is_key_value(const Spread *spread, uint32_t at, const Expr *value)
{
    for (uint32_t k = 0; k < spread->keys.count; k++) {
        if (spread->keys.data[k][at] && spread->keys.data[k][at] == distribute_column(value))
            return true;
    }
    return expr_is_invariant(value) && expr_equal(value, spread->pinned.data[at]);
}

static bool add_scan(Routing *routing, const Plan *plan, ExprList implied)
{
    const ScanPlan *scan = &plan->scan;
    Spread *all = &routing->spread;
    Plan unordered = *plan;

    unordered.scan.is_ordered = false; /* one shard keeps the order */
    Spread own = distribute_scan(routing->o, &unordered);
    own.pinned = implied.count ? implied : own.pinned;
    if (own.pinned.count == 0 || scan->with_key)
        return false;
    routing->saves_round_trips |= all->table || scan->method == SCAN_FULL ||
                                  (scan->method == SCAN_INDEX && !scan->index_only) ||
                                  (scan->rows_read > LOOKUP_ROWS_MAX && !scan->stops_early);
    if (!all->table)
        *all = (Spread){.table = own.table, .pinned = own.pinned};
    bool matches =
        own.pinned.count == all->pinned.count && table_shards_match(own.table, all->table);
    for (uint32_t i = 0; matches && i < own.pinned.count; i++)
        matches = is_key_value(all, i, own.pinned.data[i]);
    array_push(routing->o->scope, &all->keys, own.keys.data[0]);
    return matches;
}

static void note_subquery(void *found, Expr **expr)
{
    *(bool *)found |= expr_has_subquery(*expr);
}

static bool fits_fragment(Plan *plan)
{
    bool has_subquery = false;

    plan_each_expr(plan, note_subquery, &has_subquery);
    if (has_subquery || !distribute_can_ship(plan))
        return false;
    switch (plan->kind) {
    case PLAN_JOIN:
        return !plan->join.dependent &&
               (plan->join.method != JOIN_INDEX || plan->children[1]->scan.method != SCAN_FULL);
    case PLAN_AGGREGATE: return plan->aggregate.sets_count == 0;
    case PLAN_LIMIT: return !plan->limit.with_ties;
    case PLAN_DISTINCT: return plan->distinct.on.count == 0;
    default:
        return plan->kind == PLAN_SCAN ||
               (plan->children[0] && (plan->kind == PLAN_FILTER || plan->kind == PLAN_PROJECT ||
                                      plan->kind == PLAN_SORT));
    }
}

static bool add_plan(Routing *routing, Plan *plan)
{
    if (!plan)
        return true;
    if (!fits_fragment(plan))
        return false;
    for (int side = 0; plan->kind == PLAN_JOIN && side < 2; side++) {
        ExprList implied = distribute_implied_key(routing->o, plan, side);
        if (implied.count)
            return add_plan(routing, plan->children[!side]) &&
                   fits_fragment(plan->children[side]) &&
                   add_scan(routing, plan->children[side], implied);
    }
    if (plan->kind == PLAN_SCAN)
        return add_scan(routing, plan, (ExprList){0});
    return add_plan(routing, plan->children[0]) && add_plan(routing, plan->children[1]);
}

void distribute_to_one_shard(Optimiser *o, Plan **slot)
{
    Routing routing = {.o = o};

    for (Plan *plan = *slot; plan->children[0] && !plan->children[1]; plan = plan->children[0])
        slot = fits_fragment(plan) ? slot : &plan->children[0];
    if (add_plan(&routing, *slot) && routing.saves_round_trips)
        distribute_gather(o, slot, &routing.spread);
}
