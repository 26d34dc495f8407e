// SPDX-License-Identifier: Apache-2.0
//
// See engine.h. A leader installs its commits before they are confirmed, so after stepping down its
// memory may hold commits that the cluster never will. Its WAL does not (REPLICA-1), and reopening
// the node discards them.
#include "base/memory.h"
#include "cluster/cluster_int.h"
#include "cluster/rebase.h"
#include "exec/pool.h"
#include "features/retention/retention.h"
#include "os/clock.h"
#include "os/file_wait.h"
#include "os/incident.h"
#include "session/node_state.h"
#include "storage/export/retention.h"
#include "storage/format.h"
#include "storage/replica/replica.h"

/* A follower that nobody waits for applies in batches this far apart. */
#define BATCH_INTERVAL_NS     (4 * MS_NS)
#define SET_BATCH_INTERVAL_NS (50 * MS_NS)
/* The Raft log has a set's commits until its WAL is synced. */
#define SET_SYNC_NS           (250 * MS_NS)
#define BATCH_ENTRIES_MAX     64u
#define UPKEEP_NS             (500 * MS_NS)
/* Flushes are repeated, and the log has their commits meanwhile. */
#define FLUSH_PATIENCE_NS     (10000 * MS_NS)
#define STORE_RETRY_NS        (1000 * MS_NS)

struct Engine {
    Timestamp erasing_ts; /* the last request to erase that the log was told of; the thread's */
    int64_t flushed_ns;   /* when flushes last did not fail; likewise */
    Cluster *cluster;
    Thread thread;
    RaftLogCursor cursor;
    Outbox *spent;    /* the node's outbox, to be freed after it */
    Rebase rebase;    /* the thread's */
    bool is_rebasing; /* likewise: that is what the next reopening is for */
    /* Changed under the mutex, read anywhere. */
    _Atomic ClusterRole role;
    _Atomic(Outbox *) outbox;
    _Atomic uint64_t applied_index;
    _Atomic uint64_t passed_ticket;
    _Atomic Timestamp synced_ts;
    _Atomic uint32_t reopenings; /* asked for and not done */
    Mutex mutex;                 /* guards the rest */
    Condition changed;
    Node *node;
    uint32_t borrowers;
    uint64_t commit_index;
    uint64_t ticket, ticket_index;
    bool should_lead, is_resting, stopping;
    bool has_copy; /* the next reopening replaces a damaged database */
};

static void notify_host(const Engine *engine)
{
    engine->cluster->host.changed(engine->cluster->host.arg);
}

static void pass_barrier_locked(Engine *engine)
{
    if (engine->ticket <= engine->passed_ticket || engine->applied_index < engine->ticket_index)
        return;
    engine->passed_ticket = engine->ticket;
    engine->cluster->host.barrier_passed(engine->cluster->host.arg);
    if (atomic_load(&engine->cluster->rounds.requested) > engine->ticket)
        waker_set(&engine->cluster->waker);
}

// --- for the Raft thread ------------------------------------------------------------------------

void engine_commit(Engine *engine, uint64_t index, bool is_own_term)
{
    mutex_lock(&engine->mutex);
    ASSERT(index == engine->commit_index + 1);
    Outbox *outbox = engine->outbox;
    engine->commit_index = index;
    engine->should_lead = is_own_term;
    if (outbox) {
        ASSERT(is_own_term); /* CLUSTER-3 */
        outbox_confirm(outbox, raftlog_point(engine->cluster->log, index).commit_ts);
        engine->applied_index = index;
        pass_barrier_locked(engine);
    } else if (!engine->is_resting || is_own_term || engine->ticket > engine->passed_ticket) {
        condition_signal(&engine->changed);
    }
    mutex_unlock(&engine->mutex);
}

static void ask_to_reopen_locked(Engine *engine)
{
    engine->role = CLUSTER_CHANGING;
    engine->reopenings++;
    condition_signal(&engine->changed);
}

void engine_step_down(Engine *engine)
{
    mutex_lock(&engine->mutex);
    engine->should_lead = false;
    if (engine->outbox) {
        ask_to_reopen_locked(engine);
        outbox_close(engine->outbox);
        engine->outbox = NULL;
    }
    mutex_unlock(&engine->mutex);
}

void engine_install(Engine *engine, uint64_t index)
{
    mutex_lock(&engine->mutex);
    ASSERT(!engine->outbox);
    engine->commit_index = index;
    ask_to_reopen_locked(engine);
    mutex_unlock(&engine->mutex);
}

