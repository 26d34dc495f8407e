// SPDX-License-Identifier: Apache-2.0
//
// The sealed file system's table of functions: names and directories are those of the file system
// below, a file's header says which form the rest has. The header is written with the first bytes,
// so a file that was only created is empty there too. See sealed_files.h.
#include "os/sealed_int.h"

#include "base/memory.h"
#include "os/random.h"

#include <errno.h>

static SealedFiles *sealed_of(Files *files)
{
    return (SealedFiles *)files;
}

static Files *below_of(Files *files)
{
    return sealed_of(files)->below;
}

/* --- the file below -------------------------------------------------------------------------- */

int sealed_read_below(SealedFile *file, void *out, size_t bytes, uint64_t offset, size_t *got)
{
    size_t done = 1;
    int error = 0;

    for (*got = 0; !error && done && *got < bytes; *got += done) {
        done = 0;
        error = file->below->files->ops->read(file->below, (char *)out + *got, bytes - *got,
                                              offset + *got, &done);
    }
    return error;
}

int sealed_write_below(SealedFile *file, const void *bytes, size_t count, uint64_t offset)
{
    size_t total = 0;
    int error = 0;

    while (!error && total < count) {
        size_t done = 0;

        error = file->below->files->ops->write(file->below, (const char *)bytes + total,
                                               count - total, offset + total, &done);
        if (!error && done == 0)
            error = ENOSPC;
        total += done;
    }
    return error;
}

int sealed_next_nonce(SealedFile *file, uint8_t out[CIPHER_NONCE_BYTES])
{
    Ctx ctx;

    ctx_init(&ctx);
    Status st = cipher_next_nonce(&ctx, &file->nonces, out);
    ctx_free(&ctx);
    return st == OK ? 0 : EIO;
}

/* --- the header ------------------------------------------------------------------------------ */

/* The file's key; its tag is that of an empty text with the header as label. */
static int use_header(SealedFile *file, const DataKey *key, const SealedHeader *header,
                      CipherText *text)
{
    Ctx ctx;

    ctx_init(&ctx);
    Status st = cipher_new(&ctx, key->bytes, header->salt, &file->cipher);
    ctx_free(&ctx);
    *text = (CipherText){.label = {(const char *)header, offsetof(SealedHeader, tag)}};
    memcpy(&file->mark, header->salt, sizeof file->mark);
    memcpy(file->salt, header->salt, sizeof file->salt);
    file->key = key;
    file->form = header->form;
    file->version = header->version;
    return st == OK ? 0 : EIO;
}

/* A header does not name its key: it is the one under which the tag holds. */
static int find_key(SealedFile *file, const SealedHeader *header)
{
    CipherText text;

    for (const DataKey *key = keyset_newest(sealed_of(file->file.files)->keys); key;
         key = key->older) {
        int error = use_header(file, key, header, &text);

        if (error || cipher_open(file->cipher, &text, header->tag))
            return error;
        cipher_free(file->cipher);
        file->cipher = NULL;
    }
    return EBADMSG;
}

/* What the file below begins with. Less than a header was never followed by anything. */
static int read_header(SealedFile *file)
{
    SealedHeader header;
    size_t got = 0;
    uint64_t bytes = 0;
    int error = sealed_read_below(file, &header, sizeof header, 0, &got);

    if (error || got < sizeof header)
        return error;
    if (memcmp(header.magic, SEALED_MAGIC, sizeof header.magic) != 0)
        return EBADMSG;
    error = find_key(file, &header);
    if (!error && (header.version < SEALED_VERSION_FIRST ||
                   header.version > SEALED_VERSION_WITH_END || header.form > SEALED_JOURNAL))
        error = EBADMSG;
    if (!error)
        error = file->below->files->ops->size(file->below, &bytes);
    if (file->form == SEALED_PAGES)
        file->bytes = sealed_pages_bytes(bytes);
    return error;
}

static int write_header(SealedFile *file)
{
    SealedHeader header = {.version = file->form == SEALED_PAGES ? SEALED_VERSION_WITH_END
                                                                 : SEALED_VERSION_FIRST,
                           .form = file->form};
    CipherText text;
    Ctx ctx;

    ctx_init(&ctx);
    memcpy(header.magic, SEALED_MAGIC, sizeof header.magic);
    int error = random_entropy(&ctx, header.salt, sizeof header.salt) == OK ? 0 : EIO;
    ctx_free(&ctx);
    if (!error)
        error = use_header(file, keyset_newest(sealed_of(file->file.files)->keys), &header, &text);
    if (error)
        return error;
    cipher_seal(file->cipher, &text, header.tag);
    error = sealed_write_below(file, &header, sizeof header, 0);
    if (!error && file->form == SEALED_PAGES)
        error = sealed_pages_write_end(file, 0);
    /* Where a journal's first frame is durable, so is what it needs. */
    if (!error && file->form == SEALED_JOURNAL)
        error = file->below->files->ops->sync(file->below, false);
    file->end = sizeof header;
    file->loaded = true;
    if (error) {
        cipher_free(file->cipher);
        file->cipher = NULL;
    }
    return error;
}

