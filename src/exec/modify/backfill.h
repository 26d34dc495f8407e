// SPDX-License-Identifier: Apache-2.0
//
// Fills a relation that no other session knows yet, while its source table is being written. The
// first round reads all rows, and each later one the changes since the previous round. Writes are
// committed in small transactions of their own, so the commit that publishes the relation is short.
#ifndef DBASPOT_EXEC_MODIFY_BACKFILL_H
#define DBASPOT_EXEC_MODIFY_BACKFILL_H

#include "exec/modify/row_writer.h"

typedef struct Backfill {
    TxnManager *txns;
    const Snapshot *since; /* of the previous round; NULL in the first */
    /* Maps the source's keys to the copy's, if the copy takes new row ids; 0: it does not. */
    RelationId key_map;
} Backfill;

/* The most rows that one transaction should write; more on shards, where a commit costs more. */
uint32_t backfill_commit_rows(RelationId relation);
/* Runs `fn` with a new transaction in *txn, commits it, and restores *txn. */
Status backfill_write(Ctx *ctx, TxnManager *txns, Txn **txn, Status (*fn)(void *arg), void *arg);

/* The batch has the scan's columns and then the key. */
typedef Status (*BackfillRows)(void *arg, const Batch *rows);
/* Passes the old versions of all changed rows to `remove`, then the new ones to `add`; in this
 * order a unique value can move between rows. Both write through writer->txn. */
Status backfill_round(const Backfill *backfill, RowWriter *writer, const ScanSpec *scan,
                      BackfillRows remove, BackfillRows add, void *arg);

/* One round of copying `from` into `to`, whose columns are the same or wider. Writes no indexes. */
Status backfill_table(Ctx *ctx, Scope *scope, const ExecEnv *env, const Backfill *backfill,
                      const Table *from, const Table *to);

#endif
