// SPDX-License-Identifier: Apache-2.0
//
// The session's life and its state machine: one request at a time, stepped until it is done. The
// simple protocol's request is a list of statements; the extended protocol's requests are Parse,
// Bind, Execute and Sync. See session.h.
#include "session/session_concurrency.h"
#include "session/session_constraints.h"
#include "session/session_replay.h"
#include "session/session_temp.h"
#include "session/session_text.h"
#include "session/session_types.h"

#include "base/memory.h"
#include "catalog/acl.h"
#include "catalog/property/property.h"
#include "exec/referential/referential.h"
#include "foreign/remote.h"
#include "os/clock.h"
#include "os/crash.h"
#include "os/file_wait.h"
#include "os/random.h"
#include "os/watchdog.h"
#include "session/audit/audit.h"
#include "session/monitor/session_log.h"
#include "session/notify/notify.h"
#include "session/open_query.h"
#include "session/route/delegation.h"
#include "session/route/move.h"
#include "session/security/residency.h"
#include "storage/replica/gate.h"
#include "storage/replica/outbox.h"
#include "txn/delegated.h"
#include "txn/remote.h"
#include "txn/replica.h"

#include <stdio.h>

/* Longer texts are parsed and planned on a pool thread. */
#define LOOP_TEXT_BYTES_MAX ((size_t)16 << 10)
/* Of a failed statement's text, for the log. */
#define FAILED_BYTES_MAX    ((size_t)8 << 10)

static Status find_identity(Ctx *ctx, Session *session, const SessionOptions *options)
{
    Status st = OK;
    Catalog *catalog = catalog_open(session->node->catalogs, session->txn_scope, 0, NULL);
    const Role *role = catalog_role(catalog, options->user);
    const Database *database;

    if (role == NULL || !(role->login || options->is_admitted))
        FAIL(ctx, E_INVALID_AUTHORIZATION, "role \"%.*s\" %s", (int)options->user.len,
             options->user.ptr, role ? "is not permitted to log in" : "does not exist");
    database = catalog_database(catalog, options->database);
    if (database == NULL || tenancy_hides_database(catalog, &role->object, &database->object))
        FAIL(ctx, E_INVALID_CATALOG_NAME, "database \"%.*s\" does not exist",
             (int)options->database.len, options->database.ptr);
    /* Embedded and internal sessions, such as those of `dbaspot check`, ignore ALLOW_CONNECTIONS.
     */
    if (database->object.oid == OID_DATABASE_TEMPLATE0 ||
        (options->sink.parameter && !options->is_admitted &&
         !database_allows_connections(&database->object)))
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE,
             "database \"%.*s\" is not currently accepting connections", (int)options->database.len,
             options->database.ptr);
    if (!options->is_admitted &&
        !(acl_privileges(catalog, role->object.oid, &database->object) & ACL_CONNECT)) {
        error_raise(ctx, E_INSUFFICIENT_PRIVILEGE, "permission denied for database \"%.*s\"",
                    (int)options->database.len, options->database.ptr);
        error_detail(ctx, "User does not have CONNECT privilege.");
        return E_INSUFFICIENT_PRIVILEGE;
    }
    session->role = session->session_role = session->login_role = role->object.oid;
    session->database = database->object.oid;
    TRY(tenancy_enter(ctx, session, catalog));
done:
    return st;
}

static RequestOrigin keep_origin(Session *session, RequestOrigin origin)
{
    Str own_region = settings_string(session->settings, SETTING_REGION);

    origin.protocol =
        origin.protocol.len ? str_copy(session->scope, origin.protocol) : STR("embedded");
    origin.tls_identity = str_copy(session->scope, origin.tls_identity);
    origin.claims = str_copy(session->scope, origin.claims);
    origin.region = str_copy(session->scope, origin.region.ptr ? origin.region : own_region);
    return origin;
}

const RequestOrigin *session_origin(const Session *session)
{
    return &session->info.origin;
}

static void set_io_hooks(Session *session)
{
    session->io.reg_input = session_reg_input;
    session->io.row_field = session_row_field;
    session->io.search_definition = session_search_definition;
    session->io.reg_output = session_reg_output;
    session->io.reg_arg = session;
}

