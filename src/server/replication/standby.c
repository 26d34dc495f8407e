// SPDX-License-Identifier: Apache-2.0
//
// The standby asks for the commits after the last one in its own log, over and over; each request
// is also its acknowledgement. Before a promotion it fetches what the primary can still send.
// See standby.h.
#include "server/replication/standby.h"

#include "backup/commit_time.h"
#include "backup/staging.h"
#include "base/crc32c.h"
#include "node/node.h"
#include "os/clock.h"
#include "os/host.h"
#include "server/config.h"
#include "server/replication/client.h"
#include "server/replication/services.h"
#include "session/monitor/observed.h"
#include "session/node_state.h"
#include "shard/follow/follow.h"
#include "storage/export/role.h"

#include <inttypes.h>

#define RETRY_NS    INT64_C(500000000)
/* How long a promotion goes on catching up with a primary that is still ahead. */
#define CATCH_UP_NS INT64_C(30000000000)
#define RESEED_HINT "To copy the primary again, start the standby on an empty data directory."

struct Standby {
    Scope *scope, *scratch;
    Server *server;
    Node *node;
    ReplicationMonitor *monitor;
    CopyMark mark;
    Thread thread;
    _Atomic bool stopping;
    bool was_current;     /* at some point of the last request */
    Unsharder *unsharder; /* while it follows a cluster with sets */
};

static const char *primary_url(const Server *server)
{
    Str url = settings_string(server->settings, SETTING_STANDBY_OF);

    return url.len ? url.ptr : NULL;
}

static UpstreamIdentity identify(Scope *scope, Server *server)
{
    Config *config = server_config(server);
    UpstreamIdentity identity = {tls_client_from_settings(scope, config->settings),
                                 settings_string(server->settings, SETTING_REGION)};

    config_unref(config);
    return identity;
}

static Status connect_primary(Ctx *ctx, Scope *scope, Server *server, const _Atomic bool *hurry,
                              Upstream **out)
{
    UpstreamIdentity identity = identify(scope, server);

    if (primary_url(server))
        return upstream_connect(ctx, scope, primary_url(server), &identity, hurry, out);
    error_raise(ctx, E_CONFIG_FILE, "this standby has no primary to follow, and stays read-only");
    error_hint(ctx, "Start it with --standby-of, or make it a primary with \"dbaspot promote\".");
    return E_CONFIG_FILE;
}

static bool is_primary_up(void *server)
{
    Scope *scope = scope_open(NULL, "ping");
    UpstreamIdentity identity = identify(scope, server);
    bool is_up = primary_url(server) && upstream_is_up(primary_url(server), &identity);

    scope_close(scope);
    return is_up;
}

static Status check_commits(Ctx *ctx, void *server)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "role");
    Node *node = ((Server *)server)->node;
    CommitTime last_commit = commit_time_text(storage_installed_ts(node_storage(node)));
    DirectoryRole role;

    TRY(role_read(ctx, scope, node->dir, &role));
    TRY(role_check_promotion(ctx, &role, last_commit.text));
done:
    scope_close(scope);
    return st;
}

static bool become_standby(DirectoryRole *role, const void *arg UNUSED)
{
    bool was_standby = role->is_standby;

    role->is_standby = true;
    role->pending = (AttachmentChange){0}; /* it has its primary's state */
    return !was_standby;
}

static bool become_primary(DirectoryRole *role, const void *arg)
{
    const ReplicationMonitor *monitor = arg;

    role->is_standby = role->follows_shards = false;
    role->pending.attachment = monitor->promotion_detaches ? ATTACHMENT_DETACH : ATTACHMENT_KEEP;
    return true;
}

static bool note_shards(DirectoryRole *role, const void *arg)
{
    bool followed_shards = role->follows_shards;

    role->follows_shards = *(const bool *)arg;
    return role->follows_shards != followed_shards;
}

/* --- seeding -------------------------------------------------------------------------------- */

