// SPDX-License-Identifier: Apache-2.0
//
// What the forms of scans, and index joins, share: the source, the key columns that bounds are
// about, adding the row's key to a batch.
#ifndef DBASPOT_EXEC_SCAN_H
#define DBASPOT_EXEC_SCAN_H

#include "exec/scan_bounds.h"

typedef struct ScanSource {
    Source source;
    const Plan *plan;
    const Stage *to;
    const Snapshot *snapshot;
    KeyRange *ranges;
    uint32_t ranges_count;
    uint32_t columns_count; /* without the key */
    Str point_key;          /* of the point path */
    /* Output columns that filters read, then the others; their positions in the table. */
    uint32_t early_count;
    uint32_t *slots;
    uint32_t *slots_at;
    /* What the filters say of columns' values. */
    ScanZone *zones;
    uint32_t zones_count;
} ScanSource;

/* The range of a morsel: backwards for a descending scan. */
static inline KeyRange scan_range(const ScanSource *self, uint32_t morsel)
{
    return self->ranges[self->plan->scan.descending ? self->ranges_count - 1 - morsel : morsel];
}

/* What a scan of the plan node reads rows through, so that EXPLAIN ANALYZE can say from where. */
const Snapshot *scan_snapshot(const Query *query, const Plan *plan);
Status scan_prepare_ranges(Query *query, Source *source, uint32_t *morsels);
/* For a source that has found its index useless, and passes its morsels on to the scan. */
Status scan_prepare_for(Query *query, ScanSource *self, Source *outer, uint32_t *morsels);
/* NULL if the scan has no filters. */
Status scan_filter_new(Worker *worker, const Plan *plan, Filter **out);
/* True if filters, the scan's or those of joins above, read some columns but not all: then
 * scan_late_ops pays. */
bool scan_split_columns(Query *query, ScanSource *self);
extern const SourceOps scan_late_ops;
void scan_make_zones(const Query *query, ScanSource *self);
/* True if the rows that a sort with a limit above will keep are expected at the table's end. */
bool scan_wants_last_first(const Query *query, const ScanSource *self);
/* The zones, and what the next stage wants of this worker now, for a morsel; in `scope`. */
const ScanZone *scan_zones_now(const Worker *worker, const ScanSource *self, Scope *scope,
                               uint32_t *count);

/* 40001 if the scan reads an index that disagrees with its table (txn/hidden.h). */
Status scan_check_indexes(const Query *query, const ScanPlan *scan);
/* True if entries of a secondary index lead to the rows. */
bool scan_uses_index(const ScanPlan *scan);
KeyColumn *scan_index_columns(Scope *scope, const Index *index);
/* The columns of an index's entries; `index` NULL: of the table's key. */
BoundsSpec scan_key_spec(Scope *scope, const Table *table, const Index *index);
struct KeyCursor;
/* The caller's cursor over a scan that has no outer rows. */
Status scan_seek(Query *query, const Plan *plan, struct KeyCursor **out);
Source *index_scan_new(Query *query, ScanSource *table);
/* The size of a range's first batch; 0: the default. */
uint32_t scan_first_rows(const Worker *worker, const ScanSource *self);
BoundsSpec scan_bounds_spec(Scope *scope, const ScanPlan *scan, const Visible *visible);
/* Appends a bytea column with the keys of the rows that were found (found NULL: all). */
void scan_add_key_column(Scope *scope, const Str *keys, const bool *found, uint32_t count,
                         Batch *batch);
/* The index whose key the scan follows, the primary key included; 0 for a sequential scan. */
Oid scan_index_oid(const ScanPlan *scan);
/* Adds scans begun and rows read to the usage counters. */
void scan_count_usage(const Query *query, const ScanPlan *scan, uint64_t scans, uint64_t rows);

/* The memory of one morsel; NULL at first. A partition frees it, for the next partition to use. */
void scan_scope_begin(Worker *worker, Scope **scope);
void scan_scope_end(const ScanSource *self, Scope **scope);

#endif
