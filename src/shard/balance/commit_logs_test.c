// SPDX-License-Identifier: Apache-2.0
//
// Which commit logs are wanted, which sets they serve, and how the set table stores them.
#include "shard/balance/commit_logs.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const DataNodes nodes = {.count = 5,
                                .nodes = {{1, "eu", "a", true},
                                          {2, "eu", "b", true},
                                          {3, "eu", "c", true},
                                          {4, "us", "a", true},
                                          {5, "us", "b", true}}};

static const SetTable table = {
    .last = 6,
    .sets = {[1] = {.policy = {.replicas = 1, .regions = "eu"}, .members.count = 1},
             [2] = {.policy = {.replicas = 5, .regions = "eu"}, .members.count = 5},
             [3] = {.policy = {.replicas = 1, .regions = "us"}, .members.count = 1},
             [4] = {.policy = {.replicas = 1, .regions = "us"}, .members.count = 1},
             [5] = {.policy = {.replicas = 1, .regions = "eu"}, .members.count = 1},
             [6] = {.policy = {.replicas = 3, .regions = "eu", .is_log = true},
                    .phase = SET_READY,
                    .members.count = 3}}};

static void logs_are_wanted_for_several_sets_on_three_nodes(void **state UNUSED)
{
    bool is_used[SETS_MAX] = {[1] = true, [3] = true, [4] = true};
    ShardPolicy policy;

    assert_false(commit_logs_wanted(&table, is_used, 1, &nodes, &policy));
    assert_false(commit_logs_wanted(&table, is_used, 3, &nodes, &policy));
    is_used[5] = true;
    assert_true(commit_logs_wanted(&table, is_used, 1, &nodes, &policy));
    assert_true(shard_policy_equal(&policy, &table.sets[6].policy));
    is_used[2] = true;
    assert_true(commit_logs_wanted(&table, is_used, 1, &nodes, &policy));
    assert_int_equal(policy.replicas, 5);
}

static void a_log_serves_sets_of_its_regions_that_it_outlasts(void **state UNUSED)
{
    SetInfo log = table.sets[6];

    assert_true(commit_log_serves(&log, &table.sets[1]));
    assert_false(commit_log_serves(&log, &table.sets[2]));
    assert_false(commit_log_serves(&log, &table.sets[3]));
    log.phase = SET_RETIRING;
    assert_false(commit_log_serves(&log, &table.sets[1]));
}

static void only_a_table_with_logs_has_the_new_format(void **state UNUSED)
{
    static SetTable written, read;

    for (int has_log = 0; has_log < 2; has_log++) {
        StrBuf bytes = {0};

        written.last = 1;
        written.sets[1].policy = (ShardPolicy){.replicas = 3, .is_log = has_log};
        set_table_encode(&bytes, &written);
        ByteReader reader = {.rest = strbuf_str(&bytes)};
        assert_int_equal(bytes.ptr[0], has_log ? 5 : 4);
        set_table_decode(&reader, &read);
        assert_false(reader.bad);
        assert_true(shard_policy_equal(&read.sets[1].policy, &written.sets[1].policy));
        strbuf_free(&bytes);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(logs_are_wanted_for_several_sets_on_three_nodes),
        cmocka_unit_test(a_log_serves_sets_of_its_regions_that_it_outlasts),
        cmocka_unit_test(only_a_table_with_logs_has_the_new_format),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
