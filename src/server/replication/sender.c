// SPDX-License-Identifier: Apache-2.0
//
// Each command runs on a thread of its own, not on the worker pool: a standby occupies one all the
// time, and must not fall behind because queries fill the pool. The privilege is checked for every
// command, so revoking it stops a running backup or standby. See sender.h and protocol.h.
#include "server/replication/sender.h"

#include "backup/commit_time.h"
#include "backup/source.h"
#include "base/crc32c.h"
#include "node/node.h"
#include "os/clock.h"
#include "os/host.h"
#include "server/metrics/events.h"
#include "server/route/route.h"
#include "session/monitor/observed.h"
#include "session/security/residency.h"
#include "shard/backup/cluster_backup.h"
#include "shard/follow/follow.h"
#include "storage/export/attachment.h"
#include "storage/export/cursor.h"
#include "storage/export/retention.h"
#include "storage/replica/replica.h"

#include <inttypes.h>
#include <stdlib.h>

#define ARGUMENTS_MAX 4
#define COMMAND_SIZE  (128 + FAILURE_BYTES_MAX)
#define MESSAGE_BYTES ((size_t)256 << 10)
#define STREAM_NS     INT64_C(250000000)
#define DRAIN_NS      INT64_C(10000000000)
/* The home group logs a tick above the sets' commits several times a second. */
#define TICK_WAIT_NS  INT64_C(3000000000)
#define FEED_POLL_NS  INT64_C(25000000)
/* Polling for commits keeps standbys off the commit path. The interval doubles while idle. */
#define POLL_NS_MIN   INT64_C(1000000)
#define POLL_NS_MAX   INT64_C(32000000)

typedef struct Sender {
    Conn *conn;
    Storage *storage;
    Scope *scope, *scratch, *checkpoint;
    Thread thread;
    char command[COMMAND_SIZE];
    BackupSource *source;
    BackupSources parts;
    uint64_t provisional_slot;
    bool is_backup, may_be_partial;
    bool has_outcome;           /* the end of its backup has been recorded */
    uint64_t permitted_version; /* see residency_check_copy */
    LogCursor *cursor;
    Scope *feed_scope;
    Feed *feed;
    Timestamp fed_ts;
    Timestamp setless_ts; /* see refuse_sets */
    StrBuf records;
    int64_t poll_ns;
    ReplicationStream stream; /* listed while is_streaming */
    _Atomic bool is_streaming, is_draining;
} Sender;

static const char *slot_name(const Sender *sender, uint64_t id)
{
    return scope_printf(sender->scratch, "standby_%016" PRIx64, id);
}

static Status fail_command(Ctx *ctx)
{
    return error_raise(ctx, E_PROTOCOL_VIOLATION, "invalid replication command");
}

static Status check_residency(Ctx *ctx, Sender *sender)
{
    return residency_check_copy(ctx, sender->conn->session, &sender->permitted_version);
}

static Status check_checkpoint_residency(Ctx *ctx, Sender *sender)
{
    return sender->is_backup
               ? residency_check_backup(ctx, sender->conn->session, &sender->permitted_version)
               : check_residency(ctx, sender);
}

/* --- checkpoints ---------------------------------------------------------------------------- */

static Status run_part(Ctx *ctx UNUSED, Sender *sender, const uint64_t *args)
{
    StrBuf *out = &sender->conn->out;

    if (!sender->source || args[0] >= sender->parts.all.count)
        return OK;
    sender->source = sender->parts.all.data[args[0]];
    size_t start = wire_begin(out, 'd');
    backup_manifest_encode(out, &sender->source->manifest);
    wire_end(out, start);
    return OK;
}

