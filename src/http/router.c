// SPDX-License-Identifier: Apache-2.0
//
// The table of routes, and the routes that need no session: probes, metrics and static files.
// See router.h; openapi.yaml describes the same routes for clients.
#include "http/router.h"

#include "http/api/api.h"
#include "http/assets.h"
#include "http/auth/throttle.h"
#include "http/socket/socket.h"
#include "http/text.h"

/* The editor injects style elements; scripts come only from this server. The argument is the origin
   at which the dashboard exchanges an authorization code for a token. */
#define ASSET_HEADERS                                                                         \
    "Cache-Control: no-cache\r\nContent-Security-Policy: default-src 'self'; img-src 'self' " \
    "data:; style-src 'self' 'unsafe-inline'; frame-ancestors 'none'; base-uri 'none'; "      \
    "form-action 'none'; connect-src 'self' %s\r\nReferrer-Policy: same-origin\r\n"

static Status serve_health(Ctx *ctx UNUSED, ApiCall *call)
{
    http_respond(call->connection, 200, MEDIA_JSON, NULL, STR("{\"status\":\"ok\"}\n"));
    return OK;
}

static Status serve_readiness(Ctx *ctx, ApiCall *call)
{
    bool is_of_node = str_is(call->connection->request->query, "scope=node");
    const char *reason = metrics_unready_reason(call->connection->loop->base, !is_of_node);

    if (reason)
        return error_raise(ctx, E_CANNOT_CONNECT_NOW, "%s", reason);
    return serve_health(ctx, call);
}

static Status serve_metrics(Ctx *ctx UNUSED, ApiCall *call)
{
    StrBuf *text = http_buffer(call->query.scope);

    metrics_expose(call->connection->loop->base, text);
    http_respond(call->connection, 200, "text/plain; version=0.0.4; charset=utf-8", NULL,
                 strbuf_str(text));
    return OK;
}

static const HttpAsset *find_asset(Str path)
{
    const HttpAsset *asset = http_assets;

    while (asset->path && !str_is(path, asset->path))
        asset++;
    return asset->path ? asset : NULL;
}

static Status serve_asset(Ctx *ctx UNUSED, ApiCall *call)
{
    const HttpRequest *request = call->connection->request;
    const HttpAsset *asset = find_asset(request->path);
    bool is_cached = http_list_has(request->headers[HEADER_IF_NONE_MATCH], str_from(asset->etag));

    http_respond(call->connection, is_cached ? 304 : 200, asset->media_type,
                 scope_printf(request->scope, ASSET_HEADERS "ETag: %s\r\n",
                              api_sign_in_origin(call), asset->etag),
                 str_make(asset->bytes, asset->size));
    return OK;
}

typedef struct HttpRoute {
    const char *method;
    const char *path; /* "*" stands for any segment; NULL: any asset's */
    enum { OPEN, RATE_LIMITED, WITH_TOKEN } access;
    Status (*serve)(Ctx *ctx, ApiCall *call);
    ApiRefuse refuse; /* for errors in another protocol's form; may be NULL */
} HttpRoute;

static const HttpRoute routes[] = {
    {"POST", "/v1/sql", WITH_TOKEN, api_sql, NULL},
    {"POST", "/v1/batch", WITH_TOKEN, api_batch, NULL},
    {"GET", "/v1/tables/*/rows", WITH_TOKEN, api_select_rows, NULL},
    {"POST", "/v1/tables/*/rows", WITH_TOKEN, api_insert_rows, NULL},
    {"PATCH", "/v1/tables/*/rows", WITH_TOKEN, api_update_rows, NULL},
    {"DELETE", "/v1/tables/*/rows", WITH_TOKEN, api_delete_rows, NULL},
    {"POST", "/v1/functions/*", WITH_TOKEN, api_call_function, NULL},
    {"GET", "/v1/branches", WITH_TOKEN, api_list_branches, NULL},
    {"POST", "/v1/branches", WITH_TOKEN, api_create_branch, NULL},
    {"POST", "/v1/branches/*/reset", WITH_TOKEN, api_reset_branch, NULL},
    {"DELETE", "/v1/branches/*", WITH_TOKEN, api_drop_branch, NULL},
    {"POST", "/v1/transactions", WITH_TOKEN, api_begin, NULL},
    {"POST", "/v1/transactions/*/sql", WITH_TOKEN, api_continue, NULL},
    {"POST", "/v1/transactions/*/commit", WITH_TOKEN, api_commit, NULL},
    {"POST", "/v1/transactions/*/rollback", WITH_TOKEN, api_rollback, NULL},
    {"POST", "/v1/login", RATE_LIMITED, api_login, NULL},
    {"GET", "/v1/oidc", RATE_LIMITED, api_describe_sign_in, NULL},
    {"POST", "/v1/logout", WITH_TOKEN, api_logout, NULL},
    {"GET", "/v1/ws", RATE_LIMITED, websocket_accept, NULL},
    {"POST", "/iceberg/*/v1/oauth/tokens", RATE_LIMITED, api_iceberg_token,
     api_iceberg_refuse_grant},
    {"GET", "/iceberg/*/v1/config", WITH_TOKEN, api_iceberg_config, api_iceberg_refuse},
    {"GET", "/iceberg/*/v1/namespaces", WITH_TOKEN, api_iceberg_namespaces, api_iceberg_refuse},
    {"GET", "/iceberg/*/v1/namespaces/*", WITH_TOKEN, api_iceberg_namespace, api_iceberg_refuse},
    {"GET", "/iceberg/*/v1/namespaces/*/tables", WITH_TOKEN, api_iceberg_tables,
     api_iceberg_refuse},
    {"GET", "/iceberg/*/v1/namespaces/*/tables/*", WITH_TOKEN, api_iceberg_table,
     api_iceberg_refuse},
    {"GET", "/healthz", OPEN, serve_health, NULL},
    {"GET", "/readyz", OPEN, serve_readiness, NULL},
    {"GET", "/metrics", OPEN, serve_metrics, NULL},
    {"GET", NULL, OPEN, serve_asset, NULL},
};

