// SPDX-License-Identifier: Apache-2.0
//
// dbaspot.read_timestamp, for the files of a session: its value, and transactions that read at
// it. One thread a session.
#ifndef DBASPOT_API_SESSION_PAST_H
#define DBASPOT_API_SESSION_PAST_H

#include "session/session_int.h"

/* The setting's value as it is kept: in UTC, whatever the session's zone is later. */
Status session_past_value(Session *session, Str value, Str *out);
/* Makes a new transaction read at it, if it is set. */
Status session_past_begin(Session *session);

#endif
