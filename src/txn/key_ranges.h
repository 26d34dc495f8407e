// SPDX-License-Identifier: Apache-2.0
//
// A set of ranges of keys in any relations: what a transaction has read, or written. It never grows
// beyond a bound: then neighbours are joined into one range that covers both and what lies between,
// so a large set says too much, never too little. One thread at a time.
#ifndef DBASPOT_TXN_KEY_RANGES_H
#define DBASPOT_TXN_KEY_RANGES_H

#include "base/str.h"
#include "storage/relation.h"

typedef struct KeyRanges KeyRanges;

KeyRanges *key_ranges_new(void);
void key_ranges_free(KeyRanges *set);
void key_ranges_add(KeyRanges *set, RelationId relation, KeyRange range);
void key_ranges_add_key(KeyRanges *set, RelationId relation, Str key);
/* What comes after the mark can be taken back, unless the set had to be put in order since (false).
 */
void key_ranges_mark(KeyRanges *set);
bool key_ranges_rewind(KeyRanges *set);
/* Puts the ranges in order, apart from each other. */
void key_ranges_settle(KeyRanges *set);
/* Moves a settled set, which will not change any more, into as little memory as it needs. */
KeyRanges *key_ranges_pack(KeyRanges *set);
/* REQUIRES: both settled. Then any number of threads may ask. O(smaller * log larger). */
bool key_ranges_meet(const KeyRanges *a, const KeyRanges *b);
/* The same where only `settled` is settled. O(set * log settled). */
bool key_ranges_meet_settled(const KeyRanges *set, const KeyRanges *settled);
/* O(set); it need not be settled. */
bool key_ranges_contain(const KeyRanges *set, RelationId relation, Str key);
uint32_t key_ranges_count(const KeyRanges *set);
KeyRange key_ranges_at(const KeyRanges *set, uint32_t at, RelationId *relation);
size_t key_ranges_bytes(const KeyRanges *set);

/* A settled set as bytes, and back: false if they make no sense. What was read is taken off `from`.
 */
void key_ranges_write(const KeyRanges *set, StrBuf *to);
bool key_ranges_read(KeyRanges *set, Str *from);

#endif