/* *segment: the last variable one. */
static bool matches(const HttpRoute *route, Str path, Str *segment)
{
    Str pattern = str_from(route->path);

    if (route->path == NULL)
        return find_asset(path) != NULL;
    if (path.len == 0 || path.ptr[path.len - 1] == '/')
        return false;
    while (pattern.len) {
        Str wanted = http_split(&pattern, '/'), given = http_split(&path, '/');
        if (str_is(wanted, "*") && given.len)
            *segment = given;
        else if (!str_equal(wanted, given))
            return false;
    }
    return path.len == 0;
}

bool http_admit_origin(HttpConnection *connection)
{
    const Str *headers = connection->request->headers;
    Str origin = headers[HEADER_ORIGIN], host = origin;

    if (origin.len == 0)
        return true;
    /* Behind a proxy, the page may have TLS though this connection has none. */
    if ((http_skip(&host, "https://") || (!connection->tls && http_skip(&host, "http://"))) &&
        str_equal_nocase(host, headers[HEADER_HOST]))
        return true;
    if (!http_list_has(
            settings_string(connection->loop->config->settings, SETTING_HTTP_ALLOWED_ORIGINS),
            origin))
        return false;
    connection->allowed_origin = origin;
    return true;
}

static Status admit(Ctx *ctx, const HttpRoute *route, ApiCall *call)
{
    Status st = OK;
    HttpConnection *connection = call->connection;
    Str authorization = connection->request->headers[HEADER_AUTHORIZATION];

    if (route->access != OPEN && !connection->request->is_counted)
        TRY(throttle_request(ctx, connection->loop, connection->peer.host));
    connection->request->is_counted = true;
    if (route->access != WITH_TOKEN)
        return OK;
    if (!str_equal_nocase(http_split(&authorization, ' '), STR("Bearer")) || !authorization.len)
        FAIL(ctx, E_INVALID_PASSWORD,
             "send a token from /v1/login as \"Authorization: Bearer TOKEN\"");
    call->query.access.token = str_trim(authorization);
done:
    return st;
}

static void serve(HttpConnection *connection, const HttpRoute *route, Str segment)
{
    ApiCall *call = api_call_new(connection, segment);
    Ctx ctx;

    if (route->refuse)
        call->refuse = route->refuse;
    ctx_init(&ctx);
    if (admit(&ctx, route, call) != OK || route->serve(&ctx, call) != OK)
        call->refuse(connection, failure_of_error(call->query.scope, &ctx.error));
    ctx_free(&ctx);
}

static void list_methods(HttpConnection *connection, const char *methods)
{
    Scope *scope = connection->request->scope;
    const Failure *failure = failure_new(scope, E_PROTOCOL_VIOLATION, "method not allowed");

    if (strcmp(connection->request->method, "OPTIONS") == 0)
        http_respond(connection, 200, MEDIA_JSON,
                     scope_printf(scope,
                                  "Allow: %s\r\nAccess-Control-Allow-Methods: %s\r\n"
                                  "Access-Control-Allow-Headers: Authorization, Content-Type\r\n"
                                  "Access-Control-Max-Age: 600\r\n",
                                  methods, methods),
                     STR("{}\n"));
    else
        http_respond(connection, 405, MEDIA_JSON, scope_printf(scope, "Allow: %s\r\n", methods),
                     str_from(scope_printf(scope, "{\"error\":%s}\n", failure->json)));
}

void http_route(HttpConnection *connection)
{
    const HttpRequest *request = connection->request;
    const char *method = strcmp(request->method, "HEAD") == 0 ? "GET" : request->method;
    const char *methods = NULL;
    Str segment = STR("");

    if (!http_admit_origin(connection)) {
        http_refuse(connection, 403, E_INVALID_AUTHORIZATION,
                    "the origin is not in http_allowed_origins");
        return;
    }
    for (const HttpRoute *route = routes; route < routes + ARRAY_COUNT(routes); route++) {
        if (!matches(route, request->path, &segment))
            continue;
        if (strcmp(method, route->method) == 0) {
            serve(connection, route, segment);
            return;
        }
        methods =
            scope_printf(request->scope, "%s, %s", methods ? methods : "OPTIONS", route->method);
    }
    if (methods)
        list_methods(connection, methods);
    else
        http_refuse(connection, 404, E_UNDEFINED_OBJECT, "no such route; see /v1/openapi.json");
}
