// SPDX-License-Identifier: Apache-2.0
//
// Log retention. Past flush points map timestamps to log positions; loaded files are kept as hard
// links in DIR/export. The file DIR/export/slots lists both, and the slots. Without slots there is
// no file and no link, and the log is trimmed at each flush. See retention.h.
#include "storage/export/retention.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/map.h"
#include "base/memory.h"
#include "os/resources.h"
#include "storage/remote_files.h"
#include "storage/storage_core.h"
#include "storage/wal/record.h"

#define STATE_VERSION 1u

/* All records of the commits after `ts` are at or after `position`. */
typedef struct FlushPoint {
    LogPosition position;
    Timestamp ts;
} FlushPoint;

typedef struct LoadedFile {
    Timestamp commit_ts;
    uint64_t relation, id, bytes;
} LoadedFile;
static_assert(sizeof(FlushPoint) == 16 && sizeof(LoadedFile) == 32 && sizeof(RetentionSlot) == 72,
              "on disk");

typedef struct Retention {
    Storage *storage;
    const char *dir, *state_path;
    Mutex mutex; /* guards the rest; taken after commit_mutex */
    Scope *scope;
    uint64_t bytes_max;
    Timestamp floor_ts;
    ARRAY(FlushPoint) points; /* oldest first; the last is the current one */
    ARRAY(LoadedFile) loads;  /* in commit order */
    ARRAY(RetentionSlot) slots;
    RetentionPin *pins;
    uint64_t pins_made;
    bool has_dir, has_state;
} Retention;

#define REMOVE_FIRST(array, n)                                                                   \
    do {                                                                                         \
        (array)->count -= (n);                                                                   \
        if (n)                                                                                   \
            memmove((array)->data, (array)->data + (n), (array)->count * sizeof *(array)->data); \
    } while (0)

static const char *link_path(Scope *scope, const Retention *retention, const LoadedFile *load)
{
    return scope_printf(scope, "%s/%016llx-%012llx.load", retention->dir,
                        (unsigned long long)load->commit_ts, (unsigned long long)load->id);
}

static const char *table_path(Scope *scope, const Retention *retention, const LoadedFile *load)
{
    return ros_file_path(scope, &retention->storage->ros, (RelationId)load->relation, load->id);
}

/* --- the state file ------------------------------------------------------------------------- */

static Status make_dir_locked(Ctx *ctx, Retention *retention)
{
    Status st = OK;
    Storage *storage = retention->storage;

    if (retention->has_dir)
        return OK;
    TRY(files_make_dir(ctx, storage->files, retention->dir));
    TRY(files_sync_dir(ctx, storage->files, storage->dir));
    retention->has_dir = true;
done:
    return st;
}

static void put_array(StrBuf *out, const void *data, uint32_t count, size_t item_bytes)
{
    bytes_put_u32(out, count);
    if (count)
        strbuf_append(out, data, count * item_bytes);
}

static void *take_array(Scope *scope, ByteReader *reader, size_t item_bytes, uint32_t *count,
                        uint32_t *cap)
{
    *count = *cap = bytes_take_count(reader, item_bytes);
    Str bytes = bytes_take(reader, *count * item_bytes);
    return memcpy(scope_alloc(scope, bytes.len + 1), bytes.ptr, bytes.len);
}

static Status write_state_locked(Ctx *ctx, Retention *retention)
{
    Status st = OK;
    StrBuf out = {0};

    bytes_put_u32(&out, STATE_VERSION);
    bytes_put_u64(&out, retention->bytes_max);
    bytes_put_u64(&out, retention->floor_ts);
    put_array(&out, retention->points.data, retention->points.count, sizeof(FlushPoint));
    put_array(&out, retention->loads.data, retention->loads.count, sizeof(LoadedFile));
    put_array(&out, retention->slots.data, retention->slots.count, sizeof(RetentionSlot));
    bytes_put_u32(&out, crc32c(0, out.ptr, out.len));
    TRY(make_dir_locked(ctx, retention));
    retention->has_state = true;
    TRY(files_replace(ctx, retention->storage->files, retention->state_path, strbuf_str(&out)));
done:
    strbuf_free(&out);
    return st;
}

