// SPDX-License-Identifier: Apache-2.0
//
// Saves and restores the per-statement state of a transaction around nested statements. See frame.h
// for the contract.
#include "txn/frame.h"

#include "storage/ros/manifest.h"
#include "storage/write/load.h"
#include "txn/txn_int.h"

const Snapshot *txn_newer_row_begin(Txn *txn, TxnNewerRow *row)
{
    const Snapshot *newer = txn_consequence_begin(txn, false, &row->first);

    row->outer = txn->newer_row;
    row->depth = txn->frames + txn->consequences;
    txn->newer_row = row;
    return newer;
}

void txn_newer_row_end(Txn *txn, const TxnNewerRow *row)
{
    ASSERT(txn->newer_row == row);
    txn->newer_row = row->outer;
    txn_consequence_end(txn, &row->first);
}

void txn_frame_push(Txn *txn, TxnFrame *frame)
{
    frame->suspends = txn->snapshot.view != NULL;
    if (!frame->suspends)
        return;
    const TxnNewerRow *row = txn->newer_row;
    frame->first = row && row->depth == txn->frames + txn->consequences ? &row->first : NULL;
    frame->snapshot = txn->snapshot;
    frame->statement_ts = txn->statement_ts;
    frame->mark = txn->statement_mark;
    frame->hooks = txn->statement_hooks;
    txn->snapshot.view = NULL;
    txn->snapshot.manifest = NULL;
    txn->snapshot.own_mark = 0;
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
    Snapshot snapshot = frame->first ? *frame->first : frame->snapshot;

    if (snapshot.own && snapshot.own_mark == 0)
        snapshot.own_mark = frame->mark;
    return snapshot;
}

static void share_storage(Snapshot *to, const Snapshot *from)
{
    to->view = storage_view_pin_again(from->view);
    to->manifest = from->manifest ? manifest_ref(from->manifest) : NULL;
}

Snapshot txn_snapshot_keep(Txn *txn, const Snapshot *snapshot)
{
    Snapshot kept = *snapshot;

    ASSERT(txn->has_snapshot);
    txn->kept_snapshots++;
    share_storage(&kept, snapshot);
    if (kept.own_mark == 0)
        kept.own_mark = txn_savepoint(txn).writes;
    return kept;
}

void txn_snapshot_release(Txn *txn, Snapshot *kept)
{
    ASSERT(txn->kept_snapshots > 0);
    txn->kept_snapshots--;
    snapshot_drop_loads(kept);
    storage_view_unpin(kept->view);
    kept->view = NULL;
}

Status txn_statement_resume(Ctx *ctx, Txn *txn, const Snapshot *kept, TxnResumed *out)
{
    Status st = OK;
    Snapshot *snapshot = &txn->snapshot;

    TRY(txn_statement_begin(ctx, txn, false, &(const Snapshot *){NULL}));
    *out = (TxnResumed){snapshot->read_ts, snapshot->cluster_ts};
    txn_drop_view(txn);
    share_storage(snapshot, kept);
    snapshot->read_ts = kept->read_ts;
    snapshot->cluster_ts = kept->cluster_ts;
    snapshot->own_mark = kept->own_mark;
done:
    return st;
}

void txn_statement_pause(Txn *txn, const TxnResumed *resumed, bool succeeded)
{
    txn->snapshot.read_ts = resumed->read_ts;
    txn->snapshot.cluster_ts = resumed->cluster_ts;
    txn->snapshot.own_mark = 0;
    (succeeded ? txn_statement_end : txn_statement_abort)(txn);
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
