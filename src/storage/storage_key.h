// SPDX-License-Identifier: Apache-2.0
//
// The data key of an encrypted directory. The log archive is encrypted with it too, so that one key
// file opens a backup and the log that follows it. Any thread.
#ifndef DBASPOT_STORAGE_STORAGE_KEY_H
#define DBASPOT_STORAGE_STORAGE_KEY_H

#include "storage/storage.h"

/* CIPHER_KEY_BYTES, valid while the storage is open; NULL: it is not encrypted. */
const uint8_t *storage_data_key(const Storage *storage);
/* From the contents of a directory's file "key"; `path` is for messages. */
Status storage_unwrap_key(Ctx *ctx, const KeyProvider *keys, const char *path, Str bytes,
                          uint8_t out[CIPHER_KEY_BYTES]);

#endif
