// SPDX-License-Identifier: Apache-2.0
//
// The standing of every node and Raft group, worked out from the nodes' reports. It needs neither a
// leader nor a quorum, and asks nobody. Any thread.
#ifndef DBASPOT_SHARD_HEALTH_HEALTH_H
#define DBASPOT_SHARD_HEALTH_HEALTH_H

#include "shard/health/node_report.h"
#include "shard/shard_int.h"

typedef struct NodeStanding {
    NodeId id;
    ReceivedReport received;
    bool has_report; /* it may be old; see received.is_current */
    NodeReport report;
    uint8_t places[SETS_MAX]; /* by set: its position in report.groups, plus one; 0: none */
} NodeStanding;

typedef enum GroupCondition {
    GROUP_UNAVAILABLE,
    GROUP_ELECTING,
    GROUP_DEGRADED,
    GROUP_HEALTHY
} GroupCondition;

typedef struct GroupStanding {
    GroupCondition condition;
    bool is_used;  /* the home group, or a set that has shards */
    NodeId leader; /* 0: none */
    bool is_heard; /* this node has its leader's current report */

    const GroupState *view;      /* its leader's, or else the newest; NULL: none */
    NodeSet voters, up, healthy; /* each a part of the one before */
    /* The live replica whose log reaches furthest; 0: none. */
    NodeId survivor;
    LogPoint survivor_last;
    uint64_t last_index; /* of the longest log that was ever reported */
} GroupStanding;

/* What the monitor adds to the reports. */
typedef struct HealthFacts {
    SetTable table;
    bool is_used[SETS_MAX];
    bool is_overdue[SETS_MAX]; /* it has had no leader for longer than an election takes */
    NodeId directed[SETS_MAX]; /* its leader according to the home leader */
    bool has_caught_up;
} HealthFacts;

typedef struct Standing {
    NodeId self;
    HealthFacts facts;
    uint32_t nodes_count;
    NodeStanding *nodes;   /* in the order of their ids */
    GroupStanding *groups; /* the home group, then the sets by id */
} Standing;

/* The result lives in `scope`. */
Standing *health_assess(ShardService *service, Scope *scope);

/* NULL: no such member. */
const NodeStanding *health_node(const Standing *standing, NodeId id);
/* The node's current report about its replica of the group's present incarnation; NULL: none. */
const GroupState *health_replica(const Standing *standing, NodeId id, SetId set);
/* The entries of the group that the node has not applied, as far as is known. */
uint64_t health_lag(const Standing *standing, NodeId id, SetId set);
/* The node's place among the group's members; NULL: it has none. */
const SeatState *health_seat(const GroupStanding *group, NodeId id);
int64_t health_unfit_ms(const Standing *standing, NodeId id);
/* Either node's current report says that it cannot reach the other. */
bool health_is_cut(const Standing *standing, NodeId one, NodeId other);
/* As ShardService.standby_ts. */
Timestamp health_standby_ts(const Standing *standing);
/* Whether those of `nodes` other than `id` are a majority of the group's voters. */
bool health_is_majority_without(const GroupStanding *group, const NodeSet *nodes, NodeId id);

/* problems.c */
typedef struct Problem {
    Note note;
    NodeId node; /* 0: it is about none */
} Problem;

typedef ARRAY(Problem) Problems;

/* The critical ones come first. */
Problems health_find_problems(const Standing *standing, Scope *scope);
/* "node 2" or "nodes 2, 3". */
const char *health_name_nodes(Scope *scope, const NodeSet *nodes);

/* check.c: ShardControl.check_files, whose `arg` is the Coordinator. */
Status health_check_files(void *arg, Ctx *ctx, CheckFound found, void *found_arg);

#endif
