// SPDX-License-Identifier: Apache-2.0
//
// Dispatch to DelegationOps, and the leader's lock against delegations.
// See delegated.h.
#include "txn/delegated.h"

#include "txn/drawn.h"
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

bool txn_manager_covers(TxnManager *manager, uint32_t database, uint32_t table)
{
    return ops_of(manager)->covers(manager->remote.arg, database, table);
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

Status txn_manager_reclaim_sequence(Ctx *ctx, TxnManager *manager, const SequenceUse *use)
{
    return manager->remote.has_shards
               ? ops_of(manager)->reclaim_sequence(ctx, manager->remote.arg, use)
               : OK;
}

void txn_manager_hold_history(TxnManager *manager, Timestamp ts)
{
    manager->remote.held_ts = ts;
}

void txn_manager_raise_safe_ts(TxnManager *manager, Timestamp ts)
{
    Timestamp known = manager->remote.safe_ts;

    while (known < ts && !atomic_compare_exchange_weak(&manager->remote.safe_ts, &known, ts)) {
    }
}

// --- on the leader ------------------------------------------------------------------------------

void txn_set_database(Txn *txn, uint32_t database)
{
    txn->remote.database = database;
}

uint32_t txn_database(const Txn *txn)
{
    return txn->remote.database;
}

void txn_note_catalog_change(Txn *txn, CatalogChange change, uint32_t database)
{
    RemoteState *remote = &txn->remote;

    if (change == CHANGE_OF_DEFINITIONS) {
        bool is_first = remote->catalog_change != CHANGE_OF_DEFINITIONS;

        remote->defined_database = is_first || database == remote->defined_database ? database : 0;
    }
    remote->catalog_change = MAX(remote->catalog_change, change);
}

/* A prepared transaction that was read from disk has noted nothing, so it counts for all. */
static bool changes_objects(const Txn *txn)
{
    return writeset_has_relation(txn->writes, RELATION_CATALOG) &&
           txn->remote.catalog_change != CHANGE_OF_STATISTICS;
}

static bool changes_definitions(const Txn *txn)
{
    return changes_objects(txn) || writeset_has_relation(txn->writes, RELATION_SHARD_MAP);
}

bool txn_concerns_delegations(const Txn *txn)
{
    return txn->manager->remote.ops && txn->writes &&
           (changes_definitions(txn) || writeset_has_relation(txn->writes, RELATION_LARGE_OBJECTS));
}

static Status recall(Ctx *ctx, Txn *txn, uint32_t database, TableLock mode)
{
    LockTag tag = definitions_lock(&database);
    bool is_granted;

    return txn_lock_here(ctx, txn, &tag, table_lock_bit(mode), INT64_MAX, &is_granted);
}

Status txn_recall_delegations(Ctx *ctx, Txn *txn)
{
    return recall(ctx, txn, txn->remote.database, TABLE_ROW_EXCLUSIVE);
}

Status txn_recall_concerned(Ctx *ctx, Txn *txn)
{
    const RemoteState *remote = &txn->remote;
    bool reaches_others = changes_objects(txn) && remote->defined_database != remote->database;

    return recall(ctx, txn, reaches_others ? 0 : remote->database,
                  changes_definitions(txn) ? TABLE_ROW_EXCLUSIVE : TABLE_ROW_SHARE);
}

Status txn_lock_table_now(Ctx *ctx, Txn *txn, const LockTag *tag, uint8_t mode)
{
    Status st = OK;
    bool is_granted;

    TRY(txn_lock_here(ctx, txn, tag, mode, 0, &is_granted));
    if (!is_granted && txn->manager->remote.has_shards) {
        TRY(txn_recall_delegations(ctx, txn));
        st = txn_lock_here(ctx, txn, tag, mode, 0, &is_granted);
        LockTag definitions = definitions_lock(&txn->remote.database);
        txn_unlock_last(txn, &definitions, table_lock_bit(TABLE_ROW_EXCLUSIVE));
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

/* TXN-8 holds, since this node has published the timestamp, or else now publishes its clock. */
static bool resume_snapshot(Txn *txn, Timestamp ts)
{
    Storage *storage = txn->manager->storage;

    txn_published_ts(txn->manager);
    Timestamp installed_ts = storage_installed_ts(storage);
    txn->snapshot.read_ts = txn->read_from_ts = MIN(ts, installed_ts);
    txn_stamp_snapshot(txn, &txn->snapshot, ts);
    txn->has_snapshot = snapshot_publish_past(txn->slot, storage, txn->snapshot.read_ts);
    return txn->has_snapshot;
}

static void resume_reads(Txn *txn, ByteReader *state)
{
    Str reads = bytes_take_str(state);

    if (reads.len == 0 || !txn->remote.arrived_ts)
        return;
    txn->serial = serial_restore(txn->manager->serial, txn->remote.arrived_ts, &reads);
    txn->snapshot.observer = serial_observer(txn->serial);
    state->bad |= txn->serial == NULL;
}

void txn_arrive(Txn *txn, ByteReader *state)
{
    RemoteState *remote = &txn->remote;

    txn_open_writes(txn);
    writeset_skip_to(txn->writes, bytes_take_u64(state));
    remote->mark = bytes_take_u64(state);
    remote->first_write = bytes_take_u64(state);
    remote->may_have_lost = remote->first_write != 0;
    remote->has_arrived = true;
    ops_of(txn->manager)->arrive(txn_remote(txn), state);
    remote->arrived_ts = bytes_take_u64(state);
    resume_reads(txn, state);
    if (remote->arrived_ts && !txn->is_pinned)
        remote->has_lost_snapshot = !resume_snapshot(txn, remote->arrived_ts);
    txn->has_read = true;
}

Status txn_adopt(Ctx *ctx, Txn *txn)
{
    Status st = ops_of(txn->manager)->adopt(ctx, txn_remote(txn), !txn->remote.has_lost_snapshot);

    txn->remote.has_arrived = false;
    return st;
}

// --- moves --------------------------------------------------------------------------------------

bool txn_is_untouched(const Txn *txn)
{
    return !txn->has_read && !txn->past_ts && !txn->writes && !txn->remote.txn &&
           txn->owner.held_count == 0 && txn->hooks_count == 0;
}

void txn_offer_route(Txn *txn, bool offers)
{
    atomic_store_explicit(&txn->remote.offers_route, offers, memory_order_relaxed);
}

bool txn_offers_route(const Txn *txn)
{
    return atomic_load_explicit(&txn->remote.offers_route, memory_order_relaxed);
}

Status txn_move(Ctx *ctx, Txn *txn, uint32_t node)
{
    txn->remote.move_target = node;
    txn->remote.may_retry_instead = false;
    error_raise(ctx, STATUS_MOVE,
                "could not serialize access because the transaction cannot move to another node");
    error_hint(ctx, "The transaction might succeed if retried.");
    return STATUS_MOVE;
}

uint32_t txn_move_target(const Txn *txn)
{
    return txn->remote.move_target;
}

Status txn_ask_for_retry(Ctx *ctx, Txn *txn)
{
    Status st = txn_move(ctx, txn, 0);

    txn->remote.may_retry_instead = true;
    return st;
}

Status txn_take_retry(Ctx *ctx, Txn *txn, Status st)
{
    if (LIKELY(st != STATUS_MOVE) || !txn->remote.may_retry_instead)
        return st;
    error_clear(ctx);
    return STATUS_RETRY;
}

bool txn_waits_in_place(const Txn *txn)
{
    return txn->waits_in_place > 0;
}

void txn_start_over(Txn *txn)
{
    DrawnValues drawn = txn->drawn;

    txn_restart(txn);
    txn->remote.is_delegated = txn->is_pinned = false;
    txn_rollback_to(txn, TXN_BEGINNING);
    txn->drawn = drawn;
}

// --- on a follower ------------------------------------------------------------------------------

void txn_delegate(Txn *txn)
{
    ASSERT(txn->is_pinned && !txn_has_read_snapshot(txn));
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

/* A transaction that has nothing left begins a new claim, which may get a new lease. */
void txn_release_delegated(Txn *txn, TxnSavepoint savepoint)
{
    const DelegationOps *ops = ops_of(txn->manager);
    uint32_t held_count = txn->owner.held_count;

    if (!savepoint.locks && savepoint.writes == TXN_BEGINNING.writes &&
        !txn->remote.nests_snapshots) {
        if (txn->remote.txn)
            ops->release_locks(txn->remote.txn);
        lock_release(txn->manager->locks, &txn->owner, 0);
    } else if (txn->remote.txn) {
        lock_roll_back(txn->manager->locks, &txn->owner, (uint32_t)savepoint.locks);
        bulk_trim(txn, (uint32_t)savepoint.locks);
        ops->shrink_claim(txn->remote.txn, txn->owner.held_count < held_count);
    }
}

Status txn_validate_pin(Ctx *ctx, Txn *txn, bool runs_routines, bool *is_valid)
{
    return ops_of(txn->manager)->validate_pin(ctx, txn_remote(txn), runs_routines, is_valid);
}

Status txn_begin_delegated_statement(Ctx *ctx, Txn *txn, const DelegatedStatement *statement)
{
    ASSERT(!statement->is_nested || txn->remote.nests_snapshots);
    txn->remote.nests_snapshots = statement->nests_snapshots;
    return ops_of(txn->manager)
        ->begin_statement(ctx, txn_remote(txn), statement, &txn->snapshot.cluster_ts);
}

Status txn_fix_delegated_snapshot(Ctx *ctx, Txn *txn)
{
    return txn_has_one_snapshot(txn) ? ops_of(txn->manager)->fix_snapshot(ctx, txn_remote(txn))
                                     : OK;
}

Status txn_confirm_definitions(Ctx *ctx, Txn *txn)
{
    return txn->remote.is_delegated
               ? ops_of(txn->manager)->confirm_definitions(ctx, txn_remote(txn))
               : OK;
}

Status txn_exact_consequence_begin(Ctx *ctx, Txn *txn, bool newest, Snapshot *outer,
                                   const Snapshot **out)
{
    Status st = OK;
    Timestamp ts = 0;

    if (txn->remote.is_delegated && (newest || !txn_has_one_snapshot(txn)))
        TRY(ops_of(txn->manager)->exact_snapshot(ctx, txn_remote(txn), &ts));
    *out = txn_consequence_begin(txn, newest, outer);
    if (ts)
        txn->snapshot.cluster_ts = ts;
done:
    return st;
}

void txn_end_delegated_statement(Txn *txn)
{
    txn->remote.nests_snapshots = false;
}

bool txn_runs_delegated_routines(const Txn *txn)
{
    return txn->remote.nests_snapshots;
}

bool txn_can_advance_snapshot(const Txn *txn)
{
    return !txn->remote.is_delegated || txn->remote.nests_snapshots;
}

void txn_stamp_delegated(Txn *txn, Snapshot *snapshot)
{
    if (!txn_has_one_snapshot(txn))
        snapshot->cluster_ts = ops_of(txn->manager)->next_snapshot(txn_remote(txn));
}

Status txn_next_sequence_value(Ctx *ctx, Txn *txn, uint32_t sequence, int64_t cache, int64_t *out)
{
    return ops_of(txn->manager)->next_value(ctx, txn_remote(txn), sequence, cache, out);
}

bool txn_borrows_sequence(Txn *txn, uint32_t sequence)
{
    return txn->remote.is_delegated &&
           ops_of(txn->manager)->borrows_sequence(txn_remote(txn), sequence);
}

RemoteTxn *txn_depart(Txn *txn, StrBuf *out)
{
    RemoteTxn *departed = txn_remote(txn);
    StrBuf reads = {0};

    bytes_put_u64(out, txn_savepoint(txn).writes);
    bytes_put_u64(out, txn->remote.mark);
    bytes_put_u64(out, txn->remote.first_write);
    Timestamp ts = ops_of(txn->manager)->depart(departed, out);
    bytes_put_u64(out, txn->remote.has_arrived ? txn->remote.arrived_ts : ts);
    if (txn->serial)
        serial_write(txn->serial, &reads);
    bytes_put_str(out, strbuf_str(&reads));
    strbuf_free(&reads);
    if (txn->remote.has_arrived)
        return NULL;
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
