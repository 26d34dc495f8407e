// SPDX-License-Identifier: Apache-2.0
//
// What the event loop does not offer for connected sockets: how long silence is borne, and who is
// at the other end. Any thread.
#ifndef DBASPOT_OS_SOCKET_H
#define DBASPOT_OS_SOCKET_H

#include "base/str.h"

typedef struct KeepAlive {
    int idle_s; /* of silence, until the peer is asked */
    int interval_s;
    int count;      /* questions without an answer */
    int timeout_ms; /* of sent data without a confirmation; 0: the system's */
} KeepAlive;

/* What the system does not know is left as it is. */
void socket_keep_alive(int fd, const KeepAlive *options);
/* The name of the system's user whose process is connected; empty if unknown. */
Str socket_peer_user(int fd, Scope *scope);
/* Whether the other end belongs to this process's account, and is a Unix socket or a TCP socket of
   this network namespace. False if the kernel cannot tell. */
bool socket_peer_is_own_account(int fd);

/* For threads that block on one non-blocking socket. Each waits up to the timeout and returns the
   bytes moved: 0 if the time passed, -1 if the connection has ended. */
int64_t socket_send(int fd, Str bytes, int timeout_ms);
int64_t socket_receive(int fd, char *buffer, size_t size, int timeout_ms);
/* After the first, the second is socket_receive with that timeout, in one system call. */
bool socket_wait_in_receive(int fd, int timeout_ms);
int64_t socket_receive_waiting(int fd, char *buffer, size_t size);
/* Ends the connection, and all waits on it. The socket must still be closed. */
void socket_shut_down(int fd);

#endif
