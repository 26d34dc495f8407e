// SPDX-License-Identifier: Apache-2.0
//
// The adapter to libcurl. The library is loaded when the first S3 location is opened, so programs
// that use none neither link it nor pay for its dependencies at start-up. See http.h.
#include "os/store/http.h"

#include "os/clock.h"
#include "os/crypto.h"
#include "os/host.h"
#include "os/thread.h"

#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>

#define LIBRARY             "libcurl.so.4"
#define ATTEMPTS_MAX        7
#define FIRST_BACKOFF_NS    INT64_C(100000000)
#define CONNECT_SECONDS     10L
#define STALL_SECONDS       30L
#define BEST_EFFORT_SECONDS 3L
#define CALL_SECONDS        10L
#define CALL_ATTEMPTS_MAX   3
#define RESPONSE_BYTES_MAX  ((size_t)64 << 20)

#define CURL_FUNCTIONS(X) \
    X(global_init)        \
    X(easy_init)          \
    X(easy_cleanup)       \
    X(easy_reset)         \
    X(easy_setopt)        \
    X(easy_perform)       \
    X(easy_getinfo) X(easy_header) X(easy_strerror) X(slist_append) X(slist_free_all)

static struct {
#define DECLARE(name) __typeof__(curl_##name) *(name);
    CURL_FUNCTIONS(DECLARE)
#undef DECLARE
    bool loaded;
} curl;

struct HttpClient {
    CURL *handle;
    const char *key_id, *secret, *token, *signature;
    StrBuf body;
};

static Once once = ONCE_INIT;

static void load_library(void)
{
    bool found = true;

#define LOAD(name) found = found && host_load_function(LIBRARY, "curl_" #name, &curl.name);
    CURL_FUNCTIONS(LOAD)
#undef LOAD
    curl.loaded = found && curl.global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
}

Status http_open(Ctx *ctx, Scope *scope, const char *region, HttpClient **out)
{
    HttpClient *client = *out = scope_new(scope, HttpClient);

    client->key_id = host_variable("AWS_ACCESS_KEY_ID");
    client->secret = host_variable("AWS_SECRET_ACCESS_KEY");
    client->token = host_variable("AWS_SESSION_TOKEN");
    client->signature = scope_printf(scope, "aws:amz:%s:s3", region);
    if (!client->key_id || !client->secret)
        return error_raise(
            ctx, E_CONFIG_FILE,
            "S3 needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment");
    once_run(&once, load_library);
    client->handle = curl.loaded ? curl.easy_init() : NULL;
    if (!client->handle)
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "S3 needs " LIBRARY " 7.88 or later, which could not be loaded");
    scope_defer(scope, curl.easy_cleanup, client->handle);
    strbuf_init_in(&client->body, scope);
    return OK;
}

static size_t on_body(const char *bytes, size_t size UNUSED, size_t count, void *arg)
{
    StrBuf *body = arg;

    if (body->len + count > RESPONSE_BYTES_MAX)
        return 0;
    strbuf_append(body, bytes, count);
    return count;
}

static int on_progress(void *ctx, curl_off_t to_get UNUSED, curl_off_t got UNUSED,
                       curl_off_t to_send UNUSED, curl_off_t sent UNUSED)
{
    return ctx_check_cancel(ctx) != OK;
}

/* The signature covers the body's digest, so the server rejects an upload damaged in transit. */
static Status make_headers(Ctx *ctx, const HttpClient *client, Str body, struct curl_slist **out)
{
    Status st = OK;
    uint8_t digest[DIGEST_BYTES_MAX];
    size_t count = 0;
    StrBuf line = {0};

    TRY(crypto_digest(ctx, DIGEST_SHA256, body.len ? body : STR(""), digest, &count));
    strbuf_append_c(&line, "x-amz-content-sha256: ");
    for (size_t i = 0; i < count; i++)
        strbuf_printf(&line, "%02x", digest[i]);
    *out = curl.slist_append(NULL, strbuf_c(&line));
    *out = curl.slist_append(*out, "Content-Type: application/octet-stream");
    if (client->token) {
        strbuf_clear(&line);
        strbuf_printf(&line, "x-amz-security-token: %s", client->token);
        *out = curl.slist_append(*out, strbuf_c(&line));
    }
done:
    strbuf_free(&line);
    return st;
}

