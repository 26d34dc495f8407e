// SPDX-License-Identifier: Apache-2.0
//
// Each round looks at this node, publishes a report if something has changed or the last one is
// old, and then updates what depends on the passage of time. It never waits for another node. See
// monitor.h.
#include "shard/health/monitor.h"

#include "base/hash.h"
#include "monitor/replication.h"
#include "node/set_path.h"
#include "os/incident.h"
#include "shard/coord/coordinator.h"
#include "shard/set/replicas.h"
#include "storage/export/retention.h"

#define ROUND_NS          (100 * SHARD_MS_NS)
#define PUBLISH_NS        (400 * SHARD_MS_NS)
/* Work is routed around a set that has been unavailable for this long. */
#define DOWN_NS           (2000 * SHARD_MS_NS)
#define OVERDUE_ELECTIONS 3
/* Below the first a node counts as unable to write, until it is above the second. */
#define FULL_BYTES        (2 * (uint64_t)CLUSTER_DISK_BYTES_MIN)
#define RECOVERED_BYTES   (2 * FULL_BYTES)

struct Monitor {
    ShardService *service;
    Thread thread;
    Event stopping;
    _Atomic uint64_t freed_bytes;

    /* The thread's own. The times are 0 while the condition does not hold. */
    Announcer *announcer;
    bool is_full;
    Timestamp standby_ts;
    int64_t unfit_ns, published_ns;
    int64_t leaderless_ns[SETS_MAX], unavailable_ns[SETS_MAX];
    uint64_t published_hash;
    Timestamp maps_ts;

    Mutex mutex; /* guards the rest, which only the thread changes */
    HealthFacts facts;
    NodeSet unfit;
};

/* For how long the condition has held. */
static int64_t track(int64_t *since_ns, bool holds)
{
    int64_t now_ns = clock_mono_ns();

    if (!holds || !*since_ns)
        *since_ns = holds ? now_ns : 0;
    return holds ? now_ns - *since_ns : 0;
}

// --- this node ----------------------------------------------------------------------------------

static void read_used_sets(Monitor *self, Storage *storage)
{
    Timestamp installed_ts = storage_installed_ts(storage);
    Timestamp maps_ts = storage_relation_changed(storage, RELATION_SHARD_MAP);
    bool is_used[SETS_MAX];
    Ctx ctx = {0};

    if (maps_ts != self->maps_ts && rows_find_used_sets(&ctx, storage, NULL, is_used, NULL) == OK) {
        mutex_lock(&self->mutex);
        memcpy(self->facts.is_used, is_used, sizeof is_used);
        mutex_unlock(&self->mutex);
        self->maps_ts = maps_ts <= installed_ts ? maps_ts : 0;
    }
    ctx_free(&ctx);
}

static void read_database(Monitor *self, Scope *scope, Coordinator *coordinator)
{
    Node *node = coordinator->node;
    RetentionStatus *retention = scope_new(scope, RetentionStatus);

    mutex_lock(&self->mutex);
    if (coordinator->table_version > self->facts.table.version)
        self->facts.table = *coordinator_table(coordinator, scope);
    for (SetId id = 1; id < SETS_MAX; id++)
        self->facts.directed[id] = self->service->set_leaders[id];
    mutex_unlock(&self->mutex);
    read_used_sets(self, node->storage);
    retention_status(node->storage, retention);
    self->standby_ts = TIMESTAMP_MAX;
    for (uint32_t i = 0; i < retention->slots_count; i++) {
        if (strcmp(retention->slots[i].name, ARCHIVE_SLOT) != 0)
            self->standby_ts = MIN(self->standby_ts, MAX(retention->slots[i].ts, 1));
    }
    replicas_note_archive(self->service, 0, coordinator->is_leading ? node : NULL);
}

static void check_disk(Monitor *self, Scope *scope, DiskSpace disk)
{
    uint64_t needed_bytes = self->is_full ? RECOVERED_BYTES + self->freed_bytes : FULL_BYTES;

    self->is_full = disk.total_bytes && disk.available_bytes < needed_bytes;
    if (self->is_full) {
        notes_put(self->service->notes, (Note){PROBLEM_CANNOT_WRITE, 0,
                                               scope_printf(scope, "the disk of node %u is full",
                                                            shard_own_id(self->service)),
                                               NULL});
    } else {
        notes_clear(self->service->notes, PROBLEM_CANNOT_WRITE, 0);
        self->freed_bytes = 0;
    }
}

