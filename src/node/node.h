// SPDX-License-Identifier: Apache-2.0
//
// The life cycle of a node: opens a data directory with its storage, transactions, catalog and
// worker pool, and closes it. Sessions (session/session.h) run on an open node.
#ifndef DBASPOT_NODE_NODE_H
#define DBASPOT_NODE_NODE_H

#include "session/session.h"
#include "storage/replica/outbox.h"

/* What the nodes of one process share. */
typedef struct NodeCommons {
    struct StorageBudget *budget; /* memory_limit */
    struct WorkerPool *pool;
    struct BucketCommons *bucket; /* NULL: no object store; not opened and closed with the others */
} NodeCommons;

/* Close them after an error too, and after the nodes. */
Status node_commons_open(Ctx *ctx, const Settings *settings, NodeCommons *out);
void node_commons_close(NodeCommons *commons);

typedef struct NodeOptions {
    const char *dir;          /* NULL: in memory */
    const Settings *settings; /* node-wide values (memory_limit, threads …); copied */
    bool read_only;           /* the directory stays as it is, changes live in memory */
    bool replica;             /* sessions only read; changes come through node_apply */
    bool clustered;      /* the cluster opens it; nobody else may change a member's directory */
    bool embedded;       /* an application opens it, not a server or a tool */
    bool served;         /* a lone server opens it */
    NodeCommons commons; /* zeros: it has its own */
    const struct BucketMember *member; /* of a replica in a cluster; otherwise NULL */
} NodeOptions;

/* The directory of a standby opens as a replica in any case. */
Status node_open(Ctx *ctx, const NodeOptions *given, Node **out);
/* The background jobs of a served or clustered node wait for this call, since they read what its
   host attaches. REQUIRES: it has not been promoted. After an error, close the node. */
Status node_start_jobs(Ctx *ctx, Node *node);
/* Makes the last commits before node_close, so that standbys can still get them. May be repeated.
   REQUIRES: no session runs statements any more. */
Status node_quiesce(Ctx *ctx, Node *node);
/* Every session must be closed. */
void node_close(Node *node);
/* The same, and tells if its branch in an object store could not be released. */
Status node_close_checked(Ctx *ctx, Node *node);
/* The same without flushing: the next start replays the log. */
void node_close_fast(Node *node);

/* How long it may be suspended, in microseconds: 0 if it has work now, INT64_MAX if it has none. */
int64_t node_sleep_us_max(Node *node);

/* Installs the next record of a commit stream in a replica, beside its readers. Commits that it has
 * already are skipped. After an error, repeat from the first record of that transaction. One thread
 * at a time, which is also the one that promotes. */
Status node_apply(Ctx *ctx, Node *node, const StreamRecord *record);
/* The replica becomes a lone primary; its sessions stay open. After an error, close the node. */
Status node_promote(Ctx *ctx, Node *node);
/* The same, but its commits are replicated through the outbox, which must outlive the node and be
 * closed before it. */
Status node_lead(Ctx *ctx, Node *node, Outbox *outbox);

#endif