void engine_replace(Engine *engine)
{
    mutex_lock(&engine->mutex);
    ASSERT(!engine->outbox);
    engine->has_copy = true;
    ask_to_reopen_locked(engine);
    mutex_unlock(&engine->mutex);
}

void engine_await(Engine *engine, uint64_t ticket, uint64_t index)
{
    mutex_lock(&engine->mutex);
    if (engine->ticket <= engine->passed_ticket && ticket > engine->passed_ticket) {
        engine->ticket = ticket;
        engine->ticket_index = index;
        pass_barrier_locked(engine);
    }
    if (engine->ticket > engine->passed_ticket)
        condition_signal(&engine->changed);
    mutex_unlock(&engine->mutex);
}

Outbox *engine_outbox(Engine *engine)
{
    return engine->outbox;
}

ClusterRole engine_role(const Engine *engine)
{
    return engine->role;
}

uint64_t engine_applied_index(const Engine *engine)
{
    return engine->applied_index;
}

uint64_t engine_passed_ticket(const Engine *engine)
{
    return engine->passed_ticket;
}

Timestamp engine_synced_ts(const Engine *engine)
{
    return engine->synced_ts;
}

bool engine_is_reopening(const Engine *engine)
{
    return engine->reopenings > 0;
}

Node *engine_borrow(Engine *engine)
{
    mutex_lock(&engine->mutex);
    Node *node = engine->reopenings ? NULL : engine->node;
    engine->borrowers += node != NULL;
    mutex_unlock(&engine->mutex);
    return node;
}

void engine_return(Engine *engine)
{
    mutex_lock(&engine->mutex);
    engine->borrowers--;
    condition_signal(&engine->changed);
    mutex_unlock(&engine->mutex);
}

// --- the node -----------------------------------------------------------------------------------

/* Each name moves by itself, so after a crash the rest follows at the next start. */
static Status install_snapshot(Ctx *ctx, const char *dir)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "snapshot");
    Files *files = files_os();
    const char *from = scope_printf(scope, ENGINE_SNAPSHOT_DIR, dir);
    uint32_t count;
    char **names;
    bool exists;

    TRY(files_exists(ctx, files, from, &exists));
    if (!exists)
        goto done;
    TRY(files_remove_tree(ctx, files, scope_printf(scope, RETENTION_DIR, dir)));
    TRY(files_exists(ctx, files, scope_printf(scope, "%s/wos", from), &exists));
    if (exists)
        TRY(member_detach_directory(ctx, dir));
    TRY(files_list(ctx, scope, files, from, &names, &count));
    for (uint32_t i = 0; i < count; i++) {
        const char *source = scope_printf(scope, "%s/%s", from, names[i]);
        const char *target = scope_printf(scope, "%s/%s", dir, names[i]);

        if (files_rename(ctx, files, source, target) == OK)
            continue;
        error_clear(ctx); /* a directory that is not empty is in the way */
        TRY(files_remove_tree(ctx, files, target));
        TRY(files_rename(ctx, files, source, target));
    }
    TRY(files_sync_dir(ctx, files, dir));
    TRY(files_sync_dir(ctx, files, from));
    TRY(files_remove_tree(ctx, files, from));
done:
    scope_close(scope);
    return st;
}

Status engine_open_node(Ctx *ctx, const Settings *settings, const char *dir, RaftLog *log,
                        NodeCommons commons, BucketMember member, Node **out)
{
    Status st = OK;
    NodeOptions options = {.dir = dir,
                           .settings = settings,
                           .replica = true,
                           .clustered = true,
                           .commons = commons,
                           .member = &member};

    *out = NULL;
    TRY(install_snapshot(ctx, dir));
    if (raftlog_base(log).index == 0)
        goto done;
    member.commons = commons.bucket;
    member.incarnation = cluster_incarnation(raftlog_base(log).term);
    member.log_ts = raftlog_base(log).commit_ts;
    TRY(node_open(ctx, &options, out));
    if (storage_installed_ts(node_storage(*out)) < raftlog_base(log).commit_ts)
        FAIL(ctx, E_DATA_CORRUPTED, "the database in \"%s\" is older than its Raft log", dir);
done:
    if (st == E_DATA_CORRUPTED)
        error_hint(ctx, "Empty the data directory and join the cluster again.");
    return st;
}

Status engine_apply_entry(Ctx *ctx, Node *node, const RaftEntry *entry)
{
    Status st = OK;
    StreamRecord record;

    for (Str rest = entry->data; rest.len && !entry->is_config;) {
        TRY(stream_record_decode(ctx, &rest, &record));
        TRY(node_apply(ctx, node, &record));
    }
done:
    return st;
}

