// SPDX-License-Identifier: Apache-2.0
//
// Sealed files against plain bytes in memory: random writes, reads and truncations agree; nothing
// that was written can be found on the disk below; every flipped bit is an error or changes nothing
// that is read; a journal keeps what was synced, whatever a crash does to the rest. The disk is the
// simulated one, which cuts transfers short.
#include "os/random.h"
#include "os/sealed_files.h"
#include "os/sim_disk.h"

#include <setjmp.h>

#include <cmocka.h>

enum { BYTES_MAX = 40000, JOURNALS = 60, END_FRAME_BYTES = 44, HEADER = 48, SLOT = 4096 + 28 };

static const uint8_t key[CIPHER_KEY_BYTES] = "a key for tests";
static const char secret[] = "the quick brown fox";

static Ctx ctx;
static SimDisk *disk;
static Files *files;
static Random any;

static uint32_t below(uint32_t bound)
{
    return (uint32_t)random_below(&any, bound);
}

static void must(Status st)
{
    if (st != OK)
        fail_msg("%s", ctx.error.message);
}

static int set_up(void **state)
{
    (void)state;
    ctx_init(&ctx);
    random_seed(&any, 7);
    disk = sim_disk_new(7);
    sim_disk_short_transfers(disk, true);
    files = sealed_files_new(sim_disk_files(disk), key);
    return files_make_dir(&ctx, files, "d") == OK ? 0 : -1;
}

static int tear_down(void **state)
{
    (void)state;
    sealed_files_free(files);
    sim_disk_free(disk);
    ctx_free(&ctx);
    return 0;
}

static File *open_file(uint32_t flags)
{
    File *file;

    must(file_open(&ctx, files, "d/f", flags, &file));
    return file;
}

/* --- pages ----------------------------------------------------------------------------------- */

static char expected[BYTES_MAX];
static size_t expected_bytes;

static void change_at_random(File *file)
{
    size_t at = below(4) ? expected_bytes : below(BYTES_MAX);
    size_t count = below(below(3) ? 300 : 20000);
    static char bytes[20000];

    if (below(20) == 0) {
        at = below(BYTES_MAX);
        must(file_truncate(&ctx, file, at));
        if (at > expected_bytes)
            memset(expected + expected_bytes, 0, at - expected_bytes);
        expected_bytes = at;
        return;
    }
    count = MIN(count, BYTES_MAX - at);
    for (size_t i = 0; i < count; i++)
        bytes[i] = secret[(at + i) % sizeof secret];
    must(file_write(&ctx, file, bytes, count, at));
    if (count == 0)
        return;
    if (at > expected_bytes)
        memset(expected + expected_bytes, 0, at - expected_bytes);
    memcpy(expected + at, bytes, count);
    expected_bytes = MAX(expected_bytes, at + count);
}

static void compare(File *file)
{
    static char bytes[BYTES_MAX + 1];
    uint64_t size;
    size_t from = below((uint32_t)expected_bytes + 1);
    size_t got;

    must(file_size(&ctx, file, &size));
    assert_int_equal(size, expected_bytes);
    must(file_read_some(&ctx, file, bytes, below(2) ? sizeof bytes : 100, from, &got));
    assert_true(got == expected_bytes - from || got == 100);
    assert_memory_equal(bytes, expected + from, got);
}

static void pages_agree_with_plain_bytes(void **state)
{
    File *file = open_file(FILE_WRITE | FILE_CREATE);

    (void)state;
    for (int i = 0; i < 1500; i++) {
        if (below(3))
            change_at_random(file);
        compare(file);
        if (below(50) == 0) {
            file_close(file);
            file = open_file(below(2) ? FILE_WRITE : FILE_READ);
            compare(file);
            file_close(file);
            file = open_file(FILE_WRITE);
        }
    }
    file_close(file);
}

static Str raw_file(Scope *scope)
{
    Str raw;

    must(files_read_all(&ctx, scope, sim_disk_files(disk), "d/f", &raw));
    return raw;
}

/* Reads all; false: the file says that it is damaged. */
static bool read_all(Scope *scope, Str *out)
{
    Status st = files_read_all(&ctx, scope, files, "d/f", out);

    if (st != OK) {
        assert_int_equal(st, E_DATA_CORRUPTED);
        assert_non_null(strstr(ctx.error.message, "\"d/f\""));
        error_clear(&ctx);
    }
    return st == OK;
}

