// SPDX-License-Identifier: Apache-2.0
//
// What the nodes tell each other about themselves. Each sends its report straight to every other
// one, so any node can describe the cluster without a leader or a quorum. The host writes the
// report; this layer describes the Raft groups for it, and adds the clocks. Thread-safe.
#ifndef DBASPOT_CLUSTER_REPORT_H
#define DBASPOT_CLUSTER_REPORT_H

#include "cluster/cluster.h"

/* Where this process accepts other nodes. After a restart the table of members may still have an
   earlier address. */
const char *cluster_own_address(const Cluster *home);

typedef struct SeatState {
    NodeId node; /* in the home group, as are all ids here */
    bool is_voter;
    Health health;
    uint64_t lag;
} SeatState;

/* A Raft group as one of its members sees it. Only the leader knows the others' health and lag. The
   other members of the home group list only its voters, so their reports do not grow with it. */
typedef struct GroupState {
    uint32_t set; /* 0: the home group */
    uint64_t term, members_version, applied_index;
    NodeId leader;
    bool is_leading, has_caught_up;
    LogPoint last; /* index 0: it has not received the data yet */
    uint32_t seats_count;
    SeatState *seats;
} GroupState;

/* The home group, then this node's working replicas of sets. Returns their number. */
uint32_t cluster_describe_groups(Cluster *home, Scope *scope, GroupState **out);

/* Replaces this node's report. A node that `is_unfit` cannot write, and hands its leadership over.
 */
void cluster_publish(Cluster *home, bool is_unfit, Str report);

typedef struct ReceivedReport {
    Member member;
    Health health;
    bool is_current;        /* otherwise the node is down, or its link to this one is cut */
    int64_t clock_error_us; /* against the cluster's steady clock */
    Str report;             /* the last one; empty: none has come */
} ReceivedReport;

/* One for each member, this node included, in the order of their ids. Returns their number. */
uint32_t cluster_reports(Cluster *home, Scope *scope, ReceivedReport **out);

#endif
