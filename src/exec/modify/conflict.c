// SPDX-License-Identifier: Apache-2.0
//
// INSERT … ON CONFLICT, one row at a time: the row is inserted unless a live one is in the way;
// then it is left out, or that one is locked, read and updated. If the row in the way is newer
// than the snapshot, READ COMMITTED takes the row's turn again at a newer one; other levels fail.
// On shards each turn takes a round trip, so a batch is first tried as if all its rows were new. If
// some are not, it is split by what the snapshot shows, and both parts are tried at once. If that
// fails too, the same is done with narrower spans of the batch.
// Elsewhere the rows that a batch meets are read and updated together, if their order cannot
// matter.
#include "base/map.h"
#include "catalog/row_stamp.h"
#include "exec/eval/own_error.h"
#include "exec/fast_paths.h"
#include "exec/modify/conflict_match.h"
#include "exec/modify/modify_int.h"
#include "exec/modify/row_shards.h"
#include "exec/modify/try_window.h"
#include "sql/plan/recheck.h"
#include "txn/delegated.h"
#include "txn/frame.h"
#include "txn/rows/row_lock.h"
#include "txn/writer_id.h"

#define SEEN_SLOT_BYTES   64
#define TOGETHER_ROWS_MIN 8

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
    bool is_stale;     /* the turn has met a newer row before it changed anything */
    bool expects_rows; /* the last batch that was tried at once had conflicts */
    TryWindow window;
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

