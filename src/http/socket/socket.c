// SPDX-License-Identifier: Apache-2.0
//
// The handshake of RFC 6455, and the adapter for wslay, which does the framing between the
// connection's buffers. See socket.h.
#include "http/socket/socket.h"

#include "http/response.h"
#include "http/text.h"
#include "os/crypto.h"

#include <wslay/wslay.h>

#define ACCEPT_SUFFIX   "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
#define KEY_BYTES       16
#define HELLO_BYTES_MAX 4096
#define HELLO_MS        10000
/* Keeps proxies from closing a quiet socket. */
#define PING_MS         25000

static ssize_t take_input(wslay_event_context_ptr framing, uint8_t *buffer, size_t size,
                          int flags UNUSED, void *arg)
{
    HttpConnection *connection = ((WebSocket *)arg)->connection;
    size_t count = MIN(size, connection->in.len - connection->in_at);

    if (count == 0) {
        wslay_event_set_error(framing, WSLAY_ERR_WOULDBLOCK);
        return -1;
    }
    memcpy(buffer, connection->in.ptr + connection->in_at, count);
    connection->in_at += count;
    return (ssize_t)count;
}

static ssize_t put_output(wslay_event_context_ptr framing UNUSED, const uint8_t *bytes,
                          size_t count, int flags UNUSED, void *arg)
{
    HttpConnection *connection = ((WebSocket *)arg)->connection;

    strbuf_append(&connection->out, bytes, count);
    http_connection_wake(connection);
    return (ssize_t)count;
}

static void on_message(wslay_event_context_ptr framing UNUSED,
                       const struct wslay_event_on_msg_recv_arg *message, void *arg)
{
    WebSocket *socket = arg;

    if (message->opcode == WSLAY_BINARY_FRAME)
        websocket_close(socket, CLOSE_UNSUPPORTED);
    else if (message->opcode == WSLAY_TEXT_FRAME && socket->connection->phase == PHASE_SOCKET)
        operations_handle(socket, str_make((const char *)message->msg, message->msg_length));
}

static void flush(WebSocket *socket)
{
    if (wslay_event_send(socket->framing) != 0 || wslay_event_get_close_sent(socket->framing)) {
        socket->connection->phase = PHASE_ENDING;
        http_connection_wake(socket->connection);
    }
}

static void send_frame(WebSocket *socket, uint8_t opcode, Str bytes)
{
    struct wslay_event_msg message = {opcode, (const uint8_t *)bytes.ptr, bytes.len};

    if (wslay_event_queue_msg(socket->framing, &message) == 0)
        flush(socket);
}

void websocket_send(WebSocket *socket, int64_t id, Str object)
{
    StrBuf text = {0};

    if (id != NO_OPERATION && http_skip(&object, "{"))
        strbuf_printf(&text, "{\"id\":%lld,", (long long)id);
    strbuf_append_str(&text, object);
    send_frame(socket, WSLAY_TEXT_FRAME, strbuf_str(&text));
    strbuf_free(&text);
}

void websocket_send_failure(WebSocket *socket, int64_t id, const Failure *failure)
{
    StrBuf text = {0};

    strbuf_printf(&text, "{\"type\":\"error\",\"error\":%s}", failure->json);
    websocket_send(socket, id, strbuf_str(&text));
    strbuf_free(&text);
}

void websocket_close(WebSocket *socket, uint16_t code)
{
    wslay_event_queue_close(socket->framing, code, NULL, 0);
    flush(socket);
}

bool websocket_must_wait(WebSocket *socket)
{
    bool is_clogged = http_connection_is_clogged(socket->connection); /* HTTP-3 */

    socket->was_clogged |= is_clogged;
    return is_clogged;
}

void websocket_advance(WebSocket *socket)
{
    if (websocket_must_wait(socket))
        return;
    if (socket->is_ready)
        wslay_event_config_set_max_recv_msg_length(
            socket->framing,
            (uint64_t)http_setting(socket->connection->loop, SETTING_HTTP_MAX_BODY_SIZE));
    if (wslay_event_recv(socket->framing) != 0)
        websocket_close(socket, CLOSE_POLICY);
    flush(socket);
    if (socket->was_clogged) {
        socket->was_clogged = false;
        operations_resume(socket);
    }
}

