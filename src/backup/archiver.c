// SPDX-License-Identifier: Apache-2.0
//
// Each round uploads the new commits as segments. A segment ends with the transaction that fills
// its first frame, so its name is known by then and a transaction of any size can be streamed.
// After an error the position is read from the archive again. See archiver.h.
#include "backup/archiver.h"

#include "backup/archive.h"
#include "backup/commit_time.h"
#include "backup/parts.h"
#include "backup/repository.h"
#include "features/retention/retention.h"
#include "os/clock.h"
#include "session/monitor/observed.h"
#include "session/node_state.h"
#include "storage/export/attachment.h"
#include "storage/export/cursor.h"
#include "storage/export/retention.h"
#include "storage/export/role.h"
#include "storage/replica/replica.h"
#include "storage/storage_key.h"

#include <inttypes.h>

#define FRAME_BYTES        ((size_t)4 << 20)
#define DRAIN_NS           INT64_C(10000000000)
#define NAP_NS             INT64_C(1000000000)
/* Between two looks at the repository while nothing is committed. */
#define CHECK_NS           INT64_C(10000000000)
#define START_NS           INT64_C(10000000000)
/* Of the log that a detached copy keeps, so that attaching it soon leaves no gap in the archive. */
#define DETACHED_BYTES_MAX ((uint64_t)32 << 20)
#define REPLACE_HINT                                                                               \
    "To let it take over the archive, run \"dbaspot attach --data DIR\"; to do without one, give " \
    "--archive off."
#define EMPTY_HINT                                                                               \
    "If the data directory was empty, check that its volume is mounted, or restore it from the " \
    "archive. A new database needs a new archive."

struct Archiver {
    Node *node;
    Storage *storage;
    ReplicationLink *link;
    ArchiverOptions options;
    int64_t interval_ns;
    Thread thread;
    Event started, stopping, stopped;
    Ctx refusal; /* of the start; written before `started` is set */
    _Atomic bool canceled;

    /* The thread's own. */
    Scope *scope, *scratch;
    Repository *repository;
    Str full_location; /* of that, from the root if it is a directory */
    Repository *outer; /* of the cluster, if the node is a set */
    uint64_t timeline;
    _Atomic bool has_seen_repository; /* the start reads it too */
    bool is_lacking;  /* the last round has left commits that this node should upload */
    bool is_replaced; /* a newer timeline has claimed the archive */
    Timestamp end_ts; /* of the archive, as last read or written */
    int64_t checked_ns;
    Timestamp warned_ts;    /* where the last gap that was logged ends */
    LogCursor *cursor;      /* NULL: the position must be read from the archive */
    ArchiveSegment segment; /* being written */
    bool is_named;          /* its first frame is written */
    StrBuf frame;
};

static void forget_position(Archiver *archiver)
{
    log_cursor_free(archiver->cursor);
    archiver->cursor = NULL;
    archiver->repository->store->ops->discard(archiver->repository->store);
}

/* 0: there is none, or it cannot be told. */
static Timestamp commit_after(const Archiver *archiver, Timestamp ts)
{
    LogCursor *cursor = log_cursor_new(archiver->storage, ts);
    Timestamp next_ts = 0;
    Ctx ctx = {0};

    if (log_cursor_peek(&ctx, cursor, &next_ts) != OK)
        error_clear(&ctx);
    log_cursor_free(cursor);
    return next_ts;
}

/* BACKUP-3: a directory that was copied or rolled back by hand has the archive's timeline but not
   its last commit, and must not continue it. */
static Status check_lineage(Ctx *ctx, const Archiver *archiver, const TimelineHistory *history,
                            Timestamp end_ts)
{
    RetentionStatus retention;

    if (end_ts <= timeline_current(history)->fork_ts ||
        commit_after(archiver, end_ts - 1) == end_ts)
        return OK;
    retention_status(archiver->storage, &retention);
    if (end_ts <= retention.floor_ts)
        return OK;
    error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                "the archive has commits up to %s that this server does not have",
                commit_time_text(end_ts).text);
    error_hint(ctx, "The data directory is a snapshot, or was rolled back. " REPLACE_HINT);
    return E_NOT_IN_PREREQUISITE_STATE;
}

