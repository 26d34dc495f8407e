// SPDX-License-Identifier: Apache-2.0
//
// An S3 prefix as an object store: ranged reads, multipart uploads, paged listings. S3 has no
// locks, so a lock is a lease object with an expiry time: a process writes its own, then looks for
// conflicting ones. See store.h.
#include "os/clock.h"
#include "os/host.h"
#include "os/random.h"
#include "os/store/http.h"
#include "os/store/store.h"

#include <stdio.h>
#include <stdlib.h>

/* An upload has at most 10,000 parts, so they grow by this much every PARTS_PER_STEP. */
#define PART_BYTES     ((size_t)8 << 20)
#define PARTS_PER_STEP 500u
#define LEASE_SECONDS  600
#define RENEW_SECONDS  60
#define LEASE_FOLDER   "leases"
#define LEASE_SIZE     64
#define BUCKET_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._"

typedef struct S3Store {
    Store store; /* first */
    HttpClient *http;
    const char *bucket_url;
    const char *prefix;            /* empty, or ends with a slash */
    StrBuf url;                    /* of the request being made */
    StrBuf pending;                /* bytes of the object being written that are not uploaded yet */
    StrBuf upload_name, upload_id; /* of a multipart upload; the id is percent-encoded */
    StrBuf parts;                  /* its completion request so far */
    uint32_t parts_count;
    char lease[LEASE_SIZE]; /* "leases/EXPIRY-MODE-RANDOM"; empty: none */
    int64_t leased_s;
} S3Store;

static void append_encoded(StrBuf *out, Str text, bool keeps_slashes)
{
    for (size_t i = 0; i < text.len; i++) {
        char c = text.ptr[i];

        if ((c && strchr(BUCKET_LETTERS "~", c)) || (c == '/' && keeps_slashes))
            strbuf_append_char(out, c);
        else
            strbuf_printf(out, "%%%02X", (unsigned char)c);
    }
}

/* The text of the next <tag> element, which *rest then follows; ptr NULL: there is none. */
static Str next_element(Str *rest, const char *tag)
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

static Str element(Str document, const char *tag)
{
    Str text = next_element(&document, tag);

    return text.ptr ? text : STR("");
}

static void address(S3Store *s3, const char *name)
{
    strbuf_clear(&s3->url);
    strbuf_printf(&s3->url, "%s/", s3->bucket_url);
    append_encoded(&s3->url, str_from(s3->prefix), true);
    append_encoded(&s3->url, str_from(name), true);
}

static Status fail_response(Ctx *ctx, const HttpRequest *request, const HttpResponse *response)
{
    Str code = element(response->body, "Code"), message = element(response->body, "Message");
    Status st = error_raise(ctx, E_IO, "%s %s failed: HTTP %ld %.*s", request->method, request->url,
                            response->status, (int)code.len, code.ptr);

    if (message.len)
        error_detail(ctx, "%.*s", (int)message.len, message.ptr);
    return st;
}

/* Sends it to s3->url. A response must have the element `expected`, unless that is NULL: S3 reports
   some failures with status 200. */
static Status perform(Ctx *ctx, S3Store *s3, HttpRequest request, const char *expected,
                      HttpResponse *out)
{
    request.url = strbuf_c(&s3->url);
    Status st = http_request(ctx, s3->http, &request, out);

    if (st == OK && (out->status / 100 != 2 || (expected && !element(out->body, expected).len)))
        return fail_response(ctx, &request, out);
    return st;
}

static void delete_quietly(S3Store *s3)
{
    HttpResponse response;
    Ctx ctx;

    ctx_init(&ctx);
    if (perform(&ctx, s3, (HttpRequest){.method = "DELETE", .best_effort = true}, NULL,
                &response) != OK)
        error_clear(&ctx);
    ctx_free(&ctx);
}

