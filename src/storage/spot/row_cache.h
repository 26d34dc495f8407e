// SPDX-License-Identifier: Apache-2.0
//
// A bounded map from keys to rows, with admission by frequency (TinyLFU). Writers never touch it:
// an entry states for which time, or for which file, it is the key's row (SPOT-1). Any thread.
#ifndef DBASPOT_STORAGE_SPOT_ROW_CACHE_H
#define DBASPOT_STORAGE_SPOT_ROW_CACHE_H

#include "storage/spot/spot.h"

#define ROW_CACHE_PARTS 16

typedef struct RowCache RowCache;

/* What the cache counts for a relation; it outlives the relation's entries. */
typedef struct RowCounters {
    RelationId relation;
    _Atomic uint64_t rows, bytes;
    _Atomic uint64_t added[SPOT_ORIGINS], used[SPOT_ORIGINS];
} RowCounters;

/* A read of a key of which the delta store has no visible version. */
typedef struct RowProbe {
    RowCounters *counters;
    Str key;
    uint64_t hash;
    Timestamp read_ts;
    Timestamp stored_ts; /* the key has no version above this and at or below read_ts */
    uint64_t file_id;    /* with is_in_file */
    bool is_in_file;     /* the row is known to be that of this file, if there is one */
    SpotOrigin origin;
    uint8_t frequency_min; /* for admission while there is room */
    uint8_t frequency;     /* set by row_cache_admits */
} RowProbe;

/* `bytes_most` is the highest limit that will be set. */
RowCache *row_cache_new(size_t bytes_most);
void row_cache_free(RowCache *cache);
/* Evicts down to the limit. */
void row_cache_limit(RowCache *cache, size_t bytes_max);
size_t row_cache_bytes(const RowCache *cache);
static inline uint32_t row_cache_part(uint64_t hash)
{
    return (uint32_t)(hash >> 32) % ROW_CACHE_PARTS;
}

/* A hit is copied into `scope`. */
bool row_cache_get(RowCache *cache, Scope *scope, const RowProbe *probe, Str *row);
/* Counts a miss; true if the row should be put. */
bool row_cache_admits(RowCache *cache, RowProbe *probe);
/* `row` has been the key's row from `since` through probe->read_ts. */
void row_cache_put(RowCache *cache, const RowProbe *probe, Timestamp since, Str row);
/* Evicts the rows that were not read during the last `calls` calls. */
void row_cache_expire(RowCache *cache, uint8_t calls);

#define ROW_FREQUENCY_MAX 15
/* Called with a lock held. */
typedef void (*RowVisitor)(void *arg, const KeyPlace *at, uint8_t frequency);
void row_cache_each(RowCache *cache, RowVisitor visit, void *arg);

#endif
