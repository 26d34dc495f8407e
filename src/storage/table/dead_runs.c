// SPDX-License-Identifier: Apache-2.0
//
// A short list under a mutex, in the order of last use. Each run is one allocation with its keys.
// Only scans that meet many deleted rows come here. See dead_runs.h.
#include "storage/table/dead_runs.h"

#include "base/memory.h"
#include "os/thread.h"

#define DEAD_RUNS_MAX 32

struct DeadRuns {
    Mutex mutex;
    DeadRun *runs[DEAD_RUNS_MAX]; /* most recently used first */
};

DeadRuns *dead_runs_new(void)
{
    DeadRuns *cache = mem_alloc_zero(sizeof *cache);

    mutex_init(&cache->mutex);
    return cache;
}

void dead_runs_free(DeadRuns *cache)
{
    for (uint32_t i = 0; i < DEAD_RUNS_MAX; i++)
        mem_free(cache->runs[i]);
    mutex_free(&cache->mutex);
    mem_free(cache);
}

static bool contains_start(const DeadRun *run, const DeadRun *other)
{
    if (run->relation != other->relation || run->descending != other->descending)
        return false;
    int from = str_compare(run->from, other->from), to = str_compare(other->from, run->to);
    return run->descending ? from >= 0 && to > 0 : from <= 0 && to < 0;
}

static void put_first(DeadRuns *cache, uint32_t at, DeadRun *run)
{
    for (; at > 0; at--)
        cache->runs[at] = cache->runs[at - 1];
    cache->runs[0] = run;
}

bool dead_runs_find(DeadRuns *cache, Scope *scope, const DeadRun *at, DeadRun *out)
{
    bool found = false;

    mutex_lock(&cache->mutex);
    for (uint32_t i = 0; !found && i < DEAD_RUNS_MAX && cache->runs[i]; i++) {
        DeadRun *run = cache->runs[i];
        found = run->ts <= at->ts && contains_start(run, at);
        if (!found)
            continue;
        *out = *run;
        out->from = str_copy(scope, run->from);
        out->to = str_copy(scope, run->to);
        put_first(cache, i, run);
    }
    mutex_unlock(&cache->mutex);
    return found;
}

void dead_runs_add(DeadRuns *cache, const DeadRun *run)
{
    DeadRun *copy = mem_alloc(sizeof *copy + run->from.len + run->to.len);
    char *keys = (char *)(copy + 1);
    uint32_t at = 0;

    *copy = *run;
    copy->from.ptr = memcpy(keys, run->from.ptr, run->from.len);
    copy->to.ptr = memcpy(keys + run->from.len, run->to.ptr, run->to.len);
    mutex_lock(&cache->mutex);
    while (at + 1 < DEAD_RUNS_MAX && cache->runs[at] && !contains_start(cache->runs[at], run) &&
           !contains_start(run, cache->runs[at]))
        at++;
    mem_free(cache->runs[at]);
    put_first(cache, at, copy);
    mutex_unlock(&cache->mutex);
}
