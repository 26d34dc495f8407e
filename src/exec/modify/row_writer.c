// SPDX-License-Identifier: Apache-2.0
//
// Inserting, updating and deleting batches of rows: first the rows under their keys, then, index by
// index, the entries. Within an index rows go in order, each row's old entry before its new one, so
// that a conflict is found exactly where PostgreSQL, which goes row by row, finds it.
#include "exec/modify/row_writer.h"
#include "catalog/fill_time.h"
#include "catalog/property/stale.h"
#include "catalog/row_stamp.h"
#include "exec/incremental/incremental.h"
#include "exec/index/exclusion.h"
#include "exec/index/pending.h"
#include "exec/modify/capture.h"
#include "exec/modify/modify_int.h"
#include "exec/modify/row_shards.h"
#include "exec/trigger/trigger.h"
#include "sql/plan/published.h"
#include "sql/plan/recheck.h"
#include "storage/overflow/overflow.h"
#include "txn/quota.h"
#include "txn/rows/row_lock.h"
#include "txn/spot/append.h"
#include "txn/writer_id.h"

static const KeyColumn hidden_key = {.type = {OID_INT8, -1}};

// --- making -------------------------------------------------------------------------------------

static uint32_t column_position(const Table *table, uint32_t id)
{
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].id == id)
            return i;
    }
    return UINT32_MAX;
}

static bool touches(const ModifyPlan *plan, uint32_t column)
{
    return plan->kind != MODIFY_UPDATE || plan->updated == NULL || plan->updated[column];
}

Status index_writer_init(RowWriter *writer, const IndexExprs *source, IndexWriter *out)
{
    Status st = OK;
    Worker *worker = writer->worker;
    const Index *index = source->index;
    uint32_t count = index->columns_count;
    Visible visible = {0};

    out->index = index;
    out->column_at = scope_new_array(worker->scope, uint32_t, count);
    out->exprs = scope_new_array(worker->scope, Eval *, count);
    out->values = scope_new_array(worker->scope, const Vector *, count);
    out->touched = writer->key_touched;
    strbuf_init_in(&out->keys.bytes, worker->scope);
    strbuf_init_in(&out->old_keys.bytes, worker->scope);
    strbuf_init_in(&out->claims, worker->scope);
    strbuf_init_in(&out->met_row, worker->scope);
    if (index_is_inverted(index)) {
        strbuf_reserve(&out->keys.bytes, 1); /* a row may have no entries, but needs an address */
        strbuf_reserve(&out->old_keys.bytes, 1);
        out->terms = scope_new_array(worker->scope, const TermOps *, count);
        for (uint32_t i = 0; i < count; i++)
            out->terms[i] = index_opclass(index, i)->terms;
    }
    for (uint32_t i = 0; i < count; i++) {
        out->column_at[i] = column_position(writer->table, index->columns[i].column);
        if (out->column_at[i] != UINT32_MAX) {
            out->touched |= writer->plan && touches(writer->plan, out->column_at[i]);
            continue;
        }
        out->touched = true;
        ASSERT(source->exprs && source->exprs[i]);
        TRY(eval_compile(worker, source->exprs[i], &visible, &out->exprs[i]));
    }
    if (source->predicate) {
        out->touched = true;
        TRY(eval_compile(worker, source->predicate, &visible, &out->predicate));
    }
done:
    return st;
}

static bool is_arbiter(const RowWriter *writer, const Index *index)
{
    const ConflictPlan *conflict = writer->plan->conflict;

    for (uint32_t i = 0; conflict && i < conflict->arbiters.count; i++) {
        if (conflict->arbiters.data[i] == index)
            return true;
    }
    return false;
}

/* Whether ON CONFLICT deals with a duplicate in that index. */
static bool may_conflict(const RowWriter *writer, const Index *index)
{
    return writer->plan->conflict->arbiters.count == 0 || is_arbiter(writer, index);
}

/* The arbiters come first. Otherwise the older index does, as in PostgreSQL. */
static bool is_checked_before(const RowWriter *writer, const Index *a, const Index *b)
{
    if (is_arbiter(writer, a) != is_arbiter(writer, b))
        return is_arbiter(writer, a);
    return a->object.oid < b->object.oid;
}

static Status init_indexes(RowWriter *writer)
{
    Status st = OK;
    const ModifyPlan *plan = writer->plan;
    const Table *table = writer->table;
    IndexWriter *to;

    writer->indexes = scope_new_array(writer->worker->scope, IndexWriter, table->indexes_count + 1);
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];
        if (index->clustered) {
            writer->clustered = index;
            continue;
        }
        if (plan->kind != MODIFY_DELETE && (index_is_unique(index) || index->exclusion))
            TRY(index_check_fresh(writer->worker->ctx, index));
        to = &writer->indexes[writer->indexes_count];
        IndexExprs source = {.index = index,
                             .exprs = plan->index_exprs ? plan->index_exprs[i] : NULL,
                             .predicate =
                                 plan->index_predicates ? plan->index_predicates[i] : NULL};
        TRY(index_writer_init(writer, &source, to));
        for (; to > writer->indexes && is_checked_before(writer, index, to[-1].index); to--) {
            IndexWriter moved = *to;
            *to = to[-1];
            to[-1] = moved;
        }
        writer->arbiters_count += is_arbiter(writer, index);
        writer->indexes_count++;
    }
