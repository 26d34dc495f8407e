// SPDX-License-Identifier: Apache-2.0
//
// Verifies one file of a backup where it lies: the hashes of its chunks, and the checksums inside a
// table file, which may have been damaged before it was copied. Any thread, each with its
// Repository.
#ifndef DBASPOT_BACKUP_VERIFY_FILE_H
#define DBASPOT_BACKUP_VERIFY_FILE_H

#include "backup/repository.h"

typedef struct BackedUpFile {
    const BackupChunk *chunks; /* all of the file's, in order */
    uint32_t chunks_count;
    bool is_encrypted;
    KeySet *keys; /* without them, only the chunks of an encrypted file are verified */
    /* Follows the first read of each chunk, with its error if it has one, and the verification of a
       table file that fails, with NULL. It clears an error that is not to end the verification. */
    Status (*checked)(Ctx *ctx, void *arg, const BackupChunk *chunk);
    void *arg;
} BackedUpFile;

Status backup_verify_file(Ctx *ctx, Repository *repository, const BackedUpFile *file);

#endif
