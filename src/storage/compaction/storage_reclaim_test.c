// SPDX-License-Identifier: Apache-2.0
//
// What drops and deletions leave behind: notes in meta, memory, and bytes in tier 3. Where a test
// waits for background work, its time limit bounds a failure.
#include "storage/storage_fixture.h"

#include "base/hash.h"
#include "os/clock.h"
#include "os/host.h"
#include "storage/compaction/storage_vacuum.h"

#include <setjmp.h>
#include <stdlib.h>

#include <cmocka.h>

enum { VALUE_BYTES = 40000, VALUES = 200, FIRST_SMALL = 2000, VALUES_OF = RELATION_OVERFLOW_BIT };

static void pause_briefly(void)
{
    check(host_sleep_until(&ctx, clock_mono_ns() + 1000000));
}

static Timestamp commit(Storage *storage, WriteSet *set)
{
    Timestamp ts;

    check(storage_commit(&ctx, storage, set, 1, NULL, NULL, &ts));
    writeset_free(set);
    return ts;
}

/* As DROP TABLE does, and waits until it is durable. */
static Timestamp drop(Storage *storage, RelationId first, uint32_t count, uint32_t step)
{
    WriteSet *set = writeset_new();

    for (RelationId id = first; id < first + count * step; id += step)
        check(writeset_put(&ctx, set, RELATION_DROPS, (Str){(char *)&id, sizeof id}, STR(""), 0));
    Timestamp ts = commit(storage, set);
    check(storage_wait_durable(&ctx, storage, ts));
    return ts;
}

static void await_drops(Storage *storage)
{
    while (!storage_has_finished_drops(storage, TIMESTAMP_MAX))
        pause_briefly();
}

static void fill_small_relations(Storage *storage, uint32_t count)
{
    WriteSet *set = writeset_new();

    for (uint32_t i = 0; i < count; i++)
        put(set, FIRST_SMALL + i, 1, "small");
    commit(storage, set);
}

/* Letters that compress to no less than half. */
static const char *value_of(uint64_t seed)
{
    static char value[VALUE_BYTES + 1];

    for (uint64_t i = 0; i < VALUE_BYTES; i++)
        value[i] = (char)('0' + hash_u64(seed * VALUE_BYTES + i) % 64);
    return value;
}

static Timestamp put_values(Storage *storage, RelationId relation, uint32_t count, bool deletes)
{
    WriteSet *set = writeset_new();

    for (uint32_t i = 0; i < count; i++)
        put(set, relation, i, deletes ? NULL : value_of(i));
    return commit(storage, set);
}

static uint64_t store_bytes(Storage *storage)
{
    StorageStats stats;

    storage_stats(storage, &stats);
    return stats.wos_bytes;
}

static uint64_t checkpoint(Storage *storage)
{
    check(storage_checkpoint(&ctx, storage));
    return store_bytes(storage);
}

static void await_store_below(Storage *storage, uint64_t bytes)
{
    while (store_bytes(storage) >= bytes)
        pause_briefly();
}

static uint32_t count_notes(Storage *storage, Str prefix)
{
    Scope *scope = scope_open(NULL, "test");
    uint32_t count;
    Str *keys;

    check(wos_meta_list(&ctx, scope, storage->wos, prefix, &keys, &count));
    scope_close(scope);
    return count;
}

static bool is_in_store(Storage *storage, RelationId relation, uint64_t key)
{
    Timestamp newest;
    char bytes[8];
    bool is_live;

    check(wos_newest(&ctx, storage->wos, relation, key_of(key, bytes), &newest, &is_live));
    return is_live;
}

/* --- drops ----------------------------------------------------------------------------------- */

static void finished_drops_leave_no_notes(void **state UNUSED)
{
    enum { COUNT = 10000 };
    Storage *storage = open_small();

    fill_small_relations(storage, COUNT);
    checkpoint(storage);
    drop(storage, FIRST_SMALL, COUNT / 2, 2);
    await_drops(storage);
    commit_row(storage, OTHER, 1, "later");
    checkpoint(storage);
    assert_int_equal(count_notes(storage, META_DROPPED) + count_notes(storage, META_DROPPING), 0);
    assert_int_equal(storage->drops.count, 0);
    storage_crash(storage);
    storage = open_small();
    for (uint32_t i = 0; i < COUNT; i++)
        assert_int_equal(is_in_store(storage, FIRST_SMALL + i, 1), i % 2);
    storage_close(storage);
}

static void drops_do_not_rebuild_the_manifest(void **state UNUSED)
{
    Storage *storage = open_small();

    fill_small_relations(storage, 1000);
    drop(storage, FIRST_SMALL, 1000, 1);
    await_drops(storage);
    Manifest *manifest = storage_manifest(storage);
    assert_int_equal(manifest->number, 0);
    manifest_unref(manifest);
    storage_close(storage);
}

