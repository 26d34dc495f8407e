// SPDX-License-Identifier: Apache-2.0
//
// Statements on sharded tables that a follower runs itself: as their coordinator (txn/delegated.h),
// or at `eventual` consistency on the nearest replicas. Private to this layer.
#ifndef DBASPOT_SESSION_ROUTE_DELEGATION_H
#define DBASPOT_SESSION_ROUTE_DELEGATION_H

#include "copy/copy_in.h"
#include "session/session_int.h"
#include "txn/delegated.h"

/* Whether the session's state and settings let this node coordinate its transaction. */
bool delegation_suits_session(const Session *session);
/* Whether the statement needs nothing that only the leader has. The plan may be unoptimised. */
bool delegation_suits_plan(const Session *session, const PlannedStatement *plan);
/* False if it may remove a key while a cursor is open. WHERE CURRENT OF follows such changes, and
   the record of them does not go along to the leader. */
bool delegation_suits_cursors(const Session *session, const PlannedStatement *plan);
/* Both, and the node holds a delegation for its tables or the transaction is delegated already. */
bool delegation_admits(Session *session, const PlannedStatement *plan);
bool delegation_admits_call(Session *session);

/* Whether it may read a sharded table. */
bool delegation_reaches_shards(const Session *session, const PlannedStatement *plan);

/* The steps of a planned statement in a cluster. The first comes before its table locks and may
   return STATUS_TO_POOL; the second follows them and may pin a newer catalog. */
Status delegation_enter(Session *session, const PlannedStatement *plan, bool on_pool);
Status delegation_validate(Session *session, const PlannedStatement *plan);
/* Whether it may start on an event loop although it uses shards. */
bool delegation_suits_loop(const Session *session, const PlannedStatement *plan);
/* Whether nothing is to be sent before the statement has ended. */
bool delegation_holds_rows(const Session *session, const PlannedStatement *plan);
/* After txn_statement_begin, and after the statement's work, whatever `st` it ended with. Without a
   `run`, the statement is not offered to the node that leads its shard. */
Status delegation_begin(Session *session, Run *run, const PlannedStatement *plan);
Status delegation_end(Session *session, Status st);
/* Around routines that no statement encloses: those of CALL, and deferred triggers. */
Status delegation_begin_call(Session *session);
Status delegation_end_call(Session *session, TxnSavepoint start, Status st);
/* Before a statement of a routine; delegation_end follows it. */
Status delegation_begin_nested(Session *session, const PlannedStatement *plan);
/* Before a statement that a foreign key runs. */
Status delegation_admit_consequence(Session *session, const PlannedStatement *plan);
/* After a running statement has locked a partition that its plan does not name. */
Status delegation_admit_partition(Session *session, Oid partition);
/* Before and after txn_statement_begin for the deferred checks of a commit. */
Status delegation_enter_checks(Session *session);
Status delegation_begin_checks(Session *session);

static inline bool session_coordinates(const Session *session)
{
    return session->txn && txn_is_delegated(session->txn);
}

/* For CALL and COPY, before they look at the catalog. */
Status delegation_enter_unplanned(Session *session);
/* A COPY that runs routines keeps its input, and starts again on the leader if they need that or
   the input grows too large. Any other cannot move once it has begun with the client, so the first
   function moves it if it might have to. The second follows txn_statement_begin. `in` is NULL for
   COPY TO. */
Status delegation_admit_copy(Session *session, const PlannedStatement *plan, const CopyIn *in);
Status delegation_begin_copy(Session *session, const PlannedStatement *plan, const CopyIn *in);
Status delegation_check_copied(Session *session);
/* After the statement has ended with `st`. */
void delegation_end_copy(Session *session, Run *run, Status st);
/* Its request has failed between two pieces of input, which it still keeps. */
void delegation_fail_copy(Session *session);

#endif
