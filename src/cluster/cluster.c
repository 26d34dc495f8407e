// SPDX-License-Identifier: Apache-2.0
//
// The cluster's life, its event loop, and the questions that other threads ask. Input only changes
// state; the resulting work is done once per loop iteration, so that messages and log syncs are
// batched. See cluster.h.
#include "base/hash.h"
#include "base/memory.h"
#include "bucket/member/member.h"
#include "cluster/cluster_int.h"
#include "os/clock.h"
#include "os/incident.h"

#define COMPLAINT_INTERVAL_NS (10000 * MS_NS)
/* Of the read barrier that tells when the node has caught up. */
#define FIRST_TICKET          1u

void cluster_log(Cluster *cluster, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    char *message = mem_vprintf(format, args);
    va_end(args);
    cluster->host.log(cluster->host.arg, message);
    mem_free(message);
}

void cluster_complain(Cluster *cluster, const char *format, ...)
{
    ClusterShared *shared = &cluster->shared;
    int64_t now_ns = clock_boot_ns();
    uint32_t slot = COMPLAINTS_MAX;
    bool repeats = false;
    va_list args;

    va_start(args, format);
    char *message = mem_vprintf(format, args);
    va_end(args);
    uint64_t hash = hash_str(str_from(message));
    mutex_lock(&shared->mutex);
    for (uint32_t i = 0; i < COMPLAINTS_MAX; i++) {
        if (shared->complaints[i].until_ns <= now_ns)
            slot = i;
        else if (shared->complaints[i].hash == hash)
            repeats = true;
    }
    if (!repeats && slot < COMPLAINTS_MAX) {
        shared->complaints[slot].hash = hash;
        shared->complaints[slot].until_ns = now_ns + COMPLAINT_INTERVAL_NS;
        cluster->host.log(cluster->host.arg, message);
    }
    mutex_unlock(&shared->mutex);
    mem_free(message);
}

void cluster_fail(Cluster *cluster, Ctx *ctx)
{
    ASSERT(ctx->error.status != OK);
    mutex_lock(&cluster->shared.mutex);
    error_adopt(&cluster->shared.failure, ctx);
    mutex_unlock(&cluster->shared.mutex);
    error_clear(ctx);
    atomic_store(&cluster->failed, true);
    waker_set(&cluster->waker);
}

// --- the Raft thread ----------------------------------------------------------------------------

static void on_alarm(uv_timer_t *timer UNUSED)
{
}

static uint64_t ms_until(int64_t at_ns)
{
    return (uint64_t)(MAX(at_ns - clock_boot_ns(), 0) / MS_NS) + 1;
}

void cluster_set_reminder(Cluster *cluster, int64_t at_ns)
{
    if (at_ns == INT64_MAX)
        uv_timer_stop(&cluster->reminder);
    else
        uv_timer_start(&cluster->reminder, on_alarm, ms_until(at_ns), 0);
}

void cluster_wake_at(Cluster *cluster, int64_t at_ns)
{
    uint64_t ms = ms_until(at_ns);

    if (!uv_is_active((uv_handle_t *)&cluster->alarm) || uv_timer_get_due_in(&cluster->alarm) > ms)
        uv_timer_start(&cluster->alarm, on_alarm, ms, 0);
}

static void on_wake(uv_poll_t *poll, int result UNUSED, int events UNUSED)
{
    Cluster *cluster = poll->loop->data;
    ClusterShared *shared = &cluster->shared;

    waker_clear(&cluster->waker);
    if (cluster->handovers)
        sets_take_handovers(cluster, true);
    mutex_lock(&shared->mutex);
    while (shared->cancels_count) {
        const CancelRequest *request = &shared->cancels[--shared->cancels_count];
        StrBuf *out = peers_output(cluster, request->node, LINK_CONTROL);
        int32_t key[] = {request->pid, request->secret};

        if (out)
            frame_put(out, FRAME_CANCEL, str_make((const char *)key, sizeof key));
    }
    mutex_unlock(&shared->mutex);
}

