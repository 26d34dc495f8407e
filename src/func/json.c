// SPDX-License-Identifier: Apache-2.0
//
// Values as JSON: to_json, json_build_object, json_build_array, and their twins for jsonb, which
// read that text. See json_out.h and func.h.
#include "func/json_out.h"
#include "func/padded.h"
#include "func/rows.h"
#include "types/numeric.h"
#include "types/record.h"
#include "types/spatial/geojson.h"

#include <string.h>

/* The elements from *at on: of the innermost dimension, or arrays of them. */
static void append_dimension(StrBuf *buf, const TypeIoContext *io, const ArrayView *view,
                             int dimension, uint32_t *at)
{
    strbuf_append_char(buf, '[');
    for (int32_t i = 0; i < view->lengths[dimension]; i++) {
        if (i)
            strbuf_append_char(buf, ',');
        if (dimension + 1 < view->dimensions) {
            append_dimension(buf, io, view, dimension + 1, at);
        } else {
            Datum element = array_get(view, (*at)++);
            json_append_datum(buf, io, &element);
        }
    }
    strbuf_append_char(buf, ']');
}

static void append_array(StrBuf *buf, const TypeIoContext *io, const Datum *array)
{
    ArrayView view;
    uint32_t at = 0;

    padded_array_view(strview_str(&array->string), array->type, &view);
    if (view.dimensions == 0)
        strbuf_append_c(buf, "[]");
    else
        append_dimension(buf, io, &view, 0, &at);
}

/* Fields without names are f1, f2 … */
static void append_record(StrBuf *buf, const TypeIoContext *io, Oid type, Str bytes)
{
    RecordReader reader = record_read(bytes);
    Datum field, room;
    char plain[32];

    strbuf_append_char(buf, '{');
    for (uint32_t i = 0; record_next(&reader, &field); i++) {
        if (i)
            strbuf_append_char(buf, ',');
        Str name = record_field_name(io, type, bytes, i, &room);
        if (name.len) {
            json_append_string(buf, name);
        } else {
            plain[0] = 'f';
            json_append_string(buf, str_make(plain, 1 + int64_format(plain + 1, i + 1)));
        }
        strbuf_append_char(buf, ':');
        json_append_datum(buf, io, &field);
    }
    strbuf_append_char(buf, '}');
}

/* "2024-01-31 10:00:00+02" -> "2024-01-31T10:00:00+02:00" */
static void append_moment(StrBuf *buf, const TypeIoContext *session, const Datum *value)
{
    TypeIoContext io = {.zone = session ? session->zone : NULL};
    size_t start = buf->len + 1;

    strbuf_append_char(buf, '"');
    type_output_datum(buf, value, &io);
    bool bc = memcmp(buf->ptr + buf->len - 3, " BC", 3) == 0;
    buf->len -= bc ? 3 : 0;
    char *blank = memchr(buf->ptr + start, ' ', buf->len - start);
    if (blank)
        *blank = 'T';
    if (value->type.oid == OID_TIMESTAMPTZ && strchr("+-", buf->ptr[buf->len - 3]))
        strbuf_append_c(buf, ":00");
    if (bc)
        strbuf_append_c(buf, " BC");
    strbuf_append_char(buf, '"');
}

/* Appends a value whose text is JSON already. False, with nothing appended, for NaN and infinities.
 */
static bool append_as_shown(StrBuf *buf, const TypeIoContext *io, const Datum *value,
                            bool is_number)
{
    size_t start = buf->len;

    type_output_datum(buf, value, io);
    for (size_t at = start; is_number && at < MIN(start + 2, buf->len); at++) {
        if (buf->ptr[at] == 'N' || buf->ptr[at] == 'I')
            buf->len = start;
    }
    return buf->len > start;
}

static bool is_plain_text(Oid type)
{
    return type == OID_TEXT || type == OID_VARCHAR;
}

void json_append_datum(StrBuf *buf, const TypeIoContext *io, const Datum *value)
{
    Oid type = value->type.oid;
    StrBuf text;

    if (value->is_null) {
        strbuf_append_c(buf, "null");
        return;
    }
    if (is_plain_text(type)) {
        json_append_string(buf, datum_str(value));
        return;
    }
    if (type == OID_BOOL) {
        strbuf_append_c(buf, value->boolean ? "true" : "false");
        return;
    }
    if (type == OID_GEOMETRY) {
        geojson_print_stored(buf, datum_str(value));
        return;
    }
    if (type == OID_HSTORE) {
        jsonb_print(buf, datum_str(value), false);
        return;
    }
    if (type == OID_INT4 || type == OID_INT8) {
        buf->len +=
            int64_format(strbuf_reserve(buf, 24), type == OID_INT4 ? value->int32 : value->int64);
        return;
    }
    const TypeInfo *info = type_info(type);
    if (type_is_array(info)) {
        append_array(buf, io, value);
        return;
    }
    if (type_is_row(type)) {
        append_record(buf, io, type, strview_str(&value->string));
        return;
    }
    if (info->category == 'D' && type != OID_TIME && info->ops == NULL) {
        append_moment(buf, io, value);
        return;
    }
    bool is_number = info->category == 'N' && !info->is_oid_alias && info->oid != OID_OID &&
                     info->oid != OID_MONEY;
    if ((is_number || type == OID_JSON || type == OID_JSONB) &&
        append_as_shown(buf, io, value, is_number))
        return;
    strbuf_init(&text);
    type_output_datum(&text, value, io);
    json_append_string(buf, strbuf_str(&text));
    strbuf_free(&text);
}

