// SPDX-License-Identifier: Apache-2.0
//
// A result kept for a portal that is fetched in parts, or for a cursor: batches in the order in
// which they came, in memory up to a limit, then in a temporary file. Any row can be read again.
// One thread at a time.
#ifndef DBASPOT_API_RESULT_STORE_H
#define DBASPOT_API_RESULT_STORE_H

#include "exec/temp_file.h"
#include "types/vector.h"

typedef struct ResultStore ResultStore;

/* Lives in `scope`, and is closed with it. Without a directory all stays in memory, charged to the
   scope's budget. */
ResultStore *result_store_new(Scope *scope, TempPlace place, size_t memory_max);
/* Appends a copy of the batch's first columns. */
Status result_store_add(Ctx *ctx, ResultStore *store, const Batch *batch, uint32_t columns_count);
uint64_t result_store_rows(const ResultStore *store);
/* Rows from `row` on, as many as lie together, at least one; the batch lies in `scope`, its values
   are valid until the next call. REQUIRES: row < result_store_rows. */
Status result_store_read(Ctx *ctx, Scope *scope, ResultStore *store, uint64_t row, Batch *out);
/* The whole batch that holds row *row, which becomes the position in it. */
Status result_store_row(Ctx *ctx, ResultStore *store, uint64_t *row, Batch *out);

#endif
