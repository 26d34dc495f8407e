// SPDX-License-Identifier: Apache-2.0
//
// The present shard maps come from this node's copy of the home group, and those of the backup's
// time from the home group's backup. The other groups are restored beside the set's directory, one
// at a time. Only tables are filled, since a repair rebuilds their indexes. See refill.h.
#include "shard/backup/refill.h"

#include "backup/parts.h"
#include "monitor/replication.h"
#include "node/piece.h"
#include "shard/balance/contents.h"
#include "shard/coord/coordinator.h"
#include "shard/coord/shard_map.h"
#include "storage/export/retention.h"

#define COMMIT_BYTES ((size_t)4 << 20)
#define POLL_NS      (20 * SHARD_MS_NS)

/* A table whose shards in the set may be younger than the backup. */
typedef struct Target {
    Oid oid;
    const char *name;
    RelationId relation, former_relation;
    Str definition;
    const ShardMap *map;
    bool *is_new; /* for each shard of the map: it is in the set, and is to be filled */
    bool is_lacking;
} Target;

/* A relation of the backup that has rows for a target. */
typedef struct Source {
    Target *target;
    uint64_t database_id; /* of its set */
    RelationId piece;
    bool is_done;
} Source;

typedef struct Filling {
    const Refill *refill;
    Scope *scope, *scratch;
    TimelineHistory history; /* the home group's */
    Timestamp ts;
    bool has_own_backup;
    const char *source_dir;
    ARRAY(Target) targets;
    ARRAY(Source) sources;
    Node *node; /* the set's */
    WriteSet *rows;
    const Target *target; /* that is being filled */
    RelationId piece;     /* that is being emptied */
    uint64_t database_id; /* that is being read */
} Filling;

static Status unless_missing(Ctx *ctx, Status st, Timestamp *reach_ts)
{
    if (st != E_UNDEFINED_FILE)
        return st;
    error_clear(ctx);
    *reach_ts = 0;
    return OK;
}

static Status find_own_reach(Ctx *ctx, Repository *repository, const SetInfo *set,
                             Repository **part, Timestamp *out)
{
    Status st = parts_open(ctx, repository, set->database_id, part);

    return st == OK
               ? unless_missing(
                     ctx, backup_reach(ctx, *part, (ReachOptions){.stops_at_gap = true}, out), out)
               : st;
}

/* A copy of this database has another timeline, and its backups must not supply rows. */
Status refill_reach(Ctx *ctx, Repository *repository, const TimelineHistory *home,
                    const SetInfo *set, Timestamp *out)
{
    Status st = OK;
    Repository *part;

    TRY(find_own_reach(ctx, repository, set, &part, out));
    if (*out)
        return OK;
    TRY(repository_check_owner(ctx, repository, home));
    TRY(backup_reach(ctx, repository, (ReachOptions){timeline_current(home)->id, 0, true}, out));
    if (*out >= set->founded_ts)
        *out = 0;
done:
    return unless_missing(ctx, st, out);
}

// --- the present --------------------------------------------------------------------------------

static Status add_target(Ctx *ctx, Filling *self, Storage *home, const Catalog *catalog,
                         const Table *table)
{
    StrBuf *definition = scope_new(self->scope, StrBuf);
    bool is_here = false;
    ShardMap *map;
    Status st = rows_read_map(ctx, self->scope, home, table->relation_id, &map);

    for (uint32_t i = 0; st == OK && map && i < map->count; i++)
        is_here |= map->shards[i].set == self->refill->id;
    if (!is_here)
        return st;
    strbuf_init_in(definition, self->scope);
    table_encode_storage(definition, table);
    array_push(self->scope, &self->targets,
               ((Target){.oid = table->object.oid,
                         .name = table_full_name(catalog, self->scope, table),
                         .relation = table->relation_id,
                         .former_relation = contents_former_relation(table),
                         .definition = strbuf_str(definition),
                         .map = map,
                         .is_new = scope_new_array(self->scope, bool, map->count)}));
    return OK;
}

