// SPDX-License-Identifier: Apache-2.0
//
// Splits a portal's plan and runs its parts; see lazy_portal.h.
//
// Under READ COMMITTED a row may change between DECLARE and the FETCH that locks it. The base then
// runs again under the current snapshot, keeping only rows that were still to be fetched, so that a
// locked row is always the newest version and still meets the query's conditions.
#include "session/lazy_portal.h"

#include "session/portal_limit.h"
#include "session/session_concurrency.h"
#include "session/session_past.h"
#include "sql/plan/effects.h"
#include "storage/write/writeset.h"
#include "txn/delegated.h"
#include "txn/frame.h"

/* Charged for each entry of the map of pending rows, besides its key. */
#define PENDING_ENTRY_BYTES 64

typedef struct LazyPortal {
    PlannedStatement tail; /* its own plan: the prepared statement's may be replaced */
    PlannedStatement base;
    Plan *input;      /* stands for the base in the tail */
    const Plan *lock; /* the tail's row locks; NULL: none */
    Scope *rows_scope;
    ResultStore *rows; /* of the base */
    uint64_t rows_used;
    Timestamp read_ts;
    PortalLimit limit;
    bool has_subquery; /* in the tail; it reads the database as of the next three fields */
    Timestamp opened_ts;
    WriteMark opened_mark;
    bool had_loads;
    bool failed;
} LazyPortal;

typedef struct Effects {
    bool is_volatile, is_partial, has_subquery;
} Effects;

static void note_effects(void *arg, Expr **expr)
{
    Effects *effects = arg;

    effects->is_volatile |= expr_is_volatile(*expr);
    effects->is_partial |= expr_is_partial(*expr);
    effects->has_subquery |= expr_has_subquery(*expr);
}

static uint32_t slot_of(const Plan *plan, ColumnId id)
{
    uint32_t at = 0;

    while (at < plan->columns_count && plan->columns[at].id != id)
        at++;
    return at;
}

/* The lowest node of the tail; NULL if there is no tail. Sets `lock`, `limit` and `has_subquery`.
 */
static Plan *find_tail(Plan *plan, LazyPortal *lazy)
{
    Plan *lowest = NULL, *limit = portal_limit_find(plan);
    bool has_subquery = false;

    lazy->limit = (PortalLimit){.top = plan, .limit = limit};
    for (plan = limit ? limit->children[0] : plan;; plan = plan->children[0]) {
        Effects effects = {0};
        bool locks = plan->kind == PLAN_LOCK_ROWS && lazy->lock == NULL;
        /* A filter below a LIMIT stays in the base, which would otherwise be unbounded. */
        if (!locks && plan->kind != PLAN_PROJECT && (plan->kind != PLAN_FILTER || limit))
            break;
        plan_each_expr(plan, note_effects, &effects);
        has_subquery |= effects.has_subquery;
        if (locks)
            lazy->lock = plan;
        if (locks || effects.is_volatile || (effects.is_partial && plan->kind == PLAN_PROJECT)) {
            lowest = plan;
            lazy->has_subquery = has_subquery;
        }
    }
    for (uint32_t i = 0; lowest && lazy->lock && i < lazy->lock->lock_rows.count; i++) {
        const Plan *base = lowest->children[0];
        if (slot_of(base, lazy->lock->lock_rows.keys[i]) == base->columns_count ||
            plan_is_volatile(base))
            return NULL; /* changed rows could not be read again */
    }
    return lowest;
}

/* A held cursor runs to its end at commit anyway. Drivers set a row limit on all their queries. */
static bool should_split(const Run *run, const Portal *portal)
{
    const PlannedStatement *plan = &portal->prepared->plan;
    LazyPortal trial = {0};

    if (run->ast->kind != AST_SELECT || (portal->cursor ? portal->cursor->hold : plan->is_short) ||
        find_tail(plan->plan, &trial) == NULL)
        return false;
    const Plan *limit = trial.limit.limit;
    const Expr *count = limit && !limit->limit.with_ties ? limit->limit.limit : NULL;
    if (portal->cursor || count == NULL)
        return true;
    /* A job queue's LIMIT n FOR UPDATE must not read the whole table to fill the base. */
    if (count->kind != EXPR_CONST)
        return trial.lock == NULL;
    return count->constant.is_null || (uint64_t)count->constant.int64 > run->rows_max;
}

