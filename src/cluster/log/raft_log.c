// SPDX-License-Identifier: Apache-2.0
//
// See raft_log.h. A WAL record's payload is a kind byte and the hard state; for an entry its index,
// term and data follow. The WAL's commit timestamps are only a sequence that syncs wait on.
#include "cluster/log/raft_log.h"

#include "base/memory.h"
#include "cluster/log/log_keys.h"
#include "node/node.h"
#include "os/clock.h"
#include "os/thread.h"
#include "storage/keys/rotation.h"
#include "storage/storage_key.h"
#include "storage/wal/record.h"

#define CACHE_BYTES_MAX      ((size_t)16 << 20)
#define CACHE_BYTES_MIN      ((size_t)256 << 10) /* whatever the other logs hold */
#define ENTRY_OVERHEAD_BYTES 112u                /* on disk */
#define LAZY_NS              INT64_C(1000000000) /* every append syncs by itself */
#define ERASE_GRACE_NS       INT64_C(3000000000)

enum { RECORD_STATE = 1, RECORD_ENTRY = 2, RECORD_CONFIG = 3 };

typedef struct Slot {
    uint64_t term;
    Timestamp commit_ts;
    LogPosition position;
    uint64_t end_bytes; /* of all entries through this one */
    char *cached;
    uint32_t bytes;
    bool is_config;
    bool is_inside; /* a multi-record transaction is open after it */
} Slot;

struct RaftLog {
    RaftLogOptions options;
    Scope *scope;
    char *wal_dir;
    Keyring *keyring; /* NULL: not encrypted */
    Wal *wal;
    Timestamp sequence;
    Mutex file_mutex; /* writers of the state file; taken before `mutex` */
    LogPosition saved_from;
    Mutex mutex; /* guards the rest */
    NodeState state;
    Slot *slots; /* slots[i] is entry base + i; slots[0] has no data */
    uint64_t count, capacity;
    uint64_t uncached_index; /* nothing is cached through it */
    size_t cached_bytes;
    LogPosition clean_from; /* what lies before it is being erased */
    int64_t erase_due_ns;
};

static _Atomic size_t all_cached_bytes;

// --- the index ----------------------------------------------------------------------------------

static uint64_t last_locked(const RaftLog *log)
{
    return log->state.base.index + log->count - 1;
}

static Slot *slot_locked(const RaftLog *log, uint64_t index)
{
    ASSERT(index >= log->state.base.index && index <= last_locked(log));
    return &log->slots[index - log->state.base.index];
}

static LogPoint point_locked(const RaftLog *log, uint64_t index)
{
    const Slot *slot = slot_locked(log, index);

    return (LogPoint){index, slot->term, slot->commit_ts};
}

static void drop_cached(RaftLog *log, Slot *slot)
{
    if (!slot->cached)
        return;
    log->cached_bytes -= slot->bytes;
    all_cached_bytes -= slot->bytes;
    mem_free(slot->cached);
    slot->cached = NULL;
}

static bool caches_too_much(const RaftLog *log)
{
    size_t all_max = log->options.all_caches_bytes;

    return log->cached_bytes >
           (all_max && all_cached_bytes > all_max ? CACHE_BYTES_MIN : CACHE_BYTES_MAX);
}

static void uncache_locked(RaftLog *log, uint64_t index)
{
    while (log->uncached_index < last_locked(log) &&
           (log->uncached_index < index || caches_too_much(log)))
        drop_cached(log, slot_locked(log, ++log->uncached_index));
}

static void push_locked(RaftLog *log, const Slot *slot)
{
    if (log->count == log->capacity) {
        log->capacity = MAX(2 * log->capacity, 256);
        log->slots = mem_realloc(log->slots, log->capacity * sizeof *slot);
    }
    log->slots[log->count++] = *slot;
}

static void truncate_locked(RaftLog *log, uint64_t count)
{
    while (log->count > count)
        drop_cached(log, &log->slots[--log->count]);
    log->uncached_index = MIN(log->uncached_index, last_locked(log));
}

