// SPDX-License-Identifier: Apache-2.0
//
// Query parameters are options, or filters of the form COLUMN=[not.]OPERATOR.VALUE.
// See row_request.h.
#include "http/api/row_request.h"

#include "http/text.h"
#include "server/wire.h"

/* An operator whose name ends in a dot takes a value. */
static const struct {
    const char *name, *sql;
} operators[] = {
    {"eq.", "="},
    {"neq.", "<>"},
    {"lt.", "<"},
    {"lte.", "<="},
    {"gt.", ">"},
    {"gte.", ">="},
    {"like.", "LIKE"},
    {"ilike.", "ILIKE"},
    {"in.", "= ANY"},
    {"contains.", "@>"},
    {"is.null", "IS NULL"},
    {"is.true", "IS TRUE"},
    {"is.false", "IS FALSE"},
};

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

uint32_t row_request_bind(RowRequest *request, Str value)
{
    wire_put_int32(request->params, (int32_t)value.len);
    strbuf_append_str(request->params, value);
    return ++request->params_count;
}

StrBuf *row_request_and(RowRequest *request)
{
    strbuf_append_c(request->where, request->where->len ? " AND " : " WHERE ");
    return request->where;
}

static Status add_filter(Ctx *ctx, RowRequest *request, Str column, Str value)
{
    bool negates = http_skip(&value, "not.");

    if (column.len > 2 && column.ptr[0] == '"' && column.ptr[column.len - 1] == '"')
        column = str_make(column.ptr + 1, column.len - 2); /* it is named like an option */
    for (size_t i = 0; i < ARRAY_COUNT(operators); i++) {
        const char *name = operators[i].name;
        bool takes_value = name[strlen(name) - 1] == '.';

        if (takes_value ? !http_skip(&value, name) : !str_is(value, name))
            continue;
        if (strcmp(name, "in.") == 0 && value.len >= 2 && value.ptr[0] == '(' &&
            value.ptr[value.len - 1] == ')')
            value =
                str_from(scope_printf(request->scope, "{%.*s}", (int)value.len - 2, value.ptr + 1));
        strbuf_printf(row_request_and(request), "%st.%s %s", negates ? "NOT " : "",
                      row_request_quote(request, column), operators[i].sql);
        if (takes_value)
            strbuf_printf(request->where, " ($%u)", row_request_bind(request, value));
        return OK;
    }
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                       "the filter on %s needs an operator, as in eq.5 or is.null",
                       row_request_quote(request, column));
}

static Str *find_option(RowRequest *request, Str name)
{
    return str_is(name, "select")        ? &request->select
           : str_is(name, "order")       ? &request->order
           : str_is(name, "limit")       ? &request->limit
           : str_is(name, "after")       ? &request->after
           : str_is(name, "schema")      ? &request->schema
           : str_is(name, "database")    ? &request->database
           : str_is(name, "consistency") ? &request->consistency
                                         : NULL;
}

Status row_request_parse(Ctx *ctx, Scope *scope, Str table, Str query, RowRequest *out)
{
    Status st = OK;
    StrBuf *columns = http_buffer(scope);

    *out = (RowRequest){.scope = scope, .where = http_buffer(scope), .params = http_buffer(scope)};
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
            TRY(add_filter(ctx, out, name, value));
    }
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
