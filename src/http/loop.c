// SPDX-License-Identifier: Apache-2.0
//
// The front end's life cycle: the listener on the first loop, and each loop's task queue and
// housekeeping tick. See loop.h.
#include "base/memory.h"
#include "http/api/api.h"
#include "http/auth/provider.h"
#include "http/auth/throttle.h"
#include "http/http.h"
#include "http/query/admission.h"
#include "http/query/backend.h"
#include "http/socket/topic.h"
#include "os/clock.h"
#include "os/sysinfo.h"

#include <unistd.h>

#define BACKLOG  1024
#define TICK_MS  100
/* After so long, sockets and wire clients get their turn. */
#define SLICE_NS 1000000

static void stay_awake(uv_idle_t *idle UNUSED)
{
}

void http_schedule(HttpLoop *loop, HttpTask *task)
{
    if (task->is_queued)
        return;
    task->is_queued = true;
    TAILQ_INSERT_TAIL(&loop->tasks, task, link);
    uv_idle_start(&loop->awake, stay_awake);
}

void http_schedule_first(HttpLoop *loop, HttpTask *task)
{
    http_schedule(loop, task);
    TAILQ_REMOVE(&loop->tasks, task, link);
    TAILQ_INSERT_HEAD(&loop->tasks, task, link);
}

void http_unschedule(HttpLoop *loop, HttpTask *task)
{
    if (task->is_queued)
        TAILQ_REMOVE(&loop->tasks, task, link);
    task->is_queued = false;
}

static void run_tasks(uv_check_t *runner)
{
    HttpLoop *loop = runner->data;
    int64_t until_ns = TAILQ_EMPTY(&loop->tasks) ? 0 : clock_mono_ns() + SLICE_NS;

    for (HttpTask *task; (task = TAILQ_FIRST(&loop->tasks)) && clock_mono_ns() < until_ns;) {
        http_unschedule(loop, task);
        task->run(task);
    }
    conn_flush_answered(loop->base); /* that list must not keep a connection that a task closed */
    if (TAILQ_EMPTY(&loop->tasks))
        uv_idle_stop(&loop->awake);
}

static void on_tick(uv_timer_t *tick)
{
    HttpLoop *loop = tick->data;

    config_unref(loop->config);
    loop->config = server_config(loop->base->server);
    EACH_SAFELY(HttpConnection, connection, &loop->connections)
        http_connection_tick(connection);
    api_expire_transactions(loop);
    backend_expire_idle(loop);
    admission_tick(loop);
    if (loop == loop->http->loops)
        provider_tick(loop);
    query_resume_awaiting_keys(loop);
}

void http_hand_over(HttpLoop *loop, HttpConnection *connection)
{
    mutex_lock(&loop->mutex);
    TAILQ_INSERT_TAIL(&loop->arrivals, connection, link);
    mutex_unlock(&loop->mutex);
    uv_async_send(&loop->arrived);
}

static void on_arrived(uv_async_t *arrived)
{
    HttpLoop *loop = arrived->data;

    mutex_lock(&loop->mutex);
    EACH_SAFELY(HttpConnection, connection, &loop->arrivals) {
        if (loop->base->stopping)
            http_connection_free(connection);
        else
            http_connection_attach(connection, loop);
    }
    TAILQ_INIT(&loop->arrivals);
    mutex_unlock(&loop->mutex);
}

static void free_handle(uv_handle_t *handle)
{
    mem_free(handle);
}

static void on_connection(uv_stream_t *listener, int status)
{
    HttpServer *http = listener->data;
    HttpLoop *loop = &http->loops[http->next_loop++ % http->server->loops_count];
    uv_os_fd_t fd;

    if (status < 0)
        return;
    uv_tcp_t *accepted = mem_alloc_zero(sizeof *accepted);
    uv_tcp_init(listener->loop, accepted);
    if (uv_accept(listener, (uv_stream_t *)accepted) == 0 &&
        atomic_load(&http->connections_count) < http->connections_max &&
        uv_fileno((uv_handle_t *)accepted, &fd) == 0 && (fd = dup(fd)) >= 0)
        http_hand_over(loop, http_connection_new(loop, fd));
    uv_close((uv_handle_t *)accepted, free_handle);
}