static void on_tick(uv_timer_t *timer)
{
    Cluster *cluster = timer->loop->data;

    cluster->ticks++;
    if (atomic_load(&cluster->failed))
        return;
    if (!cluster->consensus) {
        join_tick(cluster);
        return;
    }
    peers_dial(cluster);
    if (!cluster->status.leader)
        join_introduce(cluster);
    reports_tick(cluster);
    leadership_tick(cluster);
    gossip_tick(cluster->gossip);
    driver_tick(cluster);
    membership_tick(cluster);
    repair_tick(cluster);
}

static void on_advance(uv_prepare_t *handle)
{
    Cluster *cluster = handle->loop->data;

    if (cluster->consensus && !atomic_load(&cluster->failed)) {
        snapshot_reap(cluster, false);
        if (cluster->has_new_report)
            reports_send_all(cluster);
        membership_advance(cluster);
        leadership_advance(cluster);
        driver_advance(cluster);
    }
    if (atomic_load(&cluster->stopping) || atomic_load(&cluster->failed) ||
        (atomic_load(&cluster->retiring) && !cluster->consensus))
        uv_stop(&cluster->loop);
}

static void close_handle(uv_handle_t *handle, void *arg UNUSED)
{
    if (!uv_is_closing(handle))
        uv_close(handle, NULL);
}

static void close_loop(Cluster *cluster)
{
    link_close(cluster->joiner.link);
    inbound_close(cluster, 0);
    for (size_t i = 0; i < ARRAY_COUNT(cluster->peers); i++)
        peers_forget(&cluster->peers[i]);
    uv_walk(&cluster->loop, close_handle, NULL);
    uv_run(&cluster->loop, UV_RUN_DEFAULT);
    int busy = uv_loop_close(&cluster->loop);
    ASSERT(busy == 0);
}

static void raft_thread_main(void *arg)
{
    Cluster *cluster = arg;
    int failed = uv_poll_init(&cluster->loop, &cluster->wakes, cluster->waker.fd);

    ASSERT(failed == 0);
    uv_poll_start(&cluster->wakes, UV_READABLE, on_wake);
    uv_prepare_init(&cluster->loop, &cluster->advance);
    uv_prepare_start(&cluster->advance, on_advance);
    uv_timer_init(&cluster->loop, &cluster->reminder);
    uv_timer_init(&cluster->loop, &cluster->ticker);
    uv_timer_start(&cluster->ticker, on_tick, 0, (uint64_t)(cluster->tick_ns / MS_NS));
    uv_run(&cluster->loop, UV_RUN_DEFAULT);
    atomic_store(&cluster->retiring, true);
    atomic_store(&cluster->stopping, true);
    lease_revoke(&cluster->lease, true);
    if (cluster->engine)
        engine_step_down(cluster->engine);
    close_loop(cluster);
    snapshot_reap(cluster, true);
    cluster->host.stop(cluster->host.arg);
}

// --- opening and closing ------------------------------------------------------------------------

static void send_gossip(void *arg, uint32_t to, Str packet)
{
    StrBuf *out = peers_output(arg, to, LINK_CONTROL);

    if (!out)
        return;
    size_t start = peers_begin_frame(arg, out, FRAME_GOSSIP);
    strbuf_append_str(out, packet);
    frame_close(out, start);
}

Status cluster_start_member(Ctx *ctx, Cluster *cluster)
{
    Status st = OK;
    NodeState state;

    TRY(raftlog_open(ctx, &cluster->disk, &state, &cluster->log));
    TRY(upgrade_check_table(ctx, cluster, &state.members));
    if (!cluster->home)
        TRY(identity_start(ctx, cluster));
    cluster->engine = engine_new(cluster, state.hard.commit);
    cluster->gossip = gossip_new(state.id, (uint64_t)clock_wall_us(), send_gossip, cluster);
    atomic_store(&cluster->id, state.id);
    membership_install(cluster, &state.members);
    if (!cluster->home)
        cluster_log(cluster, "this is node %u of cluster %016llx", state.id,
                    (unsigned long long)state.members.cluster_id);
    TRY(driver_open(ctx, cluster, &state));
    TRY(engine_start(ctx, cluster->engine));
done:
    return st;
}

