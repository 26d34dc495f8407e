// SPDX-License-Identifier: Apache-2.0
//
// The new relations become the tables' in one commit at the end.
// See merge.h.
#include "shard/backup/merge.h"

#include "catalog/property/stale.h"
#include "catalog/table_shards.h"
#include "features/retention/retention.h"
#include "shard/balance/contents.h"
#include "shard/coord/shard_map.h"
#include "shard/shard_int.h"
#include "txn/prepared.h"

#define COMMIT_BYTES ((size_t)4 << 20)

typedef struct Copied {
    const ShardMap *map;
    RelationId to;
} Copied;

struct Merge {
    const MergeSource *source;
    Scope *scope;
    Ctx *ctx;
    Node *node;
    Txn *txn;
    Catalog *catalog;
    ARRAY(Copied) relations;
    bool is_used[SETS_MAX];
    WriteSet *rows;
    RelationId relation; /* that is being written */
};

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

    if (!merge->source->meter)
        return st;
    merge->source->meter->total_bytes += bytes;
    return st == OK ? meter_advance(ctx, merge->source->meter, bytes, 0) : st;
}

static Status copy_row(Ctx *ctx, void *arg, Str key, Str row)
{
    Merge *merge = arg;
    Status st = writeset_put(ctx, merge->rows, merge->relation, key, row, TIMESTAMP_MAX);

    return st == OK && writeset_bytes(merge->rows) >= COMMIT_BYTES ? commit_rows(ctx, merge) : st;
}

/* If only one of the two replicas has a move's commit, even old rows would be missing. */
static Status check_pieces(Ctx *ctx, Merge *merge, SetId set, Storage *from)
{
    Status st = OK;
    bool is_found = true;
    Timestamp ts;

    for (uint32_t i = 0; i < merge->relations.count; i++) {
        const ShardMap *map = merge->relations.data[i].map;
        for (uint32_t k = 0; is_found && k < map->count; k++) {
            if (map->shards[k].set == set)
                TRY(storage_newest(ctx, from, RELATION_SHARD_PIECES,
                                   relation_key(&map->shards[k].piece), &ts, &is_found));
        }
    }
    if (is_found)
        return OK;
    st = error_raise(ctx, E_CONFIG_FILE,
                     "the replica of set %u lacks a shard that this node expects there", set);
    error_hint(ctx,
               "Copy in a newer replica and repeat the command, or recover a newer node. With "
               "--stale-sets %u that shard stays empty.",
               set);
done:
    return st;
}

Status merge_copy_set(Ctx *ctx, Merge *merge, SetId set, Storage *from)
{
    Status st = OK;

    if (!merge->source->is_consistent && !merge->source->shards->is_stale[set])
        TRY(check_pieces(ctx, merge, set, from));
    for (uint32_t i = 0; i < merge->relations.count; i++) {
        const ShardMap *map = merge->relations.data[i].map;
        merge->relation = merge->relations.data[i].to;
        for (uint32_t k = 0; k < map->count; k++) {
            if (map->shards[k].set == set)
                TRY(rows_each(ctx, from, &(KeyPlace){.relation = map->shards[k].piece}, copy_row,
                              merge));
        }
    }
    TRY(commit_rows(ctx, merge));
    if (!merge->source->is_consistent || merge->source->shards->is_stale[set])
        TRY(erase_note_return(ctx, merge->node, set, storage_installed_ts(from)));
done:
    return st;
}

static Status delete_row(Ctx *ctx, void *arg, Str key, Str row UNUSED)
{
    Merge *merge = arg;

    return txn_delete_unlocked(ctx, merge->txn, merge->relation, key);
}

