// SPDX-License-Identifier: Apache-2.0
//
// Encrypted paging: threads that read and write more than is resident, against a model; file I/O on
// absent memory; and faults that are not the pager's.
#include "os/cipher_paged.h"

#include "base/memory.h"
#include "os/file.h"
#include "os/random.h"
#include "os/thread.h"

#include <setjmp.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/mman.h>

#include <cmocka.h>

enum { THREADS = 4, STEPS = 3000, WORDS = 3 << 20 };

static char dir[] = "/tmp/dbaspot-paged-XXXXXX";
static Ctx ctx;
static CipherPaged *paged;
static uint64_t *words, *model;
static char *volatile foreign; /* the signal handler reads it */

static void on_foreign_fault(int number UNUSED, siginfo_t *info, void *context UNUSED)
{
    ASSERT(info->si_addr == foreign && mprotect(foreign, 1, PROT_READ) == 0);
}

/* Each thread has every THREADS-th word, so all share every chunk. */
static void change_words(void *arg)
{
    uint64_t own = *(const uint64_t *)arg;
    Random generator;

    random_seed(&generator, own);
    for (int i = 0; i < STEPS; i++) {
        size_t at = random_below(&generator, WORDS / 1024) * 1024 + own;

        ASSERT(words[at] == model[at]);
        if (i % 3)
            words[at] = model[at] = random_below(&generator, UINT32_MAX);
    }
}

static void keeps_what_threads_write(void)
{
    Thread threads[THREADS] = {0};
    uint64_t numbers[THREADS];

    for (int i = 0; i < THREADS; i++) {
        numbers[i] = (uint64_t)i;
        assert_int_equal(thread_start(&ctx, &threads[i], "words", change_words, &numbers[i]), OK);
    }
    for (int i = 0; i < THREADS; i++)
        thread_join(&threads[i]);
    assert_true(memcmp(words, model, WORDS * sizeof *words) == 0);
}

static void works_with_files(void)
{
    char *path = mem_printf("%s/copy", dir);
    size_t bytes = WORDS * sizeof *words;
    char *copy = cipher_paged_alloc(paged, bytes, NULL);
    File *file;

    assert_int_equal(file_open(&ctx, files_os(), path, FILE_WRITE | FILE_CREATE, &file), OK);
    assert_int_equal(file_write(&ctx, file, words, bytes, 0), OK);
    assert_int_equal(file_read(&ctx, file, copy, bytes, 0), OK);
    assert_true(memcmp(copy, model, bytes) == 0);
    assert_true(cipher_paged_free(copy));
    copy = cipher_paged_alloc(paged, 100000, NULL); /* in the extent that was freed */
    assert_true(copy[0] == 0 && copy[99999] == 0 && cipher_paged_free(copy));
    file_close(file);
    mem_free(path);
}

/* One test, as cmocka replaces the handler of SIGSEGV around each. */
static void pages_through_an_encrypted_file(void **state UNUSED)
{
    struct sigaction action = {.sa_sigaction = on_foreign_fault, .sa_flags = SA_SIGINFO};

    assert_int_equal(sigaction(SIGSEGV, &action, NULL), 0);
    paged = cipher_paged_new(mkdtemp(dir), 0);
    words = cipher_paged_alloc(paged, WORDS * sizeof *words, NULL);
    model = mem_alloc_zero(WORDS * sizeof *model);
    keeps_what_threads_write();
    works_with_files();
    foreign = mmap(NULL, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    assert_int_equal(*(volatile char *)foreign, 0);
    assert_false(cipher_paged_free(model));
    assert_true(cipher_paged_free(words));
    cipher_paged_close(paged);
    mem_free(model);
    assert_int_equal(files_remove_tree(&ctx, files_os(), dir), OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(pages_through_an_encrypted_file)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
