// SPDX-License-Identifier: Apache-2.0
//
// A connection's bytes: reading, sending, closing, and the hand-over between a pool thread and the
// loop. A client that does not read stops the handling of what it sends; its statement on the pool
// waits (conn_sink.c). See conn.h.
#include "server/conn.h"
#include "session/session_handle.h"
#include "sql/redact/redact.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/socket.h"
#include "server/gateway/behind.h"
#include "server/inner/inner.h"
#include "server/replication/sender.h"
#include "server/route/route.h"
#include "session/security/tenancy.h"

#include <stdio.h>

#define READ_BYTES_MIN    ((size_t)4 << 10)
/* Beyond this much unhandled input reading pauses. */
#define INPUT_BYTES_MAX   ((size_t)1 << 20)
/* Buffers above this size are given back when they are empty. */
#define BUFFER_BYTES_KEPT ((size_t)32 << 10)
#define PROBE_NS          INT64_C(1000000000)

void conn_hold(Conn *conn)
{
    conn->handles_count++;
}

void conn_release(Conn *conn)
{
    if (--conn->handles_count > 0)
        return;
    Loop *loop = conn->loop;
    *conn->link = conn->next;
    if (conn->next)
        conn->next->link = conn->link;
    strbuf_free(&conn->in);
    strbuf_free(&conn->out);
    strbuf_free(&conn->sending);
    strbuf_free(&conn->outbox);
    strbuf_free(&conn->sealed);
    strbuf_free(&conn->startup);
    strbuf_free(&conn->call_data);
    strbuf_free(&conn->statement);
    if (conn->route)
        route_free(conn);
    conn_auth_free(conn);
    tls_free(conn->tls);
    config_unref(conn->config);
    conn_formats_free(conn);
    condition_free(&conn->drained);
    mutex_free(&conn->mutex);
    mem_free(conn);
    atomic_fetch_sub(&loop->server->sockets_count, 1);
    loop_stop_if_empty(loop);
}

static void after_close(uv_handle_t *handle)
{
    conn_release(handle->data);
}

/* A wake that is on its way finds the connection closing; the list must not hold it. */
static void leave_woken_list(Conn *conn)
{
    Loop *loop = conn->loop;

    mutex_lock(&loop->mutex);
    for (Conn **at = &loop->woken; *at; at = &(*at)->next_woken) {
        if (*at == conn) {
            *at = conn->next_woken;
            break;
        }
    }
    mutex_unlock(&loop->mutex);
}

void conn_log(const Conn *conn, const LogRecord *record)
{
    LogRecord copy = *record;
    StrBuf scratch = {0};

    copy.pid = conn->pid;
    copy.client = conn->is_pipe ? STR("[local]") : str_from(conn->client);
    if (conn->session) {
        copy.user = session_user(conn->session);
        copy.database = session_database(conn->session);
    }
    if (copy.statement.len && copy.level == LOG_LEVEL_LOG)
        copy.statement =
            audit_redact(copy.statement, &(RedactOptions){.keeps_literals = true}, &scratch);
    log_write(conn->loop->server->log, &copy);
    strbuf_free(&scratch);
}

static bool is_busy(const Conn *conn)
{
    return conn->phase == CONN_POOL || conn->phase == CONN_WAIT;
}

/* A word in parting; if the socket does not take it at once, nobody is listening. */
static void end_tls(Conn *conn)
{
    if (conn->tls == NULL || conn->is_lost || conn->is_sending)
        return;
    tls_end(conn->tls, &conn->sealed);
    uv_buf_t buf = uv_buf_init(conn->sealed.ptr, (unsigned)conn->sealed.len);
    if (buf.len)
        uv_try_write(&conn->stream, &buf, 1);
}

static void log_end(const Conn *conn)
{
    int64_t ms = (clock_mono_ns() - conn->opened_ns) / 1000000;
    char text[64];

    if (!settings_bool(conn->config->settings, SETTING_LOG_DISCONNECTIONS))
        return;
    snprintf(text, sizeof text, "disconnection: session time: %lld.%03lld s",
             (long long)(ms / 1000), (long long)(ms % 1000));
    conn_log(conn, &(LogRecord){.level = LOG_LEVEL_LOG, .message = text});
}

void conn_close_session(Conn *conn)
{
    if (conn->session == NULL)
        return;
    suspend_postpone(conn->loop->server);
    server_remove_cancellable(conn->loop->server, conn);
    sender_close(conn);
    session_close(conn->session);
    conn->session = NULL;
    conn->loop->sessions_count--;
    server_leave(conn->loop->server, conn);
}

