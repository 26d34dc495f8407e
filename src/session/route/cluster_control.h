// SPDX-License-Identifier: Apache-2.0
//
// What SQL can ask of the cluster around a node: the rows of dbaspot.nodes and the administration
// functions. The server supplies the implementation; any thread calls it.
#ifndef DBASPOT_SESSION_ROUTE_CLUSTER_CONTROL_H
#define DBASPOT_SESSION_ROUTE_CLUSTER_CONTROL_H

#include "base/str.h"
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
    const char *cluster_address;
    bool read_only;
    bool draining;
    uint64_t term;
    bool is_local; /* the node that answers */
} ClusterNodeRow;

typedef enum ClusterCommand {
    CLUSTER_DRAIN,
    CLUSTER_RESUME,
    CLUSTER_REMOVE,
    CLUSTER_TRANSFER_LEADER, /* node 0: any suitable one */
} ClusterCommand;

typedef struct ShardRow {
    uint32_t set, leader; /* leader 0: none is known */
    uint32_t first_slot, last_slot;
    const uint32_t *replicas;
    uint32_t replicas_count;
    uint64_t rows, bytes;
    uint64_t copied_rows; /* by the move under way */
    const char *state;
} ShardRow;

typedef struct ShardControl {
    void *arg; /* NULL: the node is in no cluster */
    /* The shards of a relation, in `scope`. `measures`: ask the data nodes for fresh sizes. */
    Status (*list)(void *arg, Ctx *ctx, Scope *scope, RelationId relation, bool measures,
                   ShardRow **out, uint32_t *count);
    Status (*pause_moves)(void *arg, Ctx *ctx, bool pauses);
    /* On the leader: appends what cluster_activity_serve answers on each live follower. */
    void (*ask_followers)(void *arg, Str request, StrBuf *answers);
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
