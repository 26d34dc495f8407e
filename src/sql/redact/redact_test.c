// SPDX-License-Identifier: Apache-2.0
//
// Secrets in each of PostgreSQL's ways to write a string.
// The expected texts follow from chapter 4.1 of its manual.
#include "sql/redact/redact.h"

#include "audit/trail.h"

#include <setjmp.h>

#include <cmocka.h>

static void check(const char *text, bool keeps_literals, const char *expected)
{
    StrBuf scratch = {0}, result = {0};

    strbuf_append_str(
        &result,
        audit_redact(str_from(text), &(RedactOptions){.keeps_literals = keeps_literals}, &scratch));
    assert_string_equal(strbuf_c(&result), expected ? expected : text);
    strbuf_free(&scratch);
    strbuf_free(&result);
}

static void redacts_secrets(void **state UNUSED)
{
    static const char *const cases[][2] = {
        {"SELECT 'plain', 1 -- note", NULL},
        {"SELECT try_cast(password AS text) = 'x'", "SELECT try_cast(password AS text) = '***'"},
        {"PIVOT t ON password IN ('x')", "PIVOT t ON password IN ('***')"},
        {"ALTER ROLE a PASSWORD 'x''y'", "ALTER ROLE a PASSWORD '***'"},
        {"alter role a PassWord E'x\\'y' login", "alter role a PassWord '***' login"},
        {"alter role a password 'x\\' login", "alter role a password '***' login"},
        {"alter role a password E'x'\n'\\'y' login", "alter role a password '***' login"},
        {"alter role a password $q$x$$y$q$ login", "alter role a password '***' login"},
        {"alter role a password U&'\\0078'", "alter role a password '***'"},
        {"alter role a password U&'!0078' UESCAPE '!' login", "alter role a password '***' login"},
        {"alter role a password \"x\"", "alter role a password '***'"},
        {"alter role a password 'unclosed", "alter role a password '***'"},
        {"alter role \"it's\" password 'x'", "alter role \"it's\" password '***'"},
        {"alter role a /* it's /* x */ y */password 'x' -- z", "alter role a password '***' "},
        {"alter role a$b$ password 'x'", "alter role a$b$ password '***'"},
        {"DO $$ BEGIN ALTER ROLE a PASSWORD 'x'; END $$",
         "DO $$ BEGIN ALTER ROLE a PASSWORD '***'; END $$"},
        {"CREATE SUBSCRIPTION s CONNECTION 'host=h' PUBLICATION p",
         "CREATE SUBSCRIPTION s CONNECTION '***' PUBLICATION p"},
        {"SELECT f('postgresql://u:x@h', 5)", "SELECT f('***', 5)"},
        {"SELECT pgp_sym_encrypt($1, 'x')", "SELECT pgp_sym_encrypt($1, '***')"},
        {"SET app.api_key = 'x'", "SET app.api_key = '***'"},
        {"CREATE USER u IDENTIFIED BY 'x'", "CREATE USER u IDENTIFIED BY '***'"},
        {"select secret /* x", "select secret "},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++)
        check(cases[i][0], true, cases[i][1]);
    check("UPDATE t1 SET a = 'x', b = 1.5e3 WHERE c = $12", false,
          "UPDATE t1 SET a = '***', b = ? WHERE c = $12");
}

