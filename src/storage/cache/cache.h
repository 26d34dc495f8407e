// SPDX-License-Identifier: Apache-2.0
//
// Tier 2, the columnar cache: decoded column chunks, shared by all queries, pinned while they are
// read, evicted when there are more than fit. A reader asks before it loads a chunk. A full cache
// admits one only if it is used more often than the chunk that would have to go, so a repeated scan
// of a large table keeps the part that fits, and streams the rest. Any thread.
#ifndef DBASPOT_STORAGE_CACHE_CACHE_H
#define DBASPOT_STORAGE_CACHE_CACHE_H

#include "storage/cache/chunk.h"

typedef struct ColumnCache ColumnCache;

/* Where a chunk is found again; belongs to who can load it. All zero: not loaded. */
typedef struct CacheSlot {
    _Atomic(struct CacheEntry *) entry;
    /* While it is empty: the weight of its uses from the cache's tick `since` on. */
    uint32_t since;
    uint16_t weight;
    uint16_t kib; /* the size of its last chunk; 0: not known */
} CacheSlot;

ColumnCache *column_cache_new(size_t bytes_max);
/* Every slot must have been emptied. NULL allowed. */
void column_cache_free(ColumnCache *cache);
/* What it may hold; pinned chunks stay whatever it says. */
void column_cache_limit(ColumnCache *cache, size_t bytes_max);
size_t column_cache_room(ColumnCache *cache);
/* Less than half of it is in use, so loading a chunk displaces nothing. */
bool column_cache_is_roomy(ColumnCache *cache);
/* How much readers have decoded so far because it had no room. */
uint64_t column_cache_streamed_bytes(const ColumnCache *cache);

/* Makes a chunk in `scope`, which lives as long as it is cached. */
typedef Status (*ChunkLoad)(Ctx *ctx, void *arg, Scope *scope, Chunk *out);

/* The weight of reading a whole chunk once. */
#define CACHE_WEIGHT_WHOLE 1024u

/* A read that has found its slot empty. */
typedef struct CacheUse {
    uint32_t weight;
    uint32_t weight_min; /* from this sum on, the chunk is worth free room */
    size_t bytes;        /* an estimate of the chunk's size */
} CacheUse;

typedef enum CacheVerdict {
    CACHE_ADMITS,
    CACHE_NOT_YET, /* there is room, but the chunk has been used too little */
    CACHE_IS_FULL,
} CacheVerdict;

/* Counts the use, and tells whether the caller should load the chunk with column_cache_pin. */
CacheVerdict column_cache_ask(ColumnCache *cache, CacheSlot *slot, CacheUse use);

/* The slot's chunk, loaded if need be (by one thread; others wait for it), and pinned; NULL after
   an error. */
Status column_cache_pin(Ctx *ctx, ColumnCache *cache, CacheSlot *slot, ChunkLoad load, void *arg,
                        const Chunk **out);
/* The same if it is there; NULL if not. */
const Chunk *column_cache_peek(ColumnCache *cache, CacheSlot *slot);
/* A hint that counts as no use: the chunk may be loading, or gone by the next call. */
static inline bool column_cache_has(const CacheSlot *slot)
{
    return atomic_load_explicit(&slot->entry, memory_order_relaxed) != NULL;
}
/* A chunk of the caller's own, outside any cache. column_cache_unpin frees it. */
Status column_cache_load_private(Ctx *ctx, ChunkLoad load, void *arg, const Chunk **out);
/* Also when the cache is no more. */
void column_cache_unpin(const Chunk *chunk);
/* Empties a slot; false: its chunk is pinned or loading. */
bool column_cache_drop(ColumnCache *cache, CacheSlot *slot);
/* Lets the slots' chunks go, those that are pinned when they no longer are: a result may be read
   longer than the file exists that it came from. REQUIRES: none is loading. */
void column_cache_forget(ColumnCache *cache, CacheSlot *slots, uint32_t count);

typedef struct ColumnCacheStats {
    uint64_t bytes, chunks, hits;
    uint64_t misses; /* loads, and uses that were not admitted */
    uint64_t loads, evictions;
} ColumnCacheStats;
void column_cache_stats(ColumnCache *cache, ColumnCacheStats *out);

#endif
