// SPDX-License-Identifier: Apache-2.0
//
// HTTP requests signed for S3 (Signature Version 4), with retries, on one persistent connection.
// Credentials come from the AWS_* environment variables and nowhere else. One thread per client.
#ifndef DBASPOT_OS_STORE_HTTP_H
#define DBASPOT_OS_STORE_HTTP_H

#include "base/str.h"

typedef struct HttpClient HttpClient;

typedef struct HttpRequest {
    const char *method;
    const char *url;   /* canonical: percent-encoded, with sorted name=value parameters */
    const char *range; /* "first-last", or NULL */
    Str body;
    bool best_effort; /* one short attempt */
} HttpRequest;

/* Valid until the client's next request. */
typedef struct HttpResponse {
    long status;
    Str body;
    Str etag;
} HttpResponse;

/* Loads libcurl. The client lives as long as `scope`. */
Status http_open(Ctx *ctx, Scope *scope, const char *region, HttpClient **out);
/* Retries network errors and the statuses 408, 429 and 5xx. E_IO if no response arrives. */
Status http_request(Ctx *ctx, HttpClient *client, const HttpRequest *request, HttpResponse *out);

#endif