/* REQUIRES: not busy, so that nobody else has the session (SERVER-2). */
static void close_now(Conn *conn)
{
    ASSERT(!conn->is_closing && !is_busy(conn));
    conn->is_closing = true;
    inner_detach(conn);
    end_tls(conn);
    if (conn->session)
        log_end(conn);
    conn_close_session(conn);
    if (conn->route)
        route_close(conn);
    leave_woken_list(conn);
    uv_close((uv_handle_t *)&conn->timer, after_close);
    uv_close((uv_handle_t *)&conn->stream, after_close);
}

void conn_lose(Conn *conn)
{
    if (conn->is_closing)
        return;
    conn->is_lost = true;
    inner_detach(conn);
    conn->wants_close = true;
    mutex_lock(&conn->mutex);
    conn->gone = true;
    condition_broadcast(&conn->drained);
    mutex_unlock(&conn->mutex);
    if (is_busy(conn))
        session_cancel(conn->session, CANCEL_USER);
    else
        close_now(conn);
}

static void give_back(StrBuf *buffer)
{
    strbuf_clear(buffer);
    if (buffer->cap > BUFFER_BYTES_KEPT) {
        strbuf_free(buffer);
        strbuf_init(buffer);
    }
}

/* What was sent makes room for a pool thread that waits. */
static void count_unsent(Conn *conn)
{
    if (conn->phase != CONN_POOL)
        return;
    mutex_lock(&conn->mutex);
    conn->unsent = conn->outbox.len;
    condition_broadcast(&conn->drained);
    mutex_unlock(&conn->mutex);
}

static void pause_or_resume(Conn *conn);

void conn_sent(Conn *conn, bool succeeded)
{
    conn->is_sending = false;
    give_back(&conn->sending);
    if (!succeeded) {
        conn_lose(conn);
        return;
    }
    count_unsent(conn);
    if (conn->phase == CONN_IDLE)
        conn_put_notifications(conn);
    conn_flush(conn);
    if (!conn->is_closing && !is_busy(conn))
        conn_process(conn);
    if (!conn->is_closing)
        pause_or_resume(conn);
}

static void after_write(uv_write_t *request, int status)
{
    conn_sent(request->data, status >= 0);
}

/* Encrypts `sending`. What TLS itself had to say goes first. */
static void seal(Conn *conn)
{
    StrBuf plain = conn->sending;

    if (tls_is_open(conn->tls))
        tls_send(conn->tls, strbuf_str(&plain), &conn->sealed);
    strbuf_clear(&plain); /* before the handshake is done there is nobody to talk to */
    conn->sending = conn->sealed;
    conn->sealed = plain;
}

/* Moves what is to be sent into `sending`; false if there is nothing. */
static bool gather(Conn *conn)
{
    StrBuf empty = conn->sending;

    if (conn->phase != CONN_POOL) {
        conn->sending = conn->out;
        conn->out = empty;
    } else {
        mutex_lock(&conn->mutex);
        conn->sending = conn->outbox;
        conn->outbox = empty;
        mutex_unlock(&conn->mutex);
    }
    if (conn->session && conn->sending.len && UNLIKELY(conn->loop->server->has_object_store))
        tenancy_count_sent(conn->session, conn->sending.len);
    if (conn->tls && (conn->sending.len || conn->sealed.len))
        seal(conn);
    return conn->sending.len > 0;
}

void conn_flush(Conn *conn)
{
    while (!conn->is_closing && !conn->is_sending && gather(conn)) {
        if (conn->inner) {
            conn->is_sending = true;
            conn->inner->wake(conn->inner);
            return;
        }
        if (route_is_twin(conn)) {
            conn->is_sending = !twin_send(conn);
            give_back(&conn->sending);
            if (!conn->is_sending)
                count_unsent(conn);
            continue;
        }
        uv_buf_t buf = uv_buf_init(conn->sending.ptr, (unsigned)conn->sending.len);
        int sent = conn->is_lost ? (int)buf.len : uv_try_write(&conn->stream, &buf, 1);
        if (sent == (int)conn->sending.len) {
            give_back(&conn->sending);
            count_unsent(conn);
            continue;
        }
        sent = MAX(sent, 0);
        buf = uv_buf_init(conn->sending.ptr + sent, (unsigned)conn->sending.len - (unsigned)sent);
        conn->write.data = conn;
        conn->is_sending = true;
        if (uv_write(&conn->write, &conn->stream, &buf, 1, after_write) < 0) {
            conn->is_sending = false;
            conn_lose(conn);
            return;
        }
    }
    if (conn->wants_close && !conn->is_closing && !conn->is_sending && !is_busy(conn))
        close_now(conn);
}

