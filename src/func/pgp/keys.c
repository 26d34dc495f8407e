// SPDX-License-Identifier: Apache-2.0
//
// Public and secret keys, and session keys that are encrypted for them (RFC 4880, sections 5.1,
// 5.5 and 12.2). As in pgcrypto, a key must have exactly one subkey for encryption. See pgp_int.h.
#include "func/pgp/pgp_int.h"
#include "os/crypto.h"

#define KEY_ID_BYTES      8
#define PADDING_BYTES_MIN 8
#define ANY_KEY           STR("\0\0\0\0\0\0\0\0")

enum { RSA = 1, RSA_ENCRYPT_ONLY = 2, ELGAMAL = 16 };
enum { USAGE_PLAIN = 0, USAGE_DIGEST = 254, USAGE_CHECKSUM = 255 };

typedef struct Subkey {
    uint8_t algorithm; /* 0: none was found */
    Str id;
    Str modulus;
    Str base;  /* Elgamal's g, or RSA's e */
    Str value; /* Elgamal's y */
    bool is_secret;
    ByteReader secret; /* the rest of its packet */
} Subkey;

/* Leaves out->algorithm as it is if the subkey cannot encrypt. */
static Status read_subkey(Pgp *self, Packet packet, Subkey *out)
{
    Status st = OK;
    ByteReader *body = &packet.body;
    Str start = body->rest, digest;
    StrBuf *hashed;

    if (bytes_take_u8(body) != 4)
        return pgp_fail(self, "Only V4 key packets are supported");
    bytes_take(body, sizeof(uint32_t)); /* when it was made */
    uint8_t algorithm = bytes_take_u8(body);

    if (algorithm != RSA && algorithm != RSA_ENCRYPT_ONLY && algorithm != ELGAMAL)
        return OK;
    if (out->algorithm)
        return pgp_fail(self, "Several subkeys not supported");
    out->algorithm = algorithm;
    out->modulus = pgp_take_number(body);
    out->base = pgp_take_number(body);
    out->value = algorithm == ELGAMAL ? pgp_take_number(body) : STR("");
    out->is_secret = packet.tag == PACKET_SECRET_SUBKEY;
    out->secret = *body;
    TRY(pgp_expect(self, !body->bad && out->modulus.len <= MODULUS_BYTES_MAX));
    size_t public_bytes = start.len - body->rest.len;

    TRY(pgp_buffer(self, public_bytes, &hashed));
    bytes_put_u8(hashed, 0x99);
    pgp_put_integer(hashed, (uint32_t)public_bytes, 2);
    strbuf_append(hashed, start.ptr, public_bytes);
    TRY(pgp_sha1(self, strbuf_str(hashed), &digest));
    out->id = str_make(digest.ptr + SHA1_BYTES - KEY_ID_BYTES, KEY_ID_BYTES);
done:
    return st;
}

static Status find_subkey(Pgp *self, Str key, Subkey *out)
{
    Status st = OK;
    uint32_t keys_count = 0;
    Packet packet;

    *out = (Subkey){0};
    for (ByteReader from = {.rest = key}; from.rest.len;) {
        TRY(pgp_take_packet(self, &from, &packet));
        keys_count += packet.tag == PACKET_PUBLIC_KEY || packet.tag == PACKET_SECRET_KEY;
        if (keys_count > 1)
            return pgp_fail(self, "Several keys given - pgcrypto does not handle keyring");
        if (packet.tag == PACKET_PUBLIC_SUBKEY || packet.tag == PACKET_SECRET_SUBKEY)
            TRY(read_subkey(self, packet, out));
    }
    if (out->algorithm == 0)
        return pgp_fail(self, "No encryption key found");
done:
    return st;
}

/* RSA's d, or Elgamal's x. */
static Status secret_exponent(Pgp *self, Subkey *key, Str *out)
{
    Status st = OK;
    ByteReader *from = &key->secret;
    uint8_t usage = bytes_take_u8(from);
    Str digest;

    if (usage != USAGE_PLAIN) {
        SessionKey protection = {.cipher = bytes_take_u8(from)};

        TRY(pgp_expect(self, usage == USAGE_DIGEST || usage == USAGE_CHECKSUM));
        if (self->password.ptr == NULL)
            return pgp_fail(self, "Need password for secret key");
        TRY(pgp_take_s2k(self, from, &protection));
        Str iv = bytes_take(from, pgp_block_bytes(protection.cipher));

        TRY(pgp_cipher(self, protection, iv, true, from->rest, &from->rest));
    }
    size_t check_bytes = usage == USAGE_DIGEST ? SHA1_BYTES : 2;

    TRY(pgp_expect(self, !from->bad && from->rest.len > check_bytes));
    ByteReader numbers = {.rest = bytes_take(from, from->rest.len - check_bytes)};

    TRY(pgp_sha1(self, numbers.rest, &digest));
    TRY(pgp_expect(self, usage == USAGE_DIGEST
                             ? crypto_equal(digest.ptr, from->rest.ptr, SHA1_BYTES)
                             : pgp_take_integer(from, 2) == pgp_checksum(numbers.rest)));
    *out = pgp_take_number(&numbers);
    TRY(pgp_expect(self, !numbers.bad));
done:
    return st;
}

