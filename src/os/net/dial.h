// SPDX-License-Identifier: Apache-2.0
//
// Stream sockets for threads that block: listening, connecting, and passing bytes between two. The
// descriptors are non-blocking, for socket_send and socket_receive of os/socket.h. Any thread.
#ifndef DBASPOT_OS_NET_DIAL_H
#define DBASPOT_OS_NET_DIAL_H

#include "base/str.h"

typedef struct DialPeer {
    char host[64]; /* numeric */
    uint16_t port;
    bool is_own_account; /* see socket_peer_is_own_account */
} DialPeer;

/* On HOST:PORT, where port 0 takes a free one. *bound tells which. */
Status dial_listen(Ctx *ctx, const char *address, int *fd, DialPeer *bound);
/* -1 if nobody has connected within the time. */
int dial_accept(int listener, int timeout_ms, DialPeer *peer);
/* To HOST:PORT, or to the absolute path of a Unix socket. -1 if that fails. */
int dial_connect(const char *address, int timeout_ms);
/* -1 is allowed. */
void dial_close(int fd);
/* Copies in both directions until the server's side has ended, either has failed, or *stop is set.
   The end of the client's input is passed on. */
void dial_relay(int client, int server, const _Atomic bool *stop);

#endif
