// SPDX-License-Identifier: Apache-2.0
//
// A message is a packet with the session key, and an encrypted packet that holds a literal one,
// which may be compressed (RFC 4880, sections 5.3, 5.6, 5.7, 5.9 and 5.13). Its modification
// detection code (MDC) is checked before any plain byte is parsed. See pgp.h.
#include "base/compress.h"
#include "base/compress_stream.h"
#include "func/pgp/pgp_int.h"
#include "os/clock.h"
#include "os/crypto.h"

#define MDC_HEAD        "\xD3\x14"
#define MDC_BYTES       (2 + SHA1_BYTES)
#define PLAIN_BYTES_MAX ((size_t)1000 << 20)
#define HEADS_BYTES     64 /* of the packets around some data, roughly */

enum { COMPRESSED_NONE, COMPRESSED_ZIP, COMPRESSED_ZLIB };

// --- encrypting ---------------------------------------------------------------------------------

static Status put_literal(Pgp *self, Str data, StrBuf *out)
{
    Status st = OK;
    bool converts = self->is_text && self->options.converts_crlf;
    StrBuf *body;

    TRY(pgp_buffer(self, data.len + HEADS_BYTES, &body));
    strbuf_append_c(body, !self->is_text ? "b" : self->options.is_unicode ? "u" : "t");
    bytes_put_u8(body, 0); /* it has no file name */
    pgp_put_integer(body, (uint32_t)(clock_wall_us() / 1000000), 4);
    for (const char *end; converts && data.len && (end = memchr(data.ptr, '\n', data.len));) {
        strbuf_append(body, data.ptr, (size_t)(end - data.ptr));
        strbuf_append_c(body, "\r\n");
        data = str_make(end + 1, data.len - (size_t)(end + 1 - data.ptr));
    }
    strbuf_append_str(body, data);
    pgp_put_packet(out, PACKET_LITERAL, strbuf_str(body));
done:
    return st;
}

static uint32_t adler_checksum(Str bytes)
{
    enum { MODULUS = 65521 };
    uint32_t low = 1, high = 0;

    for (size_t i = 0; i < bytes.len; i++) {
        low = (low + (uint8_t)bytes.ptr[i]) % MODULUS;
        high = (high + low) % MODULUS;
    }
    return high << 16 | low;
}

/* Both formats have the deflate stream that lies inside gzip's. */
static Status put_compressed(Pgp *self, Str data, StrBuf *out)
{
    enum { GZIP_HEAD_BYTES = 10, GZIP_TAIL_BYTES = 8 };
    Status st = OK;
    bool is_zlib = self->options.compression == COMPRESSED_ZLIB;
    StrBuf *literal, *gzip, *body;

    TRY(pgp_buffer(self, data.len + HEADS_BYTES, &literal));
    TRY(put_literal(self, data, literal));
    TRY(pgp_buffer(self, compress_bound(COMPRESSION_GZIP, literal->len), &gzip));
    TRY(compress_block(self->ctx, COMPRESSION_GZIP, self->options.compression_level,
                       strbuf_str(literal), gzip->ptr, &gzip->len));
    TRY(pgp_buffer(self, gzip->len, &body));
    bytes_put_u8(body, (uint8_t)self->options.compression);
    strbuf_append_c(body, is_zlib ? "\x78\x9C" : "");
    strbuf_append(body, gzip->ptr + GZIP_HEAD_BYTES, gzip->len - GZIP_HEAD_BYTES - GZIP_TAIL_BYTES);
    if (is_zlib)
        pgp_put_integer(body, adler_checksum(strbuf_str(literal)), 4);
    pgp_put_packet(out, PACKET_COMPRESSED, strbuf_str(body));
done:
    return st;
}

/* A packet without an MDC restarts the cipher behind its random prefix. */
static Status cipher_without_mdc(Pgp *self, SessionKey key, bool decrypts, Str in, StrBuf *out)
{
    Status st = OK;
    ByteReader rest = {.rest = in};
    Str prefix = bytes_take(&rest, pgp_block_bytes(key.cipher) + 2), result, tail;

    TRY(pgp_expect(self, !rest.bad));
    TRY(pgp_cipher(self, key, (Str){0}, decrypts, prefix, &result));
    Str iv = str_make((decrypts ? prefix.ptr : result.ptr) + 2, prefix.len - 2);

    TRY(pgp_cipher(self, key, iv, decrypts, rest.rest, &tail));
    strbuf_append_str(out, result);
    strbuf_append_str(out, tail);
done:
    return st;
}

