// SPDX-License-Identifier: Apache-2.0
//
// The row routes and calls of functions, each one SQL statement. The primary key completes a page's
// order, and a cursor is the sort key of a page's last row, as text that no setting changes.
// Without a primary key, a cursor is the number of rows before the page.
// Written values are converted by json_populate_record. See api.h.
#include "http/api/api.h"
#include "http/api/row_request.h"
#include "http/lookup.h"
#include "http/text.h"

#define PAGE_ROWS     100
#define ARGUMENTS_MAX 100

static Status read_url(Ctx *ctx, ApiCall *call, RowRequest **out)
{
    Query *query = &call->query;
    RowRequest *request = *out = call->state = scope_new(query->scope, RowRequest);
    Status st = row_request_parse(ctx, query->scope, call->segment,
                                  call->connection->request->query, request);

    query->access.database = request->database;
    query->access.consistency = request->consistency;
    query->encoder.has_objects = str_is(request->shape, "objects");
    api_negotiate_format(call);
    return st;
}

static void add_statement(Query *query, const RowRequest *request, const char *sql)
{
    Str params = strbuf_str(request->params), json_params = strbuf_str(request->json_params);

    array_push(
        query->scope, &query->statements,
        (QueryStatement){.sql = str_from(sql),
                         .params = params,
                         .params_count = request->params_count,
                         .json_params = str_equal(params, json_params) ? STR("") : json_params,
                         .texts_count = request->texts_count});
}

// --- reading ------------------------------------------------------------------------------------

/* Each key is an argument of `function`, or only in parentheses if that is empty. */
static const char *list_keys(const RowRequest *request, const char *function)
{
    StrBuf *list = http_buffer(request->scope);

    for (uint32_t i = 0; i < request->keys.count; i++)
        strbuf_printf(list, "%s%s(%s)", i ? ", " : "", function, request->keys.data[i].sql);
    return strbuf_c(list);
}

/* Keys with their own directions and NULLs: beyond the first, or equal to it and beyond the rest.
 * A parameter of 0 stands for NULL. IS NULL would also hold for a row whose fields are all NULL. */
static void put_beyond(StrBuf *out, const RowKey *key, const uint32_t *param, uint32_t count)
{
    if (*param)
        strbuf_printf(out, "(%s %c $%u", key->sql, key->descends ? '<' : '>', *param);
    else if (key->has_nulls_first)
        strbuf_printf(out, "(%s IS DISTINCT FROM NULL", key->sql);
    else
        strbuf_append_c(out, "(false");
    if (*param && key->is_nullable && !key->has_nulls_first)
        strbuf_printf(out, " OR %s IS NOT DISTINCT FROM NULL", key->sql);
    if (count > 1) {
        if (*param)
            strbuf_printf(out, " OR %s = $%u AND ", key->sql, *param);
        else
            strbuf_printf(out, " OR %s IS NOT DISTINCT FROM NULL AND ", key->sql);
        put_beyond(out, key + 1, param + 1, count - 1);
    }
    strbuf_append_char(out, ')');
}

static Status add_cursor(Ctx *ctx, RowRequest *request)
{
    const RowKey *keys = request->keys.data;
    uint32_t count = request->keys.count;
    uint32_t *params = scope_new_array(request->scope, uint32_t, count);
    WireReader reader = {0};

    reader.bad = !http_unhex(request->scope, request->after, &reader.rest);
    for (uint32_t i = 0; i < count && !reader.bad; i++) {
        int32_t length = wire_read_int32(&reader);
        if (length != -1 || !keys[i].is_nullable)
            params[i] = row_request_bind(request, wire_read_bytes(&reader, (uint32_t)length));
    }
    if (reader.bad || reader.rest.len)
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "\"after\" is not a cursor of this table and order");
    if (keys[0].is_nullable) {
        put_beyond(row_request_and(request), keys, params, count);
        return OK;
    }
    /* The primary key alone, in a form that its index serves. */
    strbuf_printf(row_request_and(request), "(%s) %c (", list_keys(request, ""),
                  request->descends ? '<' : '>');
    for (uint32_t i = 0; i < count; i++)
        strbuf_printf(request->where, "$%u%c", params[i], i + 1 < count ? ',' : ')');
    return OK;
}

