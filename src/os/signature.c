// SPDX-License-Identifier: Apache-2.0
//
// The adapter of OpenSSL's signatures. It leaves nothing in the thread's error queue.
// See signature.h.
#include "os/signature.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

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

// --- other parties' keys ------------------------------------------------------------------------

static BIGNUM *number_of(Str bytes)
{
    return BN_bin2bn((const unsigned char *)bytes.ptr, (int)bytes.len, NULL);
}

static SignatureKey *build_key(Scope *scope, const char *kind, OSSL_PARAM_BLD *builder)
{
    OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(builder);
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, kind, NULL);
    EVP_PKEY *key = NULL;

    if (params && context && EVP_PKEY_fromdata_init(context) == 1)
        (void)EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, params);
    EVP_PKEY_CTX_free(context);
    OSSL_PARAM_free(params);
    return key ? adopt(scope, key) : NULL;
}

SignatureKey *signature_rsa_key(Scope *scope, Str modulus, Str exponent)
{
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    BIGNUM *n = number_of(modulus), *e = number_of(exponent);
    SignatureKey *key = NULL;

    if (builder && n && e && BN_is_odd(e) && !BN_is_one(e) &&
        OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, n) &&
        OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, e))
        key = build_key(scope, "RSA", builder);
    OSSL_PARAM_BLD_free(builder);
    BN_free(n);
    BN_free(e);
    ERR_clear_error();
    return key;
}

SignatureKey *signature_ecdsa_key(Scope *scope, const char *curve, Str x, Str y)
{
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    SignatureKey *key = NULL;
    StrBuf point = {0};

    strbuf_append_char(&point, POINT_CONVERSION_UNCOMPRESSED);
    strbuf_append_str(&point, x);
    strbuf_append_str(&point, y);
    if (builder && x.len == y.len &&
        OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, curve, 0) &&
        OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, point.ptr, point.len))
        key = build_key(scope, "EC", builder);
    OSSL_PARAM_BLD_free(builder);
    strbuf_free(&point);
    ERR_clear_error();
    return key;
}

SignatureKey *signature_ed25519_key(Scope *scope, Str point)
{
    EVP_PKEY *key = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL,
                                                (const unsigned char *)point.ptr, point.len);

    ERR_clear_error();
    return key ? adopt(scope, key) : NULL;
}

int signature_key_bits(const SignatureKey *key)
{
    return EVP_PKEY_get_bits(key->key);
}

/* OpenSSL takes r and s in DER. Returns its length, or 0; the caller frees *out. */
static int encode_ecdsa(const SignatureKey *key, Str signature, unsigned char **out)
{
    size_t half = ((size_t)signature_key_bits(key) + 7) / 8;

    if (signature.len != 2 * half)
        return 0;
    ECDSA_SIG *pair = ECDSA_SIG_new();
    BIGNUM *r = number_of(str_make(signature.ptr, half));
    BIGNUM *s = number_of(str_make(signature.ptr + half, half));
    int length = 0;
    if (pair && ECDSA_SIG_set0(pair, r, s)) {
        length = i2d_ECDSA_SIG(pair, out);
    } else {
        BN_free(r);
        BN_free(s);
    }
    ECDSA_SIG_free(pair);
    return MAX(length, 0);
}

bool signature_matches(const SignatureKey *key, SignatureScheme scheme, const char *digest,
                       Str message, Str signature)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    EVP_PKEY_CTX *options = NULL;
    unsigned char *der = NULL;

    if (scheme == SIGNATURE_ECDSA) {
        signature.len = (size_t)encode_ecdsa(key, signature, &der);
        signature.ptr = (const char *)der;
    }
    bool matches =
        context && signature.len &&
        EVP_DigestVerifyInit_ex(context, &options, digest, NULL, NULL, key->key, NULL) == 1 &&
        (scheme != SIGNATURE_RSA_PSS ||
         (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) == 1 &&
          EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) == 1)) &&
        EVP_DigestVerify(context, (const unsigned char *)signature.ptr, signature.len,
                         (const unsigned char *)message.ptr, message.len) == 1;
    OPENSSL_free(der);
    EVP_MD_CTX_free(context);
    ERR_clear_error();
    return matches;
}
