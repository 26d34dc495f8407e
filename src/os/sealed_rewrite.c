// SPDX-License-Identifier: Apache-2.0
//
// Rewrites files under the newest key: a copy is synced, then renamed over the original (SEAL-2).
// Readers keep the file that they opened. A file of pages is copied without locks and replaced only
// if nobody opened it for writing meanwhile. A journal is small and may stay open for ever, so it
// is copied with its writer stopped, who then continues in the copy. A file's salt is its identity.
// See sealed_files.h.
#include "os/sealed_int.h"

#include "base/memory.h"

#include <errno.h>

#define COPY_BYTES ((size_t)1 << 20)
#define SYNC_BYTES ((uint64_t)4 << 20) /* a longer sync would hold up commits */
#define DRAFT_NAME "rewrite.draft"

typedef struct Rewrite {
    SealedFiles *sealed;
    const char *folder, *draft_path, *path;
    File *source, *draft;
} Rewrite;

static Status fail_open(Ctx *ctx, int error, const char *path)
{
    return error_raise(ctx, files_status(error), "could not open file \"%s\": error %d", path,
                       error);
}

static void remove_draft(const Rewrite *rewrite)
{
    Files *below = rewrite->sealed->below;

    (void)below->ops->unlink(below, rewrite->draft_path);
}

static void finish(Rewrite *rewrite)
{
    file_close(rewrite->source);
    if (rewrite->draft) {
        file_close(rewrite->draft);
        remove_draft(rewrite);
    }
    rewrite->source = rewrite->draft = NULL;
}

static Status copy_to_draft(Ctx *ctx, Rewrite *rewrite, bool is_journal)
{
    Status st = OK;
    uint32_t flags = FILE_WRITE | FILE_CREATE | FILE_EXCLUSIVE | (is_journal ? FILE_JOURNAL : 0);
    char *buffer = mem_alloc(COPY_BYTES);
    int error = sealed_open(rewrite->sealed, rewrite->draft_path, flags, &rewrite->draft);
    size_t got = COPY_BYTES;

    if (error)
        TRY(fail_open(ctx, error, rewrite->draft_path));
    for (uint64_t at = 0; got == COPY_BYTES; at += got) {
        TRY(keyset_check_cancel(ctx, rewrite->sealed->keys));
        if (at && at % SYNC_BYTES == 0)
            TRY(file_sync_data(ctx, rewrite->draft));
        TRY(file_read_some(ctx, rewrite->source, buffer, COPY_BYTES, at, &got));
        if (got)
            TRY(file_write(ctx, rewrite->draft, buffer, got, at));
    }
    TRY(file_sync(ctx, rewrite->draft));
done:
    mem_free(buffer);
    return st;
}

/* *out NULL: the file is gone, empty, a folder, or not under an old key of this set. */
static Status open_if_old(Ctx *ctx, SealedFiles *sealed, const char *path, File **out)
{
    int error = sealed_open(sealed, path, FILE_READ, out);

    if (error) {
        *out = NULL;
        return error == ENOENT || error == EISDIR || error == EBADMSG ? OK
                                                                      : fail_open(ctx, error, path);
    }
    const DataKey *key = ((SealedFile *)*out)->key;
    if (!key || key == keyset_newest(sealed->keys)) {
        file_close(*out);
        *out = NULL;
    }
    return OK;
}

/* REQUIRES(names, for writing). */
static SealedFile *find_writer_locked(SealedFiles *sealed, const uint8_t *salt)
{
    for (SealedFile *file = sealed->writers; file; file = file->next) {
        rwlock_lock_read(&file->lock);
        bool found = file->cipher && memcmp(file->salt, salt, CIPHER_SALT_BYTES) == 0;
        rwlock_unlock(&file->lock);
        if (found)
            return file;
    }
    return NULL;
}

#define SWAP(a, b, field)                         \
    do {                                          \
        __typeof__((a)->field) kept = (a)->field; \
        (a)->field = (b)->field;                  \
        (b)->field = kept;                        \
    } while (0)