Status session_open(Ctx *ctx, Node *node, const SessionOptions *options, Session **out)
{
    Status st = OK;
    Session *session = mem_alloc_zero(sizeof *session);

    session->node = node;
    session->scope = scope_open(NULL, "session");
    scope_set_pool(session->scope, storage_pool(node->storage));
    session->parsed.owner = session->scope;
    session->txn_scope = scope_open(session->scope, "transaction");
    session->request.scope = scope_open(session->scope, "request");
    session->options = *options;
    ctx_init(&session->ctx);
    session->ctx.cancel = &session->cancel;
    session_set_deadline(&session->statement_deadline_ns, INT64_MAX);
    session_set_deadline(&session->transaction_deadline_ns, INT64_MAX);
    session_set_deadline(&session->lock_deadline_ns, INT64_MAX);
    session->slow_ns = INT64_MAX;
    mutex_lock(&node->settings_mutex);
    session->settings_seen = node->settings;
    session->settings = settings_copy(node->settings);
    mutex_unlock(&node->settings_mutex);
    session->prepared = strmap_new(session->scope);
    session->portals = strmap_new(session->scope);
    session->sequence_values = u64map_new(session->scope);
    session->temp = catalog_temp_new(node->catalogs, session->scope);
    mutex_init(&session->sequence_mutex);
    TRY(find_identity(ctx, session, options));
    if (!options->background) /* maintenance, such as expiry, goes on */
        TRY(residency_check_node(ctx, session));
    TRY(random_entropy(ctx, &session->random_state, sizeof session->random_state));
    session->info = (SessionInfo){
        .database = str_copy(session->scope, options->database),
        .client_address = str_copy(session->scope, options->client_address),
        .client_port = options->client_port,
        .origin = keep_origin(session, options->origin),
        .tenant = session->info.tenant,
        .backend_pid = options->backend_pid ? options->backend_pid
                                            : atomic_fetch_add(&node->sessions_count, 1) + 1,
        .io = &session->io,
        .random_state = &session->random_state,
        .hooks = &session_hooks,
        .session = session,
    };
    session->advisory = advisory_new(atomic_load(&node->txns), session->info.backend_pid);
    TRY(session_audit_open(ctx, session));
    session_enter_activity(session);
    session->usage.counters = usage_open(node->usage, session->scope, session->database);
    usage_add(&session->usage.counters, 0, USAGE_SESSIONS, !options->background);
    replay_begin(session);
    nested_init(session);
    set_io_hooks(session);
    TRY(settings_set(ctx, session->settings, SETTING_APPLICATION_NAME, options->application_name));
    TRY(settings_set(ctx, session->settings, SETTING_SESSION_AUTHORIZATION, options->user));
    TRY(settings_set(ctx, session->settings, SETTING_ROLE, STR("none")));
    session_apply_settings(session);
    session_txn_abort(session); /* to the defaults */
    /* Until it was in the activity list, DROP DATABASE could not see the session. */
    if (!catalog_by_oid(session->catalog, session->database))
        FAIL(ctx, E_INVALID_CATALOG_NAME, "database \"%.*s\" does not exist",
             STR_ARGS(options->database));
    if (!options->background)
        session_apply_defaults(session);
    *out = session;
done:
    session_audit_embedded_login(session, &ctx->error);
    if (st != OK)
        session_close(session);
    return st;
}

static void end_request(Session *session)
{
    Request *request = &session->request;
    Scope *scope = request->scope;

    if (request->running) {
        session_run_free(&request->run);
        tenancy_end_statement(&session->tenancy);
    }
    scope_reset(scope);
    memset(request, 0, offsetof(Request, run));
    request->scope = scope;
}

