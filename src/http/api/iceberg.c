// SPDX-License-Identifier: Apache-2.0
//
// The read-only part of the Iceberg REST catalog. Each database is a catalog at /iceberg/DATABASE,
// and its schemas are the namespaces. A route is one SQL statement that gives the response as a
// JSON value, or no row if the role can read nothing of that name. See api.h.
#include "http/api/api.h"
#include "http/text.h"
#include "os/clock.h"
#include "os/crypto.h"
#include "server/wire.h"

#define READABLE                                                       \
    "FROM dbaspot.iceberg_tables WHERE metadata_location IS NOT NULL " \
    "AND pg_catalog.has_table_privilege(table_oid, 'SELECT') "         \
    "AND pg_catalog.has_schema_privilege(table_schema::text, 'USAGE') "
#define IN_NAMESPACE READABLE "AND table_schema::text = $1 "
#define OBJECT       "pg_catalog.json_build_object"
#define CONFIG                                                                              \
    "{\"defaults\":{\"token-exchange-enabled\":\"false\"},\"overrides\":{},\"endpoints\":[" \
    "\"GET /v1/{prefix}/namespaces\",\"GET /v1/{prefix}/namespaces/{namespace}\","          \
    "\"HEAD /v1/{prefix}/namespaces/{namespace}\","                                         \
    "\"GET /v1/{prefix}/namespaces/{namespace}/tables\","                                   \
    "\"GET /v1/{prefix}/namespaces/{namespace}/tables/{table}\","                           \
    "\"HEAD /v1/{prefix}/namespaces/{namespace}/tables/{table}\"]}"

/* The segments of "/iceberg/DATABASE/v1/namespaces/NAMESPACE/tables/TABLE". */
enum { AT_DATABASE = 2, AT_NAMESPACE = 5, AT_TABLE = 7 };

static Status read_segment(Ctx *ctx, const ApiCall *call, uint32_t at, Str *out)
{
    Str rest = call->connection->request->path;

    while (at-- > 0)
        http_split(&rest, '/');
    /* Iceberg's Java client encodes segments as forms are encoded, with "+" for a space. */
    return http_unescape(ctx, call->query.scope, http_split(&rest, '/'), true, out);
}

/* Of a query string or a form; empty if absent. */
static Status read_member(Ctx *ctx, Scope *scope, Str form, const char *name, Str *out)
{
    *out = STR("");
    while (form.len) {
        Str value = http_split(&form, '&');
        if (str_is(http_split(&value, '='), name))
            return http_unescape(ctx, scope, value, true, out);
    }
    return OK;
}

// --- the catalog --------------------------------------------------------------------------------

static const char *exception_of(int status, const Failure *failure)
{
    switch (status) {
    case 400: return "BadRequestException";
    case 401: return "NotAuthorizedException";
    case 403: return "ForbiddenException";
    case 404:
        return strcmp(failure->sqlstate, "42P01") == 0 ? "NoSuchTableException"
                                                       : "NoSuchNamespaceException";
    case 503: return "ServiceUnavailableException";
    default: return "RESTException";
    }
}

void api_iceberg_refuse(HttpConnection *connection, const Failure *failure)
{
    int status = http_failure_status(failure);
    const char *body =
        scope_printf(connection->request->scope, "{\"error\":{\"type\":\"%s\",\"code\":%d,%s}\n",
                     exception_of(status, failure), status, failure->json + 1);

    http_respond(connection, status, MEDIA_JSON, NULL, str_from(body));
}

/* The output has three lines: the columns, the row as an array, and a summary. */
static void put_value(ApiCall *call)
{
    Query *query = &call->query;
    Str lines = str_copy(query->scope, strbuf_str(query->encoder.out));

    if (!query->failure && query->encoder.rows_count == 0)
        query->failure = call->state;
    if (query->failure)
        return;
    http_split(&lines, '\n');
    Str row = http_split(&lines, '\n');
    ASSERT(row.len >= 2);
    strbuf_printf(api_replace_output(call), "%.*s\n", (int)row.len - 2, row.ptr + 1);
    query->encoder.format = RESULT_JSON;
    if (strcmp(call->connection->request->method, "HEAD") == 0)
        call->status = 204;
}

static void hold_output(Query *query UNUSED)
{
}

/* The names in the path, up to the segment `last`, are the parameters. */
static Status run(Ctx *ctx, ApiCall *call, const char *sql, uint32_t last)
{
    Status st = OK;
    Query *query = &call->query;
    StrBuf *params = http_buffer(query->scope);
    QueryStatement statement = {.sql = str_from(sql)};
    Str name;

    TRY(read_segment(ctx, call, AT_DATABASE, &query->access.database));
    for (uint32_t at = AT_NAMESPACE; at <= last; at += AT_TABLE - AT_NAMESPACE) {
        TRY(read_segment(ctx, call, at, &name));
        wire_put_int32(params, (int32_t)name.len);
        strbuf_append_str(params, name);
        statement.params_count++;
    }
    statement.params = strbuf_str(params);
    array_push(query->scope, &query->statements, statement);
    Failure *absent = call->state = scope_new(query->scope, Failure);
    if (last == AT_TABLE)
        *absent = *failure_new(query->scope, E_UNDEFINED_TABLE, "no such published table");
    else
        *absent = *failure_new(query->scope, E_INVALID_SCHEMA_NAME,
                               "no such schema with published tables");
    query->access.is_read_only = true;
    query->encoder.format = RESULT_JSON_LINES;
    call->events.progress = hold_output;
    call->finish = put_value;
    api_run(call);
done:
    return st;
}

