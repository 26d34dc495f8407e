// SPDX-License-Identifier: Apache-2.0
//
// Compression of blocks of bytes: one face over zstd, lz4, snappy and zlib. A block knows neither
// its kind nor its size: whoever stores it does. Damaged input is an error, never a crash. Any
// thread.
#ifndef DBASPOT_BASE_COMPRESS_H
#define DBASPOT_BASE_COMPRESS_H

#include "base/str.h"

typedef enum Compression {
    COMPRESSION_NONE,
    COMPRESSION_LZ4, /* a raw block, without a frame */
    COMPRESSION_ZSTD,
    COMPRESSION_SNAPPY,
    COMPRESSION_GZIP,
    COMPRESSION_COUNT
} Compression;

/* "none", "lz4", "zstd", "snappy", "gzip"; case is ignored. False: no such name. */
bool compress_by_name(Str name, Compression *out);
const char *compress_name(Compression kind);

/* The most bytes that `count` bytes can take. */
size_t compress_bound(Compression kind, size_t count);
/* Into `out`, which has room for compress_bound bytes; level 0 is the library's usual one. */
Status compress_block(Ctx *ctx, Compression kind, int level, Str in, char *out, size_t *out_bytes);
/* Exactly `out_bytes` come out, or E_DATA_CORRUPTED. */
Status decompress_block(Ctx *ctx, Compression kind, Str in, char *out, size_t out_bytes);

/* LZ4 with a similar block as its dictionary. Returns the bytes written; 0: `room` is too small. */
size_t compress_against(Str similar, Str in, char *out, size_t room);
/* False unless exactly `out_bytes` come out. */
bool decompress_against(Str similar, Str in, char *out, size_t out_bytes);

/* zstd with a dictionary, for many small and similar blocks. These blocks know their size. */
typedef struct DictionaryPacker DictionaryPacker;     /* one thread at a time */
typedef struct DictionaryUnpacker DictionaryUnpacker; /* any thread */

/* A dictionary of at most `bytes_max` for blocks like the samples, which lie one after the other.
   It is empty if they are too few. */
Str dictionary_make(Scope *scope, const char *samples, const size_t *sizes, uint32_t count,
                    size_t bytes_max);
/* `is_fast`: both directions take less than half the time, and blocks about a third more bytes. */
DictionaryPacker *dictionary_packer_new(Scope *scope, Str dictionary, bool is_fast);
/* Appends the compressed block to `out`, unless that would be no shorter. */
bool dictionary_pack(DictionaryPacker *self, Str in, StrBuf *out);
/* Its memory is charged to `scope`. E_DATA_CORRUPTED if the dictionary is none. */
Status dictionary_unpacker_new(Ctx *ctx, Scope *scope, Str dictionary,
                               const DictionaryUnpacker **out);
Status dictionary_unpack(Ctx *ctx, Scope *scope, const DictionaryUnpacker *self, Str in, Str *out);

#endif
