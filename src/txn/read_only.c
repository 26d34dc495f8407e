// SPDX-License-Identifier: Apache-2.0
//
// Sets the flags that txn.c consults before each write; see read_only.h. The session decides
// which tables are temporary, because this layer knows no catalog.
#include "txn/read_only.h"

#include "txn/txn_int.h"

void txn_suspend_writes(Txn *txn, bool suspended)
{
    txn->writes_suspended = suspended;
}

bool txn_can_write_temporary(const Txn *txn)
{
    return !txn->is_pinned && !txn->past_ts;
}

void txn_allow_temporary_writes(Txn *txn, bool allowed)
{
    ASSERT(!allowed || txn_can_write_temporary(txn));
    txn->writes_temporary = allowed;
}
