// SPDX-License-Identifier: Apache-2.0
//
// The syntax of master key URIs. Messages quote a URI only up to its options, in case somebody has
// put a secret there. See service.h.
#include "os/kms/service.h"

#include <ctype.h>
#include <stdlib.h>

Status key_uri_invalid(Ctx *ctx, const KeyUri *uri, const char *reason)
{
    /* Without a scheme it may be the key itself. */
    size_t shown = uri->scheme.len ? strcspn(uri->text, "?;@") : 0;

    if (uri->text[shown] == '@')
        shown = uri->scheme.len + 1;
    return error_raise(ctx, E_CONFIG_FILE, "invalid master key URI \"%.*s%s\": %s", (int)shown,
                       uri->text, uri->text[shown] ? "..." : "", reason);
}

static Status decode(Ctx *ctx, const KeyUri *uri, Str encoded, bool is_binary, Str *out)
{
    char *to = scope_alloc(uri->scope, encoded.len + 1);

    *out = str_make(to, 0);
    for (size_t i = 0; i < encoded.len; i++, to++, out->len++) {
        *to = encoded.ptr[i];
        if (*to == '%') {
            if (encoded.len - i < 3 || !isxdigit((unsigned char)encoded.ptr[i + 1]) ||
                !isxdigit((unsigned char)encoded.ptr[i + 2]))
                return key_uri_invalid(ctx, uri, "% must be followed by two hexadecimal digits");
            *to = (char)strtoul((char[]){encoded.ptr[i + 1], encoded.ptr[i + 2], 0}, NULL, 16);
            i += 2;
        }
        if ((unsigned char)*to < ' ' && !is_binary)
            return key_uri_invalid(ctx, uri, "it has a control character");
    }
    return OK;
}

Status key_uri_decode(Ctx *ctx, const KeyUri *uri, Str encoded, const char **out)
{
    Str text;
    Status st = decode(ctx, uri, encoded, false, &text);

    *out = text.ptr;
    return st;
}

Str key_uri_bytes(const KeyUri *uri, const char *name)
{
    for (uint32_t i = 0; i < uri->options_count; i++) {
        if (strcmp(uri->options[i].name, name) == 0)
            return uri->options[i].value;
    }
    return (Str){0};
}

const char *key_uri_option(const KeyUri *uri, const char *name)
{
    return key_uri_bytes(uri, name).ptr;
}

Status key_uri_add_options(Ctx *ctx, KeyUri *uri, Str pairs, char separator)
{
    Status st = OK;

    for (const char *at = pairs.ptr, *limit = at + pairs.len; at < limit;) {
        const char *end = memchr(at, separator, (size_t)(limit - at));
        end = end ? end : limit;
        const char *equals = memchr(at, '=', (size_t)(end - at));

        if (!equals || equals == at || (equals + 1 == end && separator != ';'))
            return key_uri_invalid(ctx, uri, "options have the form NAME=VALUE");
        const char *name = scope_strndup(uri->scope, at, (size_t)(equals - at));
        if (uri->options_count == KEY_URI_OPTIONS_MAX || key_uri_option(uri, name))
            return key_uri_invalid(ctx, uri, "it repeats an option or has too many");
        bool is_binary = strcmp(name, "id") == 0; /* in RFC 7512 */
        uri->options[uri->options_count].name = name;
        TRY(decode(ctx, uri, str_make(equals + 1, (size_t)(end - equals - 1)), is_binary,
                   &uri->options[uri->options_count].value));
        uri->options_count++;
        at = end + (end < limit);
    }
done:
    return st;
}

Status key_uri_check_options(Ctx *ctx, const KeyUri *uri, const char *allowed)
{
    for (uint32_t i = 0; i < uri->options_count; i++) {
        const char *name = uri->options[i].name;

        if (!strstr(allowed, scope_printf(uri->scope, " %s ", name)))
            return key_uri_invalid(ctx, uri,
                                   scope_printf(uri->scope, "unknown option \"%s\"", name));
    }
    return OK;
}

bool key_uri_is_word(const char *text, const char *others)
{
    for (const char *at = text; *at; at++) {
        if (!isalnum((unsigned char)*at) && !strchr(others, *at))
            return false;
    }
    return *text != '\0';
}

Status key_uri_parse(Ctx *ctx, Scope *scope, Str text, KeyUri *out)
{
    *out = (KeyUri){.scope = scope, .text = str_to_c(scope, text)};
    const char *colon = strchr(out->text, ':');

    if (!colon || colon == out->text)
        return key_uri_invalid(ctx, out,
                               "it must start with file:, vault:, pkcs11:, awskms: or list:");
    out->scheme = str_make(out->text, (size_t)(colon - out->text));
    out->path = str_make(colon + 1, strcspn(colon + 1, "?"));
    if (out->path.len == 0)
        return key_uri_invalid(ctx, out, "it names no key");
    const char *query = out->path.ptr + out->path.len;
    return *query ? key_uri_add_options(ctx, out, str_from(query + 1), '&') : OK;
}
