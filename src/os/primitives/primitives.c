// SPDX-License-Identifier: Apache-2.0
//
// An adapter to OpenSSL. Blowfish, CAST5 and DES are in its legacy provider, which is loaded into a
// context of its own, so that TLS never sees it. See primitives.h.
#include "os/primitives/primitives.h"

#include "os/thread.h"

#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/provider.h>

#define KEY_BYTES_MAX 56
#define PIECE_BYTES   ((size_t)1 << 20) /* between checks for cancellation */

static OSSL_LIB_CTX *legacy; /* lasts as long as the process */

static void load_legacy(void)
{
    legacy = OSSL_LIB_CTX_new();
    if (legacy)
        OSSL_PROVIDER_load(legacy, "legacy");
}

/* TLS connections of this thread read the same queue of errors. */
static Status failed(Ctx *ctx, Status status, const char *message)
{
    ERR_clear_error();
    if (ctx_check_cancel(ctx) != OK)
        return E_QUERY_CANCELED;
    return error_raise(ctx, status, "%s", message);
}

// --- block ciphers ------------------------------------------------------------------------------

static size_t key_bytes_of(const BlockCipher *cipher)
{
    size_t given = cipher->key.len;

    switch (cipher->algorithm) {
    case BLOCK_AES: return given <= 16 ? 16 : given <= 24 ? 24 : 32;
    case BLOCK_BLOWFISH: return MAX(MIN(given, (size_t)KEY_BYTES_MAX), (size_t)1);
    case BLOCK_CAST5: return MAX(MIN(given, (size_t)16), (size_t)1);
    case BLOCK_DES: return 8;
    case BLOCK_DES3: break;
    }
    return 24;
}

static EVP_CIPHER *fetch_cipher(Scope *scope, const BlockCipher *cipher)
{
    static const char *const names[] = {[BLOCK_BLOWFISH] = "BF",
                                        [BLOCK_CAST5] = "CAST5",
                                        [BLOCK_DES] = "DES",
                                        [BLOCK_DES3] = "DES-EDE3"};
    static const char *const modes[] = {
        [BLOCK_CBC] = "CBC", [BLOCK_ECB] = "ECB", [BLOCK_CFB] = "CFB"};
    static Once once = ONCE_INIT;
    bool is_legacy = cipher->algorithm != BLOCK_AES && cipher->algorithm != BLOCK_DES3;
    const char *name =
        cipher->algorithm == BLOCK_AES
            ? scope_printf(scope, "AES-%zu-%s", 8 * key_bytes_of(cipher), modes[cipher->mode])
            : scope_printf(scope, "%s-%s", names[cipher->algorithm], modes[cipher->mode]);

    if (is_legacy)
        once_run(&once, load_legacy);
    return EVP_CIPHER_fetch(is_legacy ? legacy : NULL, name, NULL);
}

static bool start_cipher(EVP_CIPHER_CTX *state, const EVP_CIPHER *kind, const BlockCipher *cipher)
{
    uint8_t key[KEY_BYTES_MAX] = {0}, iv[BLOCK_BYTES_MAX] = {0};
    size_t key_bytes = key_bytes_of(cipher);

    if (cipher->key.len)
        memcpy(key, cipher->key.ptr, MIN(cipher->key.len, key_bytes));
    if (cipher->iv.len)
        memcpy(iv, cipher->iv.ptr, MIN(cipher->iv.len, sizeof iv));
    bool is_good = EVP_CipherInit_ex(state, kind, NULL, NULL, NULL, !cipher->decrypts) == 1 &&
                   EVP_CIPHER_CTX_set_key_length(state, (int)key_bytes) == 1 &&
                   EVP_CipherInit_ex(state, NULL, NULL, key, iv, !cipher->decrypts) == 1 &&
                   EVP_CIPHER_CTX_set_padding(state, cipher->pads) == 1;

    OPENSSL_cleanse(key, sizeof key);
    return is_good;
}

