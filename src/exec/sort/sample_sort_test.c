// SPDX-License-Identifier: Apache-2.0
//
// Large sorts against the order of normalised keys: on several workers, with only some positions
// wanted, and through files that are merged in stretches. Equal rows must keep their order.
#include "exec/sort/sample_sort.h"

#include "exec/pool.h"
#include "exec/sorter.h"
#include "os/file.h"
#include "os/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ROWS = 3 * SAMPLE_SORT_ROWS_MIN, TEXT_BYTES_MAX = 60, THREADS = 3 };
enum { TEXT, NUMBER, POSITION, COLUMNS };

typedef struct Row {
    Str key;
    int32_t position;
} Row;

typedef struct Fixture {
    Ctx ctx;
    Scope *scope;
    Random random;
    char dir[64];
    ExecEnv env;
    Query *query;
    KeyColumn keys[2];
    Sorter *sorter;
    Row *rows; /* in the expected order, after fill */
} Fixture;

static const SqlType types[COLUMNS] = {{OID_BYTEA, -1}, {OID_INT8, -1}, {OID_INT4, -1}};
static const uint32_t key_columns[] = {TEXT, NUMBER};

static int set_up(void **state)
{
    Fixture *f = calloc(1, sizeof *f);

    ctx_init(&f->ctx);
    f->scope = scope_open(NULL, "test");
    random_seed(&f->random, 11);
    snprintf(f->dir, sizeof f->dir, "/tmp/dbaspot-sample-sort-XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    f->env = (ExecEnv){
        .threads = THREADS, .work_mem = 1 << 30, .temp_dir = f->dir, .temp_files = files_os()};
    assert_int_equal(exec_pool_open(&f->ctx, THREADS, &f->env.pool), OK);
    f->query = query_new(&f->ctx, f->scope, &f->env, NULL, NULL);
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    Fixture *f = *state;

    scope_close(f->scope);
    exec_pool_close(f->env.pool);
    assert_int_equal(files_remove_tree(&f->ctx, files_os(), f->dir), OK);
    ctx_free(&f->ctx);
    free(f);
    return 0;
}

/* Most texts are one long value, which makes a bucket that must be split again. The others are
   prefixes of it, or differ from it in their last byte. */
static StrView random_text(Fixture *f, Scope *scope)
{
    char *bytes = scope_alloc(scope, TEXT_BYTES_MAX);
    size_t length = random_below(&f->random, TEXT_BYTES_MAX);

    if (random_below(&f->random, 3))
        return strview_make(bytes, TEXT_BYTES_MAX);
    if (length && random_below(&f->random, 2))
        bytes[length - 1] = (char)random_below(&f->random, 256);
    return strview_make(bytes, length);
}

static int64_t random_number(Fixture *f)
{
    static const int64_t extremes[] = {INT64_MIN, INT64_MAX, 0};
    uint64_t kind = random_below(&f->random, 10);

    if (kind < ARRAY_COUNT(extremes))
        return extremes[kind];
    return (int64_t)random_u64(&f->random) >> random_below(&f->random, 64);
}

static void add_batch(Fixture *f, Scope *scope, int32_t first)
{
    Vector columns[COLUMNS];
    const Vector *keys[] = {&columns[TEXT], &columns[NUMBER]};
    StrBuf key = {0};

    for (uint32_t i = 0; i < COLUMNS; i++)
        vector_init_flat(&columns[i], scope, types[i], BATCH_ROWS_MAX);
    for (uint32_t row = 0; row < BATCH_ROWS_MAX; row++) {
        int32_t position = first + (int32_t)row;

        vector_flat(&columns[TEXT], StrView)[row] = random_text(f, scope);
        vector_flat(&columns[NUMBER], int64_t)[row] = random_number(f);
        vector_flat(&columns[POSITION], int32_t)[row] = position;
        strbuf_clear(&key);
        for (uint32_t i = 0; i < ARRAY_COUNT(keys); i++) {
            if (random_below(&f->random, 20) == 0)
                bitmap_clear(vector_make_validity(&columns[i], scope, BATCH_ROWS_MAX), row);
            key_append(&key, &f->keys[i], keys[i], row);
        }
        f->rows[position] = (Row){str_copy(f->scope, strbuf_str(&key)), position};
    }
    strbuf_free(&key);
    assert_int_equal(
        sorter_add(&f->ctx, f->sorter, &(Batch){BATCH_ROWS_MAX, COLUMNS, columns}, keys), OK);
}

