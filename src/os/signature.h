// SPDX-License-Identifier: Apache-2.0
//
// Ed25519 signatures, by OpenSSL. A SignatureKey is a public key, or a key pair that can also sign.
// Any thread.
#ifndef DBASPOT_OS_SIGNATURE_H
#define DBASPOT_OS_SIGNATURE_H

#include "base/str.h"

#define SIGNATURE_SEED_BYTES 32
#define SIGNATURE_BYTES      64

typedef struct SignatureKey SignatureKey;

/* Both kinds of key live in `scope`. */
Status signature_key_from_seed(Ctx *ctx, Scope *scope, const uint8_t seed[SIGNATURE_SEED_BYTES],
                               SignatureKey **out);
/* E_CONFIG_FILE unless the text is an Ed25519 public key. */
Status signature_key_from_pem(Ctx *ctx, Scope *scope, Str pem, SignatureKey **out);
/* Appends the public key as PEM. */
void signature_key_pem(const SignatureKey *key, StrBuf *out);

/* REQUIRES: the key was made from a seed. */
Status signature_sign(Ctx *ctx, const SignatureKey *key, Str message, uint8_t out[SIGNATURE_BYTES]);
bool signature_is_valid(const SignatureKey *key, Str message,
                        const uint8_t signature[SIGNATURE_BYTES]);

#endif
