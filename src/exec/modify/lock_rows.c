// SPDX-License-Identifier: Apache-2.0
//
// SELECT … FOR UPDATE and its like: each row that passes is locked under its key, in order, in the
// calling thread; a row that another transaction holds is skipped where SKIP LOCKED says so. A row
// that has changed is rechecked. Without a recheck in the plan, the statement runs again instead.
// Sharded rows are first tried many at a time, since each would take a round trip. Below a LIMIT,
// those are as many as it still needs.
#include "exec/builders.h"
#include "exec/demand/pace.h"
#include "exec/limit.h"
#include "exec/modify/recheck.h"
#include "exec/modify/row_shards.h"
#include "exec/modify/try_window.h"

typedef struct LockStage {
    Stage stage;
    const Plan *plan;
    uint32_t *slots; /* of the keys in the child's columns */
    bool one_by_one; /* a LIMIT may have enough at any row: those behind it are left alone */
    RowWait wait;
    const Worker *worker; /* the calling thread */
    Rechecker *rechecker;
    TryWindow window;
} LockStage;

/* Whether the transaction has itself written any of the rows since the query's snapshot, as it may
   while a cursor is open. PostgreSQL leaves such a row out. Several rows must be sharded. */
static Status check_rewritten(const Worker *worker, RelationId relation, const Str *keys,
                              uint32_t count, bool *out)
{
    Status st = OK;
    const ExecEnv *env = worker->query->env;
    const Snapshot *snapshot = env->snapshot;
    RemoteRead read = {.scope = worker->batch,
                       .snapshot = snapshot,
                       .relation = relation,
                       .keys = keys,
                       .keys_count = count};

    *out = false;
    if (snapshot->own && snapshot->own_mark == 0) /* it sees all of the transaction's writes */
        return OK;
    if (!relation_is_sharded(relation)) {
        ASSERT(count == 1);
        *out = table_is_rewritten(snapshot, txn_profile(env->txn).writes, relation, keys[0]);
    } else if (txn_has_written(env->txn) && txn_savepoint(env->txn).writes > snapshot->own_mark) {
        bool *rewritten = scope_new_array(worker->batch, bool, count);

        TRY(remote_table_get(worker->ctx, &read, NULL, rewritten));
        *out = memchr(rewritten, true, count) != NULL;
    }
done:
    return st;
}

/* False if a row of the batch must be locked in an unsharded table. */
static bool are_sharded(const LockStage *self, const Batch *in)
{
    for (uint32_t i = 0; i < self->plan->lock_rows.count; i++) {
        const Vector *v = &in->columns[self->slots[i]];

        for (uint32_t row = 0; row < in->rows_count; row++) {
            if (vector_is_null(v, row))
                continue;
            Str key = strview_str(&vector_at(v, StrView, row));
            if (!relation_is_sharded(rechecker_place(self->rechecker, i, key).relation))
                return false;
        }
    }
    return true;
}

/* Locks all these sharded rows if they are unlocked and unchanged; else none. */
static Status try_all(Worker *worker, const LockStage *self, const Batch *in, bool *is_done)
{
    Status st = OK;
    const Plan *plan = self->plan;
    size_t count_max = (size_t)in->rows_count * plan->lock_rows.count;
    RowRequest *requests = scope_new_array(worker->batch, RowRequest, count_max);
    Str *keys = scope_new_array(worker->batch, Str, count_max);
    uint32_t count = 0;
    bool is_rewritten = false;

    *is_done = false;
    for (uint32_t i = 0; i < plan->lock_rows.count; i++) {
        const Vector *v = &in->columns[self->slots[i]];

        for (uint32_t row = 0; row < in->rows_count; row++) {
            if (vector_is_null(v, row))
                continue;
            KeyPlace place =
                rechecker_place(self->rechecker, i, strview_str(&vector_at(v, StrView, row)));
            keys[count] = place.key;
            requests[count++] = (RowRequest){.place = place, .mode = plan->lock_rows.mode};
        }
    }
    for (uint32_t first = 0, end = 0; first < count && !is_rewritten; first = end) {
        RelationId relation = requests[first].place.relation;

        while (end < count && requests[end].place.relation == relation)
            end++;
        TRY(check_rewritten(worker, relation, keys + first, end - first, &is_rewritten));
    }
    if (!is_rewritten)
        TRY(row_shards_try_locks(worker, requests, count, is_done));
done:
    return st;
}

/* Locks one row of the batch in all tables. */
static Status lock_row(const LockStage *self, const Batch *in, uint32_t row, RowWait wait,
                       RowState *out)
{
    Status st = OK;
    const Plan *plan = self->plan;
    RowState state;

    *out = ROW_CURRENT;
    for (uint32_t i = 0; i < plan->lock_rows.count && *out != ROW_GONE && *out != ROW_BUSY; i++) {
        const Vector *v = &in->columns[self->slots[i]];
        if (vector_is_null(v, row)) {
            rechecker_skip(self->rechecker, i);
            continue;
        }
        RowRequest request = {
            .place = rechecker_place(self->rechecker, i, strview_str(&vector_at(v, StrView, row))),
            .mode = plan->lock_rows.mode,
            .wait = wait,
            .cannot_recheck = plan->lock_rows.recheck == NULL};
        state = ROW_GONE;
        bool is_rewritten;
        TRY(check_rewritten(self->worker, request.place.relation, &request.place.key, 1,
                            &is_rewritten));
        if (!is_rewritten)
            TRY(rechecker_lock(self->rechecker, i, &request, &state));
        if (state != ROW_CURRENT)
            *out = state;
    }
done:
    return st;
}

