// SPDX-License-Identifier: Apache-2.0
//
// A session and its waits for locks: how long they may take, and the locks that SQL functions ask
// for. Private to this room. The session's thread.
#ifndef DBASPOT_API_SESSION_LOCKS_H
#define DBASPOT_API_SESSION_LOCKS_H

#include "session/session.h"
#include "txn/advisory.h"

/* When a time of `timeout` from now on is over (clock_mono_ns); INT64_MAX: there is no limit. */
int64_t session_deadline_of(const Session *session, SettingId timeout);
/* From here a wait for a lock counts against lock_timeout; session_lock_wait_end stops that. */
void session_lock_wait_begin(Session *session);
void session_lock_wait_end(Session *session);

#endif
