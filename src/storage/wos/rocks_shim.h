// SPDX-License-Identifier: Apache-2.0
//
// What RocksDB's C interface has no words for: files that are ours, the sizes of blocks, and
// events. For rocks_open.c alone. Any thread.
#ifndef DBASPOT_STORAGE_WOS_ROCKS_SHIM_H
#define DBASPOT_STORAGE_WOS_ROCKS_SHIM_H

#include "os/file_ops.h"

#ifdef __cplusplus
extern "C" {
#endif

struct rocksdb_block_based_table_options_t;
struct rocksdb_env_t;
struct rocksdb_options_t;

/* Ends the text of an error that says that a file is not as it was written. */
#define ROCKS_DAMAGED    "it is damaged, or encrypted with another key"
/* These stand in the errors of files in an object store (os/file_wait.h). */
#define ROCKS_CANCELED   "the wait was cancelled"
#define ROCKS_WOULD_WAIT "an event loop cannot wait for the object store"
#define ROCKS_REMOTE     "from the object store"

/* An environment whose files are those of `files`. rocksdb_env_destroy ends it, after everything
   that was opened with it. */
struct rocksdb_env_t *rocks_env_new(Files *files);
/* Makes blocks larger where keys are long. The index has a whole key for each block, and RocksDB
   holds many copies of it in memory while it writes a file. */
void rocks_fit_blocks_to_keys(struct rocksdb_block_based_table_options_t *options);
/* RocksDB's threads call it after each compaction, when the new files have replaced the old. */
void rocks_call_after_compactions(struct rocksdb_options_t *options, void (*call)(void *arg),
                                  void *arg);
/* True if all checksums of the table file hold. Otherwise `error` says why not. */
bool rocks_verify_table(const struct rocksdb_options_t *options, const char *path, char *error,
                        size_t error_bytes);
#ifdef __cplusplus
}
#endif

#endif
