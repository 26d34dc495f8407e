// SPDX-License-Identifier: Apache-2.0
//
// Finds a table's metadata file, and the files that it names. Only a catalog or a version hint
// knows which metadata file was committed, so the newest one is taken only on request. See table.h.
#include "foreign/iceberg/table.h"
#include "os/store/external.h"

#include <ctype.h>
#include <stdlib.h>

#define FILE_BYTES_MAX ((uint64_t)512 << 20)
#define HINT_BYTES_MAX 200

static bool has_prefix(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool has_suffix(const char *text, const char *suffix)
{
    size_t length = strlen(text);

    return length >= strlen(suffix) && strcmp(text + length - strlen(suffix), suffix) == 0;
}

/* Hadoop's spellings of local paths and of S3 as ours, without a slash at the end. */
static const char *local_spelling(Scope *scope, const char *path)
{
    if (has_prefix(path, "file:///"))
        path += strlen("file://");
    else if (has_prefix(path, "file:") && !has_prefix(path, "file://"))
        path += strlen("file:");
    else if (has_prefix(path, "s3a://") || has_prefix(path, "s3n://"))
        path = scope_printf(scope, "s3%s", path + strlen("s3a"));
    size_t length = strlen(path);
    while (length > 1 && path[length - 1] == '/')
        length--;
    return scope_strndup(scope, path, length);
}

static Status plain_path(Ctx *ctx, Scope *scope, const char *path, const char **out)
{
    *out = path = local_spelling(scope, path);
    if (!has_prefix(path + strcspn(path, ":/"), ":/") || has_prefix(path, "s3://"))
        return OK;
    error_raise(ctx, E_FEATURE_NOT_SUPPORTED, "\"%s\" is neither a local path nor in S3", path);
    error_hint(ctx, "To read a copy of a table, use allow_moved_paths => true.");
    return E_FEATURE_NOT_SUPPORTED;
}

static Status find_file(Ctx *ctx, Scope *scope, const char *path, GlobMatch *out)
{
    bool found = false;
    Status st = external_find(ctx, scope, path, out, &found);

    if (st == OK && !found)
        return error_raise(ctx, E_UNDEFINED_FILE, "Iceberg file \"%s\" does not exist", path);
    return st;
}

Status iceberg_resolve(Ctx *ctx, Scope *scope, const IcebergTable *table, Str path, int64_t bytes,
                       GlobMatch *out)
{
    Status st = OK;
    const char *text = str_to_c(scope, path);

    if (path.len == 0 || !str_utf8_valid(path, NULL))
        FAIL(ctx, E_DATA_CORRUPTED, "an Iceberg manifest has an invalid path");
    if (table->moved_to) {
        const char *home = local_spelling(scope, table->location.ptr);

        text = local_spelling(scope, text);
        if (!has_prefix(text, home) || text[strlen(home)] != '/')
            FAIL(ctx, E_UNDEFINED_FILE,
                 "Iceberg file \"%s\" lies outside the table's location, so its copy is unknown",
                 text);
        text = scope_printf(scope, "%s%s", table->moved_to, text + strlen(home));
    }
    TRY(plain_path(ctx, scope, text, &text));
    *out = (GlobMatch){.path = text, .bytes = (uint64_t)bytes};
    if (bytes < 0)
        st = find_file(ctx, scope, text, out);
    if (st == E_UNDEFINED_FILE && !table->moved_to)
        error_hint(ctx, "If the table was copied or moved, use allow_moved_paths => true.");
done:
    return st;
}

Status iceberg_read_file(Ctx *ctx, Scope *scope, const GlobMatch *match, uint64_t offset,
                         int64_t bytes, Str *out)
{
    Status st = OK;
    File *file = NULL;
    uint64_t size;
    void *memory;

    TRY(external_open(ctx, match, &file));
    TRY(file_size(ctx, file, &size));
    if (offset > size || (bytes >= 0 && (uint64_t)bytes > size - offset))
        FAIL(ctx, E_DATA_CORRUPTED, "Iceberg file \"%s\" is too short", match->path);
    size = bytes < 0 ? size - offset : (uint64_t)bytes;
    if (size > FILE_BYTES_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "Iceberg file \"%s\" is larger than %d MB", match->path,
             (int)(FILE_BYTES_MAX >> 20));
    TRY(scope_alloc_data(ctx, scope, size + 1, &memory));
    TRY(file_read(ctx, file, memory, size, offset));
    ((char *)memory)[size] = '\0';
    *out = str_make(memory, size);
done:
    file_close(file);
    return st;
}

/* `version` is a number, as in v3.metadata.json, or the beginning or the whole of a name. */
static Status find_version(Ctx *ctx, Scope *scope, const char *root, const char *version,
                           GlobMatch *out, bool *found)
{
    static const char *const forms[][2] = {{"v", ".metadata.json"},
                                           {"", ".metadata.json"},
                                           {"v", ".gz.metadata.json"},
                                           {"", ".gz.metadata.json"},
                                           {"", ""}};
    Status st = OK;

    *found = false;
    for (size_t i = 0; i < ARRAY_COUNT(forms) && !*found && *version; i++)
        TRY(external_find(
            ctx, scope,
            scope_printf(scope, "%s/metadata/%s%s%s", root, forms[i][0], version, forms[i][1]), out,
            found));
done:
    return st;
}

/* A writer updates the hint after its commit, and may fail to. */
static Status follow_hint(Ctx *ctx, Scope *scope, const char *root, const GlobMatch *hint,
                          GlobMatch *out)
{
    Status st = OK;
    bool found = false;
    GlobMatch next;
    Str text;
    char *end;

    TRY(iceberg_read_file(ctx, scope, hint, 0, -1, &text));
    text = str_trim(text);
    const char *version = text.len <= HINT_BYTES_MAX ? str_to_c(scope, text) : "";
    TRY(find_version(ctx, scope, root, version, out, &found));
    if (!found)
        FAIL(ctx, E_UNDEFINED_FILE, "the version in \"%s\" has no metadata file", hint->path);
    for (unsigned long long number = strtoull(version, &end, 10); found && *end == '\0';) {
        TRY(ctx_check_cancel(ctx));
        TRY(find_version(ctx, scope, root, scope_printf(scope, "%llu", ++number), &next, &found));
        if (found)
            *out = next;
    }
done:
    return st;
}

/* The file whose name begins with the highest number. */
static Status find_newest(Ctx *ctx, Scope *scope, const char *root, GlobMatch *out, bool *is_tied)
{
    GlobMatches files = {0};
    long long highest = -1;
    Status st = external_list(ctx, scope, scope_printf(scope, "%s/metadata", root), &files);

    if (st != OK && st != E_UNDEFINED_FILE)
        return st;
    error_clear(ctx);
    for (uint32_t i = 0; i < files.count; i++) {
        const char *name = strrchr(files.data[i].path, '/') + 1;
        name += *name == 'v';
        long long number = isdigit((uint8_t)*name) ? strtoll(name, NULL, 10) : -1;
        if (!has_suffix(name, ".metadata.json") || number < MAX(highest, 0))
            continue;
        *is_tied = number == highest;
        highest = number;
        *out = files.data[i];
    }
    if (highest < 0)
        return error_raise(ctx, E_UNDEFINED_FILE, "there is no Iceberg table at \"%s\"", root);
    return OK;
}

Status iceberg_find_metadata(Ctx *ctx, Scope *scope, const char *path, const char *version,
                             const char **root, GlobMatch *out)
{
    Status st = OK;
    bool found = false, is_tied = false, guesses = version && strcmp(version, "?") == 0;
    GlobMatch hint;

    TRY(plain_path(ctx, scope, path, &path));
    *root = path;
    if (has_suffix(path, ".json") || has_suffix(path, ".json.gz")) {
        const char *name = strrchr(path, '/');
        char *folder = scope_strndup(scope, path, name ? (size_t)(name - path) : 0);
        name = strrchr(folder, '/');
        *root = name ? scope_strndup(scope, folder, (size_t)(name - folder)) : *folder ? "." : "..";
        if (version)
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "version needs a table's directory, not a file");
        return find_file(ctx, scope, path, out);
    }
    if (version && !guesses) {
        TRY(find_version(ctx, scope, path, version, out, &found));
        if (!found)
            FAIL(ctx, E_UNDEFINED_FILE, "Iceberg table \"%s\" has no version \"%s\"", path,
                 version);
        return OK;
    }
    TRY(external_find(ctx, scope, scope_printf(scope, "%s/metadata/version-hint.text", path), &hint,
                      &found));
    if (found)
        return follow_hint(ctx, scope, path, &hint, out);
    TRY(find_newest(ctx, scope, path, out, &is_tied));
    if (guesses && !is_tied)
        return OK;
    st = error_raise(ctx, E_NOT_IN_PREREQUISITE_STATE,
                     "only its catalog knows the current version of Iceberg table \"%s\"", path);
    error_detail(ctx, "It has no version-hint.text%s.",
                 is_tied ? ", and several metadata files with the highest number" : "");
    error_hint(ctx, "Give the path of the metadata file that the catalog names%s.",
               is_tied ? "" : ", or take the newest with version => '?'");
done:
    return st;
}