done:
    return st;
}

static void find_keys(RowWriter *writer)
{
    for (uint32_t i = 0; i < writer->table->columns_count; i++) {
        if (touches(writer->plan, i) && table_column_is_key(writer->table, i))
            array_push(writer->worker->scope, &writer->keys_at, i);
    }
}

/* By column, whether an update may change it. NULL if the writer updates no row. */
static const bool *updated_columns(const RowWriter *writer)
{
    const ModifyPlan *plan = writer->plan;
    uint32_t count = writer->table->columns_count;

    if (plan->conflict == NULL || !plan->conflict->do_update)
        return plan->kind == MODIFY_UPDATE ? plan->updated : NULL;
    return memset(scope_new_array(writer->worker->scope, bool, count + 1), true, count);
}

PlanColumn *row_writer_columns(RowWriter *writer, const ColumnId *ids)
{
    const Table *table = writer->table;
    PlanColumn *columns =
        scope_new_array(writer->worker->scope, PlanColumn, table->columns_count + 1);

    for (uint32_t i = 0; i < table->columns_count; i++)
        columns[i] = (PlanColumn){.id = ids[i], .type = table->columns[i].type};
    return columns;
}

Status row_writer_new(Worker *worker, const ModifyPlan *plan, RowWriter **out)
{
    Status st = OK;
    const Table *table = plan->table;
    RowWriter *writer = scope_new(worker->scope, RowWriter);
    Visible visible = {0};

    writer->worker = worker;
    writer->table = table;
    writer->plan = plan;
    writer->txn = worker->query->env->txn;
    if (writer->txn == NULL)
        FAIL(worker->ctx, E_INTERNAL, "a modification needs a transaction");
    TRY(table_open_at(worker->ctx, table, worker->query->env->snapshot));
    for (uint32_t i = 0; i < table->key_columns_count; i++)
        writer->key_touched |= touches(plan, table->key_column_at[i]);
    writer->key_touched |= row_shards_key_is_touched(writer);
    strbuf_init_in(&writer->keys.bytes, worker->scope);
    strbuf_init_in(&writer->rows.bytes, worker->scope);
    TRY(init_indexes(writer));
    writer->changes = change_log_new(worker->scope, worker->query->env, table);
    if (plan->published)
        TRY(capture_open(writer));
    if (plan->kind == MODIFY_UPDATE || plan->conflict)
        find_keys(writer);
    writer->checks = scope_new_array(worker->scope, Eval *, plan->checks_count + 1);
    if (plan->checks_count) /* for their correlated subqueries */
        visible = (Visible){.first = row_writer_columns(writer, plan->new_columns),
                            .first_count = table->columns_count};
    for (uint32_t i = 0; i < plan->checks_count; i++)
        TRY(eval_compile(worker, plan->checks[i].expr, &visible, &writer->checks[i]));
    if (plan->triggers && plan->triggers->before_row)
        row_writer_find_generated_checks(writer);
    TRY(referential_new(worker, table, updated_columns(writer), &writer->referential));
    if (plan->triggers)
        TRY(triggers_open(worker->ctx, worker->query->env, plan->triggers, plan->is_leaf,
                          &writer->triggers));
    /* Nested statements could not read the rows of an open bulk load. */
    writer->load.tried =
        plan->triggers ? plan->triggers->before_row != 0 : query_runs_routines(worker->query);

    *out = writer;
done:
    return st;
}

Status row_writer_check_claims(RowWriter *writer, bool deferrable)
{
    Status st = OK;

    for (uint32_t i = 0; i < writer->indexes_count; i++) {
        if (writer->indexes[i].index->deferrable == deferrable)
            TRY(exclusion_finish(writer, &writer->indexes[i], false));
    }
done:
    return st;
}

Status row_writer_finish(RowWriter *writer)
{
    Status st = OK;

    TRY(row_route_finish(writer));
    TRY(row_load_finish(writer));
    TRY(row_writer_check_claims(writer, false)); /* in PostgreSQL's order */
    TRY(row_writer_check_claims(writer, true));
    if (writer->referential)
        TRY(referential_finish(writer->referential));
    writer->inserted = 0; /* a prepared INSERT goes on with the same writer */
done:
    return st;
}

// --- keys and rows ------------------------------------------------------------------------------

