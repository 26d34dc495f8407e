// SPDX-License-Identifier: Apache-2.0
//
// Several Parquet files read as one table, named by the patterns of os/glob.h. Columns are matched
// by name and get a type that holds the values of all files. Immutable once described; any thread.
#ifndef DBASPOT_STORAGE_PARQUET_SET_H
#define DBASPOT_STORAGE_PARQUET_SET_H

#include "os/glob.h"
#include "storage/parquet/parquet.h"

/* A column in all row groups of a file. */
typedef struct ParquetSummary {
    double null_fraction;
    double distinct; /* about so many values; 0: unknown */
    bool has_bounds; /* never of strings */
    Datum min, max;
} ParquetSummary;

typedef struct ParquetSetOptions {
    const Str *patterns;
    uint32_t patterns_count;
    File *open_file;        /* NULL, or the only file: see GlobMatch */
    bool union_by_name;     /* a column that a file lacks is NULL, instead of an error */
    bool hive_partitioning; /* see partition.h */
    bool truncate_nanoseconds;
} ParquetSetOptions;

typedef struct ParquetSet {
    ParquetSetOptions options;
    uint32_t columns_count;
    uint32_t stored_count; /* the remaining columns are partition keys */
    const ParquetColumn *columns;
    double rows_estimate;
    /* By column, and one more for the path: what its first file lets one expect of all. */
    const ParquetSummary *summaries;
    /* NULL, or the table that lists the files and maps their columns, in place of `options`. */
    const struct IcebergTable *iceberg;
} ParquetSet;

typedef enum ParquetSourceKind {
    PARQUET_STORED,
    PARQUET_WIDENED,   /* stored with a narrower type, so the reader must cast it */
    PARQUET_RELABELED, /* read as it is stored, but not described by the footer's type */
    PARQUET_CONSTANT,  /* a partition key, or NULL */
} ParquetSourceKind;

/* How one file provides a column of the set. */
typedef struct ParquetSource {
    ParquetSourceKind kind;
    uint32_t column; /* of the file */
    Datum constant;
} ParquetSource;

typedef struct ParquetMember {
    GlobMatch match;
    ParquetFile *file;
} ParquetMember;

/* Reads all footers. E_UNDEFINED_FILE if a pattern matches no file. REQUIRES: a pattern. */
Status parquet_set_describe(Ctx *ctx, Scope *scope, const ParquetSetOptions *options,
                            ParquetSet **out);
ParquetSummary parquet_summarise(const ParquetFile *file, uint32_t column);
/* The files as they are now, in the order of the patterns, then of their names. */
Status parquet_set_files(Ctx *ctx, Scope *scope, const ParquetSet *set, GlobMatches *out);
/* The value of the option `filename`. */
Status parquet_set_path(Ctx *ctx, const GlobMatch *file, Datum *out);
/* E_DATATYPE_MISMATCH or E_UNDEFINED_COLUMN if the file cannot provide the column. */
Status parquet_set_source(Ctx *ctx, Scope *scope, const ParquetSet *set,
                          const ParquetMember *member, uint32_t column, ParquetSource *out);

#endif
