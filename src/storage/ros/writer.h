// SPDX-License-Identifier: Apache-2.0
//
// Writes sorted rows of a relation into files of tier 5, as many as it takes: a move reads a table
// and hands its batches on. Nothing counts until a manifest names the files. One thread a writer.
#ifndef DBASPOT_STORAGE_ROS_WRITER_H
#define DBASPOT_STORAGE_ROS_WRITER_H

#include "storage/ros/file.h"

typedef struct RosWriterSpec {
    RosStore *store;
    RelationId relation;
    const RowSchema *schema;
    const Str *names; /* of its columns */
    Compression compression;
    const uint32_t *bloom; /* ids of the columns that get Bloom filters */
    uint32_t bloom_count;
    uint32_t group_rows; /* rows a row group */
    uint32_t file_rows;  /* more of them make another file; so do many row groups of large rows */
} RosWriterSpec;

typedef struct RosWriter RosWriter;

/* How full a file is, in rows out of `file_rows`. A file of large rows is full with fewer. */
uint64_t ros_file_fullness(const RosFile *file, uint32_t file_rows);

/* The spec's pointers must outlive the writer. When `scope` ends, files that nobody else holds are
   removed. */
Status ros_writer_open(Ctx *ctx, Scope *scope, const RosWriterSpec *spec, RosWriter **out);
/* Files that begin from now on are encoded and synced by the runner's tasks. */
void ros_writer_set_runner(RosWriter *writer, TaskRunner runner);
/* Before the first rows: the files are not made durable, unless ros_writer_sync_skipped is called
   after they are finished. */
void ros_writer_skip_syncs(RosWriter *writer);
Status ros_writer_sync_skipped(Ctx *ctx, RosWriter *writer);
/* The schema's columns, then the keys, ascending from call to call. */
Status ros_writer_add(Ctx *ctx, RosWriter *writer, const Batch *batch);
/* Ends the current file, so that the next row begins another. */
Status ros_writer_cut(Ctx *ctx, RosWriter *writer);
/* Ends the last file and makes all of them durable. The files are obsolete until the caller says
   otherwise; their references stay the writer's. */
Status ros_writer_finish(Ctx *ctx, RosWriter *writer, RosFile *const **files, uint32_t *count);

#endif
