// SPDX-License-Identifier: Apache-2.0
//
// Connects a transaction's snapshots to the hot-row cache. Transactions that never call this, such
// as the branches on shards, bypass it. The owner's thread.
#ifndef DBASPOT_TXN_SPOT_READER_H
#define DBASPOT_TXN_SPOT_READER_H

#include "storage/spot/spot.h"
#include "txn/txn.h"

/* At the start of each statement. */
void txn_read_through(Txn *txn, SpotReader *reader);

#endif