static Status get(Ctx *ctx, Store *store, const char *name, uint64_t offset, size_t bytes,
                  StrBuf *out)
{
    Status st = OK;
    S3Store *s3 = (S3Store *)store;
    unsigned long long first = offset;
    HttpResponse response;
    char range[48];

    snprintf(range, sizeof range, "%llu-%llu", first, first + bytes - 1);
    address(s3, name);
    HttpRequest request = {.method = "GET", .url = strbuf_c(&s3->url), .range = range};
    TRY(http_request(ctx, s3->http, &request, &response));
    if (response.status == 206 || (response.status == 200 && offset == 0))
        strbuf_append(out, response.body.ptr, MIN(response.body.len, bytes));
    else if (response.status == 404 && !str_is(element(response.body, "Code"), "NoSuchBucket"))
        st = store_fail_missing(ctx, store, name);
    else if (response.status != 416) /* the range starts past the end */
        st = fail_response(ctx, &request, &response);
done:
    return st;
}

/* --- writing -------------------------------------------------------------------------------- */

static Status begin_upload(Ctx *ctx, S3Store *s3, const char *name)
{
    Status st = OK;
    HttpResponse response;

    address(s3, name);
    strbuf_append_c(&s3->url, "?uploads=");
    TRY(perform(ctx, s3, (HttpRequest){.method = "POST"}, "UploadId", &response));
    append_encoded(&s3->upload_id, element(response.body, "UploadId"), false);
    strbuf_append_c(&s3->upload_name, name);
    strbuf_append_c(&s3->parts, "<CompleteMultipartUpload>");
done:
    return st;
}

/* `part` 0: the upload as a whole. */
static void address_upload(S3Store *s3, uint32_t part)
{
    address(s3, strbuf_c(&s3->upload_name));
    strbuf_append_char(&s3->url, '?');
    if (part)
        strbuf_printf(&s3->url, "partNumber=%u&", part);
    strbuf_printf(&s3->url, "uploadId=%s", strbuf_c(&s3->upload_id));
}

static void forget_upload(S3Store *s3)
{
    strbuf_clear(&s3->pending);
    strbuf_clear(&s3->upload_name);
    strbuf_clear(&s3->upload_id);
    strbuf_clear(&s3->parts);
    s3->parts_count = 0;
}

static Status put(Ctx *ctx, Store *store, const char *name, Str bytes, bool last)
{
    Status st = OK;
    S3Store *s3 = (S3Store *)store;
    HttpResponse response;

    strbuf_append_str(&s3->pending, bytes);
    HttpRequest request = {.method = "PUT", .body = strbuf_str(&s3->pending)};
    if (!last && s3->pending.len < PART_BYTES * (1 + s3->parts_count / PARTS_PER_STEP))
        return OK;
    if (last && s3->parts_count == 0) {
        address(s3, name);
        forget_upload(s3);
        return perform(ctx, s3, request, NULL, &response);
    }
    if (s3->parts_count == 0)
        TRY(begin_upload(ctx, s3, name));
    address_upload(s3, ++s3->parts_count);
    TRY(perform(ctx, s3, request, NULL, &response));
    strbuf_printf(&s3->parts, "<Part><PartNumber>%u</PartNumber><ETag>%s</ETag></Part>",
                  s3->parts_count, response.etag.ptr);
    strbuf_clear(&s3->pending);
    if (!last)
        goto done;
    strbuf_append_c(&s3->parts, "</CompleteMultipartUpload>");
    address_upload(s3, 0);
    TRY(perform(ctx, s3, (HttpRequest){.method = "POST", .body = strbuf_str(&s3->parts)}, "ETag",
                &response));
    forget_upload(s3);
done:
    return st;
}

static void discard(Store *store)
{
    S3Store *s3 = (S3Store *)store;

    if (s3->upload_id.len) {
        address_upload(s3, 0);
        delete_quietly(s3);
    }
    forget_upload(s3);
}

