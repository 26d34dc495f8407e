// SPDX-License-Identifier: Apache-2.0
//
// HTTP requests signed for S3 (Signature Version 4), with retries, on one persistent connection.
// Credentials come from the AWS_* environment variables and nowhere else. One thread per client.
// Also single requests to key services.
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

#define HTTP_CALL_HEADERS_MAX 4

/* A POST that carries secrets: TLS 1.3, a connection of its own, and a short timeout. */
typedef struct HttpCall {
    const char *url;
    const char *headers[HTTP_CALL_HEADERS_MAX]; /* "Name: value", or NULL */
    Str body;
    const char *ca_file, *cert_file, *key_file;          /* each may be NULL */
    const char *aws_signature, *aws_key_id, *aws_secret; /* NULL: it is not signed */
} HttpCall;

/* Retries briefly. *failure is NULL if there was a response, else a static description. */
Status http_call(Ctx *ctx, const HttpCall *call, long *status, StrBuf *body, const char **failure);

#endif
