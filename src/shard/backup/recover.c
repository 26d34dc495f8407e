// SPDX-License-Identifier: Apache-2.0
//
// Recovery of a sharded cluster from one survivor. Each of its replicas is recovered by itself, its
// prepared transactions are decided by the records of the home group and of the sets before it
// (SHARD-10), and all are merged. One thread.
#include "bucket/bucket.h"
#include "node/node.h"
#include "shard/backup/merge.h"
#include "shard/set/participant.h"

typedef struct Recovery {
    const ShardRestore *shards;
    const Node *home;
} Recovery;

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
    TRY(bucket_clear_settings(ctx, settings));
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

/* *problem is NULL if the node has a replica of the set's present incarnation. */
static Status examine_replica(Ctx *ctx, const Recovery *self, SetId id, const SetInfo *set,
                              bool *exists, const char **problem)
{
    Status st = OK;
    char *dir = mem_printf("%s/" NODE_SETS_DIR "/%u", self->home->dir, id);
    uint32_t incarnation = set->incarnation;
    bool is_member = false;

    TRY(files_exists(ctx, files_os(), dir, exists));
    if (*exists)
        TRY(node_is_cluster_member(ctx, dir, &is_member));
    if (is_member)
        TRY(cluster_read_incarnation(ctx, dir, &incarnation));
    *problem = !*exists                         ? "has no replica here"
               : incarnation < set->incarnation ? "has a replica that is older than a repair"
                                                : NULL;
done:
    mem_free(dir);
    return st;
}

static Status check_replicas(Ctx *ctx, const Recovery *self, const SetTable *table,
                             const bool *is_used, bool exists[SETS_MAX])
{
    Status st = OK;
    StrBuf problems = {0}, ids = {0};

    for (SetId id = 1; id < SETS_MAX; id++) {
        const char *problem = NULL;

        if (is_used[id])
            TRY(examine_replica(ctx, self, id, &table->sets[id], &exists[id], &problem));
        if (!problem || self->shards->is_stale[id])
            continue;
        strbuf_printf(&problems, "%sset %u %s", ids.len ? "; " : "", id, problem);
        strbuf_printf(&ids, "%s%u", ids.len ? "," : "", id);
    }
    if (ids.len == 0)
        goto done;
    st = error_raise(ctx, E_CONFIG_FILE, "%s", strbuf_c(&problems));
    error_hint(ctx,
               "Copy their directories in \"" NODE_SETS_DIR
               "\" from other stopped nodes and repeat the "
               "command, or restore a backup. With --stale-sets %s the other shards are recovered "
               "all the same.",
               strbuf_c(&ids));
done:
    strbuf_free(&problems);
    strbuf_free(&ids);
    return st;
}

static Status copy_sets(Ctx *ctx, void *arg, Merge *merge, const SetTable *table,
                        const bool *is_used)
{
    const Recovery *self = arg;
    WriteSet *records = writeset_new();
    bool exists[SETS_MAX] = {0};
    Status st = add_records(ctx, self->home->storage, records);

    if (st == OK)
        st = check_replicas(ctx, self, table, is_used, exists);
    for (SetId id = 1; st == OK && id < SETS_MAX; id++)
        st = exists[id] ? copy_set(ctx, self->home, merge, id, records) : OK;
    writeset_free(records);
    return st;
}

static Status finish(Ctx *ctx, void *shards, Node *node)
{
    char *dir = mem_printf("%s/" NODE_SETS_DIR, node->dir);
    Status st = merge_shards(
        ctx, node,
        &(MergeSource){.arg = &(Recovery){shards, node}, .copy_sets = copy_sets, .shards = shards});

    if (st == OK)
        st = files_remove_tree(ctx, files_os(), dir);
    mem_free(dir);
    return st;
}

static Status find_log_end(Ctx *ctx, const Settings *home, SetId id, LogPoint *out)
{
    Status st = OK;
    Settings *settings = settings_copy(home);
    char *dir = mem_printf("%s/" NODE_SETS_DIR "/%u",
                           settings_string(home, SETTING_DATA_DIRECTORY).ptr, id);
    bool is_member;

    TRY(node_is_cluster_member(ctx, dir, &is_member));
    TRY(settings_set(ctx, settings, SETTING_DATA_DIRECTORY, str_from(dir)));
    if (is_member)
        TRY(cluster_recover(ctx, settings, true, NULL, out));
done:
    settings_free(settings);
    mem_free(dir);
    return st;
}

Status shard_recover(Ctx *ctx, const Settings *settings, const ShardRestore *shards, bool dry_run,
                     RecoveredLogs *out)
{
    *out = (RecoveredLogs){0};
    Status st = cluster_recover(ctx, settings, dry_run, &(RecoverFinish){finish, (void *)shards},
                                out->ends);

    for (SetId id = 1; st == OK && dry_run && id < SETS_MAX; id++) {
        if (find_log_end(ctx, settings, id, &out->ends[id]) != OK)
            shards->warn(shards->arg, ctx->error.message);
        error_clear(ctx);
    }
    return st;
}
