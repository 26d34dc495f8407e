// SPDX-License-Identifier: Apache-2.0
//
// Restores the home group, then one set at a time beside it, and copies each set's pieces into
// ordinary relations. The tables keep their options, so a cluster that is founded from the result
// shards them again. See cluster_backup.h.
#include "backup/parts.h"
#include "catalog/table_shards.h"
#include "shard/backup/cluster_backup.h"
#include "shard/coord/shard_map.h"
#include "shard/shard_int.h"

#define COMMIT_BYTES ((size_t)4 << 20)

typedef struct Copied {
    const ShardMap *map;
    RelationId to;
} Copied;

typedef struct Merge {
    Repository *repository;
    const RestoreOptions *options;
    Meter *meter;
    Timestamp ts;
    bool is_beyond_archive; /* `ts` was lowered to what every set's archive has */

    Scope *scope; /* of one attempt, as is the rest */
    Ctx *ctx;
    Node *node;
    Txn *txn;
    Catalog *catalog;
    ARRAY(Copied) relations;
    bool is_used[SETS_MAX];
    WriteSet *rows;
    RelationId relation; /* that is being written */
} Merge;

static Status plan_relation(Merge *merge, RelationId relation, RelationId *to)
{
    Status st = OK;
    ShardMap *map;
    Str row = {0};
    bool found;

    TRY(rows_get(merge->ctx, merge->scope, merge->node->storage,
                 &(KeyPlace){RELATION_SHARD_MAP, relation_key(&relation)}, &row, &found));
    TRY(shard_map_decode(merge->ctx, merge->scope, row, &map));
    *to = catalog_new_relation_id(merge->catalog);
    array_push(merge->scope, &merge->relations, (Copied){map, *to});
    for (uint32_t i = 0; i < map->count; i++)
        merge->is_used[map->shards[i].set] = true;
done:
    return st;
}

static bool plan_table(void *arg, const Object *object)
{
    Status st = OK;
    Merge *merge = arg;
    const Table *table = (const Table *)object;
    RelationId *ids;

    if (!relation_is_sharded(table->relation_id))
        return true;
    for (uint32_t i = 0, count = table_relations(merge->scope, table, &ids); i < count; i++)
        TRY(plan_relation(merge, ids[i], &ids[i]));
    TRY(table_put_relocated(merge->ctx, merge->catalog, table, ids));
done:
    return st == OK;
}

static Status commit_rows(Ctx *ctx, Merge *merge)
{
    size_t bytes = writeset_bytes(merge->rows);
    Timestamp ts;
    Status st = storage_commit(ctx, merge->node->storage, merge->rows, 0, NULL, NULL, &ts);

    merge->meter->total_bytes += bytes;
    return st == OK ? meter_advance(ctx, merge->meter, bytes, 0) : st;
}

static Status copy_row(Ctx *ctx, void *arg, Str key, Str row)
{
    Merge *merge = arg;
    Status st = writeset_put(ctx, merge->rows, merge->relation, key, row, TIMESTAMP_MAX);

    return st == OK && writeset_bytes(merge->rows) >= COMMIT_BYTES ? commit_rows(ctx, merge) : st;
}

static Status merge_set(Ctx *ctx, Merge *merge, SetId set, Repository *part)
{
    Status st = OK;
    RestoreOptions options = {.dir = scope_printf(merge->scope, "%s/set", merge->node->dir),
                              .at_ts = merge->ts,
                              .settings = merge->options->settings};
    RestoreResult result;
    Node *node = NULL;

    merge->meter->done_bytes = 0;
    TRY(backup_restore(ctx, part, &options, merge->meter, &result));
    TRY(node_open(ctx,
                  &(NodeOptions){.dir = options.dir, .settings = options.settings, .replica = true},
                  &node));
    for (uint32_t i = 0; i < merge->relations.count; i++) {
        const ShardMap *map = merge->relations.data[i].map;
        merge->relation = merge->relations.data[i].to;
        for (uint32_t k = 0; k < map->count; k++) {
            if (map->shards[k].set == set)
                TRY(rows_each(ctx, node->storage, &(KeyPlace){.relation = map->shards[k].piece},
                              copy_row, merge));
        }
    }
    TRY(commit_rows(ctx, merge));
done:
    node_close_fast(node);
    return st == OK ? files_remove_tree(ctx, files_os(), options.dir) : st;
}