static void begin_at_locked(RaftLog *log, LogPoint base)
{
    truncate_locked(log, 0);
    log->state.base = base;
    log->uncached_index = base.index;
    push_locked(log, &(Slot){.term = base.term, .commit_ts = base.commit_ts});
}

static Status index_locked(Ctx *ctx, RaftLog *log, const RaftEntry *entry, LogPosition position)
{
    Status st = OK;
    StreamRecord record;

    if (entry->index <= log->state.base.index || entry->index > last_locked(log) + 1)
        FAIL(ctx, E_DATA_CORRUPTED, "entry %llu of the Raft log is out of sequence",
             (unsigned long long)entry->index);
    truncate_locked(log, entry->index - log->state.base.index);
    const Slot *before = &log->slots[log->count - 1];
    Slot slot = {.term = entry->term,
                 .commit_ts = before->commit_ts,
                 .position = position,
                 .end_bytes = before->end_bytes + entry->data.len + ENTRY_OVERHEAD_BYTES,
                 .bytes = (uint32_t)entry->data.len,
                 .is_config = entry->is_config,
                 .is_inside = before->is_inside && before->term == entry->term};
    for (Str rest = entry->data; rest.len && !entry->is_config;) {
        TRY(stream_record_decode(ctx, &rest, &record));
        if (record.commit_ts && record.commit_ts <= slot.commit_ts) /* it would be skipped */
            FAIL(ctx, E_DATA_CORRUPTED, "commits in the Raft log are out of order");
        slot.commit_ts = MAX(slot.commit_ts, record.commit_ts);
        if (record.kind != STREAM_COMMIT)
            slot.is_inside = record.kind != STREAM_END && record.kind != STREAM_ABORT;
    }
    if (log->wal && slot.bytes) {
        slot.cached = memcpy(mem_alloc(slot.bytes), entry->data.ptr, slot.bytes);
        log->cached_bytes += slot.bytes;
        all_cached_bytes += slot.bytes;
    }
    push_locked(log, &slot);
done:
    return st;
}

/* The state file and the log's records overlap in time, so neither may take the other back. */
static void raise_hard_state(RaftHardState *hard, const RaftHardState *other)
{
    if (other->term > hard->term || (other->term == hard->term && other->vote)) {
        hard->term = other->term;
        hard->vote = other->vote;
    }
    hard->commit = MAX(hard->commit, other->commit);
}

// --- records ------------------------------------------------------------------------------------

/* entry->index 0: the record has only the hard state. */
static Status decode_record(Ctx *ctx, Str payload, RaftHardState *hard, RaftEntry *entry)
{
    ByteReader reader = {.rest = payload};
    uint8_t kind = bytes_take_u8(&reader);

    hard->term = bytes_take_u64(&reader);
    hard->vote = bytes_take_u64(&reader);
    hard->commit = bytes_take_u64(&reader);
    entry->index = bytes_take_u64(&reader);
    entry->term = bytes_take_u64(&reader);
    entry->is_config = kind == RECORD_CONFIG;
    entry->data = reader.rest;
    if (reader.bad || kind < RECORD_STATE || kind > RECORD_CONFIG)
        return error_raise(ctx, E_DATA_CORRUPTED, "the Raft log has a record of unknown kind %u",
                           kind);
    return OK;
}

static Status write_record(Ctx *ctx, RaftLog *log, const RaftHardState *hard,
                           const RaftEntry *entry)
{
    Status st = OK;
    const uint64_t numbers[] = {hard->term, hard->vote, hard->commit, entry->index, entry->term};
    uint8_t kind = !entry->index ? RECORD_STATE : entry->is_config ? RECORD_CONFIG : RECORD_ENTRY;
    WalRecord record = {.kind = WAL_COMMIT, .commit_ts = ++log->sequence};
    WalWriter writer;
    WalPlace place;

    TRY(wal_reserve(ctx, log->wal, sizeof kind + sizeof numbers + entry->data.len, record.commit_ts,
                    &place));
    wal_write_begin(log->wal, &place, &record, &writer);
    wal_write_put(&writer, &kind, sizeof kind);
    wal_write_put(&writer, numbers, sizeof numbers);
    if (entry->data.len)
        wal_write_put(&writer, entry->data.ptr, entry->data.len);
    wal_write_end(&writer);
    wal_publish(log->wal, &place);
    if (entry->index) {
        mutex_lock(&log->mutex);
        ASSERT(entry->index > log->state.hard.commit); /* committed entries are never replaced */
        st = index_locked(ctx, log, entry, place.position);
        mutex_unlock(&log->mutex);
    }
done:
    return st;
}

