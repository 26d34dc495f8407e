// SPDX-License-Identifier: Apache-2.0
//
// A caller's stream on one of the lines to another node. It has at most one request under way. A
// channel belongs to one thread at a time; the lines are shared.
#ifndef DBASPOT_SHARD_RPC_CHANNEL_H
#define DBASPOT_SHARD_RPC_CHANNEL_H

#include "cluster/net/line.h"
#include "shard/shard_int.h"

/* Each has its own line, so that neither rows nor leases wait behind bulk data. */
typedef enum Lane { LANE_ROWS, LANE_BULK, LANE_CONTROL } Lane;

typedef struct Channel Channel;

struct Lines *lines_new(ShardService *service);
/* REQUIRES: all channels have ended. */
void lines_free(struct Lines *lines);

/* NULL: the node cannot be reached, or patience has run out. */
Channel *channel_open(struct Lines *lines, NodeId node, Lane lane, Patience patience);
/* After false, the channel can only be closed. */
bool channel_send(Channel *self, Str request, Patience patience);
/* Replaces the contents of `reply`. */
bool channel_receive(Channel *self, StrBuf *reply, Patience patience);
/* For one whose other end has said that it holds nothing. */
void channel_release(Channel *self);
/* Ends whatever the other end holds, and never waits. NULL allowed. */
void channel_close(Channel *self);

#endif
