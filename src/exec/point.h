// SPDX-License-Identifier: Apache-2.0
//
// The shortest way to a row: a prepared SELECT of plain columns of one row by its whole key, made
// ready once and run many times. A run encodes the key, gets the row and decodes it: no pipeline,
// no evaluation, no allocation beyond the scope. Used by one thread at a time.
#ifndef DBASPOT_EXEC_POINT_H
#define DBASPOT_EXEC_POINT_H

#include "sql/plan/plan.h"

typedef struct PointQuery PointQuery;

/* NULL if the statement is of another form. Lives in `scope`, no longer than the plan. */
PointQuery *point_query_new(Scope *scope, const PlannedStatement *statement,
                            const SessionInfo *session);
/* The row, if there is one; its values live as long as `scope` and the snapshot's view do. */
Status point_query_look(Ctx *ctx, Scope *scope, PointQuery *query, const Snapshot *snapshot,
                        const Datum *params, Batch *out);
/* The same as flat vectors that own their bytes in `scope`. */
Status point_query_run(Ctx *ctx, Scope *scope, PointQuery *query, const Snapshot *snapshot,
                       const Datum *params, Batch *out);
/* The index, or primary key, by which it finds the row. */
Oid point_query_index(const PointQuery *query);

#endif
