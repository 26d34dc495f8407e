// SPDX-License-Identifier: Apache-2.0
//
// A map of counters under a mutex: a batch of rows takes its ids in one call, so the mutex is cold.
// See row_ids.h.
#include "txn/row_ids.h"

#include "base/map.h"
#include "base/memory.h"
#include "os/thread.h"
#include "storage/sharded/shard_key.h"
#include "types/key.h"

struct RowIds {
    Storage *storage;
    Scope *scope;
    Mutex lock;
    U64Map *counters; /* relation -> uint64_t, the next id */
    U64Map *floors;   /* likewise, for the counters that are yet to be recovered */
    U64Map *indexes;  /* the known ones */
};

RowIds *row_ids_new(Storage *storage)
{
    RowIds *ids = mem_alloc_zero(sizeof *ids);

    ids->storage = storage;
    ids->scope = scope_open(NULL, "row ids");
    ids->counters = u64map_new(ids->scope);
    ids->floors = u64map_new(ids->scope);
    ids->indexes = u64map_new(ids->scope);
    mutex_init(&ids->lock);
    return ids;
}

void row_ids_free(RowIds *ids)
{
    if (ids == NULL)
        return;
    mutex_free(&ids->lock);
    scope_close(ids->scope);
    mem_free(ids);
}

/* One more than the greatest id that any committed row has. */
static Status recover_next(Ctx *ctx, Scope *scope, const RowIds *ids, Snapshot snapshot,
                           RelationId relation, uint64_t *next)
{
    Status st = OK;
    static const KeyColumn column = {.type = {OID_INT8, -1}};
    RawScan *scan;
    Str key, value;
    uint32_t count;
    Datum id;

    snapshot.view = storage_view_pin(ids->storage);
    *next = 1;
    TRY(table_raw_scan_open(ctx, scope, &snapshot, relation, (KeyRange){0}, true, &scan));
    TRY(table_raw_scan_next(ctx, scan, &key, &value, 1, &count));
    if (count == 0)
        goto done;
    TRY(key_decode(ctx, scope, &column, &key, &id));
    *next = (uint64_t)id.int64 + 1;
done:
    scope_reset(scope);
    storage_view_unpin(snapshot.view);
    return st;
}

static uint64_t *floor_locked(RowIds *ids, RelationId relation)
{
    uint64_t *floor = u64map_get(ids->floors, relation);

    if (!floor) {
        floor = scope_new(ids->scope, uint64_t);
        u64map_put(ids->floors, relation, floor);
    }
    return floor;
}

/* REQUIRES: the lock. */
static Status counter_locked(Ctx *ctx, RowIds *ids, RelationId relation, uint64_t **out)
{
    Status st = OK;
    uint64_t next;
    Scope *scope;

    *out = u64map_get(ids->counters, relation);
    if (*out)
        return OK;
    scope = scope_open(NULL, "row id");
    TRY(recover_next(ctx, scope, ids, (Snapshot){.read_ts = storage_installed_ts(ids->storage)},
                     relation, &next));
    *out = floor_locked(ids, relation);
    **out = MAX(**out, next);
    u64map_put(ids->counters, relation, *out);
done:
    scope_close(scope);
    return st;
}

/* The relation is not read yet: it may be an index or have a primary key, and then its other keys
   need not look like ids. */
void row_ids_keep(RowIds *ids, RelationId relation, Str key)
{
    static const KeyColumn column = {.type = {OID_INT8, -1}};
    Scope *scope = scope_open(NULL, "row id");
    Ctx ctx = {0};
    Datum id;

    if (key_decode(&ctx, scope, &column, &key, &id) == OK)
        row_ids_reserve(ids, relation, (uint64_t)id.int64 + 1);
    error_clear(&ctx);
    scope_close(scope);
}

void row_ids_keep_for_index(RowIds *ids, RelationId relation, RelationId index, Str key)
{
    if (key.len)
        row_ids_keep(ids, relation, key);
    mutex_lock(&ids->lock);
    u64map_put(ids->indexes, index, ids);
    mutex_unlock(&ids->lock);
}

bool row_ids_know_index(RowIds *ids, RelationId index)
{
    mutex_lock(&ids->lock);
    bool is_known = u64map_get(ids->indexes, index) != NULL;
    mutex_unlock(&ids->lock);
    return is_known;
}

Status row_ids_take(Ctx *ctx, RowIds *ids, RelationId relation, uint64_t count, uint64_t *first)
{
    Status st = OK;
    uint64_t *counter;

    mutex_lock(&ids->lock);
    TRY(counter_locked(ctx, ids, relation, &counter));
    *first = *counter;
    *counter += count;
done:
    mutex_unlock(&ids->lock);
    return st;
}

uint64_t row_ids_peek(RowIds *ids, RelationId relation)
{
    mutex_lock(&ids->lock);
    const uint64_t *counter = u64map_get(ids->counters, relation);
    uint64_t next = counter ? *counter : 0;
    mutex_unlock(&ids->lock);
    return next;
}

void row_ids_reserve(RowIds *ids, RelationId relation, uint64_t next)
{
    mutex_lock(&ids->lock);
    uint64_t *floor = floor_locked(ids, relation);
    *floor = MAX(*floor, next);
    mutex_unlock(&ids->lock);
}

Status row_ids_recover_sharded(Ctx *ctx, RowIds *ids, Snapshot snapshot, RelationId relation)
{
    Scope *scope = scope_open(NULL, "row id");
    uint64_t next;
    Status st = recover_next(ctx, scope, ids, snapshot, relation, &next);

    scope_close(scope);
    mutex_lock(&ids->lock);
    if (st == OK && !u64map_get(ids->counters, relation)) {
        uint64_t *counter = floor_locked(ids, relation);
        *counter = MAX(*counter, (next >> SHARD_SLOT_BITS) + 1);
        u64map_put(ids->counters, relation, counter);
    }
    mutex_unlock(&ids->lock);
    return st;
}
