// SPDX-License-Identifier: Apache-2.0
//
// A query whose rows are computed as they are fetched: that of a cursor, of a portal with a row
// limit, or of a loop in a routine. It reads at the snapshot with which it was opened, and waits
// for locks in place. The rows go to a store, from which they can be read again. The session's
// thread, on the pool.
#ifndef DBASPOT_SESSION_OPEN_QUERY_H
#define DBASPOT_SESSION_OPEN_QUERY_H

#include "exec/result_store.h"
#include "session/session.h"
#include "storage/table/table.h"

typedef struct OpenQuery OpenQuery;

typedef struct OpenQueryOptions {
    /* These live as long as the query's scope. */
    const PlannedStatement *statement;
    const Datum *params;
    ResultStore *rows;
    bool outlives_transaction; /* the rest is computed before the transaction ends */
} OpenQueryOptions;

/* The setting, but never so much that one operator could leave the others nothing. */
size_t session_work_mem(const Session *session);
/* Where the session's temporary files lie, and the limits that they count against. */
TempPlace session_temp_place(Session *session);
/* An empty store within work_mem. */
ResultStore *session_result_store(Session *session, Scope *scope);

/* False if the SELECT had better run to its end at once. */
bool open_query_suits(const Session *session, const PlannedStatement *statement);
/* The same for a cursor, which must not raise the errors of its rows when it opens. */
bool open_query_suits_cursor(const Session *session, const PlannedStatement *statement);
/* As open_query_suits, as far as the plan decides it, also on a follower. */
bool open_query_pays(const Session *session, const PlannedStatement *statement);
/* Within the statement whose snapshot it keeps. It is closed with `scope`. */
Status open_query_new(Session *session, Scope *scope, const OpenQueryOptions *options,
                      const Snapshot *snapshot, OpenQuery **out);
/* Runs until the store has `rows` rows or the query ends. `query` may be NULL. REQUIRES: no
   statement of the current frame is open. */
Status open_query_fill(OpenQuery *query, uint64_t rows);

/* Before DDL: the session's queries read what they still need from tables. */
Status open_queries_read_ahead(Session *session);
/* After DDL: 55006 if it has given a new relation to a table of a query that still runs routines.
 */
Status open_queries_check_ddl(Session *session, const AstNode *ddl);
/* Before a commit, or a routine's rollback: those that outlive the transaction compute all their
 * rows. */
Status open_queries_complete(Session *session);
/* Before the transaction ends: the others give up. */
void open_queries_end(Session *session);

#endif
