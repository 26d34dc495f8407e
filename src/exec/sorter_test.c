// SPDX-License-Identifier: Apache-2.0
//
// Sorters against a naive order: random rows with NULLs and texts of all lengths, sorted up and
// down, with and without a limit, in memory and through files; equal keys keep their order.
#include "exec/sorter.h"

#include "os/file.h"
#include "os/random.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ROWS = 5000 };

typedef struct Row {
    int32_t number; /* the key; NULL below 0 */
    int32_t at;     /* where it came */
} Row;

typedef struct Fixture {
    Ctx ctx;
    Scope *scope;
    Random random;
    Row rows[ROWS];
    char dir[64];
    ExecEnv env;
    Query *query;
} Fixture;

static const SqlType types[2] = {{OID_INT4, -1}, {OID_TEXT, -1}};
static bool descending;

static int naive_order(const void *a, const void *b)
{
    const Row *x = a, *y = b;
    bool x_null = x->number < 0, y_null = y->number < 0;

    if (x_null != y_null)
        return x_null ? 1 : -1;
    if (!x_null && x->number != y->number)
        return (x->number < y->number) == descending ? 1 : -1;
    return x->at - y->at;
}

static int set_up(void **state)
{
    Fixture *f = calloc(1, sizeof *f);

    ctx_init(&f->ctx);
    f->scope = scope_open(NULL, "test");
    random_seed(&f->random, 7);
    snprintf(f->dir, sizeof f->dir, "/tmp/dbaspot-sorter-XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    f->env =
        (ExecEnv){.threads = 1, .work_mem = 1 << 20, .temp_dir = f->dir, .temp_files = files_os()};
    f->query = query_new(&f->ctx, f->scope, &f->env, NULL, NULL);
    for (int32_t i = 0; i < ROWS; i++)
        f->rows[i] = (Row){(int32_t)(random_u64(&f->random) % 1000) - 50, i};
    *state = f;
    return 0;
}

static int tear_down(void **state)
{
    Fixture *f = *state;

    scope_close(f->scope);
    assert_int_equal(files_remove_tree(&f->ctx, files_os(), f->dir), OK);
    ctx_free(&f->ctx);
    free(f);
    return 0;
}

/* A text that tells the row's place, longer for some. */
static StrView text_of(Scope *scope, int32_t at)
{
    const char *text = scope_printf(scope, at % 3 ? "%d" : "%d, and then a good many words", at);

    return strview_make(text, strlen(text));
}

static void add_rows(Fixture *f, Sorter *sorter, uint32_t spill_every)
{
    Scope *scope = scope_open(f->scope, "batch");
    Vector columns[2];
    const Vector *keys[1] = {&columns[0]};

    for (int32_t first = 0; first < ROWS; first += 500) {
        vector_init_flat(&columns[0], scope, types[0], 500);
        vector_init_flat(&columns[1], scope, types[1], 500);
        for (int32_t i = 0; i < 500; i++) {
            const Row *row = &f->rows[first + i];
            vector_flat(&columns[0], int32_t)[i] = row->number;
            if (row->number < 0)
                bitmap_clear(vector_make_validity(&columns[0], scope, 500), (uint32_t)i);
            vector_flat(&columns[1], StrView)[i] = text_of(scope, row->at);
        }
        Batch batch = {500, 2, columns};
        assert_int_equal(sorter_add(&f->ctx, sorter, &batch, keys), OK);
        if (spill_every && (uint32_t)first % spill_every == 0)
            assert_int_equal(sorter_spill(f->query->caller, sorter), OK);
        scope_reset(scope);
    }
    scope_close(scope);
}

static void check_tuple(const Sorter *sorter, Tuple tuple, const Row *row, Scope *scope)
{
    const TupleField *number = &sorter->layout.fields[0], *text = &sorter->layout.fields[1];
    StrView expected = text_of(scope, row->at);

    assert_int_equal(tuple_field_is_null(number, tuple), row->number < 0);
    if (row->number >= 0)
        assert_memory_equal(tuple + number->offset, &row->number, 4);
    assert_true(strview_equal((const StrView *)(tuple + text->offset), &expected));
}

static Sorter *sorter_of(Fixture *f, uint64_t limit)
{
    KeyColumn *key = scope_new(f->scope, KeyColumn);

    *key = (KeyColumn){.type = types[0], .descending = descending};
    SorterSpec spec = {
        .types = types, .columns_count = 2, .keys = key, .keys_count = 1, .limit = limit};
    return sorter_new(f->scope, &spec);
}

static void rows_come_in_order(void **state)
{
    Fixture *f = *state;
    Row sorted[ROWS];

    for (int round = 0; round < 4; round++) {
        uint64_t limit = round & 2 ? 37 : 0;
        descending = round & 1;
        Sorter *sorter = sorter_of(f, limit);
        add_rows(f, sorter, 0);
        assert_int_equal(sorter_sort(&f->ctx, sorter), OK);
        memcpy(sorted, f->rows, sizeof sorted);
        qsort(sorted, ROWS, sizeof *sorted, naive_order);
        assert_int_equal(sorter->count, limit ? limit : ROWS);
        for (uint64_t i = 0; i < sorter->count; i++)
            check_tuple(sorter, sorter->entries[i].tuple, &sorted[i], f->scope);
    }
}

static void runs_on_disk_are_merged(void **state)
{
    Fixture *f = *state;
    Row sorted[ROWS];
    Tuple tuples[300];
    uint32_t count, at = 0;
    RunMerge *merge;

    descending = false;
    Sorter *sorter = sorter_of(f, 0);
    add_rows(f, sorter, 1500);
    assert_int_equal(sorter_spill(f->query->caller, sorter), OK);
    assert_true(sorter->runs.count > 2);
    assert_int_equal(run_merge_open(&f->ctx, f->scope, &sorter->order, sorter->runs.data,
                                    sorter->runs.count, &merge),
                     OK);
    memcpy(sorted, f->rows, sizeof sorted);
    qsort(sorted, ROWS, sizeof *sorted, naive_order);
    for (;;) {
        assert_int_equal(run_merge_next(&f->ctx, merge, tuples, 300, &count), OK);
        if (count == 0)
            break;
        for (uint32_t i = 0; i < count; i++)
            check_tuple(sorter, tuples[i], &sorted[at++], f->scope);
    }
    assert_int_equal(at, ROWS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(rows_come_in_order, set_up, tear_down),
        cmocka_unit_test_setup_teardown(runs_on_disk_are_merged, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
