// SPDX-License-Identifier: Apache-2.0
//
// Which statements run where they arrive, on an event loop, and which are handed to the pool.
#include "node/node.h"
#include "os/thread.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

typedef struct Client {
    Node *node;
    Session *session;
    Event woken;
} Client;

static void wake(void *arg)
{
    event_set(arg);
}

/* Runs a statement; true if no pool thread was wanted. */
static bool runs_at_once(Client *client, const char *sql)
{
    bool on_pool = false;
    SessionStep step;

    session_start_query(client->session, str_from(sql));
    do {
        event_init(&client->woken);
        step = session_step(client->session, on_pool);
        on_pool = on_pool || step == STEP_POOL;
        if (step == STEP_WAIT)
            event_wait(&client->woken);
    } while (step != STEP_DONE);
    assert_int_equal(session_ctx(client->session)->error.status, OK);
    return !on_pool;
}

static int open_client(void **state)
{
    static Client client;
    Settings *settings = settings_new();
    SessionOptions options = {.user = STR("postgres"),
                              .database = STR("postgres"),
                              .wake = wake,
                              .wake_arg = &client.woken};
    Ctx ctx;

    ctx_init(&ctx);
    assert_int_equal(node_open(&ctx, &(NodeOptions){.settings = settings}, &client.node), OK);
    assert_int_equal(session_open(&ctx, client.node, &options, &client.session), OK);
    runs_at_once(&client, "CREATE TABLE line (a int, b int, c int, PRIMARY KEY (a, b))");
    runs_at_once(&client, "INSERT INTO line SELECT 1, n, n FROM generate_series(1, 400000) n");
    runs_at_once(&client, "ANALYZE");
    settings_free(settings);
    ctx_free(&ctx);
    *state = &client;
    return 0;
}

static int close_client(void **state)
{
    Client *client = *state;

    session_close(client->session);
    node_close(client->node);
    return 0;
}

static void small_ranges_run_at_once(void **state)
{
    assert_true(runs_at_once(*state, "SELECT c FROM line WHERE a = 1 AND b = 5"));
    assert_true(runs_at_once(*state, "SELECT sum(c) FROM line WHERE a = 1 AND b BETWEEN 5 AND 50"));
    assert_false(runs_at_once(*state, "SELECT sum(c) FROM line WHERE a = 1"));
}

/* A queue's head, for one. */
static void the_beginning_of_a_long_range_is_small(void **state)
{
    assert_true(runs_at_once(*state, "SELECT b FROM line WHERE a = 1 ORDER BY b LIMIT 1"));
    assert_true(
        runs_at_once(*state, "SELECT b + 1 FROM line WHERE a = 1 ORDER BY b LIMIT 1 FOR UPDATE"));
}

static void what_must_be_read_before_a_limit_counts(void **state)
{
    assert_false(runs_at_once(*state, "SELECT b FROM line WHERE a = 1 ORDER BY c LIMIT 1"));
    assert_false(runs_at_once(*state, "SELECT b FROM line WHERE a = 1 AND c < 0 LIMIT 1"));
    assert_false(runs_at_once(*state, "SELECT sum(c) FROM line WHERE a = 1 LIMIT 1"));
    assert_false(runs_at_once(*state, "SELECT b FROM line WHERE a = 1 ORDER BY b LIMIT 300000"));
}

/* The plan is made while the table is empty. */
static void a_cross_join_exhausts_its_budget(void **state)
{
    runs_at_once(*state, "CREATE TABLE grown (n int)");
    runs_at_once(*state, "PREPARE pairs AS SELECT * FROM grown x, grown y");
    runs_at_once(*state, "EXECUTE pairs");
    runs_at_once(*state, "INSERT INTO grown SELECT generate_series(1, 1000)");
    assert_false(runs_at_once(*state, "EXECUTE pairs"));
}

static void many_joins_are_planned_on_the_pool(void **state)
{
    assert_true(runs_at_once(*state, "PREPARE few AS SELECT FROM line a, line b, line c"));
    runs_at_once(*state, "CREATE VIEW four AS SELECT FROM line a, line b, line c, line d");
    assert_false(runs_at_once(*state, "PREPARE many AS SELECT FROM four a, four b, four c"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(small_ranges_run_at_once),
        cmocka_unit_test(many_joins_are_planned_on_the_pool),
        cmocka_unit_test(a_cross_join_exhausts_its_budget),
        cmocka_unit_test(the_beginning_of_a_long_range_is_small),
        cmocka_unit_test(what_must_be_read_before_a_limit_counts),
    };

    return cmocka_run_group_tests(tests, open_client, close_client);
}
