// SPDX-License-Identifier: Apache-2.0
//
// The data keys of a directory, in memory. The newest encrypts what is written; older ones decrypt
// files that have not been re-encrypted yet. Keys are only added, so readers take no lock. The set
// also keeps re-encryption from replacing files while somebody copies them raw. Any thread.
#ifndef DBASPOT_OS_KEYSET_H
#define DBASPOT_OS_KEYSET_H

#include "os/cipher.h"

typedef struct KeySet KeySet;

/* Valid as long as its set. */
typedef struct DataKey {
    struct DataKey *older;
    uint32_t id;
    uint8_t *bytes; /* CIPHER_KEY_BYTES */
} DataKey;

KeySet *keyset_new(void);
/* NULL allowed. */
void keyset_free(KeySet *set);
/* REQUIRES: ids ascend, and one thread adds at a time. */
void keyset_add(KeySet *set, uint32_t id, const uint8_t key[CIPHER_KEY_BYTES]);
const DataKey *keyset_newest(const KeySet *set);
/* NULL if there is none. */
const DataKey *keyset_find(const KeySet *set, uint32_t id);

/* While the set is pinned, re-encryption replaces no file and the key file stays as it is. */
void keyset_pin(KeySet *set);
void keyset_unpin(KeySet *set);
/* Waits until there is no pin, and keeps new ones waiting until keyset_end_replace. */
Status keyset_begin_replace(Ctx *ctx, KeySet *set);
void keyset_end_replace(KeySet *set);

/* Makes keyset_check_cancel fail from now on. */
void keyset_interrupt(KeySet *set);
/* Like ctx_check_cancel, and E_OBJECT_IN_USE after keyset_interrupt. */
Status keyset_check_cancel(Ctx *ctx, const KeySet *set);

#endif
