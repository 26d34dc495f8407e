// SPDX-License-Identifier: Apache-2.0
//
// Repairs a set that has lost its quorum. The operator's command begins a new incarnation, whose
// founder starts from a replica, the object store, a backup or nothing (set/refounding.h). What it
// then holds may be older than the catalog and than the other sets, so its pieces and indexes are
// put right.
#include "bucket/member/parts.h"
#include "catalog/property/stale.h"
#include "features/retention/retention.h"
#include "node/piece.h"
#include "shard/backup/refill.h"
#include "shard/balance/contents.h"
#include "shard/balance/life_cycle.h"
#include "shard/balance/move.h"
#include "shard/health/events.h"
#include "shard/health/health.h"
#include "txn/lock.h"

#define LOCK_NS (1000 * SHARD_MS_NS)

// --- the command --------------------------------------------------------------------------------

typedef struct Repair {
    SetId set;
    RepairSource source;
    Str location;
    const Standing *standing;
    Storage *home;
    Timestamp stored_ts; /* how far the object store has the set; 0: not at all */
} Repair;

static Status check_exists(Ctx *ctx, SetId set, const SetTable *table)
{
    if (set == 0 || set > table->last || !set_may_have_rows(&table->sets[set]))
        return error_raise(ctx, E_UNDEFINED_OBJECT, "set %d does not exist", (int32_t)set);
    return OK;
}

static Status check_lost(Ctx *ctx, const Repair *repair, const SetTable *table)
{
    const SetTable *seen = &repair->standing->facts.table;

    if (check_exists(ctx, repair->set, table) != OK)
        return ctx->error.status;
    const GroupStanding *group = &repair->standing->groups[repair->set];
    if (repair->set > seen->last ||
        seen->sets[repair->set].incarnation != table->sets[repair->set].incarnation)
        return error_raise(ctx, E_OBJECT_IN_USE, "set %u is being repaired", repair->set);
    if (health_is_majority_without(group, &group->up, 0))
        return error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                           "set %u has a majority of its replicas and needs no repair",
                           repair->set);
    return OK;
}

/* The set table has room for one location. */
static Status check_location_free(Ctx *ctx, const Repair *repair, const SetTable *table)
{
    for (SetId id = 1; id <= table->last; id++) {
        const SetInfo *set = &table->sets[id];

        if (id != repair->set && set->phase == SET_REPAIRING && set->origin == ORIGIN_BACKUP &&
            !set->is_founded && !str_is(repair->location, table->backup))
            return error_raise(ctx, E_OBJECT_IN_USE,
                               "set %u is being restored from another location; wait for that", id);
    }
    return OK;
}

static Status begin_incarnation(Ctx *ctx, void *arg, SetTable *table)
{
    static const SetOrigin origins[] = {[REPAIR_FROM_REPLICA] = ORIGIN_REPLICA,
                                        [REPAIR_FROM_BACKUP] = ORIGIN_BACKUP,
                                        [REPAIR_FROM_NOTHING] = ORIGIN_NOTHING,
                                        [REPAIR_FROM_STORE] = ORIGIN_STORE};
    Status st = OK;
    const Repair *repair = arg;
    NodeId founder = 0;

    TRY(check_lost(ctx, repair, table));
    if (repair->source == REPAIR_FROM_REPLICA) {
        founder = repair->standing->groups[repair->set].survivor;
        if (!founder)
            FAIL(ctx, E_NOT_IN_PREREQUISITE_STATE, "no live node has a replica of set %u",
                 repair->set);
    } else if (repair->source == REPAIR_FROM_BACKUP) {
        if (repair->location.len == 0)
            FAIL(ctx, E_INVALID_PARAMETER_VALUE,
                 "the cluster has no log archive, so the location of a backup is needed");
        if (repair->location.len >= sizeof table->backup)
            FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "the backup's location is longer than %zu bytes",
                 sizeof table->backup - 1);
        TRY(check_location_free(ctx, repair, table));
        memset(table->backup, 0, sizeof table->backup);
        memcpy(table->backup, repair->location.ptr, repair->location.len);
    }
    SetInfo *set = &table->sets[repair->set];
    Timestamp restore_ts =
        set_awaits_restore(set) && origins[repair->source] >= ORIGIN_BACKUP ? set->restore_ts : 0;
    set->phase = SET_REPAIRING;
    set_table_refound(table, repair->set, origins[repair->source], founder);
    set->restore_ts = restore_ts; /* its backup may go on beyond the rest of the cluster */
    table->restore_nodes = 0;
