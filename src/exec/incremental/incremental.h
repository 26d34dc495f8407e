// SPDX-License-Identifier: Apache-2.0
//
// Incremental materialized views; README.md explains the design. Writers log their changes, readers
// apply the log privately, and a fold applies it to the stored rows. The session's thread.
#ifndef DBASPOT_EXEC_INCREMENTAL_INCREMENTAL_H
#define DBASPOT_EXEC_INCREMENTAL_INCREMENTAL_H

#include "exec/exec.h"

/* Logs one writer's changes for the views of its table. */
typedef struct ChangeLog ChangeLog;
/* NULL if no view reads the table. */
ChangeLog *change_log_new(Scope *scope, const ExecEnv *env, const Table *table);
/* `rows` starts with the new row, the old row, or both in that order. */
Status change_log_add(Ctx *ctx, Txn *txn, ChangeLog *log, ModifyKind kind, const Batch *rows);

/* Overlays that a transaction's next statement can extend. They end with `scope`. */
typedef struct KeptOverlays KeptOverlays;
KeptOverlays *kept_overlays_new(Scope *scope);

/* What brings the statement's incremental views up to env->snapshot; NULL if they are current. */
Status incremental_overlays(Ctx *ctx, Scope *scope, const PlannedStatement *statement,
                            const ExecEnv *env, const SnapshotOverlay **out);
/* Brings the stored rows up to env->snapshot in env->txn. REQUIRES: other folds are locked out, and
   the snapshot was taken after that lock and after `floor` (txn_append_floor). */
Status incremental_fold(Ctx *ctx, Scope *scope, const ExecEnv *env, const Table *view,
                        Timestamp floor);

/* 0A000 with the reason if the view's query cannot be maintained, or else `index` (may be NULL). */
Status incremental_check(Ctx *ctx, Scope *scope, const ExecEnv *env, const Table *view,
                         const Index *index);
/* Raises that error; `what` is a plural noun or an SQL clause. */
Status incremental_refuse(Ctx *ctx, const char *what);

#endif
