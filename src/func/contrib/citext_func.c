// SPDX-License-Identifier: Apache-2.0
//
// The string functions of citext, which ignore case by way of their text counterparts.
// See datum_kernel.h.
#include "func/datum_kernel.h"
#include "types/unicode.h"

#include <ctype.h>

static Datum in_case(FuncCall *call, const Datum *text, UnicodeCase to)
{
    char *room = strbuf_reserve(kernel_buffer(call), UNICODE_CASE_BYTES((size_t)text->string.len));

    return datum_string(OID_TEXT, str_make(room, unicode_to_case(room, datum_str(text), to)));
}

/* A pattern that matches the text literally. */
static Datum as_pattern(FuncCall *call, const Datum *literal)
{
    StrBuf *pattern = kernel_buffer(call);
    Str text = datum_str(literal);

    for (size_t i = 0; i < text.len; i++) {
        strbuf_append_c(pattern, ispunct((uint8_t)text.ptr[i]) ? "\\" : "");
        strbuf_append_char(pattern, text.ptr[i]);
    }
    return datum_string(OID_TEXT, strbuf_str(pattern));
}

/* The arguments of a regexp function whose flags, at the position of the variant, start with "i".
 */
static uint32_t ignore_case(FuncCall *call, const Datum *arg, uint32_t count, Datum *out)
{
    uint32_t at = (uint32_t)call->func->variant;
    Str flags = at < count ? datum_str(&arg[at]) : STR("");

    memcpy(out, arg, at * sizeof *arg);
    out[at] = datum_string(OID_TEXT,
                           str_from(scope_printf(call->scope, "i%.*s", (int)flags.len, flags.ptr)));
    return at + 1;
}

#define CITEXT_REGEXP(name)                                                          \
    DATUM_KERNEL(func_citext_##name)                                                 \
    {                                                                                \
        Datum flagged[4];                                                            \
        return kernel_apply(call, func_##name, flagged,                              \
                            ignore_case(call, arg, call->args_count, flagged), out); \
    }

CITEXT_REGEXP(regexp_match)
CITEXT_REGEXP(regexp_replace)
CITEXT_REGEXP(regexp_split_to_array)

Status set_citext_regexp(FuncCall *call, const Datum *args, uint32_t args_count, Batch *out,
                         bool *done)
{
    Datum flagged[4];
    uint32_t count = ignore_case(call, args, args_count, flagged);

    return (call->func->result == OID_TEXT ? set_regexp_split
                                           : set_regexp_matches)(call, flagged, count, out, done);
}

DATUM_KERNEL(func_citext_strpos)
{
    Datum lower[] = {in_case(call, &arg[0], UNICODE_LOWER), in_case(call, &arg[1], UNICODE_LOWER)};

    return kernel_apply(call, func_position, lower, 2, out);
}

DATUM_KERNEL(func_citext_replace)
{
    Datum regexp[] = {arg[0], as_pattern(call, &arg[1]), arg[2], datum_string(OID_TEXT, STR("gi"))};

    return kernel_apply(call, func_regexp_replace, regexp, 4, out);
}

DATUM_KERNEL(func_citext_split_part)
{
    Status st = OK;
    Datum regexp[] = {arg[0], as_pattern(call, &arg[1]), datum_string(OID_TEXT, STR("i"))},
          array = {.type = sql_type(OID_TEXT_ARRAY)};
    DatumList parts;

    TRY(kernel_apply(call, func_regexp_split_to_array, regexp, 3, &array));
    TRY(kernel_elements(call, &array, &parts));
    *out = arg[2].int32 > 0 && (uint32_t)arg[2].int32 <= parts.count ? parts.data[arg[2].int32 - 1]
                                                                     : datum_null(out->type);
done:
    return st;
}

DATUM_KERNEL(func_citext_translate)
{
    Status st =
        kernel_apply(call, func_translate,
                     (Datum[]){arg[0], in_case(call, &arg[1], UNICODE_LOWER), arg[2]}, 3, out);

    return st == OK ? kernel_apply(call, func_translate,
                                   (Datum[]){*out, in_case(call, &arg[1], UNICODE_UPPER), arg[2]},
                                   3, out)
                    : st;
}
