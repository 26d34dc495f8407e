// SPDX-License-Identifier: Apache-2.0
//
// An authenticated connection between two nodes, for threads that may block. It carries the
// messages of many streams (piece.h), and TLS protects them. Any threads may send; one at a time
// receives.
#ifndef DBASPOT_CLUSTER_NET_LINE_H
#define DBASPOT_CLUSTER_NET_LINE_H

#include "cluster/cluster.h"
#include "cluster/net/piece.h"

#define LINE_POLL_MS 100

typedef struct Line Line;

/* Asked after each LINE_POLL_MS without progress; false ends the wait. */
typedef struct Patience {
    bool (*holds)(void *arg);
    void *arg;
} Patience;

/* NULL: the node cannot be reached. */
Line *line_connect(Cluster *cluster, NodeId to, LinkPurpose purpose, Patience patience);
Line *line_adopt(LinkSocket socket);
/* REQUIRES: nobody uses it any more. */
void line_free(Line *line);
int line_fd(const Line *line);
/* Lets line_receive wait again after an event loop has made the socket non-blocking. */
bool line_allow_waits(Line *line);
/* Both ends find that it has ended. */
void line_cut(Line *line);

/* False: it has ended, perhaps because patience ran out with the message half sent. */
bool line_send(Line *line, PieceHead head, Str message, Patience patience);
/* Only queues the message, for line_flush or the next use of the line. */
void line_post(Line *line, PieceHead head, Str message);
/* Ends the stream, and never waits. If the socket is full, this goes out with the next use of the
   line, or with line_flush, which does not wait either. */
void line_send_close(Line *line, uint32_t stream);
void line_flush(Line *line);
/* Passes on all that has come. A line from line_connect can wait up to LINE_POLL_MS for that. If
   `take` refuses a piece, the line is cut. False: it has ended. */
bool line_receive(Line *line, bool waits, bool (*take)(void *arg, const Piece *piece), void *arg);
/* For the receiver: whether its last call may have left input in the socket. */
bool line_may_have_more(const Line *line);

#endif
