// SPDX-License-Identifier: Apache-2.0
//
// INSERT … ON CONFLICT, one row at a time: the row is inserted unless a live one is in the way;
// then it is left out, or that one is locked, read and updated. If the row in the way is newer
// than the snapshot, READ COMMITTED takes the row's turn again at a newer one; other levels fail.
// On shards each turn takes a round trip, so a batch is first tried as if all its rows were new.
#include "base/map.h"
#include "catalog/row_stamp.h"
#include "exec/modify/modify_int.h"
#include "exec/modify/row_shards.h"
#include "sql/plan/recheck.h"
#include "txn/delegated.h"
#include "txn/frame.h"
#include "txn/rows/row_lock.h"
#include "txn/writer_id.h"

#define SEEN_SLOT_BYTES 64

struct Conflict {
    RowWriter *writer;
    const ConflictPlan *plan;
    Returning *returning;
    RowCodec *codec; /* all columns, and the stamp */
    /* Its plan has the expressions of DO UPDATE: `writer`, or the one that routes rows to it. */
    RowWriter *source;
    Eval *where;
    Eval **new_row;
    StrMap *seen; /* keys inserted or updated by this statement */
    RowLock mode;
    bool is_stale; /* the turn has met a newer row before it changed anything */
};

static Status compile_update(Conflict *self)
{
    Status st = OK;
    RowWriter *source = self->plan->new_row.count ? self->writer : self->writer->routed_by;
    const ConflictPlan *plan = source->plan->conflict;
    uint32_t count = source->table->columns_count;
    PlanColumn *existing = row_writer_columns(source, plan->existing);
    Visible visible = {.first = existing,
                       .first_count = count + 1,
                       .second = row_writer_columns(source, plan->excluded),
                       .second_count = count};

    self->source = source;
    existing[count] = (PlanColumn){.id = plan->stamp, .type = row_stamp_column.type};
    if (plan->where)
        TRY(eval_compile(source->worker, plan->where, &visible, &self->where));
    TRY(eval_compile_list(source->worker, &plan->new_row, &visible, &self->new_row));
done:
    return st;
}

/* Where a column of the source's table is in the writer's. */
static uint32_t own_position(const Conflict *self, uint32_t column)
{
    return self->source == self->writer ? column : self->writer->to_root[column];
}

Status conflict_new(RowWriter *writer, Returning *returning, Conflict **out)
{
    Status st = OK;
    Worker *worker = writer->worker;
    const Table *table = writer->table;
    Conflict *self = scope_new(worker->scope, Conflict);
    const ConflictPlan *plan = writer->plan->conflict;
    uint32_t *all = scope_new_array(worker->scope, uint32_t, table->columns_count + 1);

    self->writer = writer;
    self->plan = plan;
    self->returning = returning;
    *out = self;
    if (!plan->do_update)
        goto done;
    for (uint32_t i = 0; i <= table->columns_count; i++)
        all[i] = i;
    self->mode = table_assignment_lock(table, plan->updated);
    self->codec = row_codec_new(worker->scope, &table->relation, all, table->columns_count + 1);
    self->seen = strmap_new(worker->scope);
    TRY(compile_update(self));
done:
    return st;
}

/* A live row that the snapshot does not see. */
static Status unseen_row(Conflict *self)
{
    self->is_stale = txn_isolation(self->writer->txn) == ISOLATION_READ_COMMITTED;
    if (self->is_stale)
        return STATUS_RETRY;
    return error_raise(self->writer->worker->ctx, E_SERIALIZATION_FAILURE,
                       "could not serialize access due to concurrent update");
}

