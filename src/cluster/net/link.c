// SPDX-License-Identifier: Apache-2.0
//
// See link.h. Failures that are noticed inside an owner's call are reported from the link's timer,
// so an owner is never re-entered.
#include "cluster/net/link.h"

#include "base/memory.h"
#include "os/socket.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define READ_BYTES_MIN   ((size_t)4 << 10)
#define READ_BYTES_MAX   ((size_t)256 << 10)
#define KEEPALIVE_PROBES 5
#define LOOKUP_POLL_MS   10
/* A node that starts makes dozens of handshakes at once. On busy cores a short limit would end them
   all, and their repetitions too. */
#define HANDSHAKE_MS_MIN 8000u

bool link_split_address(char *address, char **host, char **port)
{
    char *colon = strrchr(address, ':');

    if (!colon || colon == address || colon[1] == '\0' ||
        colon[1 + strspn(colon + 1, "0123456789")] != '\0' ||
        strtoul(colon + 1, NULL, 10) > UINT16_MAX)
        return false;
    bool is_bracketed = address[0] == '[' && colon[-1] == ']';
    *(colon - is_bracketed) = '\0';
    *host = address + is_bracketed;
    *port = colon + 1;
    return true;
}

// --- closing ------------------------------------------------------------------------------------

static void unref(Link *link)
{
    if (--link->references > 0)
        return;
    tls_free(link->tls);
    strbuf_free(&link->output);
    strbuf_free(&link->ciphertext);
    strbuf_free(&link->plaintext);
    strbuf_free(&link->sealed);
    strbuf_free(&link->sending);
    mem_free(link);
}

static void on_closed(uv_handle_t *handle)
{
    unref(handle->data);
}

void link_close(Link *link)
{
    if (!link || link->is_closed)
        return;
    link->is_closed = true;
    uv_close((uv_handle_t *)&link->tcp, on_closed);
    uv_close((uv_handle_t *)&link->timer, on_closed);
}

static void fail(Link *link, const Error *error)
{
    if (link->is_closed)
        return;
    link_close(link);
    link->events->failed(link, error);
}

static void on_timer(uv_timer_t *timer)
{
    Link *link = timer->data;
    const char *reason = link->error == UV_EOF
                             ? "the peer closed the connection"
                             : uv_strerror(link->error ? link->error : UV_ETIMEDOUT);

    if (link->lookup_failure)
        reason = link->lookup_failure;
    link->is_refused = link->error == UV_ECONNREFUSED;
    fail(link, &(Error){.status = E_CONNECTION_FAILURE, .message = (char *)reason});
}

/* True if libuv's result is no error; otherwise the link fails soon. */
static bool check(Link *link, int result)
{
    if (result < 0 && !link->is_closed && !link->error) {
        link->error = result;
        uv_timer_start(&link->timer, on_timer, 0, 0);
    }
    return !link->is_closed && !link->error;
}

void link_expect_frame(Link *link, uint32_t timeout_ms)
{
    if (check(link, 0)) {
        uv_update_time(link->timer.loop);
        uv_timer_start(&link->timer, on_timer, timeout_ms, 0);
    }
}

static int fd_of(const Link *link)
{
    uv_os_fd_t fd = -1;

    uv_fileno((const uv_handle_t *)&link->tcp, &fd);
    return fd;
}

bool link_detach(Link *link, LinkSocket *out)
{
    bool is_idle = check(link, 0) && link_unsent_bytes(link) == 0 && link->input.len == 0;

    *out = (LinkSocket){.fd = is_idle ? dup(fd_of(link)) : -1, .tls = link->tls};
    if (out->fd >= 0)
        link->tls = NULL;
    link_close(link);
    return out->fd >= 0;
}

void link_socket_close(LinkSocket socket)
{
    uv_fs_t request;

    uv_fs_close(NULL, &request, socket.fd, NULL);
    uv_fs_req_cleanup(&request);
    tls_free(socket.tls);
}

// --- sending ------------------------------------------------------------------------------------

size_t link_unsent_bytes(const Link *link)
{
    return link->output.len + link->sealed.len + link->sending.len;
}

