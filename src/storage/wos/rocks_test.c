// SPDX-License-Identifier: Apache-2.0
//
// Tier 3 alone: what is ingested is found at every timestamp, keys that are prefixes of each other
// or full of zeros and ones keep apart, compactions drop what may go and nothing else, meta
// survives; errors of the disk refuse writes and nothing else, and only while they last.
#include "storage/wos/wos.h"

#include "base/hash.h"
#include "base/memory.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/host.h"
#include "os/random.h"
#include "os/sim_disk.h"

#include <errno.h>

#include <setjmp.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { RELATION = 7 };

static Ctx ctx;
static Files *files;
static char dir[64];
static Timestamp horizon;
static RelationId gone;
static size_t load_bytes;

static Timestamp get_horizon(void *arg)
{
    (void)arg;
    return horizon;
}

static bool is_dropped(void *arg, RelationId relation)
{
    (void)arg;
    return relation == gone;
}

static Wos *open_wos(void)
{
    WosOptions options = {.files = files,
                          .dir = dir,
                          .load_bytes = load_bytes,
                          .cache_bytes = 1 << 20,
                          .horizon = get_horizon,
                          .dropped = is_dropped};
    Wos *wos = NULL;

    if (wos_open(&ctx, &options, &wos) != OK)
        fail_msg("%s", ctx.error.message);
    return wos;
}

typedef struct Version {
    RelationId relation;
    const char *key;
    size_t key_len;
    Timestamp ts;
    const char *row; /* NULL: a tombstone */
} Version;

/* In the order that the loader wants. */
static void load_rows(Wos *wos, const Version *versions, size_t count, bool packs)
{
    WosLoader *loader;

    assert_int_equal(wos_loader_open(&ctx, wos, &loader), OK);
    if (packs)
        wos_loader_pack_rows(loader);
    wos_loader_expect(loader, count, 0);
    for (size_t i = 0; i < count; i++) {
        const Version *v = &versions[i];

        assert_int_equal(wos_loader_put(&ctx, loader, v->relation, str_make(v->key, v->key_len),
                                        v->ts, str_from(v->row), v->row == NULL),
                         OK);
    }
    assert_int_equal(wos_loader_ingest(&ctx, loader), OK);
    wos_loader_close(loader);
}

static void load(Wos *wos, const Version *versions, size_t count)
{
    load_rows(wos, versions, count, true);
}

static void expect(Wos *wos, const char *key, size_t key_len, Timestamp ts, const char *row)
{
    Scope *scope = scope_open(NULL, "test");
    WosVersion version = {0};
    bool found;

    assert_int_equal(
        wos_get(&ctx, scope, wos, RELATION, str_make(key, key_len), ts, &version, &found), OK);
    if (row) {
        assert_true(found);
        assert_false(version.tombstone);
        assert_true(version.commit_ts <= ts);
        assert_true(str_is(version.row, row));
    } else {
        assert_true(!found || version.tombstone);
    }
    scope_close(scope);
}

