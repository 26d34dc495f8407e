// SPDX-License-Identifier: Apache-2.0
//
// The first read of a series is never fetched ahead: it may take the transaction to the node that
// has all its rows. See prefetch.h.
#include "exec/index/prefetch.h"

void prefetch_end(Prefetch *self)
{
    scope_close(self->scope);
    self->scope = NULL;
    self->cached = NULL;
    self->end = 0;
}

static Status fetch_window(Ctx *ctx, Prefetch *self, const ReadSeries *series, uint32_t at)
{
    Status st = OK;

    self->window = read_ahead_next_window(self->window);
    self->end = at + MIN(self->window, series->count - at);
    self->scope = scope_open(series->scope, "prefetch");
    ReadAhead *cache = read_ahead_new(self->scope, series->snapshot, series->env->work_mem);
    for (; at < self->end; at++)
        TRY(series->want(series->arg, at, cache));
    TRY(read_ahead_fetch(ctx, cache));
    self->cached = read_ahead_snapshot(cache, false);
done:
    return st;
}

Status prefetch_prepare(Ctx *ctx, Prefetch *self, const ReadSeries *series, uint32_t at)
{
    Status st = OK;
    const Snapshot *snapshot = series->snapshot;
    bool is_far = false;

    if (!relation_is_sharded(series->table) || (at > 0 && at < self->end))
        return OK;
    ASSERT(at < series->count);
    prefetch_end(self);
    if (at == 0 || series->count - at < 2)
        return OK;
    if (snapshot->remote && !read_ahead_serves(snapshot))
        TRY(snapshot->remote->ops->is_far(
            ctx, &(RemoteRead){.snapshot = snapshot, .relation = series->table}, &is_far));
    if (is_far)
        TRY(fetch_window(ctx, self, series, at));
    else
        self->end = series->count;
done:
    return st;
}

static Status want_range(void *arg, uint32_t morsel, ReadAhead *cache)
{
    const ScanSource *source = arg;
    const ScanPlan *scan = &source->plan->scan;

    read_ahead_want_scan(cache, scan->table->relation_id, scan_range(source, morsel),
                         scan->descending);
    return OK;
}

Status prefetch_for_morsel(Worker *worker, Prefetch *self, ScanSource *source, uint32_t morsel)
{
    ReadSeries ranges = {.scope = worker->scope,
                         .env = worker->query->env,
                         .snapshot = source->snapshot,
                         .table = source->plan->scan.table->relation_id,
                         .count = source->ranges_count,
                         .want = want_range,
                         .arg = source};

    self->is_last = morsel + 1 == ranges.count;
    return prefetch_prepare(worker->ctx, self, &ranges, morsel);
}

void prefetch_end_morsel(Prefetch *self)
{
    if (self->is_last)
        prefetch_end(self);
}
