// SPDX-License-Identifier: Apache-2.0
//
// For table formats, whose schemas change while their files stay: reading a column as the table
// describes it. One thread, before the file is shared.
#ifndef DBASPOT_STORAGE_PARQUET_RESHAPE_H
#define DBASPOT_STORAGE_PARQUET_RESHAPE_H

#include "storage/parquet/parquet.h"

typedef enum ShapeKind { SHAPE_VALUE, SHAPE_STRUCT, SHAPE_LIST, SHAPE_MAP } ShapeKind;

typedef struct ParquetShape {
    ShapeKind kind;
    Str name; /* these two are of a struct's member */
    int32_t field_id;
    struct ParquetShape
        *child; /* the first member, the element, or the key followed by the value */
    struct ParquetShape *next;
} ParquetShape;

/* Matches the members of structs by field id. They get the shape's names, those that it lacks are
   left out, and those that the file lacks are null. False if the two cannot be matched. `shape` and
   `scope` must live as long as the file. */
bool parquet_reshape(Scope *scope, ParquetFile *file, uint32_t column, const ParquetShape *shape);
/* Whether other readers see strings in a column that has an SQL type from our own metadata. */
bool parquet_is_own_string(const ParquetFile *file, uint32_t column);

#endif
