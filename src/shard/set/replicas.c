// SPDX-License-Identifier: Apache-2.0
//
// The supervisor thread, and the host of each replica's Raft group.
// See replicas.h.
#include "shard/set/replicas.h"

#include "backup/archiver.h"
#include "shard/set/participant.h"
#include "storage/export/retention.h"
#include "storage/export/timeline.h"

#define ROUND_NS         (100 * SHARD_MS_NS)
#define REOPEN_NS        (2000 * SHARD_MS_NS)
#define CATCH_UP_POLLS   100u
/* A node has about as many replicas as its tables have copies, beside the home group. */
#define MEMORY_SHARE     4
#define MEMORY_BYTES_MIN ((size_t)64 << 20)

typedef struct Replica {
    Participant participant;
    Participant reader;
    SetId id;
    Settings *settings;
    Cluster *group; /* NULL: not open */
    Node *node;
    Archiver *archiver;
    _Atomic uint64_t database_id;
    bool is_on_disk;
    _Atomic bool has_stopped;
    int64_t reopen_ns;
    SetReport report; /* under the mutex of Replicas; no voters: this node does not lead */
} Replica;

struct Replicas {
    ShardService *service;
    Scope *scope, *scratch;
    const char *dir;
    Thread thread;
    Replica all[SETS_MAX];

    Mutex mutex; /* guards the rest */
    Condition directed;
    bool is_stopping;
    SetTable wanted;
    NodeSet unreachable;
};

// --- the host of a group ------------------------------------------------------------------------

static void on_log(void *arg, const char *message)
{
    const Replica *replica = arg;

    shard_log(replica->participant.service, "set %u: %s", replica->id, message);
}

static void on_archive_problem(void *arg, const Error *error)
{
    const Replica *replica = arg;

    shard_log(replica->participant.service, "set %u: archiver: %s", replica->id, error->message);
}

static Status on_attach(void *arg, Ctx *ctx, Node *node)
{
    Status st = OK;
    Replica *replica = arg;
    Scope *scope = scope_open(NULL, "timeline");
    TimelineHistory history;

    replica->node = node;
    txn_manager_follow_horizon(node->txns, &replica->participant.service->horizon);
    retention_set_limit(node->storage,
                        (uint64_t)settings_int(replica->settings, SETTING_MAX_SLOT_WAL_KEEP_SIZE));
    TRY(timeline_read(ctx, scope, node->storage, &history));
    replica->database_id = timeline_database_id(&history);
    TRY(participant_start(ctx, &replica->reader, NULL, node));
    TRY(archiver_start(ctx, node, replica->database_id, replica->settings, on_archive_problem,
                       replica, &replica->archiver));
done:
    scope_close(scope);
    return st;
}

static Status on_lead(void *arg, Ctx *ctx)
{
    Replica *replica = arg;

    return participant_start(ctx, &replica->participant, replica->group, replica->node);
}

static void on_detach(void *arg)
{
    Replica *replica = arg;

    participant_stop(&replica->participant);
    participant_stop(&replica->reader);
    archiver_stop(replica->archiver, replica->participant.service->retiring);
    replica->archiver = NULL;
}

static void on_event(void *arg UNUSED)
{
}

static uint32_t count_transactions(void *arg)
{
    return ((Replica *)arg)->participant.transactions;
}

static void on_stop(void *arg)
{
    ((Replica *)arg)->has_stopped = true;
}

// --- opening and closing one --------------------------------------------------------------------

static const char *dir_of(const Replicas *self, SetId id)
{
    return scope_printf(self->scratch, "%s/%u", self->dir, id);
}

/* Every node, since the wanted members may all be new; the founder and the wanted leader first. */
static const char *seeds_of(const Replicas *self, const SetInfo *wanted)
{
    const char *seeds = "";
    Health health[MEMBERS_MAX];
    MemberTable table;

    cluster_members(*self->service->home, &table, health);
    for (uint32_t i = 0; i < table.count; i++) {
        const Member *member = &table.members[i];
        const char *address = member->profile.cluster_address;
        bool is_first = member->id == wanted->founder || member->id == wanted->members.ids[0];
        seeds = scope_printf(self->scratch, "%s%s%s", is_first ? address : seeds, i ? "," : "",
                             is_first ? seeds : address);
    }
    return seeds;
}

