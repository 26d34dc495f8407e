// SPDX-License-Identifier: Apache-2.0
//
// The supervisor thread, and what other threads ask about the replicas.
// See replicas.h.
#include "shard/set/replicas.h"
#include "bucket/bucket.h"
#include "monitor/replication.h"
#include "shard/backup/last_cut.h"
#include "shard/health/monitor.h"
#include "shard/set/replica.h"

#define ROUND_NS       (100 * SHARD_MS_NS)
#define LOG_TICK_NS    (2000 * SHARD_MS_NS)
#define CATCH_UP_POLLS 100u

struct Replicas {
    ShardService *service;
    Scope *scope, *scratch;
    Thread thread;
    Replica all[SETS_MAX];

    Mutex mutex; /* guards the rest */
    Condition directed;
    bool is_stopping;
    SetTable wanted;
    NodeSet unreachable;
    LastCut last_cut;
};

// --- the supervisor -----------------------------------------------------------------------------

static void supervise(Ctx *ctx, Replicas *self, Replica *replica, NodeId node)
{
    ReplicaOrders orders = {.node = node, .scratch = self->scratch};
    SetReport report = {0};

    mutex_lock(&self->mutex);
    orders.is_known = replica->id <= self->wanted.last;
    orders.set = self->wanted.sets[replica->id];
    orders.backup =
        orders.set.origin == ORIGIN_BACKUP ? scope_strdup(self->scratch, self->wanted.backup) : "";
    NodeSet avoided = self->unreachable;
    mutex_unlock(&self->mutex);
    replica_supervise(ctx, replica, &orders);
    if (replica->participant.is_serving && !self->service->retiring &&
        replica->incarnation == orders.set.incarnation &&
        (orders.set.is_founded || !replica_awaits_store(replica))) { /* SHARD-17 */
        monitor_add_unfit_nodes(self->service->monitor, &avoided);
        report = replicas_steer(replica->group, &orders.set, &avoided);
    }
    mutex_lock(&self->mutex);
    replica->report = report;
    mutex_unlock(&self->mutex);
    scope_reset(self->scratch);
}

static void retire_node(ShardService *service)
{
    service->retiring = true;
    cluster_retire(*service->home);
}

static void retire_after_last_cut(Replicas *self)
{
    mutex_lock(&self->mutex);
    bool is_over = last_cut_is_over(&self->last_cut, self->service);
    bool is_reached = self->last_cut.is_reached;
    mutex_unlock(&self->mutex);
    if (!is_over || self->service->retiring)
        return;
    if (!is_reached)
        shard_log(self->service, "the log archive may lack the last commits, because not all sets "
                                 "have answered; keep this data directory");
    retire_node(self->service);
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
        SetId last = self->wanted.last;
        mutex_unlock(&self->mutex);
        retire_after_last_cut(self);
        NodeId node = shard_own_id(self->service);
        for (SetId id = 1; node && id < SETS_MAX; id++) {
            if (id <= last || self->all[id].is_on_disk)
                supervise(&ctx, self, &self->all[id], node);
        }
    }
    for (SetId id = 1; id < SETS_MAX; id++)
        replica_stop(&ctx, &self->all[id]);
}

static void put_report(StrBuf *out, Replica *replica, SetReport report)
{
    Participant *participant = &replica->participant;

    mutex_lock(&participant->mutex);
    if (participant->is_serving && cluster_view(participant->group).has_lease) {
        report.database_id = replica->database_id;
        report.incarnation = cluster_incarnation(participant->term);
        report.durable_ts = storage_durable_ts(participant->node->storage);
        bytes_put_u32(out, replica->id);
        set_report_encode(out, &report);
    }
    mutex_unlock(&participant->mutex);
}

bool replicas_recall_table(Replicas *self, SetTable *table)
{
    mutex_lock(&self->mutex);
    bool has = self->wanted.version == table->version && self->wanted.last == table->last;
    if (has)
        *table = self->wanted;
    mutex_unlock(&self->mutex);
    return has;
}

/* Nothing reads a commit log at a snapshot, and a restore does without it. But an object store is
   complete only as far as all its sets are. */
static void pass_tick_locked(const Replicas *self, Replica *replica, Timestamp tick_ts)
{
    const SetInfo *set = &self->wanted.sets[replica->id];
    int64_t now_ns = clock_mono_ns();

    replica->is_log = set->policy.is_log;
    if (replica->is_log && set->phase == SET_READY && !cluster_store(*self->service->home) &&
        now_ns - replica->ticked_ns < LOG_TICK_NS)
        return;
    replica->ticked_ns = now_ns;
    shard_raise(&replica->tick_ts, tick_ts);
}

