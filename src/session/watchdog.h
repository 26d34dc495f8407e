// SPDX-License-Identifier: Apache-2.0
//
// Enforces the time limits of a session that no server's event loop watches. Its thread starts with
// the first statement that has a limit. The session's thread.
#ifndef DBASPOT_SESSION_WATCHDOG_H
#define DBASPOT_SESSION_WATCHDOG_H

#include "session/session.h"

typedef struct Watchdog Watchdog;

/* Call it when a running statement has got a deadline. *watchdog is NULL at first. */
void watchdog_arm(Watchdog **watchdog, Session *session);
/* After it, nothing is cancelled until the next watchdog_arm. */
void watchdog_disarm(Watchdog *self);
/* `self` may be NULL. */
void watchdog_free(Watchdog *self);

#endif
