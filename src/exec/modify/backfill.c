// SPDX-License-Identifier: Apache-2.0
//
// The rounds of an online index build or table rewrite; see backfill.h. One thread.
// The rows are written in many small transactions.
#include "exec/modify/backfill.h"

#include "catalog/row_stamp.h"
#include "storage/sharded/remote_table.h"
#include "storage/table/table_changes.h"
#include "storage/write/pressure.h"
#include "txn/writer_id.h"
#include "types/cast.h"

/* Commits become visible in order, so writers wait while this low-priority thread is preempted
   inside one. A commit this small rarely spans more than one time slice. */
#define COMMIT_ROWS_MAX 256

uint32_t backfill_commit_rows(RelationId relation)
{
    return relation_is_sharded(relation) ? BATCH_ROWS_MAX : COMMIT_ROWS_MAX;
}

Status backfill_write(Ctx *ctx, TxnManager *txns, Txn **txn, Status (*fn)(void *arg), void *arg)
{
    Status st = OK;
    Txn *outer = *txn, *own = NULL;
    const Snapshot *snapshot;
    Timestamp durable_ts; /* not awaited: the publishing commit follows it */

    TRY(txn_begin(ctx, txns, &(TxnOptions){0}, &own));
    TRY(txn_statement_begin(ctx, own, false, &snapshot));
    *txn = own;
    TRY(fn(arg));
    txn_statement_end(own);
    st = txn_commit(ctx, own, &durable_ts);
    own = NULL;
done:
    if (own)
        txn_abort(own);
    *txn = outer;
    return st;
}

typedef struct Pass {
    TxnManager *txns;
    RowWriter *writer;
    const Relation *relation;
    const RowCodec *codec;
    const Snapshot *snapshot;
    BackfillRows each;
    void *arg;
    Batch rows, part;
} Pass;

static Status call_with_rows(void *arg)
{
    Pass *pass = arg;

    return pass->each(pass->arg, &pass->part);
}

static Status write_batch(Pass *pass)
{
    Worker *worker = pass->writer->worker;
    Status st = OK;
    uint32_t most = backfill_commit_rows(pass->relation->id);

    for (uint32_t first = 0; st == OK && first < pass->rows.rows_count; first += most) {
        batch_range(&pass->part, worker->batch, &pass->rows, first,
                    MIN(most, pass->rows.rows_count - first));
        st = backfill_write(worker->ctx, pass->txns, &pass->writer->txn, call_with_rows, pass);
    }
    scope_reset(worker->batch);
    return st;
}

static Status write_changed(void *arg, const Str *keys, uint32_t count)
{
    Status st = OK;
    Pass *pass = arg;
    Worker *worker = pass->writer->worker;
    uint32_t width = row_codec_columns_count(pass->codec);
    Vector *columns = scope_new_array(worker->batch, Vector, width + 1);
    bool *found = scope_new_array(worker->batch, bool, count);
    Batch rows;

    TRY(table_get_many(worker->ctx, worker->batch, pass->snapshot, pass->relation, pass->codec,
                       keys, count, found, &rows));
    for (uint32_t i = 0; rows.rows_count && i < width; i++)
        columns[i] = rows.columns[i];
    vector_init_flat(&columns[width], worker->batch, sql_type(OID_BYTEA), count);
    for (uint32_t i = 0, row = 0; i < count; i++) {
        if (found[i])
            vector_flat(&columns[width], StrView)[row++] = strview_make(keys[i].ptr, keys[i].len);
    }
    pass->rows = (Batch){rows.rows_count, width + 1, columns};
    TRY(write_batch(pass));
done:
    return st;
}

static Status write_all(Pass *pass, const ScanSpec *spec)
{
    Status st = OK;
    Worker *worker = pass->writer->worker;
    TableScan *scan;

    TRY(table_scan_open(worker->ctx, worker->scope, pass->snapshot, spec, &scan));
    do {
        TRY(ctx_check_cancel(worker->ctx));
        TRY(storage_yield_to_flush(worker->ctx, pass->snapshot->view));
        TRY(table_scan_next(worker->ctx, scan, &pass->rows));
        TRY(write_batch(pass));
    } while (pass->rows.rows_count);
done:
    return st;
}

static Status write_changes(Pass *pass, const Snapshot *since, const Snapshot *now)
{
    Worker *worker = pass->writer->worker;
    RemoteRead request = {.scope = worker->scope, .snapshot = now, .relation = pass->relation->id};

    if (relation_is_sharded(request.relation))
        return now->remote->ops->changes(worker->ctx, &request, since->cluster_ts, write_changed,
                                         pass);
    return table_changed_keys(worker->ctx, now, &(KeyPlace){.relation = request.relation},
                              since->read_ts, write_changed, pass);
}

