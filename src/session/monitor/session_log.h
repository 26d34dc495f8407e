// SPDX-License-Identifier: Apache-2.0
//
// What a session writes to the server's log for log_statement and log_lock_waits. The session's
// thread, unless a function says otherwise.
#ifndef DBASPOT_SESSION_MONITOR_SESSION_LOG_H
#define DBASPOT_SESSION_MONITOR_SESSION_LOG_H

#include "session/session.h"
#include "sql/ast.h"

/* Between statements. Takes the node's new settings for logging where the session has its old
   values, so that a reload reaches the connections of a pool. */
void session_log_follow_reload(Session *session);

/* Before the request's next statement runs. */
void session_log_statement(Session *session, const AstNode *ast, Str text);
/* Around a wait for a lock. Ending none does nothing. */
void session_log_wait_begin(Session *session);
void session_log_wait_end(Session *session);
/* When the wait will have to be reported; INT64_MAX: never. Any thread. */
int64_t session_log_deadline_ns(const Session *session);
/* Reports the wait if that time has come. Any thread. */
void session_log_overdue(Session *session, int64_t now_ns);

#endif
