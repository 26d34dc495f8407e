// SPDX-License-Identifier: Apache-2.0
//
// Reading, writing, TLS and timeouts. A connection changes loops by closing its handle and opening
// a duplicate of the socket on the other loop. See connection.h.
#include "base/memory.h"
#include "http/response.h"
#include "http/router.h"
#include "http/socket/socket.h"
#include "os/clock.h"

#include <unistd.h>

#define BUFFERED_BYTES_MAX ((size_t)256 << 10)
#define BUFFER_BYTES_KEPT  ((size_t)16 << 10)
#define BODIES_BYTES_MAX   ((size_t)256 << 20)
#define LINGER_MS          2000

static void empty(StrBuf *buffer)
{
    strbuf_clear(buffer);
    if (buffer->cap > BUFFER_BYTES_KEPT)
        strbuf_free(buffer);
}

/* False if the large bodies of all connections together take too much memory. */
static bool account_body(HttpConnection *connection, size_t bytes)
{
    size_t counted = bytes > BUFFER_BYTES_KEPT ? bytes : 0;
    size_t change = counted - connection->body_bytes;

    connection->body_bytes = counted;
    return change == 0 || atomic_fetch_add(&connection->loop->http->body_bytes, change) + change <=
                              BODIES_BYTES_MAX;
}

static void end_request(HttpConnection *connection)
{
    connection->query = NULL;
    connection->socket = NULL;
    connection->allowed_origin = STR("");
    http_request_reset(connection->request);
    account_body(connection, 0);
}

void http_connection_free(HttpConnection *connection)
{
    uv_fs_t closing;

    if (connection->fd >= 0) {
        uv_fs_close(NULL, &closing, connection->fd, NULL);
        uv_fs_req_cleanup(&closing);
    }
    atomic_fetch_sub(&connection->loop->http->connections_count, 1);
    account_body(connection, 0);
    http_request_free(connection->request);
    tls_free(connection->tls);
    strbuf_free(&connection->in);
    strbuf_free(&connection->out);
    strbuf_free(&connection->sealed);
    strbuf_free(&connection->sending);
    mem_free(connection);
}

static void on_detached(uv_handle_t *handle)
{
    HttpConnection *connection = handle->data;
    Loop *base = connection->loop->base;

    if (connection->destination && connection->fd >= 0)
        http_hand_over(connection->destination, connection);
    else
        http_connection_free(connection);
    base->holds--;
    loop_stop_if_empty(base);
}

static void detach(HttpConnection *connection)
{
    connection->phase = PHASE_DETACHED;
    http_unschedule(connection->loop, &connection->task);
    TAILQ_REMOVE(&connection->loop->connections, connection, link);
    metrics_add(connection->loop->base, METRIC_HTTP_CONNECTIONS, -1);
    uv_close((uv_handle_t *)&connection->tcp, on_detached);
}

static void close_now(HttpConnection *connection)
{
    if (connection->phase == PHASE_DETACHED)
        return;
    end_request(connection);
    detach(connection);
}

static void move(HttpConnection *connection)
{
    uv_os_fd_t fd;

    if (uv_fileno((uv_handle_t *)&connection->tcp, &fd) == 0)
        connection->fd = dup(fd);
    detach(connection);
}

void http_connection_wake(HttpConnection *connection)
{
    if (connection->phase != PHASE_DETACHED)
        http_schedule(connection->loop, &connection->task);
}

// --- writing ------------------------------------------------------------------------------------

bool http_connection_is_clogged(const HttpConnection *connection)
{
    return connection->out.len + connection->sending.len > BUFFERED_BYTES_MAX;
}

static void on_written(uv_write_t *request, int status)
{
    HttpConnection *connection = OWNER_OF(request, HttpConnection, write);

    connection->is_sending = false;
    empty(&connection->sending);
    if (status < 0)
        close_now(connection);
    http_connection_wake(connection);
}

static void flush(HttpConnection *connection)
{
    uv_stream_t *stream = (uv_stream_t *)&connection->tcp;
    StrBuf *source = connection->tls ? &connection->sealed : &connection->out;

    if (connection->is_sending || connection->phase >= PHASE_LINGERING)
        return;
    if (connection->tls && connection->out.len && tls_is_open(connection->tls)) {
        tls_send(connection->tls, strbuf_str(&connection->out), source);
        empty(&connection->out);
    }
    if (source->len == 0)
        return;
    uv_buf_t rest = {.base = source->ptr, .len = source->len};
    int result = uv_try_write(stream, &rest, 1);
    size_t sent = (size_t)MAX(result, 0);
    if (sent == source->len) {
        empty(source);
        return;
    }
    StrBuf spare = connection->sending;
    connection->sending = *source;
    *source = spare;
    rest = (uv_buf_t){.base = rest.base + sent, .len = rest.len - sent};
    connection->waiting_ms = http_now_ms(connection->loop);
    connection->is_sending = uv_write(&connection->write, stream, &rest, 1, on_written) == 0;
    if (!connection->is_sending)
        close_now(connection);
}

