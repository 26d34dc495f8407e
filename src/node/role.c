// SPDX-License-Identifier: Apache-2.0
//
// A copy gets the mark of storage/export/timeline.h before its role is stamped anew, so a crash in
// between only repeats the step. See role.h.
#include "node/role.h"

#include "bucket/bucket.h"
#include "session/node_state.h"
#include "storage/export/timeline.h"

Status node_role_find(Ctx *ctx, Scope *scope, const char *dir, DirectoryRole *out)
{
    Status st = OK;
    bool has_data = false, has_bucket = false;
    CopyMark mark;

    TRY(role_read(ctx, scope, dir, out));
    if (!out->is_stored &&
        files_exists(ctx, files_os(), scope_printf(scope, "%s/wos", dir), &has_data) != OK)
        error_clear(ctx); /* opening the directory reports what is wrong with its path */
    if (!has_data)
        goto done;
    /* A restore that was never opened has the same mark. Taking it for a standby loses nothing. */
    TRY(copy_mark_read(ctx, dir, &mark));
    TRY(bucket_is_attached(ctx, dir, &has_bucket));
    TRY(node_is_cluster_member(ctx, dir, &out->is_member));
    out->is_standby = mark.id && !has_bucket && !out->is_member;
done:
    return st;
}

/* The directory will start a timeline of its own. A standby gets a slot of its own too. */
static Status mark_as_copy(Ctx *ctx, const char *dir)
{
    Status st = OK;
    CopyMark old, mark;

    TRY(copy_mark_read(ctx, dir, &old));
    TRY(copy_mark_new(ctx, &mark));
    mark.base_ts = old.base_ts;
    TRY(copy_mark_write(ctx, dir, &mark));
done:
    return st;
}

Status node_role_adopt(Ctx *ctx, Node *node, DirectoryRole *role)
{
    Status st = OK;
    bool has_branch = false;

    if (role->is_stored && !role->is_copy)
        return OK;
    /* A copy gets its original's branch only by force, and then replaces the original. */
    TRY(bucket_is_attached(ctx, node->dir, &has_branch));
    if (role->is_copy && !has_branch) {
        TRY(mark_as_copy(ctx, node->dir));
        role->pending.attachment = role->is_standby ? ATTACHMENT_KEEP : ATTACHMENT_DETACH;
    }
    TRY(role_write(ctx, node->dir, role));
done:
    return st;
}

static bool clear_pending(DirectoryRole *role, const void *arg UNUSED)
{
    role->pending = (AttachmentChange){0};
    role->was_promoted = false;
    return true;
}

Status node_role_settle(Ctx *ctx, Node *node)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "role");
    DirectoryRole role = {0};

    if (node->dir)
        TRY(role_read(ctx, scope, node->dir, &role));
    if (role.pending.attachment == ATTACHMENT_KEEP)
        goto done;
    TRY(attachment_change(ctx, node->storage, role.pending));
    TRY(role_change(ctx, node->dir, clear_pending, NULL));
done:
    scope_close(scope);
    return st;
}

// --- commands -----------------------------------------------------------------------------------

static void close_file(void *file)
{
    file_close(file);
}

/* The directory stays locked until the scope closes. */
static Status open_role(Ctx *ctx, Scope *scope, const char *dir, DirectoryRole *out)
{
    Status st = OK;
    bool has_data = false, is_locked = false;
    File *lock;

    TRY(files_exists(ctx, files_os(), scope_printf(scope, "%s/wos", dir), &has_data));
    if (!has_data)
        FAIL(ctx, E_UNDEFINED_FILE, "\"%s\" holds no database", dir);
    TRY(file_open(ctx, files_os(), scope_printf(scope, "%s/" STORAGE_LOCK_NAME, dir),
                  FILE_WRITE | FILE_CREATE, &lock));
    scope_defer(scope, close_file, lock);
    TRY(file_lock(ctx, lock, &is_locked));
    if (!is_locked) {
        st = error_raise(ctx, E_LOCK_FILE_EXISTS,
                         "data directory \"%s\" is already in use by another process", dir);
        error_hint(ctx, "Give the server's URL instead of --data.");
        goto done;
    }
    TRY(node_role_find(ctx, scope, dir, out));
done:
    return st;
}

Status node_attach_directory(Ctx *ctx, const char *dir)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "attach");
    DirectoryRole role;

    TRY(open_role(ctx, scope, dir, &role));
    if (!role.is_member && !role.is_standby) {
        /* On a new timeline it cannot mix its commits with those of an original that still runs. */
        TRY(mark_as_copy(ctx, dir));
        role.pending.attachment = ATTACHMENT_ATTACH;
    }
    TRY(role_write(ctx, dir, &role));
done:
    scope_close(scope);
    return st;
}

Status node_promote_directory(Ctx *ctx, const char *dir, bool is_forced)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "promote");
    DirectoryRole role;

    TRY(open_role(ctx, scope, dir, &role));
    if (!role.is_standby)
        FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "\"%s\" is not a standby's directory", dir);
    if (!is_forced)
        TRY(role_check_promotion(ctx, &role, NULL));
    TRY(mark_as_copy(ctx, dir));
    role.is_standby = role.follows_shards = false;
    role.was_promoted = true;
    /* Nothing shows here that the primary has stopped. */
    role.pending.attachment = ATTACHMENT_DETACH;
    TRY(role_write(ctx, dir, &role));
done:
    scope_close(scope);
    return st;
}
