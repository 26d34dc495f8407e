// SPDX-License-Identifier: Apache-2.0
//
// COPY TO with PARTITION_BY: the rows go to files in directories named key=value. Unless it has
// ended well, what it has created is removed with its scope. One thread at a time.
#ifndef DBASPOT_COPY_COPY_PARTITIONS_H
#define DBASPOT_COPY_COPY_PARTITIONS_H

#include "copy/copy_out.h"

typedef struct CopyPartitions CopyPartitions;

typedef struct CopyDirectory {
    const char *path;
    size_t work_mem;
    /* Fails if nothing may be created at the path. */
    Status (*check_path)(void *arg, Ctx *ctx, const char *path);
    void *arg;
} CopyDirectory;

/* `whole` has the options and all columns, and counts the rows. It is never begun itself. */
Status copy_partitions_begin(Ctx *ctx, Scope *scope, CopyOut *whole, CopyDirectory directory,
                             CopyPartitions **out);
Status copy_partitions_add(Ctx *ctx, CopyPartitions *self, const Batch *batch);
Status copy_partitions_end(Ctx *ctx, CopyPartitions *self);

#endif
