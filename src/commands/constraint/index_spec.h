// SPDX-License-Identifier: Apache-2.0
//
// The description of an index that a command is about to create, for CREATE INDEX or for a key.
// The thread that runs the command.
#ifndef DBASPOT_COMMANDS_CONSTRAINT_INDEX_SPEC_H
#define DBASPOT_COMMANDS_CONSTRAINT_INDEX_SPEC_H

#include "catalog/object.h"

/* A key or index to be made. */
typedef struct IndexSpec {
    Str name; /* empty: chosen */
    bool unique, primary, constraint, nulls_not_distinct, exclusion, deferrable, initially_deferred;
    bool is_temporal;
    bool is_copy;   /* of a parent's key or by LIKE: a temporal one is named as an exclusion */
    uint8_t method; /* IndexMethod */
    uint32_t columns_count;
    IndexColumn *columns;
    Str predicate_sql;
    Str *name_parts; /* a column's name, or what stands for an expression, for the chosen name */
    Str comment, options;
    uint32_t included_count, *included; /* INCLUDE: column ids */
} IndexSpec;

/* The index as `object`, with its entries in `relation`. Nothing is changed or reserved. */
struct Ddl;
Index *ddl_index_of_spec(struct Ddl *d, const Table *table, const IndexSpec *spec, Object object,
                         RelationId relation);

#endif
