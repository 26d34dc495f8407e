// SPDX-License-Identifier: Apache-2.0
//
// Signature Version 4. It is computed here because libcurl's versions disagree about it: some sign
// an encoded plus as a space. See aws_int.h.
#include "os/aws/aws_int.h"

#include "os/crypto.h"
#include "os/web/url.h"

#include <stdlib.h>
#include <time.h>

#define ALGORITHM "AWS4-HMAC-SHA256"

static const char *hex(Scope *scope, const uint8_t digest[SHA256_BYTES])
{
    char *text = scope_alloc(scope, 2 * SHA256_BYTES + 1);

    for (size_t i = 0; i < SHA256_BYTES; i++) {
        text[2 * i] = "0123456789abcdef"[digest[i] >> 4];
        text[2 * i + 1] = "0123456789abcdef"[digest[i] & 15];
    }
    return text;
}

static Status hash(Ctx *ctx, Scope *scope, Str bytes, const char **out)
{
    uint8_t digest[DIGEST_BYTES_MAX] = {0};
    size_t count = 0;
    Status st = crypto_digest(ctx, DIGEST_SHA256, bytes.len ? bytes : STR(""), digest, &count);

    *out = hex(scope, digest);
    return st;
}

static Str header_name(const char *line)
{
    return str_make(line, strcspn(line, ":"));
}

static int compare_headers(const void *a, const void *b)
{
    return str_compare(header_name(*(const char *const *)a), header_name(*(const char *const *)b));
}

/* Appends the canonical request up to its last line, and the names of the signed headers. */
static void canonicalize(HttpCall *call, const WebUrl *url, StrBuf *text, StrBuf *names)
{
    size_t count = 0;

    while (count < HTTP_CALL_HEADERS_MAX && call->headers[count])
        count++;
    qsort(call->headers, count, sizeof call->headers[0], compare_headers);
    strbuf_printf(text, "%s\n%s\n%s\n", call->method, url->path, url->query);
    for (size_t i = 0; i < count; i++) {
        Str name = header_name(call->headers[i]);
        Str value = str_trim(str_from(call->headers[i] + name.len + 1));

        if (str_is(name, "range") || str_is(name, "if-match")) /* caching proxies rewrite these */
            continue;
        strbuf_printf(text, "%.*s:%.*s\n", (int)name.len, name.ptr, (int)value.len, value.ptr);
        strbuf_printf(names, "%s%.*s", names->len ? ";" : "", (int)name.len, name.ptr);
    }
    strbuf_printf(text, "\n%s\n", strbuf_c(names));
}

Status aws_sign(Ctx *ctx, Scope *scope, const AwsRequest *request, int64_t time_s, HttpCall *out)
{
    Status st = OK;
    const AwsCredentials *credentials = request->credentials;
    WebUrl url = web_url_split(scope, out->url);
    const char *body_hash, *request_hash;
    StrBuf text = {0}, names = {0};
    uint8_t key[SHA256_BYTES];
    char stamp[sizeof "YYYYMMDDThhmmssZ"] = "";
    struct tm fields;

    (void)strftime(stamp, sizeof stamp, "%Y%m%dT%H%M%SZ", gmtime_r(&(time_t){time_s}, &fields));
    TRY(hash(ctx, scope, out->body, &body_hash));
    http_call_add_header(out, scope_printf(scope, "host: %s", url.authority));
    http_call_add_header(out, scope_printf(scope, "x-amz-content-sha256: %s", body_hash));
    http_call_add_header(out, scope_printf(scope, "x-amz-date: %s", stamp));
    if (credentials->token)
        http_call_add_header(out,
                             scope_printf(scope, "x-amz-security-token: %s", credentials->token));
    canonicalize(out, &url, &text, &names);
    strbuf_append_c(&text, body_hash);
    TRY(hash(ctx, scope, strbuf_str(&text), &request_hash));

    const char *date = scope_strndup(scope, stamp, strlen("YYYYMMDD"));
    const char *purpose =
        scope_printf(scope, "%s/%s/%s/aws4_request", date, request->region, request->service);
    const char *steps[] = {
        date, request->region, request->service, "aws4_request",
        scope_printf(scope, ALGORITHM "\n%s\n%s\n%s", stamp, purpose, request_hash)};
    Str previous = str_from(scope_printf(scope, "AWS4%s", credentials->secret));
    for (size_t i = 0; i < ARRAY_COUNT(steps); i++) {
        TRY(crypto_hmac_sha256(ctx, previous, str_from(steps[i]), key));
        previous = str_copy(scope, str_make((const char *)key, sizeof key));
    }
    http_call_add_header(out, scope_printf(scope,
                                           "Authorization: " ALGORITHM
                                           " Credential=%s/%s, SignedHeaders=%s, Signature=%s",
                                           credentials->key_id, purpose, strbuf_c(&names),
                                           hex(scope, key)));
done:
    strbuf_free(&text);
    strbuf_free(&names);
    return st;
}