Status raftlog_append(Ctx *ctx, RaftLog *log, const RaftHardState *hard, const RaftEntry *entries,
                      size_t count)
{
    Status st = OK;

    if (count == 0)
        TRY(write_record(ctx, log, hard, &(RaftEntry){0}));
    for (size_t i = 0; i < count; i++)
        TRY(write_record(ctx, log, hard, &entries[i]));
    wal_lead_flush(log->wal);
    TRY(wal_wait_durable(ctx, log->wal, log->sequence));
    mutex_lock(&log->mutex);
    raise_hard_state(&log->state.hard, hard);
    uncache_locked(log, 0);
    mutex_unlock(&log->mutex);
done:
    return st;
}

Status raftlog_read(Ctx *ctx, RaftLog *log, RaftLogCursor *cursor, uint64_t index, RaftEntry *out)
{
    Status st = OK;
    RaftHardState hard;
    WalRecord record;

    strbuf_clear(&cursor->copy);
    mutex_lock(&log->mutex);
    bool found = index > log->state.base.index && index <= last_locked(log);
    Slot slot = found ? *slot_locked(log, index) : (Slot){0};
    if (slot.cached)
        strbuf_append(&cursor->copy, slot.cached, slot.bytes);
    mutex_unlock(&log->mutex);
    *out = (RaftEntry){index, slot.term, slot.is_config, strbuf_str(&cursor->copy)};
    if (!found)
        FAIL(ctx, E_UNDEFINED_OBJECT, "the Raft log has no entry %llu", (unsigned long long)index);
    if (out->data.len == slot.bytes)
        goto done;
    if (!cursor->reader)
        cursor->reader =
            wal_reader_new(log->options.files, keyring_keys(log->keyring), log->wal_dir);
    TRY(wal_read(ctx, cursor->reader, slot.position, wal_durable_position(log->wal), &record,
                 &found));
    ASSERT(found);
    TRY(decode_record(ctx, record.payload, &hard, out));
    ASSERT(out->index == index && out->term == slot.term);
done:
    return st;
}

void raftlog_cursor_close(RaftLogCursor *cursor)
{
    wal_reader_free(cursor->reader);
    strbuf_free(&cursor->copy);
    cursor->reader = NULL;
}

// --- the state file -----------------------------------------------------------------------------

static Status save(Ctx *ctx, RaftLog *log, bool only_to_trim)
{
    Status st = OK;
    NodeState *state = mem_alloc(sizeof *state);

    mutex_lock(&log->file_mutex);
    mutex_lock(&log->mutex);
    *state = log->state;
    mutex_unlock(&log->mutex);
    if (only_to_trim && log_segment(state->log_from) == log_segment(log->saved_from))
        goto done;
    TRY(state_file_write(ctx, log->options.files, log->options.dir, state));
    log->saved_from = state->log_from;
    wal_trim(log->wal, state->log_from);
done:
    mutex_unlock(&log->file_mutex);
    mem_free(state);
    return st;
}

Status raftlog_trim(Ctx *ctx, RaftLog *log)
{
    return save(ctx, log, true);
}

Status raftlog_set_members(Ctx *ctx, RaftLog *log, uint64_t index, const MemberTable *members)
{
    mutex_lock(&log->mutex);
    log->state.members = *members;
    log->state.hard.commit = MAX(log->state.hard.commit, index);
    mutex_unlock(&log->mutex);
    return save(ctx, log, false);
}

Status raftlog_reset(Ctx *ctx, RaftLog *log, const LogPoint *base, const MemberTable *members)
{
    mutex_lock(&log->mutex);
    begin_at_locked(log, *base);
    log->state.members = *members;
    log->state.log_from = wal_durable_position(log->wal);
    raise_hard_state(&log->state.hard, &(RaftHardState){.term = base->term, .commit = base->index});
    mutex_unlock(&log->mutex);
    return save(ctx, log, false);
}

