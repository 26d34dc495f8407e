// SPDX-License-Identifier: Apache-2.0
//
// Only algorithms with public keys are accepted, and a key serves only those of its own kind, so a
// token cannot choose how it is checked (RFC 8725). Keys that a token carries are ignored.
// See jwt.h.
#include "http/auth/jwt.h"

#include "http/query/fields.h"
#include "http/text.h"
#include "os/crypto.h"
#include "os/signature.h"

#define TOKEN_BYTES_MAX 16384
#define KEYS_MAX        128
#define RSA_BITS_MIN    2048
/* For clocks that differ. */
#define LEEWAY_S        30

typedef struct JwtAlgorithm {
    const char *name;
    const char *key_kind; /* "RSA", or the curve */
    SignatureScheme scheme;
    const char *digest;
} JwtAlgorithm;

static const JwtAlgorithm algorithms[] = {
    {"RS256", "RSA", SIGNATURE_RSA, "SHA256"},     {"RS384", "RSA", SIGNATURE_RSA, "SHA384"},
    {"RS512", "RSA", SIGNATURE_RSA, "SHA512"},     {"PS256", "RSA", SIGNATURE_RSA_PSS, "SHA256"},
    {"PS384", "RSA", SIGNATURE_RSA_PSS, "SHA384"}, {"PS512", "RSA", SIGNATURE_RSA_PSS, "SHA512"},
    {"ES256", "P-256", SIGNATURE_ECDSA, "SHA256"}, {"ES384", "P-384", SIGNATURE_ECDSA, "SHA384"},
    {"ES512", "P-521", SIGNATURE_ECDSA, "SHA512"}, {"EdDSA", "Ed25519", SIGNATURE_ED25519, NULL},
};

typedef struct JwtKey {
    Str id, algorithm; /* each may be empty */
    const char *kind;
    const SignatureKey *key;
} JwtKey;

struct JwtKeys {
    JwtKey items[KEYS_MAX];
    uint32_t count;
};

// --- JSON and base64url -------------------------------------------------------------------------

/* A name that cannot be decoded hides the member. */
static bool find_member(JsonValue object, Str name, JsonValue *out)
{
    bool found = false;
    Ctx ctx;

    ctx_init(&ctx);
    found = json_member(&ctx, object, name, out, &found) == OK && found;
    ctx_free(&ctx);
    return found;
}

static bool put_string(StrBuf *out, JsonValue value)
{
    Ctx ctx;

    ctx_init(&ctx);
    bool is_string = json_kind(value) == JSON_STRING && json_print_plain(&ctx, out, value) == OK;
    ctx_free(&ctx);
    return is_string;
}

Str jwt_string(Scope *scope, JsonValue object, const char *name)
{
    StrBuf *text = http_buffer(scope);
    JsonValue value;

    if (!find_member(object, str_from(name), &value) || !put_string(text, value))
        return STR("");
    return str_from(strbuf_c(text));
}

static bool is_string(JsonValue value, Str wanted)
{
    StrBuf text = {0};
    bool is_equal = put_string(&text, value) && str_equal(strbuf_str(&text), wanted);

    strbuf_free(&text);
    return is_equal;
}

/* The value is that string, or an array that has it. */
static bool has_string(JsonValue value, Str wanted)
{
    bool found = is_string(value, wanted), more = json_kind(value) == JSON_ARRAY;
    JsonValue element;
    JsonWalk walk;
    Ctx ctx;

    if (!more)
        return found;
    ctx_init(&ctx);
    json_walk(&walk, value);
    while (!found && json_next(&ctx, &walk, NULL, &element, &more) == OK && more)
        found = is_string(element, wanted);
    ctx_free(&ctx);
    return found;
}

static bool decode(Scope *scope, Str text, Str *out)
{
    size_t length = (text.len + 3) / 4 * 4;
    char *standard = scope_alloc(scope, length + 1);

    memset(standard, '=', length);
    for (size_t i = 0; i < text.len; i++) {
        char c = text.ptr[i];

        if (c == '+' || c == '/' || c == '=')
            return false;
        standard[i] = (char)(c == '-' ? '+' : c == '_' ? '/' : c);
    }
    return text.len && text.len % 4 != 1 &&
           crypto_base64_decode(scope, str_make(standard, length), out);
}

