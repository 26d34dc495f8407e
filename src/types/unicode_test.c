// SPDX-License-Identifier: Apache-2.0
//
// A newer ICU must not change what indexes store. The functions defined here replace ICU's, and
// know three case pairs of Unicode 16.
#include "types/unicode.h"

#include <setjmp.h>
#include <unicode/uchar.h>

#include <cmocka.h>

/* An old pair, a new capital of an old letter, and two new letters. */
static const UChar32 pairs[][2] = {{0x410, 0x430}, {0xA7CB, 0x264}, {0x10D50, 0x10D70}};

static UChar32 other_case(UChar32 code, size_t from)
{
    for (size_t i = 0; i < ARRAY_COUNT(pairs); i++) {
        if (pairs[i][from] == code)
            return pairs[i][1 - from];
    }
    return code;
}

UChar32 u_tolower(UChar32 c)
{
    return other_case(c, 0);
}

UChar32 u_toupper(UChar32 c)
{
    return other_case(c, 1);
}

static void later_case_pairs_are_ignored(void **state UNUSED)
{
    Str capitals = STR("\u0410\uA7CB\U00010D50"), small = STR("\u0430\u0264\U00010D70");
    char out[32];

    assert_int_equal(unicode_lower(0x411), 0x411); /* so the replacements are in effect */
    assert_true(str_is(str_make(out, unicode_to_case(out, capitals, UNICODE_LOWER)),
                       "\u0430\uA7CB\U00010D50"));
    assert_true(str_is(str_make(out, unicode_to_case(out, small, UNICODE_UPPER)),
                       "\u0410\u0264\U00010D70"));
}

static void later_characters_are_not_normalized(void **state UNUSED)
{
    Scope *scope = scope_open(NULL, "test");
    StrBuf out = {0};
    Ctx ctx = {0};

    /* In Unicode 16, U+1CCD6 is a compatibility form of A. */
    assert_int_equal(unicode_normalize(&ctx, scope,
                                       STR("\U0001CCD6e\u0301\U0001CCD6\uFB01\U0001CCD6"),
                                       STR("NFKC"), &out),
                     OK);
    assert_string_equal(strbuf_c(&out), "\U0001CCD6\u00E9\U0001CCD6fi\U0001CCD6");
    strbuf_free(&out);
    scope_close(scope);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(later_case_pairs_are_ignored),
        cmocka_unit_test(later_characters_are_not_normalized),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
