// SPDX-License-Identifier: Apache-2.0
//
// Any bytes as a log record's writes. Cut into pieces they must mean what they mean as a whole, and
// what was understood must be written down and understood again. The first byte is a piece's size.
#include "storage/delta/delta.h"
#include "storage/write/writeset.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static Status decode(Ctx *ctx, Scope *scope, WriteSet *set, Str bytes, size_t piece)
{
    Status st = OK;
    WriteDecoder *decoder = writeset_decoder_new(scope, set);

    for (size_t at = 0; at < bytes.len; at += piece)
        TRY(writeset_decode(ctx, decoder, bytes.ptr + at, MIN(piece, bytes.len - at)));
    TRY(writeset_decode_end(ctx, decoder));
done:
    return st;
}

static StrBuf *encode(Scope *scope, const WriteSet *set, size_t piece)
{
    StrBuf *out = scope_new(scope, StrBuf);
    WriteEncoder *encoder = writeset_encoder_new(scope, set);
    size_t got;

    strbuf_init_in(out, scope);
    while ((got = writeset_encode(encoder, strbuf_reserve(out, piece), piece)) > 0)
        out->len += got;
    ASSERT(out->len == writeset_encoded_bytes(set));
    return out;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    Scope *scope = scope_open(NULL, "fuzz");
    WriteSet *whole = writeset_new(), *pieces = writeset_new(), *again = writeset_new();
    DeltaGeneration *generation = generation_new();
    size_t piece = count ? 1U + bytes[0] : 1;
    Str data = count ? str_make((const char *)bytes + 1, count - 1) : STR("");
    Ctx ctx;

    ctx_init(&ctx);
    Status st = decode(&ctx, scope, whole, data, SIZE_MAX / 2);
    error_clear(&ctx);
    Status cut = decode(&ctx, scope, pieces, data, piece);
    error_clear(&ctx);
    Status direct = writeset_decode_into(&ctx, generation, 1, data.ptr, data.len);
    error_clear(&ctx);
    ASSERT(st == cut && (st == OK) == (direct == OK));
    if (st == OK) {
        StrBuf *first = encode(scope, whole, piece);
        ASSERT(str_equal(strbuf_str(first), strbuf_str(encode(scope, pieces, 1000))));
        st = decode(&ctx, scope, again, strbuf_str(first), piece);
        ASSERT(st == OK);
        ASSERT(str_equal(strbuf_str(first), strbuf_str(encode(scope, again, 1000))));
    }
    generation_unref(generation);
    writeset_free(whole);
    writeset_free(pieces);
    writeset_free(again);
    ctx_free(&ctx);
    scope_close(scope);
    return 0;
}
