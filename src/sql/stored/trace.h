// SPDX-License-Identifier: Apache-2.0
//
// What the binder decided about a tree, recorded while a definition is resolved (stored.h). Views
// and domain checks that the tree refers to are not recorded.
#ifndef DBASPOT_SQL_STORED_TRACE_H
#define DBASPOT_SQL_STORED_TRACE_H

#include "base/map.h"
#include "sql/stored/stored.h"

typedef struct BindTrace {
    U64Map *literals;      /* trace_key -> Datum, SQL NULL if the literal was read as two types */
    U64Map *extensions;    /* trace_key of a call -> the Object of its extension */
    U64Map *stars;         /* trace_key -> AstList of AstColumnRef */
    U64Map *natural_joins; /* address of the AstJoin -> AstNames */
    U64Map *routines;      /* trace_key -> the user-defined routine or operator */
    StoredReferences keys; /* primary keys that made other columns functionally dependent */
} BindTrace;

static inline uint64_t trace_key(int32_t location)
{
    return (uint64_t)location + 2;
}

#endif