static void versions_are_found_at_every_time(void **state)
{
    static const Version versions[] = {
        {RELATION, "", 0, 5, "empty"},        {RELATION, "\0", 1, 30, "zero"},
        {RELATION, "\0\0", 2, 20, "zeros"},   {RELATION, "a", 1, 30, NULL},
        {RELATION, "a", 1, 20, "a2"},         {RELATION, "a", 1, 10, "a1"},
        {RELATION, "a\0", 2, 15, "a zero"},   {RELATION, "ab", 2, 25, "ab"},
        {RELATION, "a\xff", 2, 7, "a ones"},  {RELATION, "\xff", 1, 9, "ones"},
        {RELATION + 1, "a", 1, 1, "another"},
    };
    Wos *wos = open_wos();

    (void)state;
    load(wos, versions, ARRAY_COUNT(versions));
    for (int life = 0; life < 2; life++) {
        expect(wos, "", 0, 100, "empty");
        expect(wos, "", 0, 4, NULL);
        expect(wos, "\0", 1, 30, "zero");
        expect(wos, "\0", 1, 29, NULL);
        expect(wos, "\0\0", 2, 29, "zeros");
        expect(wos, "a", 1, 100, NULL);
        expect(wos, "a", 1, 29, "a2");
        expect(wos, "a", 1, 19, "a1");
        expect(wos, "a", 1, 9, NULL);
        expect(wos, "a\0", 2, 100, "a zero");
        expect(wos, "a\xff", 2, 100, "a ones");
        expect(wos, "\xff", 1, 100, "ones");
        expect(wos, "b", 1, 100, NULL);
        wos_close(wos);
        wos = open_wos();
    }
    WosCursor cursor;
    static const char *const rows[] = {"empty", "zero", "zeros", "a zero", "ab", "a ones", "ones"};
    for (int descending = 0; descending < 2; descending++) {
        assert_int_equal(
            wos_cursor_open(
                &ctx, wos,
                &(WosCursorSpec){.relation = RELATION, .ts = 100, .descending = descending},
                &cursor),
            OK);
        assert_int_equal(wos_cursor_seek(&ctx, &cursor, STR(""), false), OK);
        for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
            assert_true(cursor.valid);
            assert_true(str_is(cursor.row, rows[descending ? ARRAY_COUNT(rows) - 1 - i : i]));
            assert_int_equal(wos_cursor_next(&ctx, &cursor), OK);
        }
        assert_false(cursor.valid);
        wos_cursor_close(&cursor);

        /* The fifth key is "ab": four lie below it. */
        WosCursorSpec bounded = {.relation = RELATION,
                                 .ts = 100,
                                 .descending = descending,
                                 .has_end = true,
                                 .end = STR("ab")};
        uint32_t count = 0;
        assert_int_equal(wos_cursor_open(&ctx, wos, &bounded, &cursor), OK);
        assert_int_equal(wos_cursor_seek(&ctx, &cursor, STR(""), false), OK);
        for (; cursor.valid; count++)
            assert_int_equal(wos_cursor_next(&ctx, &cursor), OK);
        assert_int_equal(count, descending ? 3 : 4);
        wos_cursor_close(&cursor);
    }
    wos_close(wos);
}

static Status count_version(Ctx *unused, void *arg, RelationId relation, Str key, Timestamp ts,
                            Str row, bool tombstone)
{
    (void)unused, (void)relation, (void)key, (void)ts, (void)row, (void)tombstone;
    ++*(uint64_t *)arg;
    return OK;
}

static uint64_t versions_count(Wos *wos)
{
    uint64_t count = 0;

    assert_int_equal(wos_walk(&ctx, wos, count_version, &count), OK);
    return count;
}

static void compactions_drop_what_may_go(void **state)
{
    static const Version old[] = {
        {RELATION, "a", 1, 10, "a1"},
        {RELATION, "b", 1, 10, "b1"},
        {RELATION, "c", 1, 10, "c1"},
        {RELATION + 2, "x", 1, 10, "x"},
    };
    static const Version new[] = {
        {RELATION, "a", 1, 40, "a4"}, {RELATION, "a", 1, 30, "a3"}, {RELATION, "a", 1, 20, "a2"},
        {RELATION, "b", 1, 20, NULL}, {RELATION, "c", 1, 40, NULL},
    };
    Wos *wos = open_wos();

    (void)state;
    horizon = 0;
    gone = 0;
    load(wos, old, ARRAY_COUNT(old));
    load(wos, new, ARRAY_COUNT(new));
    wos_compact(wos);
    assert_int_equal(versions_count(wos), 9); /* a snapshot at 0 might be open */
    horizon = 30;
    wos_compact(wos);
    /* a2, a1 and b1 are superseded at or below 30. */
    expect(wos, "a", 1, 30, "a3");
    expect(wos, "a", 1, 50, "a4");
    expect(wos, "a", 1, 29, NULL);
    expect(wos, "b", 1, 30, NULL);
    expect(wos, "c", 1, 39, "c1");
    expect(wos, "c", 1, 40, NULL);
    assert_true(versions_count(wos) <= 6);
    gone = RELATION + 2;
    wos_compact(wos);
    assert_true(versions_count(wos) <= 5);
    assert_int_equal(wos_delete_relations(&ctx, wos, &(WosGarbage){.relation = RELATION}, 1), OK);
    expect(wos, "a", 1, 50, NULL);
    wos_close(wos);
    wos = open_wos();
    assert_int_equal(versions_count(wos), 0);
    wos_close(wos);
}

