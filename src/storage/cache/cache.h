// SPDX-License-Identifier: Apache-2.0
//
// Tier 2, the columnar cache: decoded column chunks, shared by all queries, pinned while they are
// read, evicted when there are more than fit. A chunk that was read once goes before those that are
// read again and again, so a large scan does not empty the cache. Any thread.
#ifndef DBASPOT_STORAGE_CACHE_CACHE_H
#define DBASPOT_STORAGE_CACHE_CACHE_H

#include "storage/cache/chunk.h"

typedef struct ColumnCache ColumnCache;

/* Where a chunk is found again; belongs to who can load it. All zero: not loaded. */
typedef struct CacheSlot {
    struct CacheEntry *entry;
} CacheSlot;

ColumnCache *column_cache_new(size_t bytes_max);
/* Every slot must have been emptied. NULL allowed. */
void column_cache_free(ColumnCache *cache);
/* What it may hold; pinned chunks stay whatever it says. */
void column_cache_limit(ColumnCache *cache, size_t bytes_max);
size_t column_cache_room(ColumnCache *cache);
/* Less than half of it is in use, so loading a chunk displaces nothing. */
bool column_cache_is_roomy(ColumnCache *cache);

/* Makes a chunk in `scope`, which lives as long as it is cached. */
typedef Status (*ChunkLoad)(Ctx *ctx, void *arg, Scope *scope, Chunk *out);

/* The slot's chunk, loaded if need be (by one thread; others wait for it), and pinned; NULL after
   an error. */
Status column_cache_pin(Ctx *ctx, ColumnCache *cache, CacheSlot *slot, ChunkLoad load, void *arg,
                        const Chunk **out);
/* The same if it is there; NULL if not. */
const Chunk *column_cache_peek(ColumnCache *cache, CacheSlot *slot);
/* Also when the cache is no more. */
void column_cache_unpin(const Chunk *chunk);
/* Empties a slot; false: its chunk is pinned or loading. */
bool column_cache_drop(ColumnCache *cache, CacheSlot *slot);
/* Lets the slots' chunks go, those that are pinned when they no longer are: a result may be read
   longer than the file exists that it came from. REQUIRES: none is loading. */
void column_cache_forget(ColumnCache *cache, CacheSlot *slots, uint32_t count);

typedef struct ColumnCacheStats {
    uint64_t bytes, chunks, hits, misses;
} ColumnCacheStats;
void column_cache_stats(ColumnCache *cache, ColumnCacheStats *out);

#endif
