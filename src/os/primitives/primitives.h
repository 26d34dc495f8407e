// SPDX-License-Identifier: Apache-2.0
//
// The cryptographic primitives that pgcrypto offers to users, old ones included. The database's own
// encryption uses none of them (os/cipher.h). Any thread.
#ifndef DBASPOT_OS_PRIMITIVES_PRIMITIVES_H
#define DBASPOT_OS_PRIMITIVES_PRIMITIVES_H

#include "base/str.h"

#define BLOCK_BYTES_MAX   16
#define MODULUS_BYTES_MAX 1024

typedef enum BlockAlgorithm {
    BLOCK_AES,
    BLOCK_BLOWFISH,
    BLOCK_CAST5,
    BLOCK_DES,
    BLOCK_DES3
} BlockAlgorithm;
typedef enum BlockMode { BLOCK_CBC, BLOCK_ECB, BLOCK_CFB } BlockMode;

typedef struct BlockCipher {
    BlockAlgorithm algorithm;
    BlockMode mode;
    Str key, iv; /* each is cut, or filled up with zeros, to a length that the algorithm takes */
    bool pads;   /* as PKCS #7 does */
    bool decrypts;
} BlockCipher;

static inline size_t block_bytes(BlockAlgorithm algorithm)
{
    return algorithm == BLOCK_AES ? 16 : 8;
}

/* The results of these functions lie in `scope`, which pays for them. */

/* E_EXTERNAL_ROUTINE for a wrong length or padding; 0A000 if OpenSSL lacks the algorithm. */
Status primitive_cipher(Ctx *ctx, Scope *scope, const BlockCipher *cipher, Str in, Str *out);
/* The digest of `zeros` zero bytes, followed by `bytes` bytes that repeat `piece`. */
Status primitive_repeated_digest(Ctx *ctx, Scope *scope, const char *name, size_t zeros, Str piece,
                                 size_t bytes, Str *out);

/* Numbers are unsigned and big-endian. */
typedef struct ModularPower {
    Str base, exponent, modulus;
    Str factor;   /* of the result; absent: 1 */
    bool inverts; /* the exponent is negative */
} ModularPower;

/* The result is as long as the modulus. E_EXTERNAL_ROUTINE if the numbers do not allow it. */
Status primitive_power(Ctx *ctx, Scope *scope, const ModularPower *power, Str *out);

#endif