Status primitive_cipher(Ctx *ctx, Scope *scope, const BlockCipher *cipher, Str in, Str *out)
{
    Status st = OK;
    EVP_CIPHER *kind = fetch_cipher(scope, cipher);
    EVP_CIPHER_CTX *state = EVP_CIPHER_CTX_new();
    uint8_t *to;
    size_t length = 0;
    int added = 0;

    if (kind == NULL)
        TRY(failed(ctx, E_FEATURE_NOT_SUPPORTED, "this system's OpenSSL lacks the cipher"));
    TRY(scope_alloc_data(ctx, scope, in.len + BLOCK_BYTES_MAX, (void **)&to));
    bool is_good = state && start_cipher(state, kind, cipher);

    for (size_t at = 0; is_good && at < in.len; at += PIECE_BYTES) {
        is_good = ctx_check_cancel(ctx) == OK &&
                  EVP_CipherUpdate(state, to + length, &added, (const uint8_t *)in.ptr + at,
                                   (int)MIN(in.len - at, PIECE_BYTES)) == 1;
        length += (size_t)added;
    }
    if (!is_good || EVP_CipherFinal_ex(state, to + length, &added) != 1)
        TRY(failed(ctx, E_EXTERNAL_ROUTINE,
                   cipher->decrypts ? "decrypt error: Decryption failed"
                                    : "encrypt error: Encryption failed"));
    *out = str_make((const char *)to, length + (size_t)added);
done:
    EVP_CIPHER_CTX_free(state);
    EVP_CIPHER_free(kind);
    return st;
}

// --- digests ------------------------------------------------------------------------------------

Status primitive_repeated_digest(Ctx *ctx, Scope *scope, const char *name, size_t zeros, Str piece,
                                 size_t bytes, Str *out)
{
    enum { RUN_BYTES = 4096 };
    const EVP_MD *kind = EVP_get_digestbyname(name);
    EVP_MD_CTX *state = EVP_MD_CTX_new();
    uint8_t *digest = scope_alloc(scope, EVP_MAX_MD_SIZE);
    bool is_good = kind && state && EVP_DigestInit_ex(state, kind, NULL) == 1;
    unsigned length = 0;
    StrBuf run = {0}; /* whole pieces, so that the library gets few calls */

    ASSERT(piece.len > 0 || bytes == 0);
    while (bytes && run.len < RUN_BYTES)
        strbuf_append_str(&run, piece);
    for (size_t i = 0; is_good && i < zeros; i++)
        is_good = EVP_DigestUpdate(state, "", 1) == 1;
    for (size_t at = 0; is_good && at < bytes; at += run.len)
        is_good = ctx_check_cancel(ctx) == OK &&
                  EVP_DigestUpdate(state, run.ptr, MIN(run.len, bytes - at)) == 1;
    is_good = is_good && EVP_DigestFinal_ex(state, digest, &length) == 1;
    strbuf_free(&run);
    EVP_MD_CTX_free(state);
    *out = str_make((const char *)digest, length);
    return is_good ? OK : failed(ctx, E_EXTERNAL_ROUTINE, "Unsupported digest algorithm");
}

// --- numbers ------------------------------------------------------------------------------------

static BIGNUM *number_of(BN_CTX *numbers, Str bytes)
{
    BIGNUM *number = BN_CTX_get(numbers);

    return number && bytes.len <= MODULUS_BYTES_MAX
               ? BN_bin2bn((const uint8_t *)bytes.ptr, (int)bytes.len, number)
               : NULL;
}

static bool compute_power(BN_CTX *numbers, const ModularPower *power, uint8_t *out)
{
    BIGNUM *base = number_of(numbers, power->base), *exponent = number_of(numbers, power->exponent);
    BIGNUM *modulus = number_of(numbers, power->modulus);
    BIGNUM *factor = number_of(numbers, power->factor.ptr ? power->factor : STR("\1"));
    BIGNUM *result = BN_CTX_get(numbers);

    return base && exponent && modulus && factor && result && BN_is_odd(modulus) &&
           BN_mod_exp_mont_consttime(result, base, exponent, modulus, numbers, NULL) == 1 &&
           (!power->inverts || BN_mod_inverse(result, result, modulus, numbers)) &&
           BN_mod_mul(result, result, factor, modulus, numbers) == 1 &&
           BN_bn2binpad(result, out, (int)power->modulus.len) >= 0;
}

Status primitive_power(Ctx *ctx, Scope *scope, const ModularPower *power, Str *out)
{
    BN_CTX *numbers = BN_CTX_secure_new();
    uint8_t *result = scope_alloc(scope, MODULUS_BYTES_MAX);
    bool is_good = numbers != NULL;

    if (numbers) {
        BN_CTX_start(numbers);
        is_good = compute_power(numbers, power, result);
        BN_CTX_end(numbers);
    }
    BN_CTX_free(numbers);
    *out = str_make((const char *)result, is_good ? power->modulus.len : 0);
    return is_good ? ctx_check_cancel(ctx)
                   : failed(ctx, E_EXTERNAL_ROUTINE, "Math operation failed");
}
