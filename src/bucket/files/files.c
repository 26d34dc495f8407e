// SPDX-License-Identifier: Apache-2.0
//
// The file system's table of functions. A table file gets a handle of ours, which reads the local
// copy while there is one, and then the object. Every other file gets the system's own handle.
// See files.h.
#include "bucket/files/files_int.h"

#include "base/memory.h"

#include <errno.h>

/* Opening reads so much of tier 3 at once. */
#define EAGER_BYTES ((uint64_t)16 << 20)

static const char *const folders[] = {"wos", "ros", "export"};

static const FilesOps *os(void)
{
    return files_os()->ops;
}

static bool has_suffix(const char *path, const char *suffix)
{
    return str_is(str_from(strrchr(path, '.')), suffix);
}

/* A file that RocksDB has yet to ingest gets its name by a link. */
bool bucket_files_is_table(const char *path)
{
    bool is_inside = false;

    for (size_t i = 0; i < ARRAY_COUNT(folders); i++)
        is_inside |= str_is(str_make(path, strcspn(path, "/")), folders[i]);
    return is_inside && !strstr(path, "/load-") &&
           (has_suffix(path, ".sst") || has_suffix(path, ".parquet") || has_suffix(path, ".load") ||
            has_suffix(path, ".hnsw") || bucket_files_is_row_file(path));
}

bool bucket_files_is_row_file(const char *path)
{
    return strstr(path, ROW_FILE_SUFFIX) != NULL;
}

bool name_of_path(const BucketFiles *self, const char *path, char out[NAME_SIZE])
{
    size_t prefix = strlen(self->options.dir), length = 0;

    if (strncmp(path, self->options.dir, prefix) != 0 || path[prefix] != '/')
        return false;
    for (path += prefix; *path && length + 1 < NAME_SIZE; path++) {
        if (*path != '/' || (length > 0 && out[length - 1] != '/'))
            out[length++] = *path;
    }
    out[length] = '\0';
    return *path == '\0';
}

static bool is_table(const BucketFiles *self, const char *path, char name[NAME_SIZE])
{
    return name_of_path(self, path, name) && bucket_files_is_table(name);
}

char *path_of_name(const BucketFiles *self, const char *name)
{
    return mem_printf("%s/%s", self->options.dir, name);
}

/* --- handles -------------------------------------------------------------------------------- */

static ObjectRead reader_of(const char *name)
{
    if (bucket_files_is_row_file(name))
        return object_read_range;
    return has_suffix(name, ".sst") ? object_read_row_store : object_read;
}

static int open_locked(BucketFiles *self, const char *path, const char *name, uint32_t flags,
                       File **out)
{
    Inode *inode = inode_find_locked(self, name);
    File *below = NULL;

    if (inode && (flags & FILE_EXCLUSIVE))
        return EEXIST;
    int error = !inode || inode->is_local ? os()->open(files_os(), path, flags, &below) : 0;
    if (error)
        return error;
    if (!inode) {
        inode = inode_new(NULL, 0);
        name_bind_locked(self, name, inode);
    }
    Handle *handle = mem_alloc(sizeof *handle);
    *handle = (Handle){.file = {&self->files, mem_strdup(path)},
                       .next = inode->handles,
                       .inode = inode,
                       .flags = flags,
                       .read_object = reader_of(name),
                       .object = below ? NULL : inode->object,
                       .below = below};
    rwlock_init(&handle->lock);
    inode->handles = handle;
    inode->users++;
    inode->writers_count += (flags & FILE_WRITE) != 0;
    *out = &handle->file;
    return 0;
}

static int open_file(Files *files, const char *path, uint32_t flags, File **out)
{
    BucketFiles *self = (BucketFiles *)files;
    char name[NAME_SIZE];

    if (!is_table(self, path, name))
        return os()->open(files_os(), path, flags, out);
    int error = flags & FILE_CREATE ? upload_await_room(self) : 0;
    if (error)
        return error;
    mutex_lock(&self->mutex);
    error = open_locked(self, path, name, flags, out);
    mutex_unlock(&self->mutex);
    return error;
}

