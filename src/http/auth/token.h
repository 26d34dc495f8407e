// SPDX-License-Identifier: Apache-2.0
//
// Login tokens: EXPIRY-NONCE.USER.DATABASE.PROOF. Any node can check one against the role's SCRAM
// verifier, and the verifier alone cannot make one. An identity provider's tokens (jwt.h) are
// accepted in their place. A bad token is 28P01. The loop's thread.
#ifndef DBASPOT_HTTP_AUTH_TOKEN_H
#define DBASPOT_HTTP_AUTH_TOKEN_H

#include "http/loop.h"

typedef struct Token {
    Str id; /* EXPIRY-NONCE */
    int64_t expires_s;
    Str user, database;
    Str claims; /* the text before the proof */
    Str proof;
    Str provider_claims; /* as JSON; empty for a login token */
} Token;

/* A successful check, which holds until the catalog changes or the time is up. */
typedef struct TokenLease {
    uint64_t catalog_version;
    int64_t until_s;
    /* For a provider's token, whose key or role can change at any time; else zeros. */
    int64_t recheck_s;
    char role[NAME_BYTES_MAX + 1];
} TokenLease;

/* The syntax of a login token. */
Status token_parse(Ctx *ctx, Scope *scope, Str text, Token *out);
/* The user and database of either kind of token. A provider's is verified for that. */
Status token_identify(Ctx *ctx, Scope *scope, HttpLoop *loop, Str text, Token *out);
/* The fetch of the provider's keys that token_identify should wait for; 0: none. */
uint64_t token_awaited_fetch(HttpLoop *loop, Str text);
/* Checks the password. REQUIRES: the loop has a node. */
Status token_issue(Ctx *ctx, Scope *scope, HttpLoop *loop, Str user, Str password, Str database,
                   Str *out);
bool token_lease_holds(const HttpLoop *loop, const TokenLease *lease);
/* Checks the token, unless the lease holds, and renews the lease (HTTP-2). While the loop has no
 * node, only the lease's time counts. A provider's token must map to the lease's role. */
Status token_verify(Ctx *ctx, HttpLoop *loop, Str text, TokenLease *lease);

#endif
