// SPDX-License-Identifier: Apache-2.0
//
// Inserts, updates and deletes of single keys, each under its lock, and references to keys. Those
// of sharded relations are passed on. The transaction's thread. See txn.h.
#include "storage/overflow/overflow.h"
#include "storage/write/gap.h"
#include "storage/write/load.h"
#include "txn/journal/sync.h"
#include "txn/rows/follow.h"
#include "txn/rows/rows_int.h"

/* Who inserts fewer keys need not remember where nothing is. */
#define ABSENT_MIN 64u

Status txn_find_newest(Ctx *ctx, const Txn *txn, RelationId relation, Str key, Timestamp *newest,
                       bool *live)
{
    Status st = OK;

    TRY(storage_newest(ctx, txn->manager->storage, relation, key, newest, live));
    if (!*live && txn->writes)
        TRY(writeset_has_loaded(ctx, txn->writes, relation, key, live));
done:
    return st;
}

/* The same for a key that is about to be inserted, and is mostly not there. */
static Status find_inserted(Ctx *ctx, Txn *txn, const KeyPlace *at, Timestamp *newest, bool *live)
{
    Status st = OK;

    if (txn->gaps && key_gaps_cover(txn->gaps, txn->writes, at))
        return OK;
    TRY(txn_find_newest(ctx, txn, at->relation, at->key, newest, live));
    if (*live || ++txn->absent_count < ABSENT_MIN)
        goto done;
    if (!txn->gaps)
        txn->gaps = key_gaps_new(txn->manager->storage);
    TRY(key_gaps_note(ctx, txn->gaps, txn->writes, at));
done:
    return st;
}

static Status write_row(Ctx *ctx, Txn *txn, OverflowWrite write)
{
    return overflow_write(ctx, txn->manager->storage, txn->writes, &write);
}

static void note_change(Txn *txn, KeyChangeKind kind, const KeyPlace *at, Str new_key)
{
    if (at->relation >= RELATION_ID_USER_MIN &&
        (txn->has_cursors || !relation_is_sharded(at->relation)))
        key_changes_add(&txn->key_changes, &(KeyChange){kind, *at, new_key},
                        writeset_mark(txn->writes) - 1);
}

/* A live row has the key. The lock served only to wait for its writers. */
static Status meet_duplicate(Ctx *ctx, Txn *txn, const KeyPlace *at, Timestamp newest)
{
    ReadObserver *observer = txn->snapshot.observer;

    txn_unlock_key(txn, at, 1u << ROW_INSERTED);
    if (txn->late_count) /* txn_check_late_writes must see the rest of that commit */
        storage_await_installed(txn->manager->storage, newest);
    if (observer == NULL)
        return OK;
    if (newest > txn->snapshot.read_ts && serial_has_read(txn->serial, at->relation, at->key))
        return txn_newer_row(ctx, true);                    /* it has seen that the key was free */
    observer->note(observer, at->relation, NULL, &at->key); /* the client may act on it */
    return OK;
}

/* Only the shard knows whether the key had a row before, so each insert counts as a reuse. */
static Status insert_remote(Ctx *ctx, Txn *txn, const KeyPlace *at, Str row, bool *exists,
                            TxnVerdict *verdict)
{
    Status st = txn_remote_row(ctx, txn, &(RowOp){ROW_OP_INSERT, 0, at->relation, at->key, row},
                               exists, verdict);

    if (st == OK && *verdict == TXN_GRANTED && !*exists)
        note_change(txn, KEY_REUSED, at, (Str){0});
    return st;
}

Status txn_insert(Ctx *ctx, Txn *txn, RelationId relation, Str key, Str row, bool *exists,
                  TxnVerdict *verdict)
{
    if (relation_is_sharded(relation))
        return insert_remote(ctx, txn, &(KeyPlace){relation, key}, row, exists, verdict);
    Status st = OK;
    KeyPlace at = {relation, key};
    Timestamp newest = 0;
    Str own;

    *exists = false;
    *verdict = TXN_GRANTED;
    TRY(txn_check_writable(ctx, txn, relation));
    WriteFound written = writeset_get(txn->writes, relation, key, &own);
    if (written == WRITE_ROW) {
        *exists = true;
        goto done;
    }
    /* Losing at the commit would turn a unique violation into a serialization failure. */
    if (txn->late_max != TXN_ALWAYS_LATE || !txn_may_lock_late(txn, relation))
        TRY(txn_lock_key_as(ctx, txn, &at, ROW_INSERTED, verdict));
    if (*verdict != TXN_GRANTED)
        goto done;
    if (written == WRITE_ABSENT)
        TRY(find_inserted(ctx, txn, &at, &newest, exists));
    if (*exists)
        return meet_duplicate(ctx, txn, &at, newest);
    if (newest > txn->snapshot.read_ts && txn_has_one_snapshot(txn) &&
        relation >= RELATION_ID_USER_MIN)
        TRY(hidden_note_reinsert(ctx, txn, &at));
    TRY(write_row(ctx, txn, (OverflowWrite){at, &row, MAX(newest, txn->snapshot.read_ts), true}));
    if (newest || written == WRITE_TOMBSTONE)
        note_change(txn, KEY_REUSED, &at, (Str){0});
done:
    return st;
}