static void open_loop(HttpServer *http, HttpLoop *loop, Loop *base)
{
    loop->http = http;
    loop->base = base;
    loop->config = server_config(http->server);
    base->front_end = loop;
    mutex_init(&loop->mutex);
    TAILQ_INIT(&loop->tasks);
    TAILQ_INIT(&loop->arrivals);
    TAILQ_INIT(&loop->connections);
    TAILQ_INIT(&loop->idle_backends);
    TAILQ_INIT(&loop->waiting);
    TAILQ_INIT(&loop->awaiting_keys);
    TAILQ_INIT(&loop->transactions);
    uv_check_init(&base->uv, &loop->runner);
    uv_idle_init(&base->uv, &loop->awake);
    uv_timer_init(&base->uv, &loop->tick);
    uv_async_init(&base->uv, &loop->arrived, on_arrived);
    loop->runner.data = loop->tick.data = loop->arrived.data = loop;
    uv_check_start(&loop->runner, run_tasks);
    uv_timer_start(&loop->tick, on_tick, TICK_MS, TICK_MS);
    loop->topics = topics_new(loop);
}

static Status listen_on(Ctx *ctx, HttpServer *http, struct sockaddr_storage *storage, Str text)
{
    struct sockaddr *address = (struct sockaddr *)storage;
    int length = sizeof *storage;
    char host[ADDRESS_BYTES_MAX];

    uv_tcp_init(&http->server->loops[0].uv, &http->listener);
    http->listener.data = http;
    int failed = uv_tcp_bind(&http->listener, address, 0);
    failed = failed ? failed : uv_listen((uv_stream_t *)&http->listener, BACKLOG, on_connection);
    if (failed)
        return error_raise(ctx, E_IO, "could not listen on %s: %s", text.ptr, uv_strerror(failed));
    uv_tcp_getsockname(&http->listener, address, &length);
    uv_ip_name(address, host, sizeof host);
    server_say(http->server, LOG_LEVEL_LOG,
               address->sa_family == AF_INET ? "serving %s://%s:%d" : "serving %s://[%s]:%d",
               http->uses_tls ? "https" : "http", host,
               ntohs(((struct sockaddr_in *)address)->sin_port));
    return OK;
}

/* HTTP clients must not use up the descriptors that the database needs. */
static int64_t limit_connections(Server *server)
{
    int64_t wanted = settings_int(server->settings, SETTING_HTTP_MAX_CONNECTIONS);
    int64_t files =
        (int64_t)sysinfo_raise_files_limit(sysinfo_files_limit() + 2 * (uint64_t)wanted);

    if (files / 2 < wanted)
        server_say(server, LOG_LEVEL_LOG, "the limit on open files allows %lld HTTP connections",
                   (long long)files / 2);
    return MIN(wanted, files / 2);
}

static Status open_front_end(Ctx *ctx, Server *server)
{
    Status st = OK;
    Str text = settings_string(server->settings, SETTING_HTTP_LISTEN);
    bool wants_tls = settings_int(server->settings, SETTING_HTTP_TLS) == 0, is_loopback;
    struct sockaddr_storage address = {0};

    if (text.len == 0)
        return OK;
    TRY(server_parse_address(ctx, text, &address, &is_loopback));
    if (wants_tls && !is_loopback && server->config->tls == NULL) {
        error_raise(ctx, E_CONFIG_FILE, "HTTP on %s needs TLS", text.ptr);
        error_hint(ctx,
                   "Set ssl_cert_file and ssl_key_file, or --http-tls off behind a TLS proxy.");
        return E_CONFIG_FILE;
    }
    HttpServer *http = server->front_end = mem_alloc_zero(sizeof *http);
    http->server = server;
    server->http_uses_tls = http->uses_tls = wants_tls && server->config->tls;
    http->connections_max = limit_connections(server);
    http->throttle = throttle_new();
    http->provider = provider_new(server);
    http->loops = mem_alloc_zero(sizeof *http->loops * server->loops_count);
    for (uint32_t i = 0; i < server->loops_count; i++)
        open_loop(http, &http->loops[i], &server->loops[i]);
    TRY(listen_on(ctx, http, &address, text));
done:
    return st;
}

static void stop_loop(Loop *base)
{
    HttpLoop *loop = base->front_end;

    if (loop == loop->http->loops) {
        uv_close((uv_handle_t *)&loop->http->listener, NULL);
        provider_stop(loop->http->provider);
    }
    on_tick(&loop->tick); /* on a stopping loop, everything idle has expired */
}

static void release_front_end(Server *server)
{
    HttpServer *http = server->front_end;

    for (HttpLoop *loop = http->loops; loop < http->loops + server->loops_count; loop++) {
        EACH_SAFELY(HttpConnection, connection, &loop->arrivals)
            http_connection_free(connection);
        api_expire_transactions(loop);
        topics_free(loop->topics);
        config_unref(loop->config);
        mutex_free(&loop->mutex);
    }
    throttle_free(http->throttle);
    provider_free(http->provider);
    mem_free(http->loops);
    mem_free(http);
}

const ServerFrontEnd http_front_end = {open_front_end, stop_loop, release_front_end};
