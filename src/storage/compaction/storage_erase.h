// SPDX-License-Identifier: Apache-2.0
//
// Physical removal of deleted and overwritten rows from all tiers and the WAL.
// Any thread but those of the storage.
#ifndef DBASPOT_STORAGE_COMPACTION_STORAGE_ERASE_H
#define DBASPOT_STORAGE_COMPACTION_STORAGE_ERASE_H

#include "storage/storage.h"

/* What an erasure is held up by. The numbers are part of the peer protocol. */
typedef enum EraseWait {
    ERASE_WORKING = 0,
    ERASE_SNAPSHOT = 1,
    ERASE_LOG_READER = 2,
    ERASE_REQUEST = 3, /* these are for the layers above */
    ERASE_RAFT_LOG = 4,
    ERASE_SHARDS = 5,
    ERASE_FAILED = 6,
    ERASE_REBASE = 7,
    ERASE_WAITS_END
} EraseWait;

/* Returns when no file or cache has a version that was deleted or replaced at or below `ts`, nor
   the key of such a row. Waits as long as it takes, unless cancelled. One call at a time. REQUIRES:
   a writable directory, and ts <= installed_ts. */
Status storage_erase(Ctx *ctx, Storage *storage, Timestamp ts, _Atomic(EraseWait) *wait);
/* Empties the hot-row cache, and adds the deletion of its saved keys to `set`. */
Status storage_forget_hot_rows(Ctx *ctx, Storage *storage, WriteSet *set);

/* The directory; NULL for a database in memory or one that is only read. */
const char *storage_writable_dir(const Storage *storage);

#endif
