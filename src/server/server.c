// SPDX-License-Identifier: Apache-2.0
//
// The server's life: node, loops, signals, the end. The first loop runs in the calling thread: it
// listens and takes signals as well as serving its share; accepted sockets go round-robin to all
// loops. See server.h.
#include "server/server.h"

#include "base/memory.h"
#include "bucket/bucket.h"
#include "cluster/cluster.h"
#include "cluster/members.h"
#include "foreign/connection.h"
#include "os/clock.h"
#include "os/kms/kms.h"
#include "os/notify.h"
#include "os/random.h"
#include "os/sysinfo.h"
#include "server/conn.h"
#include "server/gateway/behind.h"
#include "server/inner/inner.h"
#include "server/login/rules.h"
#include "server/metrics/events.h"
#include "server/ports.h"
#include "server/replication/services.h"
#include "server/route/route.h"
#include "session/node_state.h"
#include "shard/backup/stored.h"

#include <stdio.h>

/* Files of the node itself, and spare ones, beside one a connection. */
#define FILES_RESERVED 1024
/* Each worker of a spilled join takes 64, and queries get half (exec/temp_file.h). */
#define FILES_WANTED   65536u
/* The heap of a server that does nothing, which memory_limit leaves out. */
#define PROGRAM_BYTES  ((size_t)8 << 20)
#define FREED_MS_MAX   2000
/* So long a loop keeps its core while others may want it. */
#define TURN_NS        INT64_C(50000)
/* A look at the sockets that takes longer has waited. */
#define LOOK_NS        INT64_C(10000)

void server_say(Server *server, LogLevel level, const char *format, ...)
{
    va_list args;

    if (!log_wants(server->log, level))
        return;
    va_start(args, format);
    char *message = mem_vprintf(format, args);
    va_end(args);
    log_write(server->log, &(LogRecord){.level = level, .message = message, .is_shareable = true});
    mem_free(message);
}

static void say_error(Server *server, const Ctx *ctx)
{
    log_write(server->log, &(LogRecord){.level = LOG_LEVEL_LOG,
                                        .message = ctx->error.message,
                                        .sqlstate = error_sqlstate(ctx->error.status),
                                        .detail = ctx->error.detail,
                                        .hint = ctx->error.hint});
}

// --- connections --------------------------------------------------------------------------------

void server_add_cancellable(Server *server, Conn *conn)
{
    mutex_lock(&server->cancel_mutex);
    conn->next_cancellable = server->cancellable;
    server->cancellable = conn;
    mutex_unlock(&server->cancel_mutex);
}

void server_remove_cancellable(Server *server, Conn *conn)
{
    mutex_lock(&server->cancel_mutex);
    for (Conn **at = &server->cancellable; *at; at = &(*at)->next_cancellable) {
        if (*at == conn) {
            *at = conn->next_cancellable;
            break;
        }
    }
    mutex_unlock(&server->cancel_mutex);
}

void server_cancel(Server *server, int32_t pid, int32_t secret)
{
    mutex_lock(&server->cancel_mutex);
    for (Conn *conn = server->cancellable; conn; conn = conn->next_cancellable) {
        if (conn->pid == pid && conn->secret == secret)
            session_cancel(conn->session, CANCEL_USER);
    }
    mutex_unlock(&server->cancel_mutex);
}

/* From SQL: a connection's statement is cancelled, or all of it ends. */
static bool stop_connection(void *arg, int32_t pid, bool terminate)
{
    Server *server = arg;
    bool found = false;

    mutex_lock(&server->cancel_mutex);
    for (Conn *conn = server->cancellable; conn; conn = conn->next_cancellable) {
        if (conn->pid != pid)
            continue;
        found = true;
        if (terminate)
            atomic_store(&conn->is_terminated, true);
        session_cancel(conn->session, terminate ? CANCEL_SHUTDOWN : CANCEL_USER);
    }
    mutex_unlock(&server->cancel_mutex);
    return found;
}

/* How many others have the role, or the database. REQUIRES: cancel_mutex. */
static int32_t count_like(const Server *server, SessionIdentity like)
{
    int32_t count = 0;

    for (const Conn *conn = server->cancellable; conn; conn = conn->next_cancellable)
        count += conn->identity.role == like.role || conn->identity.database == like.database ||
                 (like.tenant && conn->identity.tenant == like.tenant);
    return count;
}

