// SPDX-License-Identifier: Apache-2.0
//
// The walk below scans: the rows that a snapshot sees of a relation, in key order, a step at a
// time. A step names rows of one row group of tier 5 and rows that the tiers above it hold as
// bytes; who asks makes vectors of them (table_scan.c) or bytes (table_raw.c). Private to this
// room; one thread a walk.
#ifndef DBASPOT_STORAGE_TABLE_WALK_H
#define DBASPOT_STORAGE_TABLE_WALK_H

#include "storage/table/table_news.h"

typedef struct TableWalk TableWalk;

typedef struct WalkSpec {
    KeyRange range;
    bool descending;
    const ScanZone *zones;
    uint32_t zones_count;
    const WantedColumns *wanted; /* new rows may come as these columns; NULL: as bytes only */
} WalkSpec;

/* Neighbouring rows of a row group, at neighbouring places of the step. */
typedef struct WalkRun {
    uint32_t first; /* of the group */
    uint32_t count;
    uint32_t at; /* in the step */
} WalkRun;

/* The step's places are filled from the file first, then new rows take theirs: what a changed row
   was lies in the middle of a run and is covered. */
typedef struct WalkRows {
    uint32_t count; /* 0: the end */
    /* Rows of a row group; NULL: all rows are new. By place (where a new row goes: any row of the
       group), or, if file_rows is NULL, as ascending runs. */
    RosFile *file;
    uint32_t group;
    uint32_t group_rows; /* of the group that the walk needs, from this step on */
    bool few;            /* it needs few rows of the whole file: they are lookups */
    const uint32_t *file_rows;
    const WalkRun *runs;
    uint32_t runs_count;
    /* Rows of the tiers above, and their places, ascending; if there are no others, in order. */
    uint32_t new_count;
    const Str *new_keys;
    const Str *new_rows;
    const uint32_t *new_at;
    /* The same for those that are columns already: their numbers there. */
    uint32_t gathered_count;
    const uint32_t *gathered;
    const uint32_t *gathered_at;
    const NewsColumns *columns;
} WalkRows;

/* Rows of the tiers above are all that there is, as bytes. */
static inline bool walk_is_bytes(const WalkRows *rows)
{
    return !rows->file && rows->gathered_count == 0;
}

/* The file's row of each place; where a new one goes, any. */
void walk_file_rows(const WalkRows *rows, uint32_t *out);

/* Everything lives in `scope`. The spec is copied, but not what it points to. */
Status table_walk_open(Ctx *ctx, Scope *scope, const Snapshot *snapshot, RelationId relation,
                       const WalkSpec *spec, TableWalk **out);
/* At most `max` rows (BATCH_ROWS_MAX at most); all of it lives until the next call. */
Status table_walk_next(Ctx *ctx, TableWalk *walk, uint32_t max, WalkRows *out);

#endif
