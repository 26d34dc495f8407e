// SPDX-License-Identifier: Apache-2.0
//
// Decides which column files have row files. Readers only mark a file as wanted or damaged. The
// keeper's thread finds such files in the manifest, and builds or removes their row files within
// the node's limit. It needs no catalog, so it works alike on leaders, replicas and shards. The
// thread starts with the first row file or the first request for one. Whoever owns a branch of an
// object store uploads its row files, and the limit bounds only those that stay on the disk.
#include "storage/rowfile/row_file_int.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/file_wait.h"
#include "os/host.h"
#include "os/incident.h"
#include "os/resources.h"
#include "storage/format.h"
#include "storage/storage_core.h"

#define DRAFT_SUFFIX       ".new"
/* A file is wanted after one page read for so many of its values: about 250 lookups of whole rows
   in a full file, which take a tenth as long as the build. */
#define VALUES_PER_READ    4096u
#define PAGE_READS_MIN     256u
/* The default limit is one in so many bytes of the volume. */
#define VOLUME_SHARE       4
#define DISK_RESERVE_BYTES ((uint64_t)512 << 20)
/* A row file is rarely smaller than its column file, and mostly about this many times as large. */
#define USUAL_GROWTH       2
#define IDLE_NS            INT64_C(600000000000)
#define DISK_LOOK_NS       INT64_C(2000000000)
#define FAILURE_REST_NS    INT64_C(30000000000)
#define READER_POLL_NS     INT64_C(1000000)

struct RowFileKeeper {
    Storage *storage;
    Mutex mutex;
    Condition changed;
    bool is_started, has_work;
    RosFile *held; /* the thread has a reference */
    Thread thread;
    _Atomic bool stopping;
};

char *row_file_path(Scope *scope, const RosFile *file)
{
    return scope_printf(scope, "%s/%08x-%012llx" ROW_FILE_SUFFIX, file->store->dir, file->relation,
                        (unsigned long long)file->id);
}

const RemoteFiles *row_file_remote_files(const RosFile *file)
{
    return file->store->keeper ? file->store->keeper->storage->options.remote : NULL;
}

bool row_file_lacks_local_copy(const RosFile *file)
{
    if (!row_file_remote_files(file))
        return false;
    Scope *scope = scope_open(NULL, "path");
    bool exists = true;
    (void)files_os()->ops->exists(files_os(), row_file_path(scope, file), &exists);
    scope_close(scope);
    return !exists;
}

/* Until an upgrade is finalized, other nodes may refuse a checkpoint that names a row file. */
static bool uploads_row_files(const RowFileKeeper *self)
{
    const RemoteFiles *remote = self->storage->options.remote;

    return remote && storage_has_current_format(self->storage) && remote->can_upload(remote->files);
}

/* `is_remote` changes only while the row file has no bytes. */
static void set_bytes(RosFile *file, uint64_t bytes)
{
    uint64_t change = bytes - atomic_exchange(&file->row_file.bytes, bytes);

    if (change == 0)
        return;
    atomic_fetch_add(&file->store->counters.row_file_bytes, change);
    if (!file->row_file.is_remote)
        atomic_fetch_add(storage_node_row_file_bytes(file->store->keeper->storage), change);
}

/* --- removal -------------------------------------------------------------------------------- */

/* What cannot be removed is swept at the next opening, or by an erasure. */
static void unlink_row_file(const RosFile *file, const char *suffix)
{
    Scope *scope = scope_open(NULL, "path");
    Files *files = file->store->files;

    (void)files->ops->unlink(files,
                             scope_printf(scope, "%s%s", row_file_path(scope, file), suffix));
    scope_close(scope);
}

static void await_readers(RosFile *file, CacheSlot *slot)
{
    Ctx ctx = {0};

    while (!column_cache_drop(file->store->cache, slot))
        (void)!host_sleep_until(&ctx, clock_mono_ns() + READER_POLL_NS);
    ctx_free(&ctx);
}

