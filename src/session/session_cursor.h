// SPDX-License-Identifier: Apache-2.0
//
// Cursors of SQL: DECLARE, FETCH, MOVE and CLOSE. A cursor is a portal whose rows are kept;
// session_run.c runs its query, session_txn.c ends it with its transaction. See session_int.h.
#ifndef DBASPOT_API_SESSION_CURSOR_H
#define DBASPOT_API_SESSION_CURSOR_H

#include "session/session_int.h"

/* DECLARE: the run goes on with the cursor's query. */
Status session_declare_cursor(Session *session, Run *run);
/* The query has run: the cursor stands. */
Status session_cursor_ready(Session *session, Run *run);
/* For a portal that has only rows and no statement: Execute then fetches from it. */
void session_cursor_make_executable(Portal *portal);
Status session_fetch(Session *session, Run *run);
Status session_close_cursor(Session *session, const AstClose *ast);
/* 34000 if there is none. */
Portal *session_cursor_find(Session *session, Str name);
/* True if the portal was opened while the savepoint, or one inside it, stood. */
bool portal_is_within(const Portal *portal, const Savepoint *savepoint);
/* COMMIT keeps the cursors WITH HOLD, ROLLBACK TO closes what was declared since. */
void session_keep_cursors(Session *session);
void session_close_cursors_since(Session *session, const Savepoint *savepoint);

#endif