void session_close(Session *session)
{
    uint32_t at = 0;
    Str name;
    void *value;

    if (session == NULL)
        return;
    while (atomic_load(&session->durable_wakes)) /* API-2: the log's thread is about to finish */
        thread_yield();
    if (session->commit_tail)
        session->commit_tail->finish(session->commit_tail, false);
    watchdog_free(session->watchdog);
    session->watchdog = NULL;
    session->options.keeps_time = false;
    end_request(session);
    session_audit_end(session, false);
    features_notify(session, FEATURE_SESSION_ENDS);
    statement_stats_tell(session->node->statements, &session->tally);
    session_usage_flush(&session->usage);
    activity_leave(session->activity);
    session->activity = NULL;
    open_queries_end(session);
    if (session->txn)
        txn_abort(session->txn);
    session_release_departed(session);
    if (session->reader)
        txn_abort(session->reader);
    session->txn = NULL;
    notify_leave(session->notify);
    session->notify = NULL;
    session_close_portals(session, true);
    for (; session->savepoints; session->savepoints = session->savepoints->outer)
        session_settings_release(session, session->savepoints);
    session_temp_close(session);
    tenancy_leave(session);
    session_audit_close(session);
    advisory_free(session->advisory);
    session_forget_internal_plans(session);
    routine_cache_close(session);
    while (strmap_next(session->prepared, &at, &name, &value))
        session_prepared_unref(value);
    settings_free(session->settings);
    settings_free(session->settings_initial);
    settings_free(session->settings_before);
    settings_free(session->settings_after);
    ctx_free(&session->ctx);
    strbuf_free(&session->routing.copied);
    strbuf_free(&session->routing.notices);
    strbuf_free(&session->failed);
    strbuf_free(&session->reports.sent);
    strbuf_free(&session->slow_plan);
    mutex_free(&session->sequence_mutex);
    scope_close(session->scope);
    mem_free(session);
}

Ctx *session_ctx(Session *session)
{
    return &session->ctx;
}

const Settings *session_settings(const Session *session)
{
    return session->settings;
}

uint64_t session_rows_affected(const Session *session)
{
    return session->request.run.rows;
}

const Encoding *session_encoding(const Session *session)
{
    return session->encoding;
}

const TypeIoContext *session_io(const Session *session)
{
    return &session->io;
}

char session_transaction_status(const Session *session)
{
    return session->block == BLOCK_EXPLICIT ? 'T' : session->block == BLOCK_FAILED ? 'E' : 'I';
}

double session_progress(const Session *session)
{
    uint64_t whole = atomic_load_explicit(&session->progress.whole, memory_order_relaxed);
    uint64_t done = atomic_load_explicit(&session->progress.done, memory_order_relaxed);

    return whole ? MIN((double)done / (double)whole, 1.0) : -1;
}

void session_cancel(Session *session, CancelReason reason)
{
    atomic_store(&session->cancel_reason, reason);
    atomic_store(&session->cancel, true);
    if (session->options.wake)
        session->options.wake(session->options.wake_arg);
}

int64_t session_deadline_ns(const Session *session)
{
    int64_t statement_ns =
        MIN(atomic_load(&session->statement_deadline_ns), atomic_load(&session->lock_deadline_ns));

    statement_ns = MIN(statement_ns, session_log_deadline_ns(session));
    return MIN(statement_ns, session_transaction_deadline_ns(session));
}

int64_t session_transaction_deadline_ns(const Session *session)
{
    return atomic_load(&session->transaction_deadline_ns);
}

void session_cancel_overdue(Session *session, int64_t now_ns)
{
    session_log_overdue(session, now_ns);
    if (atomic_load(&session->lock_deadline_ns) <= now_ns) {
        session_set_deadline(&session->lock_deadline_ns, INT64_MAX);
        session_cancel(session, CANCEL_LOCK_TIMEOUT);
    } else if (atomic_load(&session->transaction_deadline_ns) <= now_ns) {
        session_set_deadline(&session->transaction_deadline_ns, INT64_MAX);
        session_cancel(session, CANCEL_TRANSACTION_TIMEOUT);
    } else if (atomic_load(&session->statement_deadline_ns) <= now_ns) {
        session_set_deadline(&session->statement_deadline_ns, INT64_MAX);
        session_cancel(session, CANCEL_STATEMENT_TIMEOUT);
    }
}

int64_t session_idle_limit_ms(const Session *session)
{
    if (session->block != BLOCK_EXPLICIT && session->block != BLOCK_FAILED)
        return settings_int(session->settings, SETTING_IDLE_SESSION_TIMEOUT);
    return settings_int(session->settings, SETTING_IDLE_IN_TRANSACTION_SESSION_TIMEOUT);
}

int64_t session_deadline_of(const Session *session, SettingId timeout)
{
    int64_t ms = settings_int(session->settings, timeout);
    return ms ? clock_mono_ns() + ms * 1000000 : INT64_MAX;
}

static int64_t check_deadlines(void *session, int64_t now_ns)
{
    session_cancel_overdue(session, now_ns);
    return session_deadline_ns(session);
}

