// SPDX-License-Identifier: Apache-2.0
//
// Entries of secondary indexes. A unique entry's key is the indexed columns alone, so that two rows
// with one value meet on one key; if a column is NULL (and NULLs are distinct) the row's key is
// appended, as it always is for other indexes. The value of every entry is the row's key.
#include "exec/modify/row_writer.h"

#include "catalog/acl.h"
#include "catalog/types/collation.h"
#include "exec/index/exclusion.h"
#include "sql/deparse.h"
#include "txn/delegated.h"
#include "txn/quota.h"
#include "txn/rows/row_lock.h"

void byte_list_clear(ByteList *list, Scope *scope, uint32_t rows)
{
    strbuf_clear(&list->bytes);
    if (rows <= list->capacity)
        return;
    list->capacity = rows <= 16 ? 16 : MAX(rows, BATCH_ROWS_MAX);
    list->ends = scope_new_array(scope, size_t, list->capacity);
}

Status verdict_status(TxnVerdict verdict)
{
    switch (verdict) {
    case TXN_WAIT: return STATUS_LOCK_WAIT;
    case TXN_RETRY: return STATUS_RETRY;
    default: return OK;
    }
}

void index_plain_values(const IndexWriter *index, const Batch *rows, const Vector **out)
{
    for (uint32_t i = 0; i < index->index->columns_count; i++) {
        if (index->column_at[i] != UINT32_MAX)
            out[i] = &rows->columns[index->column_at[i]];
    }
}

/* Which rows have an entry. */
static void mark_present(IndexWriter *index, uint32_t rows)
{
    for (uint32_t row = 0; row < rows; row++)
        index->present[row] = index->kept == NULL || eval_bool_at(index->kept, row) == 1;
}

/* An expression may fail on the rows that the predicate excludes, so they get another row's value.
 */
static Status evaluate_present(Worker *worker, IndexWriter *index, uint32_t column,
                               const Batch *rows)
{
    Status st = OK;
    uint32_t all = rows->rows_count, count = 0;
    const Vector *values;
    Batch present;

    if (index->kept == NULL)
        return eval_run(worker, index->exprs[column], rows, &index->values[column]);
    uint32_t *chosen = scope_new_array(worker->batch, uint32_t, 2 * all + 1),
             *places = chosen + all;
    for (uint32_t row = 0; row < all; row++) {
        places[row] = index->present[row] ? count : 0;
        if (index->present[row])
            chosen[count++] = row;
    }
    Vector *spread = scope_new(worker->batch, Vector);
    index->values[column] = spread;
    if (count == 0) {
        vector_init_const(spread, worker->batch, index->exprs[column]->expr->type, NULL);
        return OK;
    }
    batch_slice(&present, worker->batch, rows, chosen, count);
    TRY(eval_run(worker, index->exprs[column], &present, &values));
    vector_slice(spread, worker->batch, values, places, all);
done:
    return st;
}

static void append_entry(IndexWriter *writer, const ByteList *row_keys, uint32_t row)
{
    const Index *index = writer->index;
    bool any_null = false;

    for (uint32_t i = 0; i < index->columns_count; i++) {
        any_null |= vector_is_null(writer->values[i], row);
        key_append(&writer->keys.bytes, &index->columns[i].key, writer->values[i], row);
    }
    if (!index->unique || (any_null && !index->nulls_not_distinct))
        strbuf_append_str(&writer->keys.bytes, byte_list_at(row_keys, row));
}

Status index_evaluate(RowWriter *writer, IndexWriter *index, const Batch *rows)
{
    Status st = OK;
    Worker *worker = writer->worker;
    uint32_t count = rows->rows_count;

    TRY(index_check_order(worker->ctx, index->index));
    if (count > index->present_capacity) {
        index->present_capacity = count <= 16 ? 16 : MAX(count, BATCH_ROWS_MAX);
        index->present = scope_alloc(worker->scope, index->present_capacity * sizeof(bool));
        index->old_present = scope_alloc(worker->scope, index->present_capacity * sizeof(bool));
    }
    index_plain_values(index, rows, index->values);
    index->kept = NULL;
    if (index->predicate)
        TRY(eval_run(worker, index->predicate, rows, &index->kept));
    mark_present(index, count);
    for (uint32_t i = 0; i < index->index->columns_count; i++) {
        if (index->exprs[i])
            TRY(evaluate_present(worker, index, i, rows));
    }
done:
    return st;
}