/* node/damage.c logs them. */
static void add_incidents(const ShardService *service, Scope *scope, NodeReport *report)
{
    static const ProblemKind kinds[] = {[INCIDENT_DAMAGED_FILE] = PROBLEM_DAMAGED_FILE,
                                        [INCIDENT_DAMAGED_INDEX] = PROBLEM_DAMAGED_INDEX,
                                        [INCIDENT_DISK_FULL] = PROBLEM_DISK_FULL};
    Incident *incidents;
    const char *dir = cluster_directory(*service->home);
    uint32_t count = incidents_list(scope, dir, &incidents);

    if (count == 0)
        return;
    Note *notes = scope_new_array(scope, Note, report->notes_count + count);
    report->notes = memcpy(notes, report->notes, report->notes_count * sizeof *notes);
    for (uint32_t i = 0; i < count; i++)
        notes[report->notes_count++] =
            (Note){kinds[incidents[i].kind], node_set_of_path(dir, incidents[i].path),
                   scope_printf(scope, "on node %u, %s", shard_own_id(service),
                                incident_kind_summary(incidents[i].kind)),
                   incidents[i].message};
}

static NodeSet find_cut_off(Cluster *home)
{
    Health health[MEMBERS_MAX];
    MemberTable members;
    NodeSet cut_off = {0};

    cluster_members(home, &members, health);
    for (uint32_t i = 0; i < members.count; i++) {
        if (health[i] >= HEALTH_BEHIND && !cluster_is_reachable(home, members.members[i].id))
            cut_off.ids[cut_off.count++] = members.members[i].id;
    }
    return cut_off;
}

static uint64_t hash_archive(const ShardService *service)
{
    Str location = settings_string(service->settings, SETTING_ARCHIVE);

    while (location.len > 1 && location.ptr[location.len - 1] == '/')
        location.len--;
    return location.len ? hash_xxh64(location.ptr, location.len) | 1 : 0;
}

static void publish(Monitor *self, Scope *scope)
{
    ShardService *service = self->service;
    NodeReport report = {.disk = resources_disk_space(
                             settings_string(service->settings, SETTING_DATA_DIRECTORY).ptr),
                         .standby_ts = self->standby_ts,
                         .archive_hash = hash_archive(service),
                         .cut_off = find_cut_off(*service->home)};
    bool is_unfit = false;
    StrBuf *encoded = scope_new(scope, StrBuf);

    check_disk(self, scope, report.disk);
    report.groups_count = cluster_describe_groups(*service->home, scope, &report.groups);
    report.notes_count = notes_list(service->notes, scope, &report.notes);
    add_incidents(service, scope, &report);
    for (uint32_t i = 0; i < report.notes_count; i++)
        is_unfit |= report.notes[i].kind == PROBLEM_CANNOT_WRITE;
    report.unfit_ms = track(&self->unfit_ns, is_unfit) / SHARD_MS_NS + is_unfit;
    strbuf_init_in(encoded, scope);
    node_report_encode(encoded, &report, false);
    uint64_t hash = hash_str(strbuf_str(encoded));
    if (hash == self->published_hash && clock_mono_ns() - self->published_ns < PUBLISH_NS)
        return;
    self->published_hash = hash;
    self->published_ns = clock_mono_ns();
    strbuf_clear(encoded);
    node_report_encode(encoded, &report, true);
    cluster_publish(*service->home, is_unfit, strbuf_str(encoded));
}

// --- the cluster --------------------------------------------------------------------------------

