// SPDX-License-Identifier: Apache-2.0
//
// Rate limits by client address, in a table of fixed size that all loops share. Each refusal is
// 53300, which becomes status 429.
#ifndef DBASPOT_HTTP_AUTH_THROTTLE_H
#define DBASPOT_HTTP_AUTH_THROTTLE_H

#include "http/loop.h"

typedef struct Throttle Throttle;

Throttle *throttle_new(void);
void throttle_free(Throttle *throttle);
/* Counts a request against http_rate_limit. */
Status throttle_request(Ctx *ctx, HttpLoop *loop, const char *host);
/* Before a password is checked. */
Status throttle_login(Ctx *ctx, HttpLoop *loop, const char *host, Str user);
void throttle_note_failed_login(HttpLoop *loop, const char *host, Str user);

#endif
