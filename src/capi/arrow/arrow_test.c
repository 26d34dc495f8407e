// SPDX-License-Identifier: Apache-2.0
//
// Arrow in and out: each type's format and value, a round trip through a table, arrays made by hand
// in the forms that other libraries use, and malformed ones, which must be refused and never read
// beyond what they hold.
#include "dbaspot.h"
#include "dbaspot_arrow.h"

#include "base/base.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static dbaspot_db *db;
static dbaspot_conn *conn;

static int open_db(void **state UNUSED)
{
    return dbaspot_open(":memory:", &db) || dbaspot_connect(db, &conn);
}

static int close_db(void **state UNUSED)
{
    dbaspot_disconnect(conn);
    dbaspot_close(db);
    return 0;
}

static void run(const char *sql)
{
    if (dbaspot_query(conn, sql, NULL) != DBASPOT_OK)
        fail_msg("%s: %s", sql, dbaspot_errmsg(conn));
}

static void expect(const char *sql, const char *expected)
{
    dbaspot_result *result;

    if (dbaspot_query(conn, sql, &result) != DBASPOT_OK)
        fail_msg("%s: %s", sql, dbaspot_errmsg(conn));
    assert_int_equal(dbaspot_rows(result), 1);
    assert_string_equal(dbaspot_value(result, 0, 0), expected);
    dbaspot_result_free(result);
}

// --- out ----------------------------------------------------------------------------------------

/* The only value of a query: its format, and its bytes or the bytes of its text. */
static void expect_column(const char *sql, const char *format, const void *bytes, size_t length)
{
    struct ArrowArrayStream stream;
    struct ArrowSchema schema;
    struct ArrowArray batch;

    if (dbaspot_query_stream(conn, sql, &stream) != DBASPOT_OK)
        fail_msg("%s: %s", sql, dbaspot_errmsg(conn));
    assert_int_equal(stream.get_schema(&stream, &schema), 0);
    assert_string_equal(schema.format, "+s");
    assert_string_equal(schema.children[0]->format, format);
    if (stream.get_next(&stream, &batch))
        fail_msg("%s: %s", sql, stream.get_last_error(&stream));
    assert_int_equal(batch.length, 1);
    const struct ArrowArray *column = batch.children[0];
    const char *value = column->buffers[1];
    if (column->n_buffers == 3) {
        assert_int_equal(((const int32_t *)value)[1], length);
        value = column->buffers[2];
    }
    assert_memory_equal(value, bytes, length);
    batch.release(&batch);
    assert_int_equal(stream.get_next(&stream, &batch), 0);
    assert_null(batch.release);
    schema.release(&schema);
    stream.release(&stream);
}

#define EXPECT(sql, format, T, ...)                              \
    do {                                                         \
        T expected_[] = {__VA_ARGS__};                           \
        expect_column(sql, format, expected_, sizeof expected_); \
    } while (0)
#define EXPECT_TEXT(sql, format, text) expect_column(sql, format, text, sizeof(text) - 1)

static void types_have_their_formats(void **state UNUSED)
{
    run("CREATE TABLE any_number (n numeric)");
    run("INSERT INTO any_number VALUES (1.50)");
    EXPECT("SELECT true", "b", uint8_t, 1);
    EXPECT("SELECT -2::smallint", "s", int16_t, -2);
    EXPECT("SELECT 7", "i", int32_t, 7);
    EXPECT("SELECT 7::bigint", "l", int64_t, 7);
    EXPECT("SELECT 7::oid", "l", int64_t, 7);
    EXPECT("SELECT 1.5::real", "f", float, 1.5F);
    EXPECT("SELECT 0.1::double precision", "g", double, 0.1);
    EXPECT("SELECT 1.5::numeric(10,2)", "d:10,2", __int128, 150);
    EXPECT("SELECT (-1.5)::numeric(30,2)", "d:30,2", __int128, -150);
    EXPECT("SELECT date '1970-01-02'", "tdD", int32_t, 1);
    EXPECT("SELECT time '00:00:01'", "ttu", int64_t, 1000000);
    EXPECT("SELECT timestamp '1970-01-01 00:00:01'", "tsu:", int64_t, 1000000);
    EXPECT("SELECT timestamptz '1970-01-01 01:00:00+01'", "tsu:UTC", int64_t, 0);
    EXPECT("SELECT interval '1 month 2 days 3 microseconds'", "tin", int32_t, 1, 2, 3000, 0);
    EXPECT_TEXT("SELECT 'some text of length 25 b.'", "u", "some text of length 25 b.");
    EXPECT_TEXT("SELECT 'ab'::char(4)", "u", "ab  ");
    EXPECT_TEXT("SELECT 'pg_class'::regclass", "u", "pg_class");
    EXPECT_TEXT("SELECT n FROM any_number", "u", "1.50");
    EXPECT_TEXT("SELECT '\\x0001'::bytea", "z", "\0\1");
    EXPECT_TEXT("SELECT '30313233-3435-3637-3839-616263646566'::uuid", "w:16", "0123456789abcdef");
    EXPECT("SELECT ARRAY[5, 6]", "+l", int32_t, 0, 2);
}

