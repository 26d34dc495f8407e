// SPDX-License-Identifier: Apache-2.0
//
// The statistics by which readers skip a file: for each field, its NULLs, and its least and
// greatest value in Iceberg's binary form. They are kept as a string of bytes. Any thread.
#ifndef DBASPOT_ICEBERG_FORMAT_BOUNDS_H
#define DBASPOT_ICEBERG_FORMAT_BOUNDS_H

#include "base/bytes.h"
#include "storage/parquet/parquet.h"

typedef struct FieldBounds {
    uint32_t id;
    uint64_t nulls;
    bool has_range;
    Str lower, upper;
} FieldBounds;

void bounds_put(StrBuf *out, const FieldBounds *field);
/* False at the end, or if reader->bad. */
bool bounds_next(ByteReader *reader, FieldBounds *out);
/* Appends what the file's footer says of the field, if anything. */
void bounds_put_from_file(StrBuf *out, const ParquetFile *file, uint32_t field_id);

#endif