static Status put_encrypted(Pgp *self, SessionKey key, Str data, StrBuf *out)
{
    Status st = OK;
    const PgpOptions *options = &self->options;
    StrBuf *plain, *body;
    Str prefix, digest, encrypted;

    TRY(pgp_random(self, pgp_block_bytes(key.cipher), &prefix));
    TRY(pgp_buffer(self, data.len + HEADS_BYTES, &plain));
    strbuf_append_str(plain, prefix);
    strbuf_append(plain, prefix.ptr + prefix.len - 2, 2);
    TRY(options->compression && options->compression_level ? put_compressed(self, data, plain)
                                                           : put_literal(self, data, plain));
    TRY(pgp_buffer(self, plain->len + HEADS_BYTES, &body));
    if (options->lacks_mdc) {
        TRY(cipher_without_mdc(self, key, false, strbuf_str(plain), body));
    } else {
        strbuf_append_c(plain, MDC_HEAD);
        TRY(pgp_sha1(self, strbuf_str(plain), &digest));
        strbuf_append_str(plain, digest);
        TRY(pgp_cipher(self, key, (Str){0}, false, strbuf_str(plain), &encrypted));
        bytes_put_u8(body, 1);
        strbuf_append_str(body, encrypted);
    }
    pgp_put_packet(out, options->lacks_mdc ? PACKET_ENCRYPTED : PACKET_PROTECTED, strbuf_str(body));
done:
    return st;
}

/* Without a session key of its own, the message uses the one that the password gives. */
static Status wrap_by_password(Pgp *self, SessionKey *key, StrBuf *out)
{
    Status st = OK;
    const PgpOptions *options = &self->options;
    bool has_own = options->has_session_key;
    SessionKey derived = {.cipher = (uint8_t)(has_own && options->s2k_cipher ? options->s2k_cipher
                                                                             : options->cipher)};
    StrBuf *plain;
    Str wrapped;

    bytes_put_u8(out, 4);
    bytes_put_u8(out, derived.cipher);
    TRY(pgp_put_s2k(self, out));
    TRY(pgp_take_s2k(self, &(ByteReader){.rest = {out->ptr + 2, out->len - 2}}, &derived));
    if (!has_own) {
        *key = derived;
        return OK;
    }
    TRY(pgp_buffer(self, 1 + key->key.len, &plain));
    bytes_put_u8(plain, key->cipher);
    strbuf_append_str(plain, key->key);
    TRY(pgp_cipher(self, derived, (Str){0}, false, strbuf_str(plain), &wrapped));
    strbuf_append_str(out, wrapped);
done:
    return st;
}

Status pgp_encrypt(Pgp *self, Str data, Str *out)
{
    Status st = OK;
    SessionKey key = {.cipher = (uint8_t)self->options.cipher};
    StrBuf *wrapped, *message;

    if (!self->key.ptr && self->password.len == 0)
        return pgp_fail(self, "Illegal argument to function");
    if (data.len > PLAIN_BYTES_MAX / 2)
        FAIL(self->ctx, E_PROGRAM_LIMIT_EXCEEDED, "a PGP message can hold at most 500 MB");
    TRY(pgp_random(self, pgp_key_bytes(key.cipher), &key.key));
    TRY(pgp_buffer(self, HEADS_BYTES, &wrapped));
    TRY(self->key.ptr ? pgp_wrap_key(self, key, wrapped) : wrap_by_password(self, &key, wrapped));
    TRY(pgp_buffer(self, data.len + HEADS_BYTES, &message));
    pgp_put_packet(message, self->key.ptr ? PACKET_FOR_KEY : PACKET_FOR_PASSWORD,
                   strbuf_str(wrapped));
    TRY(put_encrypted(self, key, data, message));
    *out = strbuf_str(message);
done:
    return st;
}

// --- decrypting ---------------------------------------------------------------------------------

static Status unwrap_by_password(Pgp *self, ByteReader *body, SessionKey *out)
{
    Status st = OK;
    ByteReader plain = {0};

    TRY(pgp_expect(self, bytes_take_u8(body) == 4));
    out->cipher = bytes_take_u8(body);
    TRY(pgp_take_s2k(self, body, out));
    if (body->rest.len == 0)
        return OK;
    TRY(pgp_cipher(self, *out, (Str){0}, true, body->rest, &plain.rest));
    out->cipher = bytes_take_u8(&plain);
    out->key = plain.rest;
    TRY(pgp_expect(self, out->key.len && out->key.len == pgp_key_bytes(out->cipher)));
done:
    return st;
}

