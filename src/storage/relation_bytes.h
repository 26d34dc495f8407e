// SPDX-License-Identifier: Apache-2.0
//
// The space that a relation takes, for quotas. Unlike storage_relation_size, it never leaves out
// recent rows. Any thread.
#ifndef DBASPOT_STORAGE_RELATION_BYTES_H
#define DBASPOT_STORAGE_RELATION_BYTES_H

#include "storage/storage.h"

uint64_t storage_relation_bytes(Storage *storage, RelationId relation);

/* Whether old versions of rows stay only until storage gets round to them: neither a long snapshot
   nor version_retention needs them. */
bool storage_may_forget_versions(Storage *storage);

#endif
