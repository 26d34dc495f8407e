// SPDX-License-Identifier: Apache-2.0
//
// Bulk loads by themselves: which keys fit, and what becomes of many small ones. What everybody
// sees of them, also after crashes, is checked in tests/storage.
#include "storage/write/load.h"

#include "os/clock.h"
#include "os/sim_disk.h"
#include "storage/export/retention.h"
#include "storage/storage_fixture.h"

#include <setjmp.h>
#include <stdlib.h>

#include <cmocka.h>

enum { GROUP_ROWS = 64, FILE_ROWS = 16 * GROUP_ROWS, WAIT_SECONDS_MAX = 60 };

static const RowColumn column = {.column_id = 1, .type = {OID_INT8, -1}};
static const RowSchema schema = {1, 1, &column};
static const RowSchema *const schemas[] = {&schema};
static const Relation relation = {RELATION, schemas, 1};
static const Str name = STR("value");

static bool describe(void *arg, Scope *scope, RelationId id, StorageTable *out)
{
    (void)arg, (void)scope;
    *out = (StorageTable){.relation = &relation, .names = &name, .compression = COMPRESSION_LZ4};
    return id == RELATION;
}

static Storage *open_for_loads(void)
{
    StorageOptions options = small_options();

    options.describe = describe;
    options.group_rows = GROUP_ROWS;
    return open_with(&options);
}

static TableLoad *begin_load(Storage *storage, WriteSet *set)
{
    StorageTable table;
    TableLoad *load;

    (void)describe(NULL, NULL, RELATION, &table);
    check(table_load_open(&ctx, storage, &(LoadSpec){set, &table}, &load));
    return load;
}

/* The rows with keys first, first + step …; false: they do not fit. */
static bool load_rows(TableLoad *load, uint64_t first, uint32_t count, uint64_t step)
{
    Scope *scope = scope_open(NULL, "test");
    Vector vectors[2];
    Batch batch = {count, 2, vectors};
    LoadFit fit;

    vector_init_flat(&vectors[0], scope, column.type, count);
    vector_init_flat(&vectors[1], scope, sql_type(OID_BYTEA), count);
    for (uint32_t i = 0; i < count; i++) {
        Str key = key_of(first + i * step, scope_alloc(scope, 8));
        vector_flat(&vectors[0], int64_t)[i] = (int64_t)(first + i * step);
        vector_flat(&vectors[1], StrView)[i] = strview_make(key.ptr, key.len);
    }
    check(table_load_fits(&ctx, load, &vectors[1], count, NULL, &fit));
    if (fit == LOAD_FITS)
        check(table_load_add(&ctx, load, &batch));
    scope_close(scope);
    return fit == LOAD_FITS;
}

static Timestamp commit(Storage *storage, WriteSet *set)
{
    Timestamp ts;

    check(storage_commit(&ctx, storage, set, 1, NULL, NULL, &ts));
    check(storage_wait_durable(&ctx, storage, ts));
    writeset_free(set);
    return ts;
}

static void keys_fit_where_the_table_has_room(void **state)
{
    Storage *storage = open_for_loads();
    WriteSet *set = writeset_new();

    (void)state;
    commit_row_durably(storage, RELATION, 100, "a row");
    commit_row_durably(storage, RELATION, 200, NULL); /* an old snapshot may see what was there */
    put(set, RELATION, 300, "its own");
    TableLoad *load = begin_load(storage, set);
    assert_true(load_rows(load, 10, 50, 1));
    assert_false(load_rows(load, 59, 2, 1)); /* they do not ascend */
    assert_false(load_rows(load, 70, 2, 0));
    assert_false(load_rows(load, 90, 20, 1)); /* over the row */
    assert_false(load_rows(load, 91, 10, 1)); /* up to it */
    assert_true(load_rows(load, 101, 50, 1));
    assert_false(load_rows(load, 190, 30, 1));
    assert_true(load_rows(load, 201, 20, 1));
    assert_false(load_rows(load, 290, 11, 1));
    assert_true(load_rows(load, 301, 1000, 7));
    check(table_load_finish(&ctx, load));
    commit(storage, set);
    assert_int_equal(storage_relation_columnar_rows(storage, RELATION), 1120);
    storage_close(storage);
}

static uint64_t files_count(Storage *storage)
{
    StorageStats stats;

    storage_stats(storage, &stats);
    return stats.files_count;
}

static void many_small_loads_become_few_files(void **state)
{
    Storage *storage = open_for_loads();
    int64_t deadline = clock_mono_ns() + WAIT_SECONDS_MAX * INT64_C(1000000000);

    (void)state;
    for (uint64_t i = 0; i < 100; i++) {
        WriteSet *set = writeset_new();
        TableLoad *load = begin_load(storage, set);
        assert_true(load_rows(load, 1000 * i, 10, 1));
        check(table_load_finish(&ctx, load));
        commit(storage, set);
    }
    while (files_count(storage) > 32) {
        if (clock_mono_ns() > deadline)
            fail_msg("%llu files are left", (unsigned long long)files_count(storage));
        thread_yield();
    }
    assert_int_equal(storage_relation_columnar_rows(storage, RELATION), 1000);
    storage_close(storage);
}

