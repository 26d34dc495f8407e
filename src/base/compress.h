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

/* Decompresses a gzip file in pieces. It lives as long as `scope`. */
typedef struct GzipStream GzipStream;
GzipStream *gzip_stream_new(Scope *scope);
/* Consumes from *in and appends at most `bytes`. Empty input means the end of the file. */
Status gzip_stream_read(Ctx *ctx, GzipStream *self, Str *in, uint32_t bytes, StrBuf *out);

#endif
