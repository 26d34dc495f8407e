// SPDX-License-Identifier: Apache-2.0
//
// What crashes leave of a storage: power failures of a simulated disk under the log, and kill -9 of
// a child. What was acknowledged is there, and nothing after a gap.
#include "storage/storage_fixture.h"

#include "base/memory.h"
#include "os/random.h"
#include "os/sim_disk.h"

#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

/* --- the simulated disk under the log ------------------------------------------------------ */

/* Commits numbers in order, some waited for, then the power fails. After opening again the numbers
   must be there without a gap, at least to the last one that was acknowledged. */
static bool history_survives(uint64_t seed, bool lying)
{
    SimDisk *disk = sim_disk_new(seed);
    StorageOptions options = small_options();
    Scope *scope = scope_open(NULL, "test");
    Storage *storage = NULL;
    Random random;
    uint64_t number = 0;
    uint64_t acknowledged = 0;
    bool right = true;
    char row[32];

    random_seed(&random, seed);
    options.generation_bytes = (size_t)1 << 16;
    options.segment_bytes = (size_t)1 << 16;
    for (int life = 0; life < 4 && right; life++) {
        SimCrash crash = {(uint32_t)random_below(&random, 101), 512};
        uint64_t found = 0;

        error_clear(&ctx);
        right = storage_open_on(&ctx, &options, sim_disk_files(disk), &storage) == OK;
        if (!right)
            break;
        while (read_at(scope, storage, RELATION, found + 1, TIMESTAMP_MAX))
            found++;
        for (uint64_t i = found + 1; i <= number; i++)
            right = right && !read_at(scope, storage, RELATION, i, TIMESTAMP_MAX);
        right = right && found >= acknowledged && found <= number;
        number = acknowledged = found;
        sim_disk_lie(disk, lying);
        for (uint64_t steps = random_below(&random, 200); steps > 0; steps--) {
            number++;
            Timestamp ts = commit_row(storage, RELATION, number, numbered(row, number));

            if (random_below(&random, 4) == 0) {
                assert_int_equal(storage_wait_durable(&ctx, storage, ts), OK);
                acknowledged = number;
            }
            if (random_below(&random, 60) == 0 && !lying) {
                assert_int_equal(storage_checkpoint(&ctx, storage), OK);
                acknowledged = number;
            }
        }
        sim_disk_cut_power(disk, 0);
        storage_crash(storage);
        sim_disk_crash(disk, &crash);
        sim_disk_lie(disk, false);
    }
    if (right && storage_open_on(&ctx, &options, sim_disk_files(disk), &storage) == OK)
        storage_close(storage);
    assert_int_equal(files_remove_tree(&ctx, files_os(), dir), OK);
    sim_disk_free(disk);
    scope_close(scope);
    return right;
}

static void acknowledged_commits_survive_power_failures(void **state)
{
    (void)state;
    atomic_store(&horizon, 0);
    for (uint64_t seed = 1; seed <= 12; seed++) {
        if (!history_survives(seed, false))
            fail_msg("seed %llu: %s", (unsigned long long)seed,
                     ctx.error.message ? ctx.error.message : "a commit is missing");
    }
}

/* The planted bug: a log that does not sync is found out by the test above. */
static void a_log_without_syncs_is_found_out(void **state)
{
    int found = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= 4; seed++)
        found += !history_survives(seed, true);
    assert_true(found > 0);
}

static void a_dead_log_stops_commits_but_not_reads(void **state)
{
    SimDisk *disk = sim_disk_new(1);
    StorageOptions options = small_options();
    Storage *storage = NULL;
    WriteSet *set = writeset_new();
    Timestamp ts;

    (void)state;
    assert_int_equal(storage_open_on(&ctx, &options, sim_disk_files(disk), &storage), OK);
    commit_row_durably(storage, RELATION, 1, "a");
    sim_disk_fail(disk, SIM_SYNC, 0, EIO);
    ts = commit_row(storage, RELATION, 2, "b");
    assert_int_equal(storage_wait_durable(&ctx, storage, ts), E_IO);
    error_clear(&ctx);
    put(set, RELATION, 3, "c");
    assert_int_equal(storage_commit(&ctx, storage, set, 1, NULL, NULL, &ts), E_IO);
    error_clear(&ctx);
    expect_row(storage, RELATION, 1, "a");
    expect_row(storage, RELATION, 3, NULL);
    writeset_free(set);
    storage_close(storage);
    sim_disk_free(disk);
}

