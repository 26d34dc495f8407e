// SPDX-License-Identifier: Apache-2.0
//
// Relation id -> tree, for generations (many threads) and write sets (one): a fixed number of
// buckets, each a binary trie on the id's hash, so a look-up stays short among many thousands of
// relations. It only grows. Entries lie in the arena of whoever owns the map.
#ifndef DBASPOT_STORAGE_DELTA_MAP_H
#define DBASPOT_STORAGE_DELTA_MAP_H

#include "storage/delta/tree.h"

typedef struct DeltaRelation {
    _Atomic(struct DeltaRelation *) children[2];
    struct DeltaRelation *next; /* the one that was added before */
    RelationId id;
    _Atomic bool is_dropped; /* generations: it counts in generation_dropped_bytes */
    DeltaTree tree;
    _Atomic uint64_t keys_count;
    _Atomic uint64_t versions_count;
    _Atomic uint64_t bytes; /* of its versions */
    DeltaNode *hint;        /* write sets: the leaf of the last insert */
} DeltaRelation;

typedef struct DeltaMap {
    _Atomic(DeltaRelation *) *buckets;
    uint32_t buckets_count; /* a power of two */
    _Atomic(DeltaRelation *) last;
} DeltaMap;

/* The start of the list of all relations. One that another thread is adding may be missing. */
static inline DeltaRelation *delta_map_all(const DeltaMap *map)
{
    return atomic_load_explicit(&map->last, memory_order_acquire);
}

/* REQUIRES: one thread. The entries stay in their arena. */
void delta_map_clear(DeltaMap *map);
/* NULL if the relation is not there. */
DeltaRelation *delta_map_get(const DeltaMap *map, RelationId id);
/* Adds it if it is not there. */
DeltaRelation *delta_map_make(DeltaMap *map, DeltaArena *arena, RelationId id);
/* All relations with at least one key, ascending by id, in `scope`. */
uint32_t delta_map_list(const DeltaMap *map, Scope *scope, DeltaRelation ***out);

#endif