void conn_flush_soon(Conn *conn)
{
    Loop *loop = conn->loop;

    if (conn->is_answered)
        return;
    conn->is_answered = true;
    conn->next_answered = NULL;
    *loop->answered_end = conn;
    loop->answered_end = &conn->next_answered;
}

void conn_flush_answered(Loop *loop)
{
    Conn *conn = loop->answered;

    loop->answered = NULL;
    loop->answered_end = &loop->answered;
    while (conn) {
        Conn *next = conn->next_answered;

        conn->is_answered = false;
        conn_flush(conn);
        conn = next;
    }
}

void conn_probe(Conn *conn)
{
    conn->probe_ns = clock_mono_ns() + PROBE_NS;
    mutex_lock(&conn->mutex);
    /* A setting may be told at any time, also one that has not changed. */
    wire_parameter(conn->phase == CONN_POOL ? &conn->outbox : &conn->out, "integer_datetimes",
                   "on");
    mutex_unlock(&conn->mutex);
    conn_flush(conn);
}

bool conn_is_clogged(const Conn *conn)
{
    return conn->is_sending && !conn->is_lost;
}

static void allocate(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    Conn *conn = handle->data;

    (void)suggested;
    loop_note_event(conn->loop);
    if (conn->tls) { /* read, decrypted and forgotten in one go: one buffer will do for the loop */
        *buf = uv_buf_init(conn->loop->received, (unsigned)conn->read_bytes);
        return;
    }
    if (conn->in_at) {
        conn->in.len -= conn->in_at;
        memmove(conn->in.ptr, conn->in.ptr + conn->in_at, conn->in.len);
        conn->in_at = 0;
    }
    *buf = uv_buf_init(strbuf_reserve(&conn->in, conn->read_bytes), (unsigned)conn->read_bytes);
}

/* False if the peer has broken the protocol: the connection is closing. */
static bool decrypt(Conn *conn, Str received)
{
    Ctx ctx;

    ctx_init(&ctx);
    if (conn->in_at) {
        conn->in.len -= conn->in_at;
        memmove(conn->in.ptr, conn->in.ptr + conn->in_at, conn->in.len);
        conn->in_at = 0;
    }
    Status st = tls_receive(&ctx, conn->tls, received, &conn->in, &conn->sealed);
    if (st != OK) {
        conn_log(conn, &(LogRecord){.level = LOG_LEVEL_LOG,
                                    .message = ctx.error.message,
                                    .sqlstate = error_sqlstate(st)});
    }
    ctx_free(&ctx);
    if (conn->sealed.len)
        conn_flush(conn);
    if (st != OK)
        conn_lose(conn);
    return !conn->is_closing && !conn->is_lost;
}

void conn_begin_tls(Conn *conn)
{
    conn->tls = tls_new(conn->config->tls);
    tls_offer_postgresql(conn->tls);
}

/* A client may begin with TLS's handshake record instead of asking first. No startup packet is so
   long that it begins with this byte. */
static bool begins_direct_tls(const Conn *conn, Str received)
{
    return !conn->has_spoken && conn->phase == CONN_STARTUP && received.len > 0 &&
           received.ptr[0] == 0x16 && conn->config->tls && !conn->is_pipe;
}

/* False if the connection is closing. */
static bool take_received(Conn *conn, Str received)
{
    bool is_direct = begins_direct_tls(conn, received);

    conn->has_spoken |= received.len > 0;
    if (is_direct) {
        conn->is_direct_tls = true;
        conn_begin_tls(conn);
        /* It was read into the buffer that takes the plain text. */
        received.ptr = memcpy(conn->loop->received, received.ptr, received.len);
    }
    if (conn->tls)
        return decrypt(conn, received);
    conn->in.len += received.len;
    return true;
}

static void note_served(Conn *conn)
{
    Loop *loop = conn->loop;

    loop->served_times = loop->served == conn ? loop->served_times + 1 : 0;
    loop->served = conn;
}

/* A loop that serves one client only keeps nobody waiting when it writes the log itself, which
   spares each commit two hand-overs between threads. */
static void serve(Conn *conn)
{
    note_served(conn);
    if (conn->session && !is_busy(conn))
        session_lead_flushes(conn->session, loop_serves_one(conn->loop));
    conn_process(conn);
}

static void settle_input(Conn *conn)
{
    if (conn->in_at == conn->in.len) {
        conn->in_at = 0;
        give_back(&conn->in);
    }
    pause_or_resume(conn);
}

