// SPDX-License-Identifier: Apache-2.0
//
// Transactions that lost to another one, run again on a new snapshot: what a REPEATABLE READ or
// SERIALIZABLE transaction has done so far (dbaspot.retry), or a statement on its own that has
// written without locks, is kept with a hash of what the client was told. If all of it comes out
// the same, the client need not know. A statement on its own is also run again after a set's leader
// has changed. Private to this room; the session's thread.
#ifndef DBASPOT_API_SESSION_REPLAY_H
#define DBASPOT_API_SESSION_REPLAY_H

#include "session/session_int.h"

typedef struct Replay Replay;

/* With the session. */
void replay_begin(Session *session);
/* What the transaction does is kept. */
bool replay_is_wanted(const Session *session);
/* A statement begins to give its rows, or begins again. */
void replay_forget_rows(Session *session);
/* The client is told of these. */
void replay_note_rows(Session *session, const Batch *batch, uint32_t columns_count);
/* The request's statement has run well. */
void replay_note_statement(Session *session);
/* The current transaction must not be run again. */
void replay_forbid(Session *session);
/* The transaction has ended. */
void replay_end(Session *session);

/* After a failure: whether the transaction may be run again. If so, the error waits for the
   outcome; the next call is replay_run, on a thread that may block. */
bool replay_is_possible(Session *session, bool at_commit);
/* Runs all that was kept; then the statement that failed, or the commit, may be tried again. Else
   the error is raised after all. */
Status replay_run(Session *session);
/* After a failure that is not replayed: whether it came from a change of leader, and the statement
   is all that its transaction has done and can be done twice. */
bool replay_may_start_over(const Session *session);
/* True once a transaction has been run again, until it ends. */
bool replay_is_repeating(const Session *session);

#endif
