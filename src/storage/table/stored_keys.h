// SPDX-License-Identifier: Apache-2.0
//
// Filters of the keys that tier 3 has newer versions of, one for each row group that gets many
// lookups or short scans. Asking RocksDB for a key that it lacks costs more than reading the row
// from a row file, and most rows of a large table have not changed since their move. Any thread.
#ifndef DBASPOT_STORAGE_TABLE_STORED_KEYS_H
#define DBASPOT_STORAGE_TABLE_STORED_KEYS_H

#include "storage/storage_int.h"

typedef struct StoredKeysQuestion {
    const StorageView *view;
    RosFile *file; /* of the key's segment */
    Str key;
    Str end;         /* of a range that begins with the key; ptr NULL: the key alone is meant */
    Timestamp floor; /* the segment's `through` */
} StoredKeysQuestion;

/* *may_have false: tier 3 has no version of those keys above the floor that the view's generations
   lack. */
Status stored_keys_ask(Ctx *ctx, const StoredKeysQuestion *question, bool *may_have);

#endif
