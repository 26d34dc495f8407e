// SPDX-License-Identifier: Apache-2.0
//
// What a backup or a new standby copies: an open checkpoint, in this process or on a server. The
// source hashes chunks itself, so unchanged ones never cross the network. One thread at a time.
#ifndef DBASPOT_BACKUP_SOURCE_H
#define DBASPOT_BACKUP_SOURCE_H

#include "backup/manifest.h"

typedef struct BackupSource BackupSource;
struct BackupSource {
    BackupManifest manifest; /* without hashes at first */
    bool is_detached;        /* the database is a detached copy */
    /* Sets the hash of one of its chunks. */
    Status (*hash)(Ctx *ctx, BackupSource *source, BackupChunk *chunk);
    /* Appends exactly `bytes` of a chunk, from `offset` within it. */
    Status (*fetch)(Ctx *ctx, BackupSource *source, const BackupChunk *chunk, uint32_t offset,
                    uint32_t bytes, StrBuf *out);
};

/* Opens a checkpoint until `scope` closes, which must be before the storage does. */
Status backup_source_open(Ctx *ctx, Scope *scope, Storage *storage, BackupSource **out);
/* E_DATA_CORRUPTED if what was fetched does not have the chunk's hash. */
Status backup_source_check(Ctx *ctx, const BackupChunk *chunk, Str contents);

/* checkpoint_extend, for a source from backup_source_open of which nothing was read. */
Status backup_source_extend(Ctx *ctx, Scope *scope, BackupSource *source, Timestamp ts);

#endif