static Status run_checkpoint(Ctx *ctx, Sender *sender, const uint64_t *args)
{
    Status st = OK;
    ShardService *shards = server_shards(sender->conn->loop->server);
    Timestamp held_ts;
    bool is_detached = false;

    if (sender->checkpoint)
        return fail_command(ctx);
    sender->is_backup = args[0] == 0;
    TRY(check_checkpoint_residency(ctx, sender));
    sender->checkpoint = scope_open(sender->scope, "checkpoint");

    sender->provisional_slot = args[0];
    if (args[0])
        TRY(retention_hold(ctx, sender->storage, slot_name(sender, args[0]), 0, &held_ts));
    TRY(shard_backup_open(ctx, sender->checkpoint, shards, sender->conn->loop->server->node,
                          sender->may_be_partial, &sender->parts));
    sender->source = sender->parts.all.data[0];
    TRY(attachment_is_detached(ctx, sender->storage, &is_detached));
    if (is_detached)
        wire_parameter(&sender->conn->out, REPLICATION_DETACHED, "on");
    if (args[0] == 0)
        atomic_store(&sender->conn->loop->server->backup_s, clock_wall_us() / 1000000);
    TRY(run_part(ctx, sender, &(uint64_t){0}));
done:
    return st;
}

static Status run_partial(Ctx *ctx, Sender *sender, const uint64_t *args)
{
    sender->may_be_partial = true;
    return run_checkpoint(ctx, sender, args);
}

static Status run_missing(Ctx *ctx UNUSED, Sender *sender, const uint64_t *args UNUSED)
{
    const BackupSources *parts = &sender->parts;
    StrBuf *out = &sender->conn->out;

    if (!parts->missing_sets)
        return OK;
    size_t start = wire_begin(out, 'd');
    strbuf_printf(out,
                  "The sets %s have no leader, or wait for such a set. They have shards of %s. To "
                  "restore this backup, give --stale-sets %s.",
                  parts->missing_sets, parts->missing_tables, parts->missing_sets);
    wire_end(out, start);
    return OK;
}

/* A connection takes at most one backup. */
static void record_outcome(Sender *sender, ClusterEventKind kind, const char *message)
{
    Server *server = sender->conn->loop->server;

    if (sender->has_outcome)
        return;
    sender->has_outcome = true;
    server_record_event(server, server->node,
                        (ClusterEvent){.kind = kind,
                                       .user = session_user(sender->conn->session),
                                       .message = str_from(message)});
}

static void record_failure(Sender *sender, Str cause)
{
    size_t bad_at;

    if (!str_utf8_valid(cause, &bad_at)) /* the client may have cut it within a character */
        cause.len = bad_at;
    record_outcome(
        sender, EVENT_PROBLEM,
        scope_printf(sender->scratch, BACKUP_FAILURE_PREFIX "%.*s", (int)cause.len, cause.ptr));
}

static Status run_failed(Ctx *ctx UNUSED, Sender *sender, const uint64_t *args UNUSED)
{
    record_failure(sender, str_trim(str_from(sender->command + strlen(COMMAND_FAILED))));
    return OK;
}

static Status run_keep(Ctx *ctx UNUSED, Sender *sender, const uint64_t *args UNUSED)
{
    const char *missing = sender->parts.missing_sets;

    sender->provisional_slot = 0;
    if (!sender->is_backup || !sender->source)
        return OK;
    atomic_store(&sender->conn->loop->server->backup_done_s, clock_wall_us() / 1000000);
    const char *message =
        scope_printf(sender->scratch, "took a backup up to %s%s%s",
                     commit_time_text(sender->source->manifest.checkpoint.end_ts).text,
                     missing ? ", without the sets " : "", missing ? missing : "");
    record_outcome(sender, EVENT_BACKUP, message);
    return OK;
}

static BackupChunk *find_chunk(const Sender *sender, uint64_t index)
{
    if (!sender->source || index >= sender->source->manifest.chunks_count)
        return NULL;
    return &sender->source->manifest.chunks[index];
}

static Status run_hash(Ctx *ctx, Sender *sender, const uint64_t *args)
{
    BackupChunk *chunk = find_chunk(sender, args[0]);
    StrBuf *out = &sender->conn->out;

    if (!chunk)
        return fail_command(ctx);
    Status st = sender->source->hash(ctx, sender->source, chunk);
    size_t start = wire_begin(out, 'd');
    strbuf_append(out, &chunk->hash, sizeof chunk->hash);
    wire_end(out, start);
    return st;
}