static Status find_primary_key(Ctx *ctx, Session *session, const RowRequest *request,
                               PrimaryKey *out)
{
    if (session_primary_key(session, request->scope, request->schema, request->table, out))
        return OK;
    return error_raise(ctx, E_UNDEFINED_TABLE, "relation %s does not exist", request->relation);
}

/* " LIMIT n OFFSET m", or parts of it. The request's offset is added to *skipped. */
static Status read_window(Ctx *ctx, const RowRequest *request, int64_t *limit, int64_t *skipped,
                          const char **out)
{
    Status st = OK;
    StrBuf *sql = http_buffer(request->scope);
    int64_t offset = 0;

    if (request->limit.len && (!http_parse_count(request->limit, limit) || *limit == 0))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"limit\" must be a positive integer");
    if (request->offset.len && !http_parse_count(request->offset, &offset))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"offset\" must be a non-negative integer");
    *skipped += offset;
    if (*limit)
        strbuf_printf(sql, " LIMIT %lld", (long long)*limit);
    if (*skipped)
        strbuf_printf(sql, " OFFSET %lld", (long long)*skipped);
    *out = strbuf_c(sql);
done:
    return st;
}

/* Rows whose text is equal are interchangeable, so that text makes any order total. */
static Status prepare_keyless(Ctx *ctx, RowRequest *request, int64_t *skipped)
{
    if (request->order.len && !request->keys.count)
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "an \"order\" without columns needs a primary key");
    if (request->after.len && !http_parse_count(request->after, skipped))
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "\"after\" is not a cursor of this table and order");
    if (request->keys.count) {
        RowKey row = {
            .sql = scope_printf(request->scope, "ROW(%s)::pg_catalog.text", request->columns)};
        array_push(request->scope, &request->keys, row);
    }
    return OK;
}

/* If it fails on a pooled session, it runs again on a new one. So it changes a copy. */
static Status prepare_select(Ctx *ctx, Query *query, Session *session)
{
    Status st = OK;
    const RowRequest *given = OWNER_OF(query, ApiCall, query)->state;
    RowRequest copy = *given, *request = &copy;
    int64_t limit = PAGE_ROWS, skipped = 0;
    const char *window;
    PrimaryKey primary;

    strbuf_append_str(copy.params = http_buffer(query->scope), strbuf_str(given->params));
    strbuf_append_str(copy.json_params = http_buffer(query->scope), strbuf_str(given->json_params));
    TRY(find_primary_key(ctx, session, request, &primary));
    uint32_t count = primary.has_children ? 0 : primary.count;

    if (count == 0)
        TRY(prepare_keyless(ctx, request, &skipped));
    TRY(read_window(ctx, request, &limit, &skipped, &window));
    for (uint32_t i = 0; i < count; i++) {
        RowKey key = {
            scope_printf(query->scope, "t.%s", row_request_quote(request, primary.names[i])),
            request->descends, request->descends, false};
        array_push(query->scope, &request->keys, key);
    }
    if (count && request->after.len)
        TRY(add_cursor(ctx, request));
    query->encoder.page_rows = limit;
    query->encoder.keyless_cursor = scope_printf(query->scope, "%lld", (long long)skipped + limit);
    query->encoder.key_count = count ? request->keys.count : 0;
    add_statement(query, request,
                  scope_printf(query->scope, "SELECT %s%s%s FROM %s t%s%s%s", request->columns,
                               count ? ", " : "",
                               count ? list_keys(request, "pg_catalog.dbaspot_exact_text") : "",
                               request->relation, strbuf_c(request->where),
                               row_request_order_by(request), window));
done:
    return st;
}

static Status refuse_upsert(Ctx *ctx, const RowRequest *request)
{
    if (request->on_conflict.len == 0 && request->duplicates.len == 0)
        return OK;
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                       "\"on_conflict\" and \"duplicates\" are only for inserting");
}

Status api_select_rows(Ctx *ctx, ApiCall *call)
{
    Status st = OK;
    RowRequest *request;

    TRY(read_url(ctx, call, &request));
    TRY(refuse_upsert(ctx, request));
    call->query.access.is_read_only = true;
    call->events.prepare = prepare_select;
    api_run(call);
done:
    return st;
}

// --- functions ----------------------------------------------------------------------------------

