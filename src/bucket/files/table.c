// SPDX-License-Identifier: Apache-2.0
//
// The names of table files, in memory, and the file that lists the remote ones. That file is a
// sequence of envelopes with changes, and is rewritten when it has grown. Changes become durable as
// those of a directory do, with the next sync. A local file takes precedence over an entry, and an
// entry whose removal was lost belongs to no manifest, so storage removes it again.
#include "bucket/files/files_int.h"

#include "base/memory.h"

#define REWRITE_BYTES_MIN ((uint64_t)1 << 20)

enum { ENTRY_PUT = 1, ENTRY_REMOVE = 2 };

/* --- in memory ------------------------------------------------------------------------------ */

Inode *inode_find_locked(const BucketFiles *self, const char *name)
{
    const Name *found = strmap_get(self->names, str_from(name));

    return found ? found->inode : NULL;
}

Inode *inode_new(RemoteObject *object, uint64_t bytes)
{
    Inode *inode = mem_alloc(sizeof *inode);

    *inode =
        (Inode){.bytes = bytes, .is_local = !object, .is_listed = object != NULL, .object = object};
    return inode;
}

void inode_settle_locked(Inode *inode)
{
    if (inode->names || inode->users)
        return;
    object_unref(inode->object);
    mem_free(inode);
}

/* `object` NULL: the name is removed. */
static void put_entry(StrBuf *out, const char *name, const RemoteObject *object)
{
    bytes_put_u8(out, object ? ENTRY_PUT : ENTRY_REMOVE);
    bytes_put_str(out, str_from(name));
    if (object) {
        FileObject described = object_describe(object);

        file_object_put(out, &described);
    }
}

static void unbind_locked(BucketFiles *self, Name *name)
{
    Inode *inode = name->inode;
    Name **at = &inode->names;

    while (*at != name)
        at = &(*at)->next;
    *at = name->next;
    strmap_remove(self->names, str_from(name->path));
    if (inode->is_listed)
        put_entry(&self->unsynced, name->path, NULL);
    self->changes_count += inode->names == NULL;
    self->removed_count += inode->names == NULL && inode->is_queued;
    mem_free(name);
    inode_settle_locked(inode);
}

void name_bind_locked(BucketFiles *self, const char *path, Inode *inode)
{
    Name *name = strmap_get(self->names, str_from(path));

    if (name && name->inode == inode)
        return;
    if (name)
        unbind_locked(self, name);
    if (!inode)
        return;
    size_t size = strlen(path) + 1;
    name = mem_alloc(sizeof *name + size);
    *name = (Name){inode->names, inode};
    memcpy(name->path, path, size);
    self->changes_count += inode->names == NULL;
    inode->names = name;
    strmap_put(self->names, str_from(name->path), name);
    if (inode->is_listed)
        put_entry(&self->unsynced, path, inode->object);
}

void inode_list_locked(BucketFiles *self, Inode *inode)
{
    ASSERT(inode->object != NULL);
    for (const Name *name = inode->names; name && !inode->is_listed; name = name->next)
        put_entry(&self->unsynced, name->path, inode->object);
    inode->is_listed = true;
}

Status bucket_files_adopt(Ctx *ctx, BucketFiles *self, const char *path,
                          const FileObject *described)
{
    bool is_valid = described->id.epoch && bucket_files_is_table(path) && strlen(path) < NAME_SIZE;
    RemoteObject *object = is_valid ? object_adopt(self->options.cache, described) : NULL;

    if (!object)
        return error_raise(ctx, E_DATA_CORRUPTED, "the object of file \"%s\" is described wrongly",
                           path);
    mutex_lock(&self->mutex);
    object->is_disposable = bucket_files_is_row_file(path);
    name_bind_locked(self, path, inode_new(object, object->bytes));
    mutex_unlock(&self->mutex);
    return OK;
}

/* --- on disk -------------------------------------------------------------------------------- */

static Status apply_entries(Ctx *ctx, Scope *scope, BucketFiles *self, ByteReader *reader)
{
    Status st = OK;

    while (reader->rest.len && !reader->bad) {
        uint8_t kind = bytes_take_u8(reader);
        const char *name = envelope_take_text(scope, reader);
        FileObject object = kind == ENTRY_PUT ? file_object_take(reader) : (FileObject){0};

        reader->bad |= kind != ENTRY_PUT && kind != ENTRY_REMOVE;
        if (!reader->bad && kind == ENTRY_PUT)
            TRY(bucket_files_adopt(ctx, self, name, &object));
        else if (!reader->bad)
            name_bind_locked(self, name, NULL); /* no other thread exists yet */
    }
    TRY(envelope_close(ctx, BUCKET_TABLE_PATH, reader));
done:
    return st;
}

/* A crash can lose the removal of entries, but not that of their folder. Storage must find them to
   remove them again. */
