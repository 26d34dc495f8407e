// SPDX-License-Identifier: Apache-2.0
//
// Restores the home group, then one set at a time beside it, and merges them. Or it only makes sure
// that the sets can be restored (spread.h). See cluster_backup.h.
#include "backup/commit_time.h"
#include "backup/parts.h"
#include "backup/reservation.h"
#include "shard/backup/merge.h"
#include "shard/backup/spread.h"

#include <stdlib.h>

/* The archives of the groups ordinarily end within this of each other. */
#define LAG_TS_USUAL ((Timestamp)5000000 << TIMESTAMP_COUNTER_BITS)

typedef struct Restoration {
    Repository *repository;
    const RestoreOptions *options;
    const ShardRestore *shards;
    Meter *meter;
    Timestamp ts;
    char *set_dir;
} Restoration;

static Status copy_set(Ctx *ctx, const Restoration *self, Merge *merge, SetId set, Repository *part,
                       Timestamp ts)
{
    Status st = OK;
    RestoreOptions options = {
        .dir = self->set_dir, .at_ts = ts, .settings = self->options->settings};
    RestoreResult result;
    Node *node = NULL;

    self->meter->done_bytes = 0;
    TRY(backup_restore(ctx, part, &options, self->meter, &result));
    TRY(node_open(ctx,
                  &(NodeOptions){.dir = options.dir, .settings = options.settings, .replica = true},
                  &node));
    TRY(merge_copy_set(ctx, merge, set, node->storage));
done:
    node_close_fast(node);
    return st == OK ? files_remove_tree(ctx, files_os(), options.dir) : st;
}

static void warn(const Restoration *self, const char *message)
{
    self->shards->warn(self->shards->arg, message);
}

static Status blame_set(Ctx *ctx, SetId id, Status st)
{
    if (st == E_UNDEFINED_FILE || st == E_INVALID_PARAMETER_VALUE)
        error_hint(ctx,
                   "This concerns set %u. With --stale-sets %u the other shards are restored all "
                   "the same.",
                   id, id);
    return st;
}

static Status copy_stale_set(Ctx *ctx, const Restoration *self, Merge *merge, SetId id,
                             Repository *part)
{
    Scope *scope = self->repository->scope;
    Timestamp end_ts;
    Status st = backup_reach(ctx, part, (ReachOptions){.limit_ts = self->ts, .stops_at_gap = true},
                             &end_ts);

    if (st == OK)
        st = copy_set(ctx, self, merge, id, part, end_ts);
    if (st == OK && end_ts < self->ts)
        warn(self, scope_printf(scope, "set %u is restored only up to %s", id,
                                commit_time_text(end_ts).text));
    if (st != E_UNDEFINED_FILE)
        return st;
    warn(self, scope_printf(scope, "set %u is left empty: %s", id, ctx->error.message));
    error_clear(ctx);
    return OK;
}

/* Opens the used sets' repositories. STATUS_RETRY: the timestamp was lowered to what all of them
 * have. */
static Status open_parts(Ctx *ctx, Restoration *self, const SetTable *table, const bool *is_used,
                         Repository **parts)
{
    Status st = OK;
    Timestamp wanted_ts = self->ts;

    for (SetId id = 1; id < SETS_MAX; id++) {
        Timestamp end_ts = TIMESTAMP_MAX;

        if (is_used[id])
            TRY(parts_open(ctx, self->repository, table->sets[id].database_id, &parts[id]));
        if (parts[id] && !self->options->at_ts && !self->options->backup_id &&
            !self->shards->is_stale[id] && !set_awaits_restore(&table->sets[id]))
            TRY(blame_set(ctx, id, backup_reach(ctx, parts[id], (ReachOptions){0}, &end_ts)));
        if (end_ts < wanted_ts - LAG_TS_USUAL)
            warn(self, scope_printf(self->repository->scope,
                                    "the archive of set %u ends at %s, so all later commits are "
                                    "left out; with --stale-sets %u the other shards can reach %s",
                                    id, commit_time_text(end_ts).text, id,
                                    commit_time_text(wanted_ts).text));
        self->ts = MIN(self->ts, end_ts);
    }
    st = self->ts < wanted_ts ? STATUS_RETRY : OK;
done:
    return st;
}

static Timestamp time_of(const Restoration *self, const SetInfo *set)
{
    return set_awaits_restore(set) ? set->restore_ts : self->ts;
}

