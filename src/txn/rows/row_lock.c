// SPDX-License-Identifier: Apache-2.0
//
// Takes row locks, and finds out what became of a row while its lock was held by others.
// A waiter asks for the plain strength, and for the WRITTEN mode only when it is sure to write, so
// a row that it merely locked does not hold up an INSERT. See row_lock.h and rows_int.h.
#include "storage/write/load.h"
#include "txn/rows/follow.h"
#include "txn/rows/rows_int.h"

#define ANY_MODE UINT8_MAX

static LockTag tag_of(const KeyPlace *at)
{
    return (LockTag){.kind = LOCK_ROW, .object = at->relation, .key = at->key};
}

static uint8_t plain_mode(uint8_t mode)
{
    if (mode == ROW_WRITTEN)
        return ROW_UPDATE;
    return mode == ROW_WRITTEN_NO_KEY ? ROW_NO_KEY_UPDATE : mode;
}

// --- keys ---------------------------------------------------------------------------------------

Status txn_try_key(Ctx *ctx, Txn *txn, const KeyPlace *at, uint8_t mode, bool *is_granted)
{
    Status st = OK;
    BulkState *state = bulk_find(&txn->bulk, at->relation);
    LockTag tag = {.kind = LOCK_BULK, .object = at->relation};

    if (state == NULL) {
        TRY(txn_lock_here(ctx, txn, &tag, BULK_INTENT, 0, is_granted));
        if (!*is_granted)
            goto done;
        state = bulk_enter(txn, at->relation);
    }
    *is_granted = !state->foreign_count || !bulk_find_blocker(txn, state, at->key, mode, &tag);
    if (!*is_granted || (state->own && bulk_absorb(state, at->key, mode)))
        goto done;
    tag = tag_of(at);
    if (UNLIKELY(txn->remote.is_delegated))
        return txn_lock_delegated(ctx, txn, &tag, mode);
    *is_granted = lock_acquire(txn->manager->locks, &txn->owner, &tag, mode, false) == LOCK_GRANTED;
    if (*is_granted)
        bulk_count_lock(txn, state, at->key, mode);
done:
    return st;
}

Status txn_await_key(Ctx *ctx, Txn *txn, const KeyPlace *at, uint8_t mode, TxnVerdict *verdict)
{
    BulkState *state = bulk_find(&txn->bulk, at->relation);
    LockTag tag = {.kind = LOCK_BULK, .object = at->relation};

    if (state == NULL || bulk_find_blocker(txn, state, at->key, mode, &tag))
        return txn_take_lock(ctx, txn, &tag, BULK_INTENT, verdict);
    tag = tag_of(at);
    if (!lock_is_held(txn->manager->locks, &txn->owner, &tag, plain_mode(mode)))
        mode = plain_mode(mode);
    return txn_take_lock(ctx, txn, &tag, mode, verdict);
}

Status txn_lock_key_as(Ctx *ctx, Txn *txn, const KeyPlace *at, uint8_t mode, TxnVerdict *verdict)
{
    Status st = OK;
    bool is_granted;

    for (*verdict = TXN_GRANTED; *verdict == TXN_GRANTED;) {
        TRY(txn_try_key(ctx, txn, at, mode, &is_granted));
        if (is_granted)
            break;
        TRY(txn_await_key(ctx, txn, at, mode, verdict));
    }
done:
    return st;
}

void txn_unlock_key(Txn *txn, const KeyPlace *at, uint8_t modes)
{
    LockTag tag = tag_of(at);

    lock_release_last(txn->manager->locks, &txn->owner, &tag, modes);
}

bool txn_holds_for_update(Txn *txn, const KeyPlace *at)
{
    LockTag tag = tag_of(at);

    return txn->locks_for_update &&
           lock_is_held(txn->manager->locks, &txn->owner, &tag, ROW_UPDATE);
}

