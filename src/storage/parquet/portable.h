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
/* Its strings are never DELTA_BYTE_ARRAY, which Arrow cannot read into a dictionary. */
void parquet_writer_avoid_prefixes(ParquetWriter *writer);

#endif
