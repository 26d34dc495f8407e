// SPDX-License-Identifier: Apache-2.0
//
// COPY's input cut into the fields that it was made of: random ones, with and without quotes, some
// NULL, fed in pieces of random sizes.
#include "copy/copy_format.h"
#include "os/random.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ROWS        3000
#define COLUMNS_MAX 20
#define AT_ONCE     128

typedef struct Made {
    Scope *scope;
    CopyOptions options;
    uint32_t columns;
    Str (*rows)[COLUMNS_MAX]; /* ptr NULL: NULL */
    StrBuf input;
} Made;

/* Up to 90 bytes, so that records pass 64 in all places; now and then one that must be quoted. */
static Str random_field(Made *made, Random *random)
{
    static const char plain[] = "abcdefghij 0123456789.-";
    static const char special[] = ",\n\"\\x";
    uint32_t length = (uint32_t)random_below(random, random_below(random, 8) ? 12 : 90);
    bool odd = random_below(random, 50) == 0;
    char *bytes = scope_alloc(made->scope, length + 1);

    for (uint32_t i = 0; i < length; i++)
        bytes[i] = odd && random_below(random, 4) == 0
                       ? special[random_below(random, sizeof special - 1)]
                       : plain[random_below(random, sizeof plain - 1)];
    return (Str){bytes, length};
}

static void write_field(Made *made, Str field)
{
    char c = made->options.quote, escape = made->options.escape;
    bool csv = made->options.format == COPY_CSV, quoted = false;

    if (field.ptr == NULL) {
        strbuf_append_str(&made->input, made->options.null);
        return;
    }
    for (size_t i = 0; i < field.len; i++)
        quoted = quoted || memchr(",\n\"", field.ptr[i], 3);
    quoted = csv && (quoted || field.len == 0);
    if (quoted)
        strbuf_append_char(&made->input, c);
    for (size_t i = 0; i < field.len; i++) {
        bool escaped = csv ? quoted && field.ptr[i] == c : memchr(",\n\\", field.ptr[i], 3) != NULL;
        if (escaped)
            strbuf_append_char(&made->input, csv ? escape : '\\');
        strbuf_append_char(&made->input, field.ptr[i]);
    }
    if (quoted)
        strbuf_append_char(&made->input, c);
}

static void make(Made *made, CopyFormat format, Random *random)
{
    bool csv = format == COPY_CSV;

    made->options = (CopyOptions){.format = format,
                                  .delimiter = ',',
                                  .quote = '"',
                                  .escape = '"',
                                  .null = csv ? STR("") : STR("\\N")};
    made->columns = 1 + (uint32_t)random_below(random, COLUMNS_MAX);
    made->rows = scope_alloc(made->scope, ROWS * sizeof *made->rows);
    strbuf_init_in(&made->input, made->scope);
    for (uint32_t row = 0; row < ROWS; row++) {
        for (uint32_t i = 0; i < made->columns; i++) {
            if (random_below(random, 10))
                made->rows[row][i] = random_field(made, random);
            if (i)
                strbuf_append_char(&made->input, ',');
            write_field(made, made->rows[row][i]);
        }
        strbuf_append_char(&made->input, '\n');
    }
}

/* Compares what comes out of the parser with what went in. */
static uint32_t take_rows(const Made *made, CopyParser *parser, uint32_t done)
{
    Str texts[COLUMNS_MAX * AT_ONCE];
    uint32_t rows;
    Ctx ctx;

    ctx_init(&ctx);
    do {
        assert_int_equal(copy_parser_next(&ctx, parser, texts, AT_ONCE, &rows), OK);
        for (uint32_t i = 0; i < rows * made->columns; i++) {
            Str expected = made->rows[done + i % rows][i / rows];
            Str found = texts[i / rows * AT_ONCE + i % rows];
            assert_int_equal(found.ptr == NULL, expected.ptr == NULL);
            assert_true(str_equal(found, expected));
        }
        done += rows;
    } while (rows);
    ctx_free(&ctx);
    return done;
}

