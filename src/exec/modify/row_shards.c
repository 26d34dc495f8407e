// SPDX-License-Identifier: Apache-2.0
//
// A sharded row id is a counter followed by the slot, so rows keep their order of insertion.
// See row_shards.h.
#include "exec/modify/row_shards.h"

#include "base/hash.h"
#include "catalog/table_shards.h"
#include "catalog/types/index_method.h"

Status row_shards_encode_keys(RowWriter *writer, const Batch *rows)
{
    static const KeyColumn row_id = {.type = {OID_INT8, -1}};
    Status st = OK;
    ShardColumns columns = table_shard_columns(writer->table);
    StrBuf key = {0};
    ShardKey spec;
    uint64_t id;

    table_shard_key(writer->table, &columns, &spec);
    TRY(txn_take_row_ids(writer->worker->ctx, writer->txn, writer->table->relation_id,
                         rows->rows_count, &id));
    for (uint32_t row = 0; row < rows->rows_count; row++, id++) {
        strbuf_clear(&key);
        for (uint32_t i = 0; i < columns.count; i++)
            key_append(&key, &spec.columns[i], &rows->columns[columns.at[i]], row);
        uint64_t slot = columns.count
                            ? shard_key_slot(writer->worker->batch, &spec, strbuf_str(&key))
                            : hash_u64(id) % SHARD_SLOTS;
        key_append_datum(
            &writer->keys.bytes, &row_id,
            &(Datum){.type = row_id.type, .int64 = (int64_t)(id << SHARD_SLOT_BITS | slot)});
        writer->keys.ends[row] = writer->keys.bytes.len;
    }
done:
    strbuf_free(&key);
    return st;
}

bool row_shards_key_is_touched(const RowWriter *writer)
{
    if (!relation_is_sharded(writer->table->relation_id) || writer->plan->kind != MODIFY_UPDATE)
        return false;
    ShardColumns columns = table_shard_columns(writer->table);
    for (uint32_t i = 0; i < columns.count; i++) {
        if (!writer->plan->updated || writer->plan->updated[columns.at[i]])
            return true;
    }
    return false;
}

typedef struct Batched {
    RowWriter *writer;
    const Batch *rows;
    Status (*step)(RowWriter *writer, const Batch *rows);
} Batched;

static Status run_step(void *arg)
{
    const Batched *batched = arg;

    return batched->step(batched->writer, batched->rows);
}

Status row_shards_batch(RowWriter *writer, const Batch *rows,
                        Status (*step)(RowWriter *writer, const Batch *rows))
{
    return txn_run_batched(writer->worker->ctx, writer->txn, run_step,
                           &(Batched){writer, rows, step});
}

/* The entries of a row that conflicts are not computed, so their expressions must not fail for it.
 */
static bool is_plain(const IndexWriter *index)
{
    for (uint32_t i = 0; i < index->index->columns_count; i++) {
        if (index->column_at[i] == UINT32_MAX)
            return false;
    }
    return !index->predicate && !index_is_checked_later(index->index) &&
           !index_is_inverted(index->index);
}

bool row_shards_may_try(const RowWriter *writer, const Batch *rows)
{
    if (rows->rows_count < TRIED_ROWS_MIN ||
        !txn_wants_batch(writer->txn, writer->table->relation_id))
        return false;
    for (uint32_t i = 0; i < writer->indexes_count; i++) {
        if (!is_plain(&writer->indexes[i]))
            return false;
    }
    return true;
}

typedef struct TriedInsert {
    RowWriter *writer;
    const Batch *rows;
    const ShardClaims *claims;
} TriedInsert;

/* In a batch that is only tried, every verdict is TXN_GRANTED until an operation has failed. */
static Status claim_and_insert(void *arg)
{
    Status st = OK;
    const TriedInsert *self = arg;
    RowWriter *writer = self->writer;
    TxnVerdict verdict;

    for (uint32_t i = 0; i < self->claims->count; i++)
        TRY(txn_claim_row(writer->worker->ctx, writer->txn, writer->table->relation_id,
                          self->claims->keys[i], self->claims->mode, &verdict));
    if (self->rows->rows_count == 0)
        goto done;
    TRY(row_writer_insert_rows(writer, self->rows));
    TRY(row_writer_insert_entries(writer, self->rows));
done:
    return st;
}

Status row_shards_try_insert(RowWriter *writer, const Batch *rows, const ShardClaims *claims,
                             bool *is_done)
{
    return txn_try_batch(writer->worker->ctx, writer->txn, claim_and_insert,
                         &(TriedInsert){writer, rows, claims}, is_done);
}

typedef struct TriedLocks {
    Worker *worker;
    const RowRequest *requests;
    uint32_t count;
} TriedLocks;

static Status lock_all(void *arg)
{
    Status st = OK;
    const TriedLocks *self = arg;
    TxnVerdict verdict;
    bool is_skipped;

    for (const RowRequest *at = self->requests; at < self->requests + self->count; at++)
        TRY(txn_lock_row(self->worker->ctx, self->worker->query->env->txn, at->place.relation,
                         at->place.key, at->mode, false, true, &is_skipped, &verdict));
done:
    return st;
}

Status row_shards_are_stable(RowWriter *writer, const Str *keys, uint32_t count, bool *out)
{
    Worker *worker = writer->worker;
    RowRequest *requests = scope_new_array(worker->batch, RowRequest, count + 1);

    for (uint32_t i = 0; i < count; i++)
        requests[i] =
            (RowRequest){.place = {writer->table->relation_id, keys[i]}, .mode = ROW_KEY_SHARE};
    return txn_probe_batch(worker->ctx, writer->txn, lock_all,
                           &(TriedLocks){worker, requests, count}, out);
}

Status row_shards_try_locks(Worker *worker, const RowRequest *requests, uint32_t count,
                            bool *is_done)
{
    Txn *txn = worker->query->env->txn;

    *is_done = false;
    for (uint32_t i = 0; i < count; i++) {
        if (!txn_wants_batch(txn, requests[i].place.relation))
            return OK;
    }
    return txn_try_batch(worker->ctx, txn, lock_all, &(TriedLocks){worker, requests, count},
                         is_done);
}

Status row_shards_rewritten(Worker *worker, RelationId relation, const Vector *keys, uint32_t count,
                            bool *out)
{
    const ExecEnv *env = worker->query->env;
    Str *list = scope_new_array(worker->batch, Str, count + 1);

    for (uint32_t i = 0; i < count; i++) {
        list[i] = strview_str(&vector_at(keys, StrView, i));
        out[i] = table_is_rewritten(env->snapshot, env->written->own, relation, list[i]);
    }
    if (!relation_is_sharded(relation))
        return OK;
    return remote_table_get(worker->ctx,
                            &(RemoteRead){.scope = worker->batch,
                                          .snapshot = env->snapshot,
                                          .relation = relation,
                                          .keys = list,
                                          .keys_count = count},
                            NULL, out);
}