static void watch_deadlines(Session *session)
{
    if (session->options.keeps_time && session_deadline_ns(session) != INT64_MAX)
        watchdog_arm(&session->watchdog, check_deadlines, session);
}

static void start_timer(Session *session)
{
    session_set_deadline(&session->statement_deadline_ns,
                         session_deadline_of(session, SETTING_STATEMENT_TIMEOUT));
    watch_deadlines(session);
}

static void stop_timer(Session *session)
{
    if (UNLIKELY(session->watchdog)) {
        watchdog_disarm(session->watchdog);
        session_lock_wait_end(session);
    }
    session_set_deadline(&session->statement_deadline_ns, INT64_MAX);
}

void session_lock_wait_begin(Session *session)
{
    session_set_deadline(&session->lock_deadline_ns,
                         session_deadline_of(session, SETTING_LOCK_TIMEOUT));
    session_log_wait_begin(session);
    watch_deadlines(session);
}

void session_lock_wait_end(Session *session)
{
    session_log_wait_end(session);
    session_set_deadline(&session->lock_deadline_ns, INT64_MAX);
}

bool session_awaits_log(const Session *session)
{
    return session->request.committing && atomic_load(&session->durable_state) == 0;
}

static void start(Session *session, RequestKind kind)
{
    if (UNLIKELY(session->features))
        features_notify(session, FEATURE_REQUEST_STARTS);
    if (session->request.kind != REQUEST_NONE || session->request.running)
        end_request(session);
    if (session->failed.len)
        strbuf_free(&session->failed);
    if (session->slow_plan.len)
        strbuf_free(&session->slow_plan);
    error_clear(&session->ctx);
    atomic_store_explicit(&session->cancel, false, memory_order_relaxed);
    atomic_store_explicit(&session->cancel_reason, CANCEL_USER, memory_order_relaxed);
    session->request.kind = kind;
}

void session_start_query(Session *session, Str text)
{
    start(session, REQUEST_QUERY);
    session->request.text = str_copy(session->request.scope, text);
    session->request.at = session->routing.resume_at;
    session->routing.resume_at = 0;
}

void session_start_parse(Session *session, Str name, Str text, const Oid *types, uint32_t count)
{
    Scope *scope = session->request.scope;

    start(session, REQUEST_PARSE);
    session->now_ns = 0; /* it may take a while */
    session->request.name = str_copy(scope, name);
    session->request.text = str_copy(scope, text);
    session->request.types = scope_new_array(scope, Oid, MAX(count, 1));
    session->request.types_count = count;
    if (count)
        memcpy(session->request.types, types, sizeof(Oid) * count);
}

void session_start_execute(Session *session, Str portal, uint64_t rows_max)
{
    start(session, REQUEST_EXECUTE);
    session->request.name = str_copy(session->request.scope, portal);
    session->request.rows_max = rows_max;
    session->unopened = NULL;
}

void session_start_prepared(Session *session, Prepared *prepared, const Datum *params)
{
    start(session, REQUEST_PREPARED);
    session->request.prepared = prepared;
    session->request.params = params;
}

void session_start_sync(Session *session)
{
    start(session, REQUEST_SYNC);
}

static void start_run(Session *session, Str text, const AstNode *ast)
{
    Run *run = &session->request.run;

    run->scope = scope_open(session->scope, "statement");
    run->text = text;
    run->ast = ast;
    session->request.running = true;
    if (session->now_ns == 0) {
        session->now_ns = clock_mono_ns();
        session->now_us = clock_wall_us() - EPOCH_2000_US;
        if (session->txn == NULL && !session->has_start)
            session->io.now_us = session->now_us;
        session->has_start = session->txn == NULL;
    }
    session->run_started_ns = session->now_ns;
    session->info.statement_start_us = session->now_us;
    activity_run(session->activity, text);
    session_audit_statement(session);
    session_log_statement(session, ast, text);
    if (session->txn == NULL) /* it may begin one */
        session_set_deadline(&session->transaction_deadline_ns,
                             session_deadline_of(session, SETTING_TRANSACTION_TIMEOUT));
    start_timer(session);
}

static void free_run(Session *session)
{
    session_log_wait_end(session);
    session_run_free(&session->request.run);
    tenancy_end_statement(&session->tenancy);
    session->request.running = false;
    atomic_store_explicit(&session->progress.whole, 0, memory_order_relaxed);
    stop_timer(session);
    if (session->txn == NULL)
        session_set_deadline(&session->transaction_deadline_ns, INT64_MAX);
}