void raftlog_compact(RaftLog *log, uint64_t index)
{
    mutex_lock(&log->mutex);
    LogPoint base = point_locked(log, index);
    uint64_t dropped = index - log->state.base.index;
    ASSERT(!log->slots[dropped].is_inside);
    uncache_locked(log, index);
    log->count -= dropped;
    memmove(log->slots, log->slots + dropped, log->count * sizeof *log->slots);
    log->state.base = base;
    log->state.hard.commit = MAX(log->state.hard.commit, index);
    log->state.log_from = log->count > 1 ? log->slots[1].position : wal_durable_position(log->wal);
    mutex_unlock(&log->mutex);
}

Status raftlog_start_erasing(Ctx *ctx, RaftLog *log)
{
    LogPosition clean_from = 0;
    Status st = wal_start_clean_segment(ctx, log->wal, &clean_from);

    mutex_lock(&log->mutex);
    log->clean_from = clean_from;
    log->erase_due_ns = clock_mono_ns() + ERASE_GRACE_NS;
    mutex_unlock(&log->mutex);
    return st;
}

bool raftlog_is_erased(RaftLog *log)
{
    return wal_bytes_between(log->wal, 0, log->clean_from) == 0;
}

uint64_t raftlog_erase_index(RaftLog *log)
{
    uint64_t at = 0;

    mutex_lock(&log->mutex);
    bool is_due = log->clean_from && clock_mono_ns() >= log->erase_due_ns;
    while (is_due && at + 1 < log->count &&
           (log->slots[at + 1].position < log->clean_from || log->slots[at].is_inside))
        at++;
    uint64_t index = at ? log->state.base.index + at : 0;
    mutex_unlock(&log->mutex);
    return index;
}

// --- opening ------------------------------------------------------------------------------------

Status raftlog_create(Ctx *ctx, const RaftLogOptions *options, NodeId id, const LogPoint *base,
                      const MemberTable *members)
{
    Status st = OK;
    NodeState state = {.id = id,
                       .base = *base,
                       .hard = {.term = base->term, .commit = base->index},
                       .members = *members};
    char *wal_dir = mem_printf(RAFT_WAL_DIR, options->dir);
    Keyring *keyring = NULL;

    if (options->keys.wrap)
        TRY(log_keys_create(ctx, options, &state, &keyring));
    TRY(files_remove_tree(ctx, options->files, wal_dir)); /* of a cluster that it has left */
    TRY(files_make_dir(ctx, options->files, wal_dir));
    TRY(state_file_write(ctx, options->files, options->dir, &state));
done:
    keyring_close(keyring);
    mem_free(wal_dir);
    return st;
}

static Status replay(Ctx *ctx, void *arg, const WalRecord *record)
{
    Status st = OK;
    RaftLog *log = arg;
    RaftHardState hard;
    RaftEntry entry;

    TRY(decode_record(ctx, record->payload, &hard, &entry));
    raise_hard_state(&log->state.hard, &hard);
    if (entry.index)
        TRY(index_locked(ctx, log, &entry, record->position));
done:
    return st;
}

static Status reencrypt(Ctx *ctx, void *owner, bool *complete)
{
    RaftLog *log = owner;

    *complete = true;
    return wal_rekey(ctx, log->wal);
}