/* STATUS_RETRY while this node's copy is older than the repair. */
static Status read_history(Ctx *ctx, Filling *self, Node *home)
{
    SetTable *table = scope_new(self->scratch, SetTable);
    Status st = rows_read_sets(ctx, home->storage, table);

    if (st == OK && table->sets[self->refill->id].incarnation < self->refill->set->incarnation)
        return STATUS_RETRY;
    return st == OK ? timeline_read(ctx, self->scope, home->storage, &self->history) : st;
}

static Status find_targets(Ctx *ctx, Filling *self, Node *home)
{
    Status st = OK;
    bool sets[SETS_MAX] = {0};
    TableList tables;

    const Catalog *catalog = catalog_open(home->catalogs, self->scratch, 0, NULL);
    sets[self->refill->id] = true;
    TRY(contents_find_tables(ctx, self->scratch, home->storage, catalog, sets, &tables));
    if (self->has_own_backup)
        TRY(contents_keep_reshaped(ctx, home->storage, self->ts, &tables));
    for (uint32_t i = 0; i < tables.count; i++)
        TRY(add_target(ctx, self, home->storage, catalog, tables.data[i]));
done:
    return st;
}

static Status read_home(Ctx *ctx, Filling *self,
                        Status (*visit)(Ctx *ctx, Filling *self, Node *home))
{
    for (;;) {
        Coordinator *coordinator = shard_borrow_node(self->refill->service);
        Status st = coordinator ? visit(ctx, self, coordinator->node) : STATUS_RETRY;

        scope_reset(self->scratch);
        if (coordinator)
            shard_return_coordinator(self->refill->service);
        if (st != STATUS_RETRY || (st = ctx_check_cancel(ctx)) != OK)
            return st;
        shard_sleep(POLL_NS);
    }
}

// --- writing the pieces -------------------------------------------------------------------------

static Status commit_rows(Ctx *ctx, Filling *self, size_t bytes_min)
{
    Timestamp ts;
    Status st = ctx_check_cancel(ctx);

    if (st != OK || writeset_is_empty(self->rows) || writeset_bytes(self->rows) < bytes_min)
        return st;
    return storage_commit(ctx, self->node->storage, self->rows, 0, NULL, NULL, &ts);
}

static Status delete_row(Ctx *ctx, void *arg, Str key, Str row UNUSED)
{
    Filling *self = arg;
    Status st = writeset_delete(ctx, self->rows, self->piece, key, TIMESTAMP_MAX);

    return st == OK ? commit_rows(ctx, self, COMMIT_BYTES) : st;
}

/* A move that was under way at the backup's time has left some rows in it. */
static Status begin_shard(Ctx *ctx, Filling *self, Target *target, uint32_t at)
{
    Status st = OK;
    StrBuf row = {0};

    target->is_new[at] = true;
    self->piece = target->map->shards[at].piece;
    piece_row_encode(&row, target->relation, target->definition);
    TRY(writeset_put(ctx, self->rows, RELATION_SHARD_PIECES, relation_key(&self->piece),
                     strbuf_str(&row), TIMESTAMP_MAX));
    TRY(rows_each(ctx, self->node->storage, &(KeyPlace){.relation = self->piece}, delete_row,
                  self));
    TRY(commit_rows(ctx, self, 0));
done:
    strbuf_free(&row);
    return st;
}

static Status copy_row(Ctx *ctx, void *arg, Str key, Str row)
{
    Status st = OK;
    Filling *self = arg;
    const ShardMap *map = self->target->map;
    const Shard *shard = shard_map_at_key(self->scratch, map, key);

    scope_reset(self->scratch);
    if (self->target->is_new[shard - map->shards])
        st = writeset_put(ctx, self->rows, shard->piece, key, row, TIMESTAMP_MAX);
    return st == OK ? commit_rows(ctx, self, COMMIT_BYTES) : st;
}

static Status copy_relation(Ctx *ctx, Filling *self, const Target *target, Storage *from,
                            RelationId relation)
{
    self->target = target;
    return rows_each(ctx, from, &(KeyPlace){.relation = relation}, copy_row, self);
}

