// SPDX-License-Identifier: Apache-2.0
//
// Sockets that several threads wait on together. One thread gets a socket that has input, and no
// other gets it until it is watched again. Thread-safe.
#ifndef DBASPOT_OS_POLLER_H
#define DBASPOT_OS_POLLER_H

#include "base/base.h"

typedef struct Poller {
    int fd, wake_fd;
} Poller;

bool poller_open(Poller *self);
void poller_close(Poller *self);
/* Closing the socket ends this too. `owner` is not NULL. */
bool poller_watch(Poller *self, int fd, void *owner, bool is_new);
/* The owner of a socket that has input or has ended. NULL: the time has passed, or it was woken. */
void *poller_wait(Poller *self, int timeout_ms);
/* Ends one wait, now or the next. Calls in a row may count as one. */
void poller_wake(Poller *self);

#endif
