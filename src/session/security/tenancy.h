// SPDX-License-Identifier: Apache-2.0
//
// What the sessions of a tenant share on one node, and a session's part in it. The registry is
// thread-safe; the rest runs on the session's thread.
#ifndef DBASPOT_SESSION_SECURITY_TENANCY_H
#define DBASPOT_SESSION_SECURITY_TENANCY_H

#include "catalog/system_views.h"
#include "exec/share/cpu_share.h"
#include "session/session.h"
#include "txn/quota.h"

typedef struct Tenants Tenants;

/* Of a session. All zero outside tenants. */
typedef struct Tenancy {
    struct TenantUse *use;
    CpuAccount *cpu;
    size_t memory_bytes; /* 0: no limit */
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
/* Bytes that go to the session's client. Any thread. */
void tenancy_count_sent(const Session *session, size_t bytes);

/* Whether the role belongs to a tenant for which the database does not exist. */
bool tenancy_hides_database(const Catalog *catalog, const Object *role, const Object *database);
/* When the session opens: 42501 for a database outside the role's tenant. */
Status tenancy_enter(Ctx *ctx, Session *session, const Catalog *catalog);
/* When a transaction begins: takes the present limits. */
void tenancy_begin(Session *session);
void tenancy_end(Session *session, bool has_stored);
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
