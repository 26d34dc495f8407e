// SPDX-License-Identifier: Apache-2.0
//
// The adapter to the streams of zlib and zstd. A file may have several members or frames, one after
// the other. See compress_stream.h.
#include "base/compress_stream.h"

#include <zlib.h>
#include <zstd.h>

#define GZIP_WINDOW_BITS  (MAX_WBITS + 16) /* 16 more ask for gzip's header */
#define GZIP_MEMORY_LEVEL 8
#define PIECE_BYTES       (128u << 10)
/* What zlib's documentation gives for these parameters. */
#define INFLATE_BYTES     ((size_t)40 << 10)
#define DEFLATE_BYTES     ((size_t)262 << 10)

/* The memory that a library holds for a stream. */
typedef struct Charge {
    Scope *scope;
    size_t bytes;
} Charge;

struct Decompressor {
    Charge charge;
    ZSTD_DCtx *zstd; /* NULL: gzip */
    z_stream gzip;
    bool is_bare;
    bool is_complete; /* what it has read ends with a whole member or frame */
};

struct Compressor {
    Charge charge;
    ZSTD_CCtx *zstd; /* NULL: gzip */
    z_stream gzip;
};

static Status charge_up_to(Ctx *ctx, Charge *self, size_t bytes)
{
    if (bytes <= self->bytes)
        return OK;
    Status st = scope_charge(ctx, self->scope, bytes - self->bytes);
    if (st == OK)
        self->bytes = bytes;
    return st;
}

// --- reading ------------------------------------------------------------------------------------

static void free_decompressor(void *arg)
{
    Decompressor *self = arg;

    if (self->zstd)
        ZSTD_freeDCtx(self->zstd);
    else
        inflateEnd(&self->gzip);
}

/* pzstd begins its files with a frame that readers skip. */
static bool is_zstd(Str head)
{
    uint32_t magic = 0;

    if (head.len >= sizeof magic)
        memcpy(&magic, head.ptr, sizeof magic);
    return magic == ZSTD_MAGICNUMBER ||
           (magic & ZSTD_MAGIC_SKIPPABLE_MASK) == ZSTD_MAGIC_SKIPPABLE_START;
}

/* Without `window_bits`, for zstd. */
static Decompressor *new_decompressor(Scope *scope, int window_bits)
{
    Decompressor *self = scope_new(scope, Decompressor);

    self->charge.scope = scope;
    self->is_bare = window_bits < 0;
    self->zstd = window_bits ? NULL : ZSTD_createDCtx();
    bool is_ready = window_bits ? inflateInit2(&self->gzip, window_bits) == Z_OK : !!self->zstd;
    ASSERT(is_ready && "out of memory");
    scope_defer(scope, free_decompressor, self);
    return self;
}

Decompressor *decompressor_new(Scope *scope, Str head)
{
    if (head.len >= 2 && memcmp(head.ptr, "\x1f\x8b", 2) == 0)
        return new_decompressor(scope, GZIP_WINDOW_BITS);
    return is_zstd(head) ? new_decompressor(scope, 0) : NULL;
}

Decompressor *decompressor_new_deflate(Scope *scope)
{
    return new_decompressor(scope, -MAX_WBITS);
}

static bool read_gzip(Decompressor *self, Str *in, uint32_t bytes, StrBuf *out)
{
    z_stream *stream = &self->gzip;

    if (self->is_complete)
        inflateReset(stream);
    stream->next_in = (Bytef *)(uintptr_t)in->ptr;
    stream->avail_in = (uInt)in->len;
    stream->next_out = (Bytef *)strbuf_reserve(out, bytes);
    stream->avail_out = bytes;
    int result = inflate(stream, Z_NO_FLUSH);
    *in = str_make((const char *)stream->next_in, stream->avail_in);
    out->len += bytes - stream->avail_out;
    self->is_complete = result == Z_STREAM_END;
    return result == Z_OK || result == Z_STREAM_END;
}

static Status read_zstd(Ctx *ctx, Decompressor *self, Str *in, uint32_t bytes, StrBuf *out)
{
    ZSTD_inBuffer from = {in->ptr, in->len, 0};
    ZSTD_outBuffer to = {strbuf_reserve(out, bytes), bytes, 0};
    size_t result = ZSTD_decompressStream(self->zstd, &to, &from);

    if (ZSTD_isError(result))
        return error_raise(ctx, E_DATA_CORRUPTED, "the zstd data cannot be read: %s",
                           ZSTD_getErrorName(result));
    if (in->len == 0 && to.pos == 0 && result != 0)
        return error_raise(ctx, E_DATA_CORRUPTED, "the zstd data is truncated");
    if (from.pos)
        *in = str_make(in->ptr + from.pos, in->len - from.pos);
    out->len += to.pos;
    self->is_complete = result == 0;
    return charge_up_to(ctx, &self->charge, ZSTD_sizeof_DCtx(self->zstd));
}

