// SPDX-License-Identifier: Apache-2.0
//
// The server as the cluster's host. The cluster's threads only set flags and wake the loops; each
// loop then takes or releases the node, and looks after its own connections.
#include "base/memory.h"
#include "os/clock.h"
#include "server/gateway/behind.h"
#include "server/route/route_int.h"
#include "shard/backup/stored.h"

// --- the cluster's threads ----------------------------------------------------------------------

static void on_log(void *arg, const char *message)
{
    server_say(arg, LOG_LEVEL_LOG, "%s", message);
}

static void on_changed(void *arg)
{
    Server *server = arg;

    atomic_fetch_add(&server->cluster->view_changes, 1);
    atomic_fetch_add(&server->cluster->changes, 1);
    for (uint32_t i = 0; i < server->loops_count; i++)
        waker_set(&server->loops[i].waker);
}

static void on_barrier(void *arg)
{
    Server *server = arg;

    atomic_fetch_add(&server->cluster->changes, 1);
    for (uint32_t i = 0; i < server->loops_count; i++) {
        if (atomic_load(&server->loops[i].cluster->has_held))
            waker_set(&server->loops[i].waker);
    }
}

static Status on_attach(void *arg, Ctx *ctx, Node *node)
{
    Server *server = arg;
    ServerCluster *host = server->cluster;
    ClusterControl control = cluster_control(host->cluster);

    control.shards = shard_attach(host->shards, node);
    if (!host->reads_locally)
        behind_announce(server, node);
    Status st = server_attach_node(ctx, server, node, control);

    mutex_lock(&host->mutex);
    host->is_attached = st == OK;
    mutex_unlock(&host->mutex);
    on_changed(server);
    return st;
}

static void on_detach(void *arg)
{
    Server *server = arg;
    ServerCluster *host = server->cluster;

    shard_detach(host->shards);
    mutex_lock(&host->mutex);
    host->is_attached = false;
    on_changed(server);
    while (host->attached_loops)
        condition_wait(&host->released, &host->mutex);
    mutex_unlock(&host->mutex);
    server_detach_node(server);
}

static uint32_t count_transactions(void *arg)
{
    ServerCluster *host = ((Server *)arg)->cluster;
    uint32_t delegated = shard_count_transactions(host->shards); /* first, since they move here */

    return delegated + atomic_load(&host->transactions);
}

static uint32_t drain(void *arg, bool drains)
{
    ServerCluster *host = ((Server *)arg)->cluster;

    host->is_draining = drains;
    if (!drains)
        on_changed(arg);
    return host->busy;
}

static Status on_found(void *arg UNUSED, Ctx *ctx, Node *node)
{
    return shard_spread_branch(ctx, node);
}

static void on_session(void *arg, LinkSocket socket, NodeId from)
{
    Server *server = arg;
    Loop *loop = spread_add_trunk(server, from);
    Arrival *arrival = mem_alloc(sizeof *arrival);

    mutex_lock(&loop->mutex);
    *arrival = (Arrival){loop->cluster->arrivals, socket, from};
    loop->cluster->arrivals = arrival;
    mutex_unlock(&loop->mutex);
    atomic_fetch_add(&server->cluster->changes, 1);
    waker_set(&loop->waker);
}

static Status on_lead(void *arg, Ctx *ctx)
{
    return shard_lead(ctx, ((Server *)arg)->cluster->shards);
}

static void on_calls(void *arg, LinkSocket socket, NodeId from, bool is_for_loop)
{
    shard_accept(((Server *)arg)->cluster->shards, socket, from, is_for_loop);
}

static const char *vetoes_removal(void *arg, NodeId id)
{
    return shard_vetoes_removal(((Server *)arg)->cluster->shards, id);
}

static const char *vetoes_region(void *arg, Scope *scope, const char *region)
{
    return shard_vetoes_region(((Server *)arg)->cluster->shards, scope, region);
}

static void on_cancel(void *arg, int32_t pid, int32_t secret)
{
    server_cancel(arg, pid, secret);
}

static void on_stop(void *arg)
{
    server_stop(arg);
}

// --- the loops ----------------------------------------------------------------------------------

static void take_arrivals(Loop *loop, bool accepts)
{
    mutex_lock(&loop->mutex);
    Arrival *arrival = loop->cluster->arrivals;
    loop->cluster->arrivals = NULL;
    mutex_unlock(&loop->mutex);
    for (Arrival *next; arrival; arrival = next) {
        next = arrival->next;
        if (accepts)
            trunks_adopt(loop, arrival->socket, arrival->origin);
        else
            link_socket_close(arrival->socket);
        mem_free(arrival);
    }
}

static void release_node(Loop *loop)
{
    ServerCluster *host = loop->server->cluster;

    mutex_lock(&host->mutex);
    host->attached_loops -= loop->has_node;
    loop->has_node = loop->cluster->is_detaching = false;
    condition_signal(&host->released);
    mutex_unlock(&host->mutex);
}