static Status merge_all(Ctx *ctx, Merge *merge, const SetTable *table, const TableList *doubted)
{
    static const RelationId obsolete[] = {RELATION_SHARD_MAP, RELATION_SHARD_STATE,
                                          RELATION_SHARD_OUTCOMES,
                                          RELATION_SLOTS /* the sets' journals are not merged */};
    Status st = OK;
    const Snapshot *snapshot;
    Timestamp ts = 0;

    TRY(txn_begin(ctx, merge->node->txns, &(TxnOptions){0}, &merge->txn));
    TRY(txn_statement_begin(ctx, merge->txn, false, &snapshot));
    merge->catalog = catalog_open(merge->node->catalogs, merge->scope, 0, merge->txn);
    catalog_each(merge->catalog, OBJECT_TABLE, plan_table, merge);
    TRY(ctx->error.status);
    TRY(contents_mark_stale(ctx, merge->scope, merge->catalog, doubted));
    txn_statement_end(merge->txn);
    TRY(merge->source->copy_sets(ctx, merge->source->arg, merge, table, merge->is_used));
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

/* Of the sharded tables: those that may lack rows, and those whose indexes are in doubt,
   followed by their incremental views. */
static Status find_suspects(Ctx *ctx, Merge *merge, TableList *lacking, TableList *doubted)
{
    Status st = OK;
    const Catalog *catalog = catalog_open(merge->node->catalogs, merge->scope, 0, NULL);
    Storage *storage = merge->node->storage;
    bool every_set[SETS_MAX];
    TableList all;

    memset(every_set, true, sizeof every_set);
    TRY(contents_find_tables(ctx, merge->scope, storage, catalog, merge->source->shards->is_stale,
                             lacking));
    TRY(contents_find_tables(ctx, merge->scope, storage, catalog, every_set, &all));
    for (uint32_t i = 0, at = 0; i < all.count; i++) {
        bool is_lacking = at < lacking->count && lacking->data[at] == all.data[i];

        at += is_lacking;
        if (is_lacking || !merge->source->is_consistent || table_is_stale(all.data[i]))
            array_push(merge->scope, doubted, all.data[i]);
    }
    contents_add_views(merge->scope, catalog, doubted);
done:
    return st;
}

static Status repair_doubted(Ctx *ctx, Merge *merge, const TableList *lacking,
                             const TableList *doubted)
{
    const ShardRestore *shards = merge->source->shards;
    Scope *scope = merge->scope;
    const Catalog *catalog = catalog_open(merge->node->catalogs, scope, 0, NULL);

    if (lacking->count)
        shards->warn(shards->arg,
                     scope_printf(scope, "these tables may lack rows, or have old ones: %s",
                                  contents_name_tables(scope, catalog, lacking)));
    for (uint32_t i = 0; i < doubted->count; i++) {
        if (contents_repair(ctx, merge->node, catalog, doubted->data[i]) != OK)
            shards->warn(shards->arg,
                         scope_printf(scope, "run %s on %s: %s",
                                      contents_repair_command(doubted->data[i]),
                                      table_full_name(catalog, scope, doubted->data[i]),
                                      ctx->error.message));
        error_clear(ctx);
        if (ctx_check_cancel(ctx) != OK)
            return ctx->error.status;
    }
    return storage_wait_durable(ctx, merge->node->storage,
                                storage_installed_ts(merge->node->storage));
}

/* Their branches are not merged. */
static Status roll_back_held(Ctx *ctx, const Merge *merge)
{
    Status st = OK;
    const ShardRestore *shards = merge->source->shards;
    PreparedInfo *all;
    uint32_t count;
    Timestamp ts;

    txn_list_prepared(merge->node->txns, merge->scope, &all, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (!all[i].has_branches)
            continue;
        if (shards->keeps_prepared) {
            st = error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                             "prepared transaction \"%.*s\" has used sharded tables, and cannot be "
                             "restored",
                             STR_ARGS(all[i].name));
            error_hint(
                ctx, "Restore a backup with --keep-shards, choose another time, or give it up with "
                     "--roll-back-prepared.");
            goto done;
        }
        TRY(txn_finish_prepared(ctx, merge->node->txns, all[i].name, &(PreparedEnd){0}, &ts));
        shards->warn(
            shards->arg,
            scope_printf(
                merge->scope,
                "prepared transaction \"%.*s\" has used sharded tables, and is rolled back",
                (int)all[i].name.len, all[i].name.ptr));
    }
done:
    return st;
}

Status merge_shards(Ctx *ctx, Node *node, const MergeSource *source)
{
    Status st = OK;
    Merge merge = {.source = source,
                   .scope = scope_open(NULL, "merge"),
                   .ctx = ctx,
                   .node = node,
                   .rows = writeset_new()};
    SetTable *table = scope_new(merge.scope, SetTable);
    TableList lacking = {0}, doubted = {0};

    TRY(rows_read_sets(ctx, node->storage, table));
    if (table->last == 0)
        goto done;
    if (node_is_replica(node))
        TRY(node_promote(ctx, node));
    TRY(node_quiesce(ctx, node));
    TRY(roll_back_held(ctx, &merge));
    TRY(find_suspects(ctx, &merge, &lacking, &doubted));
    TRY(merge_all(ctx, &merge, table, &doubted));
    TRY(repair_doubted(ctx, &merge, &lacking, &doubted));
done:
    writeset_free(merge.rows);
    scope_close(merge.scope);
    return st;
}
