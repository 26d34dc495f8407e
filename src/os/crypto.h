// SPDX-License-Identifier: Apache-2.0
//
// Digests: what the functions md5() and sha256() and their like compute, and whatever else needs a
// cryptographic hash; keyed digests and derived keys for passwords. The algorithms are OpenSSL's;
// crypto.c is the only file here that includes it. Any thread.
#ifndef DBASPOT_OS_CRYPTO_H
#define DBASPOT_OS_CRYPTO_H

#include "base/str.h"

typedef enum DigestKind {
    DIGEST_MD5,
    DIGEST_SHA224,
    DIGEST_SHA256,
    DIGEST_SHA384,
    DIGEST_SHA512
} DigestKind;

#define DIGEST_BYTES_MAX 64

/* The digest of the bytes and its length; E_INTERNAL if the library refuses the algorithm (md5
   where only approved ones are allowed). */
Status crypto_digest(Ctx *ctx, DigestKind kind, Str bytes, uint8_t out[DIGEST_BYTES_MAX],
                     size_t *out_bytes);

/* The digest that the library knows by this name (else 22023), or its HMAC if `key` is not NULL. */
Status crypto_named_digest(Ctx *ctx, const char *name, const Str *key, Str bytes, StrBuf *out);

#define SHA256_BYTES 32

/* Keyed digests and derived keys, as SCRAM needs them; E_INTERNAL as above. */
Status crypto_hmac_sha256(Ctx *ctx, Str key, Str bytes, uint8_t out[SHA256_BYTES]);
Status crypto_pbkdf2_sha256(Ctx *ctx, Str password, Str salt, uint32_t iterations,
                            uint8_t out[SHA256_BYTES]);
/* Takes the same time wherever the bytes differ. */
bool crypto_equal(const void *a, const void *b, size_t bytes);
/* Base64 on one line. Decoding is strict: false for anything else. */
void crypto_base64_append(StrBuf *out, Str bytes);
bool crypto_base64_decode(Scope *scope, Str text, Str *out);

#endif