Status row_writer_take_ids(RowWriter *writer, uint32_t rows, StrBuf *first_key)
{
    Status st = OK;
    Datum id = {.type = hidden_key.type};
    uint64_t first;

    TRY(pending_keep_row_ids(writer));
    if (writer->load.load)
        TRY(row_load_take_ids(writer, rows, &first));
    else
        TRY(txn_take_row_ids(writer->worker->ctx, writer->txn, writer->table->relation_id, rows,
                             &first));
    if (rows == 0)
        goto done;
    id.int64 = (int64_t)first;
    key_append_datum(first_key, &hidden_key, &id);
    ASSERT(first_key->len == HIDDEN_KEY_BYTES);
done:
    return st;
}

static Status encode_hidden_keys(RowWriter *writer, uint32_t rows)
{
    Status st = OK;
    StrBuf *bytes = &writer->keys.bytes;

    TRY(row_writer_take_ids(writer, rows, bytes));
    if (rows == 0)
        goto done;
    /* The next keys have the same marker, and count on from its big-endian number. */
    strbuf_reserve(bytes, (size_t)(rows - 1) * HIDDEN_KEY_BYTES);
    char *keys = bytes->ptr;
    uint64_t number;
    memcpy(&number, keys + 1, sizeof number);
    number = __builtin_bswap64(number);
    for (size_t row = 0, *ends = writer->keys.ends; row < rows; row++) {
        uint64_t encoded = __builtin_bswap64(number + row);

        keys[row * HIDDEN_KEY_BYTES] = keys[0];
        memcpy(keys + row * HIDDEN_KEY_BYTES + 1, &encoded, sizeof encoded);
        ends[row] = (row + 1) * HIDDEN_KEY_BYTES;
    }
    bytes->len = (size_t)rows * HIDDEN_KEY_BYTES;
done:
    return st;
}

Status row_writer_encode_keys(RowWriter *writer, const Batch *rows)
{
    const Table *table = writer->table;

    byte_list_clear(&writer->keys, writer->worker->scope, rows->rows_count);
    if (table->key_columns_count == 0)
        return relation_is_sharded(table->relation_id)
                   ? row_shards_encode_keys(writer, rows)
                   : encode_hidden_keys(writer, rows->rows_count);
    for (uint32_t row = 0; row < rows->rows_count; row++) {
        for (uint32_t i = 0; i < table->key_columns_count; i++)
            key_append(&writer->keys.bytes, &table->key_columns[i],
                       &rows->columns[table->key_column_at[i]], row);
        writer->keys.ends[row] = writer->keys.bytes.len;
    }
    return OK;
}

static Status encode_rows(RowWriter *writer, const Batch *rows, size_t overflow_bytes)
{
    Batch own =
        rows_with_stamp(writer->worker->batch, writer->table, rows, 0, txn_writer_id(writer->txn));
    OverflowRows source = {&writer->table->relation, &own, overflow_bytes, NULL};

    if (writer->plan && writer->plan->kind == MODIFY_UPDATE && !writer->plan->triggers &&
        !writer->plan->is_leaf)
        source.updated = writer->plan->updated;
    byte_list_clear(&writer->rows, writer->worker->scope, rows->rows_count);
    return overflow_encode(writer->worker->ctx, writer->worker->batch, &source, &writer->rows.bytes,
                           writer->rows.ends);
}

Status row_writer_encode(RowWriter *writer, const Batch *rows)
{
    Status st = OK;

    TRY(row_writer_encode_keys(writer, rows));
    TRY(encode_rows(writer, rows, OVERFLOW_INSERT_BYTES));
done:
    return st;
}

// --- inserting ----------------------------------------------------------------------------------

/* With order_by, the primary key is an index like others. Every writer takes its entry before the
   row's key, so that two inserts of one row cannot deadlock. */
static bool has_declared_order(const RowWriter *writer)
{
    return writer->table->key_columns_count > 0 && writer->clustered == NULL;
}

static Status check_reinsert(const RowWriter *writer, uint32_t row)
{
    KeyPlace at = {writer->table->relation_id, byte_list_at(&writer->keys, row)};

    return writer->changes
               ? txn_check_reinsert(writer->worker->ctx, writer->worker->batch, writer->txn, &at)
               : OK;
}

static Status insert_row(RowWriter *writer, const Batch *rows, uint32_t row)
{
    Status st = OK;
    Ctx *ctx = writer->worker->ctx;
    RelationId relation = writer->table->relation_id;
    Str key = byte_list_at(&writer->keys, row), bytes = byte_list_at(&writer->rows, row);
    TxnVerdict verdict;
    bool exists;

    if (writer->table->key_columns_count == 0)
        return txn_put_unlocked(ctx, writer->txn, relation, key, bytes);
    TRY(txn_insert(ctx, writer->txn, relation, key, bytes, &exists, &verdict));
    TRY(verdict_status(verdict));
    if (exists)
        TRY(primary_key_violation(writer, rows, row));
    TRY(check_reinsert(writer, row));
done:
    return st;
}

