// SPDX-License-Identifier: Apache-2.0
//
// Digests by OpenSSL's EVP interface: the adapter that includes its headers. One call a digest, so
// that no context outlives it; errors of the library become ours. See crypto.h.
#include "os/crypto.h"

#include "os/thread.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

static const char *const digest_names[] = {[DIGEST_MD5] = "MD5",
                                           [DIGEST_SHA224] = "SHA224",
                                           [DIGEST_SHA256] = "SHA256",
                                           [DIGEST_SHA384] = "SHA384",
                                           [DIGEST_SHA512] = "SHA512"};
/* They last as long as the process. One that no provider offers is NULL. */
static EVP_MD *algorithms[ARRAY_COUNT(digest_names)];
static Once algorithms_once = ONCE_INIT;

/* Given EVP_md5() or its like, OpenSSL would search its providers under a lock for each digest. */
static void fetch_algorithms(void)
{
    for (size_t i = 0; i < ARRAY_COUNT(algorithms); i++) {
        algorithms[i] = EVP_MD_fetch(NULL, digest_names[i], NULL);
        if (algorithms[i] == NULL)
            ERR_clear_error();
    }
}

#define DIGEST_NAME_BYTES_MAX 100
#define DIGEST_PIECE_BYTES    ((size_t)8 << 20)

/* In pieces, between which it can be cancelled. */
static bool digest_large(Ctx *ctx, const EVP_MD *kind, Str bytes, uint8_t *out, unsigned *length)
{
    EVP_MD_CTX *state = EVP_MD_CTX_new();
    bool is_good = state && EVP_DigestInit_ex(state, kind, NULL) == 1;

    for (size_t at = 0; is_good && at < bytes.len; at += DIGEST_PIECE_BYTES)
        is_good =
            ctx_check_cancel(ctx) == OK &&
            EVP_DigestUpdate(state, bytes.ptr + at, MIN(bytes.len - at, DIGEST_PIECE_BYTES)) == 1;
    is_good = is_good && EVP_DigestFinal_ex(state, out, length) == 1;
    EVP_MD_CTX_free(state);
    return is_good;
}

static bool digest(Ctx *ctx, const EVP_MD *kind, Str bytes, uint8_t *out, unsigned *length)
{
    if (bytes.len > DIGEST_PIECE_BYTES)
        return digest_large(ctx, kind, bytes, out, length);
    return EVP_Digest(bytes.ptr ? bytes.ptr : "", bytes.len, out, length, kind, NULL) == 1;
}

Status crypto_digest(Ctx *ctx, DigestKind kind, Str bytes, uint8_t out[DIGEST_BYTES_MAX],
                     size_t *out_bytes)
{
    unsigned int length = 0;
    static_assert(EVP_MAX_MD_SIZE <= DIGEST_BYTES_MAX, "a digest fits");

    once_run(&algorithms_once, fetch_algorithms);
    if (algorithms[kind] == NULL || !digest(ctx, algorithms[kind], bytes, out, &length))
        return ctx_check_cancel(ctx) != OK
                   ? E_QUERY_CANCELED
                   : error_raise(ctx, E_INTERNAL, "could not compute a digest: unsupported");
    *out_bytes = length;
    return OK;
}

Status crypto_named_digest(Ctx *ctx, const char *name, const Str *key, Str bytes, StrBuf *out)
{
    name = strnlen(name, DIGEST_NAME_BYTES_MAX) < DIGEST_NAME_BYTES_MAX ? name : "...";
    const EVP_MD *kind = EVP_get_digestbyname(name);
    unsigned char *to = (unsigned char *)strbuf_reserve(out, EVP_MAX_MD_SIZE);
    unsigned int length = 0;
    bool made = kind && (key ? HMAC(kind, key->ptr, (int)key->len, (const unsigned char *)bytes.ptr,
                                    bytes.len, to, &length) != NULL
                             : digest(ctx, kind, bytes, to, &length));

    out->len += length;
    if (made)
        return OK;
    ERR_clear_error(); /* TLS connections of this thread read the same queue */
    if (ctx_check_cancel(ctx) != OK)
        return E_QUERY_CANCELED;
    return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "Cannot use \"%s\": No such hash algorithm",
                       name);
}

Status crypto_hmac_sha256(Ctx *ctx, Str key, Str bytes, uint8_t out[SHA256_BYTES])
{
    unsigned int length = 0;

    if (HMAC(EVP_sha256(), key.ptr ? key.ptr : "", (int)key.len,
             (const unsigned char *)(bytes.ptr ? bytes.ptr : ""), bytes.len, out, &length) == NULL)
        return error_raise(ctx, E_INTERNAL, "could not compute a keyed digest: unsupported");
    ASSERT(length == SHA256_BYTES);
    return OK;
}

Status crypto_pbkdf2_sha256(Ctx *ctx, Str password, Str salt, uint32_t iterations,
                            uint8_t out[SHA256_BYTES])
{
    if (PKCS5_PBKDF2_HMAC(password.ptr ? password.ptr : "", (int)password.len,
                          (const unsigned char *)salt.ptr, (int)salt.len, (int)iterations,
                          EVP_sha256(), SHA256_BYTES, out) != 1)
        return error_raise(ctx, E_INTERNAL, "could not derive a key: unsupported");
    return OK;
}

bool crypto_equal(const void *a, const void *b, size_t bytes)
{
    return CRYPTO_memcmp(a, b, bytes) == 0;
}

void crypto_base64_append(StrBuf *out, Str bytes)
{
    size_t length = (bytes.len + 2) / 3 * 4;
    char *to = strbuf_reserve(out, length + 1); /* the library adds a terminator */

    EVP_EncodeBlock((unsigned char *)to, (const unsigned char *)bytes.ptr, (int)bytes.len);
    out->len += length;
}

bool crypto_base64_decode(Scope *scope, Str text, Str *out)
{
    size_t padding = 0;

    while (padding < 2 && padding < text.len && text.ptr[text.len - 1 - padding] == '=')
        padding++;
    if (text.len % 4 || text.len > INT_MAX)
        return false;
    for (size_t i = 0; i < text.len; i++) { /* the library skips blanks at the ends */
        if ((unsigned char)text.ptr[i] <= ' ')
            return false;
    }
    unsigned char *to = scope_alloc(scope, text.len / 4 * 3 + 1);
    int length = EVP_DecodeBlock(to, (const unsigned char *)text.ptr, (int)text.len);
    if (length < 0)
        return false;
    *out = (Str){(const char *)to, (size_t)length - padding};
    return true;
}
