// SPDX-License-Identifier: Apache-2.0
//
// Scans of a table in files beside rows that are newer: what they pay for those, what they read of
// the files, and that each sees whole commits however many run at once.
#include "os/clock.h"
#include "os/random.h"
#include "storage/storage_fixture.h"
#include "storage/table/table.h"

#include <setjmp.h>
#include <stdlib.h>

#include <cmocka.h>

enum { MANY = 10000, AT_ONCE = 500, WAIT_SECONDS_MAX = 60 };

static const char *const words[] = {"", "a word", "another word, too long for a view", "b", "c"};

static const RowColumn columns[] = {{.column_id = 7, .type = {OID_INT8, -1}},
                                    {.column_id = 9, .type = {OID_TEXT, -1}}};
static const RowSchema schema = {1, ARRAY_COUNT(columns), columns};
static const RowSchema *const schemas[] = {&schema};
static const Relation relation = {RELATION, schemas, 1};

static bool describe(void *arg, Scope *scope, RelationId id, StorageTable *out)
{
    static const Str names[] = {STR("value"), STR("word")};

    (void)arg, (void)scope;
    *out = (StorageTable){.relation = &relation, .names = names, .compression = COMPRESSION_LZ4};
    return id == RELATION;
}

/* --- writing -------------------------------------------------------------------------------- */

static Str word_of(int64_t value)
{
    return str_from(words[value % (int64_t)ARRAY_COUNT(words)]);
}

/* A row whose values follow from a number. */
static void put_value(WriteSet *set, uint32_t number, int64_t value)
{
    Scope *scope = scope_open(NULL, "row");
    uint32_t key = __builtin_bswap32(number);
    Str word = word_of(value);
    Datum datums[] = {{.type = columns[0].type, .int64 = value},
                      {.type = columns[1].type, .string = strview_make(word.ptr, word.len)}};
    Vector vectors[ARRAY_COUNT(columns)];
    Batch batch = {1, ARRAY_COUNT(columns), vectors};
    StrBuf row;
    size_t end;

    strbuf_init_in(&row, scope);
    for (uint32_t i = 0; i < ARRAY_COUNT(columns); i++)
        datum_to_vector(&datums[i], scope, &vectors[i]);
    check(row_encode_batch(&ctx, &relation, &batch, 0, 1, &row, &end));
    check(writeset_put(&ctx, set, RELATION, str_make((const char *)&key, sizeof key),
                       strbuf_str(&row), 0));
    scope_close(scope);
}

static void commit_durably(Storage *storage, WriteSet *set)
{
    Timestamp ts;

    check(storage_commit(&ctx, storage, set, 1, NULL, NULL, &ts));
    check(storage_wait_durable(&ctx, storage, ts));
    writeset_free(set);
}

static int64_t value_of(uint32_t number)
{
    return 1 + number % 5 * 4000;
}

static void write_many(Storage *storage, uint32_t first)
{
    WriteSet *set = writeset_new();

    for (uint32_t i = first; i < first + AT_ONCE; i++)
        put_value(set, i % MANY, value_of(i));
    commit_durably(storage, set);
}

/* MANY rows, all in files of such row groups. */
static Storage *open_filled(uint32_t group_rows)
{
    StorageOptions options = {.dir = dir,
                              .memory_limit = (size_t)1 << 30,
                              .horizon = read_horizon,
                              .describe = describe,
                              .group_rows = group_rows};
    Storage *storage = open_with(&options);

    for (uint32_t first = 0; first < MANY; first += AT_ONCE)
        write_many(storage, first);
    check(storage_settle(&ctx, storage, RELATION));
    assert_int_equal(storage_relation_columnar_rows(storage, RELATION), MANY);
    return storage;
}

/* Nothing moves from here on: somebody's snapshot is this old. */
static void keep_horizon(Storage *storage)
{
    atomic_store(&horizon, storage_installed_ts(storage));
}

/* --- constant writing ------------------------------------------------------------------------ */

static void scan_all(Storage *storage)
{
    Scope *scope = scope_open(NULL, "test");
    Snapshot snapshot = {.read_ts = storage_installed_ts(storage)};
    Str keys[100];
    Str rows[100];
    uint32_t count, total = 0;
    RawScan *scan;

    snapshot.view = storage_view_pin(storage);
    check(table_raw_scan_open(&ctx, scope, &snapshot, RELATION, (KeyRange){0}, false, &scan));
    do {
        check(table_raw_scan_next(&ctx, scan, keys, rows, ARRAY_COUNT(keys), &count));
        total += count;
    } while (count);
    assert_int_equal(total, MANY);
    scope_close(scope);
    storage_view_unpin(snapshot.view);
}