Timestamp replicas_tick_ts(Replicas *self, SetId set)
{
    return self->all[set].tick_ts;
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
    last_cut_note(&self->last_cut, self->service, directive, &self->wanted);
    for (SetId id = 1; id <= self->wanted.last; id++) {
        pass_tick_locked(self, &self->all[id], directive->tick_ts);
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
        Timestamp ts = self->all[id].is_log ? 0 : applied_ts(&self->all[id].reader);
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

bool replicas_is_outdated(Replicas *self, const SetHeader *header)
{
    return self->all[header->set].incarnation <
           MAX(header->incarnation, self->service->incarnations[header->set]); /* SHARD-12 */
}

/* To be freed; NULL: there is none. */
static char *find_upload_error(Bucket *bucket)
{
    Ctx ctx = {0};
    char *error = bucket_check_uploads(&ctx, bucket) == OK ? NULL : mem_strdup(ctx.error.message);

    ctx_free(&ctx);
    return error;
}

void replicas_note_archive(ShardService *service, SetId set, Node *leading)
{
    ReplicationLink *link = leading ? &node_replication(leading)->archive : NULL;
    const char *action = "archive";
    char *error = NULL;

    if (link) {
        mutex_lock(&link->mutex);
        error = link->is_failing ? mem_strdup(strbuf_c(&link->error)) : NULL;
        mutex_unlock(&link->mutex);
    }
    if (set == 0 && link && link->lacks_backup)
        notes_put(service->notes,
                  (Note){PROBLEM_BACKUP_MISSING, 0,
                         "the log archive has no backup to which its commits could be applied",
                         NULL});
    else if (set == 0)
        notes_clear(service->notes, PROBLEM_BACKUP_MISSING, 0);
    if (!error && leading && leading->bucket) {
        error = find_upload_error(leading->bucket);
        action = "upload";
    }
    if (!error) {
        notes_clear(service->notes, PROBLEM_ARCHIVE_FAILING, set);
        return;
    }
    NodeId node = shard_own_id(service);
    char *message = set ? mem_printf("node %u cannot %s the log of set %u", node, action, set)
                        : mem_printf("node %u cannot %s the log", node, action);
    notes_put(service->notes, (Note){PROBLEM_ARCHIVE_FAILING, set, message, error});
    mem_free(message);
    mem_free(error);
}

double shard_archive_lag_seconds(ShardService *service)
{
    double lag_s = 0;

    for (SetId id = 1; id < SETS_MAX; id++) {
        Participant *leader = &service->replicas->all[id].participant;

        mutex_lock(&leader->mutex);
        if (leader->is_serving) {
            double own_s = replication_link_lag_seconds(&node_replication(leader->node)->archive,
                                                        storage_durable_ts(leader->node->storage),
                                                        leader->node->started_us + EPOCH_2000_US);

            lag_s = MAX(lag_s, own_s);
        }
        mutex_unlock(&leader->mutex);
    }
    return lag_s;
}

Replicas *replicas_new(ShardService *service)
{
    Replicas *self = mem_alloc_zero(sizeof *self);
    Str data = settings_string(service->settings, SETTING_DATA_DIRECTORY);

    self->service = service;
    self->scope = scope_open(NULL, "replicas");
    self->scratch = scope_open(self->scope, "replica");
    const char *dir = files_absolute(
        self->scope, scope_printf(self->scope, "%.*s/" NODE_SETS_DIR, (int)data.len, data.ptr));
    for (SetId id = 0; id < SETS_MAX; id++)
        replica_init(&self->all[id], service, id, dir);
    mutex_init(&self->mutex);
    condition_init(&self->directed);
    return self;
}

Status replicas_start(Ctx *ctx, Replicas *self)
{
    Status st = OK;

    TRY(files_remove_tree(ctx, files_os(),
                          scope_printf(self->scratch, REPLICA_REMOVED_DIR, self->all[0].sets_dir)));
    for (SetId id = 1; id < SETS_MAX; id++)
        TRY(replica_find_on_disk(ctx, &self->all[id], self->scratch));
    TRY(thread_start(ctx, &self->thread, "shard-replicas", supervisor_main, self));
done:
    return st;
}

void replicas_retire(Replicas *self)
{
    mutex_lock(&self->mutex);
    bool waits = last_cut_begin(&self->last_cut, self->service);
    mutex_unlock(&self->mutex);
    if (!waits)
        retire_node(self->service);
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