Status txn_settle_row_wait(Ctx *ctx, Txn *txn)
{
    Status st = OK;
    LockTag tag = {.kind = LOCK_TABLE};
    Timestamp newest;
    uint8_t mode = 0;
    bool live;
    Str own;

    txn->is_parked_on_row = false;
    if (!txn_is_waiting(txn) && txn->owner.held_count)
        lock_held_at(&txn->owner, txn->owner.held_count - 1, &tag, &mode);
    if (tag.kind != LOCK_ROW || mode > ROW_UPDATE || tag.object < RELATION_ID_USER_MIN ||
        (txn->writes && writeset_get(txn->writes, tag.object, tag.key, &own) != WRITE_ABSENT))
        return OK;
    TRY(storage_newest(ctx, txn->manager->storage, tag.object, tag.key, &newest, &live));
    if (!live && newest)
        lock_release(txn->manager->locks, &txn->owner, txn->owner.held_count - 1);
done:
    return st;
}

// --- versions -----------------------------------------------------------------------------------

KeyFate txn_key_fate(Txn *txn, const KeyPlace *at, Timestamp ts, Scope *scope)
{
    if (txn->is_pinned || at->relation < RELATION_ID_USER_MIN)
        return (KeyFate){.kind = KEY_UNKNOWN};
    return key_change_log_follow(txn->manager->key_changes, at, (KeySince){.ts = ts}, scope);
}

/* What has happened to a row since some time. */
typedef struct Newer {
    bool is_own;  /* the transaction has written it */
    bool matters; /* another has, in a way that conflicts with the mode */
    bool is_live;
} Newer;

static Status find_newer(Ctx *ctx, Txn *txn, const KeyPlace *at, uint8_t mode, Timestamp ts,
                         Newer *out)
{
    Status st = OK;
    Timestamp newest = 0;
    Str own;

    *out = (Newer){0};
    out->is_own =
        txn->writes && writeset_get(txn->writes, at->relation, at->key, &own) != WRITE_ABSENT;
    if (out->is_own)
        return OK;
    TRY(storage_newer(ctx, txn->manager->storage, at, ts, &newest, &out->is_live));
    out->matters = newest > ts;
    if (out->matters && out->is_live && mode == ROW_KEY_SHARE)
        out->matters = txn_key_fate(txn, at, ts, NULL).kind != KEY_UNCHANGED;
done:
    return st;
}

Status txn_row_is_newer(Ctx *ctx, Txn *txn, const KeyPlace *at, bool *out)
{
    Newer newer;
    Status st = find_newer(ctx, txn, at, ROW_UPDATE, txn->snapshot.read_ts, &newer);

    *out = newer.matters;
    return st;
}

Status txn_try_freeze_key(Ctx *ctx, Txn *txn, const KeyPlace *at, bool *is_frozen)
{
    Status st = OK;
    bool is_granted, is_newer = false;

    ASSERT(!relation_is_sharded(at->relation));
    TRY(txn_try_key(ctx, txn, at, ROW_FROZEN, &is_granted));
    if (is_granted)
        TRY(txn_row_is_newer(ctx, txn, at, &is_newer));
    *is_frozen = is_granted && !is_newer;
done:
    return st;
}

/* A SERIALIZABLE statement that has no side effects may run again at a newer snapshot (TXN-7). */
static bool can_refresh(const Txn *txn, const KeyPlace *at)
{
    return txn->serial && at->relation >= RELATION_ID_USER_MIN && !txn->waits_in_place;
}

Status txn_check_newest(Ctx *ctx, Txn *txn, const KeyPlace *at, uint8_t mode, TxnVerdict *verdict)
{
    Status st = OK;
    /* Each statement reads the newest catalog, at every isolation level. */
    bool is_catalog = at->relation == RELATION_CATALOG || at->relation == RELATION_CATALOG_NAMES;
    Timestamp seen_ts = MAX(txn->snapshot.read_ts, is_catalog ? txn->statement_ts : 0);
    Newer newer;

    TRY(find_newer(ctx, txn, at, mode, seen_ts, &newer));
    if (!newer.matters)
        goto done;
    txn->is_stale = can_refresh(txn, at);
    if (txn_has_one_snapshot(txn) && !txn->is_stale && !is_catalog)
        TRY(txn_newer_row(ctx, newer.is_live));
    txn->runs_again = true;
    *verdict = TXN_RETRY;
    if (!newer.is_live && !txn->is_branch)
        txn_unlock_key(txn, at, ANY_MODE);
done:
    return st;
}

/* Who is bound to fail does not wait first. */
static Status check_before_wait(Ctx *ctx, Txn *txn, const KeyPlace *at, uint8_t mode)
{
    TxnVerdict verdict;

    return txn_has_one_snapshot(txn) && !can_refresh(txn, at) &&
                   at->relation >= RELATION_ID_USER_MIN
               ? txn_check_newest(ctx, txn, at, mode, &verdict)
               : OK;
}