static void ingesting_twice_changes_nothing(void **state)
{
    static const Version versions[] = {{RELATION, "a", 1, 20, NULL}, {RELATION, "a", 1, 10, "a"}};
    Wos *wos = open_wos();

    (void)state;
    horizon = 0;
    gone = 0;
    for (int i = 0; i < 3; i++)
        load(wos, versions, ARRAY_COUNT(versions));
    assert_int_equal(versions_count(wos), 2);
    expect(wos, "a", 1, 15, "a");
    wos_close(wos);
}

static uint32_t table_files_count(void)
{
    Scope *scope = scope_open(NULL, "test");
    uint32_t count, found = 0;
    char **names;

    assert_int_equal(files_list(&ctx, scope, files, dir, &names, &count), OK);
    for (uint32_t i = 0; i < count; i++)
        found += strstr(names[i], ".sst") != NULL;
    scope_close(scope);
    return found;
}

static void appended_files_are_joined(void **state)
{
    Wos *wos = open_wos();

    (void)state;
    horizon = 0;
    gone = 0;
    for (char key = 'a'; key <= 'z'; key++) {
        load(wos, &(Version){RELATION, &key, 1, 10, "row"}, 1);
        wos_join_small_files(wos);
    }
    assert_int_equal(versions_count(wos), 26);
    for (char key = 'a'; key <= 'z'; key++)
        expect(wos, &key, 1, 10, "row");
    wos_close(wos);
    assert_in_range(table_files_count(), 1, 8);
}

static uint64_t level0_files(Wos *wos)
{
    WosStats stats;

    wos_stats(wos, &stats);
    return stats.level0_files;
}

static void many_reads_have_level_0_compacted(void **state)
{
    enum { LOADS = 12, READS = 5000, POLLS_MAX = 6000, POLL_NS = 10000000 };

    (void)state;
    load_bytes = 1 << 20;
    Wos *wos = open_wos();
    for (Timestamp ts = 1; ts <= LOADS; ts++)
        load(wos, (Version[]){{RELATION, "a", 1, ts, "first"}, {RELATION, "z", 1, ts, "last"}}, 2);
    expect(wos, "a", 1, LOADS, "first");
    assert_true(level0_files(wos) >= LOADS - 1);
    for (int i = 0; i < READS; i++)
        expect(wos, "z", 1, LOADS, "last");
    assert_true(wos_has_seeks_to_review(wos));
    wos_review_seeks(wos);
    assert_false(wos_has_seeks_to_review(wos));
    for (int i = 0; i < POLLS_MAX && level0_files(wos); i++)
        assert_int_equal(host_sleep_until(&ctx, clock_mono_ns() + POLL_NS), OK);
    assert_int_equal(level0_files(wos), 0);
    expect(wos, "a", 1, 3, "first");
    wos_close(wos);
}