done:
    return st;
}

static Status mark_stale(Ctx *ctx, Scope *scope, Coordinator *self, SetId set)
{
    Status st = OK;
    MoveStep step = {.coordinator = self, .scope = scope_open(scope, "step")};
    bool sets[SETS_MAX] = {0};
    TableList tables;

    sets[set] = true;
    TRY(step_begin(ctx, &step));
    Catalog *catalog = catalog_open(self->node->catalogs, step.scope, 0, step.txn);
    TRY(contents_find_tables(ctx, step.scope, self->node->storage, catalog, sets, &tables));
    contents_add_views(step.scope, catalog, &tables);
    TRY(contents_mark_stale(ctx, step.scope, catalog, &tables));
    TRY(step_commit(ctx, &step));
done:
    step_abort(&step);
    return st;
}

/* 0 if the location has no backup of the set. */
static Status find_reach(Ctx *ctx, Scope *scope, const Repair *repair, Timestamp *out)
{
    Status st = OK;
    TimelineHistory history;
    Repository *repository;

    *out = 0;
    if (repair->location.len == 0)
        return OK;
    TRY(timeline_read(ctx, scope, repair->home, &history));
    TRY(repository_open(ctx, scope, str_to_c(scope, repair->location), &repository));
    TRY(refill_reach(ctx, repository, &history, &repair->standing->facts.table.sets[repair->set],
                     out));
done:
    if (st != E_UNDEFINED_FILE)
        return st;
    error_clear(ctx);
    return OK;
}

/* Once an incarnation has begun, the set's old replicas no longer form it when they return. */
static Status require_backup(Ctx *ctx, Scope *scope, const Repair *repair, Timestamp *reach_ts)
{
    Status st = find_reach(ctx, scope, repair, reach_ts);

    if (st == OK && *reach_ts == 0 && repair->location.len)
        return error_raise(ctx, E_UNDEFINED_FILE, "that location has no backup of set %u",
                           repair->set);
    return st;
}

/* Changes the location to the log archive if that has later commits. */
static Status find_newest_backup(Ctx *ctx, Scope *scope, Coordinator *self, Repair *repair,
                                 Timestamp *reach_ts)
{
    Status st = OK;
    Repair archived = *repair;
    Timestamp archived_ts;

    archived.location = settings_string(self->service->settings, SETTING_ARCHIVE);
    if (str_equal(repair->location, archived.location))
        return find_reach(ctx, scope, repair, reach_ts);
    TRY(require_backup(ctx, scope, repair, reach_ts));
    TRY(find_reach(ctx, scope, &archived, &archived_ts));
    if (archived_ts > *reach_ts) {
        repair->location = archived.location;
        *reach_ts = archived_ts;
    }
done:
    return st;
}

/* A replica that was down before the others can be far behind the log archive. It gets what it
   lacks of the object store. */
static Status choose_newest(Ctx *ctx, Scope *scope, Coordinator *self, Repair *repair)
{
    const GroupStanding *group = &repair->standing->groups[repair->set];
    Timestamp reach_ts;
    Status st = find_newest_backup(ctx, scope, self, repair, &reach_ts);

    if (st != OK)
        return st;
    if (group->survivor && group->survivor_last.commit_ts >= reach_ts)
        repair->source = REPAIR_FROM_REPLICA;
    else if (repair->stored_ts && repair->stored_ts >= reach_ts)
        repair->source = REPAIR_FROM_STORE;
    else
        repair->source = REPAIR_FROM_BACKUP;
    return st;
}

static Repair describe_repair(Scope *scope, Coordinator *self, SetId set, Str location)
{
    return (Repair){.set = set,
                    .location = location.len
                                    ? location
                                    : settings_string(self->service->settings, SETTING_ARCHIVE),
                    .standing = health_assess(self->service, scope),
                    .home = self->node->storage};
}

Status repair_find_reach(void *coordinator, Ctx *ctx, uint32_t set, Str location, Timestamp *out)
{
    Scope *scope = scope_open(NULL, "repair");
    Repair repair = describe_repair(scope, coordinator, set, location);
    Status st = check_exists(ctx, set, &repair.standing->facts.table);

    if (st == OK)
        st = find_reach(ctx, scope, &repair, out);
    scope_close(scope);
    return st;
}

