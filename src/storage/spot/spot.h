// SPDX-License-Identifier: Apache-2.0
//
// The Spot-Engine as the layers above see it: a cache of hot rows over tiers 3 and 5, and the
// prefetching and warming of it. README.md explains the design. Any thread, unless stated.
#ifndef DBASPOT_STORAGE_SPOT_SPOT_H
#define DBASPOT_STORAGE_SPOT_SPOT_H

#include "storage/table/table.h"

struct Settings;

/* One session's access history. */
typedef struct SpotReader SpotReader;
/* `settings` is read at each statement. */
SpotReader *spot_reader_new(Scope *scope, struct Settings *const *settings);
/* A statement starts on this thread. The result is for Snapshot.spot. `reader` may be NULL. */
SpotReader *spot_reader_begin(SpotReader *reader);
bool spot_reader_has_fast_paths(const SpotReader *reader);

/* Why a row was put into the cache. */
typedef enum SpotOrigin {
    SPOT_DEMAND,
    SPOT_WARMING,
    SPOT_STRIDE, /* this and the following are the predictors */
    SPOT_NEXT_PAGE,
    SPOT_FOLLOW_UP,
    SPOT_ORIGINS,
} SpotOrigin;

typedef struct SpotStats {
    uint64_t hits, misses, rows, bytes;
    uint64_t warmed, prefetched, prefetch_hits;
} SpotStats;
/* Adds a relation's figures. */
void spot_add_stats(Storage *storage, RelationId relation, SpotStats *sum);

/* The rest is for the node's background threads. Their snapshots must be registered. */

/* Waits for a prefetch request; false at the deadline or after spot_wake. */
bool spot_wait(Storage *storage, int64_t deadline_ns);
void spot_wake(Storage *storage);
/* Serves the oldest request. */
Status spot_prefetch(Ctx *ctx, const Snapshot *snapshot);
/* Once a minute: rows that have long been idle give their memory back if tier 2 needs it. */
void spot_expire(Storage *storage);

/* Encodes the keys of the hottest rows; false if they have not changed enough to be saved. */
bool spot_hot_keys(Storage *storage, StrBuf *out);
/* Reads some rows of such a list into the cache, and takes them off *keys. */
Status spot_warm(Ctx *ctx, const Snapshot *snapshot, Str *keys);

#endif