static Status run_fetch(Ctx *ctx, Sender *sender, const uint64_t *args)
{
    Status st = OK;
    const BackupChunk *chunk = find_chunk(sender, args[0]);
    StrBuf *out = &sender->conn->out;

    if (!chunk || args[1] > chunk->bytes || args[2] > chunk->bytes - args[1])
        return fail_command(ctx);
    st = check_checkpoint_residency(ctx, sender);
    strbuf_reserve(out, args[2] + MESSAGE_BYTES);
    for (uint64_t sent = 0; sent < args[2] && st == OK; sent += MESSAGE_BYTES) {
        size_t start = wire_begin(out, 'd');

        st = sender->source->fetch(ctx, sender->source, chunk, (uint32_t)(args[1] + sent),
                                   (uint32_t)MIN(args[2] - sent, MESSAGE_BYTES), out);
        wire_end(out, start);
    }
    return st;
}

/* --- the commit stream ---------------------------------------------------------------------- */

/* Between a cluster and the databases that have its sets merged in, either form of the ids holds.
 */
static Status takes_twin_ids(Ctx *ctx, const Sender *sender, bool *out)
{
    Status st = feed_is_needed(ctx, sender->storage, out);

    return st == OK && !*out ? unsharder_has_run(ctx, sender->storage, out) : st;
}

static Status run_verify(Ctx *ctx, Sender *sender, const uint64_t *args)
{
    Status st = OK;
    TimelineHistory history;
    bool is_twin = false;

    TRY(timeline_read(ctx, sender->scratch, sender->storage, &history));
    if (follow_twin_id(args[0]) == timeline_database_id(&history))
        TRY(takes_twin_ids(ctx, sender, &is_twin));
    if (!is_twin && args[0] != timeline_database_id(&history))
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE,
             "the standby's data directory belongs to another database than the primary's");
    Timestamp limit = timeline_limit(&history, is_twin ? follow_twin_id(args[1]) : args[1]);
    if (limit == 0)
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE,
             "the standby has diverged: the primary never had its timeline %016" PRIx64, args[1]);
    if (args[2] > limit)
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE,
             "the standby has diverged: it has commits after %s, where the primary's history forks",
             commit_time_text(limit).text);
    if (args[2] > storage_durable_ts(sender->storage))
        FAIL(ctx, E_CANNOT_CONNECT_NOW, "the standby is ahead of the server that it follows");
done:
    return st;
}

static Status run_admit(Ctx *ctx, Sender *sender, const uint64_t *args)
{
    Status st = OK;
    StrBuf *out = &sender->conn->out;
    TimelineHistory history;

    TRY(run_verify(ctx, sender, args));
    TRY(timeline_read(ctx, sender->scratch, sender->storage, &history));
    if (!node_replication(sender->conn->loop->server->node)->is_standby ||
        timeline_current(&history)->id != args[1])
        goto done;
    size_t start = wire_begin(out, 'd');
    bytes_put_u8(out, 1);
    wire_end(out, start);
done:
    return st;
}

static Status send_records(Ctx *ctx, Sender *sender, bool is_current)
{
    StrBuf *out = &sender->conn->out;
    uint8_t flag = is_current;
    Status st = check_residency(ctx, sender);

    if (st != OK)
        return st;
    size_t start = wire_begin(out, 'd');
    Str records = {strbuf_c(&sender->records), sender->records.len};

    bytes_put_u32(out, crc32c(crc32c(0, &flag, sizeof flag), records.ptr, records.len));
    bytes_put_u8(out, flag);
    strbuf_append_str(out, records);
    wire_end(out, start);
    strbuf_clear(&sender->records);
    st = conn_hand_over(sender->conn, ctx);
    return st == OK ? ctx_check_cancel(ctx) : st;
}