/* BACKUP-7: the newest timeline that has claimed the archive owns it. Release 0.2.0 recorded no
   claims, and also stored the backups of trials, so there only archived log counts. */
static Status check_successor(Ctx *ctx, Repository *repository, const Timeline *own)
{
    Status st = OK;
    TimelineHistories histories;
    ArchiveSegment head;
    Timestamp claimed_ts;

    TRY(repository_list_timelines(ctx, repository, &histories));
    for (uint32_t i = 0; i < histories.count; i++) {
        const Timeline *other = timeline_current(&histories.data[i]);

        if (other->created_ts <= own->created_ts)
            continue;
        TRY(repository_get_head(ctx, repository, other->id, &head));
        TRY(repository_get_claim(ctx, repository, other->id, &claimed_ts));
        if (head.through_ts == 0 && claimed_ts == 0)
            continue;
        st = error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                         "another server has replaced this one in archive \"%s\"",
                         repository->store->location);
        error_detail(ctx, "Its timeline %016" PRIx64 " began at %s.", other->id,
                     commit_time_text(other->created_ts).text);
        error_hint(ctx, "Start this one with --standby-of. " REPLACE_HINT);
        break;
    }
done:
    return st;
}

Status archiver_check_owner(Ctx *ctx, const char *location, Storage *storage)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "archive owner");
    TimelineHistory history;
    Repository *repository;
    bool is_detached = false;

    TRY(attachment_is_detached(ctx, storage, &is_detached));
    if (is_detached)
        goto done;
    TRY(timeline_read(ctx, scope, storage, &history));
    TRY(repository_open(ctx, scope, location, &repository));
    st = repository_check_owner(ctx, repository, &history);
    if (st == E_NOT_IN_PREREQUISITE_STATE)
        error_hint(ctx, EMPTY_HINT);
    if (st == OK)
        st = check_successor(ctx, repository, timeline_current(&history));
    if (st != OK && st != E_NOT_IN_PREREQUISITE_STATE) {
        error_clear(ctx); /* it is new, or down */
        st = OK;
    }
done:
    scope_close(scope);
    return st;
}

Status archiver_check_unused(Ctx *ctx, const char *location)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "archive owner");
    Repository *repository;
    uint64_t database_id;

    TRY(repository_open(ctx, scope, location, &repository));
    if (repository_identify(ctx, repository, &database_id) != OK) {
        error_clear(ctx); /* it is new, or down */
        goto done;
    }
    st = error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE, "\"%s\" belongs to another database",
                     repository->store->location);
    error_detail(ctx, "It holds database %016" PRIx64 ", and the data directory holds none.",
                 database_id);
    error_hint(ctx, EMPTY_HINT);
done:
    scope_close(scope);
    return st;
}

/* Where the archive resumes if the log begins at `ts`: at the end of the next backup, or at `ts` if
   no backup is older. TIMESTAMP_MAX: this log can be applied to no backup. */
static Status find_base(Ctx *ctx, Archiver *archiver, const TimelineHistory *history, Timestamp ts,
                        Timestamp *out)
{
    Status st = OK;
    Repository *repository;
    BackupManifest manifest;
    StoreNames ids;

    TRY(repository_open(ctx, archiver->scratch, archiver->repository->store->location,
                        &repository));
    TRY(repository_list_backups(ctx, repository, &ids));
    *out = TIMESTAMP_MAX;
    for (uint32_t i = ids.count; i-- > 0;) {
        TRY(repository_get_manifest(ctx, archiver->scratch, repository, ids.data[i], &manifest));
        if (!archive_includes_backup(history, &manifest))
            continue;
        if (manifest.checkpoint.end_ts < ts)
            goto done;
        *out = MIN(*out, manifest.checkpoint.end_ts);
    }
    if (*out != TIMESTAMP_MAX)
        *out = ts;
done:
    return st;
}