Status txn_lock_current(Ctx *ctx, Txn *txn, const KeyPlace *at, uint8_t mode, TxnVerdict *verdict)
{
    Status st = OK;
    bool is_granted;

    *verdict = TXN_GRANTED;
    txn->locks_for_update |= mode == ROW_UPDATE;
    TRY(txn_try_key(ctx, txn, at, mode, &is_granted));
    if (!is_granted) {
        /* A restart keeps the lock. Without it, every attempt could lose the row anew. */
        if (!txn->is_restarted)
            TRY(check_before_wait(ctx, txn, at, mode));
        TRY(txn_lock_key_as(ctx, txn, at, mode, verdict));
    }
    if (*verdict == TXN_GRANTED)
        TRY(txn_check_newest(ctx, txn, at, mode, verdict));
done:
    return st;
}

Status txn_row_not_available(Ctx *ctx)
{
    return error_raise(ctx, E_LOCK_NOT_AVAILABLE, "could not obtain lock on row");
}

Status txn_row_left_relation(Ctx *ctx)
{
    return error_raise(ctx, E_SERIALIZATION_FAILURE,
                       "tuple to be locked was already moved to another partition due to "
                       "concurrent update");
}

static Status check_may_lock(Ctx *ctx, const Txn *txn)
{
    return txn->is_pinned ? error_raise(ctx, E_READ_ONLY_TRANSACTION,
                                        "cannot lock rows on a read-only replica")
                          : OK;
}

Status txn_enter_relation(Ctx *ctx, Txn *txn, RelationId relation, TxnVerdict *verdict)
{
    LockTag tag = {.kind = LOCK_BULK, .object = relation};

    *verdict = TXN_GRANTED;
    return bulk_find(&txn->bulk, relation) ? OK
                                           : txn_take_lock(ctx, txn, &tag, BULK_INTENT, verdict);
}

Status txn_lock_row(Ctx *ctx, Txn *txn, RelationId relation, Str key, RowLock mode, bool nowait,
                    bool skip, bool *skipped, TxnVerdict *verdict)
{
    RowOpKind kind = skip ? ROW_OP_LOCK_SKIP : nowait ? ROW_OP_LOCK_NOWAIT : ROW_OP_LOCK;
    if (relation_is_sharded(relation))
        return txn_remote_row(ctx, txn, &(RowOp){kind, mode, relation, key, {0}}, skipped, verdict);
    Status st = OK;
    KeyPlace at = {relation, key};
    bool is_granted;

    *skipped = false;
    TRY(check_may_lock(ctx, txn));
    if (!nowait && !skip)
        return txn_lock_current(ctx, txn, &at, (uint8_t)mode, verdict);
    TRY(txn_enter_relation(ctx, txn, relation, verdict));
    if (*verdict != TXN_GRANTED)
        goto done;
    txn->locks_for_update |= mode == ROW_UPDATE;
    TRY(txn_try_key(ctx, txn, &at, (uint8_t)mode, &is_granted));
    if (is_granted)
        return txn_check_newest(ctx, txn, &at, (uint8_t)mode, verdict);
    TRY(check_before_wait(ctx, txn, &at, (uint8_t)mode));
    if (!skip)
        return txn_row_not_available(ctx);
    *skipped = true;
done:
    return st;
}

Status txn_await_writers(Ctx *ctx, Txn *txn, const KeyPlace *at, TxnVerdict *verdict)
{
    Status st = OK;
    Newer newer;
    bool skipped;

    if (relation_is_sharded(at->relation))
        return txn_lock_row(ctx, txn, at->relation, at->key, ROW_SHARE, false, false, &skipped,
                            verdict);
    txn_wait_in_place(txn, true); /* a statement that runs again might not release the lock */
    st = txn_lock_key_as(ctx, txn, at, ROW_INSERTED, verdict);
    txn_wait_in_place(txn, false);
    if (st != OK || *verdict != TXN_GRANTED)
        goto done;
    TRY(find_newer(ctx, txn, at, ROW_INSERTED, txn->snapshot.read_ts, &newer));
    if (!newer.is_own)
        txn_unlock_key(txn, at, 1u << ROW_INSERTED);
    if (newer.matters)
        *verdict = TXN_RETRY;
done:
    return st;
}

