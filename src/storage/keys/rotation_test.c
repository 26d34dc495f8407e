// SPDX-License-Identifier: Apache-2.0
//
// Rotation and conversion on a simulated disk that fails at each of their writes and syncs in turn,
// and then loses power; and rotation beside writers and checkpoints.
#include "storage/keys/rotation.h"

#include "base/crc32c.h"
#include "os/sim_disk.h"
#include "storage/export/checkpoint.h"
#include "storage/keys/convert.h"
#include "storage/storage_fixture.h"

#include <errno.h>
#include <setjmp.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ROWS = 12 };

/* Master keys are letters: the first wraps, and all unwrap. */
static char masters[3];
static SimDisk *disk;
static bool cuts_power;

static Status wrap(Ctx *unused UNUSED, const void *arg UNUSED, const uint8_t *key, StrBuf *out)
{
    strbuf_append_char(out, masters[0]);
    strbuf_append(out, key, CIPHER_KEY_BYTES);
    return OK;
}

static Status unwrap(Ctx *own, const void *arg UNUSED, Str wrapped, uint8_t *key)
{
    if (!strchr(masters, wrapped.ptr[0]))
        return error_raise(own, E_CONFIG_FILE, "another master key");
    memcpy(key, wrapped.ptr + 1, CIPHER_KEY_BYTES);
    return OK;
}

static const KeyProvider provider = {.wrap = wrap, .unwrap = unwrap};

static Status try_open(const char *with_masters, Storage **out)
{
    StorageOptions options = small_options();

    snprintf(masters, sizeof masters, "%s", with_masters);
    options.segment_bytes = (size_t)1 << 16;
    options.keys = masters[0] ? provider : (KeyProvider){0};
    error_clear(&ctx);
    return storage_open_on(&ctx, &options, disk ? sim_disk_files(disk) : files_os(), out);
}

static Storage *open_under(const char *with_masters)
{
    Storage *storage = NULL;

    if (try_open(with_masters, &storage) != OK)
        fail_msg("%s", ctx.error.message);
    return storage;
}

/* Half of the rows are in table files, and half only in the log. */
static Storage *fill(uint64_t seed, const char *with_masters)
{
    char row[32];

    disk = sim_disk_new(seed);
    Storage *storage = open_under(with_masters);
    check(files_sync_dir(&ctx, sim_disk_files(disk), "/tmp"));
    for (uint64_t i = 0; i < ROWS; i++) {
        commit_row_durably(storage, RELATION, i, numbered(row, i));
        if (i == ROWS / 2)
            check(storage_checkpoint(&ctx, storage));
    }
    return storage;
}

static void expect_rows(Storage *storage, uint64_t count)
{
    char row[32];

    for (uint64_t i = 0; i < count; i++)
        expect_row(storage, RELATION, i, numbered(row, i));
}

/* Unlike a disk without power, one that fails lets its user clean up. */
static void interrupt_at(uint64_t step)
{
    if (cuts_power)
        sim_disk_cut_power(disk, step);
    else
        sim_disk_fail(disk, SIM_WRITE | SIM_SYNC | SIM_CREATE, step, EIO);
}

static void lose_power(Storage *storage, uint64_t step)
{
    sim_disk_cut_power(disk, 0);
    if (storage)
        storage_crash(storage);
    sim_disk_crash(disk, &(SimCrash){.survive_percent = step % 3 * 50, .tear_bytes = 512});
    sim_disk_fail(disk, 0, 0, 0);
}

static void finish(Storage *storage)
{
    storage_close_fast(storage);
    sim_disk_free(disk);
    disk = NULL;
}

static uint32_t only_key(void)
{
    Scope *scope = scope_open(NULL, "test");
    KeyStatus *keys;

    assert_int_equal(rotation_status(scope, dir, &keys), 1);
    uint32_t id = keys[0].id;
    scope_close(scope);
    return id;
}

static void data_key_survives_each_step(void **state UNUSED)
{
    bool complete = false, finished = false;
    uint64_t step = 0;
    char row[32];

    for (; !finished; step++) {
        Storage *storage = fill(step, "a");

        interrupt_at(step);
        finished = rotation_run(&ctx, dir, NULL, ROTATE_DATA_KEY, &complete) == OK;
        lose_power(storage, step);
        storage = open_under("a");
        expect_rows(storage, ROWS);
        check(rotation_run(&ctx, dir, NULL, ROTATE_RESUME, &complete));
        assert_true(complete && (only_key() == 1 || !finished));
        commit_row_durably(storage, RELATION, ROWS, numbered(row, ROWS));
        check(storage_checkpoint(&ctx, storage)); /* into journals that were replaced */
        lose_power(storage, 0);
        storage = open_under("a");
        expect_rows(storage, ROWS + 1);
        finish(storage);
    }
    assert_true(step > 20);
}

