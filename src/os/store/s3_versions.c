// SPDX-License-Identifier: Apache-2.0
//
// A bucket with versioning keeps what is replaced or deleted, until each version is deleted by its
// id. An object's current version is never touched. Delete markers go last, since an older version
// would take their place. What the bucket's policy or Object Lock keeps is counted. See s3_int.h.
#include "os/store/s3_int.h"

#include "base/map.h"
#include "os/web/url.h"
#include "os/web/xml.h"

#include <stdlib.h>
#include <time.h>

/* Of one DeleteObjects request. */
#define BATCH_VERSIONS_MAX 1000u

typedef struct Version {
    const char *key, *id;
    uint64_t bytes;
    int64_t written_s;
} Version;
typedef ARRAY(Version) Versions;

typedef struct Sweep {
    S3Store *s3;
    Scope *scope;
    const char *prefix; /* with the store's */
    bool is_one_key;    /* the prefix is a whole key */
    bool is_forbidden;  /* the versions cannot be listed */
    Versions old, markers;
    StrMap *current; /* the keys that have an object */
    StrMap *kept;    /* the keys with a version that could not be deleted */
} Sweep;

static bool is_refusal(const HttpReply *response)
{
    return response->status == 403 || response->status == 405 || response->status == 501;
}

/* --- listing -------------------------------------------------------------------------------- */

static Status add_entries(Ctx *ctx, Sweep *self, const WebXml *first, Versions *out)
{
    Status st = OK;
    Scope *scratch = self->s3->scratch;

    for (const WebXml *at = first; at; at = web_xml_next(at)) {
        Version version = {.key = web_xml_text(self->scope, at, "Key"),
                           .id = web_xml_text(self->scope, at, "VersionId"),
                           .bytes = strtoull(web_xml_text(scratch, at, "Size"), NULL, 10)};
        bool is_latest = strcmp(web_xml_text(scratch, at, "IsLatest"), "false") != 0;
        struct tm fields = {0};

        TRY(scope_charge(ctx, self->scope,
                         strlen(version.key) + strlen(version.id) + 2 * sizeof version));
        if (strncmp(version.key, self->prefix, strlen(self->prefix) + self->is_one_key) != 0)
            continue;
        (void)strptime(web_xml_text(scratch, at, "LastModified"), "%Y-%m-%dT%H:%M:%S", &fields);
        version.written_s = MAX(timegm(&fields), 1);
        if (out == &self->old && is_latest)
            strmap_put(self->current, str_from(version.key), self);
        else
            array_push(self->scope, out, version);
    }
done:
    return st;
}

static void add_parameter(S3Store *s3, const char *name, const char *value)
{
    if (!*value)
        return;
    strbuf_printf(&s3->url, "%s=", name);
    web_append_encoded(&s3->url, str_from(value), false);
    strbuf_append_char(&s3->url, '&');
}

static Status list_versions(Ctx *ctx, Sweep *self)
{
    Status st = OK;
    S3Store *s3 = self->s3;
    const char *key = "", *id = "";
    HttpReply response;

    for (;;) {
        HttpCall request = {.method = "GET"};

        strbuf_clear(&s3->url);
        strbuf_printf(&s3->url, "/%s/?", s3->bucket);
        add_parameter(s3, "key-marker", key);
        add_parameter(s3, "prefix", self->prefix);
        add_parameter(s3, "version-id-marker", id);
        strbuf_append_c(&s3->url, "versions=");
        TRY(s3_exchange(ctx, s3, &request, &response));
        self->is_forbidden = is_refusal(&response);
        if (self->is_forbidden)
            break;
        if (response.status != 200)
            return s3_fail_response(ctx, s3, &request, &response);
        const WebXml *page = web_xml_parse(s3->scratch, response.body);
        TRY(add_entries(ctx, self, web_xml_find(page, "Version"), &self->old));
        TRY(add_entries(ctx, self, web_xml_find(page, "DeleteMarker"), &self->markers));
        if (strcmp(web_xml_text(s3->scratch, page, "IsTruncated"), "false") == 0)
            break;
        const char *next_key = web_xml_text(self->scope, page, "NextKeyMarker");
        const char *next_id = web_xml_text(self->scope, page, "NextVersionIdMarker");
        if (!*next_key || (strcmp(next_key, key) == 0 && strcmp(next_id, id) == 0))
            FAIL(ctx, E_IO, "the listing of versions in \"%s\" is incomplete", s3->store.location);
        key = next_key;
        id = next_id;
    }
done:
    return st;
}