static int compare_rows(const void *a, const void *b)
{
    const Row *left = a, *right = b;
    int order = str_compare(left->key, right->key);

    return order ? order : left->position - right->position;
}

/* With `run_rows` not 0, the rows go to files of so many each. */
static void fill(Fixture *f, bool descending, int32_t run_rows)
{
    Scope *scope = scope_open(f->scope, "batch");

    f->keys[0] = (KeyColumn){.type = types[TEXT], .descending = descending};
    f->keys[1] = (KeyColumn){.type = types[NUMBER], .descending = !descending, .nulls_first = true};
    f->sorter = sorter_new(f->scope, &(SorterSpec){.types = types,
                                                   .columns_count = COLUMNS,
                                                   .keys = f->keys,
                                                   .keys_count = ARRAY_COUNT(f->keys),
                                                   .key_columns = key_columns});
    f->rows = scope_new_array(f->scope, Row, ROWS);
    for (int32_t first = 0; first < ROWS; first += BATCH_ROWS_MAX) {
        add_batch(f, scope, first);
        scope_reset(scope);
        if (run_rows && (first + BATCH_ROWS_MAX) % run_rows == 0)
            assert_int_equal(sorter_spill(f->query->caller, f->sorter), OK);
    }
    qsort(f->rows, ROWS, sizeof *f->rows, compare_rows);
}

static void check_row(const Fixture *f, uint64_t at, Tuple tuple)
{
    int32_t position;

    memcpy(&position, tuple + f->sorter->layout.fields[POSITION].offset, sizeof position);
    assert_int_equal(position, f->rows[at].position);
}

static void wanted_positions_have_their_rows(void **state)
{
    static const SortWanted ranges[] = {
        {0, ROWS}, {0, 1}, {ROWS / 2, ROWS / 2 + 9}, {ROWS - 5000, ROWS}};
    Fixture *f = *state;
    SortEntry *entries;
    uint64_t count;

    assert_int_equal(f->query->workers_max, THREADS);
    for (int descending = 0; descending < 2; descending++) {
        fill(f, descending, 0);
        for (uint32_t i = 0; i < ARRAY_COUNT(ranges); i++) {
            assert_int_equal(sorters_sort(f->query, f->scope, (Sorters){&f->sorter, 1}, ranges[i],
                                          &entries, &count),
                             OK);
            assert_int_equal(count, ROWS);
            for (uint64_t at = ranges[i].begin; at < ranges[i].end; at++)
                check_row(f, at, entries[at].tuple);
        }
    }
}

static void stretches_make_the_whole_result(void **state)
{
    Fixture *f = *state;
    Tuple tuples[BATCH_ROWS_MAX];
    RunCuts cuts = {0};
    uint64_t at = 0, before;
    RunMerge *merge;

    fill(f, false, ROWS / 2);
    SortedRuns runs = {&f->sorter->order, f->sorter->runs.data, f->sorter->runs.count};
    assert_int_equal(runs_find_cuts(&f->ctx, f->scope, &runs, &cuts), OK);
    assert_true(cuts.count >= 3);
    for (uint32_t i = 0; i <= cuts.count; i++) {
        RunStretch stretch = {i ? &cuts.data[i - 1] : NULL, i < cuts.count ? &cuts.data[i] : NULL};

        assert_int_equal(run_merge_open_stretch(&f->ctx, f->scope, &runs, stretch, &merge, &before),
                         OK);
        assert_int_equal(before, at);
        if (stretch.begin)
            assert_in_range(before, stretch.begin->rows_min, stretch.begin->rows_max);
        for (uint32_t count = 1; count > 0;) {
            assert_int_equal(run_merge_next(&f->ctx, merge, tuples, BATCH_ROWS_MAX, &count), OK);
            for (uint32_t k = 0; k < count; k++)
                check_row(f, at++, tuples[k]);
        }
    }
    assert_int_equal(at, ROWS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(wanted_positions_have_their_rows, set_up, tear_down),
        cmocka_unit_test_setup_teardown(stretches_make_the_whole_result, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
