// SPDX-License-Identifier: Apache-2.0
//
// DECLARE BINARY, as the wire protocol sees it. In the extended protocol, Bind chooses the format
// instead. The session's thread.
#ifndef DBASPOT_SESSION_BINARY_CURSOR_H
#define DBASPOT_SESSION_BINARY_CURSOR_H

#include "session/session.h"

/* Whether the statement that runs is a FETCH from such a cursor. */
bool session_fetches_binary(const Session *session);

#endif
