// SPDX-License-Identifier: Apache-2.0
//
// Reads and writes of the system relations that hold the state of sharding.
// See shard_int.h.
#include "shard/coord/shard_map.h"
#include "shard/shard_int.h"

Status rows_get(Ctx *ctx, Scope *scope, Storage *storage, const KeyPlace *at, Str *row, bool *found)
{
    Snapshot snapshot = {.read_ts = TIMESTAMP_MAX, .view = storage_view_pin(storage)};
    Status st = table_get(ctx, scope, &snapshot, at->relation, at->key, row, found);

    if (st == OK && *found)
        *row = str_copy(scope, *row);
    storage_view_unpin(snapshot.view);
    return st;
}

Status rows_each(Ctx *ctx, Storage *storage, const KeyPlace *from,
                 Status (*visit)(Ctx *ctx, void *arg, Str key, Str row), void *arg)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "system rows");
    Snapshot snapshot = {.read_ts = TIMESTAMP_MAX, .view = storage_view_pin(storage)};
    Str keys[16], rows[16];
    uint32_t count = 1;
    RawScan *scan;

    TRY(table_raw_scan_open(ctx, scope, &snapshot, from->relation, (KeyRange){.low = from->key},
                            false, &scan));
    while (count) {
        TRY(table_raw_scan_next(ctx, scan, keys, rows, ARRAY_COUNT(keys), &count));
        for (uint32_t i = 0; i < count; i++)
            TRY(visit(ctx, arg, keys[i], rows[i]));
    }
done:
    scope_close(scope);
    storage_view_unpin(snapshot.view);
    return st == STATUS_ENOUGH ? OK : st;
}

Status rows_commit(Ctx *ctx, Storage *storage, WriteSet *set)
{
    Timestamp ts = 0;
    Status st = storage_commit(ctx, storage, set, 0, NULL, NULL, &ts);

    writeset_free(set);
    if (st == OK && storage_wait_durable(ctx, storage, ts) != OK) {
        error_clear(ctx); /* not the outcome of a client's transaction */
        return storage_leader_changed(ctx);
    }
    return st;
}

const KeyPlace rows_sets_place = {RELATION_SHARD_STATE, {"sets", 4}};

Status rows_read_sets(Ctx *ctx, Storage *storage, SetTable *out)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "set table");
    ByteReader row = {0};
    bool found;

    memset(out, 0, sizeof *out);
    TRY(rows_get(ctx, scope, storage, &rows_sets_place, &row.rest, &found));
    if (found)
        set_table_decode(&row, out);
    if (row.bad)
        FAIL(ctx, E_DATA_CORRUPTED, "the table of the cluster's sets cannot be read");
done:
    scope_close(scope);
    return st;
}

Status rows_write_sets(Ctx *ctx, Storage *storage, const SetTable *table)
{
    WriteSet *set = writeset_new();
    StrBuf row = {0};

    set_table_encode(&row, table);
    Status st = writeset_put(ctx, set, rows_sets_place.relation, rows_sets_place.key,
                             strbuf_str(&row), TIMESTAMP_MAX);
    strbuf_free(&row);
    if (st == OK)
        return rows_commit(ctx, storage, set);
    writeset_free(set);
    return st;
}

Status rows_read_map(Ctx *ctx, Scope *scope, Storage *home, RelationId relation, ShardMap **out)
{
    Str row = {0};
    bool found;
    Status st = rows_get(ctx, scope, home, &(KeyPlace){RELATION_SHARD_MAP, relation_key(&relation)},
                         &row, &found);

    *out = NULL;
    return st == OK && found ? shard_map_decode(ctx, scope, row, out) : st;
}

typedef struct Usage {
    Scope *scope;
    const SetTable *table;
    bool *is_used, *policies;
} Usage;

static Status note_map(Ctx *ctx, void *arg, Str key UNUSED, Str row)
{
    Usage *usage = arg;
    ShardMap *map;

    scope_reset(usage->scope);
    Status st = shard_map_decode(ctx, usage->scope, row, &map);
    for (uint32_t i = 0; st == OK && i < map->count; i++)
        usage->is_used[map->shards[i].set] = true;
    for (SetId id = 1; usage->policies && id <= usage->table->last; id++)
        usage->policies[id] |=
            shard_policy_equal(&usage->table->sets[id].policy, &map->spec.policy);
    return st;
}

Status rows_find_used_sets(Ctx *ctx, Storage *storage, const SetTable *table,
                           bool is_used[SETS_MAX], bool policies[SETS_MAX])
{
    Usage usage = {scope_open(NULL, "shard map"), table, is_used, policies};

    memset(is_used, 0, SETS_MAX * sizeof *is_used);
    if (policies)
        memset(policies, 0, SETS_MAX * sizeof *policies);
    Status st =
        rows_each(ctx, storage, &(KeyPlace){.relation = RELATION_SHARD_MAP}, note_map, &usage);
    scope_close(usage.scope);
    return st;
}