Status repair_start(void *coordinator, Ctx *ctx, uint32_t set, RepairSource source, Str location)
{
    static const char *const sources[] = {[REPAIR_FROM_REPLICA] = "a surviving replica",
                                          [REPAIR_FROM_BACKUP] = "a backup",
                                          [REPAIR_FROM_NOTHING] = "nothing; its rows are lost",
                                          [REPAIR_FROM_STORE] = "the object store"};
    Status st = OK;
    Coordinator *self = coordinator;
    Scope *scope = scope_open(NULL, "repair");
    Repair repair = describe_repair(scope, self, set, location);
    Timestamp reach_ts;

    repair.source = source;

    TRY(coordinator_check(ctx, self));
    TRY(check_lost(ctx, &repair, &repair.standing->facts.table));
    if (source >= REPAIR_FROM_STORE && self->node->bucket)
        TRY(parts_find_reach(ctx, self->node->bucket, set, &repair.stored_ts));
    if (source == REPAIR_FROM_STORE && !repair.stored_ts)
        FAIL(ctx, E_UNDEFINED_FILE, "set %u is not in an object store", set);
    if (source == REPAIR_FROM_NEWEST)
        TRY(choose_newest(ctx, scope, self, &repair));
    if (repair.source == REPAIR_FROM_BACKUP)
        TRY(require_backup(ctx, scope, &repair, &reach_ts));
    /* On a copy first: only the repair's end clears the marks. */
    TRY(begin_incarnation(ctx, &repair, coordinator_table(self, scope)));
    do
        st = mark_stale(ctx, scope, self, set);
    while (st == STATUS_RETRY);
    TRY(st);
    if (repair.source == REPAIR_FROM_BACKUP)
        TRY(erase_note_return(ctx, self->node, set, 0));
    else if (repair.source == REPAIR_FROM_STORE)
        TRY(erase_note_return(ctx, self->node, set, repair.stored_ts));
    else if (repair.source == REPAIR_FROM_REPLICA)
        TRY(erase_note_return(ctx, self->node, set,
                              repair.standing->groups[set].survivor_last.commit_ts));
    TRY(director_edit(ctx, self, begin_incarnation, &repair));
    shard_log(self->service, "repairing set %u from %s", set, sources[repair.source]);
    events_add(self->service->events, (ClusterEvent){.kind = EVENT_REPAIR, .set = set},
               "began to repair set %u from %s", set, sources[repair.source]);
done:
    scope_close(scope);
    return st;
}

// --- afterwards ---------------------------------------------------------------------------------

static Status put_pieces(Ctx *ctx, MoveStep *step, SetId set, const Table *table)
{
    Status st = OK;
    StrBuf definition = {0}, row = {0};
    RelationId *ids;
    uint32_t count = table_relations(step->scope, table, &ids);

    table_encode_storage(&definition, table);
    for (uint32_t i = 0; i < count; i++) {
        const ShardMap *map;

        TRY(maps_lock(ctx, step->remote, ids[i], &map));
        strbuf_clear(&row);
        piece_row_encode(&row, ids[i], i == 0 ? strbuf_str(&definition) : STR(""));
        for (uint32_t k = 0; map && k < map->count; k++) {
            if (map->shards[k].set == set)
                remote_put(step->remote, set, RELATION_SHARD_PIECES,
                           relation_key(&map->shards[k].piece), &(Str){row.ptr, row.len});
        }
    }
done:
    strbuf_free(&definition);
    strbuf_free(&row);
    return st;
}

static Status restore_pieces(Ctx *ctx, Scope *scope, Coordinator *self, SetId set, Oid oid)
{
    Status st = OK;
    MoveStep step = {.coordinator = self, .scope = scope_open(scope, "step")};
    bool is_granted;

    TRY(step_begin(ctx, &step));
    TRY(txn_lock_here(ctx, step.txn, &(LockTag){.kind = LOCK_TABLE, .object = oid},
                      table_lock_bit(TABLE_ACCESS_SHARE), clock_mono_ns() + LOCK_NS, &is_granted));
    const Object *table =
        catalog_by_oid(catalog_open(self->node->catalogs, step.scope, 0, NULL), oid);
    if (table)
        TRY(put_pieces(ctx, &step, set, (const Table *)table));
    TRY(step_commit(ctx, &step));
done:
    step_abort(&step);
    scope_close(step.scope);
    return st;
}

static Status mark_ready(Ctx *ctx UNUSED, void *set, SetTable *table)
{
    SetInfo *info = &table->sets[*(SetId *)set];

    if (!info->is_founded)
        return STATUS_RETRY;
    info->phase = SET_READY;
    return OK;
}