static void meta_is_durable_and_atomic(void **state)
{
    Scope *scope = scope_open(NULL, "test");
    Wos *wos = open_wos();
    WosMeta first[] = {{STR("x/1"), STR("one"), false},
                       {STR("x/2"), STR("two"), false},
                       {STR("y"), STR("why"), false}};
    WosMeta second[] = {{STR("x/1"), STR(""), true}, {STR("x/3"), STR("three"), false}};
    Str value;
    Str *keys;
    uint32_t count;
    bool found;

    (void)state;
    assert_int_equal(wos_meta_write(&ctx, wos, first, ARRAY_COUNT(first)), OK);
    assert_int_equal(wos_meta_write(&ctx, wos, second, ARRAY_COUNT(second)), OK);
    wos_close(wos);
    wos = open_wos();
    assert_int_equal(wos_meta_get(&ctx, scope, wos, STR("x/1"), &value, &found), OK);
    assert_false(found);
    assert_int_equal(wos_meta_get(&ctx, scope, wos, STR("x/3"), &value, &found), OK);
    assert_true(found && str_is(value, "three"));
    assert_int_equal(wos_meta_list(&ctx, scope, wos, STR("x/"), &keys, &count), OK);
    assert_int_equal(count, 2);
    assert_true(str_is(keys[0], "x/2") && str_is(keys[1], "x/3"));
    wos_close(wos);
    scope_close(scope);
}

static void sizes_and_splits_are_in_proportion(void **state)
{
    Scope *scope = scope_open(NULL, "test");
    Wos *wos = open_wos();
    Random random;
    char noise[1000];
    Str bounds[4];
    uint32_t count;
    uint64_t rows;
    uint64_t bytes;

    (void)state;
    random_seed(&random, 1);
    for (uint32_t file = 0; file < 8; file++) {
        WosLoader *loader;

        assert_int_equal(wos_loader_open(&ctx, wos, &loader), OK);
        for (uint32_t i = 0; i < 500; i++) {
            char key[16];

            for (size_t j = 0; j < sizeof noise; j++)
                noise[j] = (char)random_u64(&random);
            snprintf(key, sizeof key, "%u%06u", file, i);
            assert_int_equal(wos_loader_put(&ctx, loader, RELATION, str_from(key), 10,
                                            str_make(noise, sizeof noise), false),
                             OK);
        }
        assert_int_equal(wos_loader_ingest(&ctx, loader), OK);
        wos_loader_close(loader);
    }
    wos_relation_size(wos, RELATION, &rows, &bytes);
    assert_in_range(rows, 3000, 5000);
    assert_in_range(bytes, 3000000, 5500000);
    wos_relation_size(wos, RELATION + 1, &rows, &bytes);
    assert_in_range(rows, 0, 500);
    assert_int_equal(
        wos_split(&ctx, scope, wos, RELATION, STR(""), STR(""), false, 4, bounds, &count), OK);
    assert_in_range(count, 1, 3);
    for (uint32_t i = 1; i < count; i++)
        assert_true(str_compare(bounds[i - 1], bounds[i]) < 0);
    assert_int_equal(
        wos_split(&ctx, scope, wos, RELATION, STR("3"), STR("5"), true, 4, bounds, &count), OK);
    for (uint32_t i = 0; i < count; i++)
        assert_true(str_compare(bounds[i], STR("3")) > 0 && str_compare(bounds[i], STR("5")) < 0);
    wos_close(wos);
    scope_close(scope);
}

static void interrupted_loads_are_swept(void **state)
{
    Scope *scope = scope_open(NULL, "test");
    Wos *wos = open_wos();
    WosLoader *loader;
    File *file;
    char **names;
    uint32_t count;

    (void)state;
    assert_int_equal(wos_loader_open(&ctx, wos, &loader), OK);
    assert_int_equal(wos_loader_put(&ctx, loader, RELATION, STR("k"), 1, STR("given up"), false),
                     OK);
    wos_loader_close(loader);
    assert_int_equal(file_open(&ctx, files_os(), scope_printf(scope, "%s/load-77.sst", dir),
                               FILE_WRITE | FILE_CREATE, &file),
                     OK);
    file_close(file);
    wos_close(wos);
    wos = open_wos();
    assert_int_equal(files_list(&ctx, scope, files_os(), dir, &names, &count), OK);
    for (uint32_t i = 0; i < count; i++)
        assert_null(strstr(names[i], "load-"));
    expect(wos, "k", 1, 10, NULL);
    wos_close(wos);
    scope_close(scope);
}