static Status insert_entries(RowWriter *writer, IndexWriter *index, const Batch *rows)
{
    Status st = OK;
    bool exists;

    TRY(index_entries(writer, index, rows, &writer->keys));
    for (uint32_t row = 0; row < rows->rows_count; row++) {
        if (!index->present[row])
            continue;
        TRY(index_insert(writer, index, &writer->keys, row, &exists));
        if (exists)
            TRY(index_violation(writer, index->index, index->values, row));
    }
done:
    return st;
}

Status row_writer_insert_entries(RowWriter *writer, const Batch *rows)
{
    if (row_shards_wants_batch(writer, rows))
        return row_shards_batch(writer, rows, row_writer_insert_entries);
    Status st = OK;

    for (uint32_t i = 0; i < writer->indexes_count; i++)
        TRY(insert_entries(writer, &writer->indexes[i], rows));
done:
    return st;
}

Status row_writer_insert_rows(RowWriter *writer, const Batch *rows)
{
    if (row_shards_wants_batch(writer, rows))
        return row_shards_batch(writer, rows, row_writer_insert_rows);
    Status st = OK;

    TRY(row_writer_encode(writer, rows));
    for (uint32_t row = 0; row < rows->rows_count; row++)
        TRY(insert_row(writer, rows, row));
done:
    return st;
}

static void count_rows(const RowWriter *writer, UsageCounter counter, uint32_t rows)
{
    usage_add(writer->worker->query->env->usage, writer->table->object.oid, counter, rows);
}

static Status log_changes(RowWriter *writer, ModifyKind kind, const Batch *rows)
{
    Status st = change_log_add(writer->worker->ctx, writer->txn, writer->changes, kind, rows);

    return st == OK && writer->capture ? capture_rows(writer, kind, rows) : st;
}

/* A multi-writer table stores each row a second time. */
static Status charge_quota(RowWriter *writer, const Batch *rows)
{
    StorageQuota *quota = writer->worker->query->env->quota;
    Status st = OK;

    if (quota == NULL)
        return OK;
    for (int copies = writer->capture && writer->plan->published->versioned ? 2 : 1; copies;
         copies--)
        TRY(quota_charge_rows(writer->worker->ctx, quota, rows, writer->table->columns_count));
done:
    return st;
}

Status row_writer_insert(RowWriter *writer, const Batch *rows)
{
    Status st = OK;
    bool loaded = false;

    TRY(charge_quota(writer, rows));
    if (row_load_is_open(writer))
        TRY(row_load_insert(writer, rows, &loaded));
    if (loaded)
        goto done;
    bool is_ordered = has_declared_order(writer);

    TRY(is_ordered ? row_writer_encode_keys(writer, rows) : row_writer_insert_rows(writer, rows));
    TRY(row_writer_insert_entries(writer, rows));
    if (is_ordered) /* the rows follow their entries */
        TRY(row_writer_insert_rows(writer, rows));
    if (writer->referential)
        TRY(referential_added(writer->referential, rows, &writer->keys));
    writer->inserted += rows->rows_count;
    if (!writer->plan || !writer->plan->is_leaf)
        TRY(row_load_begin(writer));
done:
    if (st == OK)
        count_rows(writer, USAGE_INSERTED, rows->rows_count);
    return st == OK ? log_changes(writer, MODIFY_INSERT, rows) : st;
}

/* The row under its key, unless a live one is there. */
static Status try_insert_row(RowWriter *writer, const Batch *rows, const Index **hit)
{
    Status st = OK;
    TxnVerdict verdict;
    bool exists;

    if (writer->table->key_columns_count == 0)
        return insert_row(writer, rows, 0);
    if (has_declared_order(writer)) /* the row follows all its entries */
        return OK;
    TRY(txn_insert(writer->worker->ctx, writer->txn, writer->table->relation_id,
                   byte_list_at(&writer->keys, 0), byte_list_at(&writer->rows, 0), &exists,
                   &verdict));
    TRY(verdict_status(verdict));
    if (exists && !may_conflict(writer, writer->clustered))
        TRY(primary_key_violation(writer, rows, 0));
    TRY(check_reinsert(writer, 0));
    *hit = exists ? writer->clustered : NULL;
done:
    return st;
}

