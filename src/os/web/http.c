// SPDX-License-Identifier: Apache-2.0
//
// Loads libcurl, and sends requests with its blocking interface. A client reuses one handle, which
// keeps the connection open. See http.h.
#include "os/web/http.h"

#include "os/bundle.h"
#include "os/cipher.h"
#include "os/clock.h"
#include "os/host.h"
#include "os/random.h"
#include "os/thread.h"
#include "os/web/libcurl.h"

#define LIBRARY            "libcurl.so.4"
#define FIRST_BACKOFF_NS   INT64_C(100000000)
#define CONNECT_SECONDS    10L
#define STALL_SECONDS      30L
#define RESPONSE_BYTES_MAX ((size_t)64 << 20)
/* A reply of this size does not move, and so leaves no copy behind. */
#define SECRET_BYTES       ((size_t)16 << 10)

static Libcurl curl;
static bool is_loaded;
static Once load_once = ONCE_INIT;

struct HttpClient {
    CURL *handle;
    StrBuf body;
    size_t body_bytes_max;
    bool has_secret;
};

static void load_library(void)
{
    bool found = true;

#define LOAD(name) found = found && host_load_function(LIBRARY, "curl_" #name, &curl.name);
    CURL_FUNCTIONS(LOAD)
#undef LOAD
    is_loaded = found && curl.global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
}

const Libcurl *libcurl_get(void)
{
    once_run(&load_once, load_library);
    ASSERT(is_loaded);
    return &curl;
}

Status http_require_library(Ctx *ctx)
{
    once_run(&load_once, load_library);
    if (!is_loaded)
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "S3 and key services need " LIBRARY
                           " 7.88 or later, which could not be loaded");
    return OK;
}

static void release(void *arg)
{
    HttpClient *client = arg;

    curl.easy_cleanup(client->handle);
    if (client->has_secret)
        cipher_forget(client->body.ptr, client->body.cap);
    strbuf_free(&client->body);
}

Status http_open(Ctx *ctx, Scope *scope, HttpClient **out)
{
    Status st = OK;
    HttpClient *client = *out = scope_new(scope, HttpClient);

    TRY(http_require_library(ctx));
    client->handle = curl.easy_init();
    if (!client->handle)
        FAIL(ctx, E_OUT_OF_MEMORY, "out of memory");
    (void)strbuf_reserve(&client->body, SECRET_BYTES);
    scope_defer(scope, release, client);
done:
    return st;
}

static size_t on_body(const char *bytes, size_t size UNUSED, size_t count, void *arg)
{
    HttpClient *client = arg;

    if (client->body.len + count > client->body_bytes_max)
        return 0;
    strbuf_append(&client->body, bytes, count);
    return count;
}

static int on_progress(void *ctx, curl_off_t to_get UNUSED, curl_off_t got UNUSED,
                       curl_off_t to_send UNUSED, curl_off_t sent UNUSED)
{
    return ctx_check_cancel(ctx) != OK;
}

static void configure_security(CURL *handle, const HttpCall *call)
{
    const char *authorities = bundle_authorities();

    curl.easy_setopt(handle, CURLOPT_PROTOCOLS_STR, "http,https");
    if (authorities) {
        curl.easy_setopt(handle, CURLOPT_CAINFO, authorities);
        curl.easy_setopt(handle, CURLOPT_PROXY_CAINFO, authorities);
    }
    if (call->is_secret && strncmp(call->url, "https:", strlen("https:")) != 0)
        curl.easy_setopt(handle, CURLOPT_PROXY, "");
    if (call->needs_tls_1_3)
        curl.easy_setopt(handle, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_3);
    if (call->ca_file)
        curl.easy_setopt(handle, CURLOPT_CAINFO, call->ca_file);
    if (call->ca_file && call->is_secret) /* no other authority is trusted then */
        curl.easy_setopt(handle, CURLOPT_CAPATH, NULL);
    curl.easy_setopt(handle, CURLOPT_SSLCERT, call->cert_file);
    curl.easy_setopt(handle, CURLOPT_SSLKEY, call->key_file);
}

