// SPDX-License-Identifier: Apache-2.0
//
// Verifies table files: the Parquet files of the column store and the sorted files of the row
// store. It reads them past all caches, with little memory. The scrub, both forms of `dbaspot
// check`, backups and Raft snapshots share it. Any thread; the storage may be in use.
#ifndef DBASPOT_STORAGE_VERIFY_H
#define DBASPOT_STORAGE_VERIFY_H

#include "base/array.h"
#include "storage/storage.h"

struct RosFile;

/* Hears of the bytes before they are read. It may wait, and an error ends the verification. */
typedef struct VerifyPace {
    Status (*advance)(Ctx *ctx, void *arg, uint64_t bytes); /* may be NULL */
    void *arg;
} VerifyPace;

// --- verify.c: one file -------------------------------------------------------------------------

bool verify_is_table_file(const char *path);
/* Bad contents, or a sector that the disk cannot read. */
bool verify_is_damage(const Error *error);
/* The error names the file if it is missing or damaged, and that is noted as an incident. `listed`
   is a column file's entry in the manifest, or NULL. */
Status verify_table_file(Ctx *ctx, Files *files, const char *path, const struct RosFile *listed,
                         VerifyPace pace);
/* The same with the reader's error as it is, and without an incident. */
Status verify_read_file(Ctx *ctx, Files *files, const char *path, const struct RosFile *listed,
                        VerifyPace pace);
/* After reading a table file has failed. A missing or malformed one becomes E_DATA_CORRUPTED, and
   damage is noted as an incident. Returns the error's status. */
Status verify_blame_file(Ctx *ctx, const char *path);

// --- storage_check.c: the files of a storage ----------------------------------------------------

/* Paths below the data directory. */
typedef ARRAY(const char *) TableFileNames;

/* The files in use, in byte order. `bytes` may be NULL, and gets their total size. */
Status storage_list_table_files(Ctx *ctx, Scope *scope, Storage *storage, TableFileNames *out,
                                uint64_t *bytes);
bool storage_uses_table_file(Storage *storage, const char *name);
/* False if it is only in an object store, whose blocks are verified whenever they are fetched. */
bool storage_keeps_file_locally(Storage *storage, const char *name);
/* As verify_table_file; a file that is no longer in use passes. With `decodes`, a column file's
   keys must also ascend and lie where the manifest says, and its values within their bounds;
   and a file in an object store is mended first, if its cached copy or its object is sound. */
Status storage_check_file(Ctx *ctx, Storage *storage, const char *name, bool decodes,
                          VerifyPace pace);
/* Checks and decodes all files, and reports each damaged one. For a storage that nobody writes to.
   The log was checked when it was opened. */
Status storage_check(Ctx *ctx, Storage *storage, const StorageReport *report);

#endif