static Batch key_batch(Scope *scope, const Str *keys, uint32_t count)
{
    Vector *column = scope_new(scope, Vector);

    vector_init_flat(column, scope, sql_type(OID_BYTEA), count);
    for (uint32_t i = 0; i < count; i++)
        vector_flat(column, StrView)[i] = strview_make(keys[i].ptr, keys[i].len);
    return (Batch){count, 1, column};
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

static bool may_run_routines(const RowWriter *writer)
{
    const RowWriter *root = writer->routed_by && !writer->triggers ? writer->routed_by : writer;

    return modify_runs_routines(writer->worker->query, root->plan);
}

/* Whether a routine that the statement has called, or another part of its WITH, has written any of
   the rows. */
static Status is_written_inside(const Conflict *self, const Str *keys, uint32_t count, bool *out)
{
    Worker *worker = self->writer->worker;
    const ExecEnv *env = worker->query->env;

    *out = false;
    if (count == 0 || !env->written || !(env->has_parts || may_run_routines(self->writer)))
        return OK;
    bool *is_written = scope_new_array(worker->batch, bool, count);
    Status st =
        row_shards_rewritten(worker, self->writer->table->relation_id,
                             key_batch(worker->batch, keys, count).columns, count, is_written);

    for (uint32_t i = 0; i < count; i++)
        *out |= is_written[i];
    return st;
}

static Status refuse_second_time(Ctx *ctx)
{
    error_raise(ctx, E_CARDINALITY_VIOLATION,
                "ON CONFLICT DO UPDATE command cannot affect row a second time");
    error_hint(ctx, "Ensure that no rows proposed for insertion within the same command have "
                    "duplicate constrained values.");
    return E_CARDINALITY_VIOLATION;
}

/* A row that was only locked, because WHERE or a trigger skipped it, may be met again. */
static Status check_untouched(Conflict *self, Str key)
{
    bool is_touched = strmap_get(self->seen, key) != NULL;
    Status st = is_touched ? OK : is_written_inside(self, &key, 1, &is_touched);

    return st == OK && is_touched ? refuse_second_time(self->writer->worker->ctx) : st;
}

/* `rows` are the new rows; an update of the primary key or the shard key has moved them. */
static Status mark_updated(Conflict *self, const Vector *keys, const Batch *rows)
{
    Status st = OK;
    RowWriter *writer = self->writer;
    bool has_moved = writer->key_touched;

    if (has_moved && writer->table->key_columns_count > 0) /* row ids are as the update left them */
        TRY(row_writer_encode_keys(writer, rows));
    for (uint32_t i = 0; i < rows->rows_count; i++)
        TRY(mark_touched(self, has_moved ? byte_list_at(&writer->keys, i)
                                         : strview_str(&vector_at(keys, StrView, i))));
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

/* Existing rows, and the proposed ones that have met them. */
typedef struct Meetings {
    Batch existing, keys, excluded;
    uint32_t *at;             /* positions of the proposed rows in their batch */
    const bool *is_met_again; /* by such a position: a later row meets the same; may be NULL */
} Meetings;

/* What the expressions of DO UPDATE see. */
static Batch both_rows(const Conflict *self, const Meetings *met)
{
    uint32_t columns = self->writer->table->columns_count;
    Vector *both = scope_new_array(self->writer->worker->batch, Vector, 2 * columns + 1);

    both[columns] = met->existing.columns[columns];
    for (uint32_t i = 0; i < columns; i++) {
        both[i] = met->existing.columns[own_position(self, i)];
        both[columns + 1 + i] = met->excluded.columns[own_position(self, i)];
    }
    return (Batch){met->existing.rows_count, 2 * columns + 1, both};
}

/* Keeps the meetings that pass the WHERE clause. */
static Status apply_where(const Conflict *self, Meetings *met)
{
    Status st = OK;
    Worker *worker = self->writer->worker;
    Batch in = both_rows(self, met);
    uint32_t *kept = scope_new_array(worker->batch, uint32_t, in.rows_count);
    Meetings all = *met;
    const Vector *v;

    TRY(eval_run(worker, self->where, &in, &v));
    uint32_t count = eval_select_true(v, in.rows_count, kept);
    if (count == in.rows_count)
        goto done;
    batch_slice(&met->existing, worker->batch, &all.existing, kept, count);
    batch_slice(&met->keys, worker->batch, &all.keys, kept, count);
    batch_slice(&met->excluded, worker->batch, &all.excluded, kept, count);
    for (uint32_t i = 0; i < count; i++)
        met->at[i] = met->at[kept[i]];
done:
    return st;
}

/* DO UPDATE of the existing rows. Leaves only the meetings that pass WHERE in `met`. */
static Status update_existing(Conflict *self, Meetings *met, uint64_t *written)
{
    Status st = OK;
    Worker *worker = self->writer->worker;
    const Batch *existing = &met->existing, *excluded = &met->excluded;
    uint32_t columns = self->writer->table->columns_count;
    uint32_t width = MAX(2 * columns + 1, excluded->columns_count);
    Vector *update = scope_new_array(worker->batch, Vector, width);

    /* Before the WHERE clause, which must not see a hidden row. */
    TRY(row_writer_check_policies(self->writer, POLICY_OLD_ROW, existing));
    if (self->where)
        TRY(apply_where(self, met));
    if (existing->rows_count == 0)
        goto done;
    for (uint32_t i = 0; met->is_met_again && i < existing->rows_count; i++) {
        if (met->is_met_again[met->at[i]])
            return refuse_second_time(worker->ctx);
    }
    Batch in = both_rows(self, met), row = {in.rows_count, 2 * columns + 1, update};
    TRY(compute_row(self, &in, update));
    memcpy(update + columns, existing->columns, columns * sizeof *update);
    update[2 * columns] = met->keys.columns[0];
    TRY(row_writer_before(self->writer, MODIFY_UPDATE, &row));
    if (row.rows_count == 0)
        goto done;
    TRY(row_writer_check(self->writer, &row, POLICY_UPDATED_ROW));
    TRY(row_writer_update(self->writer, &row));
    TRY(mark_updated(self, met->keys.columns, &row));
    TRY(row_writer_check_views(self->writer, &row));
    TRY(row_writer_after(self->writer, MODIFY_UPDATE, &row));
    row.columns = memmove(update, row.columns, columns * sizeof *update);
    *written += row.rows_count;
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
    Meetings met = {.excluded = *row, .at = &(uint32_t){0}};

    if (!self->plan->do_update && txn_isolation(self->writer->txn) == ISOLATION_READ_COMMITTED)
        goto done;
    TRY(existing_key(self, hit, &key, &found));
    if (!found) {
        st = unseen_row(self);
        goto done;
    }
    if (!self->plan->do_update)
        return check_seen(self, key);
    TRY(lock_existing(self, key, &met.existing, &found));
    if (!found) {
        st = unseen_row(self);
        goto done;
    }
    TRY(check_untouched(self, key));
    met.keys = key_batch(self->writer->worker->batch, &key, 1);
    TRY(update_existing(self, &met, written));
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

// --- a batch at once ----------------------------------------------------------------------------

/* False if the turns must decide, because DO UPDATE would meet a row that the statement has
   written. So must they if it meets one twice, unless `is_met_again` is given to mark the earlier
   meetings. */
static Status meets_untouched(const Conflict *self, const ConflictMatches *matches,
                              bool *is_met_again, bool *out)
{
    StrMap *met = strmap_new(self->writer->worker->batch);
    bool is_written;

    *out = false;
    for (uint32_t i = matches->met_count; i-- > 0;) {
        bool is_repeated = strmap_get(met, matches->keys[i]) != NULL;

        if (strmap_get(self->seen, matches->keys[i]) || (is_repeated && !is_met_again))
            return OK;
        if (is_repeated)
            is_met_again[matches->met_at[i]] = true;
        strmap_put(met, matches->keys[i], met);
    }
    Status st = is_written_inside(self, matches->keys, matches->met_count, &is_written);
    *out = !is_written;
    return st;
}

/* RETURNING has the order of the proposed rows. parts[i] has the rows at positions at[i]. */
static Status merge_returned(Worker *worker, const RowStore parts[2], uint32_t *const at[2],
                             RowStore *out)
{
    Status st = OK;
    uint32_t taken[2] = {0};
    Batch run;

    while (taken[0] < parts[0].rows_count || taken[1] < parts[1].rows_count) {
        uint32_t next[2];

        for (int i = 0; i < 2; i++)
            next[i] = taken[i] < parts[i].rows_count ? at[i][taken[i]] : UINT32_MAX;
        int side = next[1] < next[0];
        uint32_t first = taken[side];
        while (taken[side] < parts[side].rows_count && at[side][taken[side]] < next[!side])
            taken[side]++;
        ASSERT(parts[side].batches.count == 1);
        batch_range(&run, worker->batch, parts[side].batches.data, first, taken[side] - first);
        TRY(row_store_append(worker->ctx, out, &run));
    }
done:
    return st;
}

/* After the new rows were inserted, and the existing ones claimed. */
static Status finish_split(Conflict *self, const Batch *fresh, uint32_t *fresh_at, Meetings *met,
                           uint64_t *written)
{
    Status st = OK;
    Worker *worker = self->writer->worker;
    Returning unused = {0}, *returning = self->returning ? self->returning : &unused;
    RowStore *all = returning->rows, parts[2];

    for (int i = 0; all && i < 2; i++)
        row_store_init(&parts[i], worker->batch, all->types, all->columns_count);
    returning->rows = &parts[0];
    if (fresh->rows_count)
        TRY(note_inserted(self, fresh, written));
    returning->rows = &parts[1];
    if (met->existing.rows_count)
        TRY(update_existing(self, met, written));
    if (all)
        TRY(merge_returned(worker, parts, (uint32_t *[]){fresh_at, met->at}, all));
done:
    returning->rows = all;
    return st;
}

/* *is_done false: nothing has happened. */
static Status try_split(Conflict *self, const Batch *rows, uint64_t *written, bool *is_done)
{
    RowWriter *writer = self->writer;
    Scope *scope = writer->worker->batch;
    bool uses_keys = conflict_match_uses_keys_only(writer), *is_met_again = NULL;
    Meetings met = {0};
    ConflictMatches matches;
    Batch fresh;
    Status st = conflict_match(writer, rows, self->codec, &matches);

    if (eval_is_own_error(st)) { /* it is raised again in the row's turn, if that gets so far */
        error_clear(writer->worker->ctx);
        return OK;
    }
    TRY(st);
    ShardClaims claims = {matches.keys, matches.met_count, self->mode};
    self->expects_rows = matches.new_count < rows->rows_count;
    if (self->plan->do_update) {
        if (uses_keys && self->mode == ROW_NO_KEY_UPDATE) /* an updated row is still in the way */
            is_met_again = scope_new_array(scope, bool, rows->rows_count);
        TRY(meets_untouched(self, &matches, is_met_again, is_done));
    } else {
        claims.mode = uses_keys ? ROW_KEY_SHARE : ROW_SHARE;
        TRY(row_shards_are_stable(writer, &claims, is_done));
        claims.count = 0;
    }
    if (!*is_done)
        goto done;
    batch_slice(&fresh, scope, rows, matches.new_at, matches.new_count);
    TRY(row_writer_try_insert_all(writer, &fresh, &claims, is_done));
    if (*is_done && claims.count) {
        met = (Meetings){.existing = matches.existing,
                         .keys = key_batch(scope, matches.keys, claims.count),
                         .at = memcpy(scope_new_array(scope, uint32_t, claims.count),
                                      matches.met_at, claims.count * sizeof *met.at),
                         .is_met_again = is_met_again};
        batch_slice(&met.excluded, scope, rows, matches.met_at, claims.count);
    }
    if (*is_done)
        TRY(finish_split(self, &fresh, matches.new_at, &met, written));
done:
    return st;
}

/* Triggers, routines and volatile functions could notice that the rows are not taken in order. */
static bool may_split(const Conflict *self)
{
    const RowWriter *writer = self->writer;
    const Query *query = writer->worker->query;
    bool has_triggers = writer->triggers || (writer->root && writer->root->triggers);

    return !self->plan->do_update ||
           !(has_triggers || query->row_by_row || may_run_routines(writer));
}

/* *is_done false: nothing has happened. */
static Status try_batch(Conflict *self, const Batch *rows, uint64_t *written, bool *is_done)
{
    Status st = OK;

    *is_done = false;
    if (!self->expects_rows)
        TRY(row_writer_try_insert_all(self->writer, rows, &(ShardClaims){0}, is_done));
    if (*is_done)
        TRY(note_inserted(self, rows, written));
    else if (may_split(self))
        TRY(try_split(self, rows, written, is_done));
done:
    return st;
}

/* The rows have been checked, and no BEFORE trigger fires for them. */
static Status insert_in_spans(Conflict *self, const Batch *rows, uint64_t *written)
{
    Status st = OK;
    Worker *worker = self->writer->worker;
    Scope *batch_scope = worker->batch;
    Batch part;

    worker->batch = scope_open(batch_scope, "span of rows");
    for (uint32_t at = 0; at < rows->rows_count; scope_reset(worker->batch)) {
        TrySpan span = try_window_next(&self->window, rows->rows_count - at);
        bool is_done = true;

        TRY(ctx_check_cancel(worker->ctx));
        if (span.is_tried) {
            batch_range(&part, worker->batch, rows, at, span.count);
            TRY(try_batch(self, &part, written, &is_done));
            try_window_note(&self->window, span, is_done);
        }
        for (uint32_t i = 0; !span.is_tried && i < span.count; i++) {
            batch_range(&part, worker->batch, rows, at + i, 1);
            TRY(insert_row(self, &part, written));
        }
        at += is_done ? span.count : 0;
    }
done:
    scope_close(worker->batch);
    worker->batch = batch_scope;
    return st;
}

/* Whether updates may wait until the batch's new rows are in. They must change no unique key. Above
   READ COMMITTED, looking for a row first would add conflicts that an insert lacks. */
static bool may_defer(const Conflict *self, const Batch *rows)
{
    const RowWriter *writer = self->writer;

    return rows->rows_count >= TOGETHER_ROWS_MIN && self->plan->do_update &&
           self->mode == ROW_NO_KEY_UPDATE && !self->returning &&
           !relation_is_sharded(writer->table->relation_id) &&
           txn_isolation(writer->txn) == ISOLATION_READ_COMMITTED &&
           query_has_fast_paths(writer->worker->query) && row_writer_has_plain_indexes(writer) &&
           may_split(self);
}

/* Locks the rows in the order of their turns. New rows take theirs, and so does one whose existing
   row has changed since the snapshot. The others are updated at the end. */
static Status update_together(Conflict *self, const Batch *rows, ConflictMatches *matches,
                              uint64_t *written)
{
    Status st = OK;
    RowWriter *writer = self->writer;
    Worker *worker = writer->worker;
    uint32_t *claimed = scope_new_array(worker->batch, uint32_t, rows->rows_count), count = 0;
    Meetings met = {.at = matches->met_at};
    Batch row;

    for (uint32_t i = 0, next = 0; i < rows->rows_count; i++) {
        TxnVerdict verdict = TXN_RETRY;

        if (next < matches->met_count && matches->met_at[next] == i)
            TRY(txn_claim_row(worker->ctx, writer->txn, writer->table->relation_id,
                              matches->keys[next++], self->mode, &verdict));
        if (verdict == TXN_RETRY) {
            batch_range(&row, worker->batch, rows, i, 1);
            TRY(insert_row(self, &row, written));
            continue;
        }
        TRY(verdict_status(verdict));
        met.at[count] = i;
        matches->keys[count] = matches->keys[next - 1];
        claimed[count++] = next - 1;
    }
    if (count == 0)
        goto done;
    met.keys = key_batch(worker->batch, matches->keys, count);
    batch_slice(&met.existing, worker->batch, &matches->existing, claimed, count);
    batch_slice(
        &met.excluded, worker->batch, rows,
        memcpy(scope_new_array(worker->batch, uint32_t, count), met.at, count * sizeof *met.at),
        count);
    TRY(update_existing(self, &met, written));
done:
    return st;
}

Status conflict_insert(Conflict *self, const Batch *rows, uint64_t *written)
{
    Status st = OK;
    RowWriter *writer = self->writer;
    bool is_tried = row_shards_may_try(writer, rows) && conflict_match_is_possible(writer) &&
                    !row_writer_has_before(writer, MODIFY_INSERT);
    bool defers = may_defer(self, rows), is_checked = is_tried || defers, is_untouched;
    ConflictMatches matches;
    Batch row;

    *written = 0;
    if (is_checked)
        TRY(row_writer_check(writer, rows, POLICY_INSERTED_ROW));
    if (is_tried)
        return insert_in_spans(self, rows, written);
    if (defers) {
        TRY(conflict_match(writer, rows, self->codec, &matches));
        TRY(meets_untouched(self, &matches, NULL, &is_untouched));
        if (is_untouched)
            return update_together(self, rows, &matches, written);
    }
    for (uint32_t i = 0; i < rows->rows_count; i++) {
        batch_range(&row, writer->worker->batch, rows, i, 1);
        TRY(row_writer_before(writer, MODIFY_INSERT, &row));
        if (row.rows_count == 0)
            continue;
        if (!is_checked)
            TRY(row_writer_check(writer, &row, POLICY_INSERTED_ROW));
        TRY(insert_row(self, &row, written));
    }
done:
    return st;
}
