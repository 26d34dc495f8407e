// SPDX-License-Identifier: Apache-2.0
//
// Gives a reader the changes that have not been folded yet. A transaction that writes a view's
// tables keeps the overlay, with the states. While it sees the same commits, its next read applies
// only the entries that it has logged since.
#include "exec/incremental/incremental_int.h"
#include "sql/plan/partition.h"

/* Held by the statements that read it, and by the transaction. */
typedef struct Overlay {
    Scope *scope;
    uint32_t refs;
    WriteSet *writes;
    uint64_t last_row_id;
    /* What it was made from. */
    uint64_t catalog_version;
    Timestamp read_ts;
    WriteMark own_mark;
    StrBuf last_entry; /* the key of the transaction's last one; a rollback removes it first */
} Overlay;

typedef struct KeptOverlay {
    struct KeptOverlay *next;
    Oid view;
    Overlay *overlay; /* may be NULL */
} KeptOverlay;

struct KeptOverlays {
    Scope *scope;
    KeptOverlay *first;
};

static void release(void *arg)
{
    Overlay *overlay = arg;

    if (overlay == NULL || --overlay->refs > 0)
        return;
    writeset_free(overlay->writes);
    scope_close(overlay->scope);
}

static void release_kept(void *kept)
{
    release(((KeptOverlay *)kept)->overlay);
}

KeptOverlays *kept_overlays_new(Scope *scope)
{
    KeptOverlays *all = scope_new(scope, KeptOverlays);

    all->scope = scope;
    return all;
}

/* NULL unless the transaction has changed the view's tables, and the log has all changes. */
static KeptOverlay *find_kept(const Maintenance *m)
{
    KeptOverlays *all = m->env.overlays;
    const Snapshot *snapshot = m->env.snapshot;

    if (all == NULL || m->rebuilds || m->has_new_leaves || m->lagging || snapshot->no_fast_paths ||
        !snapshot->own || !writeset_has_relation(snapshot->own, m->state))
        return NULL;
    KeptOverlay *kept = all->first;
    while (kept && kept->view != m->view->object.oid)
        kept = kept->next;
    if (kept)
        return kept;
    kept = scope_new(all->scope, KeptOverlay);
    *kept = (KeptOverlay){.next = all->first, .view = m->view->object.oid};
    scope_defer(all->scope, release_kept, kept);
    return all->first = kept;
}

static Overlay *overlay_new(const Maintenance *m)
{
    Scope *scope = scope_open(NULL, "view overlay");
    Overlay *overlay = scope_new(scope, Overlay);

    *overlay = (Overlay){.scope = scope,
                         .refs = 1,
                         .writes = writeset_new(),
                         .last_row_id = m->last_row_id,
                         .catalog_version = catalog_version(m->env.catalog),
                         .read_ts = m->env.snapshot->read_ts};
    writeset_use_pool(overlay->writes, m->env.memory);
    strbuf_init_in(&overlay->last_entry, scope);
    return overlay;
}

/* INCREMENTAL-3 */
static bool may_extend(const Maintenance *m, const Overlay *overlay)
{
    const Snapshot *snapshot = m->env.snapshot;
    Str entry;

    return overlay && overlay->refs == 1 && overlay->read_ts == snapshot->read_ts &&
           overlay->catalog_version == catalog_version(m->env.catalog) &&
           overlay->own_mark <= snapshot->own_mark &&
           writeset_get_at(snapshot->own, m->state, strbuf_str(&overlay->last_entry),
                           snapshot->own_mark, &entry) == WRITE_ROW;
}

/* The key of the transaction's last entry; empty if it has none. */
static Status find_last_entry(const Maintenance *m, KeyRange own, Str *out)
{
    Status st = OK;
    RawScan *scan;
    Str key, value;
    uint32_t count;

    TRY(table_raw_scan_open(m->ctx, m->scope, m->log_snapshot, m->state, own, true, &scan));
    TRY(table_raw_scan_next(m->ctx, scan, &key, &value, 1, &count));
    *out = count ? str_copy(m->scope, key) : STR("");
done:
    return st;
}

/* Whether the transaction has created or refreshed the view. */
static bool has_own_writes(const Maintenance *m)
{
    const Snapshot *snapshot = m->env.snapshot;
    Str meta;

    return snapshot->own && (writeset_has_relation(snapshot->own, m->view->relation_id) ||
                             writeset_get(snapshot->own, m->state, str_make(&(char){STATE_META}, 1),
                                          &meta) != WRITE_ABSENT);
}

/* An overlay hides the transaction's own writes. */
static Status copy_own_writes(Maintenance *m, const SnapshotOverlay *relations)
{
    Status st = OK;
    const Snapshot *snapshot = m->env.snapshot;
    WriteItem item;

    if (!has_own_writes(m))
        return OK;
    for (WriteIter *iter = writeset_iter_new(m->scope, snapshot->own);
         writeset_iter_next(iter, &item);) {
        const SnapshotOverlay *overlaid = relations;
        TRY(ctx_check_cancel(m->ctx));
        while (overlaid && overlaid->relation != item.relation)
            overlaid = overlaid->next;
        if (overlaid == NULL || overlaid->writes != m->overlay)
            continue;
        WriteFound found =
            writeset_get_at(snapshot->own, item.relation, item.key, snapshot->own_mark, &item.row);
        if (found != WRITE_ABSENT)
            TRY(view_store_write(m, item.relation, item.key,
                                 found == WRITE_ROW ? item.row : (Str){0}));
    }
done:
    return st;
}