/* Writes 70 times a secret, closes, then flips every byte. */
static void expect_every_flip_found(uint32_t flags)
{
    Scope *scope = scope_open(NULL, "test");
    File *file = open_file(FILE_WRITE | FILE_CREATE | flags);
    size_t bytes = 0;
    Str text;

    for (int i = 0; i < 70; i++, bytes += sizeof secret)
        must(file_write(&ctx, file, secret, sizeof secret, bytes));
    must(file_sync(&ctx, file));
    file_close(file);
    must(file_open(&ctx, sim_disk_files(disk), "d/f", FILE_WRITE, &file));
    must(file_sync(&ctx, file));
    file_close(file);
    Str raw = raw_file(scope);
    assert_null(memmem(raw.ptr, raw.len, secret, 4));
    assert_true(read_all(scope, &text));
    assert_int_equal(text.len, bytes);
    for (size_t at = 0; at < raw.len; at++) {
        Str damaged;

        sim_disk_flip(disk, "d/f", at, at % 8);
        /* Of a journal the last frame says only that all before it was durable. */
        bool needless = flags & FILE_JOURNAL && at >= raw.len - END_FRAME_BYTES;
        if (read_all(scope, &damaged) && !(needless && str_equal(damaged, text)))
            fail_msg("a bit of byte %zu of %zu was not missed", at, raw.len);
        sim_disk_flip(disk, "d/f", at, at % 8);
    }
    scope_close(scope);
}

static void a_flipped_bit_is_found(void **state)
{
    (void)state;
    expect_every_flip_found(0);
    must(files_unlink(&ctx, files, "d/f"));
    expect_every_flip_found(FILE_JOURNAL);
}

static void another_key_opens_nothing(void **state)
{
    static const uint8_t other[CIPHER_KEY_BYTES] = "another key for tests";
    Files *others = sealed_files_new(sim_disk_files(disk), other);
    File *file = open_file(FILE_WRITE | FILE_CREATE);

    (void)state;
    must(file_write(&ctx, file, secret, sizeof secret, 0));
    file_close(file);
    assert_int_equal(file_open(&ctx, others, "d/f", FILE_READ, &file), E_DATA_CORRUPTED);
    assert_non_null(strstr(ctx.error.message, "encrypted with another key"));
    error_clear(&ctx);
    sealed_files_free(others);
}

/* Moved to another place, or into another file, a page is damage. */
static void a_page_has_one_place(void **state)
{
    Scope *scope = scope_open(NULL, "test");
    File *file = open_file(FILE_WRITE | FILE_CREATE);
    File *below_it;
    Str text;

    (void)state;
    memset(expected, 'x', 8192);
    must(file_write(&ctx, file, expected, 8192, 0));
    file_close(file);
    Str raw = raw_file(scope);
    must(file_open(&ctx, sim_disk_files(disk), "d/f", FILE_WRITE, &below_it));
    must(file_write(&ctx, below_it, raw.ptr + HEADER, SLOT, HEADER + SLOT));
    file_close(below_it);
    assert_false(read_all(scope, &text));
    scope_close(scope);
}

static void cut_below(uint64_t bytes)
{
    File *file;

    must(file_open(&ctx, sim_disk_files(disk), "d/f", FILE_WRITE, &file));
    must(file_truncate(&ctx, file, bytes));
    file_close(file);
}

/* Asking for the size, reading to the end and appending all fail. */
static void expect_cut_found(size_t written)
{
    File *file = open_file(FILE_READ);
    uint64_t size;
    size_t got;

    assert_int_equal(file_read_some(&ctx, file, expected, written + 1, 0, &got), E_DATA_CORRUPTED);
    error_clear(&ctx);
    assert_int_equal(file_size(&ctx, file, &size), E_DATA_CORRUPTED);
    error_clear(&ctx);
    file_close(file);
    file = open_file(FILE_WRITE);
    assert_int_equal(file_write(&ctx, file, "x", 1, written), E_DATA_CORRUPTED);
    error_clear(&ctx);
    file_close(file);
}

static void a_cut_is_found(void **state)
{
    static const size_t lengths[] = {1, 4096, 4097, 8192, 12000};
    static const size_t rests[] = {SLOT - 1, 29, 28, 27, 1, 0};
    Scope *scope = scope_open(NULL, "test");

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(lengths); i++) {
        File *file = open_file(FILE_WRITE | FILE_CREATE);

        must(file_truncate(&ctx, file, 0)); /* makes a damaged file usable again */
        must(file_write(&ctx, file, expected, lengths[i], 0));
        file_close(file);
        size_t whole = raw_file(scope).len;
        for (size_t page = lengths[i] / 4096 + 1; page-- > 0;) {
            for (size_t k = 0; k < ARRAY_COUNT(rests); k++) {
                if (HEADER + page * SLOT + rests[k] >= whole)
                    continue;
                cut_below(HEADER + page * SLOT + rests[k]);
                expect_cut_found(lengths[i]);
            }
        }
    }
    scope_close(scope);
}

