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
Line *line_connect(Cluster *cluster, NodeId to, Patience patience);
Line *line_adopt(LinkSocket socket);
/* REQUIRES: nobody uses it any more. */
void line_free(Line *line);
int line_fd(const Line *line);
/* Both ends find that it has ended. */
void line_cut(Line *line);

/* False: it has ended, perhaps because patience ran out with the message half sent. */
bool line_send(Line *line, PieceHead head, Str message, Patience patience);
/* Ends the stream, and never waits. If the socket is full, this goes out with the next use of the
   line, or with line_flush, which does not wait either. */
void line_send_close(Line *line, uint32_t stream);
void line_flush(Line *line);
/* Waits up to that long for input, and passes on all that has come. If `take` refuses a piece, the
   line is cut. False: it has ended. */
bool line_receive(Line *line, int timeout_ms, bool (*take)(void *arg, const Piece *piece),
                  void *arg);

#endif
