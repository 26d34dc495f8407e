// SPDX-License-Identifier: Apache-2.0
//
// Restores the home group, then one set at a time beside it, and merges them.
// See cluster_backup.h.
#include "backup/parts.h"
#include "shard/backup/merge.h"

typedef struct Restoration {
    Repository *repository;
    const RestoreOptions *options;
    Meter *meter;
    Timestamp ts;
    char *set_dir;
} Restoration;

static Status copy_set(Ctx *ctx, const Restoration *self, Merge *merge, SetId set, Repository *part)
{
    Status st = OK;
    RestoreOptions options = {
        .dir = self->set_dir, .at_ts = self->ts, .settings = self->options->settings};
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

/* STATUS_RETRY: the timestamp was lowered to what every set's archive has. */
static Status copy_sets(Ctx *ctx, void *arg, Merge *merge, const SetTable *table,
                        const bool *is_used)
{
    Status st = OK;
    Restoration *self = arg;
    Repository *parts[SETS_MAX] = {0};
    Timestamp wanted_ts = self->ts;

    for (SetId id = 1; id < SETS_MAX; id++) {
        Timestamp end_ts = TIMESTAMP_MAX;
        if (is_used[id])
            TRY(parts_open(ctx, self->repository, table->sets[id].database_id, &parts[id]));
        if (parts[id] && !self->options->at_ts && !self->options->backup_id)
            TRY(backup_reach(ctx, parts[id], &end_ts));
        self->ts = MIN(self->ts, end_ts);
    }
    if (self->ts < wanted_ts)
        return STATUS_RETRY;
    for (SetId id = 1; id < SETS_MAX; id++) {
        if (parts[id])
            TRY(copy_set(ctx, self, merge, id, parts[id]));
    }
done:
    return st;
}

static Status finish(Ctx *ctx, void *arg, Node *node, Timestamp ts)
{
    Restoration *self = arg;

    self->ts = ts;
    self->set_dir = mem_printf("%s/set", node->dir);
    Status st = merge_shards(ctx, node, &(MergeSource){self, self->meter, copy_sets});
    mem_free(self->set_dir);
    return st;
}

Status shard_restore(Ctx *ctx, Repository *repository, const RestoreOptions *options, Meter *meter,
                     RestoreResult *out)
{
    Restoration self = {.repository = repository, .options = options, .meter = meter};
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
