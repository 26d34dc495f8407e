// SPDX-License-Identifier: Apache-2.0
//
// Applies changes for INSERT, UPDATE, DELETE, MERGE and COPY. With BEFORE ROW triggers each row is
// written before the next trigger runs (but see row_hold.h); otherwise whole batches are.
#include "exec/modify/row_foreign.h"
#include "exec/modify/row_hold.h"
#include "exec/trigger/trigger.h"
#include "storage/table/table_each.h"

static uint32_t event_of(ModifyKind kind)
{
    return kind == MODIFY_INSERT   ? TRIGGER_INSERT
           : kind == MODIFY_UPDATE ? TRIGGER_UPDATE
                                   : TRIGGER_DELETE;
}

bool row_writer_has_before(const RowWriter *writer, ModifyKind kind)
{
    return writer->triggers && (writer->plan->triggers->before_row & event_of(kind));
}

/* Whether the transaction has changed any of the rows with these keys since `seen`. */
static Status was_rewritten(const RowWriter *writer, const Snapshot *seen, const Vector *keys,
                            uint32_t rows_count, bool *out)
{
    Status st = OK;
    Worker *worker = writer->worker;
    const Snapshot *now = query_written(worker->query);
    RelationId relation = writer->table->relation_id;
    ARRAY(Str) suspects = {0};

    *out = false;
    for (uint32_t row = 0; row < rows_count; row++) {
        Str key = strview_str(&vector_at(keys, StrView, row)), own;

        if (relation_is_sharded(relation) ||
            (now->own && writeset_get(now->own, relation, key, &own) != WRITE_ABSENT))
            array_push(worker->batch, &suspects, key);
    }
    uint32_t count = suspects.count;
    if (count == 0)
        return OK;
    Str *before = scope_new_array(worker->batch, Str, 2 * (size_t)count), *after = before + count;
    bool *existed = scope_new_array(worker->batch, bool, 2 * (size_t)count);
    bool *exists = existed + count;
    TRY(table_get_each(worker->ctx, worker->batch, seen, relation, suspects.data, count, before,
                       existed));
    TRY(table_get_each(worker->ctx, worker->batch, now, relation, suspects.data, count, after,
                       exists));
    for (uint32_t i = 0; i < count; i++)
        *out |= existed[i] != exists[i] || (exists[i] && !str_equal(before[i], after[i]));
done:
    return st;
}

/* The old values, from which index entries are removed, must still be the row's. */
static Status check_unchanged(const RowWriter *writer, ModifyKind kind, const Snapshot *seen,
                              const Batch *rows)
{
    Status st = OK;
    uint32_t key_at = writer->table->columns_count * (kind == MODIFY_UPDATE ? 2 : 1);
    Ctx *ctx = writer->worker->ctx;
    bool changed = false;

    if (kind != MODIFY_INSERT)
        TRY(was_rewritten(writer, seen, &rows->columns[key_at], rows->rows_count, &changed));
    if (!changed)
        return OK;
    st = error_raise(
        ctx, E_TRIGGERED_DATA_CHANGE,
        "tuple to be %s was already modified by an operation triggered by the current command",
        kind == MODIFY_UPDATE ? "updated" : "deleted");
    error_hint(ctx, "Consider using an AFTER trigger instead of a BEFORE trigger to propagate "
                    "changes to other rows.");
done:
    return st;
}

Status row_writer_before(RowWriter *writer, ModifyKind kind, Batch *row)
{
    Status st = OK;

    if (!row_writer_has_before(writer, kind))
        return OK;
    if (writer->plan->triggers->foreign)
        return row_foreign_write(writer, row);
    const RowWriter *top = writer->routed_by ? writer->routed_by : writer;
    bool is_new = kind == MODIFY_INSERT && top->plan->kind == MODIFY_INSERT;

    if (kind != MODIFY_DELETE)
        TRY(row_writer_check_given(writer, row, is_new ? POLICY_INSERTED_ROW : POLICY_UPDATED_ROW));
    Snapshot seen = *query_written(writer->worker->query);
    if (seen.own)
        seen.own_mark = writeset_mark(seen.own);
    TRY(triggers_before_row(writer->triggers, writer->worker->batch, event_of(kind), row));
    if (writer->plan->conflict) /* it read the row after the statement's snapshot */
        TRY(check_unchanged(writer, kind, &seen, row));
done:
    return st;
}

