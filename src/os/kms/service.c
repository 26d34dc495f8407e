// SPDX-License-Identifier: Apache-2.0
//
// What the key services share: buffers for secrets, and JSON requests over HTTPS. Plain HTTP would
// show a key to the network, so it is allowed only to a loopback address. See service.h.
#include "os/kms/service.h"

#include "os/crypto.h"
#include "os/file.h"
#include "os/web/json.h"
#include "os/web/url.h"

#define SECRET_BYTES_MAX  ((size_t)16 << 10)
#define MESSAGE_BYTES_MAX 300
#define CALL_SECONDS      10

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

/* --- requests -------------------------------------------------------------------------------- */

Status key_service_prepare(Ctx *ctx, const KeyUri *uri, HttpCall *call)
{
    Status st = http_require_library(ctx);

    if (st != OK)
        return st;
    if (strchr(call->url, '@'))
        return key_uri_invalid(ctx, uri, "it must not hold credentials");
    if (!web_url_is_private(call->url))
        return key_uri_invalid(ctx, uri, "the address must be https://, or http:// on loopback");
    call->method = "POST";
    call->timeout_seconds = CALL_SECONDS;
    call->is_secret = call->needs_tls_1_3 = true;
    if (key_uri_option(uri, "ca-file"))
        call->ca_file = key_uri_option(uri, "ca-file");
    call->cert_file = key_uri_option(uri, "cert-file");
    call->key_file = key_uri_option(uri, "key-file");
    return OK;
}

static Status fail_status(Ctx *ctx, const KeyUri *uri, const HttpReply *reply, bool is_transient)
{
    static const char *const fields[] = {"__type", "errors", "message", "Message"};
    StrBuf *reason = key_service_buffer(uri);

    for (size_t i = 0; i < ARRAY_COUNT(fields); i++) {
        strbuf_append_char(reason, ' ');
        reason->len -= !web_json_string(reply->body, fields[i], reason);
    }
    bool refused = reply->status / 100 == 4 && !is_transient;
    return error_raise(ctx, refused ? E_CONFIG_FILE : E_IO,
                       "the key service of \"%s\" %s: HTTP %ld%.*s", uri->text,
                       refused ? "refused the request" : "is unavailable", reply->status,
                       (int)MIN(reason->len, MESSAGE_BYTES_MAX), reason->ptr);
}

Status key_service_result(Ctx *ctx, const KeyUri *uri, const HttpReply *reply, bool is_transient,
                          const char *field, Str *out)
{
    StrBuf *value = key_service_buffer(uri);

    if (reply->failure)
        return error_raise(ctx, E_IO, "the key service of \"%s\" is unavailable: %s", uri->text,
                           reply->failure);
    if (reply->status != 200)
        return fail_status(ctx, uri, reply, is_transient);
    if (!web_json_string(reply->body, field, value))
        return fail_answer(ctx, uri);
    *out = strbuf_str(value);
    return OK;
}