static Status check_limits(Ctx *ctx, Server *server, const Conn *conn, uint32_t others)
{
    Status st = OK;
    const SessionIdentity *who = &conn->identity;
    Str user = session_user(conn->session);
    Str database = session_database(conn->session);
    int64_t max = settings_int(server->settings, SETTING_MAX_CONNECTIONS);
    int64_t reserved = settings_int(server->settings, SETTING_SUPERUSER_RESERVED_CONNECTIONS);

    if (others >= max)
        return error_raise(ctx, E_TOO_MANY_CONNECTIONS, "sorry, too many clients already");
    if (who->superuser)
        return OK;
    if (others >= max - reserved)
        return error_raise(ctx, E_TOO_MANY_CONNECTIONS,
                           "remaining connection slots are reserved for non-replication superuser "
                           "connections");
    mutex_lock(&server->cancel_mutex);
    if (who->role_limit >= 0 &&
        count_like(server, (SessionIdentity){.role = who->role}) >= who->role_limit)
        st = error_raise(ctx, E_TOO_MANY_CONNECTIONS, "too many connections for role \"%.*s\"",
                         (int)user.len, user.ptr);
    else if (who->database_limit >= 0 &&
             count_like(server, (SessionIdentity){.database = who->database}) >=
                 who->database_limit)
        st = error_raise(ctx, E_TOO_MANY_CONNECTIONS, "too many connections for database \"%.*s\"",
                         (int)database.len, database.ptr);
    else if (who->tenant_limit > 0 &&
             count_like(server, (SessionIdentity){.tenant = who->tenant}) >= who->tenant_limit)
        st = error_raise(ctx, E_TOO_MANY_CONNECTIONS, "too many connections for the tenant");
    mutex_unlock(&server->cancel_mutex);
    return st;
}

uint32_t server_count_clients(const Server *server)
{
    uint32_t all = atomic_load(&server->conns_count),
             relayed = atomic_load(&server->relayed_conns_count);

    return all - MIN(all, relayed);
}

Status server_enter(Ctx *ctx, Server *server, Conn *conn)
{
    atomic_fetch_add(&server->relayed_conns_count, route_is_twin(conn));
    atomic_fetch_add(&server->conns_count, 1);
    Status st = route_is_twin(conn)
                    ? OK
                    : check_limits(ctx, server, conn, MAX(server_count_clients(server), 1u) - 1);
    if (st != OK)
        server_leave(server, conn);
    return st;
}

void server_leave(Server *server, const Conn *conn)
{
    atomic_fetch_sub(&server->conns_count, 1);
    atomic_fetch_sub(&server->relayed_conns_count, route_is_twin(conn));
}

// --- settings -----------------------------------------------------------------------------------

Config *server_config(Server *server)
{
    mutex_lock(&server->config_mutex);
    Config *config = config_ref(server->config);
    mutex_unlock(&server->config_mutex);
    return config;
}

/* What only a start reads stays as it was. */
static void keep_node_settings(Server *server, Settings *settings)
{
    Scope *scope = scope_open(NULL, "reload");

    for (int id = 0; id < SETTINGS_COUNT; id++) {
        const SettingInfo *info = setting_info((SettingId)id);
        if (info->context != SETTING_CONTEXT_NODE ||
            str_equal(settings_show(settings, scope, (SettingId)id),
                      settings_show(server->settings, scope, (SettingId)id)))
            continue;
        settings_reset(settings, server->settings, (SettingId)id);
        server_say(server, LOG_LEVEL_LOG,
                   "parameter \"%s\" cannot be changed without restarting the server", info->name);
    }
    scope_close(scope);
}

static void secure_outgoing(const Settings *settings)
{
    bool is_mutual = settings_bool(settings, SETTING_SSL_MUTUAL);

    connection_require_tls(is_mutual ? settings_string(settings, SETTING_SSL_CA_FILE).ptr : NULL);
}

