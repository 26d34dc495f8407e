// SPDX-License-Identifier: Apache-2.0
//
// The coordinator's side of a wait for a row lock in a set. The set answers at the grant, or when
// the wait is next due to be reported for deadlock detection. Reports get rarer as the wait grows
// older. A cancel or a deadlock wakes the set's side.  The transaction's thread, inside
// remote_enter.
#ifndef DBASPOT_SHARD_COORD_LOCK_WAIT_H
#define DBASPOT_SHARD_COORD_LOCK_WAIT_H

#include "shard/coord/remote_txn.h"
#include "shard/delegate/wait_reports.h"

typedef struct LockWait {
    RemoteTxn *txn;
    const _Atomic bool *cancel; /* may be NULL */
    RemoteWait reported;
    WaitReport report; /* on a follower */
    int64_t since_ns;  /* 0: the set has not made it wait */
    int64_t asked_ns;  /* when the last request was made */
    int64_t due_ns;    /* of the next report */
} LockWait;

LockWait lock_wait_new(const Ctx *ctx, RemoteTxn *txn, SetId set);
/* Sends the branch's queue as CALL_ROWS, and awaits the reply. */
Status lock_wait_exchange(Ctx *ctx, LockWait *self);
/* After a reply of ROWS_WAIT. Fails at a deadlock, a cancel or the lock timeout. */
Status lock_wait_continue(Ctx *ctx, LockWait *self, const RowsResult *result);
/* May be repeated. */
void lock_wait_end(LockWait *self);

#endif
