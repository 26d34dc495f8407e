// SPDX-License-Identifier: Apache-2.0
//
// Signatures, by OpenSSL. A SignatureKey is a public key, or an Ed25519 key pair that can also
// sign. Any thread.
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

typedef enum SignatureScheme {
    SIGNATURE_RSA, /* PKCS #1 v1.5 */
    SIGNATURE_RSA_PSS,
    SIGNATURE_ECDSA, /* the signature is r and s, of equal length */
    SIGNATURE_ED25519
} SignatureScheme;

/* Public keys from their big-endian numbers; NULL if these are no such key. */
SignatureKey *signature_rsa_key(Scope *scope, Str modulus, Str exponent);
/* `curve`: the name that NIST gives it. */
SignatureKey *signature_ecdsa_key(Scope *scope, const char *curve, Str x, Str y);
SignatureKey *signature_ed25519_key(Scope *scope, Str point);
int signature_key_bits(const SignatureKey *key);
/* `digest`: "SHA256" and so on; NULL for Ed25519. REQUIRES: the key is of the scheme's kind. */
bool signature_matches(const SignatureKey *key, SignatureScheme scheme, const char *digest,
                       Str message, Str signature);

#endif
