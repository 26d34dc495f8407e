// SPDX-License-Identifier: Apache-2.0
//
// All entries that a new inverted index needs, in key order. Workers extract and group the terms of
// parts of the table; the caller's thread merges their blocks.
#ifndef DBASPOT_EXEC_INDEX_INVERTED_SORT_H
#define DBASPOT_EXEC_INDEX_INVERTED_SORT_H

#include "exec/index/index_rows.h"
#include "storage/ros/entries.h"

typedef struct InvertedSort InvertedSort;

/* Reads the table at the query's snapshot. Memory is the query's. REQUIRES: the index is
   inverted. */
Status inverted_sort_run(Query *query, const IndexBuild *spec, InvertedSort **out);
uint64_t inverted_sort_count(const InvertedSort *sort);
/* The next entries, which live until the next call; none at the end. The keys ascend if the table's
   scan does. */
Status inverted_sort_next(InvertedSort *sort, EntryBatch *out);

#endif