/* --- files ----------------------------------------------------------------------------------- */

static void list_writer(SealedFiles *sealed, SealedFile *file)
{
    mutex_lock(&sealed->writers_mutex);
    file->is_listed = true;
    file->next = sealed->writers;
    if (file->next)
        file->next->previous = file;
    sealed->writers = file;
    if (file->cipher && memcmp(file->salt, sealed->watched, sizeof file->salt) == 0)
        sealed->watched_was_opened = true;
    mutex_unlock(&sealed->writers_mutex);
}

static void unlist_writer(SealedFiles *sealed, SealedFile *file)
{
    mutex_lock(&sealed->writers_mutex);
    *(file->previous ? &file->previous->next : &sealed->writers) = file->next;
    if (file->next)
        file->next->previous = file->previous;
    mutex_unlock(&sealed->writers_mutex);
}

static void close_file(File *base)
{
    SealedFile *file = (SealedFile *)base;
    SealedFiles *sealed = sealed_of(base->files);

    if (file->is_listed)
        rwlock_lock_read(&sealed->names);
    if (file->writable && file->form == SEALED_JOURNAL && file->loaded && file->bytes &&
        file->synced == file->bytes)
        (void)sealed_journal_append(file, "", 0);
    if (file->is_listed) {
        unlist_writer(sealed, file);
        rwlock_unlock(&sealed->names);
    }
    file->below->files->ops->close(file->below);
    cipher_free(file->cipher);
    strbuf_free(&file->text);
    rwlock_free(&file->lock);
    mem_free(file->file.path);
    mem_free(file);
}

int sealed_open(SealedFiles *sealed, const char *path, uint32_t flags, File **out)
{
    Files *files = &sealed->files;
    File *below;
    int error = below_of(files)->ops->open(below_of(files), path, flags, &below);

    if (error)
        return error;
    SealedFile *file = mem_alloc_zero(sizeof *file);
    *file = (SealedFile){.file = {files, mem_strdup(path)},
                         .below = below,
                         .writable = flags & FILE_WRITE,
                         .form = flags & FILE_JOURNAL ? SEALED_JOURNAL : SEALED_PAGES};
    rwlock_init(&file->lock);
    strbuf_init(&file->text);
    error = read_header(file);
    if (error) {
        file->writable = false;
        close_file(&file->file);
        return error;
    }
    *out = &file->file;
    return 0;
}

static int open_file(Files *files, const char *path, uint32_t flags, File **out)
{
    SealedFiles *sealed = sealed_of(files);

    if (!(flags & FILE_WRITE))
        return sealed_open(sealed, path, flags, out);
    rwlock_lock_read(&sealed->names);
    int error = sealed_open(sealed, path, flags, out);
    if (!error)
        list_writer(sealed, (SealedFile *)*out);
    rwlock_unlock(&sealed->names);
    return error;
}

static int read_journal(SealedFile *file, void *out, size_t bytes, uint64_t offset, size_t *done)
{
    int error = 0;

    if (file->text.len != file->bytes) /* written since it was read */
        file->loaded = false;
    error = sealed_journal_load(file);
    if (!error && offset < file->text.len) {
        *done = MIN(bytes, file->text.len - offset);
        memcpy(out, file->text.ptr + offset, *done);
    }
    return error;
}

static int read_file(File *base, void *out, size_t bytes, uint64_t offset, size_t *done)
{
    SealedFile *file = (SealedFile *)base;
    int error = 0;

    *done = 0;
    rwlock_lock_read(&file->lock);
    bool pages = file->cipher && file->form == SEALED_PAGES;
    if (pages)
        error = sealed_pages_read(file, out, bytes, offset, done);
    rwlock_unlock(&file->lock);
    /* A parked file is reopened by name, which re-encryption may have given to a copy. */
    bool was_replaced = error == EBADMSG && !file->writable;
    if ((pages || error) && !was_replaced)
        return error;
    rwlock_lock_write(&file->lock);
    if (was_replaced) {
        cipher_free(file->cipher);
        file->cipher = NULL;
        file->loaded = false;
        error = 0;
    }
    if (!file->cipher)
        error = read_header(file);
    if (!error && was_replaced && !file->cipher)
        error = EBADMSG;
    if (!error && file->cipher && file->form == SEALED_PAGES)
        error = sealed_pages_read(file, out, bytes, offset, done);
    else if (!error && file->cipher)
        error = read_journal(file, out, bytes, offset, done);
    rwlock_unlock(&file->lock);
    return error;
}

