// SPDX-License-Identifier: Apache-2.0
//
// Whether others could be waiting for a transaction. A statement queue asks, to avoid deadlocks.
// Implemented in txn.c. The transaction's thread.
#ifndef DBASPOT_TXN_HELD_LOCKS_H
#define DBASPOT_TXN_HELD_LOCKS_H

#include "txn/txn.h"

/* On this node or another. It may have given them back. */
bool txn_may_hold_locks(const Txn *txn);

#endif
