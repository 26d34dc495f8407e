// SPDX-License-Identifier: Apache-2.0
//
// Snapshots, for a node that the log cannot bring up to date. The node fetches a checkpoint from
// the leader into a staging directory, outside Raft, and then offers its log position to consensus.
// If the group lies in an object store, the directory gets only a mark that says so.
// A repair (repair.c) fetches one too. The sender verifies each file, so damage does not spread.
// Both ends run on a thread and an event loop of their own, so their disk I/O delays no heartbeat.
#include "base/memory.h"
#include "cluster/cluster_int.h"
#include "monitor/replication.h"
#include "os/clock.h"
#include "session/node_state.h"
#include "storage/export/checkpoint.h"
#include "storage/keys/keyring.h"

#define PIECE_BYTES ((size_t)512 << 10)
#define SILENCE_MS  15000u
#define POLL_MS     50u
#define RETRY_NS    (1000 * MS_NS)
/* Less than SILENCE_MS. */
#define ARCHIVE_NS  (5000 * MS_NS)
#define PUBLISH_NS  (5000 * MS_NS)

typedef struct Transfer {
    struct Transfer *next;
    Cluster *cluster;
    NodeId peer;
    bool is_fetch, is_in_store;
    bool is_copy; /* a fetch for a repair */
    _Atomic bool is_done;
    Thread thread;
    uv_loop_t loop;
    LinkSocket socket;
    Link *link; /* NULL: it has failed */
    char *dir;
    CheckpointWriter *writer;
    Ctx ctx;
    LogPoint point; /* index 0: not known yet */
    MemberTable members;
} Transfer;

static void on_failed(Link *link, const Error *error)
{
    Transfer *transfer = link->owner;

    transfer->link = NULL;
    error_raise(&transfer->ctx, error->status, "%s", error->message);
}

static Status poll_link(Transfer *transfer, uv_run_mode mode)
{
    const Cluster *cluster = transfer->cluster;
    NodeId leader = atomic_load(&cluster->leader);

    uv_run(&transfer->loop, mode);
    if (atomic_load(&cluster->stopping) ||
        (transfer->is_fetch ? leader && leader != transfer->peer
                            : engine_is_reopening(cluster->engine)))
        error_raise(&transfer->ctx, E_CONNECTION_FAILURE,
                    "the leader has changed, or this node is stopping");
    return transfer->ctx.error.status;
}

// --- sending ------------------------------------------------------------------------------------

static Status send_frame(Transfer *transfer, size_t start)
{
    frame_close(&transfer->link->output, start);
    link_expect_frame(transfer->link, SILENCE_MS); /* none comes: a deadline for the write */
    link_flush(transfer->link);
    Status st = poll_link(transfer, UV_RUN_NOWAIT);
    while (st == OK && link_unsent_bytes(transfer->link))
        st = poll_link(transfer, UV_RUN_ONCE);
    return st;
}

static Status send_file(Transfer *transfer, const Checkpoint *checkpoint, uint32_t index)
{
    Status st = OK;
    const CheckpointFile *file = &checkpoint->files[index];
    uint64_t offset = 0;

    do {
        StrBuf *out = &transfer->link->output;
        size_t count = MIN(file->bytes - offset, PIECE_BYTES);
        size_t start = frame_open(out, FRAME_FILE);

        bytes_put_str(out, str_from(file->path));
        bytes_put_u64(out, offset);
        TRY(checkpoint_read(&transfer->ctx, checkpoint, index, offset, strbuf_reserve(out, count),
                            count));
        out->len += count;
        offset += count;
        TRY(send_frame(transfer, start));
    } while (offset < file->bytes);
done:
    return st;
}

static Status reject_input(Ctx *ctx, Link *link UNUSED)
{
    return error_raise(ctx, E_PROTOCOL_VIOLATION, "unexpected input");
}

/* The receiver will have no log from before the snapshot. If it took over before the archive had
   reached that point, the archive would have a gap. */
static Status await_archive(Transfer *transfer, ReplicationLink *archive, Timestamp ts)
{
    Status st = OK;
    int64_t deadline_ns = clock_mono_ns() + ARCHIVE_NS;

    link_expect_frame(transfer->link, SILENCE_MS);
    archive->is_awaited = true;
    while (st == OK && replication_link_is_behind(archive, ts) && clock_mono_ns() < deadline_ns)
        st = poll_link(transfer, UV_RUN_ONCE);
    return st;
}

