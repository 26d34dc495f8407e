// SPDX-License-Identifier: Apache-2.0
//
// Row schemas and rows with the stamp; see row_stamp.h. An incremental view finds its rows by
// their bytes, so these must depend on the values alone. Any thread.
#include "catalog/row_stamp.h"

#include "catalog/incremental/incremental.h"

const Column row_stamp_column = {.id = ROW_STAMP_COLUMN_ID,
                                 .name = {"xmin", 4},
                                 .type = {OID_INT4, -1},
                                 .not_null = true,
                                 .missing = {.type = {OID_INT4, -1}, .int32 = ROW_STAMP_FROZEN}};

void table_add_row_schema(Scope *scope, Table *table)
{
    Relation *relation = &table->relation;
    uint32_t count = relation->schemas_count;
    uint32_t width = table->columns_count + !incremental_state_relation(&table->object);
    const RowSchema **schemas = scope_new_array(scope, const RowSchema *, count + 1);
    RowSchema *schema = scope_new(scope, RowSchema);
    RowColumn *columns = scope_new_array(scope, RowColumn, width + 1);

    if (count)
        memcpy(schemas, relation->schemas, count * sizeof *schemas);
    for (uint32_t i = 0; i < width; i++) {
        const Column *column = table_stored_column(table, i);
        columns[i] = (RowColumn){column->id, column->type, column->missing, false};
    }
    *schema = (RowSchema){.version = count ? (uint16_t)(schemas[count - 1]->version + 1) : 1,
                          .columns_count = width,
                          .columns = columns};
    schemas[count] = schema;
    relation->schemas = schemas;
    relation->schemas_count = count + 1;
}

void table_ensure_stamps(Scope *scope, Table *table)
{
    if (table->relation.schemas_count && !table_has_stamps(table) &&
        !incremental_state_relation(&table->object))
        table_add_row_schema(scope, table);
}

Batch rows_with_stamp(Scope *scope, const Table *table, const Batch *rows, uint32_t extra,
                      uint64_t txn_id)
{
    uint32_t count = table->columns_count;
    int32_t stamp = (int32_t)(uint32_t)txn_id;

    if (!table_has_stamps(table))
        return (Batch){rows->rows_count, count + extra, rows->columns};
    Vector *columns = scope_new_array(scope, Vector, count + 1 + extra);
    for (uint32_t i = 0; i < count + extra; i++)
        columns[i + (i >= count)] = rows->columns[i];
    vector_init_const(&columns[count], scope, row_stamp_column.type, &stamp);
    return (Batch){rows->rows_count, count + 1 + extra, columns};
}