/* A row and a fact, or the error of the first that failed. */
static Status write_both(Wos *wos, Timestamp ts, const char *row)
{
    Status st = OK;
    WosMeta fact = {STR("fact"), str_from(row), false};
    WosLoader *loader = NULL;

    TRY(wos_meta_write(&ctx, wos, &fact, 1));
    TRY(wos_loader_open(&ctx, wos, &loader));
    TRY(wos_loader_put(&ctx, loader, RELATION, STR("k"), ts, str_from(row), false));
    TRY(wos_loader_ingest(&ctx, loader));
done:
    wos_loader_close(loader);
    return st;
}

/* The power fails in place of each change in turn. Any pieces of unsynced changes can be lost. */
static void it_opens_after_a_power_failure(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 240; seed++) {
        SimDisk *disk = sim_disk_new(seed);
        Timestamp ts = 10;

        files = sim_disk_files(disk);
        assert_int_equal(files_make_dir(&ctx, files, dir), OK);
        Wos *wos = open_wos();
        assert_int_equal(write_both(wos, ts, "kept"), OK);
        sim_disk_short_transfers(disk, seed % 2);
        sim_disk_cut_power(disk, seed % 2 ? seed / 2 : seed / 2 % 24);
        while (write_both(wos, ts + 1, "later") == OK)
            ts++;
        error_clear(&ctx);
        wos_close(wos);
        sim_disk_crash(disk, &(SimCrash){.survive_percent = 60});
        wos = open_wos();
        expect(wos, "k", 1, ts, ts == 10 ? "kept" : "later");
        wos_close(wos);
        sim_disk_free(disk);
    }
}

/* Each call of one kind fails in turn, while files can still be removed. */
static void it_opens_after_a_failed_change(void **state)
{
    static const SimFault kinds[] = {SIM_READ, SIM_CREATE, SIM_WRITE, SIM_SYNC};

    (void)state;
    for (uint64_t i = 0; i < 10 * ARRAY_COUNT(kinds); i++) {
        SimDisk *disk = sim_disk_new(i);
        Timestamp ts = 10;

        files = sim_disk_files(disk);
        assert_int_equal(files_make_dir(&ctx, files, dir), OK);
        Wos *wos = open_wos();
        assert_int_equal(write_both(wos, ts, "kept"), OK);
        wos_halt(wos); /* so that it does not open anew after the failure */
        sim_disk_fail(disk, kinds[i % ARRAY_COUNT(kinds)], i / ARRAY_COUNT(kinds), EIO);
        while (write_both(wos, ts + 1, "later") == OK)
            ts++;
        error_clear(&ctx);
        /* Even one that fails ends with a search for files to remove. */
        if (wos_checkpoint(&ctx, wos, "/checkpoint") != OK)
            error_clear(&ctx);
        wos_close(wos);
        sim_disk_fail(disk, 0, 0, 0);
        wos = open_wos();
        expect(wos, "k", 1, ts, ts == 10 ? "kept" : "later");
        wos_close(wos);
        sim_disk_free(disk);
    }
}

static void it_goes_on_after_errors_of_the_disk(void **state)
{
    static const int errors[] = {EIO, ENOSPC};
    SimDisk *disk = sim_disk_new(1);
    Timestamp ts = 10;

    (void)state;
    files = sim_disk_files(disk);
    assert_int_equal(files_make_dir(&ctx, files, dir), OK);
    Wos *wos = open_wos();
    assert_int_equal(write_both(wos, ts, "first"), OK);
    for (uint64_t skip = 0; skip < 24; skip++) {
        sim_disk_fail(disk, SIM_WRITE | SIM_SYNC | SIM_CREATE, skip, errors[skip % 2]);
        while (write_both(wos, ++ts, "lost or not") == OK) {
        }
        error_clear(&ctx);
        expect(wos, "k", 1, 10, "first");
        sim_disk_fail(disk, 0, 0, 0);
        assert_int_equal(write_both(wos, ++ts, "next"), OK);
        expect(wos, "k", 1, ts, "next");
    }
    wos_close(wos);
    wos = open_wos();
    expect(wos, "k", 1, 10, "first");
    expect(wos, "k", 1, ts, "next");
    wos_close(wos);
    sim_disk_free(disk);
}

