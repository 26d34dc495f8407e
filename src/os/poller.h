// SPDX-License-Identifier: Apache-2.0
//
// Sockets that several threads wait on together. Each arrival of input wakes one of them, once.
// Thread-safe.
#ifndef DBASPOT_OS_POLLER_H
#define DBASPOT_OS_POLLER_H

#include "base/base.h"

#define POLLER_EVENTS_MAX 32u

typedef struct Poller {
    int fd;
    int wake_fd;
} Poller;

typedef struct PollerEvent {
    uint64_t key;
    bool has_ended;
} PollerEvent;

bool poller_open(Poller *self);
void poller_close(Poller *self);
/* Closing the socket ends this too. `key` is not 0. Watching a socket again reports the input that
   it still has. */
bool poller_watch(Poller *self, int fd, uint64_t key, bool is_new);
/* Returns how many sockets have new input or have ended. 0: the time has passed, or it was woken.
 */
uint32_t poller_wait(Poller *self, int timeout_ms, PollerEvent *out, uint32_t max);
/* Ends one wait, now or the next. Calls in a row may count as one. */
void poller_wake(Poller *self);

#endif
