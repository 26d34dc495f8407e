// SPDX-License-Identifier: Apache-2.0
//
// Tests of the clauses that we add to the grammar: how each is read, that PostgreSQL's reading
// wins, the positions of errors, and that no sequence of their tokens leaves a mark in a tree.
#include "sql/deparse.h"
#include "sql/parse/parse.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

typedef struct Fixture {
    Ctx ctx;
    Scope *scope;
} Fixture;

static int setup(void **state)
{
    Fixture *fixture = calloc(1, sizeof *fixture);

    ctx_init(&fixture->ctx);
    fixture->scope = scope_open(NULL, "reader_test");
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    Fixture *fixture = *state;

    scope_close(fixture->scope);
    ctx_free(&fixture->ctx);
    free(fixture);
    return 0;
}

static StrBuf *new_buffer(Fixture *f)
{
    StrBuf *buffer = scope_new(f->scope, StrBuf);

    strbuf_init_in(buffer, f->scope);
    return buffer;
}

/* The text's queries as they are printed; NULL if it does not parse. */
static const char *printed(Fixture *f, const char *sql)
{
    StrBuf *text = new_buffer(f);
    AstList list;

    error_clear(&f->ctx);
    if (sql_parse(&f->ctx, f->scope, str_from(sql), &list) != OK)
        return NULL;
    for (uint32_t i = 0; i < list.count; i++) {
        const AstNode *body = ((const AstStatement *)list.items[i])->body;

        strbuf_append_c(text, i > 0 ? "; " : "");
        if (ast_is(body, AST_SELECT))
            sql_deparse_query(text, body);
    }
    return strbuf_c(text);
}

static const char *const readings[][2] = {
    {"select try_cast(try_cast(a as int) as text)",
     "SELECT TRY_CAST(TRY_CAST(a AS integer) AS text)"},
    {"select lag(a) ignore nulls over w, lead(a respect nulls) over w",
     "SELECT lag(a IGNORE NULLS) OVER w, lead(a) OVER w"},
    {"select * exclude a, t.* exclude (t.b, c) from t",
     "SELECT * EXCLUDE (a), t.* EXCLUDE (t.b, c) FROM t"},
    {"select a from t group by all window w as () qualify not b order by a",
     "SELECT a FROM t GROUP BY ALL WINDOW w AS () QUALIFY (NOT b) ORDER BY a"},
    {"select from a x asof left outer join b using (t)",
     "SELECT FROM (a AS x LEFT ASOF JOIN b USING (t))"},
    {"pivot t on a in (1 as 'x y'), b in (2) group by c",
     "SELECT * FROM (t PIVOT (count(*) FOR a IN (1 AS \"x y\"), b IN (2) GROUP BY c))"},
    {"unpivot s.t on a, b into name k value v", "SELECT * FROM (s.t UNPIVOT (v FOR k IN (a, b)))"},
    /* These words are names, also beside a statement that needs our clauses. */
    {"select from t qualify (a); select from a asof join b using (t); select try_cast(1 as text)",
     "SELECT FROM t AS qualify(a); SELECT FROM (a AS asof JOIN b USING (t)); "
     "SELECT TRY_CAST(1 AS text)"},
    {"select 1 + qualify - 1, 2 * exclude (a) from t group by all",
     "SELECT ((1 + qualify) - 1), (2 * exclude(a)) FROM t GROUP BY ALL"},
    {"select U&\"d\\0061t\" from t qualify a not in (1)",
     "SELECT dat FROM t QUALIFY (a NOT IN (1))"},
};

static void clauses_are_read_and_printed(void **state)
{
    for (size_t i = 0; i < ARRAY_COUNT(readings); i++) {
        const char *text = printed(*state, readings[i][0]);

        if (text == NULL)
            fail_msg("%s does not parse", readings[i][0]);
        assert_string_equal(text, readings[i][1]);
        assert_string_equal(printed(*state, text), text);
    }
}

static const struct {
    const char *sql, *message;
    int32_t position;
} errors[] = {
    {"select 'é' from t qualify a > order by 1", "syntax error at or near \"order\"", 31},
    {"select 'é'; select try_cast(a as int) form t", "syntax error at or near \"t\"", 44},
    {"select try_cast(a as int", "syntax error at end of input", 25},
    {"select try_cast(a as int), 'open", "unterminated quoted string at or near \"'open\"", 28},
    {"select * exclude (a) from t where not with", "syntax error at or near \"with\"", 39},
    {"select coalesce(a Ignore nulls)", "syntax error at or near \"Ignore\"", 19},
    {"select from t pivot (f(a) for b in c)", "syntax error at or near \"c\"", 36},
    {"select from a x natural asof join b", "syntax error at or near \"asof\"", 25},
    {"create or replace table t (a int,)", "syntax error at or near \")\"", 34},
    {"select 1 1; summarize t", "syntax error at or near \"1\"", 10},
};

