// SPDX-License-Identifier: Apache-2.0
//
// Lock escalation. Whoever locks rows of a relation holds its BULK_INTENT lock. A transaction that
// has locked many rows, and is the only one to hold that lock, stops using the lock table: it notes
// hashes of further keys, and the range that it loads, in an Escalation. The next transaction to
// enter the relation freezes that, and waits for its owner only if it needs one of those keys. The
// owner goes back to the lock table until it is alone again.
#ifndef DBASPOT_TXN_ROWS_BULK_H
#define DBASPOT_TXN_ROWS_BULK_H

#include "os/thread.h"
#include "txn/lock.h"
#include "txn/txn.h"

typedef struct Escalation Escalation;

/* Those of all open transactions. */
typedef struct Escalations {
    Mutex mutex;
    _Atomic uint32_t count;
    Escalation *first;
} Escalations;

/* What a transaction holds of one relation. */
typedef struct BulkState {
    RelationId relation;
    uint32_t rows_locked; /* since the last attempt to escalate; a long key counts as several */
    uint32_t held_at;     /* the owner's held_count just after BULK_INTENT was taken */
    Escalation *own;      /* takes its row locks; NULL: the lock table does */
    bool is_loading;      /* a load was opened under `own` */
    bool has_escalated;
    Escalation **foreign; /* frozen ones of other transactions */
    uint32_t foreign_count;
} BulkState;

typedef struct BulkLocks {
    BulkState *states;
    uint32_t count, cap;
    Escalation *owned;    /* newest first */
    uint64_t rows_locked; /* in the lock table, of all relations, counted as in BulkState */
} BulkLocks;

static inline BulkState *bulk_find(const BulkLocks *bulk, RelationId relation)
{
    for (uint32_t i = 0; i < bulk->count; i++) {
        if (bulk->states[i].relation == relation)
            return &bulk->states[i];
    }
    return NULL;
}

/* After BULK_INTENT was granted. */
BulkState *bulk_enter(Txn *txn, RelationId relation);
/* True if the transaction's escalation has taken the row lock. REQUIRES: state->own. */
bool bulk_absorb(BulkState *state, Str key, uint8_t mode);
/* After a row lock from the lock table; may escalate. */
void bulk_count_lock(Txn *txn, BulkState *state, Str key, uint8_t mode);
/* True if another transaction's escalation conflicts with the row lock. It ends when *out can be
   locked in mode BULK_INTENT. */
bool bulk_find_blocker(Txn *txn, BulkState *state, Str key, uint8_t mode, LockTag *out);
/* Of a prepared transaction: whether its escalations conflict with the row lock, and whether the
   key lies outside the ranges that it has locked for its load. */
bool bulk_blocks(const Txn *owner, const KeyPlace *row, uint8_t mode);
bool bulk_loads_elsewhere(const Txn *owner, const KeyPlace *row);
/* Releases the transaction's lock number `at`, which is no LOCK_BULK. */
void bulk_release_at(Txn *txn, uint32_t at);
/* After the locks beyond the first `keep` were released. */
void bulk_trim(Txn *txn, uint32_t keep);
/* The transaction ends; its commit, if any, is installed. */
void bulk_free(Txn *txn);
/* For a prepared transaction after a restart. Its keys are not known, so it locks them all. */
void bulk_restore(Txn *txn, const LockTag *tag);

#endif
