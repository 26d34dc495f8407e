// SPDX-License-Identifier: Apache-2.0
//
// A keyring: the data keys of a database or a Raft log, and the file in which they lie wrapped by a
// key provider. rotation.h changes the keys of open keyrings. Any thread.
#ifndef DBASPOT_STORAGE_KEYS_KEYRING_H
#define DBASPOT_STORAGE_KEYS_KEYRING_H

#include "os/file.h"
#include "os/keys.h"
#include "os/keyset.h"

#define KEYRING_NAME       "key"
/* The keyring of a plain directory that is being encrypted; such a directory does not open. */
#define KEYRING_CONVERTING "key.converting"

typedef struct Keyring Keyring;

/* `files` and the provider's argument must outlive the keyring. */
typedef struct KeyringPlace {
    Files *files;
    const char *dir, *name;
    KeyProvider provider;
} KeyringPlace;

/* Writes a keyring with a new key. */
Status keyring_create(Ctx *ctx, const KeyringPlace *place, Keyring **out);
Status keyring_open(Ctx *ctx, const KeyringPlace *place, Keyring **out);
/* From a copy of the file; the place is only for messages. Such a keyring cannot be changed. */
Status keyring_parse(Ctx *ctx, const KeyringPlace *place, Str bytes, Keyring **out);
/* NULL allowed. */
void keyring_close(Keyring *ring);

/* NULL for NULL. */
KeySet *keyring_keys(Keyring *ring);
const char *keyring_dir(const Keyring *ring);
const KeyProvider *keyring_provider(const Keyring *ring);
/* The newest key; appends its wrapped form. */
const DataKey *keyring_newest(Keyring *ring, StrBuf *wrapped);
/* As kms_prefer, for the newest key. */
void keyring_prefer_wrapping_key(Keyring *ring);

/* These three replace the file atomically, and wait while the keys are pinned. One thread at a
   time. The first two wrap all keys with the provider's present master key. */
Status keyring_rewrap(Ctx *ctx, Keyring *ring);
/* KEYS-1: the new key is used only once it is durable. */
Status keyring_add(Ctx *ctx, Keyring *ring);
/* Removes all but the newest from the file. REQUIRES (KEYS-2): no file needs them. */
Status keyring_retire(Ctx *ctx, Keyring *ring);

typedef struct KeyStatus {
    const char *dir;
    uint32_t id;
    bool is_newest;
    int64_t created_us, wrapped_us; /* since 1970; 0: unknown */
    const char *master_key;         /* the URI that wrapped it */
} KeyStatus;

/* The keys in the file, oldest first, in `scope`. */
uint32_t keyring_status(Keyring *ring, Scope *scope, KeyStatus **out);

#endif
