// SPDX-License-Identifier: Apache-2.0
//
// The node, as this room sees it: what all sessions share. node.c opens and closes it; sessions use
// it from any thread.
#ifndef DBASPOT_API_NODE_INT_H
#define DBASPOT_API_NODE_INT_H

#include "monitor/statement_stats.h"
#include "session/monitor/observed.h"
#include "session/session.h"

#define FEATURES_MAX 24

struct Node {
    Scope *scope;
    Mutex settings_mutex;
    /* What sessions start with. A reload replaces them under the mutex; readers need no lock. */
    _Atomic(Settings *) settings;
    Scope *replaced_settings; /* keeps the earlier ones, which may still be read; under the mutex */
    uint64_t passwords_version; /* the catalog's, when `has_password` was found out */
    bool passwords_looked;
    bool has_password;
    NodeControl control;
    Storage *storage;
    struct Bucket *bucket;      /* NULL: it has no object store */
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
    int64_t started_us;            /* since 2000 */
    _Atomic int64_t configured_us; /* when the settings were last loaded */
    struct ReplicationMonitor *replication;
    struct AuditLog *audit;           /* NULL: this node does not audit */
    bool is_audit_waived, ends_audit; /* sessions need no log; audit_dir is "off" */
    bool is_embedded, is_clustered;
    bool has_writers;               /* it was opened for users, and not read-only */
    _Atomic bool is_served;         /* `control` is set */
    void *features[FEATURES_MAX];   /* their states, by slot (feature/feature.h) */
    _Atomic int32_t sessions_count; /* ever opened without a backend_pid: theirs */
    _Atomic int64_t sent_bytes;     /* to clients; counted only with an object store */
};

#endif
