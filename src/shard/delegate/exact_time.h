// SPDX-License-Identifier: Apache-2.0
//
// A follower's timestamps that need no check in any set. The transaction's thread, inside
// remote_enter.
#ifndef DBASPOT_SHARD_DELEGATE_EXACT_TIME_H
#define DBASPOT_SHARD_DELEGATE_EXACT_TIME_H

#include "shard/delegate/delegate.h"

/* Both raise *ts. The second is for a transaction, whose history the leader then keeps. */
Status exact_time_ask(Ctx *ctx, RemoteTxn *self, Timestamp *ts);
Status exact_time_hold(Ctx *ctx, RemoteTxn *self, Timestamp *ts);

/* errand.c. The second gives the leader's clock, or 0 without an answer to that hold. */
void errand_leave(NodeId leader, NodeId self, SnapshotHold hold);
Timestamp errand_clock(uint64_t hold_number, uint64_t term);
void errand_pause(int64_t ns);

/* holder.c. At or above the leader's clock; 0: the leader must be asked. The leader keeps its
   history for the transaction from now on. */
Timestamp holder_take_bound(Holder *self, RemoteTxn *txn);
/* The nanoseconds until the leader's clock has surely passed `bound_ts`. At 0 it raises *ts to such
   a value. -1: asking the leader is quicker, or the delegation has ended. */
int64_t holder_time_until(Holder *self, Timestamp bound_ts, Timestamp *ts);
void errand_park(const void *wake_arg, int64_t until_ns);

#endif
