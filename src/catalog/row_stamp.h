// SPDX-License-Identifier: Apache-2.0
//
// The stamp of a row, which SQL shows as xmin: the low 32 bits of the id of the transaction that
// wrote it. To storage it is an ordinary column, the last of the table's row schema, so it goes
// wherever the row goes. Incremental views have none. See decision 0031. Any thread.
#ifndef DBASPOT_CATALOG_ROW_STAMP_H
#define DBASPOT_CATALOG_ROW_STAMP_H

#include "catalog/object.h"

#define ROW_STAMP_COLUMN_ID (INT32_MAX - 1u)
/* Of the rows that were written before there were stamps; PostgreSQL's FrozenTransactionId. */
#define ROW_STAMP_FROZEN    2

extern const Column row_stamp_column;

static inline bool table_has_stamps(const Table *table)
{
    return table->relation.schemas_count &&
           relation_schema(&table->relation)->columns_count > table->columns_count;
}

/* The column at a position of the table's row schema, which may be the stamp. */
static inline const Column *table_stored_column(const Table *table, uint32_t position)
{
    return position < table->columns_count ? &table->columns[position] : &row_stamp_column;
}

/* Appends a row schema of the table's present columns and the stamp. */
void table_add_row_schema(Scope *scope, Table *table);
/* Gives a table that an earlier release has stored a row schema with the stamp. */
void table_ensure_stamps(Scope *scope, Table *table);

/* Rows as the table stores them: its columns, which `rows` starts with, and the stamp. `extra`
   columns that follow in `rows` follow the stamp. */
Batch rows_with_stamp(Scope *scope, const Table *table, const Batch *rows, uint32_t extra,
                      uint64_t txn_id);

#endif
