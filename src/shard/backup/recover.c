// SPDX-License-Identifier: Apache-2.0
//
// Recovery of a sharded cluster from one survivor. Each of its replicas is recovered by itself, its
// prepared transactions are decided by the records of the home group and of the sets before it
// (SHARD-10), and all are merged. One thread.
#include "node/node.h"
#include "shard/backup/merge.h"
#include "shard/set/participant.h"

static const _Atomic Timestamp keeps_everything;

static Status add_record(Ctx *ctx, void *records, Str key, Str row)
{
    return writeset_put(ctx, records, RELATION_SHARD_OUTCOMES, key, row, TIMESTAMP_MAX);
}

static Status add_records(Ctx *ctx, Storage *storage, WriteSet *records)
{
    return rows_each(ctx, storage, &(KeyPlace){.relation = RELATION_SHARD_OUTCOMES}, add_record,
                     records);
}

static Status decide_prepares(Ctx *ctx, const WriteSet *records, Node *node)
{
    Participant participant = {.node = node};
    Status st = prepares_restore(ctx, &participant);

    while (participant.order.entries) {
        Prepare *prepare = (Prepare *)participant.order.entries;
        Timestamp ts;
        Str row;

        if (st == OK && prepare->txn &&
            writeset_get(records, RELATION_SHARD_OUTCOMES, txn_name_key(&prepare->entry.name),
                         &row) == WRITE_ROW)
            st = storage_commit(ctx, node->storage, txn_branch_writes(prepare->txn), 0, NULL, NULL,
                                &ts);
        order_remove(&participant.order, &prepare->entry);
        prepare_free(prepare);
    }
    return st;
}

static Status copy_set(Ctx *ctx, const Node *home, Merge *merge, SetId id, WriteSet *records)
{
    Status st = OK;
    Settings *settings = settings_copy(home->settings);
    char *dir = mem_printf("%s/" NODE_SETS_DIR "/%u", home->dir, id);
    Node *node = NULL;
    bool is_found;
    LogPoint end;

    TRY(settings_set(ctx, settings, SETTING_DATA_DIRECTORY, str_from(dir)));
    TRY(node_is_cluster_member(ctx, dir, &is_found));
    if (is_found) /* else an earlier attempt has recovered it */
        TRY(cluster_recover(ctx, settings, false, NULL, &end));
    TRY(node_open(ctx, &(NodeOptions){.dir = dir, .settings = settings, .replica = true}, &node));
    TRY(node_promote(ctx, node));
    txn_manager_follow_horizon(node->txns, &keeps_everything);
    TRY(decide_prepares(ctx, records, node));
    TRY(add_records(ctx, node->storage, records));
    TRY(merge_copy_set(ctx, merge, id, node->storage));
done:
    node_close_fast(node);
    settings_free(settings);
    mem_free(dir);
    return st;
}

static Status check_replica(Ctx *ctx, const char *home_dir, SetId id)
{
    char *dir = mem_printf("%s/" NODE_SETS_DIR "/%u", home_dir, id);
    bool exists = false;
    Status st = files_exists(ctx, files_os(), dir, &exists);

    if (st == OK && !exists) {
        st =
            error_raise(ctx, E_CONFIG_FILE, "this node has no replica of the shards in set %u", id);
        error_hint(
            ctx,
            "Copy \"%s\" from another stopped node and repeat the command, or restore a backup.",
            dir);
    }
    mem_free(dir);
    return st;
}

static Status copy_sets(Ctx *ctx, void *arg, Merge *merge, const SetTable *table UNUSED,
                        const bool *is_used)
{
    const Node *home = arg;
    WriteSet *records = writeset_new();
    Status st = add_records(ctx, home->storage, records);

    for (SetId id = 1; st == OK && id < SETS_MAX; id++)
        st = is_used[id] ? check_replica(ctx, home->dir, id) : OK;
    for (SetId id = 1; st == OK && id < SETS_MAX; id++)
        st = is_used[id] ? copy_set(ctx, home, merge, id, records) : OK;
    writeset_free(records);
    return st;
}

static Status finish(Ctx *ctx, Node *node)
{
    char *dir = mem_printf("%s/" NODE_SETS_DIR, node->dir);
    Status st = merge_shards(ctx, node, &(MergeSource){.arg = node, .copy_sets = copy_sets});

    if (st == OK)
        st = files_remove_tree(ctx, files_os(), dir);
    mem_free(dir);
    return st;
}

Status shard_recover(Ctx *ctx, const Settings *settings, bool dry_run, LogPoint *end)
{
    return cluster_recover(ctx, settings, dry_run, finish, end);
}