/* The checkpoint may be ahead of transfer->point, which is harmless (REPLICA-2). */
static Status send_files(Transfer *transfer, const Checkpoint *checkpoint)
{
    Status st = OK;
    Cluster *cluster = transfer->cluster;

    if (checkpoint->end_ts < transfer->point.commit_ts)
        FAIL(&transfer->ctx, E_CONNECTION_FAILURE, "the database was reopened");
    cluster_log(cluster, "sending a snapshot of %llu bytes to node %u",
                (unsigned long long)checkpoint->bytes, peers_node(cluster, transfer->peer));
    for (uint32_t i = 0; i < checkpoint->files_count; i++)
        TRY(send_file(transfer, checkpoint, i));
done:
    return st;
}

/* The receiver opens that checkpoint or a later one, so its log begins no later than *end_ts. */
static Status send_branch(Transfer *transfer, Bucket *bucket, Timestamp *end_ts)
{
    Status st = OK;
    RaftLog *log = transfer->cluster->log;
    int64_t deadline_ns = clock_mono_ns() + PUBLISH_NS;

    link_expect_frame(transfer->link, SILENCE_MS);
    while ((*end_ts = member_offer_checkpoint(bucket, raftlog_base(log).commit_ts)) == 0) {
        if (clock_mono_ns() > deadline_ns)
            FAIL(&transfer->ctx, E_CONNECTION_FAILURE, "the object store has no checkpoint yet");
        TRY(poll_link(transfer, UV_RUN_ONCE));
    }
    transfer->point = raftlog_restart_point(log, *end_ts, transfer->point.index);
    if (transfer->point.commit_ts > *end_ts)
        FAIL(&transfer->ctx, E_CONNECTION_FAILURE, "the log no longer reaches the checkpoint");
    size_t start = frame_open(&transfer->link->output, FRAME_IN_STORE);
    strbuf_append_c(&transfer->link->output, bucket_branch(bucket));
    TRY(send_frame(transfer, start));
done:
    return st;
}

static Status serve(Transfer *transfer)
{
    static const LinkEvents events = {.received = reject_input, .failed = on_failed};
    Status st = OK;
    Cluster *cluster = transfer->cluster;
    Node *node = engine_borrow(cluster->engine);
    Checkpoint *checkpoint = NULL;
    Timestamp end_ts;

    transfer->link =
        link_adopt(&transfer->loop, &cluster->links, transfer->socket, &events, transfer);
    if (!node)
        return error_raise(&transfer->ctx, E_CONNECTION_FAILURE, "the database is being reopened");
    if (bucket_is_in_use(node->bucket)) {
        TRY(send_branch(transfer, node->bucket, &end_ts));
    } else {
        TRY(checkpoint_open(&transfer->ctx, node_storage(node), &checkpoint));
        TRY(send_files(transfer, checkpoint));
        end_ts = checkpoint->end_ts;
    }
    TRY(await_archive(transfer, &node_replication(node)->archive, end_ts));
    size_t start = frame_open(&transfer->link->output, FRAME_SNAPSHOT_END);
    log_point_encode(&transfer->link->output, &transfer->point);
    members_encode(&transfer->link->output, &transfer->members);
    st = send_frame(transfer, start);
    while (st == OK) /* the peer closes when it has synced; the log is retained until then */
        st = poll_link(transfer, UV_RUN_ONCE);
    error_clear(&transfer->ctx);
    st = OK;
done:
    checkpoint_close(checkpoint);
    engine_return(cluster->engine);
    return st;
}

// --- fetching -----------------------------------------------------------------------------------

static Status mark_in_store(Ctx *ctx, Transfer *transfer, Str branch)
{
    char *path = mem_printf("%s/" MEMBER_MARK_NAME, transfer->dir);
    Status st = member_check_branch(ctx, transfer->cluster->commons.bucket, branch);

    transfer->is_in_store = true;
    if (st == OK)
        st = files_replace(ctx, files_os(), path, branch);
    mem_free(path);
    return st;
}

static Status take_frame(Ctx *ctx, Transfer *transfer, Frame *frame)
{
    Status st = OK;
    ByteReader *payload = &frame->payload;

    if (frame->kind == FRAME_FILE) {
        Str path = bytes_take_str(payload);
        uint64_t offset = bytes_take_u64(payload);

        TRY(checkpoint_writer_put(ctx, transfer->writer, path, offset, payload->rest));
    } else if (frame->kind == FRAME_IN_STORE) {
        TRY(mark_in_store(ctx, transfer, payload->rest));
    } else if (frame->kind == FRAME_SNAPSHOT_END) {
        log_point_decode(payload, &transfer->point);
        members_decode(payload, &transfer->members);
    } else {
        TRY(peers_check_welcome(ctx, frame));
    }
    if (payload->bad)
        FAIL(ctx, E_PROTOCOL_VIOLATION, "malformed snapshot");
done:
    return st;
}

