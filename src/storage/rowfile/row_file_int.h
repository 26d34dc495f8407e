// SPDX-License-Identifier: Apache-2.0
//
// The format of a row file, shared by its writer, its reader and the keeper. Integers are
// little-endian. The file holds blocks, then a directory for each row group, a footer and a
// trailer.
//
// A block takes whole pages, and holds neighbouring rows of one row group: a BlockHeader, a
// BlockEntry for each row, the prefix that all its keys share, then each key's rest and its row.
// A row is compressed by itself with the file's dictionary. One of no bytes was too large.
//
// A directory is a DirectoryHeader and five arrays: each block's head (u64), first row (u32), first
// page (u32) and end of its separator (u32); then the shared prefix and the separators. The rows
// and the pages have one more element for the end. A separator is the shortest key above those of
// the block before, without the prefix. Its head is its first eight bytes as a number.
//
// The footer is a RowFileIdentity, a DirectoryPlace for each row group, and the dictionary.
#ifndef DBASPOT_STORAGE_ROWFILE_ROW_FILE_INT_H
#define DBASPOT_STORAGE_ROWFILE_ROW_FILE_INT_H

#include "base/crc32c.h"
#include "storage/remote_files.h"
#include "storage/rowfile/row_file.h"

#define ROW_FILE_VERSION 1u
#define PAGE_BYTES       4096u
#define BLOCK_BYTES_MAX  (8 * PAGE_BYTES)
/* In BlockEntry.key_end: the row is compressed. */
#define ENTRY_IS_PACKED  0x8000u

typedef struct BlockHeader {
    uint32_t crc;
    uint16_t rows_count, prefix_bytes;
} BlockHeader;

/* Offsets in the block. */
typedef struct BlockEntry {
    uint16_t key_end, row_end;
} BlockEntry;

typedef struct DirectoryHeader {
    uint32_t blocks_count, prefix_bytes;
} DirectoryHeader;

typedef struct DirectoryPlace {
    uint64_t offset;
    uint32_t bytes, crc;
} DirectoryPlace;

/* Ties a row file to its column file (ROWFILE-1). */
typedef struct RowFileIdentity {
    uint64_t id, bytes;
    uint32_t version, relation, rows_count, groups_count, tail_crc, schema_version;
} RowFileIdentity;

typedef struct Trailer {
    uint32_t footer_bytes, footer_crc;
} Trailer;

static_assert(sizeof(BlockHeader) == 8 && sizeof(BlockEntry) == 4 && sizeof(DirectoryHeader) == 8 &&
                  sizeof(DirectoryPlace) == 16 && sizeof(RowFileIdentity) == 40 &&
                  sizeof(Trailer) == 8,
              "they are stored as they lie in memory");
static_assert(BLOCK_BYTES_MAX <= ENTRY_IS_PACKED, "an offset leaves room for the flag");

static inline RowFileIdentity row_file_identity(const RosFile *file)
{
    return (RowFileIdentity){.id = file->id,
                             .bytes = file->bytes,
                             .version = ROW_FILE_VERSION,
                             .relation = file->relation,
                             .rows_count = file->rows_count,
                             .groups_count = file->groups_count,
                             .tail_crc = file->tail.crc,
                             .schema_version = file->schema.version};
}

/* It starts from the block's place, so that a sound block in a wrong place fails too. */
static inline uint32_t block_checksum(const RosFile *file, uint32_t page, Str block)
{
    return crc32c(page ^ file->tail.crc, block.ptr + sizeof(uint32_t),
                  block.len - sizeof(uint32_t));
}

/* keeper.c */
char *row_file_path(Scope *scope, const RosFile *file);
/* NULL without an object store. */
const RemoteFiles *row_file_remote_files(const RosFile *file);
/* True if only the object store has it. */
bool row_file_lacks_local_copy(const RosFile *file);
/* A reader has failed with the error in `ctx`. The keeper removes the row file. */
void row_file_note_damage(const Ctx *ctx, RosFile *file);

/* write.c: writes and syncs the file. E_DISK_FULL beyond `bytes_max`, and E_PROGRAM_LIMIT_EXCEEDED
   for a key that fits no block. */
typedef struct RowFileWrite {
    RosFile *from;
    File *to;
    uint64_t bytes_max;
    bool yields; /* E_QUERY_CANCELED once the column file is obsolete */
    RowFilePause pause;
} RowFileWrite;
Status row_file_write(Ctx *ctx, Scope *scope, const RowFileWrite *spec, uint64_t *bytes);

#endif
