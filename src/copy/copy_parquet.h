// SPDX-License-Identifier: Apache-2.0
//
// COPY's format parquet: a writer for the rows of a query, and the query that reads a file into a
// table. One thread at a time.
#ifndef DBASPOT_API_COPY_PARQUET_H
#define DBASPOT_API_COPY_PARQUET_H

#include "catalog/catalog.h"
#include "copy/copy_format.h"
#include "sql/plan/plan.h"
#include "storage/parquet/parquet.h"

/* The columns that COPY FROM fills. */
typedef struct CopyTarget {
    const Catalog *catalog;
    const Table *table;
    const uint32_t *column_at;
    uint32_t count;
    File *upload; /* NULL, or what is read in place of a path */
} CopyTarget;

/* The columns that COPY TO writes. */
typedef struct CopyFields {
    const RowField *data;
    uint32_t count;
} CopyFields;

/* Columns named and typed as `fields`; names that come twice get a number. */
Status copy_parquet_writer(Ctx *ctx, Scope *scope, File *file, const CopyOptions *options,
                           const CopyFields *fields, ParquetWriter **out);

/* Appends "(columns) SELECT … FROM read_parquet('path')" for table columns column_at[0 .. count).
   The file's columns are taken by name if it has all of them, else by position, which needs as many
   columns and none of the names in another place. */
Status copy_parquet_source(Ctx *ctx, Scope *scope, Str path, const CopyTarget *target, StrBuf *out);
/* Writes the rows in their exported types: enums as labels. */
Status copy_parquet_write(Ctx *ctx, ParquetWriter *writer, const Batch *rows,
                          const TypeIoContext *io);

#endif
