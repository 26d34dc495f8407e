// SPDX-License-Identifier: Apache-2.0
//
// The replies of the services are small and flat, so values are found by searching, without a
// tree. See text.h.
#include "os/web/text.h"

#include <stdio.h>
#include <stdlib.h>

#define UNRESERVED "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~"

/* --- URLs ------------------------------------------------------------------------------------ */

WebUrl web_url_split(const char *url)
{
    WebUrl parts = {.scheme = str_make(url, strcspn(url, ":/?#"))};
    const char *at = url;

    if (strncmp(url + parts.scheme.len, "://", 3) == 0)
        at += parts.scheme.len + 3;
    else
        parts.scheme.len = 0;
    parts.authority = str_make(at, strcspn(at, "/?#"));
    at += parts.authority.len;
    parts.path = str_make(at, strcspn(at, "?#"));
    at += parts.path.len;
    at += *at == '?';
    parts.query = str_make(at, strcspn(at, "#"));
    return parts;
}

Str web_url_host(WebUrl url)
{
    Str host = url.authority;
    size_t end = host.len;

    while (end > 0 && host.ptr[end - 1] >= '0' && host.ptr[end - 1] <= '9')
        end--;
    if (end > 0 && host.ptr[end - 1] == ':')
        host.len = end - 1;
    return host;
}

static bool is_loopback(Str host)
{
    return str_is(host, "localhost") || str_is(host, "127.0.0.1") || str_is(host, "[::1]");
}

bool web_url_is_private(const char *url)
{
    WebUrl parts = web_url_split(url);

    return str_is(parts.scheme, "https") ||
           (str_is(parts.scheme, "http") && is_loopback(web_url_host(parts)));
}

void web_append_encoded(StrBuf *out, Str text, bool keeps_slashes)
{
    for (size_t i = 0; i < text.len; i++) {
        char c = text.ptr[i];

        if ((c && strchr(UNRESERVED, c)) || (c == '/' && keeps_slashes))
            strbuf_append_char(out, c);
        else
            strbuf_printf(out, "%%%02X", (unsigned char)c);
    }
}

/* --- XML ------------------------------------------------------------------------------------- */

Str web_xml_next(Str *rest, const char *tag)
{
    char opening[40];
    size_t length = (size_t)snprintf(opening, sizeof opening, "<%s>", tag);
    const char *limit = rest->ptr + rest->len;
    const char *start = memmem(rest->ptr, rest->len, opening, length);
    const char *end = start ? memchr(start + length, '<', (size_t)(limit - start) - length) : NULL;

    if (!end)
        return (Str){0};
    *rest = str_make(end, (size_t)(limit - end));
    return str_make(start + length, (size_t)(end - start) - length);
}

Str web_xml_element(Str document, const char *tag)
{
    Str text = web_xml_next(&document, tag);

    return text.ptr ? text : STR("");
}

/* The character that the reference at `at` stands for, and its length; 0 if it is none. */
static size_t read_reference(const char *at, char *out)
{
    static const char *const entities[] = {"&&amp;", "<&lt;", ">&gt;", "\"&quot;", "'&apos;"};
    char *end;

    for (size_t i = 0; i < ARRAY_COUNT(entities); i++) {
        const char *entity = entities[i] + 1;
        size_t length = strlen(entity);

        *out = entities[i][0];
        if (strncmp(at, entity, length) == 0)
            return length;
    }
    if (at[1] != '#')
        return 0;
    unsigned long code = at[2] == 'x' ? strtoul(at + 3, &end, 16) : strtoul(at + 2, &end, 10);
    *out = (char)code;
    return code > 0 && code < 0x80 && *end == ';' ? (size_t)(end + 1 - at) : 0;
}

char *web_xml_unescape(Scope *scope, Str text)
{
    char *result = str_to_c(scope, text), *to = result;

    for (const char *at = result; *at; to++) {
        char character = 0;
        size_t length = *at == '&' ? read_reference(at, &character) : 0;

        if (length == 0)
            character = *at;
        *to = character;
        at += MAX(length, 1);
    }
    *to = '\0';
    return result;
}

/* --- JSON ------------------------------------------------------------------------------------ */

/* The offset after the string that opens at `at`; 0 if it does not close. */
static size_t string_end(Str json, size_t at)
{
    for (at++; at < json.len; at += json.ptr[at] == '\\' ? 2 : 1) {
        if (json.ptr[at] == '"')
            return at + 1;
    }
    return 0;
}

static void append_unescaped(StrBuf *out, Str text)
{
    for (size_t i = 0; i < text.len; i++) {
        unsigned long c = (unsigned char)text.ptr[i];

        if (c == '\\' && text.len - i > 5 && text.ptr[i + 1] == 'u') {
            char digits[5] = {0};

            memcpy(digits, text.ptr + i + 2, 4);
            c = strtoul(digits, NULL, 16);
            i += 5;
        } else if (c == '\\' && ++i < text.len) {
            c = strchr("bfnrt", text.ptr[i]) ? ' ' : (unsigned char)text.ptr[i];
        }
        strbuf_append_char(out, (char)(c >= ' ' && c <= '~' ? c : '?'));
    }
}

static size_t skip(Str json, size_t at, const char *characters)
{
    while (at < json.len && json.ptr[at] && strchr(characters, json.ptr[at]))
        at++;
    return at;
}

bool web_json_string(Str json, const char *name, StrBuf *out)
{
    for (size_t at = 0, end; at < json.len; at = end) {
        end = json.ptr[at] == '"' ? string_end(json, at) : at + 1;
        if (end == 0)
            break;
        if (json.ptr[at] != '"' || !str_is(str_make(json.ptr + at + 1, end - at - 2), name))
            continue;
        size_t value = skip(json, end, " \t\r\n");
        if (value == json.len || json.ptr[value] != ':')
            continue;
        value = skip(json, value + 1, " \t\r\n[");
        size_t after = value < json.len && json.ptr[value] == '"' ? string_end(json, value) : 0;
        if (after) {
            append_unescaped(out, str_make(json.ptr + value + 1, after - value - 2));
            return true;
        }
    }
    return false;
}
