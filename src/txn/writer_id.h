// SPDX-License-Identifier: Apache-2.0
//
// The id that a transaction's rows carry as `xmin`, and that txid_current() returns. It is txn_id,
// unless the transaction has written on another node before it came here. The transaction's thread.
#ifndef DBASPOT_TXN_WRITER_ID_H
#define DBASPOT_TXN_WRITER_ID_H

#include "txn/txn.h"

uint64_t txn_writer_id(const Txn *txn);
/* What a transaction that leaves the node must keep; 0: nothing. */
uint64_t txn_export_writer_id(const Txn *txn);
void txn_import_writer_id(Txn *txn, uint64_t id);

#endif
