// SPDX-License-Identifier: Apache-2.0
//
// Login tokens: EXPIRY-NONCE.USER.DATABASE.PROOF. Any node can check one against the role's SCRAM
// verifier, and the verifier alone cannot make one. Every refusal is 28P01. The loop's thread.
#ifndef DBASPOT_HTTP_AUTH_TOKEN_H
#define DBASPOT_HTTP_AUTH_TOKEN_H

#include "http/loop.h"

typedef struct Token {
    Str id; /* EXPIRY-NONCE */
    int64_t expires_s;
    Str user, database;
    Str claims; /* the text before the proof */
    Str proof;
} Token;

/* A successful check, which holds until the catalog changes or the time is up. */
typedef struct TokenLease {
    uint64_t catalog_version;
    int64_t until_s;
} TokenLease;

/* Syntax only. */
Status token_parse(Ctx *ctx, Scope *scope, Str text, Token *out);
/* Checks the password. REQUIRES: the loop has a node. */
Status token_issue(Ctx *ctx, Scope *scope, HttpLoop *loop, Str user, Str password, Str database,
                   Str *out);
bool token_lease_holds(const HttpLoop *loop, const TokenLease *lease);
/* Checks the token, unless the lease holds, and renews the lease (HTTP-2). While the loop has no
 * node, only the lease's time counts. */
Status token_verify(Ctx *ctx, HttpLoop *loop, Str text, TokenLease *lease);

#endif
