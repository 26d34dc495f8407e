// SPDX-License-Identifier: Apache-2.0
//
// Random histories against a naive model: every version that was ever committed, in an array a key.
// Commits, bulk loads, snapshots that stay open, point reads, scans both ways, as bytes and by
// columns, newest versions, flushes, moves to tier 5, row files, full compactions, memory that runs
// short, restarts, crashes and power failures, in random order from a seed. A snapshot reads
// through the view of its opening or through the current one; both must say what the model says. So
// must what is read at a time that is past, if it is kept. The disk fails at times, under the log
// and tiers 3 and 5: then an operation may be refused, but what it says must be right, and nothing
// that was acknowledged may be missing afterwards. Half of the histories are encrypted.
// DBASPOT_SEED replays one seed; SOAK=1 runs many.
#include "model.h"

#include "storage/rowfile/row_file.h"

static uint64_t row_file_reads, store_skips, diffs_applied;

/* Scans remember the run, and must still see what is written into it and what old snapshots had. */
static void delete_run(void)
{
    uint32_t count = 100 + below(600);

    (void)delete_keys(sorted_keys() + below(KEYS - count), count);
    for (uint32_t i = 0; i < 40; i++) {
        read_something();
        if (i % 10 == 9)
            commit();
    }
}

/* As if lookups had asked for them. Moves pass them on. */
static void build_row_files(void)
{
    Manifest *manifest = storage_manifest(model.storage);
    const RosTable *table = manifest_table(manifest, RELATION);

    row_file_reads += model.storage->ros.counters.row_file_reads;
    store_skips += model.storage->ros.counters.store_skips;
    diffs_applied += model.storage->ros.counters.diffs_applied;
    for (uint32_t i = 0; table && i < table->segments_count; i++) {
        RosFile *file = table->segments[i].file;
        RowFileState absent = ROW_FILE_ABSENT;

        if (file && below(4) &&
            atomic_compare_exchange_strong(&file->row_file.state, &absent, ROW_FILE_BUSY))
            row_file_build_now(file, (RowFilePause){0});
    }
    manifest_unref(manifest);
}

static void step(void)
{
    uint32_t kind = below(1000);

    if (kind < 4)
        delete_run();
    else if (kind < 550)
        commit();
    else if (kind < 570)
        load();
    else if (kind < 600)
        commit_in_vain();
    else if (kind < 640)
        toggle_snapshot();
    else if (kind < 645)
        build_row_files();
    else if (kind < 655)
        read_many_keys();
    else if (kind < 930)
        read_something();
    else if (kind < 950)
        ask_newest();
    else if (kind < 970)
        ask_newer();
    else if (kind < 975)
        fail_disk();
    else if (kind < 980)
        end_failures();
    else if (kind < 988)
        (void)went_well(storage_checkpoint(&ctx, model.storage));
    else if (kind < 990)
        wos_compact(model.storage->wos);
    else if (kind < 993)
        (void)went_well(storage_settle(&ctx, model.storage, RELATION));
    else if (kind < 995)
        column_cache_limit(model.storage->ros.cache, below(2) ? 0 : (size_t)1 << 20);
    else if (kind < 998)
        restart(below(2));
}

static void run(uint64_t seed, uint32_t steps)
{
    memset(&model, 0, sizeof model);
    model.seed = seed;
    random_seed(&model.random, seed);
    if (seed % 2)
        model.disk = sim_disk_new(seed);
    if (seed % 4 == 1)
        sim_disk_short_transfers(model.disk, true);
    check(try_open(false));
    set_horizon();
    for (uint32_t i = 0; i < steps; i++)
        step();
    heal_disk();
    restart(false);
    close_snapshots();
    storage_close(model.storage);
    check(files_remove_tree(&ctx, files_os(), dir));
    if (model.disk)
        sim_disk_free(model.disk);
    assert_true(model.moves > 0 || steps < 1000);
}

static void histories_agree_with_the_model(void **state)
{
    const char *seed = getenv("DBASPOT_SEED");
    uint64_t runs = getenv("SOAK") ? 50 : 3;
    const char *base = getenv("SEED_BASE");

    (void)state;
    if (seed) {
        run(strtoull(seed, NULL, 10), 2500);
        runs = 0;
    }
    for (uint64_t i = 1; i <= runs; i++)
        run(i + (base ? strtoull(base, NULL, 10) : 0), getenv("SOAK") ? 2500 : 1500);
    assert_true(seed || (refusals > 0 && loads > 0 && gathers > 0 && row_file_reads > 0 &&
                         store_skips > 0 && diffs_applied > 0));
}

static void a_new_database_survives_a_power_failure(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        memset(&model, 0, sizeof model);
        model.seed = seed;
        model.disk = sim_disk_new(seed);
        check(try_open(false));
        sim_disk_cut_power(model.disk, 0);
        storage_crash(model.storage);
        sim_disk_crash(model.disk, &(SimCrash){.tear_bytes = 512});
        check(try_open(true));
        storage_close(model.storage);
        sim_disk_free(model.disk);
    }
}

static void an_interrupted_creation_can_be_repeated(void **state)
{
    bool opened = false;

    (void)state;
    for (uint32_t seed = 0; !opened; seed++) {
        memset(&model, 0, sizeof model);
        model.seed = seed;
        random_seed(&model.random, seed);
        model.disk = sim_disk_new(seed);
        opened = lose_power_while_opening(seed / 4);
        check(try_open(false));
        storage_close(model.storage);
        sim_disk_free(model.disk);
    }
}

static int set_up(void **state)
{
    const char *parent = getenv("TMPDIR");

    (void)state;
    snprintf(dir, sizeof dir, "%s/dbaspot-model-XXXXXX", parent ? parent : "/tmp");
    ctx_init(&ctx);
    return mkdtemp(dir) == NULL;
}

static int tear_down(void **state)
{
    (void)state;
    check(files_remove_tree(&ctx, files_os(), dir));
    ctx_free(&ctx);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(histories_agree_with_the_model, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_new_database_survives_a_power_failure, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_interrupted_creation_can_be_repeated, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