/* First loop's thread. What is wrong is logged, and nothing changes. */
static void reload(Server *server)
{
    Status st = OK;
    const ServerOptions *options = server->options;
    Settings *settings = NULL;
    Config *config = NULL;
    TlsContext *peer_tls = NULL;
    char state[64];
    Ctx ctx;

    ctx_init(&ctx);
    snprintf(state, sizeof state, "RELOADING=1\nMONOTONIC_USEC=%lld",
             (long long)(clock_mono_ns() / 1000));
    notify_service_manager(state);
    if (options->reload)
        TRY(options->reload(options->arg, &ctx, &settings));
    else
        settings = settings_copy(server->settings);
    keep_node_settings(server, settings);
    TRY(config_load(&ctx, settings, &config));
    if (server->cluster)
        TRY(cluster_load_certificate(&ctx, settings, &peer_tls));
    TRY(log_configure(&ctx, server->log, settings));
    secure_outgoing(settings);
    if (peer_tls)
        tls_context_replace(server_cluster_tls(server), tls_context_ref(peer_tls));
    mutex_lock(&server->config_mutex);
    if (server->node)
        node_set_settings(server->node, settings);
    Config *old = server->config;
    server->config = config;
    mutex_unlock(&server->config_mutex);
    config = old;
    server_say(server, LOG_LEVEL_LOG, "settings reloaded");
done:
    if (st != OK) {
        say_error(server, &ctx);
        server_say(server, LOG_LEVEL_LOG, "settings were not changed");
    }
    tls_context_unref(peer_tls);
    config_unref(config);
    settings_free(settings);
    ctx_free(&ctx);
    notify_service_manager("READY=1");
}

void server_want_reload(Server *server)
{
    atomic_store(&server->reload_wanted, true);
    waker_set(&server->loops[0].waker);
}

static void warn(void *arg, const char *message)
{
    log_write(((Server *)arg)->log, &(LogRecord){.level = LOG_LEVEL_LOG, .message = message});
}

static void fail(void *arg, const Error *error)
{
    Server *server = arg;

    mutex_lock(&server->config_mutex);
    error_raise(&server->failure, error->status, "%s", error->message);
    mutex_unlock(&server->config_mutex);
    if (atomic_load(&server->is_serving))
        server_stop(server);
}

static bool reload_from_sql(void *arg)
{
    server_want_reload(arg);
    return true;
}

// --- loops --------------------------------------------------------------------------------------

static void take_socket(Loop *loop, int fd)
{
    Random random;

    if (atomic_fetch_add(&loop->server->sockets_count, 1) >=
        loop->server->sockets_max + loop->server->relayed_sockets_count) {
        atomic_fetch_sub(&loop->server->sockets_count, 1);
        uv_fs_t request;
        uv_fs_close(NULL, &request, fd, NULL);
        uv_fs_req_cleanup(&request);
        return;
    }
    Conn *conn = conn_open(loop, fd, uv_guess_handle(fd) == UV_NAMED_PIPE);

    if (conn == NULL)
        return;
    random_seed_entropy(&random);
    conn->pid = atomic_fetch_add(&loop->server->next_pid, 1);
    conn->secret = (int32_t)random_u64(&random);
    if (loop->stopping) { /* clients that keep reconnecting must not keep the loop alive */
        conn->shutdown_ns = loop->refusing_until_ns;
        conn_timer_set(conn);
    }
}

void loop_stop_if_empty(Loop *loop)
{
    if (loop->stopping && loop->conns == NULL && loop->holds == 0)
        uv_stop(&loop->uv);
}

static void begin_stopping(Loop *loop)
{
    loop->stopping = true;
    loop->refusing_until_ns = clock_mono_ns() + SHUTDOWN_NS;
    if (loop->cluster)
        trunks_stop(loop);
    for (Conn *conn = loop->conns, *next; conn; conn = next) {
        next = conn->next;
        conn_shutdown(conn);
    }
    if (loop->front_end)
        loop->server->options->front_end->stop(loop);
    loop_stop_if_empty(loop);
}

