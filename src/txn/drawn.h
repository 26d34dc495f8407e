// SPDX-License-Identifier: Apache-2.0
//
// A transaction's use of sequences: their locks, and the values that the current statement has
// drawn. If it is undone and run again, it gets the same values, so that a lock wait leaves no gap.
// The transaction's thread.
#ifndef DBASPOT_TXN_DRAWN_H
#define DBASPOT_TXN_DRAWN_H

#include "base/bytes.h"
#include "txn/txn.h"

typedef struct DrawnValue {
    uint32_t sequence;
    int64_t value;
} DrawnValue;

typedef struct DrawnValues {
    DrawnValue *values;
    uint32_t count, cap;
    uint32_t next;      /* those from here on were drawn by an earlier attempt */
    bool is_undone;     /* the statement may be about to run again */
    uint32_t locked;    /* the sequence that was locked last */
    uint64_t locked_at; /* txn_releases then */
} DrawnValues;

/* The lock of nextval and setval. txn_holds_sequence knows only of the last one. */
Status txn_lock_sequence(Ctx *ctx, Txn *txn, uint32_t sequence, TxnVerdict *verdict);
/* Makes such a lock of one that the transaction has brought from another node. */
void txn_keep_lock_at(Txn *txn, uint32_t at);
bool txn_holds_sequence(const Txn *txn, uint32_t sequence);

/* True if an earlier attempt of the statement drew *out at this point. */
bool txn_redraw(Txn *txn, uint32_t sequence, int64_t *out);
void txn_note_drawn(Txn *txn, uint32_t sequence, int64_t value);

uint32_t txn_drawn_count(const Txn *txn);
/* For a nested statement that runs again: `count` is from before it. Once it has ended, the values
   that it did not draw again are dropped. */
void txn_rewind_drawn(Txn *txn, uint32_t count);
void txn_drop_undrawn(Txn *txn);
/* The next attempt draws new values. */
void txn_forget_drawn(Txn *txn);
/* Those of an undone statement, which runs again on another node. */
void txn_export_drawn(const Txn *txn, StrBuf *out);
void txn_import_drawn(Txn *txn, ByteReader *reader);

static inline void drawn_forget(DrawnValues *drawn)
{
    drawn->count = drawn->next = 0;
    drawn->is_undone = false;
}

#endif
