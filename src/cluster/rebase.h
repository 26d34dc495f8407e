// SPDX-License-Identifier: Apache-2.0
//
// A replica's dealings with its object store: it tells the bucket what the Raft group knows, and
// chooses the moment for a follower's rebase (bucket/member/member.h). Without a store these
// functions do nothing. The engine's thread.
#ifndef DBASPOT_CLUSTER_REBASE_H
#define DBASPOT_CLUSTER_REBASE_H

#include "cluster/cluster.h"

typedef struct Rebase {
    Cluster *cluster;
    int64_t step_ns;   /* when rebase_step is due */
    int64_t wanted_ns; /* since when work has been in the way; 0: none has */
    int64_t drain_ns;  /* the host drains until then; 0: it does not */
    int64_t patience_ns;
    Timestamp slots_ts; /* once it is due: it must not open a later checkpoint */
} Rebase;

/* Before the host gets the node. */
void rebase_note_open(Rebase *self, Node *node);
void rebase_note_lead(Rebase *self, Node *node, uint64_t term);
/* Fails if the branch is no longer this cluster's. */
Status rebase_upkeep(Ctx *ctx, Rebase *self, Node *node);
/* As member_log_needed_ts. */
Timestamp rebase_log_needed_ts(Node *node);
/* On a follower. True: reopen it now. */
bool rebase_step(Rebase *self, Node *node, uint64_t applied_index);

#endif