/* Buffers that a burst has grown are given back. */
static void recycle(StrBuf *buffer)
{
    strbuf_clear(buffer);
    if (buffer->cap > 4 * READ_BYTES_MAX)
        strbuf_free(buffer);
}

static void on_written(uv_write_t *request, int result)
{
    Link *link = request->data;

    recycle(&link->sending);
    if (!check(link, result))
        return;
    link_flush(link);
    if (link->events->drained && link_unsent_bytes(link) == 0)
        link->events->drained(link);
}

void link_flush(Link *link)
{
    if (!check(link, 0) || !link->tls || link->sending.len)
        return;
    if (link->output.len && tls_is_open(link->tls)) {
        tls_send(link->tls, strbuf_str(&link->output), &link->sealed);
        recycle(&link->output);
    }
    if (link->sealed.len == 0)
        return;
    uv_buf_t buf = {.base = link->sealed.ptr, .len = link->sealed.len};
    int sent = uv_try_write((uv_stream_t *)&link->tcp, &buf, 1);
    if (sent > 0) {
        buf.base += sent;
        buf.len -= (size_t)sent;
    }
    if (buf.len == 0) {
        recycle(&link->sealed);
        return;
    }
    StrBuf empty = link->sending;
    link->sending = link->sealed;
    link->sealed = empty;
    check(link, uv_write(&link->writer, (uv_stream_t *)&link->tcp, &buf, 1, on_written));
}

// --- receiving ----------------------------------------------------------------------------------

/* TLS rejected the peer, or the peer us. */
static void blame_credentials(Ctx *ctx)
{
    char *reason = mem_strdup(ctx->error.message);

    error_clear(ctx);
    error_raise(
        ctx, E_INVALID_AUTHORIZATION,
        "authentication failed: wrong cluster secret or certificate, or not a cluster node (%s)",
        reason);
    mem_free(reason);
}

static void decrypt(Link *link, Str received)
{
    Ctx ctx;
    bool was_open = tls_is_open(link->tls);
    size_t pending = link->input.len;

    ctx_init(&ctx);
    if (pending == 0)
        recycle(&link->plaintext);
    else if (link->input.ptr != link->plaintext.ptr)
        memmove(link->plaintext.ptr, link->input.ptr, pending);
    link->plaintext.len = pending;
    Status st = tls_receive(&ctx, link->tls, received, &link->plaintext, &link->sealed);
    link->input = strbuf_str(&link->plaintext);
    if (!was_open || link->sealed.len)
        link_flush(link);
    if (st == OK && link->input.len > pending)
        st = link->events->received(&ctx, link);
    else if (st != OK)
        blame_credentials(&ctx);
    if (st != OK)
        fail(link, &ctx.error);
    ctx_free(&ctx);
}

static void on_allocate(uv_handle_t *handle, size_t suggested UNUSED, uv_buf_t *buf)
{
    Link *link = handle->data;

    *buf = (uv_buf_t){.base = strbuf_reserve(&link->ciphertext, link->read_bytes),
                      .len = link->read_bytes};
}

static void on_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *buf)
{
    Link *link = stream->data;

    if (!check(link, (int)count) || count == 0)
        return;
    if ((size_t)count == buf->len)
        link->read_bytes = MIN(link->read_bytes * 4, READ_BYTES_MAX);
    decrypt(link, str_make(buf->base, (size_t)count));
}

void link_set_reading(Link *link, bool reading)
{
    if (!check(link, 0))
        return;
    if (reading)
        uv_read_start((uv_stream_t *)&link->tcp, on_allocate, on_read);
    else
        uv_read_stop((uv_stream_t *)&link->tcp);
}

Status link_take_frame(Ctx *ctx, Link *link, Frame *out, bool *found)
{
    *found = false;
    Status st = link->is_closed ? OK : frame_take(ctx, &link->input, out, found);

    if (*found && !link->error)
        uv_timer_stop(&link->timer);
    return st;
}

// --- opening ------------------------------------------------------------------------------------

