// SPDX-License-Identifier: Apache-2.0
//
// After a repair the result is a marked copy, so the set continues its archive on a new timeline.
// See refounding.h.
#include "shard/set/refounding.h"

#include "shard/backup/refill.h"
#include "shard/backup/spread.h"
#include "shard/backup/stored.h"
#include "shard/health/events.h"

struct Refounding {
    ShardService *service;
    Settings *settings;
    SetId id;
    SetInfo set;
    char *backup, *restored_dir;
    Thread thread;
    Ctx ctx;
    _Atomic bool is_cancelled, is_done;
};

/* An earlier attempt may have taken the directory out of its group already. */
static Status recover_replica(Ctx *ctx, Scope *scope, const Refounding *self)
{
    Status st = OK;
    const char *dir = settings_string(self->settings, SETTING_DATA_DIRECTORY).ptr;
    bool is_member, has_data;
    LogPoint end;

    TRY(node_is_cluster_member(ctx, dir, &is_member));
    if (is_member)
        return cluster_recover(ctx, self->settings, false, NULL, &end);
    TRY(files_exists(ctx, files_os(), scope_printf(scope, "%s/wos", dir), &has_data));
    if (!has_data)
        FAIL(ctx, E_UNDEFINED_FILE, "the replica in \"%s\" is gone", dir);
done:
    return st;
}

static Status restore_backup(Ctx *ctx, Scope *scope, const Refounding *self)
{
    Status st = OK;
    Refill refill = {self->service, self->id, &self->set, NULL, self->settings, self->restored_dir};
    const char *lacking;

    TRY(files_remove_tree(ctx, files_os(), self->restored_dir));
    TRY(repository_open(ctx, scope, self->backup, &refill.repository));
    if (self->set.restore_ts)
        return spread_restore_set(ctx, refill.repository, &self->set, self->settings,
                                  self->restored_dir);
    TRY(refill_restore(ctx, &refill, &lacking));
    if (lacking)
        events_add(
            self->service->events, (ClusterEvent){.kind = EVENT_REPAIR, .set = self->id},
            "set %u lacks its rows of %.2000s, which were created, rewritten or truncated after "
            "the backup, or are not in it; for older rows, restore the whole backup into "
            "another directory and copy them from there",
            self->id, lacking);
done:
    return st;
}

static void refounding_main(void *arg)
{
    Refounding *self = arg;
    Scope *scope = scope_open(NULL, "refounding");
    Status st;

    if (self->set.origin == ORIGIN_REPLICA)
        st = recover_replica(&self->ctx, scope, self);
    else if (self->set.origin == ORIGIN_BACKUP)
        st = restore_backup(&self->ctx, scope, self);
    else
        st = stored_copy_set(&self->ctx, cluster_store(*self->service->home), self->id, &self->set,
                             self->settings, self->restored_dir);
    ASSERT(st == self->ctx.error.status);
    scope_close(scope);
    self->is_done = true;
}

Refounding *refounding_start(ShardService *service, Settings *settings, SetId id,
                             const SetInfo *set, const char *backup, const char *restored_dir)
{
    Refounding *self = mem_alloc(sizeof *self);

    ASSERT(set->origin != ORIGIN_NOTHING);
    *self = (Refounding){.service = service,
                         .settings = settings,
                         .id = id,
                         .set = *set,
                         .backup = mem_strdup(backup),
                         .restored_dir = mem_strdup(restored_dir),
                         .ctx.cancel = &self->is_cancelled};
    if (thread_start(&self->ctx, &self->thread, "shard-refound", refounding_main, self) != OK)
        self->is_done = true;
    return self;
}

bool refounding_is_done(const Refounding *self)
{
    return self->is_done;
}

Status refounding_end(Ctx *ctx, Refounding *self)
{
    self->is_cancelled = true;
    thread_join(&self->thread);
    Status st = self->ctx.error.status;
    error_adopt(ctx, &self->ctx);
    ctx_free(&self->ctx);
    settings_free(self->settings);
    mem_free(self->backup);
    mem_free(self->restored_dir);
    mem_free(self);
    return st;
}
