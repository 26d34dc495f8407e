// SPDX-License-Identifier: Apache-2.0
//
// Which tables an edge holds, and the statements that make them match the centre's.
// Pure functions.
#ifndef DBASPOT_EDGE_SCHEMA_H
#define DBASPOT_EDGE_SCHEMA_H

#include "sync/message.h"

/* Owns the synced tables and runs their definitions, unless the database is a tenant's. */
/* A row for each column, and for each check, of the multi-writer tables that the role can read; all
   values are text. */
extern const char edge_columns_query[], edge_checks_query[];
/* The schema and name of each multi-writer table that the role cannot read. */
extern const char edge_revoked_query[];

typedef ARRAY(Str) TextList;

typedef struct EdgeSchemas {
    SyncTables wanted;              /* none: all */
    TextList columns[2], checks[2]; /* of those queries by SyncSide, in one list each */
    TextList revoked;               /* at the centre */
    uint64_t centre_site;
} EdgeSchemas;

/* What becomes of a table if a statement fails. */
typedef enum StepNeed {
    STEP_NEEDED,   /* it cannot take all of the centre's rows */
    STEP_REPORTED, /* it is synced, but the centre alone enforces a check */
    STEP_DEFERRED, /* nothing: the rows may have to be synced first */
} StepNeed;

typedef struct EdgeStep {
    const char *sql;
    StepNeed need;
} EdgeStep;

typedef struct EdgeTable {
    SyncTable name;
    const char *problem;   /* why it cannot be synced; else NULL */
    bool is_abandoned;     /* only the edge has it, and edge_tables does not ask for it */
    bool is_revoked;       /* the centre has it, and the edge's role may not read it */
    bool exists;           /* at the edge */
    bool has_policies;     /* for the edge's role at the centre */
    uint64_t identity;     /* a hash of its oids at both sites, its filter and has_policies */
    ARRAY(EdgeStep) steps; /* if there are any, run them and plan again */
} EdgeTable;

typedef ARRAY(EdgeTable) EdgePlan;

/* Parses the setting edge_tables. */
Status edge_parse_tables(Ctx *ctx, Scope *scope, Str text, SyncTables *out);
EdgePlan edge_plan(Scope *scope, const EdgeSchemas *schemas);
/* A query for a superuser. Its rows are the statements that give `role` the planned tables, their
   conflict functions and their schemas. It holds no SQL of the centre's. */
const char *edge_handover_query(Scope *scope, const EdgePlan *plan, Str role);

#endif