/* Other threads have something for this loop. */
static void on_wake(uv_poll_t *poll, int status UNUSED, int events UNUSED)
{
    Loop *loop = poll->data;

    loop_note_event(loop);
    waker_clear(&loop->waker);
    mutex_lock(&loop->mutex);
    int *sockets = loop->accepted;
    uint32_t sockets_count = loop->accepted_count;
    loop->accepted = NULL;
    loop->accepted_count = loop->accepted_cap = 0;
    mutex_unlock(&loop->mutex);
    for (uint32_t i = 0; i < sockets_count; i++)
        take_socket(loop, sockets[i]);
    mem_free(sockets);
    if (loop->cluster)
        loop_calls_resume(loop);
    loop_resume_woken(loop);
    if (loop->cluster)
        loop_cluster_woken(loop);
    if (loop == loop->server->loops && atomic_exchange(&loop->server->reload_wanted, false))
        reload(loop->server);
    if (atomic_load(&loop->server->stopping) && !loop->stopping)
        begin_stopping(loop);
}

void server_give_socket(Server *server, int fd)
{
    Loop *loop = spread_prefers_first_loop(server)
                     ? server->loops
                     : &server->loops[server->next_loop++ % server->loops_count];

    mutex_lock(&loop->mutex);
    if (loop->accepted_count == loop->accepted_cap) {
        loop->accepted_cap = loop->accepted_cap ? loop->accepted_cap * 2 : 16;
        loop->accepted = mem_realloc(loop->accepted, sizeof(int) * loop->accepted_cap);
    }
    loop->accepted[loop->accepted_count++] = fd;
    mutex_unlock(&loop->mutex);
    waker_set(&loop->waker);
}

static void flush_answers(Loop *loop)
{
    conn_flush_answered(loop);
    if (!loop->cluster)
        return;
    trunks_flush(loop);
    loop_calls_flush();
}

/* Answers go out together: a client that is woken by the first may take the core from the others.
   Before connections that close are freed. */
static void on_served_all(uv_check_t *served_all)
{
    flush_answers(served_all->data);
}

/* A loop and a client that keep each other busy have two cores for themselves until the scheduler
   looks, some milliseconds later, while other loops and clients wait. Where long statements run,
   too, those would get the core. A loop that relays soon waits for another node anyway. */
static void on_turn(uv_prepare_t *turn)
{
    Loop *loop = turn->data;

    flush_answers(loop);
    if (loop_serves_one(loop) || !loop->has_node || (loop->cluster && trunks_have_streams(loop)))
        return;
    loop->polled_ns = clock_mono_ns();
    if (loop->has_slept || loop->polled_ns - loop->turn_ns < TURN_NS ||
        exec_pool_is_busy(node_pool(loop->server->node)))
        return;
    thread_yield();
    loop->polled_ns = loop->turn_ns = clock_mono_ns();
}

void loop_note_event(Loop *loop)
{
    if (loop->polled_ns)
        loop->has_slept = clock_mono_ns() - loop->polled_ns > LOOK_NS;
    loop->polled_ns = 0;
}

static void run_loop(void *arg)
{
    Loop *loop = arg;

    /* uv_stop lets the iteration finish, which may take another socket. */
    do
        uv_run(&loop->uv, UV_RUN_DEFAULT);
    while (loop->conns || loop->holds);
    if (loop->cluster)
        loop_calls_close();
}

static void loop_open(Server *server, Loop *loop)
{
    loop->server = server;
    loop->has_node = server->node != NULL;
    mutex_init(&loop->mutex);
    int failed = uv_loop_init(&loop->uv);
    ASSERT(failed == 0 && waker_open(&loop->waker) && "an event loop could not be made");
    failed = uv_poll_init(&loop->uv, &loop->wakes, loop->waker.fd);
    ASSERT(failed == 0);
    loop->wakes.data = loop;
    uv_poll_start(&loop->wakes, UV_READABLE, on_wake);
    loop->answered_end = &loop->answered;
    uv_check_init(&loop->uv, &loop->served_all);
    uv_prepare_init(&loop->uv, &loop->turn);
    loop->served_all.data = loop->turn.data = loop;
    uv_check_start(&loop->served_all, on_served_all);
    uv_prepare_start(&loop->turn, on_turn);
    uv_unref((uv_handle_t *)&loop->served_all);
    uv_unref((uv_handle_t *)&loop->turn);
    loop->bind_params = mem_alloc(sizeof *loop->bind_params);
    loop->received = mem_alloc(READ_BYTES_MAX);
    suspend_watch(loop);
}

