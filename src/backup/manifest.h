// SPDX-License-Identifier: Apache-2.0
//
// A backup manifest: the files of a checkpoint, cut into chunks that are named by a hash of their
// place and contents. Backups share equal chunks, so each is complete on its own and still
// incremental. Plain data and pure functions; any thread.
#ifndef DBASPOT_BACKUP_MANIFEST_H
#define DBASPOT_BACKUP_MANIFEST_H

#include "storage/export/checkpoint.h"
#include "storage/export/timeline.h"

#define BACKUP_CHUNK_BYTES ((uint32_t)4 << 20)

typedef struct BackupChunk {
    uint128_t hash;
    const char *path;
    uint64_t offset;
    uint32_t file;  /* index in the manifest */
    uint32_t bytes; /* 0 only for an empty file */
} BackupChunk;

typedef struct BackupManifest {
    TimelineHistory history;
    Checkpoint checkpoint;
    uint64_t written_bytes; /* that this backup added to its repository */
    BackupChunk *chunks;    /* in the order of files and offsets */
    uint32_t chunks_count;
} BackupManifest;

/* Sets the chunks, without their hashes, from the checkpoint's files. */
void backup_manifest_cut(Scope *scope, BackupManifest *manifest);
void backup_manifest_encode(StrBuf *out, const BackupManifest *manifest);
/* Accepts any bytes, and takes memory in proportion to them. False: they are not a manifest of a
   known format. */
bool backup_manifest_decode(Scope *scope, Str bytes, BackupManifest *out);
/* The chunk with the wrapped data key; NULL: the backup is not encrypted. */
const BackupChunk *backup_manifest_key(const BackupManifest *manifest);
uint128_t backup_chunk_hash(const BackupChunk *chunk, Str contents);

#endif
