// SPDX-License-Identifier: Apache-2.0
//
// The thread that brings the shard maps to what the planner wants, one move at a time. It keeps no
// queue: after a crash, the difference between the two is the work that is left. Low slots move
// first in all relations, so colocated tables are apart for one shard at most, unless one is
// blocked.
#include "backup/reservation.h"
#include "catalog/table_shards.h"
#include "shard/balance/blocks.h"
#include "shard/balance/life_cycle.h"
#include "shard/balance/move.h"
#include "shard/balance/placed.h"
#include "shard/balance/planner.h"
#include "shard/balance/residue.h"
#include "shard/health/events.h"

#define ROUND_NS     (100 * SHARD_MS_NS)
#define RETRY_NS     (1000 * SHARD_MS_NS)
/* Between two looks for tables to be sharded or split. */
#define TABLE_ROUNDS 20u

typedef struct Search {
    Coordinator *coordinator;
    const SetTable *table;
    const Catalog *catalog;
    bool has_unplaced;   /* relations that are not where they belong */
    Scope *trial, *kept; /* of the map at hand, and of `best` */
    MovePlan best;       /* map NULL: none */
} Search;

/* The shortest run from `first` whose end is a wanted boundary. Its start is one already. */
static MovePlan plan_from(const ShardMap *map, uint32_t first, const ShardMap *wanted)
{
    const Shard *start = shard_map_at_slot(wanted, shard_map_first_slot(map, first));
    MovePlan plan = {.map = map,
                     .first = first,
                     .count = 1,
                     .targets = &wanted->shards[start - wanted->shards],
                     .targets_count = 1};

    for (;;) {
        uint32_t source_end = map->shards[first + plan.count - 1].end_slot;
        uint32_t target_end = plan.targets[plan.targets_count - 1].end_slot;
        if (source_end == target_end)
            return plan;
        plan.count += source_end < target_end;
        plan.targets_count += source_end > target_end;
    }
}

static bool is_possible(const ShardService *service, const MovePlan *plan)
{
    bool is_down = false;

    for (uint32_t i = 0; i < plan->count; i++)
        is_down |= service->is_down[plan->map->shards[plan->first + i].set];
    for (uint32_t i = 0; i < plan->targets_count; i++)
        is_down |= service->is_down[plan->targets[i].set];
    return !is_down;
}

/* The first move that needs no set that is down; its count is 0 if there is none. */
static MovePlan plan_next(const ShardService *service, const ShardMap *map, const ShardMap *wanted,
                          bool *is_placed)
{
    *is_placed = wanted->count > 0;
    for (uint32_t first = 0; wanted->count && first < map->count;) {
        MovePlan plan = plan_from(map, first, wanted);

        if (!shard_map_is_placed(map, first, wanted)) {
            *is_placed = false;
            if (is_possible(service, &plan))
                return plan;
        }
        first += plan.count;
    }
    return (MovePlan){0};
}

/* The mean counts, since no split shrinks a shard that one large key fills. */
static void check_size(const Search *search, const ShardMap *map)
{
    Coordinator *self = search->coordinator;
    uint64_t bytes = 0, bytes_max = (uint64_t)coordinator_setting(self, SETTING_SHARD_SPLIT_SIZE);
    StorageTiers size;

    if (bytes_max == 0 || map->spec.shards || 2 * map->count > SHARDS_MAX)
        return;
    for (uint32_t i = 0; i < map->count; i++) {
        status_size(self, map->shards[i].piece, &size);
        bytes += size.store.bytes + size.files.bytes;
    }
    if (bytes / map->count > bytes_max)
        self->wanted_splits[map->shards->set] =
            planner_splits(search->table, &map->spec.policy) + 1;
}

/* Its table is about to be unsharded, so spreading it would be wasted. */
static bool returns_home(const Search *search, Scope *scope, const ShardMap *map,
                         RelationId relation)
{
    if (database_placement(search->catalog, map->spec.database) != PLACEMENT_HOME)
        return false;
    const Catalog *catalog =
        catalog_open(search->coordinator->node->catalogs, scope, map->spec.database, NULL);
    const Table *table = table_of_relation(catalog, scope, relation);

    return table && table_placement(catalog, table) == PLACEMENT_HOME;
}

static Status examine(Ctx *ctx, void *arg, Str key, Str row)
{
    Status st = OK;
    Search *search = arg;
    Scope *scope = search->trial;
    RelationId relation = bytes_take_u32(&(ByteReader){.rest = key});
    ShardMap *map;
    SetId database_set;
    bool is_placed;

    scope_reset(scope);
    TRY(shard_map_decode(ctx, scope, row, &map));
    if (map->origin == MAP_FILLING)
        return convert_clean_up(ctx, scope, search->coordinator, relation);
    if (returns_home(search, scope, map, relation))
        goto done;
    TRY(placed_find_set(ctx, search->coordinator, search->catalog, &map->spec, &database_set));
    const ShardMap *wanted = shard_map_wanted(scope, search->table, &map->spec, database_set);
    MovePlan plan = plan_next(search->coordinator->service, map, wanted, &is_placed);
    search->has_unplaced |= !is_placed;
    if (is_placed && !database_set)
        check_size(search, map);
    if (plan.count == 0 || blocks_has(search->coordinator->blocks, relation, NULL) ||
        (search->best.map && shard_map_first_slot(search->best.map, search->best.first) <=
                                 shard_map_first_slot(map, plan.first)))
        goto done;
    search->best = plan;
    search->best.relation = relation;
    search->trial = search->kept;
    search->kept = scope;
done:
    return st;
}

