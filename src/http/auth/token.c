// SPDX-License-Identifier: Apache-2.0
//
// The proof is built like SCRAM's (RFC 5802): ClientKey XOR HMAC(StoredKey, claims). A node
// recovers ClientKey and compares its digest with StoredKey. See token.h.
#include "http/auth/token.h"

#include "catalog/password.h"
#include "http/auth/provider.h"
#include "http/lookup.h"
#include "http/text.h"
#include "os/clock.h"
#include "os/random.h"
#include "types/unicode.h"

/* Users can store verifiers of any cost, and the key is derived on an event loop. */
#define ITERATIONS_MAX 65536
#define NONCE_BYTES    12
#define CLOCK_SKEW_S   300

static int64_t now_s(void)
{
    return clock_wall_us() / 1000000;
}

static int64_t expiry_of_new_token(const HttpLoop *loop)
{
    return now_s() + http_setting(loop, SETTING_HTTP_TOKEN_LIFETIME) / 1000;
}

static Status invalid(Ctx *ctx)
{
    return error_raise(ctx, E_INVALID_PASSWORD, "the token is invalid, expired or revoked");
}

static Str key_bytes(const uint8_t *key)
{
    return str_make((const char *)key, SHA256_BYTES);
}

/* Turns the client key into the proof, and back. */
static Status mask(Ctx *ctx, const ScramSecret *secret, Str claims, uint8_t *key)
{
    uint8_t pad[SHA256_BYTES] = {0};
    Status st = crypto_hmac_sha256(ctx, key_bytes(secret->stored_key), claims, pad);

    for (size_t i = 0; i < SHA256_BYTES; i++)
        key[i] ^= pad[i];
    return st;
}

static bool is_client_key(Ctx *ctx, const ScramSecret *secret, const uint8_t *key)
{
    uint8_t digest[DIGEST_BYTES_MAX];
    size_t length;

    return crypto_digest(ctx, DIGEST_SHA256, key_bytes(key), digest, &length) == OK &&
           crypto_equal(digest, secret->stored_key, SHA256_BYTES);
}

static bool take_name(Scope *scope, Str *rest, Str *out)
{
    size_t bad_at;

    return http_unhex(scope, http_split(rest, '.'), out) && out->len &&
           out->len <= NAME_BYTES_MAX && str_utf8_valid(*out, &bad_at);
}

Status token_parse(Ctx *ctx, Scope *scope, Str text, Token *out)
{
    Str rest = text, id = out->id = http_split(&rest, '.'), nonce;

    if (!http_parse_count(http_split(&id, '-'), &out->expires_s) ||
        !http_unhex(scope, id, &nonce) || nonce.len != NONCE_BYTES ||
        !take_name(scope, &rest, &out->user) || !take_name(scope, &rest, &out->database) ||
        !http_unhex(scope, rest, &out->proof) || out->proof.len != SHA256_BYTES)
        return invalid(ctx);
    out->claims = str_make(text.ptr, text.len - rest.len);
    return OK;
}

Status token_issue(Ctx *ctx, Scope *scope, HttpLoop *loop, Str user, Str password, Str database,
                   Str *out)
{
    Status st = OK;
    TokenRole role = node_token_role(http_node(loop), scope, user, STR(""));
    uint8_t salted[SHA256_BYTES], key[SHA256_BYTES];
    char nonce[NONCE_BYTES];
    ScramSecret secret;

    /* An unknown user takes as long as a wrong password, and no key has a digest of zeros. */
    if (!password_parse(scope, role.verifier, &secret) || secret.iterations > ITERATIONS_MAX ||
        role.valid_until < now_s())
        secret = (ScramSecret){.iterations = SCRAM_ITERATIONS, .salt = STR("no role has this")};
    TRY(crypto_pbkdf2_sha256(ctx, unicode_prepare_password(scope, password), secret.salt,
                             secret.iterations, salted));
    TRY(crypto_hmac_sha256(ctx, key_bytes(salted), STR("Client Key"), key));
    if (!is_client_key(ctx, &secret, key)) {
        error_raise(ctx, E_INVALID_PASSWORD, "password authentication failed for user \"%.*s\"",
                    (int)user.len, user.ptr);
        error_hint(ctx,
                   "HTTP always needs a role with a password: ALTER ROLE name PASSWORD '...'.");
        return E_INVALID_PASSWORD;
    }
    TRY(random_entropy(ctx, nonce, sizeof nonce));
    const char *claims = scope_printf(scope, "%lld-%s.%s.%s.", (long long)expiry_of_new_token(loop),
                                      http_hex(scope, str_make(nonce, sizeof nonce)),
                                      http_hex(scope, user), http_hex(scope, database));
    TRY(mask(ctx, &secret, str_from(claims), key));
    *out = str_from(scope_printf(scope, "%s%s", claims, http_hex(scope, key_bytes(key))));
done:
    return st;
}

// --- a provider's tokens ------------------------------------------------------------------------