static Status on_received(Ctx *ctx, Link *link)
{
    Status st = OK;
    Frame frame;

    for (bool found = true; found;) {
        TRY(link_take_frame(ctx, link, &frame, &found));
        if (found)
            TRY(take_frame(ctx, link->owner, &frame));
    }
    link_expect_frame(link, SILENCE_MS);
done:
    return st;
}

/* A snapshot whose keys cannot be unwrapped now must not replace the database. Afterwards opening
   it needs no key service (KMS-1). They are wrapped anew, since the sender may still use a master
   key that this node has left behind. Otherwise they keep the sender's wrapping key, even if this
   node's own is older: the other nodes know only that one. */
static Status adopt_keys(Transfer *transfer)
{
    const RaftLogOptions *disk = &transfer->cluster->disk;
    KeyringPlace place = {disk->files, transfer->dir, KEYRING_NAME, disk->keys};
    Keyring *ring = NULL;
    Status st = disk->keys.unwrap ? keyring_open(&transfer->ctx, &place, &ring) : OK;

    if (st == OK && ring) {
        keyring_prefer_wrapping_key(ring);
        st = keyring_rewrap(&transfer->ctx, ring);
    }
    keyring_close(ring);
    return st;
}

static Status fetch(Transfer *transfer)
{
    static const LinkEvents events = {.received = on_received, .failed = on_failed};
    Status st = OK;

    TRY(files_remove_tree(&transfer->ctx, files_os(), transfer->dir));
    TRY(checkpoint_writer_open(&transfer->ctx, transfer->dir, &transfer->writer));
    transfer->link = cluster_connect(transfer->cluster, &transfer->loop, transfer->peer,
                                     LINK_SNAPSHOT, &events, transfer);
    while (transfer->point.index == 0)
        TRY(poll_link(transfer, UV_RUN_ONCE));
    if (transfer->is_in_store)
        goto done;
    TRY(checkpoint_writer_finish(&transfer->ctx, transfer->writer));
    TRY(adopt_keys(transfer));
done:
    checkpoint_writer_close(transfer->writer);
    return st;
}

static void on_poll(uv_timer_t *timer UNUSED)
{
}

static void transfer_main(void *arg)
{
    Transfer *transfer = arg;
    Cluster *cluster = transfer->cluster;
    uv_timer_t timer;

    uv_timer_init(&transfer->loop, &timer);
    uv_timer_start(&timer, on_poll, POLL_MS, POLL_MS);
    if ((transfer->is_fetch ? fetch(transfer) : serve(transfer)) != OK)
        cluster_complain(cluster, "snapshot %s node %u failed: %s",
                         transfer->is_fetch ? "from" : "for", peers_node(cluster, transfer->peer),
                         transfer->ctx.error.message);
    link_close(transfer->link);
    uv_close((uv_handle_t *)&timer, NULL);
    uv_run(&transfer->loop, UV_RUN_DEFAULT);
    uv_loop_close(&transfer->loop);
    atomic_store(&transfer->is_done, true);
    waker_set(&cluster->waker);
}

// --- the Raft thread ----------------------------------------------------------------------------

static bool start(Cluster *cluster, Transfer *transfer, NodeId peer)
{
    transfer->cluster = cluster;
    transfer->peer = peer;
    transfer->next = cluster->transfers;
    cluster->transfers = transfer;
    ctx_init(&transfer->ctx);
    if (uv_loop_init(&transfer->loop) != 0)
        error_raise(&transfer->ctx, E_IO, "could not create an event loop");
    else if (thread_start(&transfer->ctx, &transfer->thread, "snapshot", transfer_main, transfer) ==
             OK)
        return true;
    else
        uv_loop_close(&transfer->loop);
    atomic_store(&transfer->is_done, true);
    return false;
}

void snapshot_serve(Cluster *cluster, LinkSocket socket, NodeId to)
{
    Transfer *transfer = mem_alloc_zero(sizeof *transfer);

    transfer->socket = socket;
    transfer->point =
        raftlog_restart_point(cluster->log, TIMESTAMP_MAX, engine_applied_index(cluster->engine));
    transfer->members = cluster->shared.members;
    if (!start(cluster, transfer, to))
        link_socket_close(socket);
}

static void start_fetch(Cluster *cluster, bool is_copy)
{
    Transfer *transfer = mem_alloc_zero(sizeof *transfer);

    transfer->is_fetch = true;
    transfer->is_copy = is_copy;
    transfer->dir = mem_printf(ENGINE_INCOMING_DIR, cluster->disk.dir);
    start(cluster, transfer, (NodeId)cluster->status.leader);
}

void snapshot_fetch_copy(Cluster *cluster)
{
    start_fetch(cluster, true);
}

