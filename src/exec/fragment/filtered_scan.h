// SPDX-License-Identifier: Apache-2.0
//
// A scan that the coordinator merges in key order while the shards filter it, look up its index
// entries and leave out unread columns. Unlike a fragment, it keeps no state at the shards: each
// call reads a bounded part, and sees the transaction's writes in place.
//
// The shards answer with (key, row) pairs. A pair with an empty row only tells how far its shard
// has read, so that the merge can go on and the next call can begin there.
#ifndef DBASPOT_EXEC_FRAGMENT_FILTERED_SCAN_H
#define DBASPOT_EXEC_FRAGMENT_FILTERED_SCAN_H

#include "exec/exec.h"

/* The coordinator's request. It reads one of:
   - a range of the table;
   - a range of an index, with the rows of its entries unless `table` is 0;
   - the rows with these keys, in the order given. */
typedef struct FilteredRead {
    Scope *scope; /* of the scan */
    const Snapshot *snapshot;
    RelationId table, index; /* 0: none */
    KeyRange range;
    const Str *keys;
    uint32_t keys_count;
    bool descending;
    uint32_t first_rows; /* that each shard is asked for at first */
    Str plan;            /* must outlive the scan, as must the next */
    uint64_t *rows_read; /* grows by the rows that the shards read */
} FilteredRead;

/* One shard's part in a call. */
typedef struct FilteredPart {
    RelationId table, index; /* pieces */
    KeyRange range;
    Str listed; /* (key to answer under, row key)...; if there are any, the range does not count */
} FilteredPart;

/* A part ends at the first of these, and has at least one pair unless it is at its end. */
typedef struct FilteredLimits {
    uint32_t rows_max;
    uint32_t work_max; /* in rows of a table's range */
    size_t bytes_max;
    int64_t deadline_ns;
} FilteredLimits;

/* filtered_part.c, on a data node. `env` is as for fragment_run. */
typedef struct PartReader PartReader;
Status part_reader_new(Ctx *ctx, Scope *scope, const ExecEnv *env, Str plan, PartReader **out);
/* Appends the pairs as one string, whether there may be more, and how many rows it has read. */
Status part_reader_read(PartReader *self, const FilteredPart *part, FilteredLimits limits,
                        StrBuf *out);

/* filtered_scan.c. Returns `plain`, the scan's usual source, or one that falls back on it. */
struct Query;
struct ScanSource;
struct Source *filtered_scan_new(struct Query *query, struct ScanSource *table,
                                 struct Source *plain);

#endif