/* Far from what fills a generation or a row group: scans should not pay for it for long. */
static void rows_above_the_files_stay_few_under_constant_writing(void **state)
{
    int64_t deadline = clock_mono_ns() + WAIT_SECONDS_MAX * INT64_C(1000000000);
    Storage *storage = open_filled(MANY);
    StorageStats before, now;
    uint32_t first = 0;

    (void)state;
    storage_stats(storage, &before);
    do {
        write_many(storage, first += AT_ONCE);
        scan_all(storage);
        storage_stats(storage, &now);
        if (clock_mono_ns() > deadline)
            fail_msg("nothing was moved in %d seconds", WAIT_SECONDS_MAX);
    } while (now.moves_count == before.moves_count);
    storage_close(storage);
}

/* Rows of the tiers above that scans have paid for so far. */
static uint64_t news_met(Storage *storage)
{
    Manifest *manifest = storage_manifest(storage);
    uint64_t met = atomic_load(manifest_table(manifest, RELATION)->news_met);

    manifest_unref(manifest);
    return met;
}

static void scans_merge_what_is_new_once(void **state)
{
    Storage *storage = open_filled(MANY);

    (void)state;
    keep_horizon(storage);
    write_many(storage, 0);
    for (uint32_t i = 0; i < 3; i++)
        scan_all(storage);
    uint64_t before = news_met(storage);
    scan_all(storage);
    assert_in_range(news_met(storage) - before, 1, AT_ONCE / 4);
    storage_close(storage);
}

/* --- few rows ------------------------------------------------------------------------------- */

enum { FEW = 10 };

/* Scans the keys [first, first + FEW), of which `changed` has another value than write_many gave.
 */
static void scan_few(Storage *storage, uint32_t first, uint32_t changed, int64_t value)
{
    static const uint32_t wanted[] = {1, 0};
    Scope *scope = scope_open(NULL, "test");
    Snapshot snapshot = {.read_ts = storage_installed_ts(storage)};
    uint32_t low = __builtin_bswap32(first), high = __builtin_bswap32(first + FEW);
    ScanSpec spec = {.relation = &relation, .columns = wanted, .columns_count = 2};
    TableScan *scan;
    Batch batch;

    spec.range = (KeyRange){str_make((char *)&low, 4), str_make((char *)&high, 4), true};
    snapshot.view = storage_view_pin(storage);
    check(table_scan_open(&ctx, scope, &snapshot, &spec, &scan));
    check(table_scan_next(&ctx, scan, &batch));
    assert_int_equal(batch.rows_count, FEW);
    for (uint32_t i = 0; i < FEW; i++) {
        int64_t expected = first + i == changed ? value : value_of(first + i);

        assert_int_equal(vector_at(&batch.columns[1], int64_t, i), expected);
        assert_true(
            str_equal(strview_str(&vector_at(&batch.columns[0], StrView, i)), word_of(expected)));
    }
    scope_close(scope);
    storage_view_unpin(snapshot.view);
}

static void few_rows_are_read_without_their_chunks(void **state)
{
    Storage *storage = open_filled(MANY);
    WriteSet *set = writeset_new();
    ColumnCacheStats before, after;
    uint32_t changed = MANY / 2;

    (void)state;
    keep_horizon(storage);
    put_value(set, changed, 3);
    commit_durably(storage, set);
    column_cache_limit(storage->ros.cache, 0);
    column_cache_stats(storage->ros.cache, &before);
    scan_few(storage, changed - FEW, MANY, 0);
    scan_few(storage, changed - FEW / 2, changed, 3);
    column_cache_stats(storage->ros.cache, &after);
    assert_int_equal(after.loads, before.loads);
    storage_close(storage);
}

/* The most memory that a scan of the first rows holds at any batch. */
static size_t bytes_of_scan(Storage *storage, uint32_t rows)
{
    static const uint32_t both[] = {0, 1};
    Scope *scope = scope_open(NULL, "test");
    Snapshot snapshot = {.view = storage_view_pin(storage),
                         .read_ts = storage_installed_ts(storage)};
    uint32_t end = __builtin_bswap32(rows), total = 0;
    ScanSpec spec = {.relation = &relation,
                     .columns = both,
                     .columns_count = ARRAY_COUNT(both),
                     .range = {.high = str_make((const char *)&end, sizeof end), .has_high = true}};
    size_t bytes = 0;
    TableScan *scan;
    Batch batch;

    check(table_scan_open(&ctx, scope, &snapshot, &spec, &scan));
    do {
        check(table_scan_next(&ctx, scan, &batch));
        total += batch.rows_count;
        bytes = MAX(bytes, scope_held_bytes(scope));
    } while (batch.rows_count);
    assert_int_equal(total, rows);
    scope_close(scope);
    storage_view_unpin(snapshot.view);
    return bytes;
}

