// SPDX-License-Identifier: Apache-2.0
//
// Reads the changes that a view's stored rows lack: its log, the rows of new partitions, and what
// the overlays of the views below it change. All of them take the form of log entries
// (change_log.c), which are then decoded into one batch for each source.
#include "exec/incremental/incremental_int.h"

#define ENTRIES_AT_ONCE 64

typedef ARRAY(Str) Entries;

struct Changes {
    Maintenance *m;
    U64Map *leaves; /* Leaf, by leaf_key */
    RawScan *log;   /* NULL at its end */
    /* The partition or view that is being read, with its resources in `part`. */
    uint32_t leaf_at, source_at;
    Scope *part;
    const ChangeLog *encoder;
    TableScan *scan;
    WriteIter *writes;
    RowCodec *codec;
    /* The chunk that is being filled. */
    Scope *chunk;
    Entries *entries; /* by source */
    Batch *deltas;
    size_t bytes;
};

// --- collecting entries -------------------------------------------------------------------------

/* The log's entries of new and former partitions are left out (INCREMENTAL-4). */
static Status add_entry(Changes *self, Str bytes, bool is_logged)
{
    const Maintenance *m = self->m;
    ByteReader in = {.rest = bytes};
    uint32_t source = bytes_take_u8(&in), rows = bytes_take_count(&in, 1);

    self->bytes += bytes.len;
    if (in.bad || source >= m->sources.count || !source_table(m, source))
        return incremental_corrupt(m->ctx);
    if (source_is_partitioned(m, source)) {
        const Leaf *leaf = u64map_get(self->leaves, leaf_key(source, bytes_take_u32(&in)));
        if (leaf == NULL || (leaf->is_new && is_logged))
            return OK;
    }
    self->deltas[source].rows_count += rows;
    array_push(self->chunk, &self->entries[source], str_copy(self->chunk, in.rest));
    return OK;
}

static Status add_rows(Changes *self, ModifyKind kind, const Batch *rows)
{
    Status st = OK;

    for (uint32_t row = 0; st == OK && row < rows->rows_count;) {
        Str entry = change_log_entry(self->encoder, kind, rows, &row);
        st = entry.len ? add_entry(self, entry, false) : OK;
    }
    return st;
}

static Status read_log(Changes *self)
{
    Status st = OK;
    Str keys[ENTRIES_AT_ONCE], values[ENTRIES_AT_ONCE];
    uint32_t count;

    TRY(table_raw_scan_next(self->m->ctx, self->log, keys, values, ENTRIES_AT_ONCE, &count));
    for (uint32_t i = 0; i < count; i++)
        TRY(add_entry(self, values[i], true));
    if (count == 0)
        self->log = NULL;
done:
    return st;
}

static void start_part(Changes *self, uint32_t source, const Table *table)
{
    scope_reset(self->part);
    self->encoder =
        change_log_of_source(self->part, self->m->view, &self->m->sources, source, table);
}

static Status read_new_leaf(Changes *self)
{
    Status st = OK;
    const Maintenance *m = self->m;
    const Leaf *leaf = &m->leaves.data[self->leaf_at];
    Batch found;

    if (!leaf->is_new) {
        self->leaf_at++;
        return OK;
    }
    if (self->scan == NULL)
        start_part(self, leaf->source, leaf->table);
    Positions columns = change_log_columns(self->encoder);
    if (self->scan == NULL) {
        ScanSpec *spec = scope_new(self->part, ScanSpec);
        *spec = (ScanSpec){.relation = &leaf->table->relation,
                           .columns = columns.data,
                           .columns_count = columns.count};
        TRY(table_scan_open(m->ctx, self->part, m->env.snapshot, spec, &self->scan));
    }
    TRY(table_scan_next(m->ctx, self->scan, &found));
    Batch rows = {found.rows_count, leaf->table->columns_count,
                  scope_new_array(m->scratch, Vector, leaf->table->columns_count + 1)};
    for (uint32_t i = 0; found.rows_count && i < columns.count; i++)
        rows.columns[columns.data[i]] = found.columns[i];
    TRY(add_rows(self, MODIFY_INSERT, &rows));
    if (found.rows_count == 0) {
        self->scan = NULL;
        self->leaf_at++;
    }
done:
    return st;
}

/* The writes of the overlay that the source has; NULL if it has none. */
static const WriteSet *lag_of(const Maintenance *m, uint32_t source)
{
    const Table *table = source_table(m, source);

    if (!table || incremental_source_number(&m->sources, table->object.oid) != source)
        return NULL;
    for (const SnapshotOverlay *overlay = m->lagging; overlay; overlay = overlay->next) {
        if (overlay->relation == table->relation_id)
            return overlay->writes;
    }
    return NULL;
}

static Status add_overlaid_row(Changes *self, const WriteItem *item)
{
    Status st = OK;
    const Maintenance *m = self->m;
    Snapshot stored = *m->env.snapshot;
    ModifyKind kind;
    Batch change;
    bool found;
    Str old;

    stored.overlays = NULL;
    TRY(table_get(m->ctx, m->scratch, &stored, item->relation, item->key, &old, &found));
    if (!found && item->tombstone)
        return OK;
    TRY(change_log_decode(m->ctx, m->scratch, self->codec, found ? old : (Str){0},
                          item->tombstone ? (Str){0} : item->row, &kind, &change));
    TRY(add_rows(self, kind, &change));
done:
    return st;
}

static Status read_lagging_view(Changes *self)
{
    const Table *view = source_table(self->m, self->source_at);
    const WriteSet *writes = self->writes ? NULL : lag_of(self->m, self->source_at);
    WriteItem item;

    if (writes) {
        start_part(self, self->source_at, view);
        self->writes = writeset_iter_new(self->part, writes);
        self->codec = view_store_codec(self->part, view);
    }
    if (self->writes && writeset_iter_next(self->writes, &item))
        return item.relation == view->relation_id ? add_overlaid_row(self, &item) : OK;
    self->writes = NULL;
    self->source_at++;
    return OK;
}

