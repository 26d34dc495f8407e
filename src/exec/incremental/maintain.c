// SPDX-License-Identifier: Apache-2.0
//
// Brings a view up to a snapshot: by adding the terms of its sources' changes (terms.c), or by
// computing it anew.
#include "exec/incremental/incremental_int.h"

#define LOG_CHUNK_BYTES ((size_t)8 << 20)
#define LOOP_LOG_BYTES  ((size_t)8 << 10)

static const char meta_key = STATE_META;

typedef struct Adding {
    Maintenance *m;
    const Term *term;
} Adding;

static Status add_rows(void *arg, Ctx *ctx UNUSED, const Batch *batch)
{
    const Adding *adding = arg;
    Maintenance *m = adding->m;

    scope_reset(m->scratch);
    int8_t *signs = term_signs(m, adding->term, batch, m->outputs.count);
    if (m->shape.aggregate == NULL)
        return plain_rows_add(m, batch, signs);
    Status st = m->reader && batch->rows_count ? wanted_groups_select(m, batch, signs) : OK;
    return st == OK ? groups_add(m, batch, signs) : st;
}

/* Without a term, adds all rows of the query. */
static Status add_term(Maintenance *m, const Term *term)
{
    return variant_run(m, m->input, term, m->outputs, &(ExecSink){add_rows, &(Adding){m, term}});
}

/* The changes of a single scan can be taken chunk by chunk; those of several must fit in one. */
static Status add_changes(Maintenance *m)
{
    Status st = OK;
    Scope *scope = scope_open(m->scope, "changes");
    uint32_t changed = 0;
    Changes *changes;
    Terms terms;

    TRY(changes_open(m, &changes));
    for (bool is_first = true, is_last = false; !is_last; is_first = false) {
        scope_reset(scope);
        Batch *deltas = scope_new_array(scope, Batch, m->sources.count);
        TRY(changes_read(changes, scope, m->is_on_loop ? LOOP_LOG_BYTES : LOG_CHUNK_BYTES, deltas,
                         &is_last));
        if (m->is_on_loop && !is_last)
            TRY(STATUS_TO_POOL);
        changed |= terms_changed_scans(m, deltas);
        if (__builtin_popcount(changed) > 1 && !(is_first && is_last))
            FAIL(m->ctx, E_PROGRAM_LIMIT_EXCEEDED, "too many changes to apply incrementally");
        TRY(terms_of_changes(m, scope, deltas, &terms));
        for (uint32_t i = 0; i < terms.count; i++)
            TRY(add_term(m, terms.data[i]));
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
    if (m->keeps_state) {
        TRY(view_store_erase(m, m->state, (KeyRange){.high = {&log_start, 1}, .has_high = true}));
        TRY(terms_count_all_matches(m));
    }
    TRY(add_term(m, NULL));
done:
    return st;
}

static Status attempt(Maintenance *m)
{
    Status st = OK;
    Scope *outer = m->scope;

    m->scope = scope_open(outer, "view maintenance");
    m->scratch = scope_open(m->scope, "view batch");
    m->changes = strmap_new(m->scope);
    strbuf_init_in(&m->key, m->scope);
    strbuf_init_in(&m->value, m->scope);
    m->codec = view_store_codec(m->scope, m->view);
    tallies_open(m);
    TRY(view_query_bind(m->ctx, m->scope, &m->env, m->view, &m->shape));
    if (m->shape.aggregate) {
        TRY(groups_open(m));
    } else {
        m->input = m->shape.statement.plan;
        m->outputs = view_query_columns(m->scope, &m->shape);
    }
    TRY(m->rebuilds ? add_everything(m) : add_changes(m));
    TRY(m->shape.aggregate ? groups_finish(m) : plain_rows_finish(m));
    TRY(tallies_finish(m));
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
    uint64_t relations = 0;

    if (m->env.snapshot->hidden == 0)
        return false;
    for (uint32_t i = 0; i < m->sources.count; i++)
        relations |= source_table(m, i) ? relation_bit(source_table(m, i)->relation_id) : 0;
    for (uint32_t i = 0; i < m->leaves.count; i++)
        relations |= relation_bit(m->leaves.data[i].table->relation_id);
    return m->env.snapshot->hidden & relations;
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

static bool has_lagging_source(const Maintenance *m, const SnapshotOverlay *overlays)
{
    for (; overlays; overlays = overlays->next) {
        for (uint32_t i = 0; i < m->sources.count; i++) {
            if (source_table(m, i) && source_table(m, i)->relation_id == overlays->relation)
                return true;
        }
    }
    return false;
}

Status maintenance_open(Ctx *ctx, Scope *scope, const ExecEnv *env, const Table *view,
                        const SnapshotOverlay *overlays, Maintenance *m, bool *is_behind)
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
    signature_open(m);
    snapshot->overlays = m->lagging = has_lagging_source(m, overlays) ? overlays : NULL;
    m->env.pool = NULL; /* workers could not read the write set while a fold adds to it */
    m->env.counters = NULL;
    m->env.progress = NULL;
    TRY(table_get(ctx, scope, snapshot, m->state, str_make(&meta_key, 1), &meta.rest, &found));
    meta.bad = !found;
    m->floor = bytes_take_u64(&meta);
    m->last_row_id = bytes_take_u64(&meta);
    m->rebuilds = meta.bad || !signature_accept(m, meta.rest) || has_hidden_versions(m);
    m->log = change_log_range(scope, m->floor);
    m->log_snapshot = snapshot;
    TRY(table_raw_scan_open(ctx, scope, snapshot, m->state, m->log, false, &scan));
    TRY(table_raw_scan_next(ctx, scan, &key, &value, 1, &count));
done:
    *is_behind = m->rebuilds || m->has_new_leaves || m->lagging || count;
    return st;
}

Status incremental_fold(Ctx *ctx, Scope *scope, const ExecEnv *env, const Table *view,
                        Timestamp floor)
{
    Status st = OK;
    StrBuf meta = {0};
    Maintenance m;
    bool is_behind;

    TRY(maintenance_open(ctx, scope, env, view, NULL, &m, &is_behind));
    if (!is_behind)
        return OK;
    m.keeps_state = true;
    m.readers = change_log_new(scope, env, view);
    TRY(maintenance_run(&m));
    TRY(view_store_erase(&m, m.state, m.log)); /* INCREMENTAL-1 */
    bytes_put_u64(&meta, MAX(floor, m.floor));
    bytes_put_u64(&meta, m.last_row_id);
    signature_append(&m, &meta);
    TRY(view_store_write(&m, m.state, str_make(&meta_key, 1), strbuf_str(&meta)));
done:
    strbuf_free(&meta);
    return st;
}
