// SPDX-License-Identifier: Apache-2.0
//
// SCRAM against the example of RFC 7677, section 3. What clients may do wrong: tests/server.
// One process, one thread.
#include "server/scram.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SALT "W22ZaJ0SNY7soEsUEjb6gQ=="

static Str key_str(const uint8_t *key)
{
    return (Str){(const char *)key, SHA256_BYTES};
}

static void fill_secret(Ctx *ctx, Scope *scope, Str password, ScramSecret *out)
{
    uint8_t salted[SHA256_BYTES], client_key[SHA256_BYTES], digest[DIGEST_BYTES_MAX];
    size_t length;

    out->iterations = 4096;
    assert_true(crypto_base64_decode(scope, STR(SALT), &out->salt));
    assert_int_equal(crypto_pbkdf2_sha256(ctx, password, out->salt, 4096, salted), OK);
    assert_int_equal(crypto_hmac_sha256(ctx, key_str(salted), STR("Client Key"), client_key), OK);
    assert_int_equal(crypto_hmac_sha256(ctx, key_str(salted), STR("Server Key"), out->server_key),
                     OK);
    assert_int_equal(crypto_digest(ctx, DIGEST_SHA256, key_str(client_key), digest, &length), OK);
    memcpy(out->stored_key, digest, SHA256_BYTES);
}

static void finish(Str password, bool doomed, bool expected)
{
    Scope *scope = scope_open(NULL, "test");
    Scram scram = {
        .scope = scope,
        .doomed = doomed,
        .header = STR("n,,"),
        .client_first = STR("n=user,r=rOprNGfwEbeRWgbNEkqO"),
        .server_first =
            STR("r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=" SALT ",i=4096"),
        .nonce = STR("rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"),
    };
    bool proved = !expected;
    Str answer;
    Ctx ctx;

    ctx_init(&ctx);
    fill_secret(&ctx, scope, password, &scram.secret);
    assert_int_equal(scram_finish(&ctx, &scram,
                                  STR("c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
                                      "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="),
                                  &answer, &proved),
                     OK);
    assert_int_equal(proved, expected);
    if (expected)
        assert_true(str_is(answer, "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));
    ctx_free(&ctx);
    scope_close(scope);
}

static void test_example_of_the_rfc(void **state)
{
    (void)state;
    finish(STR("pencil"), false, true);
}

static void test_another_password(void **state)
{
    (void)state;
    finish(STR("pencils"), false, false);
}

static void test_doomed_with_the_right_proof(void **state)
{
    (void)state;
    finish(STR("pencil"), true, false);
}

/* What is made can be read; what is broken is none. */
static void test_verifiers(void **state)
{
    static const char *const broken[] = {
        "",
        "SCRAM-SHA-256$",
        "SCRAM-SHA-256$0:c2FsdA==$AAAA:AAAA",
        "SCRAM-SHA-256$4096:c2FsdA==$AAAA:AAAA",
        "SCRAM-SHA-256$4096:",
        "md5d41d8cd98f00b204e9800998ecf8427e",
    };
    Scope *scope = scope_open(NULL, "test");
    ScramSecret secret;
    Str made;
    Ctx ctx;

    (void)state;
    ctx_init(&ctx);
    assert_int_equal(password_make(&ctx, scope, STR("secret"), &made), OK);
    assert_true(password_parse(scope, made, &secret));
    assert_int_equal(secret.iterations, SCRAM_ITERATIONS);
    assert_int_equal(secret.salt.len, SCRAM_SALT_BYTES);
    for (size_t i = 0; i < ARRAY_COUNT(broken); i++)
        assert_false(password_parse(scope, str_from(broken[i]), &secret));
    assert_int_equal(password_accept(&ctx, scope, str_from(broken[5]), &made), OK);
    assert_true(str_is(made, broken[5])); /* an MD5 verifier is kept as it is */
    ctx_free(&ctx);
    scope_close(scope);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_example_of_the_rfc),
        cmocka_unit_test(test_another_password),
        cmocka_unit_test(test_doomed_with_the_right_proof),
        cmocka_unit_test(test_verifiers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