static void configure(Ctx *ctx, HttpClient *client, const HttpCall *call)
{
    CURL *handle = client->handle;

    curl.easy_reset(handle);
    configure_security(handle, call);
    curl.easy_setopt(handle, CURLOPT_URL, call->url);
    curl.easy_setopt(handle, CURLOPT_PATH_AS_IS, 1L);
    curl.easy_setopt(handle, CURLOPT_CUSTOMREQUEST, call->method);
    curl.easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
    curl.easy_setopt(handle, CURLOPT_CONNECTTIMEOUT, CONNECT_SECONDS);
    curl.easy_setopt(handle, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl.easy_setopt(handle, CURLOPT_LOW_SPEED_TIME, STALL_SECONDS);
    curl.easy_setopt(handle, CURLOPT_TIMEOUT, (long)call->timeout_seconds);
    curl.easy_setopt(handle, CURLOPT_WRITEFUNCTION, on_body);
    curl.easy_setopt(handle, CURLOPT_WRITEDATA, client);
    client->body_bytes_max = call->reply_bytes_max ? call->reply_bytes_max : RESPONSE_BYTES_MAX;
    curl.easy_setopt(handle, CURLOPT_NOPROGRESS, 0L);
    curl.easy_setopt(handle, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl.easy_setopt(handle, CURLOPT_XFERINFODATA, ctx);
    if (strcmp(call->method, "PUT") == 0 || strcmp(call->method, "POST") == 0) {
        curl.easy_setopt(handle, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)call->body.len);
        curl.easy_setopt(handle, CURLOPT_POSTFIELDS, call->body.len ? call->body.ptr : "");
    }
}

Status http_send(Ctx *ctx, HttpClient *client, const HttpCall *call, HttpReply *out)
{
    struct curl_slist *headers = NULL;

    for (size_t i = 0; i < HTTP_CALL_HEADERS_MAX && call->headers[i]; i++)
        headers = curl.slist_append(headers, call->headers[i]);
    configure(ctx, client, call);
    curl.easy_setopt(client->handle, CURLOPT_HTTPHEADER, headers);
    client->has_secret |= call->is_secret;
    strbuf_clear(&client->body);
    CURLcode code = curl.easy_perform(client->handle);
    curl.slist_free_all(headers);
    *out = (HttpReply){.has_timed_out = code == CURLE_OPERATION_TIMEDOUT, .body = STR("")};
    if (code == CURLE_OK) {
        curl.easy_getinfo(client->handle, CURLINFO_RESPONSE_CODE, &out->status);
        out->body = str_make(strbuf_c(&client->body), client->body.len);
    } else {
        out->failure = curl.easy_strerror(code);
    }
    return ctx_check_cancel(ctx);
}

const char *http_reply_header(HttpClient *client, const char *name)
{
    struct curl_header *header = NULL;

    return curl.easy_header(client->handle, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK
               ? header->value
               : "";
}

void http_call_add_header(HttpCall *call, const char *line)
{
    size_t count = 0;

    while (count < HTTP_CALL_HEADERS_MAX && call->headers[count])
        count++;
    ASSERT(count < HTTP_CALL_HEADERS_MAX);
    call->headers[count] = line;
}

bool http_is_transient(const HttpReply *reply)
{
    return reply->failure || reply->status == 408 || reply->status == 429 ||
           (reply->status >= 500 && reply->status != 501);
}

Status http_back_off(Ctx *ctx, int attempt)
{
    int64_t mean_ns = FIRST_BACKOFF_NS << (attempt - 1);
    Random random;

    random_seed_entropy(&random);
    return host_sleep_until(ctx, clock_mono_ns() + mean_ns / 2 +
                                     (int64_t)random_below(&random, (uint64_t)mean_ns));
}
