// SPDX-License-Identifier: Apache-2.0
//
// Rows of a file of tier 5: where a key is, and what is in its row. Chunks that are in the columnar
// cache are asked. Of others only the pages are read that the rows lie in, until the cache admits
// the chunk. Keys are found in the file's row file if it has one. Any thread.
#ifndef DBASPOT_STORAGE_ROS_ROWS_H
#define DBASPOT_STORAGE_ROS_ROWS_H

#include "storage/ros/file.h"

/* Rows of one row group, by their numbers in it, in any order. */
typedef struct FileRows {
    RosFile *file;
    uint32_t group;
    const uint32_t *rows;
    uint32_t count;
    bool is_lookup; /* the statement wants few rows, as opposed to a scan or a join */
} FileRows;

/* The keys of a row group, pinned, for who will look for `count` of them; NULL: ros_rows_find is
   cheaper. */
Status ros_rows_pin_keys(Ctx *ctx, RosFile *file, uint32_t group, uint32_t count,
                         const Chunk **out);

/* The first row of the group whose key is not below `key`, rows_count if there is none; *exact: it
   is that key. Reads the row file, or else pages. */
Status ros_rows_find(Ctx *ctx, RosFile *file, uint32_t group, Str key, uint32_t *row, bool *exact);
/* The same of the file, by way of the cache if the keys are there. */
Status ros_file_find(Ctx *ctx, RosFile *file, Str key, uint32_t *row, bool *exact);

/* A column's values. The buffer has room for them; what strings point to lives as long as `scope`.
 */
Status ros_rows_read(Ctx *ctx, Scope *scope, const FileRows *from, uint32_t column,
                     const ChunkBuffer *buffer, Vector *out);

/* The key of a row of the file, in `scope`. */
Status ros_file_key(Ctx *ctx, Scope *scope, RosFile *file, uint32_t row, Str *out);

/* The weight (ChunkUse) of reading so many neighbouring rows of a row group. */
uint32_t ros_rows_weight(const RosFile *file, uint32_t group, uint32_t count);

/* row_encode_batch for a vector of each column of the file's schema. It sets their types. */
Status ros_rows_encode(Ctx *ctx, const RosFile *file, Vector *columns, uint32_t count, StrBuf *out,
                       size_t *ends);

/* A column chunk that is read past the cache, in the memory of a few pages. One thread at a time.
   The caller sets the first four fields and zeroes the rest. */
typedef struct RosStream {
    Scope *scope;
    RosFile *file;
    uint32_t group, column;
    Scope *pages;
    ParquetCursor *cursor;
    uint32_t next_row;
} RosStream;

/* Rows [first, first + count) of the group, which live until the next call. Going back is slow. */
Status ros_stream_read(Ctx *ctx, RosStream *self, uint32_t first, uint32_t count, Vector *out);

#endif
