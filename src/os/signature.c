// SPDX-License-Identifier: Apache-2.0
//
// The adapter of OpenSSL's signatures. It leaves nothing in the thread's error queue.
// See signature.h.
#include "os/signature.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

#define PEM_BYTES_MAX 4096

struct SignatureKey {
    EVP_PKEY *key;
};

static void free_key(void *key)
{
    EVP_PKEY_free(key);
}

static SignatureKey *adopt(Scope *scope, EVP_PKEY *key)
{
    SignatureKey *out = scope_new(scope, SignatureKey);

    out->key = key;
    scope_defer(scope, free_key, key);
    return out;
}

Status signature_key_from_seed(Ctx *ctx, Scope *scope, const uint8_t seed[SIGNATURE_SEED_BYTES],
                               SignatureKey **out)
{
    EVP_PKEY *key =
        EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, seed, SIGNATURE_SEED_BYTES);

    ERR_clear_error();
    if (!key)
        return error_raise(ctx, E_INTERNAL, "could not sign: Ed25519 is not available");
    *out = adopt(scope, key);
    return OK;
}

Status signature_key_from_pem(Ctx *ctx, Scope *scope, Str pem, SignatureKey **out)
{
    BIO *input = pem.len ? BIO_new_mem_buf(pem.ptr, (int)MIN(pem.len, PEM_BYTES_MAX)) : NULL;
    char no_password[] = "";
    EVP_PKEY *key = input ? PEM_read_bio_PUBKEY(input, NULL, NULL, no_password) : NULL;

    BIO_free(input);
    ERR_clear_error();
    if (key && EVP_PKEY_get_id(key) == EVP_PKEY_ED25519) {
        *out = adopt(scope, key);
        return OK;
    }
    EVP_PKEY_free(key);
    return error_raise(ctx, E_CONFIG_FILE, "expected an Ed25519 public key in PEM format");
}

void signature_key_pem(const SignatureKey *key, StrBuf *out)
{
    BIO *output = BIO_new(BIO_s_mem());
    char *text;

    ASSERT(output && PEM_write_bio_PUBKEY(output, key->key));
    long bytes = BIO_get_mem_data(output, &text);
    strbuf_append(out, text, (size_t)bytes);
    BIO_free(output);
}

Status signature_sign(Ctx *ctx, const SignatureKey *key, Str message, uint8_t out[SIGNATURE_BYTES])
{
    EVP_MD_CTX *work = EVP_MD_CTX_new();
    size_t bytes = SIGNATURE_BYTES;
    bool is_signed =
        work && EVP_DigestSignInit(work, NULL, NULL, NULL, key->key) == 1 &&
        EVP_DigestSign(work, out, &bytes, (const uint8_t *)message.ptr, message.len) == 1;

    EVP_MD_CTX_free(work);
    ERR_clear_error();
    return is_signed ? OK : error_raise(ctx, E_INTERNAL, "could not sign with Ed25519");
}

bool signature_is_valid(const SignatureKey *key, Str message,
                        const uint8_t signature[SIGNATURE_BYTES])
{
    EVP_MD_CTX *work = EVP_MD_CTX_new();
    bool is_valid = work && EVP_DigestVerifyInit(work, NULL, NULL, NULL, key->key) == 1 &&
                    EVP_DigestVerify(work, signature, SIGNATURE_BYTES, (const uint8_t *)message.ptr,
                                     message.len) == 1;

    EVP_MD_CTX_free(work);
    ERR_clear_error();
    return is_valid;
}