static Status complete(Session *session, const char *tag)
{
    const SessionSink *sink = &session->options.sink;
    return sink->complete ? sink->complete(sink->arg, &session->ctx, tag) : OK;
}

/* The end of a request that had nothing to run. */
static Status tell_empty(Session *session)
{
    const SessionSink *sink = &session->options.sink;
    return sink->empty_query ? sink->empty_query(sink->arg, &session->ctx) : OK;
}

/* The end of a portal's run that its limit of rows ended. */
static Status tell_suspended(Session *session)
{
    const SessionSink *sink = &session->options.sink;
    return sink->portal_suspended ? sink->portal_suspended(sink->arg, &session->ctx) : OK;
}

/* A cancelled statement's error says who cancelled it. */
static void tell_reason(Session *session)
{
    Ctx *ctx = &session->ctx;
    CancelReason reason = atomic_load(&session->cancel_reason);

    if (reason == CANCEL_USER || !atomic_load(&session->cancel) ||
        ctx->error.status != E_QUERY_CANCELED)
        return;
    error_clear(ctx);
    if (reason == CANCEL_STATEMENT_TIMEOUT)
        error_raise(ctx, E_QUERY_CANCELED, "canceling statement due to statement timeout");
    else if (reason == CANCEL_TRANSACTION_TIMEOUT)
        error_raise(ctx, E_TRANSACTION_TIMEOUT,
                    "terminating connection due to transaction timeout");
    else if (reason == CANCEL_LEADER_CHANGE)
        (void)storage_leader_changed(ctx);
    else if (reason == CANCEL_LOCK_TIMEOUT)
        error_raise(ctx, E_LOCK_NOT_AVAILABLE, "canceling statement due to lock timeout");
    else
        error_raise(ctx, E_ADMIN_SHUTDOWN, "terminating connection due to administrator command");
}

static bool is_catchable(CancelReason reason)
{
    return reason == CANCEL_USER || reason == CANCEL_STATEMENT_TIMEOUT;
}

bool session_catch_cancel(Session *session)
{
    const HeldRows *held = session->nested.held_rows;

    if (held && held->are_needed && held->are_waiting) /* see nested_need_held_rows */
        return false;
    if (session->ctx.cancel != &session->cancel || !is_catchable(session->cancel_reason))
        return false;
    tell_reason(session);
    atomic_store(&session->cancel, false);
    if (is_catchable(session->cancel_reason))
        return true;
    atomic_store(&session->cancel, true); /* it has been terminated meanwhile */
    return false;
}

void session_begin_preparing(Session *session)
{
    atomic_store_explicit(&session->cancel, false, memory_order_relaxed);
    atomic_store_explicit(&session->cancel_reason, CANCEL_USER, memory_order_relaxed);
    start_timer(session);
}

void session_end_preparing(Session *session)
{
    stop_timer(session);
    tell_reason(session);
}

void session_fail(Session *session)
{
    session_txn_fail(session);
}

Str session_statement(const Session *session)
{
    return strbuf_str(&session->failed);
}

void session_note_arrival(Session *session)
{
    session->now_ns = 0;
}

void session_lead_flushes(Session *session, bool leads)
{
    session->leads_flushes = leads;
}

void session_keep_slow_plans(Session *session, int64_t ns)
{
    session->slow_ns = ns;
}

Str session_slow_plan(const Session *session)
{
    return strbuf_str(&session->slow_plan);
}

Str session_portal_text(const Session *session, Str portal)
{
    const Portal *found = strmap_get(session->portals, portal);
    return found ? found->prepared->text : (Str){0};
}

