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
/* For reading only, and only with this `ctx`. */
Status external_open(Ctx *ctx, const GlobMatch *match, File **out);

#endif
