// SPDX-License-Identifier: Apache-2.0
//
// Saves and restores the per-statement state of a transaction around nested statements. See frame.h
// for the contract.
#include "txn/frame.h"

#include "txn/txn_int.h"

void txn_frame_push(Txn *txn, TxnFrame *frame)
{
    frame->suspends = txn->snapshot.view != NULL;
    if (!frame->suspends)
        return;
    frame->snapshot = txn->snapshot;
    frame->statement_ts = txn->statement_ts;
    frame->mark = txn->statement_mark;
    frame->hooks = txn->statement_hooks;
    txn->snapshot.view = NULL;
    txn->snapshot.manifest = NULL;
    txn->frames++;
}

void txn_frame_pop(Txn *txn, const TxnFrame *frame)
{
    if (!frame->suspends)
        return;
    txn_drop_view(txn);
    txn->frames--;
    txn->snapshot = frame->snapshot;
    /* A nested statement may have made the transaction's first write. */
    txn->snapshot.own = txn->writes;
    txn->statement_mark = frame->snapshot.own ? frame->mark : TXN_BEGINNING.writes;
    txn->statement_hooks = frame->hooks;
    txn->statement_ts = frame->statement_ts;
}

Snapshot txn_frame_snapshot(const TxnFrame *frame)
{
    Snapshot snapshot = frame->snapshot;

    if (snapshot.own)
        snapshot.own_mark = frame->mark;
    return snapshot;
}

void txn_forget_hooks(Txn *txn, TxnHook hook)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < txn->hooks_count; i++) {
        if (txn->hooks[i].fn != hook)
            txn->hooks[kept++] = txn->hooks[i];
    }
    txn->hooks_count = kept;
}

const Snapshot *txn_statement_snapshot(const Txn *txn)
{
    return txn && txn->snapshot.view ? &txn->snapshot : NULL;
}