Status json_append_key(Ctx *ctx, StrBuf *buf, const TypeIoContext *io, const Datum *key)
{
    Status st = OK;
    StrBuf text;

    if (!key->is_null && is_plain_text(key->type.oid)) {
        json_append_string(buf, datum_str(key));
        return OK;
    }
    const TypeInfo *info = type_info(key->type.oid);
    strbuf_init(&text);
    if (type_is_array(info) || type_is_row(key->type.oid) || key->type.oid == OID_JSON ||
        key->type.oid == OID_JSONB)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "key value must be scalar, not array, composite, or json");
    json_append_datum(&text, io, key);
    if (text.ptr[0] == '"')
        strbuf_append_str(buf, strbuf_str(&text));
    else
        json_append_string(buf, strbuf_str(&text));
done:
    strbuf_free(&text);
    return st;
}

KERNEL_TEXT_ROWS(func_to_json, {
    Datum value = element_from_vector(args[0], i);
    json_append_datum(&buf, kernel_io(call), &value);
})

static void append_arguments(StrBuf *buf, const FuncCall *call, const Vector *const *args,
                             uint32_t row)
{
    for (uint32_t k = 0; k < call->args_count; k++) {
        Datum value = element_from_vector(args[k], row);
        strbuf_append_c(buf, k ? ", " : "[");
        json_append_datum(buf, kernel_io(call), &value);
    }
    strbuf_append_c(buf, call->args_count ? "]" : "[]");
}

static Status append_pairs(StrBuf *buf, const FuncCall *call, const Vector *const *args,
                           uint32_t row)
{
    Status st = OK;
    bool binary = call->result_type.oid == OID_JSONB;

    if (call->args_count % 2) {
        error_raise(call->ctx, E_INVALID_PARAMETER_VALUE,
                    "argument list must have even number of elements");
        error_hint(call->ctx,
                   "The arguments of %s() must consist of alternating "
                   "keys and values.",
                   binary ? "jsonb_build_object" : "json_build_object");
        return E_INVALID_PARAMETER_VALUE;
    }
    for (uint32_t k = 0; k < call->args_count; k += 2) {
        Datum key = element_from_vector(args[k], row);
        Datum value = element_from_vector(args[k + 1], row);
        if (key.is_null)
            FAIL(call->ctx, E_INVALID_PARAMETER_VALUE,
                 binary ? "argument %u: key must not be null" : "argument %u cannot be null",
                 k + 1);
        strbuf_append_c(buf, k ? ", " : "{");
        TRY(json_append_key(call->ctx, buf, kernel_io(call), &key));
        strbuf_append_c(buf, " : ");
        json_append_datum(buf, kernel_io(call), &value);
    }
    strbuf_append_c(buf, call->args_count ? "}" : "{}");
done:
    return st;
}

KERNEL_TEXT_ROWS(func_json_build_array, { append_arguments(&buf, call, args, i); })
KERNEL_TEXT_ROWS(func_json_build_object, { TRY(append_pairs(&buf, call, args, i)); })

/* The same texts, read as jsonb. */
#define KERNEL_JSONB_ROWS(name, append)                                          \
    Status name(KERNEL_PARAMS)                                                   \
    {                                                                            \
        Status st = OK;                                                          \
        JsonbBuilder *b = jsonb_builder_new(call->scope);                        \
        StrBuf buf;                                                              \
        strbuf_init(&buf);                                                       \
        for (uint32_t i = 0; i < rows; i++) {                                    \
            if (!kernel_row_valid(out, i))                                       \
                continue;                                                        \
            TRY(kernel_check_cancel(call));                                      \
            strbuf_clear(&buf);                                                  \
            append;                                                              \
            TRY(jsonb_put_text(call->ctx, b, strbuf_str(&buf)));                 \
            TRY(jsonb_take(call->ctx, b, call->scope, &KERNEL_RESULT(StrView))); \
        }                                                                        \
done:                                                                            \
        strbuf_free(&buf);                                                       \
        return st;                                                               \
    }

static void append_argument(StrBuf *buf, const FuncCall *call, const Vector *v, uint32_t row)
{
    Datum value = element_from_vector(v, row);

    json_append_datum(buf, kernel_io(call), &value);
}

KERNEL_JSONB_ROWS(func_to_jsonb, append_argument(&buf, call, args[0], i))
KERNEL_JSONB_ROWS(func_jsonb_build_array, append_arguments(&buf, call, args, i))
KERNEL_JSONB_ROWS(func_jsonb_build_object, TRY(append_pairs(&buf, call, args, i)))
