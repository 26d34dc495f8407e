// SPDX-License-Identifier: Apache-2.0
//
// Passwords as they are kept: SCRAM-SHA-256 verifiers in PostgreSQL's form (RFC 5803), which prove
// a password but do not tell it: "SCRAM-SHA-256$4096:salt$StoredKey:ServerKey". Any thread.
#ifndef DBASPOT_CATALOG_PASSWORD_H
#define DBASPOT_CATALOG_PASSWORD_H

#include "os/crypto.h"

#define SCRAM_ITERATIONS        4096
#define SCRAM_SALT_BYTES        16
#define PASSWORD_MD5_SALT_BYTES 4

typedef struct ScramSecret {
    uint32_t iterations;
    Str salt;
    uint8_t stored_key[SHA256_BYTES];
    uint8_t server_key[SHA256_BYTES];
} ScramSecret;

/* False if the text is no verifier. */
bool password_parse(Scope *scope, Str verifier, ScramSecret *out);
/* The verifier of a password in clear text, with a new salt. */
Status password_make(Ctx *ctx, Scope *scope, Str password, Str *out);
/* Whether it is one of PostgreSQL's older verifiers: "md5", and the digest of password and name. */
bool password_is_md5(Str verifier);
/* What a client that knows the password of such a verifier answers to this salt. */
Status password_md5_answer(Ctx *ctx, Scope *scope, Str verifier,
                           const char salt[PASSWORD_MD5_SALT_BYTES], Str *out);
/* What CREATE ROLE … PASSWORD is given: a verifier of either kind is taken as it is, and clear text
   becomes one for SCRAM. The empty password is none: *out is empty. */
Status password_accept(Ctx *ctx, Scope *scope, Str text, Str *out);

#endif
