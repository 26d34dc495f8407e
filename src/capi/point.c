// SPDX-License-Identifier: Apache-2.0
//
// Short ways past the session for prepared statements that read or insert one row. Outside
// transaction blocks a row is read at a snapshot of the connection's own reader, and only while the
// catalog is the one that the statement was planned with: looked at again after the read, since no
// lock keeps the table from being changed. Inside a block the block's transaction reads and writes,
// with its locks. Whatever is not plain sailing is undone, and the session runs the statement.
// Called with the connection's lock.
#include "capi/capi_int.h"
#include "os/clock.h"
#include "session/session_concurrency.h"
#include "session/session_replay.h"

static bool is_current(Session *session, const dbaspot_stmt *stmt)
{
    catalog_refresh(session->catalog);
    return !session->search_path_stale && stmt->prepared->plan_epoch == session->plan_epoch &&
           catalog_version(session->catalog) == stmt->prepared->plan.catalog_version;
}

/* Made anew when the statement was planned anew. */
static void look_at_plan(dbaspot_stmt *stmt)
{
    const PlannedStatement *plan = &stmt->prepared->plan;

    if (stmt->point_version == plan->catalog_version &&
        stmt->point_epoch == stmt->prepared->plan_epoch)
        return;
    stmt->point_version = plan->catalog_version;
    stmt->point_epoch = stmt->prepared->plan_epoch;
    scope_reset(stmt->point_scope);
    stmt->insert = NULL;
    stmt->point = point_query_new(stmt->point_scope, plan);
    for (uint32_t i = 0; i < stmt->columns_count; i++) {
        if (type_leaves_as_name(stmt->columns[i].oid))
            stmt->point = NULL;
    }
    stmt->inserts = insert_query_fits(plan);
}

static Txn *find_reader(dbaspot_conn *conn, Ctx *ctx)
{
    TxnOptions options = {.isolation = ISOLATION_READ_COMMITTED, .read_only = true};

    if (conn->reader == NULL &&
        txn_begin(ctx, atomic_load(&conn->node->txns), &options, &conn->reader) != OK)
        return NULL;
    return conn->reader;
}

/* The block's transaction, with the statement's table locks; NULL if one is taken. */
static Txn *lock_tables(dbaspot_stmt *stmt, Ctx *ctx)
{
    Txn *txn = stmt->conn->session->txn;
    const PlannedStatement *plan = &stmt->prepared->plan;
    TxnVerdict verdict = TXN_GRANTED;

    if (session_has_locks(stmt->prepared, txn))
        return txn;
    for (uint32_t i = 0; i < plan->tables_count && verdict == TXN_GRANTED; i++) {
        if (txn_lock_table(ctx, txn, plan->tables[i], plan->table_modes[i], false, &verdict) != OK)
            return NULL;
    }
    if (verdict == TXN_GRANTED) {
        session_note_locks(stmt->prepared, txn);
        return txn;
    }
    txn_cancel_wait(txn);
    return NULL;
}

static Status read_row(dbaspot_stmt *stmt, Txn *txn, Ctx *ctx)
{
    Status st = OK;
    const Snapshot *snapshot;
    RowBatch *rows = stmt_new_batch(stmt);

    TRY(txn_statement_begin(ctx, txn, txn == stmt->conn->reader, &snapshot));
    st = point_query_run(ctx, rows->scope, stmt->point, snapshot, stmt->params, &rows->batch);
    txn_statement_end(txn);
    if (st == OK && !is_current(stmt->conn->session, stmt))
        st = STATUS_RETRY;
done:
    if (st == OK && rows->batch.rows_count) {
        stmt->changes = 1;
        row_list_push(&stmt->rows, rows);
    } else {
        stmt_recycle(stmt, rows);
    }
    return st;
}

static bool has_insert(const dbaspot_stmt *stmt, const Txn *txn)
{
    return stmt->insert && stmt->insert_txn == txn_id(txn);
}

/* The writer is made once a transaction. */
static Status make_insert(dbaspot_stmt *stmt, Txn *txn, Ctx *ctx, const ExecEnv *env)
{
    Status st = OK;

    scope_reset(stmt->point_scope);
    stmt->insert = NULL;
    TRY(insert_query_new(ctx, stmt->point_scope, env, &stmt->prepared->plan, &stmt->insert));
    stmt->insert_txn = txn_id(txn);
done:
    return st;
}

static Status insert_row(dbaspot_stmt *stmt, Txn *txn, Ctx *ctx)
{
    Status st = OK;
    Session *session = stmt->conn->session;
    const Snapshot *snapshot;
    ExecEnv env;

    concurrency_choose(session);
    if (has_insert(stmt, txn) && insert_query_is_plain(stmt->insert)) {
        TRY(txn_insert_begin(ctx, txn));
        st = insert_query_run(ctx, stmt->insert, NULL);
    } else {
        TRY(txn_statement_begin(ctx, txn, false, &snapshot));
        session->info.statement_start_us = clock_wall_us() - EPOCH_2000_US;
        session_exec_env(session, snapshot, stmt->params, stmt->prepared->params_count, &env);
        if (!has_insert(stmt, txn))
            st = make_insert(stmt, txn, ctx, &env);
        if (st == OK)
            st = insert_query_run(ctx, stmt->insert, &env);
    }
    if (st == OK) {
        txn_statement_end(txn);
        stmt->changes = 1;
        return OK;
    }
    txn_statement_abort(txn);
    if (st == STATUS_LOCK_WAIT)
        txn_cancel_wait(txn);
done:
    return st;
}

bool stmt_run_point(dbaspot_stmt *stmt)
{
    dbaspot_conn *conn = stmt->conn;
    Session *session = conn->session;
    bool in_block = session->block == BLOCK_EXPLICIT && session->txn;
    Status st = STATUS_RETRY;
    Ctx ctx;

    if ((!in_block && (session->txn || session->block != BLOCK_NONE)) || !is_current(session, stmt))
        return false;
    if (in_block && replay_is_wanted(session))
        return false; /* the session keeps what it has run */
    look_at_plan(stmt);
    if (stmt->point == NULL && !(stmt->inserts && in_block && !txn_read_only(session->txn)))
        return false;
    ctx_init(&ctx);
    Txn *txn = in_block ? lock_tables(stmt, &ctx) : find_reader(conn, &ctx);
    if (txn)
        st = stmt->point ? read_row(stmt, txn, &ctx) : insert_row(stmt, txn, &ctx);
    error_clear(&ctx); /* the session meets it again, and tells */
    return st == OK;
}