static int write_file(File *base, const void *bytes, size_t count, uint64_t offset, size_t *done)
{
    SealedFile *file = (SealedFile *)base;
    int error = 0;

    rwlock_lock_write(&file->lock);
    if (!file->cipher)
        error = write_header(file);
    if (!error && file->form == SEALED_PAGES) {
        error = sealed_pages_write(file, bytes, count, offset);
    } else if (!error) {
        error = sealed_journal_load(file);
        ASSERT(error || offset == file->bytes);
        if (!error)
            error = sealed_journal_append(file, bytes, count);
    }
    *done = error ? 0 : count;
    rwlock_unlock(&file->lock);
    return error;
}

static int file_bytes(File *base, uint64_t *out)
{
    SealedFile *file = (SealedFile *)base;
    int error = 0;

    rwlock_lock_write(&file->lock);
    if (!file->cipher)
        error = read_header(file);
    if (!error && file->cipher && file->form == SEALED_JOURNAL)
        error = sealed_journal_load(file);
    if (!error && file->cipher && !file->loaded) {
        error = sealed_pages_check_end(file);
        file->loaded = !error;
    }
    *out = file->bytes;
    rwlock_unlock(&file->lock);
    return error;
}

static int truncate_file(File *base, uint64_t bytes)
{
    SealedFile *file = (SealedFile *)base;
    int error = 0;

    rwlock_lock_write(&file->lock);
    if (!file->cipher && bytes)
        error = write_header(file);
    if (!error && file->cipher && file->form == SEALED_PAGES)
        error = sealed_pages_truncate(file, bytes);
    else if (!error && file->cipher)
        error = sealed_journal_load(file);
    if (!error && bytes != file->bytes) /* a journal cannot be cut */
        error = ENOTSUP;
    rwlock_unlock(&file->lock);
    return error;
}

/* Zeros are sealed like anything else. */
static int allocate(File *file, uint64_t bytes)
{
    uint64_t now = 0;
    int error = file_bytes(file, &now);

    return error || bytes <= now ? error : truncate_file(file, bytes);
}

static int sync_file(File *base, bool data_only)
{
    SealedFile *file = (SealedFile *)base;

    rwlock_lock_write(&file->lock);
    int error = file->name_in_doubt ? EIO : file->below->files->ops->sync(file->below, data_only);
    if (!error)
        file->synced = file->bytes;
    rwlock_unlock(&file->lock);
    return error;
}

static int lock_file(File *base)
{
    File *below = ((SealedFile *)base)->below;

    return below->files->ops->lock(below);
}

/* --- names ----------------------------------------------------------------------------------- */

static int rename_file(Files *files, const char *from, const char *to)
{
    rwlock_lock_read(&sealed_of(files)->names);
    int error = below_of(files)->ops->rename(below_of(files), from, to);
    rwlock_unlock(&sealed_of(files)->names);
    return error;
}

static int link_file(Files *files, const char *from, const char *to)
{
    rwlock_lock_read(&sealed_of(files)->names);
    int error = below_of(files)->ops->link(below_of(files), from, to);
    rwlock_unlock(&sealed_of(files)->names);
    return error;
}

static int unlink_file(Files *files, const char *path)
{
    rwlock_lock_read(&sealed_of(files)->names);
    int error = below_of(files)->ops->unlink(below_of(files), path);
    rwlock_unlock(&sealed_of(files)->names);
    return error;
}

static int make_dir(Files *files, const char *path)
{
    return below_of(files)->ops->make_dir(below_of(files), path);
}

static int remove_dir(Files *files, const char *path)
{
    return below_of(files)->ops->remove_dir(below_of(files), path);
}

static int sync_dir(Files *files, const char *path)
{
    return below_of(files)->ops->sync_dir(below_of(files), path);
}

static int list(Files *files, const char *path, void (*each)(void *arg, const char *name),
                void *arg)
{
    return below_of(files)->ops->list(below_of(files), path, each, arg);
}

static int exists(Files *files, const char *path, bool *out)
{
    return below_of(files)->ops->exists(below_of(files), path, out);
}

Files *sealed_files_with_keys(Files *below, KeySet *keys)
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
    SealedFiles *sealed = mem_alloc_zero(sizeof *sealed);

    sealed->files.ops = &ops;
    sealed->below = below;
    sealed->keys = keys;
    rwlock_init(&sealed->names);
    mutex_init(&sealed->writers_mutex);
    return &sealed->files;
}

Files *sealed_files_new(Files *below, const uint8_t key[CIPHER_KEY_BYTES])
{
    Files *files = sealed_files_with_keys(below, keyset_new());

    keyset_add(sealed_of(files)->keys, 0, key);
    sealed_of(files)->owns_keys = true;
    return files;
}

void sealed_files_free(Files *files)
{
    SealedFiles *sealed = sealed_of(files);

    if (!files)
        return;
    if (sealed->owns_keys)
        keyset_free(sealed->keys);
    rwlock_free(&sealed->names);
    mutex_free(&sealed->writers_mutex);
    mem_free(files);
}
