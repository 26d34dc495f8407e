// SPDX-License-Identifier: Apache-2.0
//
// Memory in temporary files: what is written stays, though most of it is not resident; no file is
// left behind.
#include "os/paged.h"

#include "os/clock.h"
#include "os/file.h"
#include "os/sysinfo.h"
#include "os/thread.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#define MIB         ((size_t)1 << 20)
#define PIECES      48
#define DEADLINE_NS INT64_C(60000000000)

typedef struct Fixture {
    Ctx ctx;
    char dir[64];
} Fixture;

static int setup(void **state)
{
    Fixture *f = calloc(1, sizeof *f);

    ctx_init(&f->ctx);
    memcpy(f->dir, "/tmp/dbaspot-paged-XXXXXX", sizeof "/tmp/dbaspot-paged-XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    Fixture *f = *state;

    assert_int_equal(files_remove_tree(&f->ctx, files_os(), f->dir), OK);
    ctx_free(&f->ctx);
    free(f);
    return 0;
}

/* Writes more than may be resident, waits until it is not, and finds all that was written. */
static void check_resident(const Fixture *f, size_t resident_max, uint64_t process_max)
{
    Paged *paged = paged_new(f->dir, resident_max, process_max);
    uint64_t before = sysinfo_resident_file_bytes();
    int64_t deadline = clock_mono_ns() + DEADLINE_NS;
    uint64_t *pieces[PIECES];

    for (size_t i = 0; i < PIECES; i++) {
        pieces[i] = paged_alloc(paged, MIB, NULL);
        assert_non_null(pieces[i]);
        for (size_t k = 0; k < MIB / sizeof **pieces; k++) {
            assert_int_equal(pieces[i][k], 0);
            pieces[i][k] = i * MIB + k;
        }
    }
    assert_true(paged_bytes(paged) >= PIECES * MIB);
    while (sysinfo_resident_file_bytes() > before + 12 * MIB) {
        assert_true(clock_mono_ns() < deadline);
        thread_yield();
    }
    for (size_t i = 0; i < PIECES; i++) {
        for (size_t k = 0; k < MIB / sizeof **pieces; k++)
            assert_int_equal(pieces[i][k], i * MIB + k);
        paged_free(paged, pieces[i]);
    }
    assert_int_equal(paged_bytes(paged), 0);
    paged_close(paged);
}

static void most_of_it_is_not_resident(void **state)
{
    check_resident(*state, 8 * MIB, UINT64_MAX);
}

static void a_large_process_keeps_less(void **state)
{
    check_resident(*state, 1024 * MIB, sysinfo_resident_bytes());
}

static void no_file_has_a_name(void **state)
{
    Fixture *f = *state;
    Scope *scope = scope_open(NULL, "test");
    Paged *paged = paged_new(f->dir, MIB, UINT64_MAX);
    void *piece = paged_alloc(paged, MIB, NULL);
    char **names;
    uint32_t count;

    assert_non_null(piece);
    assert_int_equal(files_list(&f->ctx, scope, files_os(), f->dir, &names, &count), OK);
    assert_int_equal(count, 0);
    paged_free(paged, piece);
    paged_close(paged);
    scope_close(scope);
}

static void there_may_be_no_room(void **state)
{
    const Fixture *f = *state;
    Paged *paged = paged_new(f->dir, MIB, UINT64_MAX);

    assert_null(paged_alloc(paged, (size_t)1 << 50, NULL));
    assert_int_equal(paged_bytes(paged), 0);
    paged_close(paged);
}

static void a_large_reservation_can_be_cancelled(void **state)
{
    const Fixture *f = *state;
    Paged *paged = paged_new(f->dir, MIB, UINT64_MAX);
    _Atomic bool cancel = true;

    assert_null(paged_alloc(paged, 64 * MIB, &cancel));
    assert_int_equal(paged_bytes(paged), 0);
    paged_close(paged);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(most_of_it_is_not_resident, setup, teardown),
        cmocka_unit_test_setup_teardown(a_large_process_keeps_less, setup, teardown),
        cmocka_unit_test_setup_teardown(no_file_has_a_name, setup, teardown),
        cmocka_unit_test_setup_teardown(there_may_be_no_room, setup, teardown),
        cmocka_unit_test_setup_teardown(a_large_reservation_can_be_cancelled, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
