// SPDX-License-Identifier: Apache-2.0
//
// What the views and functions for monitoring ask of the sets and of other nodes. The shard layer
// implements it. Any thread that may block; each call can be cancelled.
#ifndef DBASPOT_TXN_REMOTE_MONITOR_H
#define DBASPOT_TXN_REMOTE_MONITOR_H

#include "base/array.h"
#include "base/map.h"
#include "storage/storage.h"
#include "txn/txn.h"

/* Of all shards of a relation, as their sets' leaders store them. */
typedef struct ShardedStorage {
    StorageTiers tiers;
    ARRAY(StorageFile) files;
} ShardedStorage;

typedef struct RemoteMonitorOps {
    Status (*measure)(Ctx *ctx, void *arg);
    Status (*survey)(Ctx *ctx, void *arg, Scope *scope, bool lists_files, U64Map *out);
    Status (*ask_coordinators)(Ctx *ctx, void *arg, Scope *scope, Str request, Str *answers);
} RemoteMonitorOps;

/* Asks the sets for what storage_relation_size reports. */
Status txn_manager_measure_shards(Ctx *ctx, TxnManager *manager);
/* A ShardedStorage for each sharded relation, in `scope`. Sets that are down are left out, as are
   all during an upgrade from 0.2.0. */
Status txn_manager_survey_shards(Ctx *ctx, TxnManager *manager, Scope *scope, bool lists_files,
                                 U64Map **out);
/* On the leader of a cluster that has sets: the answers of the live followers to a request of
   monitor/cluster_figures.c, one after another, in `scope`. Otherwise there are none. */
Status txn_manager_ask_coordinators(Ctx *ctx, TxnManager *manager, Scope *scope, Str request,
                                    Str *answers);

#endif
