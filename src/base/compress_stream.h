// SPDX-License-Identifier: Apache-2.0
//
// Files in the formats of gzip and zstd, compressed or decompressed in pieces. A stream lives as
// long as its scope, and has one thread at a time.
#ifndef DBASPOT_BASE_COMPRESS_STREAM_H
#define DBASPOT_BASE_COMPRESS_STREAM_H

#include "base/str.h"

typedef struct Decompressor Decompressor;
typedef struct Compressor Compressor;

/* For the file that begins with `head`; NULL if it has neither format. */
Decompressor *decompressor_new(Scope *scope, Str head);
/* Consumes from *in and appends at most `bytes`. Empty input means the end of the file; the caller
   repeats that until nothing is appended. E_DATA_CORRUPTED. */
Status decompressor_read(Ctx *ctx, Decompressor *self, Str *in, uint32_t bytes, StrBuf *out);

/* For the file with this name; NULL unless it ends with .gz or .zst. */
Compressor *compressor_new(Scope *scope, Str name);
/* Appends what is ready. With `is_last` that is the rest of the file. */
Status compressor_write(Ctx *ctx, Compressor *self, Str in, bool is_last, StrBuf *out);

#endif
