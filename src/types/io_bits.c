// SPDX-License-Identifier: Apache-2.0
//
// Bit strings: bit(n) and varbit(n). A value is held as its digits, so that the order, equality and
// hashes of strings are those of bits (B'1' < B'10' < B'11'), at eight times the room.
#include "types/cast_int.h"
#include "types/io_int.h"

#define IO_ARGS \
    Ctx *ctx, Scope *scope, SqlType type, Str text, const TypeIoContext *io UNUSED, Datum *out
#define OUTPUT_ARGS \
    StrBuf *out, SqlType type UNUSED, const Vector *v, uint32_t row, const TypeIoContext *io UNUSED

Status io_fit_bits(Ctx *ctx, Scope *scope, SqlType type, bool explicit_cast, StrView *bits)
{
    Status st = OK;
    size_t want = (size_t)type.typmod;
    void *filled;

    if (type.typmod < 1 || bits->len == want || (type.oid == OID_VARBIT && bits->len < want))
        goto done;
    if (!explicit_cast && type.oid == OID_BIT)
        FAIL(ctx, E_STRING_LENGTH_MISMATCH, "bit string length %u does not match type bit(%zu)",
             bits->len, want);
    if (!explicit_cast)
        FAIL(ctx, E_STRING_TOO_LONG, "bit string too long for type bit varying(%zu)", want);
    if (bits->len > want) {
        *bits = strview_make(strview_bytes(bits), want);
        goto done;
    }
    TRY(scope_alloc_data(ctx, scope, want, &filled));
    memset(filled, '0', want);
    memcpy(filled, strview_bytes(bits), bits->len);
    *bits = strview_make(filled, want);
done:
    return st;
}

/* --- text: digits, led by b, or hexadecimal ones led by x --- */

static Status bad_digit(Ctx *ctx, Str text, size_t at, const char *kind)
{
    size_t end = at + 1;

    while (end < text.len && ((uint8_t)text.ptr[end] & 0xc0) == 0x80)
        end++;
    return error_raise(ctx, E_INVALID_TEXT, "\"%.*s\" is not a valid %s digit", (int)(end - at),
                       text.ptr + at, kind);
}

static int hex_digit(char c)
{
    const char *digits = "0123456789abcdef";
    const char *found = c ? strchr(digits, c | (c >= 'A' ? 32 : 0)) : NULL;

    return found ? (int)(found - digits) : -1;
}

static Status bits_input(IO_ARGS)
{
    Status st = OK;
    bool led = text.len && strchr("bBxX", text.ptr[0]) && text.ptr[0];
    bool hex = led && (text.ptr[0] | 32) == 'x';
    Str digits = {text.ptr + led, text.len - led};
    void *bits;

    TRY(scope_alloc_data(ctx, scope, MAX(digits.len * (hex ? 4 : 1), 1), &bits));
    char *to = bits;
    for (size_t i = 0; i < digits.len; i++) {
        int value = hex_digit(digits.ptr[i]);
        if (i % 65536 == 65535)
            TRY(ctx_check_cancel(ctx));
        if (hex && value < 0)
            TRY(bad_digit(ctx, digits, i, "hexadecimal"));
        if (!hex && (value < 0 || value > 1))
            TRY(bad_digit(ctx, digits, i, "binary"));
        for (int bit = hex ? 3 : 0; bit >= 0; bit--)
            *to++ = (char)('0' + (value >> bit & 1));
    }
    out->string = strview_make(bits, (size_t)(to - (char *)bits));
    TRY(io_fit_bits(ctx, scope, type, false, &out->string));
done:
    return st;
}

static void bits_output(OUTPUT_ARGS)
{
    strbuf_append_str(out, strview_str(&vector_at(v, StrView, row)));
}

/* --- binary: the number of bits, then their bytes --- */