static Cluster *cluster_new(const Settings *settings, const ClusterHost *host)
{
    Cluster *cluster = mem_alloc_zero(sizeof *cluster);
    bool has_loop = uv_loop_init(&cluster->loop) == 0 && waker_open(&cluster->waker);

    ASSERT(has_loop);
    cluster->loop.data = cluster;
    uv_timer_init(&cluster->loop, &cluster->alarm);
    cluster->scope = scope_open(NULL, "cluster");
    cluster->scratch = scope_open(cluster->scope, "message");
    cluster->settings = settings;
    cluster->host = *host;
    cluster->disk = setup_disk(cluster->scope, settings);
    cluster->incidents = incidents_watch(cluster->disk.dir);
    cluster->tick_ns =
        settings_int(settings, SETTING_CLUSTER_ELECTION_TIMEOUT) / ELECTION_TICKS * MS_NS;
    mutex_init(&cluster->shared.mutex);
    ctx_init(&cluster->shared.failure);
    lease_init(&cluster->lease, clock_boot_ns());
    cluster->rounds.requested = FIRST_TICKET;
    return cluster;
}

static Status start(Ctx *ctx, Cluster *cluster, const char *address)
{
    Status st = OK;
    bool is_member = false;

    TRY(setup_network(ctx, cluster, address));
    TRY(setup_directory(ctx, cluster, &is_member));
    if (is_member)
        TRY(cluster_start_member(ctx, cluster));
    TRY(thread_start(ctx, &cluster->thread, "raft", raft_thread_main, cluster));
done:
    return st;
}

Status cluster_open(Ctx *ctx, const Settings *settings, const char *address,
                    const ClusterHost *host, Cluster **out)
{
    *out = cluster_new(settings, host);
    Status st = node_commons_open(ctx, settings, &(*out)->commons);
    if (st == OK)
        st = bucket_commons_open(ctx, settings, (*out)->disk.dir, &(*out)->commons.bucket);
    return st == OK ? start(ctx, *out, address) : st;
}

Status cluster_open_set(Ctx *ctx, Cluster *home, const SetOpening *opening,
                        const Settings *settings, const ClusterHost *host, Cluster **out)
{
    *out = cluster_new(settings, host);
    (*out)->home = home;
    (*out)->commons = home->commons;
    (*out)->opening = *opening;
    return start(ctx, *out, "");
}

bool cluster_was_removed(const Cluster *cluster)
{
    return atomic_load(&cluster->removed);
}

void cluster_retire(Cluster *cluster)
{
    atomic_store(&cluster->retiring, true);
    waker_set(&cluster->waker);
}

Status cluster_close(Ctx *ctx, Cluster *cluster)
{
    if (!cluster)
        return OK;
    atomic_store(&cluster->stopping, true);
    waker_set(&cluster->waker);
    if (cluster->thread.started)
        thread_join(&cluster->thread);
    else
        close_loop(cluster);
    thread_join(&cluster->key_check.thread);
    strbuf_free(&cluster->key_check.proof);
    if (cluster->home)
        sets_leave(cluster);
    engine_free(cluster->engine);
    if (!cluster->home) {
        node_commons_close(&cluster->commons);
        bucket_commons_close(cluster->commons.bucket);
    }
    consensus_free(cluster->consensus);
    gossip_free(cluster->gossip);
    raftlog_cursor_close(&cluster->cursor);
    raftlog_close(cluster->log);
    Status st = cluster->shared.failure.error.status;
    error_adopt(ctx, &cluster->shared.failure);
    ctx_free(&cluster->shared.failure);
    strbuf_free(&cluster->proposal);
    strbuf_free(&cluster->leadership.deferred_vote);
    tls_context_unref(cluster->links.tls);
    resolver_unref(cluster->links.resolver);
    strbuf_free(&cluster->shared.report);
    file_close(cluster->lock);
    incidents_unwatch(cluster->incidents);
    waker_close(&cluster->waker);
    mutex_free(&cluster->shared.mutex);
    scope_close(cluster->scope);
    mem_free(cluster);
    return st;
}

