// SPDX-License-Identifier: Apache-2.0
//
// See result_store.h. A batch in the file is, for each column, a word that says if there are NULLs,
// the validity bitmap if so, the values as they lie in a flat vector, and the bytes of long strings
// one behind the other; pointers are set anew when it is read.
#include "exec/result_store.h"

#include "base/array.h"

/* A batch is in memory, or `bytes` of the file from `at` on. */
typedef struct StoredBatch {
    uint64_t first_row;
    uint32_t rows_count;
    uint32_t columns_count;
    Vector *columns; /* NULL: in the file */
    uint64_t at;
    size_t bytes;
} StoredBatch;

struct ResultStore {
    Scope *scope;
    Scope *read_scope; /* the batch that was read last */
    TempPlace place;
    size_t memory_max;
    size_t memory;
    uint64_t rows_count;
    SqlType *types;
    ARRAY(StoredBatch) batches;
    TempFile *file;   /* NULL: none yet */
    uint64_t read_at; /* first row of the batch in read_scope; UINT64_MAX: none */
    Batch read;
};

static void close_store(void *arg)
{
    ResultStore *store = arg;

    temp_file_close(store->file);
}

ResultStore *result_store_new(Scope *scope, TempPlace place, size_t memory_max)
{
    ResultStore *store = scope_new(scope, ResultStore);

    *store = (ResultStore){.scope = scope,
                           .read_scope = scope_open(scope, "fetched rows"),
                           .place = place,
                           .memory_max = memory_max,
                           .read_at = UINT64_MAX};
    scope_defer(scope, close_store, store);
    return store;
}

uint64_t result_store_rows(const ResultStore *store)
{
    return store->rows_count;
}

/* --- writing --- */

static size_t string_bytes(const Vector *v, uint32_t rows)
{
    size_t bytes = 0;

    for (uint32_t row = 0; phys_has_payload(v->phys) && row < rows; row++)
        bytes += vector_payload(v, row) ? vector_payload(v, row)->len : 0;
    return bytes;
}

static void pack_column(StrBuf *out, const Vector *v, uint32_t rows)
{
    uint64_t has_nulls = v->validity != NULL;

    strbuf_append(out, &has_nulls, sizeof has_nulls);
    if (has_nulls)
        strbuf_append(out, v->validity, bitmap_words(rows) * sizeof(uint64_t));
    strbuf_append(out, v->values, (size_t)rows * phys_size[v->phys]);
    for (uint32_t row = 0; row < rows; row++) {
        if (vector_payload(v, row))
            strbuf_append_str(out, strview_str(vector_payload(v, row)));
    }
}

static Status write_batch(Ctx *ctx, ResultStore *store, StoredBatch *stored)
{
    Status st = OK;
    StrBuf bytes;

    strbuf_init(&bytes);
    if (store->file == NULL)
        TRY(temp_file_open(ctx, &store->place, &store->file));
    for (uint32_t i = 0; i < stored->columns_count; i++)
        pack_column(&bytes, &stored->columns[i], stored->rows_count);
    stored->bytes = bytes.len;
    stored->columns = NULL;
    TRY(temp_file_append(ctx, store->file, strbuf_str(&bytes), &stored->at));
done:
    strbuf_free(&bytes);
    return st;
}

