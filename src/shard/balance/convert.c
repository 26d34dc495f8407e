// SPDX-License-Identifier: Apache-2.0
//
// Shards a table of the home group beside its writers: one that has sharding options, is in a
// placed database, or has grown beyond auto_shard_size. The steps are those of a move, but the keys
// are collected here, and the switch gives the table new relations under ACCESS EXCLUSIVE. The keys
// themselves do not change.
#include "bucket/share.h"
#include "catalog/iceberg/option.h"
#include "catalog/partition/partition.h"
#include "catalog/property/property.h"
#include "catalog/table_layout.h"
#include "catalog/table_shards.h"
#include "session/own_session.h"
#include "shard/balance/blocks.h"
#include "shard/balance/contents.h"
#include "shard/balance/move.h"
#include "shard/balance/residue.h"
#include "shard/health/events.h"
#include "shard/health/notes.h"
#include "txn/key_watch.h"
#include "txn/lock.h"

typedef struct ShardConversion {
    MoveStep step; /* first */
    const Table *table;
    uint32_t count;
    RelationId *from, *to;
    StrBuf keys;
} ShardConversion;

/* All that the copies depend on; ANALYZE and privileges are not part of it. */
static Str shape_of(Scope *scope, const Table *table)
{
    StrBuf *shape = scope_new(scope, StrBuf);
    RelationId *ids;
    uint32_t count = table_relations(scope, table, &ids);

    strbuf_init_in(shape, scope);
    table_encode_storage(shape, table);
    strbuf_append(shape, ids, count * sizeof *ids);
    return strbuf_str(shape);
}

/* Takes a new snapshot. STATUS_RETRY if the table has changed. */
static Status refresh(Ctx *ctx, ShardConversion *self, Catalog **catalog)
{
    MoveStep *step = &self->step;
    Status st = txn_statement_begin(ctx, step->txn, false, &step->snapshot);

    *catalog = catalog_open(step->coordinator->node->catalogs, step->scope, 0, step->txn);
    const Table *now = (const Table *)catalog_by_oid(*catalog, self->table->object.oid);
    return st != OK || (now &&
                        str_equal(shape_of(step->scope, now), shape_of(step->scope, self->table)))
               ? st
               : STATUS_RETRY;
}

static Status mark(Ctx *ctx, ShardConversion *self, ShardCommandKind kind)
{
    Status st = OK;

    for (uint32_t i = 0; st == OK && i < self->count; i++)
        st = txn_shard_command(ctx, self->step.txn,
                               &(ShardCommand){.kind = kind, .relation = self->to[i]});
    return st;
}

static Status create_shards(Ctx *ctx, ShardConversion *self)
{
    Status st = OK;
    const Table *table = self->table;
    Catalog *catalog;

    TRY(step_begin(ctx, &self->step));
    TRY(refresh(ctx, self, &catalog));
    for (uint32_t i = 0; i < self->count; i++)
        self->to[i] = catalog_new_relation_id(catalog) | RELATION_SHARDED_BIT;
    TRY(table_place_shards(ctx, self->step.txn, table, NULL, self->to[0]));
    for (uint32_t i = 0, at = 1; i < table->indexes_count; i++) {
        if (!table->indexes[i]->clustered)
            TRY(table_place_shards(ctx, self->step.txn, table, table->indexes[i], self->to[at++]));
    }
    TRY(mark(ctx, self, SHARD_MARK_FILLING));
    TRY(step_commit(ctx, &self->step));
done:
    return st;
}

static Status copy_row(Ctx *ctx, MoveStep *step, RelationId to, Str key, const Str *row)
{
    step->rows++;
    step->bytes += key.len + (row ? row->len : 0);
    return row ? txn_put_unlocked(ctx, step->txn, to, key, *row)
               : txn_delete_unlocked(ctx, step->txn, to, key);
}

static Status copy_relation(Ctx *ctx, ShardConversion *self, uint32_t at)
{
    Status st = OK;
    MoveStep *step = &self->step;
    Str keys[STEP_KEYS], rows[STEP_KEYS];
    StrBuf from = {0};
    Catalog *catalog;
    RawScan *scan;

    for (uint32_t count = 1; count;) {
        TRY(step_begin(ctx, step));
        TRY(refresh(ctx, self, &catalog));
        KeyRange rest = {.low = str_copy(step->scope, strbuf_str(&from))};
        TRY(table_raw_scan_open(ctx, step->scope, step->snapshot, self->from[at], rest, false,
                                &scan));
        while (count && step->bytes < STEP_BYTES) {
            TRY(table_raw_scan_next(ctx, scan, keys, rows, STEP_KEYS, &count));
            for (uint32_t i = 0; i < count; i++)
                TRY(copy_row(ctx, step, self->to[at], keys[i], &rows[i]));
        }
        strbuf_clear(&from);
        strbuf_append_str(&from, count ? keys[count - 1] : STR(""));
        strbuf_append_char(&from, '\0');
        scope_reset(step->scope); /* the scan ends before its snapshot */
        TRY(step_commit(ctx, step));
        TRY(step_throttle(ctx, step));
    }
done:
    scope_reset(step->scope);
    strbuf_free(&from);
    return st;
}

