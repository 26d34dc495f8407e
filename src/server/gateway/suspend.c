// SPDX-License-Identifier: Apache-2.0
//
// Stops a server that has been idle for suspend_after. Each loop looks at its own connections now
// and then, so statements pay nothing. Open transactions, LISTEN, advisory locks and replication
// keep the server awake, as does work of the node; other idle connections are closed. A cluster's
// only voter outlasts its readers, and then becomes a single server again, which can release its
// branch. See behind.h.
#include "server/gateway/behind.h"

#include "os/clock.h"
#include "server/route/route_int.h"
#include "shard/backup/stored.h"

#define MS_NS       INT64_C(1000000)
#define LOOK_MS_MAX 1000
#define LOOKS_COUNT 4
/* A node is not idle while it joins, unless that takes longer. */
#define JOIN_S_MAX  60

static void raise_activity(Server *server, int64_t ns)
{
    int64_t known_ns = atomic_load(&server->active_ns);

    while (known_ns < ns && !atomic_compare_exchange_weak(&server->active_ns, &known_ns, ns)) {
    }
}

void suspend_postpone(Server *server)
{
    if (settings_int(server->settings, SETTING_SUSPEND_AFTER))
        raise_activity(server, clock_mono_ns());
}

/* A client that has not logged in counts only from when it connected. */
static int64_t last_active_ns(const Conn *conn)
{
    if (conn->route && conn->route->saved.len) /* its node is being reopened */
        return conn->route->relay.is_parked ? clock_mono_ns() : conn->idle_ns;
    if (conn->phase == CONN_STARTUP || conn->phase == CONN_AUTH || !conn->session)
        return conn->far_client.sin6_family ? conn->opened_ns : 0;
    if (conn->phase != CONN_IDLE || conn->is_replication ||
        session_transaction_status(conn->session) != 'I' || session_is_on_duty(conn->session))
        return clock_mono_ns();
    return conn->idle_ns;
}

/* A reader may always go. A voter stays for any other node that may be running, and for its sets.
 */
static bool is_needed(const Loop *loop)
{
    const Server *server = loop->server;
    Health health[MEMBERS_MAX];
    MemberTable table;

    if (!server->cluster)
        return node_sleep_us_max(server->node) == 0;
    if (server->cluster->reads_locally)
        return false;
    cluster_members(server->cluster->cluster, &table, health);
    for (uint32_t i = 0; i < table.count; i++) {
        if (table.members[i].id != cluster_view(server->cluster->cluster).self &&
            (!table.members[i].profile.read_only || health[i] >= HEALTH_BEHIND))
            return true;
    }
    return !loop->has_node || node_sleep_us_max(server->node) == 0 ||
           shard_may_have_sets(server->node);
}

static void look(uv_timer_t *timer)
{
    Loop *loop = timer->data;
    Server *server = loop->server;
    int64_t after_ms = settings_int(server->settings, SETTING_SUSPEND_AFTER);

    for (const Conn *conn = loop->conns; conn; conn = conn->next)
        raise_activity(server, last_active_ns(conn));
    if (server->cluster && !cluster_has_caught_up(server->cluster->cluster) &&
        clock_wall_us() / 1000000 - server->started_s < JOIN_S_MAX)
        suspend_postpone(server);
    if (loop != server->loops || atomic_load(&server->stopping) ||
        (clock_mono_ns() - server->active_ns) / MS_NS < after_ms || is_needed(loop))
        return;
    server_say(server, LOG_LEVEL_LOG, "suspending: the server has been idle for %g s",
               (double)after_ms / 1000);
    if (server->cluster)
        server_cluster_retire(server);
    else
        server_stop(server);
}

void suspend_watch(Loop *loop)
{
    int64_t after_ms = settings_int(loop->server->settings, SETTING_SUSPEND_AFTER);
    uint64_t look_ms = (uint64_t)MIN(after_ms / LOOKS_COUNT + 1, LOOK_MS_MAX);

    if (after_ms == 0)
        return;
    suspend_postpone(loop->server);
    uv_timer_init(&loop->uv, &loop->idle_look);
    loop->idle_look.data = loop;
    uv_timer_start(&loop->idle_look, look, look_ms, look_ms);
    uv_unref((uv_handle_t *)&loop->idle_look);
}

static Status decline_sets(Ctx *ctx UNUSED, void *arg UNUSED, Node *node)
{
    return shard_may_have_sets(node) ? STATUS_ENOUGH : OK;
}

Status suspend_leave_cluster(Ctx *ctx, const Server *server)
{
    Status st = OK;
    const Settings *settings = server->settings;
    bool is_alone;
    Node *node;

    if (!settings_int(settings, SETTING_SUSPEND_AFTER) || settings_int(settings, SETTING_REPLICA))
        return OK;
    TRY(cluster_dissolve(ctx, settings, &(RecoverFinish){.run = decline_sets}, &is_alone));
    if (!is_alone)
        return OK;
    TRY(node_open(ctx,
                  &(NodeOptions){.dir = settings_string(settings, SETTING_DATA_DIRECTORY).ptr,
                                 .settings = settings,
                                 .served = true},
                  &node));
    TRY(node_close_checked(ctx, node));
done:
    return st;
}
