// SPDX-License-Identifier: Apache-2.0
//
// The two cases in which READ ONLY does not cover a whole transaction: it was set inside a
// savepoint, or a statement writes only temporary tables. The transaction's thread.
#ifndef DBASPOT_TXN_READ_ONLY_H
#define DBASPOT_TXN_READ_ONLY_H

#include "txn/txn.h"

/* Refuses writes until called with false. Unlike txn_set it keeps tracking SERIALIZABLE reads. */
void txn_suspend_writes(Txn *txn, bool suspended);
/* False if it reads the past or on a replica. */
bool txn_can_write_temporary(const Txn *txn);
/* While set, READ ONLY refuses no write: the caller has checked the statement's targets. */
void txn_allow_temporary_writes(Txn *txn, bool allowed);

#endif