Status txn_await_sharded_writers(Ctx *ctx, Txn *txn, const KeyPlace *at)
{
    RowOp op = {.kind = ROW_OP_AWAIT, .relation = at->relation, .key = at->key};

    return follow_is_possible(txn) ? txn_remote_row(ctx, txn, &op, NULL, NULL) : OK;
}

// --- the newest version -------------------------------------------------------------------------

static Status status_of(TxnVerdict verdict)
{
    if (verdict == TXN_GRANTED)
        return OK;
    return verdict == TXN_WAIT ? STATUS_LOCK_WAIT : STATUS_RETRY;
}

static Status lock_as_read(Ctx *ctx, Txn *txn, const RowRequest *request, RowState *out)
{
    TxnVerdict verdict = TXN_GRANTED;
    bool skipped = false;
    Status st = txn_lock_row(ctx, txn, request->place.relation, request->place.key, request->mode,
                             request->wait == ROW_NOWAIT, request->wait == ROW_SKIP_LOCKED,
                             &skipped, &verdict);

    *out = skipped ? ROW_BUSY : ROW_CURRENT;
    return st == OK ? status_of(verdict) : st;
}

/* During an upgrade from 0.2.0, whose shards do not say why a row must be read again. So a newer
   snapshot is tried. A row that is gone there may have another key now. */
static Status lock_without_following(Ctx *ctx, Scope *scope, Txn *txn, const RowRequest *request,
                                     RowState *out)
{
    Status st = lock_as_read(ctx, txn, request, out);
    bool found = false;
    Snapshot outer;
    Str row;

    if (st != STATUS_RETRY || !txn_can_advance_snapshot(txn))
        return st;
    const Snapshot *newest = txn_consequence_begin(txn, false, &outer);
    st = table_get(ctx, scope, newest, request->place.relation, request->place.key, &row, &found);
    if (st == OK)
        st = found ? lock_as_read(ctx, txn, request, out) : STATUS_RETRY;
    if (st == OK && *out == ROW_CURRENT)
        *out = ROW_CHANGED;
    txn_consequence_end(txn, &outer);
    return st;
}

/* Moves the request on to the row's next key, and *ts to the commit that gave it that key. Sets
 *out to ROW_CHANGED or ROW_GONE. */
static Status follow_row(Ctx *ctx, const KeyFate *fate, bool is_live, RowRequest *request,
                         Timestamp *ts, RowState *out)
{
    *out = ROW_CHANGED;
    switch (fate->kind) {
    case KEY_MOVED:
        request->place.key = fate->key;
        *ts = fate->commit_ts;
        return OK;
    case KEY_LEFT_RELATION: return txn_row_left_relation(ctx);
    case KEY_UNKNOWN: return is_live ? OK : STATUS_RETRY;
    case KEY_REUSED: *out = ROW_GONE; return OK;
    case KEY_UNCHANGED:
    case KEY_UPDATED: *out = is_live ? ROW_CHANGED : ROW_GONE; return OK;
    }
    return OK;
}

static Status lock_following(Ctx *ctx, Scope *scope, Txn *txn, RowRequest *request, RowState *out)
{
    Status st = OK;
    Timestamp ts = txn->snapshot.read_ts;
    uint8_t mode = request->will_write ? written_mode(request->mode) : (uint8_t)request->mode;
    uint32_t held = txn->owner.held_count;
    TxnVerdict verdict = TXN_GRANTED;
    bool is_granted;
    Newer newer;

    for (*out = ROW_CURRENT; verdict == TXN_GRANTED;) {
        KeyPlace at = request->place;
        KeyFate fate = {.kind = KEY_UNCHANGED};
        TRY(txn_try_key(ctx, txn, &at, mode, &is_granted));
        TRY(find_newer(ctx, txn, &at, mode, ts, &newer));
        if (newer.matters) {
            fate = txn_key_fate(txn, &at, ts, scope);
            TRY(follow_row(ctx, &fate, newer.is_live, request, &ts, out));
        } else if (newer.is_own && *out == ROW_CHANGED) {
            *out = ROW_GONE; /* this statement has already found it under its new key */
        }
        bool has_left = *out == ROW_GONE || fate.kind == KEY_MOVED;
        if (*out != ROW_CURRENT && mode != request->mode) { /* the recheck may reject it */
            if (is_granted && txn->owner.held_count > held)
                txn_unlock_key(txn, &at, 1u << mode);
            mode = (uint8_t)request->mode;
            is_granted = false;
            if (!has_left)
                continue;
        }
        if (has_left && txn->owner.held_count > held)
            txn_unlock_key(txn, &at, 1u << mode);
        if (*out == ROW_GONE || (is_granted && !has_left))
            return OK;
        if (has_left)
            continue;
        if (request->wait != ROW_WAIT) {
            *out = ROW_BUSY;
            return request->wait == ROW_NOWAIT ? txn_row_not_available(ctx) : OK;
        }
        TRY(txn_await_key(ctx, txn, &at, mode, &verdict));
    }
    st = status_of(verdict);
done:
    return st;
}