void conn_received(Conn *conn)
{
    if (conn->in_at) {
        conn->in.len -= conn->in_at;
        memmove(conn->in.ptr, conn->in.ptr + conn->in_at, conn->in.len);
        conn->in_at = 0;
    }
    conn->loop->served = NULL; /* one inner connection may stand for many clients */
    serve(conn);
    if (!conn->is_closing)
        settle_input(conn);
}

static void after_read(uv_stream_t *stream, ssize_t count, const uv_buf_t *buf)
{
    Conn *conn = stream->data;

    if (count == UV_EOF) { /* what it has sent is still answered */
        conn->at_eof = true;
        conn->probe_ns = clock_mono_ns() + PROBE_NS;
        conn_process(conn);
        if (!conn->is_closing)
            conn_timer_set(conn);
        return;
    }
    if (count < 0) {
        conn_lose(conn);
        return;
    }
    if (!take_received(conn, (Str){buf->base, (size_t)count}))
        return;
    if ((size_t)count == buf->len)
        conn->read_bytes = MIN(conn->read_bytes * 4, READ_BYTES_MAX);
    serve(conn);
    if (conn->is_closing)
        return;
    if (conn->in_at == conn->in.len && count < (ssize_t)READ_BYTES_MIN)
        conn->read_bytes = READ_BYTES_MIN;
    settle_input(conn);
}

static void pause_or_resume(Conn *conn)
{
    bool waits = is_busy(conn) || conn_is_clogged(conn) || (conn->route && route_is_waiting(conn));
    bool full = waits && conn->in.len - conn->in_at > INPUT_BYTES_MAX;

    if (route_is_twin(conn))
        twin_set_reading(conn, !full);
    if (conn->at_eof || !uv_is_readable(&conn->stream))
        return;
    if (full && conn->is_reading) {
        uv_read_stop(&conn->stream);
        conn->is_reading = false;
    } else if (!full && !conn->is_reading) {
        conn->is_reading = uv_read_start(&conn->stream, allocate, after_read) == 0;
    }
}

void conn_continue(Conn *conn)
{
    if (!conn->is_closing)
        conn_process(conn);
    if (conn->is_closing)
        return;
    pause_or_resume(conn);
    conn_timer_set(conn);
}

static void keep_alive(Conn *conn, const Settings *settings)
{
    KeepAlive options = {
        .idle_s = (int)(settings_int(settings, SETTING_TCP_KEEPALIVES_IDLE) / 1000),
        .interval_s = (int)(settings_int(settings, SETTING_TCP_KEEPALIVES_INTERVAL) / 1000),
        .count = (int)settings_int(settings, SETTING_TCP_KEEPALIVES_COUNT),
        .timeout_ms = (int)settings_int(settings, SETTING_TCP_USER_TIMEOUT),
    };
    uv_os_fd_t fd;

    if (conn->has_keep_alive && memcmp(&options, &conn->keep_alive, sizeof options) == 0)
        return;
    conn->keep_alive = options;
    conn->has_keep_alive = true;
    if (uv_fileno((const uv_handle_t *)&conn->stream, &fd) == 0)
        socket_keep_alive(fd, &options);
}

void conn_apply_keep_alive(Conn *conn)
{
    if (conn->has_keep_alive)
        keep_alive(conn, session_settings(conn->session));
}

static void note_client(Conn *conn)
{
    struct sockaddr_storage address;
    int length = sizeof address;

    if (uv_tcp_getpeername(&conn->tcp, (struct sockaddr *)&address, &length) != 0)
        return;
    uv_ip_name((const struct sockaddr *)&address, conn->client, sizeof conn->client);
    conn->client_port = ntohs(((const struct sockaddr_in *)&address)->sin_port);
    length = sizeof address;
    if (uv_tcp_getsockname(&conn->tcp, (struct sockaddr *)&address, &length) != 0)
        return;
    uv_ip_name((const struct sockaddr *)&address, conn->local, sizeof conn->local);
    conn->local_port = ntohs(((const struct sockaddr_in *)&address)->sin_port);
}

static int open_stream(Conn *conn, int fd)
{
    uv_loop_t *uv = &conn->loop->uv;

    if (conn->is_pipe) {
        uv_pipe_init(uv, &conn->pipe, 0);
        return uv_pipe_open(&conn->pipe, fd);
    }
    uv_tcp_init(uv, &conn->tcp);
    if (fd == CONN_NO_SOCKET)
        return 0;
    int failed = uv_tcp_open(&conn->tcp, fd);
    if (!failed) {
        uv_tcp_nodelay(&conn->tcp, 1);
        keep_alive(conn, conn->config->settings);
        note_client(conn);
    }
    return failed;
}

