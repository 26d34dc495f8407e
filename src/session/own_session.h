// SPDX-License-Identifier: Apache-2.0
//
// A session of the node's own: what it does with its tables by itself, it does by the statements
// that users have for it. Blocks the calling thread. One thread at a time.
#ifndef DBASPOT_API_OWN_SESSION_H
#define DBASPOT_API_OWN_SESSION_H

#include "os/thread.h"
#include "session/node_state.h"

typedef struct OwnSession {
    Session *session;
    Event woken;
    _Atomic bool *caller_cancel; /* if set, cancels its statements too */
} OwnSession;

/* A role that may do everything; empty: there is none. Lives as long as the catalog's handle. */
Str own_session_role(const Catalog *catalog);
/* `out` must stay where it is. `sink` may be empty. */
Status own_session_open(Ctx *ctx, Node *node, Str role, Str database, Str name,
                        const SessionSink *sink, OwnSession *out);
/* The same as a login of a role, whose limits and default settings apply. Its backend_pid is at
   least ACTIVITY_OWN_PID_MIN. The caller enforces its timeouts with session_cancel_overdue. */
Status own_session_log_in(Ctx *ctx, Node *node, SessionOptions options, OwnSession *out);
/* A superuser's session in the table's database that is charged to its owner; see session_work_for.
   Keeps `own->session` if that is such a one, and else closes it. It is NULL after a failure. */
Status own_session_open_for(Ctx *ctx, Node *node, const Catalog *catalog, const Object *table,
                            Str name, OwnSession *own);
/* "VERB schema.name": the status of it, with its error in the session's ctx. */
Status own_session_run(OwnSession *own, const char *verb, const Object *schema,
                       const Object *object);

/* The same with more text after the name. */
Status own_session_run_with(OwnSession *own, const char *verb, const Object *schema,
                            const Object *object, const char *rest);

/* Steps the request that was started, until it has ended or waits for COPY data. */
Status own_session_finish(OwnSession *own);
Status own_session_query(OwnSession *own, const char *sql);

/* Moves the last statement's error into `ctx`, unless it only means that the statement must be
   tried again: its table was locked, changed or dropped, or the node lost its leadership. */
void own_session_report(OwnSession *own, Ctx *ctx);

/* Cancels another thread's session, which the mutex guards, until that thread has ended. */
void own_session_cancel_until(Event *ended, Mutex *mutex, Session *const *session);

#endif