static bool decode_object(Ctx *ctx, Scope *scope, Str text, JsonValue *out)
{
    bool is_json = decode(scope, text, &text) && fields_check_json(ctx, text, out) == OK;

    error_clear(ctx);
    return is_json && json_kind(*out) == JSON_OBJECT;
}

// --- tokens -------------------------------------------------------------------------------------

static Status refuse(Ctx *ctx, const char *reason)
{
    return error_raise(ctx, E_INVALID_PASSWORD, "the token %s", reason);
}

bool jwt_is_one(Str text)
{
    size_t dots = 0;

    for (size_t i = 0; i < text.len; i++)
        dots += text.ptr[i] == '.';
    return dots == 2;
}

Status jwt_parse(Ctx *ctx, Scope *scope, Str text, Jwt *out)
{
    Str rest = text;
    JsonValue header, critical;

    *out = (Jwt){0};
    if (text.len > TOKEN_BYTES_MAX)
        return refuse(ctx, "is longer than 16 KiB");
    if (!jwt_is_one(text) || !decode_object(ctx, scope, http_split(&rest, '.'), &header) ||
        !decode_object(ctx, scope, http_split(&rest, '.'), &out->claims))
        return refuse(ctx, "is malformed");
    Str name = jwt_string(scope, header, "alg");
    for (size_t i = 0; i < ARRAY_COUNT(algorithms); i++) {
        if (str_is(name, algorithms[i].name))
            out->algorithm = &algorithms[i];
    }
    if (out->algorithm == NULL || find_member(header, STR("crit"), &critical))
        return refuse(ctx, "has an algorithm or a critical extension that is not accepted");
    out->key_id = jwt_string(scope, header, "kid");
    out->signed_text = str_make(text.ptr, text.len - rest.len - 1);
    return decode(scope, rest, &out->signature) ? OK : refuse(ctx, "is malformed");
}

/* A fraction of a second is dropped. */
static bool read_time(JsonValue value, int64_t *out)
{
    Str fraction = value.bytes;
    int64_t ignored;

    return http_parse_count(http_split(&fraction, '.'), out) &&
           (fraction.len == 0 || http_parse_count(fraction, &ignored));
}

Status jwt_check_claims(Ctx *ctx, const Jwt *jwt, const JwtParties *parties, int64_t now_s,
                        int64_t *until_s)
{
    JsonValue value;
    int64_t time_s;

    if (!find_member(jwt->claims, STR("iss"), &value) || !is_string(value, parties->issuer))
        return refuse(ctx, "is not from oidc_issuer");
    if (parties->audience.len == 0 || !find_member(jwt->claims, parties->audience_claim, &value) ||
        !has_string(value, parties->audience))
        return refuse(ctx, "is not for oidc_audience");
    if (find_member(jwt->claims, STR("nbf"), &value) &&
        (!read_time(value, &time_s) || time_s > now_s + LEEWAY_S))
        return refuse(ctx, "is not valid yet");
    if (!find_member(jwt->claims, STR("exp"), &value) || !read_time(value, &time_s))
        return refuse(ctx, "has no expiry");
    *until_s = time_s - 1;
    return *until_s < now_s ? refuse(ctx, "has expired") : OK;
}

/* By its whole name, which may be a URL, or else as a path: realm_access.roles. */
static bool find_claim(JsonValue claims, Str name, JsonValue *out)
{
    if (find_member(claims, name, out))
        return true;
    for (*out = claims; name.len;) {
        if (!find_member(*out, http_split(&name, '.'), out))
            return false;
    }
    return true;
}

/* OpenID Connect Core, section 5.6.2, lists such claims in _claim_names. Microsoft Entra uses that
   for groups, or hasgroups where the token must fit into a URL. */
bool jwt_omits_claim(const Jwt *jwt, Str claims)
{
    JsonValue names, value;
    bool has_names = find_member(jwt->claims, STR("_claim_names"), &names);

    while (claims.len) {
        Str claim = str_trim(http_split(&claims, ','));

        if ((has_names && find_member(names, claim, &value)) ||
            (str_is(claim, "groups") && find_member(jwt->claims, STR("hasgroups"), &value)))
            return true;
    }
    return false;
}

