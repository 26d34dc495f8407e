// SPDX-License-Identifier: Apache-2.0
//
// jsonb's text and binary forms, and its casts: to and from json, to numbers and booleans. On the
// wire it is its text behind a version byte. See io_int.h and jsonb.h.
#include "types/cast_int.h"
#include "types/io_int.h"
#include "types/jsonb.h"
#include "types/key.h"

#define WIRE_VERSION 1

static Status jsonb_input(Ctx *ctx, Scope *scope, SqlType type UNUSED, Str text,
                          const TypeIoContext *io UNUSED, Datum *out)
{
    Status st = OK;
    Scope *work = scope_open(NULL, "jsonb");
    JsonbBuilder *b = jsonb_builder_new(work);

    TRY(jsonb_put_text(ctx, b, text));
    TRY(jsonb_take(ctx, b, scope, &out->string));
done:
    scope_close(work);
    return st;
}

static void jsonb_output(StrBuf *out, SqlType type UNUSED, const Vector *v, uint32_t row,
                         const TypeIoContext *io UNUSED)
{
    jsonb_print(out, strview_str(&vector_at(v, StrView, row)), false);
}

static Status jsonb_receive(Ctx *ctx, Scope *scope, SqlType type, Str bytes,
                            const TypeIoContext *io, Datum *out)
{
    Status st = OK;

    if (bytes.len == 0 || bytes.ptr[0] != WIRE_VERSION)
        FAIL(ctx, E_INTERNAL, "unsupported jsonb version number %d",
             bytes.len ? (unsigned char)bytes.ptr[0] : 0);
    Str text = {bytes.ptr + 1, bytes.len - 1};
    TRY(type_check_utf8(ctx, text));
    TRY(jsonb_input(ctx, scope, type, text, io, out));
done:
    return st;
}

static void jsonb_send(StrBuf *out, SqlType type, const Vector *v, uint32_t row,
                       const TypeIoContext *io)
{
    strbuf_append_char(out, WIRE_VERSION);
    jsonb_output(out, type, v, row, io);
}

const TypeOps jsonb_ops = {.io = {jsonb_input, jsonb_output, jsonb_receive, jsonb_send},
                           .compare = jsonb_compare,
                           .hash = jsonb_hash,
                           .sort_key = key_append_jsonb};

/* --- casts --- */

Status cast_json_jsonb(const CastCall *call, const Vector *in, uint32_t rows, Vector *out)
{
    Status st = OK;
    Scope *work = scope_open(NULL, "jsonb");
    JsonbBuilder *b = jsonb_builder_new(work);

    for (uint32_t row = 0; row < rows; row++) {
        if (!cast_row_valid(in, row))
            continue;
        TRY(jsonb_put_text(call->ctx, b, strview_str((const StrView *)in->values + row)));
        TRY(jsonb_take(call->ctx, b, call->scope, (StrView *)out->values + row));
    }
done:
    scope_close(work);
    return st;
}

Status cast_jsonb_json(const CastCall *call, const Vector *in, uint32_t rows, Vector *out)
{
    Status st = OK;
    StrBuf text;

    strbuf_init(&text);
    for (uint32_t row = 0; row < rows && (st = ctx_check_cancel(call->ctx)) == OK; row++) {
        if (!cast_row_valid(in, row))
            continue;
        strbuf_clear(&text);
        st = jsonb_print_cancellable(call->ctx, &text,
                                     strview_str((const StrView *)in->values + row), false);
        if (st != OK)
            break;
        ((StrView *)out->values)[row] = io_keep_string(call->scope, strbuf_str(&text));
    }
    strbuf_free(&text);
    return st;
}

static Status refuse(const CastCall *call, Str value)
{
    static const char *const kinds[] = {
        [JSON_NULL] = "null",    [JSON_STRING] = "string", [JSON_NUMBER] = "numeric",
        [JSON_BOOL] = "boolean", [JSON_ARRAY] = "array",   [JSON_OBJECT] = "object"};

    return error_raise(call->ctx, E_INVALID_PARAMETER_VALUE, "cannot cast jsonb %s to type %s",
                       kinds[jsonb_kind(value)], type_info(call->target.oid)->sql_name);
}

Status cast_jsonb_bool(const CastCall *call, const Vector *in, uint32_t rows, Vector *out)
{
    for (uint32_t row = 0; row < rows; row++) {
        if (!cast_row_valid(in, row))
            continue;
        Str value = strview_str((const StrView *)in->values + row);
        if (jsonb_kind(value) != JSON_BOOL)
            return refuse(call, value);
        ((uint8_t *)out->values)[row] = jsonb_bool(value);
    }
    return OK;
}

Status cast_jsonb_number(const CastCall *call, const Vector *in, uint32_t rows, Vector *out)
{
    Status st = OK;
    size_t bytes = phys_size[out->phys];

    for (uint32_t row = 0; row < rows; row++) {
        Datum number = {.type = sql_type(OID_NUMERIC)};
        if (!cast_row_valid(in, row))
            continue;
        Str value = strview_str((const StrView *)in->values + row);
        if (jsonb_kind(value) != JSON_NUMBER)
            return refuse(call, value);
        number.numeric = jsonb_number(value);
        TRY(cast_datum(call->ctx, call->scope, &number, call->target, call->explicit_cast, call->io,
                       &number));
        memcpy((char *)out->values + row * bytes, number.bytes, bytes);
    }
done:
    return st;
}
