// SPDX-License-Identifier: Apache-2.0
//
// Encrypted log records are longer than plain ones, so the log is not converted. It is flushed up
// to its newest segment, which is empty and so valid under any key. See convert.h.
#include "storage/keys/convert.h"

#include "os/sealed_files.h"
#include "storage/export/retention.h"
#include "storage/storage_core.h"
#include "storage/wal/record.h"

Status convert_begin(Ctx *ctx, Storage *storage, KeyProvider provider)
{
    Status st = OK;
    KeyringPlace place = {storage->raw_files, storage->dir, KEYRING_CONVERTING, provider};
    Keyring *ring = NULL;

    ASSERT(!storage->keyring);
    TRY(storage_checkpoint(ctx, storage));
    LogPosition end = wal_end(storage->wal);
    if (log_offset(end) != sizeof(SegmentHeader)) /* opening found no room for a new segment */
        FAIL(ctx, E_DISK_FULL, "No space left on the device of \"%s\"", storage->dir);
    TRY(storage_set_flushed(ctx, storage, end, storage->last_ts)); /* KEYS-3 */
    TRY(keyring_create(ctx, &place, &ring));
done:
    keyring_close(ring);
    return st;
}

static Status remove_old_log(Ctx *ctx, Scope *scope, Files *files, const char *dir)
{
    Status st = OK;
    const char *newest = "";
    char **names;
    uint32_t count;

    TRY(files_list(ctx, scope, files, dir, &names, &count));
    for (uint32_t i = 0; i < count; i++) {
        if (strlen(names[i]) == 12 && strcmp(names[i] + 8, ".log") == 0)
            newest = names[i];
    }
    for (uint32_t i = 0; i < count; i++) {
        if (names[i] != newest)
            TRY(files_unlink(ctx, files, scope_printf(scope, "%s/%s", dir, names[i])));
    }
    TRY(files_sync_dir(ctx, files, dir));
done:
    return st;
}

/* As wos/rocks_shim.cc creates them. */
static bool is_journal_in_wos(const char *name)
{
    const char *extension = strrchr(name, '.');

    return !extension || strcmp(extension, ".sst") != 0;
}

static bool is_never_journal(const char *name UNUSED)
{
    return false;
}

Status convert_files(Ctx *ctx, Files *files, const char *dir, KeyProvider provider)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "convert");
    Keyring *ring = NULL;
    Files *sealed = NULL;

    TRY(keyring_open(ctx, &(KeyringPlace){files, dir, KEYRING_CONVERTING, provider}, &ring));
    sealed = sealed_files_with_keys(files, keyring_keys(ring));
    TRY(files_remove_tree(ctx, files, scope_printf(scope, RETENTION_DIR, dir)));
    TRY(files_remove_tree(ctx, files, scope_printf(scope, "%s/tmp", dir)));
    TRY(remove_old_log(ctx, scope, files, scope_printf(scope, "%s/log", dir)));
    TRY(sealed_files_encrypt(ctx, sealed, scope_printf(scope, "%s/wos", dir), is_journal_in_wos));
    TRY(sealed_files_encrypt(ctx, sealed, scope_printf(scope, "%s/ros", dir), is_never_journal));
    TRY(files_sync_dir(ctx, files, dir));
done:
    sealed_files_free(sealed);
    keyring_close(ring);
    scope_close(scope);
    return st;
}

Status convert_finish(Ctx *ctx, Files *files, const char *dir)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "convert");

    TRY(files_rename(ctx, files, scope_printf(scope, "%s/" KEYRING_CONVERTING, dir),
                     scope_printf(scope, "%s/" KEYRING_NAME, dir)));
    TRY(files_sync_dir(ctx, files, dir));
done:
    scope_close(scope);
    return st;
}