static void a_streaming_scan_holds_no_more_for_more_row_groups(void **state)
{
    Storage *storage = open_filled(MANY / 50);

    (void)state;
    column_cache_limit(storage->ros.cache, 0);
    size_t of_few = bytes_of_scan(storage, MANY / 10);
    assert_in_range(bytes_of_scan(storage, MANY), 1, of_few + of_few / 10);
    storage_close(storage);
}

/* Asking RocksDB costs more than reading the rows. */
static void short_scans_ask_the_row_store_only_where_it_has_rows(void **state)
{
    enum { SCANS = 100, CHANGED = MANY / 2 };
    Storage *storage = open_filled(MANY);
    WriteSet *set = writeset_new();

    (void)state;
    keep_horizon(storage);
    put_value(set, CHANGED, 3);
    commit_durably(storage, set);
    check(storage_checkpoint(&ctx, storage));
    storage_close(storage);
    /* Read-only, so that the row store is not loaded into memory. */
    storage = open_with(
        &(StorageOptions){.dir = dir, .memory_limit = (size_t)1 << 30, .read_only = true});
    for (uint32_t i = 0; i < SCANS; i++)
        scan_few(storage, i * FEW % (CHANGED - FEW), MANY, 0);
    assert_in_range(storage->ros.counters.store_skips, SCANS / 2, SCANS);
    for (uint32_t first = CHANGED - FEW + 1; first <= CHANGED; first++)
        scan_few(storage, first, CHANGED, 3);
    storage_close(storage);
}

/* How many rows of [first, end) have the value. */
static uint32_t count_value(Storage *storage, uint32_t first, uint32_t end, int64_t value)
{
    static const uint32_t wanted[] = {0};
    Scope *scope = scope_open(NULL, "test");
    Snapshot snapshot = {.view = storage_view_pin(storage),
                         .read_ts = storage_installed_ts(storage)};
    uint32_t low = __builtin_bswap32(first), high = __builtin_bswap32(end), count = 0;
    ScanSpec spec = {.relation = &relation,
                     .columns = wanted,
                     .columns_count = 1,
                     .range = {str_make((const char *)&low, sizeof low),
                               str_make((const char *)&high, sizeof high), true}};
    TableScan *scan;
    Batch batch;

    check(table_scan_open(&ctx, scope, &snapshot, &spec, &scan));
    do {
        check(table_scan_next(&ctx, scan, &batch));
        for (uint32_t row = 0; row < batch.rows_count; row++)
            count += vector_at(&batch.columns[0], int64_t, row) == value;
    } while (batch.rows_count);
    scope_close(scope);
    storage_view_unpin(snapshot.view);
    return count;
}

/* In a small row group, a scan of few rows gathers the news of the whole group. */
static void a_short_scan_gathers_the_rows_of_the_row_store_too(void **state)
{
    enum { GROUP = 200, PART = 50, SCANS = 100 };
    Storage *storage = open_filled(GROUP);
    WriteSet *stored = writeset_new(), *in_memory = writeset_new();

    (void)state;
    keep_horizon(storage);
    put_value(stored, 3 * PART + 1, 3);
    commit_durably(storage, stored);
    check(storage_checkpoint(&ctx, storage));
    put_value(in_memory, 1, 3);
    commit_durably(storage, in_memory);
    storage_close_fast(storage); /* without a flush */
    storage = open_with(
        &(StorageOptions){.dir = dir, .memory_limit = (size_t)1 << 30, .read_only = true});
    for (uint32_t i = 0; i < SCANS; i++)
        assert_int_equal(count_value(storage, PART, 2 * PART, 3), 0);
    for (uint32_t i = 0; i < SCANS; i++)
        assert_int_equal(count_value(storage, 0, PART, 3), 1);
    assert_true(storage->ros.gathers_count > 0);
    assert_int_equal(count_value(storage, 0, GROUP, 3), 2);
    storage_close(storage);
}

/* They would gain nothing by a move, so it is not they who ask for one. */
static void looks_at_few_rows_count_no_news(void **state)
{
    Storage *storage = open_filled(MANY);

    (void)state;
    keep_horizon(storage);
    write_many(storage, 0);
    for (uint32_t first = 0; first < AT_ONCE; first += FEW)
        scan_few(storage, first, MANY, 0);
    assert_int_equal(news_met(storage), 0);
    storage_close(storage);
}

/* --- readers beside each other ---------------------------------------------------------------- */

enum { READERS = 3, BLOCK = 100, COMMITS = 100, SCANS_MIN = 4 };

