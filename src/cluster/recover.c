// SPDX-License-Identifier: Apache-2.0
//
// Recovery from a lost majority. A survivor's log may end with entries that the lost nodes had
// committed and acknowledged, so all of it is applied. Removing the state file is the last step;
// until then the command can be repeated. One thread.
#include "cluster/cluster_int.h"
#include "storage/export/checkpoint.h"
#include "storage/export/timeline.h"

static Status apply_log(Ctx *ctx, Node *node, RaftLog *log)
{
    Status st = OK;
    Storage *storage = node_storage(node);
    uint64_t last = raftlog_last_index(log);
    RaftLogCursor cursor = {0};
    RaftEntry entry;

    for (uint64_t index = raftlog_restart_point(log, storage_installed_ts(storage), last).index;
         index < last; index++) {
        TRY(raftlog_read(ctx, log, &cursor, index + 1, &entry));
        TRY(engine_apply_entry(ctx, node, &entry));
    }
    TRY(checkpoint_sync_log(ctx, storage));
done:
    raftlog_cursor_close(&cursor);
    return st;
}

static Status remove_log(Ctx *ctx, Scope *scope, const RaftLogOptions *disk, RaftLog **log)
{
    Status st = OK;
    const char *raft_dir = scope_printf(scope, "%s/" NODE_RAFT_DIR, disk->dir);
    /* By way of another name, since a Raft log without its state file counts as damage. */
    const char *removed = scope_printf(scope, "%s.removed", raft_dir);
    DirectoryRole old;

    raftlog_close(*log);
    *log = NULL;
    TRY(role_read(ctx, scope, disk->dir, &old));
    Attachment attachment = old.is_copy ? ATTACHMENT_DETACH : ATTACHMENT_KEEP;
    TRY(role_write(ctx, disk->dir,
                   &(DirectoryRole){.archive = old.archive,
                                    .has_seen_archive = old.has_seen_archive,
                                    .pending.attachment = attachment}));
    TRY(files_remove_tree(ctx, disk->files, removed));
    TRY(files_rename(ctx, disk->files, raft_dir, removed));
    TRY(files_sync_dir(ctx, disk->files, disk->dir));
    TRY(files_remove_tree(ctx, disk->files, removed));
done:
    return st;
}

Status cluster_recover(Ctx *ctx, const Settings *settings, bool dry_run,
                       const RecoverFinish *finish, LogPoint *end)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "recover");
    RaftLogOptions disk = setup_disk(scope, settings);
    RaftLog *log = NULL;
    File *lock = NULL;
    Node *node = NULL;
    NodeState state;
    bool is_member;

    TRY(node_is_cluster_member(ctx, disk.dir, &is_member));
    if (!is_member)
        FAIL(ctx, E_CONFIG_FILE, "\"%s\" is not the data directory of a cluster node", disk.dir);
    TRY(setup_lock(ctx, scope, disk.dir, &lock));
    TRY(raftlog_open(ctx, &disk, &state, &log));
    *end = raftlog_point(log, raftlog_last_index(log));
    if (dry_run)
        goto done;
    TRY(engine_open_node(
        ctx, settings, disk.dir, log, (NodeCommons){0},
        (BucketMember){MEMBER_RECOVERED, .cluster_id = state.members.cluster_id, .id = state.id},
        &node));
    if (!node)
        FAIL(ctx, E_CONFIG_FILE, "this node never received the database; recover another one");
    /* From here on it may diverge, so the old cluster must refuse it even after a crash. */
    state.members.cluster_id++;
    TRY(raftlog_set_members(ctx, log, 0, &state.members));
    TRY(apply_log(ctx, node, log));
    TRY(node_promote(ctx, node));
    TRY(checkpoint_sync_log(ctx, node_storage(node)));
    if (finish)
        TRY(finish->run(ctx, finish->arg, node));
    CopyMark mark; /* commits may have been lost: backups need a new timeline */
    TRY(copy_mark_new(ctx, &mark));
    TRY(copy_mark_write(ctx, disk.dir, &mark));
    TRY(remove_log(ctx, scope, &disk, &log));
done:
    node_close(node);
    raftlog_close(log);
    file_close(lock);
    scope_close(scope);
    return st;
}

/* An only voter would commit the rest of its log at its next start. */
Status cluster_dissolve(Ctx *ctx, const Settings *settings, const RecoverFinish *check,
                        bool *is_done)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "dissolve");
    RaftLogOptions disk = setup_disk(scope, settings);
    RaftLog *log = NULL;
    File *lock = NULL;
    Node *node = NULL;
    NodeState state;
    bool is_member;

    *is_done = false;
    TRY(node_is_cluster_member(ctx, disk.dir, &is_member));
    if (!is_member)
        goto done;
    TRY(setup_lock(ctx, scope, disk.dir, &lock));
    TRY(raftlog_open(ctx, &disk, &state, &log));
    for (uint32_t i = 0; i < state.members.count; i++) {
        const Member *member = &state.members.members[i];

        if (member->id == state.id ? !member->is_voter
                                   : member->is_voter || !member->profile.read_only)
            goto done;
    }
    TRY(engine_open_node(ctx, settings, disk.dir, log, (NodeCommons){0},
                         (BucketMember){.cluster_id = state.members.cluster_id, .id = state.id},
                         &node));
    if (!node)
        goto done;
    TRY(apply_log(ctx, node, log));
    TRY(check->run(ctx, check->arg, node));
    TRY(remove_log(ctx, scope, &disk, &log));
    *is_done = true;
done:
    node_close_fast(node);
    raftlog_close(log);
    file_close(lock);
    scope_close(scope);
    return st == STATUS_ENOUGH ? OK : st;
}
