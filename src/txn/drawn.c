// SPDX-License-Identifier: Apache-2.0
//
// Keeps the drawn values in their order, and hands them out again while a new attempt asks for the
// same sequences. See drawn.h.
#include "txn/drawn.h"

#include "base/memory.h"
#include "txn/lock_int.h"
#include "txn/txn_int.h"

/* Statements that draw more wait in place. */
#define DRAWN_MAX 1024

Status txn_lock_sequence(Ctx *ctx, Txn *txn, uint32_t sequence, TxnVerdict *verdict)
{
    txn->owner.asks_to_keep = true;
    Status st = txn_lock_table(ctx, txn, sequence, TABLE_ROW_EXCLUSIVE, false, verdict);

    txn->owner.asks_to_keep = false;
    if (st == OK && *verdict == TXN_GRANTED) {
        txn->drawn.locked = sequence;
        txn->drawn.locked_at = txn->releases;
    }
    return st;
}

void txn_keep_lock_at(Txn *txn, uint32_t at)
{
    ASSERT(at < txn->owner.held_count);
    txn->owner.held[at].is_kept = true;
}

bool txn_holds_sequence(const Txn *txn, uint32_t sequence)
{
    return txn->drawn.locked == sequence && txn->drawn.locked_at == txn->releases;
}

bool txn_redraw(Txn *txn, uint32_t sequence, int64_t *out)
{
    DrawnValues *drawn = &txn->drawn;

    if (drawn->next == drawn->count)
        return false;
    if (drawn->values[drawn->next].sequence != sequence) {
        drawn->count = drawn->next;
        return false;
    }
    *out = drawn->values[drawn->next++].value;
    return true;
}

void txn_note_drawn(Txn *txn, uint32_t sequence, int64_t value)
{
    DrawnValues *drawn = &txn->drawn;

    ASSERT(drawn->next == drawn->count);
    if (drawn->count == DRAWN_MAX)
        return;
    if (drawn->count == drawn->cap) {
        drawn->cap = MAX(2 * drawn->cap, 4);
        drawn->values = mem_realloc(drawn->values, drawn->cap * sizeof(DrawnValue));
    }
    drawn->values[drawn->count++] = (DrawnValue){sequence, value};
    drawn->next = drawn->count;
}

uint32_t txn_drawn_count(const Txn *txn)
{
    return txn->drawn.next;
}

void txn_rewind_drawn(Txn *txn, uint32_t count)
{
    txn->drawn.next = MIN(txn->drawn.next, count);
}

void txn_drop_undrawn(Txn *txn)
{
    txn->drawn.count = txn->drawn.next;
}

void txn_forget_drawn(Txn *txn)
{
    drawn_forget(&txn->drawn);
}

void txn_export_drawn(const Txn *txn, StrBuf *out)
{
    uint32_t count = txn->drawn.is_undone ? txn->drawn.count : 0;

    bytes_put_u32(out, count);
    for (uint32_t i = 0; i < count; i++) {
        bytes_put_u32(out, txn->drawn.values[i].sequence);
        bytes_put_u64(out, (uint64_t)txn->drawn.values[i].value);
    }
}

void txn_import_drawn(Txn *txn, ByteReader *reader)
{
    uint32_t count = bytes_take_count(reader, sizeof(uint32_t) + sizeof(uint64_t));

    for (uint32_t i = 0; i < count; i++) {
        uint32_t sequence = bytes_take_u32(reader);

        txn_note_drawn(txn, sequence, (int64_t)bytes_take_u64(reader));
    }
    txn->drawn.next = 0;
    txn->drawn.is_undone = count > 0;
}
