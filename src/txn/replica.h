// SPDX-License-Identifier: Apache-2.0
//
// Transactions on a replica. Applied DDL takes no locks, so a reader pins a snapshot together with
// the catalog version of that time, and takes no table locks itself. Threads as in txn.h.
#ifndef DBASPOT_TXN_REPLICA_H
#define DBASPOT_TXN_REPLICA_H

#include "txn/txn.h"

bool txn_manager_is_replica(const TxnManager *manager);
/* Restores prepared transactions; statements that begin afterwards may write. */
Status txn_manager_promote(Ctx *ctx, TxnManager *manager);

/* Before a statement is planned. True: it runs read-only at the new snapshot *read_ts. False: the
   node is a primary, or the transaction keeps the snapshot that it has. */
bool txn_pin_snapshot(Txn *txn, Timestamp *read_ts);
bool txn_is_pinned(const Txn *txn);
/* It has read at a snapshot that all its later statements must use. */
bool txn_has_read_snapshot(const Txn *txn);
/* See storage_commit_blocks. */
bool txn_commit_blocks(const Txn *txn);

#endif