static void warn_of_start(Archiver *archiver, Timestamp end_ts, Timestamp start_ts, bool backs_up)
{
    Ctx ctx = {0};

    if (end_ts)
        error_raise(&ctx, E_SNAPSHOT_TOO_OLD, "the log archive has a gap from %s to %s",
                    commit_time_text(end_ts).text, commit_time_text(start_ts).text);
    else
        error_raise(&ctx, E_NOT_IN_PREREQUISITE_STATE, "starting a new log archive");
    if (backs_up)
        error_detail(&ctx, "The server takes a backup, to which later commits can be applied.");
    if (end_ts)
        replication_link_fail(archiver->link, &ctx.error);
    if (!start_ts || archiver->warned_ts != start_ts)
        archiver->options.warn(archiver->options.arg, &ctx.error);
    archiver->warned_ts = start_ts;
    ctx_free(&ctx);
}

/* BACKUP-5: the log from *start_ts on does not continue the archive, which ends at `end_ts`. */
static Status begin_anew(Ctx *ctx, Archiver *archiver, const TimelineHistory *history,
                         Timestamp end_ts, Timestamp *start_ts)
{
    Status st = OK;
    Timestamp base_ts = 0;
    /* Before its first segment, a restored directory has only been prepared for use. */
    bool has_gap = end_ts > timeline_current(history)->fork_ts;

    TRY(find_base(ctx, archiver, history, *start_ts, &base_ts));
    if (has_gap || (base_ts == TIMESTAMP_MAX && !archiver->outer))
        warn_of_start(archiver, has_gap ? end_ts : 0, *start_ts, base_ts == TIMESTAMP_MAX);
    if (base_ts == TIMESTAMP_MAX)
        TRY(backup_create_locally(ctx, archiver->repository->store->location, archiver->storage,
                                  &base_ts));
    TRY(retention_hold(ctx, archiver->storage, ARCHIVE_SLOT, base_ts, start_ts));
    replication_link_advance(archiver->link, *start_ts, 0);
done:
    return st;
}

static bool store_location(DirectoryRole *role, const void *arg)
{
    const Archiver *archiver = arg;
    DirectoryRole old = *role;

    role->archive = archiver ? archiver->full_location : (Str){0};
    role->has_seen_archive = archiver && archiver->has_seen_repository;
    return old.has_seen_archive != role->has_seen_archive || old.archive.len != role->archive.len ||
           (old.archive.len && !str_equal(old.archive, role->archive));
}

/* A set's archive is its cluster's. */
static Status remember_location(Ctx *ctx, const Archiver *archiver)
{
    return archiver->outer ? OK : role_change(ctx, archiver->node->dir, store_location, archiver);
}

static Status recall_location(Ctx *ctx, Archiver *archiver, const char *location)
{
    DirectoryRole role;
    Status st = role_read(ctx, archiver->scope, archiver->node->dir, &role);

    archiver->full_location =
        str_from(strstr(location, "://") ? location : files_absolute(archiver->scope, location));
    archiver->has_seen_repository =
        st == OK && role.has_seen_archive && str_equal(role.archive, archiver->full_location);
    return st;
}

/* A repository that has vanished is down, not new. */
static Status check_presence(Ctx *ctx, const Archiver *archiver)
{
    uint64_t database_id;
    Status st = archiver->has_seen_repository
                    ? repository_identify(ctx, archiver->repository, &database_id)
                    : OK;

    if (st == E_UNDEFINED_FILE)
        error_hint(ctx, "Check that its volume is mounted. To begin a new archive there, first "
                        "start the server once with --archive off.");
    return st;
}