Status api_iceberg_config(Ctx *ctx, ApiCall *call)
{
    return run(ctx, call, "SELECT '" CONFIG "'::pg_catalog.json", AT_DATABASE);
}

Status api_iceberg_namespaces(Ctx *ctx, ApiCall *call)
{
    Str parent;
    Status st =
        read_member(ctx, call->query.scope, call->connection->request->query, "parent", &parent);

    if (st != OK)
        return st;
    if (parent.len) /* schemas are not nested */
        return run(ctx, call, "SELECT '{\"namespaces\":[]}'::pg_catalog.json", AT_DATABASE);
    return run(ctx, call,
               "SELECT " OBJECT "('namespaces', ARRAY(SELECT pg_catalog.json_build_array("
               "table_schema) " READABLE "GROUP BY table_schema ORDER BY table_schema))",
               AT_DATABASE);
}

Status api_iceberg_namespace(Ctx *ctx, ApiCall *call)
{
    return run(ctx, call,
               "SELECT " OBJECT "('namespace', ARRAY[table_schema], 'properties', " OBJECT
               "()) " IN_NAMESPACE "LIMIT 1",
               AT_NAMESPACE);
}

Status api_iceberg_tables(Ctx *ctx, ApiCall *call)
{
    return run(
        ctx, call,
        "SELECT " OBJECT "('identifiers', pg_catalog.array_agg(" OBJECT
        "('namespace', ARRAY[table_schema], 'name', table_name) ORDER BY table_name)) " IN_NAMESPACE
        "GROUP BY table_schema",
        AT_NAMESPACE);
}

Status api_iceberg_table(Ctx *ctx, ApiCall *call)
{
    return run(
        ctx, call,
        "SELECT pg_catalog.dbaspot_iceberg_metadata(table_oid::pg_catalog.regclass) " IN_NAMESPACE
        "AND table_name::text = $2",
        AT_TABLE);
}

// --- OAuth's client credentials grant, with a role's name and password --------------------------

void api_iceberg_refuse_grant(HttpConnection *connection, const Failure *failure)
{
    int status = http_failure_status(failure);
    const char *body = scope_printf(
        connection->request->scope, "{\"error\":\"%s\",\"error_description\":\"%s\",%s\n",
        status == 401 ? "invalid_client" : "invalid_request",
        status == 401 ? "wrong role or password" : "see the member message", failure->json + 1);

    http_respond(connection, status, MEDIA_JSON, NULL, str_from(body));
}

static void put_token(ApiCall *call)
{
    if (call->query.failure == NULL)
        strbuf_printf(api_replace_output(call),
                      "{\"access_token\":\"%s\",\"token_type\":\"bearer\",\"expires_in\":%lld,"
                      "\"issued_token_type\":\"urn:ietf:params:oauth:token-type:access_token\"}\n",
                      call->query.access.token.ptr,
                      (long long)(call->query.lease.until_s - clock_wall_us() / 1000000));
}

static Status read_credentials(Ctx *ctx, ApiCall *call, Str form)
{
    Status st = OK;
    Scope *scope = call->query.scope;
    Access *access = &call->query.access;
    Str header = call->connection->request->headers[HEADER_AUTHORIZATION], pair;
    size_t bad_at;

    TRY(read_member(ctx, scope, form, "client_id", &access->user));
    TRY(read_member(ctx, scope, form, "client_secret", &access->password));
    if (access->password.len || !str_equal_nocase(http_split(&header, ' '), STR("Basic")))
        goto done;
    if (!crypto_base64_decode(scope, str_trim(header), &pair) || !str_utf8_valid(pair, &bad_at))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "the credentials are not base64 of UTF-8");
    access->user = str_from(str_to_c(scope, http_split(&pair, ':')));
    access->password = str_from(pair.len ? str_to_c(scope, pair) : "");
done:
    return st;
}

Status api_iceberg_token(Ctx *ctx, ApiCall *call)
{
    Status st = OK;
    Access *access = &call->query.access;
    Str form = strbuf_str(&call->connection->request->body), grant;

    TRY(read_member(ctx, call->query.scope, form, "grant_type", &grant));
    if (!str_is(grant, "client_credentials"))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "grant_type must be client_credentials");
    TRY(read_credentials(ctx, call, form));
    if (access->user.len == 0 || access->user.len > NAME_BYTES_MAX ||
        access->password.len > PASSWORD_BYTES_MAX)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "client_id and client_secret must be a role's name and password");
    TRY(read_segment(ctx, call, AT_DATABASE, &access->database));
    call->finish = put_token;
    api_run(call);
done:
    return st;
}
