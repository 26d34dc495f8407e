// SPDX-License-Identifier: Apache-2.0
//
// Recovery of a sharded cluster from one survivor. Each of its replicas is recovered by itself, its
// prepared transactions are decided by the records of the home group, the commit logs and the sets
// before it (SHARD-10), it gets the promises that it lacks, and all are merged. One thread.
#include "bucket/bucket.h"
#include "node/node.h"
#include "shard/backup/merge.h"
#include "shard/set/promises.h"

typedef struct Recovery {
    const ShardRestore *shards;
    const Node *home;
} Recovery;

static const _Atomic Timestamp keeps_everything;

/* What the groups so far have recorded. */
typedef struct Outcomes {
    Scope *scope;
    const SetTable *table;
    Storage *storage;  /* that is being read */
    WriteSet *records; /* their rows are their timestamps */
    PromisedList promised[SETS_MAX];
} Outcomes;

static Status note_record(Ctx *ctx, Outcomes *self, Str key, Str row, Timestamp ts)
{
    CommitRecord record = commit_record_parse(row);

    for (Promise promise; commit_record_next_promise(&record, &promise);) {
        if (cluster_incarnation(promise.term) == self->table->sets[promise.set].incarnation)
            array_push(self->scope, &self->promised[promise.set],
                       (PromisedWrites){ts, str_copy(self->scope, promise.image)});
    }
    return writeset_put(ctx, self->records, RELATION_SHARD_OUTCOMES, key,
                        str_make((const char *)&ts, sizeof ts), TIMESTAMP_MAX);
}

static Status add_record(Ctx *ctx, void *arg, Str key, Str row)
{
    Outcomes *self = arg;
    Timestamp ts;
    bool is_live;
    Status st = storage_newest(ctx, self->storage, RELATION_SHARD_OUTCOMES, key, &ts, &is_live);

    return st == OK ? note_record(ctx, self, key, row, ts) : st;
}

static Status add_records(Ctx *ctx, Outcomes *self, Storage *storage)
{
    self->storage = storage;
    return rows_each(ctx, storage, &(KeyPlace){.relation = RELATION_SHARD_OUTCOMES}, add_record,
                     self);
}

/* A commit log's prepared record stays prepared, since a commit would lose its timestamp. */
static Status add_prepared_record(Ctx *ctx, Outcomes *self, const WriteSet *writes, Timestamp ts)
{
    Status st = OK;
    WriteIter *iter = writeset_iter_new(self->scope, writes);

    for (WriteItem item; st == OK && writeset_iter_next(iter, &item);) {
        if (item.relation == RELATION_SHARD_OUTCOMES)
            st = note_record(ctx, self, item.key, item.row, ts);
    }
    return st;
}

static Status decide_prepares(Ctx *ctx, Outcomes *self, Node *node, bool is_log)
{
    Participant participant = {.node = node};
    Status st = prepares_restore(ctx, &participant);

    while (participant.order.entries) {
        Prepare *prepare = (Prepare *)participant.order.entries;
        ByteReader record = {0};

        if (st == OK && prepare->txn &&
            writeset_get(self->records, RELATION_SHARD_OUTCOMES, txn_name_key(&prepare->entry.name),
                         &record.rest) == WRITE_ROW) {
            WriteSet *writes = txn_branch_writes(prepare->txn);
            Timestamp ts = bytes_take_u64(&record);

            st = is_log ? add_prepared_record(ctx, self, writes, ts)
                        : storage_commit(ctx, node->storage, writes, 0, NULL, NULL, &ts);
        }
        order_remove(&participant.order, &prepare->entry);
        prepare_free(prepare);
    }
    return st;
}

/* After the prepared transactions: one of those that wrote the same row came first. */
static Status install_promises(Ctx *ctx, PromisedList *list, Storage *storage)
{
    Timestamp installed_ts, ts;
    Status st = promises_read_installed(ctx, storage, &installed_ts);

    promised_list_sort(list);
    for (uint32_t i = 0; st == OK && i < list->count; i++) {
        if (list->data[i].ts <= installed_ts)
            continue;
        WriteSet *writes = writeset_new();

        st = promised_writes_decode(ctx, &list->data[i], writes);
        if (st == OK)
            st = storage_commit(ctx, storage, writes, 0, NULL, NULL, &ts);
        writeset_free(writes);
    }
    return st;
}

static Status copy_set(Ctx *ctx, const Node *home, Merge *merge, SetId id, Outcomes *outcomes)
{
    Status st = OK;
    Settings *settings = settings_copy(home->settings);
    char *dir = mem_printf("%s/" NODE_SETS_DIR "/%u", home->dir, id);
    bool is_log = outcomes->table->sets[id].policy.is_log, is_found;
    Node *node = NULL;
    LogPoint end;

    TRY(settings_set(ctx, settings, SETTING_DATA_DIRECTORY, str_from(dir)));
    TRY(bucket_clear_settings(ctx, settings));
    TRY(node_is_cluster_member(ctx, dir, &is_found));
    if (is_found) /* else an earlier attempt has recovered it */
        TRY(cluster_recover(ctx, settings, false, NULL, &end));
    TRY(node_open(ctx, &(NodeOptions){.dir = dir, .settings = settings, .replica = true}, &node));
    TRY(node_promote(ctx, node));
    txn_manager_follow_horizon(node->txns, &keeps_everything);
    TRY(decide_prepares(ctx, outcomes, node, is_log));
    TRY(add_records(ctx, outcomes, node->storage));
    if (is_log)
        goto done;
    TRY(install_promises(ctx, &outcomes->promised[id], node->storage));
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
        const SetInfo *set = &table->sets[id];
        const char *problem = NULL;

        if (is_used[id] || (set->policy.is_log && set_may_have_rows(set)))
            TRY(examine_replica(ctx, self, id, set, &exists[id], &problem));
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
    Outcomes outcomes = {
        .scope = scope_open(NULL, "outcomes"), .table = table, .records = writeset_new()};
    bool exists[SETS_MAX] = {0};
    Status st = add_records(ctx, &outcomes, self->home->storage);

    if (st == OK)
        st = check_replicas(ctx, self, table, is_used, exists);
    for (SetId id = 1; st == OK && id < SETS_MAX; id++) {
        if (exists[id] && table->sets[id].policy.is_log)
            st = copy_set(ctx, self->home, merge, id, &outcomes);
    }
    for (SetId id = 1; st == OK && id < SETS_MAX; id++) {
        if (exists[id] && !table->sets[id].policy.is_log)
            st = copy_set(ctx, self->home, merge, id, &outcomes);
    }
    writeset_free(outcomes.records);
    scope_close(outcomes.scope);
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