/* Moves the slot to the archive's end; a primary also opens its cursor there, if it can yet. */
static Status find_position(Ctx *ctx, Archiver *archiver, bool uploads)
{
    Status st = OK;
    TimelineHistory history;
    Timestamp end_ts = 0, start_ts = 0;
    uint64_t database_id;

    if (archiver->outer) /* which the home group creates */
        TRY(repository_identify(ctx, archiver->outer, &database_id));
    TRY(check_presence(ctx, archiver));
    TRY(timeline_read(ctx, archiver->scratch, archiver->storage, &history));
    if (uploads)
        TRY(repository_claim(ctx, archiver->repository, &history));
    TRY(repository_archive_end(ctx, archiver->repository, &history, &end_ts));
    if (!archiver->has_seen_repository && (uploads || end_ts)) {
        archiver->has_seen_repository = true;
        TRY(remember_location(ctx, archiver));
    }
    archiver->end_ts = end_ts;
    archiver->checked_ns = 0;
    Timestamp synced_ts = storage_synced_ts(archiver->storage);
    /* A new leader has what its predecessor archived, but a cursor sees it only once it is synced.
     */
    if (uploads && synced_ts < end_ts && end_ts <= storage_installed_ts(archiver->storage))
        goto done;
    if (uploads)
        TRY(check_lineage(ctx, archiver, &history, end_ts));
    TRY(retention_hold(ctx, archiver->storage, ARCHIVE_SLOT, MIN(end_ts, synced_ts), &start_ts));
    replication_link_advance(archiver->link, end_ts, 0);
    if (!uploads)
        goto done;
    if (archiver->outer)
        TRY(parts_ensure_base(ctx, archiver->outer, archiver->repository, archiver->storage));
    if (!end_ts || start_ts > end_ts)
        TRY(begin_anew(ctx, archiver, &history, end_ts, &start_ts));
    archiver->timeline = timeline_current(&history)->id;
    archiver->cursor = log_cursor_new(archiver->storage, start_ts);
done:
    return st;
}

/* Another volume may have been mounted in its place. The head alone does not tell, since a deposed
   leader's last upload can set it back. */
static Status check_end(Ctx *ctx, Archiver *archiver, const TimelineHistory *history)
{
    Status st = OK;
    Repository *repository;
    Timestamp end_ts;
    Archive archive;

    TRY(repository_archive_end(ctx, archiver->repository, history, &end_ts));
    if (end_ts > archiver->end_ts) { /* another server may be writing this timeline */
        archiver->end_ts = end_ts;
        TRY(check_lineage(ctx, archiver, history, end_ts));
    }
    if (end_ts >= archiver->end_ts)
        goto done;
    TRY(repository_open(ctx, archiver->scratch, archiver->repository->store->location,
                        &repository));
    TRY(archive_list(ctx, repository, &archive));
    for (uint32_t i = 0; i < archive.segments.count; i++)
        end_ts = MAX(end_ts, archive_segment_end(history, &archive.segments.data[i]));
    if (end_ts < archiver->end_ts)
        FAIL(ctx, E_UNDEFINED_FILE, "\"%s\" no longer has the log up to %s",
             repository->store->location, commit_time_text(archiver->end_ts).text);
done:
    return st;
}

/* A server that is replaced while it runs reports that as a failure. It goes on uploading its own
   timeline, since its clients' commits may be the ones that the operator wants. */
static Status watch_successor(Ctx *ctx, Archiver *archiver, Repository *repository,
                              const TimelineHistory *history)
{
    Status st = check_successor(ctx, repository, timeline_current(history));

    if (st != OK && st != E_NOT_IN_PREREQUISITE_STATE)
        return st;
    archiver->is_replaced = st != OK;
    if (!archiver->is_replaced)
        return OK;
    error_hint(ctx, "Stop one of the two. Until then both archive their own timelines, and a "
                    "restore asks for --timeline.");
    if (replication_link_fail(archiver->link, &ctx->error))
        archiver->options.warn(archiver->options.arg, &ctx->error);
    error_clear(ctx);
    return OK;
}

