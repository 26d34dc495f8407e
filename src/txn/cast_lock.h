// SPDX-License-Identifier: Apache-2.0
//
// The lock on a database's casts. A transaction that may store a definition shares it. One that
// adds or drops a cast has it alone, so that it finds every definition that the cast could change.
// The transaction's thread.
#ifndef DBASPOT_TXN_CAST_LOCK_H
#define DBASPOT_TXN_CAST_LOCK_H

#include "txn/txn.h"

/* May return STATUS_LOCK_WAIT. */
Status txn_lock_casts(Ctx *ctx, Txn *txn, uint32_t database, bool changes_them);

#endif
