// SPDX-License-Identifier: Apache-2.0
//
// URLs, and values in XML and JSON.
#include "os/web/json.h"
#include "os/web/url.h"
#include "os/web/xml.h"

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
                                          "https://ann@a.test",
                                          "http://a.test#127.0.0.1",
                                          "http://a.test/https://"};

    for (size_t i = 0; i < ARRAY_COUNT(accepted); i++)
        assert_true(web_url_is_private(accepted[i]));
    for (size_t i = 0; i < ARRAY_COUNT(refused); i++)
        assert_false(web_url_is_private(refused[i]));
}

static void urls_keep_what_is_signed(void **state UNUSED)
{
    Scope *scope = scope_open(NULL, "test");
    WebUrl url = web_url_split(scope, "https://a.test:443/b/../c%2Fd//e?f=%2F&g=");
    StrBuf encoded = {0};

    assert_string_equal(url.origin, "https://a.test");
    assert_string_equal(url.path, "/b/../c%2Fd//e");
    assert_string_equal(url.query, "f=%2F&g=");
    assert_string_equal(web_url_split(scope, "a.test:9000").origin, "http://a.test:9000");
    assert_string_equal(web_url_split(scope, "http://[::1]:443").authority, "[::1]:443");
    assert_string_equal(web_url_split(scope, "http://a.test").path, "/");
    assert_string_equal(web_url_resolve(scope, "https://a.test/b/c?d", "e"), "https://a.test/b/e");
    assert_string_equal(web_url_resolve(scope, "https://a.test/b", "//c.test/d"),
                        "https://c.test/d");
    web_append_encoded(&encoded, STR("/a b//~-._+\xC3\xA9/"), true);
    web_append_encoded(&encoded, STR("/"), false);
    assert_string_equal(strbuf_c(&encoded), "/a%20b//~-._%2B%C3%A9/%2F");
    strbuf_free(&encoded);
    scope_close(scope);
}

static void elements_are_found_in_xml(void **state UNUSED)
{
    static const char *const cases[][2] = {
        {"<r><ab>no</ab><a>&amp;lt;&#34;&#x0D;&#233;</a></r>", "&lt;\"\r\xC3\xA9"},
        {" \n<?xml version=\"1.0\"?>\n<r xmlns=\"urn:r\"><b><a c=\"d\"> x </a></b></r>", " x "},
        {"<r><!-- <a>no</a> --><a>x<![CDATA[<y>]]></a></r>", "x<y>"},
        {"<!DOCTYPE r [<!ENTITY e \"x\">]><r><a>y&e;</a></r>", ""},
        {"<r><a>cut short</a>", ""},
        {"", ""},
    };
    Scope *scope = scope_open(NULL, "test");

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++)
        assert_string_equal(web_xml_element(scope, str_from(cases[i][0]), "a").ptr, cases[i][1]);
    const WebXml *first =
        web_xml_find(web_xml_parse(scope, STR("<r><a/> <b>1</b><a><b>2</b></a></r>")), "a");
    assert_string_equal(web_xml_text(scope, first, "b"), "");
    assert_string_equal(web_xml_text(scope, web_xml_next(first), "b"), "2");
    assert_null(web_xml_next(web_xml_next(first)));
    scope_close(scope);
}

static void strings_are_found_in_json(void **state UNUSED)
{
    static const char *const cases[][2] = {
        {"{\"a\": \"no\", \"data\": {\"a\" : \"x\\/y\\u002Bz\"}}", "x/y+z"},
        {"{\"data\": {\"c\":\"\\\"a\\\":\\\"no\",\"a\":[\"1\\n\xC3\xA9\"]}}", "1?"
                                                                              "??"},
        {"{\"data\": {\"a\": null}}", NULL},
        {"{\"data\": \"a\"}", NULL},
        {"{\"data\": {\"a\": \"cut short\"", NULL},
        {"", NULL},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        StrBuf found = {0};

        assert_int_equal(web_json_string(str_from(cases[i][0]), "data.a", &found),
                         cases[i][1] != NULL);
        assert_string_equal(strbuf_c(&found), cases[i][1] ? cases[i][1] : "");
        strbuf_free(&found);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_https_and_loopback_are_private),
        cmocka_unit_test(urls_keep_what_is_signed),
        cmocka_unit_test(elements_are_found_in_xml),
        cmocka_unit_test(strings_are_found_in_json),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
