// SPDX-License-Identifier: Apache-2.0
//
// The new cluster counts its terms from the start, so the names of the old one's transactions must
// not survive, except for held ones, which have no term.
// Each set also becomes a database of its own, so that the backups of the two clusters
// can never supply each other's rows. See spread.h.
#include "shard/backup/spread.h"

#include "backup/parts.h"
#include "shard/rpc/protocol.h"
#include "shard/shard_int.h"

typedef struct Clearing {
    WriteSet *deletions;
    RelationId relation;
} Clearing;

static Status delete_row(Ctx *ctx, void *arg, Str key, Str row UNUSED)
{
    Clearing *clearing = arg;

    if (clearing->relation == RELATION_SHARD_PREPARES &&
        txn_name_is_held(txn_name_decode(&(ByteReader){.rest = key})))
        return OK;

    return writeset_delete(ctx, clearing->deletions, clearing->relation, key, TIMESTAMP_MAX);
}

/* Makes a replica writable, and empties its system relations. */
static Status clear_relations(Ctx *ctx, Node *node, const RelationId *relations, size_t count)
{
    Status st = OK;
    Clearing clearing = {.deletions = writeset_new()};

    if (node_is_replica(node))
        TRY(node_promote(ctx, node));
    TRY(node_quiesce(ctx, node));
    for (size_t i = 0; i < count; i++) {
        clearing.relation = relations[i];
        TRY(rows_each(ctx, node->storage, &(KeyPlace){.relation = relations[i]}, delete_row,
                      &clearing));
    }
    return rows_commit(ctx, node->storage, clearing.deletions);
done:
    writeset_free(clearing.deletions);
    return st;
}

static uint32_t count_leaders(const SetTable *table, const bool *is_used)
{
    NodeSet leaders = {0};

    for (SetId id = 1; id <= table->last && leaders.count < MEMBERS_MAX; id++) {
        NodeId leader = table->sets[id].members.ids[0];

        if (is_used[id] && table->sets[id].members.count && !node_set_has(&leaders, leader))
            leaders.ids[leaders.count++] = leader;
    }
    return leaders.count;
}

/* A set without shards stays for a move that may name it, and is retired later. Commit logs are
   founded anew. */
static void mark_set(SetTable *table, SetId id, SetOrigin origin, Timestamp ts)
{
    SetInfo *set = &table->sets[id];
    Timestamp restore_ts = set_awaits_restore(set) ? set->restore_ts : ts;

    if (!set_may_have_rows(set) || set->policy.is_log) {
        set->phase = SET_RETIRED;
        set->members.count = 0;
        return;
    }
    set->phase = SET_REPAIRING;
    set_table_refound(table, id, origin, 0);
    set->restore_ts = restore_ts;
}

/* `location` is NULL for the object store. A set that awaits a backup still does so there. */
static Status mark_sets(Ctx *ctx, Scope *scope, Node *home, const char *location, Timestamp ts,
                        uint32_t nodes)
{
    static const RelationId obsolete[] = {RELATION_SHARD_OUTCOMES, RELATION_SLOTS};
    Status st = OK;
    SetTable *table = scope_new(scope, SetTable);
    bool is_used[SETS_MAX], awaits_backup = false;

    TRY(rows_read_sets(ctx, home->storage, table));
    if (table->last == 0)
        return OK;
    if (location && strlen(location) >= sizeof table->backup)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "the backup's location is longer than %zu bytes",
             sizeof table->backup - 1);
    TRY(rows_find_used_sets(ctx, home->storage, NULL, is_used, NULL));
    TRY(clear_relations(ctx, home, obsolete, ARRAY_COUNT(obsolete)));
    if (location) {
        memcpy(table->backup, location, strlen(location) + 1);
        table->restore_nodes = nodes ? nodes : count_leaders(table, is_used);
    }
    for (SetId id = 1; id <= table->last; id++) {
        const SetInfo *set = &table->sets[id];
        bool is_in_backup = location || (set_awaits_restore(set) && set->origin == ORIGIN_BACKUP);

        awaits_backup |= is_in_backup;
        mark_set(table, id,
                 !is_used[id]   ? ORIGIN_NOTHING
                 : is_in_backup ? ORIGIN_BACKUP
                                : ORIGIN_STORE,
                 ts);
    }
    if (!awaits_backup)
        table->restore_nodes = 1;
    table->version++;
    TRY(rows_write_sets(ctx, home->storage, table));
done:
    return st;
}

Status spread_mark_sets(Ctx *ctx, Node *home, const char *location, Timestamp ts, uint32_t nodes)
{
    Scope *scope = scope_open(NULL, "set table");
    Status st =
        mark_sets(ctx, scope, home,
                  strstr(location, "://") ? location : files_absolute(scope, location), ts, nodes);

    scope_close(scope);
    return st;
}

Status spread_mark_stored_sets(Ctx *ctx, Node *home)
{
    Scope *scope = scope_open(NULL, "set table");
    Status st = mark_sets(ctx, scope, home, NULL, storage_installed_ts(home->storage), 0);

    scope_close(scope);
    return st;
}

/* What was only prepared at that time committed later or never. */
Status spread_detach_set(Ctx *ctx, Node *node)
{
    static const RelationId obsolete[] = {RELATION_SHARD_PREPARES, RELATION_SHARD_OUTCOMES,
                                          RELATION_TIMELINE};

    return clear_relations(ctx, node, obsolete, ARRAY_COUNT(obsolete));
}

static Status detach_set(Ctx *ctx, void *arg UNUSED, Node *node, Timestamp ts UNUSED)
{
    return spread_detach_set(ctx, node);
}

Status spread_restore_set(Ctx *ctx, Repository *repository, const SetInfo *set,
                          const Settings *settings, const char *dir)
{
    RestoreOptions options = {
        .dir = dir, .at_ts = set->restore_ts, .settings = settings, .finish = detach_set};
    Repository *part;
    Status st = parts_open(ctx, repository, set->database_id, &part);

    return st == OK ? backup_restore(ctx, part, &options, &(Meter){0}, &(RestoreResult){0}) : st;
}