/* One table's duplicate keys must not hold up the others. */
static Status rebuild_stale(Ctx *ctx, Coordinator *self, const Catalog *catalog,
                            const TableList *tables)
{
    Ctx attempt = {.cancel = ctx->cancel};

    for (const Table *const *table = tables->data; table < tables->data + tables->count; table++) {
        bool is_stale = table_is_stale(*table);

        for (uint32_t i = 0; i < (*table)->indexes_count; i++)
            is_stale |= index_is_stale((*table)->indexes[i]);
        if (is_stale && contents_repair(&attempt, self->node, catalog, *table) != OK &&
            ctx->error.status == OK)
            error_adopt(ctx, &attempt);
        error_clear(&attempt);
    }
    ctx_free(&attempt);
    return ctx->error.status;
}

static Timestamp find_durable_ts(Coordinator *self, SetId set)
{
    mutex_lock(&self->mutex);
    Timestamp ts = self->reports[set].durable_ts;
    mutex_unlock(&self->mutex);
    return ts;
}

Status repair_finish(Ctx *ctx, Scope *scope, Coordinator *self, SetId set, bool *has_pieces)
{
    Status st = OK;
    const Catalog *catalog = catalog_open(self->node->catalogs, scope, 0, NULL);
    bool sets[SETS_MAX] = {0};
    TableList tables;

    sets[set] = true;
    TRY(contents_find_tables(ctx, scope, self->node->storage, catalog, sets, &tables));
    for (uint32_t i = 0; !*has_pieces && i < tables.count; i++)
        TRY(restore_pieces(ctx, scope, self, set, tables.data[i]->object.oid));
    if (!*has_pieces) /* the rows that a refill has added may be ahead of this node's clock */
        TRY(coordinator_tick(ctx, self, find_durable_ts(self, set)));
    *has_pieces = true;
    const char *names = contents_name_tables(scope, catalog, &tables);
    contents_add_views(scope, catalog, &tables);
    TRY(rebuild_stale(ctx, self, catalog, &tables));
    self->may_have_orphans[set] = true;
    TRY(director_edit(ctx, self, mark_ready, &set));
    shard_log(self->service, "set %u is repaired", set);
    events_add(self->service->events, (ClusterEvent){.kind = EVENT_REPAIR, .set = set},
               "repaired set %u%s%.2000s", set, tables.count ? ", which has shards of " : "",
               names);
done:
    return st;
}

typedef struct Sweep {
    Scope *scratch;
    U64Map *named; /* the pieces that the maps name */
} Sweep;

static Status note_pieces(Ctx *ctx, void *arg, Str key UNUSED, Str row)
{
    Sweep *sweep = arg;
    ShardMap *map;

    scope_reset(sweep->scratch);
    Status st = shard_map_decode(ctx, sweep->scratch, row, &map);
    for (uint32_t i = 0; st == OK && i < map->count; i++)
        u64map_put(sweep->named, map->shards[i].piece, sweep);
    return st;
}

/* A piece's row commits together with its map, and the pieces are listed before the maps are read.
 */
Status repair_sweep(Ctx *ctx, Scope *scope, Coordinator *self, SetId set)
{
    Status st = OK;
    MoveStep step = {.coordinator = self, .scope = scope_open(scope, "step")};
    Sweep sweep = {scope_open(scope, "shard map"), u64map_new(scope)};
    SetCall *call = set_call_new(scope, self, set);
    bool is_granted, has_orphans = false;

    TRY(move_clean_up(ctx, scope, self));
    set_call_begin(call, CALL_MEASURE, (SetHeader){0});
    TRY(set_call_run(ctx, call));
    TRY(step_begin(ctx, &step));
    TRY(txn_lock_here(ctx, step.txn, &PLACEMENT_LOCK, BULK_ESCALATED, 0, &is_granted));
    if (!is_granted)
        TRY(STATUS_RETRY);
    self->may_have_orphans[set] = false;
    TRY(rows_each(ctx, self->node->storage, &(KeyPlace){.relation = RELATION_SHARD_MAP},
                  note_pieces, &sweep));
    while (call->call.reply.rest.len >= MEASURED_PIECE_BYTES) {
        RelationId piece = bytes_take_u32(
            &(ByteReader){.rest = bytes_take(&call->call.reply, MEASURED_PIECE_BYTES)});

        if (!u64map_get(sweep.named, piece)) {
            remote_drop_piece(step.remote, set, piece);
            has_orphans = true;
        }
    }
    if (has_orphans)
        TRY(step_commit(ctx, &step));
done:
    if (st != OK)
        self->may_have_orphans[set] = true;
    step_abort(&step);
    return st;
}
