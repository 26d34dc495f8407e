// SPDX-License-Identifier: Apache-2.0
//
// Checkpoints and the log cursor against a model: a seeded history in which commit i writes key i.
// Writers, flushes and crashes run beside them, with and without encryption. DBASPOT_SEED replays.
#include "storage/export/checkpoint.h"

#include "os/random.h"
#include "storage/export/cursor.h"
#include "storage/export/retention.h"
#include "storage/storage_fixture.h"

#include <setjmp.h>
#include <stdlib.h>

#include <cmocka.h>

enum { COMMITS = 400, LARGE_BYTES = 200000 };

static Scope *scope;
static Random generator;
static StorageOptions options;
static Timestamp history[COMMITS];
static size_t sizes[COMMITS];
static _Atomic uint32_t committed;

static void install_next(Storage *storage)
{
    static char row[LARGE_BYTES];
    uint32_t i = committed;
    WriteSet *set = writeset_new();
    char key[8];
    Ctx own;

    ctx_init(&own);
    sizes[i] = 1 + random_below(&generator, random_below(&generator, 8) ? 2000 : LARGE_BYTES);
    memset(row, 'r', sizes[i]);
    check(writeset_put(&own, set, RELATION, key_of(i, key), str_make(row, sizes[i]), 0));
    check(storage_commit(&own, storage, set, 1, NULL, NULL, &history[i]));
    writeset_free(set);
}

static void finish_commit(Storage *storage)
{
    Ctx own = {0};

    check(storage_wait_durable(&own, storage, history[committed]));
    if (random_below(&generator, 40) == 0)
        check(storage_checkpoint(&own, storage));
    committed++;
}

static void commit_next(Storage *storage)
{
    install_next(storage);
    finish_commit(storage);
}

static void commit_all(void *storage)
{
    while (committed < COMMITS)
        commit_next(storage);
}

static void expect_copy(const Checkpoint *checkpoint, const char *target)
{
    StorageOptions copied = options;
    CheckpointWriter *writer;

    check(checkpoint_writer_open(&ctx, target, &writer));
    for (uint32_t i = 0; i < checkpoint->files_count; i++) {
        const CheckpointFile *file = &checkpoint->files[i];
        char *bytes = scope_alloc(scope, file->bytes + 1);

        check(checkpoint_read(&ctx, checkpoint, i, 0, bytes, file->bytes));
        check(checkpoint_writer_put(&ctx, writer, str_from(file->path), 0,
                                    str_make(bytes, file->bytes)));
    }
    check(checkpoint_writer_finish(&ctx, writer));
    checkpoint_writer_close(writer);
    copied.dir = target;
    Storage *copy = open_with(&copied);
    assert_int_equal(storage_installed_ts(copy), checkpoint->end_ts);
    for (uint32_t i = 0; i < COMMITS; i++) {
        Str row = str_from(read_at(scope, copy, RELATION, i, history[COMMITS - 1]));

        assert_int_equal(row.len, history[i] <= checkpoint->end_ts ? sizes[i] : 0);
    }
    storage_close(copy);
}

static void a_checkpoint_has_exactly_the_commits_up_to_its_end(void **state UNUSED)
{
    Storage *storage = open_with(&options);
    Checkpoint *checkpoints[5];
    Thread writer = {0};

    check(checkpoint_open(&ctx, storage, &checkpoints[0]));
    check(thread_start(&ctx, &writer, "writer", commit_all, storage));
    for (uint32_t i = 1; i < ARRAY_COUNT(checkpoints); i++) {
        while (committed < i * COMMITS / ARRAY_COUNT(checkpoints))
            thread_yield();
        Timestamp durable_ts = storage_durable_ts(storage);
        check(checkpoint_open(&ctx, storage, &checkpoints[i]));
        assert_true(checkpoints[i]->end_ts >= durable_ts);
    }
    thread_join(&writer);
    wos_compact(storage->wos);
    for (uint32_t i = 0; i < ARRAY_COUNT(checkpoints); i++) {
        expect_copy(checkpoints[i], scope_printf(scope, "%s/copy%u", dir, i));
        checkpoint_close(checkpoints[i]);
    }
    storage_close(storage);
}

static Status decode_record(Ctx *context, void *decoder, const StreamRecord *record)
{
    return writeset_decode(context, decoder, record->payload.ptr, record->payload.len);
}

static void expect_commit(LogCursor *cursor, uint32_t i)
{
    WriteSet *set = writeset_new();
    char key[8];
    bool found;
    Str row;

    check(log_cursor_next(&ctx, cursor, decode_record, writeset_decoder_new(scope, set), &found));
    assert_true(found);
    assert_int_equal(log_cursor_ts(cursor), history[i]);
    assert_int_equal(writeset_get(set, RELATION, key_of(i, key), &row), WRITE_ROW);
    assert_int_equal(row.len, sizes[i]);
    writeset_free(set);
}

