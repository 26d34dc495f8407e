// SPDX-License-Identifier: Apache-2.0
//
// OpenPGP's symmetric algorithms, the options that choose among them, and string-to-key specifiers
// (RFC 4880, sections 3.7 and 9). See pgp_int.h.
#include "func/pgp/pgp_int.h"

#include <stdlib.h>

#define SALT_BYTES    8
#define S2K_COUNT_MIN 1024
#define S2K_COUNT_MAX 65011712

enum { S2K_SIMPLE = 0, S2K_SALTED = 1, S2K_ITERATED = 3 };

/* By their numbers. */
static const struct {
    const char *name;
    BlockAlgorithm algorithm;
    uint8_t key_bytes;
} ciphers[] = {[2] = {"3des", BLOCK_DES3, 24},   [3] = {"cast5", BLOCK_CAST5, 16},
               [4] = {"bf", BLOCK_BLOWFISH, 16}, [7] = {"aes128", BLOCK_AES, 16},
               [8] = {"aes192", BLOCK_AES, 24},  [9] = {"aes256", BLOCK_AES, 32}};

static const char *const digests[] = {
    [1] = "md5",    [2] = "sha1",    [3] = "ripemd160", [8] = "sha256",
    [9] = "sha384", [10] = "sha512", [11] = "sha224"};

size_t pgp_key_bytes(uint8_t cipher)
{
    return cipher < ARRAY_COUNT(ciphers) ? ciphers[cipher].key_bytes : 0;
}

size_t pgp_block_bytes(uint8_t cipher)
{
    return pgp_key_bytes(cipher) ? block_bytes(ciphers[cipher].algorithm) : 0;
}

Status pgp_cipher(Pgp *self, SessionKey key, Str iv, bool decrypts, Str in, Str *out)
{
    ASSERT(key.key.len > 0 && key.key.len == pgp_key_bytes(key.cipher));
    BlockCipher cipher = {ciphers[key.cipher].algorithm, BLOCK_CFB, key.key, iv,
                          .decrypts = decrypts};

    return primitive_cipher(self->ctx, self->scope, &cipher, in, out);
}

// --- options ------------------------------------------------------------------------------------

static Status cipher_named(const Pgp *self, Str name, int32_t *out)
{
    name = str_equal_nocase(name, STR("aes"))        ? STR("aes128")
           : str_equal_nocase(name, STR("blowfish")) ? STR("bf")
                                                     : name;
    for (*out = 0; *out < (int32_t)ARRAY_COUNT(ciphers); ++*out) {
        if (ciphers[*out].name && str_equal_nocase(name, str_from(ciphers[*out].name)))
            return OK;
    }
    return pgp_fail(self, "Unsupported cipher algorithm");
}

static Status digest_named(const Pgp *self, Str name, int32_t *out)
{
    for (*out = 0; *out < (int32_t)ARRAY_COUNT(digests); ++*out) {
        if (digests[*out] && str_equal_nocase(name, str_from(digests[*out])))
            return OK;
    }
    return pgp_fail(self, "Unsupported digest algorithm");
}

static Status set_option(Pgp *self, Str name, Str value)
{
    PgpOptions *options = &self->options;
    const struct {
        const char *name;
        int32_t *value, low, high;
    } numbers[] = {{"compress-algo", &options->compression, 0, 2},
                   {"compress-level", &options->compression_level, 0, 9},
                   {"convert-crlf", &options->converts_crlf, 0, 1},
                   {"disable-mdc", &options->lacks_mdc, 0, 1},
                   {"s2k-count", &options->s2k_count, S2K_COUNT_MIN, S2K_COUNT_MAX},
                   {"s2k-mode", &options->s2k_mode, S2K_SIMPLE, S2K_ITERATED},
                   {"sess-key", &options->has_session_key, 0, 1},
                   {"unicode-mode", &options->is_unicode, 0, 1}};
    char *end;
    long number = strtol(str_to_c(self->scope, value), &end, 10);

    if (str_equal_nocase(name, STR("cipher-algo")))
        return cipher_named(self, value, &options->cipher);
    if (str_equal_nocase(name, STR("s2k-cipher-algo")))
        return cipher_named(self, value, &options->s2k_cipher);
    if (str_equal_nocase(name, STR("s2k-digest-algo")))
        return digest_named(self, value, &options->s2k_digest);
    for (size_t i = 0; i < ARRAY_COUNT(numbers) && value.len && *end == '\0'; i++) {
        if (str_equal_nocase(name, str_from(numbers[i].name)) && number >= numbers[i].low &&
            number <= numbers[i].high && !(numbers[i].value == &options->s2k_mode && number == 2)) {
            *numbers[i].value = (int32_t)number;
            return OK;
        }
    }
    return pgp_fail(self, "Illegal argument to function");
}