/* The key of the row in the way. *found false: it has gone again. */
static Status existing_key(Conflict *self, const Index *hit, Str *key, bool *found)
{
    Status st = OK;
    RowWriter *writer = self->writer;
    Worker *worker = writer->worker;
    const IndexWriter *index = writer->indexes;
    Snapshot newest;

    *found = true;
    *key = byte_list_at(&writer->keys, 0);
    while (!hit->clustered && index->index != hit)
        index++;
    if (hit->exclusion) {
        *key = strbuf_str(&index->met_row);
    } else if (!hit->clustered && relation_is_sharded(hit->relation_id)) {
        TRY(table_get(worker->ctx, worker->batch, query_written(worker->query), hit->relation_id,
                      byte_list_at(&index->keys, 0), key, found));
    } else if (!hit->clustered) {
        txn_newest_open(writer->txn, &newest);
        st = table_get(worker->ctx, worker->batch, &newest, hit->relation_id,
                       byte_list_at(&index->keys, 0), key, found);
        if (st == OK && *found)
            *key = str_copy(worker->batch, *key);
        txn_newest_close(&newest);
        goto done;
    }
    if (*found)
        *key = str_copy(worker->batch, *key);
done:
    return st;
}

/* DO NOTHING acts on the newest version of the row, which the one snapshot must therefore show. */
static Status check_seen(Conflict *self, Str key)
{
    Status st = OK;
    RowWriter *writer = self->writer;
    Worker *worker = writer->worker;
    KeyPlace at = {writer->table->relation_id, key};
    bool found, is_newer = false;
    Str row;

    TRY(table_get(worker->ctx, worker->batch, query_written(worker->query), at.relation, key, &row,
                  &found));
    if (!relation_is_sharded(at.relation))
        TRY(txn_row_is_newer(worker->ctx, writer->txn, &at, &is_newer));
    if (!found || is_newer)
        st = unseen_row(self);
done:
    return st;
}

static void key_vector(Worker *worker, Str key, Vector *out)
{
    StrView view = strview_make(key.ptr, key.len);

    vector_init_const(out, worker->batch, sql_type(OID_BYTEA), &view);
}

static Status mark_touched(Conflict *self, Str key)
{
    Status st = OK;
    Worker *worker = self->writer->worker;

    if (self->seen == NULL)
        return OK;
    TRY(scope_charge(worker->ctx, worker->scope, key.len + SEEN_SLOT_BYTES));
    strmap_put(self->seen, str_copy(worker->scope, key), self);
done:
    return st;
}

/* Whether a routine that the statement has called has written the row. */
static Status is_written_inside(const Conflict *self, Str key, bool *out)
{
    Status st = OK;
    Worker *worker = self->writer->worker;
    const Snapshot *written = query_written(worker->query), *before = worker->query->env->snapshot;
    RelationId relation = self->writer->table->relation_id;
    Snapshot without = *written;
    Str now, then;
    bool found;

    *out = false;
    if (!query_runs_routines(worker->query))
        return OK;
    without.own_mark = before->own ? before->own_mark : TXN_BEGINNING.writes;
    TRY(table_get(worker->ctx, worker->batch, written, relation, key, &now, &found));
    now = str_copy(worker->batch, found ? now : STR(""));
    TRY(table_get(worker->ctx, worker->batch, &without, relation, key, &then, &found));
    *out = !str_equal(now, found ? then : STR(""));
done:
    return st;
}

/* A row that was only locked, because WHERE or a trigger skipped it, may be met again. */
static Status check_untouched(Conflict *self, Str key)
{
    Ctx *ctx = self->writer->worker->ctx;
    bool is_touched = strmap_get(self->seen, key) != NULL;
    Status st = is_touched ? OK : is_written_inside(self, key, &is_touched);

    if (st != OK || !is_touched)
        return st;
    error_raise(ctx, E_CARDINALITY_VIOLATION,
                "ON CONFLICT DO UPDATE command cannot affect row a second time");
    error_hint(ctx, "Ensure that no rows proposed for insertion within the same command have "
                    "duplicate constrained values.");
    return E_CARDINALITY_VIOLATION;
}

