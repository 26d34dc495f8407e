// SPDX-License-Identifier: Apache-2.0
//
// The transactions in which the mover copies rows, and its throttle.
// The mover's thread.
#ifndef DBASPOT_SHARD_BALANCE_STEP_H
#define DBASPOT_SHARD_BALANCE_STEP_H

#include "shard/coord/remote_txn.h"

#define STEP_BYTES      ((size_t)200 << 10)
#define STEP_KEYS       256u
/* Writers queue behind a switch, so it waits only briefly for them, and then tries again. */
#define SWITCH_LOCK_NS  (200 * SHARD_MS_NS)
#define SWITCH_RETRY_NS (1000 * SHARD_MS_NS)
#define SWITCH_KEYS_MAX 2000u

/* Set the first two fields. */
typedef struct MoveStep {
    Coordinator *coordinator;
    Scope *scope; /* reset after each step */
    Txn *txn;     /* NULL between steps */
    RemoteTxn *remote;
    const Snapshot *snapshot;
    uint64_t rows, bytes;   /* copied */
    bool yields_to_erasure; /* step_throttle then ends with STATUS_RETRY */
    /* For step_lock_writers: the relation that is being moved, and since when. */
    RelationId subject;
    int64_t began_ns;
    Oid database; /* of the shard maps that it changes; 0: any */
} MoveStep;

Status step_begin(Ctx *ctx, MoveStep *step);
Status step_commit(Ctx *ctx, MoveStep *step);
void step_abort(MoveStep *step);
/* Counts the last step's rows, and waits as shard_move_rate and a pause ask. */
Status step_throttle(Ctx *ctx, MoveStep *step);
Status step_reach(Ctx *ctx, const MoveStep *step, const char *failpoint);
/* Calls `catch_up` in steps of their own until it copies few keys and the lock is granted. Returns
   with a step open that holds it. If one transaction keeps the lock, the subject is blocked
   (blocks.h), and after as long as the copying took the result is STATUS_RETRY. */
Status step_lock_writers(Ctx *ctx, MoveStep *step, const struct LockTag *tag, uint8_t mode,
                         Status (*catch_up)(Ctx *ctx, MoveStep *step, bool is_switch,
                                            uint64_t *keys));
/* For `catch_up`: replaces the open step if it is large, and adds its rows to *keys. */
Status step_renew(Ctx *ctx, MoveStep *step, uint64_t *keys);

#endif