/* ROWFILE-2: after the unlink nobody can load the footer, and without it no directory. */
static void remove_row_file(RosFile *file)
{
    RowFile *row_file = &file->row_file;

    row_file->state = ROW_FILE_BUSY;
    unlink_row_file(file, "");
    await_readers(file, &row_file->footer);
    for (uint32_t i = 0; i < file->groups_count; i++)
        await_readers(file, &row_file->directories[i]);
    set_bytes(file, 0);
    row_file->page_reads = 0;
    row_file->state = ROW_FILE_ABSENT;
}

static void wake(RowFileKeeper *self);

/* Stops new readers, and has the thread remove it. False if there is none, or it is going. */
static bool condemn(RosFile *file)
{
    RowFileState stored = ROW_FILE_STORED;

    if (!atomic_compare_exchange_strong(&file->row_file.state, &stored, ROW_FILE_DAMAGED))
        return false;
    wake(file->store->keeper);
    return true;
}

void row_file_close(RosFile *file)
{
    column_cache_forget(file->store->cache, &file->row_file.footer, 1);
    column_cache_forget(file->store->cache, file->row_file.directories, file->groups_count);
    if (file->row_file.bytes && atomic_load(&file->obsolete)) /* ROWFILE-3 */
        unlink_row_file(file, "");
    set_bytes(file, 0);
}

/* The path of the column file that a row file, or a draft of one, belongs to; else NULL. */
static const char *owner_path(Scope *scope, const RosStore *store, const char *name)
{
    const char *suffix = strstr(name, ROW_FILE_SUFFIX);

    if (!suffix)
        return NULL;
    return scope_printf(scope, "%s/%.*s.parquet", store->dir, (int)(suffix - name), name);
}

Status row_files_remove_orphans(Ctx *ctx, const RosStore *store)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "orphans");
    char **names;
    uint32_t count;

    TRY(files_list(ctx, scope, store->files, store->dir, &names, &count));
    for (uint32_t i = 0; i < count; i++) {
        const char *owner = owner_path(scope, store, names[i]);
        bool has_owner = true;

        if (owner)
            TRY(files_exists(ctx, store->files, owner, &has_owner));
        if (!has_owner)
            st =
                files_unlink(ctx, store->files, scope_printf(scope, "%s/%s", store->dir, names[i]));
        if (st == E_UNDEFINED_FILE) { /* it went with its column file just now */
            error_clear(ctx);
            st = OK;
        }
        TRY(st);
    }
    TRY(files_sync_dir(ctx, store->files, store->dir));
done:
    scope_close(scope);
    return st;
}

/* Those of files that only old snapshots have are found missing by their next reader. */
Status row_files_discard_remote(Ctx *ctx, Storage *storage)
{
    if (!storage->options.remote)
        return OK;
    Status st = OK;
    Scope *scope = scope_open(NULL, "row files");
    const RosStore *store = &storage->ros;
    char **names;
    uint32_t count;

    TRY(files_list(ctx, scope, store->files, store->dir, &names, &count));
    for (uint32_t i = 0; i < count; i++) {
        if (str_is(str_from(strrchr(names[i], '.')), ROW_FILE_SUFFIX))
            (void)store->files->ops->unlink(store->files,
                                            scope_printf(scope, "%s/%s", store->dir, names[i]));
    }
    Manifest *manifest = storage_manifest(storage);
    for (uint32_t i = 0; i < manifest->tables_count; i++) {
        const RosTable *table = manifest->tables[i];

        for (uint32_t j = 0; j < table->segments_count; j++) {
            if (table->segments[j].file)
                (void)condemn(table->segments[j].file);
        }
    }
    manifest_unref(manifest);
done:
    scope_close(scope);
    return st;
}

/* --- space ---------------------------------------------------------------------------------- */