static void restore_folders(Scope *scope, const BucketFiles *self)
{
    StrMap *seen = strmap_new(scope);
    void *value;
    Str name;

    for (uint32_t at = 0; strmap_next(self->names, &at, &name, &value);) {
        for (Str folder = {name.ptr, 0}; folder.len < name.len; folder.len++) {
            if (name.ptr[folder.len] != '/' || strmap_get(seen, folder))
                continue;
            strmap_put(seen, folder, value);
            (void)files_os()->ops->make_dir(
                files_os(),
                scope_printf(scope, "%s/%s", self->options.dir, str_to_c(scope, folder)));
        }
    }
}

/* A crash can cut only the last change, which was not synced. */
static bool is_cut_by_crash(const BucketFiles *self, Str rest)
{
    return self->options.table_bytes == 0 && !envelope_follows(ENVELOPE_TABLE, rest);
}

static Status fail_damaged(Ctx *ctx, const char *path, bool exists)
{
    error_clear(ctx);
    error_raise(ctx, E_DATA_CORRUPTED, "file \"%s\" is %s", path, exists ? "damaged" : "missing");
    error_detail(ctx, "It lists the files that are in the object store.");
    error_hint(ctx, "Open the branch with an empty data directory.");
    return E_DATA_CORRUPTED;
}

uint64_t bucket_files_table_bytes(const char *dir)
{
    char *path = mem_printf("%s/" BUCKET_TABLE_PATH, dir);
    uint64_t bytes = 0;
    File *file = NULL;
    Ctx ctx = {0};

    if (file_open(&ctx, files_os(), path, FILE_READ, &file) != OK ||
        file_size(&ctx, file, &bytes) != OK)
        bytes = 0;
    file_close(file);
    ctx_free(&ctx);
    mem_free(path);
    return bytes;
}

Status table_read(Ctx *ctx, BucketFiles *self)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "file table");
    const char *path = scope_printf(scope, "%s/" BUCKET_TABLE_PATH, self->options.dir);
    ByteReader reader;
    Str rest = {0};
    bool exists;

    TRY(files_exists(ctx, files_os(), path, &exists));
    if (exists)
        TRY(files_read_all(ctx, scope, files_os(), path, &rest));
    if (exists ? rest.len < MAX(self->options.table_bytes, 1u) : self->options.table_bytes > 0)
        TRY(fail_damaged(ctx, path, exists));
    for (bool is_first = true; rest.len; is_first = false) {
        st = envelope_open(ctx, ENVELOPE_TABLE, path, &rest, &reader);
        if (st == E_DATA_CORRUPTED && !is_first && is_cut_by_crash(self, rest)) {
            error_clear(ctx);
            st = OK;
            break;
        }
        TRY(st == E_DATA_CORRUPTED ? fail_damaged(ctx, path, true) : st);
        TRY(apply_entries(ctx, scope, self, &reader));
    }
    if (!self->options.read_only)
        restore_folders(scope, self);
done:
    strbuf_clear(&self->unsynced);
    scope_close(scope);
    return st;
}

static Status rewrite(Ctx *ctx, BucketFiles *self, Str bytes)
{
    Status st = OK;
    char *path = path_of_name(self, BUCKET_TABLE_PATH);

    TRY(files_replace(ctx, files_os(), path, bytes));
    TRY(file_open(ctx, files_os(), path, FILE_WRITE, &self->table));
    self->table_bytes = bytes.len;
    self->rewrite_bytes = MAX(REWRITE_BYTES_MIN, 4 * bytes.len);
done:
    mem_free(path);
    return st;
}

static void put_all_locked(const BucketFiles *self, StrBuf *out)
{
    void *value;
    Str key;

    for (uint32_t at = 0; strmap_next(self->names, &at, &key, &value);) {
        const Name *name = value;

        if (name->inode->is_listed)
            put_entry(out, name->path, name->inode->object);
    }
}

Status bucket_files_sync(Ctx *ctx, BucketFiles *self)
{
    Status st = OK;
    StrBuf bytes = {0};

    mutex_lock(&self->syncing);
    mutex_lock(&self->mutex);
    size_t count = self->unsynced.len, start = envelope_begin(&bytes, ENVELOPE_TABLE);
    bool appends = self->table && self->table_bytes < self->rewrite_bytes;
    if (appends)
        strbuf_append_str(&bytes, strbuf_str(&self->unsynced));
    else if (count)
        put_all_locked(self, &bytes);
    mutex_unlock(&self->mutex);
    if (count == 0)
        goto done;
    envelope_end(&bytes, start);
    if (appends) {
        TRY(file_write(ctx, self->table, bytes.ptr, bytes.len, self->table_bytes));
        TRY(file_sync_data(ctx, self->table));
        self->table_bytes += bytes.len;
    } else {
        file_close(self->table);
        self->table = NULL;
        TRY(rewrite(ctx, self, strbuf_str(&bytes)));
    }
    mutex_lock(&self->mutex);
    self->unsynced.len -= count;
    memmove(self->unsynced.ptr, self->unsynced.ptr + count, self->unsynced.len);
    mutex_unlock(&self->mutex);
done:
    if (st != OK)
        self->rewrite_bytes = 0; /* a failed sync cannot be repeated */
    mutex_unlock(&self->syncing);
    strbuf_free(&bytes);
    return st;
}