static void errors_point_into_the_text(void **state)
{
    Fixture *f = *state;

    for (size_t i = 0; i < ARRAY_COUNT(errors); i++) {
        assert_null(printed(f, errors[i].sql));
        assert_string_equal(f->ctx.error.message, errors[i].message);
        assert_int_equal(f->ctx.error.position, errors[i].position);
    }
}

static void scripts_are_split_at_their_statements(void **state)
{
    Fixture *f = *state;
    const char *sql = "summarize t ;; create procedure p() begin atomic select case when a then 1 "
                      "end; summarize t; end; /* ; */ create or replace temp table t ()";
    AstList list;

    assert_int_equal(sql_parse(&f->ctx, f->scope, str_from(sql), &list), OK);
    assert_int_equal(list.count, 3);
    const AstStatement *first = (AstStatement *)list.items[0],
                       *last = (AstStatement *)list.items[2];

    assert_true(str_is(str_make(sql + first->start, first->length), "summarize t"));
    assert_string_equal(sql + last->start, "create or replace temp table t ()");
    assert_true(((const AstCreateTable *)last->body)->or_replace);
}

static void deep_nesting_is_refused(void **state)
{
    Fixture *f = *state;
    StrBuf *sql = new_buffer(f);
    AstList list;

    strbuf_append_c(sql, "select ");
    for (int i = 0; i < 5 * AST_DEPTH_MAX; i++)
        strbuf_append_c(sql, "try_cast(");
    strbuf_append_c(sql, "1");
    for (int i = 0; i < 5 * AST_DEPTH_MAX; i++)
        strbuf_append_c(sql, " as int)");
    assert_int_equal(sql_parse(&f->ctx, f->scope, strbuf_str(sql), &list), E_STATEMENT_TOO_COMPLEX);
}

static void constants_are_normalized(void **state)
{
    Fixture *f = *state;
    Str text;

    assert_int_equal(
        sql_normalize(&f->ctx, f->scope, STR("select try_cast('x' as int) + 12, $2"), &text), OK);
    assert_true(str_is(text, "select try_cast($3 as int) + $4, $2"));
}

/* Drops, repeats or inserts words in the valid texts. What still parses must print and parse. */
static void damaged_texts_leave_no_marks(void **state)
{
    static const char *const words[] = {"(",    ")",  ",",    "*",     "in",        "for",  "as",
                                        "on",   ";",  "all",  "pivot", "qualify",   "'s'",  "using",
                                        "join", "by", "asof", "from",  "summarize", "group"};
    Fixture *f = *state;
    uint32_t random = 1, accepted = 0;

    for (int round = 0; round < 5000; round++) {
        const char *source = readings[round % ARRAY_COUNT(readings)][round / 16 % 2];
        StrBuf *sql = new_buffer(f);

        for (size_t length; *source; source += length) {
            length = MAX(strcspn(source, " (),"), 1);
            random = random * 1664525 + 1013904223;
            if ((random >> 16) % 50 == 0)
                strbuf_printf(sql, " %s ", words[(random >> 24) % ARRAY_COUNT(words)]);
            if ((random >> 16) % 50 != 1)
                strbuf_append_str(sql, str_make(source, length));
        }
        const char *text = printed(f, strbuf_c(sql));

        if (text == NULL && !str_utf8_valid(str_from(f->ctx.error.message), NULL))
            fail_msg("%s shows a mark", strbuf_c(sql));
        if (text && printed(f, text) == NULL)
            fail_msg("%s is printed as %s", strbuf_c(sql), text);
        accepted += text != NULL;
    }
    assert_in_range(accepted, 500, 4500);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(clauses_are_read_and_printed, setup, teardown),
        cmocka_unit_test_setup_teardown(errors_point_into_the_text, setup, teardown),
        cmocka_unit_test_setup_teardown(scripts_are_split_at_their_statements, setup, teardown),
        cmocka_unit_test_setup_teardown(deep_nesting_is_refused, setup, teardown),
        cmocka_unit_test_setup_teardown(constants_are_normalized, setup, teardown),
        cmocka_unit_test_setup_teardown(damaged_texts_leave_no_marks, setup, teardown),
    };
    return cmocka_run_group_tests_name("sql/parse/extension reader", tests, NULL, NULL);
}
