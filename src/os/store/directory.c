// SPDX-License-Identifier: Apache-2.0
//
// A directory as an object store. An object is written under a random name, synced and renamed, so
// concurrent writers of one name do not mix. Directories are created on demand. See store.h.
#include "os/store/store.h"

#include "base/hash.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/host.h"
#include "os/random.h"
#include "os/resources.h"

#include <stdio.h>

/* Held during a conditional write. */
#define TURN_NAME      "turn"
#define TURN_POLL_NS   INT64_C(1000000)
#define TURN_WAIT_NS   INT64_C(10000000000)
#define DEPTH_MAX      16
/* Freeing space in a database's store takes conditional writes. Other writes leave room for them,
   and this file is given up if another program has filled the disk. */
#define RESERVE_NAME   "reserve"
#define RESERVE_BYTES  ((uint64_t)1 << 20)
#define HEADROOM_BYTES (4 * RESERVE_BYTES)

typedef struct DirectoryStore {
    Store store; /* first */
    StrBuf path; /* scratch */
    File *draft; /* the object being written */
    uint64_t draft_bytes;
    File *lock;
} DirectoryStore;

/* Valid until the next call. */
static char *path_of(DirectoryStore *dir, const char *name)
{
    strbuf_clear(&dir->path);
    strbuf_printf(&dir->path, "%s/%s", dir->store.location, name);
    strbuf_c(&dir->path);
    return dir->path.ptr;
}

static Status sync_parent(Ctx *ctx, char *path)
{
    char *slash = strrchr(path, '/');

    if (!slash || slash == path)
        return files_sync_dir(ctx, files_os(), slash ? "/" : ".");
    *slash = '\0';
    Status st = files_sync_dir(ctx, files_os(), path);
    *slash = '/';
    return st;
}

static Status make_parents(Ctx *ctx, char *path)
{
    Status st = OK;
    char *slash = strrchr(path, '/');
    bool exists = false;

    if (!slash || slash == path)
        return OK;
    *slash = '\0';
    TRY(files_exists(ctx, files_os(), path, &exists));
    if (exists)
        goto done;
    TRY(make_parents(ctx, path));
    TRY(files_make_dir(ctx, files_os(), path));
    TRY(sync_parent(ctx, path));
done:
    *slash = '/';
    return st;
}

static Status check_present(Ctx *ctx, const Store *store)
{
    bool exists = true;
    char *path = store->landmark ? mem_printf("%s/%s", store->location, store->landmark) : NULL;
    Status st = path ? files_exists(ctx, files_os(), path, &exists) : OK;

    mem_free(path);
    if (st == OK && !exists)
        return error_raise(ctx, E_IO, "\"%s\" has been moved or unmounted", store->location);
    return st;
}

static Status open_object(Ctx *ctx, Store *store, const char *name, unsigned flags, File **out)
{
    Status st = file_open(ctx, files_os(), path_of((DirectoryStore *)store, name), flags, out);

    if (st != E_UNDEFINED_FILE)
        return st;
    error_clear(ctx);
    st = check_present(ctx, store);
    return st != OK ? st : store_fail_missing(ctx, store, name);
}

/* Appends at most `bytes` of the file. */
static Status read_range(Ctx *ctx, File *file, uint64_t offset, size_t bytes, StrBuf *out)
{
    Status st = OK;
    uint64_t size = 0;

    TRY(file_size(ctx, file, &size));
    bytes = MIN(bytes, size - MIN(size, offset));
    TRY(file_read(ctx, file, strbuf_reserve(out, bytes + 1), bytes, offset));
    out->len += bytes;
done:
    return st;
}

static Status get(Ctx *ctx, Store *store, const char *name, uint64_t offset, size_t bytes,
                  StrBuf *out)
{
    Status st = OK;
    File *file = NULL;
    size_t start = out->len;

    TRY(open_object(ctx, store, name, FILE_READ, &file));
    TRY(read_range(ctx, file, offset, bytes, out));
    store_count(store, 0, out->len - start);
done:
    file_close(file);
    return st;
}