static Link *link_new(uv_loop_t *loop, const LinkConfig *config, const LinkEvents *events,
                      void *owner)
{
    Link *link = mem_alloc_zero(sizeof *link);

    link->config = config;
    link->events = events;
    link->owner = owner;
    link->read_bytes = READ_BYTES_MIN;
    link->references = 2;
    uv_tcp_init(loop, &link->tcp);
    uv_timer_init(loop, &link->timer);
    link->tcp.data = link->timer.data = link;
    link->connector.data = link->writer.data = link;
    return link;
}

static void keep_alive(const Link *link, uint32_t unacknowledged_ms)
{
    socket_keep_alive(fd_of(link),
                      &(KeepAlive){.idle_s = (int)(link->config->timeout_ms / 1000) + 1,
                                   .interval_s = 1,
                                   .count = KEEPALIVE_PROBES,
                                   .timeout_ms = (int)unacknowledged_ms});
}

void link_limit_retransmission(Link *link)
{
    keep_alive(link, link->config->timeout_ms);
}

static void start(Link *link, Tls *tls)
{
    link->tls = tls;
    uv_tcp_nodelay(&link->tcp, 1);
    keep_alive(link, 0);
    link_set_reading(link, true);
}

static void expect_handshake(Link *link)
{
    link_expect_frame(link, MAX(link->config->timeout_ms, HANDSHAKE_MS_MIN));
}

static void on_connected(uv_connect_t *request, int result)
{
    Link *link = request->data;

    if (!check(link, result))
        return;
    expect_handshake(link);
    start(link, tls_connect(link->config->tls));
    decrypt(link, STR("")); /* produces the ClientHello */
}

static void dial(Link *link, const struct sockaddr *to)
{
    const struct sockaddr *source = (const struct sockaddr *)&link->config->source;

    link_expect_frame(link, link->config->timeout_ms);
    if (to->sa_family != source->sa_family || check(link, uv_tcp_bind(&link->tcp, source, 0)))
        check(link, uv_tcp_connect(&link->connector, &link->tcp, to, on_connected));
}

static void resolve(uv_timer_t *timer)
{
    Link *link = timer->data;
    char split[sizeof link->address], *host, *port;
    struct sockaddr_storage to;
    const char *reason;

    memcpy(split, link->address, sizeof split);
    if (!link_split_address(split, &host, &port)) {
        check(link, UV_EINVAL);
        return;
    }
    switch (resolver_find(link->config->resolver, host, (uint16_t)strtoul(port, NULL, 10),
                          link->config->source.ss_family, &to, &reason)) {
    case RESOLVED: dial(link, (const struct sockaddr *)&to); break;
    case RESOLUTION_PENDING: uv_timer_start(timer, resolve, LOOKUP_POLL_MS, 0); break;
    case RESOLUTION_FAILED:
        link->lookup_failure = reason;
        check(link, UV_EAI_FAIL);
        break;
    }
}

Link *link_connect(uv_loop_t *loop, const LinkConfig *config, const char *address,
                   const LinkEvents *events, void *owner)
{
    Link *link = link_new(loop, config, events, owner);

    snprintf(link->address, sizeof link->address, "%s", address);
    resolve(&link->timer);
    return link;
}

Link *link_accept(uv_stream_t *listener, const LinkConfig *config, const LinkEvents *events,
                  void *owner)
{
    Link *link = link_new(listener->loop, config, events, owner);
    struct sockaddr_storage peer;
    int length = sizeof peer;

    expect_handshake(link);
    if (!check(link, uv_accept(listener, (uv_stream_t *)&link->tcp)))
        return link;
    if (uv_tcp_getpeername(&link->tcp, (struct sockaddr *)&peer, &length) == 0)
        uv_ip_name((const struct sockaddr *)&peer, link->address, sizeof link->address);
    start(link, tls_new(config->tls));
    return link;
}

Link *link_adopt(uv_loop_t *loop, const LinkConfig *config, LinkSocket socket,
                 const LinkEvents *events, void *owner)
{
    Link *link = link_new(loop, config, events, owner);

    if (check(link, uv_tcp_open(&link->tcp, socket.fd)))
        start(link, socket.tls);
    else
        link_socket_close(socket);
    return link;
}
