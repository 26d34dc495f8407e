// SPDX-License-Identifier: Apache-2.0
//
// What other programs can read of a table's own files, which are written losslessly, and of the
// files that accompany them. Any thread.
#ifndef DBASPOT_STORAGE_PARQUET_PORTABLE_H
#define DBASPOT_STORAGE_PARQUET_PORTABLE_H

#include "storage/parquet/parquet.h"

/* The built-in type whose standard Parquet form the column has: text for a type that is stored as
   it is printed. The oid is OID_INVALID for a private form. */
SqlType parquet_portable_type(SqlType type);
/* For Iceberg's Java reader, before the first row. That orders UUIDs as signed numbers, so they get
   no bounds. It looks up a decimal in a Bloom filter by the fewest bytes of its precision, so they
   get that width. */
void parquet_writer_suit_iceberg(ParquetWriter *writer);
/* Whether that reader's filters find all rows in a column of a file that was written otherwise. */
bool parquet_column_suits_iceberg(const ParquetFile *file, uint32_t column);
/* Its strings are never DELTA_BYTE_ARRAY, which Arrow cannot read into a dictionary. */
void parquet_writer_avoid_prefixes(ParquetWriter *writer);

#endif
