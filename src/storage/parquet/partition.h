// SPDX-License-Identifier: Apache-2.0
//
// Hive-style partitioning: directories named key=value give a column that is constant per file.
// Thread-safe.
#ifndef DBASPOT_STORAGE_PARQUET_PARTITION_H
#define DBASPOT_STORAGE_PARQUET_PARTITION_H

#include "storage/parquet/set.h"

typedef ARRAY(ParquetColumn) ParquetColumns;

/* The keys that any file has, sorted by name. A key is bigint or date if all its values are
   written as those types print them, and text otherwise. REQUIRES: at least one file. */
ParquetColumns partition_columns(Scope *scope, const GlobMatches *files);
/* E_UNDEFINED_COLUMN if the path lacks the key, unless that is `missing_ok` and gives NULL. */
Status partition_value(Ctx *ctx, Scope *scope, const GlobMatch *file, const ParquetColumn *column,
                       bool missing_ok, Datum *out);
/* Appends "/key=value", as one component whatever the two hold. A value without a pointer is NULL.
 */
void partition_append_directory(StrBuf *out, Str key, Str value);

#endif
