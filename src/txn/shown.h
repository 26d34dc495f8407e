// SPDX-License-Identifier: Apache-2.0
//
// Locks are released before their holder's commit is durable, and a lone read sees only durable
// commits. A client that has learnt of a commit earlier, by a row, a lock or an error, must still
// find it in its next snapshot (TXN-12). The transaction's thread.
#ifndef DBASPOT_TXN_SHOWN_H
#define DBASPOT_TXN_SHOWN_H

#include "txn/txn.h"

/* The newest commit that its statements may have shown. Its own commit waits for that one. */
Timestamp txn_shown_ts(const Txn *txn);
/* From now on all its snapshots have every installed commit. */
void txn_follow_holders(Txn *txn);
/* Before a committed transaction releases a strong table lock: transaction blocks, which may get
   that table without a wait, must see the commit. Any thread. */
void txn_note_locker_commit(TxnManager *manager, Timestamp commit_ts);

#endif
