// SPDX-License-Identifier: Apache-2.0
//
// The description of an index that a command is about to create, for CREATE INDEX or for a key.
// Plain data.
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

#endif