static Status try_insert_entry(RowWriter *writer, IndexWriter *index, const Batch *rows,
                               const Index **hit)
{
    Status st = OK;
    bool exists;

    TRY(index_entries(writer, index, rows, &writer->keys));
    if (!index->present[0])
        goto done;
    TRY(index_insert(writer, index, &writer->keys, 0, &exists));
    /* An entry with a NULL ends in the row's key, so finding it means that the primary key is
     * taken. */
    for (uint32_t i = 0; !index->index->nulls_not_distinct && i < index->index->columns_count; i++)
        exists &= !vector_is_null(index->values[i], 0);
    if (index_is_checked_later(index->index) && may_conflict(writer, index->index)) {
        if (index->index->deferrable)
            FAIL(writer->worker->ctx, E_NOT_IN_PREREQUISITE_STATE,
                 "ON CONFLICT does not support deferrable unique constraints/exclusion constraints "
                 "as arbiters");
        st = exclusion_finish(writer, index, true);
        exists = st == E_EXCLUSION_VIOLATION;
        if (exists)
            error_clear(writer->worker->ctx);
        TRY(exists ? OK : st);
    }
    if (exists && !may_conflict(writer, index->index))
        TRY(index_violation(writer, index->index, index->values, 0));
    *hit = exists ? index->index : NULL;
done:
    return st;
}

/* Tries each unique key alone, so that the row holds none of them while it waits for another. */
static Status probe_keys(RowWriter *writer, const Batch *rows, const Index **hit)
{
    Status st = OK;
    TxnSavepoint savepoint = txn_savepoint(writer->txn);
    uint32_t keys_count = writer->clustered != NULL;

    for (uint32_t i = 0; i < writer->indexes_count; i++)
        keys_count += writer->indexes[i].index->unique || writer->indexes[i].index->exclusion;
    if (keys_count < 2 || relation_is_sharded(writer->table->relation_id))
        return OK;
    txn_undo_insert(writer->txn, savepoint); /* frees a key that an earlier attempt waited for */
    if (writer->clustered)
        TRY(try_insert_row(writer, rows, hit));
    txn_undo_insert(writer->txn, savepoint);
    for (uint32_t i = 0; i < writer->indexes_count && *hit == NULL; i++) {
        if (!writer->indexes[i].index->unique && !writer->indexes[i].index->exclusion)
            continue;
        TRY(try_insert_entry(writer, &writer->indexes[i], rows, hit));
        txn_undo_insert(writer->txn, savepoint);
    }
done:
    return st;
}

/* The position of the first deferrable index that may conflict; else indexes_count. Trying it is an
   error, which only a conflict in an older index prevents. */
static uint32_t find_deferrable_arbiter(const RowWriter *writer)
{
    uint32_t at = 0;

    while (at < writer->indexes_count && !(writer->indexes[at].index->deferrable &&
                                           may_conflict(writer, writer->indexes[at].index)))
        at++;
    return at;
}

/* The end of the indexes that follow the arbiters and are older than one of them. */
static uint32_t older_indexes_end(const RowWriter *writer, Oid newest_arbiter)
{
    uint32_t end = writer->arbiters_count;

    while (end < writer->indexes_count && writer->indexes[end].index->object.oid < newest_arbiter)
        end++;
    return end;
}

/* The newest arbiter, if the row has a unique key that is older and no arbiter; otherwise 0. */
static Oid find_late_arbiter(const RowWriter *writer)
{
    const ConflictPlan *conflict = writer->plan->conflict;
    Oid newest = 0;

    if (relation_is_sharded(writer->table->relation_id) &&
        (!txn_wants_batch(writer->txn, writer->table->relation_id) ||
         !row_writer_has_plain_indexes(writer)))
        return 0;
    for (uint32_t i = 0; i < conflict->arbiters.count; i++) {
        if (index_is_checked_later(conflict->arbiters.data[i]))
            return 0;
        newest = MAX(newest, conflict->arbiters.data[i]->object.oid);
    }
    for (uint32_t i = 0; i < writer->table->indexes_count; i++) {
        const Index *index = writer->table->indexes[i];

        if (index->unique && index->object.oid < newest && !is_arbiter(writer, index))
            return newest;
    }
    return 0;
}

/* The entries of the indexes from `first` up to `end`, until one meets a row. */
static Status try_insert_entries(RowWriter *writer, const Batch *rows, uint32_t first, uint32_t end,
                                 const Index **hit)
{
    Status st = OK;

    for (uint32_t i = first; st == OK && i < end && *hit == NULL; i++)
        st = try_insert_entry(writer, &writer->indexes[i], rows, hit);
    return st;
}

/* Inserts the keys of the arbiters, or else the row's other keys that precede `end`. */
static Status try_insert_part(RowWriter *writer, const Batch *rows, bool arbiters, uint32_t end,
                              const Index **hit)
{
    Status st = OK;
    bool has_row = arbiters == (writer->clustered && is_arbiter(writer, writer->clustered));

    if (arbiters)
        TRY(try_insert_entries(writer, rows, 0, writer->arbiters_count, hit));
    if (has_row && *hit == NULL)
        TRY(try_insert_row(writer, rows, hit));
    if (!arbiters)
        TRY(try_insert_entries(writer, rows, writer->arbiters_count, end, hit));
done:
    return st;
}

typedef struct InsertPart {
    RowWriter *writer;
    const Batch *rows;
    bool arbiters;
    uint32_t end;
    const Index **hit;
} InsertPart;

