// SPDX-License-Identifier: Apache-2.0
//
// A ROW_OP_FOLLOW has its RowWait and a KeySince, which is zero for the key that the statement has
// read. Its answer is a Finding, a KeySince, and the row or its next key. A ROW_OP_NOTE_MOVE has
// the coordinator's write mark, which orders the moves of all sets, the kind and the new key. See
// follow.h.
#include "txn/rows/follow.h"

#include "txn/branch.h"
#include "txn/rows/rows_int.h"

/* The numbers are part of the peer protocol. */
typedef enum Finding {
    FOUND_CURRENT = 0,
    FOUND_CHANGED = 1,
    FOUND_BUSY = 2,
    /* The row does not have the key any more. */
    FOUND_GONE = 3,
    FOUND_MOVED = 4,
    FOUND_LEFT_RELATION = 5,
    FOUND_NO_TRACE = 6,
} Finding;

static Status malformed(Ctx *ctx)
{
    return error_raise(ctx, E_PROTOCOL_VIOLATION, "malformed row operation of another node");
}

static void put_since(StrBuf *out, KeySince since)
{
    bytes_put_u64(out, since.ts);
    bytes_put_u64(out, since.mark);
}

static KeySince take_since(ByteReader *reader)
{
    KeySince since = {.ts = bytes_take_u64(reader)};

    since.mark = bytes_take_u64(reader);
    return since;
}

// --- the coordinator ----------------------------------------------------------------------------

bool follow_is_possible(Txn *txn)
{
    return txn_can_shard(txn) && txn->manager->remote.ops->can_follow(txn_remote(txn));
}

static Status ask_shard(Ctx *ctx, Scope *scope, Txn *txn, const RowRequest *request, KeySince since,
                        Str *answer)
{
    StrBuf body = {0};

    bytes_put_u8(&body, (uint8_t)request->wait);
    put_since(&body, since);
    RowOp op = {ROW_OP_FOLLOW, request->mode, request->place.relation, request->place.key,
                strbuf_str(&body)};
    Status st = txn->manager->remote.ops->follow(ctx, txn_remote(txn), &op, scope, answer);
    strbuf_free(&body);
    return st;
}

Status follow_lock(Ctx *ctx, Scope *scope, Txn *txn, RowRequest *request, RowState *out)
{
    Status st = OK;
    KeySince since = {0};
    ByteReader answer = {0};
    Finding found;

    *out = ROW_CURRENT;
    do {
        TRY(ctx_check_cancel(ctx));
        TRY(ask_shard(ctx, scope, txn, request, since, &answer.rest));
        if (answer.rest.len == 0)
            return OK;
        found = (Finding)bytes_take_u8(&answer);
        since = take_since(&answer);
        if (answer.bad)
            return malformed(ctx);
        if (found == FOUND_MOVED)
            request->place.key = answer.rest;
    } while (found == FOUND_MOVED);
    switch (found) {
    case FOUND_CURRENT: return OK;
    case FOUND_CHANGED:
        *out = ROW_CHANGED;
        request->newest = answer.rest;
        return OK;
    case FOUND_BUSY: *out = ROW_BUSY; return request->wait == ROW_SKIP_LOCKED ? OK : STATUS_RETRY;
    case FOUND_GONE: *out = ROW_GONE; return OK;
    case FOUND_LEFT_RELATION: return txn_row_left_relation(ctx);
    case FOUND_NO_TRACE: return STATUS_RETRY;
    default: return malformed(ctx);
    }
done:
    return st;
}

Status follow_send_move(Ctx *ctx, Txn *txn, const KeyChange *change)
{
    StrBuf body = {0};
    TxnVerdict verdict;

    if (!follow_is_possible(txn))
        return OK;
    bytes_put_u64(&body, txn_take_mark(txn));
    bytes_put_u8(&body, change->kind == KEY_MOVED);
    strbuf_append_str(&body, change->new_key);
    RowOp op = {ROW_OP_NOTE_MOVE, 0, change->place.relation, change->place.key, strbuf_str(&body)};
    Status st = txn_remote_row(ctx, txn, &op, NULL, &verdict);
    strbuf_free(&body);
    return st == OK && verdict != TXN_GRANTED ? STATUS_RETRY : st;
}

// --- the branch ---------------------------------------------------------------------------------

Status follow_serve_move(Ctx *ctx, Txn *txn, const RowOp *op)
{
    ByteReader body = {.rest = op->row};
    WriteMark mark = bytes_take_u64(&body);
    KeyChangeKind kind = bytes_take_u8(&body) ? KEY_MOVED : KEY_LEFT_RELATION;

    if (body.bad)
        return malformed(ctx);
    key_changes_add(&txn->key_changes, &(KeyChange){kind, {op->relation, op->key}, body.rest},
                    mark);
    return OK;
}

typedef struct Search {
    KeyPlace at;
    RowLock mode;
    RowWait wait;
    KeySince since;
    KeyFate fate;
    Finding found;
} Search;

