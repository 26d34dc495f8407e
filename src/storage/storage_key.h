// SPDX-License-Identifier: Apache-2.0
//
// The keyring of an encrypted directory. The log archive is encrypted with its keys too. Any
// thread.
#ifndef DBASPOT_STORAGE_STORAGE_KEY_H
#define DBASPOT_STORAGE_STORAGE_KEY_H

#include "storage/keys/keyring.h"
#include "storage/storage.h"

/* Valid while the storage is open; NULL: it is not encrypted. */
Keyring *storage_keyring(const Storage *storage);
/* E_NOT_IN_PREREQUISITE_STATE if `dbaspot encrypt` has begun on the directory and not finished. */
Status storage_check_converted(Ctx *ctx, Files *files, const char *dir);

#endif