static Status insert_part(void *arg)
{
    const InsertPart *part = arg;

    return try_insert_part(part->writer, part->rows, part->arbiters, part->end, part->hit);
}

/* STATUS_LOCK_WAIT if a key is locked. A shard does not tell that from a duplicate. */
static Status insert_part_now(InsertPart *part)
{
    Txn *txn = part->writer->txn;
    bool is_done = true;
    Status st;

    if (relation_is_sharded(part->writer->table->relation_id)) {
        st = *part->hit
                 ? OK
                 : txn_try_batch(part->writer->worker->ctx, txn, insert_part, part, &is_done);
        return is_done ? st : STATUS_LOCK_WAIT;
    }
    txn_decline_waits(txn, true);
    st = insert_part(part);
    txn_decline_waits(txn, false);
    return st;
}

/* PostgreSQL fills older indexes first, so a row that waits for one of their keys does not hold its
   arbiter's yet. Here the arbiters come first, which keeps equal upserts from meeting in another
   key. If the other keys are locked, the row gives up what it has and waits for them instead. */
static Status try_insert_in_turns(RowWriter *writer, const Batch *rows, Oid newest_arbiter,
                                  const Index **hit)
{
    Status st = OK;
    bool is_sharded = relation_is_sharded(writer->table->relation_id);
    TxnSavepoint savepoint =
        is_sharded ? txn_mark_sharded_insert(writer->txn) : txn_savepoint(writer->txn);
    uint32_t end = older_indexes_end(writer, newest_arbiter);

    for (bool arbiters = true;; arbiters = !arbiters) {
        if (!arbiters) /* a statement that ran again would begin with the arbiters */
            txn_wait_in_place(writer->txn, true);
        st = try_insert_part(writer, rows, arbiters, end, hit);
        if (!arbiters)
            txn_wait_in_place(writer->txn, false);
        TRY(st);
        st = insert_part_now(&(InsertPart){writer, rows, !arbiters, end, hit});
        if (st != STATUS_LOCK_WAIT)
            break;
        if (is_sharded)
            txn_undo_sharded_insert(writer->txn, savepoint);
        else
            txn_undo_insert(writer->txn, savepoint);
    }
    TRY(st);
    TRY(try_insert_entries(writer, rows, end, writer->indexes_count, hit));
done:
    if (is_sharded && st == STATUS_TO_POOL) /* the next attempt could not give these keys up */
        txn_undo_sharded_insert(writer->txn, savepoint);
    return st;
}

/* The arbiters first, then the row, then the other entries. */
static Status try_insert_in_order(RowWriter *writer, const Batch *rows, const Index **hit)
{
    Status st = OK;
    uint32_t leading = writer->arbiters_count; /* indexes that precede the clustered one */
    uint32_t deferrable = find_deferrable_arbiter(writer);

    if (deferrable < writer->indexes_count) {
        const Index *index = writer->indexes[deferrable].index;

        leading = deferrable;
        if (writer->clustered == NULL || is_checked_before(writer, index, writer->clustered))
            leading++;
    } else if (writer->plan->conflict->arbiters.count == 0) {
        TRY(probe_keys(writer, rows, hit));
    }
    TRY(try_insert_entries(writer, rows, 0, leading, hit));
    if (*hit == NULL)
        TRY(try_insert_row(writer, rows, hit));
    TRY(try_insert_entries(writer, rows, leading, writer->indexes_count, hit));
done:
    return st;
}

Status row_writer_try_insert(RowWriter *writer, const Batch *rows, const Index **hit)
{
    Status st = OK;
    TxnSavepoint savepoint = txn_savepoint(writer->txn);
    Oid late_arbiter = find_late_arbiter(writer);

    ASSERT(rows->rows_count == 1);
    *hit = NULL;
    TRY(charge_quota(writer, rows));
    TRY(row_writer_encode(writer, rows));
    if (late_arbiter)
        TRY(try_insert_in_turns(writer, rows, late_arbiter, hit));
    else
        TRY(try_insert_in_order(writer, rows, hit));
    if (*hit == NULL && has_declared_order(writer))
        TRY(insert_row(writer, rows, 0));
    count_rows(writer, USAGE_INSERTED, *hit == NULL);
    if (*hit == NULL)
        TRY(log_changes(writer, MODIFY_INSERT, rows));
    if (*hit)
        txn_undo_insert(writer->txn, savepoint);
    else if (writer->referential)
        TRY(referential_added(writer->referential, rows, &writer->keys));
done:
    return st;
}

Status row_writer_try_insert_all(RowWriter *writer, const Batch *rows, const ShardClaims *claims,
                                 bool *is_done)
{
    Status st = OK;

    TRY(row_shards_try_insert(writer, rows, claims, is_done));
    if (!*is_done || rows->rows_count == 0)
        goto done;
    TRY(charge_quota(writer, rows));
    count_rows(writer, USAGE_INSERTED, rows->rows_count);
    TRY(log_changes(writer, MODIFY_INSERT, rows));
    if (writer->referential)
        TRY(referential_added(writer->referential, rows, &writer->keys));
done:
    return st;
}

