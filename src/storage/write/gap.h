// SPDX-License-Identifier: Apache-2.0
//
// Gaps: ranges of keys among which a relation has nothing, neither rows nor deletions, whoever
// might see them. Who inserts one key after the other, as most do, looks for a gap's end once and
// then not at each key. Thread-safe, but what is remembered belongs to one transaction.
#ifndef DBASPOT_STORAGE_GAP_H
#define DBASPOT_STORAGE_GAP_H

#include "storage/storage.h"
#include "storage/write/writeset.h"

/* The first key at or behind `from` that a tier has something of, or that the transaction of `set`
   has loaded (but not one that it has written); *found false: there is none. The bytes belong to
   `scope`. */
Status gap_end(Ctx *ctx, Scope *scope, Storage *storage, const WriteSet *set, const KeyPlace *from,
               Str *key, bool *found);

typedef struct KeyGaps KeyGaps;

KeyGaps *key_gaps_new(Storage *storage);
/* NULL does nothing. */
void key_gaps_free(KeyGaps *gaps);
/* True if nothing lies under the key, and the transaction of `set` has not loaded anything there
   either. False says nothing. */
bool key_gaps_cover(KeyGaps *gaps, const WriteSet *set, const KeyPlace *at);
/* A look under the key has found nothing: from time to time finds out how far that is so. */
Status key_gaps_note(Ctx *ctx, KeyGaps *gaps, const WriteSet *set, const KeyPlace *at);

#endif