static void on_shut_down(uv_shutdown_t *request UNUSED, int status UNUSED)
{
}

static void linger(HttpConnection *connection)
{
    end_request(connection);
    if (connection->tls && tls_is_open(connection->tls))
        tls_end(connection->tls, &connection->sealed);
    flush(connection);
    if (connection->phase == PHASE_DETACHED)
        return;
    connection->phase = PHASE_LINGERING;
    connection->waiting_ms = http_now_ms(connection->loop);
    uv_shutdown(&connection->shutdown, (uv_stream_t *)&connection->tcp, on_shut_down);
}

// --- reading ------------------------------------------------------------------------------------

static void note_tls_peer(HttpConnection *connection)
{
    HttpPeer *peer = &connection->peer;
    Str name = tls_peer_name(connection->tls, connection->request->scope);

    peer->origin.tls_version = tls_version(connection->tls);
    peer->origin.tls_cipher = tls_cipher(connection->tls);
    peer->origin.tls_peer = tls_peer(connection->tls);
    peer->has_certificate = tls_has_peer(connection->tls);
    if (name.len && name.len < sizeof peer->certificate_name && !memchr(name.ptr, 0, name.len))
        memcpy(peer->certificate_name, name.ptr, name.len);
}

static void decrypt(HttpConnection *connection, Str received)
{
    Ctx ctx;

    ctx_init(&ctx);
    Status st = tls_receive(&ctx, connection->tls, received, &connection->in, &connection->sealed);
    if (st != OK) {
        log_write(connection->loop->http->server->log,
                  &(LogRecord){.level = LOG_LEVEL_LOG,
                               .message = ctx.error.message,
                               .sqlstate = error_sqlstate(st),
                               .client = str_from(connection->peer.host)});
        strbuf_clear(&connection->out);
        flush(connection); /* the alert */
        close_now(connection);
    } else if (!connection->peer.origin.tls_version && tls_is_open(connection->tls)) {
        note_tls_peer(connection);
    }
    ctx_free(&ctx);
}

static void allocate(uv_handle_t *handle, size_t suggested UNUSED, uv_buf_t *buffer)
{
    *buffer = uv_buf_init(((HttpConnection *)handle->data)->loop->base->received, READ_BYTES_MAX);
}

static void on_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *buffer)
{
    HttpConnection *connection = stream->data;

    if (count < 0)
        close_now(connection);
    if (count <= 0 || connection->phase >= PHASE_ENDING)
        return;
    if (connection->tls)
        decrypt(connection, str_make(buffer->base, (size_t)count));
    else
        strbuf_append(&connection->in, buffer->base, (size_t)count);
    if (connection->in.len > BUFFERED_BYTES_MAX) {
        uv_read_stop(stream);
        connection->is_reading = false;
    }
    http_connection_wake(connection);
}

static void read_request(HttpConnection *connection)
{
    HttpRequest *request = connection->request;
    StrBuf *in = &connection->in;

    if (!request->is_complete && connection->in_at < in->len)
        connection->in_at += http_request_parse(
            request, str_make(in->ptr + connection->in_at, in->len - connection->in_at),
            (size_t)http_setting(connection->loop, SETTING_HTTP_MAX_BODY_SIZE));
    if (!request->refusal && !account_body(connection, request->body.len)) {
        request->refusal = 429;
        request->reason = "too many large requests are in progress";
    }
    if (request->refusal) {
        request->keeps_alive = false;
        http_admit_origin(connection);
        http_refuse(connection, request->refusal,
                    request->refusal == 400 ? E_PROTOCOL_VIOLATION : E_PROGRAM_LIMIT_EXCEEDED,
                    request->reason);
    } else if (request->is_complete) {
        connection->phase = PHASE_HANDLING;
        http_route(connection);
    } else if (request->has_headers && request->headers[HEADER_EXPECT].len) {
        request->headers[HEADER_EXPECT] = STR("");
        strbuf_append_c(&connection->out, "HTTP/1.1 100 Continue\r\n\r\n");
        http_connection_wake(connection);
    }
}

