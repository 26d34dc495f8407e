// SPDX-License-Identifier: Apache-2.0
//
// Uploads of finished table files. A large one goes at once, so that a load can exceed the disk. A
// small one waits for a checkpoint, since compaction often removes it sooner. Each attempt has a
// new name (OBJ-1). See files.h.
#include "bucket/files/files_int.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/file_wait.h"

#define EAGER_BYTES_MIN   ((uint64_t)4 << 20)
#define WAITING_BYTES_MIN ((uint64_t)32 << 20)
#define RETRY_NS          INT64_C(1000000000)
/* A writer waits no longer for uploads that stand still, so a store that hangs only fills the disk.
 */
#define ROOM_WAIT_NS      INT64_C(10000000000)

/* --- the queue ------------------------------------------------------------------------------ */

static void enqueue_locked(BucketFiles *self, Inode *inode)
{
    if (!self->is_uploading || inode->is_queued || inode->object || !inode->names)
        return;
    inode->is_queued = true;
    inode->users++;
    inode->next_queued = NULL;
    *(self->first_queued ? &self->last_queued->next_queued : &self->first_queued) = inode;
    self->last_queued = inode;
    self->queued_bytes += inode->bytes;
    condition_signal(&self->queued);
}

void upload_note_finished_locked(BucketFiles *self, Inode *inode)
{
    if (inode->bytes >= EAGER_BYTES_MIN && inode->names &&
        !bucket_files_is_row_file(inode->names->path))
        enqueue_locked(self, inode);
}

static bool is_progressing(const BucketFiles *self, int64_t began_ns)
{
    int64_t sent_ns = self->sent_ns;

    return clock_mono_ns() < MAX(began_ns, sent_ns) + ROOM_WAIT_NS;
}

uint64_t upload_waiting_bytes_max(const BucketFiles *self)
{
    return MAX(cache_limit(self->options.cache) / 2, WAITING_BYTES_MIN);
}

int upload_await_room(BucketFiles *self)
{
    int64_t began_ns = clock_mono_ns();
    uint64_t waiting_bytes_max = upload_waiting_bytes_max(self);
    int error = 0;

    mutex_lock(&self->mutex);
    while (self->queued_bytes > waiting_bytes_max && self->drops_copies && !self->failure &&
           is_progressing(self, began_ns) && (error = file_wait_check()) == 0)
        condition_wait_until(&self->uploaded, &self->mutex, clock_mono_ns() + FILE_WAIT_POLL_NS);
    mutex_unlock(&self->mutex);
    return error;
}

static Inode *find_locked(const BucketFiles *self, const char *path)
{
    char name[NAME_SIZE];

    return name_of_path(self, path, name) ? inode_find_locked(self, name) : NULL;
}

void upload_request(BucketFiles *self, const char *path)
{
    mutex_lock(&self->mutex);
    Inode *inode = find_locked(self, path);
    if (inode)
        enqueue_locked(self, inode);
    mutex_unlock(&self->mutex);
}

Status upload_await(Ctx *ctx, Scope *scope, BucketFiles *self, const char *path, RemoteObject **out)
{
    Status st = OK;

    mutex_lock(&self->mutex);
    Inode *inode = find_locked(self, path);
    uint32_t failures_count = inode ? inode->failures_count : 0;
    if (inode)
        inode->users++;
    while (!inode || !inode->object) {
        if (!inode || !inode->names)
            FAIL(ctx, E_UNDEFINED_FILE, "file \"%s\" does not exist", path);
        if (!self->is_uploading)
            FAIL(ctx, E_ADMIN_SHUTDOWN, "the database is being closed");
        if (inode->failures_count != failures_count && self->failure)
            FAIL(ctx, E_IO, "could not upload file \"%s\": %s", path, self->failure);
        TRY(ctx_check_cancel(ctx));
        enqueue_locked(self, inode);
        condition_wait_until(&self->uploaded, &self->mutex, clock_mono_ns() + FILE_WAIT_POLL_NS);
    }
    *out = object_ref(inode->object);
    scope_defer(scope, object_unref, *out);
done:
    if (inode) {
        inode->users--;
        inode_settle_locked(inode);
    }
    mutex_unlock(&self->mutex);
    return st;
}

Status uploads_await_removed(Ctx *ctx, BucketFiles *self)
{
    Status st = OK;

    mutex_lock(&self->mutex);
    while (self->removed_count && (st = ctx_check_cancel(ctx)) == OK)
        condition_wait_until(&self->uploaded, &self->mutex, clock_mono_ns() + FILE_WAIT_POLL_NS);
    mutex_unlock(&self->mutex);
    return st;
}

Status upload_describe(Ctx *ctx, BucketFiles *self, const char *path, StrBuf *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "described file");
    RemoteObject *object;

    TRY(upload_await(ctx, scope, self, path, &object));
    FileObject described = object_describe(object);
    file_object_put(out, &described);
done:
    scope_close(scope);
    return st;
}

/* --- dropping local copies ------------------------------------------------------------------ */

/* Is entered and left with the mutex held. The caller is a user of each inode. */
static Status drop_copies_locked(Ctx *ctx, BucketFiles *self, Inode *const *inodes, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        inode_list_locked(self, inodes[i]);
    mutex_unlock(&self->mutex);
    Status st = bucket_files_sync(ctx, self);
    mutex_lock(&self->mutex);
    for (uint32_t i = 0; st == OK && i < count; i++)
        inode_drop_copy_locked(self, inodes[i]);
    return st;
}