typedef struct Writer {
    Storage *_Atomic storage; /* set: it writes when the next move begins */
    uint64_t rows;
    _Atomic bool is_flushed_in_move;
} Writer;

static Writer writer;
static _Thread_local Storage *moved_by_this_thread;
static char long_row[2000];

/* A move begins with this call, so the flusher can do nothing about these rows before it. */
static bool describe_after_writing(void *arg, Scope *scope, RelationId id, StorageTable *out)
{
    Storage *storage = id == RELATION ? atomic_exchange(&writer.storage, NULL) : NULL;

    while (storage && storage->unflushed_bytes < storage->unflushed_bytes_max / 2) {
        commit_row(storage, OTHER, writer.rows++, long_row);
        moved_by_this_thread = storage;
    }
    return describe(arg, scope, id, out);
}

/* A flush asks for the horizon; a move does so only before it begins. */
static Timestamp note_flush(void *arg)
{
    if (moved_by_this_thread && moved_by_this_thread->mover.moving)
        writer.is_flushed_in_move = true;
    return read_horizon(arg);
}

static void a_move_takes_turns_with_urgent_flushes(void **state)
{
    StorageOptions options = small_options();

    (void)state;
    memset(long_row, 'x', sizeof long_row - 1);
    options.describe = describe_after_writing;
    options.horizon = note_flush;
    options.group_rows = GROUP_ROWS;
    Storage *storage = open_with(&options);
    for (uint64_t i = 0; i < 2; i++) {
        WriteSet *set = writeset_new();
        TableLoad *load = begin_load(storage, set);
        assert_true(load_rows(load, 1000 * i, 10, 1));
        check(table_load_finish(&ctx, load));
        commit(storage, set);
    }
    writer.storage = storage;
    check(storage_settle(&ctx, storage, RELATION));
    assert_true(writer.is_flushed_in_move);
    commit_row_durably(storage, OTHER, writer.rows, long_row);
    storage_close(storage);

    storage = open_for_loads();
    assert_int_equal(storage_relation_columnar_rows(storage, RELATION), 20);
    for (uint64_t i = 0; i <= writer.rows; i++)
        expect_row(storage, OTHER, i, long_row);
    storage_close(storage);
}

typedef enum SlotTime { SLOT_NEVER, SLOT_BEFORE_LOAD, SLOT_BEFORE_COMMIT } SlotTime;

/* How often a temporary load of `files` files syncs, from its start until its commit may begin. */
static uint64_t temporary_syncs(SlotTime slot, uint32_t files)
{
    SimDisk *disk = sim_disk_new(1);
    StorageOptions options = small_options();
    WriteSet *set = writeset_new();
    Storage *storage;
    Timestamp held;

    options.describe = describe;
    options.group_rows = GROUP_ROWS;
    check(storage_open_on(&ctx, &options, sim_disk_files(disk), &storage));
    commit_row_durably(storage, OTHER, 1, "a row");
    if (slot == SLOT_BEFORE_LOAD)
        check(retention_hold(&ctx, storage, "reader", storage_installed_ts(storage), &held));
    uint64_t before = sim_disk_syncs(disk);
    TableLoad *load = begin_load(storage, set);
    table_load_set_temporary(load);
    for (uint32_t i = 0; i < files; i++)
        assert_true(load_rows(load, 1 + i * FILE_ROWS, FILE_ROWS, 1));
    check(table_load_finish(&ctx, load));
    uint64_t syncs = sim_disk_syncs(disk) - before;
    if (slot == SLOT_BEFORE_COMMIT)
        check(retention_hold(&ctx, storage, "reader", storage_installed_ts(storage), &held));
    before = sim_disk_syncs(disk);
    check(load_sync_for_readers(&ctx, load));
    syncs += sim_disk_syncs(disk) - before;
    commit(storage, set);
    assert_int_equal(storage_relation_columnar_rows(storage, RELATION), files * FILE_ROWS);
    storage_close(storage);
    sim_disk_free(disk);
    check(files_remove_tree(&ctx, files_os(), dir));
    return syncs;
}

/* LOAD-2 */
static void temporary_files_are_synced_only_for_readers_of_the_log(void **state)
{
    enum { FILES = 20 }; /* more than the log syncs meanwhile */

    (void)state;
    assert_true(temporary_syncs(SLOT_NEVER, FILES) < FILES);
    assert_true(temporary_syncs(SLOT_BEFORE_LOAD, FILES) >= FILES);
    assert_true(temporary_syncs(SLOT_BEFORE_COMMIT, FILES) >= FILES);
}

static int set_up(void **state)
{
    char made[] = "/tmp/dbaspot-load-XXXXXX";

    (void)state;
    assert_non_null(mkdtemp(made));
    begin_in(made);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(keys_fit_where_the_table_has_room, set_up, tear_down),
        cmocka_unit_test_setup_teardown(temporary_files_are_synced_only_for_readers_of_the_log,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_move_takes_turns_with_urgent_flushes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(many_small_loads_become_few_files, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
