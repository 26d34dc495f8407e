// SPDX-License-Identifier: Apache-2.0
//
// Parquet's compression codecs, identified by their number in the format. Deprecated codecs can be
// read but are never written. Thread-safe.
#ifndef DBASPOT_STORAGE_PARQUET_CODEC_H
#define DBASPOT_STORAGE_PARQUET_CODEC_H

#include "base/compress.h"

int codec_from_compression(Compression compression);
bool codec_is_supported(int codec);
const char *codec_name(int codec);
/* REQUIRES: the codec is supported. */
Status codec_decompress(Ctx *ctx, int codec, Str in, char *out, size_t out_bytes);

#define CODEC_UNCOMPRESSED 0

#endif