static void arrays_of_arrays_are_refused(void **state UNUSED)
{
    struct ArrowArrayStream stream;
    struct ArrowArray batch;

    assert_int_equal(dbaspot_query_stream(conn, "SELECT ARRAY[[1], [2]]", &stream), DBASPOT_OK);
    assert_int_not_equal(stream.get_next(&stream, &batch), 0);
    assert_non_null(strstr(stream.get_last_error(&stream), "dimensions"));
    assert_null(batch.release);
    stream.release(&stream);
}

static void a_child_outlives_everything(void **state UNUSED)
{
    dbaspot_stmt *stmt;
    struct ArrowArray batch, kept;

    assert_int_equal(dbaspot_prepare(conn, "SELECT i, i * 2 FROM generate_series(1, 5) AS i",
                                     DBASPOT_TEXT, &stmt),
                     DBASPOT_OK);
    assert_int_equal(dbaspot_fetch(stmt, &batch), DBASPOT_ROW);
    dbaspot_stmt_free(stmt);
    kept = *batch.children[1];
    batch.children[1]->release = NULL; /* moved */
    batch.release(&batch);
    assert_int_equal(((const int32_t *)kept.buffers[1])[4], 10);
    kept.release(&kept);
}

static void a_freed_statement_ends_its_stream(void **state UNUSED)
{
    dbaspot_stmt *stmt;
    struct ArrowArrayStream stream;
    struct ArrowArray batch;

    dbaspot_prepare(conn, "SELECT 1", DBASPOT_TEXT, &stmt);
    dbaspot_stmt_stream(stmt, &stream);
    dbaspot_stmt_free(stmt);
    assert_int_not_equal(stream.get_next(&stream, &batch), 0);
    stream.release(&stream);
}

// --- in -----------------------------------------------------------------------------------------

#define EVERYTHING                                                                              \
    "a boolean, b smallint, c integer PRIMARY KEY, d bigint, e real, f double precision, "      \
    "g numeric(12,3), h numeric(30,5), i numeric, j date, k time, l timestamp, m timestamptz, " \
    "n interval, o text, p varchar(40), q char(5), r bytea, s uuid, t integer[], u text[]"

static void a_table_makes_the_round_trip(void **state UNUSED)
{
    struct ArrowArrayStream stream;
    uint64_t rows;

    run("CREATE TABLE source (" EVERYTHING ")");
    run("CREATE TABLE target (" EVERYTHING ", extra text DEFAULT 'extra')");
    run("INSERT INTO source SELECT i % 2 = 0, i, i, i * 10000000000, i / 4.0, i / 3.0, i / 8.0,"
        " i / 32.0, i / 16.0, date '2000-01-01' + i, time '10:00' + i * interval '1 us',"
        " timestamp '1999-12-31 23:59:59' + i * interval '1 s', to_timestamp(i), i * interval '1 "
        "h',"
        " 'a text that is somewhat long ' || i, 'v' || i, 'c', decode(md5(i::text), 'hex'),"
        " md5(i::text)::uuid, ARRAY[i, NULL, i + 1], ARRAY['x' || i]"
        " FROM generate_series(1, 5000) AS i");
    run("INSERT INTO source (c) VALUES (0)");
    assert_int_equal(dbaspot_query_stream(conn, "SELECT * FROM source", &stream), DBASPOT_OK);
    if (dbaspot_ingest(conn, "public", "target", &stream, &rows) != DBASPOT_OK)
        fail_msg("%s", dbaspot_errmsg(conn));
    assert_null(stream.release);
    assert_int_equal(rows, 5001);
    expect("SELECT count(*) FROM source s JOIN target t ON s.c = t.c AND extra = 'extra' AND"
           " s.a IS NOT DISTINCT FROM t.a AND s.b IS NOT DISTINCT FROM t.b AND"
           " s.d IS NOT DISTINCT FROM t.d AND s.e IS NOT DISTINCT FROM t.e AND"
           " s.f IS NOT DISTINCT FROM t.f AND s.g IS NOT DISTINCT FROM t.g AND"
           " s.h IS NOT DISTINCT FROM t.h AND s.i IS NOT DISTINCT FROM t.i AND"
           " s.j IS NOT DISTINCT FROM t.j AND s.k IS NOT DISTINCT FROM t.k AND"
           " s.l IS NOT DISTINCT FROM t.l AND s.m IS NOT DISTINCT FROM t.m AND"
           " s.n IS NOT DISTINCT FROM t.n AND s.o IS NOT DISTINCT FROM t.o AND"
           " s.p IS NOT DISTINCT FROM t.p AND s.q IS NOT DISTINCT FROM t.q AND"
           " s.r IS NOT DISTINCT FROM t.r AND s.s IS NOT DISTINCT FROM t.s AND"
           " s.t IS NOT DISTINCT FROM t.t AND s.u IS NOT DISTINCT FROM t.u",
           "5001");
}

