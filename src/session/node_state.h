// SPDX-License-Identifier: Apache-2.0
//
// The node, as this room sees it: what all sessions share. node.c opens and closes it; sessions use
// it from any thread.
#ifndef DBASPOT_API_NODE_INT_H
#define DBASPOT_API_NODE_INT_H

#include "session/monitor/activity.h"
#include "session/monitor/statement_stats.h"
#include "session/session.h"

struct Node {
    Scope *scope;
    Mutex settings_mutex;
    Settings *settings;         /* what sessions start with; under the mutex once there are any */
    uint64_t passwords_version; /* the catalog's, when `has_password` was found out */
    bool passwords_looked;
    bool has_password;
    NodeControl control;
    Storage *storage;
    _Atomic(TxnManager *) txns; /* NULL while storage opens: the horizon callback looks */
    CatalogManager *catalogs;
    RwLock catalogs_lock; /* storage's threads look at `catalogs` while it opens and closes */
    WorkerPool *pool;
    uint32_t threads;
    const char *dir; /* NULL: in memory */
    char *temp_dir;
    ActivityList *activity;
    StatementStats *statements;
    UsageStats *usage;
    struct NotifyHub *notify;
    struct Tenants *tenants;
    struct AdjacencyCache *adjacencies;
    int64_t started_us;            /* since 2000 */
    _Atomic int64_t configured_us; /* when the settings were last loaded */
    struct ReplicationMonitor *replication;
    struct Slots *slots;
    struct SubscriptionWorkers *subscriptions;
    struct Edge *edge;
    struct AuditLog *audit;           /* NULL: this node does not audit */
    struct AuditUpkeep *audit_upkeep; /* NULL: that, or it accepts no writes */
    bool is_audit_waived, ends_audit; /* sessions need no log; audit_dir is "off" */
    struct NodeRetention *retention;
    struct Expiry *expiry; /* NULL: the node accepts no writes */
    struct Eraser *eraser; /* NULL: it has no writable directory */
    _Atomic uint64_t sync_conflicts;
    bool is_embedded;
    struct StreamUpkeep *stream_upkeep; /* NULL: the node accepts no writes */
    _Atomic uint64_t journal_bytes;     /* of the whole cluster, as last measured */
    _Atomic bool is_served;             /* `control` is set */
    struct AutoAnalyze *statistics;     /* NULL: nobody keeps them fresh */
    struct Prefetcher *prefetcher;      /* NULL: nothing is on disk */
    struct SpotUpkeep *spot_upkeep;     /* NULL: the node accepts no writes */
    _Atomic int32_t sessions_count;     /* ever opened without a backend_pid: theirs */
};

#endif
