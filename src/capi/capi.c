// SPDX-License-Identifier: Apache-2.0
//
// The embedded C API of include/dbaspot.h over Node and Session: databases, connections, errors. A
// connection's calls take its lock, so any thread may make them. What a session reports arrives
// here, and goes to the statement or the result that is being run.
#include "capi/capi_int.h"

#include "base/memory.h"
#include "dbaspot_plugin.h"
#include "func/extension/extension.h"

static _Thread_local char open_error[1024];

const char *dbaspot_version(void)
{
    return DBASPOT_VERSION;
}

void dbaspot_on_fatal(void (*hook)(const char *message))
{
    base_set_fatal_hook(hook);
}

// --- errors -------------------------------------------------------------------------------------

/* By the SQLSTATE's class, which does not change when a row of errors.def does. */
int capi_code(Status status)
{
    const char *state = error_sqlstate(status);

    if (status == OK)
        return DBASPOT_OK;
    if (strncmp(state, "23", 2) == 0)
        return DBASPOT_CONSTRAINT;
    if (strncmp(state, "40", 2) == 0)
        return DBASPOT_RETRY;
    if (strncmp(state, "57", 2) == 0)
        return DBASPOT_CANCELED;
    if (status == E_LOCK_NOT_AVAILABLE || status == E_LOCK_FILE_EXISTS || status == E_OBJECT_IN_USE)
        return DBASPOT_LOCKED;
    if (strncmp(state, "53", 2) == 0)
        return DBASPOT_OUT_OF_SPACE;
    if (strncmp(state, "58", 2) == 0)
        return DBASPOT_IO;
    if (status == E_DATA_CORRUPTED || status == E_INDEX_CORRUPTED)
        return DBASPOT_CORRUPT;
    return DBASPOT_ERROR;
}

static int fail_open(Ctx *ctx)
{
    int code = capi_code(ctx->error.status);
    StrBuf text;

    strbuf_init(&text);
    strbuf_append_c(&text, ctx->error.message ? ctx->error.message : "");
    if (ctx->error.hint)
        strbuf_printf(&text, " (%s)", ctx->error.hint);
    size_t length = MIN(text.len, sizeof open_error - 1);
    memcpy(open_error, text.ptr, length);
    open_error[length] = '\0';
    strbuf_free(&text);
    ctx_free(ctx);
    return code;
}

const char *dbaspot_open_error(void)
{
    return open_error;
}

int dbaspot_register_plugin(const dbaspot_plugin *plugin)
{
    Ctx ctx;

    ctx_init(&ctx);
    return plugin_register(&ctx, plugin) == OK ? DBASPOT_OK : fail_open(&ctx);
}

void conn_forget_error(dbaspot_conn *conn)
{
    Ctx holder = {.error = conn->error};

    if (conn->error.status == OK)
        return;
    error_clear(&holder);
    conn->error = (Error){0};
}

int conn_take_error(dbaspot_conn *conn, Error *error)
{
    conn_forget_error(conn);
    conn->error = *error;
    *error = (Error){0};
    return capi_code(conn->error.status);
}

void conn_enter(dbaspot_conn *conn)
{
    mutex_lock(&conn->lock);
    conn_forget_error(conn);
    conn_settle(conn);
}

int conn_leave(dbaspot_conn *conn)
{
    int code = conn_take_error(conn, &session_ctx(conn->session)->error);

    conn->state = session_transaction_status(conn->session);
    mutex_unlock(&conn->lock);
    return code;
}

int conn_fail(dbaspot_conn *conn, Ctx *ctx)
{
    mutex_lock(&conn->lock);
    int code = conn_take_error(conn, &ctx->error);
    mutex_unlock(&conn->lock);
    return code;
}

static const char *text_or_empty(const char *text)
{
    return text ? text : "";
}

const char *dbaspot_errmsg(const dbaspot_conn *conn)
{
    return text_or_empty(conn->error.message);
}