// --- the thread: each step is entered and left with the mutex held ------------------------------

static void close_node_locked(Engine *engine, bool flushes)
{
    const ClusterHost *host = &engine->cluster->host;
    Node *node = engine->node;

    while (engine->borrowers)
        condition_wait(&engine->changed, &engine->mutex);
    engine->node = NULL;
    mutex_unlock(&engine->mutex);
    if (node)
        host->detach(host->arg);
    if (node && !engine->cluster->home) /* its sessions' tasks are about to return */
        pool_await_submitted(node_pool(node));
    if (flushes)
        node_close(node);
    else
        node_close_fast(node);
    outbox_free(engine->spent);
    engine->spent = NULL;
    mutex_lock(&engine->mutex);
}

static Status apply_entries(Ctx *ctx, Engine *engine, Node *node, uint64_t *index, uint64_t last)
{
    Status st = OK;
    RaftEntry entry;

    for (; *index < last; ++*index) {
        TRY(raftlog_read(ctx, engine->cluster->log, &engine->cursor, *index + 1, &entry));
        TRY(engine_apply_entry(ctx, node, &entry));
    }
done:
    return st;
}

static BucketMember describe_member(const Engine *engine)
{
    Cluster *cluster = engine->cluster;

    mutex_lock(&cluster->shared.mutex);
    BucketMember member = {.opening = engine->is_rebasing ? MEMBER_REBASED : MEMBER_AS_IT_IS,
                           .cluster_id = cluster->shared.members.cluster_id,
                           .id = cluster->id,
                           .set = cluster->opening.set,
                           .slots_ts = engine->rebase.slots_ts};
    mutex_unlock(&cluster->shared.mutex);
    return member;
}

static Status follow_protocol(Ctx *ctx, const Cluster *cluster, Node *node)
{
    if (cluster_protocol(cluster) < PROTOCOL_DIRECTORY_FORMAT_6)
        return OK;
    return storage_raise_format(ctx, node_storage(node));
}

/* A rebase or a copy takes the database back in time, so it catches up before anybody reads it:
   barriers have passed for what it had applied. *index is what it has applied in the end. */
static Status open_node(Ctx *ctx, Engine *engine, uint64_t commit_index, bool has_copy, Node **out,
                        uint64_t *index)
{
    Status st = OK;
    Cluster *cluster = engine->cluster;

    if (has_copy)
        incidents_end_damage(cluster->disk.dir);
    ctx->cancel = cluster->commons.bucket ? &cluster->retiring : NULL;
    st = engine_open_node(ctx, cluster->settings, cluster->disk.dir, cluster->log, cluster->commons,
                          describe_member(engine), out);
    ctx->cancel = NULL;
    if (st != OK || !*out)
        return st;
    Storage *storage = node_storage(*out);
    TRY(follow_protocol(ctx, cluster, *out));
    if (cluster->home)
        storage_sync_every(storage, SET_SYNC_NS);
    *index = raftlog_restart_point(cluster->log, storage_installed_ts(storage), commit_index).index;
    if (engine->is_rebasing || has_copy)
        TRY(apply_entries(ctx, engine, *out, index, engine->applied_index));
    if (engine->is_rebasing && member_is_rebased((*out)->bucket))
        cluster_log(cluster, "rebased on the newest checkpoint in the object store");
    rebase_note_open(&engine->rebase, *out);
    TRY(cluster->host.attach(cluster->host.arg, ctx, *out));
    TRY(node_start_jobs(ctx, *out));
done:
    return st;
}

/* A directory that has to be built waits for its object store. */
static bool may_retry(Ctx *ctx, Engine *engine, Status st)
{
    Cluster *cluster = engine->cluster;

    if (!cluster->commons.bucket || (st != E_IO && st != E_OBJECT_IN_USE && !cluster->retiring))
        return false;
    if (!cluster->retiring)
        cluster_complain(cluster, "cannot open the database yet: %s", ctx->error.message);
    error_clear(ctx);
    if (!engine->stopping)
        condition_wait_until(&engine->changed, &engine->mutex, clock_mono_ns() + STORE_RETRY_NS);
    return true;
}

/* It then waits without a node, as a new member does. A set's supervisor discards such a replica.
 */