Status backfill_round(const Backfill *backfill, RowWriter *writer, const ScanSpec *scan,
                      BackfillRows remove, BackfillRows add, void *arg)
{
    Status st = OK;
    Worker *worker = writer->worker;
    const Snapshot *now = worker->query->env->snapshot, *since = backfill->since;
    Pass adding = {
        .txns = backfill->txns,
        .writer = writer,
        .relation = scan->relation,
        .codec = row_codec_new(worker->scope, scan->relation, scan->columns, scan->columns_count),
        .snapshot = now,
        .each = add,
        .arg = arg};
    Pass removing = adding;

    if (since == NULL)
        return write_all(&adding, scan);
    removing.snapshot = since;
    removing.each = remove;
    TRY(write_changes(&removing, since, now));
    TRY(write_changes(&adding, since, now));
done:
    return st;
}

typedef struct TableCopy {
    RowWriter writer;
    RelationId key_map;
} TableCopy;

/* Deletes the copies of the rows, which an earlier round has entered in the key map. */
static Status remove_mapped(void *arg, const Batch *from)
{
    Status st = OK;
    const TableCopy *copy = arg;
    Worker *worker = copy->writer.worker;
    uint32_t count = from->rows_count;
    Str *keys = scope_new_array(worker->batch, Str, count),
        *mapped = scope_new_array(worker->batch, Str, count);
    bool *found = scope_new_array(worker->batch, bool, count);
    RemoteRead request = {.scope = worker->batch,
                          .snapshot = worker->query->env->snapshot,
                          .relation = copy->key_map,
                          .keys = keys,
                          .keys_count = count};

    for (uint32_t row = 0; row < count; row++)
        keys[row] = strview_str(&vector_at(&from->columns[from->columns_count - 1], StrView, row));
    TRY(remote_table_get(worker->ctx, &request, mapped, found));
    for (uint32_t row = 0; row < count; row++) {
        ASSERT(found[row]);
        TRY(txn_delete_unlocked(worker->ctx, copy->writer.txn, copy->writer.table->relation_id,
                                mapped[row]));
    }
done:
    return st;
}

/* Puts or deletes the widened form of each row. Without a key map, hidden row ids are kept. */
static Status write_widened(TableCopy *copy, const Batch *from, bool removes)
{
    Status st = OK;
    RowWriter *writer = &copy->writer;
    bool has_new_keys = writer->table->key_columns_count || copy->key_map;
    Worker *worker = writer->worker;
    const Table *table = writer->table;
    uint32_t count = from->rows_count, width = table->columns_count;
    Batch rows = {count, width, scope_new_array(worker->batch, Vector, width)};

    for (uint32_t i = 0; i < width; i++) {
        if (type_equal(from->columns[i].type, table->columns[i].type))
            rows.columns[i] = from->columns[i];
        else
            TRY(cast_vector(worker->ctx, worker->batch, &from->columns[i], count,
                            table->columns[i].type, false, worker->query->env->io,
                            &rows.columns[i]));
    }
    if (has_new_keys)
        TRY(row_writer_encode_keys(writer, &rows));
    rows = rows_with_stamp(worker->batch, table, &rows, 0, txn_writer_id(writer->txn));
    byte_list_clear(&writer->rows, worker->scope, count);
    if (!removes)
        TRY(row_encode_batch(worker->ctx, &table->relation, &rows, 0, count, &writer->rows.bytes,
                             writer->rows.ends));
    for (uint32_t row = 0; row < count; row++) {
        Str old_key = strview_str(&vector_at(&from->columns[width], StrView, row));
        Str key = has_new_keys ? byte_list_at(&writer->keys, row) : old_key;

        if (copy->key_map)
            TRY(txn_put_unlocked(worker->ctx, writer->txn, copy->key_map, old_key, key));
        if (removes)
            TRY(txn_delete_unlocked(worker->ctx, writer->txn, table->relation_id, key));
        else
            TRY(txn_put_unlocked(worker->ctx, writer->txn, table->relation_id, key,
                                 byte_list_at(&writer->rows, row)));
    }
done:
    return st;
}

static Status remove_rows(void *copy, const Batch *rows)
{
    return write_widened(copy, rows, true);
}

static Status add_rows(void *copy, const Batch *rows)
{
    return write_widened(copy, rows, false);
}

Status backfill_table(Ctx *ctx, Scope *scope, const ExecEnv *env, const Backfill *backfill,
                      const Table *from, const Table *to)
{
    Scope *own = scope_open(scope, "table backfill");
    TableCopy copy = {{.worker = query_new(ctx, own, env, NULL, NULL)->caller, .table = to},
                      backfill->key_map};
    uint32_t *columns = scope_new_array(own, uint32_t, from->columns_count);
    ScanSpec scan = {.relation = &from->relation,
                     .columns = columns,
                     .columns_count = from->columns_count,
                     .with_key = true};

    for (uint32_t i = 0; i < from->columns_count; i++)
        columns[i] = i;
    strbuf_init_in(&copy.writer.keys.bytes, own);
    strbuf_init_in(&copy.writer.rows.bytes, own);
    Status st = backfill_round(backfill, &copy.writer, &scan,
                               copy.key_map ? remove_mapped : remove_rows, add_rows, &copy);

    scope_close(own);
    return st;
}