static Status move(Ctx *ctx, Scope *scope, Coordinator *self, const MovePlan *plan)
{
    const ShardMap *map = plan->map;
    Status st = move_run(ctx, scope, self, plan);

    if (st != OK && st != STATUS_RETRY && self->is_leading) {
        blocks_add_failure(self->blocks, plan->relation, &ctx->error);
        return STATUS_RETRY;
    }
    if (st != OK)
        return st;
    blocks_remove(self->blocks, plan->relation);
    const Catalog *catalog = catalog_open(self->node->catalogs, scope, map->spec.database, NULL);
    const Table *table = table_of_relation(catalog, scope, plan->relation);
    if (table)
        events_add(self->service->events,
                   (ClusterEvent){.kind = EVENT_MOVE, .set = plan->targets->set},
                   "moved slots %u to %u of %stable %s from set %u to set %u",
                   shard_map_first_slot(map, plan->first),
                   map->shards[plan->first + plan->count - 1].end_slot - 1,
                   table->relation_id == plan->relation ? "" : "an index of ",
                   table_full_name(catalog, scope, table), map->shards[plan->first].set,
                   plan->targets->set);
    return OK;
}

static Status move_next(Ctx *ctx, Scope *scope, Coordinator *self, PlacedMeter *meter)
{
    Status st = OK;
    Search search = {.coordinator = self,
                     .table = coordinator_table(self, scope),
                     .catalog = catalog_open(self->node->catalogs, scope, 0, NULL),
                     .trial = scope_open(scope, "shard map"),
                     .kept = scope_open(scope, "shard map")};

    TRY(move_clean_up(ctx, scope, self));
    if (search.table->moves_paused)
        goto done;
    TRY(rows_each(ctx, self->node->storage, &(KeyPlace){.relation = RELATION_SHARD_MAP}, examine,
                  &search));
    TRY(search.best.map ? move(ctx, scope, self, &search.best) : convert_next(ctx, scope, self));
    TRY(residue_erase(ctx, scope, self));
    if (!search.has_unplaced && !self->may_need_moves)
        TRY(placed_balance(ctx, scope, self, meter));
done:
    return st;
}

/* Lets the backup that this cluster was restored from be pruned again. False while a set still
   needs it. After a failure, the next leader tries again. */
static bool release_backup(Ctx *ctx, Scope *scope, Coordinator *self)
{
    const SetTable *table = coordinator_table(self, scope);
    TimelineHistory history;

    if (!table->backup[0])
        return true;
    for (SetId id = 1; id <= table->last; id++) {
        if (set_may_have_rows(&table->sets[id]) && set_awaits_restore(&table->sets[id]))
            return false;
    }
    if (timeline_read(ctx, scope, self->node->storage, &history) != OK ||
        reservation_remove(ctx, table->backup, &history) != OK)
        shard_log(self->service, "could not release the restored backup for pruning: %s",
                  ctx->error.message);
    error_clear(ctx);
    return true;
}

void mover_main(void *coordinator)
{
    Coordinator *self = coordinator;
    Scope *scope = scope_open(NULL, "mover");
    LifeCycle life_cycle = {.coordinator = self};
    PlacedMeter meter = {0};
    uint64_t idle_rounds = 0;
    bool is_backup_released = false;
    Ctx ctx;

    ctx_init(&ctx);
    ctx.cancel = &self->is_stopping;
    for (int64_t rest_ns = ROUND_NS; coordinator_rest(self, rest_ns); error_clear(&ctx)) {
        rest_ns = ROUND_NS;
        if (blocks_expire(self->blocks))
            self->may_need_moves = true;
        self->is_moving = self->may_need_moves;
        if ((!self->is_moving && ++idle_rounds % TABLE_ROUNDS) ||
            shard_home_view(self->service).role != CLUSTER_LEADING)
            continue;
        self->may_need_moves = false;
        if (!is_backup_released)
            is_backup_released = release_backup(&ctx, scope, self);
        life_cycle_step(&life_cycle, scope);
        Status st = move_next(&ctx, scope, self, &meter);
        scope_reset(scope);
        if (st != OK)
            self->may_need_moves = true;
        if (st == OK && self->may_need_moves)
            rest_ns = 0;
        if (st != OK && st != STATUS_RETRY && self->is_leading) {
            shard_log(self->service, "a shard move failed and will be repeated: %s",
                      ctx.error.message);
            rest_ns = RETRY_NS;
        }
    }
    scope_close(meter.scope);
    scope_close(scope);
}
