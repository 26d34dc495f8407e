// SPDX-License-Identifier: Apache-2.0
//
// Rewrites a table; see rewrite.h. Every expression reads the old row, so no column sees the new
// value of another. Only generated columns, which are computed last, read the new row.
#include "commands/table/rewrite.h"

#include "catalog/constraint/violation.h"
#include "catalog/fill_time.h"
#include "catalog/former_table.h"
#include "catalog/row_stamp.h"
#include "catalog/table_layout.h"
#include "commands/materialized.h"
#include "commands/table/sharding.h"

typedef struct RowConverter {
    Ddl *d;
    const Table *to;
    ExecEnv exec;
    Expr **values;     /* by new column; NULL where `sources` has the value */
    uint32_t *sources; /* by new column, its position in the old row; UINT32_MAX if it is new */
    uint32_t rows_per_step;
    Scope *scratch;
    ExecSink copy;
} RowConverter;

static bool reads_new_row(const RowConverter *converter, uint32_t at)
{
    return converter->sources[at] == UINT32_MAX &&
           converter->to->columns[at].generated == GENERATED_STORED;
}

static Status convert_rows(RowConverter *converter, Ctx *ctx, const Batch *old)
{
    Status st = OK;
    Scope *scope = converter->scratch;
    uint32_t width = converter->to->columns_count;
    Batch new = {old->rows_count, width, scope_new_array(scope, Vector, width + 1)};

    for (uint32_t i = 0; i < width; i++) {
        if (converter->values[i] == NULL)
            new.columns[i] = old->columns[converter->sources[i]];
        else if (!reads_new_row(converter, i))
            TRY(exec_eval(ctx, scope, converter->values[i], &converter->exec, old,
                          &new.columns[i]));
    }
    for (uint32_t i = 0; i < width; i++) {
        if (reads_new_row(converter, i))
            TRY(exec_eval(ctx, scope, converter->values[i], &converter->exec, &new,
                          &new.columns[i]));
    }
    TRY(converter->copy.batch(converter->copy.arg, ctx, &new));
done:
    return st;
}

static Status convert_batch(void *arg, Ctx *ctx, const Batch *batch)
{
    Status st = OK;
    RowConverter *converter = arg;
    Batch part;

    for (uint32_t first = 0; first < batch->rows_count; first += converter->rows_per_step) {
        scope_reset(converter->scratch);
        batch_range(&part, converter->scratch, batch, first,
                    MIN(converter->rows_per_step, batch->rows_count - first));
        TRY(convert_rows(converter, ctx, &part));
    }
done:
    return st;
}

/* REQUIRES: the draft's columns still have their `missing` values. */
static Status choose_values(RowConverter *converter, const Table *from, TableDraft *to,
                            Expr *const *given)
{
    Status st = OK;
    Ddl *d = converter->d;
    uint32_t volatile_count = 0;

    TRY(ddl_draft_seal(d, to, false));
    converter->values = scope_new_array(d->scope, Expr *, to->columns.count + 1);
    converter->sources = scope_new_array(d->scope, uint32_t, to->columns.count + 1);
    for (uint32_t i = 0; i < to->columns.count; i++) {
        const Column *column = &to->columns.data[i];
        Expr **value = &converter->values[i];

        converter->sources[i] = ddl_column_by_id(from, column->id);
        *value = given ? given[i] : NULL;
        if (reads_new_row(converter, i))
            TRY(ddl_bind_stored(d, &to->table, column->default_sql, column->type, value));
        else if (*value == NULL && converter->sources[i] == UINT32_MAX)
            *value = expr_const(d->scope, &column->missing);
        volatile_count += *value && expr_is_volatile(*value);
    }
    /* Two volatile expressions can observe each other, so they take turns row by row. */
    converter->rows_per_step = volatile_count > 1 ? 1 : BATCH_ROWS_MAX;
done:
    return st;
}

/* The old columns to sort by, so that rows arrive in the order of the new key. There are none if
   the key stays or is computed. */
static AstList choose_order(const RowConverter *converter, const Table *from)
{
    const Table *to = converter->to;
    Ddl *d = converter->d;
    AstList order = {scope_new_array(d->scope, AstNode *, to->key_columns_count + 1), 0};
    bool is_same_key = from->key_columns_count == to->key_columns_count;

    for (uint32_t i = 0; i < to->key_columns_count; i++) {
        uint32_t at = to->key_column_at[i];

        if (converter->values[at])
            return (AstList){0};
        AstSortKey *key = ast_new(d->scope, AST_SORT_KEY, AstSortKey, -1);
        key->expr = ddl_ast_column(d, from->columns[converter->sources[at]].name);
        order.items[order.count++] = &key->node;
        is_same_key = is_same_key && from->key_column_at[i] == converter->sources[at];
    }
    return is_same_key ? (AstList){0} : order;
}

/* What the inserter says of one row becomes what ALTER TABLE says of the table. */
static Status rewrite_error(Ddl *d, const Table *table, Status st)
{
    const Error *error = &d->ctx->error;
    char *detail = error->detail ? scope_strdup(d->scope, error->detail) : NULL;
    char *name = error->constraint_name ? scope_strdup(d->scope, error->constraint_name) : NULL;
    char *column = error->column_name ? scope_strdup(d->scope, error->column_name) : NULL;

    if (st == E_NOT_NULL_VIOLATION && column) {
        error_clear(d->ctx);
        return ddl_contains_nulls(d, table, str_from(column));
    }
    if (st != E_UNIQUE_VIOLATION || name == NULL)
        return st;
    char *tail = detail ? strstr(detail, " already exists.") : NULL;
    if (tail)
        *tail = '\0';
    error_clear(d->ctx);
    st = error_raise(d->ctx, E_UNIQUE_VIOLATION, "could not create unique index \"%s\"", name);
    if (tail)
        error_detail(d->ctx, "%s is duplicated.", detail);
    violation_in_table(d->ctx, d->catalog, &table->object, NULL, name);
    return st;
}

