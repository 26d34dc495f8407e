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
    enum { ROWS_MIN = 3 }; /* a failure costs two round trips */

    if (rows->rows_count < ROWS_MIN || !txn_wants_batch(writer->txn, writer->table->relation_id))
        return false;
    for (uint32_t i = 0; i < writer->indexes_count; i++) {
        if (!is_plain(&writer->indexes[i]))
            return false;
    }
    return true;
}

static Status insert_with_entries(RowWriter *writer, const Batch *rows)
{
    Status st = row_writer_insert_rows(writer, rows);

    return st == OK ? row_writer_insert_entries(writer, rows) : st;
}

Status row_shards_try_insert(RowWriter *writer, const Batch *rows, bool *is_done)
{
    return txn_try_batch(writer->worker->ctx, writer->txn, run_step,
                         &(Batched){writer, rows, insert_with_entries}, is_done);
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
