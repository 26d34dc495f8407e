// SPDX-License-Identifier: Apache-2.0
//
// A published table as the catalog has it: the fields that readers get, and the tables that hold
// its rows. It lives as long as its scope and the catalog handle. Any thread.
#ifndef DBASPOT_ICEBERG_SOURCE_H
#define DBASPOT_ICEBERG_SOURCE_H

#include "catalog/catalog.h"
#include "features/iceberg/format/state.h"

/* The table itself, a table that inherits from it, or a partition without partitions. */
typedef struct SourceLeaf {
    const Table *table;
    const uint32_t *positions; /* by field: in its columns */
} SourceLeaf;

static inline const RowColumn *source_column(const SourceLeaf *leaf, uint32_t field)
{
    return &relation_schema(&leaf->table->relation)->columns[leaf->positions[field]];
}

typedef struct Source {
    const Table *table;
    PublishedSchema schema; /* without an id */
    ARRAY(Str) omitted;     /* names of columns */
    ARRAY(SourceLeaf) leaves;
    const char *refusal; /* why nothing of it may be published; else NULL */
} Source;

/* REQUIRES: the handle looks at the table's database. */
Source source_describe(const Catalog *catalog, Scope *scope, const Table *table);
/* A hash that changes with the rows and the definitions. *changed_ts: no later commit has written
   a row. Writes to other tables may change both. */
uint64_t source_stamp(const Source *source, const Storage *storage, Timestamp *changed_ts);

#endif
