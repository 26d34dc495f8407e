// SPDX-License-Identifier: Apache-2.0
//
// Pinned snapshots, and the promotion of a replica's transaction manager.
// The contract is in replica.h.
#include "txn/txn_int.h"

bool txn_manager_is_replica(const TxnManager *manager)
{
    return atomic_load(&manager->is_replica);
}

Status txn_manager_promote(Ctx *ctx, TxnManager *manager)
{
    Status st = OK;
    Timestamp installed_ts = storage_installed_ts(manager->storage);

    snapshot_start_ids(manager->snapshots, installed_ts + 1, installed_ts);
    TRY(prepared_restore(ctx, manager));
    atomic_store(&manager->is_replica, false);
done:
    return st;
}

bool txn_is_pinned(const Txn *txn)
{
    return txn->is_pinned;
}

bool txn_has_read_snapshot(const Txn *txn)
{
    return txn->has_read && txn->options.isolation != ISOLATION_READ_COMMITTED;
}

bool txn_pin_snapshot(Txn *txn, Timestamp *read_ts)
{
    TxnManager *manager = txn->manager;
    bool is_replica = txn_manager_is_replica(manager);

    if (LIKELY(!is_replica && !txn->is_pinned) || txn->past_ts || txn_has_read_snapshot(txn) ||
        txn->snapshot.view || txn->remote.nests_snapshots)
        return false;
    txn->is_pinned = txn->has_snapshot = is_replica;
    if (!is_replica) { /* promoted: table locks must be taken from now on */
        snapshot_withdraw(txn->slot);
        txn->releases++;
        return false;
    }
    *read_ts = snapshot_publish(manager->snapshots, txn->slot, manager->storage, true);
    txn->snapshot.read_ts = *read_ts;
    txn_stamp_snapshot(txn, &txn->snapshot, 0);
    return true;
}

bool txn_commit_blocks(const Txn *txn)
{
    return txn_needs_pool(txn) ||
           (txn->manager->remote.has_shards && txn_concerns_delegations(txn)) ||
           (txn->writes && storage_commit_blocks(txn->manager->storage, txn->writes));
}
