// SPDX-License-Identifier: Apache-2.0
//
// Statement handles for in-process clients: prepared statements that have no name, and the point
// path, which reads or inserts one row without a request. One thread at a time, as for the session.
#ifndef DBASPOT_SESSION_SESSION_HANDLE_H
#define DBASPOT_SESSION_SESSION_HANDLE_H

#include "session/session.h"

typedef struct Prepared Prepared;

/* Parses, binds and plans a statement; release it with session_prepared_unref. An error aborts the
 * transaction. */
Status session_prepare_handle(Session *session, Str text, Prepared **out);
/* The same with parameter types (0: inferred). An error leaves the transaction as it was. */
Status session_prepare_typed(Session *session, Str text, const Oid *types, uint32_t count,
                             Prepared **out);
void session_prepared_unref(Prepared *prepared);
const PlannedStatement *prepared_plan(const Prepared *prepared);
const SqlType *prepared_params(const Prepared *prepared, uint32_t *count);
bool prepared_is_empty(const Prepared *prepared);
/* Runs it, and commits if no block is open. The statement and `params`, which have its types, must
 * outlive the request. REQUIRES: not empty. */
void session_start_prepared(Session *session, Prepared *prepared, const Datum *params);
/* Rows returned or changed by the statement whose completion the sink is being told of. */
uint64_t session_rows_affected(const Session *session);
/* For a routine whose handler catches the session's error, which is 57014: withdraws the request to
 * cancel. False if it cannot be caught, as when the session is being terminated. */
bool session_catch_cancel(Session *session);
const Settings *session_settings(const Session *session);
/* Before parameters are read: brings labels, names and the meaning of 'now' up to date. */
void session_begin_input(Session *session);
/* Rolls back the open transaction, if any. */
void session_txn_abort(Session *session);

typedef struct PointPath PointPath;
typedef enum PointKind { POINT_NONE, POINT_READ, POINT_INSERT } PointKind;

/* Lives in `scope`. `params` is read at each run. */
PointPath *point_path_new(Scope *scope, Session *session, Prepared *prepared, const Datum *params);
/* Which of the two calls below may follow, given the plan and the session's state. */
PointKind point_path_check(PointPath *path);
/* False: nothing was done, and the statement must run as a request. The row lies in `scope`. */
bool point_path_read(PointPath *path, Scope *scope, Batch *out);
bool point_path_insert(PointPath *path);

#endif