static void close_file(File *file)
{
    BucketFiles *self = (BucketFiles *)file->files;
    Handle *handle = (Handle *)file;
    Inode *inode = handle->inode;

    mutex_lock(&self->mutex);
    Handle **at = &inode->handles;
    while (*at != handle)
        at = &(*at)->next;
    *at = handle->next;
    if ((handle->flags & FILE_WRITE) && --inode->writers_count == 0 && handle->below &&
        !inode->is_queued && os()->size(handle->below, &inode->bytes) == 0)
        upload_note_finished_locked(self, inode);
    inode->users--;
    inode_settle_locked(inode);
    mutex_unlock(&self->mutex);
    file_close(handle->below);
    rwlock_free(&handle->lock);
    mem_free(file->path);
    mem_free(handle);
}

void inode_drop_copy_locked(BucketFiles *self, Inode *inode)
{
    ASSERT(inode->is_listed); /* OBJ-4 */
    for (Handle *handle = inode->handles; handle; handle = handle->next) {
        rwlock_lock_write(&handle->lock);
        atomic_store(&handle->object, inode->object);
        file_close(handle->below);
        handle->below = NULL;
        rwlock_unlock(&handle->lock);
    }
    for (const Name *name = inode->names; name && inode->is_local; name = name->next) {
        char *path = path_of_name(self, name->path);

        (void)os()->unlink(files_os(), path); /* else it is uploaded again after a restart */
        mem_free(path);
    }
    inode->is_local = false;
}

/* The local copy, which stays until leave_local; NULL: there is none. */
static File *enter_local(File *file)
{
    Handle *handle = (Handle *)file;

    if (atomic_load(&handle->object))
        return NULL;
    rwlock_lock_read(&handle->lock);
    File *below = handle->below;
    if (!below)
        rwlock_unlock(&handle->lock);
    return below;
}

static int leave_local(File *file, int error)
{
    rwlock_unlock(&((Handle *)file)->lock);
    return error;
}

static int read_file(File *file, void *out, size_t bytes, uint64_t offset, size_t *done)
{
    Handle *handle = (Handle *)file;
    File *below = enter_local(file);

    if (below)
        return leave_local(file, os()->read(below, out, bytes, offset, done));
    return handle->read_object(handle->object, out, bytes, offset, done);
}

static int file_bytes(File *file, uint64_t *out)
{
    File *below = enter_local(file);

    if (below)
        return leave_local(file, os()->size(below, out));
    *out = ((Handle *)file)->object->bytes;
    return 0;
}

/* A finished file is opened for writing only to sync it. */
static File *enter_to_change(File *file)
{
    return ((Handle *)file)->flags & FILE_CREATE ? enter_local(file) : NULL;
}

static int write_file(File *file, const void *bytes, size_t count, uint64_t offset, size_t *done)
{
    File *below = enter_to_change(file);

    return below ? leave_local(file, os()->write(below, bytes, count, offset, done)) : EROFS;
}

static int truncate_file(File *file, uint64_t bytes)
{
    File *below = enter_to_change(file);

    return below ? leave_local(file, os()->truncate(below, bytes)) : EROFS;
}

static int allocate(File *file, uint64_t bytes)
{
    File *below = enter_to_change(file);

    return below ? leave_local(file, os()->allocate(below, bytes)) : EROFS;
}

static int sync_file(File *file, bool data_only)
{
    File *below = enter_local(file);

    return below ? leave_local(file, os()->sync(below, data_only)) : 0;
}

static int lock_file(File *file UNUSED)
{
    return ENOTSUP;
}

/* --- names ---------------------------------------------------------------------------------- */

/* A parked handle opens its file again by the name that is about to be given to another. */
static int unpark_locked(const Inode *inode)
{
    int error = 0;

    for (Handle *handle = inode ? inode->handles : NULL; handle && !error; handle = handle->next) {
        File *opened;

        if (!(handle->flags & FILE_PARKED) || !handle->below)
            continue;
        error = os()->open(files_os(), handle->file.path, FILE_READ, &opened);
        if (error)
            break;
        rwlock_lock_write(&handle->lock);
        file_close(handle->below);
        handle->below = opened;
        handle->flags &= ~(uint32_t)FILE_PARKED;
        rwlock_unlock(&handle->lock);
    }
    return error;
}

