// SPDX-License-Identifier: Apache-2.0
//
// Every single bit before the page index of a table's file is flipped in turn. Verifying the file
// must fail, and a read must fail or give the right values, also if the bit is in a page's header.
#include "storage/parquet/parquet.h"

#include "os/sim_disk.h"

#include <setjmp.h>

#include <cmocka.h>

enum { ROWS = 96, PAGE_ROWS = 32, COLUMNS = 3 };

static Ctx ctx;

static void must(Status st)
{
    if (st != OK)
        fail_msg("%s", ctx.error.message);
}

/* For the delta, the dictionary and the plain encoding. */
static int64_t value_at(uint32_t column, uint32_t row)
{
    uint64_t scattered = (column == 1 ? row % 5 : row) * UINT64_C(0x9e3779b97f4a7c15);

    return column == 0 ? row : (int64_t)(scattered ^ scattered << 29);
}

/* Returns the number of bytes before the page index. */
static uint64_t write_file(File *file, Compression compression)
{
    Scope *scope = scope_open(NULL, "writer");
    ParquetColumn columns[COLUMNS];
    Vector values[COLUMNS];
    ParquetWriterOptions options = {.columns = columns,
                                    .columns_count = COLUMNS,
                                    .compression = compression,
                                    .page_rows = PAGE_ROWS,
                                    .lossless = true};
    ParquetWriter *writer;
    uint64_t bytes;

    for (uint32_t i = 0; i < COLUMNS; i++) {
        columns[i] = (ParquetColumn){
            .name = str_make(&"abc"[i], 1), .type = {OID_INT8, -1}, .field_id = (int32_t)i};
        vector_init_flat(&values[i], scope, columns[i].type, ROWS);
        for (uint32_t row = 0; row < ROWS; row++)
            ((int64_t *)values[i].values)[row] = value_at(i, row);
    }
    must(parquet_writer_open(&ctx, scope, file, &options, &writer));
    must(parquet_writer_write(&ctx, writer, &(Batch){ROWS, COLUMNS, values}));
    must(parquet_writer_finish(&ctx, writer, &bytes));
    bytes -= parquet_writer_tail(writer).bytes;
    scope_close(scope);
    return bytes;
}

/* False if it has failed. */
static bool read_right(const ParquetFile *file, uint32_t column, uint32_t first, uint32_t count)
{
    Scope *scope = scope_open(NULL, "read");
    ParquetRange range = {.column = column, .first_row = first, .rows_count = count};
    Vector v;
    bool is_read = parquet_read(&ctx, scope, file, &range, &v) == OK;

    for (uint32_t i = 0; is_read && i < count; i++) {
        assert_false(vector_is_null(&v, i));
        assert_int_equal(vector_at(&v, int64_t, i), value_at(column, first + i));
    }
    error_clear(&ctx);
    scope_close(scope);
    return is_read;
}

static uint32_t count_failed_reads(const ParquetFile *file)
{
    uint32_t count = 0;

    for (uint32_t column = 0; column < COLUMNS; column++) {
        count += !read_right(file, column, 0, ROWS);
        for (uint32_t row = 0; row < ROWS; row += PAGE_ROWS)
            count += !read_right(file, column, row, 1);
    }
    return count;
}

static void flip(File *file, uint64_t bit)
{
    uint8_t byte;

    must(file_read(&ctx, file, &byte, 1, bit / 8));
    byte ^= (uint8_t)(1u << bit % 8);
    must(file_write(&ctx, file, &byte, 1, bit / 8));
}

static void flip_each_bit(Compression compression)
{
    SimDisk *disk = sim_disk_new(1);
    Scope *scope = scope_open(NULL, "test");
    ParquetFile *parquet;
    File *file;

    must(file_open(&ctx, sim_disk_files(disk), "f", FILE_WRITE | FILE_CREATE, &file));
    uint64_t bytes = write_file(file, compression);
    must(parquet_open(&ctx, scope, file, PARQUET_LOAD_PAGES | PARQUET_TRUST_TEXTS, &parquet));
    for (uint64_t bit = 0; bit < 8 * bytes; bit++) {
        flip(file, bit);
        assert_int_equal(parquet_verify(&ctx, parquet), E_DATA_CORRUPTED);
        error_clear(&ctx);
        (void)count_failed_reads(parquet);
        flip(file, bit);
    }
    must(parquet_verify(&ctx, parquet));
    assert_int_equal(count_failed_reads(parquet), 0);
    scope_close(scope);
    file_close(file);
    sim_disk_free(disk);
}

static void no_flipped_bit_gives_a_wrong_value(void **state)
{
    (void)state;
    flip_each_bit(COMPRESSION_NONE);
    flip_each_bit(COMPRESSION_ZSTD);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(no_flipped_bit_gives_a_wrong_value)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