static Status open_replica(Ctx *ctx, Replicas *self, Replica *replica, const SetInfo *wanted)
{
    Status st = OK;
    ShardService *service = self->service;
    ClusterHost host = {.arg = replica,
                        .log = on_log,
                        .attach = on_attach,
                        .lead = on_lead,
                        .detach = on_detach,
                        .changed = on_event,
                        .barrier_passed = on_event,
                        .count_transactions = count_transactions,
                        .stop = on_stop};
    /* SHARD-5 */
    bool founds = !wanted->founded_ts && wanted->founder == shard_home_view(service).self;
    size_t memory = MAX(node_memory_limit(service->settings) / MEMORY_SHARE, MEMORY_BYTES_MIN);
    const struct {
        SettingId id;
        const char *value;
    } changes[] = {
        {SETTING_DATA_DIRECTORY, dir_of(self, replica->id)},
        {SETTING_AUDIT_DIR, ""}, /* the home group's leader logs for the sets */
        {SETTING_JOIN, founds ? "" : seeds_of(self, wanted)},
        {SETTING_REPLICATION_FACTOR, scope_printf(self->scratch, "%u", wanted->policy.replicas)},
        {SETTING_MEMORY_LIMIT, scope_printf(self->scratch, "%zukB", memory >> 10)},
    };

    replica->settings = settings_copy(service->settings);
    for (size_t i = 0; i < ARRAY_COUNT(changes); i++)
        TRY(settings_set(ctx, replica->settings, changes[i].id, str_from(changes[i].value)));
    TRY(files_make_dir(ctx, files_os(), self->dir));
    TRY(files_sync_dir(ctx, files_os(), scope_printf(self->scratch, "%s/..", self->dir)));
    replica->is_on_disk = true;
    TRY(cluster_open_set(ctx, *service->home, replica->id, replica->settings, &host,
                         &replica->group));
done:
    return st;
}

/* By way of another name, so that a crash leaves no half of a replica. */
static Status delete_directory(Ctx *ctx, Replicas *self, Replica *replica)
{
    Status st = OK;
    const char *removed = scope_printf(self->scratch, "%s/removed", self->dir);

    TRY(files_remove_tree(ctx, files_os(), removed));
    TRY(files_rename(ctx, files_os(), dir_of(self, replica->id), removed));
    replica->is_on_disk = false;
    TRY(files_sync_dir(ctx, files_os(), self->dir));
    TRY(files_remove_tree(ctx, files_os(), removed));
    on_log(replica, "deleted this node's replica");
done:
    return st;
}

static void close_replica(Ctx *ctx, Replicas *self, Replica *replica)
{
    bool deletes = replica->group && cluster_was_removed(replica->group);
    Status st = cluster_close(ctx, replica->group);

    settings_free(replica->settings);
    replica->settings = NULL;
    replica->group = NULL;
    replica->has_stopped = false;
    replica->reopen_ns = clock_mono_ns() + REOPEN_NS;
    if (deletes) {
        error_clear(ctx);
        st = delete_directory(ctx, self, replica);
    }
    if (st != OK || ctx->error.status != OK)
        on_log(replica, ctx->error.message);
    error_clear(ctx);
}

// --- the supervisor -----------------------------------------------------------------------------

static void supervise(Ctx *ctx, Replicas *self, Replica *replica, NodeId node)
{
    bool retires = self->service->retiring;
    SetReport report = {0};

    mutex_lock(&self->mutex);
    SetInfo wanted = self->wanted.sets[replica->id];
    NodeSet unreachable = self->unreachable;
    mutex_unlock(&self->mutex);
    bool belongs =
        wanted.founded_ts ? node_list_has(&wanted.members, node) : wanted.founder == node;
    if (replica->group && retires)
        cluster_retire(replica->group);
    else if (replica->has_stopped ||
             (!replica->group && !retires && (belongs || replica->is_on_disk) &&
              clock_mono_ns() >= replica->reopen_ns &&
              open_replica(ctx, self, replica, &wanted) != OK))
        close_replica(ctx, self, replica);
    else if (replica->participant.is_serving)
        report = replicas_steer(replica->group, &wanted, &unreachable);
    mutex_lock(&self->mutex);
    replica->report = report;
    mutex_unlock(&self->mutex);
    scope_reset(self->scratch);
}

static void supervisor_main(void *arg)
{
    Replicas *self = arg;
    Ctx ctx;

    ctx_init(&ctx);
    for (bool stops = false; !stops;) {
        mutex_lock(&self->mutex);
        if (!self->is_stopping)
            condition_wait_until(&self->directed, &self->mutex, clock_mono_ns() + ROUND_NS);
        stops = self->is_stopping;
        mutex_unlock(&self->mutex);
        NodeId node = shard_home_view(self->service).self;
        for (SetId id = 1; node && id < SETS_MAX; id++)
            supervise(&ctx, self, &self->all[id], node);
    }
    for (SetId id = 1; id < SETS_MAX; id++) {
        while (self->all[id].group && !self->all[id].has_stopped)
            shard_sleep(5 * SHARD_MS_NS);
        if (self->all[id].group)
            close_replica(&ctx, self, &self->all[id]);
    }
}

