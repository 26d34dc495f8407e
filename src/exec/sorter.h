// SPDX-License-Identifier: Apache-2.0
//
// Sorter: keeps rows as tuples and sorts them, stably (sort/order.h). With a limit it keeps no more
// than a few times that many rows. A sorter belongs to one thread at a time. The rows of several
// sorters are sorted together if they are in memory, and merged by a RunMerge if they are in files.
#ifndef DBASPOT_EXEC_SORTER_H
#define DBASPOT_EXEC_SORTER_H

#include "exec/sort/radix.h"
#include "exec/sort/run_cuts.h"

/* In SorterSpec.key_columns: the key is none of the columns. */
#define SORT_KEY_COMPUTED UINT32_MAX

typedef struct SorterSpec {
    const SqlType *types; /* of the columns kept */
    uint32_t columns_count;
    const KeyColumn *keys;
    uint32_t keys_count;
    /* By key: the column that has its values, which saves a copy of them. NULL: none is known. */
    const uint32_t *key_columns;
    uint64_t limit; /* 0: all */
} SorterSpec;

typedef struct Sorter {
    SorterSpec spec;
    TupleLayout layout; /* the columns, then the keys that need a field of their own */
    SortOrder order;
    Scope *scopes[2]; /* tuples and entries live in one; pruning moves the tuples to the other */
    uint32_t current;
    TupleBuffer tuples;
    SortEntry *entries; /* in order, after sorter_sort; otherwise NULL */
    uint64_t count;
    Tuple threshold;         /* the limit's last row so far; NULL: none */
    ARRAY(SpillFile *) runs; /* sorted, on disk */
    ARRAY(uint8_t) levels;   /* of each run: how often it was joined from others */
    /* For one batch. */
    uint32_t *key_fields;
    const Vector **key_values;
    Vector *fields;
    VectorBuffer *buffers; /* by field */
    StrBuf normalised;
} Sorter;

/* `spec`'s arrays live as long as the sorter. */
Sorter *sorter_new(Scope *scope, const SorterSpec *spec);
/* Keeps the batch's first columns; keys[i] are the values of the i-th key. */
Status sorter_add(Ctx *ctx, Sorter *sorter, const Batch *batch, const Vector *const *keys);
/* The same for rows[0..count) of the batch, which ascend. REQUIRES: the sorter has no limit. */
Status sorter_add_rows(Ctx *ctx, Sorter *sorter, const Batch *batch, const Vector *const *keys,
                       const uint32_t *rows, uint32_t count);
/* Leaves those of rows[0..count) that are not beyond the limit so far; `keys` as for sorter_add.
   Their number. */
uint32_t sorter_admit(Sorter *sorter, const Vector *const *keys, uint32_t *rows, uint32_t count);
/* The value that a column of fixed width has in the last row within the limit so far; false if
   there is no limit yet, no value, or no such column. */
bool sorter_bound(const Sorter *sorter, uint32_t column, Datum *out);
/* Sorts what is there; with a limit, cuts. */
Status sorter_sort(Ctx *ctx, Sorter *sorter);
/* Sorts what is in memory, writes it to a file of the worker's and forgets it. */
Status sorter_spill(Worker *worker, Sorter *sorter);
/* Forgets the rows that are in memory. */
void sorter_clear(Sorter *sorter);
/* Bytes in memory, with the entries that a sort will need. */
static inline size_t sorter_bytes(const Sorter *sorter)
{
    return scope_data_bytes(sorter->scopes[sorter->current]) +
           (sorter->entries ? 0 : sorter->count * sizeof(SortEntry));
}

/* The memory that the sorters of one operator hold, in all workers. */
typedef struct SortMemory {
    _Atomic size_t bytes;
} SortMemory;
/* Notes that a worker holds `bytes` now; *noted is what it held at its last call. True if it must
   spill: it holds more than its share, and the others leave it no room. */
bool sort_memory_is_full(const Query *query, SortMemory *memory, size_t bytes, size_t *noted);

/* Sorters with the same spec. Of rows that are equal, those of an earlier sorter come first. */
typedef struct Sorters {
    Sorter *const *list;
    uint32_t count;
} Sorters;

/* Sorts the rows that the sorters have in memory into one list in `scope`, in this thread. */
Status sorters_merge(Ctx *ctx, Scope *scope, Sorter *const *sorters, uint32_t count,
                     SortEntry **out, uint64_t *out_count);
/* The same on all workers of the query. Only the wanted positions of *out are defined, and limits
   are ignored. REQUIRES: in the calling thread of the query. */
Status sorters_sort(Query *query, Scope *scope, Sorters sorters, SortWanted wanted, SortEntry **out,
                    uint64_t *out_count);
/* Copies the tuples of the entries to `out`, and has the processor fetch them. */
void sort_entries_fetch(const TupleLayout *layout, const SortEntry *entries, uint32_t count,
                        Tuple *out);

/* Runs on disk read as one. One thread. */
typedef struct RunMerge RunMerge;
Status run_merge_open(Ctx *ctx, Scope *scope, const SortOrder *order, SpillFile *const *runs,
                      uint32_t count, RunMerge **out);
/* Merges only the rows between two cuts; NULL stands for the start or the end. *rows_before is the
   number of rows before them. Several threads may merge the same runs in this way. */
typedef struct RunStretch {
    const RunCut *begin, *end;
} RunStretch;
Status run_merge_open_stretch(Ctx *ctx, Scope *scope, const SortedRuns *runs, RunStretch stretch,
                              RunMerge **out, uint64_t *rows_before);
/* Up to `max` tuples in order, valid until the next call; *count 0 at the end. */
Status run_merge_next(Ctx *ctx, RunMerge *merge, Tuple *tuples, uint32_t max, uint32_t *count);

/* Makes one run of several, which are closed. */
Status runs_join(Worker *worker, const SortOrder *order, SpillFile *const *runs, uint32_t count,
                 SpillFile **out);

#endif
