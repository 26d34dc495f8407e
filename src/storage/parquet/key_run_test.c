// SPDX-License-Identifier: Apache-2.0
//
// Keys in flat vectors are taken as runs where they are consecutive, and keys in dictionary vectors
// never are. Both give the same file, and it has the keys that were written.
#include "storage/parquet/parquet.h"

#include "base/hash.h"
#include "os/sim_disk.h"
#include "storage/parquet/portable.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { ROWS = 6000, GROUP_ROWS = 2500, KEY_BYTES_MAX = 14 };

typedef struct Case {
    uint32_t key_bytes;
    uint32_t carry_bytes; /* so many last bytes of the keys turn to zero on the way */
    uint32_t gap_rows;    /* a key is left out once in about so many; 0: never */
    uint32_t page_rows;
    bool is_plain, has_bloom;
} Case;

static Ctx ctx;

static void must(Status st)
{
    if (st != OK)
        fail_msg("%s", ctx.error.message);
}

static Vector make_keys(Scope *scope, const Case *test)
{
    uint128_t number = ((uint128_t)1 << 8 * test->carry_bytes) - ROWS / 3;
    Vector v;

    vector_init_flat(&v, scope, sql_type(OID_BYTEA), ROWS);
    for (uint32_t row = 0; row < ROWS; row++, number++) {
        char *bytes = scope_alloc(scope, test->key_bytes);

        number += test->gap_rows && hash_u64(row) % test->gap_rows == 0;
        for (uint32_t i = 0; i < test->key_bytes; i++)
            bytes[test->key_bytes - 1 - i] = (char)(number >> 8 * i);
        vector_flat(&v, StrView)[row] = strview_make(bytes, test->key_bytes);
    }
    return v;
}

static void check_keys(Scope *scope, File *file, const Vector *keys)
{
    ParquetFile *opened;
    Vector read;

    must(parquet_open(&ctx, scope, file, 0, &opened));
    for (uint32_t first = 0; first < ROWS; first += GROUP_ROWS) {
        ParquetRange range = {.group = first / GROUP_ROWS,
                              .rows_count = MIN(ROWS - first, (uint32_t)GROUP_ROWS)};

        must(parquet_read(&ctx, scope, opened, &range, &read));
        for (uint32_t row = 0; row < range.rows_count; row++)
            assert_true(strview_equal(&vector_at(&read, StrView, row),
                                      &vector_at(keys, StrView, first + row)));
    }
}

static Str file_of(Scope *into, const Case *test, VectorForm form)
{
    SimDisk *disk = sim_disk_new(1);
    Scope *scope = scope_open(NULL, "writer");
    Vector keys = make_keys(scope, test);
    ParquetColumn column = {
        .name = STR("key"), .type = keys.type, .not_null = true, .bloom = test->has_bloom};
    ParquetWriterOptions options = {.columns = &column,
                                    .columns_count = 1,
                                    .group_rows = GROUP_ROWS,
                                    .page_rows = test->page_rows,
                                    .sorted_columns = 1,
                                    .lossless = true};
    uint32_t *places = scope_new_array(scope, uint32_t, ROWS);
    ParquetWriter *writer;
    File *file;
    uint64_t count;

    for (uint32_t row = 0; row < ROWS; row++)
        places[row] = row;
    must(file_open(&ctx, sim_disk_files(disk), "f", FILE_WRITE | FILE_CREATE, &file));
    must(parquet_writer_open(&ctx, scope, file, &options, &writer));
    if (test->is_plain)
        parquet_writer_avoid_prefixes(writer);
    for (uint32_t first = 0, rows; first < ROWS; first += rows) {
        Vector part = keys;

        rows = MIN(1 + (uint32_t)(hash_u64(first) % 700), ROWS - first);
        if (form == VECTOR_FLAT)
            part.values = vector_flat(&keys, StrView) + first;
        else
            vector_slice(&part, scope, &keys, places + first, rows);
        assert_int_equal(part.form, form);
        must(parquet_writer_write(&ctx, writer, &(Batch){rows, 1, &part}));
    }
    must(parquet_writer_finish(&ctx, writer, &count));
    check_keys(scope, file, &keys);
    char *bytes = scope_alloc(into, count);
    must(file_read(&ctx, file, bytes, count, 0));
    scope_close(scope);
    file_close(file);
    sim_disk_free(disk);
    return str_make(bytes, count);
}

static void check(Case test)
{
    Scope *scope = scope_open(NULL, "test");

    assert_true(str_equal(file_of(scope, &test, VECTOR_FLAT), file_of(scope, &test, VECTOR_DICT)));
    scope_close(scope);
}

static void carries_into_any_byte_are_encoded(void **state UNUSED)
{
    for (uint32_t bytes = 4; bytes <= KEY_BYTES_MAX; bytes++) {
        for (uint32_t carry = 2; carry < bytes; carry++) {
            check((Case){.key_bytes = bytes, .carry_bytes = carry, .page_rows = 512});
            check((Case){.key_bytes = bytes, .carry_bytes = carry, .page_rows = 300});
        }
    }
}

static void a_gap_ends_a_run(void **state UNUSED)
{
    for (uint32_t gap_rows = 1; gap_rows < ROWS; gap_rows *= 3)
        check((Case){.key_bytes = 9, .carry_bytes = 3, .gap_rows = gap_rows, .page_rows = 512});
}

static void other_encodings_and_filters_see_all_keys(void **state UNUSED)
{
    check((Case){.key_bytes = 9, .carry_bytes = 3, .page_rows = 512, .is_plain = true});
    check((Case){.key_bytes = 9, .carry_bytes = 3, .page_rows = 512, .has_bloom = true});
    check((Case){.key_bytes = 9, .carry_bytes = 3, .page_rows = 1});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(carries_into_any_byte_are_encoded),
        cmocka_unit_test(a_gap_ends_a_run),
        cmocka_unit_test(other_encodings_and_filters_see_all_keys),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
