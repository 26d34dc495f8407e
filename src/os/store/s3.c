// SPDX-License-Identifier: Apache-2.0
//
// An S3 prefix as an object store: ranged reads, multipart uploads, paged listings. S3 has no
// locks, so a lock is a lease object with an expiry time: a process writes its own, then looks for
// conflicting ones. See store.h.
#include "os/store/s3_int.h"

#include "os/aws/aws.h"
#include "os/clock.h"
#include "os/crypto.h"
#include "os/random.h"
#include "os/web/url.h"
#include "os/web/xml.h"

#include <stdio.h>
#include <stdlib.h>

/* Some services demand parts of one size. But an upload has at most 10,000, so after EQUAL_PARTS
   they grow by PART_BYTES every PARTS_PER_STEP. */
#define PART_BYTES              ((size_t)8 << 20)
#define EQUAL_PARTS             8000u
#define PARTS_PER_STEP          16u
#define ATTEMPTS_MAX            7
#define BEST_EFFORT_SECONDS     3
/* A few requests take far longer than the rest. Amazon advises a new attempt after 2 s. */
#define PATIENCE_SECONDS_MIN    2
#define PATIENCE_SECONDS_MAX    16
#define URGENT_BYTES_PER_SECOND ((size_t)2 << 20)
#define LEASE_SECONDS           600
#define RENEW_SECONDS           60
#define LEASE_FOLDER            "leases"
#define BUCKET_LETTERS          "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._"

static void address(S3Store *s3, const char *name)
{
    strbuf_clear(&s3->url);
    strbuf_printf(&s3->url, "/%s/", s3->bucket);
    web_append_encoded(&s3->url, str_from(s3->prefix), true);
    web_append_encoded(&s3->url, str_from(name), true);
}

/* The region that a refusal says the bucket is in, if that is another one; else empty. */
static Str other_region(const S3Store *s3, const HttpReply *response)
{
    if (response->status != 301 && response->status != 307 && response->status != 400)
        return STR("");
    Str region = str_from(http_reply_header(s3->http, "x-amz-bucket-region"));
    if (region.len == 0)
        region = web_xml_element(s3->scratch, response->body, "Region");
    return aws_is_region(region) && region.len < REGION_SIZE && !str_is(region, s3->region)
               ? region
               : STR("");
}

Status s3_fail_response(Ctx *ctx, const S3Store *s3, const HttpCall *request,
                        const HttpReply *response)
{
    Str code = web_xml_element(s3->scratch, response->body, "Code");
    Str message = web_xml_element(s3->scratch, response->body, "Message");
    const char *region = http_reply_header(s3->http, "x-amz-bucket-region");
    bool names_region = response->status / 100 == 3 && *region;
    Status st =
        error_raise(ctx, E_IO, "%s %s failed: HTTP %ld %.*s%s%s", request->method, request->url,
                    response->status, (int)code.len, code.ptr,
                    names_region ? ": the bucket is in region " : "", names_region ? region : "");

    if (message.len)
        error_detail(ctx, "%.*s", (int)message.len, message.ptr);
    return st;
}

/* A bucket with Object Lock demands this checksum. Without MD5, as in FIPS mode, it is left out. */
static void describe_body(S3Store *s3, HttpCall *request)
{
    uint8_t digest[DIGEST_BYTES_MAX];
    size_t count = 0;
    StrBuf text = {0};
    Ctx ctx = {0};

    http_call_add_header(request, "content-type: application/octet-stream");
    if (request->body.len && crypto_digest(&ctx, DIGEST_MD5, request->body, digest, &count) == OK) {
        crypto_base64_append(&text, str_make((const char *)digest, count));
        http_call_add_header(request,
                             scope_printf(s3->scratch, "content-md5: %s", strbuf_c(&text)));
    }
    strbuf_free(&text);
    ctx_free(&ctx);
}

