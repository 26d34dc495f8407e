// SPDX-License-Identifier: Apache-2.0
//
// Audit entries that wait for the audit log. A commit stores its entry in RELATION_AUDIT, a journal
// like the change journal (journal.h), in the home group or in a set that it writes to.
#ifndef DBASPOT_TXN_JOURNAL_AUDIT_H
#define DBASPOT_TXN_JOURNAL_AUDIT_H

#include "txn/journal/journal.h"

/* Just before the commit. *is_stored false: the transaction has written nothing. */
Status txn_audit_store(Ctx *ctx, Txn *txn, Str entry, bool *is_stored);

/* Whether a scan that begins now finds the entries of all sets. */
bool txn_manager_sees_all_audit(TxnManager *manager);
/* Deletes the sets' entries up to `floor_ts`, in those that answer. */
void txn_manager_trim_audit(TxnManager *manager, Timestamp floor_ts);

#endif
