// SPDX-License-Identifier: Apache-2.0
//
// The tiers seen as one table: get and scan at a snapshot. Nothing above knows which tier answered.
// A scan gives the newest version at or below read_ts of each key, deleted ones left out, beside
// the transaction's own writes; rows of tier 5 come as columns of the cache. Key order is kept
// within a scan.
#ifndef DBASPOT_STORAGE_TABLE_H
#define DBASPOT_STORAGE_TABLE_H

#include "storage/row.h"
#include "storage/storage.h"

/* Hears of all that is read through a snapshot, before the reader has it: a range, or one key. Any
   thread that reads calls it. */
typedef struct ReadObserver ReadObserver;
struct ReadObserver {
    void (*note)(ReadObserver *self, RelationId relation, const KeyRange *range, const Str *key);
};

/* In which tier reads found how many rows, for EXPLAIN ANALYZE. Any thread adds to it. */
typedef enum TierCount {
    COUNT_MEMORY,         /* tier 1, and the transaction's own writes */
    COUNT_CACHE,          /* newer than the files they belong to, kept as columns */
    COUNT_STORE,          /* tier 3 */
    COUNT_FILES,          /* tier 5 */
    COUNT_SPOT,           /* the hot-row cache */
    COUNT_SKIPPED_GROUPS, /* row groups there that could have no row that is wanted */
    TIER_COUNTS,
} TierCount;
typedef _Atomic uint64_t TierCounts[TIER_COUNTS];

/* Uncommitted writes that a statement sees in one relation, in place of the transaction's own. */
typedef struct SnapshotOverlay {
    RelationId relation;
    const WriteSet *writes;
    const struct SnapshotOverlay *next;
} SnapshotOverlay;

/* What a statement reads: everything comes from one view at one timestamp. */
typedef struct Snapshot {
    StorageView *view;
    Timestamp read_ts;
    const WriteSet *own; /* the transaction's writes, NULL if none */
    /* Own writes at or after this mark are not seen: a statement does not see what it writes itself
       (UPDATE t SET key = key + 1 ends). 0 = all are seen. */
    WriteMark own_mark;
    ReadObserver *observer; /* NULL: nobody wants to know */
    TierCounts *counts;     /* the same */
    /* What tier 5 is with the transaction's own loads (load.h); NULL: what the view has. */
    struct Manifest *manifest;
    /* Sharded relations are read through `remote` (NULL outside a cluster), at cluster_ts. */
    struct RemoteReader *remote;
    Timestamp cluster_ts;
    const SnapshotOverlay *overlays;
    struct SpotReader *spot; /* spot/spot.h; NULL: reads bypass the hot-row cache */
    /* The relation_bit of each relation in which an own write hides another version than the one
       it replaced (txn/hidden.h). */
    uint64_t hidden;
    bool no_fast_paths; /* dbaspot.fast_paths is off */
} Snapshot;

static inline uint64_t relation_bit(RelationId relation)
{
    return UINT64_C(1) << relation % 64;
}

typedef struct TableScan TableScan;

/* Only rows with low <= column <= high are wanted, and with `keeps_null` those where it is NULL: a
   scan may leave out others. The bounds have the column's type. */
typedef struct ScanZone {
    uint32_t column_id;
    bool has_low, has_high, keeps_null;
    Datum low, high;
} ScanZone;

typedef struct ScanSpec {
    const Relation *relation;
    const uint32_t *columns; /* positions in the current schema */
    uint32_t columns_count;
    /* The first so many columns are given by table_scan_next, the others (and the key) by
       table_scan_rest; 0: all by table_scan_next. */
    uint32_t early_count;
    KeyRange range;
    bool with_key;         /* adds a last column of type bytea: the row's key */
    bool descending;       /* from high to low */
    const ScanZone *zones; /* must outlive the scan */
    uint32_t zones_count;
    uint32_t first_rows; /* the size of the first batch; 0: the default */
    bool is_single_use; /* nobody will read the same files again: it loads nothing into the cache */
} ScanSpec;

/* Opens a scan; its memory belongs to `scope`, one thread at a time. The snapshot must outlive it.
 */
Status table_scan_open(Ctx *ctx, Scope *scope, const Snapshot *snapshot, const ScanSpec *spec,
                       TableScan **out);
/* The next batch (up to BATCH_ROWS_MAX rows, the first ones smaller, so that short scans stay
   cheap); rows_count 0 at the end. Vectors and the bytes of string views live until the next call.
 */
Status table_scan_next(Ctx *ctx, TableScan *scan, Batch *out);
/* With early_count: the other columns of the last batch's rows rows[0..count), ascending (NULL: the
   first `count`). They live until the next call of either function. */
Status table_scan_rest(Ctx *ctx, TableScan *scan, const uint32_t *rows, uint32_t count, Batch *out);

/* Cuts a range into up to `parts_max` sub-ranges of similar size for parallel scans; bounds lie in
   `scope`. Returns at least one part. */
Status table_split(Ctx *ctx, Scope *scope, const Snapshot *snapshot, const Relation *relation,
                   KeyRange range, uint32_t parts_max, KeyRange **out, uint32_t *out_count);

/* Rows by key: decodes the codec's columns of the keys that exist, in the order given; found[i]
   says whether keys[i] exists; `out` holds only the found ones. */
Status table_get_many(Ctx *ctx, Scope *scope, const Snapshot *snapshot, const Relation *relation,
                      const RowCodec *codec, const Str *keys, uint32_t count, bool *found,
                      Batch *out);
/* One row's bytes (valid while the view is pinned or in `scope`); *found false if absent. */
Status table_get(Ctx *ctx, Scope *scope, const Snapshot *snapshot, RelationId relation, Str key,
                 Str *row, bool *found);
/* The keys and values of a relation as raw bytes: index entries, catalog rows. */
typedef struct RawScan RawScan;
Status table_raw_scan_open(Ctx *ctx, Scope *scope, const Snapshot *snapshot, RelationId relation,
                           KeyRange range, bool descending, RawScan **out);
/* Up to `max` entries into keys/values; *count 0 at the end. Bytes live until the next call. */
Status table_raw_scan_next(Ctx *ctx, RawScan *scan, Str *keys, Str *values, uint32_t max,
                           uint32_t *count);

#endif
