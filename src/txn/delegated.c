// SPDX-License-Identifier: Apache-2.0
//
// Dispatch to DelegationOps, and the leader's lock against delegations.
// See delegated.h.
#include "txn/delegated.h"

#include "txn/txn_int.h"

static const DelegationOps *ops_of(const TxnManager *manager)
{
    return manager->remote.ops->delegation;
}

// --- the manager --------------------------------------------------------------------------------

void txn_manager_note_shards(TxnManager *manager)
{
    manager->remote.has_shards = true;
}

bool txn_manager_has_shards(const TxnManager *manager)
{
    return manager->remote.has_shards;
}

void txn_manager_set_delegating(TxnManager *manager, bool is_delegating)
{
    manager->remote.is_delegating = is_delegating;
}

bool txn_manager_is_delegating(const TxnManager *manager)
{
    return manager->remote.is_delegating;
}

bool txn_manager_covers(TxnManager *manager, uint32_t table)
{
    return ops_of(manager)->covers(manager->remote.arg, table);
}

Timestamp txn_manager_newest_ts(TxnManager *manager)
{
    return manager->remote.has_shards ? ops_of(manager)->newest_ts(manager->remote.arg) : 0;
}

void txn_manager_observe(TxnManager *manager, Timestamp ts)
{
    if (manager->remote.has_shards)
        ops_of(manager)->observe(manager->remote.arg, ts);
}

void txn_manager_raise_safe_ts(TxnManager *manager, Timestamp ts)
{
    Timestamp known = manager->remote.safe_ts;

    while (known < ts && !atomic_compare_exchange_weak(&manager->remote.safe_ts, &known, ts)) {
    }
}

// --- on the leader ------------------------------------------------------------------------------

bool txn_changes_definitions(const Txn *txn)
{
    return txn->manager->remote.ops && txn->writes &&
           (writeset_has_relation(txn->writes, RELATION_CATALOG) ||
            writeset_has_relation(txn->writes, RELATION_SHARD_MAP));
}

Status txn_recall_delegations(Ctx *ctx, Txn *txn)
{
    bool is_granted;

    return txn_lock_here(ctx, txn, &DEFINITIONS_LOCK, table_lock_bit(TABLE_ROW_EXCLUSIVE),
                         INT64_MAX, &is_granted);
}

Status txn_lock_table_now(Ctx *ctx, Txn *txn, const LockTag *tag, uint8_t mode)
{
    Status st = OK;
    bool is_granted;

    TRY(txn_lock_here(ctx, txn, tag, mode, 0, &is_granted));
    if (!is_granted && txn->manager->remote.has_shards) {
        TRY(txn_recall_delegations(ctx, txn));
        st = txn_lock_here(ctx, txn, tag, mode, 0, &is_granted);
        txn_unlock_last(txn, &DEFINITIONS_LOCK, table_lock_bit(TABLE_ROW_EXCLUSIVE));
    }
    if (!is_granted)
        FAIL(ctx, E_LOCK_NOT_AVAILABLE, "could not obtain lock on relation");
done:
    return st;
}

LockOwner *txn_lock_owner(Txn *txn)
{
    return &txn->owner;
}

void txn_arrive(Txn *txn, ByteReader *state)
{
    txn_open_writes(txn);
    writeset_skip_to(txn->writes, bytes_take_u64(state));
    txn->remote.mark = bytes_take_u64(state);
    txn->remote.first_write = bytes_take_u64(state);
    txn->has_read = true;
    ops_of(txn->manager)->arrive(txn_remote(txn), state);
}

Status txn_adopt(Ctx *ctx, Txn *txn)
{
    return ops_of(txn->manager)->adopt(ctx, txn_remote(txn));
}

// --- on a follower ------------------------------------------------------------------------------

void txn_delegate(Txn *txn)
{
    ASSERT(txn->is_pinned && txn->options.isolation == ISOLATION_READ_COMMITTED);
    txn_end_remote(txn); /* it has only read, from any replica */
    txn->remote.is_delegated = true;
    txn->releases++; /* table locks must be taken from now on */
    txn_remote(txn);
}

bool txn_is_delegated(const Txn *txn)
{
    return txn->remote.is_delegated;
}

/* The local lock table only remembers what is held: followers ask for no modes that conflict. */
Status txn_lock_delegated(Ctx *ctx, Txn *txn, const LockTag *tag, uint8_t mode)
{
    if (lock_is_held(txn->manager->locks, &txn->owner, tag, mode))
        return OK;
    Status st = ops_of(txn->manager)->lock(ctx, txn_remote(txn), tag, mode);
    if (st == OK)
        lock_acquire(txn->manager->locks, &txn->owner, tag, mode, false);
    return st;
}

Status txn_validate_pin(Ctx *ctx, Txn *txn, bool *is_valid)
{
    return ops_of(txn->manager)->validate_pin(ctx, txn_remote(txn), is_valid);
}

Status txn_begin_delegated_statement(Ctx *ctx, Txn *txn, const DelegatedStatement *statement)
{
    return ops_of(txn->manager)->begin_statement(ctx, txn_remote(txn), statement);
}

Status txn_next_sequence_value(Ctx *ctx, Txn *txn, uint32_t sequence, int64_t cache, int64_t *out)
{
    return ops_of(txn->manager)->next_value(ctx, txn_remote(txn), sequence, cache, out);
}

RemoteTxn *txn_depart(Txn *txn, StrBuf *out)
{
    RemoteTxn *departed = txn_remote(txn);

    bytes_put_u64(out, txn_savepoint(txn).writes);
    bytes_put_u64(out, txn->remote.mark);
    bytes_put_u64(out, txn->remote.first_write);
    ops_of(txn->manager)->depart(departed, out);
    txn->remote.txn = NULL;
    return departed;
}

void txn_release_departed(TxnManager *manager, RemoteTxn *departed)
{
    ops_of(manager)->release_departed(departed);
}

void txn_lower_pin(Txn *txn, Timestamp floor_ts)
{
    Timestamp safe_ts = txn->manager->remote.safe_ts, ts = MAX(safe_ts, floor_ts);

    if (safe_ts == 0 || ts >= txn->snapshot.read_ts)
        return;
    if (snapshot_lower(txn->slot, txn->manager->storage, ts))
        txn->snapshot.read_ts = txn->snapshot.cluster_ts = ts;
}