static Status erase(Ctx *ctx, Store *store, const char *name)
{
    S3Store *s3 = (S3Store *)store;
    HttpResponse response;

    address(s3, name);
    return perform(ctx, s3, (HttpRequest){.method = "DELETE"}, NULL, &response);
}

/* --- listing and locking -------------------------------------------------------------------- */

/* Replaces the XML entities that S3 writes in keys. */
static char *unescape_key(Scope *scope, Str text)
{
    static const char *const entities[] = {"&&amp;",  "<&lt;",   ">&gt;", "\"&quot;",
                                           "'&apos;", "\"&#34;", "'&#39;"};
    char *key = str_to_c(scope, text);

    for (char *at = key; (at = strchr(at, '&')); at++) {
        for (size_t i = 0; i < ARRAY_COUNT(entities); i++) {
            const char *entity = entities[i] + 1;
            size_t length = strlen(entity);
            if (strncmp(at, entity, length) != 0)
                continue;
            *at = entities[i][0];
            memmove(at + 1, at + length, strlen(at + length) + 1);
            break;
        }
    }
    return key;
}

Status s3_store_list(Ctx *ctx, Scope *scope, Store *store, Str prefix, bool recursive,
                     StoreObjects *out)
{
    Status st = OK;
    S3Store *s3 = (S3Store *)store;
    Str token = {0};
    HttpResponse response;

    for (;;) {
        strbuf_clear(&s3->url);
        strbuf_printf(&s3->url, "%s/?", s3->bucket_url);
        if (token.len) {
            strbuf_append_c(&s3->url, "continuation-token=");
            append_encoded(&s3->url, token, false);
            strbuf_append_char(&s3->url, '&');
        }
        strbuf_printf(&s3->url, "%slist-type=2&prefix=", recursive ? "" : "delimiter=%2F&");
        append_encoded(&s3->url, prefix, false);
        TRY(perform(ctx, s3, (HttpRequest){.method = "GET"}, "IsTruncated", &response));
        for (Str rest = response.body, key; (key = next_element(&rest, "Key")).ptr;) {
            TRY(scope_charge(ctx, scope, key.len + 2 * sizeof(StoreObject)));
            StoreObject object = {unescape_key(scope, key),
                                  strtoull(element(rest, "Size").ptr, NULL, 10)};
            if (strncmp(object.key, prefix.ptr, prefix.len) == 0)
                array_push(scope, out, object);
        }
        if (!str_is(element(response.body, "IsTruncated"), "true"))
            break;
        Str next = element(response.body, "NextContinuationToken");
        if (next.len == 0 || str_equal(next, token))
            FAIL(ctx, E_IO, "the listing of \"%s\" is incomplete", store->location);
        token = str_copy(scope, next);
    }
done:
    return st;
}

static Status list(Ctx *ctx, Scope *scope, Store *store, const char *folder, StoreNames *out)
{
    Str prefix = str_from(scope_printf(scope, "%s%s/", ((S3Store *)store)->prefix, folder));
    StoreObjects objects = {0};
    Status st = s3_store_list(ctx, scope, store, prefix, false, &objects);

    for (uint32_t i = 0; i < objects.count; i++) {
        if (objects.data[i].key[prefix.len])
            array_push(scope, out, objects.data[i].key + prefix.len);
    }
    return st;
}

static Status check_leases(Ctx *ctx, S3Store *s3, bool exclusive)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "leases");
    StoreNames names = {0};

    TRY(list(ctx, scope, &s3->store, LEASE_FOLDER, &names));
    for (uint32_t i = 0; i < names.count; i++) {
        const char *name = scope_printf(scope, LEASE_FOLDER "/%s", names.data[i]);
        long long expiry_s = strtoll(names.data[i], NULL, 10);
        bool excludes = strstr(name, "-exclusive-") != NULL;

        if (strcmp(name, s3->lease) == 0 || !(excludes || strstr(name, "-shared-")))
            continue;
        if (expiry_s < s3->leased_s) {
            address(s3, name);
            delete_quietly(s3);
        } else if (exclusive || excludes) {
            st = store_fail_locked(ctx, &s3->store);
            error_hint(ctx, "If it was killed, its lease expires in %lld s.",
                       expiry_s - s3->leased_s);
            break;
        }
    }