/* The packets inside an encrypted one. */
static Status open_packet(Pgp *self, SessionKey key, Packet *packet, Str *out)
{
    Status st = OK;
    size_t block = pgp_block_bytes(key.cipher);
    Str plain, digest;
    StrBuf *joined;

    if (packet->tag == PACKET_PROTECTED) {
        TRY(pgp_expect(self, bytes_take_u8(&packet->body) == 1));
        TRY(pgp_cipher(self, key, (Str){0}, true, packet->body.rest, &plain));
        TRY(pgp_expect(self, plain.len >= block + 2 + MDC_BYTES));
        TRY(pgp_sha1(self, str_make(plain.ptr, plain.len - SHA1_BYTES), &digest));
        plain.len -= MDC_BYTES;
        TRY(pgp_expect(self, crypto_equal(plain.ptr + plain.len + 2, digest.ptr, SHA1_BYTES) &&
                                 memcmp(plain.ptr + plain.len, MDC_HEAD, 2) == 0));
    } else {
        TRY(pgp_buffer(self, packet->body.rest.len, &joined));
        TRY(cipher_without_mdc(self, key, true, packet->body.rest, joined));
        plain = strbuf_str(joined);
    }
    TRY(pgp_expect(self, memcmp(plain.ptr + block - 2, plain.ptr + block, 2) == 0));
    *out = str_make(plain.ptr + block + 2, plain.len - block - 2);
done:
    return st;
}

static Status decompress(Pgp *self, ByteReader *body, Str *out)
{
    uint8_t algorithm = bytes_take_u8(body);

    if (algorithm > COMPRESSED_ZLIB)
        return pgp_fail(self, "Unsupported compression algorithm");
    bytes_take(body, algorithm == COMPRESSED_ZLIB ? 2 : 0);
    *out = body->rest;
    if (algorithm == COMPRESSED_NONE)
        return OK;
    Status st = decompressor_read_all(self->ctx, decompressor_new_deflate(self->scope), body->rest,
                                      PLAIN_BYTES_MAX, out);

    if (st != E_DATA_CORRUPTED)
        return st;
    error_clear(self->ctx);
    return pgp_fail(self, PGP_CORRUPT);
}

static Status take_literal(Pgp *self, ByteReader *body, Str *out)
{
    Status st = OK;
    uint8_t format = bytes_take_u8(body);
    StrBuf *converted;

    bytes_take(body, bytes_take_u8(body) + sizeof(uint32_t)); /* a file's name and time */
    TRY(pgp_expect(self, !body->bad));
    if (self->is_text && format != 't' && format != 'u')
        return pgp_fail(self, "Not text data");
    *out = body->rest;
    if (!self->is_text || !self->options.converts_crlf)
        return OK;
    TRY(pgp_buffer(self, out->len, &converted));
    for (size_t i = 0; i < out->len; i++) {
        if (out->ptr[i] != '\r' || i + 1 == out->len || out->ptr[i + 1] != '\n')
            strbuf_append_char(converted, out->ptr[i]);
    }
    *out = strbuf_str(converted);
done:
    return st;
}

static Status take_data(Pgp *self, Str packets, bool may_be_compressed, Str *out)
{
    Status st = OK;
    ByteReader from = {.rest = packets};
    Packet packet;

    TRY(pgp_take_packet(self, &from, &packet));
    TRY(pgp_expect(self, from.rest.len == 0));
    if (packet.tag == PACKET_LITERAL)
        return take_literal(self, &packet.body, out);
    TRY(pgp_expect(self, packet.tag == PACKET_COMPRESSED && may_be_compressed));
    TRY(decompress(self, &packet.body, &packets));
    TRY(take_data(self, packets, false, out));
done:
    return st;
}

Status pgp_decrypt(Pgp *self, Str message, Str *out)
{
    Status st = OK;
    ByteReader from = {.rest = message};
    SessionKey key = {0};
    Packet packet;
    Str packets;

    if (!self->key.ptr && self->password.len == 0)
        return pgp_fail(self, "Illegal argument to function");
    do {
        TRY(pgp_take_packet(self, &from, &packet));
        if (packet.tag == PACKET_FOR_KEY && self->key.ptr && !key.key.len)
            TRY(pgp_unwrap_key(self, &packet.body, &key));
        if (packet.tag == PACKET_FOR_PASSWORD && !self->key.ptr && !key.key.len)
            TRY(unwrap_by_password(self, &packet.body, &key));
    } while (packet.tag == PACKET_FOR_KEY || packet.tag == PACKET_FOR_PASSWORD ||
             packet.tag == PACKET_MARKER);
    TRY(pgp_expect(self, (packet.tag == PACKET_PROTECTED || packet.tag == PACKET_ENCRYPTED) &&
                             from.rest.len == 0));
    if (key.key.len == 0)
        return pgp_fail(self, self->key.ptr ? "Wrong key" : PGP_CORRUPT);
    TRY(open_packet(self, key, &packet, &packets));
    TRY(take_data(self, packets, true, out));
done:
    return st;
}
