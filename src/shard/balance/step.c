// SPDX-License-Identifier: Apache-2.0
//
// A step is an ordinary READ COMMITTED transaction without a session.
// See step.h.
#include "shard/balance/step.h"
#include "shard/balance/blocks.h"
#include "txn/delegated.h"

Status step_begin(Ctx *ctx, MoveStep *step)
{
    Status st = OK;

    TRY(txn_begin(ctx, step->coordinator->node->txns, &(TxnOptions){0}, &step->txn));
    txn_set_database(step->txn, step->database);
    TRY(txn_statement_begin(ctx, step->txn, false, &step->snapshot));
    step->remote = txn_remote(step->txn);
    step->rows = step->bytes = 0;
done:
    return st;
}

Status step_commit(Ctx *ctx, MoveStep *step)
{
    Timestamp ts = 0;
    Status st = txn_commit(ctx, step->txn, &ts);

    step->txn = NULL;
    scope_reset(step->scope);
    return st == OK ? storage_wait_durable(ctx, step->coordinator->node->storage, ts) : st;
}

void step_abort(MoveStep *step)
{
    if (step->txn)
        txn_abort(step->txn);
    step->txn = NULL;
}

Status step_renew(Ctx *ctx, MoveStep *step, uint64_t *keys)
{
    if (step->bytes < STEP_BYTES)
        return OK;
    *keys += step->rows;
    Status st = step_commit(ctx, step);
    return st == OK ? step_begin(ctx, step) : st;
}

Status step_reach(Ctx *ctx, const MoveStep *step, const char *failpoint)
{
    shard_failpoint(step->coordinator->service, failpoint, &step->coordinator->is_leading);
    return coordinator_check(ctx, step->coordinator);
}

Status step_throttle(Ctx *ctx, MoveStep *step)
{
    Coordinator *self = step->coordinator;
    uint64_t owed = step->bytes;

    for (bool is_paused = true; (owed || is_paused) && self->is_leading; step->rows = 0) {
        if (step->yields_to_erasure && self->erasures_count)
            return STATUS_RETRY;
        uint64_t rate = (uint64_t)coordinator_setting(self, SETTING_SHARD_MOVE_RATE);
        mutex_lock(&self->mutex);
        self->move.copied_rows += step->rows;
        is_paused = self->table.moves_paused;
        mutex_unlock(&self->mutex);
        uint64_t paid = MIN(owed, rate / 10);
        coordinator_rest(self, is_paused ? 100 * SHARD_MS_NS
                                         : (int64_t)(1e9 * (double)paid / (double)rate));
        owed -= paid;
    }
    return coordinator_check(ctx, self);
}

/* A blocker holds the lock both before and after the rest. */
static void rest_and_find_blocker(const MoveStep *step, const LockTag *tag, uint8_t mode)
{
    LockTable *locks = txn_manager_locks(step->coordinator->node->txns);
    LockOwnerName before[BLOCKERS_MAX], after[BLOCKERS_MAX];
    uint32_t before_count = lock_conflicting(locks, tag, mode, before, BLOCKERS_MAX);

    coordinator_rest(step->coordinator, SWITCH_RETRY_NS);
    for (uint32_t i = lock_conflicting(locks, tag, mode, after, BLOCKERS_MAX); i-- > 0;) {
        for (uint32_t k = 0; k < before_count; k++) {
            if (before[k].id == after[i].id && before[k].pid == after[i].pid) {
                blocks_add(step->coordinator->blocks, step->subject,
                           &(Blocker){*tag, mode, after[i]});
                return;
            }
        }
    }
}

Status step_lock_writers(Ctx *ctx, MoveStep *step, const struct LockTag *tag, uint8_t mode,
                         Status (*catch_up)(Ctx *ctx, MoveStep *step, bool is_switch,
                                            uint64_t *keys))
{
    Status st = OK;
    Blocks *blocks = step->coordinator->blocks;
    int64_t give_up_ns = 2 * clock_mono_ns() - step->began_ns;
    bool is_granted;

    for (;;) {
        uint64_t keys = 0;
        TRY(step_begin(ctx, step));
        TRY(catch_up(ctx, step, false, &keys));
        keys += step->rows;
        TRY(step_commit(ctx, step));
        TRY(step_throttle(ctx, step));
        if (keys > SWITCH_KEYS_MAX)
            continue;
        if (blocks_expire(blocks))
            step->coordinator->may_need_moves = true;
        if (blocks_has(blocks, step->subject,
                       NULL)) { /* asking for the lock would only stall the writers */
            if (clock_mono_ns() > give_up_ns)
                return STATUS_RETRY;
            coordinator_rest(step->coordinator, SWITCH_LOCK_NS);
            continue;
        }
        TRY(step_reach(ctx, step, "move-caught-up"));
        TRY(step_begin(ctx, step));
        if (txn_lock_here(ctx, step->txn, tag, mode, clock_mono_ns() + SWITCH_LOCK_NS,
                          &is_granted) == OK)
            return OK;
        error_clear(ctx);
        step_abort(step);
        rest_and_find_blocker(step, tag, mode);
    }
done:
    return st;
}
