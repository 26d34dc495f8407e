// SPDX-License-Identifier: Apache-2.0
//
// Functions that parse a small language in a string: parse_ident and pg_size_bytes.
// See datum_kernel.h.
#include "func/datum_kernel.h"
#include "types/cast.h"

#include <ctype.h>

#define BLANKS " \t\r\n\f"

static bool is_identifier_byte(char c, bool first)
{
    return (uint8_t)c >= 128 || isalpha((uint8_t)c) || c == '_' ||
           (!first && (isdigit((uint8_t)c) || c == '$'));
}

/* Unquotes or lower-cases it in place; empty if there is none. */
static Str take_identifier(char **text)
{
    char *start = *text + strspn(*text, BLANKS), *to = start;
    bool quoted = *start == '"';
    char *at = start + quoted;

    for (; quoted ? *at != '"' || at[1] == '"' : is_identifier_byte(*at, at == start); at++) {
        if (*at == 0)
            return (Str){0};
        at += *at == '"';
        *to++ = !quoted && *at >= 'A' && *at <= 'Z' ? *at | 32 : *at;
    }
    *text = at + quoted + strspn(at + quoted, BLANKS);
    return str_make(start, (size_t)(to - start));
}

DATUM_KERNEL(func_parse_ident)
{
    Status st = OK;
    char *at = str_to_c(call->scope, datum_str(arg));
    bool strict = call->args_count < 2 || arg[1].boolean;
    DatumList names = {0};

    do {
        Str name = take_identifier(&at);
        if (name.len == 0 || (strict && *at && *at != '.'))
            FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "string is not a valid identifier: \"%s\"",
                 str_to_c(call->scope, datum_str(arg)));
        TRY(kernel_push(call, &names, datum_string(OID_TEXT, name)));
    } while (*at++ == '.');
    TRY(kernel_return_array(call, &names, out));
done:
    return st;
}

DATUM_KERNEL(func_pg_size_bytes)
{
    static const char *const units[] = {"bytes", "kB", "MB", "GB", "TB", "PB"};
    Status st = OK;
    const char *text = str_to_c(call->scope, datum_str(arg));
    Str digits = {text, strspn(text, BLANKS "+-.0123456789eE")},
        unit = str_trim(str_from(text + digits.len));
    Datum bytes = {.type = sql_type(OID_NUMERIC)};
    size_t power = 0;
    Numeric number;

    while (unit.len && power < ARRAY_COUNT(units) &&
           !str_equal_nocase(unit, str_from(units[power])))
        power++;
    st = numeric_parse(call->ctx, call->scope, digits, &number);
    if (st == E_INVALID_TEXT || power == ARRAY_COUNT(units)) {
        error_clear(call->ctx);
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE, "invalid size: \"%s\"", text);
    }
    TRY(st);
    Numeric factor = numeric_from_int64(INT64_C(1) << 10 * power);
    TRY(numeric_mul(call->ctx, call->scope, &number, &factor, &bytes.numeric));
    TRY(cast_datum(call->ctx, call->scope, &bytes, out->type, true, NULL, out));
done:
    return st;
}
