// SPDX-License-Identifier: Apache-2.0
//
// A path that does not exist is judged by its directory.
// See path.h.
#include "os/path.h"

#include "os/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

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

Status path_create(Ctx *ctx, const char *path, bool is_directory, bool *is_new)
{
    mode_t mode = is_directory ? 0755 : 0644;
    int result = is_directory ? mkdir(path, mode)
                              : open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    int error = errno;

    *is_new = result >= 0;
    if (!*is_new && error != EEXIST)
        return error_raise(ctx, files_status(error), "could not create %s \"%s\": %s",
                           is_directory ? "directory" : "file", path, strerror(error));
    if (*is_new) /* whatever the umask; some file systems have no modes */
        (void)chmod(path, mode);
    if (*is_new && !is_directory)
        close(result);
    return OK;
}

void path_remove(const char *path)
{
    (void)remove(path);
}