static void close_any(uv_handle_t *handle, void *arg)
{
    (void)arg;
    if (!uv_is_closing(handle))
        uv_close(handle, NULL);
}

static void loop_close(Loop *loop)
{
    if (loop->cluster)
        loop_cluster_close(loop);
    uv_walk(&loop->uv, close_any, NULL);
    uv_run(&loop->uv, UV_RUN_DEFAULT);
    int busy = uv_loop_close(&loop->uv);
    ASSERT(busy == 0);
    mem_free(loop->bind_params);
    mem_free(loop->received);
    mem_free(loop->accepted);
}

/* What other threads touch to wake the loop: a pool thread may be about to, until the node has
   closed, and would write to whatever file has the number by then. */
static void loop_free(Loop *loop)
{
    waker_close(&loop->waker);
    mutex_free(&loop->mutex);
}

static bool is_clustered(const Server *server)
{
    return settings_string(server->settings, SETTING_CLUSTER_LISTEN).len > 0;
}

void server_stop(Server *server)
{
    if (atomic_exchange(&server->stopping, true))
        return;
    notify_service_manager("STOPPING=1");
    server_say(server, LOG_LEVEL_LOG, "stopping");
    for (uint32_t i = 0; i < server->loops_count; i++)
        waker_set(&server->loops[i].waker);
}

static const int signal_numbers[] = {SIGTERM, SIGINT, SIGHUP};

static void on_signal(uv_signal_t *handle, int number)
{
    Server *server = handle->data;

    if (number == SIGHUP) {
        server_want_reload(server);
        return;
    }
    if (server->cluster)
        server_cluster_retire(server);
    else
        server_stop(server);
}

static void ignore_signal(uv_signal_t *handle UNUSED, int number UNUSED)
{
}

/* Once its last handle is closed, a signal would end the process before the node is closed or its
   branch released. This loop never runs. */
static void outlast_signals(void)
{
    static uv_loop_t loop;
    static uv_signal_t handles[ARRAY_COUNT(signal_numbers)];

    if (handles[0].loop || uv_loop_init(&loop) != 0)
        return;
    for (uint32_t i = 0; i < ARRAY_COUNT(signal_numbers); i++) {
        if (uv_signal_init(&loop, &handles[i]) == 0)
            uv_signal_start(&handles[i], ignore_signal, signal_numbers[i]);
    }
}

static Status serve(Ctx *ctx, Server *server)
{
    Status st = OK;
    uv_signal_t signals[ARRAY_COUNT(signal_numbers)];
    uint32_t started = 1;

    for (uint32_t i = 0; i < ARRAY_COUNT(signal_numbers); i++) {
        uv_signal_init(&server->loops[0].uv, &signals[i]);
        signals[i].data = server;
        uv_signal_start(&signals[i], on_signal, signal_numbers[i]);
    }
    if (server->options->front_end)
        TRY(server->options->front_end->open(ctx, server));
    metric_history_start(server->history, &server->loops[0]);
    renewal_watch(server);
    TRY(server_listen(ctx, server));
    if (!is_clustered(server))
        behind_announce(server, server->node);
    atomic_store(&server->is_serving, true);
    if (is_clustered(server))
        TRY(server_cluster_open(ctx, server));
    for (; started < server->loops_count; started++)
        TRY(thread_start(ctx, &server->loops[started].thread, "loop", run_loop,
                         &server->loops[started]));
    notify_service_manager("READY=1");
    run_loop(&server->loops[0]);
done:
    atomic_store(&server->stopping, true);
    for (uint32_t i = 1; i < started; i++) {
        waker_set(&server->loops[i].waker);
        thread_join(&server->loops[i].thread);
    }
    outlast_signals();
    for (uint32_t i = 0; i < server->loops_count; i++)
        loop_close(&server->loops[i]); /* while the signals' handles still exist */
    if (server->front_end)
        server->options->front_end->release(server);
    return st;
}