static Status read_jwt(Ctx *ctx, Scope *scope, const HttpLoop *loop, Str text, Jwt *out,
                       int64_t *until_s)
{
    Status st = OK;
    const Settings *settings = loop->config->settings;
    JwtParties parties = {.issuer = settings_string(settings, SETTING_OIDC_ISSUER),
                          .audience = settings_string(settings, SETTING_OIDC_AUDIENCE),
                          .audience_claim = settings_string(settings, SETTING_OIDC_AUDIENCE_CLAIM)};

    if (parties.issuer.len == 0)
        return invalid(ctx);
    TRY(jwt_parse(ctx, scope, text, out));
    TRY(jwt_check_claims(ctx, out, &parties, now_s(), until_s));
done:
    return st;
}

uint64_t token_awaited_fetch(HttpLoop *loop, Str text)
{
    uint64_t fetch = 0;
    int64_t until_s;
    Jwt jwt;
    Ctx ctx;

    if (!jwt_is_one(text))
        return 0;
    Scope *scope = scope_open(NULL, "token");
    ctx_init(&ctx);
    if (read_jwt(&ctx, scope, loop, text, &jwt, &until_s) == OK)
        fetch = provider_request_key(loop, &jwt);
    ctx_free(&ctx);
    scope_close(scope);
    return fetch;
}

Status token_identify(Ctx *ctx, Scope *scope, HttpLoop *loop, Str text, Token *out)
{
    Status st = OK;
    const Settings *settings = loop->config->settings;
    Jwt jwt = {0};

    *out = (Token){.database = STR("postgres")};
    if (!jwt_is_one(text))
        return token_parse(ctx, scope, text, out);
    TRY(read_jwt(ctx, scope, loop, text, &jwt, &out->expires_s));
    TRY(provider_check_signature(ctx, loop, &jwt));
    Str claims = settings_string(settings, SETTING_OIDC_ROLE_CLAIM);
    Str role = jwt_map_role(&jwt, claims, settings_string(settings, SETTING_OIDC_ROLES));
    if (role.len == 0 && jwt_omits_claim(&jwt, claims))
        FAIL(ctx, E_INVALID_AUTHORIZATION,
             "the provider has left the user's groups out of the token, as there are too many");
    if (role.len == 0 || role.len > NAME_BYTES_MAX)
        FAIL(ctx, E_INVALID_AUTHORIZATION, "oidc_roles maps the token to no role");
    out->user = str_copy(scope, role);
    out->provider_claims = jwt.claims.bytes;
done:
    return st;
}

static Status verify_jwt(Ctx *ctx, HttpLoop *loop, Str text, TokenLease *lease)
{
    Status st = OK;
    Scope *scope = scope_open(NULL, "token");
    uint64_t version = node_catalog_version(http_node(loop)); /* first, so it is never too new */
    Token token;

    TRY(token_identify(ctx, scope, loop, text, &token));
    TokenRole role = node_token_role(http_node(loop), scope, token.user, STR(""));
    if (!str_is(token.user, lease->role) || !role.may_log_in || role.valid_until < now_s())
        FAIL(ctx, E_INVALID_AUTHORIZATION, "the token's role has changed, or may not log in");
    lease->catalog_version = version;
    lease->until_s = MIN(token.expires_s, role.valid_until);
    lease->recheck_s = now_s() + 1;
done:
    scope_close(scope);
    return st;
}

// --- both kinds ---------------------------------------------------------------------------------

bool token_lease_holds(const HttpLoop *loop, const TokenLease *lease)
{
    if (now_s() > lease->until_s)
        return false;
    return !http_node(loop) || (node_catalog_version(http_node(loop)) == lease->catalog_version &&
                                (lease->recheck_s == 0 || now_s() <= lease->recheck_s));
}

Status token_verify(Ctx *ctx, HttpLoop *loop, Str text, TokenLease *lease)
{
    Status st = OK;
    uint8_t key[SHA256_BYTES];
    ScramSecret secret;
    Token token = {0};

    if (token_lease_holds(loop, lease))
        return OK;
    if (http_node(loop) && jwt_is_one(text))
        return verify_jwt(ctx, loop, text, lease);
    if (!http_node(loop))
        return invalid(ctx);
    Scope *scope = scope_open(NULL, "token");
    uint64_t version = node_catalog_version(http_node(loop)); /* first, so it is never too new */
    TRY(token_parse(ctx, scope, text, &token));
    TokenRole role = node_token_role(http_node(loop), scope, token.user, token.id);
    if (!password_parse(scope, role.verifier, &secret))
        secret = (ScramSecret){0};
    memcpy(key, token.proof.ptr, sizeof key);
    TRY(mask(ctx, &secret, token.claims, key));
    int64_t until_s = MIN(token.expires_s, role.valid_until);
    if (!is_client_key(ctx, &secret, key) || until_s < now_s() ||
        token.expires_s > expiry_of_new_token(loop) + CLOCK_SKEW_S)
        TRY(invalid(ctx));
    *lease = (TokenLease){.catalog_version = version, .until_s = until_s};
done:
    scope_close(scope);
    return st;
}