Status index_entries(RowWriter *writer, IndexWriter *index, const Batch *rows,
                     const ByteList *row_keys)
{
    Status st = OK;
    bool inverted = index_is_inverted(index->index);

    TRY(index_evaluate(writer, index, rows));
    byte_list_clear(&index->keys, writer->worker->scope, rows->rows_count);
    for (uint32_t row = 0; row < rows->rows_count; row++) {
        if (!inverted)
            append_entry(index, row_keys, row);
        else if (index->present[row])
            TRY(inverted_append_entries(writer, index, byte_list_at(row_keys, row), row));
        index->keys.ends[row] = index->keys.bytes.len;
    }
done:
    return st;
}

Status index_insert(RowWriter *writer, IndexWriter *index, const ByteList *row_keys, uint32_t row,
                    bool *exists)
{
    Str entry = byte_list_at(&index->keys, row), row_key = byte_list_at(row_keys, row);
    StorageQuota *quota = writer->worker->query->env->quota;
    Status st =
        quota ? quota_charge(writer->worker->ctx, quota, (int64_t)(entry.len + row_key.len)) : OK;

    *exists = false;
    if (st == OK && index_is_checked_later(index->index))
        st = exclusion_note(writer, index, row_key, row);
    if (st != OK)
        return st;
    return index_is_inverted(index->index) ? inverted_replace(writer, index->index, (Str){0}, entry)
                                           : index_put(writer, index, entry, row_key, exists);
}

/* An update of the row that has the entry may still take the entry away, so it is waited for. */
static Status await_entry_row(RowWriter *writer, RelationId relation, Str key)
{
    Worker *worker = writer->worker;
    KeyPlace row = {.relation = writer->table->relation_id};
    TxnVerdict verdict;
    Snapshot newest;
    bool found;

    txn_newest_open(writer->txn, &newest);
    Status st = table_get(worker->ctx, worker->batch, &newest, relation, key, &row.key, &found);
    if (st == OK && found)
        st = txn_await_writers(worker->ctx, writer->txn, &row, &verdict);
    txn_newest_close(&newest);
    return st;
}

static Status await_sharded_row(RowWriter *writer, RelationId relation, Str key)
{
    Worker *worker = writer->worker;
    KeyPlace row = {.relation = writer->table->relation_id};
    const Snapshot *newest;
    Snapshot outer;
    bool found;

    Status st = txn_exact_consequence_begin(worker->ctx, writer->txn, true, &outer, &newest);
    if (st != OK)
        return st;
    st = table_get(worker->ctx, worker->batch, newest, relation, key, &row.key, &found);
    txn_consequence_end(writer->txn, &outer);
    return st == OK && found ? txn_await_sharded_writers(worker->ctx, writer->txn, &row) : st;
}

/* Only a duplicate pays for the round trips. DO UPDATE spares them, since it locks that row next.
 */
static Status put_sharded(RowWriter *writer, RelationId relation, Str key, Str value, bool *exists)
{
    Status st = OK;
    Ctx *ctx = writer->worker->ctx;
    const ModifyPlan *plan = writer->plan;
    TxnVerdict verdict;

    TRY(txn_insert(ctx, writer->txn, relation, key, value, exists, &verdict));
    if (*exists && plan && !(plan->conflict && plan->conflict->do_update)) {
        TRY(await_sharded_row(writer, relation, key));
        TRY(txn_insert(ctx, writer->txn, relation, key, value, exists, &verdict));
    }
    st = verdict_status(verdict);
done:
    return st;
}