/* Each connection needs a file, and so does the node. A leader has the other nodes' too. */
static void set_limits(Server *server)
{
    uint64_t conns = (uint64_t)settings_int(server->settings, SETTING_MAX_CONNECTIONS);
    bool is_clustered = settings_string(server->settings, SETTING_CLUSTER_LISTEN).len > 0;
    uint64_t files = sysinfo_raise_files_limit(
        MAX(FILES_WANTED, FILES_RESERVED + (is_clustered ? 2 + MEMBERS_MAX : 2) * conns));
    uint64_t reserved = MIN(FILES_RESERVED, files / 2);

    /* Some more than may have sessions: those are told so. */
    server->sockets_max = (uint32_t)MIN(2 * conns, files - reserved);
    if (server->sockets_max < conns)
        server_say(server, LOG_LEVEL_LOG,
                   "only %u connections are possible: the system allows %llu open files",
                   server->sockets_max, (unsigned long long)files);
}

static void write_metrics(void *arg, int32_t seconds, StrBuf *out)
{
    metric_history_write(((Server *)arg)->history, seconds, out);
}

static Status save_metrics(void *arg, Ctx *ctx)
{
    return metric_history_save(ctx, ((Server *)arg)->history);
}

static void keep_metrics(void *arg, int32_t seconds, Str nodes)
{
    metric_history_keep(((Server *)arg)->history, seconds, nodes);
}

static void write_absent_metrics(void *arg, int32_t seconds, Str present, StrBuf *out)
{
    metric_history_write_absent(((Server *)arg)->history, seconds, present, out);
}

static void each_log_line(void *arg, LogLineVisitor visit, void *visit_arg)
{
    log_each_recent(((Server *)arg)->log, visit, visit_arg);
}

Status server_attach_node(Ctx *ctx, Server *server, Node *node, ClusterControl cluster)
{
    NodeControl control = {
        .arg = server,
        .reload = reload_from_sql,
        .rotate_log = reload_from_sql, /* which opens the log anew */
        .stop = stop_connection,
        .metrics = write_metrics,
        .save_metrics = save_metrics,
        .keep_metrics = keep_metrics,
        .absent_metrics = write_absent_metrics,
        .warn = warn,
        .fail = fail,
        .log_lines = each_log_line,
        .ports = server_describe_ports,
        .rules = rules_write_view,
        .rules_file = rules_file_text,
        .check_rules = rules_check,
        .cluster = cluster,
    };

    int64_t crashed_us =
        metric_history_attach(server->history, server, storage_files(node_storage(node)));
    if (crashed_us)
        server_record_crash(server, node, crashed_us);
    node_set_control(node, &control);
    mutex_lock(&server->config_mutex);
    server->node = node;
    if (cluster.arg) /* they may have been reloaded */
        node_set_settings(node, server->config->settings);
    mutex_unlock(&server->config_mutex);
    Status st = replication_start(ctx, server);
    return st == OK && !cluster.arg ? node_start_jobs(ctx, node) : st; /* a cluster starts them */
}

void server_detach_node(Server *server)
{
    Ctx ctx = {0};

    (void)replication_stop(&ctx, server, atomic_load(&server->stopping));
    mutex_lock(&server->config_mutex);
    error_adopt(&server->failure, &ctx);
    server->node = NULL;
    mutex_unlock(&server->config_mutex);
}

static Status open_lone_node(Ctx *ctx, Server *server)
{
    Status st = OK;
    Str dir = settings_string(server->settings, SETTING_DATA_DIRECTORY);
    NodeOptions options = {
        .dir = dir.len ? dir.ptr : NULL, .settings = server->settings, .served = true};
    Node *node;

    if (settings_string(server->settings, SETTING_JOIN).len ||
        settings_string(server->settings, SETTING_CLUSTER_SECRET_FILE).len ||
        settings_string(server->settings, SETTING_CLUSTER_CERT_FILE).len ||
        settings_int(server->settings, SETTING_REPLICA))
        FAIL(ctx, E_CONFIG_FILE, "--join, --replica and cluster credentials need --cluster-listen");
    TRY(replication_prepare(ctx, server, &options));
    TRY(node_open(ctx, &options, &node));
    server->has_object_store = node->bucket != NULL;
    if ((st = shard_merge_branch(ctx, node, warn, server)) != OK) {
        node_close(node);
        goto done;
    }
    TRY(server_attach_node(ctx, server, node, (ClusterControl){0}));
done:
    return st;
}

