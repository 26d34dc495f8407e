// SPDX-License-Identifier: Apache-2.0
//
// Two ends of a cluster link, connected through buffers.
#include "os/tls.h"

#include <setjmp.h>

#include <cmocka.h>

/* Delivers and empties `sent`; the receiver's own output goes to `answer`. */
static void deliver(Tls *to, StrBuf *sent, StrBuf *plain, StrBuf *answer)
{
    Ctx ctx = {0};

    assert_int_equal(tls_receive(&ctx, to, strbuf_str(sent), plain, answer), OK);
    strbuf_clear(sent);
}

static void check_key_updates(bool is_answered)
{
    /* A record adds a header, a type and a tag (RFC 8446, section 5.2); a KeyUpdate has 5 bytes. */
    enum { OVERHEAD = 5 + 1 + 16, KEY_UPDATE = OVERHEAD + 5 };
    StrBuf up = {0}, down = {0}, plain = {0};
    TlsContext *context;
    Ctx ctx = {0};

    assert_int_equal(tls_peer_context_new(&ctx, &(TlsOptions){0}, STR("a secret"), &context), OK);
    Tls *client = tls_connect(context), *server = tls_new(context);
    for (int round = 0; round < 3; round++) {
        deliver(client, &down, &plain, &up);
        deliver(server, &up, &plain, &down);
    }
    tls_limit_records(client, 3);
    for (int i = 0; i < 10; i++) {
        tls_send(client, STR("a"), &up);
        assert_int_equal(up.len, 1 + OVERHEAD + (i > 0 && i % 3 == 0 ? KEY_UPDATE : 0));
        deliver(server, &up, &plain, &down);
        assert_true(tls_is_open(client) && tls_is_open(server));
        if (!is_answered)
            continue;
        tls_send(server, STR("b"), &down);
        deliver(client, &down, &plain, &up);
    }
    assert_string_equal(strbuf_c(&plain), is_answered ? "abababababababababab" : "aaaaaaaaaa");
    tls_free(client);
    tls_free(server);
    tls_context_unref(context);
    strbuf_free(&up);
    strbuf_free(&down);
    strbuf_free(&plain);
}

static void keys_are_replaced_after_many_records(void **state UNUSED)
{
    check_key_updates(true);
}

static void keys_are_replaced_while_the_peer_is_silent(void **state UNUSED)
{
    check_key_updates(false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_are_replaced_after_many_records),
        cmocka_unit_test(keys_are_replaced_while_the_peer_is_silent),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