/* Takes note of a local file that was not written through one of our handles. */
static void find_local_locked(BucketFiles *self, const char *path, const char *name)
{
    Inode *inode = inode_new(NULL, 0);
    File *file;

    if (os()->open(files_os(), path, FILE_READ, &file) == 0) {
        (void)os()->size(file, &inode->bytes);
        file_close(file);
    }
    name_bind_locked(self, name, inode);
    upload_note_finished_locked(self, inode);
}

static void move_folder_locked(BucketFiles *self, const char *from, const char *to)
{
    Scope *scope = scope_open(NULL, "rename");
    size_t length = strlen(from);
    StoreNames moved = {0};
    void *name;
    Str key;

    for (uint32_t at = 0; strmap_next(self->names, &at, &key, &name);) {
        if (key.len > length && key.ptr[length] == '/' && memcmp(key.ptr, from, length) == 0)
            array_push(scope, &moved, str_to_c(scope, key));
    }
    for (uint32_t i = 0; i < moved.count; i++) {
        name_bind_locked(self, scope_printf(scope, "%s%s", to, moved.data[i] + length),
                         inode_find_locked(self, moved.data[i]));
        name_bind_locked(self, moved.data[i], NULL);
    }
    scope_close(scope);
}

static int add_name_locked(BucketFiles *self, const char *from, const char *to, bool moves)
{
    char old[NAME_SIZE] = "", name[NAME_SIZE] = "";
    Inode *inode = is_table(self, from, old) ? inode_find_locked(self, old) : NULL;
    bool becomes_table = is_table(self, to, name);
    Inode *replaced = becomes_table ? inode_find_locked(self, name) : NULL;

    if (inode && !becomes_table)
        return EXDEV;
    if (replaced && !moves)
        return EEXIST;
    int error = unpark_locked(replaced);
    if (!error && (!inode || inode->is_local))
        error = (moves ? os()->rename : os()->link)(files_os(), from, to);
    else if (!error && replaced && replaced->is_local)
        error = os()->unlink(files_os(), to);
    if (error)
        return error;
    if (inode)
        name_bind_locked(self, name, inode);
    else if (becomes_table)
        find_local_locked(self, to, name);
    else if (moves && *old && *name)
        move_folder_locked(self, old, name);
    if (inode && moves && strcmp(old, name) != 0)
        name_bind_locked(self, old, NULL);
    return 0;
}

static int add_name(Files *files, const char *from, const char *to, bool moves)
{
    BucketFiles *self = (BucketFiles *)files;

    mutex_lock(&self->mutex);
    int error = add_name_locked(self, from, to, moves);
    mutex_unlock(&self->mutex);
    return error;
}

static int rename_file(Files *files, const char *from, const char *to)
{
    return add_name(files, from, to, true);
}

static int link_file(Files *files, const char *from, const char *to)
{
    return add_name(files, from, to, false);
}

static int unlink_file(Files *files, const char *path)
{
    BucketFiles *self = (BucketFiles *)files;
    char name[NAME_SIZE];

    if (!is_table(self, path, name))
        return os()->unlink(files_os(), path);
    mutex_lock(&self->mutex);
    const Inode *inode = inode_find_locked(self, name);
    int error = !inode || inode->is_local ? os()->unlink(files_os(), path) : 0;
    if (!error || error == ENOENT)
        name_bind_locked(self, name, NULL);
    mutex_unlock(&self->mutex);
    return error;
}

static int make_dir(Files *files UNUSED, const char *path)
{
    return os()->make_dir(files_os(), path);
}

static int remove_dir(Files *files UNUSED, const char *path)
{
    return os()->remove_dir(files_os(), path);
}

static int sync_dir(Files *files, const char *path)
{
    Ctx ctx = {0};
    Status st = bucket_files_sync(&ctx, (BucketFiles *)files);

    ctx_free(&ctx);
    if (st != OK)
        return st == E_DISK_FULL ? ENOSPC : EIO;
    return os()->sync_dir(files_os(), path);
}