/* The session key, padded as PKCS #1 v1.5 says. */
static Status pad_key(Pgp *self, SessionKey key, size_t bytes, Str *out)
{
    Status st = OK;
    size_t used = 3 + 1 + key.key.len + 2;
    StrBuf *block;
    Str random;

    if (bytes < used + PADDING_BYTES_MIN)
        return pgp_fail(self, "Public key too short");
    TRY(pgp_buffer(self, bytes, &block));
    pgp_put_integer(block, 2, 2);
    while (block->len < 2 + bytes - used) {
        TRY(pgp_random(self, 2 + bytes - used - block->len, &random));
        for (size_t i = 0; i < random.len; i++)
            strbuf_append(block, &random.ptr[i], random.ptr[i] != 0);
    }
    bytes_put_u8(block, 0);
    bytes_put_u8(block, key.cipher);
    strbuf_append_str(block, key.key);
    pgp_put_integer(block, pgp_checksum(key.key), 2);
    *out = strbuf_str(block);
done:
    return st;
}

Status pgp_wrap_key(Pgp *self, SessionKey key, StrBuf *out)
{
    Status st = OK;
    Subkey subkey;
    Str block, number;

    TRY(find_subkey(self, self->key, &subkey));
    if (subkey.is_secret)
        return pgp_fail(self, "Refusing to encrypt with secret key");
    TRY(pad_key(self, key, subkey.modulus.len, &block));
    ModularPower power = {.base = block, .exponent = subkey.base, .modulus = subkey.modulus};

    bytes_put_u8(out, 3);
    strbuf_append_str(out, subkey.id);
    bytes_put_u8(out, subkey.algorithm);
    if (subkey.algorithm == ELGAMAL) {
        power.base = subkey.base;
        TRY(pgp_random(self, subkey.modulus.len - 1, &power.exponent));
        TRY(primitive_power(self->ctx, self->scope, &power, &number));
        pgp_put_number(out, number);
        power.base = subkey.value;
        power.factor = block;
    }
    TRY(primitive_power(self->ctx, self->scope, &power, &number));
    pgp_put_number(out, number);
done:
    return st;
}

/* Every fault has the same message, so that it tells nothing about the padding. */
static Status unpad_key(const Pgp *self, Str block, SessionKey *out)
{
    const char *end = block.len > 2 ? memchr(block.ptr + 2, 0, block.len - 2) : NULL;

    if (end == NULL || block.ptr[0] != 0 || block.ptr[1] != 2 ||
        end - block.ptr < 2 + PADDING_BYTES_MIN)
        return pgp_fail(self, PGP_CORRUPT);
    ByteReader rest = {.rest = {end + 1, block.len - (size_t)(end + 1 - block.ptr)}};

    out->cipher = bytes_take_u8(&rest);
    out->key = bytes_take(&rest, pgp_key_bytes(out->cipher));
    bool matches = pgp_take_integer(&rest, 2) == pgp_checksum(out->key);

    return pgp_expect(self, matches && out->key.len && !rest.bad && rest.rest.len == 0);
}

Status pgp_unwrap_key(Pgp *self, ByteReader *body, SessionKey *out)
{
    Status st = OK;
    uint8_t version = bytes_take_u8(body);
    Str id = bytes_take(body, KEY_ID_BYTES), block;
    uint8_t algorithm = bytes_take_u8(body);
    Subkey subkey;

    TRY(pgp_expect(self, version == 3 && !body->bad));
    TRY(find_subkey(self, self->key, &subkey));
    if (!subkey.is_secret)
        return pgp_fail(self, "Cannot decrypt with public key");
    if (!str_equal(id, subkey.id) && !str_equal(id, ANY_KEY))
        return OK;
    ModularPower power = {
        .base = pgp_take_number(body), .modulus = subkey.modulus, .inverts = algorithm == ELGAMAL};

    if (power.inverts)
        power.factor = pgp_take_number(body);
    TRY(pgp_expect(self, !body->bad && power.inverts == (subkey.algorithm == ELGAMAL)));
    TRY(secret_exponent(self, &subkey, &power.exponent));
    TRY(primitive_power(self->ctx, self->scope, &power, &block));
    TRY(unpad_key(self, block, out));
done:
    return st;
}

Status pgp_key_id(Pgp *self, Str data, Str *out)
{
    Status st = OK;
    ByteReader from = {.rest = data};
    Subkey subkey = {0};
    Packet first;

    do
        TRY(pgp_take_packet(self, &from, &first));
    while (first.tag == PACKET_MARKER);
    if (first.tag == PACKET_FOR_PASSWORD) {
        *out = STR("SYMKEY");
        return OK;
    }
    if (first.tag == PACKET_FOR_KEY) {
        bytes_take_u8(&first.body);
        subkey.id = bytes_take(&first.body, KEY_ID_BYTES);
        TRY(pgp_expect(self, !first.body.bad));
    } else {
        TRY(find_subkey(self, data, &subkey));
    }
    ByteReader id = {.rest = subkey.id};
    uint32_t high = pgp_take_integer(&id, 4), low = pgp_take_integer(&id, 4);

    *out = high || low ? str_from(scope_printf(self->scope, "%08X%08X", high, low)) : STR("ANYKEY");
done:
    return st;
}
