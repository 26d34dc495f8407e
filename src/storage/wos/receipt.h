// SPDX-License-Identifier: Apache-2.0
//
// Receipts prove that RocksDB's journals, its logs and its manifest, are complete. RocksDB takes a
// journal that ends early or has a bad record for one that a crash has torn. It would open an older
// state, and delete the files that this does not name. A receipt is an empty file beside a journal,
// whose name gives the length and the CRC-32C of what has been synced. For C and C++; any thread.
#ifndef DBASPOT_STORAGE_WOS_RECEIPT_H
#define DBASPOT_STORAGE_WOS_RECEIPT_H

#include "os/file_ops.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Of a journal that is being written. Zeros to begin with. */
typedef struct Receipt {
    uint64_t bytes, synced_bytes;
    uint32_t crc, synced_crc;
} Receipt;

/* Whether a file with this path gets one. */
bool receipt_is_needed(const char *path);
void receipt_add(Receipt *receipt, const void *bytes, size_t count);
/* These two return 0 or an errno value. The first follows a sync of the journal, and the second
   precedes its removal. */
int receipt_write(Receipt *receipt, Files *files, const char *path);
int receipt_remove(Files *files, const char *path);

#ifdef __cplusplus
}
#else
#include "base/error.h"

/* Before RocksDB opens the directory. E_DATA_CORRUPTED names a journal that is missing or not as it
   was synced. *is_proved false: release 0.2 wrote the directory last, and it has no receipts. */
Status receipts_check(Ctx *ctx, Files *files, const char *dir, bool read_only, bool *is_proved);
#endif

#endif