Status pgp_read_options(Pgp *self, Str text)
{
    Status st = OK;

    self->options = (PgpOptions){
        .cipher = 7, .compression_level = 6, .s2k_mode = S2K_ITERATED, .s2k_digest = 2};
    for (const char *at = str_to_c(self->scope, str_trim(text)); *at; at += *at == ',') {
        size_t length = strcspn(at, ","), name_bytes = strcspn(at, ",=");
        size_t value_at = MIN(name_bytes + 1, length);

        TRY(set_option(self, str_trim(str_make(at, name_bytes)),
                       str_trim(str_make(at + value_at, length - value_at))));
        at += length;
    }
done:
    return st;
}

// --- string-to-key ------------------------------------------------------------------------------

static size_t decoded_count(uint32_t code)
{
    return (size_t)(16 + (code & 15)) << ((code >> 4) + 6);
}

Status pgp_put_s2k(Pgp *self, StrBuf *out)
{
    Status st = OK;
    const PgpOptions *options = &self->options;
    uint32_t code = 0;
    Str random;

    TRY(pgp_random(self, SALT_BYTES + 1, &random));
    bytes_put_u8(out, (uint8_t)options->s2k_mode);
    bytes_put_u8(out, (uint8_t)options->s2k_digest);
    if (options->s2k_mode != S2K_SIMPLE)
        strbuf_append(out, random.ptr, SALT_BYTES);
    if (options->s2k_count == 0) /* pgcrypto's default: from 65,536 to 253,952 */
        code = 96 + ((uint8_t)random.ptr[SALT_BYTES] & 31);
    while (decoded_count(code) < (size_t)options->s2k_count)
        code++;
    if (options->s2k_mode == S2K_ITERATED)
        bytes_put_u8(out, (uint8_t)code);
done:
    return st;
}

Status pgp_take_s2k(Pgp *self, ByteReader *from, SessionKey *out)
{
    Status st = OK;
    uint8_t mode = bytes_take_u8(from), digest = bytes_take_u8(from);
    Str salt = bytes_take(from, mode == S2K_SIMPLE ? 0 : SALT_BYTES), part;
    size_t count = mode == S2K_ITERATED ? decoded_count(bytes_take_u8(from)) : 0;
    size_t key_bytes = pgp_key_bytes(out->cipher);
    StrBuf *piece, *key;

    TRY(pgp_expect(self, !from->bad));
    if (mode != S2K_SIMPLE && mode != S2K_SALTED && mode != S2K_ITERATED)
        return pgp_fail(self, "Bad S2K mode");
    if (digest >= ARRAY_COUNT(digests) || digests[digest] == NULL)
        return pgp_fail(self, "Unsupported digest algorithm");
    if (key_bytes == 0)
        return pgp_fail(self, "Unsupported cipher algorithm");
    TRY(pgp_buffer(self, salt.len + self->password.len, &piece));
    TRY(pgp_buffer(self, key_bytes, &key));
    strbuf_append_str(piece, salt);
    strbuf_append_str(piece, self->password);
    for (size_t zeros = 0; key->len < key_bytes; zeros++) {
        TRY(primitive_repeated_digest(self->ctx, self->scope, digests[digest], zeros,
                                      strbuf_str(piece), MAX(count, piece->len), &part));
        strbuf_append_str(key, part);
    }
    out->key = str_make(key->ptr, key_bytes);
done:
    return st;
}
