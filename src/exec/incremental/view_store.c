// SPDX-License-Identifier: Apache-2.0
//
// Writes the rows and index entries of a view, into a reader's overlay or a fold's transaction. No
// row locks are needed: a view has one fold at a time and no other writer. A fold logs its
// changes for the views that read this one.
#include "catalog/row_stamp.h"
#include "exec/incremental/incremental_int.h"
#include "os/crypto.h"
#include "txn/quota.h"
#include "types/cast.h"

#define KEYS_AT_ONCE        256
#define PLAIN_KEY_BYTES_MAX 512

Status view_store_shorten_key(Maintenance *m)
{
    Status st = OK;
    uint8_t digest[DIGEST_BYTES_MAX];
    size_t length;

    if (m->key.len <= PLAIN_KEY_BYTES_MAX)
        return OK;
    TRY(crypto_digest(m->ctx, DIGEST_SHA256, strbuf_str(&m->key), digest, &length));
    m->key.len = 1;
    strbuf_append(&m->key, digest, length);
done:
    return st;
}

RowCodec *view_store_codec(Scope *scope, const Table *view)
{
    uint32_t *columns = scope_new_array(scope, uint32_t, view->columns_count + 1);

    for (uint32_t i = 0; i < view->columns_count; i++)
        columns[i] = i;
    return row_codec_new(scope, &view->relation, columns, view->columns_count);
}

static Status tell_readers(Maintenance *m, Str old, Str row)
{
    Status st = OK;
    ModifyKind kind;
    Batch change;

    if (m->readers == NULL)
        return OK;
    TRY(change_log_decode(m->ctx, m->scratch, m->codec, old, row, &kind, &change));
    TRY(change_log_add(m->ctx, m->env.txn, m->readers, kind, &change));
done:
    return st;
}

Status view_store_write(Maintenance *m, RelationId relation, Str key, Str value)
{
    if (m->overlay == NULL && value.ptr &&
        quota_charge(m->ctx, m->env.quota, (int64_t)(key.len + value.len)) != OK)
        return m->ctx->error.status;
    if (m->overlay == NULL)
        return value.ptr ? txn_put_unlocked(m->ctx, m->env.txn, relation, key, value)
                         : txn_delete_unlocked(m->ctx, m->env.txn, relation, key);
    return value.ptr ? writeset_put(m->ctx, m->overlay, relation, key, value, TIMESTAMP_MAX)
                     : writeset_delete(m->ctx, m->overlay, relation, key, TIMESTAMP_MAX);
}

Status view_store_erase(Maintenance *m, RelationId relation, KeyRange range)
{
    Status st = OK;
    Scope *scope = scope_open(m->scope, "erased keys");
    Str keys[KEYS_AT_ONCE], values[KEYS_AT_ONCE];
    RawScan *scan;
    uint32_t count;

    TRY(table_raw_scan_open(m->ctx, scope, m->env.snapshot, relation, range, false, &scan));
    do {
        TRY(ctx_check_cancel(m->ctx));
        TRY(table_raw_scan_next(m->ctx, scan, keys, values, KEYS_AT_ONCE, &count));
        for (uint32_t i = 0; i < count; i++) {
            TRY(view_store_write(m, relation, keys[i], (Str){0}));
            if (relation != m->view->relation_id)
                continue;
            scope_reset(m->scratch);
            TRY(tell_readers(m, values[i].ptr ? values[i] : STR(""), (Str){0}));
        }
    } while (count);
done:
    scope_close(scope);
    return st;
}

Status view_store_encode(Maintenance *m, const Batch *batch, Str **out)
{
    Status st = OK;
    const Table *view = m->view;
    uint32_t count = batch->rows_count;
    Batch rows = {count, view->columns_count,
                  scope_new_array(m->scratch, Vector, view->columns_count + 1)};
    size_t *ends = scope_new_array(m->scratch, size_t, count + 1);
    StrBuf *bytes = scope_new(m->scratch, StrBuf);

    *out = scope_new_array(m->scratch, Str, count + 1);
    for (uint32_t i = 0; i < view->columns_count; i++) {
        rows.columns[i] = batch->columns[i];
        if (!type_equal(rows.columns[i].type, view->columns[i].type))
            TRY(cast_vector(m->ctx, m->scratch, &batch->columns[i], count, view->columns[i].type,
                            false, m->env.io, &rows.columns[i]));
    }
    strbuf_init_in(bytes, m->scratch);
    rows = rows_with_stamp(m->scratch, view, &rows, 0, ROW_STAMP_FROZEN);
    TRY(row_encode_batch(m->ctx, &view->relation, &rows, 0, count, bytes, ends + 1));
    for (uint32_t i = 0; i < count; i++)
        (*out)[i] = str_make(bytes->ptr + ends[i], ends[i + 1] - ends[i]);
done:
    return st;
}

static Str row_key(Maintenance *m, uint64_t row_id)
{
    Datum id = {.type = sql_type(OID_INT8), .int64 = (int64_t)row_id};

    strbuf_clear(&m->key);
    key_append_datum(&m->key, &(KeyColumn){.type = id.type}, &id);
    return str_copy(m->scratch, strbuf_str(&m->key));
}

Status view_store_get(Maintenance *m, uint64_t row_id, Str *out)
{
    bool found;
    Status st = table_get(m->ctx, m->scratch, m->env.snapshot, m->view->relation_id,
                          row_key(m, row_id), out, &found);

    return st == OK && !found ? incremental_corrupt(m->ctx) : st;
}

/* As in modify/index_entry.c; empty without a row. A view's column ids are their positions. */
static Str entry_key(Maintenance *m, const Index *index, const Batch *row, Str key)
{
    bool any_null = false;

    if (row->rows_count == 0)
        return STR("");
    strbuf_clear(&m->key);
    for (uint32_t i = 0; i < index->columns_count; i++) {
        const Vector *value = &row->columns[index->columns[i].column];
        any_null |= vector_is_null(value, 0);
        key_append(&m->key, &index->columns[i].key, value, 0);
    }
    if (!index->unique || (any_null && !index->nulls_not_distinct))
        strbuf_append_str(&m->key, key);
    return str_copy(m->scratch, strbuf_str(&m->key));
}

Status view_store_replace(Maintenance *m, uint64_t row_id, Str old, Str row)
{
    Status st = OK;
    const Table *view = m->view;
    Str key = row_key(m, row_id);
    Batch before = {0}, after = {0};

    TRY(view_store_write(m, view->relation_id, key, row));
    TRY(tell_readers(m, old, row));
    if (view->indexes_count && old.ptr)
        TRY(row_decode(m->ctx, m->scratch, m->codec, &old, 1, &before));
    if (view->indexes_count && row.ptr)
        TRY(row_decode(m->ctx, m->scratch, m->codec, &row, 1, &after));
    for (uint32_t i = 0; i < view->indexes_count; i++) {
        const Index *index = view->indexes[i];
        Str from = entry_key(m, index, &before, key), to = entry_key(m, index, &after, key);
        if (str_equal(from, to))
            continue;
        if (from.len)
            TRY(view_store_write(m, index->relation_id, from, (Str){0}));
        if (to.len)
            TRY(view_store_write(m, index->relation_id, to, key));
    }
done:
    return st;
}