/* EXPORT-1: a state that cannot be updated is removed, which works on a full disk too. */
static void save_locked(Retention *retention)
{
    Files *files = retention->storage->files;
    Ctx ctx;

    ctx_init(&ctx);
    bool saved = retention->slots.count > 0 && write_state_locked(&ctx, retention) == OK;
    if (!saved && retention->has_state)
        retention->has_state = files_unlink(&ctx, files, retention->state_path) != OK ||
                               files_sync_dir(&ctx, files, retention->dir) != OK;
    ctx_free(&ctx);
}

static bool decode_state(Retention *into, Str bytes)
{
    ByteReader reader = {.rest = bytes};
    Scope *scope = into->scope;

    if (bytes_take_u32(&reader) != STATE_VERSION)
        return false;
    into->bytes_max = bytes_take_u64(&reader);
    into->floor_ts = bytes_take_u64(&reader);
    into->points.data =
        take_array(scope, &reader, sizeof(FlushPoint), &into->points.count, &into->points.cap);
    into->loads.data =
        take_array(scope, &reader, sizeof(LoadedFile), &into->loads.count, &into->loads.cap);
    into->slots.data =
        take_array(scope, &reader, sizeof(RetentionSlot), &into->slots.count, &into->slots.cap);
    uint32_t checksum = crc32c(0, bytes.ptr, bytes.len - reader.rest.len);
    return bytes_take_u32(&reader) == checksum && !reader.bad && into->points.count > 0 &&
           into->slots.count <= RETENTION_SLOTS_MAX;
}

/* --- trimming ------------------------------------------------------------------------------- */

/* A link takes space only once its table no longer has the file. */
static uint64_t load_bytes(Scope *scope, const Retention *retention, const LoadedFile *load)
{
    Files *files = retention->storage->files;
    bool shared = false;

    (void)files->ops->exists(files, table_path(scope, retention, load), &shared);
    return shared ? 0 : load->bytes;
}

static uint64_t held_bytes_locked(Scope *scope, const Retention *retention)
{
    uint64_t bytes = wal_bytes_between(retention->storage->wal, retention->points.data[0].position,
                                       array_last(&retention->points).position);

    for (uint32_t i = 0; i < retention->loads.count; i++)
        bytes += load_bytes(scope, retention, &retention->loads.data[i]);
    return bytes;
}

typedef ARRAY(const char *) Paths;

/* Forgets what only the commits up to `ts` need; true if there was something. */
static bool forget_locked(Scope *scope, Retention *retention, Timestamp ts, Paths *unlinks)
{
    uint32_t points = 0, loads = 0;

    while (points + 1 < retention->points.count && retention->points.data[points + 1].ts <= ts)
        points++;
    REMOVE_FIRST(&retention->points, points);
    retention->floor_ts = MAX(retention->floor_ts, retention->points.data[0].ts);
    while (loads < retention->loads.count && retention->loads.data[loads].commit_ts <= ts) {
        const LoadedFile *load = &retention->loads.data[loads++];

        retention->floor_ts = MAX(retention->floor_ts, load->commit_ts);
        array_push(scope, unlinks, link_path(scope, retention, load));
    }
    REMOVE_FIRST(&retention->loads, loads);
    return points + loads > 0;
}

static RetentionSlot *oldest_slot_locked(Retention *retention)
{
    RetentionSlot *oldest = NULL;

    for (uint32_t i = 0; i < retention->slots.count; i++) {
        if (!oldest || retention->slots.data[i].ts < oldest->ts)
            oldest = &retention->slots.data[i];
    }
    return oldest;
}

/* The log that an object store lacks exists nowhere else. */
static bool is_exempt(const RetentionSlot *slot)
{
    return strcmp(slot->name, REMOTE_SLOT) == 0;
}

static bool holds_too_much_locked(Scope *scope, const Retention *retention)
{
    uint64_t bytes = held_bytes_locked(scope, retention);

    return bytes > retention->bytes_max ||
           disk_space_is_taken_by(resources_disk_space(retention->storage->dir), bytes);
}

