// SPDX-License-Identifier: Apache-2.0
//
// json and jsonb as rows: elements, pairs, keys. One function serves both types; it keeps a walk
// over a copy of the value. See func.h.
#include "func/elements.h"
#include "func/rows.h"
#include "types/jsonb.h"

typedef enum Parts { PARTS_ELEMENTS, PARTS_PAIRS, PARTS_KEYS } Parts;

static Status refuse(const FuncCall *call, const Datum *arg, JsonValue value, Parts parts)
{
    bool binary = arg->type.oid == OID_JSONB;
    bool scalar = json_kind(value) < JSON_ARRAY;
    const char *name = call->func->name;

    if (parts == PARTS_ELEMENTS && (binary || scalar))
        return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE,
                           binary ? "cannot extract elements from %s"
                                  : "cannot call %s on a scalar",
                           !binary  ? name
                           : scalar ? "a scalar"
                                    : "an object");
    if (parts == PARTS_ELEMENTS)
        return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE, "cannot call %s on a non-array",
                           name);
    if (parts == PARTS_KEYS)
        return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE, "cannot call %s on %s", name,
                           scalar ? "a scalar" : "an array");
    if (binary)
        return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE, "cannot call %s on a non-object",
                           name);
    return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE, "cannot deconstruct %s",
                       scalar ? "a scalar" : "an array as an object");
}

static Status start(FuncCall *call, const Datum *arg, Parts parts)
{
    bool binary = arg->type.oid == OID_JSONB;
    JsonWalk *walk = scope_new(call->state_scope, JsonWalk);
    Str bytes = str_copy(call->state_scope, strview_str(&arg->string));
    JsonValue value = json_value(bytes, binary);

    if (json_kind(value) != (parts == PARTS_ELEMENTS ? JSON_ARRAY : JSON_OBJECT))
        return refuse(call, arg, value, parts);
    json_walk(walk, value);
    call->state = walk;
    return OK;
}

static Status put(FuncCall *call, Vector *column, uint32_t row, JsonValue value, bool plain)
{
    Status st = OK;
    StrBuf text;

    strbuf_init(&text);
    if (!plain) {
        kernel_share_text(column, row, value.bytes);
    } else if (json_kind(value) == JSON_NULL) {
        bitmap_clear(vector_make_validity(column, call->scope, BATCH_ROWS_MAX), row);
    } else if (value.binary && json_kind(value) == JSON_STRING) {
        TRY(kernel_put_text(call, column, row, jsonb_string(value.bytes)));
    } else {
        TRY(json_print_plain(call->ctx, &text, value));
        TRY(kernel_put_text(call, column, row, strbuf_str(&text)));
    }
done:
    strbuf_free(&text);
    return st;
}

static Status give_rows(FuncCall *call, const Datum *args, Batch *out, Parts parts, bool *done)
{
    Status st = OK;
    bool plain = out->columns[out->columns_count - 1].type.oid == OID_TEXT;
    JsonValue value;
    StrBuf key;
    bool more = true;

    strbuf_init(&key);
    if (call->state == NULL)
        TRY(start(call, &args[0], parts));
    while (out->rows_count < BATCH_ROWS_MAX) {
        strbuf_clear(&key);
        TRY(json_next(call->ctx, call->state, &key, &value, &more));
        if (!more)
            break;
        if (parts != PARTS_ELEMENTS)
            TRY(kernel_put_text(call, &out->columns[0], out->rows_count, strbuf_str(&key)));
        if (parts != PARTS_KEYS)
            TRY(put(call, &out->columns[parts == PARTS_PAIRS], out->rows_count, value, plain));
        out->rows_count++;
    }
    *done = !more;
done:
    strbuf_free(&key);
    return st;
}

Status set_json_elements(FuncCall *call, const Datum *args, UNUSED uint32_t args_count, Batch *out,
                         bool *done)
{
    return give_rows(call, args, out, PARTS_ELEMENTS, done);
}

Status set_json_pairs(FuncCall *call, const Datum *args, UNUSED uint32_t args_count, Batch *out,
                      bool *done)
{
    return give_rows(call, args, out, PARTS_PAIRS, done);
}

Status set_json_keys(FuncCall *call, const Datum *args, UNUSED uint32_t args_count, Batch *out,
                     bool *done)
{
    return give_rows(call, args, out, PARTS_KEYS, done);
}
