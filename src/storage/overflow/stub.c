// SPDX-License-Identifier: Apache-2.0
//
// Encodes and parses stubs. A stub describes its row's layout, so a node that holds a shard needs
// no schema to store or expand it.
#include "storage/overflow/stub.h"

#include "storage/row_int.h"

Status stub_parse(Ctx *ctx, Str bytes, Stub *out)
{
    ByteReader reader = {.rest = bytes};
    uint32_t end = 0;

    bytes_take(&reader, OVERFLOW_STUB_MAGIC.len);
    out->ends_at = bytes_take_u32(&reader);
    out->variable_count = bytes_take_u32(&reader);
    out->columns = bytes_take_str(&reader);
    out->slots = bytes_take(&reader, out->columns.len);
    out->row = bytes_take_str(&reader);
    out->carried = reader.rest;
    size_t variable_at = out->ends_at + sizeof end * out->variable_count;
    bool is_valid =
        !reader.bad && out->columns.len % sizeof end == 0 && variable_at <= out->row.len;
    for (uint32_t i = 0; is_valid && i < out->variable_count; i++) {
        uint32_t start = end;
        end = row_load_u32(out->row.ptr + out->ends_at + sizeof end * i);
        is_valid = start <= end && end <= out->row.len - variable_at;
    }
    for (size_t i = 0; is_valid && i < out->slots.len / sizeof end; i++)
        is_valid = stub_word(out->slots, i) < out->variable_count;
    return is_valid ? OK : error_raise(ctx, E_DATA_CORRUPTED, "malformed row in storage");
}

static inline bool overflows(const OverflowRows *rows, uint32_t column, uint32_t row)
{
    const Vector *v = &rows->batch->columns[column];

    if (v->phys != PHYS_STRING || vector_is_null(v, row))
        return false;
    const StrView *value = &vector_at(v, StrView, row);
    return value->len >= rows->value_bytes_min ||
           (value->len == OVERFLOW_PLACEHOLDER.len && rows->updated && !rows->updated[column] &&
            str_equal(strview_str(value), OVERFLOW_PLACEHOLDER));
}

/* The first row from `first` on that needs a stub, or the number of rows. */
static uint32_t next_stub(const OverflowRows *rows, uint32_t first)
{
    uint32_t end = rows->batch->rows_count;

    for (uint32_t c = 0; c < rows->batch->columns_count; c++) {
        for (uint32_t row = first; rows->batch->columns[c].phys == PHYS_STRING && row < end;
             row++) {
            if (overflows(rows, c, row))
                end = row;
        }
    }
    return end;
}

static Status encode_stub(Ctx *ctx, Scope *scope, const OverflowRows *rows, uint32_t row,
                          StrBuf *out)
{
    Status st = OK;
    const RowSchema *schema = relation_schema(rows->relation);
    uint32_t width = schema->columns_count, count = 0;
    uint32_t *large = scope_new_array(scope, uint32_t, width);
    Batch small = {1, width, scope_new_array(scope, Vector, width)};
    RowLayout layout;
    StrBuf bytes = {0};
    size_t end;

    row_layout_init(&layout, schema, scope_new_array(scope, RowSlot, width));
    for (uint32_t c = 0; c < width; c++) {
        Datum value = datum_from_vector(&rows->batch->columns[c], row);
        if (overflows(rows, c, row)) {
            large[count++] = c;
            value = datum_string(OID_BYTEA, OVERFLOW_PLACEHOLDER);
        }
        datum_to_vector(&value, scope, &small.columns[c]);
    }
    TRY(row_encode_batch(ctx, rows->relation, &small, 0, 1, &bytes, &end));
    strbuf_append_str(out, OVERFLOW_STUB_MAGIC);
    bytes_put_u32(out, layout.ends_at);
    bytes_put_u32(out, layout.variable_count);
    bytes_put_u32(out, count * (uint32_t)sizeof(uint32_t));
    for (uint32_t i = 0; i < count; i++)
        bytes_put_u32(out, schema->columns[large[i]].column_id);
    for (uint32_t i = 0; i < count; i++)
        bytes_put_u32(out, layout.slots[large[i]].at);
    bytes_put_str(out, strbuf_str(&bytes));
    for (uint32_t i = 0; i < count; i++)
        bytes_put_str(out, strview_str(&vector_at(&rows->batch->columns[large[i]], StrView, row)));
done:
    strbuf_free(&bytes);
    return st;
}

Status overflow_encode(Ctx *ctx, Scope *scope, const OverflowRows *rows, StrBuf *out, size_t *ends)
{
    Status st = OK;

    for (uint32_t row = 0; row < rows->batch->rows_count;) {
        uint32_t stub = next_stub(rows, row);
        TRY(row_encode_batch(ctx, rows->relation, rows->batch, row, stub - row, out, ends + row));
        if (stub < rows->batch->rows_count) {
            TRY(encode_stub(ctx, scope, rows, stub, out));
            ends[stub] = out->len;
        }
        row = stub + 1;
    }
done:
    return st;
}