static Str key_at(const LazyPortal *lazy, const Batch *batch, uint32_t row, uint32_t table)
{
    const Vector *keys = &batch->columns[slot_of(lazy->input, lazy->lock->lock_rows.keys[table])];

    return vector_is_null(keys, row) ? STR("") : strview_str(&vector_at(keys, StrView, row));
}

typedef struct Keeper {
    const LazyPortal *lazy;
    ResultStore *into;
    uint32_t columns_count;
    Scope *scope;
    StrMap *pending; /* row keys -> how many such rows to keep; NULL: all rows */
    StrBuf key;
    PortalLimit *limit; /* applied to the rows; may be NULL */
    uint64_t rows_max;  /* no more are needed; 0: all */
} Keeper;

static Str row_identity(Keeper *keeper, const Batch *batch, uint32_t row)
{
    strbuf_clear(&keeper->key);
    for (uint32_t i = 0; i < keeper->lazy->lock->lock_rows.count; i++)
        strbuf_append_str(&keeper->key, key_at(keeper->lazy, batch, row, i));
    return strbuf_str(&keeper->key);
}

static Status keep_rows(void *arg, Ctx *ctx, const Batch *batch)
{
    Keeper *keeper = arg;
    uint32_t rows[BATCH_ROWS_MAX], count = 0;
    Batch kept;

    if (keeper->limit) {
        portal_limit_apply(keeper->limit, keeper->scope, batch, &kept);
        return kept.rows_count ? result_store_add(ctx, keeper->into, &kept, keeper->columns_count)
                               : OK;
    }
    if (keeper->pending == NULL) {
        Status st = result_store_add(ctx, keeper->into, batch, keeper->columns_count);
        bool enough = keeper->rows_max && result_store_rows(keeper->into) >= keeper->rows_max;
        return st == OK && enough ? STATUS_ENOUGH : st;
    }
    for (uint32_t row = 0; row < batch->rows_count; row++) {
        uint64_t *left = strmap_get(keeper->pending, row_identity(keeper, batch, row));
        if (left && *left > 0) {
            --*left;
            rows[count++] = row;
        }
    }
    batch_slice(&kept, keeper->scope, batch, rows, count);
    return result_store_add(ctx, keeper->into, &kept, keeper->columns_count);
}

static Status note_pending(Ctx *ctx, Keeper *keeper)
{
    Status st = OK;
    const LazyPortal *lazy = keeper->lazy;
    Batch batch;

    keeper->pending = strmap_new(keeper->scope);
    for (uint64_t at = lazy->rows_used; at < result_store_rows(lazy->rows);
         at += batch.rows_count) {
        TRY(ctx_check_cancel(ctx));
        TRY(result_store_read(ctx, keeper->scope, lazy->rows, at, &batch));
        for (uint32_t row = 0; row < batch.rows_count; row++) {
            Str key = row_identity(keeper, &batch, row);
            uint64_t *left = strmap_get(keeper->pending, key);
            if (left == NULL) {
                TRY(scope_charge(ctx, keeper->scope, key.len + PENDING_ENTRY_BYTES));
                left = scope_new(keeper->scope, uint64_t);
                strmap_put(keeper->pending, str_copy(keeper->scope, key), left);
            }
            ++*left;
        }
    }
done:
    return st;
}

ResultStore *session_result_store(Session *session, Scope *scope)
{
    return result_store_new(scope, storage_files(session->node->storage), session->node->temp_dir,
                            (size_t)settings_int(session->settings, SETTING_WORK_MEM));
}

static Status run_part(Session *session, const Portal *portal, const Snapshot *snapshot,
                       const PlannedStatement *part, Keeper *keeper)
{
    ExecEnv env;

    session_exec_env(session, snapshot, portal->params, portal->params_count, &env);
    return exec_run(&session->ctx, keeper->scope, part, &env, &(ExecSink){keep_rows, keeper}, NULL);
}