const char *dbaspot_sqlstate(const dbaspot_conn *conn)
{
    return error_code(&conn->error);
}

const char *dbaspot_errdetail(const dbaspot_conn *conn)
{
    return text_or_empty(conn->error.detail);
}

const char *dbaspot_errhint(const dbaspot_conn *conn)
{
    return text_or_empty(conn->error.hint);
}

int dbaspot_errposition(const dbaspot_conn *conn)
{
    return conn->error.position;
}

// --- databases ----------------------------------------------------------------------------------

static Status read_settings(Ctx *ctx, const dbaspot_setting *given, size_t count, Settings *out)
{
    Status st = OK;

    for (size_t i = 0; i < count; i++) {
        SettingId id = setting_find(str_from(given[i].name));
        if (id == SETTINGS_COUNT)
            FAIL(ctx, E_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%s\"",
                 given[i].name);
        if (setting_info(id)->context == SETTING_CONTEXT_INTERNAL)
            FAIL(ctx, E_CANT_CHANGE_RUNTIME_PARAM, "parameter \"%s\" cannot be changed",
                 given[i].name);
        TRY(settings_set(ctx, out, id, str_from(given[i].value)));
    }
done:
    return st;
}

int dbaspot_open_with(const char *path, const dbaspot_setting *settings, size_t count,
                      dbaspot_db **out)
{
    Status st = OK;
    Ctx ctx;
    Settings *values = settings_new();
    NodeOptions options = {.dir = path, .settings = values, .embedded = true};
    Node *node = NULL;

    ctx_init(&ctx);
    *out = NULL;
    if (path == NULL || strcmp(path, ":memory:") == 0)
        options.dir = NULL;
    TRY(read_settings(&ctx, settings, count, values));
    TRY(node_open(&ctx, &options, &node));
    *out = mem_alloc_zero(sizeof **out);
    (*out)->node = node;
    atomic_store(&(*out)->refs, 1);
done:
    settings_free(values);
    if (st == E_LOCK_FILE_EXISTS)
        error_hint(&ctx, "Close it there first, or run a server and connect to that.");
    return st == OK ? DBASPOT_OK : fail_open(&ctx);
}

int dbaspot_open(const char *path, dbaspot_db **out)
{
    return dbaspot_open_with(path, NULL, 0, out);
}

void dbaspot_close(dbaspot_db *db)
{
    if (db == NULL || atomic_fetch_sub(&db->refs, 1) > 1)
        return;
    node_close(db->node);
    mem_free(db);
}

// --- what a session reports ---------------------------------------------------------------------

static void wake(void *arg)
{
    dbaspot_conn *conn = arg;
    event_set(&conn->woken);
}

static Status take_columns(void *arg, Ctx *ctx UNUSED, const PlannedStatement *statement)
{
    dbaspot_conn *conn = arg;
    return conn->stmt ? OK : result_take_columns(conn, statement);
}

static Status take_batch(void *arg, Ctx *ctx, const Batch *batch, uint32_t columns_count)
{
    dbaspot_conn *conn = arg;
    return conn->stmt ? stmt_take_rows(conn->stmt, ctx, batch)
                      : result_take_rows(conn, ctx, batch, columns_count);
}

static Status take_tag(void *arg, Ctx *ctx UNUSED, const char *tag)
{
    dbaspot_conn *conn = arg;

    if (conn->stmt)
        conn->stmt->changes = session_rows_affected(conn->session);
    else
        result_take_tag(conn, tag);
    return OK;
}

static void take_notice(void *arg, NoticeLevel level, const char *sqlstate UNUSED,
                        const char *message, const char *detail UNUSED, const char *hint UNUSED)
{
    static const char *const severities[] = {"DEBUG", "LOG", "INFO", "NOTICE", "WARNING"};
    const dbaspot_conn *conn = arg;

    if (conn->notice)
        conn->notice(conn->notice_arg, severities[level], message);
}

