// SPDX-License-Identifier: Apache-2.0
//
// The adapter to zstd, lz4, snappy and zlib. zstd's contexts are costly to make, so a few are kept
// between calls, each used by one thread at a time. Called by whatever stores bytes. Any thread.
#include "base/compress.h"

#include "base/snappy.h"

#include <limits.h>
#include <lz4.h>
#include <snappy-c.h>
#include <zdict.h>
#include <zlib.h>
#include <zstd.h>

#define CONTEXTS_KEPT 8

static const char *const names[COMPRESSION_COUNT] = {"none", "lz4", "zstd", "snappy", "gzip"};

static _Atomic(ZSTD_CCtx *) compressors[CONTEXTS_KEPT];
static _Atomic(ZSTD_DCtx *) decompressors[CONTEXTS_KEPT];

bool compress_by_name(Str name, Compression *out)
{
    for (int kind = 0; kind < COMPRESSION_COUNT; kind++) {
        if (str_equal_nocase(name, str_from(names[kind]))) {
            *out = (Compression)kind;
            return true;
        }
    }
    return false;
}

const char *compress_name(Compression kind)
{
    return names[kind];
}

size_t compress_bound(Compression kind, size_t count)
{
    switch (kind) {
    case COMPRESSION_LZ4: return count <= LZ4_MAX_INPUT_SIZE ? LZ4_COMPRESSBOUND(count) : count;
    case COMPRESSION_ZSTD: return ZSTD_compressBound(count);
    case COMPRESSION_SNAPPY: return snappy_max_compressed_length(count);
    case COMPRESSION_GZIP: return compressBound(count) + 32;
    default: return count;
    }
}

static ZSTD_CCtx *take_compressor(void)
{
    for (int i = 0; i < CONTEXTS_KEPT; i++) {
        ZSTD_CCtx *context = atomic_exchange(&compressors[i], NULL);
        if (context)
            return context;
    }
    return ZSTD_createCCtx();
}

static void give_compressor(ZSTD_CCtx *context)
{
    for (int i = 0; i < CONTEXTS_KEPT && context; i++)
        context = atomic_exchange(&compressors[i], context);
    ZSTD_freeCCtx(context);
}

static ZSTD_DCtx *take_decompressor(void)
{
    for (int i = 0; i < CONTEXTS_KEPT; i++) {
        ZSTD_DCtx *context = atomic_exchange(&decompressors[i], NULL);
        if (context)
            return context;
    }
    return ZSTD_createDCtx();
}

static void give_decompressor(ZSTD_DCtx *context)
{
    for (int i = 0; i < CONTEXTS_KEPT && context; i++)
        context = atomic_exchange(&decompressors[i], context);
    ZSTD_freeDCtx(context);
}

/* Both directions of zlib's streams, whose sizes are unsigned int. */
static bool deflate_all(int level, Str in, char *out, size_t *out_bytes)
{
    z_stream stream = {0};

    if (in.len > UINT_MAX || *out_bytes > UINT_MAX ||
        deflateInit2(&stream, level ? level : Z_DEFAULT_COMPRESSION, Z_DEFLATED, MAX_WBITS + 16, 8,
                     Z_DEFAULT_STRATEGY) != Z_OK)
        return false;
    stream.next_in = (Bytef *)(uintptr_t)in.ptr;
    stream.avail_in = (uInt)in.len;
    stream.next_out = (Bytef *)out;
    stream.avail_out = (uInt)*out_bytes;
    int result = deflate(&stream, Z_FINISH);
    *out_bytes = stream.total_out;
    deflateEnd(&stream);
    return result == Z_STREAM_END;
}

static bool inflate_all(Str in, char *out, size_t out_bytes)
{
    z_stream stream = {0};

    /* 32 more: a gzip or a zlib header, whichever is there. */
    if (in.len > UINT_MAX || out_bytes > UINT_MAX || inflateInit2(&stream, MAX_WBITS + 32) != Z_OK)
        return false;
    stream.next_in = (Bytef *)(uintptr_t)in.ptr;
    stream.avail_in = (uInt)in.len;
    stream.next_out = (Bytef *)out;
    stream.avail_out = (uInt)out_bytes;
    int result = inflate(&stream, Z_FINISH);
    /* RFC 1952, 2.2: a gzip stream is a series of members. */
    while (result == Z_STREAM_END && stream.avail_out && stream.avail_in &&
           inflateReset(&stream) == Z_OK)
        result = inflate(&stream, Z_FINISH);
    bool whole = result == Z_STREAM_END && stream.avail_out == 0;
    inflateEnd(&stream);
    return whole;
}

