// SPDX-License-Identifier: Apache-2.0
//
// The functions of libcurl, for http.c and url.c. The library is loaded on first use, so programs
// that send no request neither link it nor pay for its dependencies at start-up. Any thread.
#ifndef DBASPOT_OS_WEB_LIBCURL_H
#define DBASPOT_OS_WEB_LIBCURL_H

#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>

// clang-format off
#define CURL_FUNCTIONS(X)                                                                   \
    X(global_init) X(easy_init) X(easy_cleanup) X(easy_reset) X(easy_setopt) X(easy_perform) \
    X(easy_getinfo) X(easy_header) X(easy_strerror) X(easy_escape) X(slist_append)          \
    X(slist_free_all) X(url) X(url_set) X(url_get) X(url_cleanup) X(free)
// clang-format on

typedef struct Libcurl {
#define DECLARE(name) __typeof__(curl_##name) *(name);
    CURL_FUNCTIONS(DECLARE)
#undef DECLARE
} Libcurl;

/* REQUIRES: the library can be loaded, which http_require_library checks. */
const Libcurl *libcurl_get(void);

#endif
