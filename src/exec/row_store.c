// SPDX-License-Identifier: Apache-2.0
//
// Appending goes column by column: values are gathered behind those that are there, validity bits
// one by one, the bytes of long strings into one piece of memory a batch. The first batch is small,
// so that a store of one row costs little.
#include "exec/row_store.h"

#include "types/vector_gather.h"

void row_store_init(RowStore *store, Scope *scope, const SqlType *types, uint32_t columns_count)
{
    *store = (RowStore){.scope = scope, .types = types, .columns_count = columns_count};
}

void row_store_clear(RowStore *store)
{
    store->rows_count = 0;
    store->batches.count = 0;
    store->capacity = 0;
}

static Status add_batch(Ctx *ctx, RowStore *store, uint32_t rows)
{
    Status st = OK;
    uint32_t capacity = store->batches.count ? BATCH_ROWS_MAX : rows <= 16 ? 16 : rows;
    Batch batch = {.columns_count = store->columns_count};
    void *memory;

    if (store->batches.count == 0 && rows > 256)
        capacity = BATCH_ROWS_MAX;
    batch.columns = scope_new_array(store->scope, Vector, MAX(store->columns_count, 1));
    for (uint32_t i = 0; i < store->columns_count; i++) {
        Vector *v = &batch.columns[i];
        *v = (Vector){.type = store->types[i], .phys = (uint8_t)type_phys(store->types[i])};
        TRY(scope_alloc_data(ctx, store->scope, (size_t)phys_size[v->phys] * capacity, &memory));
        v->values = memory;
    }
    store->capacity = capacity;
    array_push(store->scope, &store->batches, batch);
done:
    return st;
}

/* Rows [first, first + rows) of `v`, going to rows from `at` of the last batch. */
typedef struct Span {
    const Vector *v;
    uint32_t first, rows, at;
} Span;

static Status append_validity(Ctx *ctx, RowStore *store, Vector *out, const Span *span)
{
    Status st = OK;
    void *memory;

    if (span->v->validity == NULL && out->validity == NULL)
        goto done;
    if (out->validity == NULL) {
        size_t bytes = bitmap_words(store->capacity) * sizeof(uint64_t);
        TRY(scope_alloc_data(ctx, store->scope, bytes, &memory));
        out->validity = memory;
        memset(out->validity, 0xff, bytes);
    }
    for (uint32_t row = 0; row < span->rows; row++) {
        if (vector_is_null(span->v, span->first + row))
            bitmap_clear(out->validity, span->at + row);
        else
            bitmap_set(out->validity, span->at + row);
    }
done:
    return st;
}

static Status append_range(Ctx *ctx, RowStore *store, const Batch *in, uint32_t first,
                           uint32_t rows)
{
    Status st = OK;
    Batch *to = &array_last(&store->batches);
    uint32_t at = to->rows_count;

    for (uint32_t i = 0; i < store->columns_count; i++) {
        Span span = {.v = &in->columns[i], .first = first, .rows = rows, .at = at};
        Vector *out = &to->columns[i];
        ASSERT(span.v->phys == out->phys);
        vector_gather(span.v, first, rows, (char *)out->values + (size_t)at * phys_size[out->phys]);
        TRY(append_validity(ctx, store, out, &span));
        TRY(vector_own(ctx, store->scope, out, at, rows));
    }
    to->rows_count += rows;
    store->rows_count += rows;
done:
    return st;
}

Status row_store_append(Ctx *ctx, RowStore *store, const Batch *batch)
{
    Status st = OK;
    uint32_t first = 0;

    ASSERT(batch->columns_count >= store->columns_count);
    while (first < batch->rows_count) {
        uint32_t left = batch->rows_count - first;
        if (store->batches.count == 0 || array_last(&store->batches).rows_count == store->capacity)
            TRY(add_batch(ctx, store, left));
        uint32_t rows = MIN(left, store->capacity - array_last(&store->batches).rows_count);
        TRY(append_range(ctx, store, batch, first, rows));
        first += rows;
    }
done:
    return st;
}

static const uint64_t no_row_valid = 0;

void row_store_row(const RowStore *store, uint64_t row, Batch *out)
{
    uint32_t at = 0;

    ASSERT(row < store->rows_count);
    while (row >= store->batches.data[at].rows_count)
        row -= store->batches.data[at++].rows_count;
    const Batch *batch = &store->batches.data[at];
    out->rows_count = 1;
    out->columns_count = store->columns_count;
    for (uint32_t i = 0; i < store->columns_count; i++) {
        Vector *v = &out->columns[i];
        bool is_null = vector_is_null(&batch->columns[i], (uint32_t)row);
        *v = batch->columns[i];
        v->form = VECTOR_CONST;
        v->validity = is_null ? (uint64_t *)&no_row_valid : NULL;
        v->values = (char *)v->values + row * phys_size[v->phys];
    }
}
