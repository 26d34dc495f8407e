// SPDX-License-Identifier: Apache-2.0
//
// Files that queries read: local paths, or s3://bucket/key with the process's AWS credentials.
// One thread per File.
#ifndef DBASPOT_OS_STORE_EXTERNAL_H
#define DBASPOT_OS_STORE_EXTERNAL_H

#include "os/file.h"
#include "os/glob.h"

/* As glob_expand, but E_UNDEFINED_FILE if nothing matches. */
Status external_expand(Ctx *ctx, Scope *scope, const char *pattern, GlobMatches *out);
/* In these two, no character is a wildcard. The second appends the entries of one directory. */
Status external_find(Ctx *ctx, Scope *scope, const char *path, GlobMatch *out, bool *found);
Status external_list(Ctx *ctx, Scope *scope, const char *directory, GlobMatches *out);
/* For reading only, and only with this `ctx`. */
Status external_open(Ctx *ctx, const GlobMatch *match, File **out);

#endif