static Status close_node(Ctx *ctx, Server *server)
{
    if (server->cluster) {
        bool has_run = ctx->error.status == OK;
        Status closed = server_cluster_close(ctx, server);

        error_adopt(ctx, &server->failure);
        if (closed == OK)
            closed = ctx->error.status;
        return closed == OK && has_run ? suspend_leave_cluster(ctx, server) : closed;
    }
    Node *node = server->node;
    server_detach_node(server);
    Status st = node_close_checked(ctx, node);
    error_adopt(ctx, &server->failure);
    return st == OK ? ctx->error.status : st;
}

static Status check_object_store(Ctx *ctx, const Server *server)
{
    Status st = OK;
    const Settings *settings = server->settings;
    bool is_attached = false;

    if (settings_string(settings, SETTING_STANDBY_OF).len == 0)
        return OK;
    TRY(bucket_is_attached(ctx, settings_string(settings, SETTING_DATA_DIRECTORY).ptr,
                           &is_attached));
    if (is_attached || bucket_is_configured(settings))
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "a standby cannot keep its data in an object store");
done:
    return st;
}

static Status open_server(Ctx *ctx, Server *server, const ServerOptions *options)
{
    Status st = OK;

    TRY(log_configure(ctx, server->log, options->settings));
    Str key_file = settings_string(options->settings, SETTING_ENCRYPTION_KEY_FILE);
    if (key_file.len && key_file_is_exposed(key_file.ptr))
        server_say(server, LOG_LEVEL_WARNING,
                   "key file \"%s\" has group or world access; its mode should be 0600",
                   key_file.ptr);
    TRY(config_load(ctx, options->settings, &server->config));
    secure_outgoing(options->settings);
    TRY(random_entropy(ctx, server->mock_key, sizeof server->mock_key));
    TRY(check_object_store(ctx, server));
    if (!is_clustered(server))
        TRY(open_lone_node(ctx, server));
    else if (settings_string(server->settings, SETTING_STANDBY_OF).len)
        FAIL(ctx, E_CONFIG_FILE, "a cluster node cannot also be a standby");
    set_limits(server);
    /* The less memory there is, the less of it may lie about: a millisecond a MiB. */
    mem_keep_freed_for(MIN((int64_t)(node_memory_limit(options->settings) >> 20), FREED_MS_MAX));
    mem_keep_within(node_memory_limit(options->settings) + PROGRAM_BYTES);
done:
    return st;
}

Status server_run(Ctx *ctx, const ServerOptions *options)
{
    Status st = OK;
    Server *server = mem_alloc_zero(sizeof *server);
    Scope *scope = scope_open(NULL, "server");
    uint32_t threads = (uint32_t)settings_int(options->settings, SETTING_THREADS);

    server->options = options;
    server->settings = options->settings;
    server->log = log_new(options->log, options->arg);
    server->history = metric_history_new();
    server->started_s = clock_wall_us() / 1000000;
    atomic_store(&server->next_pid, 1000);
    mutex_init(&server->quiesce_mutex);
    mutex_init(&server->cancel_mutex);
    mutex_init(&server->config_mutex);
    kms_cache_hold(); /* a cluster reopens its directories, also while the key service is down */
    TRY(open_server(ctx, server, options));
    server->loops_count = threads ? threads : sysinfo_cores();
    server->loops = scope_new_array(scope, Loop, server->loops_count);
    for (uint32_t i = 0; i < server->loops_count; i++)
        loop_open(server, &server->loops[i]);
    st = serve(ctx, server);
done:
    metric_history_stop(server->history);
    if (close_node(ctx, server) != OK)
        st = ctx->error.status;
    for (uint32_t i = 0; i < server->loops_count; i++)
        loop_free(&server->loops[i]);
    kms_cache_release();
    connection_require_tls(NULL);
    config_unref(server->config);
    metric_history_free(server->history);
    log_free(server->log);
    mutex_free(&server->config_mutex);
    mutex_free(&server->cancel_mutex);
    mutex_free(&server->quiesce_mutex);
    mem_free(server);
    scope_close(scope);
    return st;
}
