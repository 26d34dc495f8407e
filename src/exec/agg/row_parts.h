// SPDX-License-Identifier: Apache-2.0
//
// RowParts: rows that wait to be grouped, radix-partitioned by the hash of their keys into
// AGG_PARTS parts, in memory and then in one temporary file. A part is later grouped by one worker
// in a table that fits the processor's cache. One worker fills a RowParts. When all are done, any
// number of threads may read them, each through its own PartsReader.
#ifndef DBASPOT_EXEC_AGG_ROW_PARTS_H
#define DBASPOT_EXEC_AGG_ROW_PARTS_H

#include "exec/agg/agg_table.h"
#include "exec/exec_int.h"

/* The form of the rows. Their first columns are the keys. */
typedef struct RowShape {
    TupleLayout layout;
    uint32_t keys_count;
    bool keeps_order; /* a part is read in the order in which one worker would have seen its rows */
} RowShape;

/* The parts from `first` up to, but without, `end`. */
typedef struct PartRange {
    uint32_t first, end;
} PartRange;

typedef struct RowParts RowParts;
typedef struct PartsReader PartsReader;

RowShape *row_shape_new(Scope *scope, const SqlType *types, uint32_t columns_count,
                        uint32_t keys_count, bool keeps_order);

/* While the rows are few, they all lie in part 0. `shape` must outlive the result. */
RowParts *row_parts_new(Scope *scope, const RowShape *shape);
/* Copies rows[0..count) of the batch. `hashes` are those of the keys, by row. */
Status row_parts_add(Worker *worker, RowParts *self, const Batch *batch, const uint64_t *hashes,
                     const uint32_t *rows, uint32_t count);
/* Copies all rows of the batch. */
Status row_parts_add_batch(Worker *worker, RowParts *self, const Batch *batch);
/* Moves the rows to the file if they take more than `bytes_max` and the query can spill. */
Status row_parts_limit(Worker *worker, RowParts *self, size_t bytes_max);
/* Partitions the rows even if they are few. */
Status row_parts_split(Ctx *ctx, RowParts *self);

uint64_t row_parts_count(const RowParts *self);
bool row_parts_is_split(const RowParts *self);
bool row_parts_has_spilled(const RowParts *self);

PartsReader *parts_reader_new(Scope *scope, const RowShape *shape);
/* `rows` may be NULL. REQUIRES: all of a reader's inputs are split, or none is. */
void parts_reader_add(PartsReader *self, const RowParts *rows);
void parts_reader_seek(PartsReader *self, PartRange range);
/* The batch lives until the next call. It has no rows at the end of the range. */
Status parts_reader_next(Ctx *ctx, PartsReader *self, Batch *out);

#endif
