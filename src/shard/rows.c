// SPDX-License-Identifier: Apache-2.0
//
// Reads and writes of the system relations that hold the state of sharding.
// See shard_int.h.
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

Status rows_put(Ctx *ctx, Storage *storage, const KeyPlace *at, Str row)
{
    WriteSet *set = writeset_new();
    Status st = writeset_put(ctx, set, at->relation, at->key, row, TIMESTAMP_MAX);

    if (st == OK)
        return rows_commit(ctx, storage, set);
    writeset_free(set);
    return st;
}
