// SPDX-License-Identifier: Apache-2.0
//
// The horizon: what was superseded at or below it can be read by nobody and may be collected. It is
// what the oldest snapshot sees, or older by the time that history is kept. How far back a database
// can be read is more than this life of it knows: a note in tier 3's meta says how long the one
// before kept its history, and since when. Any thread.
#include "storage/storage_core.h"

#include "os/clock.h"
#include "os/steady_clock.h"

/* So long ago. */
static Timestamp before_now(int64_t us)
{
    int64_t then = clock_steady_us() - us;

    return then > 0 ? (Timestamp)then << TIMESTAMP_COUNTER_BITS : 0;
}

/* Earlier lives gave no horizon above their last commit, nor above the time that they kept. */
static Timestamp oldest_kept(const Storage *storage, bool found, const uint64_t note[2])
{
    Timestamp newest = storage_installed_ts(storage);

    return found ? MAX(MIN(newest, before_now((int64_t)note[0])), note[1]) : newest;
}

Status storage_open_history(Ctx *ctx, Storage *storage)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "history");
    uint64_t note[2] = {0}; /* microseconds kept, since */
    Str bytes;
    bool found;

    TRY(wos_meta_get(ctx, scope, storage->wos, META_HISTORY, &bytes, &found));
    if (found && bytes.len != sizeof note)
        FAIL(ctx, E_DATA_CORRUPTED, "the note on history has %zu bytes, not %zu", bytes.len,
             sizeof note);
    if (found)
        memcpy(note, bytes.ptr, sizeof note);
    storage->horizon_ts = oldest_kept(storage, found, note);
    if (storage->options.read_only || (!found && storage->options.retention_us == 0))
        goto done;
    note[0] = (uint64_t)storage->options.retention_us;
    note[1] = storage->horizon_ts;
    WosMeta edit = {META_HISTORY, {(const char *)note, sizeof note}, note[0] == 0};
    TRY(wos_meta_write(ctx, storage->wos, &edit, 1));
done:
    scope_close(scope);
    return st;
}

/* REQUIRES(horizon_mutex). */
static void look_at_horizon_locked(Storage *storage)
{
    /* Read first: a snapshot that is opened from here on is at or above it. */
    Timestamp durable_ts = wal_durable_ts(storage->wal);
    Timestamp oldest = storage->options.horizon(storage->options.horizon_arg);

    if (storage->options.retention_us)
        oldest = MIN(oldest, before_now(storage->options.retention_us));
    storage->horizon_ts = MAX(storage->horizon_ts, MIN(durable_ts, oldest));
}

bool storage_keeps(Storage *storage, Timestamp ts)
{
    mutex_lock(&storage->horizon_mutex);
    bool keeps = ts >= storage->horizon_ts;
    mutex_unlock(&storage->horizon_mutex);
    return keeps;
}

Timestamp storage_horizon(Storage *storage)
{
    if (!atomic_load(&storage->open) || !storage->options.horizon)
        return 0;
    mutex_lock(&storage->horizon_mutex);
    look_at_horizon_locked(storage);
    Timestamp held = storage->moving_ts ? storage->moving_ts : TIMESTAMP_MAX;
    Timestamp horizon = MIN(storage->horizon_ts, held);
    mutex_unlock(&storage->horizon_mutex);
    return horizon;
}

Timestamp storage_hold_horizon(Storage *storage)
{
    if (!atomic_load(&storage->open) || !storage->options.horizon)
        return 0;
    mutex_lock(&storage->horizon_mutex);
    ASSERT(storage->moving_ts == 0);
    look_at_horizon_locked(storage);
    storage->moving_ts = storage->horizon_ts;
    mutex_unlock(&storage->horizon_mutex);
    return storage->moving_ts;
}

void storage_let_horizon(Storage *storage)
{
    mutex_lock(&storage->horizon_mutex);
    storage->moving_ts = 0;
    mutex_unlock(&storage->horizon_mutex);
}