static void master_key_survives_each_step(void **state UNUSED)
{
    bool complete, finished = false;

    for (uint64_t step = 0; !finished; step++) {
        Storage *storage = fill(step, "a");

        snprintf(masters, sizeof masters, "ba");
        interrupt_at(step);
        finished = rotation_run(&ctx, dir, NULL, ROTATE_MASTER_KEY, &complete) == OK;
        lose_power(storage, step);
        if (finished)
            assert_int_equal(try_open("a", &storage), E_CONFIG_FILE);
        storage = open_under(finished ? "b" : "ba");
        expect_rows(storage, ROWS);
        finish(storage);
    }
}

static Status convert(uint64_t fail_at)
{
    Status st = OK;
    Files *files = sim_disk_files(disk);
    Storage *storage = NULL;
    Status opened = try_open("", &storage);

    if (opened == E_CONFIG_FILE) /* it is encrypted */
        return OK;
    assert_true(opened == OK || opened == E_NOT_IN_PREREQUISITE_STATE);
    error_clear(&ctx);
    snprintf(masters, sizeof masters, "a");
    interrupt_at(fail_at);
    if (storage) {
        st = convert_begin(&ctx, storage, provider);
        storage_close_fast(storage);
    }
    TRY(st);
    TRY(convert_files(&ctx, files, dir, provider));
    TRY(convert_finish(&ctx, files, dir));
done:
    lose_power(NULL, fail_at);
    return st;
}

static void conversion_survives_each_step(void **state UNUSED)
{
    bool finished = false;
    uint64_t step = 0;

    for (; !finished; step++) {
        storage_close_fast(fill(step, ""));
        finished = convert(step) == OK;
        check(convert(UINT32_MAX));
        Storage *storage = open_under("a");
        expect_rows(storage, ROWS);
        finish(storage);
    }
    assert_true(step > 20);
}

static _Atomic bool stops;
static uint64_t written;

static void write_rows(void *storage)
{
    char row[32];

    for (; !stops; written++) {
        Ctx own = {0};
        WriteSet *set = writeset_new();
        Timestamp ts;
        char key[8];

        check(writeset_put(&own, set, RELATION, key_of(written, key),
                           str_from(numbered(row, written)), 0));
        check(storage_commit(&own, storage, set, 1, NULL, NULL, &ts));
        check(storage_wait_durable(&own, storage, ts));
        if (written % 20 == 19)
            check(storage_checkpoint(&own, storage));
        writeset_free(set);
    }
}

static void rotates_beside_a_writer(void **state UNUSED)
{
    uint32_t rounds = getenv("SOAK") ? 300 : 15;
    Storage *storage = open_under("a");
    Thread writer = {0};
    bool complete;

    check(thread_start(&ctx, &writer, "writer", write_rows, storage));
    for (uint32_t i = 1; i <= rounds; i++) {
        check(rotation_run(&ctx, dir, NULL, ROTATE_DATA_KEY, &complete));
        assert_true(complete);
        assert_int_equal(only_key(), i);
    }
    stops = true;
    thread_join(&writer);
    storage_crash(storage);
    storage = open_under("a");
    expect_rows(storage, written);
    storage_close(storage);
}

static void waits_for_a_checkpoint(void **state UNUSED)
{
    Storage *storage = open_under("a");
    _Atomic bool cancel = true;
    Ctx canceled = {.cancel = &cancel};
    Checkpoint *checkpoint;
    bool complete;

    check(checkpoint_open(&ctx, storage, &checkpoint));
    assert_int_equal(rotation_run(&canceled, dir, NULL, ROTATE_DATA_KEY, &complete),
                     E_QUERY_CANCELED);
    assert_int_equal(only_key(), 0);
    checkpoint_close(checkpoint);
    check(rotation_run(&ctx, dir, NULL, ROTATE_DATA_KEY, &complete));
    assert_int_equal(only_key(), 1);
    storage_close(storage);
    ctx_free(&canceled);
}

/* A keyring without files, whose re-encryption makes somebody close a keyring. */
typedef struct Replica {
    Keyring *ring;
    struct Replica *closes; /* at its first re-encryption; may be itself */
    Thread closer;
    uint32_t reencryptions_count;
    bool is_open;
} Replica;

