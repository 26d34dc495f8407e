// SPDX-License-Identifier: Apache-2.0
//
// Calls libcurl's URL API, so a URL is checked and signed as the request will read it. The parts
// are copied into the caller's scope. See url.h.
#include "os/web/url.h"

#include "os/web/libcurl.h"

static const char *take_part(Scope *scope, CURLU *handle, CURLUPart part)
{
    const Libcurl *curl = libcurl_get();
    char *text = NULL;

    if (curl->url_get(handle, part, &text, CURLU_NO_DEFAULT_PORT) != CURLUE_OK)
        return "";
    const char *copy = scope_strdup(scope, text);
    curl->free(text);
    return copy;
}

static WebUrl split(Scope *scope, const char *url, unsigned flags)
{
    const Libcurl *curl = libcurl_get();
    CURLU *handle = curl->url();
    WebUrl parts = {"", "", "", "", "", "", false};

    if (curl->url_set(handle, CURLUPART_URL, url, flags | CURLU_PATH_AS_IS) == CURLUE_OK) {
        const char *port = take_part(scope, handle, CURLUPART_PORT);

        parts.scheme = take_part(scope, handle, CURLUPART_SCHEME);
        parts.host = take_part(scope, handle, CURLUPART_HOST);
        parts.authority = scope_printf(scope, "%s%s%s", parts.host, *port ? ":" : "", port);
        parts.origin = scope_printf(scope, "%s://%s", parts.scheme, parts.authority);
        parts.path = take_part(scope, handle, CURLUPART_PATH);
        parts.query = take_part(scope, handle, CURLUPART_QUERY);
        parts.has_user = *take_part(scope, handle, CURLUPART_USER) ||
                         *take_part(scope, handle, CURLUPART_PASSWORD);
    }
    curl->url_cleanup(handle);
    return parts;
}

WebUrl web_url_split(Scope *scope, const char *url)
{
    return split(scope, url, CURLU_GUESS_SCHEME);
}

const char *web_url_resolve(Scope *scope, const char *base, const char *location)
{
    const Libcurl *curl = libcurl_get();
    CURLU *handle = curl->url();
    const char *url = "";

    if (curl->url_set(handle, CURLUPART_URL, base, CURLU_GUESS_SCHEME) == CURLUE_OK &&
        curl->url_set(handle, CURLUPART_URL, location, 0) == CURLUE_OK)
        url = take_part(scope, handle, CURLUPART_URL);
    curl->url_cleanup(handle);
    return url;
}

static bool is_loopback(Str host)
{
    return str_is(host, "localhost") || str_is(host, "127.0.0.1") || str_is(host, "[::1]");
}

bool web_url_is_private(const char *url)
{
    Scope *scope = scope_open(NULL, "URL");
    WebUrl parts = split(scope, url, 0);
    Str scheme = str_from(parts.scheme);
    bool is_private =
        str_is(scheme, "https") || (str_is(scheme, "http") && is_loopback(str_from(parts.host)));

    scope_close(scope);
    return is_private && !parts.has_user;
}

static void append_escaped(StrBuf *out, Str text)
{
    const Libcurl *curl = libcurl_get();

    if (text.len == 0) /* libcurl would call strlen */
        return;
    char *escaped = curl->easy_escape(NULL, text.ptr, (int)text.len);
    ASSERT(escaped != NULL);
    strbuf_append_c(out, escaped);
    curl->free(escaped);
}

void web_append_encoded(StrBuf *out, Str text, bool keeps_slashes)
{
    const char *slash;

    while (keeps_slashes && text.len && (slash = memchr(text.ptr, '/', text.len))) {
        size_t length = (size_t)(slash - text.ptr);

        append_escaped(out, str_make(text.ptr, length));
        strbuf_append_char(out, '/');
        text = str_make(slash + 1, text.len - length - 1);
    }
    append_escaped(out, text);
}