// --- for the host -------------------------------------------------------------------------------

int64_t cluster_lease_left_ns(const Cluster *cluster)
{
    return lease_left_ns(&cluster->lease, clock_boot_ns(), clock_wall_us());
}

NodeId cluster_own_id(const Cluster *cluster)
{
    return atomic_load(&cluster->id);
}

ClusterView cluster_view(const Cluster *cluster)
{
    ClusterView view = {.self = atomic_load(&cluster->id), .leader = atomic_load(&cluster->leader)};

    view.term = atomic_load(&cluster->term);
    view.is_damaged = atomic_load(&cluster->repair.is_damaged);
    /* CLUSTER-2. A follower saves reading the clocks. */
    view.has_lease = atomic_load(&cluster->lease.until_ns) &&
                     lease_is_held(&cluster->lease, clock_boot_ns(), clock_wall_us());
    /* Before the role, which changes before a transfer's end clears this. */
    bool is_handing_over = atomic_load(&cluster->leadership.is_handing_over);
    view.role = view.self ? engine_role(cluster->engine) : CLUSTER_CHANGING;
    if (view.role == CLUSTER_LEADING && is_handing_over)
        view.role = CLUSTER_HANDING_OVER;
    return view;
}

uint64_t cluster_request_barrier(Cluster *cluster)
{
    uint64_t ticket = atomic_fetch_add(&cluster->rounds.requested, 1) + 1;

    waker_set(&cluster->waker);
    return ticket;
}

bool cluster_barrier_passed(const Cluster *cluster, uint64_t ticket)
{
    return atomic_load(&cluster->id) && engine_passed_ticket(cluster->engine) >= ticket;
}

bool cluster_has_caught_up(const Cluster *cluster)
{
    return cluster_barrier_passed(cluster, FIRST_TICKET);
}

bool cluster_is_live(Cluster *cluster, NodeId id)
{
    ClusterShared *shared = &cluster->shared;

    mutex_lock(&shared->mutex);
    const Member *member = members_find(&shared->members, id);
    bool is_live = member && shared->health[member - shared->members.members] >= HEALTH_BEHIND;
    mutex_unlock(&shared->mutex);
    return is_live;
}

const char *cluster_directory(const Cluster *cluster)
{
    return cluster->disk.dir;
}

BucketCommons *cluster_store(const Cluster *cluster)
{
    return cluster->commons.bucket;
}

void cluster_members(Cluster *cluster, MemberTable *out, Health health[MEMBERS_MAX])
{
    const MemberTable *table = &cluster->shared.members;

    mutex_lock(&cluster->shared.mutex);
    memcpy(out, table, offsetof(MemberTable, members) + table->count * sizeof(Member));
    memcpy(health, cluster->shared.health, sizeof cluster->shared.health);
    mutex_unlock(&cluster->shared.mutex);
}

void cluster_cancel(Cluster *cluster, NodeId at, int32_t pid, int32_t secret)
{
    ClusterShared *shared = &cluster->shared;

    mutex_lock(&shared->mutex);
    if (shared->cancels_count < REQUESTS_MAX)
        shared->cancels[shared->cancels_count++] = (CancelRequest){at, pid, secret};
    mutex_unlock(&shared->mutex);
    waker_set(&cluster->waker);
}