static Status add_record(Ctx *ctx, void *arg, const StreamRecord *record)
{
    Sender *sender = arg;

    stream_record_encode(&sender->records, record);
    return sender->records.len >= MESSAGE_BYTES ? send_records(ctx, sender, false) : OK;
}

/* Fails, which ends the connection, when the standby has all that this server will ever commit. */
static Status end_if_drained(Ctx *ctx, Sender *sender, Timestamp standby_ts)
{
    Server *server = sender->conn->loop->server;
    uint32_t conns_count = atomic_load(&server->conns_count);

    if (conns_count > atomic_load(&server->streams_count))
        return OK;
    mutex_lock(&server->quiesce_mutex);
    Status st = node_quiesce(ctx, server->node);
    mutex_unlock(&server->quiesce_mutex);
    if (st != OK || standby_ts < storage_installed_ts(sender->storage))
        return st;
    return error_raise(ctx, E_ADMIN_SHUTDOWN,
                       "the primary is stopping, and the standby has all its commits");
}

/* Moves the standby's slot. */
static Status note_position(Ctx *ctx, Sender *sender, const uint64_t *args)
{
    Status st = OK;
    Timestamp ts;

    TRY(retention_hold(ctx, sender->storage, slot_name(sender, args[3]), args[2], &ts));
    if (!atomic_exchange(&sender->is_streaming, true)) {
        Server *server = sender->conn->loop->server;
        atomic_fetch_add(&server->streams_count, 1);
        sender->stream.slot = scope_strdup(sender->scope, slot_name(sender, args[3]));
        sender->stream.region = str_copy(sender->scope, residency_receiver(sender->conn->session));
        sender->stream.pid = sender->conn->pid;
        replication_stream_add(node_replication(server->node), &sender->stream);
    }
done:
    return st;
}

/* Checked before each commit, so that no standby gets the first set table from a plain stream. */
static Status refuse_sets(Ctx *ctx, Sender *sender)
{
    Timestamp changed_ts = storage_relation_changed(sender->storage, RELATION_SHARD_STATE) + 1;
    bool has_sets = false;
    Status st =
        changed_ts == sender->setless_ts ? OK : feed_is_needed(ctx, sender->storage, &has_sets);

    if (st != OK)
        return st;
    if (has_sets)
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "this standby's program cannot follow a cluster with shards");
    sender->setless_ts = changed_ts <= storage_installed_ts(sender->storage) + 1 ? changed_ts : 0;
    return OK;
}

static Status run_stream(Ctx *ctx, Sender *sender, const uint64_t *args)
{
    Status st = OK;
    int64_t deadline_ns = clock_mono_ns() + STREAM_NS;
    Timestamp after_ts = args[2], ts;
    bool found = false;

    TRY(refuse_sets(ctx, sender));
    TRY(run_verify(ctx, sender, args));
    TRY(check_residency(ctx, sender));
    if (!sender->cursor || log_cursor_ts(sender->cursor) != after_ts) {
        log_cursor_free(sender->cursor);
        sender->cursor = log_cursor_new(sender->storage, after_ts);
    }
    TRY(log_cursor_peek(ctx, sender->cursor, &ts)); /* no slot for a standby that is lost */
    TRY(note_position(ctx, sender, args));
    if (sender->is_draining)
        TRY(end_if_drained(ctx, sender, after_ts));
    strbuf_clear(&sender->records);
    for (;;) {
        TRY(log_cursor_peek(ctx, sender->cursor, &ts));
        TRY(refuse_sets(ctx, sender));
        found = ts != 0;
        if (found)
            TRY(log_cursor_next(ctx, sender->cursor, add_record, sender, &found));
        if (!found)
            sender->stream.has_caught_up = true;
        if (clock_mono_ns() >= deadline_ns)
            break;
        sender->poll_ns = found ? 0 : MIN(MAX(sender->poll_ns * 2, POLL_NS_MIN), POLL_NS_MAX);
        if (!found && sender->records.len)
            TRY(send_records(ctx, sender, true));
        if (!found)
            TRY(host_sleep_until(ctx, clock_mono_ns() + sender->poll_ns));
    }
    TRY(send_records(ctx, sender, !found));
done:
    return st;
}

