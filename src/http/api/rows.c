// SPDX-License-Identifier: Apache-2.0
//
// The row routes, each one SQL statement. Pages follow the primary key, and a cursor is the key of
// a page's last row. Written values are converted by json_populate_record. See api.h.
#include "http/api/api.h"
#include "http/api/row_request.h"
#include "http/text.h"
#include "session/gateway/gateway.h"

#define PAGE_ROWS 100
/* A cast would find the built-in type if the table is named like one. */
#define NULL_ROW  "(SELECT \"*row\" FROM %s \"*row\" LIMIT 0)"

static Status read_url(Ctx *ctx, ApiCall *call, RowRequest **out)
{
    Query *query = &call->query;
    RowRequest *request = *out = call->state = scope_new(query->scope, RowRequest);
    Status st = row_request_parse(ctx, query->scope, call->segment,
                                  call->connection->request->query, request);

    query->access.database = request->database;
    query->access.consistency = request->consistency;
    api_negotiate_format(call);
    return st;
}

static void add_statement(Query *query, const RowRequest *request, const char *sql)
{
    array_push(query->scope, &query->statements,
               (QueryStatement){.sql = str_from(sql),
                                .params = strbuf_str(request->params),
                                .params_count = request->params_count});
}

// --- reading ------------------------------------------------------------------------------------

static const char *list_keys(const RowRequest *request, const Str *keys, uint32_t count,
                             const char *suffix)
{
    StrBuf *list = http_buffer(request->scope);

    for (uint32_t i = 0; i < count; i++)
        strbuf_printf(list, "%st.%s%s", i ? ", " : "", row_request_quote(request, keys[i]), suffix);
    return strbuf_c(list);
}

static Status add_cursor(Ctx *ctx, RowRequest *request, const Str *keys, uint32_t count,
                         char direction)
{
    Str *values = scope_new_array(request->scope, Str, count + 1);
    WireReader reader = {0};

    reader.bad = !http_unhex(request->scope, request->after, &reader.rest);
    for (uint32_t i = 0; i < count; i++)
        values[i] = wire_read_bytes(&reader, (uint32_t)wire_read_int32(&reader));
    if (reader.bad || reader.rest.len)
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "\"after\" is not a cursor of this table");
    strbuf_printf(row_request_and(request), "(%s) %c (", list_keys(request, keys, count, ""),
                  direction);
    for (uint32_t i = 0; i < count; i++)
        strbuf_printf(request->where, "$%u%c", row_request_bind(request, values[i]),
                      i + 1 < count ? ',' : ')');
    return OK;
}

static Status prepare_select(Ctx *ctx, Query *query, Session *session)
{
    Status st = OK;
    RowRequest *request = OWNER_OF(query, ApiCall, query)->state;
    bool descends = str_is(request->order, "desc");
    Str *keys = NULL;
    uint32_t count;

    if (!session_primary_key(session, query->scope, request->schema, request->table, &keys, &count))
        FAIL(ctx, E_UNDEFINED_TABLE, "relation %s does not exist", request->relation);
    if (count == 0 && (request->after.len || request->order.len))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"after\" and \"order\" need a primary key");
    if (request->after.len)
        TRY(add_cursor(ctx, request, keys, count, descends ? '<' : '>'));
    query->encoder.key_count = count;
    add_statement(query, request,
                  scope_printf(query->scope, "SELECT %s%s%s FROM %s t%s%s%s LIMIT %lld",
                               request->columns, count ? ", " : "",
                               list_keys(request, keys, count, ""), request->relation,
                               strbuf_c(request->where), count ? " ORDER BY " : "",
                               list_keys(request, keys, count, descends ? " DESC" : ""),
                               (long long)query->encoder.page_rows));
    if (count == 0) /* "next": null would claim that there are no more rows */
        query->encoder.page_rows = 0;
done:
    return st;
}

Status api_select_rows(Ctx *ctx, ApiCall *call)
{
    Status st = OK;
    int64_t limit = PAGE_ROWS;
    RowRequest *request;

    TRY(read_url(ctx, call, &request));
    if (request->limit.len && (!http_parse_count(request->limit, &limit) || limit == 0))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"limit\" must be a positive integer");
    if (request->order.len && !str_is(request->order, "asc") && !str_is(request->order, "desc"))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"order\" must be asc or desc");
    call->query.encoder.page_rows = limit;
    call->query.access.is_read_only = true;
    call->events.prepare = prepare_select;
    api_run(call);
done:
    return st;
}

// --- writing ------------------------------------------------------------------------------------

