// SPDX-License-Identifier: Apache-2.0
//
//
// A leader and a replica in one process: a thread carries the commit stream from one to the other
// and stands in for the quorum.
#include "node/node.h"
#include "os/clock.h"
#include "session/feature/feature.h"
#include "session/own_session.h"
#include "session/session_role.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

/* Enough rows to be loaded as files. */
#define LOAD(from)         "INSERT INTO t SELECT g + " #from ", g FROM generate_series(1, 50000) g;"
#define IS_TRUE(condition) "SELECT 1 / coalesce((SELECT " condition ")::int, 0)"

typedef struct Side {
    char dir[64];
    Node *node;
    OwnSession own;
} Side;

typedef struct Pair {
    Side leader, replica;
    Outbox *outbox;
    Thread carrier;
    _Atomic bool has_quorum, stopping;
} Pair;

static void pause_ms(int64_t ms)
{
    Event never;

    event_init(&never);
    event_wait_until(&never, clock_mono_ns() + ms * 1000000);
}

static Status try_sql(Side *side, const char *sql)
{
    SessionStep step;

    session_start_query(side->own.session, str_from(sql));
    do {
        event_init(&side->own.woken);
        step = session_step(side->own.session, true);
        if (step == STEP_WAIT)
            event_wait(&side->own.woken);
    } while (step != STEP_DONE);
    return session_ctx(side->own.session)->error.status;
}

static void run(Side *side, const char *sql)
{
    if (try_sql(side, sql) != OK)
        fail_msg("%s: %s", sql, session_ctx(side->own.session)->error.message);
}

static void open_side(Side *side, bool replica)
{
    Settings *settings = settings_new();
    NodeOptions options = {.dir = side->dir, .settings = settings, .replica = replica};
    Ctx ctx;

    ctx_init(&ctx);
    assert_int_equal(node_open(&ctx, &options, &side->node), OK);
    assert_int_equal(own_session_open(&ctx, side->node, STR("postgres"), STR("postgres"),
                                      STR("test"), &(SessionSink){0}, &side->own),
                     OK);
    settings_free(settings);
}

static void close_side(Side *side)
{
    session_close(side->own.session);
    node_close_fast(side->node);
}

static void carry(void *arg)
{
    Pair *pair = arg;
    StrBuf chunk = {0};
    StreamRecord record;
    Ctx ctx;

    ctx_init(&ctx);
    while (!pair->stopping) {
        if (!outbox_take(pair->outbox, false, &chunk)) {
            pause_ms(1);
            continue;
        }
        if (!pair->has_quorum)
            break;
        for (Str rest = strbuf_str(&chunk); rest.len;) {
            assert_int_equal(stream_record_decode(&ctx, &rest, &record), OK);
            assert_int_equal(node_apply(&ctx, pair->replica.node, &record), OK);
            if (record.commit_ts)
                outbox_confirm(pair->outbox, record.commit_ts);
        }
    }
    outbox_close(pair->outbox);
    strbuf_free(&chunk);
}

static void ignore(void *arg)
{
    (void)arg;
}

static int open_pair(void **state)
{
    static Pair pair;
    char command[200];
    Ctx ctx;

    ctx_init(&ctx);
    pair = (Pair){.leader.dir = "/tmp/dbaspot-leader-XXXXXX",
                  .replica.dir = "/tmp/dbaspot-replica-XXXXXX",
                  .outbox = outbox_new(&(OutboxConsumer){.ready = ignore}),
                  .has_quorum = true};
    assert_true(mkdtemp(pair.leader.dir) && mkdtemp(pair.replica.dir));
    open_side(&pair.leader, false);
    run(&pair.leader, "CREATE TABLE t (k int PRIMARY KEY, v int)");
    close_side(&pair.leader);
    snprintf(command, sizeof command, "cp -RT %s %s", pair.leader.dir, pair.replica.dir);
    assert_int_equal(system(command), 0); // NOLINT(cert-env33-c): the paths are the test's own
    open_side(&pair.leader, true);
    open_side(&pair.replica, true);
    assert_int_equal(thread_start(&ctx, &pair.carrier, "carrier", carry, &pair), OK);
    assert_int_equal(node_lead(&ctx, pair.leader.node, pair.outbox), OK);
    *state = &pair;
    return 0;
}

/* Ends the test: both directories are opened as lone databases, from their logs. */
static void expect_after_recovery(Pair *pair, const char *sql)
{
    Side *sides[] = {&pair->leader, &pair->replica};
    Ctx ctx;

    ctx_init(&ctx);
    pair->stopping = true;
    thread_join(&pair->carrier);
    for (size_t i = 0; i < ARRAY_COUNT(sides); i++) {
        close_side(sides[i]);
        open_side(sides[i], false);
        run(sides[i], sql);
        close_side(sides[i]);
        assert_int_equal(files_remove_tree(&ctx, files_os(), sides[i]->dir), OK);
    }
    outbox_free(pair->outbox);
}

