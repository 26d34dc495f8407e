// SPDX-License-Identifier: Apache-2.0
//
// A published table as the catalog has it: the fields that readers get, and the tables that hold
// its rows. It lives as long as its scope and the catalog handle. Any thread.
#ifndef DBASPOT_ICEBERG_SOURCE_H
#define DBASPOT_ICEBERG_SOURCE_H

#include "catalog/catalog.h"
#include "features/iceberg/format/state.h"
#include "storage/parquet/portable.h"
#include "types/io.h"

/* The table itself, a table that inherits from it, or a partition without partitions. */
typedef struct SourceLeaf {
    const Table *table;
    const uint32_t *positions; /* by field: in its columns */
} SourceLeaf;

static inline const RowColumn *source_column(const SourceLeaf *leaf, uint32_t field)
{
    return &relation_schema(&leaf->table->relation)->columns[leaf->positions[field]];
}

/* Its values have no form that Iceberg knows, so readers get their texts. */
static inline bool source_is_printed(const RowColumn *column)
{
    return parquet_portable_type(column->type).oid == OID_INVALID;
}

/* The type in which a column is written for readers. */
static inline SqlType source_published_type(const RowColumn *column)
{
    return source_is_printed(column) ? sql_type(OID_TEXT) : column->type;
}

typedef struct Source {
    const Table *table;
    PublishedSchema schema;             /* without an id */
    bool shares_files, clamps_infinity; /* the table's options */
    TypeIoContext io;                   /* for the texts */
    uint64_t types_hash;                /* of the labels and attributes that those depend on */
    ARRAY(SourceLeaf) leaves;
    const char *refusal; /* why nothing of it may be published; else NULL */
} Source;

/* REQUIRES: the handle looks at the table's database. */
Source source_describe(const Catalog *catalog, Scope *scope, const Table *table);
/* A hash that changes with the rows and the definitions. *changed_ts: no later commit has written
   a row. Writes to other tables may change both. */
uint64_t source_stamp(const Source *source, const Storage *storage, Timestamp *changed_ts);

#endif
