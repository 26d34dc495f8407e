// SPDX-License-Identifier: Apache-2.0
//
// Reading decimal texts gives the bits that the C library gives: for random digits at all
// exponents, and for those beside the middle between two floats.
#include "types/float.h"

#include "base/hash.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define TRIALS 40000

static void check(const char *text)
{
    double wide = 0, expected = strtod(text, NULL);
    float narrow = 0, expected_narrow = strtof(text, NULL);
    bool is_zero = strcspn(text, "123456789") >= strcspn(text, "eE");
    bool fits = !isinf(expected) && (expected != 0 || is_zero);
    bool fits_narrow = !isinf(expected_narrow) && (expected_narrow != 0 || is_zero);

    if (float_parse(str_from(text), &wide) != (fits ? FLOAT_OK : FLOAT_OUT_OF_RANGE) ||
        wide != expected || !signbit(wide) != !signbit(expected))
        fail_msg("%s as a double is %a, not %a", text, wide, expected);
    if (float32_parse(str_from(text), &narrow) != (fits_narrow ? FLOAT_OK : FLOAT_OUT_OF_RANGE) ||
        narrow != expected_narrow || !signbit(narrow) != !signbit(expected_narrow))
        fail_msg("%s as a float is %a, not %a", text, (double)narrow, (double)expected_narrow);
}

static void edges_agree(void **state UNUSED)
{
    char texts[] = "0 -0 0e999 0.000e-999 1. .5 +1.e3 -.5E-3 000123.4500 9007199254740992 "
                   "9007199254740993 9007199254740995 9007199254740993.001 16777217 16777219 "
                   "9999999999999999999 18446744073709551616 18446744073709551616e-400 1e23 "
                   "1.7976931348623157e308 1.7976931348623159e308 8.98846567431158e307 1e309 "
                   "2.2250738585072014e-308 2.2250738585072011e-308 4.9e-324 2e-324 1e-292 "
                   "3.4028235e38 3.4028236e38 1.17549435e-38 1.1754942e-38 1e-46 "
                   "0.9999999999999999999 1.999999999999999889 0.00000000000000000000000001234";

    for (char *rest = texts, *text; (text = strsep(&rest, " "));)
        check(text);
}

static void malformed_texts_are_refused(void **state UNUSED)
{
    static const char *const texts[] = {"",    ".",  "-",   "-.",    "e5",
                                        ".e5", "1e", "1e+", "1.2.3", "1x"};
    double wide;
    float narrow;

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        assert_int_equal(float_parse(str_from(texts[i]), &wide), FLOAT_BAD_SYNTAX);
        assert_int_equal(float32_parse(str_from(texts[i]), &narrow), FLOAT_BAD_SYNTAX);
    }
}

static void random_digits_agree(void **state UNUSED)
{
    char text[64];

    for (uint64_t i = 0; i < TRIALS; i++) {
        uint64_t pick = hash_u64(2 * i + 1);
        unsigned long long digits = hash_u64(2 * i + 2) >> pick % 64;
        int span = i % 2 ? 700 : 100, exponent = (int)((pick >> 8) % (uint64_t)span) - span / 2;

        snprintf(text, sizeof text, "%s%llue%d", i % 3 ? "" : "-", digits, exponent);
        check(text);
    }
}

static void texts_beside_a_tie_agree(void **state UNUSED)
{
    char text[64];

    for (uint64_t i = 0; i < TRIALS; i++) {
        int bits = i % 2 ? 54 : 25, exponent = (int)(hash_u64(2 * i + 1) % 120) - 80;
        uint64_t odd = (hash_u64(2 * i + 2) | UINT64_C(1) << 63) >> (64 - bits) | 1;

        snprintf(text, sizeof text, "%.*Le", 15 + (int)(i / 2 % 4),
                 ldexpl((long double)odd, exponent));
        check(text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(edges_agree),
        cmocka_unit_test(malformed_texts_are_refused),
        cmocka_unit_test(random_digits_agree),
        cmocka_unit_test(texts_beside_a_tie_agree),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