static bool has_room(const Store *store, uint64_t bytes)
{
    DiskSpace disk = resources_disk_space(store->location);

    return disk.total_bytes == 0 || disk.available_bytes >= bytes + HEADROOM_BYTES;
}

static Status put(Ctx *ctx, Store *store, const char *name, Str bytes, bool last)
{
    Status st = OK;
    DirectoryStore *dir = (DirectoryStore *)store;
    unsigned long long unique = 0;

    if (store->landmark && !has_room(store, bytes.len))
        FAIL(ctx, E_DISK_FULL, "object store \"%s\" is full", store->location);
    if (!dir->draft) {
        TRY(check_present(ctx, store));
        TRY(random_entropy(ctx, &unique, sizeof unique));
        TRY(make_parents(ctx, path_of(dir, name)));
        strbuf_printf(&dir->path, ".%016llx" STORE_DRAFT_SUFFIX, unique);
        TRY(file_open(ctx, files_os(), strbuf_c(&dir->path),
                      FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE, &dir->draft));
        dir->draft_bytes = 0;
    }
    TRY(file_write(ctx, dir->draft, bytes.ptr, bytes.len, dir->draft_bytes));
    dir->draft_bytes += bytes.len;
    store_count(store, bytes.len, 0);
    if (!last)
        goto done;
    TRY(file_sync(ctx, dir->draft));
    TRY(files_rename(ctx, files_os(), dir->draft->path, path_of(dir, name)));
    file_close(dir->draft);
    dir->draft = NULL;
    TRY(sync_parent(ctx, dir->path.ptr));
    TRY(check_present(ctx, store));
done:
    return st;
}

static void discard(Store *store)
{
    DirectoryStore *dir = (DirectoryStore *)store;

    if (dir->draft)
        (void)files_os()->ops->unlink(files_os(), dir->draft->path);
    file_close(dir->draft);
    dir->draft = NULL;
}

static Status list(Ctx *ctx, Scope *scope, Store *store, const char *folder, StoreNames *out)
{
    Status st = OK;
    const char *path = path_of((DirectoryStore *)store, folder);
    char **names = NULL;
    uint32_t count = 0;
    bool exists = false;

    TRY(files_exists(ctx, files_os(), path, &exists));
    if (exists)
        TRY(files_list(ctx, scope, files_os(), path, &names, &count));
    for (uint32_t i = 0; i < count; i++)
        array_push(scope, out, names[i]);
done:
    return st;
}

static Status erase(Ctx *ctx, Store *store, const char *name)
{
    char *path = path_of((DirectoryStore *)store, name);
    Status st = files_unlink(ctx, files_os(), path);

    if (st != E_UNDEFINED_FILE)
        return st == OK ? sync_parent(ctx, path) : st;
    error_clear(ctx);
    return OK;
}

static Status lock(Ctx *ctx, Store *store, bool exclusive UNUSED)
{
    Status st = OK;
    DirectoryStore *dir = (DirectoryStore *)store;
    bool locked = false;

    if (!dir->lock) {
        TRY(make_parents(ctx, path_of(dir, "lock")));
        TRY(file_open(ctx, files_os(), dir->path.ptr, FILE_WRITE | FILE_CREATE, &dir->lock));
    }
    TRY(file_lock(ctx, dir->lock, &locked));
    if (!locked)
        st = store_fail_locked(ctx, store);
done:
    return st;
}

static StoreTag tag_of(Str bytes)
{
    uint128_t hash = hash_xxh128(bytes.ptr, bytes.len, 0);
    StoreTag tag;

    snprintf(tag.text, sizeof tag.text, "%016llx%016llx", (unsigned long long)(hash >> 64),
             (unsigned long long)hash);
    return tag;
}