static void a_slot_keeps_the_stream_through_crashes(void **state UNUSED)
{
    Storage *storage = open_with(&options);
    RetentionStatus status;
    Timestamp held;

    check(retention_hold(&ctx, storage, "slot", 0, &held));
    for (uint32_t seen = 0; seen < COMMITS;) {
        for (uint32_t i = 0; i < 60 && committed < COMMITS; i++)
            commit_next(storage);
        (random_below(&generator, 3) ? storage_crash : storage_close)(storage);
        storage = open_with(&options);
        LogCursor *cursor = log_cursor_new(storage, held);
        for (uint64_t i = random_below(&generator, 80); i > 0 && seen < committed; i--) {
            expect_commit(cursor, seen);
            check(retention_hold(&ctx, storage, "slot", history[seen], &held));
            assert_int_equal(held, history[seen++]);
        }
        log_cursor_free(cursor);
    }
    retention_status(storage, &status);
    assert_int_equal(status.bytes, 0);
    storage_close(storage);
}

/* The log's limit keeps each short commit from becoming durable until the cursor has read it. */
static void a_cursor_reads_ahead_of_the_sync(void **state UNUSED)
{
    Storage *storage = open_with(&options);
    uint32_t read_ahead = 0;
    Timestamp held, end_ts, next_ts;

    check(retention_hold(&ctx, storage, "slot", 0, &held));
    storage_sync_every(storage, INT64_C(3600000000000));
    LogCursor *cursor = log_cursor_new(storage, held);
    while (committed < COMMITS) {
        uint32_t i = committed;

        install_next(storage);
        if (sizes[i] <= 2000 && storage_synced_ts(storage) < history[i])
            wal_set_limit(storage->wal, history[i] - 1);
        bool is_ahead = log_cursor_read_ahead(cursor, &end_ts);
        if (is_ahead) {
            assert_int_equal(end_ts, history[i]);
            expect_commit(cursor, i);
            read_ahead += storage_synced_ts(storage) < history[i];
        }
        wal_set_limit(storage->wal, TIMESTAMP_MAX);
        finish_commit(storage);
        if (!is_ahead)
            expect_commit(cursor, i);
        check(log_cursor_peek(&ctx, cursor, &next_ts));
        assert_int_equal(next_ts, 0);
    }
    assert_true(read_ahead > COMMITS / 2);
    log_cursor_free(cursor);
    storage_close(storage);
}

static void a_slot_beyond_the_limit_is_dropped(void **state UNUSED)
{
    Storage *storage = open_with(&options);
    uint64_t limit = 4 * options.segment_bytes;
    RetentionStatus status;
    Timestamp held;
    bool found;

    retention_set_limit(storage, limit);
    check(retention_hold(&ctx, storage, "stuck", 0, &held));
    do {
        commit_next(storage);
        retention_status(storage, &status);
        assert_true(status.bytes <= limit);
    } while (committed < COMMITS);
    check(storage_checkpoint(&ctx, storage));
    assert_false(retention_release(storage, "stuck"));
    LogCursor *cursor = log_cursor_new(storage, 0);
    assert_int_equal(log_cursor_next(&ctx, cursor, decode_record, NULL, &found),
                     E_SNAPSHOT_TOO_OLD);
    log_cursor_free(cursor);
    storage_close(storage);
}

static void the_writer_refuses_foreign_paths_and_holes(void **state UNUSED)
{
    static const char *const paths[] = {"", "../x", "wos/..", "wos/", "wos/a/b", "pg_hba.conf"};
    CheckpointWriter *writer;

    check(checkpoint_writer_open(&ctx, options.dir, &writer));
    for (size_t i = 0; i < ARRAY_COUNT(paths); i++)
        assert_int_equal(checkpoint_writer_put(&ctx, writer, str_from(paths[i]), 0, STR("x")),
                         E_DATA_CORRUPTED);
    assert_int_equal(checkpoint_writer_put(&ctx, writer, STR("key"), 1, STR("x")),
                     E_DATA_CORRUPTED);
    checkpoint_writer_close(writer);
}

static int plain(void **state UNUSED)
{
    char made[] = "/tmp/dbaspot-export-XXXXXX";
    const char *seed = getenv("DBASPOT_SEED");

    assert_non_null(mkdtemp(made));
    begin_in(made);
    scope = scope_open(NULL, "test");
    random_seed(&generator, seed ? strtoull(seed, NULL, 10) : 1);
    options = small_options();
    options.dir = scope_printf(scope, "%s/data", dir);
    committed = 0;
    return 0;
}

static int encrypted(void **state)
{
    File *file;

    plain(state);
    const char *path = scope_printf(scope, "%s/master", dir);
    check(file_open(&ctx, files_os(), path, FILE_WRITE | FILE_CREATE, &file));
    check(file_write(&ctx, file, scope_printf(scope, "%064x", 7u), 64, 0));
    file_close(file);
    options.keys = keys_in_file(path);
    return 0;
}

static int finish(void **state)
{
    scope_close(scope);
    return tear_down(state);
}

#define CASE(test, setup) cmocka_unit_test_setup_teardown(test, setup, finish)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_checkpoint_has_exactly_the_commits_up_to_its_end, plain),
        CASE(a_checkpoint_has_exactly_the_commits_up_to_its_end, encrypted),
        CASE(a_slot_keeps_the_stream_through_crashes, plain),
        CASE(a_slot_keeps_the_stream_through_crashes, encrypted),
        CASE(a_cursor_reads_ahead_of_the_sync, plain),
        CASE(a_cursor_reads_ahead_of_the_sync, encrypted),
        CASE(a_slot_beyond_the_limit_is_dropped, plain),
        CASE(the_writer_refuses_foreign_paths_and_holes, plain),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