static bool asks_for_repair(Ctx *ctx, Engine *engine)
{
    Cluster *cluster = engine->cluster;
    const MemberTable *table = &cluster->shared.members;
    bool has_other_voter = false;

    mutex_lock(&cluster->shared.mutex);
    for (uint32_t i = 0; i < table->count; i++)
        has_other_voter |= table->members[i].is_voter && table->members[i].id != cluster->id;
    mutex_unlock(&cluster->shared.mutex);
    if (ctx->error.status != E_DATA_CORRUPTED || cluster->home || !has_other_voter)
        return false;
    cluster_log(cluster, "cannot open the database, and waits for a copy: %s", ctx->error.message);
    incident_note(INCIDENT_DAMAGED_FILE, cluster->disk.dir, ctx->error.message);
    incident_confirm(cluster->disk.dir, true);
    error_clear(ctx);
    return true;
}

static Status reopen_locked(Ctx *ctx, Engine *engine)
{
    uint64_t index = 0;
    Node *node;

    close_node_locked(engine, false);
    uint64_t commit_index = engine->commit_index;
    bool has_copy = engine->has_copy;
    engine->synced_ts = 0; /* until the new database has said */
    mutex_unlock(&engine->mutex);
    Status st = open_node(ctx, engine, commit_index, has_copy, &node, &index);
    if (st != OK && !node && asks_for_repair(ctx, engine))
        st = OK;
    mutex_lock(&engine->mutex);
    engine->node = node;
    if (st != OK && !node && may_retry(ctx, engine, st))
        return OK;
    engine->is_rebasing = false;
    engine->has_copy &= !has_copy;
    if (st != OK || --engine->reopenings > 0 || !node)
        return st;
    engine->applied_index = index;
    engine->role = CLUSTER_FOLLOWING;
    pass_barrier_locked(engine);
    notify_host(engine);
    return OK;
}

static Status apply_locked(Ctx *ctx, Engine *engine)
{
    RaftLog *log = engine->cluster->log;
    uint64_t index = engine->applied_index;
    uint64_t last = MIN(engine->commit_index, index + BATCH_ENTRIES_MAX);

    engine->is_resting = true;
    mutex_unlock(&engine->mutex);
    Status st = apply_entries(ctx, engine, engine->node, &index, last);
    mutex_lock(&engine->mutex);
    engine->applied_index = index;
    pass_barrier_locked(engine);
    if (st == OK || index >= raftlog_base(log).index)
        return st;
    error_clear(ctx); /* a snapshot has replaced the log; engine_install follows */
    engine->commit_index = engine->reopenings ? engine->commit_index : index;
    return OK;
}

static void on_commits_ready(void *arg)
{
    waker_set(&((Cluster *)arg)->waker);
}

static void on_disk_failed(void *arg, const Error *error)
{
    Ctx ctx;

    ctx_init(&ctx);
    error_raise(&ctx, error->status, "%s", error->message);
    cluster_fail(arg, &ctx);
}

/* CLUSTER-3: everything through an entry of its own term is applied. */
static Status lead_locked(Ctx *ctx, Engine *engine)
{
    OutboxConsumer consumer = {
        .arg = engine->cluster, .ready = on_commits_ready, .failed = on_disk_failed};

    engine->role = CLUSTER_CHANGING;
    engine->outbox = engine->spent = outbox_new(&consumer);
    uint64_t term = raftlog_point(engine->cluster->log, engine->commit_index).term;
    mutex_unlock(&engine->mutex);
    rebase_note_lead(&engine->rebase, engine->node, term);
    Status st = node_lead(ctx, engine->node, engine->spent);
    if (st == OK)
        st = engine->cluster->host.lead(engine->cluster->host.arg, ctx);
    mutex_lock(&engine->mutex);
    if (engine->reopenings) { /* deposed meanwhile */
        error_clear(ctx);
        return OK;
    }
    if (st == OK)
        engine->role = CLUSTER_LEADING;
    notify_host(engine);
    return st;
}

static Status erase_log(Ctx *ctx, Engine *engine, NodeRetention *retention)
{
    Status st = OK;
    Timestamp ts = retention->raft_wanted_ts;

    if (ts > engine->erasing_ts)
        TRY(raftlog_start_erasing(ctx, engine->cluster->log));
    engine->erasing_ts = MAX(engine->erasing_ts, ts);
    if (ts > retention->raft_erased_ts && raftlog_is_erased(engine->cluster->log))
        retention->raft_erased_ts = ts;
done:
    return st;
}

