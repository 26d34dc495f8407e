// SPDX-License-Identifier: Apache-2.0
//
// Creating a directory that the user has named, so that a power failure keeps it. For data,
// export and audit directories. Any thread.
#ifndef DBASPOT_OS_DURABLE_DIR_H
#define DBASPOT_OS_DURABLE_DIR_H

#include "base/error.h"

/* If it exists, its parent need not be readable. */
Status durable_dir_make(Ctx *ctx, const char *path);

#endif