static void release_new_keys(Txn *txn, uint32_t keep)
{
    LockTag tag;
    uint8_t mode;

    for (uint32_t i = txn->owner.held_count; i-- > keep;) {
        lock_held_at(&txn->owner, i, &tag, &mode);
        if ((tag.kind == LOCK_ROW && mode == ROW_INSERTED) || tag.kind == LOCK_CLAIM)
            bulk_release_at(txn, i);
    }
}

void txn_release_statement_keys(Txn *txn)
{
    ASSERT(!txn_is_waiting(txn));
    release_new_keys(txn, txn->statement_locks);
}

void txn_undo_insert(Txn *txn, TxnSavepoint savepoint)
{
    LockTag tag;
    uint8_t mode;
    Str own;

    txn_undo_writes(txn, savepoint);
    release_new_keys(txn, savepoint.locks);
    if (txn->owner.held_count == 0)
        return;
    /* A statement that runs again already holds the key that it waited for. */
    lock_held_at(&txn->owner, txn->owner.held_count - 1, &tag, &mode);
    if (tag.kind == LOCK_ROW && mode == ROW_INSERTED &&
        writeset_get(txn->writes, tag.object, tag.key, &own) == WRITE_ABSENT)
        bulk_release_at(txn, txn->owner.held_count - 1);
}

TxnSavepoint txn_mark_sharded_insert(Txn *txn)
{
    (void)txn_take_mark(txn); /* a rollback to the beginning would end the statement's reads too */
    return txn_savepoint(txn);
}

void txn_undo_sharded_insert(Txn *txn, TxnSavepoint savepoint)
{
    txn_undo_remote(txn, savepoint.writes, true);
    txn_undo_writes(txn, savepoint);
}

/* Locks a row that is about to be overwritten, unless `late` lets that wait for the commit, and
   checks that the statement has read its newest version. */
static Status own_row(Ctx *ctx, Txn *txn, const KeyPlace *at, uint8_t mode, bool late,
                      TxnVerdict *verdict)
{
    Status st = OK;

    *verdict = TXN_GRANTED;
    TRY(txn_check_writable(ctx, txn, at->relation));
    if (late && txn_may_lock_late(txn, at->relation))
        TRY(txn_check_newest(ctx, txn, at, mode, verdict));
    else
        TRY(txn_lock_current(ctx, txn, at, mode, verdict));
done:
    return st;
}

void txn_note_update(Txn *txn, const KeyPlace *at, RowLock mode)
{
    if (mode == ROW_UPDATE || txn_holds_for_update(txn, at))
        note_change(txn, KEY_UPDATED, at, (Str){0});
}

Status txn_overwrite(Ctx *ctx, Txn *txn, const KeyPlace *at, const Str *row, RowLock mode)
{
    Status st = OK;

    ASSERT(!relation_is_sharded(at->relation));
    TRY(txn_check_writable(ctx, txn, at->relation));
    TRY(write_row(ctx, txn, (OverflowWrite){*at, row, txn->snapshot.read_ts, false}));
    if (row)
        txn_note_update(txn, at, mode);
done:
    return st;
}

Status txn_update(Ctx *ctx, Txn *txn, RelationId relation, Str key, Str row, RowLock mode,
                  TxnVerdict *verdict)
{
    if (relation_is_sharded(relation))
        return txn_remote_row(ctx, txn, &(RowOp){ROW_OP_UPDATE, mode, relation, key, row}, NULL,
                              verdict);
    Status st = OK;
    KeyPlace at = {relation, key};

    /* Late locks let those pass who only want the key to stay. */
    TRY(own_row(ctx, txn, &at, written_mode(mode), mode != ROW_UPDATE && !overflow_is_stub(row),
                verdict));
    if (*verdict == TXN_GRANTED)
        TRY(txn_overwrite(ctx, txn, &at, &row, mode));
done:
    return st;
}

/* The note tells the transaction's cursors why the row is missing. */
static Status delete_remote(Ctx *ctx, Txn *txn, const KeyPlace *at, TxnVerdict *verdict)
{
    Status st = txn_remote_row(ctx, txn, &(RowOp){ROW_OP_DELETE, 0, at->relation, at->key, {0}},
                               NULL, verdict);

    if (st == OK && *verdict == TXN_GRANTED)
        note_change(txn, KEY_UPDATED, at, (Str){0});
    return st;
}

