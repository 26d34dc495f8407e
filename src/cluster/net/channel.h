// SPDX-License-Identifier: Apache-2.0
//
// An authenticated connection between two nodes for a thread that may block. Each message is its
// length (8 bytes) and its bytes; TLS protects them. One thread at a time.
#ifndef DBASPOT_CLUSTER_NET_CHANNEL_H
#define DBASPOT_CLUSTER_NET_CHANNEL_H

#include "cluster/cluster.h"

typedef struct Channel Channel;

/* Asked about ten times a second while a call waits; false ends the call. */
typedef struct Patience {
    bool (*holds)(void *arg);
    void *arg;
} Patience;

/* NULL: the node cannot be reached. */
Channel *channel_connect(Cluster *cluster, NodeId to, Patience patience);
Channel *channel_adopt(LinkSocket socket);
/* NULL allowed. */
void channel_close(Channel *channel);

/* After false, the channel can only be closed. */
bool channel_send(Channel *channel, Str message, Patience patience);
/* The message lies in `buffer`, whose contents are replaced. The peer must not send a second one
   before it gets an answer. */
bool channel_receive(Channel *channel, StrBuf *buffer, Patience patience, Str *out);

#endif
