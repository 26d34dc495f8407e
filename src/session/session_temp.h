// SPDX-License-Identifier: Apache-2.0
//
// A session's temporary tables at the end of its transactions and its own: ON COMMIT DROP and
// DELETE ROWS, DISCARD TEMP. Private to this room; one thread at a time.
#ifndef DBASPOT_API_SESSION_TEMP_H
#define DBASPOT_API_SESSION_TEMP_H

#include "session/session_int.h"

/* What temporary tables want before a commit; no work if there are none. */
Status session_temp_before_commit(Session *session);
/* Drops all that is temporary, in the transaction that is open. */
Status session_temp_drop(Session *session);
/* The same when the session ends. */
void session_temp_close(Session *session);

/* What DDL runs in (session_utility.c); `text`: what its locations point into. */
void session_ddl_env(Session *session, Str text, const Snapshot *snapshot, BindEnv *bind,
                     DdlEnv *out);

#endif
