// SPDX-License-Identifier: Apache-2.0
//
// The signing keys of the OpenID Connect provider. A thread of its own fetches them, so that no
// event loop waits for the provider. Any thread, unless a declaration says otherwise.
#ifndef DBASPOT_HTTP_AUTH_PROVIDER_H
#define DBASPOT_HTTP_AUTH_PROVIDER_H

#include "http/auth/jwt.h"
#include "http/loop.h"

typedef struct Provider Provider;

Provider *provider_new(Server *server);
/* Starts a fetch if one is due. The first loop's thread. */
void provider_tick(HttpLoop *loop);
/* Cancels a fetch, and waits for it. The first loop's thread, or any after the loops have ended. */
void provider_stop(Provider *provider);
void provider_free(Provider *provider);

/* If the token's key is unknown, asks for a fetch and returns its number. Otherwise 0. */
uint64_t provider_request_key(const HttpLoop *loop, const Jwt *jwt);
/* Whether that fetch has ended, with or without success. */
bool provider_has_fetched(const HttpLoop *loop, uint64_t fetch);
/* 28P01, or 57P03 while there are no keys. */
Status provider_check_signature(Ctx *ctx, const HttpLoop *loop, const Jwt *jwt);

/* What a browser needs to sign in with the provider. */
typedef struct ProviderEndpoints {
    Str discovery;    /* the document, whose endpoints are HTTPS or on loopback */
    Str token_origin; /* of its token endpoint; safe in a header */
} ProviderEndpoints;

/* Copies them into `scope`. False while they are unknown, or if they are not safe to use. */
bool provider_endpoints(const HttpLoop *loop, Scope *scope, ProviderEndpoints *out);

#endif