/* `row` is the new row; an update of the primary key has moved it. */
static Status mark_updated(Conflict *self, Str key, const Batch *row)
{
    Status st = OK;
    RowWriter *writer = self->writer;

    if (!writer->key_touched || writer->table->key_columns_count == 0)
        return mark_touched(self, key);
    TRY(row_writer_encode_keys(writer, row));
    TRY(mark_touched(self, byte_list_at(&writer->keys, 0)));
done:
    return st;
}

/* Locks the row in the way and reads it, as it lies in the table. */
static Status lock_existing(Conflict *self, Str key, Batch *out, bool *found)
{
    Status st = OK;
    RowWriter *writer = self->writer;
    Worker *worker = writer->worker;
    TxnVerdict verdict;
    Str row;

    TRY(txn_claim_row(worker->ctx, writer->txn, writer->table->relation_id, key, self->mode,
                      &verdict));
    self->is_stale = verdict == TXN_RETRY && txn_isolation(writer->txn) == ISOLATION_READ_COMMITTED;
    TRY(verdict_status(verdict));
    TRY(table_get(worker->ctx, worker->batch, query_written(worker->query),
                  writer->table->relation_id, key, &row, found));
    if (*found)
        TRY(row_decode(worker->ctx, worker->batch, self->codec, &row, 1, out));
done:
    return st;
}

/* Computes the new row from `in`, the existing and the proposed one. Generated columns come last,
   and find the new values in the place of the existing ones. BEFORE triggers compute them after
   they have run. */
static Status compute_row(const Conflict *self, const Batch *in, Vector *out)
{
    Status st = OK;
    const Table *table = self->source->table;
    int passes = row_writer_has_before(self->writer, MODIFY_UPDATE) ? 1 : 2;
    const Vector *v;

    for (int is_late = 0; is_late < passes; is_late++) {
        for (uint32_t i = 0; i < table->columns_count; i++) {
            bool is_generated = table->columns[i].generated == GENERATED_STORED;
            v = &in->columns[i];
            if (is_generated == is_late)
                TRY(eval_run(self->writer->worker, self->new_row[i], in, &v));
            out[own_position(self, i)] = *v;
        }
        for (uint32_t i = 0; !is_late && i < table->columns_count; i++)
            in->columns[i] = out[own_position(self, i)];
    }
done:
    return st;
}

/* DO UPDATE of the existing row; `excluded` is the row proposed. */
static Status update_existing(Conflict *self, const Batch *existing, Str key, const Batch *excluded,
                              uint64_t *written)
{
    Status st = OK;
    Worker *worker = self->writer->worker;
    uint32_t columns = self->writer->table->columns_count;
    uint32_t width = MAX(2 * columns + 1, excluded->columns_count);
    Vector *both = scope_new_array(worker->batch, Vector, 2 * columns + 1);
    Vector *update = scope_new_array(worker->batch, Vector, width);
    Batch in = {1, 2 * columns + 1, both}, row = {1, 2 * columns + 1, update};
    const Vector *v;

    both[columns] = existing->columns[columns];
    for (uint32_t i = 0; i < columns; i++) {
        both[i] = existing->columns[own_position(self, i)];
        both[columns + 1 + i] = excluded->columns[own_position(self, i)];
    }
    /* Before the WHERE clause, which must not see a hidden row. */
    TRY(row_writer_check_policies(self->writer, POLICY_OLD_ROW, existing));
    if (self->where) {
        TRY(eval_run(worker, self->where, &in, &v));
        if (eval_bool_at(v, 0) != 1)
            goto done;
    }
    TRY(compute_row(self, &in, update));
    memcpy(update + columns, existing->columns, columns * sizeof *update);
    key_vector(worker, key, &update[2 * columns]);
    TRY(row_writer_before(self->writer, MODIFY_UPDATE, &row));
    if (row.rows_count == 0)
        goto done;
    TRY(row_writer_check(self->writer, &row, POLICY_UPDATED_ROW));
    TRY(row_writer_update(self->writer, &row));
    TRY(mark_updated(self, key, &row));
    TRY(row_writer_check_views(self->writer, &row));
    TRY(row_writer_after(self->writer, MODIFY_UPDATE, &row));
    row.columns = memmove(update, row.columns, columns * sizeof *update);
    (*written)++;
    if (self->returning == NULL)
        goto done;
    for (uint32_t i = columns; i < excluded->columns_count; i++)
        update[i] = excluded->columns[i];
    row.columns_count = excluded->columns_count;
    rows_set_system_column(worker->batch, &row, columns, OID_XID,
                           (uint32_t)txn_writer_id(self->writer->txn));
    self->returning->replaced = existing;
    st = returning_add(self->writer, self->returning, &row);
    self->returning->replaced = NULL;
done:
    return st;
}

