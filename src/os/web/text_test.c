// SPDX-License-Identifier: Apache-2.0
//
// URLs, and values in XML and JSON.
#include "os/web/text.h"

#include <setjmp.h>

#include <cmocka.h>

static void only_https_and_loopback_are_private(void **state UNUSED)
{
    static const char *const accepted[] = {"https://a.test", "http://127.0.0.1:1/a", "http://[::1]",
                                           "http://[::1]:80?a", "http://localhost/"};
    static const char *const refused[] = {"",
                                          "127.0.0.1",
                                          "ftp://127.0.0.1",
                                          "http://127.0.0.1.a.test",
                                          "http://localhost:1@a.test",
                                          "http://a.test#127.0.0.1",
                                          "http://a.test/https://"};

    for (size_t i = 0; i < ARRAY_COUNT(accepted); i++)
        assert_true(web_url_is_private(accepted[i]));
    for (size_t i = 0; i < ARRAY_COUNT(refused); i++)
        assert_false(web_url_is_private(refused[i]));
}

static void xml_references_are_replaced_once(void **state UNUSED)
{
    Scope *scope = scope_open(NULL, "test");
    Str text = web_xml_element(STR("<ab>no</ab><a>&amp;lt;&#34;&#x0D;&#300;&b&#</a>"), "a");

    assert_string_equal(web_xml_unescape(scope, text), "&lt;\"\r&#300;&b&#");
    scope_close(scope);
}

static void strings_are_found_in_json(void **state UNUSED)
{
    static const char *const cases[][2] = {
        {"{\"data\": {\"a\" : \"x\\/y\\u002Bz\"}}", "x/y+z"},
        {"{\"b\":\"a\",\"c\":\"\\\"a\\\":\\\"no\",\"a\":[\"1\\n\xC3\xA9\"]}", "1 ??"},
        {"{\"a\": null}", NULL},
        {"{\"a\": \"open\\", NULL},
        {"{\"a\"", NULL},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        StrBuf found = {0};

        assert_int_equal(web_json_string(str_from(cases[i][0]), "a", &found), cases[i][1] != NULL);
        assert_string_equal(strbuf_c(&found), cases[i][1] ? cases[i][1] : "");
        strbuf_free(&found);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_https_and_loopback_are_private),
        cmocka_unit_test(xml_references_are_replaced_once),
        cmocka_unit_test(strings_are_found_in_json),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