/* The request has failed: its transaction too. */
static SessionStep fail(Session *session)
{
    Request *request = &session->request;

    request->fails_on_pool = request->on_loop && session->txn && txn_is_spread(session->txn);
    if (request->fails_on_pool)
        return STEP_POOL;
    Str text = request->kind == REQUEST_EXECUTE ? session_portal_text(session, request->name)
                                                : request->text;

    strbuf_append(&session->failed, text.ptr, MIN(text.len, FAILED_BYTES_MAX));
    ASSERT(session->ctx.error.status != OK);
    if (session->ctx.error.status == E_SERIALIZATION_FAILURE)
        concurrency_note_lost(session);
    usage_add(&session->usage.counters, 0, USAGE_DEADLOCKS,
              session->ctx.error.status == E_DEADLOCK);
    tell_reason(session);
    session->routing.starts_over = 0;
    session_audit_failure(session, text);
    if (session->routing.keeps_copied)
        delegation_fail_copy(session);
    if (session->request.running)
        free_run(session);
    session_txn_fail(session);
    session->request.kind = REQUEST_NONE;
    return STEP_DONE;
}

static SessionStep step_of(RunAnswer answer)
{
    switch (answer) {
    case RUN_POOL: return STEP_POOL;
    case RUN_COPY_IN: return STEP_COPY_IN;
    default: return STEP_WAIT;
    }
}

/* A lock wait that was given up, or that is still on: true if the request goes on waiting. */
static bool still_waits(Session *session)
{
    if (!session->waits_for_lock || session->txn == NULL)
        return false;
    if (atomic_load(&session->cancel)) {
        txn_cancel_wait(session->txn);
        session->waits_for_lock = false;
        return false;
    }
    return txn_is_waiting(session->txn);
}

/* After a statement's work: commit if it ends the transaction, then tell. */
static Status finish_statement(Session *session, bool last, bool *waits)
{
    Status st = OK;
    Request *request = &session->request;

    *waits = request->committing;
    if (last && (session->txn || session->block == BLOCK_IMPLICIT) &&
        session->block != BLOCK_EXPLICIT && session->block != BLOCK_FAILED) {
        TRY(session_txn_commit(session, waits));
        request->committing = *waits;
    }
    request->run.phase = RUN_FINISH;
done:
    return st;
}

/* Parsing and planning it would keep the loop from others. */
static bool is_long(const Request *request)
{
    return request->text.len > LOOP_TEXT_BYTES_MAX;
}

/* After a statement has failed: whether the transaction is run again before anybody hears of it. */
static bool is_lost(Session *session)
{
    Request *request = &session->request;

    request->lost =
        request->lost || (!request->run.rows_sent && replay_is_possible(session, false));
    return request->lost;
}

/* A statement's end is the beginning of the next one that has arrived with it. */
static void note_end(Session *session)
{
    int64_t end_ns = clock_mono_ns();

    session_audit_finish(session);
    session_count_statement(session, end_ns - session->run_started_ns);
    session->now_us = session->info.statement_start_us + (end_ns - session->run_started_ns) / 1000;
    session->now_ns = end_ns;
    session->routing.starts_over = 0;
}

/* Its commit would wait for the network, which an event loop must not. */
static bool commit_blocks(const Session *session)
{
    return session->routing.context.enabled && session->txn && txn_commit_blocks(session->txn);
}

/* Deferred checks wait for locks in place, and other servers commit. In a block, only a transaction
 * command runs them. */
static bool may_check_deferred(const Session *session)
{
    return session->block != BLOCK_EXPLICIT &&
           (session_has_deferred(session) ||
            remote_transactions_have_writes(session->info.remotes));
}

/* A Bind, and a Sync inside a block, neither commit nor read. */
static bool request_blocks(const Session *session)
{
    RequestKind kind = session->request.kind;
    bool is_idle =
        kind == REQUEST_BIND || (kind == REQUEST_SYNC && session->block == BLOCK_EXPLICIT);

    return (!is_idle || session->routing.has_arrived) && commit_blocks(session);
}

static SessionStep start_over_or_fail(Session *session)
{
    tell_reason(session);
    if (!move_after_leader_change(session))
        return fail(session);
    free_run(session);
    return STEP_DONE;
}

/* After its run has failed. */
static SessionStep step_failed(Session *session)
{
    if (!move_take(session))
        return is_lost(session) ? STEP_POOL : start_over_or_fail(session);
    free_run(session);
    return STEP_DONE;
}

/* After a commit has not gone through. */
static SessionStep step_uncommitted(Session *session, Status st)
{
    if (st == STATUS_TO_POOL)
        error_clear(&session->ctx);
    return st == STATUS_TO_POOL || session->request.lost ? STEP_POOL : start_over_or_fail(session);
}

