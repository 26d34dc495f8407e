// SPDX-License-Identifier: Apache-2.0
//
// The entries are few, one for each prepared transaction, so they form a plain list.
// See order.h.
#include "shard/set/order.h"

#include "storage/sharded/shard_storage.h"

Timestamp order_next_ts(const CommitOrder *order, const CommitWindow *window)
{
    Timestamp ts = order->last_ts + 1;

    if (!window)
        return ts;
    ts = MAX(ts, order->read_ts + 1); /* SHARD-2 */
    ts = MAX(ts, window->floor_ts + 1);
    if (!order_blocker(order, NULL, window->now_ts + ORDER_ROOM))
        ts = MAX(ts, window->now_ts);
    if (window->anchor) /* SHARD-11 */
        ts += (TIMESTAMP_RESERVED_BIT + window->anchor - ts) % ORDER_ROOM;
    return ts <= window->limit_ts ? ts : 0; /* SHARD-3 */
}

static bool may_commit(const OrderEntry *entry)
{
    return entry->outcome == OUTCOME_OPEN || entry->outcome == OUTCOME_COMMITTED;
}

OrderEntry *order_blocker(const CommitOrder *order, const OrderEntry *from, Timestamp ts)
{
    OrderEntry *entry = from ? from->next : order->entries;

    while (entry && (!may_commit(entry) || entry->ts > ts))
        entry = entry->next;
    return entry;
}

OrderEntry *order_ready(const CommitOrder *order)
{
    OrderEntry *first = NULL;

    /* Commit timestamps are unique, so an open entry with an equal bound comes later. */
    for (OrderEntry *entry = order->entries; entry; entry = entry->next) {
        if (may_commit(entry) && (!first || entry->ts < first->ts ||
                                  (entry->ts == first->ts && entry->outcome == OUTCOME_COMMITTED)))
            first = entry;
    }
    return first && first->outcome == OUTCOME_COMMITTED ? first : NULL;
}

/* It never delays a commit that is decided already. */
static Timestamp next_bound(const CommitOrder *order)
{
    Timestamp ts = MAX(order->last_ts, order->read_ts);

    for (const OrderEntry *entry = order->entries; entry; entry = entry->next) {
        if (entry->outcome == OUTCOME_COMMITTED)
            ts = MAX(ts, entry->ts);
    }
    return ts + ORDER_ROOM;
}

void order_add(CommitOrder *order, OrderEntry *entry, bool is_inherited)
{
    entry->outcome = OUTCOME_OPEN;
    entry->ts = is_inherited ? order->last_ts + 1 : next_bound(order);
    entry->next = order->entries;
    order->entries = entry;
}

void order_remove(CommitOrder *order, const OrderEntry *entry)
{
    OrderEntry **at = &order->entries;

    while (*at != entry)
        at = &(*at)->next;
    *at = entry->next;
}

OrderEntry *order_find(const CommitOrder *order, TxnName name)
{
    OrderEntry *entry = order->entries;

    while (entry && memcmp(&entry->name, &name, sizeof name) != 0)
        entry = entry->next;
    return entry;
}

void order_learn(CommitOrder *order, TxnName name, Outcome outcome, Timestamp ts)
{
    OrderEntry *entry = order_find(order, name);
    bool is_final = outcome == OUTCOME_COMMITTED || outcome == OUTCOME_ABORTED;

    if (!entry ||
        !(entry->outcome == OUTCOME_OPEN || (entry->outcome == OUTCOME_HELD && is_final)) ||
        (entry->is_resumed && !is_final))
        return;
    ASSERT(outcome != OUTCOME_COMMITTED || (entry->outcome == OUTCOME_OPEN && ts >= entry->ts) ||
           order->is_refounded); /* SHARD-1, SHARD-15 */
    entry->outcome = outcome;
    entry->ts = MAX(entry->ts, ts);
}

Timestamp order_resume(const CommitOrder *order, OrderEntry *entry)
{
    Timestamp bound_ts = MAX(entry->ts, next_bound(order));

    if (entry->outcome == OUTCOME_HELD) {
        entry->outcome = OUTCOME_OPEN;
        entry->ts = bound_ts;
    }
    entry->is_resumed = true;
    return bound_ts;
}

void order_learn_rest(CommitOrder *order, uint32_t anchor, Timestamp after_ts, Timestamp ts)
{
    Timestamp next_ts = ts - ts % ORDER_ROOM + ORDER_ROOM; /* SHARD-11 */

    for (OrderEntry *entry = order->entries; entry; entry = entry->next) {
        if (entry->outcome == OUTCOME_OPEN && txn_name_anchor(entry->name) == anchor &&
            entry->ts > after_ts)
            entry->ts = MAX(entry->ts, next_ts);
    }
}
