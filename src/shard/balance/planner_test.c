// SPDX-License-Identifier: Apache-2.0
//
// Properties of the planner over seeded histories of nodes that join and leave: it ends, spreads
// replicas and leaders, keeps to regions, and moves no more shards than a new set gets.
#include "shard/balance/planner.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/hash.h"

static void settle(SetTable *table, const ShardPolicy *policy, const DataNodes *nodes)
{
    for (uint32_t steps = 0; planner_step(table, policy, nodes, true, true); steps++)
        assert_true(steps < 1000);
    for (SetId id = 1; id <= table->last; id++) {
        table->sets[id].founded_ts = 1;
        if (table->sets[id].phase == SET_FOUNDING)
            table->sets[id].phase = SET_READY;
    }
}

static void expect_spread(const SetTable *table, const DataNodes *nodes)
{
    for (uint32_t i = 0; i < nodes->count; i++) {
        uint32_t leads = 0;
        for (SetId id = 1; id <= table->last; id++)
            leads += table->sets[id].members.ids[0] == nodes->nodes[i].id;
        assert_in_range(leads, table->last / nodes->count,
                        (table->last + nodes->count - 1) / nodes->count);
    }
    for (SetId id = 1; id <= table->last; id++) {
        uint32_t zones = 0;
        for (uint32_t i = 0; i < nodes->count; i++)
            zones |= (uint32_t)node_list_has(&table->sets[id].members, nodes->nodes[i].id)
                     << (nodes->nodes[i].zone[0] - 'a');
        assert_int_equal(zones, 7);
    }
}

static void replicas_spread_over_zones_and_leaders_over_nodes(void **state UNUSED)
{
    static const char *const zones[] = {"a", "b", "c"};
    static const ShardPolicy policy = {.replicas = 3};

    for (uint64_t seed = 1; seed <= 100; seed++) {
        DataNodes nodes = {.count = 3,
                           .nodes = {{1, "", "a", true}, {2, "", "b", true}, {3, "", "c", true}}};
        SetTable table = {0};
        for (NodeId id = 4; id < 20; id++) {
            uint64_t random = hash_u64(seed << 8 | id);
            if (nodes.count > 3 && random % 3 == 0) {
                uint64_t at = 3 + (random >> 8) % (nodes.count - 3);
                nodes.nodes[at] = nodes.nodes[--nodes.count];
            } else {
                nodes.nodes[nodes.count++] = (DataNode){id, "", zones[(random >> 8) % 3], true};
            }
            settle(&table, &policy, &nodes);
            expect_spread(&table, &nodes);
        }
    }
}

static void sets_keep_to_their_regions(void **state UNUSED)
{
    static const ShardPolicy policy = {.replicas = 3, .regions = "eu us"};
    DataNodes nodes = {
        .count = 4,
        .nodes = {{1, "us", "", true}, {2, "e", "", true}, {3, "eu", "", true}, {4, "", "", true}}};
    SetTable table = {0};

    settle(&table, &policy, &nodes);
    assert_int_equal(table.last, 1);
    assert_int_equal(table.sets[1].members.count, 2); /* fewer copies rather than one elsewhere */
    assert_int_equal(table.sets[1].members.ids[0], 3);
    assert_int_equal(table.sets[1].members.ids[1], 1);
}

static void a_new_set_takes_only_its_share(void **state UNUSED)
{
    for (uint32_t shards = 1; shards <= 100; shards++) {
        ShardSpec spec = {.shards = shards, .policy.replicas = 1};
        SetId before[SHARDS_MAX] = {0}, after[SHARDS_MAX];
        SetTable table = {0};
        for (table.last = 1; table.last <= 12; table.last++) {
            uint32_t loads[SETS_MAX] = {0};
            table.sets[table.last] = (SetInfo){.policy = spec.policy, .phase = SET_READY};
            assert_int_equal(planner_assign(&table, &spec, after), shards);
            for (uint32_t i = 0; i < shards; i++) {
                assert_true(after[i] == before[i] || after[i] == table.last);
                loads[before[i] = after[i]]++;
            }
            for (SetId id = 1; id <= table.last; id++)
                assert_in_range(loads[id], shards / table.last,
                                (shards + table.last - 1) / table.last);
        }
    }
}

static void a_retired_id_is_used_again_as_the_youngest_set(void **state UNUSED)
{
    ShardSpec spec = {.shards = 12, .policy.replicas = 1};
    DataNodes nodes = {.count = 3,
                       .nodes = {{1, "", "", true}, {2, "", "", true}, {3, "", "", true}}};
    SetId before[SHARDS_MAX], after[SHARDS_MAX];
    SetTable table = {0};

    settle(&table, &spec.policy, &nodes);
    table.sets[1].phase = SET_RETIRED;
    table.version++;
    planner_assign(&table, &spec, before);
    settle(&table, &spec.policy, &nodes);
    assert_int_equal(table.last, 3);
    assert_int_equal(table.sets[1].incarnation, 1);
    planner_assign(&table, &spec, after);
    for (uint32_t i = 0; i < spec.shards; i++)
        assert_true(before[i] != 1 && (after[i] == before[i] || after[i] == 1));
}

static void a_set_without_a_quorum_keeps_its_members(void **state UNUSED)
{
    static const ShardPolicy policy = {.replicas = 1};
    DataNodes nodes = {.count = 2, .nodes = {{1, "", "", true}, {2, "", "", true}}};
    SetTable table = {0};

    settle(&table, &policy, &nodes);
    nodes.count = 1;
    nodes.is_stuck[2] = true;
    settle(&table, &policy, &nodes);
    assert_int_equal(table.sets[2].members.ids[0], 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(replicas_spread_over_zones_and_leaders_over_nodes),
        cmocka_unit_test(sets_keep_to_their_regions),
        cmocka_unit_test(a_new_set_takes_only_its_share),
        cmocka_unit_test(a_retired_id_is_used_again_as_the_youngest_set),
        cmocka_unit_test(a_set_without_a_quorum_keeps_its_members),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
