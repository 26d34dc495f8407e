// SPDX-License-Identifier: Apache-2.0
//
// A file's bytes are the same whoever encodes its row groups: the writer's thread, tasks, or the
// writer's thread in the place of tasks that never begin.
#include "storage/parquet/parquet.h"

#include "base/hash.h"
#include "base/memory.h"
#include "os/sim_disk.h"
#include "os/thread.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { ROWS = 20000, GROUP_ROWS = 1500, PAGE_ROWS = 100, COLUMNS = 6, TASKS = 3 };

static Ctx ctx;

static void must(Status st)
{
    if (st != OK)
        fail_msg("%s", ctx.error.message);
}

static void *start_thread(void *unfinished, void (*fn)(void *arg), void *arg)
{
    Thread *thread = mem_alloc_zero(sizeof *thread);

    ++*(int *)unfinished;
    must(thread_start(&ctx, thread, "task", fn, arg));
    return thread;
}

static void finish_thread(void *unfinished, void *thread)
{
    --*(int *)unfinished;
    thread_join(thread);
    mem_free(thread);
}

static void *start_never(void *pool, void (*fn)(void *arg) UNUSED, void *arg UNUSED)
{
    return pool;
}

static void withdraw(void *pool UNUSED, void *task UNUSED)
{
}

/* Even columns are numbers and odd ones texts; the later ones have fewer distinct values. */
static Vector make_column(Scope *scope, uint32_t column)
{
    Vector v;

    vector_init_flat(&v, scope, sql_type(column % 2 ? OID_TEXT : OID_INT8), ROWS);
    for (uint32_t row = 0; row < ROWS; row++) {
        uint32_t value = row % (ROWS >> 2 * column);
        Str text = str_from(scope_printf(scope, "a text with the number %u", value));

        if (column % 2)
            vector_flat(&v, StrView)[row] = strview_make(text.ptr, text.len);
        else
            vector_flat(&v, int64_t)[row] = value;
    }
    return v;
}

static ParquetWriter *write_rows(Scope *scope, File *file, TaskRunner runner)
{
    ParquetColumn columns[COLUMNS];
    Vector values[COLUMNS];
    ParquetWriterOptions options = {.columns = columns,
                                    .columns_count = COLUMNS,
                                    .compression = COMPRESSION_ZSTD,
                                    .group_rows = GROUP_ROWS,
                                    .page_rows = PAGE_ROWS,
                                    .lossless = true,
                                    .runner = runner};
    ParquetWriter *writer;

    for (uint32_t i = 0; i < COLUMNS; i++) {
        values[i] = make_column(scope, i);
        columns[i] = (ParquetColumn){
            .name = str_make(&"abcdef"[i], 1), .type = values[i].type, .bloom = i < 2};
    }
    must(parquet_writer_open(&ctx, scope, file, &options, &writer));
    must(parquet_writer_write(&ctx, writer, &(Batch){ROWS, COLUMNS, values}));
    return writer;
}

static File *new_file(SimDisk *disk)
{
    File *file;

    must(file_open(&ctx, sim_disk_files(disk), "f", FILE_WRITE | FILE_CREATE, &file));
    return file;
}

static Str file_bytes(Scope *into, TaskRunner runner)
{
    SimDisk *disk = sim_disk_new(1);
    Scope *scope = scope_open(NULL, "writer");
    File *file = new_file(disk);
    uint64_t count;

    must(parquet_writer_finish(&ctx, write_rows(scope, file, runner), &count));
    char *bytes = scope_alloc(into, count);
    must(file_read(&ctx, file, bytes, count, 0));
    scope_close(scope);
    file_close(file);
    sim_disk_free(disk);
    return str_make(bytes, count);
}

static void tasks_write_the_same_bytes(void **state UNUSED)
{
    Scope *scope = scope_open(NULL, "test");
    Str alone = file_bytes(scope, (TaskRunner){0});
    int unfinished = 0;

    assert_true(str_equal(
        alone, file_bytes(scope, (TaskRunner){start_thread, finish_thread, &unfinished, TASKS})));
    assert_int_equal(unfinished, 0);
    assert_true(
        str_equal(alone, file_bytes(scope, (TaskRunner){start_never, withdraw, scope, TASKS})));
    scope_close(scope);
}

static void an_abandoned_writer_finishes_its_tasks(void **state UNUSED)
{
    SimDisk *disk = sim_disk_new(1);
    Scope *scope = scope_open(NULL, "writer");
    File *file = new_file(disk);
    int unfinished = 0;

    (void)write_rows(scope, file, (TaskRunner){start_thread, finish_thread, &unfinished, TASKS});
    assert_int_equal(unfinished, TASKS);
    scope_close(scope);
    assert_int_equal(unfinished, 0);
    file_close(file);
    sim_disk_free(disk);
}

