// SPDX-License-Identifier: Apache-2.0
//
// A commit is transient if it writes only temporary tables. A crash drops those anyway, so no reply
// has to wait until such a commit is durable. A reply still waits for the other commits that the
// transaction may have read. The transaction's thread.
#ifndef DBASPOT_TXN_TRANSIENT_H
#define DBASPOT_TXN_TRANSIENT_H

#include "txn/txn.h"

/* Whether a relation stores a temporary table or one of its indexes. */
typedef bool (*TemporaryTest)(void *arg, RelationId relation);

/* Finds out whether the commit will be transient. REQUIRES: the transaction writes nothing more. */
void txn_check_transient(Txn *txn, Scope *scope, TemporaryTest is_temporary, void *arg);
/* What must be durable in place of `ts`: the transient commits at its end are left out. Any thread.
 */
Timestamp txn_without_transient(const TxnManager *manager, Timestamp ts);

#endif
