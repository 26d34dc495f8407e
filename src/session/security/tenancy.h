// SPDX-License-Identifier: Apache-2.0
//
// What the sessions of a tenant or a resource group share on one node, and a session's part in it.
// The registry is thread-safe; the rest runs on the session's thread.
#ifndef DBASPOT_SESSION_SECURITY_TENANCY_H
#define DBASPOT_SESSION_SECURITY_TENANCY_H

#include "catalog/system_views.h"
#include "exec/share/cpu_share.h"
#include "exec/share/statement_queue.h"
#include "exec/temp_file.h"
#include "session/session.h"
#include "txn/quota.h"

typedef struct Tenants Tenants;

/* Of a session. */
typedef struct Tenancy {
    struct TenantUse *use;    /* NULL: it has no tenant */
    struct TenantUse *shared; /* its tenant's or its resource group's; NULL: it has neither */
    Oid group;                /* the role that has those limits */
    uint64_t catalog_version; /* in which its resource group was looked up */
    CpuAccount *cpu;          /* NULL: it is not metered */
    size_t memory_bytes;      /* 0: no limit, as in the next two */
    int64_t temp_bytes_max;
    uint32_t statements_max;
    QueueTicket ticket;
    TempSpace temp;
    StorageQuota storage;
    int64_t temporary_bytes; /* of its temporary tables, as of its last commit */
    bool is_upkeep;          /* it has twice the storage quota, since it may also free space */
} Tenancy;

Tenants *tenants_new(Scope *scope, uint32_t cores);

/* What a tenant has used on this node since it opened, and what it stores now. Any thread. */
typedef struct TenantMeter {
    int64_t cpu_ns, sent_bytes, store_requests, stored_bytes;
} TenantMeter;
Status tenants_meter(Ctx *ctx, Node *node, Oid tenant, TenantMeter *out);
/* The same without reading the database: stored_bytes is -1. */
TenantMeter tenants_counts(Node *node, Oid tenant);

typedef struct GroupUse {
    QueueCounts statements;
    size_t memory_bytes;
    int64_t cpu_ns;
} GroupUse;
/* Of a resource group on this node. Any thread. */
GroupUse tenants_group_use(Node *node, Oid group);
/* Bytes that go to the session's client. Any thread. */
void tenancy_count_sent(const Session *session, size_t bytes);

/* Whether the role belongs to a tenant for which the database does not exist. */
bool tenancy_hides_database(const Catalog *catalog, const Object *role, const Object *database);
/* When the session opens: 42501 for a database outside the role's tenant. */
Status tenancy_enter(Ctx *ctx, Session *session, const Catalog *catalog);
/* When a transaction begins: takes the present resource group and limits. */
void tenancy_begin(Session *session);
void tenancy_end(Session *session, bool has_stored);
/* The role whose limits hold for the session; 0: none. */
Oid tenancy_group(const Session *session);
/* Before a client's statement, and again if that is resumed: waits until fewer than
   concurrent_statements run. STATUS_TO_POOL if it must wait on an event loop. */
Status tenancy_admit(Session *session, const AstNode *statement, bool on_pool);
/* After it, however it has ended. */
void tenancy_end_statement(Tenancy *self);
/* With the present temp_file_limit. */
TempSpace *tenancy_temp_space(Session *session);
/* When the session closes. */
void tenancy_leave(Session *session);
/* That of the open or the last transaction; NULL: none. */
StorageQuota *tenancy_quota(Session *session);
/* Whether the next transaction will have one. */
bool tenancy_limits_storage(const Session *session);
/* Large objects lie in a relation that all nodes store and no quota can measure. */
Status tenancy_check_large_objects(Ctx *ctx, const Session *session);
/* False if the asking session's tenant must not know of that session. Any thread of the query. */
bool tenancy_shows_backend(const Session *asks, int32_t pid);

#endif
