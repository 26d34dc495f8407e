// SPDX-License-Identifier: Apache-2.0
//
// The lock on what an object means to the definitions that use it. A transaction that stores such
// a definition shares it. One that drops the object or changes that meaning has it alone, so that
// it finds them all. A database stands for its casts. The transaction's thread.
#ifndef DBASPOT_TXN_MEANING_LOCK_H
#define DBASPOT_TXN_MEANING_LOCK_H

#include "txn/txn.h"

/* May return STATUS_LOCK_WAIT. */
Status txn_lock_meaning(Ctx *ctx, Txn *txn, uint32_t object, bool changes_it);

#endif
