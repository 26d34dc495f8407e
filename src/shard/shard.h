// SPDX-License-Identifier: Apache-2.0
//
// Sharding on one node of a cluster: its replicas of the sets, the calls that it serves, and, while
// it leads the home group, the coordinator of distributed transactions. The server connects these
// functions to the home group's ClusterHost.
#ifndef DBASPOT_SHARD_SHARD_H
#define DBASPOT_SHARD_SHARD_H

#include "cluster/cluster.h"
#include "monitor/events.h"

typedef struct ShardService ShardService;

/* *home is set later, before any other call. Of `host`, only the log is used. */
ShardService *shard_service_new(const Settings *settings, Cluster *const *home,
                                const ClusterHost *host);
Status shard_service_start(Ctx *ctx, ShardService *service);
/* Begins to hand over the leadership of its sets and of the home group, which then stops the node.
   With a log archive, that first waits for the sets (backup/last_cut.h), unless it is repeated. */
void shard_service_retire(ShardService *service);
/* Before the home group is closed, and after it. */
void shard_service_stop(ShardService *service);
void shard_service_free(ShardService *service);

ShardControl shard_attach(ShardService *service, Node *node);
Status shard_lead(Ctx *ctx, ShardService *service);
/* Work of the node's sessions on sharded tables fails from now on. */
void shard_detach(ShardService *service);
/* Of followers, for a planned transfer of the home group's leadership. */
uint32_t shard_count_transactions(ShardService *service);
void shard_accept(ShardService *service, LinkSocket socket, NodeId from, bool is_for_loop);
const char *shard_vetoes_removal(ShardService *service, NodeId id);
/* Why a node of that region must not join yet, in `scope`; NULL: it may. */
const char *shard_vetoes_region(ShardService *service, Scope *scope, const char *region);

/* The cluster as this node sees it, in `scope`. It does not block, and needs no quorum. */
void shard_health(ShardService *service, Scope *scope, ClusterHealth *out);
/* Time since the most backward archive of a set that this node leads was up to date. */
double shard_archive_lag_seconds(ShardService *service);
/* The calls to other nodes that have read, locked, written or committed rows. */
uint64_t shard_row_calls_count(const ShardService *service);
/* Those that it has served as the home leader, for the transactions of followers. */
uint64_t shard_leader_calls_count(const ShardService *service);
/* Adds to the event log, soon and if a leader can be reached. The message is copied. */
void shard_add_event(ShardService *service, ClusterEvent event);

typedef struct LoopSocket LoopSocket;

/* What an event loop does for the lines that it reads. Its own thread, unless stated. */
typedef struct ShardLoopHost {
    void *arg;
    /* Makes the loop call shard_resume_loop. Any thread. */
    void (*wake)(void *arg);
    /* Returns a watch that is off, or NULL. The descriptor becomes non-blocking. */
    void *(*open_watch)(void *arg, int fd, LoopSocket *socket);
    /* While it is on and the socket has input or has ended, the loop calls shard_read_socket. */
    void (*switch_watch)(void *watch, bool is_on);
    /* The descriptor may be closed right after this. */
    void (*close_watch)(void *watch);
} ShardLoopHost;

/* From now on the calling thread must not wait for the network. The loops are numbered from 0. */
void shard_enter_loop(ShardService *service, ShardLoopHost host, uint32_t index);
void shard_read_socket(LoopSocket *socket);
/* Does what other threads have left for the loop. */
void shard_resume_loop(void);
/* Sends the requests that its statements have left. Call it before the loop sleeps. */
void shard_flush_loop(void);
/* Closes its watches. */
void shard_leave_loop(void);
/* After each step of a session on an event loop: a request whose answer would let the statement go
   on there. It is empty if there is none, and valid until the next step. */
Str shard_take_errand(NodeId *node);
/* Likewise: the nanoseconds after which the statement could go on there; 0: none. */
int64_t shard_take_pause(void);
/* Likewise: if the session with this wake argument awaits replies, it is woken for each, and should
   be stepped again at the returned time at the latest; 0: it awaits none. */
int64_t shard_take_parked(const void *wake_arg);
/* At that node. It does not block; the answer stays empty if it would have to. */
void shard_serve_errand(ShardService *service, Str request, StrBuf *answer);
/* For the thread's next steps; take it back with an empty one. */
void shard_lend_answer(Str answer);

#endif
