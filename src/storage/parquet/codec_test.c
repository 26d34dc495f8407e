// SPDX-License-Identifier: Apache-2.0
//
// Page layouts that other writers produce: several gzip members, and LZ4 with Hadoop's frames.
#include "storage/parquet/codec.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define CODEC_LZ4_DEPRECATED 5

static void expect_decoded(int codec, Str in, Str expected)
{
    Ctx ctx = {0};
    char out[16];

    assert_int_equal(codec_decompress(&ctx, codec, in, out, expected.len), OK);
    assert_memory_equal(out, expected.ptr, expected.len);
    while (--in.len) {
        assert_int_equal(codec_decompress(&ctx, codec, in, out, expected.len), E_DATA_CORRUPTED);
        error_clear(&ctx);
    }
    ctx_free(&ctx);
}

static void gzip_members_are_concatenated(void **state UNUSED)
{
    Ctx ctx = {0};
    char packed[256];
    size_t first, second;

    assert_int_equal(compress_block(&ctx, COMPRESSION_GZIP, 0, STR("uvw"), packed, &first), OK);
    assert_int_equal(compress_block(&ctx, COMPRESSION_GZIP, 0, STR("xy"), packed + first, &second),
                     OK);
    expect_decoded(codec_from_compression(COMPRESSION_GZIP), str_make(packed, first + second),
                   STR("uvwxy"));
}

/* An LZ4 block of n literals is the token n << 4 followed by the literals. */
static void lz4_frames_are_optional(void **state UNUSED)
{
    expect_decoded(CODEC_LZ4_DEPRECATED, STR("\0\0\0\3\0\0\0\4\x30uvw\0\0\0\2\0\0\0\3\x20xy"),
                   STR("uvwxy"));
    expect_decoded(CODEC_LZ4_DEPRECATED, STR("\x90rstuvwxyz"), STR("rstuvwxyz"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(gzip_members_are_concatenated),
        cmocka_unit_test(lz4_frames_are_optional),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
