// SPDX-License-Identifier: Apache-2.0
//
// An S3 object is a File whose reads are ranged GET requests. Patterns are matched against a
// listing of their literal prefix, which also gives the sizes, and the versions that the reads
// insist on.
#include "os/store/external.h"

#include "os/store/store.h"

#include <errno.h>

#define SCHEME            "s3://"
#define REQUEST_BYTES_MIN ((size_t)256 << 10)
#define REQUEST_BYTES_MAX ((size_t)8 << 20)

typedef struct ObjectFile {
    File file;
    Scope *scope;
    Ctx *ctx; /* gets the details that an errno cannot carry */
    Store *bucket;
    StoreObject object;
    uint64_t window_offset;
    StrBuf window; /* the last response */
} ObjectFile;

static bool is_url(const char *path)
{
    return strncmp(path, SCHEME, strlen(SCHEME)) == 0;
}

static Status open_bucket(Ctx *ctx, Scope *scope, const char *url, Store **out, const char **key)
{
    size_t length = strlen(SCHEME) + strcspn(url + strlen(SCHEME), "/");

    *key = url + length + (url[length] != 0);
    if (length == strlen(SCHEME))
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "invalid S3 bucket name");
    return store_open(ctx, scope, scope_strndup(scope, url, length), out);
}

static GlobMatch match_of(Scope *scope, Str path, size_t literal_bytes, const StoreObject *object)
{
    return (GlobMatch){.path = str_to_c(scope, path),
                       .literal_bytes = MIN(literal_bytes, path.len),
                       .bytes = object->bytes,
                       .etag = object->etag ? scope_strdup(scope, object->etag) : NULL};
}

static Status expand_url(Ctx *ctx, Scope *scope, const char *url, GlobMatches *out)
{
    Status st = OK;
    Scope *listing = scope_open(scope, "listing"), *scratch = scope_open(listing, "match");
    StoreObjects objects = {0};
    const char *pattern;
    Store *bucket = NULL;

    TRY(open_bucket(ctx, listing, url, &bucket, &pattern));
    size_t literal = strcspn(pattern, "*?[");
    TRY(s3_store_list(ctx, listing, bucket, str_make(pattern, literal), true, &objects));
    if (pattern[literal] == 0) /* an object, or a folder of them */
        pattern = scope_printf(listing, "%s%s**", pattern,
                               literal && pattern[literal - 1] != '/' ? "/" : "");
    size_t spelled = strcspn(pattern, "*?[");
    while (spelled > 0 && pattern[spelled - 1] != '/')
        spelled--;
    for (const StoreObject *object = objects.data; objects.count-- > 0; object++) {
        TRY(ctx_check_cancel(ctx));
        scope_reset(scratch);
        Str path = str_from(scope_printf(scratch, "%s/%s", bucket->location, object->key));
        if (path.ptr[path.len - 1] != '/' &&
            (str_is(path, url) || glob_matches(scratch, pattern, object->key)))
            array_push(scope, out,
                       match_of(scope, path, strlen(bucket->location) + 1 + spelled, object));
    }
done:
    scope_close(listing);
    return st;
}

Status external_expand(Ctx *ctx, Scope *scope, const char *pattern, GlobMatches *out)
{
    uint32_t before = out->count;
    Status st = (is_url(pattern) ? expand_url : glob_expand)(ctx, scope, pattern, out);

    if (st == OK && out->count == before)
        return error_raise(ctx, E_UNDEFINED_FILE, "no files match \"%s\"", pattern);
    return st;
}

static Status list_objects(Ctx *ctx, Scope *scope, const char *url, GlobMatches *out)
{
    Status st = OK;
    Scope *listing = scope_open(scope, "listing");
    StoreObjects objects = {0};
    const char *prefix;
    Store *bucket = NULL;

    TRY(open_bucket(ctx, listing, url, &bucket, &prefix));
    TRY(s3_store_list(ctx, listing, bucket, str_from(prefix), false, &objects));
    for (uint32_t i = 0; i < objects.count; i++) {
        Str path = str_from(scope_printf(listing, "%s/%s", bucket->location, objects.data[i].key));
        array_push(scope, out, match_of(scope, path, path.len, &objects.data[i]));
    }
done:
    scope_close(listing);
    return st;
}

Status external_find(Ctx *ctx, Scope *scope, const char *path, GlobMatch *out, bool *found)
{
    GlobMatches objects = {0};

    *out = (GlobMatch){.path = path};
    if (!is_url(path))
        return files_exists(ctx, files_os(), path, found);
    Status st = list_objects(ctx, scope, path, &objects);
    *found = st == OK && objects.count && strcmp(objects.data[0].path, path) == 0;
    if (*found)
        *out = objects.data[0];
    return st;
}

Status external_list(Ctx *ctx, Scope *scope, const char *directory, GlobMatches *out)
{
    char **names;
    uint32_t count;

    if (is_url(directory))
        return list_objects(ctx, scope, scope_printf(scope, "%s/", directory), out);
    Status st = files_list(ctx, scope, files_os(), directory, &names, &count);
    for (uint32_t i = 0; st == OK && i < count; i++)
        array_push(scope, out,
                   (GlobMatch){.path = scope_printf(scope, "%s/%s", directory, names[i])});
    return st;
}

static int object_read(File *file, void *out, size_t bytes, uint64_t offset, size_t *done)
{
    ObjectFile *self = (ObjectFile *)file;

    *done = 0;
    if (offset >= self->object.bytes)
        return 0;
    if (offset < self->window_offset || offset >= self->window_offset + self->window.len) {
        size_t wanted = MIN(MAX(bytes, REQUEST_BYTES_MIN), REQUEST_BYTES_MAX);
        self->window_offset = offset;
        strbuf_clear(&self->window);
        if (s3_store_get(self->ctx, self->bucket, &self->object, offset,
                         MIN(wanted, self->object.bytes - offset), &self->window) != OK ||
            self->window.len == 0)
            return EIO;
    }
    *done = MIN(bytes, self->window_offset + self->window.len - offset);
    memcpy(out, self->window.ptr + (offset - self->window_offset), *done);
    return 0;
}

static int object_size(File *file, uint64_t *out)
{
    *out = ((ObjectFile *)file)->object.bytes;
    return 0;
}

static void object_close(File *file)
{
    scope_close(((ObjectFile *)file)->scope);
}

Status external_open(Ctx *ctx, const GlobMatch *match, File **out)
{
    static const FilesOps ops = {.close = object_close, .read = object_read, .size = object_size};
    static Files objects = {&ops};

    if (match->file) {
        *out = match->file;
        return OK;
    }
    if (!is_url(match->path))
        return file_open(ctx, files_os(), match->path, FILE_READ, out);
    Scope *scope = scope_open(NULL, "S3 object");
    ObjectFile *self = scope_new(scope, ObjectFile);
    *self = (ObjectFile){.file = {&objects, scope_strdup(scope, match->path)},
                         .scope = scope,
                         .ctx = ctx,
                         .object = {.bytes = match->bytes,
                                    .etag = match->etag ? scope_strdup(scope, match->etag) : NULL}};
    strbuf_init_in(&self->window, scope);
    Status st = open_bucket(ctx, scope, self->file.path, &self->bucket, &self->object.key);
    if (st == OK)
        *out = &self->file;
    else
        scope_close(scope);
    return st;
}
