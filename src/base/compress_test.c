// SPDX-License-Identifier: Apache-2.0
//
// Every kind of compression gives back what it got; blocks that are cut, changed or said to be of
// another size are errors, and nothing is written beyond the room given.
#include "base/compress.h"
#include "base/compress_stream.h"
#include "base/memory.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define BYTES_MAX 70000

static void fill(char *bytes, size_t count, int kind)
{
    uint32_t x = 1;

    for (size_t i = 0; i < count; i++) {
        x = x * 1664525 + 1013904223;
        bytes[i] = kind == 0 ? 0 : kind == 1 ? (char)(i % 100 / 7) : (char)(x >> 24);
    }
}

static void blocks_come_back(void **state)
{
    static const size_t sizes[] = {0, 1, 100, 4096, BYTES_MAX};
    char *in = mem_alloc(BYTES_MAX), *out = mem_alloc(BYTES_MAX);
    Ctx ctx;

    (void)state;
    ctx_init(&ctx);
    for (int kind = 0; kind < COMPRESSION_COUNT; kind++) {
        for (size_t i = 0; i < ARRAY_COUNT(sizes) * 3; i++) {
            size_t bytes = sizes[i / 3];
            size_t packed_bytes;
            fill(in, bytes, (int)(i % 3));
            char *packed = mem_alloc(compress_bound((Compression)kind, bytes) + 1);
            assert_int_equal(compress_block(&ctx, (Compression)kind, 0, str_make(in, bytes), packed,
                                            &packed_bytes),
                             OK);
            memset(out, 0x55, BYTES_MAX);
            assert_int_equal(decompress_block(&ctx, (Compression)kind,
                                              str_make(packed, packed_bytes), out, bytes),
                             OK);
            assert_memory_equal(in, out, bytes);
            assert_true(bytes == BYTES_MAX || out[bytes] == 0x55);
            mem_free(packed);
        }
    }
    mem_free(in);
    mem_free(out);
    ctx_free(&ctx);
}

static void damaged_blocks_are_errors(void **state)
{
    char in[1000], out[1000], packed[2000];
    Ctx ctx;

    (void)state;
    ctx_init(&ctx);
    fill(in, sizeof in, 1);
    for (int kind = COMPRESSION_LZ4; kind < COMPRESSION_COUNT; kind++) {
        size_t bytes;
        assert_true(compress_bound((Compression)kind, sizeof in) <= sizeof packed);
        assert_int_equal(
            compress_block(&ctx, (Compression)kind, 0, str_make(in, sizeof in), packed, &bytes),
            OK);
        for (size_t cut = 0; cut < bytes; cut++) {
            assert_int_equal(
                decompress_block(&ctx, (Compression)kind, str_make(packed, cut), out, sizeof out),
                E_DATA_CORRUPTED);
            error_clear(&ctx);
        }
        assert_int_equal(
            decompress_block(&ctx, (Compression)kind, str_make(packed, bytes), out, sizeof out - 1),
            E_DATA_CORRUPTED);
        error_clear(&ctx);
        /* Other bytes may give other text; they may not do harm. */
        for (size_t at = 0; at < bytes * 8; at++) {
            packed[at / 8] ^= (char)(1 << at % 8);
            if (decompress_block(&ctx, (Compression)kind, str_make(packed, bytes), out,
                                 sizeof out) != OK)
                error_clear(&ctx);
            packed[at / 8] ^= (char)(1 << at % 8);
        }
    }
    ctx_free(&ctx);
}

static void names_are_known(void **state)
{
    Compression kind;

    (void)state;
    for (int i = 0; i < COMPRESSION_COUNT; i++) {
        assert_true(compress_by_name(str_from(compress_name((Compression)i)), &kind));
        assert_int_equal(kind, i);
    }
    assert_true(compress_by_name(STR("ZSTD"), &kind));
    assert_false(compress_by_name(STR("zip"), &kind));
}

static void streams_are_charged(void **state)
{
    static const char *const names[] = {"a.gz", "a.zst"};

    (void)state;
    for (size_t i = 0; i < 2 * ARRAY_COUNT(names); i++) {
        Scope *writing = scope_open(NULL, "writing"), *reading = scope_open(NULL, "reading");
        Status expected = i % 2 ? E_OUT_OF_MEMORY : OK;
        StrBuf packed = {0};
        Str plain = STR("text");
        Ctx ctx;

        ctx_init(&ctx);
        scope_set_budget(writing, i % 2 ? 1000 : 0);
        scope_set_budget(reading, i % 2 ? 1000 : 0);
        Compressor *compressor = compressor_new(writing, str_from(names[i / 2]));
        assert_int_equal(compressor_write(&ctx, compressor, plain, true, &packed), expected);
        Str in = strbuf_str(&packed);
        StrBuf out = {0};
        assert_int_equal(decompressor_read(&ctx, decompressor_new(reading, in), &in, 100, &out),
                         expected);
        assert_true(expected != OK || str_equal(strbuf_str(&out), plain));
        strbuf_free(&out);
        strbuf_free(&packed);
        ctx_free(&ctx);
        scope_close(writing);
        scope_close(reading);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(blocks_come_back),
        cmocka_unit_test(damaged_blocks_are_errors),
        cmocka_unit_test(names_are_known),
        cmocka_unit_test(streams_are_charged),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