static Status bits_receive(IO_ARGS)
{
    Status st = OK;
    void *bits;

    if (text.len < 4)
        FAIL(ctx, E_PROTOCOL_VIOLATION, "insufficient data left in message");
    size_t count = io_get_be(text.ptr, 4);
    if (count > INT32_MAX)
        FAIL(ctx, E_INVALID_BINARY, "invalid length in external bit string");
    TRY(io_want_bytes(ctx, text, 4 + (count + 7) / 8));
    TRY(scope_alloc_data(ctx, scope, MAX(count, 1), &bits));
    for (size_t i = 0; i < count; i++)
        ((char *)bits)[i] = (char)('0' + ((uint8_t)text.ptr[4 + i / 8] >> (7 - i % 8) & 1));
    out->string = strview_make(bits, count);
    TRY(io_fit_bits(ctx, scope, type, false, &out->string));
done:
    return st;
}

static void bits_send(OUTPUT_ARGS)
{
    Str bits = strview_str(&vector_at(v, StrView, row));
    size_t bytes = (bits.len + 7) / 8;

    io_put_be(out, bits.len, 4);
    char *to = strbuf_reserve(out, bytes);
    memset(to, 0, bytes);
    for (size_t i = 0; i < bits.len; i++)
        to[i / 8] = (char)(to[i / 8] | (bits.ptr[i] - '0') << (7 - i % 8));
    out->len += bytes;
}

const TypeIo *io_bits_find(Oid oid)
{
    static const TypeIo bits_io = {bits_input, bits_output, bits_receive, bits_send};

    return oid == OID_BIT || oid == OID_VARBIT ? &bits_io : NULL;
}

/* --- integers as bits: the lowest n, the sign repeated in front --- */

static Status bits_of_int(const CastCall *call, int64_t value, StrView *out)
{
    Status st = OK;
    size_t count = (size_t)MAX(call->target.typmod, 1);
    void *bits;

    TRY(scope_alloc_data(call->ctx, call->scope, count, &bits));
    for (size_t i = 0; i < count; i++)
        ((char *)bits)[count - 1 - i] = (char)('0' + (value >> MIN(i, 63) & 1));
    *out = strview_make(bits, count);
done:
    return st;
}

/* The bits as an integer of `width` bits; false if they are more. */
static bool int_of_bits(Str bits, size_t width, int64_t *out)
{
    uint64_t value = 0;

    if (bits.len > width)
        return false;
    for (size_t i = 0; i < bits.len; i++)
        value = value << 1 | (uint64_t)(bits.ptr[i] - '0');
    *out = width == 32 ? (int32_t)value : (int64_t)value;
    return true;
}

#define INT_BITS_CASTS(T, name, sql_name)                                                        \
    Status cast_##name##_bit(const CastCall *call, const Vector *in, uint32_t rows, Vector *out) \
    {                                                                                            \
        Status st = OK;                                                                          \
                                                                                                 \
        for (uint32_t row = 0; row < rows; row++) {                                              \
            if (cast_row_valid(in, row))                                                         \
                TRY(bits_of_int(call, ((const T *)in->values)[row],                              \
                                &vector_flat(out, StrView)[row]));                               \
        }                                                                                        \
done:                                                                                            \
        return st;                                                                               \
    }                                                                                            \
                                                                                                 \
    Status cast_bit_##name(const CastCall *call, const Vector *in, uint32_t rows, Vector *out)   \
    {                                                                                            \
        Status st = OK;                                                                          \
        int64_t value;                                                                           \
                                                                                                 \
        for (uint32_t row = 0; row < rows; row++) {                                              \
            if (!cast_row_valid(in, row))                                                        \
                continue;                                                                        \
            if (!int_of_bits(strview_str((const StrView *)in->values + row), 8 * sizeof(T),      \
                             &value))                                                            \
                FAIL(call->ctx, E_NUMERIC_OUT_OF_RANGE, sql_name " out of range");               \
            vector_flat(out, T)[row] = (T)value;                                                 \
        }                                                                                        \
done:                                                                                            \
        return st;                                                                               \
    }

INT_BITS_CASTS(int32_t, int4, "integer")
INT_BITS_CASTS(int64_t, int8, "bigint")
