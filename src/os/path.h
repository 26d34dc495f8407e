// SPDX-License-Identifier: Apache-2.0
//
// Questions about paths of the system's file system, with symbolic links resolved.
// Any thread.
#ifndef DBASPOT_OS_PATH_H
#define DBASPOT_OS_PATH_H

#include "base/base.h"

/* Whether `path`, which need not exist yet, is `root` or lies below it. */
bool path_is_within(const char *path, const char *root);

#endif
