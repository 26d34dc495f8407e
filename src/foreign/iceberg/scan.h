// SPDX-License-Identifier: Apache-2.0
//
// What the executor needs to scan a ParquetSet that is an Iceberg table: the data files of its
// snapshot, their columns, and their deleted rows. The list is made by one thread and is immutable
// afterwards.
#ifndef DBASPOT_FOREIGN_ICEBERG_SCAN_H
#define DBASPOT_FOREIGN_ICEBERG_SCAN_H

#include "foreign/foreign.h"
#include "storage/parquet/set.h"

typedef struct IcebergTable IcebergTable;

typedef struct IcebergFile {
    const IcebergTable *table;
    GlobMatch match;
    Str listed_path; /* as the manifest and position deletes spell it */
    uint64_t rows_count;
    int64_t sequence;
    const struct IcebergSpec *spec;
    Str *partition;    /* by field of the spec, in binary form; no pointer for NULL */
    Str partition_key; /* equal for the files of one partition */
    uint64_t *deleted; /* by position; may be NULL */
    /* The equality deletes of its partition, and of all partitions. Each may be NULL. */
    const struct EqualitySet *equalities[2];
} IcebergFile;

typedef ARRAY(IcebergFile *) IcebergFiles;

typedef struct IcebergScan {
    const IcebergTable *table;
    const uint32_t *column_at; /* the table's column for each of the scan's */
    FileBounds bounds;
    size_t deletes_bytes_max;
} IcebergScan;

/* The data files that may have rows within the bounds, with their deletes loaded. */
Status iceberg_list_files(Ctx *ctx, Scope *scope, const IcebergScan *scan, IcebergFiles *out);
/* Checks the footer against the manifest. */
Status iceberg_check_file(Ctx *ctx, const IcebergFile *file, const ParquetFile *footer);
/* How the file provides a column of the table. A nested column of `footer` is changed to the shape
   that the table's schema gives it. */
Status iceberg_source(Ctx *ctx, Scope *scope, const IcebergFile *file, ParquetFile *footer,
                      uint32_t column, ParquetSource *out);

static inline bool iceberg_has_deletes(const IcebergFile *file)
{
    return file->deleted || file->equalities[0] || file->equalities[1];
}

/* A bit for each row of the group, set if it is deleted. Any thread. */
Status iceberg_find_deleted(Ctx *ctx, Scope *scope, const IcebergFile *file,
                            const ParquetFile *parquet, uint32_t group, const uint64_t **out);

#endif
