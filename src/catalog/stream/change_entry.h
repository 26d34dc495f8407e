// SPDX-License-Identifier: Apache-2.0
//
// The format of a change journal entry. It describes itself, so it is read without the catalog.
//
// An entry is the format, the database, a ChangeKind, the number of rows, the shape, and the rows.
// A row is a byte of FilterBits for each membership with a filter, then its old and its new values,
// each as pgoutput's TupleData or empty. A TRUNCATE has pgoutput's option byte instead of rows.
// In format 2, an origin follows the format.
#ifndef DBASPOT_CATALOG_STREAM_CHANGE_ENTRY_H
#define DBASPOT_CATALOG_STREAM_CHANGE_ENTRY_H

#include "base/bytes.h"
#include "catalog/stream/publication.h"

typedef enum FilterBits { FILTER_PASSES_NEW = 1, FILTER_PASSES_OLD = 2 } FilterBits;

typedef struct ChangeEntry {
    Oid database;
    ChangeKind kind;
    uint32_t rows_count;
    Str shape, rows;
    Str origin; /* see origin.h; needs PROTOCOL_DIRECTORY_FORMAT_6 unless it is empty */
} ChangeEntry;

void change_entry_encode(StrBuf *out, const ChangeEntry *entry);
bool change_entry_decode(Str bytes, ChangeEntry *out);

typedef struct ShapeColumn {
    bool is_identity;
    Str name;
    SqlType type;
    Str type_schema, type_name; /* of a user's type, or of its base; else empty */
} ShapeColumn;

typedef struct ShapeMembership {
    Str publication;
    uint8_t kinds, depth;
    bool has_filter;
    Oid table;
    Str schema, name;
    Str columns; /* '1' or '0' for each; empty: all */
} ShapeMembership;

/* A table as it was published. */
typedef struct Shape {
    char identity;
    ARRAY(ShapeColumn) columns;
    ARRAY(ShapeMembership) memberships;
} Shape;

static inline bool column_is_published(const Column *column)
{
    return column->generated != GENERATED_STORED;
}

Str shape_encode(const Catalog *catalog, Scope *scope, const Table *table,
                 const PublishedIn *memberships);
/* The strings point into `bytes`. */
bool shape_decode(Scope *scope, Str bytes, Shape *out);

#endif
