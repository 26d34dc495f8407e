// SPDX-License-Identifier: Apache-2.0
//
// hstore. A value is a jsonb object of strings and nulls, whose key order is hstore's too, so most
// jsonb kernels serve it. Any thread.
#include "types/contrib/hstore.h"
#include "base/array.h"
#include "types/array.h"
#include "types/cast_int.h"
#include "types/io_int.h"
#include "types/jsonb.h"
#include "types/jsonb_int.h"
#include "types/wire_reader.h"

#include <ctype.h>

typedef ARRAY(Datum) Texts;

Status hstore_make(Ctx *ctx, Scope *scope, const Datum *texts, uint32_t count, Datum *out)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "hstore");
    JsonbBuilder *builder = jsonb_builder_new(scratch);

    jsonb_put_open(builder, true);
    for (uint32_t end = count; end > 0; end -= 2) { /* the builder keeps the last of equal keys */
        TRY(ctx_check_cancel(ctx));
        if (texts[end - 2].is_null)
            FAIL(ctx, E_NULL_VALUE_NOT_ALLOWED, "null value not allowed for hstore key");
        jsonb_put_key(builder, datum_str(&texts[end - 2]));
        if (texts[end - 1].is_null)
            jsonb_put_null(builder);
        else
            jsonb_put_string(builder, datum_str(&texts[end - 1]));
    }
    TRY(jsonb_close_cancellable(ctx, builder));
    TRY(jsonb_take(ctx, builder, scope, &out->string));
done:
    scope_close(scratch);
    return st;
}

Datum hstore_value(Str hstore, uint32_t at)
{
    Str value = jsonb_at(hstore, at);

    return jsonb_kind(value) == JSON_STRING ? datum_string(OID_TEXT, jsonb_string(value))
                                            : datum_null(sql_type(OID_TEXT));
}

static char *skip_blanks(char *at)
{
    return at + strspn(at, " \t\r\n\f");
}

/* Unescapes a key or value in place, and passes the separator after it. NULL: a syntax error. */
static char *read_text(char *at, const char *separator, Datum *out)
{
    bool quoted = *at == '"', is_value = *separator == ',';
    char *start = at + quoted, *to = start;

    for (at = start; quoted ? *at != '"' : *at && *at != *separator && !isspace((uint8_t)*at);
         at++) {
        at += *at == '\\';
        if (*at == 0)
            return NULL;
        *to++ = *at;
    }
    *out = datum_string(OID_TEXT, str_make(start, (size_t)(to - start)));
    out->is_null = is_value && !quoted && str_equal_nocase(datum_str(out), STR("null"));
    at = skip_blanks(at + quoted);
    if (!quoted && to == start)
        return NULL;
    if (is_value && *at == 0)
        return at;
    return strncmp(at, separator, strlen(separator)) == 0 ? skip_blanks(at + strlen(separator))
                                                          : NULL;
}

static Status hstore_input(TYPE_READ_PARAMS)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "hstore");
    Texts texts = {0};
    Datum next;

    for (char *at = skip_blanks(str_to_c(scratch, text)); *at || texts.count % 2;) {
        at = read_text(at, texts.count % 2 ? "," : "=>", &next);
        if (at == NULL)
            FAIL(ctx, E_SYNTAX, "syntax error in hstore: \"%.*s\"", (int)text.len, text.ptr);
        TRY(scope_charge(ctx, scratch, 2 * sizeof next));
        array_push(scratch, &texts, next);
    }
    TRY(hstore_make(ctx, scope, texts.data, texts.count, out));
done:
    scope_close(scratch);
    return st;
}

static void print_quoted(StrBuf *out, Str text)
{
    strbuf_append_char(out, '"');
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == '"' || text.ptr[i] == '\\')
            strbuf_append_char(out, '\\');
        strbuf_append_char(out, text.ptr[i]);
    }
    strbuf_append_char(out, '"');
}

static void hstore_output(TYPE_WRITE_PARAMS)
{
    Str hstore = vector_str(v, row);

    for (uint32_t i = 0; i < jsonb_count(hstore); i++) {
        Datum value = hstore_value(hstore, i);
        strbuf_append_c(out, i ? ", " : "");
        print_quoted(out, jsonb_key_at(hstore, i));
        strbuf_append_c(out, value.is_null ? "=>NULL" : "=>");
        if (!value.is_null)
            print_quoted(out, datum_str(&value));
    }
}

static Status hstore_receive(TYPE_READ_PARAMS)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "hstore");
    WireReader reader = {.rest = text};
    Texts texts = {0};
    Datum next;

    for (uint64_t left = 2 * wire_take_uint(&reader, 4); left > 0; left--) {
        TRY(wire_take_datum(ctx, scratch, &reader, sql_type(OID_TEXT), io, &next));
        TRY(scope_charge(ctx, scratch, 2 * sizeof next));
        array_push(scratch, &texts, next);
    }
    TRY(wire_finish(ctx, &reader));
    TRY(hstore_make(ctx, scope, texts.data, texts.count, out));
done:
    scope_close(scratch);
    return st;
}

static void hstore_send(TYPE_WRITE_PARAMS)
{
    Str hstore = vector_str(v, row);

    io_put_be(out, jsonb_count(hstore), 4);
    for (uint32_t i = 0; i < jsonb_count(hstore); i++) {
        Datum key = datum_string(OID_TEXT, jsonb_key_at(hstore, i)),
              value = hstore_value(hstore, i);
        io_send_datum(out, &key, io);
        io_send_datum(out, &value, io);
    }
}

const TypeOps hstore_ops = {.io = {hstore_input, hstore_output, hstore_receive, hstore_send}};

CAST_KERNEL(cast_array_hstore)
{
    Status st = OK;
    ArrayView view;
    void *texts;

    array_view(datum_str(in), &view);
    if (view.dimensions > 2 || (view.dimensions == 2 ? view.lengths[1] != 2 : view.count % 2 != 0))
        FAIL(call->ctx, E_ARRAY_SUBSCRIPT,
             "array must have two columns or an even number of elements");
    TRY(scope_alloc_data(call->ctx, call->scope, (view.count + 1) * sizeof(Datum), &texts));
    for (uint32_t i = 0; i < view.count; i++)
        ((Datum *)texts)[i] = array_get(&view, i);
    TRY(hstore_make(call->ctx, call->scope, texts, view.count, out));
done:
    return st;
}