Status s3_exchange(Ctx *ctx, S3Store *s3, HttpCall *request, HttpReply *out)
{
    Status st = OK;

    scope_reset(s3->scratch);
    if (strcmp(request->method, "PUT") == 0 || strcmp(request->method, "POST") == 0)
        describe_body(s3, request);
    for (bool has_moved = false;; has_moved = true) {
        request->url =
            scope_printf(s3->scratch, "%s%s",
                         s3->endpoint ? s3->endpoint : aws_endpoint(s3->scratch, "s3", s3->region),
                         strbuf_c(&s3->url));
        TRY(aws_send(ctx, s3->http,
                     &(AwsRequest){.call = *request,
                                   .service = "s3",
                                   .region = s3->region,
                                   .attempts_max = request->timeout_seconds ? 1 : ATTEMPTS_MAX},
                     out));
        if (out->failure)
            FAIL(ctx, E_IO, "%s %s failed: %s", request->method, request->url, out->failure);
        if (!http_is_transient(out))
            store_count(&s3->store, request->body.len, out->body.len);
        if (*http_reply_header(s3->http, "x-amz-version-id")) {
            s3->is_versioned = true;
            if (s3->store.counts)
                s3->store.counts->versioned++;
        }
        Str region = other_region(s3, out);
        if (has_moved || region.len == 0)
            break;
        snprintf(s3->region, sizeof s3->region, "%.*s", (int)region.len, region.ptr);
    }
done:
    return st;
}

/* One attempt, with a time limit that follows the store's speed. A timeout closes the connection,
   so the next attempt takes another way. */
static Status exchange_soon(Ctx *ctx, S3Store *s3, HttpCall *request, HttpReply *out)
{
    int64_t start_ns = clock_mono_ns();

    *out = (HttpReply){0};
    request->timeout_seconds = s3->patience_s + (int)(request->body.len / URGENT_BYTES_PER_SECOND);
    Status st = s3_exchange(ctx, s3, request, out);
    int64_t twice_s = 2 * (clock_mono_ns() - start_ns) / 1000000000 + 1;
    s3->patience_s = (int)MIN(MAX(twice_s, PATIENCE_SECONDS_MIN), PATIENCE_SECONDS_MAX);
    return st;
}

/* For a request that can be repeated: after that attempt, it gets the usual ones. */
static Status exchange_urgently(Ctx *ctx, S3Store *s3, HttpCall *request, HttpReply *out)
{
    const HttpCall patient = *request;
    Status st = exchange_soon(ctx, s3, request, out);

    if (st == OK ? out->status / 100 == 2 || out->status == 404 : !out->failure)
        return st;
    error_clear(ctx);
    *request = patient;
    return s3_exchange(ctx, s3, request, out);
}

/* A response must have the element `expected`, unless that is NULL: S3 reports some failures with
   status 200. */
static Status perform(Ctx *ctx, S3Store *s3, HttpCall request, const char *expected, HttpReply *out)
{
    Status st = s3_exchange(ctx, s3, &request, out);

    if (st == OK && (out->status / 100 != 2 ||
                     (expected && !web_xml_element(s3->scratch, out->body, expected).len)))
        return s3_fail_response(ctx, s3, &request, out);
    return st;
}

static void delete_quietly(S3Store *s3)
{
    HttpReply response;
    Ctx ctx;

    ctx_init(&ctx);
    if (perform(&ctx, s3, (HttpCall){.method = "DELETE", .timeout_seconds = BEST_EFFORT_SECONDS},
                NULL, &response) != OK)
        error_clear(&ctx);
    ctx_free(&ctx);
}

static bool is_missing(const S3Store *s3, const HttpReply *response)
{
    return response->status == 404 &&
           !str_is(web_xml_element(s3->scratch, response->body, "Code"), "NoSuchBucket");
}