static Status read_write_url(Ctx *ctx, ApiCall *call, bool needs_filter, RowRequest **out)
{
    Status st = OK;

    TRY(read_url(ctx, call, out));
    if ((*out)->limit.len || (*out)->order.len || (*out)->after.len)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"limit\", \"order\" and \"after\" are only for GET");
    if (needs_filter != ((*out)->where->len > 0))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             needs_filter ? "at least one filter is required" : "POST takes no filters");
done:
    return st;
}

typedef struct ColumnNames {
    ARRAY(const char *) quoted;
    StrMap *known;
} ColumnNames;

/* The first row names the columns. A row that lacked one would get NULL instead of its default. */
static Status read_row(Ctx *ctx, const RowRequest *request, JsonValue row, ColumnNames *names)
{
    Status st = OK;
    bool is_first = names->known == NULL, more;
    StrBuf name = {0};
    uint32_t count = 0;
    JsonValue value;
    JsonWalk walk;

    if (json_kind(row) != JSON_OBJECT)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "a row must be a JSON object");
    if (is_first)
        names->known = strmap_new(request->scope);
    for (json_walk(&walk, row);; strbuf_clear(&name), count++) {
        TRY(json_next(ctx, &walk, &name, &value, &more));
        if (!more || (!is_first && !strmap_get(names->known, strbuf_str(&name))))
            break;
        if (!is_first)
            continue;
        strmap_put(names->known, str_copy(request->scope, strbuf_str(&name)), names);
        array_push(request->scope, &names->quoted, row_request_quote(request, strbuf_str(&name)));
    }
    if (more || count == 0 || count != names->quoted.count)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "all rows must have the same members, and at least one");
done:
    strbuf_free(&name);
    return st;
}

static Status read_rows(Ctx *ctx, const RowRequest *request, JsonValue rows, ColumnNames *names)
{
    Status st = OK;
    JsonValue row;
    JsonWalk walk;
    bool more;

    for (json_walk(&walk, rows);;) {
        TRY(json_next(ctx, &walk, NULL, &row, &more));
        if (!more)
            break;
        TRY(read_row(ctx, request, row, names));
    }
    if (names->known == NULL)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "there are no rows to insert");
done:
    return st;
}

static void run_write(ApiCall *call, const RowRequest *request, const char *command)
{
    add_statement(&call->query, request,
                  scope_printf(request->scope, "%s%s RETURNING %s", command,
                               strbuf_c(request->where), request->columns));
    api_run(call);
}

Status api_insert_rows(Ctx *ctx, ApiCall *call)
{
    Status st = OK;
    StrBuf *list = http_buffer(call->query.scope);
    ColumnNames names = {0};
    RowRequest *request;
    JsonValue body;

    TRY(read_write_url(ctx, call, false, &request));
    TRY(fields_check_json(ctx, strbuf_str(&call->connection->request->body), &body));
    bool is_array = json_kind(body) == JSON_ARRAY;
    TRY((is_array ? read_rows : read_row)(ctx, request, body, &names));
    for (uint32_t i = 0; i < names.quoted.count; i++)
        strbuf_printf(list, "%s%s", i ? ", " : "", names.quoted.data[i]);
    const char *columns = strbuf_c(list);
    call->status = 201;
    run_write(call, request,
              scope_printf(request->scope,
                           "INSERT INTO %s AS t (%s) SELECT %s FROM "
                           "pg_catalog.json_populate_record%s(" NULL_ROW ", $%u)",
                           request->relation, columns, columns, is_array ? "set" : "",
                           request->relation, row_request_bind(request, body.bytes)));
done:
    return st;
}

Status api_update_rows(Ctx *ctx, ApiCall *call)
{
    Status st = OK;
    StrBuf *list = http_buffer(call->query.scope);
    ColumnNames names = {0};
    RowRequest *request;
    JsonValue body;

    TRY(read_write_url(ctx, call, true, &request));
    TRY(fields_check_json(ctx, strbuf_str(&call->connection->request->body), &body));
    TRY(read_row(ctx, request, body, &names));
    for (uint32_t i = 0; i < names.quoted.count; i++)
        strbuf_printf(list, "%s%s = given.%s", i ? ", " : "", names.quoted.data[i],
                      names.quoted.data[i]);
    run_write(call, request,
              scope_printf(request->scope,
                           "UPDATE %s t SET %s FROM pg_catalog.json_populate_record(" NULL_ROW
                           ", $%u) given",
                           request->relation, strbuf_c(list), request->relation,
                           row_request_bind(request, body.bytes)));
done:
    return st;
}

Status api_delete_rows(Ctx *ctx, ApiCall *call)
{
    RowRequest *request;
    Status st = read_write_url(ctx, call, true, &request);

    if (st == OK)
        run_write(call, request,
                  scope_printf(request->scope, "DELETE FROM %s t", request->relation));
    return st;
}