static void records_are_cut_into_their_fields(void **state)
{
    Random random;

    (void)state;
    random_seed(&random, 11);
    for (int round = 0; round < 40; round++) {
        Made made = {.scope = scope_open(NULL, "test")};
        size_t piece;
        uint32_t done = 0;

        make(&made, round % 2 ? COPY_CSV : COPY_TEXT, &random);
        CopyParser *parser = copy_parser_new(made.scope, &made.options, made.columns, NULL, NULL);
        for (size_t at = 0; at < made.input.len; at += piece) {
            piece = 1 + random_below(&random, 20000);
            piece = MIN(piece, made.input.len - at);
            copy_parser_feed(parser, (Str){made.input.ptr + at, piece});
            done = take_rows(&made, parser, done);
        }
        copy_parser_finish(parser);
        assert_int_equal(take_rows(&made, parser, done), ROWS);
        scope_close(made.scope);
    }
}

/* The rows of one column, each followed by |, and then the error if there is one. */
static void read_in_pieces(Scope *scope, CopyFormat format, Str input, size_t piece, StrBuf *out)
{
    CopyOptions options = {
        .format = format, .delimiter = ',', .quote = '"', .escape = '"', .null = STR("\\N")};
    CopyParser *parser = copy_parser_new(scope, &options, 1, NULL, NULL);
    Status st = OK;
    uint32_t rows;
    Str text;
    Ctx ctx;

    ctx_init(&ctx);
    for (size_t at = 0; at < input.len + piece && st == OK; at += piece) {
        if (at < input.len)
            copy_parser_feed(parser, (Str){input.ptr + at, MIN(piece, input.len - at)});
        else
            copy_parser_finish(parser);
        while ((st = copy_parser_next(&ctx, parser, &text, 1, &rows)) == OK && rows)
            strbuf_printf(out, "%.*s|", (int)text.len, text.ptr);
    }
    if (st != OK)
        strbuf_append_c(out, ctx.error.message);
    ctx_free(&ctx);
}

/* The results are PostgreSQL 15's. */
static void lines_end_like_the_first(void **state)
{
    static const struct {
        CopyFormat format;
        const char *input, *result;
    } cases[] = {
        {COPY_TEXT, "a\r\nb\r\nc", "a|b|c|"},
        {COPY_TEXT, "a\rb\r", "a|b|"},
        {COPY_TEXT, "a\r", "a|"},
        {COPY_TEXT, "a\nb\\\r\nc\\rd\n", "a|b\r|c\rd|"},
        {COPY_TEXT, "a\r\nb\r\n\\.\r\n", "a|b|"},
        {COPY_TEXT, "a\nb\rc\n", "a|literal carriage return found in data"},
        {COPY_TEXT, "a\nb\r\n", "a|literal carriage return found in data"},
        {COPY_TEXT, "a\nb\\\\\rc\n", "a|literal carriage return found in data"},
        {COPY_TEXT, "a\r\nb\rc\r\n", "a|literal carriage return found in data"},
        {COPY_TEXT, "a\r\nb\r", "a|literal carriage return found in data"},
        {COPY_TEXT, "a\r\nb\n", "a|literal newline found in data"},
        {COPY_TEXT, "a\rb\\t\nc\r", "a|literal newline found in data"},
        {COPY_CSV, "a\r\n\"b\rc\nd\"\r\ne", "a|b\rc\nd|e|"},
        {COPY_CSV, "\"a\r\n\"\n\"b\r\"\n", "a\r\n|b\r|"},
        {COPY_CSV, "a\n\"b\"\r\n", "a|unquoted carriage return found in data"},
        {COPY_CSV, "a\nb\rc\n", "a|unquoted carriage return found in data"},
        {COPY_CSV, "a\r\n\"b\r\"\n", "a|unquoted newline found in data"},
    };
    Scope *scope = scope_open(NULL, "test");
    StrBuf result;

    (void)state;
    strbuf_init(&result);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        for (size_t piece = 1; piece <= strlen(cases[i].input); piece++) {
            strbuf_clear(&result);
            read_in_pieces(scope, cases[i].format, str_from(cases[i].input), piece, &result);
            assert_string_equal(strbuf_c(&result), cases[i].result);
        }
    }
    strbuf_free(&result);
    scope_close(scope);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(records_are_cut_into_their_fields),
        cmocka_unit_test(lines_end_like_the_first),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
