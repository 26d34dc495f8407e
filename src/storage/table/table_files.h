// SPDX-License-Identifier: Apache-2.0
//
// A relation at a snapshot as its column files, the rows in them that no longer count, and the rows
// that they lack, so that other programs can read the files in place. One thread at a time.
#ifndef DBASPOT_STORAGE_TABLE_TABLE_FILES_H
#define DBASPOT_STORAGE_TABLE_TABLE_FILES_H

#include "storage/ros/file.h"
#include "storage/table/table.h"

typedef struct LiveFile {
    RosFile *file;        /* lives as long as the snapshot */
    const uint64_t *dead; /* a bit for each row; NULL if dead_count is 0 */
    uint32_t dead_count;  /* fewer than the file's rows */
} LiveFile;

/* Arguments live until the call returns. */
typedef struct FileVisitor {
    void *arg;
    Status (*file)(void *arg, const LiveFile *file);
    /* The row has its large values. The order depends only on the keys and the files. */
    Status (*row)(void *arg, Str key, Str row);
} FileVisitor;

/* Visits each file and each newer row once. REQUIRES: the relation is not sharded. */
Status table_files_visit(Ctx *ctx, const Snapshot *snapshot, RelationId relation,
                         const FileVisitor *visitor);
/* A hash of the files that the snapshot reads, which changes when they are compacted. */
uint64_t table_files_stamp(const Snapshot *snapshot, RelationId relation);

#endif