Status s3_store_get(Ctx *ctx, Store *store, const StoreObject *object, uint64_t offset,
                    size_t bytes, StrBuf *out)
{
    Status st = OK;
    S3Store *s3 = (S3Store *)store;
    unsigned long long first = offset;
    StrBuf condition = {0};
    HttpReply response;
    char range[64];

    snprintf(range, sizeof range, "range: bytes=%llu-%llu", first, first + bytes - 1);
    HttpCall request = {.method = "GET", .headers = {range}};
    if (object->etag) {
        strbuf_printf(&condition, "if-match: \"%s\"", object->etag);
        http_call_add_header(&request, strbuf_c(&condition));
    }
    address(s3, object->key);
    TRY(s3_exchange(ctx, s3, &request, &response));
    if (response.status == 206 || (response.status == 200 && offset == 0)) {
        strbuf_append(out, response.body.ptr, MIN(response.body.len, bytes));
    } else if (is_missing(s3, &response)) {
        st = store_fail_missing(ctx, store, object->key);
    } else if (response.status == 412 || (response.status == 416 && offset < object->bytes)) {
        st = error_raise(ctx, E_IO, "the object \"%s/%s\" has changed while it was being read",
                         store->location, object->key);
        error_hint(ctx, "Run the statement again.");
    } else if (response.status != 416) { /* the range starts past the end */
        st = s3_fail_response(ctx, s3, &request, &response);
    }
done:
    strbuf_free(&condition);
    return st;
}

static Status get(Ctx *ctx, Store *store, const char *name, uint64_t offset, size_t bytes,
                  StrBuf *out)
{
    return s3_store_get(ctx, store, &(StoreObject){.key = name}, offset, bytes, out);
}

/* --- writing -------------------------------------------------------------------------------- */