static Status meet(Conflict *self, const Index *hit, const Batch *row, uint64_t *written)
{
    Status st = OK;
    bool found;
    Str key;
    Batch existing;

    if (!self->plan->do_update && txn_isolation(self->writer->txn) == ISOLATION_READ_COMMITTED)
        goto done;
    TRY(existing_key(self, hit, &key, &found));
    if (!found) {
        st = unseen_row(self);
        goto done;
    }
    if (!self->plan->do_update)
        return check_seen(self, key);
    TRY(lock_existing(self, key, &existing, &found));
    if (!found) {
        st = unseen_row(self);
        goto done;
    }
    TRY(check_untouched(self, key));
    TRY(update_existing(self, &existing, key, row, written));
done:
    return st;
}

static Status note_inserted(Conflict *self, const Batch *rows, uint64_t *written)
{
    Status st = OK;
    RowWriter *writer = self->writer;

    for (uint32_t i = 0; i < rows->rows_count; i++)
        TRY(mark_touched(self, byte_list_at(&writer->keys, i)));
    TRY(row_writer_check_views(writer, rows));
    TRY(row_writer_after(writer, MODIFY_INSERT, rows));
    *written += rows->rows_count;
    if (self->returning)
        TRY(returning_add(writer, self->returning, rows));
done:
    return st;
}

static Status take_turn(Conflict *self, const Batch *row, uint64_t *written)
{
    Status st = OK;
    const Index *hit;

    self->is_stale = false;
    TRY(row_writer_try_insert(self->writer, row, &hit));
    st = hit ? meet(self, hit, row, written) : note_inserted(self, row, written);
done:
    return st;
}

static Status insert_row(Conflict *self, const Batch *row, uint64_t *written)
{
    Txn *txn = self->writer->txn;
    Status st = take_turn(self, row, written);
    TxnNewerRow newer;

    while (st == STATUS_RETRY && self->is_stale && txn_can_advance_snapshot(txn)) {
        txn_newer_row_begin(txn, &newer);
        st = ctx_check_cancel(self->writer->worker->ctx);
        if (st == OK)
            st = take_turn(self, row, written);
        txn_newer_row_end(txn, &newer);
    }
    return st;
}

Status conflict_insert(Conflict *self, const Batch *rows, uint64_t *written)
{
    Status st = OK;
    RowWriter *writer = self->writer;
    bool is_tried =
        row_shards_may_try(writer, rows) && !row_writer_has_before(writer, MODIFY_INSERT);
    bool is_done;
    Batch row;

    *written = 0;
    if (is_tried) {
        TRY(row_writer_check(writer, rows, POLICY_INSERTED_ROW));
        TRY(row_writer_try_insert_all(writer, rows, &is_done));
        if (is_done)
            return note_inserted(self, rows, written);
    }
    for (uint32_t i = 0; i < rows->rows_count; i++) {
        batch_range(&row, writer->worker->batch, rows, i, 1);
        TRY(row_writer_before(writer, MODIFY_INSERT, &row));
        if (row.rows_count == 0)
            continue;
        if (!is_tried)
            TRY(row_writer_check(writer, &row, POLICY_INSERTED_ROW));
        TRY(insert_row(self, &row, written));
    }
done:
    return st;
}
