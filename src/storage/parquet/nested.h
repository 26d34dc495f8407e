// SPDX-License-Identifier: Apache-2.0
//
// Structs, maps and lists of those or of lists, read as jsonb. A NestedColumn is immutable; one
// thread per reader.
#ifndef DBASPOT_STORAGE_PARQUET_NESTED_H
#define DBASPOT_STORAGE_PARQUET_NESTED_H

#include "base/array.h"
#include "storage/parquet/parquet_int.h"

typedef enum NestedKind { NESTED_VALUE, NESTED_STRUCT, NESTED_LIST, NESTED_MAP } NestedKind;

typedef struct NestedField {
    NestedKind kind;
    Str name;
    int32_t field_id;
    /* From reshape.c: the member is left out; and members to add to a struct, each with a comma. */
    bool is_hidden;
    Str absent;
    uint8_t definition; /* not NULL from this level on; lists and maps have items above it */
    uint8_t repetition; /* of a list's or map's second and later items */
    uint32_t first_leaf, leaves_end; /* never an empty range */
    struct NestedField *child; /* the first member, the element, or the key followed by the value */
    struct NestedField *next;
} NestedField;

typedef struct NestedColumn {
    NestedField *root;
    ARRAY(Leaf) leaves;
} NestedColumn;

/* NULL, with a reason, if the column is unsupported. REQUIRES: the whole subtree follows `node`. */
const NestedColumn *nested_schema_describe(Scope *scope, const SchemaNode *node,
                                           uint32_t first_chunk, const char **reason);

typedef struct NestedReader NestedReader;

Status nested_open(Ctx *ctx, Scope *scope, const ParquetFile *file, uint32_t group, uint32_t column,
                   NestedReader **out);
/* Skips the row if `out` is NULL. */
Status nested_read_row(Ctx *ctx, Scope *scope, NestedReader *reader, Datum *out);

#endif
