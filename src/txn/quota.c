// SPDX-License-Identifier: Apache-2.0
//
// Charges are estimates, since rows are compressed and replace others. A measurement therefore
// corrects the ledger from time to time, and always before a write is refused. See quota.h.
#include "txn/quota.h"

#include "os/clock.h"
#include "txn/txn_int.h"
#include "types/datum.h"

#define MEASURE_NS       INT64_C(1000000000)
/* Measuring takes no more than this share of the time. */
#define MEASURE_SHARE    20
/* Charges leave out the overhead of storage, so they are trusted for only this share of the quota.
 */
#define UNMEASURED_SHARE 16
#define ROW_KEY_BYTES    8
/* So that a tenant with a small quota can still sort its rows. */
#define SPILL_BYTES_MIN  (INT64_C(64) << 20)

void quota_begin(StorageQuota *quota, Txn *txn)
{
    quota_end(quota, false);
    quota->txn = txn;
    txn->quota = quota;
}

/* The sum of the charges from `mark` on, which are removed. */
static int64_t take_charges(StorageQuota *quota, WriteMark mark)
{
    int64_t bytes = 0;

    mutex_lock(&quota->mutex);
    for (; quota->charges.count && array_last(&quota->charges).first_write >= mark;
         quota->charges.count--)
        bytes += array_last(&quota->charges).bytes;
    mutex_unlock(&quota->mutex);
    return bytes;
}

void quota_end(StorageQuota *quota, bool is_committed)
{
    if (quota->txn == NULL)
        return;
    int64_t bytes = take_charges(quota, 0);
    if (is_committed)
        quota->ledger->committed_bytes += bytes;
    quota->ledger->open_bytes -= bytes;
    quota->txn = NULL;
}

void txn_undo_charges(Txn *txn, WriteMark mark)
{
    if (txn->quota)
        txn->quota->ledger->open_bytes -= take_charges(txn->quota, mark);
}

StorageQuota *txn_quota(const Txn *txn)
{
    return txn->quota;
}

/* Returns whether it is the statement's first charge. */
static bool add_charge(StorageQuota *quota, int64_t bytes)
{
    WriteMark statement = quota->txn->statement_mark;

    mutex_lock(&quota->mutex);
    bool is_first = quota->charges.count == 0 || array_last(&quota->charges).statement != statement;
    if (is_first)
        array_push(quota->scope, &quota->charges,
                   (QuotaCharge){statement, txn_savepoint(quota->txn).writes, 0});
    array_last(&quota->charges).bytes += bytes;
    mutex_unlock(&quota->mutex);
    quota->ledger->open_bytes += bytes;
    return is_first;
}

void quota_count(StorageQuota *quota, int64_t bytes)
{
    if (quota && quota->txn)
        add_charge(quota, bytes);
}

/* What commits meanwhile may count twice, but is never missed. */
static Status measure(Ctx *ctx, const StorageQuota *quota, bool is_thorough)
{
    QuotaLedger *ledger = quota->ledger;
    int64_t start_ns = clock_mono_ns(), committed = ledger->committed_bytes, bytes;
    Status st = quota->measure(quota->arg, ctx, is_thorough, &bytes);

    if (st != OK)
        return st;
    int64_t end_ns = clock_mono_ns();
    ledger->base_bytes = bytes - committed;
    ledger->measured_bytes = committed;
    ledger->due_ns = end_ns + MAX(MEASURE_NS, (end_ns - start_ns) * MEASURE_SHARE);
    return OK;
}

/* A commit adds to committed_bytes first, so open_bytes is read first. */
static bool fits(const StorageQuota *quota)
{
    const QuotaLedger *ledger = quota->ledger;
    int64_t open = ledger->open_bytes;

    return open + ledger->base_bytes + ledger->committed_bytes <= quota->bytes_max;
}

/* One writer measures for all, unless the ledger has not been in use: another node may have led. */
static bool takes_turn(const StorageQuota *quota)
{
    QuotaLedger *ledger = quota->ledger;
    int64_t now_ns = clock_mono_ns(), due_ns = ledger->due_ns;

    if (ledger->committed_bytes - ledger->measured_bytes > quota->bytes_max / UNMEASURED_SHARE)
        return true;

    if (now_ns < due_ns)
        return false;
    return due_ns == 0 || now_ns - due_ns > MEASURE_NS ||
           atomic_compare_exchange_strong(&ledger->due_ns, &due_ns, now_ns + MEASURE_NS);
}

Status quota_charge(Ctx *ctx, StorageQuota *quota, int64_t bytes)
{
    Status st = OK;

    if (quota == NULL || quota->txn == NULL)
        return OK;
    bool is_due = add_charge(quota, bytes) && takes_turn(quota);
    if (!is_due && fits(quota))
        return OK;
    TRY(measure(ctx, quota, false));
    if (fits(quota))
        return OK;
    TRY(measure(ctx, quota, true));
    if (!fits(quota)) {
        quota->refusals++;
        st = error_raise(ctx, E_DISK_FULL, "the tenant's storage quota of %lld bytes is exceeded",
                         (long long)quota->bytes_max);
        error_hint(ctx, "Drop or truncate tables, or delete rows and run VACUUM.");
    }
done:
    if (st != OK)
        add_charge(quota, -bytes);
    return st;
}

Status quota_charge_rows(Ctx *ctx, StorageQuota *quota, const Batch *rows, uint32_t columns_count)
{
    int64_t bytes = (int64_t)rows->rows_count * ROW_KEY_BYTES;

    if (quota == NULL)
        return OK;
    for (uint32_t i = 0; i < columns_count; i++) {
        for (uint32_t row = 0; row < rows->rows_count; row++) {
            Datum value = datum_from_vector(&rows->columns[i], row);
            bytes += (int64_t)datum_flat_bytes(&value).len;
        }
    }
    return quota_charge(ctx, quota, bytes);
}

// --- temporary files ----------------------------------------------------------------------------

QuotaSpill quota_spill_open(const StorageQuota *quota)
{
    if (quota == NULL)
        return (QuotaSpill){0};
    return (QuotaSpill){.ledger = quota->ledger,
                        .bytes_max = MAX(quota->bytes_max, SPILL_BYTES_MIN)};
}

Status quota_spill_grow(Ctx *ctx, QuotaSpill *spill, size_t bytes)
{
    if (spill->ledger == NULL)
        return OK;
    spill->bytes += (int64_t)bytes;
    if (atomic_fetch_add(&spill->ledger->spilled_bytes, (int64_t)bytes) + (int64_t)bytes <=
        spill->bytes_max)
        return OK;
    return error_raise(ctx, E_DISK_FULL, "the tenant's temporary files exceed %lld bytes",
                       (long long)spill->bytes_max);
}

void quota_spill_close(QuotaSpill *spill)
{
    if (spill->ledger)
        spill->ledger->spilled_bytes -= spill->bytes;
    spill->bytes = 0;
}