/* Each 'x' is a secret, and no other constant is. */
static void redacts_only_where_secrets_stand(void **state UNUSED)
{
    static const char *const texts[] = {
        "UPDATE a SET b = '7' WHERE n = 'm' AND 'token' <> ''",
        "UPDATE a token SET b = '7' WHERE token.n = 'm' RETURNING '1' AS secret, '2' pwd, '3'",
        "UPDATE a SET n = 'my token', b = token + '7' FROM (SELECT 0 AS token) secret WHERE n = "
        "'m'",
        "WITH token AS (UPDATE a SET b = '7') SELECT CASE token WHEN 'x' THEN '2' END",
        "INSERT INTO a AS token (n, b) VALUES ('m', '7') ON CONFLICT (n) DO UPDATE SET b = '8'",
        "SELECT 'https://a.test/b', '7'; SELECT token; DELETE FROM a WHERE n = 'm'",
        "DO $$ <<token>> BEGIN EXECUTE 'UPDATE a token SET b = 7'; PERFORM f('7'); END $$",
        "UPDATE u SET n = 'm', \"Password\" = 'x' || lower('x'), b = '7' WHERE n = 'm'",
        "UPDATE u SET pwd = CASE WHEN a THEN 'x' ELSE (SELECT 'x') END, b = '7'",
        "UPDATE u SET (n, pwd) = ('m', 'x') WHERE n = 'm'",
        "UPDATE app.secrets SET v = 'x', w = 'x' WHERE n = 'm'",
        "SELECT '1' FROM u WHERE u.pwd::text = 'x' OR lower(pwd) <> 'x' AND n = 'm'",
        "SELECT FROM u WHERE token IN ('x', 'x') OR 'x' = u.pwd OR pwd IS DISTINCT FROM 'x'",
        "INSERT INTO u (n, pwd, b) VALUES ('m', 'x', '7'), (f('m', 'n'), md5('x'), '8') RETURNING "
        "'1'",
        "INSERT INTO u (n, pwd) SELECT 'm', 'x' UNION SELECT 'n', 'x' FROM t WHERE n = 'm'",
        "INSERT INTO api_tokens VALUES ('x', 'x'); INSERT INTO s VALUES ('api_key', 'x')",
        "MERGE INTO u USING s ON n = 'm' WHEN NOT MATCHED THEN INSERT (n, pwd) VALUES ('m', 'x')",
        "CREATE USER MAPPING FOR a SERVER s OPTIONS (user 'm', password 'x', b '7')",
        "SET secret.value TO 'x'; SELECT set_config('app.api_key', 'x', 'true'), f(token => 'x', b "
        "=> '7')",
        "SELECT jsonb_build_object('n', 'm', 'password', 'x'), j ->> 'token' = 'x', '7'",
        "DO $$ DECLARE v_pwd text := 'x'; n text := 'm'; BEGIN PERFORM crypt('x', g('x')), '7'; "
        "END $$",
        "INSERT INTO a VALUES ('token', 'm', '7'); INSERT INTO a VALUES ('my token', '7')",
        "INSERT INTO u (pwd, n) SELECT * FROM (VALUES ('x', 'm')) v WHERE '7' > ''",
        "INSERT INTO u (n) VALUES ('m') ON CONFLICT (n) DO UPDATE SET j['token'] = 'x', b = '7'",
        "UPDATE u SET (pwd, n) = (SELECT 'x', 'm' WHERE b = '7')",
        "MERGE INTO u USING s ON n = 'm' WHEN MATCHED THEN UPDATE SET pwd = 'x', b = '7'",
        "DELETE FROM u WHERE (n, pwd) IN (('m', 'x')) OR pwd IN (SELECT 'x' WHERE b = '7')",
        "DELETE FROM a WHERE n || token = 'm' OR coalesce(n, pwd) = 'm' OR (token).n = 'm'",
        "SELECT pwd = ANY (ARRAY['x']), pwd LIKE 'x', nullif(pwd, 'x'), current_setting('a.pwd') = "
        "'x'",
        "SELECT f('7') FILTER (WHERE pwd = 'x'), crypt(a) FILTER (WHERE n = 'm'), concat('pwd ', "
        "'x')",
        "SELECT format('UPDATE a SET b = %L /* token */', '7'), format('%% %1$L pwd %L', '7', "
        "'x')",
        "CREATE TABLE token (n text DEFAULT 'm', pwd text DEFAULT 'x', CHECK (pwd <> 'x' OR n > "
        "'7'))",
        "ALTER TABLE u ALTER pwd SET DEFAULT 'x', ALTER n SET DEFAULT 'm'",
        "CREATE POLICY token ON u USING (pwd = 'x' AND n = 'm'); CREATE VIEW v AS SELECT pwd = "
        "'x', '7'",
        "EXPLAIN ANALYZE UPDATE u SET pwd = 'x', n = 'm'; COPY (SELECT pwd = 'x') TO 'm'",
        "PREPARE token AS SELECT pwd = 'x'; EXECUTE token('7'); CALL p(pwd => 'x', n => 'm')",
        "ALTER ROLE token VALID UNTIL '2030-01-01' PASSWORD 'x'; ALTER ROLE a SET app.token = 'x'",
        "ALTER DATABASE d SET a.token = 'x'; ALTER SERVER s OPTIONS (SET password 'x', ADD n 'm')",
        "CREATE FUNCTION token(pwd text = 'x', n text = 'm') RETURNS bool RETURN pwd = 'x' OR n = "
        "'7'",
        "CREATE FUNCTION f() RETURNS void AS $$UPDATE u SET pwd = 'x', n = 'm'$$ LANGUAGE sql",
        "DO $$ #variable_conflict use_column\nDECLARE token CURSOR FOR SELECT pwd = 'x', '7'; "
        "BEGIN "
        "new.pwd := 'x'; j['token'] = 'x'; perform := '7'; SELECT 'x' INTO v_pwd WHERE n = 'm'; "
        "UPDATE a SET b = '7' RETURNING 1 INTO STRICT token, r.b; END $$",
        "DO $$ BEGIN IF pwd = 'x' THEN DELETE FROM a token WHERE n = 'm'; ELSIF f('7') THEN RETURN "
        "QUERY SELECT '7', token; ELSE RAISE NOTICE '% token', '7' USING hint = 'm'; END IF; "
        "EXCEPTION WHEN SQLSTATE '22012' THEN RETURN NEXT f('7', token); END $$",
        "DO $$ BEGIN FOR token IN f('7') .. token BY 2 LOOP EXIT WHEN pwd = 'x'; END LOOP; "
        "FOR r IN UPDATE a token SET b = '7' RETURNING * LOOP END LOOP; FOREACH v IN ARRAY "
        "ARRAY['7', token] LOOP END LOOP; OPEN c FOR EXECUTE $q$SELECT pwd = 'x', '7'$q$ USING "
        "'m', token; CASE n WHEN 'm', token THEN ASSERT pwd = 'x', 'm'; END CASE; END $$",
        "SELECT * FROM cypher('g', $$MATCH (token:A {n: 'm', pwd: f('x')}) WHERE token.pwd = 'x' "
        "AND token.n = 'm' SET token.b = '7'$$) AS (a agtype)",
        "DO $$ BEGIN UPDATE a SET b = '7'; nonsense token 'x' 'x'; END $$",
        "CREATE RULE r AS ON DELETE TO u DO INSTEAD UPDATE u SET pwd = 'x', n = 'x'",
        "SELECT format('ALTER ROLE %I PASSWORD %L', 'm', 'x'), 'PASSWORD ' || quote_literal('x'), "
        "'7'",
    };

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        StrBuf expected = {0};

        for (const char *at = texts[i]; *at; at++) {
            if (*at == 'x' && at[-1] == '\'')
                strbuf_append_c(&expected, "***");
            else
                strbuf_append_char(&expected, *at);
        }
        check(texts[i], true, strbuf_c(&expected));
        strbuf_free(&expected);
    }
    check("UPDATE a SET b = '7' /* token */", true, "UPDATE a SET b = '7' ");
    check("SELECT f('host=h password=x', '{\"token\": 1}', $$PASSWORD 'x'$$, '7')", true,
          "SELECT f('***', '***', '***', '7')");
}

