// SPDX-License-Identifier: Apache-2.0
//
// A sharded row id is a counter followed by the slot, so rows keep their order of insertion.
// See row_shards.h.
#include "exec/modify/row_shards.h"

#include "base/hash.h"
#include "catalog/table_shards.h"
#include "catalog/types/index_method.h"
#include "exec/eval/own_error.h"

static const KeyColumn row_id = {.type = {OID_INT8, -1}};

/* The slot of each row by its shard key. NULL: the table has none. */
static uint32_t *find_slots(const RowWriter *writer, const Batch *rows)
{
    ShardColumns columns = table_shard_columns(writer->table);
    Scope *scope = writer->worker->batch;
    StrBuf key = {0};
    ShardKey spec;

    if (columns.count == 0)
        return NULL;
    uint32_t *slots = scope_new_array(scope, uint32_t, rows->rows_count + 1);
    table_shard_key(writer->table, &columns, &spec);
    for (uint32_t row = 0; row < rows->rows_count; row++) {
        strbuf_clear(&key);
        for (uint32_t i = 0; i < columns.count; i++)
            key_append(&key, &spec.columns[i], &rows->columns[columns.at[i]], row);
        slots[row] = shard_key_slot(scope, &spec, strbuf_str(&key));
    }
    strbuf_free(&key);
    return slots;
}

static void put_row_id(RowWriter *writer, uint32_t row, uint64_t id, uint64_t slot)
{
    key_append_datum(
        &writer->keys.bytes, &row_id,
        &(Datum){.type = row_id.type, .int64 = (int64_t)(id << SHARD_SLOT_BITS | slot)});
    writer->keys.ends[row] = writer->keys.bytes.len;
}

Status row_shards_encode_keys(RowWriter *writer, const Batch *rows)
{
    Status st = OK;
    const uint32_t *slots = find_slots(writer, rows);
    uint64_t id;

    TRY(txn_take_row_ids(writer->worker->ctx, writer->txn, writer->table->relation_id,
                         rows->rows_count, &id));
    for (uint32_t row = 0; row < rows->rows_count; row++, id++)
        put_row_id(writer, row, id, slots ? slots[row] : hash_u64(id) % SHARD_SLOTS);
done:
    return st;
}

Status row_shards_follow_keys(RowWriter *writer, const Batch *rows, const Vector *old_keys)
{
    Status st = OK;
    Worker *worker = writer->worker;
    const ShardKey of_row_id = {.columns_count = 1, .columns = {row_id}};
    const uint32_t *slots = find_slots(writer, rows);
    bool *moves = scope_new_array(worker->batch, bool, rows->rows_count + 1);
    uint32_t moved_count = 0;
    uint64_t id = 0;

    ASSERT(slots != NULL);
    for (uint32_t row = 0; row < rows->rows_count; row++) {
        Str old_key = strview_str(&vector_at(old_keys, StrView, row));

        moves[row] = shard_key_slot(worker->batch, &of_row_id, old_key) != slots[row];
        moved_count += moves[row];
    }
    if (moved_count)
        TRY(txn_take_row_ids(worker->ctx, writer->txn, writer->table->relation_id, moved_count,
                             &id));
    byte_list_clear(&writer->keys, worker->scope, rows->rows_count);
    for (uint32_t row = 0; row < rows->rows_count; row++) {
        if (moves[row]) {
            put_row_id(writer, row, id++, slots[row]);
            continue;
        }
        strbuf_append_str(&writer->keys.bytes, strview_str(&vector_at(old_keys, StrView, row)));
        writer->keys.ends[row] = writer->keys.bytes.len;
    }
done:
    return st;
}

bool row_shards_key_is_touched(const RowWriter *writer)
{
    const ModifyPlan *plan = writer->plan;
    bool upserts = plan->conflict && plan->conflict->do_update;

    if (!relation_is_sharded(writer->table->relation_id) ||
        (plan->kind != MODIFY_UPDATE && !upserts))
        return false;
    ShardColumns columns = table_shard_columns(writer->table);
    for (uint32_t i = 0; i < columns.count; i++) {
        if (upserts || !plan->updated || plan->updated[columns.at[i]])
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

Status row_shards_try_step(RowWriter *writer, const Batch *rows,
                           Status (*step)(RowWriter *writer, const Batch *rows))
{
    bool is_done;
    Status st = txn_try_batch(writer->worker->ctx, writer->txn, run_step,
                              &(Batched){writer, rows, step}, &is_done);

    writer->has_met_change = !is_done;
    return is_done ? st : STATUS_RETRY;
}

static bool is_plain(const IndexWriter *index)
{
    for (uint32_t i = 0; i < index->index->columns_count; i++) {
        if (index->column_at[i] == UINT32_MAX)
            return false;
    }
    return !index->predicate && !index_is_checked_later(index->index) &&
           !index_is_inverted(index->index);
}

bool row_writer_has_plain_indexes(const RowWriter *writer)
{
    for (uint32_t i = 0; i < writer->indexes_count; i++) {
        if (!is_plain(&writer->indexes[i]))
            return false;
    }
    return true;
}

bool row_shards_may_try(const RowWriter *writer, const Batch *rows)
{
    return rows->rows_count >= TRIED_ROWS_MIN &&
           txn_wants_batch(writer->txn, writer->table->relation_id);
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

/* The entries of a row that conflicts must not be computed, so an error is left to the row's turn.
 */
Status row_shards_try_insert(RowWriter *writer, const Batch *rows, const ShardClaims *claims,
                             bool *is_done)
{
    Worker *worker = writer->worker;
    size_t *noted_bytes = scope_new_array(worker->batch, size_t, writer->indexes_count + 1);
    TxnSavepoint start = txn_mark_sharded_insert(writer->txn);

    for (uint32_t i = 0; i < writer->indexes_count; i++)
        noted_bytes[i] = writer->indexes[i].claims.len;
    Status st = txn_try_batch(worker->ctx, writer->txn, claim_and_insert,
                              &(TriedInsert){writer, rows, claims}, is_done);
    if (eval_is_own_error(st)) {
        error_clear(worker->ctx);
        txn_undo_sharded_insert(writer->txn, start);
        *is_done = false;
        st = OK;
    }
    for (uint32_t i = 0; !*is_done && i < writer->indexes_count; i++)
        writer->indexes[i].claims.len = noted_bytes[i];
    return st;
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

Status row_shards_are_stable(RowWriter *writer, const ShardClaims *rows, bool *out)
{
    Worker *worker = writer->worker;
    uint32_t count = rows->count;
    RowRequest *requests = scope_new_array(worker->batch, RowRequest, count + 1);

    for (uint32_t i = 0; i < count; i++)
        requests[i] =
            (RowRequest){.place = {writer->table->relation_id, rows->keys[i]}, .mode = rows->mode};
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