static uint64_t limit_bytes(const RowFileKeeper *self, DiskSpace disk)
{
    const StorageOptions *options = &self->storage->options;

    if (options->row_file_limit != 0 && uploads_row_files(self))
        return INT64_MAX;
    if (options->row_file_limit >= 0)
        return (uint64_t)options->row_file_limit;
    uint64_t share = disk.total_bytes / VOLUME_SHARE;
    return options->row_file_share_max ? MIN(share, options->row_file_share_max) : share;
}

/* What more row files may take; below zero if they take too much. The reserve that a build leaves
   is twice that below which row files go, so that none is built only to be removed. */
static int64_t room_bytes(const RowFileKeeper *self, bool builds)
{
    DiskSpace disk = resources_disk_space(self->storage->dir);
    uint64_t reserve = MIN(DISK_RESERVE_BYTES, disk.total_bytes / 16) * (builds ? 2 : 1);
    int64_t room = (int64_t)limit_bytes(self, disk) -
                   (int64_t)atomic_load(storage_node_row_file_bytes(self->storage));

    return disk.total_bytes ? MIN(room, (int64_t)disk.available_bytes - (int64_t)reserve) : room;
}

/* The highest of the scores above 0 wins. */
typedef int64_t (*FileScore)(RosFile *file, int64_t now_ns);

/* REQUIRES(mutex), so that an erasure waits for the references. */
static RosFile *find_best_locked(const RowFileKeeper *self, FileScore score, int64_t *best)
{
    Manifest *manifest = storage_manifest(self->storage);
    int64_t now_ns = clock_mono_ns();
    RosFile *found = NULL;

    *best = 0;
    for (uint32_t i = 0; i < manifest->tables_count; i++) {
        const RosTable *table = manifest->tables[i];

        for (uint32_t j = 0; j < table->segments_count; j++) {
            RosFile *file = table->segments[j].file;
            int64_t value = file ? score(file, now_ns) : 0;

            if (value > *best) {
                *best = value;
                found = file;
            }
        }
    }
    if (found)
        ros_file_ref(found);
    manifest_unref(manifest);
    return found;
}

/* Passes the thread's reference to the winner, and returns its score; 0 if there is none. */
static int64_t hold_best(RowFileKeeper *self, FileScore score)
{
    int64_t best;

    mutex_lock(&self->mutex);
    ros_file_unref(self->held);
    self->held = find_best_locked(self, score, &best);
    mutex_unlock(&self->mutex);
    return best;
}

static int64_t score_idle_ns(RosFile *file, int64_t now_ns)
{
    if (!row_file_exists(file) || row_file_lacks_local_copy(file))
        return 0;
    if (atomic_exchange(&file->row_file.was_read, false))
        file->row_file.read_ns = now_ns;
    return now_ns - file->row_file.read_ns + 1;
}

/* Removes row files that have been idle for so long, the idlest first, until there is room. */
static void make_room(RowFileKeeper *self, int64_t bytes, int64_t idle_ns)
{
    while (room_bytes(self, bytes > 0) < bytes && hold_best(self, score_idle_ns) > idle_ns)
        remove_row_file(self->held);
}

/* --- building ------------------------------------------------------------------------------- */

static void keeper_main(void *arg);

static void wake(RowFileKeeper *self)
{
    Ctx ctx = {0};

    mutex_lock(&self->mutex);
    self->has_work = true;
    condition_signal(&self->changed);
    if (self->is_started && !self->thread.started && !self->stopping &&
        thread_start(&ctx, &self->thread, "row-files", keeper_main, self) != OK)
        error_clear(&ctx); /* the next request tries again */
    mutex_unlock(&self->mutex);
    ctx_free(&ctx);
}

