// SPDX-License-Identifier: Apache-2.0
//
// Signed JSON Web Tokens (RFC 7515, 7518, 7519) and sets of public keys (RFC 7517). Every refusal
// of a token is 28P01. No I/O; any thread.
#ifndef DBASPOT_HTTP_AUTH_JWT_H
#define DBASPOT_HTTP_AUTH_JWT_H

#include "types/json.h"

typedef struct JwtKeys JwtKeys;

typedef struct Jwt {
    const struct JwtAlgorithm *algorithm;
    Str key_id; /* may be empty */
    Str signed_text, signature;
    JsonValue claims; /* an object */
} Jwt;

/* Tells it from a login token, which has three dots. */
bool jwt_is_one(Str text);
/* Syntax and algorithm only. The result lies in `scope` and `text`. */
Status jwt_parse(Ctx *ctx, Scope *scope, Str text, Jwt *out);
/* Whom a token must be from and for. */
typedef struct JwtParties {
    Str issuer, audience;
    Str audience_claim; /* the claim that names the audience */
} JwtParties;

/* *until_s: the last second in which the token is accepted. */
Status jwt_check_claims(Ctx *ctx, const Jwt *jwt, const JwtParties *parties, int64_t now_s,
                        int64_t *until_s);
/* The role of the first pair VALUE=ROLE whose value one of the comma-separated claims has; empty if
   there is none. The value * does not match a token from which the provider has left out a claim.
 */
Str jwt_map_role(const Jwt *jwt, Str claims, Str pairs);
/* Whether the provider has left out one of the claims, because it has too many values. */
bool jwt_omits_claim(const Jwt *jwt, Str claims);

/* Leaves out the keys that cannot verify a token. They live in `scope`. */
Status jwt_read_keys(Ctx *ctx, Scope *scope, Str text, JwtKeys **out);
/* Whether one has the token's key id and algorithm. */
bool jwt_has_key(const JwtKeys *keys, const Jwt *jwt);
bool jwt_is_signed(const JwtKeys *keys, const Jwt *jwt);

/* A member of an object; empty unless it is a string. Terminated. */
Str jwt_string(Scope *scope, JsonValue object, const char *name);

#endif