/* A read is not atomic, so it can miss one patch and see the next. A second read then differs. */
static Status get_tagged(Ctx *ctx, Store *store, const char *name, StrBuf *out, StoreTag *tag)
{
    Status st = OK;
    File *file = NULL;
    StrBuf first = {0}, second = {0};

    *tag = (StoreTag){0};
    TRY(open_object(ctx, store, name, FILE_READ, &file));
    for (;;) {
        TRY(read_range(ctx, file, 0, STORE_SMALL_BYTES_MAX, &first));
        TRY(read_range(ctx, file, 0, STORE_SMALL_BYTES_MAX, &second));
        if (str_equal(strbuf_str(&first), strbuf_str(&second)))
            break;
        TRY(ctx_check_cancel(ctx));
        strbuf_clear(&first);
        strbuf_clear(&second);
    }
    strbuf_append_str(out, strbuf_str(&first));
    *tag = tag_of(strbuf_str(&first));
    store_count(store, 0, first.len);
done:
    strbuf_free(&first);
    strbuf_free(&second);
    file_close(file);
    if (st != E_UNDEFINED_FILE)
        return st;
    error_clear(ctx);
    return OK;
}

static Status await_turn(Ctx *ctx, DirectoryStore *dir, File **out)
{
    Status st = OK;
    int64_t deadline_ns = clock_mono_ns() + TURN_WAIT_NS;
    bool locked = false;

    TRY(check_present(ctx, &dir->store));
    TRY(make_parents(ctx, path_of(dir, TURN_NAME)));
    TRY(file_open(ctx, files_os(), dir->path.ptr, FILE_WRITE | FILE_CREATE, out));
    while ((st = file_lock(ctx, *out, &locked)) == OK && !locked) {
        if (clock_mono_ns() > deadline_ns)
            FAIL(ctx, E_IO, "another process has stopped while it was writing to \"%s\"",
                 dir->store.location);
        TRY(host_sleep_until(ctx, clock_mono_ns() + TURN_POLL_NS));
    }
done:
    return st;
}

/* REQUIRES: the turn. */
static void keep_reserve(DirectoryStore *dir)
{
    const char *path = path_of(dir, RESERVE_NAME);
    File *file = NULL;
    bool exists = true;
    Ctx ctx = {0};

    if (files_exists(&ctx, files_os(), path, &exists) == OK && !exists &&
        has_room(&dir->store, RESERVE_BYTES) &&
        file_open(&ctx, files_os(), path, FILE_WRITE | FILE_CREATE, &file) == OK &&
        file_allocate(&ctx, file, RESERVE_BYTES) != OK)
        (void)files_os()->ops->unlink(files_os(), path);
    file_close(file);
    ctx_free(&ctx);
}

static Status replace(Ctx *ctx, DirectoryStore *dir, const char *name, Str bytes)
{
    Status st = make_parents(ctx, path_of(dir, name));

    return st == OK ? files_replace(ctx, files_os(), dir->path.ptr, bytes) : st;
}

static Status put_if(Ctx *ctx, Store *store, const char *name, Str bytes, StoreTag *tag,
                     bool *is_written)
{
    Status st = OK;
    DirectoryStore *dir = (DirectoryStore *)store;
    File *turn = NULL;
    StrBuf present = {0};
    StoreTag found;

    *is_written = false;
    TRY(await_turn(ctx, dir, &turn));
    TRY(get_tagged(ctx, store, name, &present, &found));
    if (strcmp(found.text, tag->text) != 0)
        goto done;
    st = replace(ctx, dir, name, bytes);
    if (st == E_DISK_FULL && files_os()->ops->unlink(files_os(), path_of(dir, RESERVE_NAME)) == 0) {
        error_clear(ctx);
        st = replace(ctx, dir, name, bytes);
    }
    TRY(st);
    if (store->landmark)
        keep_reserve(dir);
    *tag = tag_of(bytes);
    store_count(store, bytes.len, 0);
    *is_written = true;
done:
    strbuf_free(&present);
    file_close(turn);
    return st;
}

