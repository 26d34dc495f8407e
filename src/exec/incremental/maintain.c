// SPDX-License-Identifier: Apache-2.0
//
// Brings a view up to a snapshot. Only the tables' present rows can be read, so with N for a
// table's rows and D for its signed changes, a join changed by N1 N2 - (N1 - D1)(N2 - D2), which is
// D1 N2 + N1 D2 - D1 D2: one term for each non-empty set of changed scans, with alternating signs.
#include "exec/incremental/incremental_int.h"

/* With more changed scans the terms cost more than computing the view anew. */
#define CHANGED_SCANS_MAX 7
#define LOG_CHUNK_BYTES   ((size_t)8 << 20)
#define LOOP_LOG_BYTES    ((size_t)8 << 10)
#define STATE_FORMAT      1

static const char meta_key = STATE_META;

typedef struct Term {
    Maintenance *m;
    uint32_t tags_count;
} Term;

static Status add_rows(void *arg, Ctx *ctx UNUSED, const Batch *batch)
{
    const Term *term = arg;
    Maintenance *m = term->m;

    scope_reset(m->scratch);
    int8_t *signs = scope_new_array(m->scratch, int8_t, batch->rows_count + 1);
    for (uint32_t row = 0; row < batch->rows_count; row++) {
        bool negative = term->tags_count && term->tags_count % 2 == 0;
        for (uint32_t i = batch->columns_count - term->tags_count; i < batch->columns_count; i++)
            negative ^= vector_at(&batch->columns[i], uint8_t, row);
        signs[row] = negative ? -1 : 1;
    }
    if (m->shape.aggregate == NULL)
        return plain_rows_add(m, batch, signs);
    Status st = m->reader && batch->rows_count ? wanted_groups_select(m, batch, signs) : OK;
    return st == OK ? groups_add(m, batch, signs) : st;
}

static const Batch *delta_of(const Maintenance *m, const Batch *deltas, uint32_t scan)
{
    return &deltas[incremental_source_number(m->view,
                                             m->shape.scans[scan]->scan.table->object.oid)];
}

/* `scans` has a bit for each scan that reads its table's changes instead of its rows. */
static Status add_term(Maintenance *m, const Batch *deltas, uint32_t scans)
{
    Status st = OK;
    Scope *scope = scope_open(m->scope, "view term");
    Term term = {m, (uint32_t)__builtin_popcount(scans)};
    ExecSink sink = {add_rows, &term};
    ViewQuery query;
    Batch picked;

    if (scans == 1 &&
        view_query_pick(m, scope, m->shape.scans[0], delta_of(m, deltas, 0), &picked)) {
        st = add_rows(&term, m->ctx, &picked);
        goto done;
    }
    TRY(view_query_bind_again(m, scope, &query));
    for (uint32_t i = 0; i < query.scans_count; i++) {
        if (scans >> i & 1)
            view_query_replace(&query, query.scans[i], delta_of(m, deltas, i));
    }
    TRY(query.aggregate ? view_query_run_input(m, &query, (ExprList){0}, &sink)
                        : view_query_run(m, &query, &sink));
done:
    scope_close(scope);
    return st;
}

/* The changes of a single scan can be taken chunk by chunk; those of several must fit in one. */
static Status add_log(Maintenance *m)
{
    Status st = OK;
    Scope *scope = scope_open(m->scope, "change log");
    uint32_t all_changed = 0;
    RawScan *scan;

    TRY(table_raw_scan_open(m->ctx, m->scope, m->log_snapshot, m->state, m->log, false, &scan));
    for (bool is_first = true, is_last = false; !is_last; is_first = false) {
        Batch deltas[INCREMENTAL_SCANS_MAX] = {0};
        uint32_t changed = 0;
        scope_reset(scope);
        TRY(change_log_read(m, scope, scan, m->is_on_loop ? LOOP_LOG_BYTES : LOG_CHUNK_BYTES,
                            deltas, &is_last));
        if (m->is_on_loop && !is_last)
            TRY(STATUS_TO_POOL);
        for (uint32_t i = 0; i < m->shape.scans_count; i++)
            changed |= (uint32_t)(delta_of(m, deltas, i)->rows_count > 0) << i;
        all_changed |= changed;
        if (__builtin_popcount(all_changed) > (is_first && is_last ? CHANGED_SCANS_MAX : 1))
            FAIL(m->ctx, E_PROGRAM_LIMIT_EXCEEDED, "too many changes to apply incrementally");
        for (uint32_t scans = changed; scans; scans = (scans - 1) & changed)
            TRY(add_term(m, deltas, scans));
    }
done:
    scope_close(scope);
    return st;
}

static Status add_everything(Maintenance *m)
{
    Status st = OK;
    static const char log_start = STATE_LOG;

    TRY(view_store_erase(m, m->view->relation_id, (KeyRange){0}));
    for (uint32_t i = 0; i < m->view->indexes_count; i++)
        TRY(view_store_erase(m, m->view->indexes[i]->relation_id, (KeyRange){0}));
    m->keeps_state = !m->overlay;
    if (m->keeps_state)
        TRY(view_store_erase(m, m->state, (KeyRange){.high = {&log_start, 1}, .has_high = true}));
    TRY(add_term(m, NULL, 0));
done:
    return st;
}