/* The draft's handle is left with the old file, to which it must not append when it closes. */
static void hand_over(SealedFile *draft, SealedFile *writer)
{
    SWAP(writer, draft, below);
    SWAP(writer, draft, cipher);
    memcpy(writer->salt, draft->salt, sizeof writer->salt);
    writer->key = draft->key;
    writer->mark = draft->mark;
    writer->end = draft->end;
    writer->synced = writer->bytes = draft->bytes;
    writer->loaded = true;
    strbuf_clear(&writer->text);
    draft->writable = false;
}

/* REQUIRES(names, for writing). */
static Status replace_journal_locked(Ctx *ctx, Rewrite *rewrite)
{
    Status st = OK;
    Files *below = rewrite->sealed->below;
    SealedFile *writer = find_writer_locked(rewrite->sealed, ((SealedFile *)rewrite->source)->salt);

    if (writer)
        rwlock_lock_write(&writer->lock);
    TRY(copy_to_draft(ctx, rewrite, true));
    SealedFile *draft = (SealedFile *)rewrite->draft;
    if (writer && writer->loaded && writer->bytes != draft->bytes)
        FAIL(ctx, E_DATA_CORRUPTED, "file \"%s\" lacks bytes that were written", rewrite->path);
    TRY(files_rename(ctx, below, rewrite->draft_path, rewrite->path));
    st = files_sync_dir(ctx, below, rewrite->folder);
    if (writer) {
        hand_over(draft, writer);
        writer->name_in_doubt = st != OK;
    }
    file_close(rewrite->draft); /* its last frame, before anybody can open it for writing */
    rewrite->draft = NULL;
done:
    if (writer)
        rwlock_unlock(&writer->lock);
    return st;
}

/* REQUIRES(names, for writing). Leaves a file that has changed for the next pass. */
static Status replace_locked(Ctx *ctx, Rewrite *rewrite)
{
    Status st = OK;
    SealedFiles *sealed = rewrite->sealed;

    file_close(rewrite->source);
    TRY(open_if_old(ctx, sealed, rewrite->path, &rewrite->source));
    SealedFile *source = (SealedFile *)rewrite->source;
    if (!source || memcmp(source->salt, sealed->watched, sizeof sealed->watched) != 0)
        goto done;
    if (source->form == SEALED_JOURNAL) {
        TRY(replace_journal_locked(ctx, rewrite));
    } else if (!sealed->watched_was_opened) {
        TRY(files_rename(ctx, sealed->below, rewrite->draft_path, rewrite->path));
        TRY(files_sync_dir(ctx, sealed->below, rewrite->folder));
    }
done:
    return st;
}

static Status rekey_file(Ctx *ctx, Rewrite *rewrite)
{
    Status st = OK;
    SealedFiles *sealed = rewrite->sealed;

    TRY(open_if_old(ctx, sealed, rewrite->path, &rewrite->source));
    SealedFile *source = (SealedFile *)rewrite->source;
    if (!source)
        goto done;
    rwlock_lock_write(&sealed->names);
    memcpy(sealed->watched, source->salt, sizeof sealed->watched);
    sealed->watched_was_opened = false;
    bool is_written = find_writer_locked(sealed, source->salt) != NULL;
    rwlock_unlock(&sealed->names);
    if (source->form == SEALED_PAGES && is_written)
        goto done;
    if (source->form == SEALED_PAGES)
        TRY(copy_to_draft(ctx, rewrite, false));
    TRY(keyset_begin_replace(ctx, sealed->keys));
    rwlock_lock_write(&sealed->names);
    st = replace_locked(ctx, rewrite);
    rwlock_unlock(&sealed->names);
    keyset_end_replace(sealed->keys);
done:
    return st;
}

Status sealed_files_is_sealed(Ctx *ctx, Files *below, const char *path, bool *out)
{
    char magic[sizeof SEALED_MAGIC - 1];
    File *file = NULL;
    size_t got = 0;
    Status st = file_open(ctx, below, path, FILE_READ, &file);

    if (st == OK)
        st = file_read_some(ctx, file, magic, sizeof magic, 0, &got);
    *out = got == sizeof magic && memcmp(magic, SEALED_MAGIC, sizeof magic) == 0;
    file_close(file);
    return st;
}

