// SPDX-License-Identifier: Apache-2.0
//
// Batches on the network, by column: the type, the NULL bitmap, the values as they lie in a flat
// vector, and the bytes of long values. Rows that are to be merged travel one by one instead.
#include "exec/fragment/fragment_int.h"

static void put_column(StrBuf *out, const Vector *flat, uint32_t rows)
{
    bytes_put_u32(out, flat->type.oid);
    bytes_put_u32(out, (uint32_t)flat->type.typmod);
    bytes_put_u8(out, flat->validity != NULL);
    if (flat->validity)
        strbuf_append(out, flat->validity, bitmap_words(rows) * sizeof *flat->validity);
    strbuf_append(out, flat->values, (size_t)rows * phys_size[flat->phys]);
    for (uint32_t row = 0; phys_has_payload(flat->phys) && row < rows; row++) {
        const StrView *payload = vector_payload(flat, row);
        if (payload)
            strbuf_append(out, payload->ptr, payload->len);
    }
}

Status batch_encode(Ctx *ctx, Scope *scratch, const Batch *batch, uint32_t columns_count,
                    StrBuf *out)
{
    Status st = OK;

    bytes_put_u64(out, 0);
    size_t start = out->len;
    bytes_put_u32(out, batch->rows_count);
    bytes_put_u32(out, columns_count);
    for (uint32_t i = 0; i < columns_count; i++) {
        Vector flat = batch->columns[i];
        if (flat.form != VECTOR_FLAT)
            TRY(vector_copy_flat(ctx, scratch, &batch->columns[i], batch->rows_count, false,
                                 &flat));
        put_column(out, &flat, batch->rows_count);
    }
    uint64_t length = out->len - start;
    memcpy(out->ptr + start - sizeof length, &length, sizeof length);
done:
    return st;
}

static void take_into(ByteReader *reader, void *to, size_t count)
{
    Str bytes = bytes_take(reader, count);

    memcpy(to, bytes.ptr, bytes.len);
}

static void take_column(Scope *scope, ByteReader *reader, uint32_t rows, Vector *out)
{
    SqlType type = {.oid = bytes_take_u32(reader)};

    type.typmod = (int32_t)bytes_take_u32(reader);
    reader->bad |= type_info(type.oid) == NULL;
    if (reader->bad)
        return;
    vector_init_flat(out, scope, type, rows);
    if (bytes_take_u8(reader))
        take_into(reader, vector_make_validity(out, scope, rows),
                  bitmap_words(rows) * sizeof *out->validity);
    size_t width = phys_size[out->phys];
    take_into(reader, out->values, rows * width);
    for (uint32_t row = 0; phys_has_payload(out->phys) && row < rows && !reader->bad; row++) {
        StrView *payload = vector_payload(out, row);
        if (payload)
            payload->ptr = bytes_take(reader, payload->len).ptr;
        else if (vector_is_null(out, row)) /* it may point into the sender's memory */
            memset((char *)out->values + row * width, 0, width);
    }
}

Status batch_decode(Ctx *ctx, Scope *scope, ByteReader *reader, Batch *out)
{
    ByteReader own = {.rest = bytes_take(reader, bytes_take_u64(reader))};

    out->rows_count = bytes_take_u32(&own);
    out->columns_count = bytes_take_count(&own, 2 * sizeof(uint32_t));
    out->columns = scope_new_array(scope, Vector, out->columns_count + 1);
    own.bad |= out->rows_count == 0 || out->rows_count > BATCH_ROWS_MAX;
    for (uint32_t i = 0; i < out->columns_count; i++)
        take_column(scope, &own, out->rows_count, &out->columns[i]);
    return fragment_check(ctx, &own);
}

// --- single rows --------------------------------------------------------------------------------

void batch_encode_row(const Batch *batch, uint32_t row, StrBuf *out)
{
    bytes_put_u8(out, 0);
    for (const Vector *v = batch->columns; v < batch->columns + batch->columns_count; v++) {
        size_t width = phys_size[v->phys];

        bytes_put_u8(out, vector_is_null(v, row));
        if (vector_is_null(v, row))
            continue;
        strbuf_append(out, (const char *)v->values + vector_index(v, row) * width, width);
        const StrView *payload = vector_payload(v, row);
        if (payload)
            strbuf_append(out, payload->ptr, payload->len);
    }
}

static void take_row(Scope *scope, ByteReader *reader, uint32_t row, Batch *out)
{
    bytes_take_u8(reader);
    for (Vector *v = out->columns; v < out->columns + out->columns_count; v++) {
        size_t width = phys_size[v->phys];

        if (bytes_take_u8(reader)) {
            bitmap_clear(vector_make_validity(v, scope, out->rows_count), row);
            continue;
        }
        take_into(reader, (char *)v->values + row * width, width);
        StrView *payload = vector_payload(v, row);
        if (payload)
            payload->ptr = bytes_take(reader, payload->len).ptr;
    }
}

Status batch_decode_rows(Ctx *ctx, Scope *scope, const Plan *plan, const Str *rows, uint32_t count,
                         Batch *out)
{
    ByteReader reader = {0};

    *out = (Batch){count, plan->columns_count,
                   scope_new_array(scope, Vector, plan->columns_count + 1)};
    for (uint32_t i = 0; i < plan->columns_count; i++)
        vector_init_flat(&out->columns[i], scope, plan->columns[i].type, count);
    for (uint32_t row = 0; row < count && !reader.bad; row++) {
        reader.rest = rows[row];
        take_row(scope, &reader, row, out);
        reader.bad |= reader.rest.len > 0;
    }
    return fragment_check(ctx, &reader);
}
