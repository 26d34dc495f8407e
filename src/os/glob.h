// SPDX-License-Identifier: Apache-2.0
//
// Expansion of path patterns on the real file system. Unlike glob(3), it supports `**` and can be
// cancelled. Thread-safe.
#ifndef DBASPOT_OS_GLOB_H
#define DBASPOT_OS_GLOB_H

#include "base/array.h"
#include "base/str.h"

typedef struct GlobMatch {
    const char *path;
    size_t literal_bytes; /* length of the leading components that the pattern spelled out */
    uint64_t bytes;       /* of an S3 object */
    const char *etag;     /* its version; may be NULL */
    struct File *file;    /* NULL, or what stands for the path; closing it must do nothing */
} GlobMatch;

typedef ARRAY(GlobMatch) GlobMatches;

/* Appends the matching files. Components are matched by fnmatch(3), and `**` matches zero or more
   directories. A directory named without wildcards stands for all files below it.

   Recursion does not follow symbolic links to directories. It skips names that start with '.' or
   '_', which data set writers use for markers and unfinished output.

   Any other path without wildcards is appended even if it does not exist. */
Status glob_expand(Ctx *ctx, Scope *scope, const char *pattern, GlobMatches *out);
/* Whether the pattern matches a relative path, by the same rules and without any file system. */
bool glob_matches(Scope *scope, const char *pattern, const char *path);

#endif