static bool any_claim_has(const Jwt *jwt, Str claims, Str wanted)
{
    JsonValue values;

    while (claims.len) {
        if (find_claim(jwt->claims, str_trim(http_split(&claims, ',')), &values) &&
            has_string(values, wanted))
            return true;
    }
    return false;
}

Str jwt_map_role(const Jwt *jwt, Str claims, Str pairs)
{
    for (bool is_first = true; pairs.len; is_first = false) {
        Str role = http_split(&pairs, ','), value = str_trim(http_split(&role, '='));

        /* An omitted value might have matched an earlier pair. */
        if (str_is(value, "*") ? is_first || !jwt_omits_claim(jwt, claims)
                               : any_claim_has(jwt, claims, value))
            return str_trim(role);
    }
    return STR("");
}

// --- keys ---------------------------------------------------------------------------------------

static const SignatureKey *read_numbers(Scope *scope, JsonValue jwk, const JwtAlgorithm *algorithm)
{
    bool is_rsa = algorithm->scheme == SIGNATURE_RSA;
    Str first, second;

    if (!decode(scope, jwt_string(scope, jwk, is_rsa ? "n" : "x"), &first))
        return NULL;
    if (algorithm->scheme == SIGNATURE_ED25519)
        return signature_ed25519_key(scope, first);
    if (!decode(scope, jwt_string(scope, jwk, is_rsa ? "e" : "y"), &second))
        return NULL;
    if (!is_rsa)
        return signature_ecdsa_key(scope, algorithm->key_kind, first, second);
    const SignatureKey *key = signature_rsa_key(scope, first, second);
    return key && signature_key_bits(key) >= RSA_BITS_MIN ? key : NULL;
}

static void add_key(Scope *scope, JsonValue jwk, JwtKeys *keys)
{
    Str use = jwt_string(scope, jwk, "use"), kind = jwt_string(scope, jwk, "kty");

    if (use.len && !str_is(use, "sig"))
        return;
    if (!str_is(kind, "RSA"))
        kind = jwt_string(scope, jwk, "crv");
    for (size_t i = 0; i < ARRAY_COUNT(algorithms); i++) {
        if (!str_is(kind, algorithms[i].key_kind))
            continue;
        JwtKey key = {jwt_string(scope, jwk, "kid"), jwt_string(scope, jwk, "alg"),
                      algorithms[i].key_kind, read_numbers(scope, jwk, &algorithms[i])};
        if (key.key)
            keys->items[keys->count++] = key;
        return;
    }
}

Status jwt_read_keys(Ctx *ctx, Scope *scope, Str text, JwtKeys **out)
{
    Status st = OK;
    JwtKeys *keys = scope_new(scope, JwtKeys);
    JsonValue set, list, jwk;

    TRY(fields_check_json(ctx, text, &set));
    if (!find_member(set, STR("keys"), &list) || json_kind(list) != JSON_ARRAY)
        FAIL(ctx, E_INVALID_TEXT, "the key set has no array \"keys\"");
    for (int64_t i = 0; i < KEYS_MAX && json_element(list, i, &jwk); i++)
        add_key(scope, jwk, keys);
    *out = keys;
done:
    return st;
}

static bool fits(const JwtKey *key, const Jwt *jwt)
{
    return strcmp(key->kind, jwt->algorithm->key_kind) == 0 &&
           (key->algorithm.len == 0 || str_is(key->algorithm, jwt->algorithm->name)) &&
           (jwt->key_id.len == 0 || str_equal(key->id, jwt->key_id));
}

bool jwt_has_key(const JwtKeys *keys, const Jwt *jwt)
{
    for (uint32_t i = 0; i < keys->count; i++) {
        if (fits(&keys->items[i], jwt))
            return true;
    }
    return false;
}

bool jwt_is_signed(const JwtKeys *keys, const Jwt *jwt)
{
    for (uint32_t i = 0; i < keys->count; i++) {
        if (fits(&keys->items[i], jwt) &&
            signature_matches(keys->items[i].key, jwt->algorithm->scheme, jwt->algorithm->digest,
                              jwt->signed_text, jwt->signature))
            return true;
    }
    return false;
}
