// SPDX-License-Identifier: Apache-2.0
//
// A tenant's storage quota, as one session's transaction spends it. The row writer charges each
// batch against the room that session/security/tenancy.c measured. The session's thread.
#ifndef DBASPOT_EXEC_SHARE_STORAGE_QUOTA_H
#define DBASPOT_EXEC_SHARE_STORAGE_QUOTA_H

#include "types/vector.h"

typedef struct StorageQuota {
    int64_t bytes_max;
    const _Atomic int64_t *stored_bytes; /* of the tenant, as last measured or committed */
    int64_t written_bytes;               /* by the open transaction */
} StorageQuota;

/* Charges the first `columns_count` columns of rows that are about to be written; 53100 beyond the
   quota. */
Status storage_quota_charge(Ctx *ctx, StorageQuota *quota, const Batch *rows,
                            uint32_t columns_count);
/* The same for index entries and the rows of incremental views. `quota` may be NULL. */
Status storage_quota_charge_bytes(Ctx *ctx, StorageQuota *quota, int64_t bytes);

#endif
