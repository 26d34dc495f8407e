// SPDX-License-Identifier: Apache-2.0
//
// Files that are encrypted: a file system over another one. Names stay as they are; each file has a
// key of its own, made from the one key of all and a salt in its header. What is not as it was
// written is an error that names the file (E_DATA_CORRUPTED), never bytes. A file is sealed page by
// page, so that reads at random stay cheap; one that was made with FILE_JOURNAL write by write, as
// a page that is durable must not be written again. As thread-safe as the files below.
#ifndef DBASPOT_OS_SEALED_FILES_H
#define DBASPOT_OS_SEALED_FILES_H

#include "os/file.h"
#include "os/keyset.h"

/* `below` must live longer. */
Files *sealed_files_new(Files *below, const uint8_t key[CIPHER_KEY_BYTES]);
/* The same with keys that can be rotated; they must live longer too. */
Files *sealed_files_with_keys(Files *below, KeySet *keys);
/* Every file must be closed. NULL allowed. */
void sealed_files_free(Files *files);

/* Rewrites the folder's files that are under an old key, while they are in use. A file of pages
   that is being written is left as it is. One thread at a time. */
Status sealed_files_rekey(Ctx *ctx, Files *files, const char *folder);
/* How many files under an old key the folders have; the list ends with NULL. 0 is durable. */
Status sealed_files_count_old(Ctx *ctx, Files *files, const char *const *folders, uint32_t *out);
/* Whether a file of the file system `below` begins as encrypted ones do. */
Status sealed_files_is_sealed(Ctx *ctx, Files *below, const char *path, bool *out);
/* Encrypts the folder's plain files, which nobody may have open. Can be repeated after a crash. */
Status sealed_files_encrypt(Ctx *ctx, Files *files, const char *folder,
                            bool (*is_journal)(const char *name));

#endif