static Status begin_upload(Ctx *ctx, S3Store *s3, const char *name)
{
    Status st = OK;
    HttpReply response;

    address(s3, name);
    strbuf_append_c(&s3->url, "?uploads=");
    TRY(perform(ctx, s3, (HttpCall){.method = "POST"}, "UploadId", &response));
    web_append_encoded(&s3->upload_id, web_xml_element(s3->scratch, response.body, "UploadId"),
                       false);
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

static size_t next_part_bytes(const S3Store *s3)
{
    return PART_BYTES * (1 + (MAX(s3->parts_count, EQUAL_PARTS) - EQUAL_PARTS) / PARTS_PER_STEP);
}

static Status put_part(Ctx *ctx, S3Store *s3, const char *name)
{
    Status st = OK;
    HttpReply response;

    if (s3->parts_count == 0)
        TRY(begin_upload(ctx, s3, name));
    address_upload(s3, ++s3->parts_count);
    TRY(perform(ctx, s3, (HttpCall){.method = "PUT", .body = strbuf_str(&s3->pending)}, NULL,
                &response));
    strbuf_printf(&s3->parts, "<Part><PartNumber>%u</PartNumber><ETag>%s</ETag></Part>",
                  s3->parts_count, http_reply_header(s3->http, "ETag"));
    strbuf_clear(&s3->pending);
done:
    return st;
}

static Status put(Ctx *ctx, Store *store, const char *name, Str bytes, bool last)
{
    Status st = OK;
    S3Store *s3 = (S3Store *)store;
    HttpReply response;

    while (s3->pending.len + bytes.len > next_part_bytes(s3)) {
        size_t room = next_part_bytes(s3) - s3->pending.len;

        strbuf_append(&s3->pending, bytes.ptr, room);
        bytes = str_make(bytes.ptr + room, bytes.len - room);
        TRY(put_part(ctx, s3, name));
    }
    strbuf_append_str(&s3->pending, bytes);
    if (!last)
        return OK;
    if (s3->parts_count == 0) {
        HttpCall request = {.method = "PUT", .body = strbuf_str(&s3->pending)};

        address(s3, name);
        forget_upload(s3);
        if (!store->is_urgent)
            return perform(ctx, s3, request, NULL, &response);
        TRY(exchange_urgently(ctx, s3, &request, &response));
        return response.status / 100 == 2 ? OK : s3_fail_response(ctx, s3, &request, &response);
    }
    TRY(put_part(ctx, s3, name));
    strbuf_append_c(&s3->parts, "</CompleteMultipartUpload>");
    address_upload(s3, 0);
    TRY(perform(ctx, s3, (HttpCall){.method = "POST", .body = strbuf_str(&s3->parts)}, "ETag",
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
    HttpReply response;

    address(s3, name);
    Status st = perform(ctx, s3, (HttpCall){.method = "DELETE"}, NULL, &response);
    if (st == OK && *http_reply_header(s3->http, "x-amz-version-id")) /* of a delete marker */
        return s3_erase_versions(ctx, s3, name);
    return st;
}

/* --- conditional writes --------------------------------------------------------------------- */

static Status take_tag(Ctx *ctx, S3Store *s3, const char *name, StoreTag *out)
{
    const char *etag = http_reply_header(s3->http, "ETag");

    if (!*etag || strlen(etag) >= sizeof out->text)
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED, "\"%s/%s\" has no usable ETag",
                           s3->store.location, name);
    snprintf(out->text, sizeof out->text, "%s", etag);
    return OK;
}

static Status get_tagged(Ctx *ctx, Store *store, const char *name, StrBuf *out, StoreTag *tag)
{
    Status st = OK;
    S3Store *s3 = (S3Store *)store;
    HttpCall request = {.method = "GET"};
    HttpReply response;

    *tag = (StoreTag){0};
    address(s3, name);
    TRY(exchange_urgently(ctx, s3, &request, &response));
    if (is_missing(s3, &response))
        return OK;
    if (response.status != 200)
        return s3_fail_response(ctx, s3, &request, &response);
    TRY(take_tag(ctx, s3, name, tag));
    strbuf_append_str(out, response.body);
done:
    return st;
}

static Status put_if(Ctx *ctx, Store *store, const char *name, Str bytes, StoreTag *tag,
                     bool *is_written)
{
    Status st = OK;
    S3Store *s3 = (S3Store *)store;
    char condition[sizeof tag->text + 16] = "if-none-match: *";
    HttpCall request = {.method = "PUT", .headers = {condition}, .body = bytes};
    HttpReply response;

    *is_written = false;
    if (*tag->text)
        snprintf(condition, sizeof condition, "if-match: %s", tag->text);
    address(s3, name);
    TRY(exchange_soon(ctx, s3, &request, &response));
    /* 409 means only that another request overlapped, so it is an error that can be retried. */
    if (response.status == 412 || (*tag->text && is_missing(s3, &response)))
        return OK;
    if (response.status == 429 && store->counts)
        store->counts->throttled++;
    if (response.status == 501)
        FAIL(ctx, E_FEATURE_NOT_SUPPORTED, "\"%s\" does not support conditional writes",
             store->location);
    if (response.status / 100 != 2)
        return s3_fail_response(ctx, s3, &request, &response);
    TRY(take_tag(ctx, s3, name, tag));
    *is_written = true;
done:
    return st;
}

/* --- listing and locking -------------------------------------------------------------------- */

static StoreObject read_object(Scope *scope, const WebXml *entry)
{
    char *etag = web_xml_text(scope, entry, "ETag");

    etag += *etag == '"';
    size_t length = strcspn(etag, "\"\r\n");
    bool is_strong = length > 0 && strncmp(etag, "W/", 2) != 0;
    etag[length] = '\0';
    return (StoreObject){web_xml_text(scope, entry, "Key"),
                         strtoull(web_xml_text(scope, entry, "Size"), NULL, 10),
                         is_strong ? etag : NULL};
}

Status s3_store_list(Ctx *ctx, Scope *scope, Store *store, Str prefix, bool recursive,
                     StoreObjects *out)
{
    Status st = OK;
    S3Store *s3 = (S3Store *)store;
    Str token = {0};
    HttpReply response;

    for (;;) {
        strbuf_clear(&s3->url);
        strbuf_printf(&s3->url, "/%s/?", s3->bucket);
        if (token.len) {
            strbuf_append_c(&s3->url, "continuation-token=");
            web_append_encoded(&s3->url, token, false);
            strbuf_append_char(&s3->url, '&');
        }
        strbuf_printf(&s3->url, "%slist-type=2&prefix=", recursive ? "" : "delimiter=%2F&");
        web_append_encoded(&s3->url, prefix, false);
        TRY(perform(ctx, s3, (HttpCall){.method = "GET"}, NULL, &response));
        const WebXml *page = web_xml_parse(s3->scratch, response.body);
        Str is_truncated = str_from(web_xml_text(s3->scratch, page, "IsTruncated"));
        if (is_truncated.len == 0)
            FAIL(ctx, E_IO, "the listing of \"%s\" is malformed", store->location);
        for (const WebXml *at = web_xml_find(page, "Contents"); at; at = web_xml_next(at)) {
            StoreObject object = read_object(scope, at);

            TRY(scope_charge(ctx, scope,
                             strlen(object.key) + str_from(object.etag).len + 2 * sizeof object));
            if (strncmp(object.key, prefix.ptr, prefix.len) == 0)
                array_push(scope, out, object);
        }
        if (!str_is(is_truncated, "true"))
            break;
        Str next = str_from(web_xml_text(scope, page, "NextContinuationToken"));
        if (next.len == 0 || str_equal(next, token))
            FAIL(ctx, E_IO, "the listing of \"%s\" is incomplete", store->location);
        token = next;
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

static Status list_tree(Ctx *ctx, Scope *scope, Store *store, const char *folder, StoreObjects *out)
{
    const char *prefix = ((S3Store *)store)->prefix;
    uint32_t first = out->count;
    Status st = s3_store_list(
        ctx, scope, store,
        str_from(scope_printf(scope, "%s%s%s", prefix, folder, *folder ? "/" : "")), true, out);

    for (uint32_t i = first; i < out->count; i++)
        out->data[i].key += strlen(prefix);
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
    scope_close(s3->scratch);
    strbuf_free(&s3->url);
    strbuf_free(&s3->pending);
    strbuf_free(&s3->upload_name);
    strbuf_free(&s3->upload_id);
    strbuf_free(&s3->parts);
}

/* A lack of credentials is reported at once. A source that is down is asked again by each request.
 */
static Status check_credentials(Ctx *ctx, S3Store *s3)
{
    AwsCredentials credentials;
    Status st = aws_credentials(ctx, s3->scratch, NULL, &credentials);

    if (st != E_IO)
        return st;
    error_clear(ctx);
    return OK;
}

Status s3_store_open(Ctx *ctx, Scope *scope, const char *path, Store **out)
{
    static const StoreOps ops = {get,  put,        discard, list,      erase,
                                 lock, get_tagged, put_if,  list_tree, s3_sweep_versions,
                                 NULL};
    Status st = OK;
    S3Store *s3 = scope_new(scope, S3Store);
    const char *region = aws_region(scope), *endpoint = aws_configured_endpoint(scope, "s3");
    int bucket = (int)strspn(path, BUCKET_LETTERS);
    const char *whole = scope_printf(scope, "/%s/", path);

    if (bucket == 0 || (path[bucket] && path[bucket] != '/'))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "invalid S3 bucket name");
    /* URL normalization would change such keys, and XML would escape them in listings. */
    if (strpbrk(path, "&<>'\"\t\r\n") || strstr(whole, "//") || strstr(whole, "/./") ||
        strstr(whole, "/../"))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "an S3 prefix must not contain & < > ' \" or an empty, . or .. component");
    if (endpoint && strchr(endpoint, '@'))
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "the S3 endpoint must not contain credentials");
    s3->store.ops = &ops;
    s3->prefix = whole + bucket + 2;
    s3->endpoint = endpoint;
    s3->patience_s = PATIENCE_SECONDS_MIN;
    s3->bucket = scope_strndup(scope, path, (size_t)bucket);
    snprintf(s3->region, sizeof s3->region, "%s", region ? region : "us-east-1");
    TRY(http_open(ctx, scope, &s3->http));
    s3->scratch = scope_open(NULL, "S3 request"); /* a child would close before `release` runs */
    scope_defer(scope, release, s3);
    TRY(check_credentials(ctx, s3));
    *out = &s3->store;
done:
    return st;
}
