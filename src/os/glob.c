// SPDX-License-Identifier: Apache-2.0
//
// Depth-first pattern expansion, one path component at a time. Only the directories that
// wildcards apply to are listed. See glob.h.
#include "os/glob.h"

#include "os/file.h"

#include <fnmatch.h>
#include <limits.h>
#include <sys/stat.h>

#define WILDCARDS "*?["

typedef struct Glob {
    Ctx *ctx;
    Scope *scope;
    size_t literal_bytes;
    GlobMatches *out;
} Glob;

static bool is_directory(const char *path, bool follow_links)
{
    struct stat info;

    return (follow_links ? stat(path, &info) : lstat(path, &info)) == 0 && S_ISDIR(info.st_mode);
}

static bool exists(const char *path)
{
    struct stat info;

    return stat(path, &info) == 0;
}

/* A partition directory such as _day=1 holds data. */
static bool is_hidden(const char *name)
{
    return name[0] == '.' || (name[0] == '_' && !strchr(name, '='));
}

static void add(Glob *glob, const char *path)
{
    GlobMatch match = {.path = path, .literal_bytes = glob->literal_bytes};

    array_push(glob->scope, glob->out, match);
}

static Status expand(Glob *glob, const char *directory, const char *pattern);

/* `path` has matched a component; `rest` is NULL after the last one. */
static Status descend(Glob *glob, const char *path, const char *rest)
{
    if (is_directory(path, true))
        return rest ? expand(glob, scope_printf(glob->scope, "%s/", path), rest) : OK;
    if (!rest && exists(path))
        add(glob, path);
    return OK;
}

/* `directory` is empty or ends in a slash. */
static Status expand(Glob *glob, const char *directory, const char *pattern)
{
    Status st = OK;
    size_t length = strcspn(pattern, "/");
    const char *part = str_to_c(glob->scope, str_make(pattern, length));
    const char *rest = pattern[length] ? pattern + length + 1 : NULL;
    bool recursive = strcmp(part, "**") == 0;
    char **names;
    uint32_t count;

    TRY(ctx_check_cancel(glob->ctx));
    if (!strpbrk(part, WILDCARDS))
        return descend(glob, scope_printf(glob->scope, "%s%s", directory, part), rest);
    if (recursive && rest)
        TRY(expand(glob, directory, rest));
    TRY(files_list(glob->ctx, glob->scope, files_os(), *directory ? directory : ".", &names,
                   &count));
    for (uint32_t i = 0; i < count; i++) {
        if (recursive ? is_hidden(names[i])
                      : fnmatch(part, names[i], FNM_PERIOD | FNM_NOESCAPE) != 0)
            continue;
        const char *path = scope_printf(glob->scope, "%s%s", directory, names[i]);
        if (recursive && is_directory(path, false))
            TRY(descend(glob, path, pattern));
        else if (!recursive || !rest)
            TRY(descend(glob, path, rest));
    }
done:
    return st;
}

static uint32_t count_recursive_parts(const char *pattern)
{
    uint32_t count = 0;

    for (const char *at = pattern; (at = strstr(at, "**")) != NULL; at += 2)
        count += (at == pattern || at[-1] == '/') && (at[2] == '/' || at[2] == '\0');
    return count;
}

Status glob_expand(Ctx *ctx, Scope *scope, const char *pattern, GlobMatches *out)
{
    Glob glob = {ctx, scope, strlen(pattern), out};

    if (is_directory(pattern, true))
        return descend(&glob, pattern, "**");
    if (glob.literal_bytes >= PATH_MAX || !strpbrk(pattern, WILDCARDS) || exists(pattern)) {
        add(&glob, pattern);
        return OK;
    }
    /* A second one would reach the same file in several ways. */
    if (count_recursive_parts(pattern) > 1)
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "pattern \"%s\" contains ** more than once", pattern);
    glob.literal_bytes = strcspn(pattern, WILDCARDS);
    while (glob.literal_bytes && pattern[glob.literal_bytes - 1] != '/')
        glob.literal_bytes--;
    const char *base = str_to_c(scope, str_make(pattern, glob.literal_bytes));
    if (*base && !is_directory(base, true))
        return OK;
    return expand(&glob, base, pattern + glob.literal_bytes);
}

bool glob_matches(Scope *scope, const char *pattern, const char *path)
{
    const char *after_any = NULL, *retry = NULL; /* where the last ** may take one more name */

    while (*path) {
        size_t wanted = strcspn(pattern, "/"), length = strcspn(path, "/");
        const char *next = pattern + wanted + (pattern[wanted] != 0);
        if (wanted == 2 && strncmp(pattern, "**", 2) == 0) {
            pattern = after_any = next;
            retry = path;
        } else if (wanted && fnmatch(scope_strndup(scope, pattern, wanted),
                                     scope_strndup(scope, path, length), FNM_PERIOD) == 0) {
            pattern = next;
            path += length + (path[length] != 0);
        } else if (retry && !is_hidden(scope_strndup(scope, retry, strcspn(retry, "/")))) {
            retry += strcspn(retry, "/");
            path = retry += *retry != 0;
            pattern = after_any;
        } else {
            return false;
        }
    }
    return *pattern == 0;
}
