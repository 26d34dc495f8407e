// SPDX-License-Identifier: Apache-2.0
//
// The links that carry relayed sessions. Each event loop opens one trunk to a node, and each
// session has a stream on it: bytes in both directions, with flow control of its own. A trunk is
// written once for each turn of the loop. Events never run inside the caller's own calls. The
// loop's thread.
#ifndef DBASPOT_SERVER_ROUTE_TRUNK_H
#define DBASPOT_SERVER_ROUTE_TRUNK_H

#include "cluster/cluster.h"
#include "server/conn.h"

typedef struct Stream Stream;
typedef struct Trunk Trunk;

typedef struct StreamEvents {
    void (*received)(Stream *stream);
    /* It is closed. `was_refused`: the other end has seen nothing of it. */
    void (*failed)(Stream *stream, bool was_refused);
    /* Output that had to wait is on its way. */
    void (*drained)(Stream *stream);
} StreamEvents;

struct Stream {
    const StreamEvents *events;
    void *owner;
    NodeId node;
    Str input;     /* received and not consumed; the owner advances it */
    StrBuf output; /* the owner appends, stream_flush sends */
    bool is_closed;
    /* The rest is trunk.c's. */
    Trunk *trunk;
    Stream *next_closed;
    uint32_t slot, serial;
    StrBuf buffer; /* holds `input` between events */
    size_t output_at;
    size_t window;         /* what may still be sent */
    size_t unacknowledged; /* what was received since the window was last widened */
    bool is_paused;
    bool is_question; /* the other end keeps nothing of it */
};

/* NULL: the trunk is not ready. Then loop_cluster_retry is called when an attempt to connect has
   ended, or else the next one can start at *retry_ns. */
Stream *stream_open(Loop *loop, NodeId node, const StreamEvents *events, void *owner,
                    int64_t *retry_ns);
/* For shard_serve_errand at that node. The answer comes in one event. NULL: the trunk is not ready.
 */
Stream *stream_ask(Loop *loop, NodeId node, Str request, const StreamEvents *events, void *owner);
/* No event follows; the memory lasts until the loop's next turn. NULL allowed. */
void stream_close(Stream *stream);
void stream_flush(Stream *stream);
size_t stream_unsent_bytes(const Stream *stream);
/* While it is paused, at most one window more arrives. */
void stream_set_reading(Stream *stream, bool reading);
/* Calls `take` at once with the input that the owner has left. */
void stream_deliver_again(Stream *stream, void (*take)(Stream *stream));
/* The trunk of a stream whose peer has not answered takes no new ones. */
void stream_retire_trunk(Stream *stream);
bool stream_is_retired(const Stream *stream);

/* Takes over a connection from another node, whose streams go to twin_accept. */
void trunks_adopt(Loop *loop, LinkSocket socket, NodeId from);
/* Gives up on the nodes that are down. */
void trunks_check_nodes(Loop *loop);
/* REQUIRES: all streams are closed. */
void trunks_close(Loop *loop);

#endif