static Status merge_sets(Ctx *ctx, Merge *merge, const SetTable *table)
{
    Status st = OK;
    Repository *parts[SETS_MAX] = {0};

    for (SetId id = 1; id < SETS_MAX; id++) {
        Timestamp end_ts = TIMESTAMP_MAX;
        if (merge->is_used[id])
            TRY(parts_open(ctx, merge->repository, table->sets[id].database_id, &parts[id]));
        if (parts[id] && !merge->options->at_ts && !merge->options->backup_id)
            TRY(backup_reach(ctx, parts[id], &end_ts));
        merge->is_beyond_archive |= end_ts < merge->ts;
        merge->ts = MIN(merge->ts, end_ts);
    }
    if (merge->is_beyond_archive)
        return STATUS_RETRY;
    for (SetId id = 1; id < SETS_MAX; id++) {
        if (parts[id])
            TRY(merge_set(ctx, merge, id, parts[id]));
    }
done:
    return st;
}

static Status delete_row(Ctx *ctx, void *arg, Str key, Str row UNUSED)
{
    Merge *merge = arg;

    return txn_delete_unlocked(ctx, merge->txn, merge->relation, key);
}

static Status merge_all(Ctx *ctx, Merge *merge, const SetTable *table)
{
    static const RelationId obsolete[] = {RELATION_SHARD_MAP, RELATION_SHARD_STATE,
                                          RELATION_SHARD_OUTCOMES};
    Status st = OK;
    const Snapshot *snapshot;
    Timestamp ts = 0;

    TRY(txn_begin(ctx, merge->node->txns, &(TxnOptions){0}, &merge->txn));
    TRY(txn_statement_begin(ctx, merge->txn, false, &snapshot));
    merge->catalog = catalog_open(merge->node->catalogs, merge->scope, 0, merge->txn);
    catalog_each(merge->catalog, OBJECT_TABLE, plan_table, merge);
    TRY(ctx->error.status);
    txn_statement_end(merge->txn);
    TRY(merge_sets(ctx, merge, table));
    for (size_t i = 0; i < ARRAY_COUNT(obsolete); i++) {
        merge->relation = obsolete[i];
        TRY(rows_each(ctx, merge->node->storage, &(KeyPlace){.relation = obsolete[i]}, delete_row,
                      merge));
    }
    st = txn_commit(ctx, merge->txn, &ts);
    merge->txn = NULL;
done:
    if (merge->txn)
        txn_abort(merge->txn);
    return st == OK ? storage_wait_durable(ctx, merge->node->storage, ts) : st;
}

static Status finish(Ctx *ctx, void *arg, Node *node, Timestamp ts)
{
    Status st = OK;
    Merge *merge = arg;

    *merge = (Merge){.repository = merge->repository,
                     .options = merge->options,
                     .meter = merge->meter,
                     .ts = ts,
                     .scope = scope_open(NULL, "merge"),
                     .ctx = ctx,
                     .node = node,
                     .rows = writeset_new()};
    SetTable *table = scope_new(merge->scope, SetTable);
    TRY(rows_read_sets(ctx, node->storage, table));
    if (table->last == 0)
        goto done;
    TRY(node_promote(ctx, node));
    TRY(node_quiesce(ctx, node));
    TRY(merge_all(ctx, merge, table));
done:
    writeset_free(merge->rows);
    scope_close(merge->scope);
    return st;
}

Status shard_restore(Ctx *ctx, Repository *repository, const RestoreOptions *options, Meter *meter,
                     RestoreResult *out)
{
    Merge merge = {.repository = repository, .options = options, .meter = meter};
    RestoreOptions merging = *options;
    Status st;

    merging.finish = finish;
    merging.finish_arg = &merge;
    while ((st = backup_restore(ctx, repository, &merging, meter, out)) == STATUS_RETRY) {
        merging.at_ts = merge.ts;
        merging.timeline = out->timeline;
        meter->done_bytes = 0;
    }
    return st;
}