/* --- deleting ------------------------------------------------------------------------------- */

/* No name that dbaspot writes needs escaping. */
static bool may_delete(const Sweep *self, const Version *version)
{
    return *version->id && !strpbrk(version->key, "&<>\r") && !strpbrk(version->id, "&<>\r") &&
           !strmap_get(self->kept, str_from(version->key));
}

static Status delete_batch(Ctx *ctx, Sweep *self, const Version *batch, uint32_t count)
{
    Status st = OK;
    S3Store *s3 = self->s3;
    StrBuf body = {0};
    HttpReply response;

    for (uint32_t i = 0; i < count; i++) {
        if (!may_delete(self, &batch[i])) {
            strmap_put(self->kept, str_from(batch[i].key), self);
            continue;
        }
        strbuf_printf(&body, "%s<Object><Key>%s</Key><VersionId>%s</VersionId></Object>",
                      body.len ? "" : "<Delete><Quiet>true</Quiet>", batch[i].key, batch[i].id);
    }
    if (body.len == 0)
        goto done;
    strbuf_append_c(&body, "</Delete>");
    HttpCall request = {.method = "POST", .body = strbuf_str(&body)};
    strbuf_clear(&s3->url);
    strbuf_printf(&s3->url, "/%s/?delete=", s3->bucket);
    TRY(s3_exchange(ctx, s3, &request, &response));
    for (uint32_t i = 0; is_refusal(&response) && i < count; i++)
        strmap_put(self->kept, str_from(batch[i].key), self);
    if (is_refusal(&response))
        goto done;
    const WebXml *result = web_xml_parse(s3->scratch, response.body);
    if (response.status != 200 || !web_xml_find(result, "DeleteResult"))
        TRY(s3_fail_response(ctx, s3, &request, &response));
    for (const WebXml *at = web_xml_find(result, "Error"); at; at = web_xml_next(at))
        strmap_put(self->kept, str_from(web_xml_text(self->scope, at, "Key")), self);
done:
    strbuf_free(&body);
    return st;
}

static Status delete_all(Ctx *ctx, Sweep *self, const Versions *versions)
{
    Status st = OK;

    for (uint32_t at = 0; st == OK && at < versions->count; at += BATCH_VERSIONS_MAX)
        st = delete_batch(ctx, self, versions->data + at,
                          MIN(versions->count - at, BATCH_VERSIONS_MAX));
    return st;
}

static Status sweep(Ctx *ctx, Sweep self, const char *name, bool deletes, StoreVersions *out)
{
    Status st = OK;

    self.scope = scope_open(NULL, "versions");
    self.prefix = scope_printf(self.scope, "%s%s", self.s3->prefix, name);
    self.current = strmap_new(self.scope);
    self.kept = strmap_new(self.scope);
    TRY(list_versions(ctx, &self));
    if (self.is_forbidden) {
        out->is_unknown = true;
        goto done;
    }
    if (deletes) {
        TRY(delete_all(ctx, &self, &self.old));
        TRY(delete_all(ctx, &self, &self.markers));
    }
    for (uint32_t i = 0; i < self.old.count; i++) {
        const Version *version = &self.old.data[i];

        if (deletes && !strmap_get(self.kept, str_from(version->key)))
            continue;
        out->count++;
        out->bytes += version->bytes;
        out->deleted_count += !strmap_get(self.current, str_from(version->key));
        if (out->oldest_s == 0 || version->written_s < out->oldest_s)
            out->oldest_s = version->written_s;
    }
done:
    scope_close(self.scope);
    return st;
}

Status s3_sweep_versions(Ctx *ctx, Store *store, const char *prefix, bool deletes,
                         StoreVersions *out)
{
    S3Store *s3 = (S3Store *)store;

    if (!s3->is_versioned && !(store->counts && store->counts->versioned))
        return OK;
    return sweep(ctx, (Sweep){.s3 = s3, .is_one_key = prefix[strlen(prefix) - 1] != '/'}, prefix,
                 deletes, out);
}

Status s3_erase_versions(Ctx *ctx, S3Store *s3, const char *name)
{
    return sweep(ctx, (Sweep){.s3 = s3, .is_one_key = true}, name, true, &(StoreVersions){0});
}