Status row_writer_after(RowWriter *writer, ModifyKind kind, const Batch *rows)
{
    Status st = OK;

    if (writer->triggers)
        TRY(triggers_after_rows(writer->triggers, event_of(kind), rows));
    if (writer->root && writer->root->triggers) {
        Batch reordered = rows_narrow(writer->worker->batch, rows, writer->to_root,
                                      writer->root->table->columns_count,
                                      writer->table->columns_count, kind == MODIFY_UPDATE ? 2 : 1);
        TRY(row_writer_after(writer->root, kind, &reordered));
    }
done:
    return st;
}

static Status store_rows(RowWriter *writer, const Batch *rows, RowHolder *holder)
{
    Status st = OK;
    const ExecEnv *env = writer->worker->query->env;
    const RowWriter *top = writer->routed_by ? writer->routed_by : writer;
    ModifyKind kind = writer->plan->kind;

    if (env->written)
        TRY(check_unchanged(writer, kind, top->rechecked_at ? top->rechecked_at : env->snapshot,
                            rows));
    if (kind != MODIFY_DELETE)
        TRY(row_writer_check(writer, rows,
                             top->plan->kind == MODIFY_INSERT ? POLICY_INSERTED_ROW
                                                              : POLICY_UPDATED_ROW));
    if (holder)
        return row_holder_add(holder, writer, rows);
    TRY((kind == MODIFY_INSERT   ? row_writer_insert
         : kind == MODIFY_UPDATE ? row_writer_update
                                 : row_writer_delete)(writer, rows));
    if (kind != MODIFY_DELETE)
        TRY(row_writer_check_views(writer, rows));
    TRY(row_writer_after(writer, kind, rows));
done:
    return st;
}

Status row_writer_write(RowWriter *writer, const Batch *rows, Applied *applied)
{
    Status st = OK;

    if (rows->rows_count == 0)
        return OK;
    if (writer->table->object.kind == OBJECT_TABLE) /* else INSTEAD OF triggers did the work */
        TRY(store_rows(writer, rows, applied->holder));
    else if (writer->plan->kind != MODIFY_DELETE)
        TRY(row_writer_check_views(writer, rows));
    applied->count += rows->rows_count;
    applied->last = *rows;
    if (applied->returning)
        TRY(returning_add(writer, applied->returning, rows));
done:
    return st;
}

static Status apply_row(RowWriter *writer, const Batch *rows, uint32_t at, Applied *applied)
{
    Status st = OK;
    Batch row = *rows;

    if (rows->rows_count > 1)
        batch_range(&row, writer->worker->batch, rows, at, 1);
    TRY(row_writer_before(writer, writer->plan->kind, &row));
    TRY(row_writer_write(writer, &row, applied));
done:
    return st;
}

Status row_writer_apply(RowWriter *writer, const Batch *rows, Applied *applied)
{
    Status st = OK;
    Worker *worker = writer->worker;
    Scope *batch_scope = worker->batch;

    if (writer->plan->routing)
        return row_route_apply(writer, rows, applied);
    if (!row_writer_has_before(writer, writer->plan->kind) || rows->rows_count == 0)
        return row_writer_write(writer, rows, applied);
    if (rows->rows_count == 1)
        return apply_row(writer, rows, 0, applied);
    /* A row takes hundreds of bytes for each column, so a batch of wide ones would take gigabytes.
     */
    worker->batch = scope_open(batch_scope, "triggered row");
    for (uint32_t i = 0; i < rows->rows_count && st == OK; i++) {
        scope_reset(worker->batch);
        st = apply_row(writer, rows, i, applied);
        writer->failed_row = st == OK ? 0 : i + 1;
    }
    scope_close(worker->batch);
    worker->batch = batch_scope;
    applied->last = (Batch){0};
    return st;
}