/* Indexes for the new rows: of the same names and oids, over new relations. */
static void renew_indexes(Ddl *d, Table *table)
{
    const Index **indexes = scope_new_array(d->scope, const Index *, table->indexes_count + 1);

    for (uint32_t i = 0; i < table->indexes_count; i++) {
        Index *index = scope_new(d->scope, Index);
        IndexColumn *columns =
            scope_new_array(d->scope, IndexColumn, table->indexes[i]->columns_count);
        *index = *table->indexes[i];
        for (uint32_t k = 0; k < index->columns_count; k++) {
            columns[k] = index->columns[k];
            uint32_t at = ddl_column_by_id(table, columns[k].column);
            if (at != UINT32_MAX)
                columns[k].key.type = table->columns[at].type;
        }
        index->columns = columns;
        index->clustered = index->primary && table_is_clustered(table);
        index->relation_id =
            index->clustered ? table->relation_id : sharding_index_relation(d, table);
        indexes[i] = index;
    }
    table->indexes = indexes;
}

/* The table with xmin as an ordinary last column, which it is to storage. */
static const Table *with_stamp_column(Ddl *d, const Table *table)
{
    Table *copy = scope_new(d->scope, Table);
    Column *columns = scope_new_array(d->scope, Column, table->columns_count + 1);

    for (uint32_t i = 0; i <= table->columns_count; i++)
        columns[i] = *table_stored_column(table, i);
    *copy = *table;
    copy->columns = columns;
    copy->columns_count++;
    return copy;
}

/* The new relation stores every value. An older snapshot reads the old relation, and still needs
   the value of a column that this transaction has added. */
static void clear_missing_values(Ddl *d, TableDraft *to, bool keeps_values)
{
    const Table *committed = catalog_committed_table(d->catalog, to->table.object.oid);

    for (uint32_t i = 0; i < to->columns.count; i++) {
        Column *column = &to->columns.data[i];

        if (!keeps_values || !committed || ddl_column_by_id(committed, column->id) != UINT32_MAX)
            column->missing = datum_null(column->type);
    }
}

static void note_rewrite(Ddl *d, const Table *from, Table *to, bool keeps_values)
{
    Timestamp copied_ts = table_fill_time(&from->object);

    table_note_rewrite(d->catalog, d->scope, from, to, keeps_values);
    if (!keeps_values || txn_isolation(d->txn) == ISOLATION_READ_COMMITTED || d->defers_copy)
        return;
    if (!relation_is_sharded(from->relation_id))
        copied_ts = MAX(copied_ts, storage_relation_changed(d->env->storage, from->relation_id));
    if (copied_ts > txn_snapshot_ts(d->txn))
        table_note_copied_commits(d->scope, &to->object, copied_ts);
}

Status rewrite_copy_rows(Ddl *d, const Table *from, TableDraft *to, Expr *const *values,
                         bool keeps_values)
{
    Status st = OK;
    RowConverter converter = {.d = d, .to = &to->table, .exec = d->env->exec};

    ASSERT(to->table.relation_id != from->relation_id);
    TRY(choose_values(&converter, from, to, values));
    to->table.relation.schemas_count = 0;
    clear_missing_values(d, to, keeps_values);
    note_rewrite(d, from, &to->table, keeps_values);
    TRY(ddl_draft_seal(d, to, true));
    renew_indexes(d, &to->table);
    if (d->defers_copy)
        return OK;
    AstList order = to->order.count ? to->order : choose_order(&converter, from);

    if (keeps_values && table_has_stamps(from)) {
        converter.sources[to->columns.count] = from->columns_count;
        converter.to = with_stamp_column(d, converter.to);
        from = with_stamp_column(d, from);
    }
    converter.scratch = scope_open(d->scope, "converted rows");
    TRY(ddl_copy_sink(d, converter.to, &converter.copy));
    st = ddl_copy_through(d, from, &order, &(ExecSink){convert_batch, &converter}, &converter.copy);
    if (st != OK)
        st = rewrite_error(d, from, st);
done:
    return st;
}

Status rewrite_publish(Ddl *d, const Table *to)
{
    Status st = OK;

    TRY(catalog_put(d->ctx, d->catalog, &to->object));
    for (uint32_t i = 0; i < to->indexes_count; i++)
        TRY(catalog_put(d->ctx, d->catalog, &to->indexes[i]->object));
done:
    return st;
}

static Status replace_relations(Ddl *d, const Table *from, const TableDraft *to)
{
    Status st = OK;

    TRY(rewrite_publish(d, &to->table));
    if (d->defers_copy)
        return OK;
    const Table *now = (const Table *)catalog_by_oid(d->catalog, from->object.oid);

    for (uint32_t i = 0; i < now->indexes_count; i++) {
        if (!now->indexes[i]->clustered)
            TRY(ddl_build_index(d, now, now->indexes[i]));
    }
    TRY(ddl_drop_table_relations(d, from));
done:
    return st;
}

Status ddl_rewrite(Ddl *d, const Table *from, TableDraft *to, Expr *const *values)
{
    Status st = rewrite_copy_rows(d, from, to, values, values == NULL);

    return st == OK ? replace_relations(d, from, to) : st;
}
