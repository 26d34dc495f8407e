// SPDX-License-Identifier: Apache-2.0
//
// Running a session's request for the C API. Short statements run on the caller's thread. A query
// whose rows are many runs on a pool thread, as far ahead of its reader as the feed has room; so
// does whatever a progress function watches. When another call
// needs the session, the rest of the rows is kept first. Called with the connection's lock.
#include "capi/capi_int.h"

#include "os/clock.h"

/* More rows than this are not waited for on the caller's thread. */
#define HERE_ROWS_MAX 16384
#define TICK_NS       INT64_C(100000000)

static void wait_for_wake(dbaspot_conn *conn)
{
    exec_pool_wait_begin(node_pool(conn->node));
    event_wait(&conn->woken);
    exec_pool_wait_end(node_pool(conn->node));
}

/* `here`: on the caller's thread, which may be asked for a pool thread instead. */
static SessionStep step_on(dbaspot_conn *conn, bool here, bool may_take_long)
{
    SessionStep step;

    do {
        event_init(&conn->woken);
        step = session_step(conn->session, may_take_long);
        if (step == STEP_WAIT)
            wait_for_wake(conn);
    } while (step == STEP_WAIT || (step == STEP_POOL && !here));
    return step;
}

// --- on a pool thread ---------------------------------------------------------------------------

/* CAPI-1: the caller waits, or reads rows through the feed. */
static void run_feed(void *arg)
{
    dbaspot_conn *conn = arg;
    Feed *feed = &conn->feed;
    SessionStep step = step_on(conn, false, true);

    mutex_lock(&feed->lock);
    feed->step = step;
    feed->finished = true;
    condition_broadcast(&feed->changed);
    mutex_unlock(&feed->lock);
}

static bool is_watched(const dbaspot_conn *conn)
{
    return conn->progress != NULL;
}

/* The session's settings are the pool thread's from here on. */
static void start_feed(dbaspot_conn *conn, bool keep_all)
{
    Feed *feed = &conn->feed;

    feed->active = true;
    feed->watched = is_watched(conn);
    feed->keep_all = keep_all;
    feed->abandoned = feed->too_many = feed->stopped = feed->finished = false;
    feed->started_ns = clock_mono_ns();
    exec_pool_submit(node_pool(conn->node), run_feed, conn);
}

/* REQUIRES(feed->lock), which is given up while the program is told. */
static void wait_feed_locked(dbaspot_conn *conn)
{
    Feed *feed = &conn->feed;
    int64_t now_ns = clock_mono_ns();

    if (!feed->watched) {
        condition_wait(&feed->changed, &feed->lock);
        return;
    }
    if (condition_wait_until(&feed->changed, &feed->lock, now_ns + TICK_NS))
        return;
    mutex_unlock(&feed->lock);
    now_ns = clock_mono_ns();
    if (conn->progress && !feed->stopped) {
        double seconds = (double)(now_ns - feed->started_ns) / 1e9;
        feed->stopped = conn->progress(conn->progress_arg, seconds) != 0;
        if (feed->stopped)
            session_cancel(conn->session, CANCEL_USER);
    }
    mutex_lock(&feed->lock);
}

static void await_end(dbaspot_conn *conn)
{
    Feed *feed = &conn->feed;

    mutex_lock(&feed->lock);
    condition_broadcast(&feed->changed); /* a flag may have been set */
    while (!feed->finished)
        wait_feed_locked(conn);
    mutex_unlock(&feed->lock);
}

// --- requests -----------------------------------------------------------------------------------

SessionStep conn_run(dbaspot_conn *conn)
{
    Feed *feed = &conn->feed;

    if (!is_watched(conn))
        return step_on(conn, false, true);
    start_feed(conn, true);
    await_end(conn);
    feed->active = false;
    if (conn->stmt)
        row_list_append(&conn->stmt->rows, &feed->rows);
    return feed->step;
}

/* The session is done with the statement. */
static void end_stmt(dbaspot_stmt *stmt)
{
    dbaspot_conn *conn = stmt->conn;
    Ctx *ctx = session_ctx(conn->session);

    if (conn->feed.active && conn->feed.too_many && ctx->error.status == OK) {
        error_raise(ctx, E_OUT_OF_MEMORY, "the rest of the result does not fit in memory");
        error_hint(ctx, "Read it to its end before the connection is used for something else, or "
                        "raise dbaspot.result_memory.");
    }
    stmt->error = ctx->error;
    ctx->error = (Error){0};
    conn->feed.active = false;
    conn->stmt = NULL;
    conn->state = session_transaction_status(conn->session);
}

/* False: the statement was not run. */
static bool run_point(dbaspot_stmt *stmt)
{
    PointKind kind = stmt->has_names ? POINT_NONE : point_path_check(stmt->point);

    if (kind != POINT_READ) {
        stmt->changes = kind == POINT_INSERT && point_path_insert(stmt->point);
        return stmt->changes;
    }
    RowBatch *rows = stmt_new_batch(stmt);
    bool ran = point_path_read(stmt->point, rows->scope, &rows->batch);
    stmt->changes = ran && rows->batch.rows_count;
    if (stmt->changes)
        row_list_push(&stmt->rows, rows);
    else
        stmt_recycle(stmt, rows);
    return ran;
}

void conn_run_stmt(dbaspot_stmt *stmt)
{
    dbaspot_conn *conn = stmt->conn;
    const PlannedStatement *plan = prepared_plan(stmt->prepared);

    stmt->changes = 0;
    if (prepared_is_empty(stmt->prepared))
        return;
    stmt->io = *session_io(conn->session);
    stmt->io.reg_output = NULL;
    if (run_point(stmt))
        return;
    conn->stmt = stmt;
    session_start_prepared(conn->session, stmt->prepared, stmt->params);
    if (stmt->is_query) {
        bool may_take_long = plan->plan->rows_estimate <= HERE_ROWS_MAX && !is_watched(conn);
        if (step_on(conn, true, may_take_long) == STEP_POOL) {
            start_feed(conn, false);
            return;
        }
    } else {
        conn_run(conn);
    }
    end_stmt(stmt);
}

void conn_await_rows(dbaspot_stmt *stmt)
{
    dbaspot_conn *conn = stmt->conn;
    Feed *feed = &conn->feed;

    mutex_lock(&feed->lock);
    while (feed->rows.first == NULL && !feed->finished)
        wait_feed_locked(conn);
    row_list_append(&stmt->rows, &feed->rows);
    condition_broadcast(&feed->changed);
    bool finished = feed->finished;
    mutex_unlock(&feed->lock);
    if (finished)
        end_stmt(stmt);
}

void conn_settle(dbaspot_conn *conn)
{
    Feed *feed = &conn->feed;
    dbaspot_stmt *stmt = conn->stmt;

    if (stmt == NULL)
        return;
    mutex_lock(&feed->lock);
    feed->keep_all = true;
    mutex_unlock(&feed->lock);
    await_end(conn);
    row_list_append(&stmt->rows, &feed->rows);
    end_stmt(stmt);
}

/* Outside a block the query is cancelled; in one that would fail the transaction, so it ends with
   its next rows. */
void conn_abandon(dbaspot_stmt *stmt)
{
    dbaspot_conn *conn = stmt->conn;
    Feed *feed = &conn->feed;

    if (conn->stmt != stmt)
        return;
    mutex_lock(&feed->lock);
    feed->abandoned = true;
    mutex_unlock(&feed->lock);
    if (conn->state == 'I')
        session_cancel(conn->session, CANCEL_USER);
    await_end(conn);
    row_list_free(&feed->rows);
    end_stmt(stmt);
}
