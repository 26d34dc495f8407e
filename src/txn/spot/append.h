// SPDX-License-Identifier: Apache-2.0
//
// Positions in relations that transactions append to without locks, such as the change logs of
// incremental views. Entries do not commit in key order, so a consumer needs to know below which
// position no further entry can appear. Any thread.
#ifndef DBASPOT_TXN_SPOT_APPEND_H
#define DBASPOT_TXN_SPOT_APPEND_H

#include "txn/txn.h"

/* Unique across transactions, restarts and failovers. */
typedef struct AppendPosition {
    Timestamp stamp; /* installed_ts at the transaction's first append */
    uint64_t txn_id;
    WriteMark mark;
} AppendPosition;

/* The position for the transaction's next write. */
AppendPosition txn_append_position(Txn *txn);
/* A snapshot taken after this call sees every entry with a lower stamp that will ever commit. */
Timestamp txn_append_floor(const Txn *txn);
/* Changes whenever a transaction that appended ends. */
uint64_t txn_manager_appends(TxnManager *manager);

/* After an insert into a table whose changes are logged: 40001 if the transaction's snapshot has a
   row with this key that was deleted since. The new row would hide it without logging its removal.
 */
Status txn_check_reinsert(Ctx *ctx, Scope *scope, Txn *txn, const KeyPlace *at);

#endif