Status decompressor_read(Ctx *ctx, Decompressor *self, Str *in, uint32_t bytes, StrBuf *out)
{
    if (self->is_complete && self->is_bare)
        in->len = 0;
    if (self->is_complete && in->len == 0)
        return OK;
    if (self->zstd)
        return read_zstd(ctx, self, in, bytes, out);
    if (!read_gzip(self, in, bytes, out))
        return error_raise(ctx, E_DATA_CORRUPTED, "the gzip data is damaged or truncated");
    return charge_up_to(ctx, &self->charge, INFLATE_BYTES);
}

Status decompressor_read_all(Ctx *ctx, Decompressor *self, Str in, size_t bytes_max, Str *out)
{
    Status st = OK;
    Charge charge = {.scope = self->charge.scope};
    StrBuf *plain = scope_new(charge.scope, StrBuf);

    ASSERT(in.len <= UINT32_MAX);
    strbuf_init_in(plain, charge.scope);
    while (in.len || !self->is_complete) {
        TRY(ctx_check_cancel(ctx));
        TRY(decompressor_read(ctx, self, &in, PIECE_BYTES, plain));
        TRY(charge_up_to(ctx, &charge, plain->cap));
        if (plain->len > bytes_max)
            FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "the compressed data holds more than %zu MB",
                 bytes_max >> 20);
    }
    *out = str_make(strbuf_c(plain), plain->len);
done:
    return st;
}

// --- writing ------------------------------------------------------------------------------------

static void free_compressor(void *arg)
{
    Compressor *self = arg;

    if (self->zstd)
        ZSTD_freeCCtx(self->zstd);
    else
        deflateEnd(&self->gzip);
}

static bool has_suffix(Str name, Str suffix)
{
    return name.len >= suffix.len &&
           str_equal_nocase(str_make(name.ptr + name.len - suffix.len, suffix.len), suffix);
}

Compressor *compressor_new(Scope *scope, Str name)
{
    bool is_gzip = has_suffix(name, STR(".gz")), is_ready;

    if (!is_gzip && !has_suffix(name, STR(".zst")))
        return NULL;
    Compressor *self = scope_new(scope, Compressor);

    self->charge.scope = scope;
    if (is_gzip) {
        is_ready = deflateInit2(&self->gzip, Z_DEFAULT_COMPRESSION, Z_DEFLATED, GZIP_WINDOW_BITS,
                                GZIP_MEMORY_LEVEL, Z_DEFAULT_STRATEGY) == Z_OK;
    } else {
        self->zstd = ZSTD_createCCtx();
        is_ready =
            self->zstd && !ZSTD_isError(ZSTD_CCtx_setParameter(self->zstd, ZSTD_c_checksumFlag, 1));
    }
    ASSERT(is_ready && "out of memory");
    scope_defer(scope, free_compressor, self);
    return self;
}

static Status write_gzip(Ctx *ctx, z_stream *stream, Str in, bool is_last, StrBuf *out)
{
    Status st = OK;

    stream->next_in = (Bytef *)(uintptr_t)in.ptr;
    stream->avail_in = (uInt)in.len;
    do {
        TRY(ctx_check_cancel(ctx));
        stream->next_out = (Bytef *)strbuf_reserve(out, PIECE_BYTES);
        stream->avail_out = PIECE_BYTES;
        int result = deflate(stream, is_last ? Z_FINISH : Z_NO_FLUSH);
        ASSERT(result != Z_STREAM_ERROR);
        out->len += PIECE_BYTES - stream->avail_out;
    } while (stream->avail_out == 0);
done:
    return st;
}

static Status write_zstd(Ctx *ctx, ZSTD_CCtx *stream, Str in, bool is_last, StrBuf *out)
{
    Status st = OK;
    ZSTD_inBuffer from = {in.ptr, in.len, 0};
    size_t left;

    do {
        ZSTD_outBuffer to = {strbuf_reserve(out, PIECE_BYTES), PIECE_BYTES, 0};

        TRY(ctx_check_cancel(ctx));
        left = ZSTD_compressStream2(stream, &to, &from, is_last ? ZSTD_e_end : ZSTD_e_continue);
        if (ZSTD_isError(left))
            FAIL(ctx, E_OUT_OF_MEMORY, "could not compress: %s", ZSTD_getErrorName(left));
        out->len += to.pos;
    } while (is_last ? left != 0 : from.pos < from.size);
done:
    return st;
}

Status compressor_write(Ctx *ctx, Compressor *self, Str in, bool is_last, StrBuf *out)
{
    Status st = OK;

    do { /* zlib counts its input in 32 bits */
        Str piece = str_make(in.ptr, MIN(in.len, (size_t)PIECE_BYTES));
        bool ends = is_last && piece.len == in.len;

        TRY(self->zstd ? write_zstd(ctx, self->zstd, piece, ends, out)
                       : write_gzip(ctx, &self->gzip, piece, ends, out));
        in = piece.len < in.len ? str_make(in.ptr + piece.len, in.len - piece.len) : (Str){0};
    } while (in.len);
    TRY(charge_up_to(ctx, &self->charge,
                     self->zstd ? ZSTD_sizeof_CCtx(self->zstd) : DEFLATE_BYTES));
done:
    return st;
}