static bool zstd_pack(int level, Str in, char *out, size_t *out_bytes)
{
    ZSTD_CCtx *context = take_compressor();

    if (context == NULL)
        return false;
    *out_bytes = ZSTD_compressCCtx(context, out, *out_bytes, in.ptr, in.len, level);
    give_compressor(context);
    return !ZSTD_isError(*out_bytes);
}

static bool zstd_unpack(Str in, char *out, size_t out_bytes)
{
    ZSTD_DCtx *context = take_decompressor();

    if (context == NULL)
        return false;
    size_t got = ZSTD_decompressDCtx(context, out, out_bytes, in.ptr, in.len);
    give_decompressor(context);
    return got == out_bytes;
}

Status compress_block(Ctx *ctx, Compression kind, int level, Str in, char *out, size_t *out_bytes)
{
    bool done = false;

    *out_bytes = compress_bound(kind, in.len);
    switch (kind) {
    case COMPRESSION_LZ4:
        if (in.len <= LZ4_MAX_INPUT_SIZE)
            *out_bytes = (size_t)LZ4_compress_default(in.ptr, out, (int)in.len, (int)*out_bytes);
        done = in.len <= LZ4_MAX_INPUT_SIZE && *out_bytes > 0;
        break;
    case COMPRESSION_ZSTD: done = zstd_pack(level, in, out, out_bytes); break;
    case COMPRESSION_SNAPPY:
        done = snappy_compress(in.ptr, in.len, out, out_bytes) == SNAPPY_OK;
        break;
    case COMPRESSION_GZIP: done = deflate_all(level, in, out, out_bytes); break;
    default: memcpy(out, in.ptr, in.len); done = true;
    }
    if (done)
        return OK;
    return error_raise(ctx, E_PROGRAM_LIMIT_EXCEEDED, "could not compress %zu bytes with %s",
                       in.len, names[kind]);
}

size_t compress_against(Str similar, Str in, char *out, size_t room)
{
    LZ4_stream_t stream;

    ASSERT(similar.len <= INT_MAX && in.len <= INT_MAX && room <= INT_MAX);
    LZ4_initStream(&stream, sizeof stream);
    LZ4_loadDict(&stream, similar.ptr, (int)similar.len);
    return (size_t)LZ4_compress_fast_continue(&stream, in.ptr, out, (int)in.len, (int)room, 1);
}

bool decompress_against(Str similar, Str in, char *out, size_t out_bytes)
{
    return similar.len <= INT_MAX && in.len <= INT_MAX && out_bytes <= INT_MAX &&
           LZ4_decompress_safe_usingDict(in.ptr, out, (int)in.len, (int)out_bytes, similar.ptr,
                                         (int)similar.len) == (int)out_bytes;
}

static bool unpack(Compression kind, Str in, char *out, size_t out_bytes)
{
    switch (kind) {
    case COMPRESSION_LZ4:
        return in.len <= INT_MAX && out_bytes <= INT_MAX &&
               LZ4_decompress_safe(in.ptr, out, (int)in.len, (int)out_bytes) == (int)out_bytes;
    case COMPRESSION_ZSTD: return zstd_unpack(in, out, out_bytes);
    case COMPRESSION_SNAPPY: return snappy_decode(in, out, out_bytes);
    case COMPRESSION_GZIP: return inflate_all(in, out, out_bytes);
    default:
        if (in.len == out_bytes && out_bytes)
            memcpy(out, in.ptr, out_bytes);
        return in.len == out_bytes;
    }
}

Status decompress_block(Ctx *ctx, Compression kind, Str in, char *out, size_t out_bytes)
{
    if (unpack(kind, in, out, out_bytes))
        return OK;
    return error_raise(ctx, E_DATA_CORRUPTED, "%zu bytes are no %s block of %zu bytes", in.len,
                       names[kind], out_bytes);
}

/* --- dictionaries --------------------------------------------------------------------------- */