static Status copy_checkpoint(Ctx *ctx, BackupSource *source, const char *dir)
{
    Status st = OK;
    CheckpointWriter *writer = NULL;
    StrBuf contents = {0};

    TRY(checkpoint_writer_open(ctx, dir, &writer));
    for (uint32_t i = 0; i < source->manifest.chunks_count; i++) {
        BackupChunk *chunk = &source->manifest.chunks[i];

        strbuf_clear(&contents);
        TRY(source->hash(ctx, source, chunk));
        TRY(source->fetch(ctx, source, chunk, 0, chunk->bytes, &contents));
        TRY(backup_source_check(ctx, chunk, strbuf_str(&contents)));
        TRY(checkpoint_writer_put(ctx, writer, str_from(chunk->path), chunk->offset,
                                  strbuf_str(&contents)));
    }
    TRY(checkpoint_writer_finish(ctx, writer));
done:
    checkpoint_writer_close(writer);
    strbuf_free(&contents);
    return st;
}

static Status open_copy(Ctx *ctx, const Settings *settings, const char *dir, Node **out)
{
    return node_open(ctx, &(NodeOptions){.dir = dir, .settings = settings, .replica = true}, out);
}

/* Copies the sets of a cluster beside `dir` one at a time, and merges them into it. */
static Status copy_sets(Ctx *ctx, Server *server, Upstream *upstream, BackupSource *source,
                        const char *dir)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "sets");
    const char *set_dir = scope_printf(scope, "%s/set", dir);
    Settings *settings = settings_copy(server->settings);
    Node *node = NULL, *set = NULL;
    Unsharder *unsharder;
    bool found;

    TRY(upstream_select_part(ctx, upstream, 1, &found));
    if (!found)
        goto done;
    TRY(settings_set(ctx, settings, SETTING_AUDIT_DIR, STR("")));
    TRY(open_copy(ctx, settings, dir, &node));
    TRY(unsharder_open(ctx, scope, node, &unsharder));
    TRY(unsharder_seed(ctx, unsharder, NULL));
    for (uint32_t part = 2; found; part++) {
        server_say(server, LOG_LEVEL_LOG, "copying %" PRIu64 " bytes of a set",
                   source->manifest.checkpoint.bytes);
        TRY(copy_checkpoint(ctx, source, set_dir));
        TRY(open_copy(ctx, settings, set_dir, &set));
        TRY(unsharder_seed(ctx, unsharder, node_storage(set)));
        node_close_fast(set);
        set = NULL;
        TRY(files_remove_tree(ctx, files_os(), set_dir));
        TRY(upstream_select_part(ctx, upstream, part, &found));
    }
    TRY(checkpoint_sync_log(ctx, node_storage(node)));
    TRY(role_change(ctx, dir, note_shards, &(bool){true}));
done:
    scope_close(scope);
    node_close_fast(set);
    node_close_fast(node);
    settings_free(settings);
    return st;
}

Status standby_seed(Ctx *ctx, Server *server)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "seeding");
    const char *dir = settings_string(server->settings, SETTING_DATA_DIRECTORY).ptr;
    BackupSource *source;
    Upstream *upstream;
    Staging *staging;
    CopyMark mark;
    bool seeded;

    TRY(files_exists(ctx, files_os(), scope_printf(scope, "%s/wos", dir), &seeded));
    if (seeded)
        goto done;
    TRY(staging_open(ctx, scope, dir, true, &staging));
    TRY(copy_mark_new(ctx, &mark));
    TRY(connect_primary(ctx, scope, server, NULL, &upstream));
    TRY(upstream_open_source(ctx, upstream, mark.id, &source));
    server_say(server, LOG_LEVEL_LOG, "copying %" PRIu64 " bytes from the primary at %s",
               source->manifest.checkpoint.bytes, upstream_address(upstream));
    TRY(copy_checkpoint(ctx, source, staging->dir));
    mark.base_ts = source->manifest.checkpoint.end_ts;
    TRY(copy_mark_write(ctx, staging->dir, &mark));
    TRY(copy_sets(ctx, server, upstream, source, staging->dir));
    TRY(role_change(ctx, staging->dir, become_standby, NULL));
    TRY(upstream_request(ctx, upstream, NULL, NULL, COMMAND_KEEP));
    TRY(staging_commit(ctx, staging));
done:
    scope_close(scope);
    return st;
}

/* --- following ------------------------------------------------------------------------------ */