static Status check_flushes(Ctx *ctx, Engine *engine)
{
    Status st = engine->node ? storage_check_disk(ctx, node_storage(engine->node)) : OK;

    if (st == OK || !engine->flushed_ns)
        engine->flushed_ns = clock_mono_ns();
    if (clock_mono_ns() - engine->flushed_ns > FLUSH_PATIENCE_NS)
        return st;
    error_clear(ctx);
    return OK;
}

static Status upkeep_locked(Ctx *ctx, Engine *engine)
{
    mutex_unlock(&engine->mutex);
    if (engine->node)
        engine->synced_ts =
            MIN(storage_synced_ts(node_storage(engine->node)), rebase_log_needed_ts(engine->node));
    Status st = raftlog_trim(ctx, engine->cluster->log);
    if (st == OK && engine->node)
        st = follow_protocol(ctx, engine->cluster, engine->node);
    if (st == OK && engine->node)
        st = rebase_upkeep(ctx, &engine->rebase, engine->node);
    if (st == OK && engine->node)
        st = erase_log(ctx, engine, node_retention(engine->node));
    if (st == OK)
        st = check_flushes(ctx, engine);
    mutex_lock(&engine->mutex);
    return st;
}

static void rebase_locked(Engine *engine)
{
    mutex_unlock(&engine->mutex);
    bool is_due = rebase_step(&engine->rebase, engine->node, engine->applied_index);
    mutex_lock(&engine->mutex);
    if (is_due && !engine->reopenings) {
        engine->is_rebasing = true;
        ask_to_reopen_locked(engine);
    }
}

static Status run_locked(Ctx *ctx, Engine *engine)
{
    Status st = OK;

    for (int64_t upkeep_ns = 0; st == OK;) {
        int64_t now_ns = clock_mono_ns();
        bool follows = engine->role == CLUSTER_FOLLOWING;

        if (engine->reopenings && !atomic_load(&engine->cluster->retiring)) {
            st = reopen_locked(ctx, engine);
        } else if (now_ns >= upkeep_ns) {
            st = upkeep_locked(ctx, engine);
            upkeep_ns = clock_mono_ns() + UPKEEP_NS;
        } else if (follows && now_ns >= engine->rebase.step_ns && !engine->should_lead) {
            rebase_locked(engine);
        } else if (follows && engine->applied_index < engine->commit_index) {
            st = apply_locked(ctx, engine);
        } else if (engine->stopping) {
            break;
        } else if (follows && engine->should_lead) {
            st = lead_locked(ctx, engine);
        } else {
            int64_t rest_ns = engine->cluster->home ? SET_BATCH_INTERVAL_NS : BATCH_INTERVAL_NS;
            int64_t until_ns = engine->is_resting ? now_ns + rest_ns : upkeep_ns;

            condition_wait_until(&engine->changed, &engine->mutex,
                                 follows ? MIN(until_ns, engine->rebase.step_ns) : until_ns);
            engine->is_resting = false;
        }
    }
    return st;
}

static void engine_main(void *arg)
{
    Engine *engine = arg;
    Ctx ctx;

    ctx_init(&ctx);
    file_wait = (FileWait){.cancel = &engine->cluster->stopping, .is_patient = true};
    mutex_lock(&engine->mutex);
    Status st = run_locked(&ctx, engine);
    ask_to_reopen_locked(engine);
    if (st == E_QUERY_CANCELED) /* it has stopped while it waited for the object store */
        error_clear(&ctx);
    else if (st != OK)
        cluster_fail(engine->cluster, &ctx);
    while (!engine->stopping)
        condition_wait(&engine->changed, &engine->mutex);
    close_node_locked(engine, !atomic_load(&engine->cluster->failed));
    mutex_unlock(&engine->mutex);
}

Engine *engine_new(Cluster *cluster, uint64_t commit_index)
{
    Engine *engine = mem_alloc_zero(sizeof *engine);

    engine->cluster = cluster;
    engine->commit_index = commit_index;
    engine->reopenings = 1;
    engine->rebase.cluster = cluster;
    mutex_init(&engine->mutex);
    condition_init(&engine->changed);
    return engine;
}

Status engine_start(Ctx *ctx, Engine *engine)
{
    return thread_start(ctx, &engine->thread, "apply", engine_main, engine);
}

void engine_free(Engine *engine)
{
    if (!engine)
        return;
    mutex_lock(&engine->mutex);
    engine->stopping = true;
    condition_signal(&engine->changed);
    mutex_unlock(&engine->mutex);
    thread_join(&engine->thread);
    raftlog_cursor_close(&engine->cursor);
    condition_free(&engine->changed);
    mutex_free(&engine->mutex);
    mem_free(engine);
}
