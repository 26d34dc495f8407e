// SPDX-License-Identifier: Apache-2.0
//
// Short ways past the session for prepared statements that read or insert one row. Outside
// transaction blocks a row is read at a snapshot of the connection's own reader, and only while the
// catalog is the one that the statement was planned with: looked at again after the read, since no
// lock keeps the table from being changed. Inside a block the block's transaction reads and writes,
// with its locks. Whatever is not plain sailing is undone, and the session runs the statement.
// See session_handle.h.
#include "exec/insert.h"
#include "exec/point.h"
#include "os/clock.h"
#include "session/run/lifecycle.h"
#include "session/session_concurrency.h"
#include "session/session_int.h"
#include "session/session_replay.h"
#include "session/session_spot.h"
#include "sql/plan/validity.h"

struct PointPath {
    Session *session;
    Prepared *prepared;
    const Datum *params;
    uint64_t replans_count; /* identifies the plan that the rest was made for */
    Scope *point_scope;
    PointQuery *point; /* NULL: another kind of statement */
    bool inserts;      /* one row of values */
    InsertQuery *insert;
    uint64_t insert_txn; /* whose writer `insert` has */
};

PointPath *point_path_new(Scope *scope, Session *session, Prepared *prepared, const Datum *params)
{
    PointPath *path = scope_new(scope, PointPath);

    *path = (PointPath){.session = session,
                        .prepared = prepared,
                        .params = params,
                        .replans_count = UINT64_MAX,
                        .point_scope = scope_open(scope, "point query")};
    return path;
}

static bool is_current(Session *session, const PointPath *path)
{
    catalog_refresh(session->catalog);
    return !session->search_path_stale && path->prepared->plan_epoch == session->plan_epoch &&
           plan_is_current(&path->prepared->plan, session->catalog);
}

/* Made anew when the statement was planned anew. */
static void look_at_plan(PointPath *path)
{
    const PlannedStatement *plan = &path->prepared->plan;

    if (path->replans_count == path->prepared->replans_count)
        return;
    path->replans_count = path->prepared->replans_count;
    scope_reset(path->point_scope);
    path->insert = NULL;
    path->point = point_query_new(path->point_scope, plan, &path->session->info);
    path->inserts = insert_query_fits(plan);
}

static Txn *find_reader(Session *session, Ctx *ctx)
{
    TxnOptions options = {.isolation = ISOLATION_READ_COMMITTED, .read_only = true};

    if (session->reader == NULL &&
        txn_begin(ctx, atomic_load(&session->node->txns), &options, &session->reader) != OK)
        return NULL;
    return session->reader;
}

/* A stale plan is left to the client path. */
static Status offer_plan(Lifecycle *self, bool is_stale)
{
    Prepared *prepared = self->arg;

    self->plan = &prepared->plan;
    self->locks = &prepared->locks;
    return is_stale ? STATUS_RETRY : OK;
}

/* The block's transaction, once the statement is admitted to it; NULL if that fails. */
static Txn *admit(const PointPath *path)
{
    static const LifecycleOps ops = {.plan = offer_plan};
    Session *session = path->session;
    Prepared *prepared = path->prepared;

    if (lock_stamp_holds(&prepared->locks, session->txn) ||
        lifecycle_admit(&(Lifecycle){.session = session,
                                     .path = PATH_POINT,
                                     .ast = prepared->statement->body,
                                     .ops = &ops,
                                     .arg = prepared}) == OK)
        return session->txn;
    prepared->locks = (LockStamp){0};
    txn_cancel_wait(session->txn);
    error_clear(&session->ctx);
    return NULL;
}

bool point_path_read(PointPath *path, Scope *scope, Batch *out)
{
    Status st = STATUS_RETRY;
    Session *session = path->session;
    const Snapshot *snapshot;
    Ctx ctx;

    ctx_init(&ctx);
    Txn *txn = session->txn ? admit(path) : find_reader(session, &ctx);
    if (txn == NULL)
        goto done;
    TRY(txn_statement_begin(&ctx, txn, txn == session->reader, &snapshot));
    session_use_spot(session, txn);
    st = point_query_run(&ctx, scope, path->point, snapshot, path->params, out);
    session_usage_point_read(&session->usage, point_query_index(path->point), out->rows_count);
    txn_statement_end(txn);
done:
    error_clear(&ctx); /* the request meets it again, and reports it */
    return st == OK && is_current(session, path);
}

static bool has_insert(const PointPath *path, const Txn *txn)
{
    return path->insert && path->insert_txn == txn_id(txn);
}

/* The writer is made once a transaction. */
static Status make_insert(PointPath *path, Txn *txn, Ctx *ctx, const ExecEnv *env)
{
    Status st = OK;

    scope_reset(path->point_scope);
    path->insert = NULL;
    TRY(insert_query_new(ctx, path->point_scope, env, &path->prepared->plan, &path->insert));
    path->insert_txn = txn_id(txn);
done:
    return st;
}

static Status insert_row(PointPath *path, Txn *txn, Ctx *ctx)
{
    Status st = OK;
    Session *session = path->session;
    const Snapshot *snapshot;
    ExecEnv env;

    concurrency_choose(session);
    if (has_insert(path, txn) && insert_query_is_plain(path->insert)) {
        TRY(txn_insert_begin(ctx, txn));
        st = insert_query_run(ctx, path->insert, NULL);
    } else {
        TRY(txn_statement_begin(ctx, txn, false, &snapshot));
        session->info.statement_start_us = clock_wall_us() - EPOCH_2000_US;
        session_exec_env(session, snapshot, path->params, path->prepared->params_count, &env);
        if (!has_insert(path, txn))
            st = make_insert(path, txn, ctx, &env);
        if (st == OK)
            st = insert_query_run(ctx, path->insert, &env);
    }
    if (st == OK) {
        txn_statement_end(txn);
        return OK;
    }
    txn_statement_abort(txn);
    if (st == STATUS_LOCK_WAIT)
        txn_cancel_wait(txn);
done:
    return st;
}

bool point_path_insert(PointPath *path)
{
    Ctx ctx;

    ctx_init(&ctx);
    Txn *txn = admit(path);
    bool on_loop = path->session->request.on_loop;

    path->session->request.on_loop = true; /* a wait for a lock is left to the ordinary path */
    bool inserted = txn && insert_row(path, txn, &ctx) == OK;
    path->session->request.on_loop = on_loop;
    error_clear(&ctx);
    return inserted;
}

PointKind point_path_check(PointPath *path)
{
    Session *session = path->session;
    bool in_block = session->block == BLOCK_EXPLICIT && session->txn;

    if ((!in_block && (session->txn || session->block != BLOCK_NONE)) || !is_current(session, path))
        return POINT_NONE;
    if (session_is_ahead_of_log(session) || path->prepared->plan.snapshot_ts)
        return POINT_NONE;
    if (session->audit || (in_block && replay_is_wanted(session)))
        return POINT_NONE; /* the session keeps what it has run */
    look_at_plan(path);
    if (path->point)
        return settings_string(session->settings, SETTING_READ_TIMESTAMP).len ? POINT_NONE
                                                                              : POINT_READ;
    return path->inserts && in_block && !txn_read_only(session->txn) ? POINT_INSERT : POINT_NONE;
}