/* Syncs the log; *out is then "DATABASE TIMELINE TS", until the next call. */
static Status read_position(Ctx *ctx, Standby *standby, const char **out)
{
    Status st = OK;
    Storage *storage = node_storage(standby->node);
    TimelineHistory history;

    scope_reset(standby->scratch);
    TRY(checkpoint_sync_log(ctx, storage));
    Timestamp ts = storage_installed_ts(storage);
    if (standby->unsharder)
        TRY(unsharder_rewind(ctx, standby->unsharder, &ts));
    TRY(timeline_read(ctx, standby->scratch, storage, &history));
    *out = scope_printf(standby->scratch, "%" PRIu64 " %" PRIu64 " %" PRIu64,
                        timeline_database_id(&history), timeline_current(&history)->id, ts);
done:
    return st;
}

static Status apply_message(Ctx *ctx, void *arg, Str message)
{
    Status st = OK;
    Standby *standby = arg;
    ReplicationLink *link = &standby->monitor->standby;
    ByteReader reader = {.rest = message};
    uint32_t checksum = bytes_take_u32(&reader), commits = 0;
    StreamRecord record;

    if (reader.bad || checksum != crc32c(0, reader.rest.ptr, reader.rest.len))
        FAIL(ctx, E_DATA_CORRUPTED, "the commit stream was damaged in transit");
    bool is_current = bytes_take_u8(&reader);
    while (reader.rest.len) {
        uint8_t part = standby->unsharder ? bytes_take_u8(&reader) : FEED_COMMIT;

        TRY(stream_record_decode(ctx, &reader.rest, &record));
        TRY(standby->unsharder ? unsharder_take(ctx, standby->unsharder, part, &record)
                               : node_apply(ctx, standby->node, &record));
        commits += record.commit_ts != 0 && part == FEED_COMMIT;
    }
    standby->was_current |= is_current;
    replication_link_advance(link, storage_installed_ts(node_storage(standby->node)), commits);
    replication_link_set_state(link, "streaming", is_current);
done:
    return st;
}

/* Follows on one connection. OK: a promotion is wanted, and the standby has caught up for it. */
static Status follow_once(Ctx *ctx, Standby *standby, bool has_sets)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "upstream");
    const _Atomic bool *wants_promotion = &standby->monitor->wants_promotion;
    const char *position = NULL;
    int64_t deadline_ns = 0;
    bool is_noted = false;
    Upstream *upstream;

    if (has_sets)
        TRY(unsharder_open(ctx, scope, standby->node, &standby->unsharder));
    TRY(connect_primary(ctx, scope, standby->server, wants_promotion, &upstream));
    replication_link_set_peer(&standby->monitor->standby, upstream_address(upstream));
    do {
        if (*wants_promotion && !deadline_ns)
            deadline_ns = clock_mono_ns() + CATCH_UP_NS;
        standby->was_current = false;
        TRY(read_position(ctx, standby, &position));
        TRY(upstream_request(ctx, upstream, apply_message, standby, "%s %s %" PRIu64,
                             has_sets ? COMMAND_FOLLOW : COMMAND_STREAM, position,
                             standby->mark.id));
        if (!is_noted) /* a new primary may have no sets */
            TRY(role_change(ctx, standby->node->dir, note_shards, &has_sets));
        is_noted = true;
    } while (!deadline_ns || (!standby->was_current && clock_mono_ns() < deadline_ns));
    TRY(upstream_request(ctx, upstream, NULL, NULL, COMMAND_RELEASE " %" PRIu64, standby->mark.id));
done:
    standby->unsharder = NULL;
    scope_close(scope);
    return st;
}

static Status follow(Ctx *ctx, Standby *standby)
{
    Status st = follow_once(ctx, standby, false);

    if (st != E_FEATURE_NOT_SUPPORTED)
        return st;
    error_clear(ctx);
    st = role_change(ctx, standby->node->dir, note_shards, &(bool){true});
    return st == OK ? follow_once(ctx, standby, true) : st;
}

static void report(Standby *standby, Ctx *ctx)
{
    if (ctx->error.status == E_SNAPSHOT_TOO_OLD || ctx->error.status == E_NOT_IN_PREREQUISITE_STATE)
        error_hint(ctx, RESEED_HINT);
    if (!standby->stopping && replication_link_fail(&standby->monitor->standby, &ctx->error))
        replication_warn(standby->server, "standby", &ctx->error);
    error_clear(ctx);
}

