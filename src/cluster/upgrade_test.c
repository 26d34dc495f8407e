// SPDX-License-Identifier: Apache-2.0
//
// Which peers are admitted, when an upgrade can be finalized, and the protocol of a stored table.
#include "base/memory.h"
#include "cluster/cluster_int.h"

#include <setjmp.h>

#include <cmocka.h>

static void peers_must_speak_the_active_protocol(void **state UNUSED)
{
    static const struct {
        uint8_t active;
        ProtocolRange own, offered;
        uint8_t callers_active;
        bool is_admitted;
    } cases[] = {
        {18, {18, 18}, {5, 18}, 18, true},  /* release 0.2.0, finalized */
        {18, {18, 18}, {5, 18}, 17, false}, /* not finalized */
        {18, {18, 18}, {5, 18}, 5, false},   {0, {18, 18}, {5, 18}, 17, false},
        {18, {18, 18}, {5, 18}, 0, true}, /* it joins */
        {18, {18, 18}, {5, 17}, 0, false},   {18, {18, 18}, {18, 19}, 18, true},
        {18, {18, 18}, {18, 19}, 19, false}, {19, {18, 19}, {18, 18}, 18, false},
        {19, {18, 19}, {18, 19}, 18, true}, /* it has not yet applied the finalization */
    };
    Cluster *cluster = mem_alloc_zero(sizeof *cluster);

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        Hello hello = {.protocols = cases[i].offered, .protocol = cases[i].callers_active};

        cluster->protocol = cases[i].active;
        cluster->self.profile.protocols = cases[i].own;
        char *conflict = upgrade_find_conflict(cluster, &hello);
        assert_int_equal(conflict == NULL, cases[i].is_admitted);
        mem_free(conflict);
    }
    mem_free(cluster);
}

static void finalizing_needs_every_member(void **state UNUSED)
{
    MemberTable table = {.count = 2,
                         .members = {{.id = 1, .profile.protocols = {18, 19}},
                                     {.id = 2, .profile.protocols = {5, 18}}}};
    Ctx ctx;

    ctx_init(&ctx);
    assert_int_equal(upgrade_check_finalize(&ctx, &table), E_NOT_IN_PREREQUISITE_STATE);
    error_clear(&ctx);
    table.members[1].profile.protocols = (ProtocolRange){18, 19};
    assert_int_equal(upgrade_check_finalize(&ctx, &table), OK);
    ctx_free(&ctx);
}

static void a_stored_protocol_is_raised_to_18(void **state UNUSED)
{
    static const uint8_t cases[][2] = {{5, 18}, {17, 18}, {18, 18}, {19, 19}};

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        MemberTable table = {.last_id = 1,
                             .protocol = cases[i][0],
                             .count = 1,
                             .members = {{.id = 1, .is_voter = true}}};
        StrBuf bytes = {0};

        members_encode(&bytes, &table);
        ByteReader reader = {.rest = strbuf_str(&bytes)};
        members_decode(&reader, &table);
        assert_false(reader.bad);
        assert_int_equal(table.protocol, cases[i][1]);
        strbuf_free(&bytes);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(peers_must_speak_the_active_protocol),
        cmocka_unit_test(finalizing_needs_every_member),
        cmocka_unit_test(a_stored_protocol_is_raised_to_18),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