/* --- kill -9 ------------------------------------------------------------------------------- */

/* The child: commits numbers for ever, and says on standard output which are durable. */
static int child_main(const char *where)
{
    StorageOptions options = small_options();
    Storage *storage = NULL;
    uint64_t number = 0;
    char row[32];
    Scope *scope = scope_open(NULL, "child");

    options.dir = where;
    options.generation_bytes = (size_t)1 << 17;
    ctx_init(&ctx);
    if (storage_open(&ctx, &options, &storage) != OK)
        return 1;
    while (read_at(scope, storage, RELATION, number + 1, TIMESTAMP_MAX))
        number++;
    for (;;) {
        WriteSet *set = writeset_new();
        char bytes[8];
        Timestamp ts;

        number++;
        if (writeset_put(&ctx, set, RELATION, key_of(number, bytes),
                         str_from(numbered(row, number)), 0) != OK ||
            storage_commit(&ctx, storage, set, number, NULL, NULL, &ts) != OK)
            return 2;
        writeset_free(set);
        atomic_store(&horizon, storage_durable_ts(storage));
        if (number % 8 == 0) {
            if (storage_wait_durable(&ctx, storage, ts) != OK ||
                write(STDOUT_FILENO, &number, sizeof number) != sizeof number)
                return 3;
        }
    }
}

static void expect_numbers(uint64_t acknowledged)
{
    Storage *storage = open_small();
    Scope *scope = scope_open(NULL, "test");
    uint64_t found = 0;
    char row[32];

    for (;;) {
        const char *text = read_at(scope, storage, RELATION, found + 1, TIMESTAMP_MAX);

        if (!text)
            break;
        assert_string_equal(text, numbered(row, found + 1));
        found++;
    }
    if (found < acknowledged)
        fail_msg("%llu commits were acknowledged, %llu are there", (unsigned long long)acknowledged,
                 (unsigned long long)found);
    for (uint64_t i = 2; i < 100; i++)
        assert_null(read_at(scope, storage, RELATION, found + i, TIMESTAMP_MAX));
    scope_close(scope);
    storage_close(storage);
}

static void acknowledged_commits_survive_kill(void **state)
{
    Random random;
    uint64_t acknowledged = 0;

    (void)state;
    random_seed(&random, 42);
    for (int life = 0; life < 8; life++) {
        uint64_t acks = 1 + random_below(&random, 400);
        int pipes[2];
        int status;

        assert_int_equal(pipe(pipes), 0);
        pid_t child = fork();
        if (child == 0) {
            dup2(pipes[1], STDOUT_FILENO);
            close(pipes[0]);
            close(pipes[1]);
            execl("/proc/self/exe", "storage_test", "--child", dir, NULL);
            _exit(4);
        }
        close(pipes[1]);
        for (uint64_t number; acks > 0; acks--) {
            assert_int_equal(read(pipes[0], &number, sizeof number), sizeof number);
            acknowledged = number;
        }
        kill(child, SIGKILL);
        for (uint64_t number; read(pipes[0], &number, sizeof number) == sizeof number;)
            acknowledged = number;
        close(pipes[0]);
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_true(WIFSIGNALED(status));
        if (life % 2)
            expect_numbers(acknowledged);
    }
}

static int set_up(void **state)
{
    char made[] = "/tmp/dbaspot-storage-XXXXXX";

    (void)state;
    assert_non_null(mkdtemp(made));
    begin_in(made);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(acknowledged_commits_survive_power_failures),
        TEST(a_log_without_syncs_is_found_out),
        TEST(a_dead_log_stops_commits_but_not_reads),
        TEST(acknowledged_commits_survive_kill),
    };

    if (argc == 3 && strcmp(argv[1], "--child") == 0)
        return child_main(argv[2]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
