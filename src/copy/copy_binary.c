// SPDX-License-Identifier: Apache-2.0
//
// COPY's binary format: a signature, flags and an extension; then each row as the number of its
// fields and, for each, its length (-1: NULL) and its binary form; at the end -1 fields. All
// numbers in network byte order. See copy_format.h; one thread at a time.
#include "copy/copy_format.h"

#define SIGNATURE       "PGCOPY\n\377\r\n"
#define SIGNATURE_BYTES 11u /* with the closing zero */
#define HEADER_BYTES    (SIGNATURE_BYTES + 8u)
#define CRITICAL_FLAGS  0xffff0000u

static uint32_t get_number(const char *bytes, int size)
{
    uint32_t value = 0;

    for (int i = 0; i < size; i++)
        value = value << 8 | (uint8_t)bytes[i];
    return value;
}

static void put_number(StrBuf *out, uint32_t value, int size)
{
    for (int i = size - 1; i >= 0; i--)
        strbuf_append_char(out, (char)(value >> (8 * i)));
}

Status copy_binary_start(Ctx *ctx, Str input, size_t *used)
{
    size_t seen = MIN(input.len, SIGNATURE_BYTES);

    *used = 0;
    if (!str_equal(str_make(input.ptr, seen), str_make(SIGNATURE, seen)))
        return error_raise(ctx, E_BAD_COPY_FORMAT, "COPY file signature not recognized");
    if (input.len < HEADER_BYTES)
        return OK;
    if (get_number(input.ptr + SIGNATURE_BYTES, 4) & CRITICAL_FLAGS)
        return error_raise(ctx, E_BAD_COPY_FORMAT,
                           "unrecognized critical flags in COPY file header");
    size_t extension = get_number(input.ptr + SIGNATURE_BYTES + 4, 4);
    if (extension > INT32_MAX)
        return error_raise(ctx, E_BAD_COPY_FORMAT, "invalid COPY file header (wrong length)");
    if (input.len - HEADER_BYTES >= extension)
        *used = HEADER_BYTES + extension;
    return OK;
}

Status copy_binary_record(Ctx *ctx, Str input, Str *fields, uint32_t columns_count, uint32_t stride,
                          CopyBinaryRecord *out)
{
    size_t at = 2;

    *out = (CopyBinaryRecord){0};
    if (input.len < 2)
        return OK;
    int16_t count = (int16_t)get_number(input.ptr, 2);
    if (count == -1) {
        *out = (CopyBinaryRecord){.used = 2, .ended = true};
        return OK;
    }
    if (count < 0 || (uint32_t)count != columns_count)
        return error_raise(ctx, E_BAD_COPY_FORMAT, "row field count is %d, expected %u", count,
                           columns_count);
    for (uint32_t i = 0; i < columns_count; i++) {
        if (input.len - at < 4)
            return OK;
        int32_t length = (int32_t)get_number(input.ptr + at, 4);
        at += 4;
        if (length < -1)
            return error_raise(ctx, E_BAD_COPY_FORMAT, "invalid field size");
        if (length > 0 && input.len - at < (size_t)length)
            return OK;
        fields[(size_t)i * stride] = length < 0 ? (Str){0} : (Str){input.ptr + at, (size_t)length};
        at += (size_t)MAX(length, 0);
    }
    out->used = at;
    return OK;
}

void copy_write_binary_start(StrBuf *out)
{
    strbuf_append_str(out, (Str){SIGNATURE, SIGNATURE_BYTES});
    put_number(out, 0, 4);
    put_number(out, 0, 4);
}

void copy_write_binary_row(StrBuf *out, const Batch *batch, uint32_t row, uint32_t columns_count,
                           const TypeIoContext *io)
{
    put_number(out, columns_count, 2);
    for (uint32_t i = 0; i < columns_count; i++) {
        const Vector *v = &batch->columns[i];
        size_t start = out->len + 4;
        put_number(out, UINT32_MAX, 4);
        if (vector_is_null(v, row))
            continue;
        type_send(out, v->type, v, row, io);
        for (int k = 0; k < 4; k++)
            out->ptr[start - 4 + (size_t)k] = (char)((out->len - start) >> (24 - 8 * k));
    }
}

void copy_write_binary_end(StrBuf *out)
{
    put_number(out, UINT16_MAX, 2);
}
