// SPDX-License-Identifier: Apache-2.0
//
// Runs a statement on behalf of another: the queries of DDL, foreign keys and
// incremental views. The role, snapshot and audit mode have no default. The
// transaction's thread.
#ifndef DBASPOT_EXEC_INTERNAL_H
#define DBASPOT_EXEC_INTERNAL_H

#include "exec/exec.h"

#define INTERNAL_CURRENT_ROLE ((Oid)UINT32_MAX)

typedef enum InternalSnapshot {
    INTERNAL_SEES_GIVEN = 1, /* the environment's */
    INTERNAL_SEES_WRITES,    /* all that the running statement wrote; see txn_consequence_begin */
    INTERNAL_SEES_NEWEST,    /* also all commits so far, at any isolation level; it only reads */
} InternalSnapshot;

typedef enum InternalAudit {
    INTERNAL_AUDITED = 1, /* its tables are listed in the audit entry, under its role */
    INTERNAL_NOT_AUDITED,
} InternalAudit;

typedef struct InternalStatement {
    const PlannedStatement *plan; /* with its tables locked; NULL: `text` is planned and locked */
    Str text;
    Oid role; /* or INTERNAL_CURRENT_ROLE; see RoutineHooks.as_role */
    InternalSnapshot snapshot;
    InternalAudit audit;
    const Datum *params;
    const SqlType *param_types; /* for `text` */
    uint32_t params_count;
    const ExecSink *sink;
    WriteFeed *feed;        /* NULL: the sink does not write in the transaction */
    ExecCounters *counters; /* NULL: not counted */
} InternalStatement;

/* `env` gives the transaction and the resources. `rows_affected` may be NULL. Otherwise as
 * exec_run.
 */
Status exec_run_internal(Ctx *ctx, Scope *scope, const ExecEnv *env,
                         const InternalStatement *statement, uint64_t *rows_affected);

#endif
