// SPDX-License-Identifier: Apache-2.0
//
// When a long task gives way: while short statements run beside it, and only then. When a pool
// counts as full.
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

typedef struct Fullness {
    WorkerPool *pool;
    bool at_work, while_away;
} Fullness;

static void look_at_pool(void *arg)
{
    Fullness *seen = arg;

    seen->at_work = pool_is_full(seen->pool);
    exec_pool_wait_begin(seen->pool);
    seen->while_away = pool_is_full(seen->pool);
    exec_pool_wait_end(seen->pool);
}

static void a_waiting_thread_does_not_fill_the_pool(void **state UNUSED)
{
    Fullness seen = {0};
    PoolTask task;
    Ctx ctx;

    ctx_init(&ctx);
    assert_int_equal(exec_pool_open(&ctx, 1, &seen.pool), OK);
    assert_false(pool_is_full(seen.pool));
    pool_task_start(seen.pool, &task, look_at_pool, &seen);
    event_wait(&task.done);
    exec_pool_close(seen.pool);
    ctx_free(&ctx);
    assert_true(seen.at_work);
    assert_false(seen.while_away);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_long_task_gives_way_to_short_statements),
        cmocka_unit_test(other_threads_never_do),
        cmocka_unit_test(a_waiting_thread_does_not_fill_the_pool),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
