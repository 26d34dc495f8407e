// SPDX-License-Identifier: Apache-2.0
//
// When a worker's table closes and opens again, and that diverted rows come back complete, in their
// parts and in the order of their morsels, from memory and from the file.
#include "exec/agg/local_groups.h"

#include "os/file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

/* Keys are this far apart, so that no array can hold their groups. */
#define KEY_STEP INT64_C(1000003)

static const SqlType types[2] = {{OID_INT8, -1}, {OID_TEXT, -1}};

typedef struct Fixture {
    Ctx ctx;
    Scope *scope;
    char dir[32];
    ExecEnv env;
    Worker *worker;
    LocalGroups local;
    int64_t rows_count; /* made so far */
    uint64_t kept_count;
} Fixture;

static int set_up(void **state)
{
    Fixture *f = calloc(1, sizeof *f);

    ctx_init(&f->ctx);
    f->scope = scope_open(NULL, "test");
    snprintf(f->dir, sizeof f->dir, "/tmp/dbaspot-groups-XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    f->env =
        (ExecEnv){.threads = 1, .work_mem = 1 << 30, .temp_dir = f->dir, .temp_files = files_os()};
    f->worker = query_new(&f->ctx, f->scope, &f->env, NULL, NULL)->caller;
    f->local.table = agg_table_new(f->scope, types, 1, 0);
    f->local.shape = row_shape_new(f->scope, types, 1, 1, false);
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

/* The next rows: a key that cycles through `keys` values, and a text that spells the row's number.
 */
static Batch make_batch(Fixture *f, int64_t keys)
{
    Scope *scope = f->worker->batch;

    scope_reset(scope);
    Vector *columns = scope_new_array(scope, Vector, 2);
    for (uint32_t i = 0; i < 2; i++)
        vector_init_flat(&columns[i], scope, types[i], BATCH_ROWS_MAX);
    for (uint32_t row = 0; row < BATCH_ROWS_MAX; row++, f->rows_count++) {
        const char *text =
            scope_printf(scope, "%0*lld", row % 2 ? 1 : 30, (long long)f->rows_count);
        vector_flat(&columns[0], int64_t)[row] = f->rows_count % keys * KEY_STEP;
        vector_flat(&columns[1], StrView)[row] = strview_make(text, strlen(text));
    }
    return (Batch){BATCH_ROWS_MAX, 2, columns};
}

static void take_rows(Fixture *f, int64_t rows, int64_t keys)
{
    Tuple tuples[BATCH_ROWS_MAX];
    KeptRows kept = {.tuples = tuples};

    for (int64_t end = f->rows_count + rows; f->rows_count < end; f->kept_count += kept.count) {
        Batch batch = make_batch(f, keys);
        batch.columns_count = 1;
        assert_int_equal(local_groups_take(f->worker, &f->local, &batch, &kept), OK);
    }
    assert_int_equal(f->kept_count + (f->local.rows ? row_parts_count(f->local.rows) : 0),
                     f->rows_count);
}

static void few_groups_stay_in_the_table(void **state)
{
    Fixture *f = *state;

    take_rows(f, 300000, 50000);
    assert_int_equal(f->local.mode, LOCAL_OPEN);
    assert_null(f->local.rows);
}

static void unique_keys_bypass_the_table(void **state)
{
    Fixture *f = *state;

    take_rows(f, 500000, INT32_MAX);
    assert_int_equal(f->local.mode, LOCAL_BYPASSED);
    assert_in_range(agg_table_count(f->local.table), 60000, 80000);
    assert_false(row_parts_has_spilled(f->local.rows));
}

static void keys_that_repeat_open_it_again(void **state)
{
    Fixture *f = *state;

    take_rows(f, 100000, 100000);
    assert_int_equal(f->local.mode, LOCAL_BYPASSED);
    take_rows(f, 1200000, 100000);
    assert_int_equal(f->local.mode, LOCAL_OPEN);
    assert_int_equal(agg_table_count(f->local.table), 100000);
}

static void a_full_table_keeps_its_groups(void **state)
{
    Fixture *f = *state;

    f->env.work_mem = 1 << 20;
    take_rows(f, 300000, INT32_MAX);
    assert_int_equal(f->local.mode, LOCAL_FULL);
    assert_true(row_parts_has_spilled(f->local.rows));
    assert_in_range(scope_data_bytes(f->scope), 0, 2 * f->env.work_mem);
    uint64_t diverted = row_parts_count(f->local.rows);
    take_rows(f, 300000, 1000);
    assert_in_range(row_parts_count(f->local.rows) - diverted, 0, 16 * BATCH_ROWS_MAX);
}

/* Returns the number of rows. Each must be in the part, have its key, and follow the one before. */
static int64_t check_part(Fixture *f, PartsReader *reader, uint32_t part, int64_t keys)
{
    uint64_t hashes[BATCH_ROWS_MAX];
    int64_t before = -1, count = 0;
    Batch batch;

    parts_reader_seek(reader, (PartRange){part, part + 1});
    do {
        assert_int_equal(parts_reader_next(&f->ctx, reader, &batch), OK);
        if (batch.rows_count)
            batch_hash(&batch, 1, hashes);
        for (uint32_t row = 0; row < batch.rows_count; row++, count++) {
            Str text = strview_str(&vector_at(&batch.columns[1], StrView, row));
            int64_t number = strtoll(str_to_c(f->worker->batch, text), NULL, 10);
            assert_int_equal(agg_part(hashes[row]), part);
            assert_int_equal(vector_at(&batch.columns[0], int64_t, row), number % keys * KEY_STEP);
            assert_true(number > before);
            before = number;
        }
    } while (batch.rows_count);
    return count;
}

/* One input stays in memory, one spills now and then, and one after each batch. */
static void parts_are_read_in_morsel_order(void **state)
{
    enum { INPUTS = 3, MORSELS = 40, KEYS = 5000 };
    const size_t limits[INPUTS] = {SIZE_MAX, 600000, 0};
    Fixture *f = *state;
    const RowShape *shape = row_shape_new(f->scope, types, 2, 1, true);
    PartsReader *reader = parts_reader_new(f->scope, shape);
    RowParts *inputs[INPUTS];
    int64_t count = 0;

    for (uint32_t i = 0; i < INPUTS; i++)
        inputs[i] = row_parts_new(f->scope, shape);
    for (uint32_t morsel = 0; morsel < MORSELS; morsel++) {
        uint32_t at = (morsel + morsel / 4) % INPUTS;
        Batch batch = make_batch(f, KEYS);
        f->worker->position = morsel;
        assert_int_equal(row_parts_add_batch(f->worker, inputs[at], &batch), OK);
        assert_int_equal(row_parts_limit(f->worker, inputs[at], limits[at]), OK);
    }
    for (uint32_t i = 0; i < INPUTS; i++) {
        assert_int_equal(row_parts_has_spilled(inputs[i]), i > 0);
        assert_int_equal(row_parts_split(&f->ctx, inputs[i]), OK);
        parts_reader_add(reader, inputs[i]);
    }
    for (uint32_t part = 0; part < AGG_PARTS; part++)
        count += check_part(f, reader, part, KEYS);
    assert_int_equal(count, f->rows_count);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(few_groups_stay_in_the_table, set_up, tear_down),
        cmocka_unit_test_setup_teardown(unique_keys_bypass_the_table, set_up, tear_down),
        cmocka_unit_test_setup_teardown(keys_that_repeat_open_it_again, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_full_table_keeps_its_groups, set_up, tear_down),
        cmocka_unit_test_setup_teardown(parts_are_read_in_morsel_order, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
