// SPDX-License-Identifier: Apache-2.0
//
// An UPDATE or DELETE of a parent table sees only the parent's columns of a child's rows. The
// child's writer needs whole rows for its indexes, checks and triggers, so the other columns are
// read by key, from the version of the row that the statement is changing.
#include "exec/eval/scalar.h"
#include "exec/modify/modify_int.h"
#include "func/elements.h"
#include "sql/plan/partition.h"

/* Sets the columns of `old_row` that the parent lacks. */
static Status read_own_columns(RowWriter *root, const PartitionLeaf *leaf, const Vector *keys,
                               uint32_t rows, Vector *old_row)
{
    Status st = OK;
    Worker *worker = root->worker;
    Scope *scope = worker->batch;
    const Table *table = leaf->table;
    uint32_t *positions = scope_new_array(scope, uint32_t, table->columns_count + 1), count = 0;
    Batch read;

    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (leaf->from_root[i] == NO_ROOT_COLUMN)
            positions[count++] = i;
    }
    if (count == 0)
        return OK;
    Str *list = scope_new_array(scope, Str, rows);

    for (uint32_t row = 0; row < rows; row++)
        list[row] = strview_str(&vector_at(keys, StrView, row));
    TRY(table_get_many(worker->ctx, scope,
                       root->rechecked_at ? root->rechecked_at : worker->query->env->snapshot,
                       &table->relation, row_codec_new(scope, &table->relation, positions, count),
                       list, rows, scope_new_array(scope, bool, rows), &read));
    if (read.rows_count != rows)
        FAIL(worker->ctx, E_SERIALIZATION_FAILURE,
             "could not serialize access due to concurrent delete");
    for (uint32_t i = 0; i < count; i++)
        old_row[positions[i]] = read.columns[i];
done:
    return st;
}

static Status generate_column(Worker *worker, const Expr *expr, const Batch *rows, Vector *out)
{
    Status st = OK;
    Scope *scope = worker->batch;
    const ExecEnv *exec = worker->query->env;
    Datum *values = scope_new_array(scope, Datum, rows->columns_count), result;
    const Datum **params = scope_new_array(scope, const Datum *, rows->columns_count);
    ScalarEnv env = {worker->ctx,         scope, exec->io, exec->session, params,
                     rows->columns_count, NULL};
    Scalar *scalar = scalar_compile(scope, expr);
    Vector made;

    vector_init_flat(&made, scope, out->type, rows->rows_count);
    for (uint32_t row = 0; row < rows->rows_count; row++) {
        for (uint32_t i = 0; i < rows->columns_count; i++) {
            values[i] = datum_from_vector(&rows->columns[i], row);
            params[i] = &values[i];
        }
        TRY(scalar_run(&env, scalar, &result));
        result = datum_copy(scope, &result);
        vector_put_datum(&made, scope, row, rows->rows_count, &result);
    }
    *out = made;
done:
    return st;
}

Status rows_generate(Worker *worker, const PartitionLeaf *leaf, Batch *rows)
{
    Status st = OK;
    Batch new_rows = {rows->rows_count, leaf->table->columns_count, rows->columns};

    for (uint32_t i = 0; leaf->generated && i < new_rows.columns_count; i++) {
        if (leaf->generated[i])
            TRY(generate_column(worker, leaf->generated[i], &new_rows, &rows->columns[i]));
    }
done:
    return st;
}

Status rows_for_child(RowWriter *root, const PartitionLeaf *leaf, const Batch *rows, Batch *out)
{
    Status st = OK;
    uint32_t copies = root->plan->kind == MODIFY_UPDATE ? 2 : 1;
    uint32_t count = root->table->columns_count, width = leaf->table->columns_count;
    uint32_t rest = rows->columns_count - copies * count;
    Vector *columns = scope_new_array(root->worker->batch, Vector, copies * width + rest);
    Vector *old_row = columns + (size_t)(copies - 1) * width;
    const Vector *keys = &rows->columns[(size_t)copies * count];

    TRY(read_own_columns(root, leaf, keys, rows->rows_count, old_row));
    for (uint32_t i = 0; i < copies * width; i++) {
        uint32_t from = leaf->from_root[i % width];
        columns[i] =
            from == NO_ROOT_COLUMN ? old_row[i % width] : rows->columns[i / width * count + from];
    }
    memcpy(old_row + width, keys, rest * sizeof *columns);
    *out = (Batch){rows->rows_count, copies * width + rest, columns};
    TRY(rows_generate(root->worker, leaf, out));
done:
    return st;
}