static Status check_repository(Ctx *ctx, Archiver *archiver)
{
    Status st = OK;
    TimelineHistory history;
    Repository *repository;
    Timestamp end_ts;
    StoreNames ids;

    if (!archiver->link->lacks_backup && archiver->checked_ns &&
        clock_mono_ns() - archiver->checked_ns < CHECK_NS)
        return OK;
    TRY(timeline_read(ctx, archiver->scratch, archiver->storage, &history));
    TRY(check_end(ctx, archiver, &history));
    TRY(repository_open(ctx, archiver->scratch, archiver->repository->store->location,
                        &repository));
    TRY(repository_list_backups(ctx, repository, &ids));
    archiver->link->lacks_backup = ids.count == 0;
    if (ids.count == 0) /* BACKUP-5 */
        TRY(backup_create_locally(ctx, repository->store->location, archiver->storage, &end_ts));
    archiver->link->lacks_backup = false;
    if (!archiver->outer)
        TRY(watch_successor(ctx, archiver, repository, &history));
    archiver->checked_ns = clock_mono_ns();
done:
    return st;
}

static Status write_key(Ctx *ctx, Archiver *archiver)
{
    Keyring *ring = storage_keyring(archiver->storage);
    FrameStream *log = archiver->repository->log;
    StrBuf wrapped = {0};

    if (!ring)
        return OK;
    log->key = keyring_newest(ring, &wrapped)->bytes;
    Status st = frames_write(ctx, log, strbuf_str(&wrapped), FRAME_KEY);
    strbuf_free(&wrapped);
    return st;
}

/* The history is read after the segment's commits, so it includes them. */
static Status name_segment(Ctx *ctx, Archiver *archiver)
{
    Status st = OK;
    TimelineHistory history;
    uint64_t database_id;

    TRY(timeline_read(ctx, archiver->scratch, archiver->storage, &history));
    /* A location that was unmounted or emptied must not silently get the rest of the log. */
    TRY(repository_identify(ctx, archiver->repository, &database_id));
    if (timeline_current(&history)->id != archiver->timeline ||
        database_id != timeline_database_id(&history))
        TRY(repository_claim(ctx, archiver->repository, &history));
    TRY(check_end(ctx, archiver, &history));
    archiver->segment.timeline = archiver->timeline = timeline_current(&history)->id;
    frames_begin(archiver->repository->log, "%s", repository_segment_name(&archiver->segment).text);
    TRY(write_key(ctx, archiver));
    archiver->is_named = true;
done:
    return st;
}

static Status write_frame(Ctx *ctx, Archiver *archiver, uint8_t flags)
{
    Status st = OK;

    TRY(ctx_check_cancel(ctx));
    if (!archiver->is_named)
        TRY(name_segment(ctx, archiver));
    TRY(frames_write(ctx, archiver->repository->log, strbuf_str(&archiver->frame),
                     flags | FRAME_COMPRESSED));
    strbuf_clear(&archiver->frame);
done:
    return st;
}

static Status add_record(Ctx *ctx, void *arg, const StreamRecord *record)
{
    Archiver *archiver = arg;
    Status st = archiver->frame.len >= FRAME_BYTES ? write_frame(ctx, archiver, 0) : OK;

    stream_record_encode(&archiver->frame, record);
    return st;
}

static Status upload_segment(Ctx *ctx, Archiver *archiver, bool *caught_up)
{
    Status st = OK;
    ArchiveSegment *segment = &archiver->segment;
    Timestamp next_ts = 0;
    bool found;

    *segment = (ArchiveSegment){.after_ts = log_cursor_ts(archiver->cursor)};
    archiver->is_named = false;
    strbuf_clear(&archiver->frame);
    scope_reset(archiver->scratch);
    for (;;) {
        TRY(log_cursor_peek(ctx, archiver->cursor, &next_ts));
        if (!next_ts || archiver->is_named)
            break;
        segment->through_ts = next_ts;
        TRY(log_cursor_next(ctx, archiver->cursor, add_record, archiver, &found));
    }
    *caught_up = next_ts == 0;
    if (!segment->through_ts)
        goto done;
    TRY(write_frame(ctx, archiver, FRAME_LAST));
    TRY(repository_put_head(ctx, archiver->repository, segment));
    archiver->end_ts = segment->through_ts;
    /* BACKUP-4 */
    TRY(retention_hold(ctx, archiver->storage, ARCHIVE_SLOT, segment->through_ts, &next_ts));
    replication_link_advance(archiver->link, segment->through_ts, 1);
done:
    return st;
}

