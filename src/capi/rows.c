// SPDX-License-Identifier: Apache-2.0
//
// Rows on their way from the executor to a statement's reader: copied out of its buffers into
// batches with scopes of their own. On the caller's thread they are simply kept; on a pool thread
// the feed holds them, and the query waits when its reader is too far behind.
#include "capi/capi_int.h"

#include "base/memory.h"
#include "types/cast.h"

/* What is kept before a query moves to a pool thread, and what may wait for the reader there. */
#define HERE_BYTES_MAX  ((size_t)8 << 20)
#define FEED_BYTES_MAX  ((size_t)4 << 20)
/* A scope that has grown further is not kept for the next run. */
#define SPARE_BYTES_MAX ((size_t)64 << 10)

static void free_batch(RowBatch *rows)
{
    if (rows)
        scope_close(rows->scope);
}

void row_list_free(RowList *rows)
{
    while (rows->first) {
        RowBatch *next = rows->first->next;
        free_batch(rows->first);
        rows->first = next;
    }
    *rows = (RowList){0};
}

void row_list_push(RowList *rows, RowBatch *batch)
{
    if (rows->first)
        rows->last->next = batch;
    else
        rows->first = batch;
    rows->last = batch;
    rows->bytes += scope_data_bytes(batch->scope);
}

void row_list_append(RowList *rows, RowList *more)
{
    if (more->first == NULL)
        return;
    if (rows->first)
        rows->last->next = more->first;
    else
        rows->first = more->first;
    rows->last = more->last;
    rows->bytes += more->bytes;
    *more = (RowList){0};
}

void stmt_recycle(dbaspot_stmt *stmt, RowBatch *rows)
{
    if (rows == NULL)
        return;
    if (stmt->spare || scope_data_bytes(rows->scope) > SPARE_BYTES_MAX) {
        free_batch(rows);
        return;
    }
    stmt->spare = rows;
}

RowBatch *stmt_new_batch(dbaspot_stmt *stmt)
{
    Scope *scope;

    if (!stmt->conn->feed.active && stmt->spare) { /* the spare is the reader's */
        scope = stmt->spare->scope;
        stmt->spare = NULL;
        scope_reset(scope);
    } else {
        scope = scope_open(NULL, "rows");
    }
    RowBatch *rows = scope_new(scope, RowBatch);
    rows->scope = scope;
    return rows;
}

static Status copy_column(dbaspot_stmt *stmt, Ctx *ctx, Scope *scope, uint32_t at, const Batch *in,
                          Vector *out)
{
    Status st = OK;
    const StmtColumn *column = &stmt->columns[at];
    const TypeIoContext *io = session_io(stmt->conn->session);
    const Vector *v = &in->columns[at];
    Vector cast;

    if (type_leaves_as_name(v->type.oid) ||
        (v->type.oid == OID_NUMERIC && column->type.oid == OID_NUMERIC &&
         v->type.typmod != column->type.typmod)) {
        TRY(cast_vector(ctx, scope, v, in->rows_count, column->type, true, io, &cast));
        v = &cast;
    }
    TRY(vector_copy_flat(ctx, scope, v, in->rows_count, true, out));
done:
    return st;
}

static Status copy_rows(dbaspot_stmt *stmt, Ctx *ctx, const Batch *in, RowBatch **out)
{
    Status st = OK;
    RowBatch *rows = stmt_new_batch(stmt);
    Vector *columns = scope_new_array(rows->scope, Vector, stmt->columns_count + 1);

    for (uint32_t i = 0; i < stmt->columns_count; i++)
        TRY(copy_column(stmt, ctx, rows->scope, i, in, &columns[i]));
    rows->batch = (Batch){in->rows_count, stmt->columns_count, columns};
    *out = rows;
    return OK;
done:
    free_batch(rows);
    return st;
}

static size_t kept_bytes_max(const dbaspot_stmt *stmt)
{
    return (size_t)settings_int(session_settings(stmt->conn->session), SETTING_RESULT_MEMORY);
}

static Status refuse(Ctx *ctx)
{
    error_raise(ctx, E_OUT_OF_MEMORY, "the result does not fit in memory");
    error_hint(ctx, "Return fewer rows, or raise dbaspot.result_memory.");
    return E_OUT_OF_MEMORY;
}

/* On the caller's thread nobody reads yet. */
static Status keep_here(dbaspot_stmt *stmt, Ctx *ctx, RowBatch *rows)
{
    row_list_push(&stmt->rows, rows);
    if (stmt->is_query && stmt->rows.bytes > HERE_BYTES_MAX) {
        row_list_free(&stmt->rows);
        return STATUS_TO_POOL;
    }
    return stmt->rows.bytes > kept_bytes_max(stmt) ? refuse(ctx) : OK;
}

/* REQUIRES(feed->lock). CAPI-2: rows of a change are all kept, or it fails. */
static Status await_room_locked(dbaspot_stmt *stmt, Ctx *ctx)
{
    Feed *feed = &stmt->conn->feed;
    WorkerPool *pool = node_pool(stmt->conn->node);
    Status st = OK;

    while (feed->rows.bytes > FEED_BYTES_MAX && !feed->keep_all && !feed->abandoned && st == OK) {
        exec_pool_wait_begin(pool);
        condition_wait(&feed->changed, &feed->lock);
        exec_pool_wait_end(pool);
        st = ctx_check_cancel(ctx);
    }
    if (st == OK && feed->keep_all && feed->rows.bytes > kept_bytes_max(stmt)) {
        if (!stmt->is_query)
            return refuse(ctx);
        feed->too_many = true;
    }
    return st == OK && (feed->abandoned || feed->too_many) ? STATUS_ENOUGH : st;
}

static Status keep_in_feed(dbaspot_stmt *stmt, Ctx *ctx, RowBatch *rows)
{
    Feed *feed = &stmt->conn->feed;

    mutex_lock(&feed->lock);
    Status st = await_room_locked(stmt, ctx);
    if (st == OK) {
        row_list_push(&feed->rows, rows);
        condition_broadcast(&feed->changed);
    }
    mutex_unlock(&feed->lock);
    if (st != OK)
        free_batch(rows);
    return st;
}

Status stmt_take_rows(dbaspot_stmt *stmt, Ctx *ctx, const Batch *batch)
{
    Status st = OK;
    RowBatch *rows;

    if (batch->rows_count == 0)
        return OK;
    TRY(copy_rows(stmt, ctx, batch, &rows));
    return stmt->conn->feed.active ? keep_in_feed(stmt, ctx, rows) : keep_here(stmt, ctx, rows);
done:
    return st;
}