void snapshot_need(Cluster *cluster, const LogPoint *base)
{
    RaftSeat seats[MEMBERS_MAX];

    driver_process(cluster);
    if (atomic_load(&cluster->failed))
        return;
    if (base->index <= cluster->status.commit ||
        (base->index <= cluster->status.last_index &&
         raftlog_point(cluster->log, base->index).term == base->term)) {
        /* The log has that point after all: consensus only tells the leader so. */
        consensus_restore(cluster->consensus, base->index, base->term,
                          members_seats(&cluster->shared.members, seats));
        return;
    }
    if (cluster->transfers || engine_is_reopening(cluster->engine) ||
        clock_boot_ns() < cluster->fetch_ns)
        return;
    start_fetch(cluster, false);
}

/* From here on a crash leaves the snapshot, and no longer the database that it replaces. */
static Status stage(Ctx *ctx, Cluster *cluster, const Transfer *transfer)
{
    const char *dir = cluster->disk.dir;
    Status st = files_rename(ctx, files_os(), transfer->dir,
                             scope_printf(cluster->scratch, ENGINE_SNAPSHOT_DIR, dir));

    if (st != OK)
        return st;
    return files_sync_dir(ctx, files_os(),
                          scope_printf(cluster->scratch, "%s/" NODE_RAFT_DIR, dir));
}

/* CLUSTER-6: the log must have every commit that the copy lacks. For a checkpoint in an object
   store it has (OBJ-9). */
static void install_copy(Cluster *cluster, Transfer *transfer)
{
    if (cluster->status.is_leader ||
        (!transfer->is_in_store &&
         transfer->point.commit_ts < raftlog_base(cluster->log).commit_ts))
        return;
    if (stage(&transfer->ctx, cluster, transfer) != OK) {
        cluster_fail(cluster, &transfer->ctx);
        return;
    }
    engine_replace(cluster->engine);
    cluster_log(cluster, "replacing the damaged replica by a copy from node %u",
                peers_node(cluster, transfer->peer));
}

/* The files are in place before the log is reset: a database may be ahead of its log, never behind.
 */
void snapshot_accepted(void *arg)
{
    Status st = OK;
    Cluster *cluster = arg;
    Transfer *transfer = cluster->transfers;

    while (!transfer->is_fetch)
        transfer = transfer->next;
    Ctx *ctx = &transfer->ctx;
    TRY(stage(ctx, cluster, transfer));
    TRY(raftlog_reset(ctx, cluster->log, &transfer->point, &transfer->members));
    engine_install(cluster->engine, transfer->point.index);
    membership_install(cluster, &transfer->members);
    cluster_log(cluster, "installing a snapshot from node %u", peers_node(cluster, transfer->peer));
done:
    if (st != OK)
        cluster_fail(cluster, ctx);
}

static void offer(Cluster *cluster, Transfer *transfer)
{
    RaftSeat seats[MEMBERS_MAX];

    if (transfer->members.version < cluster->shared.members.version)
        transfer->members = cluster->shared.members;
    consensus_restore(cluster->consensus, transfer->point.index, transfer->point.term,
                      members_seats(&transfer->members, seats));
    driver_process(cluster);
}

/* A replica without room for a second copy still votes. */
static void finish_fetch(Cluster *cluster, Transfer *transfer)
{
    if ((transfer->ctx.error.status == E_DISK_FULL && !transfer->is_copy) ||
        (transfer->ctx.error.status == E_CONFIG_FILE && transfer->is_in_store))
        cluster_fail(cluster, &transfer->ctx);
    if (!atomic_load(&cluster->stopping))
        driver_process(cluster);
    if (transfer->ctx.error.status != OK) {
        cluster->fetch_ns = clock_boot_ns() + RETRY_NS;
    } else if (!atomic_load(&cluster->stopping) && !atomic_load(&cluster->failed) &&
               !engine_is_reopening(cluster->engine)) {
        if (transfer->is_copy)
            install_copy(cluster, transfer);
        else
            offer(cluster, transfer);
    }
    if (files_remove_tree(&transfer->ctx, files_os(), transfer->dir) != OK)
        error_clear(&transfer->ctx); /* the next fetch tries again */
}

void snapshot_reap(Cluster *cluster, bool all)
{
    for (Transfer **at = &cluster->transfers; *at;) {
        Transfer *transfer = *at;

        if (!all && !atomic_load(&transfer->is_done)) {
            at = &transfer->next;
            continue;
        }
        thread_join(&transfer->thread);
        if (transfer->is_fetch)
            finish_fetch(cluster, transfer);
        *at = transfer->next;
        ctx_free(&transfer->ctx);
        mem_free(transfer->dir);
        mem_free(transfer);
    }
}
