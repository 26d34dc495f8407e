// SPDX-License-Identifier: Apache-2.0
//
// A tenant's storage quota. One ledger counts what the tenant has stored and what its open
// transactions have written; writers charge it before they write. All its writes run on one node,
// the primary or the cluster's leader, so that node's ledger decides. Thread-safe.
#ifndef DBASPOT_TXN_QUOTA_H
#define DBASPOT_TXN_QUOTA_H

#include "base/array.h"
#include "os/thread.h"
#include "txn/txn.h"

/* Zeros at first. The tenant stores base_bytes + committed_bytes, or less. */
typedef struct QuotaLedger {
    _Atomic int64_t base_bytes;
    _Atomic int64_t committed_bytes; /* the sum of all charges that were committed */
    _Atomic int64_t open_bytes;      /* those of open transactions */
    _Atomic int64_t spilled_bytes;   /* in temporary files */
    _Atomic int64_t due_ns;          /* the next measurement; 0: there has been none */
    _Atomic int64_t measured_bytes;  /* committed_bytes at the last one */
} QuotaLedger;

/* What a statement has been charged. */
typedef struct QuotaCharge {
    WriteMark statement, first_write;
    int64_t bytes;
} QuotaCharge;

/* A session's use of a ledger. The session sets the fields before `refusals`. */
typedef struct StorageQuota {
    QuotaLedger *ledger;
    int64_t bytes_max;
    /* Of what is committed; may block. It `is_thorough` before a refusal, and may then take longer.
     */
    Status (*measure)(void *arg, Ctx *ctx, bool is_thorough, int64_t *bytes);
    void *arg;
    Scope *scope;

    _Atomic uint64_t refusals;
    Mutex mutex; /* guards the rest */
    Txn *txn;
    ARRAY(QuotaCharge) charges;
} StorageQuota;

/* Charges the transaction's writes from now on. Undoing them gives the room back. */
void quota_begin(StorageQuota *quota, Txn *txn);
/* After the transaction has ended; may be repeated. */
void quota_end(StorageQuota *quota, bool is_committed);
/* NULL: it has none. */
StorageQuota *txn_quota(const Txn *txn);

/* 53100 beyond the quota. `quota` may be NULL, here and below. */
Status quota_charge(Ctx *ctx, StorageQuota *quota, int64_t bytes);
/* For the first `columns_count` columns of rows, uncompressed. */
Status quota_charge_rows(Ctx *ctx, StorageQuota *quota, const Batch *rows, uint32_t columns_count);
/* For a small write that must not be refused. */
void quota_count(StorageQuota *quota, int64_t bytes);

/* A temporary file's share of the allowance that such files have besides the quota. */
typedef struct QuotaSpill {
    QuotaLedger *ledger; /* NULL: no limit */
    int64_t bytes_max, bytes;
} QuotaSpill;

QuotaSpill quota_spill_open(const StorageQuota *quota);
Status quota_spill_grow(Ctx *ctx, QuotaSpill *spill, size_t bytes);
void quota_spill_close(QuotaSpill *spill);

#endif
