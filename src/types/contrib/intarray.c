// SPDX-License-Identifier: Apache-2.0
//
// The words of a query_int, and its input. Its binary form is its text.
// See intarray.h.
#include "types/contrib/intarray.h"

Status query_int_read_word(Ctx *ctx UNUSED, Scope *scope, Str *text, Str *out)
{
    size_t sign = text->len && text->ptr[0] == '-', at = sign;
    int64_t value = 0;

    *out = (Str){0};
    for (; at < text->len && text->ptr[at] >= '0' && text->ptr[at] <= '9'; at++) {
        value = value * 10 + (text->ptr[at] - '0');
        if (value > INT32_MAX + (int64_t)sign)
            return OK;
    }
    if (at > sign)
        *out = str_from(scope_printf(scope, "%d", (int32_t)(sign ? -value : value)));
    *text = str_make(text->ptr + at, text->len - at);
    return OK;
}

static Status query_int_input(TYPE_READ_PARAMS)
{
    Status st = word_query_normalize(ctx, scope, text, query_int_read_word, &text);

    return st == OK ? type_keep_bytes(ctx, scope, text, out) : st;
}

const TypeOps query_int_ops = {
    .io = {query_int_input, type_write_bytes, query_int_input, type_write_bytes},
    .unordered = true};