void loop_cluster_check_released(Loop *loop)
{
    if (loop->cluster->is_detaching && loop->sessions_count == 0)
        release_node(loop);
}

static void note_leader(ServerCluster *host, const ClusterView *view)
{
    bool is_led = view->leader &&
                  (view->leader == view->self || cluster_is_live(host->cluster, view->leader));

    if (is_led || host->is_led)
        host->led_ns = clock_mono_ns();
    host->is_led = is_led;
}

static void follow_view(Loop *loop)
{
    ServerCluster *host = loop->server->cluster;
    ClusterView view = cluster_view(host->cluster);

    mutex_lock(&host->mutex);
    host->attached_loops += host->is_attached && !loop->has_node;
    loop->has_node = loop->has_node || host->is_attached;
    bool detaches = loop->cluster->is_detaching = loop->has_node && !host->is_attached;
    mutex_unlock(&host->mutex);
    if (loop == loop->server->loops)
        note_leader(host, &view);
    loop_calls_open(loop);
    trunks_check_nodes(loop);
    for (Conn *conn = loop->conns; conn; conn = conn->next) {
        if (conn->is_closing)
            continue;
        if (detaches) {
            twin_release(conn);
            conn_flush(conn);
        } else {
            relay_note_view(conn, &view);
        }
    }
    loop_cluster_check_released(loop);
}

void loop_cluster_woken(Loop *loop)
{
    ServerCluster *host = loop->server->cluster;
    LoopCluster *own = loop->cluster;
    uint64_t changes = atomic_load(&host->changes);
    uint64_t view_changes = atomic_load(&host->view_changes);

    if (changes == own->changes)
        return;
    own->changes = changes;
    take_arrivals(loop, true);
    if (view_changes != own->view_changes)
        follow_view(loop);
    own->view_changes = view_changes;
    own->retrying = own->held; /* those that are held again join a new list */
    own->held = NULL;
    atomic_store(&own->has_held, false);
    if (own->retrying)
        own->retrying->route->held_link = &own->retrying;
    while (own->retrying)
        route_retry(own->retrying);
}

void loop_cluster_retry(Loop *loop)
{
    loop->cluster->changes = atomic_load(&loop->server->cluster->changes) - 1;
    waker_set(&loop->waker);
}

void loop_cluster_close(Loop *loop)
{
    trunks_close(loop);
    errands_close(loop);
    release_node(loop);
}

// --- opening and closing ------------------------------------------------------------------------

Status server_cluster_open(Ctx *ctx, Server *server)
{
    ClusterHost callbacks = {.arg = server,
                             .log = on_log,
                             .attach = on_attach,
                             .detach = on_detach,
                             .changed = on_changed,
                             .barrier_passed = on_barrier,
                             .count_transactions = count_transactions,
                             .drain = drain,
                             .found = on_found,
                             .accept_session = on_session,
                             .lead = on_lead,
                             .accept_calls = on_calls,
                             .vetoes_removal = vetoes_removal,
                             .vetoes_region = vetoes_region,
                             .cancel = on_cancel,
                             .stop = on_stop};
    ServerCluster *host = server->cluster = mem_alloc_zero(sizeof *host);

    host->timeout_ns = settings_int(server->settings, SETTING_CLUSTER_TIMEOUT) * ROUTE_MS_NS;
    host->reads_locally = settings_int(server->settings, SETTING_REPLICA) == 1;
    mutex_init(&host->mutex);
    condition_init(&host->released);
    for (uint32_t i = 0; i < server->loops_count; i++)
        server->loops[i].cluster = mem_alloc_zero(sizeof(LoopCluster));
    host->shards = shard_service_new(server->settings, &host->cluster, &callbacks);
    Status st = cluster_open(ctx, server->settings, server->address, &callbacks, &host->cluster);
    server->has_object_store = cluster_store(host->cluster) != NULL;
    return st == OK ? shard_service_start(ctx, host->shards) : st;
}

void server_cluster_retire(Server *server)
{
    shard_service_retire(server->cluster->shards);
}

TlsContext *server_cluster_tls(Server *server)
{
    return cluster_tls(server->cluster->cluster);
}

Status server_cluster_close(Ctx *ctx, Server *server)
{
    ServerCluster *host = server->cluster;

    shard_service_stop(host->shards);
    Status st = cluster_close(ctx, host->cluster);
    shard_service_free(host->shards);
    for (uint32_t i = 0; i < server->loops_count; i++) {
        take_arrivals(&server->loops[i], false);
        mem_free(server->loops[i].cluster);
    }
    condition_free(&host->released);
    mutex_free(&host->mutex);
    mem_free(host);
    return st;
}

ShardService *server_shards(const Server *server)
{
    return server->cluster ? server->cluster->shards : NULL;
}
