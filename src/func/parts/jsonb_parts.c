// SPDX-License-Identifier: Apache-2.0
//
// Assignment through jsonb subscripts. Unlike jsonb_set it creates the missing containers and pads
// arrays with nulls. See datum_kernel.h.
#include "func/datum_kernel.h"
#include "types/jsonb.h"

#include <stdlib.h>

/* What the builder holds for one element of padding, generously. */
#define PADDING_BYTES 32

typedef struct Assignment {
    FuncCall *call;
    JsonbBuilder *builder;
    const Datum *value;
    Str *path;
    uint32_t steps;
} Assignment;

static Status assign(Assignment *a, Str old, uint32_t step);

static bool parse_index(Str text, int64_t *out)
{
    char *end;

    *out = strtoll(text.ptr, &end, 10);
    return text.len && *end == 0 && *out >= INT32_MIN && *out <= INT32_MAX;
}

static Status assign_element(Assignment *a, Str old, uint32_t step)
{
    Status st = OK;
    Ctx *ctx = a->call->ctx;
    int64_t count = old.len ? jsonb_count(old) : 0, at;

    if (!parse_index(a->path[step], &at))
        FAIL(ctx, E_INVALID_TEXT, "path element at position %u is not an integer: \"%s\"", step + 1,
             a->path[step].ptr);
    if (at < -count && old.len)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "path element at position %u is out of range: %d",
             step + 1, (int)at);
    at = at < 0 ? MAX(at + count, 0) : at;
    if (at > ARRAY_ELEMENTS_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED,
             "number of jsonb array elements exceeds the maximum allowed (%d)", ARRAY_ELEMENTS_MAX);
    TRY(scope_charge(ctx, a->call->scope, (size_t)at * PADDING_BYTES));
    jsonb_put_open(a->builder, false);
    for (int64_t i = 0; i < MAX(count, at + 1); i++) {
        Str element = i < count ? jsonb_at(old, (uint32_t)i) : (Str){0};
        TRY(ctx_charge(ctx, 1));
        if (i == at)
            TRY(assign(a, element, step + 1));
        else if (i < count)
            jsonb_put(a->builder, element);
        else
            jsonb_put_null(a->builder);
    }
    jsonb_put_close(a->builder);
done:
    return st;
}

static Status assign_member(Assignment *a, Str old, uint32_t step)
{
    Status st = OK;
    Str member = {0};

    jsonb_put_open(a->builder, true);
    for (uint32_t i = 0; old.len && i < jsonb_count(old); i++) {
        if (str_equal(jsonb_key_at(old, i), a->path[step])) {
            member = jsonb_at(old, i);
            continue;
        }
        jsonb_put_key(a->builder, jsonb_key_at(old, i));
        jsonb_put(a->builder, jsonb_at(old, i));
    }
    jsonb_put_key(a->builder, a->path[step]);
    TRY(assign(a, member, step + 1));
    jsonb_put_close(a->builder);
done:
    return st;
}

/* `old` is empty where the path does not exist yet. */
static Status assign(Assignment *a, Str old, uint32_t step)
{
    int64_t index;

    if (step == a->steps) {
        if (a->value->is_null)
            jsonb_put_null(a->builder);
        else
            jsonb_put(a->builder, datum_str(a->value));
        return OK;
    }
    if (old.len && jsonb_kind(old) < JSON_ARRAY) {
        error_raise(a->call->ctx, E_INVALID_PARAMETER_VALUE, "cannot replace existing key");
        error_detail(a->call->ctx,
                     "The path assumes key is a composite object, but it is a scalar value.");
        return E_INVALID_PARAMETER_VALUE;
    }
    bool array = old.len ? jsonb_kind(old) == JSON_ARRAY : parse_index(a->path[step], &index);
    return array ? assign_element(a, old, step) : assign_member(a, old, step);
}

/* (document, value, subscript...) */
DATUM_KERNEL(func_jsonb_assign)
{
    Status st = OK;
    Assignment a = {call, jsonb_builder_new(call->scope), &arg[1],
                    scope_new_array(call->scope, Str, call->args_count), call->args_count - 2};

    for (uint32_t i = 0; i < a.steps; i++) {
        StrBuf *text = kernel_buffer(call);
        if (arg[2 + i].is_null)
            FAIL(call->ctx, E_NULL_VALUE_NOT_ALLOWED,
                 "jsonb subscript in assignment must not be null");
        type_output_datum(text, &arg[2 + i], kernel_io(call));
        a.path[i] = str_from(strbuf_c(text));
    }
    if (arg[0].is_null && arg[2].type.oid != OID_INT4)
        TRY(assign_member(&a, (Str){0}, 0));
    else
        TRY(assign(&a, arg[0].is_null ? (Str){0} : datum_str(arg), 0));
    TRY(jsonb_take(call->ctx, a.builder, call->scope, &out->string));
done:
    return st;
}
