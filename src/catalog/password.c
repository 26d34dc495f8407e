// SPDX-License-Identifier: Apache-2.0
//
// SCRAM verifiers: made from a password, read back, taken from clients. The keys are those of RFC
// 5802, section 3. See password.h; any thread.
#include "catalog/password.h"

#include "os/random.h"
#include "types/unicode.h"

static const char prefix[] = "SCRAM-SHA-256$";

/* The text up to the next `end` (0: all of it); false if there is none. */
static bool take(Str *rest, char end, Str *out)
{
    const char *at = end ? memchr(rest->ptr, end, rest->len) : rest->ptr + rest->len;

    if (at == NULL)
        return false;
    *out = (Str){rest->ptr, (size_t)(at - rest->ptr)};
    size_t taken = out->len + (end != 0);
    *rest = (Str){rest->ptr + taken, rest->len - taken};
    return true;
}

static bool decode_key(Scope *scope, Str text, uint8_t out[SHA256_BYTES])
{
    Str key;

    if (!crypto_base64_decode(scope, text, &key) || key.len != SHA256_BYTES)
        return false;
    memcpy(out, key.ptr, SHA256_BYTES);
    return true;
}

bool password_parse(Scope *scope, Str verifier, ScramSecret *out)
{
    Str iterations, salt, stored, server;

    if (verifier.len < sizeof prefix || memcmp(verifier.ptr, prefix, sizeof prefix - 1) != 0)
        return false;
    Str rest = {verifier.ptr + sizeof prefix - 1, verifier.len - (sizeof prefix - 1)};
    if (!take(&rest, ':', &iterations) || !take(&rest, '$', &salt) || !take(&rest, ':', &stored) ||
        !take(&rest, 0, &server) || iterations.len == 0 || iterations.len > 9)
        return false;
    out->iterations = 0;
    for (size_t i = 0; i < iterations.len; i++) {
        if (iterations.ptr[i] < '0' || iterations.ptr[i] > '9')
            return false;
        out->iterations = out->iterations * 10 + (uint32_t)(iterations.ptr[i] - '0');
    }
    return out->iterations > 0 && crypto_base64_decode(scope, salt, &out->salt) &&
           out->salt.len > 0 && decode_key(scope, stored, out->stored_key) &&
           decode_key(scope, server, out->server_key);
}

static Str key_str(const uint8_t key[SHA256_BYTES])
{
    return (Str){(const char *)key, SHA256_BYTES};
}

Status password_make(Ctx *ctx, Scope *scope, Str password, Str *out)
{
    Status st = OK;
    char salt[SCRAM_SALT_BYTES];
    uint8_t salted[SHA256_BYTES], client_key[SHA256_BYTES], server_key[SHA256_BYTES];
    uint8_t stored_key[DIGEST_BYTES_MAX];
    size_t length;
    StrBuf text;

    strbuf_init(&text);
    password = unicode_prepare_password(scope, password);
    TRY(random_entropy(ctx, salt, sizeof salt));
    TRY(crypto_pbkdf2_sha256(ctx, password, (Str){salt, sizeof salt}, SCRAM_ITERATIONS, salted));
    TRY(crypto_hmac_sha256(ctx, key_str(salted), STR("Client Key"), client_key));
    TRY(crypto_hmac_sha256(ctx, key_str(salted), STR("Server Key"), server_key));
    TRY(crypto_digest(ctx, DIGEST_SHA256, key_str(client_key), stored_key, &length));
    strbuf_printf(&text, "%s%d:", prefix, SCRAM_ITERATIONS);
    crypto_base64_append(&text, (Str){salt, sizeof salt});
    strbuf_append_char(&text, '$');
    crypto_base64_append(&text, key_str(stored_key));
    strbuf_append_char(&text, ':');
    crypto_base64_append(&text, key_str(server_key));
    *out = str_copy(scope, strbuf_str(&text));
done:
    strbuf_free(&text);
    return st;
}

bool password_is_md5(Str text)
{
    if (text.len != 35 || memcmp(text.ptr, "md5", 3) != 0)
        return false;
    for (size_t i = 3; i < text.len; i++) {
        if (!strchr("0123456789abcdef", text.ptr[i]) || text.ptr[i] == '\0')
            return false;
    }
    return true;
}

Status password_md5_answer(Ctx *ctx, Scope *scope, Str verifier,
                           const char salt[PASSWORD_MD5_SALT_BYTES], Str *out)
{
    Status st = OK;
    uint8_t digest[DIGEST_BYTES_MAX];
    size_t length;
    StrBuf text = {0};

    ASSERT(password_is_md5(verifier));
    strbuf_append(&text, verifier.ptr + strlen("md5"), verifier.len - strlen("md5"));
    strbuf_append(&text, salt, PASSWORD_MD5_SALT_BYTES);
    TRY(crypto_digest(ctx, DIGEST_MD5, strbuf_str(&text), digest, &length));
    strbuf_clear(&text);
    strbuf_append_c(&text, "md5");
    for (size_t i = 0; i < length; i++)
        strbuf_printf(&text, "%02x", digest[i]);
    *out = str_copy(scope, strbuf_str(&text));
done:
    strbuf_free(&text);
    return st;
}

Status password_accept(Ctx *ctx, Scope *scope, Str text, Str *out)
{
    ScramSecret secret;

    *out = text;
    if (text.len == 0 || password_parse(scope, text, &secret) || password_is_md5(text))
        return OK;
    return password_make(ctx, scope, text, out);
}
