// SPDX-License-Identifier: Apache-2.0
//
// Steps that fail the disk, crash and restart.
#include "model.h"

#include "storage/verify.h"

enum { ALL_FAULTS = SIM_WRITE | SIM_SYNC | SIM_READ | SIM_CREATE };

void heal_disk(void)
{
    if (!model.disk)
        return;
    sim_disk_fail(model.disk, 0, 0, 0);
    sim_disk_limit(model.disk, 0);
    model.failing = false;
}

bool lose_power_while_opening(uint32_t skip)
{
    model.failing = true;
    sim_disk_cut_power(model.disk, skip);
    bool opened = went_well(try_open(false));
    sim_disk_cut_power(model.disk, 0);
    if (opened)
        storage_crash(model.storage);
    sim_disk_crash(model.disk, &(SimCrash){.survive_percent = below(100), .tear_bytes = 512});
    heal_disk();
    return opened;
}

/* A flush may have begun before; the next one does what it could not. */
static void resume_flushes(bool failed)
{
    model.failing = failed;
    (void)went_well(storage_checkpoint(&ctx, model.storage));
    model.failing = false;
    check(storage_checkpoint(&ctx, model.storage));
}

static void open_storage(void)
{
    if (model.disk && below(4) == 0) {
        /* Whoever cannot read its files must say so, not begin with half of them. */
        model.failing = true;
        sim_disk_fail(model.disk, 1 + below(ALL_FAULTS), below(60), EIO);
        bool opened = went_well(try_open(false));
        heal_disk();
        if (opened && wal_check(&ctx, model.storage->wal) == OK) {
            resume_flushes(true);
            return;
        }
        error_clear(&ctx);
        if (opened)
            storage_crash(model.storage);
    }
    check(try_open(false));
}

static void report_problem(void *arg, const Error *error)
{
    (void)arg;
    fail_msg("seed %llu: %s", (unsigned long long)model.seed, error->message);
}

/* What lies on the disk is sound before anything is mended, and says the same as afterwards. */
static Timestamp inspect_files(void)
{
    StorageReport report = {.problem = report_problem};

    check(try_open(true));
    check(storage_check(&ctx, model.storage, &report));
    Timestamp installed = storage_installed_ts(model.storage);
    storage_close(model.storage);
    return installed;
}

/* At once, or in the middle of work that replaces files. */
static void lose_power(void)
{
    uint32_t skip = below(2) ? 0 : below(1U << (4 + below(7)));

    model.failing = true;
    sim_disk_cut_power(model.disk, skip);
    if (skip && went_well(storage_checkpoint(&ctx, model.storage)) &&
        went_well(storage_settle(&ctx, model.storage, RELATION)))
        wos_compact(model.storage->wos);
    sim_disk_cut_power(model.disk, 0);
}

void restart(bool crash)
{
    SimCrash power = {.survive_percent = below(100), .tear_bytes = 512};
    Timestamp last = crash ? model.acknowledged : storage_installed_ts(model.storage);
    StorageStats stats;

    close_snapshots();
    storage_stats(model.storage, &stats);
    model.moves += stats.moves_count;
    gathers += atomic_load(&model.storage->ros.gathers_count);
    if (model.failing || wal_check(&ctx, model.storage->wal) != OK)
        last = model.acknowledged;
    error_clear(&ctx);
    bool loses_power = crash && model.disk && below(2);
    if (loses_power)
        lose_power();
    if (crash)
        storage_crash(model.storage);
    else
        storage_close(model.storage);
    if (loses_power)
        sim_disk_crash(model.disk, &power);
    heal_disk();
    if (model.disk && below(3) == 0)
        (void)lose_power_while_opening(below(1U << (4 + below(6))));
    Timestamp inspected = below(3) ? 0 : inspect_files();
    open_storage();
    set_horizon();
    Timestamp installed = storage_installed_ts(model.storage);
    assert_true(inspected == 0 || inspected == installed);
    if (installed < last)
        fail_msg("seed %llu: an acknowledged commit is gone", (unsigned long long)model.seed);
    for (uint32_t key = 0; key < KEYS; key++) {
        ModelKey *versions = &model.keys[key];

        while (versions->count && versions->versions[versions->count - 1].ts > installed)
            versions->count--;
    }
    expect_everything();
}

void fail_disk(void)
{
    if (!model.disk || model.failing)
        return;
    model.failing = true;
    if (below(3) == 0)
        sim_disk_limit(model.disk, 1 + below(8 << 20));
    else
        sim_disk_fail(model.disk, 1 + below(ALL_FAULTS), below(100), below(2) ? EIO : ENOSPC);
}

/* The log ends with its first failure; everything else goes on. */
void end_failures(void)
{
    bool failed = model.failing;

    heal_disk();
    if (wal_check(&ctx, model.storage->wal) == OK) {
        resume_flushes(failed);
        return;
    }
    error_clear(&ctx);
    restart(below(2));
}
