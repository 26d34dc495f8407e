// SPDX-License-Identifier: Apache-2.0
//
// Input and output of pg_lsn and xid8.
// See lsn.h.
#include "types/scalar/lsn.h"

#include "types/cast_int.h"

#include <endian.h>
#include <errno.h>
#include <stdlib.h>

uint64_t lsn_number(Str value)
{
    uint64_t number = 0;

    memcpy(&number, value.ptr, MIN(value.len, sizeof number));
    return be64toh(number);
}

StrView lsn_value(uint64_t number)
{
    static_assert(sizeof number <= STRVIEW_INLINE_MAX, "the view holds the bytes");
    number = htobe64(number);
    return strview_make((const char *)&number, sizeof number);
}

Status lsn_parse(Ctx *ctx, Scope *scope, Str text, uint64_t *out)
{
    static const char digits[] = "0123456789abcdefABCDEF";
    const char *high = str_to_c(scope, text);
    size_t high_length = strspn(high, digits);
    const char *low = high[high_length] == '/' ? high + high_length + 1 : "";
    size_t low_length = strspn(low, digits);

    if (high_length < 1 || high_length > 8 || low_length < 1 || low_length > 8 || low[low_length])
        return error_raise(ctx, E_INVALID_TEXT, "invalid input syntax for type pg_lsn: \"%s\"",
                           high);
    *out = strtoull(high, NULL, 16) << 32 | strtoull(low, NULL, 16);
    return OK;
}

const char *lsn_text(Scope *scope, uint64_t number)
{
    return scope_printf(scope, "%X/%X", (uint32_t)(number >> 32), (uint32_t)number);
}

static Status input(TYPE_READ_PARAMS)
{
    uint64_t number = 0;
    Status st = lsn_parse(ctx, scope, text, &number);

    out->string = lsn_value(number);
    return st;
}

static void output(TYPE_WRITE_PARAMS)
{
    uint64_t number = lsn_number(vector_str(v, row));

    strbuf_printf(out, "%X/%X", (uint32_t)(number >> 32), (uint32_t)number);
}

static Status receive(TYPE_READ_PARAMS)
{
    if (text.len != sizeof(uint64_t))
        return error_raise(ctx, E_INVALID_BINARY, "incorrect binary data format");
    return type_keep_bytes(ctx, scope, text, out);
}

const TypeOps lsn_ops = {.io = {input, output, receive, type_write_bytes}};

/* Rejects bad input like PostgreSQL 16; version 15 reads it as zero. */
static Status xid8_input(TYPE_READ_PARAMS)
{
    const char *digits = str_to_c(scope, str_trim(text));
    char *end;

    errno = 0;
    out->string = lsn_value(strtoull(digits, &end, 0));
    if (end == digits || *end)
        return error_raise(ctx, E_INVALID_TEXT, "invalid input syntax for type xid8: \"%s\"",
                           digits);
    if (errno)
        return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE,
                           "value \"%s\" is out of range for type xid8", digits);
    return OK;
}

static void xid8_output(TYPE_WRITE_PARAMS)
{
    strbuf_printf(out, "%llu", (unsigned long long)lsn_number(vector_str(v, row)));
}

const TypeOps xid8_ops = {.io = {xid8_input, xid8_output, receive, type_write_bytes}};

Status cast_xid8_xid(const CastCall *call UNUSED, const Vector *in, uint32_t rows, Vector *out)
{
    for (uint32_t row = 0; row < rows; row++)
        vector_flat(out, int64_t)[row] =
            vector_is_null(in, row) ? 0 : (uint32_t)lsn_number(vector_str(in, row));
    return OK;
}
