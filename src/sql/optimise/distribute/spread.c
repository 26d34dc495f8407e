// SPDX-License-Identifier: Apache-2.0
//
// Where rows are, and the exchanges that put them elsewhere. A node needs no exchange if the
// columns that chose its rows' shards are among its keys. See distribute.h.
#include "sql/optimise/distribute/distribute.h"

/* Fewer groups than so many times dbaspot.fragment_rows are cheaper to finish on the coordinator.
 */
#define REGROUPED_FACTOR 10.0
#define REGROUPED_MIN    4.0

Spread distribute_renamed(Optimiser *o, const Spread *below, const Plan *plan,
                          const ExprList *exprs)
{
    Spread spread = {.table = below->table,
                     .key_length = below->key_length,
                     .pinned = below->pinned,
                     .is_whole = below->is_whole};

    for (uint32_t k = 0; k < below->keys.count; k++) {
        ColumnId *key = scope_new_array(o->scope, ColumnId, below->key_length);
        uint32_t found = 0;
        for (uint32_t i = 0; i < below->key_length && below->keys.data[k][i];
             found += key[i++] != 0) {
            for (uint32_t at = 0; at < exprs->count; at++)
                key[i] = distribute_column(exprs->data[at]) == below->keys.data[k][i]
                             ? plan->columns[at].id
                             : key[i];
        }
        if (found == below->key_length)
            array_push(o->scope, &spread.keys, key);
    }
    return spread;
}

bool distribute_lies_by(const Spread *spread, const Table *table, const ExprList *values)
{
    if (!spread->table || !table_shards_match(spread->table, table) ||
        values->count != spread->key_length)
        return false;
    for (uint32_t k = 0; k < spread->keys.count; k++) {
        uint32_t same = 0;
        for (uint32_t i = 0; i < values->count; i++)
            same += spread->keys.data[k][i] &&
                    distribute_column(values->data[i]) == spread->keys.data[k][i];
        if (same == values->count)
            return true;
    }
    return false;
}

Spread distribute_bring(Optimiser *o, Plan **slot, const Spread *from, const Table *table,
                        ExprList keys)
{
    ColumnId *key = scope_new_array(o->scope, ColumnId, keys.count + 1);
    Spread spread = {.table = table, .key_length = keys.count};

    if (distribute_lies_by(from, table, &keys))
        return *from;
    distribute_gather(o, slot, from);
    *slot = plan_over(o->scope, PLAN_EXCHANGE, *slot);
    (*slot)->exchange =
        (ExchangePlan){.kind = keys.count ? EXCHANGE_SHUFFLE : EXCHANGE_BROADCAST, .keys = keys};
    for (uint32_t i = 0; i < keys.count; i++)
        key[i] = distribute_column(keys.data[i]);
    if (keys.count)
        array_push(o->scope, &spread.keys, key);
    return spread;
}

static bool has_column(const ExprList *exprs, ColumnId id)
{
    for (uint32_t i = 0; id && i < exprs->count; i++) {
        if (distribute_column(exprs->data[i]) == id)
            return true;
    }
    return false;
}

bool distribute_is_grouped(const Spread *spread, const ExprList *exprs)
{
    for (uint32_t k = 0; k < spread->keys.count; k++) {
        uint32_t found = 0;

        while (found < spread->key_length && has_column(exprs, spread->keys.data[k][found]))
            found++;
        if (found == spread->key_length)
            return true;
    }
    return spread->is_whole;
}

bool distribute_regroup(Optimiser *o, Plan **slot, Spread *spread, const ExprList *exprs,
                        double groups)
{
    ExprList keys = {0};

    if (distribute_is_grouped(spread, exprs))
        return true;
    if (spread->pinned.count ||
        groups < MAX(REGROUPED_FACTOR * o->env->planner.fragment_rows, REGROUPED_MIN))
        return false;
    for (uint32_t i = 0; i < exprs->count && keys.count < SHARD_KEY_COLUMNS_MAX; i++) {
        if (exchange_can_shuffle_by(exprs->data[i]->type) && !expr_is_invariant(exprs->data[i]))
            array_push(o->scope, &keys, exprs->data[i]);
    }
    if (keys.count)
        *spread = distribute_bring(o, slot, spread, spread->table, keys);
    return keys.count > 0;
}