static const SnapshotOverlay *overlay_on(const Maintenance *m, RelationId relation,
                                         const SnapshotOverlay *next)
{
    SnapshotOverlay *overlay = scope_new(m->scope, SnapshotOverlay);

    *overlay = (SnapshotOverlay){relation, m->overlay, next};
    return overlay;
}

/* Applies the transaction's entries after the overlay's last one to what the overlay shows. */
static Status extend(Maintenance *m, const Overlay *overlay, KeyRange own,
                     const SnapshotOverlay *relations)
{
    Snapshot *snapshot = scope_new(m->scope, Snapshot);
    Str last = strbuf_str(&overlay->last_entry);

    *snapshot = *m->env.snapshot;
    snapshot->overlays = relations;
    m->env.snapshot = snapshot;
    m->last_row_id = overlay->last_row_id;
    m->log = own;
    /* The copy's terminator makes it the next possible key. */
    m->log.low = str_make(str_copy(m->scope, last).ptr, last.len + 1);
    return maintenance_run(m);
}

static Status bring_up(Maintenance *m, const PlannedStatement *statement,
                       const SnapshotOverlay **list)
{
    Status st = OK;
    KeptOverlay *kept = find_kept(m);

    /* A kept overlay would be lost by an attempt that gives up, and must serve any statement. */
    m->is_on_loop = m->env.rows_sent && !*m->env.rows_sent;
    if (m->is_on_loop &&
        (kept || m->rebuilds || m->has_new_leaves || m->leaves.count >= MANY_PARTITIONS ||
         has_own_writes(m) || m->env.snapshot->no_fast_paths))
        return STATUS_TO_POOL;
    if (kept == NULL && !m->env.snapshot->no_fast_paths)
        m->reader = wanted_groups_scan(statement, m->view);
    KeyRange own = kept ? change_log_own_range(m->scope, m->env.txn) : (KeyRange){0};
    bool extends = kept && may_extend(m, kept->overlay);
    Overlay *overlay = extends ? kept->overlay : overlay_new(m);
    Str last = STR("");

    if (extends) /* the statement takes its reference, so a failure discards it */
        kept->overlay = NULL;
    scope_defer(m->scope, release, overlay);
    if (kept)
        TRY(find_last_entry(m, own, &last));
    m->overlay = overlay->writes;
    m->keeps_state = last.len > 0;
    for (uint32_t i = 0; i < m->view->indexes_count; i++)
        *list = overlay_on(m, m->view->indexes[i]->relation_id, *list);
    *list = overlay_on(m, m->view->relation_id, *list);
    const SnapshotOverlay *with_state = m->keeps_state ? overlay_on(m, m->state, *list) : *list;
    if (!extends) {
        TRY(copy_own_writes(m, with_state));
        TRY(maintenance_run(m));
    } else if (!str_equal(last, strbuf_str(&overlay->last_entry))) {
        TRY(extend(m, overlay, own, with_state));
    } else {
        m->last_row_id = overlay->last_row_id;
    }
    if (kept == NULL || !m->keeps_state)
        return OK;
    overlay->last_row_id = m->last_row_id;
    overlay->own_mark = m->log_snapshot->own_mark;
    strbuf_clear(&overlay->last_entry);
    strbuf_append_str(&overlay->last_entry, last);
    overlay->refs++;
    release(kept->overlay);
    kept->overlay = overlay;
done:
    return st;
}

typedef struct Reading {
    Ctx *ctx;
    Scope *scope;
    const PlannedStatement *statement;
    const ExecEnv *env;
    Relations seen;
    const SnapshotOverlay *overlays;
} Reading;

/* The incremental views among its sources come first. */
static Status add_view(Reading *r, const Object *object)
{
    Status st = OK;
    Maintenance m;
    bool is_behind;

    if (!incremental_state_relation(object) ||
        incremental_source_number(&r->seen, object->oid) != UINT32_MAX)
        return OK;
    array_push(r->scope, &r->seen, object);
    const Table *view = (const Table *)object;
    Relations sources = incremental_sources(r->env->catalog, r->scope, view);
    for (uint32_t i = 0; i < sources.count; i++)
        TRY(add_view(r, sources.data[i]));
    TRY(maintenance_open(r->ctx, r->scope, r->env, view, r->overlays, &m, &is_behind));
    if (is_behind)
        TRY(bring_up(&m, r->statement, &r->overlays));
done:
    return st;
}

Status incremental_overlays(Ctx *ctx, Scope *scope, const PlannedStatement *statement,
                            const ExecEnv *env, const SnapshotOverlay **out)
{
    Status st = OK;
    Reading reading = {.ctx = ctx, .scope = scope, .statement = statement, .env = env};

    *out = NULL;
    if (!statement->reads_incremental || !statement->authorized || !env->catalog || !env->snapshot)
        return OK;
    for (uint32_t i = 0; i < statement->tables_count; i++)
        TRY(add_view(&reading, catalog_by_oid(env->catalog, statement->tables[i])));
    *out = reading.overlays;
done:
    return st;
}