static Status emit(Worker *worker, const LockStage *self, Batch rows)
{
    rows.columns_count = self->plan->columns_count;
    return stage_emit(worker, &self->stage, &rows);
}

static Status emit_some(Worker *worker, const LockStage *self, const Batch *in,
                        const uint32_t *rows, uint32_t count)
{
    Batch out = *in;

    if (count == 0)
        return OK;
    if (count < in->rows_count)
        batch_slice(&out, worker->batch, in, rows, count);
    return emit(worker, self, out);
}

static Status lock_each(Worker *worker, const LockStage *self, const Batch *in)
{
    Status st = OK;
    uint32_t *rows = scope_new_array(worker->batch, uint32_t, in->rows_count), count = 0;
    _Atomic bool *stop = &worker->pipeline->stop;
    RowState found;
    Batch changed;

    for (uint32_t row = 0; row < in->rows_count; row++) {
        if (self->one_by_one && atomic_load_explicit(stop, memory_order_relaxed))
            break;
        /* The rows so far are passed on before a wait, unless the statement may run again. */
        bool tries = count > 0 && self->wait == ROW_WAIT && self->plan->lock_rows.recheck;
        TRY(lock_row(self, in, row, tries ? ROW_SKIP_LOCKED : self->wait, &found));
        if (tries && found == ROW_BUSY) {
            TRY(emit_some(worker, self, in, rows, count));
            count = 0;
            TRY(lock_row(self, in, row, ROW_WAIT, &found));
        }
        if (found == ROW_CURRENT)
            rows[count++] = row;
        if (found != ROW_CHANGED && !self->one_by_one)
            continue;
        TRY(emit_some(worker, self, in, rows, count));
        count = 0;
        if (found != ROW_CHANGED)
            continue;
        TRY(rechecker_run(self->rechecker, in, row, false, &changed));
        TRY(emit(worker, self, changed));
    }
    TRY(emit_some(worker, self, in, rows, count));
done:
    return st;
}

/* How many of the next rows would be locked if each were passed on before the next. */
static uint32_t rows_needed(const Worker *worker, const LockStage *self, uint32_t rows_left)
{
    const Stage *next = self->stage.next;

    if (!self->one_by_one)
        return rows_left;
    uint64_t needed = MIN(limit_rows_needed(next), pace_rows(worker->query, next));
    return (uint32_t)MIN(MAX(needed, 1), rows_left);
}

static Status lock_in_spans(Worker *worker, LockStage *self, const Batch *in)
{
    Status st = OK;
    Batch part;

    for (uint32_t at = 0; at < in->rows_count && !(self->one_by_one && worker->pipeline->stop);) {
        TrySpan span =
            try_window_next(&self->window, rows_needed(worker, self, in->rows_count - at));
        bool is_done = true;

        batch_range(&part, worker->batch, in, at, span.count);
        if (span.is_tried) {
            TRY(try_all(worker, self, &part, &is_done));
            try_window_note(&self->window, span, is_done);
        }
        if (!is_done)
            continue;
        TRY(span.is_tried ? emit(worker, self, part) : lock_each(worker, self, &part));
        at += span.count;
    }
done:
    return st;
}

static Status lock_push(Worker *worker, Stage *stage, void *state UNUSED, const Batch *in)
{
    LockStage *self = (LockStage *)stage;

    if (self->one_by_one && limit_is_zero(stage->next))
        atomic_store_explicit(&worker->pipeline->stop, true, memory_order_relaxed);
    if (in->rows_count >= TRIED_ROWS_MIN && txn_can_shard(worker->query->env->txn) &&
        are_sharded(self, in))
        return lock_in_spans(worker, self, in);
    return lock_each(worker, self, in);
}

static const StageOps lock_ops = {.name = "lock rows", .push = lock_push};

Status build_lock_rows(Query *query, const Plan *plan, Stage *to)
{
    Status st = OK;
    LockStage *self = scope_new(query->scope, LockStage);
    const Plan *child = plan->children[0];

    if (query->env->txn == NULL)
        FAIL(query->ctx, E_INTERNAL, "locking rows needs a transaction");
    self->plan = plan;
    self->worker = query->caller;
    /* A row's volatile calls come before the next row's lock, which may fail. */
    self->one_by_one = query->below_limit || (query->row_by_row && plan->lock_rows.recheck);
    self->wait = plan->lock_rows.skip_locked ? ROW_SKIP_LOCKED
                 : plan->lock_rows.nowait    ? ROW_NOWAIT
                                             : ROW_WAIT;
    self->slots = scope_new_array(query->scope, uint32_t, plan->lock_rows.count + 1);
    self->rechecker = rechecker_new(query->caller, plan->lock_rows.recheck, child,
                                    plan->lock_rows.tables, plan->lock_rows.count);
    for (uint32_t i = 0; i < plan->lock_rows.count; i++) {
        uint32_t at = 0;
        while (at < child->columns_count && child->columns[at].id != plan->lock_rows.keys[i])
            at++;
        if (at == child->columns_count)
            FAIL(query->ctx, E_INTERNAL, "no key column of a table to be locked");
        self->slots[i] = at;
    }
    TRY(build_plan(query, child, stage_init(query, &self->stage, &lock_ops, to, true)));
done:
    return st;
}