static void two_loads_in_one_transaction_are_both_recovered(void **state)
{
    Pair *pair = *state;

    run(&pair->leader, LOAD(0) LOAD(50000));
    run(&pair->replica, IS_TRUE("count(*) = 100000 FROM t"));
    expect_after_recovery(pair, IS_TRUE("count(*) = 100000 FROM t"));
}

static void replica_snapshot_outlives_delete_load_and_truncate(void **state)
{
    Pair *pair = *state;

    run(&pair->leader, "INSERT INTO t VALUES (40000, -1)");
    run(&pair->replica, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT * FROM t");
    run(&pair->leader, "DELETE FROM t");
    run(&pair->leader, "VACUUM t");
    run(&pair->leader, LOAD(0));
    run(&pair->replica, IS_TRUE("sum(v) = -1 FROM t"));
    run(&pair->replica, "COMMIT; BEGIN ISOLATION LEVEL REPEATABLE READ");
    run(&pair->replica, IS_TRUE("v = 40000 FROM t WHERE k = 40000"));
    run(&pair->leader, "TRUNCATE t");
    run(&pair->replica, IS_TRUE("count(*) = 50000 FROM t"));
    assert_int_not_equal(try_sql(&pair->replica, "DELETE FROM t"), OK);
    expect_after_recovery(pair, IS_TRUE("count(*) = 0 FROM t"));
}

static void recovery_completes_a_drop(void **state)
{
    Pair *pair = *state;
    StorageStats stats;

    run(&pair->leader, LOAD(0));
    run(&pair->replica, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t");
    run(&pair->leader, "DROP TABLE t");
    storage_stats(node_storage(pair->replica.node), &stats);
    assert_true(stats.files_count > 0);
    close_side(&pair->replica);
    open_side(&pair->replica, false);
    for (int tries = 0; stats.files_count > 0; tries++) {
        assert_in_range(tries, 0, 3000);
        pause_ms(10);
        run(&pair->replica, "CHECKPOINT");
        storage_stats(node_storage(pair->replica.node), &stats);
    }
    expect_after_recovery(pair, IS_TRUE("to_regclass('t') IS NULL"));
}

static void unconfirmed_commit_leaves_no_trace(void **state)
{
    Pair *pair = *state;

    run(&pair->leader, "INSERT INTO t VALUES (1, 1)");
    pair->has_quorum = false;
    assert_int_equal(try_sql(&pair->leader, "INSERT INTO t VALUES (2, 2)"), E_OUTCOME_UNKNOWN);
    expect_after_recovery(pair, IS_TRUE("sum(k) = 1 FROM t"));
}

/* Background work finds its object in one version of the catalog, and acts in a later one. */
static void work_for_a_dropped_role_or_database_is_refused(void **state)
{
    Pair *pair = *state;
    OwnSession worker = {0};
    Ctx ctx = {0};

    run(&pair->leader, "CREATE ROLE stays; CREATE ROLE goes");
    run(&pair->leader, "CREATE DATABASE gone");
    assert_int_equal(own_session_open(&ctx, pair->replica.node, STR("postgres"), STR("gone"),
                                      STR("test"), &(SessionSink){0}, &worker),
                     OK);
    Catalog *catalog = session_catalog(worker.session);
    Oid stays = catalog_role(catalog, STR("stays"))->object.oid;
    Oid goes = catalog_role(catalog, STR("goes"))->object.oid;

    run(&pair->leader, "DROP ROLE goes");
    run(&pair->leader, "DROP DATABASE gone");
    catalog_refresh(catalog);
    assert_int_equal(session_become(worker.session, goes), E_UNDEFINED_OBJECT);
    error_clear(session_ctx(worker.session));
    assert_int_equal(session_become(worker.session, stays), E_INVALID_CATALOG_NAME);
    session_close(worker.session);
    expect_after_recovery(pair, IS_TRUE("count(*) = 0 FROM pg_database WHERE datname = 'gone'"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(two_loads_in_one_transaction_are_both_recovered, open_pair),
        cmocka_unit_test_setup(replica_snapshot_outlives_delete_load_and_truncate, open_pair),
        cmocka_unit_test_setup(recovery_completes_a_drop, open_pair),
        cmocka_unit_test_setup(unconfirmed_commit_leaves_no_trace, open_pair),
        cmocka_unit_test_setup(work_for_a_dropped_role_or_database_is_refused, open_pair),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
