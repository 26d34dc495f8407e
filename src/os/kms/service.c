// SPDX-License-Identifier: Apache-2.0
//
// What the key services share: buffers for secrets, and JSON requests over HTTPS. Plain HTTP would
// show a key to the network, so it is allowed only to a loopback address. See service.h.
#include "os/kms/service.h"

#include "os/crypto.h"
#include "os/file.h"

#include <stdlib.h>

#define SECRET_BYTES_MAX  ((size_t)16 << 10)
#define MESSAGE_BYTES_MAX 300

static void erase_buffer(void *arg)
{
    StrBuf *buffer = arg;

    cipher_forget(buffer->ptr, buffer->cap);
    strbuf_free(buffer);
}

StrBuf *key_service_buffer(const KeyUri *uri)
{
    StrBuf *buffer = scope_new(uri->scope, StrBuf);

    (void)strbuf_reserve(buffer, SECRET_BYTES_MAX + 1);
    scope_defer(uri->scope, erase_buffer, buffer);
    return buffer;
}

Status key_service_read_secret(Ctx *ctx, const KeyUri *uri, const char *path, const char **out)
{
    Status st = OK;
    StrBuf *buffer = key_service_buffer(uri);
    File *file = NULL;

    TRY(file_open(ctx, files_os(), path, FILE_READ, &file));
    TRY(file_read_some(ctx, file, buffer->ptr, SECRET_BYTES_MAX, 0, &buffer->len));
    Str text = strbuf_str(buffer);
    if (text.len >= 3 && memcmp(text.ptr, "\xEF\xBB\xBF", 3) == 0) /* byte order mark */
        text = str_make(text.ptr + 3, text.len - 3);
    text = str_trim(text);
    bool is_line = text.len > 0 && buffer->len < SECRET_BYTES_MAX;
    for (size_t i = 0; i < text.len; i++)
        is_line = is_line && (unsigned char)text.ptr[i] >= ' ';
    if (!is_line)
        FAIL(ctx, E_CONFIG_FILE, "file \"%s\" must hold one line of text", path);
    buffer->ptr[text.ptr + text.len - buffer->ptr] = '\0';
    *out = text.ptr;
done:
    file_close(file);
    return st;
}

void key_service_append_base64(StrBuf *out, Str bytes)
{
    strbuf_append_char(out, '"');
    crypto_base64_append(out, bytes);
    strbuf_append_char(out, '"');
}

static Status fail_answer(Ctx *ctx, const KeyUri *uri)
{
    return error_raise(ctx, E_IO, "the key service of \"%s\" gave an unexpected answer", uri->text);
}

Status key_service_decode_base64(Ctx *ctx, const KeyUri *uri, Str text, Str *out)
{
    return crypto_base64_decode(uri->scope, text, out) ? OK : fail_answer(ctx, uri);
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

bool key_service_json_string(Str json, const char *name, StrBuf *out)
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

/* --- requests -------------------------------------------------------------------------------- */

static Status check_url(Ctx *ctx, const KeyUri *uri, const char *url)
{
    static const char *const loopback[] = {"http://127.0.0.1", "http://localhost", "http://[::1]"};

    if (strchr(url, '@'))
        return key_uri_invalid(ctx, uri, "it must not hold credentials");
    if (strncmp(url, "https://", strlen("https://")) == 0)
        return OK;
    for (size_t i = 0; i < ARRAY_COUNT(loopback); i++) {
        size_t length = strlen(loopback[i]);

        if (strncmp(url, loopback[i], length) == 0 && strchr(":/", url[length]))
            return OK;
    }
    return key_uri_invalid(ctx, uri, "the address must be https://, or http:// on loopback");
}

static Status fail_status(Ctx *ctx, const KeyUri *uri, long status, Str body)
{
    static const char *const fields[] = {"__type", "errors", "message", "Message"};
    StrBuf *reason = key_service_buffer(uri);

    for (size_t i = 0; i < ARRAY_COUNT(fields); i++) {
        strbuf_append_char(reason, ' ');
        reason->len -= !key_service_json_string(body, fields[i], reason);
    }
    bool refused = status >= 400 && status < 500 && status != 408 && status != 429 &&
                   !strstr(strbuf_c(reason), "Throttling");
    return error_raise(ctx, refused ? E_CONFIG_FILE : E_IO,
                       "the key service of \"%s\" %s: HTTP %ld%.*s", uri->text,
                       refused ? "refused the request" : "is unavailable", status,
                       (int)MIN(reason->len, MESSAGE_BYTES_MAX), reason->ptr);
}

Status key_service_post(Ctx *ctx, const KeyUri *uri, HttpCall *call, const char *field, Str *out)
{
    Status st = OK;
    StrBuf *body = key_service_buffer(uri), *value = key_service_buffer(uri);
    const char *failure = NULL;
    long status = 0;

    TRY(check_url(ctx, uri, call->url));
    if (key_uri_option(uri, "ca-file"))
        call->ca_file = key_uri_option(uri, "ca-file");
    call->cert_file = key_uri_option(uri, "cert-file");
    call->key_file = key_uri_option(uri, "key-file");
    TRY(http_call(ctx, call, &status, body, &failure));
    if (failure)
        FAIL(ctx, E_IO, "the key service of \"%s\" is unavailable: %s", uri->text, failure);
    if (status != 200)
        return fail_status(ctx, uri, status, strbuf_str(body));
    if (!key_service_json_string(strbuf_str(body), field, value))
        return fail_answer(ctx, uri);
    *out = strbuf_str(value);
done:
    return st;
}