/* Runs the request's statement to its end: STEP_DONE when it is told, or has failed. */
static SessionStep step_statement(Session *session, bool last, bool on_pool)
{
    Request *request = &session->request;
    bool waits;

    if (!request->run.is_done) {
        RunAnswer answer = session_run(session, &request->run, on_pool);
        if (answer == RUN_FAILED)
            return step_failed(session);
        if (answer != RUN_OK)
            return step_of(answer);
        replay_note_statement(session);
        session_audit_result(session);
        request->run.is_done = true;
    }
    if (!on_pool && (commit_blocks(session) || may_check_deferred(session)))
        return STEP_POOL;
    Status st = request->run.phase == RUN_FINISH ? OK : finish_statement(session, last, &waits);
    if (st != OK)
        return step_uncommitted(session, st);
    SessionStep step = session_await_commit(session);
    if (step != STEP_DONE)
        return step;
    if (session->ctx.error.status != OK || complete(session, request->run.tag) != OK)
        return fail(session);
    note_end(session);
    free_run(session);
    return STEP_DONE;
}

static SessionStep step_query(Session *session, bool on_pool)
{
    Request *request = &session->request;

    if (!request->parsed) {
        if (is_long(request) && !on_pool)
            return STEP_POOL;
        if (type_check_utf8(&session->ctx, request->text) != OK ||
            (session->takes_commands &&
             features_dialect()->parse(&session->ctx, request->scope, request->text,
                                       &request->statements) != OK) ||
            (request->statements.count == 0 &&
             sql_parse_lazily(&session->ctx, request->scope, request->text, &request->statements) !=
                 OK))
            return fail(session);
        request->parsed = true;
        if (request->statements.count == 0 && tell_empty(session) != OK)
            return fail(session);
        if (request->statements.count > 1 && session->block == BLOCK_NONE)
            session->block = BLOCK_IMPLICIT;
    }
    while (request->at < request->statements.count) {
        const AstStatement *statement =
            (const AstStatement *)request->statements.items[request->at];
        bool last = request->at + 1 == request->statements.count;
        if (!request->running) {
            if (session->routing.context.enabled &&
                !route_admit(session, statement->body, request->text))
                return STEP_DONE;
            start_run(session, request->text, statement->body);
            request->run.want_columns = true;
        }
        SessionStep step = step_statement(session, last, on_pool);
        if (step != STEP_DONE || session->ctx.error.status != OK ||
            session->routing.verdict != ROUTE_HERE)
            return step;
        request->at++;
        if (!last && session->block == BLOCK_NONE)
            session->block = BLOCK_IMPLICIT;
    }
    return STEP_DONE;
}

static void run_prepared(Session *session, Prepared *prepared, const Datum *params)
{
    Run *run = &session->request.run;
    const AstNode *ast = prepared->statement->body;

    start_run(session, prepared->text, ast);
    run->held = session_prepared_ref(prepared);
    run->prepared = statement_is_planned(ast->kind) ? prepared : NULL;
    run->params = params;
    run->params_count = prepared->params_count;
}

static SessionStep step_prepared(Session *session, bool on_pool)
{
    Request *request = &session->request;

    if (!request->running)
        run_prepared(session, request->prepared, request->params);
    return step_statement(session, true, on_pool);
}

static SessionStep step_parse(Session *session, bool on_pool)
{
    const Request *request = &session->request;

    if (is_long(request) && !on_pool)
        return STEP_POOL;
    if (type_check_utf8(&session->ctx, request->text) != OK)
        return fail(session);
    if (on_pool) /* on a loop it is short */
        start_timer(session);
    Status st = session_prepare_text(session, request->name, request->text, request->types,
                                     request->types_count);
    if (on_pool)
        stop_timer(session);
    if (st == STATUS_TO_POOL)
        return STEP_POOL;
    return st == OK ? STEP_DONE : fail(session);
}

/* False: an empty query. */
static bool start_portal(Session *session, Portal *portal)
{
    Run *run = &session->request.run;

    if (portal->prepared->statement == NULL)
        return false;
    run_prepared(session, portal->prepared, portal->params);
    run->portal = portal;
    run->rows_max = session->request.rows_max;
    run->only_opens = session->request.only_opens;
    return true;
}

