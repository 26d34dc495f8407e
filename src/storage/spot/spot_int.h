// SPDX-License-Identifier: Apache-2.0
//
// The Spot-Engine inside storage: its state, and the calls that table/ makes while it reads.
// Any thread, unless a field names a lock.
#ifndef DBASPOT_STORAGE_SPOT_SPOT_INT_H
#define DBASPOT_STORAGE_SPOT_SPOT_INT_H

#include "base/array.h"
#include "os/thread.h"
#include "storage/spot/row_cache.h"

#define SPOT_RELATION_BUCKETS 256u
#define SPOT_QUEUE_MAX        32u
/* A read of more keys is part of a scan or join, and bypasses the cache. */
#define SPOT_KEYS_MAX         128u

/* A key that is short enough to base predictions on. */
typedef struct ShortKey {
    uint8_t length;
    char bytes[95];
} ShortKey;

static inline Str short_key_str(const ShortKey *key)
{
    return str_make(key->bytes, key->length);
}

/* Rows of `table` to read: `count` keys from `low` on, `stride` apart; or, with an index, those of
   its first `count` entries in [low, high). An empty `high` is the end. */
typedef struct Prefetch {
    SpotOrigin predictor;
    RelationId table, index;
    uint32_t count;
    uint64_t stride;
    bool descending;
    ShortKey low, high;
} Prefetch;

typedef struct BackOff {
    uint64_t added, used; /* when it was last judged */
    uint32_t pause, failures;
} BackOff;

typedef struct SpotRelation {
    struct SpotRelation *next;
    _Atomic bool is_sampled;  /* the cache does not pay off: only one part of it is used */
    _Atomic uint32_t miss_ns; /* a moving average */
    _Atomic uint32_t losses;
    RowCounters counters;
    _Atomic uint64_t lookups, hits, judged_hits;
    BackOff back_off[SPOT_ORIGINS]; /* REQUIRES(Spot.mutex) */
} SpotRelation;

typedef struct Spot {
    RowCache *cache;
    _Atomic(SpotRelation *) relations[SPOT_RELATION_BUCKETS];
    _Atomic size_t reported_bytes;        /* of the cache, when memory was last shared out */
    uint64_t column_misses;               /* at the last spot_expire */
    uint64_t saved_lookups, saved_digest; /* at the last spot_hot_keys */
    Mutex mutex;
    Condition requested;
    bool is_woken;           /* this and the following: REQUIRES(mutex) */
    uint32_t oldest, newest; /* they only grow */
    Prefetch queue[SPOT_QUEUE_MAX];
} Spot;

struct SpotReader {
    SpotOrigin origin;
    struct Settings *const *settings;
    const void *thread; /* the one whose reads are learned from; NULL: none */
    struct History *history;
    _Atomic uint32_t partial_keys; /* of the statement: see spot_read_may_widen */
};

// --- spot.c -------------------------------------------------------------------------------------

/* `room`: the memory for all caches. */
Spot *spot_new(size_t room);
void spot_free(Spot *spot);
/* Shrinks to its share of `room`; returns the bytes that it holds. */
size_t spot_share_room(Spot *spot, size_t room);
/* NULL if the relation was never looked up. */
SpotRelation *spot_relation(Spot *spot, RelationId id);

typedef struct Admissions {
    ARRAY(RowProbe) probes;
} Admissions;

/* One call of table_get or table_get_many. The fields before `relation` are the caller's. */
typedef struct SpotRead {
    const Snapshot *snapshot;
    uint32_t keys_count;
    bool is_partial;       /* it needs under half of the columns */
    bool prefers_columns;  /* rows in files come faster from the columnar cache */
    const RowCodec *codec; /* which will decode the rows; may be NULL */
    /* If set, a file's row that the cache admits is left for the caller to read and to pass to
       table_cache_file_row. Its probe is then pushed here. */
    Admissions *admissions;
    SpotRelation *relation;
    uint32_t lookups, hits;
    int64_t miss_start_ns;
} SpotRead;

/* Starts a key's lookup; NULL if it bypasses the cache. */
RowCache *spot_read_probe(SpotRead *read, const KeyPlace *at, RowProbe *out);
/* Counts a key whose row is in a file. False if the cache must not decode that row whole: a
   statement that needs a few columns of many rows would otherwise decode most of the table. */
bool spot_read_may_widen(const SpotRead *read);
/* The lookup goes on in the tiers. */
void spot_read_missed(SpotRead *read);
void spot_read_end(const SpotRead *read, RelationId relation, const Str *keys);

// --- predict.c ----------------------------------------------------------------------------------

/* Each REQUIRES snapshot->spot. */
void spot_note_get(const Snapshot *snapshot, RelationId relation, const Str *keys, uint32_t count);
void spot_note_scan(const Snapshot *snapshot, RelationId index, const KeyRange *range,
                    bool descending);
void spot_note_entries(const Snapshot *snapshot, const Str *keys, const Str *values,
                       uint32_t count);
/* Adds to the big-endian number in the key's last eight bytes. */
void short_key_add(ShortKey *key, uint64_t amount);

// --- prefetch.c ---------------------------------------------------------------------------------

/* Dropped if the table's rows are cheap to read, the predictor is paused, or the queue is full. */
void spot_request(Storage *storage, const Prefetch *request);
/* Reads a row into the cache. */
Status spot_fetch(Ctx *ctx, const Snapshot *snapshot, SpotOrigin origin, const KeyPlace *at);

#endif