static Status read_base(Session *session, Scope *scope, Portal *portal, const Snapshot *snapshot)
{
    Status st = OK;
    LazyPortal *lazy = portal->lazy;
    Scope *fresh = scope_open(portal->scope, "portal base");
    Keeper keeper = {.lazy = lazy, .columns_count = lazy->input->columns_count, .scope = scope};

    keeper.into = session_result_store(session, fresh);
    if (lazy->limit.limit && !lazy->limit.limit->limit.with_ties && lazy->lock == NULL)
        keeper.rows_max = MAX(portal_limit_input(&lazy->limit, UINT64_MAX), 1);
    if (lazy->rows)
        TRY(note_pending(&session->ctx, &keeper));
    TRY(run_part(session, portal, snapshot, &lazy->base, &keeper));
    scope_close(lazy->rows_scope);
    lazy->rows_scope = fresh;
    lazy->rows = keeper.into;
    lazy->rows_used = 0;
    lazy->read_ts = snapshot->cluster_ts;
    fresh = NULL;
done:
    scope_close(fresh);
    strbuf_free(&keeper.key);
    return st;
}

/* Whether another transaction has changed a row of the input since the base was read. */
static Status input_changed(Session *session, const LazyPortal *lazy, const Snapshot *snapshot,
                            bool *out)
{
    Status st = OK;
    const Batch *batch = &lazy->input->batch;

    *out = false;
    if (lazy->lock == NULL || snapshot->cluster_ts == lazy->read_ts)
        return OK;
    for (uint32_t i = 0; i < lazy->lock->lock_rows.count; i++) {
        RelationId relation = lazy->lock->lock_rows.tables[i]->relation_id;
        for (uint32_t row = 0; row < batch->rows_count && !*out; row++) {
            Str key = key_at(lazy, batch, row, i), own;
            Timestamp newest;
            bool live;
            TRY(storage_newest(&session->ctx, session->node->storage, relation, key, &newest,
                               &live));
            *out = newest > lazy->read_ts ||
                   (!live && (snapshot->own == NULL ||
                              writeset_get(snapshot->own, relation, key, &own) == WRITE_ABSENT));
        }
    }
done:
    return st;
}

static Status run_tail(Session *session, Scope *scope, Portal *portal, const Snapshot *snapshot,
                       uint64_t count)
{
    Status st = OK;
    LazyPortal *lazy = portal->lazy;
    Batch *input = &lazy->input->batch;
    Keeper keeper = {.into = portal->rows,
                     .columns_count =
                         lazy->tail.result_columns_count + lazy->tail.cursor_keys.count,
                     .scope = scope};
    bool changed;

    if (lazy->rows_used == result_store_rows(lazy->rows))
        return OK;
    TRY(result_store_read(&session->ctx, scope, lazy->rows, lazy->rows_used, input));
    /* A lock wait runs the step again, so a step that locks takes one row. */
    input->rows_count = lazy->lock ? 1 : (uint32_t)MIN(count, input->rows_count);
    TRY(input_changed(session, lazy, snapshot, &changed));
    if (changed) {
        TRY(read_base(session, scope, portal, snapshot));
        return run_tail(session, scope, portal, snapshot, count);
    }
    Snapshot opened = *snapshot;
    if (lazy->has_subquery) {
        opened.read_ts = MIN(opened.read_ts, lazy->opened_ts);
        opened.cluster_ts = lazy->opened_ts;
        opened.own_mark = lazy->opened_mark;
        opened.manifest = lazy->had_loads ? opened.manifest : NULL;
    }
    keeper.limit = lazy->limit.limit ? &lazy->limit : NULL;
    TRY(run_part(session, portal, &opened, &lazy->tail, &keeper));
    lazy->rows_used += input->rows_count;
done:
    return st;
}

static void end_reader(void *txn)
{
    txn_abort(txn);
}