// --- decoding -----------------------------------------------------------------------------------

/* Integers of 4 and 8 bytes, the most common values, without a call. False for anything else. */
static ALWAYS_INLINE bool take_integer(Str *rest, const Vector *v, uint32_t row)
{
    size_t size = v->phys == PHYS_INT32 ? sizeof(int32_t) : sizeof(int64_t);

    if ((v->phys != PHYS_INT32 && v->phys != PHYS_INT64) || rest->len <= size ||
        (uint8_t)*rest->ptr != size + 1)
        return false;
    if (v->phys == PHYS_INT32)
        memcpy((int32_t *)v->values + row, rest->ptr + 1, sizeof(int32_t));
    else
        memcpy((int64_t *)v->values + row, rest->ptr + 1, sizeof(int64_t));
    *rest = str_make(rest->ptr + size + 1, rest->len - size - 1);
    return true;
}

static void take_value(Scope *scope, ByteReader *in, const Batch *delta, Vector *v, uint32_t row)
{
    uint32_t length = bytes_take_u8(in);

    if (length == LOG_LONG_VALUE)
        length = bytes_take_u32(in);
    Str bytes = bytes_take(in, length ? length - 1 : 0);
    if (!phys_has_payload(v->phys) && bytes.len == phys_size[v->phys]) {
        memcpy((char *)v->values + row * bytes.len, bytes.ptr, bytes.len);
        return;
    }
    Datum value = {.type = v->type, .is_null = length == 0};
    if (length && !datum_from_flat_bytes(bytes, &value))
        in->bad = true;
    incremental_set_value(scope, v, delta->rows_count, row, &value);
}

static Status decode(const Changes *self, uint32_t source, Batch *delta)
{
    const Maintenance *m = self->m;
    Scope *scope = self->chunk;
    const Table *table = source_table(m, source);
    const Entries *entries = &self->entries[source];
    Positions logged =
        change_log_columns(change_log_of_source(scope, m->view, &m->sources, source, table));
    uint32_t row = 0, width = table->columns_count;
    bool has_tableoid = source_is_partitioned(m, source);

    delta->columns_count = width + has_tableoid + 1;
    delta->columns = scope_new_array(scope, Vector, delta->columns_count);
    Vector *tag = &delta->columns[width + has_tableoid];
    for (uint32_t i = 0; i < width; i++)
        vector_init_const(&delta->columns[i], scope, table->columns[i].type, NULL);
    for (uint32_t i = 0; i < logged.count; i++)
        vector_init_flat(&delta->columns[logged.data[i]], scope,
                         table->columns[logged.data[i]].type, delta->rows_count);
    if (has_tableoid) /* check.c refuses queries that read it */
        vector_init_const(&delta->columns[width], scope, sql_type(OID_OID), NULL);
    vector_init_flat(tag, scope, sql_type(OID_BOOL), delta->rows_count);
    for (uint32_t e = 0; e < entries->count; e++) {
        ByteReader in = {.rest = entries->data[e]};
        for (; in.rest.len && !in.bad && row < delta->rows_count; row++) {
            vector_flat(tag, uint8_t)[row] = bytes_take_u8(&in) != 0;
            for (uint32_t i = 0; i < logged.count; i++) {
                Vector *v = &delta->columns[logged.data[i]];
                if (!take_integer(&in.rest, v, row))
                    take_value(scope, &in, delta, v, row);
            }
        }
        if (in.bad || in.rest.len)
            return incremental_corrupt(m->ctx);
    }
    return row == delta->rows_count ? OK : incremental_corrupt(m->ctx);
}

// --- chunks -------------------------------------------------------------------------------------

Status changes_open(Maintenance *m, Changes **out)
{
    Changes *self = *out = scope_new(m->scope, Changes);

    *self = (Changes){.m = m,
                      .leaves = u64map_new(m->scope),
                      .part = scope_open(m->scope, "changed source"),
                      .leaf_at = m->has_new_leaves ? 0 : m->leaves.count,
                      .source_at = m->lagging ? 0 : m->sources.count};
    for (uint32_t i = 0; i < m->leaves.count; i++) {
        Leaf *leaf = &m->leaves.data[i];
        u64map_put(self->leaves, leaf_key(leaf->source, leaf->table->relation_id), leaf);
    }
    return table_raw_scan_open(m->ctx, m->scope, m->log_snapshot, m->state, m->log, false,
                               &self->log);
}

static bool is_at_end(const Changes *self)
{
    return !self->log && self->leaf_at == self->m->leaves.count &&
           self->source_at == self->m->sources.count;
}

Status changes_read(Changes *self, Scope *scope, size_t bytes_max, Batch *deltas, bool *is_last)
{
    Status st = OK;
    const Maintenance *m = self->m;

    self->chunk = scope;
    self->entries = scope_new_array(scope, Entries, m->sources.count);
    self->deltas = deltas;
    for (self->bytes = 0; self->bytes < bytes_max && !is_at_end(self);) {
        TRY(ctx_check_cancel(m->ctx));
        scope_reset(m->scratch);
        if (self->log)
            TRY(read_log(self));
        else if (self->leaf_at < m->leaves.count)
            TRY(read_new_leaf(self));
        else
            TRY(read_lagging_view(self));
    }
    *is_last = is_at_end(self);
    for (uint32_t i = 0; i < m->sources.count; i++) {
        if (deltas[i].rows_count)
            TRY(decode(self, i, &deltas[i]));
    }
done:
    return st;
}