static Status attempt(Maintenance *m)
{
    Status st = OK;
    Scope *outer = m->scope;
    uint32_t width = m->view->columns_count, *columns = scope_new_array(outer, uint32_t, width + 1);

    m->scope = scope_open(outer, "view maintenance");
    m->scratch = scope_open(m->scope, "view batch");
    m->changes = strmap_new(m->scope);
    strbuf_init_in(&m->key, m->scope);
    strbuf_init_in(&m->value, m->scope);
    for (uint32_t i = 0; i < width; i++)
        columns[i] = i;
    m->codec = row_codec_new(m->scope, &m->view->relation, columns, width);
    TRY(view_query_bind(m->ctx, m->scope, &m->env, m->view, &m->shape));
    if (m->shape.aggregate)
        TRY(groups_open(m));
    TRY(m->rebuilds ? add_everything(m) : add_log(m));
    TRY(m->shape.aggregate ? groups_finish(m) : plain_rows_finish(m));
done:
    scope_close(m->scope);
    m->scope = outer;
    return st;
}

/* Terms see removed rows, and pairs of rows that never existed together, so they can fail where the
   query does not. */
static bool rebuild_may_help(Status st)
{
    const char *code = error_sqlstate(st);

    return st == E_PROGRAM_LIMIT_EXCEEDED || st == E_OUT_OF_MEMORY || strncmp(code, "22", 2) == 0 ||
           strncmp(code, "23", 2) == 0;
}

/* An optimistic write that is going to lose hides another version than it logged as removed. */
static bool has_hidden_versions(const Maintenance *m)
{
    const View *definition = m->view->definition;
    uint64_t sources = 0;

    for (uint32_t i = 0; m->env.snapshot->hidden && i < definition->sources_count; i++)
        sources |=
            relation_bit(((const Table *)catalog_by_oid(m->env.catalog, definition->sources[i].oid))
                             ->relation_id);
    return m->env.snapshot->hidden & sources;
}

Status maintenance_run(Maintenance *m)
{
    TxnSavepoint start = m->overlay ? (TxnSavepoint){.writes = writeset_mark(m->overlay)}
                                    : txn_savepoint(m->env.txn);
    Status st = attempt(m);

    if (st != OK && m->is_on_loop && (st == STATUS_TO_POOL || rebuild_may_help(st))) {
        error_clear(m->ctx);
        return STATUS_TO_POOL;
    }
    if (st != OK && !m->rebuilds && rebuild_may_help(st)) {
        error_clear(m->ctx);
        if (m->overlay)
            writeset_rollback(m->overlay, start.writes);
        else
            txn_undo_writes(m->env.txn, start);
        m->rebuilds = true;
        st = attempt(m);
    }
    if (st != OK)
        error_add_context(m->ctx, "incremental materialized view \"%s\"", m->view->object.name.ptr);
    return st;
}

/* TRUNCATE and table rewrites are not logged, but they change this (INCREMENTAL-2). */
static Str signature(const Maintenance *m)
{
    const View *definition = m->view->definition;
    uint32_t *words = scope_new_array(m->scope, uint32_t, definition->sources_count + 1);

    words[0] = STATE_FORMAT;
    for (uint32_t i = 0; i < definition->sources_count; i++)
        words[i + 1] = ((const Table *)catalog_by_oid(m->env.catalog, definition->sources[i].oid))
                           ->relation_id;
    return str_make((const char *)words, (definition->sources_count + 1) * sizeof *words);
}

Status maintenance_open(Ctx *ctx, Scope *scope, const ExecEnv *env, const Table *view,
                        Maintenance *m, bool *is_behind)
{
    Status st = OK;
    Snapshot *snapshot = scope_new(scope, Snapshot);
    ByteReader meta = {0};
    RawScan *scan;
    Str key, value;
    uint32_t count = 0;
    bool found;

    *m = (Maintenance){.ctx = ctx,
                       .scope = scope,
                       .env = *env,
                       .view = view,
                       .state = incremental_state_relation(&view->object)};
    *snapshot = *env->snapshot;
    if (snapshot->own && snapshot->own_mark == 0)
        snapshot->own_mark = writeset_mark(snapshot->own);
    snapshot->spot = NULL;
    m->env.snapshot = snapshot;
    m->env.pool = NULL; /* workers could not read the write set while a fold adds to it */
    m->env.counters = NULL;
    m->env.progress = NULL;
    TRY(table_get(ctx, scope, snapshot, m->state, str_make(&meta_key, 1), &meta.rest, &found));
    meta.bad = !found;
    m->floor = bytes_take_u64(&meta);
    m->last_row_id = bytes_take_u64(&meta);
    m->rebuilds = meta.bad || !str_equal(meta.rest, signature(m)) || has_hidden_versions(m);
    m->log = change_log_range(scope, m->floor);
    m->log_snapshot = snapshot;
    TRY(table_raw_scan_open(ctx, scope, snapshot, m->state, m->log, false, &scan));
    TRY(table_raw_scan_next(ctx, scan, &key, &value, 1, &count));
done:
    *is_behind = m->rebuilds || count;
    return st;
}

Status incremental_fold(Ctx *ctx, Scope *scope, const ExecEnv *env, const Table *view,
                        Timestamp floor)
{
    Status st = OK;
    StrBuf meta = {0};
    Maintenance m;
    bool is_behind;

    TRY(maintenance_open(ctx, scope, env, view, &m, &is_behind));
    if (!is_behind)
        return OK;
    m.keeps_state = true;
    TRY(maintenance_run(&m));
    TRY(view_store_erase(&m, m.state, m.log)); /* INCREMENTAL-1 */
    bytes_put_u64(&meta, MAX(floor, m.floor));
    bytes_put_u64(&meta, m.last_row_id);
    strbuf_append_str(&meta, signature(&m));
    TRY(view_store_write(&m, m.state, str_make(&meta_key, 1), strbuf_str(&meta)));
done:
    strbuf_free(&meta);
    return st;
}
