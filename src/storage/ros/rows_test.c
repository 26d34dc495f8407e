// SPDX-License-Identifier: Apache-2.0
//
// Keys are found and rows read in a file of many pages, by the pages and by whole chunks, as they
// were written. The keys of some pages begin alike for longer than a page's bounds are.
#include "storage/ros/rows.h"

#include "os/random.h"
#include "storage/ros/writer.h"

#include <setjmp.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ROWS = 20000, PART = 4500, COLUMNS = 3, KEY_BYTES_MAX = 100, ALIKE = 70, AT_ONCE = 500 };
/* Of keys that are numbers without a gap. */
#define NUMBERS_FIRST 1000u

static const RowColumn columns[COLUMNS] = {
    {.column_id = 1, .type = {OID_INT8, -1}},
    {.column_id = 2, .type = {OID_TEXT, -1}},
    {.column_id = 3, .type = {OID_TEXT, -1}},
};
static const RowSchema schema = {1, COLUMNS, columns};

static Ctx ctx;
static char dir[300];
static RosStore store;
static RosFile *file;
static bool has_numbers; /* as keys */

static void check(Status st)
{
    if (st != OK)
        fail_msg("%s", ctx.error.message);
}

static Str number_key(uint32_t number, char *bytes)
{
    uint32_t big = __builtin_bswap32(number);

    memcpy(bytes, &big, sizeof big);
    return str_make(bytes, sizeof big);
}

/* Rows have the keys of even numbers. */
static Str key_of(uint32_t number, char *bytes)
{
    if (has_numbers)
        return number_key(NUMBERS_FIRST + number / 2, bytes);
    uint32_t part = number / 2 / PART, big = __builtin_bswap32(number);
    size_t len = 0;

    bytes[len++] = (char)part;
    for (; part % 2 && len <= ALIKE; len++)
        bytes[len] = 'k';
    memcpy(bytes + len, &big, sizeof big);
    return str_make(bytes, len + sizeof big);
}

static Datum value_of(uint32_t row, uint32_t column, Scope *scope)
{
    Datum value = {.type = columns[column].type, .is_null = row % (5 + column) == 0};

    if (column == 0)
        value.int64 = (int64_t)row * row;
    else if (column == 1)
        value.string = strview_make(row % 3 ? "one of few" : "and another", row % 3 ? 10 : 11);
    else
        value.string = strview_make(scope_printf(scope, "text of %08u", row), 16);
    return value;
}

static void make_batch(Scope *scope, uint32_t first, Batch *out)
{
    Vector *vectors = scope_new_array(scope, Vector, COLUMNS + 1);

    *out = (Batch){AT_ONCE, COLUMNS + 1, vectors};
    for (uint32_t c = 0; c <= COLUMNS; c++)
        vector_init_flat(&vectors[c], scope, c < COLUMNS ? columns[c].type : sql_type(OID_BYTEA),
                         AT_ONCE);
    for (uint32_t i = 0; i < AT_ONCE; i++) {
        Str key = key_of(2 * (first + i), scope_alloc(scope, KEY_BYTES_MAX));

        vector_flat(&vectors[COLUMNS], StrView)[i] = strview_make(key.ptr, key.len);
        for (uint32_t c = 0; c < COLUMNS; c++) {
            Datum value = value_of(first + i, c, scope);
            size_t size = phys_size[vectors[c].phys];

            if (value.is_null)
                bitmap_clear(vector_make_validity(&vectors[c], scope, AT_ONCE), i);
            memcpy((char *)vectors[c].values + i * size, value.bytes, size);
        }
    }
}

static int set_up(void **state)
{
    static const Str names[COLUMNS] = {STR("a"), STR("b"), STR("c")};
    const char *parent = getenv("TMPDIR");
    Scope *scope = scope_open(NULL, "test");
    RosWriterSpec spec = {.store = &store,
                          .relation = 1,
                          .schema = &schema,
                          .names = names,
                          .compression = COMPRESSION_LZ4,
                          .group_rows = ROWS / 2,
                          .file_rows = ROWS};
    RosFile *const *files;
    RosWriter *writer;
    uint32_t count;
    Batch batch;

    (void)state;
    snprintf(dir, sizeof dir, "%s/dbaspot-rows-XXXXXX", parent ? parent : "/tmp");
    ctx_init(&ctx);
    assert_non_null(mkdtemp(dir));
    store = (RosStore){.files = files_os(),
                       .dir = dir,
                       .cache = column_cache_new((size_t)8 << 20),
                       .group_bytes_max = UINT64_MAX};
    check(ros_writer_open(&ctx, scope, &spec, &writer));
    for (uint32_t row = 0; row < ROWS; row += AT_ONCE) {
        make_batch(scope, row, &batch);
        check(ros_writer_add(&ctx, writer, &batch));
    }
    check(ros_writer_finish(&ctx, writer, &files, &count));
    assert_int_equal(count, 1);
    file = ros_file_ref(files[0]);
    scope_close(scope);
    return 0;
}