static Status copy_sets(Ctx *ctx, void *arg, Merge *merge, const SetTable *table,
                        const bool *is_used)
{
    Status st = OK;
    Restoration *self = arg;
    Repository *parts[SETS_MAX] = {0};

    TRY(open_parts(ctx, self, table, is_used, parts));
    for (SetId id = 1; id < SETS_MAX; id++) {
        if (parts[id] && self->shards->is_stale[id])
            TRY(copy_stale_set(ctx, self, merge, id, parts[id]));
        else if (parts[id])
            TRY(blame_set(
                ctx, id,
                copy_set(ctx, self, merge, id, parts[id], time_of(self, &table->sets[id]))));
    }
done:
    return st;
}

static Status check_reach(Ctx *ctx, const Restoration *self, const SetTable *table,
                          Repository **parts)
{
    Status st = OK;

    for (SetId id = 1; id < SETS_MAX; id++) {
        if (parts[id])
            TRY(backup_check_reach(ctx, parts[id], time_of(self, &table->sets[id])));
    }
done:
    return st;
}

/* A location that can only be read must still be restorable. */
static Status reserve(Ctx *ctx, const Restoration *self, uint64_t timeline)
{
    if (reservation_add(ctx, self->repository->store->location, timeline) == OK)
        return OK;
    warn(self, scope_printf(self->repository->scope,
                            "the backup cannot be reserved, so a prune can remove what the sets "
                            "need: %s",
                            ctx->error.message));
    error_clear(ctx);
    return ctx_check_cancel(ctx);
}

/* The sets' archives are checked after the reservation, since a prune can precede it. */
static Status reserve_sets(Ctx *ctx, const Restoration *self, Node *node, const SetTable *table,
                           Repository **parts)
{
    Status st = OK;
    TimelineHistory history;

    TRY(timeline_read(ctx, self->repository->scope, node->storage, &history));
    TRY(reserve(ctx, self, timeline_current(&history)->id));
    st = check_reach(ctx, self, table, parts);
    if (st != OK) {
        TimelineHistory own = history;
        Ctx cleanup;

        own.timelines += own.count - 1;
        own.count = 1;
        ctx_init(&cleanup);
        if (reservation_remove(&cleanup, self->repository->store->location, &own) != OK)
            warn(self, cleanup.error.message);
        ctx_free(&cleanup);
    }
done:
    return st;
}

static Status keep_shards(Ctx *ctx, Restoration *self, Node *node)
{
    Status st = OK;
    SetTable *table = scope_new(self->repository->scope, SetTable);
    Repository *parts[SETS_MAX] = {0};
    bool is_used[SETS_MAX];

    TRY(rows_read_sets(ctx, node->storage, table));
    TRY(rows_find_used_sets(ctx, node->storage, NULL, is_used, NULL));
    TRY(open_parts(ctx, self, table, is_used, parts));
    TRY(spread_mark_sets(ctx, node, self->repository->store->location, self->ts,
                         self->shards->nodes));
    if (table->last) /* then marking them has begun the directory's own timeline */
        TRY(reserve_sets(ctx, self, node, table, parts));
done:
    return st;
}

static Status finish(Ctx *ctx, void *arg, Node *node, Timestamp ts)
{
    Restoration *self = arg;

    self->ts = ts;
    if (self->shards->keeps_shards)
        return keep_shards(ctx, self, node);
    self->set_dir = scope_printf(self->repository->scope, "%s/set", node->dir);
    return merge_shards(ctx, node,
                        &(MergeSource){self, self->meter, copy_sets, self->shards, true});
}

Status shard_restore_parse_sets(Ctx *ctx, const char *text, ShardRestore *out)
{
    for (char *end = NULL; text && (!end || *end); text = end + 1) {
        unsigned long id = strtoul(text, &end, 10);

        if (id == 0 || id >= SETS_MAX || (*end && *end != ','))
            return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                               "--stale-sets takes ids of sets, separated by commas");
        out->is_stale[id] = true;
    }
    return OK;
}

Status shard_restore(Ctx *ctx, Repository *repository, const RestoreOptions *options,
                     const ShardRestore *shards, Meter *meter, RestoreResult *out)
{
    Restoration self = {
        .repository = repository, .options = options, .shards = shards, .meter = meter};
    RestoreOptions merging = *options;
    Status st;

    merging.finish = finish;
    merging.finish_arg = &self;
    while ((st = backup_restore(ctx, repository, &merging, meter, out)) == STATUS_RETRY) {
        merging.at_ts = self.ts;
        merging.timeline = out->timeline;
        meter->done_bytes = 0;
    }
    return st;
}
