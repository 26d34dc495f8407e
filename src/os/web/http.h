// SPDX-License-Identifier: Apache-2.0
//
// An HTTP client with one persistent connection. It sends one request at a time, and neither
// retries nor follows redirects: callers know when that is safe. One thread per client.
#ifndef DBASPOT_OS_WEB_HTTP_H
#define DBASPOT_OS_WEB_HTTP_H

#include "base/str.h"

#define HTTP_CALL_HEADERS_MAX 12

typedef struct HttpClient HttpClient;

typedef struct HttpCall {
    const char *method;
    const char *url;                            /* sent as it is */
    const char *headers[HTTP_CALL_HEADERS_MAX]; /* "name: value"; NULL after the last */
    Str body;
    int timeout_seconds;                        /* 0: only a stalled transfer ends it */
    size_t reply_bytes_max;                     /* 0: 64 MB */
    bool is_secret;                             /* plain HTTP goes through no proxy */
    bool needs_tls_1_3;                         /* if it is HTTPS */
    const char *ca_file, *cert_file, *key_file; /* each may be NULL */
} HttpCall;

/* Valid until the client's next request. */
typedef struct HttpReply {
    const char *failure; /* why no reply came; else NULL */
    bool has_timed_out;
    long status; /* 0 after a failure */
    Str body;    /* terminated */
} HttpReply;

/* Loads libcurl. */
Status http_require_library(Ctx *ctx);
/* Loads it too. The client lives as long as `scope`, and then erases a secret reply. */
Status http_open(Ctx *ctx, Scope *scope, HttpClient **out);
/* Fails only if it is cancelled. */
Status http_send(Ctx *ctx, HttpClient *client, const HttpCall *call, HttpReply *out);
/* A header of the last reply; empty if it has none. */
const char *http_reply_header(HttpClient *client, const char *name);

void http_call_add_header(HttpCall *call, const char *line);
/* Whether another attempt may succeed, judging by the status or failure alone. */
bool http_is_transient(const HttpReply *reply);
/* Sleeps before the attempt after `attempt`, which starts at 1: exponentially, with jitter. */
Status http_back_off(Ctx *ctx, int attempt);

#endif
