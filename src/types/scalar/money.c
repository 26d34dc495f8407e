// SPDX-License-Identifier: Apache-2.0
//
// money: a 64-bit count of cents, read and printed as PostgreSQL does with lc_monetary = C.
// Any thread.
#include "types/cast_int.h"
#include "types/io_int.h"
#include "types/numeric.h"

static size_t skip(Str text, size_t at, const char *characters)
{
    while (at < text.len && strchr(characters, text.ptr[at]))
        at++;
    return at;
}

static Status money_input(TYPE_READ_PARAMS)
{
    size_t at = skip(text, 0, "$ \t\r\n");
    bool negative = at < text.len && strchr("-(", text.ptr[at]);
    int128_t cents = 0;
    int decimals = -1;

    at = skip(text, at + (at < text.len && strchr("+-(", text.ptr[at])), "$ \t\r\n");
    for (; at < text.len && cents <= UINT64_MAX; at++) {
        char c = text.ptr[at];
        if (c >= '0' && c <= '9') {
            cents = decimals < 2 ? cents * 10 + (c - '0') : cents + (decimals == 2 && c >= '5');
            decimals += decimals >= 0;
        } else if (c == '.' && decimals < 0) {
            decimals = 0;
        } else if (c != ',') {
            break;
        }
    }
    negative |= at < text.len && memchr(text.ptr + at, '-', text.len - at);
    cents *= (negative ? -1 : 1) * (decimals <= 0 ? 100 : decimals == 1 ? 10 : 1);
    if (cents < INT64_MIN || cents > INT64_MAX)
        return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE,
                           "value \"%.*s\" is out of range for type money", (int)text.len,
                           text.ptr);
    out->int64 = (int64_t)cents;
    return skip(text, at, "$+-) \t\r\n") == text.len ? OK : io_bad_syntax(ctx, "money", text);
}

static void money_output(TYPE_WRITE_PARAMS)
{
    int64_t value = vector_at(v, int64_t, row);
    uint64_t cents = value < 0 ? -(uint64_t)value : (uint64_t)value;
    char digits[20];
    size_t count = int64_format(digits, (int64_t)(cents / 100));

    strbuf_append_c(out, value < 0 ? "-$" : "$");
    for (size_t i = 0; i < count; i++) {
        if (i > 0 && (count - i) % 3 == 0)
            strbuf_append_char(out, ',');
        strbuf_append_char(out, digits[i]);
    }
    strbuf_printf(out, ".%02d", (int)(cents % 100));
}

static Status money_receive(TYPE_READ_PARAMS)
{
    return io_number_find(OID_INT8)->receive(ctx, scope, type, text, io, out);
}

static void money_send(TYPE_WRITE_PARAMS)
{
    io_put_be(out, (uint64_t)vector_at(v, int64_t, row), 8);
}

const TypeOps money_ops = {.io = {money_input, money_output, money_receive, money_send}};

CAST_KERNEL(cast_to_money)
{
    Status st = OK;
    Numeric hundred = numeric_from_int64(100);
    Datum number, cents = {.type = sql_type(OID_NUMERIC)};

    TRY(cast_datum(call->ctx, call->scope, in, cents.type, true, NULL, &number));
    TRY(numeric_mul(call->ctx, call->scope, &number.numeric, &hundred, &cents.numeric));
    TRY(cast_datum(call->ctx, call->scope, &cents, sql_type(OID_INT8), true, NULL, out));
done:
    return st;
}

CAST_KERNEL(cast_money_numeric)
{
    Datum number = {.type = sql_type(OID_NUMERIC), .numeric = numeric_from_scaled(in->int64, 2)};

    return cast_datum(call->ctx, call->scope, &number, call->target, true, NULL, out);
}
