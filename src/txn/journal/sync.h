// SPDX-License-Identifier: Apache-2.0
//
// What multi-writer tables need of a transaction: system rows that are changed under a lock
// whatever its snapshot, and hints. The transaction's thread.
#ifndef DBASPOT_TXN_JOURNAL_SYNC_H
#define DBASPOT_TXN_JOURNAL_SYNC_H

#include "txn/txn.h"

Status txn_lock_key(Ctx *ctx, Txn *txn, const KeyPlace *place, TxnVerdict *verdict);
/* The transaction's own row, or else the last committed one; empty if there is none. */
Status txn_get_newest(Ctx *ctx, Scope *scope, Txn *txn, const KeyPlace *place, Str *out);
Status txn_append_hint(Ctx *ctx, Txn *txn, Str hint);

/* The id of the timeline, and a number above those of all committed writes. */
Status txn_site(Ctx *ctx, Txn *txn, uint64_t *site, uint64_t *counter);
/* Whether that was called since the start. */
bool txn_manager_is_site(const TxnManager *manager);
/* The key whose row is being written on behalf of another site; else empty. */
Str *txn_synced_key(Txn *txn);

#endif
