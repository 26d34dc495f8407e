// SPDX-License-Identifier: Apache-2.0
//
// Blocking calls between nodes. A call borrows a connection, and keeps it while the other end holds
// state for it, which ends with the connection. Each connection has a thread at the serving node.
// A call to the node itself runs in the caller's thread, when its reply is awaited. On an event
// loop it fails with STATUS_TO_POOL where it would wait.
#ifndef DBASPOT_SHARD_RPC_CALL_H
#define DBASPOT_SHARD_RPC_CALL_H

#include "cluster/net/channel.h"
#include "shard/rpc/protocol.h"
#include "shard/shard_int.h"

typedef struct Branch Branch;

/* Zeros and `service` to begin with. One thread at a time. */
typedef struct Call {
    ShardService *service;
    const _Atomic bool *active; /* waiting ends when it turns false; may be NULL */
    int64_t deadline_ns;        /* and then; 0: never */
    bool keeps_channel;         /* between calls to one node, until it is closed */
    NodeId node;
    bool is_open; /* the other end holds state */
    StrBuf request;
    ByteReader reply; /* until the next call */

    Channel *channel;
    Branch *local;
    StrBuf buffer;
} Call;

/* Returns where the rest of the request goes. */
StrBuf *call_begin(Call *call, CallKind kind);
/* REQUIRES: the same node as before, while the call is open. */
void call_send(Call *call, NodeId to);
/* CALL_FAILED leaves the error in the context. */
CallResult call_receive(Ctx *ctx, Call *call);
/* Drops the connection and the buffers without waiting. The call can be used again. */
void call_close(Call *call);

struct ChannelPool *channel_pool_new(void);
void channel_pool_free(struct ChannelPool *pool);

// --- endpoint.c: the serving side ---------------------------------------------------------------

typedef struct Served {
    ShardService *service;
    Branch *branch;
    struct Participant *participant; /* of a call to a set */
    Coordinator *coordinator;        /* of a call to the leader or to a node */
    Scope *scope;                    /* of the call */
    SetHeader header;
    ByteReader body;
    StrBuf *reply;
} Served;

/* E_LEADER_CHANGED refuses the call. */
#define CALL_DEF(name, number, handler, target) Status handler(Ctx *ctx, Served *call);
#include "shard/rpc/calls.def"
#undef CALL_DEF

/* Returns the status that the reply holds. */
Status endpoint_serve(ShardService *service, Branch *branch, Str request, StrBuf *reply);
struct Endpoints *endpoints_new(void);
/* REQUIRES: the service is stopping. */
void endpoints_stop(struct Endpoints *endpoints);
void endpoints_free(struct Endpoints *endpoints);

#endif
