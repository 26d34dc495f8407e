// SPDX-License-Identifier: Apache-2.0
//
// Secrets in each of PostgreSQL's ways to write a string.
// The expected texts follow from chapter 4.1 of its manual.
#include "audit/redact.h"

#include <setjmp.h>

#include <cmocka.h>

static void check(const char *text, bool keeps_literals, const char *expected)
{
    StrBuf scratch = {0}, result = {0};

    strbuf_append_str(&result, audit_redact(str_from(text), keeps_literals, &scratch));
    assert_string_equal(strbuf_c(&result), expected ? expected : text);
    strbuf_free(&scratch);
    strbuf_free(&result);
}

static void redacts_secrets(void **state UNUSED)
{
    static const char *const cases[][2] = {
        {"SELECT 'plain', 1 -- note", NULL},
        {"ALTER ROLE a PASSWORD 'x''y'", "ALTER ROLE a PASSWORD '***'"},
        {"alter role a PassWord E'x\\'y' login", "alter role a PassWord E'***' login"},
        {"alter role a password 'x\\' login", "alter role a password '***' login"},
        {"alter role a password E'x'\n'\\'y' login", "alter role a password E'***'\n'***' login"},
        {"alter role a password $q$x$$y$q$ login", "alter role a password '***' login"},
        {"alter role a password U&'\\0078'", "alter role a password U&'***'"},
        {"alter role a password \"x\"", "alter role a password '***'"},
        {"alter role a password 'unclosed", "alter role a password '***'"},
        {"alter role \"it's\" password 'x'", "alter role \"it's\" password '***'"},
        {"alter role a /* it's /* x */ y */password 'x' -- z", "alter role a  password '***'  "},
        {"alter role a$b$ password 'x'", "alter role a$b$ password '***'"},
        {"DO $$ BEGIN ALTER ROLE a PASSWORD 'x'; END $$",
         "DO $$ BEGIN ALTER ROLE a PASSWORD '***'; END $$"},
        {"CREATE SUBSCRIPTION s CONNECTION 'host=h' PUBLICATION p",
         "CREATE SUBSCRIPTION s CONNECTION '***' PUBLICATION p"},
        {"SELECT f('postgresql://u:x@h', 5)", "SELECT f('***', 5)"},
        {"SELECT pgp_sym_encrypt($1, 'x')", "SELECT pgp_sym_encrypt($1, '***')"},
        {"SET app.api_key = 'x'", "SET app.api_key = '***'"},
        {"CREATE USER u IDENTIFIED BY 'x'", "CREATE USER u IDENTIFIED BY '***'"},
        {"select secret /* x", "select secret  "},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++)
        check(cases[i][0], true, cases[i][1]);
    check("UPDATE t1 SET a = 'x', b = 1.5e3 WHERE c = $12", false,
          "UPDATE t1 SET a = '***', b = ? WHERE c = $12");
}

static void cuts_long_texts(void **state UNUSED)
{
    StrBuf text = {0}, scratch = {0};

    strbuf_append_c(&text, "SELECT 'x'");
    while (text.len <= AUDIT_TEXT_BYTES_MAX)
        strbuf_append_c(&text, ", 12345");
    assert_in_range(audit_redact(strbuf_str(&text), true, &scratch).len, AUDIT_TEXT_BYTES_MAX,
                    AUDIT_TEXT_BYTES_MAX + 40);
    assert_non_null(strstr(strbuf_c(&scratch), "/* cut from"));
    strbuf_append_c(&text, " AS password"); /* beyond the cut */
    assert_memory_equal(audit_redact(strbuf_str(&text), true, &scratch).ptr, "SELECT '***'", 12);
    strbuf_free(&text);
    strbuf_free(&scratch);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(redacts_secrets),
                                       cmocka_unit_test(cuts_long_texts)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