typedef struct Reading {
    Storage *storage;
    Thread thread;
    _Atomic bool *done;
    const char *wrong; /* NULL: nothing was */
} Reading;

/* A commit gives all rows of a block one value: so must every scan find them. */
static void write_block(Storage *storage, uint32_t block, uint32_t value)
{
    WriteSet *set = writeset_new();

    for (uint32_t i = 0; i < BLOCK; i++)
        put_value(set, block * BLOCK + i, value);
    commit_durably(storage, set);
}

static Status scan_blocks(Ctx *own, Reading *self)
{
    static const uint32_t wanted[] = {0, 1};
    Status st = OK;
    Scope *scope = scope_open(NULL, "test");
    Snapshot snapshot = {.read_ts = storage_installed_ts(self->storage)};
    ScanSpec spec = {.relation = &relation, .columns = wanted, .columns_count = 2};
    int64_t value = 0;
    uint32_t at = 0;
    TableScan *scan;
    Batch batch;

    snapshot.view = storage_view_pin(self->storage);
    TRY(table_scan_open(own, scope, &snapshot, &spec, &scan));
    do {
        TRY(table_scan_next(own, scan, &batch));
        for (uint32_t row = 0; row < batch.rows_count; row++, at++) {
            int64_t found = vector_at(&batch.columns[0], int64_t, row);

            if (at % BLOCK && found != value)
                self->wrong = "a scan sees half a commit";
            value = found;
        }
    } while (batch.rows_count);
    if (at != MANY)
        self->wrong = "a scan misses rows, or has too many";
done:
    storage_view_unpin(snapshot.view);
    scope_close(scope);
    return st;
}

static void read_blocks(void *arg)
{
    Reading *self = arg;
    Ctx own;

    ctx_init(&own);
    for (uint32_t i = 0; (i < SCANS_MIN || !atomic_load(self->done)) && !self->wrong; i++) {
        if (scan_blocks(&own, self) != OK)
            self->wrong = "a scan fails";
    }
    ctx_free(&own);
}

static void scans_beside_each_other_see_whole_commits(void **state)
{
    Reading readers[READERS] = {0};
    _Atomic bool done = false;
    Storage *storage = open_filled(MANY / 4);
    Random random;

    (void)state;
    random_seed(&random, 1);
    for (uint32_t block = 0; block < MANY / BLOCK; block++)
        write_block(storage, block, 1);
    check(storage_settle(&ctx, storage, RELATION));
    keep_horizon(storage);
    for (uint32_t i = 0; i < READERS; i++) {
        readers[i].storage = storage;
        readers[i].done = &done;
        check(thread_start(&ctx, &readers[i].thread, "reader", read_blocks, &readers[i]));
    }
    for (uint32_t i = 0; i < COMMITS; i++)
        write_block(storage, (uint32_t)random_below(&random, MANY / BLOCK), 2 + i % 1000);
    atomic_store(&done, true);
    for (uint32_t i = 0; i < READERS; i++) {
        thread_join(&readers[i].thread);
        if (readers[i].wrong)
            fail_msg("%s", readers[i].wrong);
    }
    assert_true(atomic_load(&storage->ros.gathers_count) > 0);
    storage_close(storage);
}

static void a_cancelled_caller_does_not_wait_for_a_move(void **state UNUSED)
{
    Storage *storage = open_filled(MANY / 4);
    _Atomic bool is_cancelled = true;
    Ctx caller;

    ctx_init(&caller);
    caller.cancel = &is_cancelled;
    write_block(storage, 0, 1);
    assert_int_equal(storage_settle(&caller, storage, RELATION), E_QUERY_CANCELED);
    ctx_free(&caller);
    check(storage_settle(&ctx, storage, RELATION));
    scan_all(storage);
    storage_close(storage);
}

static int set_up(void **state)
{
    char made[] = "/tmp/dbaspot-scan-XXXXXX";

    (void)state;
    assert_non_null(mkdtemp(made));
    begin_in(made);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(rows_above_the_files_stay_few_under_constant_writing,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(scans_merge_what_is_new_once, set_up, tear_down),
        cmocka_unit_test_setup_teardown(few_rows_are_read_without_their_chunks, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_streaming_scan_holds_no_more_for_more_row_groups, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(short_scans_ask_the_row_store_only_where_it_has_rows,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_short_scan_gathers_the_rows_of_the_row_store_too, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(looks_at_few_rows_count_no_news, set_up, tear_down),
        cmocka_unit_test_setup_teardown(scans_beside_each_other_see_whole_commits, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_cancelled_caller_does_not_wait_for_a_move, set_up,
                                        tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
