// SPDX-License-Identifier: Apache-2.0
//
// BACKUP-2. A missing target is built beside its path and renamed. An existing one may be a mount
// point, so it is built in a subdirectory, whose presence keeps storage from opening the target.
// The next attempt removes what a killed one left. See staging.h.
#include "backup/staging.h"

#include "storage/export/checkpoint.h"

static bool is_config(const char *name)
{
    Str suffix = str_from(strrchr(name, '.'));

    return str_is(suffix, ".conf") || str_is(suffix, ".crt") || str_is(suffix, ".key") ||
           str_is(suffix, ".pem");
}

static Status check_empty(Ctx *ctx, const Staging *staging, bool allows_config)
{
    Status st = OK;
    char **names;
    uint32_t count;

    TRY(files_list(ctx, staging->scope, files_os(), staging->target, &names, &count));
    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(names[i], CHECKPOINT_STAGING_NAME) != 0 && strcmp(names[i], "lost+found") != 0 &&
            !(allows_config && is_config(names[i])))
            FAIL(ctx, E_DUPLICATE_FILE, "directory \"%s\" is not empty", staging->target);
    }
done:
    return st;
}

static void release(void *arg)
{
    Staging *staging = arg;
    Ctx ctx = {0};

    if (staging->root && files_remove_tree(&ctx, files_os(), staging->root) != OK)
        error_clear(&ctx); /* the next attempt removes it */
    file_close(staging->lock);
}

Status staging_open(Ctx *ctx, Scope *scope, const char *target, bool allows_config, Staging **out)
{
    Status st = OK;
    Staging *staging = *out = scope_new(scope, Staging);
    size_t length = strlen(target);
    bool locked = false;

    while (length > 1 && target[length - 1] == '/')
        length--;
    staging->scope = scope;
    staging->target = scope_strndup(scope, target, length);
    scope_defer(scope, release, staging);
    TRY(files_exists(ctx, files_os(), staging->target, &staging->is_inside));
    if (staging->is_inside)
        TRY(check_empty(ctx, staging, allows_config));
    const char *root = scope_printf(scope, "%s%c" CHECKPOINT_STAGING_NAME, staging->target,
                                    staging->is_inside ? '/' : '.');
    TRY(files_make_dir(ctx, files_os(), root));
    TRY(file_open(ctx, files_os(), scope_printf(scope, "%s/lock", root), FILE_WRITE | FILE_CREATE,
                  &staging->lock));
    TRY(file_lock(ctx, staging->lock, &locked));
    if (!locked)
        FAIL(ctx, E_OBJECT_IN_USE, "another process is restoring into \"%s\"", staging->target);
    staging->root = root;
    staging->dir = scope_printf(scope, "%s/data", root);
    TRY(files_remove_tree(ctx, files_os(), staging->dir));
done:
    return st;
}

Status staging_commit(Ctx *ctx, Staging *staging)
{
    Status st = OK;
    Scope *scope = staging->scope;
    Files *files = files_os();
    const char *root = staging->root;
    char **names;
    uint32_t count;

    if (!staging->is_inside) {
        TRY(files_rename(ctx, files, staging->dir, staging->target));
        return files_sync_dir(ctx, files, scope_printf(scope, "%s/..", staging->target));
    }
    TRY(files_list(ctx, scope, files, staging->dir, &names, &count));
    TRY(files_sync_dir(ctx, files, staging->target));
    staging->root = NULL; /* if a move fails, the root must stay to mark the target */
    for (uint32_t i = 0; i < count; i++)
        TRY(files_rename(ctx, files, scope_printf(scope, "%s/%s", staging->dir, names[i]),
                         scope_printf(scope, "%s/%s", staging->target, names[i])));
    TRY(files_sync_dir(ctx, files, staging->target));
    TRY(files_remove_tree(ctx, files, root));
    TRY(files_sync_dir(ctx, files, staging->target));
done:
    return st;
}