static Status find_attachment(Ctx *ctx, Archiver *archiver, ArchiverAttachment *out)
{
    bool is_detached = false;

    if (archiver->options.attachment) {
        *out = archiver->options.attachment(archiver->options.arg);
        return OK;
    }
    Status st = attachment_is_detached(ctx, archiver->storage, &is_detached);
    *out = is_detached ? ARCHIVER_DETACHED : ARCHIVER_ATTACHED;
    return st;
}

/* A part of the log would be useless, so all of it goes. Attaching then takes a backup. */
static void limit_detached_log(Archiver *archiver)
{
    RetentionStatus retention;

    retention_status(archiver->storage, &retention);
    if (retention.bytes > DETACHED_BYTES_MAX ||
        node_retention(archiver->node)->wait == ERASE_LOG_READER)
        (void)retention_release(archiver->storage, ARCHIVE_SLOT);
}

static bool is_starting(Archiver *archiver)
{
    return archiver->options.checks_start && !event_is_set(&archiver->started);
}

static Status run_round(Ctx *ctx, Archiver *archiver)
{
    Status st = OK;
    bool uploads = !node_is_replica(archiver->node);
    ArchiverAttachment attachment;

    scope_reset(archiver->scratch);
    TRY(find_attachment(ctx, archiver, &attachment));
    archiver->is_lacking = uploads && attachment == ARCHIVER_ATTACHED;
    if (attachment == ARCHIVER_DETACHED)
        limit_detached_log(archiver);
    if (attachment != ARCHIVER_ATTACHED) {
        replication_link_set_state(archiver->link, "detached", false);
        goto done;
    }
    if (uploads && is_starting(archiver))
        TRY(archiver_check_owner(ctx, archiver->repository->store->location, archiver->storage));
    if (!archiver->cursor)
        TRY(find_position(ctx, archiver, uploads));
    event_set(&archiver->started);
    if (uploads && !archiver->cursor)
        goto done;
    for (bool caught_up = !uploads; !caught_up;)
        TRY(upload_segment(ctx, archiver, &caught_up));
    archiver->is_lacking = false;
    if (uploads)
        TRY(check_repository(ctx, archiver));
    if (!uploads || !archiver->is_replaced)
        replication_link_set_state(archiver->link, uploads ? "archiving" : "following", uploads);
done:
    return st;
}

static void rest(Archiver *archiver)
{
    int64_t due_ns = clock_mono_ns() + archiver->interval_ns;

    for (int64_t now_ns; (now_ns = clock_mono_ns()) < due_ns &&
                         !event_is_set(&archiver->stopping) &&
                         !atomic_exchange(&archiver->link->is_awaited, false);)
        event_wait_until(&archiver->stopping, MIN(due_ns, now_ns + NAP_NS));
}

static void run(void *arg)
{
    Archiver *archiver = arg;
    Ctx ctx = {.cancel = &archiver->canceled};
    Timestamp held_ts;

    for (bool last = false; !last && !archiver->canceled;) {
        last = event_is_set(&archiver->stopping);
        Status st = run_round(&ctx, archiver);
        if (st == E_NOT_IN_PREREQUISITE_STATE && is_starting(archiver)) {
            error_adopt(&archiver->refusal, &ctx);
            error_clear(&ctx);
            /* The next round would not look for a successor. */
            event_set(&archiver->started);
            event_wait_until(&archiver->stopping, clock_mono_ns() + START_NS);
        } else if (st != OK) {
            forget_position(archiver);
            if (!archiver->canceled && replication_link_fail(archiver->link, &ctx.error))
                archiver->options.warn(archiver->options.arg, &ctx.error);
            error_clear(&ctx);
            /* If the limit has dropped the slot, the log after the gap is still worth keeping. */
            if (retention_hold(&ctx, archiver->storage, ARCHIVE_SLOT, 0, &held_ts) != OK)
                error_clear(&ctx);
        }
        event_set(&archiver->started);
        rest(archiver);
    }
    forget_position(archiver);
    event_set(&archiver->stopped);
}

