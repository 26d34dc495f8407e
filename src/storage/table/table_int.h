// SPDX-License-Identifier: Apache-2.0
//
// The merge below table scans: own writes, delta generations and tier 3 as one stream of visible
// rows in key order. Also the newest state of a key, for storage.c. Private to this room.
#ifndef DBASPOT_STORAGE_TABLE_INT_H
#define DBASPOT_STORAGE_TABLE_INT_H

#include "storage/rowfile/row_file.h"
#include "storage/spot/spot_int.h"
#include "storage/storage_int.h"
#include "storage/table/dead_runs.h"
#include "storage/table/table.h"
#include "storage/write/writeset_int.h"

typedef struct TableMerge TableMerge;

typedef struct TableMergeSpec {
    RelationId relation;
    KeyRange range;
    bool descending;
    /* Versions at or below it are passed over: they count in tier 5 only. */
    Timestamp floor;
    /* Deletions are given too, with a row whose ptr is NULL. */
    bool tombstones;
    /* Of a row it matters only whether its ptr is NULL. */
    bool keys_only;
    /* Tier 3 is known to have nothing in the range that is above the floor. */
    bool skips_wos;
} TableMergeSpec;

/* Its memory and tier 3's cursor belong to `scope`; the range's bytes are copied. */
Status table_merge_open(Ctx *ctx, Scope *scope, const Snapshot *snapshot,
                        const TableMergeSpec *spec, TableMerge **out);
/* Up to `max` rows into rows[] and keys[] (keys may be NULL); *count 0 at the end. The bytes live
   until the next call. */
Status table_merge_next(Ctx *ctx, TableMerge *merge, Str *keys, Str *rows, uint32_t max,
                        uint32_t *count);

/* Where a scan at `from` goes on: the end of a known run, or the first row written into it since.
 */
Status table_dead_run_end(Ctx *ctx, Scope *scope, const Snapshot *snapshot, const DeadRun *known,
                          Str from, Str *out);

/* Rows of tier 5 as the bytes they would be in the tiers above; keys may be NULL. */
Status table_file_rows(Ctx *ctx, Scope *scope, const FileRows *from, Str *keys, Str *rows);

/* Nobody will read the same files of entries again, so the scan loads nothing into the cache. */
void table_raw_scan_bypass_cache(RawScan *scan);

/* Whether `count` rows of a row group come faster from its row file than from the codec's columns;
   a NULL codec wants all columns. */
bool table_prefers_row_file(const RosFile *file, uint32_t group, const RowCodec *codec,
                            uint32_t count);

/* The row file of an index has served a probe. Enough of them load the row group into the cache, if
   that admits it. */
Status table_note_index_probe(Ctx *ctx, RosFile *file, uint32_t group, Str key);

/* As table_get, without tier 5: *file is where the key's row may be if none was found, or NULL.
   A reader with a codec gets stubs as they are stored (overflow_attach). */
Status table_get_above(Ctx *ctx, Scope *scope, SpotRead *read, const KeyPlace *at, Str *row,
                       bool *found, RosFile **file);

/* Puts a row that SpotRead.admissions asked for into the hot-row cache. */
void table_cache_file_row(const Snapshot *snapshot, const RosFile *file, const RowProbe *probe,
                          Str row);

/* Rows above the files of an index have cost a reader as much as writing so many entries. Enough of
   that makes the index move. */
void storage_charge_index(Storage *storage, const RosTable *index, uint32_t entries);

/* As storage_newest and storage_newer, in a view. */
Status table_newest(Ctx *ctx, const StorageView *view, const KeyPlace *at, Timestamp above,
                    Timestamp *newest, bool *live);

static inline bool key_range_equal(const KeyRange *a, const KeyRange *b)
{
    return str_equal(a->low, b->low) && a->has_high == b->has_high &&
           (!a->has_high || str_equal(a->high, b->high));
}

/* The least key that is greater. */
static inline Str key_behind(Scope *scope, Str key)
{
    char *bytes = scope_alloc(scope, key.len + 1);

    return str_make(memcpy(bytes, key.ptr, key.len), key.len + 1);
}

/* NULL if the snapshot's scans do not skip runs of deleted rows. */
static inline DeadRuns *snapshot_dead_runs(const Snapshot *snapshot)
{
    return snapshot->no_fast_paths ? NULL : snapshot->view->dead_runs;
}

/* What tier 5 has of a relation; NULL: nothing. */
static inline const RosTable *snapshot_table(const Snapshot *snapshot, RelationId relation)
{
    const Manifest *manifest = snapshot->manifest;

    return manifest_table(manifest ? manifest : snapshot->view->manifest, relation);
}

static inline void snapshot_count(const Snapshot *snapshot, TierCount what, uint64_t rows)
{
    if (snapshot->counts)
        atomic_fetch_add_explicit(&(*snapshot->counts)[what], rows, memory_order_relaxed);
}

/* The snapshot with the relation's overlay, if it has one, as the own writes. */
static inline const Snapshot *snapshot_overlaid(Scope *scope, const Snapshot *snapshot,
                                                RelationId relation)
{
    for (const SnapshotOverlay *overlay = snapshot->overlays; overlay; overlay = overlay->next) {
        if (overlay->relation != relation)
            continue;
        Snapshot *copy = scope_new(scope, Snapshot);
        *copy = *snapshot;
        copy->own = overlay->writes;
        copy->own_mark = 0;
        return copy;
    }
    return snapshot;
}

/* Own writes below this number are seen. */
static inline WriteMark snapshot_own_mark(const Snapshot *snapshot)
{
    return snapshot->own_mark ? snapshot->own_mark : UINT64_MAX;
}

#endif
