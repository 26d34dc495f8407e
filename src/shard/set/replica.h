// SPDX-License-Identifier: Apache-2.0
//
// This node's replica of one set, from founding or joining to deletion. It hosts the set's Raft
// group. Only the supervisor's thread calls these functions.
#ifndef DBASPOT_SHARD_SET_REPLICA_H
#define DBASPOT_SHARD_SET_REPLICA_H

#include "backup/archiver.h"
#include "shard/set/participant.h"
#include "shard/set/refounding.h"

/* Below the directory of the sets: a replica that is being deleted. */
#define REPLICA_REMOVED_DIR "%s/removed"

typedef struct Replica {
    Participant participant;
    Participant reader;
    SetId id;
    const char *sets_dir;
    Settings *settings;
    Cluster *group; /* NULL: not open */
    Node *node;
    Archiver *archiver;
    _Atomic uint64_t database_id;
    _Atomic uint32_t incarnation; /* of what is on disk; UINT32_MAX: it cannot be read */
    bool is_on_disk;
    _Atomic bool has_stopped;
    _Atomic bool may_use_store; /* it is known not to be limited to regions */
    int64_t opened_ns, reopen_ns;
    int64_t outcast_ns; /* since when its set has had a leader and no seat for it; 0: not so */
    Status failure;     /* that stopped it, until it has worked again for a while */
    Refounding *refounding;
    uint32_t refounding_for, prepared_for; /* incarnations */
    /* From the directives, under the mutex of Replicas. */
    _Atomic bool is_log;
    _Atomic Timestamp tick_ts;
    int64_t ticked_ns;
    SetReport report; /* under the mutex of Replicas; no voters: this node does not lead */
} Replica;

typedef struct ReplicaOrders {
    NodeId node;   /* this one */
    bool is_known; /* otherwise no directive has named the set, and `set` is zeros */
    SetInfo set;
    const char *backup;
    Scope *scratch;
} ReplicaOrders;

void replica_init(Replica *self, ShardService *service, SetId id, const char *sets_dir);
Status replica_find_on_disk(Ctx *ctx, Replica *self, Scope *scratch);
/* Takes the next step towards the orders. It logs its errors. */
void replica_supervise(Ctx *ctx, Replica *self, const ReplicaOrders *orders);
/* Its group is to lie in an object store, which has no checkpoint of it yet. Only on its leader. */
bool replica_awaits_store(Replica *self);
/* Waits until it has handed its leadership over, and closes it. */
void replica_stop(Ctx *ctx, Replica *self);

#endif
