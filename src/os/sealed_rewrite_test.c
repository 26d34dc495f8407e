// SPDX-License-Identifier: Apache-2.0
//
// Re-encryption of files that are open: parked readers that reopen them by name, and writers of
// pages and of journals. storage/keys/rotation_test.c has the crashes.
#include "os/sealed_files.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(open_files_move_to_the_new_key)};

    ASSERT(setrlimit(RLIMIT_NOFILE, &(struct rlimit){FILES_LIMIT, FILES_LIMIT}) == 0);
    ASSERT(mkdtemp(dir));
    scope = scope_open(NULL, "test");
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    failed += files_remove_tree(&ctx, files_os(), dir) != OK;
    scope_close(scope);
    return failed;
}
