// SPDX-License-Identifier: Apache-2.0
//
// Who keeps the keys. A data directory has a key of its own, which lies in it in a form that only a
// KeyProvider can undo: a key file, or a key service (os/kms/kms.h). So the provider's key can
// change without writing all data anew, and need never be seen by us. Any thread.
#ifndef DBASPOT_OS_KEYS_H
#define DBASPOT_OS_KEYS_H

#include "os/cipher.h"

typedef struct KeyProvider {
    /* Appends to `out` what unwrap makes the key of. */
    Status (*wrap)(Ctx *ctx, const void *arg, const uint8_t key[CIPHER_KEY_BYTES], StrBuf *out);
    /* E_CONFIG_FILE if it was wrapped with another key. */
    Status (*unwrap)(Ctx *ctx, const void *arg, Str wrapped, uint8_t key[CIPHER_KEY_BYTES]);
    const void *arg;
    /* Later wraps use the newest version of the master key. May be NULL. */
    Status (*refresh)(Ctx *ctx, const void *arg);
    /* Appends the URI of the master key that wraps. May be NULL. */
    Status (*name)(Ctx *ctx, const void *arg, StrBuf *out);
} KeyProvider;

#define KEY_WRAPPED_BYTES 64
/* Appends KEY_WRAPPED_BYTES: `key` encrypted under `wrapping`, with `label` as associated data. */
Status key_wrap(Ctx *ctx, const uint8_t *wrapping, Str label, const uint8_t *key, StrBuf *out);
/* REQUIRES: KEY_WRAPPED_BYTES in `bytes`. *valid false: another key or label wrapped them. */
Status key_unwrap(Ctx *ctx, const uint8_t *wrapping, Str label, Str bytes, uint8_t *key,
                  bool *valid);

/* The provider's key is a file with 64 hexadecimal digits. `path` must live as long. */
KeyProvider keys_in_file(const char *path);
/* True if other users have access, by the rule for TLS keys: root's file may be group-readable. */
bool key_file_is_exposed(const char *path);

#endif