static uint64_t bytes_read(void)
{
    char line[64];
    FILE *counters = fopen("/proc/self/io", "r");

    assert_non_null(counters);
    assert_non_null(fgets(line, sizeof line, counters));
    fclose(counters);
    return strtoull(line + strlen("rchar:"), NULL, 10);
}

/* The filter of all keys is larger than a shard of the cache, which has 512 KiB. */
static void look_ups_do_not_read_a_whole_filter(void **state)
{
    enum { KEYS = 500000, STEP = 5000 };
    WosOptions options = {.files = files,
                          .dir = dir,
                          .cache_bytes = 8 << 20,
                          .horizon = get_horizon,
                          .dropped = is_dropped};
    WosLoader *loader;
    char key[16];
    Wos *wos;

    (void)state;
    assert_int_equal(wos_open(&ctx, &options, &wos), OK);
    assert_int_equal(wos_loader_open(&ctx, wos, &loader), OK);
    wos_loader_expect(loader, KEYS, 0);
    for (int i = 0; i < KEYS; i++) {
        snprintf(key, sizeof key, "%06d", i);
        assert_int_equal(
            wos_loader_put(&ctx, loader, RELATION, str_from(key), 1, STR("row"), false), OK);
    }
    assert_int_equal(wos_loader_ingest(&ctx, loader), OK);
    wos_loader_close(loader);
    uint64_t before = bytes_read();
    for (int i = 0; i < KEYS; i += STEP) {
        snprintf(key, sizeof key, "%06d", i);
        expect(wos, key, strlen(key), 1, "row");
    }
    assert_in_range(bytes_read() - before, 1, KEYS / STEP * 50000);
    wos_close(wos);
}

/* Letters of an alphabet of that size: 1 compresses very well, 255 not at all. */
static char *random_text(Scope *scope, size_t length, uint32_t alphabet)
{
    char *text = scope_alloc(scope, length + 1);

    for (size_t i = 0; i < length; i++)
        text[i] = (char)(1 + hash_u64(i * length) % alphabet);
    return text;
}

static Status expect_version(Ctx *unused, void *arg, RelationId relation, Str key, Timestamp ts,
                             Str row, bool tombstone)
{
    const Version **next = arg;

    (void)unused, (void)relation, (void)key, (void)ts, (void)tombstone;
    assert_true(str_is(row, (*next)++->row));
    return OK;
}

static void expect_all(Wos *wos, const Version *versions, size_t count)
{
    const Version *next = versions;
    WosCursor cursor;

    assert_int_equal(wos_walk(&ctx, wos, expect_version, &next), OK);
    assert_ptr_equal(next, versions + count);
    for (int descending = 0; descending < 2; descending++) {
        WosCursorSpec spec = {.relation = RELATION, .ts = 100, .descending = descending};

        assert_int_equal(wos_cursor_open(&ctx, wos, &spec, &cursor), OK);
        assert_int_equal(wos_cursor_seek(&ctx, &cursor, STR(""), false), OK);
        for (size_t i = 0; i < count; i++) {
            const Version *version = &versions[descending ? count - 1 - i : i];

            assert_true(cursor.valid && str_is(cursor.row, version->row));
            expect(wos, version->key, version->key_len, 100, version->row);
            assert_int_equal(wos_cursor_next(&ctx, &cursor), OK);
        }
        assert_false(cursor.valid);
        wos_cursor_close(&cursor);
    }
}

