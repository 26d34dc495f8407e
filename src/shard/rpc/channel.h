// SPDX-License-Identifier: Apache-2.0
//
// A caller's stream on one of the lines to another node. It has at most one request under way. A
// channel belongs to one thread at a time; the lines are shared.
#ifndef DBASPOT_SHARD_RPC_CHANNEL_H
#define DBASPOT_SHARD_RPC_CHANNEL_H

#include "cluster/net/line.h"
#include "shard/rpc/loop.h"
#include "txn/remote.h"

/* Each has its own line, so that neither rows nor leases wait behind bulk data. */
typedef enum Lane { LANE_ROWS, LANE_BULK, LANE_CONTROL } Lane;

typedef struct Channel Channel;

struct Lines *lines_new(ShardService *service);
/* REQUIRES: all channels have ended. */
void lines_free(struct Lines *lines);

/* With `loop`, on that loop's line. NULL: the node cannot be reached, or patience has run out. */
Channel *channel_open(struct Lines *lines, NodeId node, Lane lane, ShardLoop *loop,
                      Patience patience);
/* After false, the channel can only be closed. */
bool channel_send(Channel *self, Str request, Patience patience);
/* Replaces the contents of `reply`. */
bool channel_receive(Channel *self, StrBuf *reply, Patience patience);
/* For one whose other end has said that it holds nothing. */
void channel_release(Channel *self);
/* Ends whatever the other end holds, and never waits. NULL allowed. */
void channel_close(Channel *self);

// --- on an event loop: none of these waits ------------------------------------------------------

/* NULL: the loop's line to that node is not connected. */
Channel *channel_try_open(struct Lines *lines, NodeId node, ShardLoop *loop);
/* The loop whose line it is on, or NULL. Any thread. */
const ShardLoop *channel_loop(const Channel *self);
/* The request goes out with lines_flush. The waker is called, on any thread, when channel_receive
   would no longer wait. */
void channel_post(Channel *self, Str request, TxnWaker waker);
/* False: channel_receive would wait. *reply is empty if the channel is lost. Any thread. */
bool channel_peek(Channel *self, Str *reply);
void lines_flush(ShardLoop *loop);
/* Frees its retired lines, and watches those again on which it awaits replies. */
void lines_review_on_loop(struct Lines *lines, const ShardLoop *loop);
/* Its lines are left to the threads. */
void lines_remove_loop(struct Lines *lines, const ShardLoop *loop);

#endif
