// SPDX-License-Identifier: Apache-2.0
//
// Query parameters are options, or the filters of row_filter.c.
// See row_request.h.
#include "http/api/row_request.h"

#include "http/query/fields.h"
#include "http/query/value.h"
#include "http/text.h"
#include "server/wire.h"

const char *row_request_quote(const RowRequest *request, Str name)
{
    char *quoted = scope_alloc(request->scope, 2 * name.len + 3), *at = quoted;

    *at++ = '"';
    for (size_t i = 0; i < name.len; i++) {
        if (name.ptr[i] == '"')
            *at++ = '"';
        *at++ = name.ptr[i];
    }
    *at = '"';
    return quoted;
}

static uint32_t bind_forms(RowRequest *request, Str as_array, Str as_json)
{
    wire_put_int32(request->params, (int32_t)as_array.len);
    strbuf_append_str(request->params, as_array);
    wire_put_int32(request->json_params, (int32_t)as_json.len);
    strbuf_append_str(request->json_params, as_json);
    return request->texts_count = ++request->params_count;
}

uint32_t row_request_bind(RowRequest *request, Str value)
{
    return bind_forms(request, value, value);
}

uint32_t row_request_bind_value(Ctx *ctx, RowRequest *request, Str value)
{
    StrBuf *literal = http_buffer(request->scope);
    JsonValue array;

    if (value.len == 0 || value.ptr[0] != '[')
        return bind_forms(request, value, value);
    if (fields_check_json(ctx, value, &array) == OK &&
        value_put_parameter(ctx, literal, array) == OK)
        return bind_forms(request, strbuf_str(literal), value);
    error_clear(ctx); /* such as a range */
    return bind_forms(request, value, value);
}

StrBuf *row_request_and(RowRequest *request)
{
    strbuf_append_c(request->where, request->where->len ? " AND " : " WHERE ");
    return request->where;
}

const char *row_request_order_by(const RowRequest *request)
{
    StrBuf *sql = http_buffer(request->scope);

    for (uint32_t i = 0; i < request->keys.count; i++) {
        const RowKey *key = &request->keys.data[i];

        strbuf_printf(sql, "%s%s%s", i ? ", " : " ORDER BY ", key->sql,
                      key->descends ? " DESC" : "");
        if (key->has_nulls_first != key->descends)
            strbuf_append_c(sql, key->has_nulls_first ? " NULLS FIRST" : " NULLS LAST");
    }
    return strbuf_c(sql);
}

static Str *find_option(RowRequest *request, Str name)
{
    const struct {
        const char *name;
        Str *value;
    } options[] = {
        {"select", &request->select},
        {"order", &request->order},
        {"limit", &request->limit},
        {"after", &request->after},
        {"schema", &request->schema},
        {"database", &request->database},
        {"consistency", &request->consistency},
        {"offset", &request->offset},
        {"shape", &request->shape},
        {"on_conflict", &request->on_conflict},
        {"duplicates", &request->duplicates},
    };

    for (size_t i = 0; i < ARRAY_COUNT(options); i++) {
        if (str_is(name, options[i].name))
            return options[i].value;
    }
    return NULL;
}

Status row_request_parse(Ctx *ctx, Scope *scope, Str table, Str query, RowRequest *out)
{
    Status st = OK;
    StrBuf *columns = http_buffer(scope);

    *out = (RowRequest){.scope = scope,
                        .where = http_buffer(scope),
                        .params = http_buffer(scope),
                        .json_params = http_buffer(scope)};
    TRY(http_unescape(ctx, scope, table, false, &out->table));
    while (query.len) {
        Str pair = http_split(&query, '&'), name, value;

        if (pair.len == 0)
            continue;
        TRY(http_unescape(ctx, scope, http_split(&pair, '='), true, &name));
        TRY(http_unescape(ctx, scope, pair, true, &value));
        Str *option = find_option(out, name);
        if (option && (option->ptr || value.len == 0))
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"%s\" needs exactly one value", name.ptr);
        if (option)
            *option = value;
        else
            TRY(row_request_filter(ctx, out, name, value));
    }
    TRY(row_request_order(ctx, out));
    if (out->shape.len && !str_is(out->shape, "arrays") && !str_is(out->shape, "objects"))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"shape\" must be arrays or objects");
    for (Str rest = out->select; rest.len;)
        strbuf_printf(columns, "%st.%s", columns->len ? ", " : "",
                      row_request_quote(out, http_split(&rest, ',')));
    out->columns = columns->len ? strbuf_c(columns) : "t.*";
    out->relation = row_request_quote(out, out->table);
    if (out->schema.len)
        out->relation =
            scope_printf(scope, "%s.%s", row_request_quote(out, out->schema), out->relation);
done:
    return st;
}
