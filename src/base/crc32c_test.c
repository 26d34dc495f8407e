// SPDX-License-Identifier: Apache-2.0
//
// CRC-32C against the examples of RFC 3720, appendix B.4, and the usual check value.
#include "base/crc32c.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void rfc_3720_examples_agree(void **state)
{
    unsigned char bytes[32];

    (void)state;
    memset(bytes, 0, sizeof bytes);
    assert_int_equal(crc32c(0, bytes, sizeof bytes), 0x8a9136aa);
    memset(bytes, 0xff, sizeof bytes);
    assert_int_equal(crc32c(0, bytes, sizeof bytes), 0x62a8ab43);
    for (unsigned i = 0; i < sizeof bytes; i++)
        bytes[i] = (unsigned char)i;
    assert_int_equal(crc32c(0, bytes, sizeof bytes), 0x46dd794e);
    for (unsigned i = 0; i < sizeof bytes; i++)
        bytes[i] = (unsigned char)(31 - i);
    assert_int_equal(crc32c(0, bytes, sizeof bytes), 0x113fdb5c);
    assert_int_equal(crc32c(0, "123456789", 9), 0xe3069283);
    assert_int_equal(crc32c(0, "", 0), 0);
}

static void pieces_give_the_same_as_the_whole(void **state)
{
    static const char text[] = "The quick brown fox jumps over the lazy dog";
    size_t length = sizeof text - 1;

    (void)state;
    for (size_t cut = 0; cut <= length; cut++)
        assert_int_equal(crc32c(crc32c(0, text, cut), text + cut, length - cut),
                         crc32c(0, text, length));
}

static void long_inputs_give_what_their_single_bytes_do(void **state)
{
    static unsigned char bytes[9000];
    uint32_t expected = 0;

    (void)state;
    for (uint32_t i = 0; i < sizeof bytes; i++) {
        bytes[i] = (unsigned char)(i * i >> 3);
        expected = crc32c(expected, &bytes[i], 1);
        assert_int_equal(crc32c(0, bytes, i + 1), expected);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rfc_3720_examples_agree),
        cmocka_unit_test(pieces_give_the_same_as_the_whole),
        cmocka_unit_test(long_inputs_give_what_their_single_bytes_do),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