/* A page as the first version wrote it: nothing follows. */
static void the_first_version_has_no_end_mark(void **state)
{
    uint8_t raw[HEADER + SLOT] = "dbaspotE\1\0\0\0\1\0\0\0a salt";
    Scope *scope = scope_open(NULL, "test");
    uint64_t number = 0;
    Cipher *cipher;
    Str text;

    (void)state;
    memset(expected, 'x', 4096);
    must(cipher_new(&ctx, key, raw + 16, &cipher));
    cipher_seal(cipher, &(CipherText){.label = {(char *)raw, 32}}, raw + 32);
    raw[HEADER] = 1;
    cipher_seal(cipher,
                &(CipherText){.nonce = {1},
                              .label = {(char *)&number, sizeof number},
                              .pieces = {{expected, raw + HEADER + 28, 4096}}},
                raw + HEADER + CIPHER_NONCE_BYTES);
    cipher_free(cipher);
    must(files_replace(&ctx, sim_disk_files(disk), "d/f", str_make((char *)raw, sizeof raw)));
    assert_true(read_all(scope, &text));
    assert_true(str_equal(text, str_make(expected, 4096)));
    scope_close(scope);
}

/* --- journals --------------------------------------------------------------------------------- */

static void a_journal_keeps_what_was_synced(void **state)
{
    Scope *scope = scope_open(NULL, "test");
    uint32_t more = 0;

    (void)state;
    sim_disk_short_transfers(disk, false); /* a write may survive whole */
    must(files_sync_dir(&ctx, files, "d"));
    for (int i = 0; i < JOURNALS; i++) {
        SimCrash power = {below(100), 1};
        File *file = open_file(FILE_WRITE | FILE_CREATE | FILE_JOURNAL);
        size_t bytes = 0, synced = 0;
        Str text;

        must(files_sync_dir(&ctx, files, "d"));
        for (uint32_t writes = 1 + below(30); writes > 0; writes--) {
            size_t count = 1 + below(200);

            must(file_write(&ctx, file, expected, count, bytes));
            bytes += count;
            if (below(3) == 0) {
                must(file_sync_data(&ctx, file));
                synced = bytes;
            }
        }
        sim_disk_crash(disk, &power);
        file_close(file);
        assert_true(read_all(scope, &text));
        assert_true(text.len >= synced && text.len <= bytes);
        more += text.len > synced;
        /* It goes on behind that. */
        file = open_file(FILE_WRITE);
        must(file_write(&ctx, file, "end", 3, text.len));
        file_close(file);
        Str longer;
        assert_true(read_all(scope, &longer));
        assert_int_equal(longer.len, text.len + 3);
        must(files_unlink(&ctx, files, "d/f"));
        scope_reset(scope);
    }
    assert_true(more > 0);
    scope_close(scope);
}

/* The killed process has left writes in the page cache. Its successor reads them and goes on. */
static void a_kill_and_a_power_loss_damage_no_journal(void **state)
{
    Scope *scope = scope_open(NULL, "test");

    (void)state;
    sim_disk_short_transfers(disk, false);
    must(files_sync_dir(&ctx, files, "d"));
    for (int i = 0; i < JOURNALS; i++) {
        File *file = open_file(FILE_WRITE | FILE_CREATE | FILE_JOURNAL);
        uint64_t bytes = 100;
        Str text;

        must(files_sync_dir(&ctx, files, "d"));
        must(file_write(&ctx, file, expected, bytes, 0));
        must(file_sync_data(&ctx, file));
        for (uint32_t writes = 1 + below(4); writes > 0; writes--, bytes += 50)
            must(file_write(&ctx, file, expected, 50, bytes));
        file_close(file); /* with unsynced writes, that adds nothing: it is as good as a kill */
        file = open_file(FILE_WRITE);
        must(file_size(&ctx, file, &bytes));
        if (i % 2)
            must(file_write(&ctx, file, expected, 50, bytes));
        file_close(file);
        sim_disk_crash(disk, &(SimCrash){50, 0});
        assert_true(read_all(scope, &text));
        assert_true(text.len >= 100);
        must(files_unlink(&ctx, files, "d/f"));
        scope_reset(scope);
    }
    scope_close(scope);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(pages_agree_with_plain_bytes),      TEST(a_flipped_bit_is_found),
        TEST(another_key_opens_nothing),         TEST(a_page_has_one_place),
        TEST(a_journal_keeps_what_was_synced),   TEST(a_cut_is_found),
        TEST(the_first_version_has_no_end_mark), TEST(a_kill_and_a_power_loss_damage_no_journal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
