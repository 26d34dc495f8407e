// SPDX-License-Identifier: Apache-2.0
//
// An HTTP/1.1 request, parsed incrementally by llhttp. Only the headers that the front end uses are
// kept. No I/O; one thread at a time.
#ifndef DBASPOT_HTTP_REQUEST_H
#define DBASPOT_HTTP_REQUEST_H

#include "base/str.h"

#define HTTP_HEADERS(X)                               \
    X(HEADER_ACCEPT, "accept")                        \
    X(HEADER_AUTHORIZATION, "authorization")          \
    X(HEADER_EXPECT, "expect")                        \
    X(HEADER_HOST, "host")                            \
    X(HEADER_IF_NONE_MATCH, "if-none-match")          \
    X(HEADER_ORIGIN, "origin")                        \
    X(HEADER_SOCKET_KEY, "sec-websocket-key")         \
    X(HEADER_SOCKET_VERSION, "sec-websocket-version") \
    X(HEADER_UPGRADE, "upgrade")

#define HEADER_ID(id, name) id,
typedef enum HttpHeader { HTTP_HEADERS(HEADER_ID) HEADERS_COUNT } HttpHeader;
#undef HEADER_ID

typedef struct HttpRequest {
    Scope *scope; /* ends with the response */
    const char *method;
    Str path, query; /* still percent-encoded */
    Str headers[HEADERS_COUNT];
    StrBuf body;
    bool has_headers, is_complete;
    bool keeps_alive, allows_chunks;
    bool is_counted; /* against the rate limit; one that changes loops is routed twice */
    int refusal;     /* the status for a malformed or oversized request; else 0 */
    const char *reason;
} HttpRequest;

HttpRequest *http_request_new(void);
void http_request_free(HttpRequest *request);
/* Stops at the end of a request, or at a refusal. Returns the bytes consumed. */
size_t http_request_parse(HttpRequest *request, Str input, size_t body_bytes_max);
/* For the next request of the connection. */
void http_request_reset(HttpRequest *request);

#endif