/* A stream of one record batch with one column, made of parts that a test may break. */
typedef struct Parts {
    struct ArrowSchema schema, column, dictionary;
    struct ArrowSchema *columns[1];
    struct ArrowArray array, values, entries;
    struct ArrowArray *arrays[1];
    const void *root_buffers[1];
    const void *buffers[4];
    const void *entry_buffers[3];
    bool given;
} Parts;

static void release_schema(struct ArrowSchema *schema)
{
    schema->release = NULL;
}

static void release_array(struct ArrowArray *array)
{
    array->release = NULL;
}

static int give_schema(struct ArrowArrayStream *stream, struct ArrowSchema *out)
{
    *out = ((Parts *)stream->private_data)->schema;
    return 0;
}

static int give_array(struct ArrowArrayStream *stream, struct ArrowArray *out)
{
    Parts *parts = stream->private_data;

    out->release = NULL;
    if (!parts->given)
        *out = parts->array;
    parts->given = true;
    return 0;
}

static const char *give_error(struct ArrowArrayStream *stream UNUSED)
{
    return NULL;
}

static void release_stream(struct ArrowArrayStream *stream)
{
    stream->release = NULL;
}

static void make_parts(Parts *parts, const char *format, int64_t length, const void *values,
                       const void *bytes)
{
    *parts = (Parts){0};
    parts->columns[0] = &parts->column;
    parts->schema = (struct ArrowSchema){
        .format = "+s", .n_children = 1, .children = parts->columns, .release = release_schema};
    parts->column = (struct ArrowSchema){.format = format, .name = "x", .release = release_schema};
    parts->arrays[0] = &parts->values;
    parts->array = (struct ArrowArray){.length = length,
                                       .n_buffers = 1,
                                       .buffers = parts->root_buffers,
                                       .n_children = 1,
                                       .children = parts->arrays,
                                       .release = release_array};
    parts->buffers[1] = values;
    parts->buffers[2] = bytes;
    parts->values = (struct ArrowArray){.length = length,
                                        .n_buffers = bytes ? 3 : 2,
                                        .buffers = parts->buffers,
                                        .release = release_array};
}

static int ingest(Parts *parts)
{
    struct ArrowArrayStream stream = {give_schema, give_array, give_error, release_stream, parts};

    parts->given = false;
    run("DROP TABLE IF EXISTS one");
    run("CREATE TABLE one (x text)");
    return dbaspot_ingest(conn, NULL, "one", &stream, NULL);
}

static void expect_ingested(Parts *parts, const char *expected)
{
    if (ingest(parts) != DBASPOT_OK)
        fail_msg("%s: %s", parts->column.format, dbaspot_errmsg(conn));
    expect("SELECT string_agg(coalesce(x, '-'), ',') FROM one", expected);
}

