// SPDX-License-Identifier: Apache-2.0
//
// The largest cluster: its member table and its sets fit their formats, and its policies share the
// ids of sets.
#include "shard/balance/set_ids.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "shard/balance/planner.h"

static const ShardPolicy single = {.replicas = 1}, triple = {.replicas = 3};
static const ShardPolicy logs = {.replicas = 3, .is_log = true};

static SetTable table;
static DataNodes nodes;

static void start_cluster(uint32_t size)
{
    table = (SetTable){0};
    for (nodes.count = 0; nodes.count < size; nodes.count++)
        nodes.nodes[nodes.count] = (DataNode){nodes.count + 1, "eu", "", true};
}

/* Returns how many sets the policy has gained. */
static uint32_t settle(const ShardPolicy *policy, uint32_t protocol)
{
    SetId before = table.last;

    while (planner_step(&table, policy, &nodes, set_ids_allow(&table, policy, protocol), true)) {
    }
    return table.last - before;
}

/* Returns how many further policies have got a set. */
static uint32_t exhaust(uint32_t protocol)
{
    ShardPolicy policy = single;

    for (uint32_t count = 0;; count++) {
        snprintf(policy.regions, sizeof policy.regions, "eu other%u", count);
        if (set_ids_are_exhausted(&table, &policy, protocol))
            return count;
        assert_true(settle(&policy, protocol) > 0);
    }
}

static void the_largest_cluster_has_logs_and_room_for_more_policies(void **state UNUSED)
{
    static SetTable read;
    StrBuf bytes = {0};

    start_cluster(MEMBERS_MAX);
    assert_int_equal(settle(&triple, PROTOCOL_NEWEST), MEMBERS_MAX);
    assert_int_equal(settle(&logs, PROTOCOL_NEWEST), MEMBERS_MAX);
    assert_int_equal(settle(&single, PROTOCOL_NEWEST), 63); /* of the other 125 */
    assert_true(exhaust(PROTOCOL_NEWEST) > SET_IDS_RESERVED);
    assert_int_equal(table.last, SETS_MAX - 1);
    assert_false(set_ids_are_exhausted(&table, &single, PROTOCOL_NEWEST));
    set_table_encode(&bytes, &table);
    ByteReader reader = {.rest = strbuf_str(&bytes)};
    set_table_decode(&reader, &read);
    assert_false(reader.bad);
    assert_int_equal(read.last, table.last);
    strbuf_free(&bytes);
}

static void logs_give_way_to_shards(void **state UNUSED)
{
    start_cluster(0);
    for (NodeId id = 1; id <= MEMBERS_MAX; id++) {
        nodes.nodes[nodes.count++] = (DataNode){id, "eu", "", true};
        assert_int_equal(settle(&single, PROTOCOL_NEWEST), 1);
        assert_int_equal(settle(&triple, PROTOCOL_NEWEST), 1);
        assert_int_equal(settle(&logs, PROTOCOL_NEWEST), id <= 2 * MEMBERS_MAX / 3);
    }
    assert_true(exhaust(PROTOCOL_NEWEST) > SET_IDS_RESERVED);
}

static void an_unfinished_upgrade_keeps_the_old_limits(void **state UNUSED)
{
    assert_int_equal(members_limit(PROTOCOL_RELEASE_0_2), 32);
    assert_int_equal(members_limit(PROTOCOL_NEWEST), 64);
    start_cluster(32);
    assert_int_equal(settle(&triple, PROTOCOL_RELEASE_0_2), 32);
    exhaust(PROTOCOL_RELEASE_0_2);
    assert_int_equal(table.last, 127);
}

static void the_largest_member_table_is_read_back(void **state UNUSED)
{
    static MemberTable written = {.last_id = MEMBERS_MAX}, read;
    StrBuf bytes = {0};

    for (NodeId id = 1; id <= MEMBERS_MAX; id++)
        written.members[written.count++] = (Member){.id = id, .is_voter = id <= 3};
    members_encode(&bytes, &written);
    ByteReader reader = {.rest = strbuf_str(&bytes)};
    members_decode(&reader, &read);
    assert_false(reader.bad);
    assert_int_equal(read.count, MEMBERS_MAX);
    strbuf_free(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_largest_cluster_has_logs_and_room_for_more_policies),
        cmocka_unit_test(logs_give_way_to_shards),
        cmocka_unit_test(an_unfinished_upgrade_keeps_the_old_limits),
        cmocka_unit_test(the_largest_member_table_is_read_back),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