static Status start(Session *session, Scope *scope, Portal *portal, const Snapshot *snapshot)
{
    Status st = OK;
    LazyPortal *lazy = portal->lazy;
    ExecEnv env;
    Txn *reader;

    if (lazy->has_subquery) { /* an idle reader keeps the snapshot's row versions */
        TRY(txn_begin(&session->ctx, session->node->txns, &(TxnOptions){.read_only = true},
                      &reader));
        scope_defer(portal->scope, end_reader, reader);
        TRY(txn_read_past(&session->ctx, reader, snapshot->cluster_ts));
        txn_keep_snapshot(session->txn);
        lazy->opened_ts = snapshot->cluster_ts;
        lazy->opened_mark = txn_savepoint(session->txn).writes;
        lazy->had_loads = snapshot->manifest != NULL;
    }
    session_exec_env(session, snapshot, portal->params, portal->params_count, &env);
    lazy->limit.scope = portal->scope;
    if (lazy->limit.limit)
        TRY(portal_limit_start(&session->ctx, &lazy->limit, &env));
    TRY(read_base(session, scope, portal, snapshot));
done:
    return st;
}

/* One statement of the transaction: the base the first time, then up to `count` rows of the tail.
 */
static Status step(Session *session, Run *run, Portal *portal, uint64_t count)
{
    Status st = OK;
    Scope *scope = scope_open(run->scope, "portal step");
    const Snapshot *snapshot;

    TRY(ctx_check_cancel(&session->ctx));
    TRY(txn_statement_begin(&session->ctx, session->txn, false, &snapshot));
    advisory_mark(session->advisory);
    st = portal->lazy->rows ? run_tail(session, scope, portal, snapshot, count)
                            : start(session, scope, portal, snapshot);
    (st == OK ? txn_statement_end : txn_statement_abort)(session->txn);
    if (st == STATUS_RETRY || st == STATUS_LOCK_WAIT || st == STATUS_TO_POOL)
        advisory_undo(session->advisory);
done:
    scope_close(scope);
    return st;
}

static void free_plan(void *plan)
{
    session_plan_free(plan);
}

Status lazy_portal_open(Session *session, Run *run, Portal *portal)
{
    Status st = OK;
    const Prepared *prepared = portal->prepared;
    SqlType *params = prepared->params;
    uint32_t params_count = prepared->params_count;

    portal->lazy = NULL;
    if (!should_split(run, portal) || txn_is_delegated(session->txn))
        return OK;
    LazyPortal *lazy = scope_new(portal->scope, LazyPortal);
    TRY(session_plan(session, run->ast, run->text, &params, &params_count, &lazy->tail));
    scope_defer(portal->scope, free_plan, &lazy->tail);
    Plan *lowest = find_tail(lazy->tail.plan, lazy);
    if (lowest == NULL)
        goto done;
    TRY(session_check_writes(session, &lazy->tail, run->ast));
    TRY(session_past_check(session, &lazy->tail));
    lazy->base = lazy->tail;
    lazy->base.plan = lowest->children[0];
    lazy->input = lowest->children[0] =
        plan_new(lazy->tail.scope, PLAN_ROWS, lazy->base.plan->columns_count);
    lazy->input->columns = lazy->base.plan->columns;
    if (lazy->limit.limit)
        lazy->tail.plan = lazy->limit.limit->children[0];
    lazy->tail.is_short = true;
    portal->lazy = lazy;
    concurrency_choose(session);
    TRY(step(session, run, portal, 0));
done:
    return st;
}

Status lazy_portal_fill(Session *session, Run *run, Portal *portal, uint64_t wanted)
{
    Status st = OK;
    LazyPortal *lazy = portal->lazy;

    if (lazy && lazy->failed)
        FAIL(&session->ctx, E_NOT_IN_PREREQUISITE_STATE, "portal \"%.*s\" cannot be run",
             (int)portal->name.len, portal->name.ptr);
    while (lazy && result_store_rows(portal->rows) < wanted &&
           lazy->rows_used < result_store_rows(lazy->rows)) {
        uint64_t count = portal_limit_input(&lazy->limit, wanted - result_store_rows(portal->rows));
        if (count == 0)
            break;
        st = step(session, run, portal, count);
        if (st == STATUS_RETRY) {
            error_clear(&session->ctx);
            st = OK;
        }
        lazy->failed = st != OK && st != STATUS_LOCK_WAIT && st != STATUS_TO_POOL;
        TRY(st);
    }
done:
    return st;
}