static Status write_draft(Ctx *ctx, const RowFileKeeper *self, RowFileWrite *spec, uint64_t *bytes)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "row file");
    Files *files = spec->from->store->files;
    const char *path = row_file_path(scope, spec->from);
    const char *draft = scope_printf(scope, "%s" DRAFT_SUFFIX, path);

    scope_set_pool(scope, storage_pool(self->storage));
    TRY(file_open(ctx, files, draft, FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &spec->to));
    TRY(row_file_write(ctx, scope, spec, bytes));
    file_close(spec->to); /* an upload may begin as soon as it has its name */
    spec->to = NULL;
    TRY(files_rename(ctx, files, draft, path));
done:
    file_close(spec->to);
    scope_close(scope);
    return st;
}

static void upload(const RowFileKeeper *self, const RosFile *file)
{
    const RemoteFiles *remote = self->storage->options.remote;
    Scope *scope = scope_open(NULL, "path");

    remote->upload(remote->files, row_file_path(scope, file));
    scope_close(scope);
}

/* A failure is no error for anybody: lookups go on reading the column file. */
static void build(RowFileKeeper *self, RosFile *file, bool yields, RowFilePause pause)
{
    RowFile *row_file = &file->row_file;
    int64_t room = room_bytes(self, true);
    RowFileWrite spec = {
        .from = file, .bytes_max = (uint64_t)MAX(room, 0), .yields = yields, .pause = pause};
    Ctx ctx = {.cancel = &self->stopping};
    uint64_t bytes = 0;

    row_file->state = ROW_FILE_BUSY;
    Status st = spec.bytes_max < file->bytes ? E_DISK_FULL : write_draft(&ctx, self, &spec, &bytes);
    ctx_free(&ctx);
    row_file->page_reads = 0;
    if (st == OK) {
        row_file->is_remote = uploads_row_files(self);
        if (row_file->is_remote)
            upload(self, file);
        set_bytes(file, bytes);
        row_file->read_ns = clock_mono_ns();
        row_file->state = ROW_FILE_STORED;
        return;
    }
    unlink_row_file(file, DRAFT_SUFFIX);
    row_file->retry_ns = clock_mono_ns() + FAILURE_REST_NS;
    row_file->state = st == E_PROGRAM_LIMIT_EXCEEDED ? ROW_FILE_IMPOSSIBLE : ROW_FILE_ABSENT;
}

void row_file_build_now(RosFile *file, RowFilePause pause)
{
    build(file->store->keeper, file, false, pause);
    wake(file->store->keeper);
}

void row_file_note_page_read(RosFile *file)
{
    RowFile *row_file = &file->row_file;
    RowFileKeeper *self = file->store->keeper;
    uint64_t values = (uint64_t)file->rows_count * (file->schema.columns_count + 1);
    uint64_t enough = MAX(values / VALUES_PER_READ, MIN(file->rows_count, PAGE_READS_MIN));

    if (self && self->storage->options.row_file_limit != 0 &&
        (atomic_fetch_add(&row_file->page_reads, 1) + 1) % enough == 0 &&
        clock_mono_ns() >= row_file->retry_ns) {
        RowFileState absent = ROW_FILE_ABSENT;

        if (atomic_compare_exchange_strong(&row_file->state, &absent, ROW_FILE_WANTED) ||
            absent == ROW_FILE_WANTED) /* the manifest may have lacked it the last time */
            wake(self);
    }
}

void row_file_note_damage(const Ctx *ctx, RosFile *file)
{
    if (!condemn(file))
        return;
    Scope *scope = scope_open(NULL, "path");
    incident_note(INCIDENT_NOTICE, row_file_path(scope, file),
                  scope_printf(scope, "%s; it will be built again", ctx->error.message));
    scope_close(scope);
}

/* --- the thread ----------------------------------------------------------------------------- */

static int64_t score_damaged(RosFile *file, int64_t now_ns UNUSED)
{
    return file->row_file.state == ROW_FILE_DAMAGED;
}

static int64_t score_wanted(RosFile *file, int64_t now_ns UNUSED)
{
    return file->row_file.state == ROW_FILE_WANTED ? (int64_t)file->row_file.page_reads + 1 : 0;
}