static Status open_search(Ctx *ctx, const Txn *txn, const RowOp *op, Search *out)
{
    ByteReader body = {.rest = op->row};

    *out = (Search){.at = {op->relation, op->key}, .mode = op->mode};
    out->wait = (RowWait)bytes_take_u8(&body);
    out->since = take_since(&body);
    if (!out->since.mark)
        out->since.ts = txn->snapshot.read_ts;
    return body.bad || out->wait > ROW_SKIP_LOCKED ? malformed(ctx) : OK;
}

static Finding interpret(const Search *self, bool is_live)
{
    switch (self->fate.kind) {
    case KEY_MOVED: return FOUND_MOVED;
    case KEY_LEFT_RELATION: return FOUND_LEFT_RELATION;
    case KEY_REUSED: return FOUND_GONE;
    case KEY_UNKNOWN: return is_live ? FOUND_CHANGED : FOUND_NO_TRACE;
    case KEY_UNCHANGED:
        if (is_live && self->mode == ROW_KEY_SHARE && !self->since.mark)
            return FOUND_CURRENT;
        break;
    case KEY_UPDATED: break;
    }
    return is_live ? FOUND_CHANGED : FOUND_GONE;
}

/* The lock is tried first, so that what is found under it stays true. */
static Status search(Ctx *ctx, Scope *scope, Txn *txn, Search *self)
{
    Status st = OK;
    bool has_arrived = self->since.mark != 0, is_granted, is_live = false;
    Timestamp newest = 0;
    Str own;

    TRY(txn_try_key(ctx, txn, &self->at, (uint8_t)self->mode, &is_granted));
    if (writeset_get(txn->writes, self->at.relation, self->at.key, &own) != WRITE_ABSENT) {
        /* The statement has already found a row that has arrived under its new key. */
        self->found = has_arrived ? FOUND_GONE : is_granted ? FOUND_CURRENT : FOUND_BUSY;
        return OK;
    }
    Timestamp ts = has_arrived ? self->since.ts - 1 : self->since.ts;
    TRY(storage_newer(ctx, txn->manager->storage, &self->at, ts, &newest, &is_live));
    self->found = FOUND_CURRENT;
    /* Until this set installs the commit that brings the row, that commit has its lock. */
    if (newest > ts || (has_arrived && is_granted)) {
        self->fate =
            key_change_log_follow(txn->manager->key_changes, &self->at, self->since, scope);
        self->found = interpret(self, newest > ts && is_live);
    }
    if (!is_granted && self->found <= FOUND_CHANGED)
        self->found = FOUND_BUSY;
done:
    return st;
}

Status follow_serve_lock(Ctx *ctx, Txn *txn, const RowOp *op, bool *needs_answer,
                         TxnVerdict *verdict)
{
    Status st = OK;
    Search self;

    TRY(open_search(ctx, txn, op, &self));
    txn->locks_for_update |= self.mode == ROW_UPDATE;
    TRY(txn_enter_relation(ctx, txn, self.at.relation, verdict));
    while (*verdict == TXN_GRANTED) {
        TRY(search(ctx, NULL, txn, &self));
        if (self.found != FOUND_BUSY || self.wait == ROW_SKIP_LOCKED) {
            *needs_answer = self.found != FOUND_CURRENT;
            break;
        }
        if (self.wait == ROW_NOWAIT)
            return txn_row_not_available(ctx);
        TRY(txn_await_key(ctx, txn, &self.at, (uint8_t)self.mode, verdict));
    }
done:
    return st;
}

static Status read_newest(Ctx *ctx, Scope *scope, Txn *txn, Search *self, Str *out)
{
    const Snapshot *newest = txn_branch_pin(txn, TIMESTAMP_MAX, 0);
    bool is_live = false;
    Status st = table_get(ctx, scope, newest, self->at.relation, self->at.key, out, &is_live);

    if (!is_live) {
        self->found = FOUND_NO_TRACE;
        *out = STR("");
    }
    return st;
}

Status follow_serve_answer(Ctx *ctx, Scope *scope, Txn *txn, const RowOp *op, Str *answer,
                           bool *keeps_lock)
{
    Status st = OK;
    StrBuf bytes = {0};
    Search self;

    TRY(open_search(ctx, txn, op, &self));
    TRY(search(ctx, scope, txn, &self));
    Str rest = self.found == FOUND_MOVED ? self.fate.key : STR("");
    if (self.found == FOUND_CHANGED)
        TRY(read_newest(ctx, scope, txn, &self, &rest));
    bytes_put_u8(&bytes, (uint8_t)self.found);
    put_since(&bytes, (KeySince){self.fate.commit_ts, self.fate.mark});
    strbuf_append_str(&bytes, rest);
    *answer = str_copy(scope, strbuf_str(&bytes));
    *keeps_lock = self.found <= FOUND_CHANGED;
done:
    strbuf_free(&bytes);
    return st;
}