Status txn_delete(Ctx *ctx, Txn *txn, RelationId relation, Str key, TxnVerdict *verdict)
{
    if (relation_is_sharded(relation))
        return delete_remote(ctx, txn, &(KeyPlace){relation, key}, verdict);
    Status st = OK;
    KeyPlace at = {relation, key};

    TRY(own_row(ctx, txn, &at, ROW_WRITTEN, true, verdict));
    if (*verdict == TXN_GRANTED)
        TRY(txn_overwrite(ctx, txn, &at, NULL, ROW_UPDATE));
done:
    return st;
}

Status txn_note_move(Ctx *ctx, Txn *txn, const KeyPlace *from, const Str *to)
{
    KeyChange change = {to ? KEY_MOVED : KEY_LEFT_RELATION, *from, to ? *to : STR("")};

    note_change(txn, change.kind, from, change.new_key);
    return relation_is_sharded(from->relation) ? follow_send_move(ctx, txn, &change) : OK;
}

Status txn_lock_key(Ctx *ctx, Txn *txn, const KeyPlace *place, TxnVerdict *verdict)
{
    return txn_lock_key_as(ctx, txn, place, ROW_WRITTEN, verdict);
}

Status txn_claim_row(Ctx *ctx, Txn *txn, RelationId relation, Str key, RowLock mode,
                     TxnVerdict *verdict)
{
    if (relation_is_sharded(relation))
        return txn_remote_row(ctx, txn, &(RowOp){ROW_OP_CLAIM, mode, relation, key, {0}}, NULL,
                              verdict);
    Status st = OK;
    KeyPlace at = {relation, key};

    *verdict = TXN_GRANTED;
    TRY(txn_check_writable(ctx, txn, relation));
    txn->locks_for_update |= mode == ROW_UPDATE;
    if (!txn_may_lock_late(txn, relation))
        TRY(txn_lock_key_as(ctx, txn, &at, (uint8_t)mode, verdict));
    if (*verdict == TXN_GRANTED)
        TRY(txn_check_newest(ctx, txn, &at, (uint8_t)mode, verdict));
done:
    return st;
}

Status txn_put_unlocked(Ctx *ctx, Txn *txn, RelationId relation, Str key, Str row)
{
    if (relation_is_sharded(relation))
        return txn_remote_row(ctx, txn, &(RowOp){ROW_OP_PUT, 0, relation, key, row}, NULL, NULL);
    Status st = OK;

    TRY(txn_check_writable(ctx, txn, relation));
    TRY(write_row(ctx, txn, (OverflowWrite){{relation, key}, &row, TIMESTAMP_MAX, false}));
done:
    return st;
}

Status txn_delete_unlocked(Ctx *ctx, Txn *txn, RelationId relation, Str key)
{
    if (relation_is_sharded(relation))
        return txn_remote_row(ctx, txn, &(RowOp){ROW_OP_ERASE, 0, relation, key, {0}}, NULL, NULL);
    Status st = OK;

    TRY(txn_check_writable(ctx, txn, relation));
    TRY(write_row(ctx, txn, (OverflowWrite){{relation, key}, NULL, TIMESTAMP_MAX, false}));
done:
    return st;
}

/* A transaction with one snapshot refers only to what that snapshot shows, with the same key. */
static Status check_reference(Ctx *ctx, Txn *txn, const KeyPlace *at, bool *exists)
{
    Status st = OK;
    bool is_seen;

    TRY(txn_sees_key(ctx, txn, at, &is_seen));
    if (!is_seen)
        *exists = false;
    else if (!*exists || txn_key_fate(txn, at, txn->snapshot.read_ts, NULL).kind > KEY_UNKNOWN)
        TRY(txn_newer_row(ctx, *exists));
done:
    return st;
}

Status txn_reference(Ctx *ctx, Txn *txn, RelationId relation, Str key, bool *exists,
                     TxnVerdict *verdict)
{
    if (relation_is_sharded(relation))
        return txn_remote_row(ctx, txn, &(RowOp){ROW_OP_REFERENCE, 0, relation, key, {0}}, exists,
                              verdict);
    Status st = OK;
    KeyPlace at = {relation, key};
    WriteFound written = WRITE_ABSENT;
    Timestamp newest = 0;
    Str own;

    *verdict = TXN_GRANTED;
    if (txn->writes)
        written = writeset_get(txn->writes, relation, key, &own);
    *exists = written == WRITE_ROW;
    if (written != WRITE_ABSENT)
        return OK; /* its lock is held, or will be */
    TRY(txn_lock_key_as(ctx, txn, &at, ROW_KEY_SHARE, verdict));
    if (*verdict != TXN_GRANTED)
        goto done;
    TRY(txn_find_newest(ctx, txn, relation, key, &newest, exists));
    if (newest > txn->snapshot.read_ts && txn_has_one_snapshot(txn))
        TRY(check_reference(ctx, txn, &at, exists));
done:
    return st;
}