void websocket_tick(WebSocket *socket)
{
    HttpLoop *loop = socket->connection->loop;
    Ctx ctx;

    ctx_init(&ctx);
    if (loop->base->stopping) {
        websocket_close(socket, CLOSE_GOING_AWAY);
    } else if (!socket->is_ready) {
        if (http_now_ms(loop) - socket->opened_ms > HELLO_MS)
            websocket_close(socket, CLOSE_POLICY);
    } else if (token_verify(&ctx, loop, socket->access.token, &socket->lease) != OK) { /* HTTP-2 */
        websocket_send_failure(socket, NO_OPERATION,
                               failure_of_error(socket->connection->request->scope, &ctx.error));
        websocket_close(socket, CLOSE_POLICY);
    } else if (http_now_ms(loop) - socket->pinged_ms > PING_MS) {
        socket->pinged_ms = http_now_ms(loop);
        send_frame(socket, WSLAY_PING, STR(""));
    }
    operations_tick(socket);
    ctx_free(&ctx);
}

static void free_socket(void *arg)
{
    WebSocket *socket = arg;

    EACH_SAFELY(Operation, operation, &socket->operations)
        operation_end(operation);
    wslay_event_context_free(socket->framing);
}

static void refuse_handshake(HttpConnection *connection)
{
    Scope *scope = connection->request->scope;
    const Failure *failure =
        failure_new(scope, E_PROTOCOL_VIOLATION, "expected a WebSocket handshake of version 13");

    http_respond(connection, 400, MEDIA_JSON,
                 "Sec-WebSocket-Version: 13\r\nCache-Control: no-store\r\n",
                 str_from(scope_printf(scope, "{\"error\":%s}\n", failure->json)));
}

Status websocket_accept(Ctx *ctx, ApiCall *call)
{
    static const struct wslay_event_callbacks callbacks = {.recv_callback = take_input,
                                                           .send_callback = put_output,
                                                           .on_msg_recv_callback = on_message};
    Status st = OK;
    HttpConnection *connection = call->connection;
    const Str *headers = connection->request->headers;
    Scope *scope = connection->request->scope;
    WebSocket *socket = scope_new(scope, WebSocket);
    StrBuf *digest = http_buffer(scope);
    Str key = headers[HEADER_SOCKET_KEY], nonce;

    if (!http_list_has(headers[HEADER_UPGRADE], STR("websocket")) ||
        !str_is(headers[HEADER_SOCKET_VERSION], "13") || key.len == 0 ||
        !crypto_base64_decode(scope, key, &nonce) || nonce.len != KEY_BYTES) {
        refuse_handshake(connection);
        return OK;
    }
    TRY(crypto_named_digest(
        ctx, "sha1", NULL,
        str_from(scope_printf(scope, "%.*s" ACCEPT_SUFFIX, (int)key.len, key.ptr)), digest));
    if (wslay_event_context_server_init(&socket->framing, &callbacks, socket) != 0)
        FAIL(ctx, E_OUT_OF_MEMORY, "out of memory");
    wslay_event_config_set_max_recv_msg_length(socket->framing, HELLO_BYTES_MAX);
    socket->connection = connection;
    socket->access.peer = &connection->peer;
    socket->opened_ms = socket->pinged_ms = http_now_ms(connection->loop);
    TAILQ_INIT(&socket->operations);
    scope_defer(scope, free_socket, socket);
    strbuf_append_c(&connection->out, "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\n"
                                      "Connection: Upgrade\r\nSec-WebSocket-Accept: ");
    crypto_base64_append(&connection->out, strbuf_str(digest));
    strbuf_append_c(&connection->out, "\r\n\r\n");
    connection->socket = socket;
    connection->phase = PHASE_SOCKET;
    http_connection_wake(connection);
done:
    return st;
}
