// SPDX-License-Identifier: Apache-2.0
//
//
// Properties of placement on seeded random member tables.
#include "cluster/placement.h"
#include "os/random.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { LEADER = 1, NODES_MAX = 9, ZONES = 4, SEEDS = 5000 };

typedef struct Case {
    MemberTable table;
    Health by_id[NODES_MAX + 1];
} Case;

static void generate(Case *out, uint64_t seed, bool is_healthy)
{
    Random random;

    random_seed(&random, seed);
    *out = (Case){.table.count = 1 + random_below(&random, NODES_MAX)};
    out->table.replication_factor = 1 + random_below(&random, 5);
    for (NodeId id = 1; id <= out->table.count; id++) {
        Member *member = &out->table.members[id - 1];
        uint64_t trouble = is_healthy ? UINT64_MAX : random_below(&random, 12);

        member->id = id;
        member->is_voter = id == LEADER || random_below(&random, 2);
        member->profile.zone[0] = (char)('a' + random_below(&random, ZONES));
        member->profile.read_only = trouble == HEALTH_GOOD;
        member->is_draining = trouble == HEALTH_GOOD + 1;
        member->is_leaving = trouble == HEALTH_GOOD + 2;
        out->by_id[id] = id == LEADER ? HEALTH_GOOD : (Health)MIN(trouble, HEALTH_GOOD);
    }
}

static bool has_quorum(const Case *test)
{
    int margin = 0;

    for (uint32_t i = 0; i < test->table.count; i++) {
        if (test->table.members[i].is_voter)
            margin += test->by_id[test->table.members[i].id] >= HEALTH_BEHIND ? 1 : -1;
    }
    return margin > 0;
}

static void converge(Case *test)
{
    for (int steps = 0;; steps++) {
        MemberTable before = test->table;
        Health health[MEMBERS_MAX];
        int changes = 0;

        assert_in_range(steps, 0, 3 * NODES_MAX);
        for (uint32_t i = 0; i < before.count; i++)
            health[i] = test->by_id[before.members[i].id];
        if (!placement_step(&test->table, health, LEADER))
            return;
        for (uint32_t i = 0; i < before.count; i++) {
            const Member *was = &before.members[i], *is = members_find(&test->table, was->id);

            if (is && is->is_voter == was->is_voter)
                continue;
            changes++;
            assert_int_not_equal(was->id, LEADER);
            assert_true(is || was->is_leaving);
            if (is && is->is_voter)
                assert_true(placement_is_eligible(is) && health[i] == HEALTH_GOOD);
        }
        assert_int_equal(changes, 1);
        assert_true(has_quorum(test));
    }
}

static void steps_change_one_seat_keep_the_quorum_and_end(void **state)
{
    Case test;

    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        generate(&test, seed, false);
        if (has_quorum(&test))
            converge(&test);
    }
}

static void healthy_voters_cover_as_many_zones_as_possible(void **state)
{
    Case test;

    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        unsigned zones = 0, covered = 0;

        generate(&test, seed, true);
        converge(&test);
        for (uint32_t i = 0; i < test.table.count; i++) {
            unsigned zone = 1U << (test.table.members[i].profile.zone[0] - 'a');

            zones |= zone;
            covered |= test.table.members[i].is_voter ? zone : 0;
        }
        int voters = (int)members_count_voters(&test.table);
        assert_int_equal(voters, MIN(test.table.count, test.table.replication_factor));
        assert_int_equal(__builtin_popcount(covered), MIN(voters, __builtin_popcount(zones)));
    }
}

static void a_replacement_may_fail_at_any_step(void **state)
{
    enum { GONE = 3, SPARE = 4 };

    (void)state;
    for (Health gone = HEALTH_LOST; gone <= HEALTH_DOWN; gone++) {
        Case test = {.table = {.count = SPARE, .replication_factor = 3},
                     .by_id = {[LEADER] = HEALTH_GOOD, HEALTH_GOOD, gone, HEALTH_DOWN}};

        for (NodeId id = 1; id <= SPARE; id++)
            test.table.members[id - 1] = (Member){
                .id = id, .is_voter = id != SPARE, .is_leaving = id == GONE && gone == HEALTH_DOWN};
        for (bool has_changed = true; has_changed;) {
            Health health[MEMBERS_MAX];

            for (uint32_t i = 0; i < test.table.count; i++) /* the spare's failure is not known */
                health[i] = test.table.members[i].id == GONE ? gone : HEALTH_GOOD;
            has_changed = placement_step(&test.table, health, LEADER);
            assert_true(has_quorum(&test));
        }
        assert_true(members_find(&test.table, SPARE)->is_voter);
        assert_int_equal(members_count_voters(&test.table), 3);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(steps_change_one_seat_keep_the_quorum_and_end),
        cmocka_unit_test(healthy_voters_cover_as_many_zones_as_possible),
        cmocka_unit_test(a_replacement_may_fail_at_any_step),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