static Status catch_up(Ctx *ctx, MoveStep *step, bool is_switch, uint64_t *keys)
{
    Status st = OK;
    ShardConversion *self = (ShardConversion *)step;
    Catalog *catalog;
    bool found;
    Str row;

    if (!key_watch_drain(step->coordinator->node->txns, &self->keys))
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "table \"%s\" changes faster than it is copied",
             self->table->object.name.ptr);
    for (ByteReader list = {.rest = strbuf_str(&self->keys)}; list.rest.len;) {
        TRY(refresh(ctx, self, &catalog));
        for (uint32_t i = 0; list.rest.len && i < STEP_KEYS; i++) {
            uint32_t at = bytes_take_u32(&list);
            Str key = bytes_take_str(&list);
            TRY(table_get(ctx, step->scope, step->snapshot, self->from[at], key, &row, &found));
            TRY(copy_row(ctx, step, self->to[at], key, found ? &row : NULL));
        }
        if (!is_switch)
            TRY(step_renew(ctx, step, keys));
    }
done:
    return st;
}

static Status run_steps(Ctx *ctx, ShardConversion *self)
{
    Status st = OK;
    MoveStep *step = &self->step;
    LockTag tag = {.kind = LOCK_TABLE, .object = self->table->object.oid};
    uint64_t keys = 0;
    Catalog *catalog;

    TRY(create_shards(ctx, self));
    key_watch_set(step->coordinator->node->txns, self->from, self->count);
    for (uint32_t i = 0; i < self->count; i++)
        TRY(copy_relation(ctx, self, i));
    TRY(step_reach(ctx, step, "table-copied"));
    TRY(step_lock_writers(ctx, step, &tag, TABLE_ACCESS_EXCLUSIVE - TABLE_ACCESS_SHARE, catch_up));
    TRY(catch_up(ctx, step, true, &keys));
    TRY(refresh(ctx, self, &catalog));
    Table table = *(const Table *)catalog_by_oid(catalog, tag.object);
    contents_note_sharding(step->scope, &table, self->to[0]);
    TRY(table_put_relocated(ctx, catalog, &table, self->to));
    TRY(mark(ctx, self, SHARD_MARK_FILLED));
    for (uint32_t i = 0; i < self->count; i++)
        TRY(txn_drop_relation(ctx, step->txn, self->from[i]));
    TRY(step_commit(ctx, step));
done:
    return st;
}

// --- choosing -----------------------------------------------------------------------------------

typedef struct Choice {
    Coordinator *coordinator;
    uint64_t bytes_max; /* 0: no limit */
    const Catalog *catalog;

    const Table *table, *deferred;

} Choice;

static bool is_published(const Choice *choice, const Table *table)
{
    const Bucket *bucket = choice->coordinator->node->bucket;

    return bucket && !relation_is_sharded(table->relation_id) &&
           iceberg_reads_rows(choice->catalog, table, bucket_group(bucket));
}

/* Such a table has no rows. It keeps sharding options only for its new partitions. */
static bool is_partitioned(const Catalog *catalog, const Table *table)
{
    Scope *scope = scope_open(NULL, "partition key");
    bool has_key = catalog_partition_key(catalog, scope, table->object.oid) != NULL;

    scope_close(scope);
    return has_key;
}

static bool is_content(void *arg, const Object *object)
{
    Choice *choice = arg;
    const Table *table = (const Table *)object;
    TableLayout layout = table_layout(table->options);
    DatabasePlacement placement = table_placement(choice->catalog, table);
    uint64_t rows, bytes = 0;
    ShardSpec spec;

    if (layout.is_reference ||
        relation_is_sharded(table->relation_id) != (placement == PLACEMENT_HOME))
        return true;
    if (choice->bytes_max)
        storage_relation_size(choice->coordinator->node->storage, table->relation_id, &rows,
                              &bytes);
    bool is_asked = placement != PLACEMENT_NONE ||
                    (layout.is_sharded && !is_partitioned(choice->catalog, table));
    if (!is_asked && bytes <= choice->bytes_max)
        return true;
    if (layout.is_incremental || is_published(choice, table)) {
        if (bytes > choice->bytes_max)
            choice->deferred = table;
        return true;
    }
    if (blocks_has(choice->coordinator->blocks, table->relation_id, NULL))
        return true;
    table_shard_spec(table, NULL, &spec);
    choice->table =
        director_request_sets(choice->coordinator, &spec.policy) == SETS_ALL_READY ? table : NULL;
    return !choice->table;
}