static void long_rows_are_read_packed_plain_or_both(void **state)
{
    static const size_t lengths[] = {1023, 1024, 3000, 65536, 65537};
    static const uint32_t alphabets[] = {1, 4, 255};
    Version versions[ARRAY_COUNT(lengths) * ARRAY_COUNT(alphabets)];
    Scope *scope = scope_open(NULL, "test");
    Wos *wos = open_wos();
    WosStats packed, both;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(versions); i++)
        versions[i] = (Version){RELATION, scope_printf(scope, "%02zu", i), 2, 10,
                                random_text(scope, lengths[i / 3], alphabets[i % 3])};
    load(wos, versions, ARRAY_COUNT(versions));
    expect_all(wos, versions, ARRAY_COUNT(versions));
    wos_stats(wos, &packed);
    load_rows(wos, versions, ARRAY_COUNT(versions), false);
    expect_all(wos, versions, ARRAY_COUNT(versions));
    wos_stats(wos, &both);
    assert_true(packed.raw_bytes + 65536 / 8 < both.raw_bytes - packed.raw_bytes);
    horizon = 100;
    wos_compact(wos);
    expect_all(wos, versions, ARRAY_COUNT(versions));
    wos_stats(wos, &both);
    assert_int_equal(both.entries, ARRAY_COUNT(versions));
    wos_close(wos);
    scope_close(scope);
}

static uint32_t table_files_on_disk(void)
{
    Scope *scope = scope_open(NULL, "test");
    uint32_t count, tables = 0;
    char **names;

    assert_int_equal(files_list(&ctx, scope, files, dir, &names, &count), OK);
    for (uint32_t i = 0; i < count; i++)
        tables += strstr(names[i], ".sst") != NULL;
    scope_close(scope);
    return tables;
}

/* WOS-2 */
static void look_ups_miss_no_change_and_pin_no_file(void **state)
{
    Wos *wos = open_wos();

    (void)state;
    load(wos, &(Version){RELATION, "a", 1, 10, "old"}, 1);
    expect(wos, "a", 1, 100, "old");
    load(wos, &(Version){RELATION, "a", 1, 20, "new"}, 1);
    expect(wos, "a", 1, 100, "new");
    assert_int_equal(table_files_on_disk(), 2);
    wos_compact(wos);
    /* RocksDB removes the old files after it has answered. */
    for (int64_t end = clock_mono_ns() + INT64_C(30000000000); table_files_on_disk() > 1;)
        assert_true(clock_mono_ns() < end);
    expect(wos, "a", 1, 100, "new");
    assert_int_equal(wos_delete_relations(&ctx, wos, &(WosGarbage){RELATION, 0}, 1), OK);
    expect(wos, "a", 1, 100, NULL);
    wos_close(wos);
}

static int set_up(void **state)
{
    (void)state;
    files = files_os();
    ctx_init(&ctx);
    snprintf(dir, sizeof dir, "%s", "/tmp/dbaspot-wos-XXXXXX");
    assert_non_null(mkdtemp(dir));
    horizon = 0;
    gone = 0;
    load_bytes = 0;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    assert_int_equal(files_remove_tree(&ctx, files_os(), dir), OK);
    ctx_free(&ctx);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(versions_are_found_at_every_time),
        TEST(compactions_drop_what_may_go),
        TEST(ingesting_twice_changes_nothing),
        TEST(meta_is_durable_and_atomic),
        TEST(appended_files_are_joined),
        TEST(many_reads_have_level_0_compacted),
        TEST(sizes_and_splits_are_in_proportion),
        TEST(interrupted_loads_are_swept),
        TEST(it_goes_on_after_errors_of_the_disk),
        TEST(look_ups_do_not_read_a_whole_filter),
        TEST(it_opens_after_a_power_failure),
        TEST(it_opens_after_a_failed_change),
        TEST(long_rows_are_read_packed_plain_or_both),
        TEST(look_ups_miss_no_change_and_pin_no_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
