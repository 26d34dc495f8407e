// SPDX-License-Identifier: Apache-2.0
//
// Blocking calls between nodes. A call opens a channel, and keeps it while the other end holds
// state for it, which ends with the channel.
// A call to the node itself runs in the caller's thread, when its reply is awaited. On an event
// loop it fails with STATUS_TO_POOL where it would wait.
#ifndef DBASPOT_SHARD_RPC_CALL_H
#define DBASPOT_SHARD_RPC_CALL_H

#include "shard/rpc/channel.h"
#include "shard/rpc/protocol.h"
#include "shard/shard_int.h"

typedef struct Branch Branch;

/* Zeros and `service` to begin with. One thread at a time. */
typedef struct Call {
    ShardService *service;
    const _Atomic bool *active;    /* waiting ends when it turns false; may be NULL */
    const _Atomic bool *cancel;    /* and when this turns true; may be NULL */
    int64_t deadline_ns;           /* and then; 0: never */
    void (*on_silence)(void *arg); /* after each LINE_POLL_MS without a reply; may be NULL */
    void *on_silence_arg;
    TxnWaker waker; /* for a local call that an event loop leaves waiting */
    NodeId node;
    bool is_open; /* the other end holds state */
    StrBuf request;
    ByteReader reply; /* until the next call */

    Lane lane;
    ShardLoop *loop; /* whose line its channels should use; may be NULL */
    Channel *channel;
    Branch *local;
    StrBuf buffer;
} Call;

/* Returns where the rest of the request goes. */
StrBuf *call_begin(Call *call, CallKind kind);
/* REQUIRES: the same node as before, while the call is open. */
void call_send(Call *call, NodeId to);
/* On an event loop, in place of call_send to another node; see channel_post. False: nothing is
   sent, since the loop has no line for it yet. A later call_send makes one. */
bool call_post(Call *call, NodeId to, TxnWaker waker);
/* After call_post: whether call_receive would return at once, and then whether with CALL_OK. */
bool call_has_reply(Call *call, bool *is_ok);
/* CALL_FAILED leaves the error in the context. */
CallResult call_receive(Ctx *ctx, Call *call);
/* Drops the channel and the buffers without waiting. The call can be used again. */
void call_close(Call *call);

// --- dispatch.c, inlets.c: the serving side -----------------------------------------------------

/* A reply begins with its CallResult, and whether the branch holds state. */
enum { REPLY_RESULT_AT, REPLY_IS_OPEN_AT, REPLY_HEADER_BYTES };

typedef enum TryState { TRY_FAILED, TRY_DONE, TRY_RUNNING } TryState;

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
#define CALL_DEF(name, number, handler, target, lane) Status handler(Ctx *ctx, Served *call);
#include "shard/rpc/calls.def"
#undef CALL_DEF

/* Returns the status that the reply holds. After STATUS_TO_POOL for another node's request, a
   thread must serve the same request again, and goes on where the event loop has stopped. */
Status endpoint_serve(ShardService *service, Branch *branch, Str request, StrBuf *reply);
struct Inlets *inlets_new(ShardService *service);
void inlets_add_loop(struct Inlets *self, ShardLoop *loop, uint32_t index);
/* Its lines go to the threads. */
void inlets_remove_loop(struct Inlets *self, ShardLoop *loop);
/* Begins to watch the lines that it has been given. */
void inlets_review_on_loop(struct Inlets *self, ShardLoop *loop);
void inlets_resume_on_loop(struct Inlets *self, ShardLoop *loop);
/* REQUIRES: the service is stopping. */
void inlets_stop(struct Inlets *self);
void inlets_free(struct Inlets *self);

#endif