static void expect_recorded(const char *before, const char *filler, size_t count, const char *after)
{
    StrBuf text = {0}, scratch = {0};

    strbuf_append_c(&text, before);
    for (size_t i = 0; i < count; i++)
        strbuf_append_c(&text, filler);
    strbuf_append_c(&text, after);
    Str recorded =
        audit_redact(strbuf_str(&text), &(RedactOptions){.keeps_literals = true}, &scratch);
    assert_non_null(memmem(recorded.ptr, recorded.len, "7654321", 7));
    strbuf_free(&text);
    strbuf_free(&scratch);
}

static void a_user_cannot_hide_a_constant(void **state UNUSED)
{
    expect_recorded("", " ", AUDIT_TEXT_BYTES_MAX, "UPDATE a SET b = '7654321'");
    expect_recorded("/*", "x", AUDIT_TEXT_BYTES_MAX, "*/ UPDATE a SET b = '7654321'");
    expect_recorded("UPDATE a SET n = left('", "x", AUDIT_TEXT_BYTES_MAX, "', 0), b = '7654321'");
    expect_recorded("UPDATE a x", "x", AUDIT_TEXT_BYTES_MAX, " SET b = '7654321'");
    expect_recorded("DO 'BEGIN", " ", AUDIT_TEXT_BYTES_MAX, "UPDATE a SET b = ''7654321''; END'");
    expect_recorded("/* token */ UPDATE a SET b = ", "(", 100, "'7654321'");
    expect_recorded("SELECT * FROM cypher('g', $$ // token:\n", " ", 1,
                    "CREATE ({b: '7654321'})$$) a");
    expect_recorded("DO U&'BEGIN /* token: */", " ", 1, "UPDATE a SET b = ''7654321''; END'");
    expect_recorded("UPDATE a token SET b = '7654321' WHERE 1 IN (", "1, ", 50000, "1)");
    check("DO 'BEGIN UPDATE a SET b = ''7'', pwd = ''x''; /* token: */ END'", true,
          "DO 'BEGIN UPDATE a SET b = ''7'', pwd = ''***''; END'");
    check("DO E'BEGIN -- token:\\nUPDATE a SET b = \\'7\\'; END'", true,
          "DO 'BEGIN UPDATE a SET b = ''7''; END'");
    check("DO LANGUAGE \"plpgsql\" $$ EXECUTE 'ALTER ROLE a PASSWORD ''' || 'x'; f('7'); $$", true,
          "DO LANGUAGE \"plpgsql\" $$ EXECUTE '***' || '***'; f('7'); $$");
}

static void redacts_long_texts_whole(void **state UNUSED)
{
    StrBuf text = {0}, expected = {0};

    strbuf_append_c(&text, "UPDATE a SET n = left('");
    while (text.len <= AUDIT_TEXT_BYTES_MAX)
        strbuf_append_c(&text, "12345 ");
    strbuf_append_c(&text, "', 0), b = '7', pwd = ");
    strbuf_printf(&expected, "%s'***'", strbuf_c(&text));
    strbuf_append_c(&text, "'x'");
    check(strbuf_c(&text), true, strbuf_c(&expected));
    strbuf_free(&text);
    strbuf_free(&expected);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(redacts_secrets),
                                       cmocka_unit_test(redacts_only_where_secrets_stand),
                                       cmocka_unit_test(a_user_cannot_hide_a_constant),
                                       cmocka_unit_test(redacts_long_texts_whole)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