static void advance(HttpTask *task)
{
    HttpConnection *connection = OWNER_OF(task, HttpConnection, task);

    flush(connection);
    if (connection->phase == PHASE_ANSWERED && !connection->is_sending) {
        connection->phase = connection->request->keeps_alive ? PHASE_READING : PHASE_ENDING;
        connection->waiting_ms = http_now_ms(connection->loop);
        end_request(connection);
    }
    if (connection->phase == PHASE_READING && !connection->is_sending)
        read_request(connection);
    else if (connection->phase == PHASE_HANDLING && connection->query)
        query_resume(connection->query);
    else if (connection->phase == PHASE_SOCKET)
        websocket_advance(connection->socket);
    else if (connection->phase == PHASE_ENDING && !connection->is_sending)
        linger(connection);
    if (connection->destination)
        move(connection);
    if (connection->in_at == connection->in.len || connection->phase == PHASE_LINGERING) {
        connection->in_at = 0;
        empty(&connection->in);
    }
    if (connection->phase != PHASE_DETACHED && !connection->is_reading &&
        connection->in.len <= BUFFERED_BYTES_MAX)
        connection->is_reading =
            uv_read_start((uv_stream_t *)&connection->tcp, allocate, on_read) == 0;
}

// --- life cycle ---------------------------------------------------------------------------------

HttpConnection *http_connection_new(HttpLoop *loop, int fd)
{
    HttpConnection *connection = mem_alloc(sizeof *connection);

    *connection = (HttpConnection){
        .loop = loop, .fd = fd, .task.run = advance, .request = http_request_new()};
    atomic_fetch_add(&loop->http->connections_count, 1);
    return connection;
}

void http_connection_attach(HttpConnection *connection, HttpLoop *loop)
{
    struct sockaddr *address = (struct sockaddr *)&connection->peer.origin.address;
    int length = sizeof connection->peer.origin.address;

    config_unref(loop->config); /* a revocation must not wait for the next tick */
    loop->config = server_config(loop->base->server);
    connection->loop = loop;
    connection->destination = NULL;
    connection->phase = PHASE_READING;
    connection->is_reading = false;
    connection->waiting_ms = http_now_ms(loop);
    TAILQ_INSERT_TAIL(&loop->connections, connection, link);
    loop->base->holds++;
    metrics_add(loop->base, METRIC_HTTP_CONNECTIONS, 1);
    uv_tcp_init(&loop->base->uv, &connection->tcp);
    connection->tcp.data = connection;
    if (uv_tcp_open(&connection->tcp, connection->fd) == 0)
        connection->fd = -1;
    bool needs_tls =
        loop->http->uses_tls || settings_bool(loop->config->settings, SETTING_SSL_MUTUAL);
    if (loop->http->uses_tls && !connection->tls && loop->config->tls)
        connection->tls = tls_new(loop->config->tls);
    if (uv_tcp_getpeername(&connection->tcp, address, &length) != 0 ||
        (needs_tls &&
         !connection->tls)) { /* a reload has removed the certificate, or requires one */
        close_now(connection);
        return;
    }
    uv_ip_name(address, connection->peer.host, sizeof connection->peer.host);
    uv_tcp_nodelay(&connection->tcp, 1);
    uv_tcp_keepalive(&connection->tcp, 1,
                     (unsigned)(http_setting(loop, SETTING_TCP_KEEPALIVES_IDLE) / 1000));
    http_connection_wake(connection);
}

void http_connection_tick(HttpConnection *connection)
{
    const Loop *base = connection->loop->base;
    int64_t now_ms = http_now_ms(connection->loop);
    int64_t limit_ms = connection->phase == PHASE_LINGERING
                           ? LINGER_MS
                           : http_setting(connection->loop, SETTING_HTTP_TIMEOUT);
    bool is_idle = connection->phase == PHASE_READING || connection->phase == PHASE_LINGERING;

    if (connection->tcp.write_queue_size != connection->unsent)
        connection->waiting_ms = now_ms;
    connection->unsent = connection->tcp.write_queue_size;
    if (((is_idle || connection->is_sending) && now_ms - connection->waiting_ms > limit_ms) ||
        (base->stopping && (is_idle || clock_mono_ns() > base->refusing_until_ns)))
        close_now(connection);
    else if (connection->phase == PHASE_SOCKET)
        websocket_tick(connection->socket);
}
