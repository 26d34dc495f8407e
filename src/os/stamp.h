// SPDX-License-Identifier: Apache-2.0
//
// Tells a file from a copy of it. The stamp survives writes, a rename and a new mount of the file
// system. `cp`, `rsync` and `tar` do not keep it, but a snapshot of the volume does.
// Any thread.
#ifndef DBASPOT_OS_STAMP_H
#define DBASPOT_OS_STAMP_H

#include "base/str.h"

/* The stamp of a file or directory of the system's file system. It may be stored. It is 0 where
   the file system records no time of birth. */
Status os_file_stamp(Ctx *ctx, const char *path, uint64_t *out);

#endif