// --- the home group's backup --------------------------------------------------------------------

static bool has_piece(const ShardMap *map, RelationId piece)
{
    for (uint32_t i = 0; i < map->count; i++) {
        if (map->shards[i].piece == piece)
            return true;
    }
    return false;
}

static bool is_needed(const Target *target, const ShardMap *old, uint32_t at)
{
    for (uint32_t i = 0; i < target->map->count; i++) {
        if (target->is_new[i] && shard_map_first_slot(target->map, i) < old->shards[at].end_slot &&
            shard_map_first_slot(old, at) < target->map->shards[i].end_slot)
            return true;
    }
    return false;
}

/* Copies the rows of a table that was not sharded then; for the others it lists the sources. */
static Status trace_target(Ctx *ctx, Filling *self, Storage *home, const SetTable *sets,
                           Target *target, RelationId old_relation)
{
    Status st = OK;
    ShardMap *old = NULL;

    if (old_relation != target->relation && old_relation != target->former_relation) {
        target->is_lacking = true;
        return OK;
    }
    if (relation_is_sharded(old_relation))
        TRY(rows_read_map(ctx, self->scope, home, old_relation, &old));
    for (uint32_t i = 0; i < target->map->count; i++) {
        const Shard *shard = &target->map->shards[i];

        if (shard->set == self->refill->id &&
            !(self->has_own_backup && old && has_piece(old, shard->piece)))
            TRY(begin_shard(ctx, self, target, i));
    }
    if (!old)
        return copy_relation(ctx, self, target, home, old_relation);
    for (uint32_t i = 0; i < old->count; i++) {
        if (is_needed(target, old, i))
            array_push(self->scope, &self->sources,
                       ((Source){target, sets->sets[old->shards[i].set].database_id,
                                 old->shards[i].piece, false}));
    }
done:
    return st;
}

/* Maps that are older than the set's backup would make shards seem new that it has, with later
 * rows. */
static Status trace_targets(Ctx *ctx, void *arg, Node *home, Timestamp ts)
{
    Status st = OK;
    Filling *self = arg;
    Scope *scope = scope_open(NULL, "old catalog");
    const Catalog *catalog = catalog_open(home->catalogs, scope, 0, NULL);
    SetTable *sets = scope_new(scope, SetTable);

    TRY(rows_read_sets(ctx, home->storage, sets));
    for (uint32_t i = 0; i < self->targets.count; i++) {
        const Object *old = catalog_by_oid(catalog, self->targets.data[i].oid);

        if (ts == self->ts && old && old->kind == OBJECT_TABLE)
            TRY(trace_target(ctx, self, home->storage, sets, &self->targets.data[i],
                             ((const Table *)old)->relation_id));
        else
            self->targets.data[i].is_lacking = true;
    }
done:
    scope_close(scope);
    return st;
}

// --- the sets' backups --------------------------------------------------------------------------

static Status copy_sources(Ctx *ctx, void *arg, Node *from, Timestamp ts)
{
    Status st = OK;
    Filling *self = arg;

    for (uint32_t i = 0; st == OK && i < self->sources.count; i++) {
        Source *source = &self->sources.data[i];

        if (source->database_id != self->database_id)
            continue;
        source->is_done = true;
        source->target->is_lacking |= ts < self->ts;
        st = copy_relation(ctx, self, source->target, from->storage, source->piece);
    }
    return st;
}

/* Calls `visit` with the group as it was at the set's time, or as late as its backup reaches.
 *is_visited is false if it has no such backup. */
static Status visit_backup(Ctx *ctx, Filling *self, Repository *repository,
                           Status (*visit)(Ctx *ctx, void *arg, Node *node, Timestamp ts),
                           bool *is_visited)
{
    Status st = OK;
    RestoreOptions options = {.dir = self->source_dir,
                              .settings = self->refill->settings,
                              .finish = visit,
                              .finish_arg = self};

    *is_visited = false;
    if (repository == self->refill->repository)
        options.timeline = timeline_current(&self->history)->id;
    TRY(backup_reach(ctx, repository, (ReachOptions){options.timeline, self->ts, true},
                     &options.at_ts));
    TRY(files_remove_tree(ctx, files_os(), self->source_dir));
    TRY(backup_restore(ctx, repository, &options, &(Meter){0}, &(RestoreResult){0}));
    *is_visited = true;
    return files_remove_tree(ctx, files_os(), self->source_dir);
done:
    if (st != E_UNDEFINED_FILE)
        return st;
    shard_log(self->refill->service, "set %u: %s", self->refill->id, ctx->error.message);
    error_clear(ctx);
    return OK;
}

