// SPDX-License-Identifier: Apache-2.0
//
// When a session's transactions lock the rows that they write (dbaspot.concurrency): as they go, or
// at the commit. Private to this room; the session's thread.
#ifndef DBASPOT_API_SESSION_CONCURRENCY_H
#define DBASPOT_API_SESSION_CONCURRENCY_H

#include "session/session_int.h"

/* Before a statement that may write. */
void concurrency_choose(Session *session);
/* Only its part that passes lock_timeout on to the shards. */
void concurrency_limit_waits(Session *session);
/* A transaction has lost to another one. */
void concurrency_note_lost(Session *session);
/* One that has written has committed. */
void concurrency_note_won(Session *session);

bool concurrency_is_optimistic(const Session *session);

#endif
