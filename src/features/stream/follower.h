// SPDX-License-Identifier: Apache-2.0
//
// One attempt of a subscription: it copies the tables that are new, and then applies the
// publisher's stream until it fails or is cancelled.
#ifndef DBASPOT_STREAM_FOLLOWER_H
#define DBASPOT_STREAM_FOLLOWER_H

#include "features/stream/apply.h"

typedef struct Follower {
    const Subscription *subscription;
    OwnSession own;
    Origins *origins; /* of the attempt */
    /* Until this position each transaction commits by itself, so that one which fails keeps no
       earlier one back. */
    uint64_t careful_lsn;
    uint64_t failed_lsn;              /* the final position of the transaction that failed, or 0 */
    bool is_copying, has_failed_here; /* the second: neither the network nor the publisher */
    /* For other threads. */
    _Atomic uint64_t received_lsn, applied_lsn;
    _Atomic int64_t sent_us, received_us;
} Follower;

/* Never returns OK. STATUS_RETRY: the subscription is being changed. The subscription's thread. */
Status follower_run(Ctx *ctx, Scope *scope, Follower *self);
/* Takes a lock that keeps the subscription as it is; false if it has changed or is about to. */
bool follower_is_current(const Follower *self, Txn *txn, Catalog *catalog);

/* For table_copy.c. A local error is moved to `ctx`. */
Status follower_adopt(Ctx *ctx, Follower *self, Status st);
/* Commits the open block with this progress. */
Status follower_commit(Ctx *ctx, Follower *self, Oid object, uint64_t lsn);
Status follower_copy_tables(Ctx *ctx, Scope *scope, Follower *self);

#endif