/* A set without a quorum is not waited for, and neither is a replica that cannot be written. */
static bool has_caught_up(const Monitor *self, const Standing *standing)
{
    const SetTable *table = &standing->facts.table;
    bool has =
        health_replica(standing, standing->self, 0) && cluster_has_caught_up(*self->service->home);

    for (SetId id = 1; has && !self->unfit_ns && id <= table->last; id++) {
        const GroupState *own = health_replica(standing, standing->self, id);

        if (set_may_have_rows(&table->sets[id]) &&
            node_set_has(&standing->groups[id].voters, standing->self))
            has = (own && own->has_caught_up) || self->service->is_down[id];
    }
    return has;
}

static void watch(Monitor *self, const Standing *standing)
{
    int64_t election_ns =
        settings_int(self->service->settings, SETTING_CLUSTER_ELECTION_TIMEOUT) * SHARD_MS_NS;

    mutex_lock(&self->mutex);
    for (SetId id = 0; id <= standing->facts.table.last; id++) {
        const GroupStanding *group = &standing->groups[id];
        bool counts = id == 0 || set_may_have_rows(&standing->facts.table.sets[id]);
        bool is_electing = !group->leader && health_is_majority_without(group, &group->up, 0);

        self->facts.is_overdue[id] = track(&self->leaderless_ns[id], counts && is_electing) >
                                     OVERDUE_ELECTIONS * election_ns;
        self->service->is_down[id] =
            track(&self->unavailable_ns[id], counts && group->condition == GROUP_UNAVAILABLE) >
            DOWN_NS;
    }
    self->facts.has_caught_up |= has_caught_up(self, standing);
    self->unfit.count = 0;
    bool has_cut_link = false;
    for (uint32_t i = 0; i < standing->nodes_count; i++) {
        has_cut_link |=
            standing->nodes[i].received.is_current && standing->nodes[i].report.cut_off.count;
        if (health_unfit_ms(standing, standing->nodes[i].id))
            self->unfit.ids[self->unfit.count++] = standing->nodes[i].id;
    }
    self->service->has_cut_link = has_cut_link;
    self->service->standby_ts = health_standby_ts(standing);
    mutex_unlock(&self->mutex);
}

static void monitor_main(void *arg)
{
    Monitor *self = arg;
    Scope *scope = scope_open(NULL, "monitor");

    for (; !event_is_set(&self->stopping);
         event_wait_until(&self->stopping, clock_mono_ns() + ROUND_NS)) {
        if (!shard_own_id(self->service))
            continue;
        Coordinator *coordinator = shard_borrow_node(self->service);
        if (coordinator) {
            read_database(self, scope, coordinator);
            shard_return_coordinator(self->service);
        }
        publish(self, scope);
        const Standing *standing = health_assess(self->service, scope);
        watch(self, standing);
        announcer_step(self->announcer, standing, scope);
        scope_reset(scope);
    }
    scope_close(scope);
}

// --- other threads ------------------------------------------------------------------------------

void monitor_read_facts(Monitor *self, HealthFacts *out)
{
    mutex_lock(&self->mutex);
    *out = self->facts;
    mutex_unlock(&self->mutex);
}

void monitor_add_unfit_nodes(Monitor *self, NodeSet *nodes)
{
    mutex_lock(&self->mutex);
    for (uint32_t i = 0; i < self->unfit.count && nodes->count < MEMBERS_MAX; i++) {
        if (!node_set_has(nodes, self->unfit.ids[i]))
            nodes->ids[nodes->count++] = self->unfit.ids[i];
    }
    mutex_unlock(&self->mutex);
}

void monitor_note_freed(Monitor *self, uint64_t bytes)
{
    atomic_fetch_add(&self->freed_bytes, bytes);
}

Monitor *monitor_new(ShardService *service)
{
    Monitor *self = mem_alloc_zero(sizeof *self);

    self->service = service;
    self->announcer = announcer_new(service);
    event_init(&self->stopping);
    mutex_init(&self->mutex);
    return self;
}

Status monitor_start(Ctx *ctx, Monitor *self)
{
    return thread_start(ctx, &self->thread, "monitor", monitor_main, self);
}

void monitor_stop(Monitor *self)
{
    event_set(&self->stopping);
    thread_join(&self->thread);
}

void monitor_free(Monitor *self)
{
    announcer_free(self->announcer);
    mutex_free(&self->mutex);
    mem_free(self);
}