#define DICTIONARY_LEVEL_FAST (-1) /* literals get no entropy coding */
#define DICTIONARY_LEVEL      1

struct DictionaryPacker {
    ZSTD_CCtx *context;
};

struct DictionaryUnpacker {
    ZSTD_DDict *dictionary;
};

Str dictionary_make(Scope *scope, const char *samples, const size_t *sizes, uint32_t count,
                    size_t bytes_max)
{
    char *bytes = scope_alloc(scope, bytes_max);
    size_t all = 0, used = 0, at = 0;

    for (uint32_t i = 0; i < count; i++)
        all += sizes[i];
    /* Its content is a share of the samples, spread evenly over them. */
    for (uint32_t i = 0; i < count; at += sizes[i++]) {
        if ((double)used <= (double)bytes_max * (double)at / (double)all) {
            size_t taken = MIN(sizes[i], bytes_max - used);
            memcpy(bytes + used, samples + at, taken);
            used += taken;
        }
    }
    size_t made = ZDICT_finalizeDictionary(bytes, bytes_max, bytes, used, samples, sizes, count,
                                           (ZDICT_params_t){.compressionLevel = DICTIONARY_LEVEL});
    return str_make(bytes, ZDICT_isError(made) ? 0 : made);
}

static void free_packer(void *context)
{
    ZSTD_freeCCtx(context);
}

DictionaryPacker *dictionary_packer_new(Scope *scope, Str dictionary, bool is_fast)
{
    DictionaryPacker *self = scope_new(scope, DictionaryPacker);

    self->context = ZSTD_createCCtx();
    ASSERT(self->context != NULL && "out of memory");
    scope_defer(scope, free_packer, self->context);
    ZSTD_CCtx_setParameter(self->context, ZSTD_c_compressionLevel,
                           is_fast ? DICTIONARY_LEVEL_FAST : DICTIONARY_LEVEL);
    ZSTD_CCtx_setParameter(self->context, ZSTD_c_dictIDFlag, 0);
    size_t result = ZSTD_CCtx_loadDictionary(self->context, dictionary.ptr, dictionary.len);
    ASSERT(!ZSTD_isError(result) && "out of memory");
    return self;
}

bool dictionary_pack(DictionaryPacker *self, Str in, StrBuf *out)
{
    size_t room = ZSTD_compressBound(in.len);
    size_t bytes = ZSTD_compress2(self->context, strbuf_reserve(out, room), room, in.ptr, in.len);

    if (ZSTD_isError(bytes) || bytes >= in.len)
        return false;
    out->len += bytes;
    return true;
}

static void free_unpacker(void *dictionary)
{
    ZSTD_freeDDict(dictionary);
}

Status dictionary_unpacker_new(Ctx *ctx, Scope *scope, Str dictionary,
                               const DictionaryUnpacker **out)
{
    DictionaryUnpacker *self = scope_new(scope, DictionaryUnpacker);

    self->dictionary = ZSTD_createDDict(dictionary.ptr, dictionary.len);
    if (!self->dictionary)
        return error_raise(ctx, E_DATA_CORRUPTED, "%zu bytes are no zstd dictionary",
                           dictionary.len);
    scope_defer(scope, free_unpacker, self->dictionary);
    *out = self;
    return scope_charge(ctx, scope, ZSTD_sizeof_DDict(self->dictionary));
}

Status dictionary_unpack(Ctx *ctx, Scope *scope, const DictionaryUnpacker *self, Str in, Str *out)
{
    Status st = OK;
    unsigned long long bytes = ZSTD_getFrameContentSize(in.ptr, in.len);
    size_t got = SIZE_MAX;
    void *plain = NULL;

    if (bytes <= INT_MAX) {
        TRY(scope_alloc_data(ctx, scope, bytes, &plain));
        ZSTD_DCtx *context = take_decompressor();
        ASSERT(context != NULL && "out of memory");
        got = ZSTD_decompress_usingDDict(context, plain, bytes, in.ptr, in.len, self->dictionary);
        give_decompressor(context);
    }
    if (!plain || got != bytes)
        FAIL(ctx, E_DATA_CORRUPTED, "%zu bytes are no zstd block", in.len);
    *out = str_make(plain, bytes);
done:
    return st;
}
