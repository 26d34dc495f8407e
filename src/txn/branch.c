// SPDX-License-Identifier: Apache-2.0
//
// Snapshots and row operations of branches.
// The contract is in branch.h.
#include "txn/branch.h"

#include "storage/write/load.h"
#include "txn/rows/follow.h"
#include "txn/rows/rows_int.h"

/* Of one row that are looked at. With more, an operation may wait where it need not. */
#define HOLDERS_MAX 16u

void txn_manager_follow_horizon(TxnManager *manager, const _Atomic Timestamp *horizon)
{
    atomic_store(&manager->remote.horizon, horizon);
    serial_ring_keep(manager->serial, horizon);
}

/* read_ts stays at or below installed_ts: a prepared transaction may still be installed at or below
 * `ts`, and an insert that is locked late must notice it. */
const Snapshot *txn_branch_pin(Txn *txn, Timestamp ts, WriteMark own_mark)
{
    Storage *storage = txn->manager->storage;
    Timestamp read_ts = 0;

    txn->is_branch = true;
    txn_drop_view(txn);
    do {
        if (read_ts == ts)
            return NULL;
        read_ts = storage_installed_ts(storage);
        read_ts = MIN(read_ts, ts);
    } while (!snapshot_publish_past(txn->slot, storage, read_ts));
    txn->snapshot = (Snapshot){.view = storage_view_pin(storage),
                               .read_ts = read_ts,
                               .own = txn->writes,
                               .own_mark = own_mark};
    return &txn->snapshot;
}

void txn_branch_unpin(Txn *txn)
{
    txn_drop_view(txn);
    if (txn->late_count == 0) /* validation needs the tombstones since then */
        snapshot_withdraw(txn->slot);
}

void txn_branch_skip_to(Txn *txn, WriteMark mark)
{
    txn_open_writes(txn);
    writeset_skip_to(txn->writes, mark);
}

/* One with a mode is the update of a row that a fetch has locked. */
static Status put(Ctx *ctx, Txn *txn, const RowOp *op)
{
    Status st = txn_put_unlocked(ctx, txn, op->relation, op->key, op->row);

    if (st == OK && op->mode)
        txn_note_update(txn, &(KeyPlace){op->relation, op->key}, op->mode);
    return st;
}

static Status apply_row(Ctx *ctx, Txn *txn, const RowOp *op, bool *flag, TxnVerdict *verdict)
{
    *flag = false;
    *verdict = TXN_GRANTED;
    switch (op->kind) {
    case ROW_OP_PUT: return put(ctx, txn, op);
    case ROW_OP_ERASE: return txn_delete_unlocked(ctx, txn, op->relation, op->key);
    case ROW_OP_INSERT: return txn_insert(ctx, txn, op->relation, op->key, op->row, flag, verdict);
    case ROW_OP_UPDATE:
        return txn_update(ctx, txn, op->relation, op->key, op->row, op->mode, verdict);
    case ROW_OP_DELETE: return txn_delete(ctx, txn, op->relation, op->key, verdict);
    case ROW_OP_CLAIM: /* an older coordinator sends no mode */
        return txn_claim_row(ctx, txn, op->relation, op->key, op->mode ? op->mode : ROW_UPDATE,
                             verdict);
    case ROW_OP_REFERENCE: return txn_reference(ctx, txn, op->relation, op->key, flag, verdict);
    case ROW_OP_REQUIRE: {
        Status st = txn_reference(ctx, txn, op->relation, op->key, flag, verdict);
        *flag = !*flag;
        return st;
    }
    case ROW_OP_FETCH: /* the write that follows takes no lock */
        return txn_lock_current(ctx, txn, &(KeyPlace){op->relation, op->key},
                                written_mode(op->mode), verdict);
    case ROW_OP_FETCH_DURABLE:
    case ROW_OP_LOCK:
    case ROW_OP_LOCK_NOWAIT:
    case ROW_OP_LOCK_SKIP:
        return txn_lock_row(ctx, txn, op->relation, op->key, op->mode,
                            op->kind == ROW_OP_LOCK_NOWAIT, op->kind == ROW_OP_LOCK_SKIP, flag,
                            verdict);
    case ROW_OP_FOLLOW: return follow_serve_lock(ctx, txn, op, flag, verdict);
    case ROW_OP_AWAIT:
        return txn_await_writers(ctx, txn, &(KeyPlace){op->relation, op->key}, verdict);
    case ROW_OP_NOTE_MOVE: return follow_serve_move(ctx, txn, op);
    }
    return error_raise(ctx, E_PROTOCOL_VIOLATION, "unknown row operation %d", (int)op->kind);
}