/* The writer tries less hard for a dictionary after a chunk that had too many values for one. */
static void few_values_after_many_get_a_dictionary(void **state UNUSED)
{
    enum { GROUPS = 3, FEW = 5000 };
    SimDisk *disk = sim_disk_new(1);
    Scope *scope = scope_open(NULL, "writer");
    File *file = new_file(disk);
    ParquetColumn column = {.name = STR("a"), .type = sql_type(OID_INT8)};
    ParquetWriterOptions options = {.columns = &column, .columns_count = 1, .group_rows = ROWS};
    ParquetWriter *writer;
    ParquetFile *opened;
    uint64_t bytes;
    Vector v;

    vector_init_flat(&v, scope, column.type, ROWS);
    must(parquet_writer_open(&ctx, scope, file, &options, &writer));
    for (uint32_t group = 0; group < GROUPS; group++) {
        for (uint32_t row = 0; row < ROWS; row++) {
            uint64_t value = hash_u64(row + 1);

            vector_flat(&v, uint64_t)[row] = group + 1 < GROUPS ? value : hash_u64(value % FEW);
        }
        must(parquet_writer_write(&ctx, writer, &(Batch){ROWS, 1, &v}));
    }
    must(parquet_writer_finish(&ctx, writer, &bytes));
    must(parquet_open(&ctx, scope, file, 0, &opened));
    assert_int_equal(parquet_stats(opened, 1, 0)->distinct_count, -1);
    assert_in_range(parquet_stats(opened, 2, 0)->distinct_count, FEW - FEW / 10, FEW);
    scope_close(scope);
    file_close(file);
    sim_disk_free(disk);
}

/* Runs of one value, or of NULL, that end anywhere in a page or a group. */
static Str bytes_of_runs(Scope *scope, VectorForm form)
{
    static const double values[] = {1.5, -0.0, 0.0, NAN};
    SimDisk *disk = sim_disk_new(1);
    Scope *own = scope_open(NULL, "writer");
    File *file = new_file(disk);
    ParquetColumn column = {.name = STR("a"), .type = sql_type(OID_FLOAT8), .bloom = true};
    ParquetWriterOptions options = {
        .columns = &column, .columns_count = 1, .group_rows = GROUP_ROWS, .page_rows = PAGE_ROWS};
    ParquetWriter *writer;
    uint64_t count;
    Vector v;

    must(parquet_writer_open(&ctx, own, file, &options, &writer));
    for (uint32_t run = 0; run < 400; run++) {
        uint32_t rows = 1 + (uint32_t)(hash_u64(run) % (6 * PAGE_ROWS));
        uint64_t pick = hash_u64(run / 7) % 5;
        Batch batch = {rows, 1, &v};

        vector_init_const(&v, own, column.type, pick < 4 ? &values[pick] : NULL);
        if (form == VECTOR_FLAT) {
            vector_init_flat(&v, own, column.type, rows);
            for (uint32_t row = 0; row < rows; row++) {
                vector_flat(&v, double)[row] = values[pick % 4];
                if (pick == 4)
                    bitmap_clear(vector_make_validity(&v, own, rows), row);
            }
        }
        must(parquet_writer_write(&ctx, writer, &batch));
    }
    must(parquet_writer_finish(&ctx, writer, &count));
    char *bytes = scope_alloc(scope, count);
    must(file_read(&ctx, file, bytes, count, 0));
    scope_close(own);
    file_close(file);
    sim_disk_free(disk);
    return str_make(bytes, count);
}

static void constant_vectors_give_the_bytes_of_flat_ones(void **state UNUSED)
{
    Scope *scope = scope_open(NULL, "test");

    assert_true(str_equal(bytes_of_runs(scope, VECTOR_CONST), bytes_of_runs(scope, VECTOR_FLAT)));
    scope_close(scope);
}

/* Strings of one length, with NULLs and a page of only those. One that is not sampled is longer. */
static void equal_lengths_take_no_space(void **state UNUSED)
{
    enum { DIGITS = 16, LONGER_ROW = 3 * PAGE_ROWS + 1 };
    SimDisk *disk = sim_disk_new(1);
    Scope *scope = scope_open(NULL, "writer");
    File *file = new_file(disk);
    ParquetColumn column = {.name = STR("a"), .type = sql_type(OID_TEXT)};
    ParquetWriterOptions options = {
        .columns = &column, .columns_count = 1, .page_rows = PAGE_ROWS, .lossless = true};
    ParquetWriter *writer;
    ParquetFile *opened;
    uint64_t bytes;
    Vector v, read;

    vector_init_flat(&v, scope, column.type, ROWS);
    for (uint32_t row = 0; row < ROWS; row++) {
        char *text = scope_printf(scope, "%0*llx", row == LONGER_ROW ? 2 * DIGITS : DIGITS,
                                  (unsigned long long)hash_u64(row + 1));

        vector_flat(&v, StrView)[row] = strview_make(text, strlen(text));
        if (row % 1000 == 0 || row / PAGE_ROWS == 1)
            bitmap_clear(vector_make_validity(&v, scope, ROWS), row);
    }
    must(parquet_writer_open(&ctx, scope, file, &options, &writer));
    must(parquet_writer_write(&ctx, writer, &(Batch){ROWS, 1, &v}));
    must(parquet_writer_finish(&ctx, writer, &bytes));
    must(parquet_open(&ctx, scope, file, 0, &opened));
    assert_in_range(parquet_chunk_bytes(opened, 0, 0), 1, ROWS * (DIGITS + 1));
    must(parquet_read(&ctx, scope, opened, &(ParquetRange){.rows_count = ROWS}, &read));
    for (uint32_t row = 0; row < ROWS; row++) {
        assert_int_equal(vector_is_null(&read, row), vector_is_null(&v, row));
        assert_true(vector_is_null(&v, row) ||
                    strview_equal(&vector_at(&read, StrView, row), &vector_at(&v, StrView, row)));
    }
    scope_close(scope);
    file_close(file);
    sim_disk_free(disk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tasks_write_the_same_bytes),
        cmocka_unit_test(constant_vectors_give_the_bytes_of_flat_ones),
        cmocka_unit_test(few_values_after_many_get_a_dictionary),
        cmocka_unit_test(equal_lengths_take_no_space),
        cmocka_unit_test(an_abandoned_writer_finishes_its_tasks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