/* The file keeps its size and its blocks, so the sync need not wait for the file system's journal.
   Nor is its size asked for: after a stat, Linux gives the next write an exact time, and that
   write's sync may then have to write the inode too. */
static Status patch_if(Ctx *ctx, Store *store, const char *name, StorePatch patch, bool *is_written)
{
    Status st = OK;
    File *turn = NULL, *file = NULL;
    char *found = mem_alloc(patch.preceding.len);
    size_t found_bytes = 0;

    ASSERT(patch.preceding.len > 0 && patch.preceding.len <= patch.offset);
    *is_written = false;
    TRY(await_turn(ctx, (DirectoryStore *)store, &turn));
    TRY(open_object(ctx, store, name, FILE_WRITE, &file));
    TRY(file_read_some(ctx, file, found, patch.preceding.len, patch.offset - patch.preceding.len,
                       &found_bytes));
    if (!str_equal(str_make(found, found_bytes), patch.preceding))
        goto done;
    TRY(file_write(ctx, file, patch.bytes.ptr, patch.bytes.len, patch.offset));
    TRY(file_sync_data(ctx, file));
    store_count(store, patch.bytes.len, 0);
    *is_written = true;
done:
    mem_free(found);
    file_close(file);
    file_close(turn);
    if (st != E_UNDEFINED_FILE)
        return st;
    error_clear(ctx);
    return OK;
}

typedef struct TreeWalk {
    Scope *scope;
    Store *store;
    StoreObjects *out;
} TreeWalk;

/* What is deleted meanwhile is left out. */
static Status walk(Ctx *ctx, const TreeWalk *self, const char *key, uint32_t depth)
{
    Status st = OK;
    Files *files = files_os();
    const char *path = scope_printf(self->scope, "%s/%s", self->store->location, key);
    char **names = NULL;
    uint32_t count = 0;
    uint64_t bytes = 0;
    File *file = NULL;
    bool is_folder = false;

    TRY(ctx_check_cancel(ctx));
    TRY(files_exists(ctx, files, scope_printf(self->scope, "%s/.", path), &is_folder));
    if (is_folder && depth < DEPTH_MAX)
        TRY(files_list(ctx, self->scope, files, path, &names, &count));
    for (uint32_t i = 0; i < count; i++)
        TRY(walk(ctx, self, scope_printf(self->scope, "%s%s%s", key, *key ? "/" : "", names[i]),
                 depth + 1));
    if (is_folder)
        goto done;
    TRY(file_open(ctx, files, path, FILE_READ, &file));
    TRY(file_size(ctx, file, &bytes));
    array_push(self->scope, self->out, (StoreObject){.key = key, .bytes = bytes});
done:
    file_close(file);
    if (st != E_UNDEFINED_FILE)
        return st;
    error_clear(ctx);
    return OK;
}

static Status list_tree(Ctx *ctx, Scope *scope, Store *store, const char *folder, StoreObjects *out)
{
    Status st = walk(ctx, &(TreeWalk){scope, store, out}, folder, 0);

    return st != OK ? st : check_present(ctx, store);
}

static Status sweep_versions(Ctx *ctx UNUSED, Store *store UNUSED, const char *prefix UNUSED,
                             bool deletes UNUSED, StoreVersions *out UNUSED)
{
    return OK; /* a file has only one */
}

static void release(void *arg)
{
    DirectoryStore *dir = arg;

    discard(&dir->store);
    file_close(dir->lock);
    strbuf_free(&dir->path);
}

Store *directory_store_new(Scope *scope)
{
    static const StoreOps ops = {get,        put,    discard,   list,           erase,   lock,
                                 get_tagged, put_if, list_tree, sweep_versions, patch_if};
    DirectoryStore *dir = scope_new(scope, DirectoryStore);

    dir->store.ops = &ops;
    scope_defer(scope, release, dir);
    return &dir->store;
}