Status raftlog_open(Ctx *ctx, const RaftLogOptions *options, NodeState *state, RaftLog **out)
{
    Status st = OK;
    RaftLog *log = mem_alloc_zero(sizeof *log);
    bool has_dir;

    log->options = *options;
    log->scope = scope_open(NULL, "raft log");
    log->wal_dir = scope_printf(log->scope, RAFT_WAL_DIR, options->dir);
    mutex_init(&log->file_mutex);
    mutex_init(&log->mutex);
    TRY(state_file_read(ctx, log->scope, options->files, options->dir, &log->state));
    TRY(storage_check_converted(ctx, options->files, options->dir));
    TRY(log_keys_open(ctx, options, &log->state, &log->keyring));
    TRY(files_exists(ctx, options->files, log->wal_dir, &has_dir));
    if (!has_dir)
        FAIL(ctx, E_DATA_CORRUPTED, "directory \"%s\" is missing", log->wal_dir);
    begin_at_locked(log, log->state.base);
    log->saved_from = log->state.log_from;
    WalOptions wal = {.files = options->files,
                      .keys = keyring_keys(log->keyring),
                      .dir = log->wal_dir,
                      .segment_bytes = RAFT_SEGMENT_BYTES,
                      .buffer_bytes = RAFT_BUFFER_BYTES,
                      .from = log->state.log_from,
                      .read_only = options->read_only,
                      .apply = replay,
                      .apply_arg = log};
    TRY(wal_open(ctx, &wal, &log->wal));
    wal_set_lazy(log->wal, LAZY_NS);
    log->sequence = wal_installed_ts(log->wal);
    if (log->state.hard.commit > last_locked(log))
        FAIL(ctx, E_DATA_CORRUPTED, "the Raft log in \"%s\" lacks committed entries", log->wal_dir);
    if (log->keyring && !options->read_only)
        rotation_register(log->keyring, reencrypt, log);
    *state = log->state;
    *out = log;
done:
    if (st == E_UNDEFINED_FILE) /* a set's replica is then fetched again */
        st = ctx->error.status = E_DATA_CORRUPTED;
    if (st == E_DATA_CORRUPTED)
        error_hint(ctx, "Put back an exact copy of the file, or empty the data directory and join "
                        "the cluster again.");
    if (st != OK)
        raftlog_close(log);
    return st;
}

void raftlog_close(RaftLog *log)
{
    if (!log)
        return;
    rotation_unregister(log->keyring);
    wal_close(log->wal);
    truncate_locked(log, 0);
    mem_free(log->slots);
    keyring_close(log->keyring);
    mutex_free(&log->mutex);
    mutex_free(&log->file_mutex);
    scope_close(log->scope);
    mem_free(log);
}

// --- queries ------------------------------------------------------------------------------------

void raftlog_uncache(RaftLog *log, uint64_t index)
{
    mutex_lock(&log->mutex);
    uncache_locked(log, index);
    mutex_unlock(&log->mutex);
}

LogPoint raftlog_base(RaftLog *log)
{
    mutex_lock(&log->mutex);
    LogPoint base = log->state.base;
    mutex_unlock(&log->mutex);
    return base;
}

uint64_t raftlog_last_index(RaftLog *log)
{
    mutex_lock(&log->mutex);
    uint64_t index = last_locked(log);
    mutex_unlock(&log->mutex);
    return index;
}

LogPoint raftlog_point(RaftLog *log, uint64_t index)
{
    mutex_lock(&log->mutex);
    LogPoint point = point_locked(log, index);
    mutex_unlock(&log->mutex);
    return point;
}

static uint64_t bytes_after_locked(const RaftLog *log, uint64_t index)
{
    return log->slots[log->count - 1].end_bytes - slot_locked(log, index)->end_bytes;
}

uint64_t raftlog_bytes_after(RaftLog *log, uint64_t index)
{
    mutex_lock(&log->mutex);
    uint64_t bytes =
        index < last_locked(log) ? bytes_after_locked(log, MAX(index, log->state.base.index)) : 0;
    mutex_unlock(&log->mutex);
    return bytes;
}

uint64_t raftlog_index_within(RaftLog *log, uint64_t bytes)
{
    mutex_lock(&log->mutex);
    uint64_t index = log->state.base.index;
    while (bytes_after_locked(log, index) > bytes)
        index++;
    mutex_unlock(&log->mutex);
    return index;
}

LogPoint raftlog_restart_point(RaftLog *log, Timestamp commit_ts, uint64_t index_max)
{
    mutex_lock(&log->mutex);
    uint64_t base = log->state.base.index;
    uint64_t at = index_max > base ? MIN(index_max - base, log->count - 1) : 0;
    while (at > 0 && (log->slots[at].commit_ts > commit_ts || log->slots[at].is_inside))
        at--;
    LogPoint point = point_locked(log, base + at);
    mutex_unlock(&log->mutex);
    return point;
}
