// SPDX-License-Identifier: Apache-2.0
//
// A stable sort of entries by all workers of a query. The rows are split into ranges of the order,
// and each range is sorted by one worker.
#ifndef DBASPOT_EXEC_SORT_SAMPLE_SORT_H
#define DBASPOT_EXEC_SORT_SAMPLE_SORT_H

#include "exec/exec_int.h"
#include "exec/sort/radix.h"

/* Fewer rows are sorted faster by one thread. */
#define SAMPLE_SORT_ROWS_MIN 65536

typedef struct SampleSortSpec {
    const SortOrder *order;
    SortEntry *input; /* only its tuples need to be set; it is overwritten */
    SortEntry *output;
    uint32_t count;
    SortWanted wanted; /* other positions of the output are undefined */
} SampleSortSpec;

/* REQUIRES: in the calling thread of the query; there are entries, and the order has a key. */
Status sample_sort(Query *query, const SampleSortSpec *spec);

#endif
