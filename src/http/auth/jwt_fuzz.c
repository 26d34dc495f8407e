// SPDX-License-Identifier: Apache-2.0
//
// Fuzzes tokens and key sets. The input has four lines: a header, claims and a signature, which are
// encoded here so that mutations reach the JSON, and a key set. It is also tried as a token itself.
#include "http/auth/jwt.h"
#include "http/text.h"
#include "os/crypto.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count);

static void put_base64url(StrBuf *out, Str bytes)
{
    size_t at = out->len;

    crypto_base64_append(out, bytes);
    while (out->len > at && out->ptr[out->len - 1] == '=')
        out->len--;
    for (; at < out->len; at++) {
        if (out->ptr[at] == '+' || out->ptr[at] == '/')
            out->ptr[at] = out->ptr[at] == '+' ? '-' : '_';
    }
}

static void check(Ctx *ctx, Scope *scope, Str token, Str key_set)
{
    int64_t until_s;
    JwtKeys *keys;
    Jwt jwt;

    error_clear(ctx);
    if (jwt_parse(ctx, scope, token, &jwt) != OK)
        return;
    if (jwt_check_claims(ctx, &jwt, &(JwtParties){STR("i"), STR("a"), STR("aud")}, 1000,
                         &until_s) == OK)
        ASSERT(until_s >= 1000);
    error_clear(ctx);
    ASSERT(jwt_map_role(&jwt, STR("realm.roles"), STR("x=one, *=two")).len == 3 ||
           jwt_omits_claim(&jwt, STR("realm.roles")));
    if (jwt_read_keys(ctx, scope, key_set, &keys) == OK && jwt_is_signed(keys, &jwt))
        ASSERT(jwt_has_key(keys, &jwt));
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t count)
{
    Scope *scope = scope_open(NULL, "fuzz");
    Str all = str_make((const char *)bytes, count), rest = all;
    StrBuf *token = http_buffer(scope);
    Ctx ctx;

    ctx_init(&ctx);
    for (int part = 0; part < 3; part++) {
        strbuf_append_c(token, part ? "." : "");
        put_base64url(token, http_split(&rest, '\n'));
    }
    check(&ctx, scope, strbuf_str(token), rest);
    check(&ctx, scope, all, rest);
    ctx_free(&ctx);
    scope_close(scope);
    return 0;
}
