// SPDX-License-Identifier: Apache-2.0
//
// Connects a storage to its keyring. The keyring's file is what tells an encrypted directory from
// another: it is the first to be written, and neither kind is ever opened as the other.
#include "storage/storage_core.h"

#include "base/memory.h"
#include "os/clock.h"
#include "os/host.h"
#include "os/sealed_files.h"
#include "storage/export/retention.h"
#include "storage/keys/rotation.h"
#include "storage/rowfile/row_file.h"
#include "storage/storage_key.h"

/* How long re-encryption waits for files that are being written under an old key. */
#define WRITERS_WAIT_NS INT64_C(10000000000)
#define WRITERS_POLL_NS INT64_C(100000000)

Keyring *storage_keyring(const Storage *storage)
{
    return storage->keyring;
}

Status storage_check_converted(Ctx *ctx, Files *files, const char *dir)
{
    char *path = mem_printf("%s/" KEYRING_CONVERTING, dir);
    bool converting = false;
    Status st = files_exists(ctx, files, path, &converting);

    mem_free(path);
    if (st != OK || !converting)
        return st;
    error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE, "data directory \"%s\" is partly encrypted", dir);
    error_hint(ctx, "Run \"dbaspot encrypt\" again to finish.");
    return E_NOT_IN_PREREQUISITE_STATE;
}

Status storage_open_key(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "key");
    KeyringPlace place = {storage->raw_files, storage->dir, KEYRING_NAME, storage->options.keys};
    bool has_key = storage->options.keys.unwrap != NULL;
    bool encrypted, used;

    TRY(storage_check_converted(ctx, place.files, place.dir));
    TRY(files_exists(ctx, place.files, scope_printf(scope, "%s/" KEYRING_NAME, place.dir),
                     &encrypted));
    TRY(files_exists(ctx, place.files, scope_printf(scope, "%s/wos", place.dir), &used));
    if (encrypted && !has_key) {
        st = error_raise(ctx, E_CONFIG_FILE, "data directory \"%s\" is encrypted", storage->dir);
        error_hint(ctx, "Set encryption_key or encryption_key_file.");
        goto done;
    }
    if (!has_key)
        goto done;
    if (!encrypted && used) {
        st = error_raise(ctx, E_CONFIG_FILE,
                         "data directory \"%s\" is not encrypted, and a key was given",
                         storage->dir);
        error_hint(ctx, "Convert it with \"dbaspot encrypt\".");
        goto done;
    }
    TRY(encrypted ? keyring_open(ctx, &place, &storage->keyring)
                  : keyring_create(ctx, &place, &storage->keyring));
    keyring_prefer_wrapping_key(storage->keyring);
    storage->files = sealed_files_with_keys(storage->raw_files, keyring_keys(storage->keyring));
    storage->ros.files = storage->files;
done:
    scope_close(scope);
    return st;
}

/* Temporary files are left out: they do not outlive the process, which keeps retired keys. */
static Status rekey_files(Ctx *ctx, Storage *storage, uint32_t *left)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "rekey");
    const char *folders[] = {scope_printf(scope, "%s/wos", storage->dir), storage->ros.dir,
                             scope_printf(scope, RETENTION_DIR, storage->dir), NULL};

    TRY(files_make_dir(ctx, storage->files, folders[2]));
    for (size_t i = 0; folders[i]; i++)
        TRY(sealed_files_rekey(ctx, storage->files, folders[i]));
    TRY(sealed_files_count_old(ctx, storage->files, folders, left));
done:
    scope_close(scope);
    return st;
}

static Status reencrypt(Ctx *ctx, void *owner, bool *complete)
{
    Status st = OK;
    Storage *storage = owner;
    uint32_t left = 0;

    TRY(wal_rekey(ctx, storage->wal));
    /* Building them again costs no more than copying them, and a damaged one stops nothing. */
    TRY(row_files_discard_remote(ctx, storage));
    TRY(rekey_files(ctx, storage, &left));
    for (int64_t end_ns = clock_mono_ns() + WRITERS_WAIT_NS; left && clock_mono_ns() < end_ns;) {
        TRY(host_sleep_until(ctx, clock_mono_ns() + WRITERS_POLL_NS));
        TRY(keyset_check_cancel(ctx, keyring_keys(storage->keyring)));
        TRY(rekey_files(ctx, storage, &left));
    }
    *complete = left == 0;
done:
    return st;
}

void storage_allow_rotation(Storage *storage)
{
    if (storage->keyring && !storage->options.read_only)
        rotation_register(storage->keyring, reencrypt, storage);
}
