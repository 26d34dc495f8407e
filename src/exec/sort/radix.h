// SPDX-License-Identifier: Apache-2.0
//
// A stable radix sort of entries, word by word (order.h), in one thread. It can be told that only
// some positions of the result are wanted, and then takes linear time for the others.
#ifndef DBASPOT_EXEC_SORT_RADIX_H
#define DBASPOT_EXEC_SORT_RADIX_H

#include "exec/sort/order.h"

/* Positions [begin, end) of a sorted result. They get the rows that a full sort would put there.
   The other rows only end on the correct side of them, and equal rows keep their order. */
typedef struct SortWanted {
    uint64_t begin, end;
} SortWanted;

#define SORT_WANTS_ALL ((SortWanted){0, UINT64_MAX})

/* Entries [begin, end), whose tuples agree in all words before `step`. */
typedef struct SortRange {
    uint32_t begin, end;
    SortStep step;
    bool has_words; /* the entries hold the words of `step` */
} SortRange;

typedef struct RadixSort {
    const SortOrder *order;
    SortEntry *entries;
    SortWanted wanted;
    SortEntry *scratch; /* room for as many entries as the range has */
} RadixSort;

static inline bool sort_wants_any(SortWanted wanted, uint32_t begin, uint32_t end)
{
    return begin < wanted.end && end > wanted.begin;
}

/* Fails only if the statement is cancelled. */
Status radix_sort(Ctx *ctx, const RadixSort *sort, SortRange range);

#endif
