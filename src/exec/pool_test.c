// SPDX-License-Identifier: Apache-2.0
//
// When a long task gives way: while short statements run beside it, and only then.
#include "exec/pool.h"

#include "os/clock.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ATTEMPTS 1000

typedef struct Trial {
    WorkerPool *pool;
    uint32_t shorts; /* statements that run beside the task */
    uint32_t yields;
} Trial;

static void try_to_give_way(void *arg)
{
    Trial *trial = arg;

    for (uint32_t i = 0; i < trial->shorts; i++)
        exec_pool_note_short(trial->pool);
    for (uint32_t i = 0; i < ATTEMPTS; i++)
        trial->yields += pool_give_way();
}

static uint32_t yields_for(uint32_t shorts)
{
    Trial trial = {.shorts = shorts};
    PoolTask task;
    Ctx ctx;

    ctx_init(&ctx);
    assert_int_equal(exec_pool_open(&ctx, 1, &trial.pool), OK);
    exec_pool_note_short(trial.pool); /* before the task, so it does not count */
    pool_task_start(trial.pool, &task, try_to_give_way, &trial);
    event_wait(&task.done);
    exec_pool_close(trial.pool);
    ctx_free(&ctx);
    return trial.yields;
}

static void a_long_task_gives_way_to_short_statements(void **state)
{
    (void)state;
    assert_int_equal(yields_for(0), 0);
    assert_int_equal(yields_for(1), 1);
    assert_in_range(yields_for(5), 1, 5);
}

static void other_threads_never_do(void **state)
{
    (void)state;
    assert_false(pool_give_way());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_long_task_gives_way_to_short_statements),
        cmocka_unit_test(other_threads_never_do),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