done:
    scope_close(scope);
    return st;
}

static void drop_lease(S3Store *s3)
{
    if (!s3->lease[0])
        return;
    address(s3, s3->lease);
    delete_quietly(s3);
}

static Status lock(Ctx *ctx, Store *store, bool exclusive)
{
    Status st = OK;
    S3Store *s3 = (S3Store *)store;
    int64_t now_s = clock_wall_us() / 1000000;
    bool renews = s3->lease[0] != '\0';
    unsigned long long unique = 0;
    char name[LEASE_SIZE] = "";

    if (renews && now_s < s3->leased_s + RENEW_SECONDS)
        return OK;
    if (renews && now_s > s3->leased_s + LEASE_SECONDS / 2) /* the rest allows for clock skew */
        FAIL(ctx, E_OBJECT_IN_USE, "the lease on \"%s\" has expired", store->location);
    TRY(random_entropy(ctx, &unique, sizeof unique));
    snprintf(name, sizeof name, LEASE_FOLDER "/%lld-%s-%016llx", (long long)now_s + LEASE_SECONDS,
             exclusive ? "exclusive" : "shared", unique);
    TRY(put(ctx, store, name, STR("\n"), true));
    drop_lease(s3);
    memcpy(s3->lease, name, sizeof name);
    s3->leased_s = now_s;
    if (!renews)
        TRY(check_leases(ctx, s3, exclusive));
done:
    return st;
}

/* --- opening -------------------------------------------------------------------------------- */

static void release(void *arg)
{
    S3Store *s3 = arg;

    discard(&s3->store);
    drop_lease(s3);
    strbuf_free(&s3->url);
    strbuf_free(&s3->pending);
    strbuf_free(&s3->upload_name);
    strbuf_free(&s3->upload_id);
    strbuf_free(&s3->parts);
}

static const char *variable(const char *name, const char *alternative, const char *otherwise)
{
    const char *value = host_variable(name);

    value = value ? value : host_variable(alternative);
    return value ? value : otherwise;
}

Status s3_store_open(Ctx *ctx, Scope *scope, const char *path, Store **out)
{
    static const StoreOps ops = {get, put, discard, list, erase, lock};
    Status st = OK;
    S3Store *s3 = scope_new(scope, S3Store);
    const char *region = variable("AWS_REGION", "AWS_DEFAULT_REGION", "us-east-1");
    const char *endpoint = variable("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL",
                                    scope_printf(scope, "https://s3.%s.amazonaws.com", region));
    int bucket = (int)strspn(path, BUCKET_LETTERS);
    const char *whole = scope_printf(scope, "/%s/", path);

    if (bucket == 0 || (path[bucket] && path[bucket] != '/'))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "invalid S3 bucket name");
    /* URL normalization would change such keys, and XML would escape them in listings. */
    if (strpbrk(path, "&<>'\"\t\r\n") || strstr(whole, "//") || strstr(whole, "/./") ||
        strstr(whole, "/../"))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "an S3 prefix must not contain & < > ' \" or an empty, . or .. component");
    if (strchr(endpoint, '@'))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "the S3 endpoint must not contain credentials");
    s3->store.ops = &ops;
    s3->prefix = whole + bucket + 2;
    s3->bucket_url = scope_printf(scope, "%s%s%.*s", endpoint,
                                  endpoint[strlen(endpoint) - 1] == '/' ? "" : "/", bucket, path);
    TRY(http_open(ctx, scope, region, &s3->http));
    scope_defer(scope, release, s3);
    *out = &s3->store;
done:
    return st;
}
