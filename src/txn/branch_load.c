// SPDX-License-Identifier: Apache-2.0
//
// A branch receives rows in any order, and checks and locks each as usual. Its write set has them
// sorted by the time it is prepared, so they can then be written as files in one pass. The files
// are smaller to log and to replicate, and need no flush or compaction afterwards. See branch.h.
#include "base/map.h"
#include "storage/write/load.h"
#include "storage/write/load_image.h"
#include "txn/branch.h"
#include "txn/txn_int.h"

/* Fewer rows of a piece cost less as rows. */
#define LOAD_ROWS_MIN 8192u

/* The writes to one relation, on their way into the new write set. */
typedef struct Conversion {
    Txn *txn;
    const WriteSet *rows; /* the old one */
    LoadTarget target;
    Scope *batch;
    RelationId relation;
    TableLoad *load; /* NULL: they stay rows */
    RowCodec *codec;
    bool is_new; /* the transaction has created the piece, so no other can write to it */
    uint32_t count;
    WriteItem items[BATCH_ROWS_MAX];
} Conversion;

/* Files have neither deletions nor values outside their rows.  */
static U64Map *find_candidates(Scope *scope, const WriteSet *writes)
{
    U64Map *candidates = u64map_new(scope);
    WriteIter *iter = writeset_iter_new(scope, writes);
    WriteItem item, last = {0};
    uint64_t count = 0;

    for (; writeset_iter_next(iter, &item); last = item) {
        count = item.relation == last.relation ? count + !item.tombstone : !item.tombstone;
        if (count == LOAD_ROWS_MIN && item.relation >= RELATION_ID_USER_MIN &&
            item.relation < RELATION_OVERFLOW_BIT &&
            !writeset_has_relation(writes, item.relation | RELATION_OVERFLOW_BIT))
            u64map_put(candidates, item.relation, candidates);
    }
    return candidates;
}

static Status keep_write(Ctx *ctx, Txn *txn, const WriteItem *item)
{
    return item->tombstone
               ? writeset_delete(ctx, txn->writes, item->relation, item->key, item->seen_ts)
               : writeset_put(ctx, txn->writes, item->relation, item->key, item->row,
                              item->seen_ts);
}

static Status add_to_load(Ctx *ctx, Conversion *self, const Vector *keys)
{
    Status st = OK;
    Str *rows = scope_new_array(self->batch, Str, self->count);
    Batch batch;

    for (uint32_t i = 0; i < self->count; i++)
        rows[i] = self->items[i].row;
    TRY(row_decode(ctx, self->batch, self->codec, rows, self->count, &batch));
    Vector *columns = scope_new_array(self->batch, Vector, batch.columns_count + 1);
    memcpy(columns, batch.columns, batch.columns_count * sizeof *columns);
    columns[batch.columns_count] = *keys;
    TRY(table_load_add(ctx, self->load, &(Batch){self->count, batch.columns_count + 1, columns}));
done:
    return st;
}

static Status flush(Ctx *ctx, Conversion *self)
{
    Status st = OK;
    LoadFit fit = LOAD_NO_ROOM;
    Vector keys;

    if (self->count == 0)
        return OK;
    TRY(ctx_check_cancel(ctx));
    vector_init_flat(&keys, self->batch, sql_type(OID_BYTEA), self->count);
    for (uint32_t i = 0; i < self->count; i++)
        vector_flat(&keys, StrView)[i] =
            strview_make(self->items[i].key.ptr, self->items[i].key.len);
    TRY(table_load_fits(ctx, self->load, &keys, self->count, NULL, &fit));
    bool is_loaded = fit == LOAD_FITS &&
                     (self->is_new || txn_lock_loaded(self->txn, self->relation, self->items[0].key,
                                                      self->items[self->count - 1].key));
    if (is_loaded)
        TRY(add_to_load(ctx, self, &keys));
    for (uint32_t i = 0; !is_loaded && i < self->count; i++)
        TRY(keep_write(ctx, self->txn, &self->items[i]));
done:
    self->count = 0;
    scope_reset(self->batch);
    return st;
}

static Status begin_load(Ctx *ctx, Scope *scope, Conversion *self)
{
    Storage *storage = self->txn->manager->storage;
    StorageTable *table = scope_new(scope, StorageTable);

    self->is_new = !self->target.describe(storage, NULL, scope, self->relation, table);
    if (!self->target.describe(storage, self->rows, scope, self->relation, table))
        return OK;
    uint32_t count = relation_schema(table->relation)->columns_count;
    uint32_t *columns = scope_new_array(scope, uint32_t, count + 1);
    for (uint32_t i = 0; i < count; i++)
        columns[i] = i;
    self->codec = row_codec_new(scope, table->relation, columns, count);
    Status st = txn_load(ctx, self->txn, table, !self->is_new, &self->load);
    if (st == OK && self->load)
        table_load_set_runner(self->load, self->target.runner);
    return st;
}

/* A load hides older rows among its keys. Others write rows without a lock, such as those with a
   row id, even in a locked range. */
static bool may_load(const Conversion *self, const WriteItem *item)
{
    return !item->tombstone && (self->is_new || item->seen_ts != TIMESTAMP_MAX);
}

static Status end_load(Ctx *ctx, Conversion *self)
{
    Status st = flush(ctx, self);

    if (st == OK && self->load)
        st = table_load_finish(ctx, self->load);
    self->load = NULL;
    return st;
}

Status txn_branch_load(Ctx *ctx, Txn *txn, LoadTarget target)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "branch load");
    WriteSet *rows = txn->writes;
    U64Map *candidates = find_candidates(scope, rows);
    WriteItem item;

    if (u64map_count(candidates) == 0 || txn->serial || writeset_first_load(rows)) {
        scope_close(scope);
        return OK;
    }
    Conversion *self = scope_new(scope, Conversion);
    self->txn = txn;
    self->rows = rows;
    self->target = target;
    self->batch = scope_open(scope, "batch");
    txn->writes = NULL;
    txn_open_writes(txn);

    for (WriteIter *iter = writeset_iter_new(scope, rows); writeset_iter_next(iter, &item);) {
        if (item.relation != self->relation) {
            TRY(end_load(ctx, self));
            self->relation = item.relation;
            if (u64map_get(candidates, item.relation) &&
                target.is_settled(target.arg, item.relation))
                TRY(begin_load(ctx, scope, self));
        }
        if (!self->load || !may_load(self, &item))
            TRY(keep_write(ctx, txn, &item));
        else
            self->items[self->count++] = item;
        if (self->count == BATCH_ROWS_MAX)
            TRY(flush(ctx, self));
    }
    TRY(end_load(ctx, self));
done:
    if (st != OK) /* an unfinished load uses the scope, and the branch can only be aborted */
        writeset_drop_loads(txn->writes, 0, 0);
    scope_close(scope);
    writeset_free(rows);
    return st;
}

Status txn_branch_take_load(Ctx *ctx, Txn *txn, ByteReader *image, Str borrowed)
{
    txn_open_writes(txn);
    return load_image_decode(ctx, txn->manager->storage, image, borrowed, txn->writes);
}