/* Removes what no slot needs. If `changed`, also enforces the limit and saves the state. */
static void trim_locked(Retention *retention, bool changed)
{
    Scope *scope = scope_open(NULL, "trim");
    Files *files = retention->storage->files;
    Paths unlinks = {0};

    for (;;) {
        RetentionSlot *oldest = oldest_slot_locked(retention);

        changed |= forget_locked(scope, retention, oldest ? oldest->ts : TIMESTAMP_MAX, &unlinks);
        if (!oldest || !changed ||
            (oldest->ts >= retention->floor_ts &&
             (is_exempt(oldest) || !holds_too_much_locked(scope, retention))))
            break;
        *oldest = retention->slots.data[--retention->slots.count];
    }
    if (changed)
        save_locked(retention);
    for (uint32_t i = 0; i < unlinks.count; i++)
        (void)files->ops->unlink(files, unlinks.data[i]); /* else swept at the next start */
    LogPosition keep = retention->points.data[0].position;
    for (const RetentionPin *pin = retention->pins; pin; pin = pin->next)
        keep = MIN(keep, pin->position);
    wal_trim(retention->storage->wal, keep);
    scope_close(scope);
}

void retention_note_flush(Storage *storage, LogPosition position, Timestamp ts)
{
    Retention *retention = storage->retention;

    mutex_lock(&retention->mutex);
    uint32_t count = retention->points.count;
    if (count > 1 &&
        log_segment(retention->points.data[count - 2].position) == log_segment(position))
        retention->points.count--; /* two points per segment are enough */
    array_push(retention->scope, &retention->points, (FlushPoint){position, ts});
    trim_locked(retention, true);
    mutex_unlock(&retention->mutex);
}

static bool is_first_use(const RosTable *table, uint32_t segment)
{
    for (uint32_t i = 0; i < segment; i++) {
        if (table->segments[i].file == table->segments[segment].file)
            return false;
    }
    return true;
}

void retention_note_load(Storage *storage, const RosTable *loaded, Timestamp commit_ts)
{
    Retention *retention = storage->retention;
    Files *files = storage->files;

    if (!retention)
        return;
    Scope *scope = scope_open(NULL, "retain load");
    mutex_lock(&retention->mutex);
    for (RetentionPin *pin = retention->pins; pin; pin = pin->next) {
        PinnedLoad *load = mem_alloc(sizeof *load);

        *load = (PinnedLoad){pin->loads, ros_table_ref((RosTable *)loaded), commit_ts};
        pin->loads = load;
    }
    bool kept = retention->slots.count > 0;
    for (uint32_t i = 0; kept && i < loaded->segments_count; i++) {
        const RosFile *file = loaded->segments[i].file;

        if (!file || !is_first_use(loaded, i))
            continue;
        LoadedFile load = {commit_ts, file->relation, file->id, file->bytes};
        array_push(retention->scope, &retention->loads, load);
        kept = files->ops->link(files, table_path(scope, retention, &load),
                                link_path(scope, retention, &load)) == 0;
    }
    if (!kept)
        retention->floor_ts = commit_ts;
    trim_locked(retention, true);
    mutex_unlock(&retention->mutex);
    scope_close(scope);
}

/* --- life cycle ----------------------------------------------------------------------------- */

Status retention_open(Ctx *ctx, Storage *storage, LogPosition *keep_from)
{
    Status st = OK;
    Str bytes = {0};

    *keep_from = 0;
    if (!storage->dir)
        return OK;
    Scope *scope = scope_open(NULL, "retention");
    Retention *retention = storage->retention = scope_new(scope, Retention);
    retention->storage = storage;
    retention->scope = scope;
    retention->dir = scope_printf(scope, RETENTION_DIR, storage->dir);
    retention->state_path = scope_printf(scope, "%s/slots", retention->dir);
    mutex_init(&retention->mutex);
    TRY(files_exists(ctx, storage->files, retention->dir, &retention->has_dir));
    if (retention->has_dir)
        TRY(files_exists(ctx, storage->files, retention->state_path, &retention->has_state));
    retention->bytes_max = UINT64_MAX;
    if (!retention->has_state)
        goto done;
    st = files_read_all(ctx, scope, storage->files, retention->state_path, &bytes);
    if (st == OK && !decode_state(retention, bytes))
        st = error_raise(ctx, E_DATA_CORRUPTED, "file \"%s\" is damaged or has an unknown format",
                         retention->state_path);
    if (st == OK)
        *keep_from = MAX(retention->points.data[0].position, log_position(1, 0));
    else
        error_hint(ctx, "Removing it loses no data, but standbys and the archive may have to "
                        "start from a new backup.");
done:
    if (storage->options.read_only) { /* the state was only checked */
        retention_close(storage);
        storage->retention = NULL;
    }
    return st;
}