/* A table whose rows need new keys, or that returns home, is rewritten online by any change of its
 * options. */
static Status rewrite(Ctx *ctx, Node *node, const Catalog *catalog, const Object *table)
{
    OwnSession own = {.caller_cancel = ctx->cancel};
    Status st = own_session_open(ctx, node, own_session_role(catalog),
                                 catalog_by_oid(catalog, table->database)->name, STR("sharding"),
                                 &(SessionSink){0}, &own);

    if (st != OK)
        return st;
    TRY(session_parameter(ctx, own.session, STR("lock_timeout"), STR("5s")));
    st = own_session_run_with(&own, "ALTER TABLE", catalog_by_oid(catalog, table->schema), table,
                              " RESET (reference)");
    error_adopt(ctx, session_ctx(own.session));
done:
    session_close(own.session);
    return st;
}

static void choose(Scope *scope, Choice *choice)
{
    Notes *notes = choice->coordinator->service->notes;

    catalog_each(choice->catalog, OBJECT_TABLE, is_content, choice);
    if (choice->deferred)
        notes_put(notes,
                  (Note){PROBLEM_SHARDING_DEFERRED, 0,
                         "a table has outgrown auto_shard_size and stays unsharded, because it is "
                         "an incremental view or is published to Iceberg",
                         scope_printf(scope, "table %s",
                                      table_full_name(choice->catalog, scope, choice->deferred))});
    else if (!choice->table)
        notes_clear(notes, PROBLEM_SHARDING_DEFERRED, 0);
}

static Status convert(Ctx *ctx, Scope *scope, Coordinator *coordinator, const Table *table)
{
    ShardConversion self = {.step = {.coordinator = coordinator,
                                     .scope = scope_open(scope, "step"),
                                     .subject = table->relation_id,
                                     .database = table->object.database,
                                     .began_ns = clock_mono_ns()},
                            .table = table};

    self.count = table_relations(scope, table, &self.from);
    self.to = scope_new_array(scope, RelationId, self.count);
    shard_log(coordinator->service, "sharding table \"%s\"", table->object.name.ptr);
    Status st = run_steps(ctx, &self);
    step_abort(&self.step);
    key_watch_set(coordinator->node->txns, NULL, 0);
    strbuf_free(&self.keys);
    return st;
}

Status convert_next(Ctx *ctx, Scope *scope, Coordinator *coordinator)
{
    Choice choice = {.coordinator = coordinator,
                     .bytes_max =
                         (uint64_t)coordinator_setting(coordinator, SETTING_AUTO_SHARD_SIZE),
                     .catalog = catalog_open(coordinator->node->catalogs, scope, 0, NULL)};

    choose(scope, &choice);
    const Table *table = choice.table;

    if (!table)
        return OK;
    bool returns = relation_is_sharded(table->relation_id);
    Status st = returns ? OK : residue_note(ctx, coordinator, choice.catalog, table);
    if (st != OK)
        return st;
    st = !returns && table_keys_suit_shards(table)
             ? convert(ctx, scope, coordinator, table)
             : rewrite(ctx, coordinator->node, choice.catalog, &table->object);
    if (st != OK && st != STATUS_RETRY && coordinator->is_leading) {
        blocks_add_failure(coordinator->blocks, table->relation_id, &ctx->error);
        return STATUS_RETRY;
    }
    if (st != OK)
        return st;
    blocks_remove(coordinator->blocks, table->relation_id);
    events_add(coordinator->service->events, (ClusterEvent){.kind = EVENT_MOVE}, "%s table %s",
               returns ? "unsharded" : "sharded", table_full_name(choice.catalog, scope, table));
    return OK;
}

Status convert_clean_up(Ctx *ctx, Scope *scope, Coordinator *coordinator, RelationId relation)
{
    Status st = OK;
    MoveStep step = {.coordinator = coordinator, .scope = scope_open(scope, "step")};
    const ShardMap *map = NULL;
    bool is_free;

    TRY(step_begin(ctx, &step));
    TRY(txn_lock_here(ctx, step.txn, &(LockTag){.kind = LOCK_BULK, .object = relation},
                      BULK_ESCALATED, 0, &is_free));
    if (is_free)
        TRY(maps_lock(ctx, step.remote, relation, &map));
    if (!map || map->origin != MAP_FILLING)
        goto done;
    TRY(txn_drop_relation(ctx, step.txn, relation));
    TRY(step_commit(ctx, &step));
done:
    step_abort(&step);
    return st;
}
