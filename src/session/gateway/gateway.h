// SPDX-License-Identifier: Apache-2.0
//
// What a front end that pools sessions needs beyond session.h. It is called between a session's
// requests.
#ifndef DBASPOT_SESSION_GATEWAY_GATEWAY_H
#define DBASPOT_SESSION_GATEWAY_GATEWAY_H

#include "session/session.h"

/* Prepares the session for an unrelated request. False if it differs from a new one by more than
 * `statements_count` statements that the protocol prepared. */
bool session_recycle(Session *session, uint32_t statements_count);

#endif
