// SPDX-License-Identifier: Apache-2.0
//
// Maps Parquet's codecs to base/compress.h.
// Source: Compression.md of parquet-format.
#include "storage/parquet/codec.h"

#include "storage/parquet/bits.h"

#define UNSUPPORTED        COMPRESSION_COUNT
#define FRAME_HEADER_BYTES 8

static const struct {
    const char *name;
    Compression compression;
    bool hadoop_frames;
} codecs[] = {
    {"UNCOMPRESSED", COMPRESSION_NONE, false},
    {"SNAPPY", COMPRESSION_SNAPPY, false},
    {"GZIP", COMPRESSION_GZIP, false},
    {"LZO", UNSUPPORTED, false},
    {"BROTLI", UNSUPPORTED, false},
    {"LZ4", COMPRESSION_LZ4, true},
    {"ZSTD", COMPRESSION_ZSTD, false},
    {"LZ4_RAW", COMPRESSION_LZ4, false},
};

int codec_from_compression(Compression compression)
{
    int codec = 0;

    while (codecs[codec].compression != compression || codecs[codec].hadoop_frames)
        codec++;
    return codec;
}

bool codec_is_supported(int codec)
{
    return (size_t)codec < ARRAY_COUNT(codecs) && codecs[codec].compression != UNSUPPORTED;
}

const char *codec_name(int codec)
{
    return (size_t)codec < ARRAY_COUNT(codecs) ? codecs[codec].name : "an unknown codec";
}

/* A frame is its decompressed size, its compressed size (both big-endian) and a block. */
static bool decompress_frames(Ctx *ctx, Compression kind, Str in, char *out, size_t out_bytes)
{
    while (in.len >= FRAME_HEADER_BYTES) {
        size_t plain = __builtin_bswap32(load_u32((const uint8_t *)in.ptr));
        Str block = str_make(in.ptr + FRAME_HEADER_BYTES,
                             __builtin_bswap32(load_u32((const uint8_t *)in.ptr + 4)));
        if (plain > out_bytes || block.len > in.len - FRAME_HEADER_BYTES)
            return false;
        if (decompress_block(ctx, kind, block, out, plain) != OK) {
            error_clear(ctx);
            return false;
        }
        in = str_make(block.ptr + block.len, in.len - FRAME_HEADER_BYTES - block.len);
        out += plain;
        out_bytes -= plain;
    }
    return in.len == 0 && out_bytes == 0;
}

Status codec_decompress(Ctx *ctx, int codec, Str in, char *out, size_t out_bytes)
{
    Compression kind = codecs[codec].compression;

    /* Writers disagreed on whether the deprecated LZ4 codec has frames, so both forms exist. */
    if (codecs[codec].hadoop_frames && decompress_frames(ctx, kind, in, out, out_bytes))
        return OK;
    return decompress_block(ctx, kind, in, out, out_bytes);
}
