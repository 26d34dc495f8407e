// SPDX-License-Identifier: Apache-2.0
//
// The entry goes where the transaction writes anyway, so it adds no participant to the commit.
// See audit.h.
#include "txn/journal/audit.h"

#include "storage/journal/journal.h"
#include "txn/txn_int.h"

Status txn_audit_store(Ctx *ctx, Txn *txn, Str entry, bool *is_stored)
{
    JournalKey key;
    RowOp op = {ROW_OP_PUT, 0, RELATION_AUDIT, journal_key(&key, 0, 1), entry};

    *is_stored = txn_has_local_writes(txn);
    if (*is_stored)
        return writeset_put(ctx, txn->writes, op.relation, op.key, op.row, TIMESTAMP_MAX);
    return txn->remote.txn && txn->remote.first_write
               ? txn->manager->remote.ops->store_audit(ctx, txn->remote.txn, &op, is_stored)
               : OK;
}

bool txn_manager_sees_all_audit(TxnManager *manager)
{
    return !manager->remote.ops || manager->remote.ops->is_leading(manager->remote.arg);
}

void txn_manager_trim_audit(TxnManager *manager, Timestamp floor_ts)
{
    if (manager->remote.ops)
        manager->remote.ops->trim_audit(manager->remote.arg, floor_ts);
}
