// SPDX-License-Identifier: Apache-2.0
//
// Enforces the time limits of work that no event loop watches. Its thread starts with the first
// limit. One thread at a time.
#ifndef DBASPOT_OS_WATCHDOG_H
#define DBASPOT_OS_WATCHDOG_H

#include "base/str.h"

typedef struct Watchdog Watchdog;

/* Cancels what is overdue, and returns the next deadline; INT64_MAX: none. Any thread. */
typedef int64_t (*WatchdogCheck)(void *arg, int64_t now_ns);

/* Call it when running work has got a deadline. *watchdog is NULL at first. */
void watchdog_arm(Watchdog **watchdog, WatchdogCheck check, void *arg);
/* After it, nothing is cancelled until the next watchdog_arm. */
void watchdog_disarm(Watchdog *self);
/* `self` may be NULL. */
void watchdog_free(Watchdog *self);

#endif
