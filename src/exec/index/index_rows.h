// SPDX-License-Identifier: Apache-2.0
//
// A table's rows as one of its indexes needs them: which columns to read, and the indexed values of
// a batch of them. For building, checking and cleaning the index. One worker.
#ifndef DBASPOT_EXEC_INDEX_INDEX_ROWS_H
#define DBASPOT_EXEC_INDEX_INDEX_ROWS_H

#include "base/hash.h"
#include "exec/insert.h"
#include "exec/modify/row_writer.h"

typedef struct IndexRows {
    RowWriter writer;
    IndexWriter index;
    ScanSpec scan;   /* of the whole table: the columns that the entries need, then the key */
    Vector *columns; /* all columns of the table, the others unset */
    ByteList keys;   /* of the rows at hand */
} IndexRows;

/* `out` must stay where it is. Its memory is the worker's. */
Status index_rows_init(Worker *worker, const IndexBuild *spec, IndexRows *out);
/* Sets `keys` from a batch of the scan, and returns its rows for index_evaluate or index_entries.
 */
Batch index_rows_take(IndexRows *rows, const Batch *scanned);

/* Of a set of entries, in any order. */
typedef struct EntrySum {
    uint64_t count, checksum;
} EntrySum;

static inline void entry_sum_add(EntrySum *sum, Str key, Str value)
{
    sum->count++;
    sum->checksum += hash_u64(hash_combine(hash_str(key), hash_str(value)));
}

typedef Status (*IndexRowsEach)(void *arg, const Batch *scanned);
/* Scans a range at the query's snapshot. The worker's batch scope is reset after each call. */
Status index_rows_scan(const IndexRows *rows, KeyRange range, IndexRowsEach each, void *arg);

#endif
