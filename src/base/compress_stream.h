// SPDX-License-Identifier: Apache-2.0
//
// Files in the formats of gzip and zstd, compressed or decompressed in pieces. A stream lives as
// long as its scope, which pays for its memory, and has one thread at a time.
#ifndef DBASPOT_BASE_COMPRESS_STREAM_H
#define DBASPOT_BASE_COMPRESS_STREAM_H

#include "base/str.h"

typedef struct Decompressor Decompressor;
typedef struct Compressor Compressor;

/* For the file that begins with `head`; NULL if it has neither format. */
Decompressor *decompressor_new(Scope *scope, Str head);
/* For a bare deflate stream, behind which anything may follow. */
Decompressor *decompressor_new_deflate(Scope *scope);
/* Consumes from *in and appends at most `bytes`. Empty input means the end of the file; the caller
   repeats that until nothing is appended. E_DATA_CORRUPTED. */
Status decompressor_read(Ctx *ctx, Decompressor *self, Str *in, uint32_t bytes, StrBuf *out);
/* All of `in` at once, into the stream's scope. E_PROGRAM_LIMIT_EXCEEDED beyond `bytes_max`. */
Status decompressor_read_all(Ctx *ctx, Decompressor *self, Str in, size_t bytes_max, Str *out);

/* For the file with this name; NULL unless it ends with .gz or .zst. */
Compressor *compressor_new(Scope *scope, Str name);
/* Appends what is ready. With `is_last` that is the rest of the file. */
Status compressor_write(Ctx *ctx, Compressor *self, Str in, bool is_last, StrBuf *out);

#endif
