// SPDX-License-Identifier: Apache-2.0
//
// Paths that users name in the system's file system: where they lead, and creating what an export
// needs. Any thread.
#ifndef DBASPOT_OS_PATH_H
#define DBASPOT_OS_PATH_H

#include "base/error.h"

/* Whether `path`, which need not exist yet, is `root` or lies below it. */
bool path_is_within(const char *path, const char *root);
/* Creates a directory or an empty file that every user may read, unless the name is taken. */
Status path_create(Ctx *ctx, const char *path, bool is_directory, bool *is_new);
/* Removes a file or an empty directory, if it can. */
void path_remove(const char *path);

#endif