/* An object's members are named arguments, and an array's elements positional ones. */
static Status read_arguments(Ctx *ctx, RowRequest *request, JsonValue body, StrBuf *sql)
{
    Status st = OK;
    StrBuf *name = json_kind(body) == JSON_OBJECT ? http_buffer(request->scope) : NULL;
    JsonValue value;
    JsonWalk walk;
    bool more;

    if ((!name && json_kind(body) != JSON_ARRAY) || json_count(body) > ARGUMENTS_MAX)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "the arguments are a JSON object or array of at most %d values", ARGUMENTS_MAX);
    for (json_walk(&walk, body);;) {
        TRY(json_next(ctx, &walk, name, &value, &more));
        if (!more)
            break;
        strbuf_append_c(sql, sql->len ? ", " : "");
        if (name) {
            strbuf_printf(sql, "%s => ", row_request_quote(request, strbuf_str(name)));
            strbuf_clear(name);
        }
        strbuf_printf(sql, "$%u", ++request->params_count);
        TRY(fields_put_parameter(ctx, value, request->params, request->json_params));
    }
done:
    return st;
}

Status api_call_function(Ctx *ctx, ApiCall *call)
{
    Status st = OK;
    Query *query = &call->query;
    StrBuf *arguments = http_buffer(query->scope);
    RowRequest *request;
    const char *window;
    int64_t limit = 0;
    JsonValue body;

    TRY(read_url(ctx, call, &request));
    TRY(refuse_upsert(ctx, request));
    if (request->after.len || (request->order.len && !request->keys.count))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "a function has no key: \"order\" needs columns, and \"after\" is not allowed");
    TRY(read_window(ctx, request, &limit, &(int64_t){0}, &window));
    TRY(fields_check_json(ctx, strbuf_str(&call->connection->request->body), &body));
    TRY(read_arguments(ctx, request, body, arguments));
    add_statement(query, request,
                  scope_printf(query->scope, "SELECT %s FROM (SELECT * FROM %s(%s)) t%s%s%s",
                               request->columns, request->relation, strbuf_c(arguments),
                               strbuf_c(request->where), row_request_order_by(request), window));
    api_run(call);
done:
    return st;
}

// --- writing ------------------------------------------------------------------------------------

static Status read_write_url(Ctx *ctx, ApiCall *call, bool needs_filter, RowRequest **out)
{
    Status st = OK;

    TRY(read_url(ctx, call, out));
    if ((*out)->limit.len || (*out)->order.len || (*out)->after.len || (*out)->offset.len)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "\"limit\", \"offset\", \"order\" and \"after\" are only for GET");
    if (needs_filter)
        TRY(refuse_upsert(ctx, *out));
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

static void add_write(Query *query, const RowRequest *request, const char *command)
{
    add_statement(query, request,
                  scope_printf(request->scope, "%s%s RETURNING %s", command,
                               strbuf_c(request->where), request->columns));
}

/* An INSERT or UPDATE of the body's values. */
typedef struct Write {
    RowRequest *request;
    ColumnNames names;
    uint32_t body_param;
    bool has_many_rows;
} Write;

/* The body as rows of the relation's type. The cast names the schema, or it would find the built-in
 * type if the relation is named like one. A subquery has no need of that, but takes the privilege
 * to read all columns; it serves only while this node does not know the relation. */
static const char *body_as_rows(Session *session, const Write *write)
{
    const RowRequest *request = write->request;
    Scope *scope = request->scope;
    Str schema = session_relation_schema(session, scope, request->schema, request->table);
    const char *null_row =
        schema.len
            ? scope_printf(scope, "NULL::%s.%s", row_request_quote(request, schema),
                           row_request_quote(request, request->table))
            : scope_printf(scope, "(SELECT \"*row\" FROM %s \"*row\" LIMIT 0)", request->relation);

    return scope_printf(scope, "pg_catalog.json_populate_record%s(%s, $%u)",
                        write->has_many_rows ? "set" : "", null_row, write->body_param);
}

/* Without "on_conflict", an update is for duplicates of the primary key, and any duplicate is
 * ignored. */