static Status sweep(Ctx *ctx, Retention *retention)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "sweep");
    Files *files = retention->storage->files;
    StrMap *wanted = strmap_new(scope);
    char **names;
    uint32_t count;

    strmap_put(wanted, str_from(retention->state_path), retention);
    for (uint32_t i = 0; i < retention->loads.count; i++)
        strmap_put(wanted, str_from(link_path(scope, retention, &retention->loads.data[i])),
                   retention);
    TRY(files_list(ctx, scope, files, retention->dir, &names, &count));
    for (uint32_t i = 0; i < count; i++) {
        const char *path = scope_printf(scope, "%s/%s", retention->dir, names[i]);

        if (!strmap_get(wanted, str_from(path)) && files->ops->unlink(files, path) != 0)
            TRY(files_remove_tree(ctx, files, path));
    }
done:
    scope_close(scope);
    return st;
}

Status retention_start(Ctx *ctx, Storage *storage)
{
    Retention *retention = storage->retention;

    if (!retention)
        return OK;
    while (retention->loads.count && array_last(&retention->loads).commit_ts > storage->last_ts)
        retention->loads.count--;
    /* Without slots, the files of replayed loads were not kept. */
    if (!retention->has_state || retention->floor_ts > storage->last_ts)
        retention->floor_ts = storage->last_ts;
    retention_note_flush(storage, storage->flushed_position, storage->flushed_ts);
    return retention->has_dir ? sweep(ctx, retention) : OK;
}

void retention_close(Storage *storage)
{
    Retention *retention = storage->retention;

    if (!retention)
        return;
    ASSERT(retention->pins == NULL);
    mutex_free(&retention->mutex);
    scope_close(retention->scope);
}

/* --- slots and pins ------------------------------------------------------------------------- */

static Status fail_no_log(Ctx *ctx)
{
    return error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                       "backup and replication need a writable data directory");
}

void retention_set_limit(Storage *storage, uint64_t bytes_max)
{
    Retention *retention = storage->retention;

    if (!retention)
        return;
    mutex_lock(&retention->mutex);
    retention->bytes_max = bytes_max;
    trim_locked(retention, true);
    mutex_unlock(&retention->mutex);
}

static RetentionSlot *find_slot_locked(Retention *retention, const char *name)
{
    for (uint32_t i = 0; i < retention->slots.count; i++) {
        if (strncmp(retention->slots.data[i].name, name, RETENTION_NAME_SIZE) == 0)
            return &retention->slots.data[i];
    }
    return NULL;
}

Status retention_hold(Ctx *ctx, Storage *storage, const char *name, Timestamp ts,
                      Timestamp *held_ts)
{
    Status st = OK;
    Retention *retention = storage->retention;

    ASSERT(strlen(name) < RETENTION_NAME_SIZE);
    if (!retention)
        return fail_no_log(ctx);
    mutex_lock(&retention->mutex);
    *held_ts = MAX(ts, retention->floor_ts);
    RetentionSlot *slot = find_slot_locked(retention, name);
    if (slot) {
        slot->ts = *held_ts;
        trim_locked(retention, false);
        goto done;
    }
    if (retention->slots.count == RETENTION_SLOTS_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "all %u replication slots are in use",
             RETENTION_SLOTS_MAX);
    array_push(retention->scope, &retention->slots, (RetentionSlot){.ts = *held_ts});
    memcpy(array_last(&retention->slots).name, name, strlen(name) + 1);
    st = write_state_locked(ctx, retention);
    if (st != OK)
        retention->slots.count--;
done:
    mutex_unlock(&retention->mutex);
    return st;
}