static Status add_part(Ctx *ctx, void *arg, uint8_t part, const StreamRecord *record)
{
    bytes_put_u8(&((Sender *)arg)->records, part);
    return add_record(ctx, arg, record);
}

/* The standby is up to date once it has what was acknowledged when it asked. */
static Status run_follow(Ctx *ctx, Sender *sender, const uint64_t *args)
{
    Status st = OK;
    ShardService *shards = server_shards(sender->conn->loop->server);
    int64_t began_ns = clock_mono_ns();
    FeedProgress progress = {0};
    /* A standby that could not apply the last answer yet must get a longer one. */
    Timestamp sent_ts = sender->fed_ts == TIMESTAMP_MAX ? 0 : sender->fed_ts;

    if (!shards)
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE,
             "the primary has shards, but is not part of a cluster");
    TRY(run_verify(ctx, sender, args));
    TRY(check_residency(ctx, sender));
    if (!sender->feed || sender->fed_ts != args[2]) {
        scope_close(sender->feed_scope);
        sender->feed_scope = scope_open(sender->scope, "feed");
        sender->feed = feed_new(sender->feed_scope, shards, sender->storage, args[2]);
    }
    strbuf_clear(&sender->records);
    sender->fed_ts = TIMESTAMP_MAX;
    TRY(feed_step(ctx, sender->feed, add_part, sender, &progress));
    TRY(note_position(ctx, sender, args));
    for (Timestamp wanted_ts = progress.newest_ts, last_ts = args[2];;) {
        bool is_current = progress.ts >= wanted_ts, has_advanced = progress.ts > last_ts;

        sender->stream.has_caught_up |= is_current;
        TRY(send_records(ctx, sender, is_current));
        bool is_repeating = has_advanced && progress.ts <= sent_ts;
        if (!is_repeating &&
            clock_mono_ns() - began_ns >= (is_current || has_advanced ? STREAM_NS : TICK_WAIT_NS))
            break;
        if (!has_advanced)
            TRY(host_sleep_until(ctx, clock_mono_ns() + FEED_POLL_NS));
        last_ts = progress.ts;
        if (storage_synced_ts(sender->storage) > progress.ts)
            TRY(feed_step(ctx, sender->feed, add_part, sender, &progress));
    }
    sender->fed_ts = progress.ts;
done:
    return st;
}

static Status run_release(Ctx *ctx UNUSED, Sender *sender, const uint64_t *args)
{
    retention_release(sender->storage, slot_name(sender, args[0]));
    return OK;
}

/* --- commands ------------------------------------------------------------------------------- */

static const struct {
    const char *name;
    uint32_t args_count;
    Status (*run)(Ctx *ctx, Sender *sender, const uint64_t *args);
} commands[] = {
    {COMMAND_VERIFY, 3, run_admit},    {COMMAND_CHECKPOINT, 1, run_checkpoint},
    {COMMAND_KEEP, 0, run_keep},       {COMMAND_HASH, 1, run_hash},
    {COMMAND_FETCH, 3, run_fetch},     {COMMAND_STREAM, 4, run_stream},
    {COMMAND_PART, 1, run_part},       {COMMAND_RELEASE, 1, run_release},
    {COMMAND_PARTIAL, 0, run_partial}, {COMMAND_MISSING, 0, run_missing},
    {COMMAND_FOLLOW, 4, run_follow},   {COMMAND_FAILED, 0, run_failed},
};

