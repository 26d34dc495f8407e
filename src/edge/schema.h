// SPDX-License-Identifier: Apache-2.0
//
// Which tables an edge holds, and the statements that make them match the centre's.
// Pure functions.
#ifndef DBASPOT_EDGE_SCHEMA_H
#define DBASPOT_EDGE_SCHEMA_H

#include "sync/message.h"

/* A row for each column of each multi-writer table that the role can read; all values are text. */
extern const char edge_schema_query[];

typedef ARRAY(Str) TextList;

typedef struct EdgeSchemas {
    SyncTables wanted; /* none: all */
    TextList rows[2];  /* of that query by SyncSide, in one list each */
} EdgeSchemas;

typedef struct EdgePlan {
    SyncTables tables;
    uint64_t selection; /* a hash of the tables' oids at both sites and their filters */
    StrBuf *sql;        /* if it is not empty, run it and plan again */
} EdgePlan;

/* Parses the setting edge_tables. */
Status edge_parse_tables(Ctx *ctx, Scope *scope, Str text, SyncTables *out);
Status edge_plan(Ctx *ctx, Scope *scope, const EdgeSchemas *schemas, EdgePlan *out);

#endif