static Status encrypt_file(Ctx *ctx, Rewrite *rewrite, bool is_journal)
{
    Status st = OK;
    Files *below = rewrite->sealed->below;
    char magic[sizeof SEALED_MAGIC - 1];
    size_t got = 0;

    TRY(file_open(ctx, below, rewrite->path, FILE_READ, &rewrite->source));
    TRY(file_read_some(ctx, rewrite->source, magic, sizeof magic, 0, &got));
    if (got == 0)
        goto done;
    if (got == sizeof magic && memcmp(magic, SEALED_MAGIC, sizeof magic) == 0) {
        int error = sealed_open(rewrite->sealed, rewrite->path, FILE_READ, &rewrite->draft);
        if (!error)
            goto done;        /* by an earlier attempt */
        if (error != EBADMSG) /* it may be encrypted, and must not be again */
            TRY(fail_open(ctx, error, rewrite->path));
    }
    TRY(copy_to_draft(ctx, rewrite, is_journal));
    TRY(files_rename(ctx, below, rewrite->draft_path, rewrite->path));
done:
    return st;
}

/* `is_journal` NULL: the files are encrypted already. */
static Status rewrite_folder(Ctx *ctx, Files *files, const char *folder,
                             bool (*is_journal)(const char *name))
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "rewrite");
    Rewrite rewrite = {.sealed = (SealedFiles *)files,
                       .folder = folder,
                       .draft_path = scope_printf(scope, "%s/" DRAFT_NAME, folder)};
    char **names;
    uint32_t count;

    remove_draft(&rewrite);
    TRY(files_list(ctx, scope, files, folder, &names, &count));
    for (uint32_t i = 0; i < count && st == OK; i++) {
        rewrite.path = scope_printf(scope, "%s/%s", folder, names[i]);
        st = is_journal ? encrypt_file(ctx, &rewrite, is_journal(names[i]))
                        : rekey_file(ctx, &rewrite);
        finish(&rewrite);
    }
    if (st == OK)
        st = files_sync_dir(ctx, files, folder);
done:
    scope_close(scope);
    return st;
}

Status sealed_files_rekey(Ctx *ctx, Files *files, const char *folder)
{
    return rewrite_folder(ctx, files, folder, NULL);
}

Status sealed_files_encrypt(Ctx *ctx, Files *files, const char *folder,
                            bool (*is_journal)(const char *name))
{
    return rewrite_folder(ctx, files, folder, is_journal);
}

/* REQUIRES(names, for writing). */
static Status count_in_folder_locked(Ctx *ctx, Scope *scope, SealedFiles *sealed,
                                     const char *folder, uint32_t *out)
{
    Status st = OK;
    char **names;
    uint32_t count;
    File *file;

    TRY(files_list(ctx, scope, sealed->below, folder, &names, &count));
    for (uint32_t i = 0; i < count; i++) {
        TRY(open_if_old(ctx, sealed, scope_printf(scope, "%s/%s", folder, names[i]), &file));
        *out += file != NULL;
        file_close(file);
    }
done:
    return st;
}

Status sealed_files_count_old(Ctx *ctx, Files *files, const char *const *folders, uint32_t *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "old files");
    SealedFiles *sealed = (SealedFiles *)files;

    *out = 0;
    rwlock_lock_write(&sealed->names); /* a file that is being renamed would be missed */
    for (SealedFile *file = sealed->writers; file; file = file->next) {
        rwlock_lock_read(&file->lock); /* waits for a header that is being written */
        rwlock_unlock(&file->lock);
    }
    for (const char *const *folder = folders; *folder && st == OK; folder++)
        st = count_in_folder_locked(ctx, scope, sealed, *folder, out);
    rwlock_unlock(&sealed->names);
    /* A crash must not bring back a file that was removed. */
    for (const char *const *folder = folders; *folder && st == OK; folder++)
        st = files_sync_dir(ctx, files, *folder);
    scope_close(scope);
    return st;
}