Status index_put(RowWriter *writer, const IndexWriter *index, Str key, Str value, bool *exists)
{
    Status st = OK;
    Ctx *ctx = writer->worker->ctx;
    RelationId relation = index->index->relation_id;
    TxnVerdict verdict;

    *exists = false;
    if (!index->index->unique)
        return txn_put_unlocked(ctx, writer->txn, relation, key, value);
    if (relation_is_sharded(relation))
        return put_sharded(writer, relation, key, value, exists);
    bool awaits = writer->plan != NULL;
    /* For SERIALIZABLE, meeting a duplicate is a read, so only the final answer may be asked for.
     */
    bool asks_once = txn_isolation(writer->txn) == ISOLATION_SERIALIZABLE;
    if (awaits && asks_once)
        TRY(await_entry_row(writer, relation, key));
    TRY(txn_insert(ctx, writer->txn, relation, key, value, exists, &verdict));
    if (*exists && awaits && !asks_once) {
        TRY(await_entry_row(writer, relation, key));
        TRY(txn_insert(ctx, writer->txn, relation, key, value, exists, &verdict));
    }
    st = verdict_status(verdict);
done:
    return st;
}

Status index_delete(RowWriter *writer, IndexWriter *index, Str key)
{
    Status st = OK;
    Ctx *ctx = writer->worker->ctx;
    RelationId relation = index->index->relation_id;
    TxnVerdict verdict;

    if (index_is_inverted(index->index))
        return inverted_replace(writer, index->index, key, (Str){0});
    if (!index->index->unique)
        return txn_delete_unlocked(ctx, writer->txn, relation, key);
    TRY(txn_delete(ctx, writer->txn, relation, key, &verdict));
    st = verdict_status(verdict);
done:
    return st;
}

void index_key_text(RowWriter *writer, const Index *index, const Vector *const *values,
                    uint32_t row, StrBuf *out)
{
    const Table *table = writer->table;

    strbuf_append_char(out, '(');
    for (uint32_t i = 0; i < index->columns_count; i++) {
        const IndexColumn *column = &index->columns[i];
        if (i > 0)
            strbuf_append_c(out, ", ");
        if (column->column == UINT32_MAX)
            strbuf_append_str(out, column->expr_sql);
        for (uint32_t k = 0; column->column != UINT32_MAX && k < table->columns_count; k++) {
            if (table->columns[k].id == column->column)
                sql_quote_identifier(out, table->columns[k].name);
        }
    }
    strbuf_append_c(out, ")=(");
    for (uint32_t i = 0; i < index->columns_count; i++) {
        if (i > 0)
            strbuf_append_c(out, ", ");
        if (vector_is_null(values[i], row))
            strbuf_append_c(out, "null");
        else
            type_output(out, values[i]->type, values[i], row, writer->worker->query->env->io);
    }
    strbuf_append_char(out, ')');
}

Status index_violation(RowWriter *writer, const Index *index, const Vector *const *values,
                       uint32_t row)
{
    Ctx *ctx = writer->worker->ctx;
    Scope *scope = writer->worker->batch;
    const char *name = str_to_c(scope, index->object.name);
    StrBuf text;

    Status st = txn_check_late_writes(ctx, writer->txn);
    if (st != OK)
        return st;
    st = error_raise(ctx, E_UNIQUE_VIOLATION,
                     "duplicate key value violates unique constraint \"%s\"", name);
    writer->failed_row = row + 1;
    strbuf_init(&text);
    index_key_text(writer, index, values, row, &text);
    if (acl_session_may_read(writer->worker->query->env->catalog, &writer->table->object))
        error_detail(ctx, "Key %s already exists.", strbuf_c(&text));
    row_writer_error_object(writer, NULL, name);
    strbuf_free(&text);
    return st;
}

Status primary_key_violation(RowWriter *writer, const Batch *rows, uint32_t row)
{
    const Table *table = writer->table;
    const Index *primary = writer->clustered;

    for (uint32_t i = 0; primary == NULL && i < writer->indexes_count; i++) {
        if (writer->indexes[i].index->primary)
            primary = writer->indexes[i].index;
    }
    ASSERT(primary && primary->columns_count <= table->key_columns_count);
    uint32_t count = primary->columns_count, first = table->key_columns_count - count;
    const Vector **values = scope_new_array(writer->worker->batch, const Vector *, count);

    for (uint32_t i = 0; i < count; i++)
        values[i] = &rows->columns[table->key_column_at[first + i]];
    return index_violation(writer, primary, values, row);
}