static Status put_conflict_clause(Ctx *ctx, Session *session, const Write *write, StrBuf *out)
{
    Status st = OK;
    const RowRequest *request = write->request;
    bool ignores = str_is(request->duplicates, "ignore");
    StrBuf *target = http_buffer(request->scope);
    PrimaryKey primary = {0};

    if (!ignores && request->on_conflict.len == 0) {
        TRY(find_primary_key(ctx, session, request, &primary));
        if (primary.count == 0)
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "%s has no primary key: give \"on_conflict\"",
                 request->relation);
    }
    for (uint32_t i = 0; i < primary.count; i++)
        strbuf_printf(target, "%c%s", i ? ',' : '(', row_request_quote(request, primary.names[i]));
    for (Str rest = request->on_conflict; rest.len;)
        strbuf_printf(target, "%c%s", target->len ? ',' : '(',
                      row_request_quote(request, http_split(&rest, ',')));
    strbuf_printf(out, " ON CONFLICT %s%s DO %s", strbuf_c(target), target->len ? ")" : "",
                  ignores ? "NOTHING" : "UPDATE SET ");
    for (uint32_t i = 0; !ignores && i < write->names.quoted.count; i++) {
        const char *column = write->names.quoted.data[i];
        strbuf_printf(out, "%s%s = excluded.%s", i ? ", " : "", column, column);
    }
done:
    return st;
}

static Status prepare_insert(Ctx *ctx, Query *query, Session *session)
{
    Status st = OK;
    const Write *write = OWNER_OF(query, ApiCall, query)->state;
    const RowRequest *request = write->request;
    StrBuf *columns = http_buffer(query->scope), *sql = http_buffer(query->scope);

    for (uint32_t i = 0; i < write->names.quoted.count; i++)
        strbuf_printf(columns, "%s%s", i ? ", " : "", write->names.quoted.data[i]);
    strbuf_printf(sql, "INSERT INTO %s AS t (%s) SELECT %s FROM %s", request->relation,
                  strbuf_c(columns), strbuf_c(columns), body_as_rows(session, write));
    if (request->duplicates.len || request->on_conflict.len)
        TRY(put_conflict_clause(ctx, session, write, sql));
    add_write(query, request, strbuf_c(sql));
done:
    return st;
}

Status api_insert_rows(Ctx *ctx, ApiCall *call)
{
    Status st = OK;
    Write *write = scope_new(call->query.scope, Write);
    JsonValue body;

    TRY(read_write_url(ctx, call, false, &write->request));
    RowRequest *request = write->request;
    if (request->duplicates.len && !str_is(request->duplicates, "update") &&
        !str_is(request->duplicates, "ignore"))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "\"duplicates\" must be update or ignore");
    TRY(fields_check_json(ctx, strbuf_str(&call->connection->request->body), &body));
    write->has_many_rows = json_kind(body) == JSON_ARRAY;
    TRY((write->has_many_rows ? read_rows : read_row)(ctx, request, body, &write->names));
    write->body_param = row_request_bind(request, body.bytes);
    call->status = 201;
    call->state = write;
    call->events.prepare = prepare_insert;
    api_run(call);
done:
    return st;
}

static Status prepare_update(Ctx *ctx UNUSED, Query *query, Session *session)
{
    const Write *write = OWNER_OF(query, ApiCall, query)->state;
    StrBuf *sql = http_buffer(query->scope);

    strbuf_printf(sql, "UPDATE %s t SET ", write->request->relation);
    for (uint32_t i = 0; i < write->names.quoted.count; i++) {
        const char *column = write->names.quoted.data[i];
        strbuf_printf(sql, "%s%s = given.%s", i ? ", " : "", column, column);
    }
    strbuf_printf(sql, " FROM %s given", body_as_rows(session, write));
    add_write(query, write->request, strbuf_c(sql));
    return OK;
}

Status api_update_rows(Ctx *ctx, ApiCall *call)
{
    Status st = OK;
    Write *write = scope_new(call->query.scope, Write);
    JsonValue body;

    TRY(read_write_url(ctx, call, true, &write->request));
    TRY(fields_check_json(ctx, strbuf_str(&call->connection->request->body), &body));
    TRY(read_row(ctx, write->request, body, &write->names));
    write->body_param = row_request_bind(write->request, body.bytes);
    call->state = write;
    call->events.prepare = prepare_update;
    api_run(call);
done:
    return st;
}

Status api_delete_rows(Ctx *ctx, ApiCall *call)
{
    Status st = OK;
    RowRequest *request;

    TRY(read_write_url(ctx, call, true, &request));
    add_write(&call->query, request,
              scope_printf(request->scope, "DELETE FROM %s t", request->relation));
    api_run(call);
done:
    return st;
}
