// SPDX-License-Identifier: Apache-2.0
//
// The queue of predicted reads, and their execution by a background thread. A predictor whose rows
// mostly go unread, because they were wrong or late, pauses for exponentially longer each time.
#include "storage/spot/spot_int.h"
#include "storage/storage_core.h"

/* Handing a cheaper read to another thread gains nothing. */
#define MISS_NS_MIN   5000u
#define JUDGED_ROWS   256u
#define USED_SHARE    3
#define PAUSE_MIN     32u
#define DOUBLINGS_MAX 7u

static bool is_paused_locked(SpotRelation *relation, SpotOrigin predictor)
{
    BackOff *state = &relation->back_off[predictor];
    uint64_t added = relation->counters.added[predictor], used = relation->counters.used[predictor];

    if (state->pause == 0 && added - state->added >= JUDGED_ROWS) {
        bool has_failed = (used - state->used) * USED_SHARE < added - state->added;
        *state = (BackOff){.added = added,
                           .used = used,
                           .pause = has_failed ? PAUSE_MIN << state->failures : 0,
                           .failures = has_failed ? MIN(state->failures + 1, DOUBLINGS_MAX) : 0};
    }
    if (state->pause == 0)
        return false;
    state->pause--;
    return true;
}

void spot_request(Storage *storage, const Prefetch *request)
{
    Spot *spot = storage->spot;
    SpotRelation *relation = spot_relation(spot, request->table);

    if (relation == NULL || relation->is_sampled || relation->miss_ns < MISS_NS_MIN)
        return;
    mutex_lock(&spot->mutex);
    bool is_queued = !is_paused_locked(relation, request->predictor) &&
                     spot->newest - spot->oldest < SPOT_QUEUE_MAX;
    if (is_queued)
        spot->queue[spot->newest++ % SPOT_QUEUE_MAX] = *request;
    mutex_unlock(&spot->mutex);
    if (is_queued)
        condition_signal(&spot->requested);
}

bool spot_wait(Storage *storage, int64_t deadline_ns)
{
    Spot *spot = storage->spot;

    mutex_lock(&spot->mutex);
    while (spot->oldest == spot->newest && !spot->is_woken &&
           condition_wait_until(&spot->requested, &spot->mutex, deadline_ns))
        continue;
    bool has_request = spot->oldest != spot->newest && !spot->is_woken;
    spot->is_woken = false;
    mutex_unlock(&spot->mutex);
    return has_request;
}

void spot_wake(Storage *storage)
{
    mutex_lock(&storage->spot->mutex);
    storage->spot->is_woken = true;
    condition_signal(&storage->spot->requested);
    mutex_unlock(&storage->spot->mutex);
}

Status spot_fetch(Ctx *ctx, const Snapshot *snapshot, SpotOrigin origin, const KeyPlace *at)
{
    Scope *scope = scope_open(NULL, "prefetched row");
    Snapshot filling = *snapshot;
    SpotReader reader = {.origin = origin};
    bool found;
    Str row;

    filling.spot = &reader;
    Status st = table_get(ctx, scope, &filling, at->relation, at->key, &row, &found);
    scope_close(scope);
    return st;
}

static Status fetch_indexed(Ctx *ctx, const Snapshot *snapshot, const Prefetch *request)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "prefetch");
    KeyRange range = {short_key_str(&request->low), short_key_str(&request->high),
                      request->high.length > 0};
    Str keys[SPOT_KEYS_MAX], values[SPOT_KEYS_MAX];
    RawScan *scan;

    TRY(table_raw_scan_open(ctx, scope, snapshot, request->index, range, request->descending,
                            &scan));
    for (uint32_t left = request->count, count = 1; left && count; left -= count) {
        TRY(table_raw_scan_next(ctx, scan, keys, values, left, &count));
        for (uint32_t i = 0; i < count; i++)
            TRY(spot_fetch(ctx, snapshot, request->predictor,
                           &(KeyPlace){request->table, values[i]}));
    }
done:
    scope_close(scope);
    return st;
}

Status spot_prefetch(Ctx *ctx, const Snapshot *snapshot)
{
    Status st = OK;
    Spot *spot = snapshot->view->storage->spot;
    Prefetch request = {0};

    mutex_lock(&spot->mutex);
    if (spot->oldest != spot->newest)
        request = spot->queue[spot->oldest++ % SPOT_QUEUE_MAX];
    mutex_unlock(&spot->mutex);
    if (request.index)
        return fetch_indexed(ctx, snapshot, &request);
    /* Farthest first: a reader that catches up then shares the work instead of repeating it. */
    for (uint32_t i = request.count; i > 0; i--) {
        ShortKey key = request.low;
        short_key_add(&key, request.stride * (i - 1));
        TRY(spot_fetch(ctx, snapshot, request.predictor,
                       &(KeyPlace){request.table, short_key_str(&key)}));
    }
done:
    return st;
}