static void put_report(StrBuf *out, Replica *replica, SetReport report)
{
    Participant *participant = &replica->participant;

    mutex_lock(&participant->mutex);
    if (participant->is_serving && cluster_view(participant->group).has_lease) {
        report.database_id = replica->database_id;
        report.durable_ts = storage_durable_ts(participant->node->storage);
        bytes_put_u32(out, replica->id);
        set_report_encode(out, &report);
    }
    mutex_unlock(&participant->mutex);
}

void replicas_direct(Replicas *self, const Directive *directive, StrBuf *out)
{
    const SetTable *table = &directive->table;

    mutex_lock(&self->mutex);
    self->unreachable = directive->unreachable;
    if (table->version > self->wanted.version) {
        self->wanted = *table;
        for (SetId id = 1; id < SETS_MAX; id++)
            self->all[id].report.is_settled = false;
        condition_signal(&self->directed);
    }
    for (SetId id = 1; id < SETS_MAX; id++) {
        if (self->all[id].report.voters.count)
            put_report(out, &self->all[id], self->all[id].report);
    }
    mutex_unlock(&self->mutex);
}

/* 0: this node has no open replica. */
static Timestamp applied_ts(Participant *reader)
{
    mutex_lock(&reader->mutex);
    Timestamp ts = reader->is_serving ? storage_durable_ts(reader->node->storage) : 0;
    mutex_unlock(&reader->mutex);
    return ts;
}

Timestamp replicas_applied_ts(Replicas *self)
{
    Timestamp least = TIMESTAMP_MAX;

    for (SetId id = 1; id < SETS_MAX; id++) {
        Timestamp ts = applied_ts(&self->all[id].reader);
        least = ts ? MIN(least, ts) : least;
    }
    return least;
}

Participant *replicas_participant(Replicas *self, const SetHeader *header)
{
    Replica *replica = &self->all[header->set];
    Timestamp needed_ts = header->synced_ts ? header->synced_ts : header->read_ts;

    for (uint32_t i = 0;
         header->synced_ts && i < CATCH_UP_POLLS && applied_ts(&replica->reader) < needed_ts; i++)
        shard_sleep(SHARD_MS_NS);
    bool is_past =
        (header->flags & HEADER_ANY_REPLICA) && needed_ts <= applied_ts(&replica->reader);
    return is_past ? &replica->reader : &replica->participant;
}

Replicas *replicas_new(ShardService *service)
{
    Replicas *self = mem_alloc_zero(sizeof *self);
    Str data = settings_string(service->settings, SETTING_DATA_DIRECTORY);

    self->service = service;
    self->scope = scope_open(NULL, "replicas");
    self->scratch = scope_open(self->scope, "replica");
    self->dir = files_absolute(
        self->scope, scope_printf(self->scope, "%.*s/" NODE_SETS_DIR, (int)data.len, data.ptr));
    for (SetId id = 0; id < SETS_MAX; id++) {
        self->all[id].id = self->all[id].participant.set = id;
        participant_init(&self->all[id].participant, service);
        participant_init(&self->all[id].reader, service);
        self->all[id].reader.is_reader = true;
    }
    mutex_init(&self->mutex);
    condition_init(&self->directed);
    return self;
}

Status replicas_start(Ctx *ctx, Replicas *self)
{
    Status st = OK;

    for (SetId id = 1; id < SETS_MAX; id++)
        TRY(node_is_cluster_member(ctx, dir_of(self, id), &self->all[id].is_on_disk));
    TRY(thread_start(ctx, &self->thread, "shard-replicas", supervisor_main, self));
done:
    return st;
}

void replicas_stop(Replicas *self)
{
    mutex_lock(&self->mutex);
    self->service->retiring = self->is_stopping = true;
    condition_signal(&self->directed);
    mutex_unlock(&self->mutex);
    thread_join(&self->thread);
}

void replicas_free(Replicas *self)
{
    for (SetId id = 0; id < SETS_MAX; id++) {
        participant_free(&self->all[id].participant);
        participant_free(&self->all[id].reader);
    }
    condition_free(&self->directed);
    mutex_free(&self->mutex);
    scope_close(self->scope);
    mem_free(self);
}
