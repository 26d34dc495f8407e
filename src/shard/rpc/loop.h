// SPDX-License-Identifier: Apache-2.0
//
// An event loop's share of the calls between nodes. Each loop has a line of its own to each node
// that it calls, and it serves some of the other loops' lines. So a short call wakes no thread at
// either end. Pool threads may use these lines too. The loop's thread, unless stated.
#ifndef DBASPOT_SHARD_RPC_LOOP_H
#define DBASPOT_SHARD_RPC_LOOP_H

#include "shard/shard_int.h"

/* A line's socket. The loop polls it together with its clients' sockets, so that a message costs no
   system call beyond the one that reads it. */
struct LoopSocket {
    void (*on_input)(void *arg);
    void *arg;
    void *watch; /* NULL: the loop does not have it */
};

/* It stays until the service is freed. */
typedef struct ShardLoop {
    struct ShardLoop *next;
    ShardService *service;
    ShardLoopHost host;
    _Atomic bool needs_review; /* any thread */
    struct Outlet *unflushed;  /* those with requests that are not sent yet */
    /* Under the inlets' mutex. */
    struct Endpoint *_Atomic resumed; /* the calls whose wait has ended */
    bool has_left;
    StrBuf reply;
} ShardLoop;

/* NULL: this thread is no event loop, or it has left. */
ShardLoop *shard_own_loop(void);
void shard_loops_free(ShardService *service);
/* Makes the loop check which of its lines it should watch. Any thread. REQUIRES: it has not left.
 */
void shard_loop_request_review(ShardLoop *loop);

/* False: the loop cannot watch it. The watch is off at first. */
bool loop_socket_open(LoopSocket *socket, int fd);
void loop_socket_switch(const LoopSocket *socket, bool is_on);
/* Does nothing, on any thread, if it is not open. */
void loop_socket_close(LoopSocket *socket);

#endif
