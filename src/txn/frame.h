// SPDX-License-Identifier: Apache-2.0
//
// Statement frames. Server-side code runs statements of its own while the calling statement is
// open; a frame suspends that statement's snapshot and undo marks meanwhile.
#ifndef DBASPOT_TXN_FRAME_H
#define DBASPOT_TXN_FRAME_H

#include "txn/txn.h"

typedef struct TxnFrame {
    bool suspends; /* a statement was open */
    Snapshot snapshot;
    const Snapshot *first; /* the statement's own, if it has a newer one for one row; else NULL */
    Timestamp statement_ts;
    WriteMark mark;
    uint32_t hooks;
} TxnFrame;

typedef struct TxnNewerRow {
    Snapshot first;
    const struct TxnNewerRow *outer;
    uint32_t depth; /* of frames and consequences */
} TxnNewerRow;

/* As txn_consequence_begin, for writing a row that has changed since the statement began. Its
   stable routines keep the snapshot that it began with. */
const Snapshot *txn_newer_row_begin(Txn *txn, TxnNewerRow *row);
void txn_newer_row_end(Txn *txn, const TxnNewerRow *row);

/* Until txn_frame_pop, txn_statement_begin starts nested statements. The outer snapshot stays
 * published, which also protects their newer ones. */
void txn_frame_push(Txn *txn, TxnFrame *frame);
void txn_frame_pop(Txn *txn, const TxnFrame *frame);
/* The suspended statement's snapshot without its own writes. REQUIRES: frame->suspends. */
Snapshot txn_frame_snapshot(const TxnFrame *frame);
/* The snapshot of the open statement; NULL if there is none, or if `txn` is NULL. */
const Snapshot *txn_statement_snapshot(const Txn *txn);

/* A copy of an open statement's snapshot that stays valid, and sees no later write, until it is
   released. That must happen before the transaction ends. */
Snapshot txn_snapshot_keep(Txn *txn, const Snapshot *snapshot);
void txn_snapshot_release(Txn *txn, Snapshot *kept);

typedef struct TxnResumed {
    Timestamp read_ts, cluster_ts; /* of the transaction before */
} TxnResumed;

/* Begins and ends a statement that reads at a kept snapshot. Unless it `succeeded`, it is undone.
 */
Status txn_statement_resume(Ctx *ctx, Txn *txn, const Snapshot *kept, TxnResumed *out);
void txn_statement_pause(Txn *txn, const TxnResumed *resumed, bool succeeded);

/* Removes the end hooks with this function, just before the transaction ends. */
void txn_forget_hooks(Txn *txn, TxnHook hook);

#endif