static void other_libraries_formats_are_read(void **state UNUSED)
{
    const struct {
        const char *format;
        const void *values, *bytes;
        const char *expected;
    } cases[] = {
        {"c", (int8_t[]){-1, 2}, NULL, "-1,2"},
        {"C", (uint8_t[]){255, 2}, NULL, "255,2"},
        {"S", (uint16_t[]){65535, 2}, NULL, "65535,2"},
        {"I", (uint32_t[]){UINT32_MAX, 2}, NULL, "4294967295,2"},
        {"L", (uint64_t[]){UINT64_MAX, 2}, NULL, "18446744073709551615,2"},
        {"e", (uint16_t[]){0x3e00, 0xc000}, NULL, "1.5,-2"},
        {"b", (uint8_t[]){2}, NULL, "false,true"},
        {"U", (int64_t[]){0, 1, 3}, "abc", "a,bc"},
        {"w:3", "abcdef", NULL, "\\x616263,\\x646566"},
        {"tdm", (int64_t[]){-1, 86400000}, NULL, "1969-12-31,1970-01-02"},
        {"tts", (int32_t[]){1, 60}, NULL, "00:00:01,00:01:00"},
        {"ttn", (int64_t[]){1000, 2000}, NULL, "00:00:00.000001,00:00:00.000002"},
        {"tss:", (int64_t[]){0, -1}, NULL, "1970-01-01 00:00:00,1969-12-31 23:59:59"},
        {"tsn:UTC", (int64_t[]){0, -1}, NULL,
         "1970-01-01 00:00:00+00,1969-12-31 23:59:59.999999+00"},
        {"tDs", (int64_t[]){1, 2}, NULL, "00:00:01,00:00:02"},
        {"tiM", (int32_t[]){1, 14}, NULL, "1 mon,1 year 2 mons"},
        {"d:4,2,32", (int32_t[]){150, -1}, NULL, "1.50,-0.01"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        Parts parts;
        make_parts(&parts, cases[i].format, 2, cases[i].values, cases[i].bytes);
        expect_ingested(&parts, cases[i].expected);
    }
}

static void offsets_and_dictionaries_are_followed(void **state UNUSED)
{
    Parts parts;
    uint8_t valid = 0x5; /* of four rows: yes, no, yes, no */

    make_parts(&parts, "l", 3, (int64_t[]){1, 2, 3, 4}, NULL);
    parts.buffers[0] = &valid;
    parts.values.null_count = -1;
    parts.values.offset = 1;
    expect_ingested(&parts, "-,3,-");

    make_parts(&parts, "c", 4, (int8_t[]){1, 0, 1, 0}, NULL);
    parts.buffers[0] = &valid;
    parts.values.null_count = 2;
    parts.column.dictionary = &parts.dictionary;
    parts.dictionary = (struct ArrowSchema){.format = "u", .release = release_schema};
    parts.values.dictionary = &parts.entries;
    parts.entry_buffers[1] = (int32_t[]){0, 1, 3};
    parts.entry_buffers[2] = "abc";
    parts.entries = (struct ArrowArray){
        .length = 2, .n_buffers = 3, .buffers = parts.entry_buffers, .release = release_array};
    expect_ingested(&parts, "bc,-,bc,-");
    parts.buffers[1] = (int8_t[]){2, 0, 0, 0};
    assert_int_equal(ingest(&parts), DBASPOT_ERROR);
    parts.buffers[1] = (int8_t[]){-1, 0, 0, 0};
    assert_int_equal(ingest(&parts), DBASPOT_ERROR);
}

/* One thing is wrong in each round; nothing may be inserted, and the connection stays usable. */
static void malformed_arrays_are_refused(void **state UNUSED)
{
    for (int round = 0;; round++) {
        Parts parts;
        int32_t offsets[] = {0, 1, 3};
        make_parts(&parts, "u", 2, offsets, "abc");
        switch (round) {
        case 0: parts.values.length = 1; break;
        case 1: parts.values.length = -1; break;
        case 2: parts.values.offset = -1; break;
        case 3: parts.values.offset = INT64_MAX; break;
        case 4: parts.values.n_buffers = 2; break;
        case 5: parts.values.buffers = NULL; break;
        case 6: parts.buffers[1] = NULL; break;
        case 7: parts.buffers[2] = NULL; break;
        case 8: parts.values.null_count = 1; break;
        case 9: parts.values.null_count = 3; break;
        case 10: parts.values.release = NULL; break;
        case 11: offsets[1] = 4; break;
        case 12: offsets[0] = -1; break;
        case 13: offsets[2] = INT32_MIN; break;
        case 14: parts.buffers[2] = "a\xff\xfe"; break;
        case 15: parts.array.n_children = 0; break;
        case 16: parts.array.length = INT64_MAX; break;
        case 17: parts.array.null_count = 1; break;
        case 18: parts.column.format = "+s"; break;
        case 19: parts.column.format = "d:99,1"; break;
        case 20: parts.column.format = "d:5"; break;
        case 21: parts.column.format = "w:-1"; break;
        case 22: parts.column.format = "tsx:"; break;
        case 23: parts.column.format = "nonsense"; break;
        case 24: parts.column.format = "+l"; break;
        case 25: parts.column.release = NULL; break;
        case 26: parts.column.dictionary = &parts.column; break;
        case 27: parts.schema.format = "u"; break;
        case 28: parts.column.name = "no such column"; break;
        case 29:
            parts.column.format = "d:2,0,32";
            offsets[0] = 100;
            break;
        default: return;
        }
        if (ingest(&parts) != DBASPOT_ERROR)
            fail_msg("round %d was accepted", round);
        assert_true(strlen(dbaspot_errmsg(conn)) > 10);
        expect("SELECT count(*) FROM one", "0");
    }
}

static uint64_t random_state;

static uint64_t draw(uint64_t below)
{
    random_state ^= random_state << 13;
    random_state ^= random_state >> 7;
    random_state ^= random_state << 17;
    return random_state % below;
}

/* What an honest producer never says, but no reader can check, is left out: sizes beyond the
   buffers that are there. */
static int64_t draw_count(void)
{
    static const int64_t extremes[] = {-1, INT64_MIN, INT64_MAX, INT64_MAX / 2};

    return draw(8) ? (int64_t)draw(9) : extremes[draw(ARRAY_COUNT(extremes))];
}

static void fill_values(const char *format, void *values, size_t bytes)
{
    bool strings = format[0] && strchr("uzUZ", format[0]) && format[1] == 0;
    bool wide = format[0] == 'U' || format[0] == 'Z';

    for (size_t i = 0; i < bytes / 4; i++)
        ((uint32_t *)values)[i] = (uint32_t)draw(UINT32_MAX);
    for (size_t i = 0, end = 0; strings && i < 32; i++) {
        int64_t offset = draw(50) ? (int64_t)end : (int64_t)draw(100) - 50;
        if (wide)
            ((int64_t *)values)[i] = offset;
        else
            ((int32_t *)values)[i] = (int32_t)offset;
        end += draw(4);
    }
}

static void random_arrays_do_no_harm(void **state UNUSED)
{
    static const char *const formats[] = {
        "n",   "b",   "c",   "C",    "s",       "S",   "i",   "I",   "l",        "L",      "e",
        "f",   "g",   "z",   "Z",    "u",       "U",   "vu",  "vz",  "tdD",      "tdm",    "tts",
        "ttm", "ttu", "ttn", "tss:", "tsu:UTC", "tDn", "tiM", "tiD", "tin",      "d:5,2",  "d:38,9",
        "w:3", "w:0", "+s",  "+l",   "",        "d:",  "w:",  "ts",  "d:3,1,32", "d:1,1,7"};
    static const int64_t sizes[] = {64};
    char bytes[128];
    uint64_t values[64], valid;

    run("CREATE TABLE fuzzed (x text)");
    for (uint64_t seed = 1; seed <= 4000; seed++) {
        Parts parts;
        random_state = seed * 0x9e3779b97f4a7c15u;
        const char *format = formats[draw(ARRAY_COUNT(formats))];
        for (size_t i = 0; i < sizeof bytes; i++)
            bytes[i] = (char)(draw(20) ? 'a' + draw(26) : draw(256));
        fill_values(format, values, sizeof values);
        make_parts(&parts, format, (int64_t)draw(9), values, bytes);
        valid = draw(UINT64_MAX);
        parts.buffers[0] = draw(2) ? &valid : NULL;
        parts.buffers[3] = sizes;
        parts.values.n_buffers = format[0] == 'v' ? 4 : 3;
        switch (draw(8)) {
        case 0: parts.values.length = draw_count(); break;
        case 1: parts.values.offset = draw_count(); break;
        case 2: parts.values.null_count = draw_count(); break;
        case 3: parts.array.length = draw_count(); break;
        case 4: parts.array.offset = draw_count(); break;
        case 5: parts.buffers[draw(3)] = NULL; break;
        default: break;
        }
        struct ArrowArrayStream stream = {give_schema, give_array, give_error, release_stream,
                                          &parts};
        int code = dbaspot_ingest(conn, NULL, "fuzzed", &stream, NULL);
        if (code != DBASPOT_OK && code != DBASPOT_ERROR)
            fail_msg("seed %llu: %s", (unsigned long long)seed, dbaspot_errmsg(conn));
    }
    expect("SELECT count(*) > 1000 FROM fuzzed", "t");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(types_have_their_formats),
        cmocka_unit_test(arrays_of_arrays_are_refused),
        cmocka_unit_test(a_child_outlives_everything),
        cmocka_unit_test(a_freed_statement_ends_its_stream),
        cmocka_unit_test(a_table_makes_the_round_trip),
        cmocka_unit_test(other_libraries_formats_are_read),
        cmocka_unit_test(offsets_and_dictionaries_are_followed),
        cmocka_unit_test(malformed_arrays_are_refused),
        cmocka_unit_test(random_arrays_do_no_harm),
    };

    return cmocka_run_group_tests(tests, open_db, close_db);
}