static Status dispatch(Ctx *ctx, Sender *sender)
{
    Str name = {sender->command, strcspn(sender->command, " ")};
    char *rest = sender->command + name.len;
    uint64_t args[ARGUMENTS_MAX] = {0};
    uint32_t count = 0;

    if (str_is(name, COMMAND_FAILED)) /* text follows, which run_failed reads */
        rest += strlen(rest);
    while (count < ARGUMENTS_MAX && rest[0] == ' ' && rest[1] >= '0' && rest[1] <= '9')
        args[count++] = strtoull(rest, &rest, 10);
    for (size_t i = 0; i < ARRAY_COUNT(commands) && !*rest; i++) {
        if (str_is(name, commands[i].name) && count == commands[i].args_count) {
            wire_copy(&sender->conn->out, 'H', 1, 0);
            return commands[i].run(ctx, sender, args);
        }
    }
    return fail_command(ctx);
}

static void run_command(void *arg)
{
    Status st = OK;
    Sender *sender = arg;
    Conn *conn = sender->conn;
    Ctx *ctx = session_ctx(conn->session);

    scope_reset(sender->scratch);
    TRY(ctx_check_cancel(ctx));
    TRY(session_check_replication(ctx, conn->session));
    TRY(dispatch(ctx, sender));
    wire_empty(&conn->out, 'c');
    wire_complete(&conn->out, "COPY 0");
done:
    if (st == E_QUERY_CANCELED) {
        error_clear(ctx);
        error_raise(ctx, E_ADMIN_SHUTDOWN, "terminating replication connection");
    }
    conn->pool_step = STEP_DONE;
    conn_give_back(conn);
}

static Sender *sender_new(Conn *conn)
{
    Scope *scope = scope_open(NULL, "replication");
    Sender *sender = scope_new(scope, Sender);

    sender->conn = conn;
    sender->storage = node_storage(conn->loop->server->node);
    sender->scope = scope;
    sender->scratch = scope_open(scope, "command");
    strbuf_init_in(&sender->records, scope);
    return sender;
}

void sender_handle_message(Conn *conn, char type, Str payload)
{
    Ctx ctx = {0};

    if (type == 'X') {
        conn->wants_close = true;
        return;
    }
    if (type != 'Q' || payload.len >= COMMAND_SIZE) {
        conn_fatal(conn, E_PROTOCOL_VIOLATION, "invalid message on a replication connection");
        return;
    }
    Sender *sender = conn->sender = conn->sender ? conn->sender : sender_new(conn);
    thread_join(&sender->thread);
    sender->thread = (Thread){0};
    memcpy(sender->command, payload.ptr, payload.len);
    sender->command[payload.len] = '\0';
    conn->request = CONN_QUERY;
    conn->phase = CONN_POOL;
    atomic_store(&conn->pool_done, false);
    conn_timer_set(conn);
    if (thread_start(&ctx, &sender->thread, "sender", run_command, sender) != OK) {
        conn->phase = CONN_IDLE;
        conn_fatal_error(conn, &ctx);
    }
    ctx_free(&ctx);
}

bool sender_shutdown(Conn *conn)
{
    if (!conn->sender || !conn->sender->is_streaming || node_is_replica(conn->loop->server->node))
        return false;
    conn->sender->is_draining = true;
    conn->shutdown_ns = clock_mono_ns() + DRAIN_NS;
    conn_timer_set(conn);
    return true;
}

bool sender_is_draining(const Conn *conn)
{
    return conn->sender && conn->sender->is_draining;
}

void sender_close(Conn *conn)
{
    Sender *sender = conn->sender;

    if (!sender)
        return;
    thread_join(&sender->thread);
    if (sender->is_backup && sender->source)
        record_failure(sender, STR("its connection ended before it was stored"));
    if (sender->is_streaming) {
        atomic_fetch_sub(&conn->loop->server->streams_count, 1);
        replication_stream_remove(node_replication(conn->loop->server->node), &sender->stream);
    }
    if (sender->provisional_slot)
        retention_release(sender->storage, slot_name(sender, sender->provisional_slot));
    log_cursor_free(sender->cursor);
    scope_close(sender->scope);
    conn->sender = NULL;
}