/* An archive that answers too late does not keep the server from starting. */
static Status await_start(Ctx *ctx, Archiver *archiver)
{
    if (!event_wait_until(&archiver->started, clock_mono_ns() + START_NS))
        return OK;
    Status st = archiver->refusal.error.status;
    if (st != OK) {
        archiver->canceled = true;
        error_adopt(ctx, &archiver->refusal);
    }
    return st;
}

Status archiver_start(Ctx *ctx, Node *node, const ArchiverOptions *options, Archiver **out)
{
    Status st = OK;
    const Settings *settings = options->settings;
    uint64_t set_id = options->set_id;
    Str location = settings_string(settings, SETTING_ARCHIVE);
    Timestamp held_ts;

    *out = NULL;
    if (location.len == 0) {
        retention_release(node_storage(node), ARCHIVE_SLOT);
        return node->dir ? role_change(ctx, node->dir, store_location, NULL) : OK;
    }
    Scope *scope = scope_open(NULL, "archiver");
    Archiver *archiver = scope_new(scope, Archiver);
    archiver->node = node;
    archiver->storage = node_storage(node);
    archiver->link = &node_replication(node)->archive;
    archiver->options = *options;
    archiver->interval_ns = settings_int(settings, SETTING_ARCHIVE_TIMEOUT) * 1000000;
    archiver->scope = scope;
    archiver->scratch = scope_open(scope, "round");
    event_init(&archiver->started);
    event_init(&archiver->stopping);
    event_init(&archiver->stopped);
    strbuf_init_in(&archiver->frame, scope);
    TRY(repository_open(ctx, scope, location.ptr, &archiver->repository));
    archiver->outer = set_id ? archiver->repository : NULL;
    if (set_id)
        TRY(parts_open(ctx, archiver->outer, set_id, &archiver->repository));
    TRY(retention_hold(ctx, archiver->storage, ARCHIVE_SLOT, 0, &held_ts));
    TRY(recall_location(ctx, archiver, location.ptr));
    replication_link_set_peer(archiver->link, location.ptr);
    replication_link_set_state(archiver->link, "starting", false);
    TRY(thread_start(ctx, &archiver->thread, "archiver", run, archiver));
    *out = archiver;
    st = options->checks_start ? await_start(ctx, archiver) : OK;
    return st == OK ? remember_location(ctx, archiver) : st;
done:
    scope_close(scope);
    return st;
}

Status archiver_stop(Ctx *ctx, Archiver *archiver, bool drains)
{
    Status st = OK;
    Ctx own = {0};

    if (!archiver)
        return OK;
    if (drains && checkpoint_sync_log(&own, archiver->storage) != OK)
        error_clear(&own);
    if (!drains)
        archiver->canceled = true;
    event_set(&archiver->stopping);
    event_wait_until(&archiver->stopped, clock_mono_ns() + DRAIN_NS);
    archiver->canceled = true;
    thread_join(&archiver->thread);
    Timestamp synced_ts = drains ? storage_synced_ts(archiver->storage) : 0;
    /* A leader hands over before it stops, and its successor may have uploaded the rest. */
    bool is_overtaken = archiver->node->is_clustered && archiver->end_ts >= synced_ts;
    if (drains && archiver->is_lacking && !is_overtaken && archiver->link->commit_ts < synced_ts) {
        st = error_raise(ctx, E_IO, "the log archive lacks the last commits");
        error_hint(ctx, "Keep this data directory. The next start uploads them.");
    }
    ctx_free(&archiver->refusal);
    scope_close(archiver->scope);
    return st;
}