static Status copy_from_set(Ctx *ctx, Filling *self, uint64_t database_id)
{
    Status st = OK;
    Repository *part;
    bool is_visited = true;

    self->database_id = database_id;
    if (self->has_own_backup && database_id == self->refill->set->database_id)
        return copy_sources(ctx, self, self->node, self->ts);
    TRY(parts_open(ctx, self->refill->repository, database_id, &part));
    TRY(visit_backup(ctx, self, part, copy_sources, &is_visited));
    for (uint32_t i = 0; !is_visited && i < self->sources.count; i++) {
        Source *source = &self->sources.data[i];

        if (source->database_id == database_id)
            source->is_done = source->target->is_lacking = true;
    }
done:
    return st;
}

static Status fill_targets(Ctx *ctx, Filling *self)
{
    Status st = OK;
    const Refill *refill = self->refill;
    Timestamp held_ts;
    bool is_visited;

    TRY(node_open(ctx, &(NodeOptions){.dir = refill->dir, .settings = refill->settings},
                  &self->node));
    if (settings_string(refill->settings, SETTING_ARCHIVE).len) /* it must not miss these commits */
        TRY(retention_hold(ctx, self->node->storage, ARCHIVE_SLOT, 0, &held_ts));
    TRY(visit_backup(ctx, self, refill->repository, trace_targets, &is_visited));
    for (uint32_t i = 0; !is_visited && i < self->targets.count; i++)
        self->targets.data[i].is_lacking = true;
    for (uint32_t i = 0; i < self->sources.count; i++) {
        if (!self->sources.data[i].is_done)
            TRY(copy_from_set(ctx, self, self->sources.data[i].database_id));
    }
    TRY(commit_rows(ctx, self, 0));
    TRY(storage_wait_durable(ctx, self->node->storage, storage_installed_ts(self->node->storage)));
done:
    node_close_fast(self->node);
    return st;
}

static const char *name_lacking(const Filling *self)
{
    const char *names = NULL;

    for (uint32_t i = 0; i < self->targets.count; i++) {
        const Target *target = &self->targets.data[i];

        if (target->is_lacking)
            names = names ? scope_printf(self->scope, "%s, %s", names, target->name) : target->name;
    }
    return names;
}

Status refill_restore(Ctx *ctx, const Refill *refill, const char **lacking)
{
    Status st = OK;
    Scope *scope = refill->repository->scope;
    Filling self = {.refill = refill,
                    .scope = scope,
                    .scratch = scope_open(scope, "refill"),
                    .source_dir = scope_printf(scope, "%s-source", refill->dir),
                    .rows = writeset_new()};
    Repository *part;

    TRY(read_home(ctx, &self, read_history));
    TRY(find_own_reach(ctx, refill->repository, refill->set, &part, &self.ts));
    self.has_own_backup = self.ts != 0;
    if (!self.has_own_backup)
        TRY(refill_reach(ctx, refill->repository, &self.history, refill->set, &self.ts));
    if (self.has_own_backup || self.ts == 0) /* which then says what is missing */
        TRY(backup_restore(
            ctx, part,
            &(RestoreOptions){.dir = refill->dir, .at_ts = self.ts, .settings = refill->settings},
            &(Meter){0}, &(RestoreResult){0}));
    TRY(read_home(ctx, &self, find_targets));
    if (self.targets.count || !self.has_own_backup)
        TRY(fill_targets(ctx, &self));
done:
    *lacking = name_lacking(&self);
    writeset_free(self.rows);
    return st;
}
