// SPDX-License-Identifier: Apache-2.0
//
// Rows count with their uncompressed size until the next measurement sees them in storage.
// See storage_quota.h.
#include "exec/share/storage_quota.h"

#include "types/datum.h"

Status storage_quota_charge_bytes(Ctx *ctx, StorageQuota *quota, int64_t bytes)
{
    if (quota == NULL)
        return OK;
    if (*quota->stored_bytes + quota->written_bytes + bytes <= quota->bytes_max) {
        quota->written_bytes += bytes;
        return OK;
    }
    error_raise(ctx, E_DISK_FULL, "the tenant's storage quota of %lld bytes is exceeded",
                (long long)quota->bytes_max);
    error_hint(ctx, "Drop or truncate tables, or delete rows and run VACUUM.");
    return E_DISK_FULL;
}

Status storage_quota_charge(Ctx *ctx, StorageQuota *quota, const Batch *rows,
                            uint32_t columns_count)
{
    int64_t bytes = rows->rows_count;

    for (uint32_t i = 0; i < columns_count; i++) {
        for (uint32_t row = 0; row < rows->rows_count; row++) {
            Datum value = datum_from_vector(&rows->columns[i], row);
            bytes += (int64_t)datum_flat_bytes(&value).len;
        }
    }
    return storage_quota_charge_bytes(ctx, quota, bytes);
}