// --- updating -----------------------------------------------------------------------------------

static Str key_column_at(const Vector *v, uint32_t row)
{
    return strview_str(&vector_at(v, StrView, row));
}

RowLock row_writer_update_mode(const RowWriter *writer, const Vector *new_row,
                               const Vector *old_row, uint32_t row)
{
    for (uint32_t i = 0; i < writer->keys_at.count; i++) {
        uint32_t at = writer->keys_at.data[i];
        if (!rows_agree(&new_row[at], &old_row[at], row))
            return ROW_UPDATE;
    }
    return ROW_NO_KEY_UPDATE;
}

static Status update_row(RowWriter *writer, const Batch *rows, const Vector *old_keys, uint32_t row)
{
    Status st = OK;
    Ctx *ctx = writer->worker->ctx;
    RelationId relation = writer->table->relation_id;
    Str old_key = key_column_at(old_keys, row), bytes = byte_list_at(&writer->rows, row);
    TxnVerdict verdict;

    if (!writer->key_touched || str_equal(old_key, byte_list_at(&writer->keys, row))) {
        RowLock mode = row_writer_update_mode(writer, rows->columns,
                                              rows->columns + writer->table->columns_count, row);
        if (writer->has_locks)
            return txn_overwrite(ctx, writer->txn, &(KeyPlace){relation, old_key}, &bytes, mode);
        TRY(txn_update(ctx, writer->txn, relation, old_key, bytes, mode, &verdict));
        st = verdict_status(verdict);
        goto done;
    }
    TRY(txn_delete(ctx, writer->txn, relation, old_key, &verdict));
    TRY(verdict_status(verdict));
    TRY(insert_row(writer, rows, row));
    Str new_key = byte_list_at(&writer->keys, row);
    TRY(txn_note_move(ctx, writer->txn, &(KeyPlace){relation, old_key}, &new_key));
done:
    return st;
}

/* The keys of the rows as they are now, as a list. */
static void list_old_keys(RowWriter *writer, const Vector *old_keys, uint32_t rows, ByteList *out)
{
    byte_list_clear(out, writer->worker->scope, rows);
    for (uint32_t row = 0; row < rows; row++) {
        strbuf_append_str(&out->bytes, key_column_at(old_keys, row));
        out->ends[row] = out->bytes.len;
    }
}

/* Entries of the old rows, put aside in old_keys and old_present. */
static Status old_entries(RowWriter *writer, IndexWriter *index, const Batch *old,
                          const ByteList *old_keys)
{
    Status st = OK;

    TRY(index_entries(writer, index, old, old_keys));
    ByteList keys = index->keys;
    bool *present = index->present;
    index->keys = index->old_keys;
    index->present = index->old_present;
    index->old_keys = keys;
    index->old_present = present;
done:
    return st;
}

static Status update_entry(RowWriter *writer, IndexWriter *index, const ByteList *old_row_keys,
                           uint32_t row)
{
    Status st = OK;
    bool old = index->old_present[row], now = index->present[row], exists = false;
    Str old_key = byte_list_at(&index->old_keys, row), key = byte_list_at(&index->keys, row);
    bool same_row = str_equal(byte_list_at(old_row_keys, row), byte_list_at(&writer->keys, row));

    if (old && now && same_row && str_equal(old_key, key))
        return OK;
    if (index_is_inverted(index->index) && !index->index->exclusion) {
        TRY(quota_charge(writer->worker->ctx, writer->worker->query->env->quota, (int64_t)key.len));
        return inverted_replace(writer, index->index, old_key, key);
    }
    if (old)
        TRY(index_delete(writer, index, old_key));
    if (now)
        TRY(index_insert(writer, index, &writer->keys, row, &exists));
    if (exists)
        TRY(index_violation(writer, index->index, index->values, row));
done:
    return st;
}

static Status update_entries(RowWriter *writer, IndexWriter *index, const Batch *rows,
                             const ByteList *old_row_keys)
{
    Status st = OK;
    uint32_t columns = writer->table->columns_count;
    Batch old = {rows->rows_count, rows->columns_count - columns, rows->columns + columns};

    TRY(old_entries(writer, index, &old, old_row_keys));
    TRY(index_entries(writer, index, rows, &writer->keys));
    for (uint32_t row = 0; row < rows->rows_count; row++)
        TRY(update_entry(writer, index, old_row_keys, row));
done:
    return st;
}

static Status update_references(RowWriter *writer, const Batch *rows, const ByteList *old_row_keys)
{
    Status st = OK;
    uint32_t columns = writer->table->columns_count;
    Batch old = {rows->rows_count, rows->columns_count - columns, rows->columns + columns};

    TRY(referential_changed(writer->referential, &old, rows, old_row_keys));
done:
    return st;
}

