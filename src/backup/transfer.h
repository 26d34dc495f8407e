// SPDX-License-Identifier: Apache-2.0
//
// Moves the chunks of a backup on a few threads, each with its own connection to the repository, so
// that network round trips and syncs overlap. Also the rate limit and progress reports.
#ifndef DBASPOT_BACKUP_TRANSFER_H
#define DBASPOT_BACKUP_TRANSFER_H

#include "backup/repository.h"

/* Set the first three fields and zero the rest. Used by one thread at a time. */
typedef struct Meter {
    uint64_t bytes_per_second; /* 0: no limit */
    /* May be NULL. Returning false cancels the operation. */
    bool (*report)(void *arg, uint64_t done_bytes, uint64_t total_bytes);
    void *arg;
    uint64_t done_bytes, total_bytes;
    int64_t due_ns;
} Meter;

/* Reports progress by `done_bytes`, then sleeps as the limit demands for `moved_bytes`. */
Status meter_advance(Ctx *ctx, Meter *meter, uint64_t done_bytes, uint64_t moved_bytes);

/* A thread's state while it handles one chunk. */
typedef struct TransferItem {
    Repository *repository;
    BackupChunk *chunk;
    StrBuf buffer; /* kept from chunk to chunk */
    Str contents;  /* zeros at first */
} TransferItem;

typedef Status (*TransferStep)(Ctx *ctx, void *arg, TransferItem *item);

typedef struct Transfer {
    const char *location;
    BackupChunk *chunks;
    uint32_t chunks_count;
    /* Each chunk goes through these; any may be NULL. `before` and `after` each run for one chunk
       at a time, in order. */
    TransferStep before, parallel, after;
    void *arg;
} Transfer;

/* Stops at the first error. */
Status transfer_run(Ctx *ctx, const Transfer *transfer);

#endif