Status result_store_add(Ctx *ctx, ResultStore *store, const Batch *batch, uint32_t columns_count)
{
    Status st = OK;
    bool to_file = store->place.dir && store->memory > store->memory_max;
    Scope *scope = to_file ? store->read_scope : store->scope;
    uint32_t rows = batch->rows_count;
    StoredBatch stored = {
        .first_row = store->rows_count, .rows_count = rows, .columns_count = columns_count};

    if (rows == 0)
        goto done;
    if (store->types == NULL) {
        store->types = scope_new_array(store->scope, SqlType, columns_count + 1);
        for (uint32_t i = 0; i < columns_count; i++)
            store->types[i] = batch->columns[i].type;
    }
    if (to_file) {
        scope_reset(store->read_scope);
        store->read_at = UINT64_MAX;
    }
    stored.columns = scope_new_array(scope, Vector, columns_count + 1);
    for (uint32_t i = 0; i < columns_count; i++) {
        Vector *column = &stored.columns[i];
        TRY(vector_copy_flat(ctx, scope, &batch->columns[i], rows, !to_file, column));
        store->memory += (size_t)rows * phys_size[column->phys] + string_bytes(column, rows);
    }
    if (to_file)
        TRY(write_batch(ctx, store, &stored));
    array_push(store->scope, &store->batches, stored);
    store->rows_count += rows;
done:
    return st;
}

/* --- reading --- */

/* Takes the column out of the bytes, which stay where they are; returns what follows. */
static char *unpack_column(char *at, uint32_t rows, Vector *out)
{
    uint64_t has_nulls;

    memcpy(&has_nulls, at, sizeof has_nulls);
    at += sizeof has_nulls;
    if (has_nulls) {
        memcpy(out->validity, at, bitmap_words(rows) * sizeof(uint64_t));
        at += bitmap_words(rows) * sizeof(uint64_t);
    } else {
        out->validity = NULL;
    }
    memcpy(out->values, at, (size_t)rows * phys_size[out->phys]);
    at += (size_t)rows * phys_size[out->phys];
    for (uint32_t row = 0; row < rows; row++) {
        if (!vector_payload(out, row))
            continue;
        StrView *view = vector_payload(out, row);
        view->ptr = at;
        at += view->len;
    }
    return at;
}

static Status read_batch(Ctx *ctx, ResultStore *store, const StoredBatch *stored)
{
    Status st = OK;
    void *bytes;

    scope_reset(store->read_scope);
    store->read_at = UINT64_MAX;
    store->read = (Batch){stored->rows_count, stored->columns_count,
                          scope_new_array(store->read_scope, Vector, stored->columns_count + 1)};
    TRY(scope_alloc_data(ctx, store->read_scope, MAX(stored->bytes, 1), &bytes));
    if (stored->bytes)
        TRY(temp_file_read(ctx, store->file, stored->at, bytes, stored->bytes));
    char *at = bytes;
    for (uint32_t i = 0; i < stored->columns_count; i++) {
        Vector *column = &store->read.columns[i];
        vector_init_flat(column, store->read_scope, store->types[i], stored->rows_count);
        vector_make_validity(column, store->read_scope, stored->rows_count);
        at = unpack_column(at, stored->rows_count, column);
    }
    ASSERT(at == (char *)bytes + stored->bytes);
    store->read_at = stored->first_row;
done:
    return st;
}

static const StoredBatch *find_batch(const ResultStore *store, uint64_t row)
{
    uint32_t low = 0, high = store->batches.count - 1;

    while (low < high) {
        uint32_t middle = (low + high + 1) / 2;
        if (store->batches.data[middle].first_row <= row)
            low = middle;
        else
            high = middle - 1;
    }
    return &store->batches.data[low];
}

Status result_store_row(Ctx *ctx, ResultStore *store, uint64_t *row, Batch *out)
{
    Status st = OK;

    ASSERT(*row < store->rows_count);
    const StoredBatch *stored = find_batch(store, *row);
    if (stored->columns == NULL && store->read_at != stored->first_row)
        TRY(read_batch(ctx, store, stored));
    *out = stored->columns ? (Batch){stored->rows_count, stored->columns_count, stored->columns}
                           : store->read;
    *row -= stored->first_row;
done:
    return st;
}

Status result_store_read(Ctx *ctx, Scope *scope, ResultStore *store, uint64_t row, Batch *out)
{
    Status st = OK;
    Batch whole;

    TRY(result_store_row(ctx, store, &row, &whole));
    batch_range(out, scope, &whole, (uint32_t)row, whole.rows_count - (uint32_t)row);
done:
    return st;
}
