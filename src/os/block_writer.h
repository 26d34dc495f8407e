// SPDX-License-Identifier: Apache-2.0
//
// Writes a file from its beginning to its end, in small portions that are each made durable, past
// the system's page cache: whole blocks, the last one again with what came behind it. That spares a
// sync the search for what was changed, and memory the copy of what nobody reads. One thread at a
// time.
#ifndef DBASPOT_OS_BLOCK_WRITER_H
#define DBASPOT_OS_BLOCK_WRITER_H

#include "os/file.h"

/* No disk writes larger blocks at once, none asks for stricter alignment. */
#define BLOCK_WRITER_BLOCK_BYTES 4096u

typedef struct BlockWriter BlockWriter;

/* Writes up to `buffer_bytes` at once. */
BlockWriter *block_writer_new(size_t buffer_bytes);
/* NULL allowed. */
void block_writer_free(BlockWriter *writer);
/* Begins `file`, which stays the caller's, at its first byte. Where the file system knows no way
   past its cache, the file is written through it. */
void block_writer_begin(BlockWriter *writer, File *file);
/* Behind what was written so far. The rest of the last block becomes zeros. */
Status block_writer_put(Ctx *ctx, BlockWriter *writer, const void *bytes, size_t count);

#endif