static int list(Files *files, const char *path, void (*each)(void *arg, const char *name),
                void *arg)
{
    BucketFiles *self = (BucketFiles *)files;
    char folder[NAME_SIZE];
    void *value;
    Str key;

    if (!name_of_path(self, path, folder))
        return os()->list(files_os(), path, each, arg);
    size_t length = strlen(folder);
    mutex_lock(&self->mutex);
    int error = os()->list(files_os(), path, each, arg);
    for (uint32_t at = 0; !error && strmap_next(self->names, &at, &key, &value);) {
        const Name *name = value;

        if (!name->inode->is_local && strrchr(name->path, '/') == name->path + length &&
            memcmp(name->path, folder, length) == 0)
            each(arg, name->path + length + 1);
    }
    mutex_unlock(&self->mutex);
    return error;
}

static int exists(Files *files, const char *path, bool *out)
{
    BucketFiles *self = (BucketFiles *)files;
    char name[NAME_SIZE];

    if (!is_table(self, path, name))
        return os()->exists(files_os(), path, out);
    mutex_lock(&self->mutex);
    *out = inode_find_locked(self, name) != NULL;
    mutex_unlock(&self->mutex);
    return *out ? 0 : os()->exists(files_os(), path, out);
}

/* --- life cycle ----------------------------------------------------------------------------- */

static Status adopt_described(Ctx *ctx, Files *files, const char *path, Str description,
                              uint64_t *bytes)
{
    BucketFiles *self = (BucketFiles *)files;
    ByteReader reader = {.rest = description};
    FileObject object = file_object_take(&reader);
    char name[NAME_SIZE];
    bool is_inside = name_of_path(self, path, name);

    ASSERT(is_inside);
    *bytes = object.bytes;
    Status st = envelope_close(ctx, folder_name(FOLDER_LOG), &reader);
    return st == OK ? bucket_files_adopt(ctx, self, name, &object) : st;
}

static Status note_copy(Ctx *ctx, Files *files, uint64_t ts)
{
    char *key = mem_printf(COPIES_FOLDER "/%016llx", (unsigned long long)ts);
    Status st = stores_put(ctx, ((BucketFiles *)files)->options.stores, key, STR(""));

    mem_free(key);
    return st;
}

static Status mend(Ctx *ctx, Files *files, const char *path)
{
    BucketFiles *self = (BucketFiles *)files;
    char name[NAME_SIZE];

    if (self->options.read_only || !is_table(self, path, name))
        return OK;
    mutex_lock(&self->mutex);
    const Inode *inode = inode_find_locked(self, name);
    RemoteObject *object = inode && !inode->is_local ? object_ref(inode->object) : NULL;
    mutex_unlock(&self->mutex);
    Status st = object ? object_mend(ctx, object, path) : OK;
    object_unref(object);
    return st;
}

static bool can_upload(Files *files)
{
    BucketFiles *self = (BucketFiles *)files;

    mutex_lock(&self->mutex);
    bool is_uploading = self->is_uploading;
    mutex_unlock(&self->mutex);
    return is_uploading;
}

static void upload(Files *files, const char *path)
{
    BucketFiles *self = (BucketFiles *)files;

    self->changes_count++; /* a checkpoint may have begun while it was a draft */
    upload_request(self, path);
}

static Status find_local_files(Ctx *ctx, BucketFiles *self, const char *folder)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "local files");
    const char *dir = scope_printf(scope, "%s/%s", self->options.dir, folder);
    char **names = NULL;
    uint32_t count = 0;
    bool is_there;

    TRY(files_exists(ctx, files_os(), dir, &is_there));
    if (is_there)
        TRY(files_list(ctx, scope, files_os(), dir, &names, &count));
    for (uint32_t i = 0; i < count; i++) {
        const char *path = scope_printf(scope, "%s/%s", dir, names[i]);
        char name[NAME_SIZE];

        if (is_table(self, path, name))
            find_local_locked(self, path, name); /* no other thread exists yet */
    }
done:
    scope_close(scope);
    return st;
}

