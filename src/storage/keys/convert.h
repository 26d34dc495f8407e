// SPDX-License-Identifier: Apache-2.0
//
// Encrypts a plain directory in place, in three steps. From the first to the last the directory
// does not open, and after a crash the second can be repeated. One thread.
#ifndef DBASPOT_STORAGE_KEYS_CONVERT_H
#define DBASPOT_STORAGE_KEYS_CONVERT_H

#include "storage/keys/keyring.h"
#include "storage/storage.h"

/* Flushes the log and writes KEYRING_CONVERTING. REQUIRES: the storage is plain, and commits
   nothing from its opening to its closing. */
Status convert_begin(Ctx *ctx, Storage *storage, KeyProvider provider);
/* Encrypts the table files, and removes the log, replication slots and temporary files.
   REQUIRES: the storage is closed and the caller has locked the directory. */
Status convert_files(Ctx *ctx, Files *files, const char *dir, KeyProvider provider);
Status convert_finish(Ctx *ctx, Files *files, const char *dir);

#endif
