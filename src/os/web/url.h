// SPDX-License-Identifier: Apache-2.0
//
// URLs, as libcurl reads and escapes them. No I/O. Any thread.
// REQUIRES: http_require_library or http_open has succeeded.
#ifndef DBASPOT_OS_WEB_URL_H
#define DBASPOT_OS_WEB_URL_H

#include "base/str.h"

/* A missing part is empty, and so is every part of a malformed URL. */
typedef struct WebUrl {
    const char *scheme; /* in lower case */
    const char *host;
    const char *authority; /* the host, and the port unless it is the scheme's default */
    const char *origin;    /* scheme://authority */
    const char *path, *query;
    bool has_user;
} WebUrl;

/* The scheme is guessed if it is missing, as it is for a request. */
WebUrl web_url_split(Scope *scope, const char *url);
/* Where a redirect from `base` leads; empty if either is malformed. */
const char *web_url_resolve(Scope *scope, const char *base, const char *location);
/* Whether nobody on the network can read a request: HTTPS, or HTTP to a loopback address. A URL
   with a user or without a scheme is not private. */
bool web_url_is_private(const char *url);
/* Percent-encodes all but RFC 3986's unreserved characters. */
void web_append_encoded(StrBuf *out, Str text, bool keeps_slashes);

#endif
