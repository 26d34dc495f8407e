// SPDX-License-Identifier: Apache-2.0
//
// Rules of access without a network: addresses of both families, masks, quotes, groups. How a
// server answers by them: tests/server/auth_test.py. One process, one thread.
#include "server/hba.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define RULES                                                             \
    "# comment\n"                                                         \
    "local all all trust\n"                                               \
    "host \"all\" all 0.0.0.0/0 reject # a database of that name\n"       \
    "host a, b,c \"+staff\" 10.1.0.0/16 \\\n"                             \
    "    trust\n"                                                         \
    "hostssl a +staff 10.1.0.0 255.255.0.0 cert clientcert=verify-full\n" \
    "host all ann 192.168.1.77/30 scram-sha-256\n"                        \
    "host samerole all 0.0.0.0/0 trust\n"                                 \
    "host all all fe80::/10 md5\n"                                        \
    "hostnossl all all ::1/128 trust\n"

static bool is_staff(void *arg, Str role)
{
    (void)arg;
    return str_is(role, "staff");
}

static HbaMethod ask(const Hba *hba, const char *address, bool encrypted, const char *database,
                     const char *user)
{
    struct sockaddr_storage storage = {0};

    if (address && uv_ip4_addr(address, 1, (struct sockaddr_in *)&storage) != 0)
        assert_int_equal(uv_ip6_addr(address, 1, (struct sockaddr_in6 *)&storage), 0);
    HbaClient client = {.address = address ? (const struct sockaddr *)&storage : NULL,
                        .encrypted = encrypted,
                        .database = str_from(database),
                        .user = str_from(user),
                        .is_member = is_staff};
    return hba_find(hba, &client).method;
}

static void test_first_match_counts(void **state)
{
    Scope *scope = scope_open(NULL, "test");
    Hba *hba;
    Ctx ctx;

    (void)state;
    ctx_init(&ctx);
    assert_int_equal(hba_parse(&ctx, scope, STR(RULES), &hba), OK);
    assert_int_equal(ask(hba, NULL, false, "x", "ann"), HBA_TRUST);
    assert_int_equal(ask(hba, "1.2.3.4", false, "all", "ann"), HBA_REJECT);
    assert_int_equal(ask(hba, "10.1.2.3", false, "b", "+staff"), HBA_TRUST);
    assert_int_equal(ask(hba, "10.1.2.3", false, "b", "ann"), HBA_NONE);
    assert_int_equal(ask(hba, "192.168.1.76", false, "x", "ann"), HBA_SCRAM);
    assert_int_equal(ask(hba, "::ffff:192.168.1.79", false, "x", "ann"), HBA_SCRAM);
    assert_int_equal(ask(hba, "192.168.1.80", false, "x", "ann"), HBA_NONE);
    assert_int_equal(ask(hba, "8.8.8.8", false, "staff", "bea"), HBA_TRUST);
    assert_int_equal(ask(hba, "febf::1", true, "x", "bea"), HBA_MD5);
    assert_int_equal(ask(hba, "fec0::1", true, "x", "bea"), HBA_NONE);
    assert_int_equal(ask(hba, "::1", false, "x", "bea"), HBA_TRUST);
    assert_int_equal(ask(hba, "::1", true, "x", "bea"), HBA_NONE);
    ctx_free(&ctx);
    scope_close(scope);
}

static void test_errors_name_their_line(void **state)
{
    Scope *scope = scope_open(NULL, "test");
    Hba *hba;
    Ctx ctx;

    (void)state;
    ctx_init(&ctx);
    assert_int_equal(
        hba_parse(&ctx, scope, STR("local all all \\\n trust\n\nhost all all all cert\n"), &hba),
        E_CONFIG_FILE);
    assert_non_null(strstr(ctx.error.detail, "Line 4"));
    ctx_free(&ctx);
    scope_close(scope);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_first_match_counts),
                                       cmocka_unit_test(test_errors_name_their_line)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