static SessionStep step_execute(Session *session, bool on_pool)
{
    Request *request = &session->request;

    if (!request->running) {
        Portal *portal = session_portal_find(session, request->name);
        if (portal == NULL)
            return fail(session);
        if (!start_portal(session, portal))
            return tell_empty(session) == OK ? STEP_DONE : fail(session);
    }
    if (request->run.phase != RUN_FINISH) {
        RunAnswer answer = session_run(session, &request->run, on_pool);
        if (answer == RUN_FAILED)
            return step_failed(session);
        if (answer != RUN_OK)
            return step_of(answer);
        replay_note_statement(session);
        session_audit_result(session);
        request->run.phase = RUN_FINISH;
    }
    SessionStep step = session_await_commit(session);
    if (step != STEP_DONE)
        return step;
    if (session->ctx.error.status != OK)
        return fail(session);
    if (!request->only_opens &&
        (request->run.suspended ? tell_suspended(session) : complete(session, request->run.tag)) !=
            OK)
        return fail(session);
    note_end(session);
    free_run(session);
    return STEP_DONE;
}

static SessionStep step_sync(Session *session)
{
    Request *request = &session->request;
    bool waits = false;

    if (!request->parsed) {
        if (session->block == BLOCK_NONE || session->block == BLOCK_IMPLICIT) {
            if (session->txn == NULL)
                session_close_portals(session, false);
            Status st = session->txn ? session_txn_commit(session, &waits) : OK;
            if (st != OK)
                return step_uncommitted(session, st);
        }
        request->parsed = true;
        request->committing = waits;
    }
    SessionStep step = session_await_commit(session);
    if (step != STEP_DONE)
        return step;
    return session->ctx.error.status == OK ? STEP_DONE : fail(session);
}

/* A message of the extended protocol is followed by others, at least by Sync. */
static bool is_part(RequestKind kind)
{
    return kind == REQUEST_PARSE || kind == REQUEST_EXECUTE;
}

/* One that has lost is run again, and one that has come from another node is adopted. */
static Status resume_transaction(Session *session)
{
    Status st = OK;

    if (session->request.lost) {
        session->request.lost = false;
        TRY(replay_run(session));
    }
    /* A follower passes a query on, together with the transaction. */
    if (UNLIKELY(session->routing.has_arrived) &&
        (session->routing.context.is_leader || session->request.kind != REQUEST_QUERY))
        TRY(session_txn_adopt(session));
done:
    return st;
}

static SessionStep step_by_kind(Session *session, bool on_pool)
{
    switch (session->request.kind) {
    case REQUEST_QUERY: return step_query(session, on_pool);
    case REQUEST_PARSE: return step_parse(session, on_pool);
    case REQUEST_EXECUTE: return step_execute(session, on_pool);
    case REQUEST_SYNC: return step_sync(session);
    case REQUEST_PREPARED: return step_prepared(session, on_pool);
    default: return STEP_DONE; /* Bind has done its work already */
    }
}

static SessionStep step_request(Session *session, bool on_pool)
{
    bool part = is_part(session->request.kind);

    if (still_waits(session))
        return STEP_WAIT;
    if (!on_pool &&
        (session->request.lost || session->request.fails_on_pool || may_check_deferred(session) ||
         notify_is_pending(session->notify) || request_blocks(session)))
        return STEP_POOL;
    Status st = resume_transaction(session);
    session->request.on_loop = !on_pool;
    SessionStep step = session->request.fails_on_pool ? fail(session)
                       : st == OK                     ? step_by_kind(session, on_pool)
                                                      : start_over_or_fail(session);
    session->request.on_loop = false;
    if (step == STEP_DONE)
        end_request(session);
    if (step == STEP_DONE && !part) {
        session_rest(session);
        statement_stats_tell(session->node->statements, &session->tally);
        session->now_ns = 0;
        session->has_start = false;
    }
    return step;
}

SessionStep session_step(Session *session, bool on_pool)
{
    const Str *outer_statement = crash_statement;
    const _Atomic bool *outer_cancel = file_wait_watch(&session->cancel);

    crash_statement = &session->request.run.text;
    bool is_metered = UNLIKELY(session->tenancy.cpu != NULL);
    CpuAccount *before = is_metered ? cpu_share_switch(session->tenancy.cpu) : NULL;
    SessionStep step = step_request(session, on_pool);
    if (is_metered)
        cpu_share_switch(before);
    crash_statement = outer_statement;
    file_wait_watch(outer_cancel);
    return step;
}
