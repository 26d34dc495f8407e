// SPDX-License-Identifier: Apache-2.0
//
// An online checkpoint: files that, written into an empty directory, open as a database with
// exactly the commits up to `end_ts`. They are raw: those of an encrypted directory stay encrypted,
// include its wrapped key, and need the same key file. Commits, flushes and compactions continue
// while a checkpoint is open; only the removal of its files waits.
#ifndef DBASPOT_STORAGE_EXPORT_CHECKPOINT_H
#define DBASPOT_STORAGE_EXPORT_CHECKPOINT_H

#include "storage/storage.h"

/* A data directory with an entry of this name is still being restored, and does not open. */
#define CHECKPOINT_STAGING_NAME "restore.partial"

typedef struct CheckpointFile {
    const char *path; /* relative to the data directory */
    uint64_t bytes;   /* may be 0 */
} CheckpointFile;

typedef struct Checkpoint {
    /* At least storage_durable_ts at the call. The copy's storage_installed_ts is lower if the last
       timestamps went to commits that failed. */
    Timestamp end_ts;
    const CheckpointFile *files;
    uint32_t files_count;
    uint64_t bytes; /* of all files */
} Checkpoint;

/* Waits until the local log has every commit that was acknowledged or applied. Any thread. */
Status checkpoint_sync_log(Ctx *ctx, Storage *storage);
/* Blocks for a few syncs. Close it before the storage. Any thread. */
Status checkpoint_open(Ctx *ctx, Storage *storage, Checkpoint **out);
/* Moves its end on to `ts`. REQUIRES: all commits up to there are durable, and none since it was
 * opened has a bulk load. */
Status checkpoint_extend(Ctx *ctx, Checkpoint *checkpoint, Timestamp ts);
/* Exactly `bytes` of files[index]. REQUIRES: they are within its size. Thread-safe. Reading the end
   of a table file or a log segment verifies all of it, and is E_DATA_CORRUPTED if it is damaged. */
Status checkpoint_read(Ctx *ctx, const Checkpoint *checkpoint, uint32_t index, uint64_t offset,
                       void *out, size_t bytes);
/* Verifies files[index] without reading it for a copy, unless it is only in an object store. */
Status checkpoint_verify_local(Ctx *ctx, const Checkpoint *checkpoint, uint32_t index);
/* The path from which files[index] is read. */
const char *checkpoint_source(const Checkpoint *checkpoint, uint32_t index);
/* NULL allowed. */
void checkpoint_close(Checkpoint *checkpoint);

/* True if a checkpoint can have a file with this path. */
bool checkpoint_path_is_valid(Str path);

/* Writes a checkpoint's files into a directory. One thread at a time. */
typedef struct CheckpointWriter CheckpointWriter;

/* Creates `dir` if it is missing. It must hold no database, and is not one before
   checkpoint_writer_finish: write to a staging directory, and remove that after a failure. */
Status checkpoint_writer_open(Ctx *ctx, const char *dir, CheckpointWriter **out);
/* Files come one after the other, each in order from offset 0; an empty file is one call without
   bytes. Any other order, or an invalid path, is E_DATA_CORRUPTED. */
Status checkpoint_writer_put(Ctx *ctx, CheckpointWriter *writer, Str path, uint64_t offset,
                             Str bytes);
/* Makes all files and directories durable. */
Status checkpoint_writer_finish(Ctx *ctx, CheckpointWriter *writer);
/* NULL allowed. */
void checkpoint_writer_close(CheckpointWriter *writer);

#endif