bool retention_release(Storage *storage, const char *name)
{
    Retention *retention = storage->retention;

    if (!retention)
        return false;
    mutex_lock(&retention->mutex);
    RetentionSlot *slot = find_slot_locked(retention, name);
    if (slot) {
        *slot = retention->slots.data[--retention->slots.count];
        trim_locked(retention, true);
    }
    mutex_unlock(&retention->mutex);
    return slot != NULL;
}

void retention_status(Storage *storage, RetentionStatus *out)
{
    Retention *retention = storage->retention;

    *out = (RetentionStatus){0};
    if (!retention)
        return;
    Scope *scope = scope_open(NULL, "retention status");
    mutex_lock(&retention->mutex);
    out->floor_ts = retention->floor_ts;
    out->bytes = held_bytes_locked(scope, retention);
    for (; out->slots_count < retention->slots.count; out->slots_count++)
        out->slots[out->slots_count] = retention->slots.data[out->slots_count];
    mutex_unlock(&retention->mutex);
    scope_close(scope);
}

static LogPosition first_record(const FlushPoint *point)
{
    return point->position ? point->position : log_position(1, sizeof(SegmentHeader));
}

Status retention_pin(Ctx *ctx, Scope *scope, Storage *storage, RetentionPin *pin)
{
    Status st = OK;
    Retention *retention = storage->retention;

    if (!retention)
        return fail_no_log(ctx);
    mutex_lock(&retention->mutex);
    TRY(make_dir_locked(ctx, retention));
    *pin = (RetentionPin){retention->pins, first_record(&array_last(&retention->points)),
                          scope_printf(scope, "%s/checkpoint-%llu", retention->dir,
                                       (unsigned long long)++retention->pins_made),
                          NULL};
    retention->pins = pin;
done:
    mutex_unlock(&retention->mutex);
    return st;
}

void retention_unpin(Storage *storage, RetentionPin *pin)
{
    Retention *retention = storage->retention;
    RetentionPin **at = &retention->pins;

    mutex_lock(&retention->mutex);
    while (*at != pin)
        at = &(*at)->next;
    *at = pin->next;
    trim_locked(retention, false);
    mutex_unlock(&retention->mutex);
    while (pin->loads) {
        PinnedLoad *load = pin->loads;

        pin->loads = load->next;
        ros_table_unref(load->table);
        mem_free(load);
    }
}

const PinnedLoad *retention_pinned_loads(Storage *storage, const RetentionPin *pin)
{
    mutex_lock(&storage->retention->mutex);
    const PinnedLoad *loads = pin->loads;
    mutex_unlock(&storage->retention->mutex);
    return loads;
}

Status retention_seek(Ctx *ctx, Storage *storage, Timestamp ts, LogPosition *out)
{
    Status st = OK;
    Retention *retention = storage->retention;

    if (!retention)
        return fail_no_log(ctx);
    mutex_lock(&retention->mutex);
    if (ts < retention->floor_ts)
        FAIL(ctx, E_SNAPSHOT_TOO_OLD, "the log after commit %llu has already been removed",
             (unsigned long long)ts);
    uint32_t at = retention->points.count - 1;
    while (at > 0 && retention->points.data[at].ts > ts)
        at--;
    *out = first_record(&retention->points.data[at]);
done:
    mutex_unlock(&retention->mutex);
    return st;
}

const char *retention_loaded_file(Scope *scope, Storage *storage, Timestamp commit_ts,
                                  uint32_t index, uint64_t *id)
{
    Retention *retention = storage->retention;
    const char *path = NULL;

    mutex_lock(&retention->mutex);
    const LoadedFile *loads = retention->loads.data;
    uint32_t low = 0, high = retention->loads.count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (loads[middle].commit_ts < commit_ts)
            low = middle + 1;
        else
            high = middle;
    }
    if (low + index < retention->loads.count && loads[low + index].commit_ts == commit_ts) {
        *id = loads[low + index].id;
        path = link_path(scope, retention, &loads[low + index]);
    }
    mutex_unlock(&retention->mutex);
    return path;
}

const char *retention_log_dir(Scope *scope, const Storage *storage)
{
    return storage->dir ? scope_printf(scope, "%s/log", storage->dir) : NULL;
}
