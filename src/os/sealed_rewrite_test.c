// SPDX-License-Identifier: Apache-2.0
//
// Re-encryption of files that are open: parked readers that reopen them by name, and writers of
// pages and of journals. storage/keys/rotation_test.c has the crashes.
#include "os/sealed_files.h"

#include <errno.h>
#include <setjmp.h>
#include <stdlib.h>
#include <sys/resource.h>

#include <cmocka.h>

enum { FILES_LIMIT = 64, PARKED_FILES = 40 };

static char dir[] = "/tmp/dbaspot-rewrite-XXXXXX";
static const uint8_t old_key[CIPHER_KEY_BYTES] = "old", new_key[CIPHER_KEY_BYTES] = "new";
static Scope *scope;
static Ctx ctx;

static File *open_file(Files *files, int number, uint32_t flags)
{
    File *file = NULL;

    assert_int_equal(
        file_open(&ctx, files, scope_printf(scope, "%s/%d", dir, number), flags, &file), OK);
    return file;
}

static File *create(Files *files, int number, uint32_t flags)
{
    File *file = open_file(files, number, FILE_WRITE | FILE_CREATE | flags);

    assert_int_equal(file_write(&ctx, file, &number, sizeof number, 0), OK);
    return file;
}

static void expect_and_close(File *file, int number, uint64_t offset)
{
    int found = -1;

    assert_int_equal(file_read(&ctx, file, &found, sizeof found, offset), OK);
    assert_int_equal(found, number);
    file_close(file);
}

static uint32_t rekey(Files *files)
{
    uint32_t left = 0;

    assert_int_equal(sealed_files_rekey(&ctx, files, dir), OK);
    assert_int_equal(sealed_files_count_old(&ctx, files, (const char *[]){dir, NULL}, &left), OK);
    return left;
}

static void open_files_move_to_the_new_key(void **state UNUSED)
{
    KeySet *keys = keyset_new();
    Files *files = sealed_files_with_keys(files_os(), keys);
    File *parked[PARKED_FILES];
    int more = 7;

    keyset_add(keys, 0, old_key);
    for (int i = 0; i < PARKED_FILES; i++) {
        file_close(create(files, i, 0));
        parked[i] = open_file(files, i, FILE_READ | FILE_PARKED);
    }
    File *writers[] = {create(files, 100, 0), create(files, 101, FILE_JOURNAL)};
    keyset_add(keys, 1, new_key);
    assert_int_equal(rekey(files), 1); /* the pages that are being written */
    for (int i = 0; i < PARKED_FILES; i++)
        expect_and_close(parked[i], i, 0);
    for (size_t i = 0; i < ARRAY_COUNT(writers); i++) {
        assert_int_equal(file_write(&ctx, writers[i], &more, sizeof more, sizeof more), OK);
        file_close(writers[i]);
    }
    assert_int_equal(rekey(files), 0);
    sealed_files_free(files);
    keyset_free(keys);

    files = sealed_files_new(files_os(), new_key);
    for (int i = 0; i < PARKED_FILES; i++)
        expect_and_close(open_file(files, i, FILE_READ), i, 0);
    for (int i = 100; i <= 101; i++) {
        expect_and_close(open_file(files, i, FILE_READ), i, 0);
        expect_and_close(open_file(files, i, FILE_READ), more, sizeof more);
    }
    sealed_files_free(files);
}

static int opens_until_failure;

static int open_or_fail(Files *files UNUSED, const char *path, uint32_t flags, File **out)
{
    return --opens_until_failure == 0 ? EMFILE
                                      : files_os()->ops->open(files_os(), path, flags, out);
}

static bool is_never_journal(const char *name UNUSED)
{
    return false;
}

static void a_failed_open_does_not_encrypt_twice(void **state UNUSED)
{
    const char *folder = scope_printf(scope, "%s/twice", dir);
    const char *path = scope_printf(scope, "%s/file", folder);
    FilesOps ops = *files_os()->ops;
    Files failing = {.ops = &ops}, *files = sealed_files_new(&failing, new_key);
    File *file;
    int number = 5;

    ops.open = open_or_fail;
    assert_int_equal(ops.make_dir(files_os(), folder), 0);
    assert_int_equal(file_open(&ctx, files, path, FILE_WRITE | FILE_CREATE, &file), OK);
    assert_int_equal(file_write(&ctx, file, &number, sizeof number, 0), OK);
    file_close(file);
    for (int at = 1; at <= 3; at++) {
        opens_until_failure = at;
        if (sealed_files_encrypt(&ctx, files, folder, is_never_journal) != OK)
            error_clear(&ctx);
        opens_until_failure = 0;
        assert_int_equal(file_open(&ctx, files, path, FILE_READ, &file), OK);
        expect_and_close(file, number, 0);
    }
    sealed_files_free(files);
}

static void a_reopened_journal_knows_its_length(void **state UNUSED)
{
    Files *files = sealed_files_new(files_os(), new_key);

    file_close(create(files, 200, FILE_JOURNAL));
    File *file = open_file(files, 200, FILE_WRITE);
    assert_int_equal(files->ops->truncate(file, 0), ENOTSUP);
    assert_int_equal(files->ops->truncate(file, sizeof(int)), 0);
    expect_and_close(file, 200, 0);
    sealed_files_free(files);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(open_files_move_to_the_new_key),
        cmocka_unit_test(a_failed_open_does_not_encrypt_twice),
        cmocka_unit_test(a_reopened_journal_knows_its_length),
    };

    ASSERT(setrlimit(RLIMIT_NOFILE, &(struct rlimit){FILES_LIMIT, FILES_LIMIT}) == 0);
    ASSERT(mkdtemp(dir));
    scope = scope_open(NULL, "test");
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    failed += files_remove_tree(&ctx, files_os(), dir) != OK;
    scope_close(scope);
    return failed;
}