static void work(RowFileKeeper *self)
{
    while (!self->stopping) {
        if (hold_best(self, score_damaged)) {
            remove_row_file(self->held);
            continue;
        }
        if (!hold_best(self, score_wanted))
            break;
        make_room(self, USUAL_GROWTH * (int64_t)self->held->bytes, IDLE_NS);
        if (hold_best(self, score_wanted))
            build(self, self->held, true, (RowFilePause){0});
    }
}

static void keeper_main(void *arg)
{
    RowFileKeeper *self = arg;
    const RosCounters *counters = &self->storage->ros.counters;

    file_wait_watch(&self->stopping);
    mutex_lock(&self->mutex);
    while (!self->stopping) {
        bool has_work = self->has_work;

        self->has_work = false;
        mutex_unlock(&self->mutex);
        if (has_work)
            work(self);
        make_room(self, 0, 0);
        mutex_lock(&self->mutex);
        ros_file_unref(self->held);
        self->held = NULL;
        if (self->has_work || self->stopping)
            continue;
        if (counters->row_file_bytes)
            condition_wait_until(&self->changed, &self->mutex, clock_mono_ns() + DISK_LOOK_NS);
        else
            condition_wait(&self->changed, &self->mutex);
    }
    mutex_unlock(&self->mutex);
}

/* --- life ----------------------------------------------------------------------------------- */

bool row_file_adopt(Scope *scope, RosStore *store, const char *name, const StrMap *named)
{
    const char *owner = owner_path(scope, store, name);
    RosFile *file = owner ? strmap_get(named, str_from(owner)) : NULL;
    const char *path = scope_printf(scope, "%s/%s", store->dir, name);
    File *opened = NULL;
    uint64_t bytes = 0;
    Ctx ctx = {0};

    /* It is not opened through the encryption, which would read from the object store. */
    const Storage *storage = store->keeper->storage;
    bool is_row_file = file && storage->options.row_file_limit != 0 &&
                       strcmp(path, row_file_path(scope, file)) == 0 &&
                       file_open(&ctx, storage->raw_files, path, FILE_READ, &opened) == OK &&
                       file_size(&ctx, opened, &bytes) == OK && bytes > 0;
    file_close(opened);
    ctx_free(&ctx);
    if (is_row_file) { /* its first reader checks it */
        file->row_file.is_remote = row_file_lacks_local_copy(file);
        set_bytes(file, bytes);
        file->row_file.read_ns = clock_mono_ns();
        file->row_file.state = ROW_FILE_STORED;
    }
    return is_row_file;
}

RowFileKeeper *row_file_keeper_new(Storage *storage)
{
    RowFileKeeper *self = mem_alloc_zero(sizeof *self);

    self->storage = storage;
    mutex_init(&self->mutex);
    condition_init(&self->changed);
    return self;
}

void row_file_keeper_start(RowFileKeeper *self)
{
    mutex_lock(&self->mutex);
    self->is_started = true;
    mutex_unlock(&self->mutex);
    if (self->storage->ros.counters.row_file_bytes)
        wake(self);
}

bool row_file_keeper_holds_obsolete(RowFileKeeper *self)
{
    mutex_lock(&self->mutex);
    bool holds = self->held && atomic_load(&self->held->obsolete);
    mutex_unlock(&self->mutex);
    return holds;
}

void row_file_keeper_stop(RowFileKeeper *self)
{
    mutex_lock(&self->mutex);
    self->stopping = true;
    condition_signal(&self->changed);
    Thread thread = self->thread;
    self->thread = (Thread){0};
    mutex_unlock(&self->mutex);
    thread_join(&thread);
}

void row_file_keeper_free(RowFileKeeper *self)
{
    condition_free(&self->changed);
    mutex_free(&self->mutex);
    mem_free(self);
}
