// SPDX-License-Identifier: Apache-2.0
//
// Concurrent commits may note their times out of order, so a slot only grows.
// See change_times.h.
#include "storage/storage_core.h"
#include "storage/write/load.h"
#include "storage/write/writeset_int.h"

void change_times_open(ChangeTimes *times, Timestamp installed_ts)
{
    static _Atomic uint64_t serials;

    times->serial = ++serials;
    times->opened_ts = installed_ts;
}

static void note_change(ChangeTimes *times, RelationId relation, Timestamp ts)
{
    _Atomic Timestamp *changed = &times->slots[relation % ARRAY_COUNT(times->slots)];
    Timestamp seen = atomic_load(changed);

    while (seen < ts && !atomic_compare_exchange_weak(changed, &seen, ts))
        continue;
}

Timestamp storage_relation_changed(const Storage *storage, RelationId relation)
{
    const ChangeTimes *times = &storage->change_times;
    Timestamp ts = atomic_load(&times->slots[relation % ARRAY_COUNT(times->slots)]);

    return MAX(ts, times->opened_ts);
}

void change_times_note(ChangeTimes *times, const WriteSet *set, Timestamp ts)
{
    for (const DeltaRelation *at = delta_map_all(&set->map); at; at = at->next) {
        if (atomic_load_explicit(&at->keys_count, memory_order_relaxed))
            note_change(times, at->id, ts);
    }
    for (const TableLoad *load = set->loads; load; load = load_next(load)) {
        if (load_table(load))
            note_change(times, load_table(load)->relation, ts);
    }
}