static Status begin_copy_in(void *arg, Ctx *ctx, int format UNUSED, uint32_t columns UNUSED)
{
    const dbaspot_conn *conn = arg;

    if (conn->copies_in)
        return OK;
    error_raise(ctx, E_FEATURE_NOT_SUPPORTED, "COPY FROM STDIN is not possible here");
    error_hint(ctx, "Use an appender or dbaspot_ingest, or COPY from a file.");
    return E_FEATURE_NOT_SUPPORTED;
}

// --- connections --------------------------------------------------------------------------------

int dbaspot_connect_to(dbaspot_db *db, const char *database, const char *user, dbaspot_conn **out)
{
    Ctx ctx;
    dbaspot_conn *conn = mem_alloc_zero(sizeof *conn);
    SessionOptions options = {
        .user = str_from(user),
        .database = str_from(database),
        .application_name = STR(""),
        .sink = {.arg = conn,
                 .columns = take_columns,
                 .batch = take_batch,
                 .complete = take_tag,
                 .notice = take_notice,
                 .copy_in = begin_copy_in},
        .keeps_time = true,
        .wake = wake,
        .wake_arg = conn,
    };

    ctx_init(&ctx);
    *out = NULL;
    conn->db = db;
    conn->node = db->node;
    conn->state = 'I';
    event_init(&conn->woken);
    if (session_open(&ctx, db->node, &options, &conn->session) != OK) {
        mem_free(conn);
        return fail_open(&ctx);
    }
    session_lead_flushes(conn->session, true); /* the caller waits for it in any case */
    mutex_init(&conn->lock);
    mutex_init(&conn->feed.lock);
    condition_init(&conn->feed.changed);
    atomic_store(&conn->refs, 1);
    atomic_fetch_add(&db->refs, 1);
    *out = conn;
    return DBASPOT_OK;
}

int dbaspot_connect(dbaspot_db *db, dbaspot_conn **out)
{
    return dbaspot_connect_to(db, "postgres", "postgres", out);
}

dbaspot_conn *conn_ref(dbaspot_conn *conn)
{
    atomic_fetch_add(&conn->refs, 1);
    return conn;
}

void conn_unref(dbaspot_conn *conn)
{
    dbaspot_db *db = conn->db;

    if (atomic_fetch_sub(&conn->refs, 1) > 1)
        return;

    session_close(conn->session);
    dbaspot_result_free(conn->result);
    conn_forget_error(conn);
    condition_free(&conn->feed.changed);
    mutex_free(&conn->feed.lock);
    mutex_free(&conn->lock);
    mem_free(conn);
    dbaspot_close(db);
}

void dbaspot_disconnect(dbaspot_conn *conn)
{
    if (conn == NULL)
        return;
    mutex_lock(&conn->lock);
    if (conn->stmt)
        conn_abandon(conn->stmt);
    session_txn_abort(conn->session);
    conn->state = 'I';
    mutex_unlock(&conn->lock);
    conn_unref(conn);
}

/* Who waits for a reader is woken as well as who waits for a lock. */
void dbaspot_cancel(dbaspot_conn *conn)
{
    session_cancel(conn->session, CANCEL_USER);
    mutex_lock(&conn->feed.lock);
    condition_broadcast(&conn->feed.changed);
    mutex_unlock(&conn->feed.lock);
}

char dbaspot_transaction_state(dbaspot_conn *conn)
{
    mutex_lock(&conn->lock);
    char state = conn->state;
    mutex_unlock(&conn->lock);
    return state;
}

void dbaspot_on_notice(dbaspot_conn *conn, dbaspot_notice_fn notice, void *arg)
{
    conn_enter(conn);
    conn->notice = notice;
    conn->notice_arg = arg;
    conn_leave(conn);
}

double dbaspot_progress(const dbaspot_conn *conn)
{
    return session_progress(conn->session);
}

void dbaspot_on_progress(dbaspot_conn *conn, dbaspot_progress_fn progress, void *arg)
{
    conn_enter(conn);
    conn->progress = progress;
    conn->progress_arg = arg;
    conn_leave(conn);
}
