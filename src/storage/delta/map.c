// SPDX-License-Identifier: Apache-2.0
//
// The relations of a generation or a write set. A relation takes the first empty link on its hash's
// path by compare and swap, so that two threads cannot add it twice. Any thread.
#include "storage/delta/map.h"

#include "base/array.h"
#include "base/hash.h"
#include "storage/overflow/overflow.h"

#include <stdlib.h>

/* NULL if it is not there; then it belongs in *link. */
static inline DeltaRelation *find(const DeltaMap *map, RelationId id,
                                  _Atomic(DeltaRelation *) **link)
{
    uint64_t path = hash_u64(id);

    *link = &map->buckets[path & (map->buckets_count - 1)];
    for (;; path <<= 1) {
        DeltaRelation *relation = atomic_load_explicit(*link, memory_order_acquire);

        if (!relation || relation->id == id)
            return relation;
        *link = &relation->children[path >> 63];
    }
}

void delta_map_clear(DeltaMap *map)
{
    for (uint32_t i = 0; i < map->buckets_count; i++)
        atomic_store_explicit(&map->buckets[i], NULL, memory_order_relaxed);
    atomic_store_explicit(&map->last, NULL, memory_order_relaxed);
}

DeltaRelation *delta_map_get(const DeltaMap *map, RelationId id)
{
    _Atomic(DeltaRelation *) *link;

    return find(map, id, &link);
}

static void add_to_list(DeltaMap *map, DeltaRelation *relation)
{
    DeltaRelation *last = delta_map_all(map);

    do {
        relation->next = last;
    } while (!atomic_compare_exchange_weak(&map->last, &last, relation));
}

DeltaRelation *delta_map_make(DeltaMap *map, DeltaArena *arena, RelationId id)
{
    _Atomic(DeltaRelation *) *link;
    DeltaRelation *found = find(map, id, &link);

    if (LIKELY(found != NULL))
        return found;
    if (id & RELATION_OVERFLOW_BIT)
        overflow_note_relation(id);
    DeltaRelation *made = delta_arena_alloc(arena, sizeof *made);
    memset(made, 0, sizeof *made);
    made->id = id;
    while (!atomic_compare_exchange_strong(link, &found, made)) {
        found = find(map, id, &link);
        if (found)
            return found;
    }
    add_to_list(map, made);
    return made;
}

static int compare_ids(const void *a, const void *b)
{
    RelationId id_a = (*(DeltaRelation *const *)a)->id, id_b = (*(DeltaRelation *const *)b)->id;

    return (id_a > id_b) - (id_a < id_b);
}

uint32_t delta_map_list(const DeltaMap *map, Scope *scope, DeltaRelation ***out)
{
    ARRAY(DeltaRelation *) list = {0};

    for (DeltaRelation *relation = delta_map_all(map); relation; relation = relation->next) {
        if (atomic_load_explicit(&relation->keys_count, memory_order_relaxed))
            array_push(scope, &list, relation);
    }
    if (list.count)
        qsort(list.data, list.count, sizeof *list.data, compare_ids);
    *out = list.data;
    return list.count;
}