Status bucket_files_open(Ctx *ctx, const BucketFilesOptions *options, BucketFiles **out)
{
    static const FilesOps ops = {
        .open = open_file,
        .close = close_file,
        .read = read_file,
        .write = write_file,
        .size = file_bytes,
        .truncate = truncate_file,
        .allocate = allocate,
        .sync = sync_file,
        .lock = lock_file,
        .rename = rename_file,
        .link = link_file,
        .unlink = unlink_file,
        .make_dir = make_dir,
        .remove_dir = remove_dir,
        .sync_dir = sync_dir,
        .list = list,
        .exists = exists,
    };
    Scope *scope = scope_open(NULL, "bucket files");
    BucketFiles *self = *out = scope_new(scope, BucketFiles);

    self->files.ops = &ops;
    self->remote = (RemoteFiles){.files = &self->files,
                                 .adopt = adopt_described,
                                 .mend = mend,
                                 .can_upload = can_upload,
                                 .upload = upload,
                                 .overlap = stores_each,
                                 .note_copy = options->notes_copies ? note_copy : NULL};
    self->options = *options;
    self->scope = scope;
    self->names = strmap_new(scope);
    strbuf_init_in(&self->unsynced, scope);
    mutex_init(&self->mutex);
    mutex_init(&self->syncing);
    condition_init(&self->queued);
    condition_init(&self->uploaded);
    Status st = table_read(ctx, self);
    for (size_t i = 0; st == OK && i < ARRAY_COUNT(folders); i++)
        st = find_local_files(ctx, self, folders[i]);
    return st;
}

void bucket_files_close(BucketFiles *self)
{
    void *name;
    Str key;

    if (!self)
        return;
    uploads_stop(self);
    for (uint32_t at = 0; strmap_next(self->names, &at, &key, &name);) {
        ASSERT(((Name *)name)->inode->users == 0);
        name_bind_locked(self, ((Name *)name)->path, NULL);
    }
    file_close(self->table);
    mem_free(self->failure);
    condition_free(&self->queued);
    condition_free(&self->uploaded);
    mutex_free(&self->syncing);
    mutex_free(&self->mutex);
    scope_close(self->scope);
}

const RemoteFiles *bucket_files_prepare(BucketFiles *self)
{
    Scope *scope = scope_open(NULL, "prepare");
    ARRAY(RemoteObject *) objects = {0};
    uint64_t missing_bytes = 0, room = upload_waiting_bytes_max(self);
    void *value;
    Str key;

    for (uint32_t at = 0; strmap_next(self->names, &at, &key, &value);) {
        const Name *name = value;

        if (name->inode->is_local || !has_suffix(name->path, ".sst") || name->inode->bytes == 0)
            continue;
        array_push(scope, &objects, name->inode->object);
        missing_bytes += object_missing_bytes(name->inode->object);
    }
    self->remote.is_cold = missing_bytes > EAGER_BYTES;
    /* Opening reads the index at the end of each file. If all are small, it reads them whole. */
    for (uint32_t i = 0; i < objects.count; i++) {
        RemoteObject *object = objects.data[i];
        uint32_t count =
            object->bytes <= EAGER_BYTES && !self->remote.is_cold ? object->blocks_count : 1;

        for (uint32_t k = 1; k <= count && room > 0; k++) {
            object_prefetch(object, object->blocks_count - k);
            room -= MIN(room, MIN(object->bytes, OBJECT_BLOCK_BYTES));
        }
    }
    scope_close(scope);
    return &self->remote;
}

void bucket_files_list_remote(BucketFiles *self, Scope *scope, StoreNames *out)
{
    void *name;
    Str key;

    mutex_lock(&self->mutex);
    for (uint32_t at = 0; strmap_next(self->names, &at, &key, &name);) {
        if (!((Name *)name)->inode->is_local && !bucket_files_is_row_file(((Name *)name)->path))
            array_push(scope, out, str_to_c(scope, key));
    }
    mutex_unlock(&self->mutex);
}

BucketFilesStats bucket_files_stats(BucketFiles *self)
{
    void *value;
    Str key;

    mutex_lock(&self->mutex);
    BucketFilesStats stats = {0};
    for (uint32_t at = 0; strmap_next(self->names, &at, &key, &value);) {
        const Inode *inode = ((Name *)value)->inode;

        if (inode->names != value || bucket_files_is_row_file(inode->names->path))
            continue;
        stats.files_count++;
        stats.remote_bytes += inode->object ? inode->bytes : 0;
        stats.local_bytes += inode->is_local ? inode->bytes : 0;
    }
    mutex_unlock(&self->mutex);
    return stats;
}

uint64_t bucket_files_changes(const BucketFiles *self)
{
    return self->changes_count;
}
