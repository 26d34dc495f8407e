// SPDX-License-Identifier: Apache-2.0
//
// A cancelled statement must end soon, however much it has written. Its transaction can only be
// rolled back then, so its writes stay in the write set until that happens. The transaction's
// thread.
#ifndef DBASPOT_TXN_UNDO_H
#define DBASPOT_TXN_UNDO_H

#include "txn/txn.h"

/* Ends the statement if `status` is OK, and else aborts it. After a cancel, undoing leaves the
   write set as it is until txn_rollback_to or the next statement. */
void txn_statement_finish(Txn *txn, Status status);
/* As txn_rollback_to, for a transaction that runs nothing before its next rollback. */
void txn_fail_to(Txn *txn, TxnSavepoint savepoint);
/* Tells all hooks but the first `keep` of an abort, and removes them. */
void txn_undo_hooks(Txn *txn, uint32_t keep);

#endif