static Status update_table(RowWriter *writer, const Batch *rows)
{
    Status st = OK;
    const Vector *old_keys = &rows->columns[2 * writer->table->columns_count];

    TRY(charge_quota(writer, rows));
    TRY(encode_rows(writer, rows, OVERFLOW_UPDATE_BYTES));
    if (writer->key_touched && writer->table->key_columns_count == 0)
        TRY(row_shards_follow_keys(writer, rows, old_keys));
    else if (writer->key_touched)
        TRY(row_writer_encode_keys(writer, rows));
    else
        list_old_keys(writer, old_keys, rows->rows_count, &writer->keys);
    for (uint32_t row = 0; row < rows->rows_count; row++)
        TRY(update_row(writer, rows, old_keys, row));
done:
    return st;
}

/* With tries_rows, the rows themselves have been written already. */
static Status update_rows(RowWriter *writer, const Batch *rows)
{
    Status st = OK;
    const Vector *old_keys = &rows->columns[2 * writer->table->columns_count];
    ByteList old_row_keys = {0};

    if (!writer->tries_rows)
        TRY(update_table(writer, rows));
    list_old_keys(writer, old_keys, rows->rows_count, &old_row_keys);
    for (uint32_t i = 0; i < writer->indexes_count; i++) {
        if (writer->indexes[i].touched)
            TRY(update_entries(writer, &writer->indexes[i], rows, &old_row_keys));
    }
    if (writer->referential)
        TRY(update_references(writer, rows, &old_row_keys));
    TRY(log_changes(writer, MODIFY_UPDATE, rows));
    count_rows(writer, USAGE_UPDATED, rows->rows_count);
done:
    strbuf_free(&old_row_keys.bytes);
    return st;
}

Status row_writer_update(RowWriter *writer, const Batch *rows)
{
    Status st = OK;
    const Vector *old_keys = &rows->columns[2 * writer->table->columns_count];

    if (writer->tries_rows)
        TRY(row_shards_try_step(writer, rows, update_table));
    TRY(row_shards_wants_batch(writer, rows) ? row_shards_batch(writer, rows, update_rows)
                                             : update_rows(writer, rows));
    /* A batch may be repeated, but its moves must be noted once. */
    for (uint32_t row = 0; writer->key_touched && row < rows->rows_count; row++)
        TRY(deferred_keys_note_move(writer->worker->ctx, writer->worker->query->env,
                                    writer->table->relation_id, key_column_at(old_keys, row),
                                    byte_list_at(&writer->keys, row)));
done:
    return st;
}

// --- deleting -----------------------------------------------------------------------------------

static Status delete_from_table(RowWriter *writer, const Batch *rows)
{
    Status st = OK;
    const Vector *keys = &rows->columns[writer->table->columns_count];
    TxnVerdict verdict = TXN_GRANTED;

    list_old_keys(writer, keys, rows->rows_count, &writer->keys);
    for (uint32_t row = 0; row < rows->rows_count; row++) {
        KeyPlace at = {writer->table->relation_id, byte_list_at(&writer->keys, row)};
        if (writer->has_locks)
            TRY(txn_overwrite(writer->worker->ctx, writer->txn, &at, NULL, ROW_UPDATE));
        else
            TRY(txn_delete(writer->worker->ctx, writer->txn, at.relation, at.key, &verdict));
        TRY(verdict_status(verdict));
    }
done:
    return st;
}

static Status delete_rows(RowWriter *writer, const Batch *rows)
{
    Status st = OK;

    if (!writer->tries_rows)
        TRY(delete_from_table(writer, rows));
    for (uint32_t i = 0; i < writer->indexes_count; i++) {
        IndexWriter *index = &writer->indexes[i];
        if (pending_is_wanted(writer, index->index)) {
            TRY(pending_add(writer, index, rows));
            continue;
        }
        TRY(index_entries(writer, index, rows, &writer->keys));
        for (uint32_t row = 0; row < rows->rows_count; row++) {
            if (index->present[row])
                TRY(index_delete(writer, index, byte_list_at(&index->keys, row)));
        }
    }
    if (writer->referential)
        TRY(referential_removed(writer->referential, rows, NULL));
    TRY(log_changes(writer, MODIFY_DELETE, rows));
    count_rows(writer, USAGE_DELETED, rows->rows_count);
done:
    return st;
}

Status row_writer_delete(RowWriter *writer, const Batch *rows)
{
    Status st = writer->tries_rows ? row_shards_try_step(writer, rows, delete_from_table) : OK;

    if (st != OK)
        return st;
    return row_shards_wants_batch(writer, rows) ? row_shards_batch(writer, rows, delete_rows)
                                                : delete_rows(writer, rows);
}