Conn *conn_open(Loop *loop, int fd, bool is_pipe)
{
    Conn *conn = mem_alloc_zero(sizeof *conn);

    conn->loop = loop;
    conn->config = server_config(loop->server);
    conn->is_pipe = is_pipe;
    conn->opened_ns = clock_mono_ns();
    conn->read_bytes = READ_BYTES_MIN;
    conn->handles_count = 2;
    mutex_init(&conn->mutex);
    condition_init(&conn->drained);
    if (loop->cluster)
        route_open(conn);
    int failed = open_stream(conn, fd);
    conn->stream.data = conn;
    conn_timer_open(conn);
    conn->next = loop->conns;
    conn->link = &loop->conns;
    if (conn->next)
        conn->next->link = &conn->next;
    loop->conns = conn;
    if (failed) {
        close_now(conn);
        return NULL;
    }
    pause_or_resume(conn);
    conn_timer_set(conn);
    return conn;
}

/* True if the loop has to be told. Under its mutex. */
static bool wake_locked(Conn *conn)
{
    if (conn->is_woken)
        return false;
    conn->is_woken = true;
    conn->next_woken = conn->loop->woken;
    conn->loop->woken = conn;
    return true;
}

/* The loop that is about to resume its woken connections on this thread. */
static _Thread_local const Loop *gathering;

void loop_gather_wakes(const Loop *loop)
{
    gathering = loop;
}

void loop_resume_woken(Loop *loop)
{
    gathering = NULL;
    for (;;) { /* one by one: a connection that closes takes itself off the list */
        mutex_lock(&loop->mutex);
        Conn *conn = loop->woken;
        if (conn) {
            loop->woken = conn->next_woken;
            conn->is_woken = false;
        }
        mutex_unlock(&loop->mutex);
        if (conn == NULL)
            break;
        conn_woken(conn);
    }
}

/* Any thread. A wake during a step is heard after it. */
void conn_wake(void *arg)
{
    Conn *conn = arg;
    Loop *loop = conn->loop;

    mutex_lock(&loop->mutex);
    bool tells = wake_locked(conn);
    mutex_unlock(&loop->mutex);
    if (tells && gathering != loop)
        waker_set(&loop->waker);
}

void conn_give_back(Conn *conn)
{
    Loop *loop = conn->loop;

    mutex_lock(&loop->mutex);
    bool tells = wake_locked(conn);
    atomic_store(&conn->pool_done, true); /* SERVER-3 */
    mutex_unlock(&loop->mutex);
    if (tells)
        waker_set(&loop->waker);
}

/* What a pool thread wrote goes out first; `out` continues it. */
static void take_back(Conn *conn)
{
    mutex_lock(&conn->mutex);
    if (conn->outbox.len) {
        strbuf_append_str(&conn->outbox, strbuf_str(&conn->out));
        StrBuf swap = conn->out;
        conn->out = conn->outbox;
        conn->outbox = swap;
        strbuf_clear(&conn->outbox);
    }
    conn->unsent = 0;
    mutex_unlock(&conn->mutex);
}

static void send_notifications(Conn *conn)
{
    conn_put_notifications(conn);
    conn_flush(conn);
}

void conn_woken(Conn *conn)
{
    ASSERT(!conn->is_closing);
    note_served(conn);
    if (conn->phase == CONN_POOL && !atomic_load(&conn->pool_done)) {
        conn_flush(conn);
        return;
    }
    if (!is_busy(conn)) { /* a cancel request that came late, or the end */
        if (atomic_load(&conn->is_terminated) && !conn->wants_close)
            conn_fatal(conn, E_ADMIN_SHUTDOWN,
                       "terminating connection due to administrator command");
        else if (conn->phase == CONN_HELD || conn->phase == CONN_RELAYED)
            route_woken(conn);
        else if (conn->phase == CONN_IDLE)
            send_notifications(conn);
        return;
    }
    if (conn->phase == CONN_POOL)
        take_back(conn);
    conn_resume(conn);
    if (!conn->is_closing)
        pause_or_resume(conn);
}

void conn_shutdown(Conn *conn)
{
    if (conn->is_closing || (conn->route ? route_shutdown(conn) : sender_shutdown(conn)))
        return;
    conn->shutdown_ns = clock_mono_ns() + SHUTDOWN_NS;
    if (is_busy(conn))
        session_cancel(conn->session, CANCEL_SHUTDOWN);
    else if (!conn->wants_close)
        conn_fatal(conn, E_ADMIN_SHUTDOWN, "terminating connection due to administrator command");
    if (!conn->is_closing)
        conn_timer_set(conn);
}