static void configure(Ctx *ctx, HttpClient *client, const HttpRequest *request)
{
    CURL *handle = client->handle;
    const char *authorities = host_variable("AWS_CA_BUNDLE");

    curl.easy_reset(handle);
    curl.easy_setopt(handle, CURLOPT_URL, request->url);
    curl.easy_setopt(handle, CURLOPT_PROTOCOLS_STR, "http,https");
    curl.easy_setopt(handle, CURLOPT_CUSTOMREQUEST, request->method);
    curl.easy_setopt(handle, CURLOPT_RANGE, request->range);
    curl.easy_setopt(handle, CURLOPT_AWS_SIGV4, client->signature);
    curl.easy_setopt(handle, CURLOPT_USERNAME, client->key_id);
    curl.easy_setopt(handle, CURLOPT_PASSWORD, client->secret);
    curl.easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
    curl.easy_setopt(handle, CURLOPT_CONNECTTIMEOUT, CONNECT_SECONDS);
    curl.easy_setopt(handle, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl.easy_setopt(handle, CURLOPT_LOW_SPEED_TIME, STALL_SECONDS);
    curl.easy_setopt(handle, CURLOPT_TIMEOUT, request->best_effort ? BEST_EFFORT_SECONDS : 0L);
    curl.easy_setopt(handle, CURLOPT_WRITEFUNCTION, on_body);
    curl.easy_setopt(handle, CURLOPT_WRITEDATA, &client->body);
    curl.easy_setopt(handle, CURLOPT_NOPROGRESS, 0L);
    curl.easy_setopt(handle, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl.easy_setopt(handle, CURLOPT_XFERINFODATA, ctx);
    if (authorities)
        curl.easy_setopt(handle, CURLOPT_CAINFO, authorities);
    if (strcmp(request->method, "PUT") == 0 || strcmp(request->method, "POST") == 0) {
        curl.easy_setopt(handle, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)request->body.len);
        curl.easy_setopt(handle, CURLOPT_POSTFIELDS, request->body.len ? request->body.ptr : "");
    }
}

Status http_request(Ctx *ctx, HttpClient *client, const HttpRequest *request, HttpResponse *out)
{
    Status st = OK;
    struct curl_slist *headers = NULL;
    struct curl_header *etag = NULL;
    CURLcode code;

    *out = (HttpResponse){0};
    TRY(make_headers(ctx, client, request->body, &headers));
    configure(ctx, client, request);
    curl.easy_setopt(client->handle, CURLOPT_HTTPHEADER, headers);
    for (int attempt = 1;; attempt++) {
        strbuf_clear(&client->body);
        code = curl.easy_perform(client->handle);
        curl.easy_getinfo(client->handle, CURLINFO_RESPONSE_CODE, &out->status);
        TRY(ctx_check_cancel(ctx));
        bool transient =
            code != CURLE_OK || out->status >= 500 || out->status == 408 || out->status == 429;
        if (!transient || request->best_effort || attempt == ATTEMPTS_MAX)
            break;
        TRY(host_sleep_until(ctx, clock_mono_ns() + (FIRST_BACKOFF_NS << (attempt - 1))));
    }
    if (code != CURLE_OK)
        FAIL(ctx, E_IO, "%s %s failed: %s", request->method, request->url,
             curl.easy_strerror(code));
    out->body = str_make(strbuf_c(&client->body), client->body.len);
    bool tagged = curl.easy_header(client->handle, "ETag", 0, CURLH_HEADER, -1, &etag) == CURLHE_OK;
    out->etag = str_from(tagged ? etag->value : "");
done:
    curl.slist_free_all(headers);
    return st;
}

static void configure_call(Ctx *ctx, CURL *handle, const HttpCall *call)
{
    curl.easy_setopt(handle, CURLOPT_URL, call->url);
    curl.easy_setopt(handle, CURLOPT_PROTOCOLS_STR, "http,https");
    if (strncmp(call->url, "https:", strlen("https:")) != 0) /* a proxy could read it */
        curl.easy_setopt(handle, CURLOPT_PROXY, "");
    curl.easy_setopt(handle, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_3);
    if (call->ca_file) {
        curl.easy_setopt(handle, CURLOPT_CAINFO, call->ca_file);
        curl.easy_setopt(handle, CURLOPT_CAPATH, NULL);
    }
    curl.easy_setopt(handle, CURLOPT_SSLCERT, call->cert_file);
    curl.easy_setopt(handle, CURLOPT_SSLKEY, call->key_file);
    if (call->aws_signature) {
        curl.easy_setopt(handle, CURLOPT_AWS_SIGV4, call->aws_signature);
        curl.easy_setopt(handle, CURLOPT_USERNAME, call->aws_key_id);
        curl.easy_setopt(handle, CURLOPT_PASSWORD, call->aws_secret);
    }
    curl.easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
    curl.easy_setopt(handle, CURLOPT_TIMEOUT, CALL_SECONDS);
    curl.easy_setopt(handle, CURLOPT_NOPROGRESS, 0L);
    curl.easy_setopt(handle, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl.easy_setopt(handle, CURLOPT_XFERINFODATA, ctx);
    curl.easy_setopt(handle, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)call->body.len);
    curl.easy_setopt(handle, CURLOPT_POSTFIELDS, call->body.ptr);
}

Status http_call(Ctx *ctx, const HttpCall *call, long *status, StrBuf *body, const char **failure)
{
    Status st = OK;
    struct curl_slist *headers = NULL;

    once_run(&once, load_library);
    CURL *handle = curl.loaded ? curl.easy_init() : NULL;
    if (!handle)
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "key services need " LIBRARY
                           " 7.88 or later, which could not be loaded");
    for (size_t i = 0; i < HTTP_CALL_HEADERS_MAX && call->headers[i]; i++)
        headers = curl.slist_append(headers, call->headers[i]);
    configure_call(ctx, handle, call);
    curl.easy_setopt(handle, CURLOPT_HTTPHEADER, headers);
    curl.easy_setopt(handle, CURLOPT_WRITEFUNCTION, on_body);
    curl.easy_setopt(handle, CURLOPT_WRITEDATA, body);
    for (int attempt = 1;; attempt++) {
        strbuf_clear(body);
        CURLcode code = curl.easy_perform(handle);
        curl.easy_getinfo(handle, CURLINFO_RESPONSE_CODE, status);
        TRY(ctx_check_cancel(ctx));
        *failure = code == CURLE_OK ? NULL : curl.easy_strerror(code);
        bool transient = *failure ? code != CURLE_OPERATION_TIMEDOUT : *status >= 500;
        if (!transient || attempt == CALL_ATTEMPTS_MAX)
            break;
        TRY(host_sleep_until(ctx, clock_mono_ns() + FIRST_BACKOFF_NS * attempt));
    }
done:
    curl.easy_cleanup(handle);
    curl.slist_free_all(headers);
    return st;
}