static void close_replica(void *arg)
{
    Replica *replica = arg;

    rotation_unregister(replica->ring);
    replica->is_open = false;
}

static Status reencrypt_replica(Ctx *own, void *owner, bool *complete)
{
    Status st = OK;
    Replica *replica = owner;

    *complete = true;
    if (replica->reencryptions_count++ || !replica->closes)
        return OK;
    if (replica->closes != replica) {
        close_replica(replica->closes);
        return OK;
    }
    check(thread_start(own, &replica->closer, "closer", close_replica, replica));
    while ((st = keyset_check_cancel(own, keyring_keys(replica->ring))) == OK)
        thread_yield();
    return st;
}

enum { REPLICAS = 3 };

static Status open_replicas(Ctx *own, void *arg, KeyringDirs *out UNUSED, bool *has_given_up)
{
    static const char *const names[REPLICAS] = {"a", "b", "c"};
    Replica *replicas = arg;

    for (uint32_t i = 0; i < REPLICAS; i++) {
        Replica *replica = &replicas[i];
        KeyringPlace place = {files_os(), dir, names[i], provider};
        bool exists = replica->ring != NULL;

        thread_join(&replica->closer);
        if (replica->is_open)
            continue;
        keyring_close(replica->ring);
        check(exists ? keyring_open(own, &place, &replica->ring)
                     : keyring_create(own, &place, &replica->ring));
        rotation_register(replica->ring, reencrypt_replica, replica);
        replica->is_open = true;
    }
    *has_given_up = false;
    return OK;
}

static void returns_to_reopened_keyrings(void **state UNUSED)
{
    Replica replicas[REPLICAS] = {{.closes = &replicas[1]}, {0}, {.closes = &replicas[2]}};
    KeyringFinder finder = {open_replicas, replicas};
    Scope *scope = scope_open(NULL, "test");
    KeyStatus *keys;
    bool complete;

    snprintf(masters, sizeof masters, "a");
    check(rotation_run(&ctx, dir, &finder, ROTATE_DATA_KEY, &complete));
    assert_true(complete);
    assert_int_equal(rotation_status(scope, dir, &keys), REPLICAS);
    for (uint32_t i = 0; i < REPLICAS; i++) {
        uint32_t expected = replicas[i].closes == &replicas[i] ? 2 : 1;

        assert_int_equal(replicas[i].reencryptions_count, expected);
        assert_int_equal(keys[i].id, expected);
        close_replica(&replicas[i]);
        keyring_close(replicas[i].ring);
    }
    scope_close(scope);
}

/* With a valid checksum, so that the decoder sees them. */
static void refuses_cut_keyrings(void **state UNUSED)
{
    Scope *scope = scope_open(NULL, "test");
    KeyringPlace place = {files_os(), dir, KEYRING_NAME, provider};
    Keyring *ring = NULL;
    Str bytes;

    storage_close(open_under("a"));
    check(files_read_all(&ctx, scope, files_os(), scope_printf(scope, "%s/key", dir), &bytes));
    for (size_t length = 0; length < bytes.len; length++) {
        uint32_t checksum = crc32c(0, bytes.ptr + 16, length - MIN(length, (size_t)16));

        memcpy((char *)bytes.ptr + 12, &checksum, sizeof checksum);
        assert_int_equal(keyring_parse(&ctx, &place, str_make(bytes.ptr, length), &ring),
                         E_DATA_CORRUPTED);
        error_clear(&ctx);
    }
    scope_close(scope);
}

static void each_survives_a_power_failure(void **state)
{
    cuts_power = true;
    data_key_survives_each_step(state);
    master_key_survives_each_step(state);
    conversion_survives_each_step(state);
    cuts_power = false;
}

static int set_up(void **state UNUSED)
{
    char path[] = "/tmp/dbaspot-keys-XXXXXX";

    begin_in(mkdtemp(path));
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(data_key_survives_each_step, set_up, tear_down),
        cmocka_unit_test_setup_teardown(master_key_survives_each_step, set_up, tear_down),
        cmocka_unit_test_setup_teardown(conversion_survives_each_step, set_up, tear_down),
        cmocka_unit_test_setup_teardown(each_survives_a_power_failure, set_up, tear_down),
        cmocka_unit_test_setup_teardown(rotates_beside_a_writer, set_up, tear_down),
        cmocka_unit_test_setup_teardown(waits_for_a_checkpoint, set_up, tear_down),
        cmocka_unit_test_setup_teardown(returns_to_reopened_keyrings, set_up, tear_down),
        cmocka_unit_test_setup_teardown(refuses_cut_keyrings, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