static void promote(Standby *standby)
{
    Ctx ctx = {0};

    if (role_change(&ctx, standby->node->dir, become_primary, standby->monitor) == OK &&
        node_promote(&ctx, standby->node) == OK) {
        replication_link_set_state(&standby->monitor->standby, NULL, false);
        server_say(standby->server, LOG_LEVEL_LOG, "promoted: this server now accepts writes");
    } else {
        error_hint(&ctx, "Restart the server without --standby-of, and promote it again if it is "
                         "still a standby.");
        report(standby, &ctx);
    }
}

static void run(void *arg)
{
    Standby *standby = arg;
    Ctx ctx = {.cancel = &standby->stopping};

    while (!standby->stopping && follow(&ctx, standby) != OK) {
        report(standby, &ctx);
        if (standby->monitor->wants_promotion)
            break;
        if (host_sleep_until(&ctx, clock_mono_ns() + RETRY_NS) != OK)
            error_clear(&ctx);
    }
    if (!standby->stopping)
        promote(standby);
    standby->monitor->is_standby = false;
}

static Status note_answer(Ctx *ctx UNUSED, void *has_answer, Str message UNUSED)
{
    *(bool *)has_answer = true;
    return OK;
}

/* A directory without the mark has been a primary. It becomes a standby only once its new primary
   has confirmed that it has not diverged. A standby on its own timeline is no new primary: nobody
   has been promoted since, so no server would be left that accepts writes. */
static Status admit(Ctx *ctx, Standby *standby)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "upstream");
    const char *dir = settings_string(standby->server->settings, SETTING_DATA_DIRECTORY).ptr;
    const char *position = NULL;
    bool is_own_standby = false;
    Upstream *upstream;
    DirectoryRole role;

    TRY(role_read(ctx, scope, dir, &role));
    if (role.was_promoted) { /* it has the mark until its timeline begins */
        st = error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE, "this standby has been promoted");
        error_hint(ctx, "Leave out --standby-of. " RESEED_HINT);
        goto done;
    }
    TRY(copy_mark_read(ctx, dir, &standby->mark));
    TRY(read_position(ctx, standby, &position));
    st = connect_primary(ctx, scope, standby->server, NULL, &upstream);
    if (st == OK)
        st = upstream_request(ctx, upstream, note_answer, &is_own_standby, COMMAND_VERIFY " %s",
                              position);
    if (st == OK && !standby->mark.id && is_own_standby)
        st = error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                         "the server at %s is a standby of this one, and cannot be its primary",
                         upstream_address(upstream));
    if (st == OK && !standby->mark.id) {
        TRY(copy_mark_new(ctx, &standby->mark));
        TRY(copy_mark_write(ctx, dir, &standby->mark));
    } else if (!standby->mark.id) {
        error_hint(ctx, "This directory was last used as a primary; to keep it so, leave out "
                        "--standby-of. " RESEED_HINT);
    } else if (st == E_NOT_IN_PREREQUISITE_STATE) {
        error_hint(ctx, RESEED_HINT);
    } else if (st != E_INVALID_PARAMETER_VALUE) {
        error_clear(ctx); /* the thread retries */
        st = OK;
    }
    if (st == OK)
        TRY(role_change(ctx, dir, become_standby, NULL));
done:
    scope_close(scope);
    return st;
}

Status standby_start(Ctx *ctx, Server *server, Standby **out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "standby");
    Standby *standby = scope_new(scope, Standby);
    ReplicationMonitor *monitor = node_replication(server->node);

    standby->scope = scope;
    standby->scratch = scope_open(scope, "request");
    standby->server = server;
    standby->node = server->node;
    standby->monitor = monitor;
    TRY(admit(ctx, standby));
    replication_link_advance(&monitor->standby, storage_installed_ts(node_storage(server->node)),
                             0);
    replication_link_set_state(&monitor->standby, "starting", false);
    monitor->is_primary_up = is_primary_up;
    monitor->check_commits = check_commits;
    monitor->server = server;
    monitor->is_standby = true;
    TRY(thread_start(ctx, &standby->thread, "standby", run, standby));
    *out = standby;
done:
    if (st != OK)
        scope_close(scope);
    return st;
}

void standby_stop(Standby *standby)
{
    if (!standby)
        return;
    standby->stopping = true;
    thread_join(&standby->thread);
    scope_close(standby->scope);
}
