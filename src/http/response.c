// SPDX-License-Identifier: Apache-2.0
//
// Status lines, headers and chunked encoding.
// See response.h.
#include "http/response.h"

#include "http/text.h"
#include "os/clock.h"
#include "types/datetime.h"

/* The first matching prefix counts. A cancelled statement is no 408, which browsers send again. */
static const struct {
    const char *sqlstate;
    int status;
} statuses[] = {
    {"08P01", 400}, {"08", 503},    {"23503", 409}, {"23505", 409}, {"23P01", 409}, {"28P01", 401},
    {"28", 403},    {"3D000", 404}, {"3F000", 404}, {"40", 409},    {"42501", 403}, {"42P01", 404},
    {"53300", 429}, {"53", 503},    {"55006", 409}, {"55P03", 409}, {"57014", 409}, {"57", 503},
    {"58P", 400},   {"58", 500},    {"XX", 500},    {"", 400},
};

/* With the headers that belong to the status. */
static const char *status_line(int status)
{
    switch (status) {
    case 200: return "200 OK\r\n";
    case 201: return "201 Created\r\n";
    case 204: return "204 No Content\r\n";
    case 304: return "304 Not Modified\r\n";
    case 400: return "400 Bad Request\r\n";
    case 401: return "401 Unauthorized\r\nWWW-Authenticate: Bearer\r\n";
    case 403: return "403 Forbidden\r\n";
    case 404: return "404 Not Found\r\n";
    case 405: return "405 Method Not Allowed\r\n";
    case 409: return "409 Conflict\r\n";
    case 413: return "413 Content Too Large\r\n";
    case 429: return "429 Too Many Requests\r\nRetry-After: 6\r\n";
    case 431: return "431 Request Header Fields Too Large\r\n";
    case 503: return "503 Service Unavailable\r\n";
    default: return "500 Internal Server Error\r\n";
    }
}

static void put_date(StrBuf *out)
{
    static const char *const days[] = {"Thu", "Fri", "Sat", "Sun",
                                       "Mon", "Tue", "Wed"}; /* from 1970 */
    static const char *const months[] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                         "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    int64_t now_us = MAX(clock_wall_us(), 0);
    DateTime at;

    timestamp_split(now_us - EPOCH_2000_US, &at);
    strbuf_printf(out, "Date: %s, %02d %s %04d %02d:%02d:%02d GMT\r\n",
                  days[now_us / 1000000 / 86400 % 7], at.day, months[at.month - 1], at.year,
                  at.hour, at.minute, at.second);
}

static void put_head(HttpConnection *connection, int status, const char *media_type,
                     const char *headers)
{
    StrBuf *out = &connection->out;

    metrics_add(connection->loop->base, METRIC_HTTP_REQUESTS, 1);
    metrics_add(connection->loop->base, METRIC_HTTP_ERRORS, status >= 500);
    strbuf_append_c(out, "HTTP/1.1 ");
    strbuf_append_c(out, status_line(status));
    put_date(out);
    strbuf_append_c(out, "Content-Type: ");
    strbuf_append_c(out, media_type);
    strbuf_append_c(out, "\r\nX-Content-Type-Options: nosniff\r\n");
    strbuf_append_c(out, headers ? headers : "Cache-Control: no-store\r\n");
    if (connection->allowed_origin.len)
        strbuf_printf(out, "Access-Control-Allow-Origin: %.*s\r\nVary: Origin\r\n",
                      (int)connection->allowed_origin.len, connection->allowed_origin.ptr);
    connection->request->keeps_alive &= !connection->loop->base->stopping;
    if (!connection->request->keeps_alive)
        strbuf_append_c(out, "Connection: close\r\n");
}

static bool wants_body(const HttpConnection *connection)
{
    return strcmp(connection->request->method, "HEAD") != 0;
}

void http_respond(HttpConnection *connection, int status, const char *media_type,
                  const char *headers, Str body)
{
    put_head(connection, status, media_type, headers);
    if (status != 204)
        strbuf_printf(&connection->out, "Content-Length: %zu\r\n", body.len);
    strbuf_append_c(&connection->out, "\r\n");
    if (wants_body(connection) && status != 204 && status != 304)
        strbuf_append_str(&connection->out, body);
    connection->phase = PHASE_ANSWERED;
    http_connection_wake(connection);
}

static void respond_error(HttpConnection *connection, int status, const Failure *failure)
{
    const char *body = scope_printf(connection->request->scope, "{\"error\":%s}\n", failure->json);

    http_respond(connection, status, MEDIA_JSON, NULL, str_from(body));
}

int http_failure_status(const Failure *failure)
{
    size_t at = 0;

    while (strncmp(failure->sqlstate, statuses[at].sqlstate, strlen(statuses[at].sqlstate)) != 0)
        at++;
    return statuses[at].status;
}

void http_respond_failure(HttpConnection *connection, const Failure *failure)
{
    respond_error(connection, http_failure_status(failure), failure);
}

void http_refuse(HttpConnection *connection, int status, Status error, const char *message)
{
    respond_error(connection, status, failure_new(connection->request->scope, error, message));
}

void http_stream_begin(HttpConnection *connection, int status, const char *media_type)
{
    put_head(connection, status, media_type, NULL);
    strbuf_append_c(&connection->out, connection->request->allows_chunks
                                          ? "Transfer-Encoding: chunked\r\n\r\n"
                                          : "\r\n");
}

void http_stream_write(HttpConnection *connection, Str bytes)
{
    if (bytes.len == 0 || !wants_body(connection))
        return;
    if (connection->request->allows_chunks)
        strbuf_printf(&connection->out, "%zx\r\n", bytes.len);
    strbuf_append_str(&connection->out, bytes);
    if (connection->request->allows_chunks)
        strbuf_append_c(&connection->out, "\r\n");
    http_connection_wake(connection);
}

void http_stream_end(HttpConnection *connection, bool is_complete)
{
    if (is_complete && connection->request->allows_chunks && wants_body(connection))
        strbuf_append_c(&connection->out, "0\r\n\r\n");
    connection->request->keeps_alive &= is_complete;
    connection->phase = PHASE_ANSWERED;
    http_connection_wake(connection);
}