Status uploads_drop_copies(Ctx *ctx, BucketFiles *self)
{
    Scope *scope = scope_open(NULL, "uploaded files");
    ARRAY(Inode *) inodes = {0};
    void *name;
    Str key;

    mutex_lock(&self->mutex);
    self->drops_copies = true;
    for (uint32_t at = 0; strmap_next(self->names, &at, &key, &name);) {
        Inode *inode = ((Name *)name)->inode;

        if (inode->object && inode->is_local) {
            inode->users++;
            array_push(scope, &inodes, inode);
        }
    }
    Status st = inodes.count ? drop_copies_locked(ctx, self, inodes.data, inodes.count) : OK;
    for (uint32_t i = 0; i < inodes.count; i++) {
        inodes.data[i]->users--;
        inode_settle_locked(inodes.data[i]);
    }
    mutex_unlock(&self->mutex);
    scope_close(scope);
    return st;
}

/* --- the uploaders -------------------------------------------------------------------------- */

static Status send_file(Ctx *ctx, Scope *scope, BucketFiles *self, File *file, RemoteObject **out)
{
    Status st = OK;
    uint64_t bytes;
    Store *store;
    void *buffer;

    TRY(file_size(ctx, file, &bytes));
    TRY(scope_alloc_data(ctx, scope, MIN(bytes, OBJECT_BLOCK_BYTES) + 1, &buffer));
    TRY(stores_borrow(ctx, scope, self->options.stores, &store));
    RemoteObject *object = *out = object_new(self->options.cache, bytes);
    scope_defer(scope, object_unref, object);
    StoreKey key = key_of_object(FOLDER_OBJECTS, object->id, "");
    for (uint32_t i = 0; i < MAX(object->blocks_count, 1u); i++) {
        Str block = {buffer, MIN(OBJECT_BLOCK_BYTES, bytes - i * OBJECT_BLOCK_BYTES)};

        TRY(ctx_check_cancel(ctx));
        TRY(file_read(ctx, file, buffer, block.len, i * OBJECT_BLOCK_BYTES));
        if (block.len)
            object_fill(object, i, block);
        TRY(store->ops->put(ctx, store, key.text, block, i + 1 >= object->blocks_count));
        self->sent_ns = clock_mono_ns();
    }
done:
    return st;
}

/* Is entered and left with the mutex held. */
static Status upload_locked(Ctx *ctx, BucketFiles *self, Inode *inode)
{
    Scope *scope = scope_open(NULL, "upload");
    char *path = path_of_name(self, inode->names->path);
    RemoteObject *object = NULL;
    File *file = NULL;
    Status st = file_open(ctx, files_os(), path, FILE_READ, &file);

    mutex_unlock(&self->mutex);
    if (st == OK)
        st = send_file(ctx, scope, self, file, &object);
    mutex_lock(&self->mutex);
    if (st == OK)
        inode->object = object_ref(object); /* OBJ-2 */
    if (st == OK && self->drops_copies && drop_copies_locked(ctx, self, &inode, 1) != OK)
        error_clear(ctx); /* the next checkpoint tries again */
    mutex_unlock(&self->mutex);
    file_close(file); /* which frees its space, and can take a while */
    scope_close(scope);
    mem_free(path);
    mutex_lock(&self->mutex);
    return st;
}

static void run_uploader(void *arg)
{
    BucketFiles *self = arg;
    Ctx ctx = {.cancel = &self->is_stopping};

    mutex_lock(&self->mutex);
    while (self->first_queued || !self->is_stopping) {
        Inode *inode = self->first_queued;

        if (!inode) {
            condition_wait(&self->queued, &self->mutex);
            continue;
        }
        self->first_queued = inode->next_queued;
        bool has_failed =
            inode->names && !self->is_stopping && upload_locked(&ctx, self, inode) != OK;
        mem_free(self->failure);
        self->failure = has_failed ? mem_strdup(ctx.error.message) : NULL;
        error_clear(&ctx);
        inode->failures_count += has_failed;
        condition_broadcast(&self->uploaded);
        for (int64_t end_ns = clock_mono_ns() + RETRY_NS;
             has_failed && !self->is_stopping &&
             condition_wait_until(&self->uploaded, &self->mutex, end_ns);) {
        }
        self->queued_bytes -= inode->bytes;
        self->removed_count -= inode->names == NULL;
        inode->is_queued = false;
        upload_note_finished_locked(self, inode);
        inode->users--;
        inode_settle_locked(inode);
    }
    mutex_unlock(&self->mutex);
    ctx_free(&ctx);
}

Status uploads_start(Ctx *ctx, BucketFiles *self)
{
    Status st = OK;

    for (uint32_t i = 0; i < UPLOADERS_COUNT; i++)
        TRY(thread_start(ctx, &self->uploaders[i], "upload", run_uploader, self));
    mutex_lock(&self->mutex);
    self->is_uploading = true;
    mutex_unlock(&self->mutex);
done:
    return st;
}

void uploads_stop(BucketFiles *self)
{
    mutex_lock(&self->mutex);
    self->is_uploading = false;
    self->is_stopping = true;
    condition_broadcast(&self->queued);
    condition_broadcast(&self->uploaded);
    mutex_unlock(&self->mutex);
    for (uint32_t i = 0; i < UPLOADERS_COUNT; i++)
        thread_join(&self->uploaders[i]);
}