static void a_drop_that_waits_for_a_snapshot_outlives_its_log(void **state UNUSED)
{
    Storage *storage = open_small();

    atomic_store(&horizon, commit_row_durably(storage, RELATION, 1, "seen"));
    drop(storage, RELATION, 1, 1);
    checkpoint(storage);
    assert_true(is_in_store(storage, RELATION, 1));
    assert_int_equal(count_notes(storage, META_DROPPING), 1);
    storage_crash(storage);
    storage = open_small();
    await_drops(storage);
    assert_false(is_in_store(storage, RELATION, 1));
    assert_int_equal(count_notes(storage, META_DROPPING), 0);
    storage_close(storage);
    storage = open_small();
    assert_int_equal(count_notes(storage, META_DROPPED), 0);
    storage_close(storage);
}

static void small_dropped_relations_give_their_memory_back(void **state UNUSED)
{
    StorageOptions options = {.dir = ":memory:", .horizon = read_horizon};
    Storage *storage = open_with(&options);
    StorageStats stats;

    fill_small_relations(storage, 10000);
    check(storage_checkpoint(&ctx, storage));
    drop(storage, FIRST_SMALL, 9999, 1);
    do {
        pause_briefly();
        storage_stats(storage, &stats);
    } while (stats.delta_bytes > (size_t)2 << 20);
    expect_row(storage, FIRST_SMALL + 9999, 1, "small");
    storage_close(storage);
}

static void a_drop_returns_its_share_of_a_file(void **state UNUSED)
{
    Storage *storage = open_small();

    commit_row(storage, RELATION - 1, 1, "before");
    put_values(storage, RELATION, VALUES, false);
    commit_row(storage, OTHER, 1, "behind");
    checkpoint(storage);
    wos_compact(storage->wos);
    uint64_t full = store_bytes(storage);
    drop(storage, RELATION, 1, 1);
    await_store_below(storage, full / 10);
    assert_true(is_in_store(storage, RELATION - 1, 1) && is_in_store(storage, OTHER, 1));
    storage_close(storage);
}

static void many_small_drops_add_up(void **state UNUSED)
{
    Storage *storage = open_small();

    for (uint32_t i = 0; i < VALUES; i++)
        put_values(storage, FIRST_SMALL + i, 1, false);
    uint64_t full = checkpoint(storage);
    drop(storage, FIRST_SMALL, VALUES, 1);
    await_store_below(storage, full / 4);
    storage_close(storage);
}

/* --- deletions ------------------------------------------------------------------------------- */

static void deleted_values_go_once_no_snapshot_sees_them(void **state UNUSED)
{
    Storage *storage = open_small();
    Scope *scope = scope_open(NULL, "test");
    Timestamp seen_ts = put_values(storage, RELATION | VALUES_OF, VALUES, false);
    WosVersion version;
    char bytes[8];
    bool found;

    atomic_store(&horizon, seen_ts);
    uint64_t full = checkpoint(storage);
    put_values(storage, RELATION | VALUES_OF, VALUES, true);
    check(storage_vacuum(&ctx, storage));
    check(wos_get(&ctx, scope, storage->wos, RELATION | VALUES_OF, key_of(7, bytes), seen_ts,
                  &version, &found));
    assert_true(found && str_equal(version.row, str_from(value_of(7))));
    storage_close(storage);
    storage = open_small(); /* the account survives */
    atomic_store(&horizon, TIMESTAMP_MAX);
    await_store_below(storage, full / 10);
    storage_close(storage);
    scope_close(scope);
}

static void replaced_values_go(void **state UNUSED)
{
    Storage *storage = open_small();

    put_values(storage, RELATION | VALUES_OF, VALUES, false);
    uint64_t full = checkpoint(storage);
    put_values(storage, RELATION | VALUES_OF, VALUES, false);
    checkpoint(storage);
    await_store_below(storage, full + full / 10);
    expect_row(storage, RELATION | VALUES_OF, 7, value_of(7));
    storage_close(storage);
}

static void vacuum_returns_what_is_too_little_for_the_background(void **state UNUSED)
{
    Storage *storage = open_small();

    put_values(storage, RELATION, 2 * VALUES, false);
    checkpoint(storage);
    wos_compact(storage->wos);
    uint64_t full = store_bytes(storage);
    put_values(storage, RELATION, 2 * VALUES / 8, true);
    check(storage_vacuum(&ctx, storage));
    assert_true(store_bytes(storage) < full - full / 10);
    assert_true(is_in_store(storage, RELATION, 2 * VALUES / 8));
    storage_close(storage);
}

static int set_up(void **state UNUSED)
{
    char made[] = "/tmp/dbaspot-reclaim-XXXXXX";

    assert_non_null(mkdtemp(made));
    begin_in(made);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(finished_drops_leave_no_notes),
        TEST(drops_do_not_rebuild_the_manifest),
        TEST(a_drop_that_waits_for_a_snapshot_outlives_its_log),
        TEST(small_dropped_relations_give_their_memory_back),
        TEST(a_drop_returns_its_share_of_a_file),
        TEST(many_small_drops_add_up),
        TEST(deleted_values_go_once_no_snapshot_sees_them),
        TEST(replaced_values_go),
        TEST(vacuum_returns_what_is_too_little_for_the_background),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