Status txn_lock_newest(Ctx *ctx, Scope *scope, Txn *txn, RowRequest *request, RowState *out)
{
    Status st = OK;
    TxnVerdict verdict;

    if (txn_has_one_snapshot(txn) || request->cannot_recheck) {
        ASSERT(!request->will_write);
        return lock_as_read(ctx, txn, request, out);
    }
    if (relation_is_sharded(request->place.relation))
        return follow_is_possible(txn) ? follow_lock(ctx, scope, txn, request, out)
                                       : lock_without_following(ctx, scope, txn, request, out);
    TRY(check_may_lock(ctx, txn));
    TRY(txn_enter_relation(ctx, txn, request->place.relation, &verdict));
    TRY(status_of(verdict));
    txn->locks_for_update |= request->mode == ROW_UPDATE && !request->will_write;
    TRY(lock_following(ctx, scope, txn, request, out));
done:
    return st;
}

TxnMoment txn_moment(Txn *txn)
{
    txn->has_cursors = true;
    return (TxnMoment){txn->id, txn->snapshot.read_ts, txn_savepoint(txn).writes};
}

static Followed follow_commits(Txn *txn, Scope *scope, Timestamp ts, KeyPlace *at)
{
    /* This node does not know what other transactions have done to a sharded table's keys. */
    if (relation_is_sharded(at->relation))
        return txn_has_one_snapshot(txn) ? FOLLOWED_SAME : FOLLOWED_UNLESS_OTHERS;
    while (ts < txn->snapshot.read_ts) {
        KeyFate fate = txn_key_fate(txn, at, ts, scope);

        if (fate.kind == KEY_UNKNOWN)
            return FOLLOWED_UNLESS_OTHERS;
        if (fate.kind < KEY_MOVED || fate.commit_ts > txn->snapshot.read_ts)
            break;
        if (fate.kind != KEY_MOVED)
            return FOLLOWED_GONE;
        at->key = fate.key;
        ts = fate.commit_ts;
    }
    return FOLLOWED_SAME;
}

Followed txn_follow_row(Txn *txn, Scope *scope, const TxnMoment *since, bool is_locked,
                        KeyPlace *at)
{
    Followed known = is_locked ? FOLLOWED_SAME : follow_commits(txn, scope, since->read_ts, at);
    WriteMark from = since->txn == txn->id ? since->mark : 0;
    KeyFate fate = key_changes_follow(txn->key_changes, at, from, txn->statement_mark);

    if (known == FOLLOWED_GONE || fate.kind > KEY_MOVED)
        return FOLLOWED_GONE;
    at->key = str_copy(scope, fate.key);
    if (key_changes_lacks_moves(txn->key_changes, at->relation, from))
        return FOLLOWED_UNLESS_ANY;
    return fate.kind == KEY_UNCHANGED ? known : FOLLOWED_SAME;
}

void txn_newest_open(Txn *txn, Snapshot *out)
{
    *out = (Snapshot){.own = txn->writes, .remote = txn->snapshot.remote};
    txn_advance_snapshot(txn, out);
    txn->read_from_ts = out->read_ts;
    out->view = storage_view_pin(txn->manager->storage);
    snapshot_add_loads(out);
}

void txn_newest_close(Snapshot *snapshot)
{
    snapshot_drop_loads(snapshot);
    storage_view_unpin(snapshot->view);
}
