// SPDX-License-Identifier: Apache-2.0
//
// The change journals (storage/journal/journal.h) of the home group and of all sets, as one.
// The transaction's thread.
#ifndef DBASPOT_TXN_JOURNAL_JOURNAL_H
#define DBASPOT_TXN_JOURNAL_JOURNAL_H

#include "txn/txn.h"

/* Adds an entry for so many rows. If `near` is a row of a sharded relation that the transaction has
   written, the entry is stored in that row's set. */
Status txn_journal_append(Ctx *ctx, Txn *txn, const KeyPlace *near, uint32_t rows, Str entry);

/* The replicated change that a subscription's transaction is applying. */
typedef struct JournalOrigin {
    Str commits; /* see catalog/stream/origin.h; empty: none */
    Oid table;   /* that the change is for; 0: several */
} JournalOrigin;

/* The text must stay valid while the transaction writes. */
void txn_journal_set_origin(Txn *txn, JournalOrigin origin);
JournalOrigin txn_journal_origin(const Txn *txn);

typedef struct JournalEntry {
    Str key, bytes;
    Timestamp ts;
    uint64_t number; /* grows by at least its rows from one entry of a transaction to the next */
} JournalEntry;

typedef struct JournalScan JournalScan;

Status journal_scan_open(Ctx *ctx, Scope *scope, const Snapshot *snapshot, KeyRange range,
                         bool descending, JournalScan **out);
/* The same for the journals of audit.h. */
Status journal_scan_audit(Ctx *ctx, Scope *scope, const Snapshot *snapshot, KeyRange range,
                          JournalScan **out);
/* Valid until the next call; ts 0 at the end. */
Status journal_scan_next(Ctx *ctx, JournalScan *scan, JournalEntry *out);

/* Deletes the sets' entries up to `floor_ts`; returns the bytes left in those that answer. */
uint64_t txn_manager_trim_journals(TxnManager *manager, Timestamp floor_ts);

#endif
