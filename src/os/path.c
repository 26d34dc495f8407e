// SPDX-License-Identifier: Apache-2.0
//
// A path that does not exist is judged by its directory.
// See path.h.
#include "os/path.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

bool path_is_within(const char *path, const char *root)
{
    char real[PATH_MAX], real_root[PATH_MAX], parent[PATH_MAX];
    const char *slash = strrchr(path, '/');

    snprintf(parent, sizeof parent, "%.*s.", slash ? (int)(slash + 1 - path) : 0, path);
    if (!realpath(root, real_root) || (!realpath(path, real) && !realpath(parent, real)))
        return false;
    size_t length = strlen(real_root);
    return strncmp(real, real_root, length) == 0 && (real[length] == '/' || real[length] == '\0');
}
