// SPDX-License-Identifier: Apache-2.0
//
// What SQL can ask of the cluster around a node: the rows of dbaspot.nodes and the administration
// functions. The server supplies the implementation; any thread calls it.
#ifndef DBASPOT_MONITOR_CLUSTER_CONTROL_H
#define DBASPOT_MONITOR_CLUSTER_CONTROL_H

#include "base/str.h"
#include "monitor/events.h"
#include "storage/relation.h"

typedef struct ClusterNodeRow {
    uint32_t id;
    const char *address; /* for clients */
    const char *role;
    bool live;
    const char *region;
    const char *zone;
    uint64_t lag;
    const char *version;
    uint32_t protocol, newest_protocol; /* the cluster's, and what the node offers; 0: not known */
    const char *cluster_address;
    bool read_only;
    bool draining;
    uint64_t term;
    bool is_local;                                  /* the node that answers */
    uint64_t disk_available_bytes, disk_size_bytes; /* a size of 0: not known */
    const char *stop_risk; /* why stopping it now is not safe; NULL: it is */
} ClusterNodeRow;

typedef struct NodeIds {
    const uint32_t *ids;
    uint32_t count;
} NodeIds;

typedef struct ClusterSetRow {
    uint32_t id, leader; /* leader 0: none */
    const char *state, *regions;
    NodeIds replicas, healthy; /* its voters, and those of them that are live and caught up */
    uint32_t wanted_count;
    uint64_t lag;
    bool has_shards, is_commit_log;
    /* Without a quorum: the live replica whose log reaches furthest, and its last commit. */
    uint32_t survivor;
    int64_t survivor_us;
} ClusterSetRow;

typedef struct ClusterProblemRow {
    const char *kind, *message, *advice;
    const char *detail; /* may name tables and files; NULL: none */
    bool is_critical;
    uint32_t node, set; /* 0: it is about none */
} ClusterProblemRow;

/* The cluster as one node sees it. */
typedef struct ClusterHealth {
    ClusterNodeRow *nodes;
    ClusterSetRow *sets;
    ClusterProblemRow *problems;
    uint32_t nodes_count, sets_count, problems_count;
    uint32_t unavailable_count, degraded_count; /* of the sets that have shards */
    uint32_t repairing_count, blocked_moves_count, archive_problems_count, cut_links_count;
    /* Of this node. */
    bool has_caught_up; /* in all its groups, once since it started */
    bool is_unfit;      /* it cannot write */
    int64_t clock_error_us;
} ClusterHealth;

typedef enum RepairSource {
    REPAIR_FROM_REPLICA,
    REPAIR_FROM_BACKUP,
    REPAIR_FROM_NOTHING,
    REPAIR_FROM_STORE,
    REPAIR_FROM_NEWEST /* of the replica, the object store, the backup and the log archive */
} RepairSource;

typedef enum ClusterCommand {
    CLUSTER_DRAIN,
    CLUSTER_RESUME,
    CLUSTER_REMOVE,
    CLUSTER_TRANSFER_LEADER, /* node 0: any suitable one */
    CLUSTER_FINALIZE,        /* takes no node */
} ClusterCommand;

typedef struct ShardRow {
    uint32_t set, leader; /* leader 0: none is known */
    uint32_t first_slot, last_slot;
    const uint32_t *replicas;
    uint32_t replicas_count;
    uint64_t rows, bytes;
    uint64_t copied_rows; /* by the move under way */
    const char *state;
    bool is_measured;   /* otherwise `rows` and `bytes` are 0 */
    int32_t blocked_by; /* the session that delays its move; 0: none */
} ShardRow;

/* A row of dbaspot_check(). */
typedef struct CheckFinding {
    uint32_t node, set;           /* 0: it is about none */
    const char *message, *detail; /* the detail may be NULL */
} CheckFinding;

typedef void (*CheckFound)(void *arg, const CheckFinding *finding);

typedef struct ShardControl {
    void *arg; /* NULL: the node is in no cluster */
    /* The shards of a relation, in `scope`. `measures`: ask the data nodes for fresh sizes. */
    Status (*list)(void *arg, Ctx *ctx, Scope *scope, RelationId relation, bool measures,
                   ShardRow **out, uint32_t *count);
    Status (*pause_moves)(void *arg, Ctx *ctx, bool pauses);
    void (*health)(void *arg, Scope *scope, ClusterHealth *out);
    /* Starts to found a set without a quorum anew. An empty `location` means the log archive. */
    Status (*repair)(void *arg, Ctx *ctx, uint32_t set, RepairSource source, Str location);
    /* The time to which a repair from that location would restore the set; 0: it has no backup. */
    Status (*find_reach)(void *arg, Ctx *ctx, uint32_t set, Str location, Timestamp *out);
    /* On the leader: appends what cluster_activity_serve answers on each live follower. */
    void (*ask_followers)(void *arg, Str request, StrBuf *answers);
    /* On the leader: has every replica of every group verify its table files. */
    Status (*check_files)(void *arg, Ctx *ctx, CheckFound found, void *found_arg);
    /* About this node. It reaches the event log as soon as there is a leader. */
    void (*add_event)(void *arg, ClusterEvent event);
} ShardControl;

typedef struct ClusterControl {
    void *arg; /* NULL: the node is in no cluster */
    /* Returns the number of rows, which are in `scope`. */
    uint32_t (*list)(void *arg, Scope *scope, ClusterNodeRow **out);
    /* Validates the command and starts it; dbaspot.nodes shows when it is done. */
    Status (*command)(void *arg, Ctx *ctx, ClusterCommand command, uint32_t node);
    ShardControl shards;
} ClusterControl;

#endif