static int set_up_numbers(void **state)
{
    has_numbers = true;
    return set_up(state);
}

static int tear_down(void **state)
{
    (void)state;
    has_numbers = false;
    ros_file_unref(file);
    column_cache_free(store.cache);
    check(files_remove_tree(&ctx, files_os(), dir));
    ctx_free(&ctx);
    return 0;
}

static uint64_t chunks_loaded(void)
{
    ColumnCacheStats stats;

    column_cache_stats(store.cache, &stats);
    return stats.loads;
}

static void keys_are_where_they_were_written(void **state)
{
    char bytes[KEY_BYTES_MAX];
    uint32_t row;
    bool exact;

    (void)state;
    for (uint32_t number = 0; number < 2 * ROWS; number += 1 + number % 7) {
        uint32_t group = number / 2 / (ROWS / 2), first = file->groups[group].first_row;
        Str key = key_of(number, bytes);

        check(ros_rows_find(&ctx, file, group, key, &row, &exact));
        assert_int_equal(first + row, (number + 1) / 2);
        assert_int_equal(exact, number % 2 == 0);
        check(ros_file_find(&ctx, file, key, &row, &exact));
        assert_int_equal(row, (number + 1) / 2);
        assert_int_equal(exact, number % 2 == 0);
    }
    assert_true(chunks_loaded() > 0);
}

static void numbers_without_a_gap_are_where_they_must_be(void **state)
{
    const uint32_t end = NUMBERS_FIRST + ROWS;
    char bytes[KEY_BYTES_MAX];
    uint32_t row;
    bool exact;

    (void)state;
    for (uint32_t number = 0; number < end + NUMBERS_FIRST; number++) {
        Str key = number_key(number, bytes);

        check(ros_file_find(&ctx, file, key, &row, &exact));
        assert_int_equal(row, MIN(MAX(number, NUMBERS_FIRST), end) - NUMBERS_FIRST);
        assert_int_equal(exact, number >= NUMBERS_FIRST && number < end);
        bytes[key.len++] = 0; /* between this one and the next */
        check(ros_file_find(&ctx, file, key, &row, &exact));
        assert_int_equal(row, MIN(MAX(number + 1, NUMBERS_FIRST), end) - NUMBERS_FIRST);
        assert_false(exact);
    }
    assert_true(chunks_loaded() > 0);
}

static void expect_values(const Vector *v, const FileRows *from, uint32_t column, Scope *scope)
{
    for (uint32_t i = 0; i < from->count; i++) {
        uint32_t row = file->groups[from->group].first_row + from->rows[i];
        Datum expected = value_of(row, column, scope), found = datum_from_vector(v, i);

        assert_int_equal(found.is_null, expected.is_null);
        if (!found.is_null && column == 0)
            assert_int_equal(found.int64, expected.int64);
        else if (!found.is_null)
            assert_true(strview_equal(&found.string, &expected.string));
    }
}

static void rows_have_their_values(void **state)
{
    uint32_t rows[3], rounds = ROWS / 2 / PARQUET_PAGE_ROWS;
    uint64_t loaded = chunks_loaded();
    ChunkBuffer buffer;
    Random random;
    Vector v;

    (void)state;
    random_seed(&random, 1);
    for (uint32_t i = 0; i < 8 * rounds; i++) {
        column_cache_limit(store.cache, i < 4 * rounds ? 0 : (size_t)8 << 20);
        Scope *scope = scope_open(NULL, "test");
        FileRows from = {file, i % 2, rows, i % 3 ? 3 : 1, true};

        for (uint32_t row = 0; row < from.count; row++)
            rows[row] = (uint32_t)random_below(&random, ROWS / 2);
        for (uint32_t column = 0; column < COLUMNS; column++) {
            chunk_buffer_init(&buffer, scope, columns[column].type, from.count);
            check(ros_rows_read(&ctx, scope, &from, column + 1, &buffer, &v));
            expect_values(&v, &from, column, scope);
        }
        scope_close(scope);
        if (i < 4 * rounds)
            assert_int_equal(chunks_loaded(), loaded); /* without room: single pages */
    }
    assert_true(chunks_loaded() > loaded); /* with room: the whole */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(keys_are_where_they_were_written, set_up, tear_down),
        cmocka_unit_test_setup_teardown(numbers_without_a_gap_are_where_they_must_be,
                                        set_up_numbers, tear_down),
        cmocka_unit_test_setup_teardown(rows_have_their_values, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
