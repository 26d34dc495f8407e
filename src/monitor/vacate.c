// SPDX-License-Identifier: Apache-2.0
//
// Clients get a few seconds to disconnect. The node's own upkeep is cancelled once they are gone,
// and awaited without a limit. See vacate.h.
#include "monitor/vacate.h"

#include "monitor/activity_row.h"
#include "monitor/cluster_activity.h"
#include "txn/prepared.h"

#define WAIT_NS     INT64_C(5000000000)
/* The pause between looks doubles, since each one asks every node for all its sessions. */
#define POLL_NS_MIN INT64_C(1000000)
#define POLL_NS_MAX INT64_C(100000000)

static DatabaseUsers list_users(Scope *scope, const Observer *asks, Oid database)
{
    DatabaseUsers users = {0};

    scope_reset(scope);
    activity_list_users(scope, asks, database, &users);
    cluster_activity_list_users(scope, asks, database, &users);
    return users;
}

/* Ends none unless the session may end all. */
static Status terminate(Ctx *ctx, const Observer *asks, const DatabaseUsers *users)
{
    Status st = OK;
    bool found;

    for (uint32_t i = 0; i < users->count; i++)
        TRY(activity_may_stop_role(ctx, asks, users->data[i].role, true));
    for (uint32_t i = 0; i < users->count; i++)
        TRY(cluster_activity_stop(ctx, asks, users->data[i].pid, true, &found));
done:
    return st;
}

static void pause_for(const Observer *asks, int64_t pause_ns)
{
    Event never;

    event_init(&never);
    exec_pool_wait_begin(asks->node.pool);
    event_wait_until(&never, clock_mono_ns() + pause_ns);
    exec_pool_wait_end(asks->node.pool);
}

static uint32_t count_prepared(Scope *scope, TxnManager *txns, Oid database)
{
    PreparedInfo *all;
    uint32_t count, found = 0;

    txn_list_prepared(txns, scope, &all, &count);
    for (uint32_t i = 0; i < count; i++)
        found += all[i].database == database;
    return found;
}

static Status refuse(Ctx *ctx, const Object *database, uint32_t count, const char *what)
{
    error_raise(ctx, E_OBJECT_IN_USE, "database \"%.*s\" is being accessed by other users",
                (int)database->name.len, database->name.ptr);
    error_detail(ctx, "There %s %u %s%s using the database.", count == 1 ? "is" : "are", count,
                 what, count == 1 ? "" : "s");
    return E_OBJECT_IN_USE;
}

static Status check_prepared(Ctx *ctx, Scope *scope, const Observer *asks, const Object *database)
{
    uint32_t count = count_prepared(scope, asks->node.txns, database->oid);

    return count ? refuse(ctx, database, count, "prepared transaction") : OK;
}

Status vacate_database(Ctx *ctx, Scope *parent, const Observer *asks, const Object *database,
                       bool force)
{
    Status st = OK;
    Scope *scope = scope_open(parent, "database users");

    activity_set_vacated(asks->own, database->oid);
    DatabaseUsers users = list_users(scope, asks, database->oid);
    if (force) {
        TRY(check_prepared(ctx, scope, asks, database));
        TRY(terminate(ctx, asks, &users));
    }
    for (int64_t deadline_ns = clock_mono_ns() + WAIT_NS, pause_ns = POLL_NS_MIN;
         users.count || activity_cancel_upkeep(asks->node.activity, database->oid);
         pause_ns = MIN(2 * pause_ns, POLL_NS_MAX)) {
        if (users.count && clock_mono_ns() >= deadline_ns)
            TRY(refuse(ctx, database, users.count, "other session"));
        TRY(ctx_check_cancel(ctx));
        pause_for(asks, pause_ns);
        users = list_users(scope, asks, database->oid);
    }
    st = check_prepared(ctx, scope, asks, database); /* no session is left that could prepare one */
done:
    activity_set_vacated(asks->own, 0);
    scope_close(scope);
    return st;
}