/* A row that turns out to be deleted is unlocked again. A fetch does that itself, once it has read
   the key under the lock. */
Status txn_branch_row(Ctx *ctx, Txn *txn, const RowOp *op, bool *flag, TxnVerdict *verdict)
{
    Status st = apply_row(ctx, txn, op, flag, verdict);
    KeyPlace at = {op->relation, op->key};
    bool is_live = true;
    Timestamp newest;

    if (st == OK && *verdict == TXN_RETRY && op->kind < ROW_OP_FETCH)
        st = storage_newest(ctx, txn->manager->storage, at.relation, at.key, &newest, &is_live);
    /* A waiter has the plain mode and the written one. */
    for (int i = 0; st == OK && !is_live && i < 2; i++)
        txn_unlock_key(txn, &at, UINT8_MAX);
    return st;
}

static uint8_t lock_mode_of(const RowOp *op)
{
    switch (op->kind) {
    case ROW_OP_INSERT:
    case ROW_OP_AWAIT: return ROW_INSERTED;
    case ROW_OP_UPDATE:
    case ROW_OP_FETCH: return written_mode(op->mode);
    case ROW_OP_DELETE: return ROW_WRITTEN;
    case ROW_OP_REFERENCE:
    case ROW_OP_REQUIRE: return ROW_KEY_SHARE;
    case ROW_OP_FOLLOW: return (uint8_t)op->mode;
    default: return op->mode ? (uint8_t)op->mode : ROW_UPDATE;
    }
}

static bool would_block(const Txn *prepared, const KeyPlace *row, uint8_t mode)
{
    LockOwnerName holders[HOLDERS_MAX];
    uint32_t count =
        lock_conflicting(prepared->manager->locks,
                         &(LockTag){.kind = LOCK_ROW, .object = row->relation, .key = row->key},
                         mode, holders, HOLDERS_MAX);

    for (uint32_t i = 0; i < count; i++) {
        if (holders[i].id == prepared->owner.id)
            return true;
    }
    return bulk_blocks(prepared, row, mode);
}

bool txn_branch_would_miss(const Txn *prepared, const RowOp *op, bool is_live)
{
    KeyPlace row = {op->relation, op->key};
    Str bytes;
    WriteFound written = writeset_get(prepared->writes, row.relation, row.key, &bytes);

    if (written == WRITE_ABSENT && (!writeset_has_load(prepared->writes, row.relation) ||
                                    bulk_loads_elsewhere(prepared, &row)))
        return false;
    if (op->kind <= ROW_OP_ERASE)
        return true;
    if (is_live && written == WRITE_ROW && row_op_only_refers(op))
        return false;
    return !would_block(prepared, &row, lock_mode_of(op));
}

void txn_branch_may_miss_moves(Txn *txn)
{
    key_changes_note_gap(&txn->key_changes);
}

WriteSet *txn_branch_writes(Txn *txn)
{
    return txn->writes;
}

Status txn_branch_validate(Ctx *ctx, Txn *txn)
{
    txn_cancel_wait(txn);
    txn_open_writes(txn);
    Status st = txn_lock_writes(ctx, txn);
    txn_branch_unpin(txn);
    return st;
}

Status txn_branch_take_reads(Ctx *ctx, Txn *txn, Timestamp read_ts, Str reads)
{
    Status st = txn_vouch_for_reads(ctx, txn, read_ts, reads);

    return st == OK ? serial_prepare(ctx, txn->serial, txn->writes) : st;
}

Status txn_branch_promise(Ctx *ctx, Txn *txn)
{
    txn->owner.pid = 0;
    return txn->serial ? serial_promise(ctx, txn->serial) : OK;
}

Status txn_branch_decide(Ctx *ctx, Txn *txn, Timestamp ts)
{
    Status st = txn->serial ? serial_commit(ctx, txn->serial, ts) : OK;

    if (st == OK) {
        serial_end(txn->serial);
        txn->serial = NULL;
        if (txn->key_changes)
            key_changes_publish(txn->manager->key_changes, &txn->key_changes, ts);
    }
    return st;
}

void txn_manager_begin_term(TxnManager *manager)
{
    Timestamp ts = storage_installed_ts(manager->storage);

    serial_ring_raise_floor(manager->serial, ts);
    key_change_log_restart(manager->key_changes, ts);
}

void txn_branch_set_wake_arg(Txn *txn, void *arg)
{
    txn->options.wake_arg = arg;
}
