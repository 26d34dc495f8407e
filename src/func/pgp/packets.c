// SPDX-License-Identifier: Apache-2.0
//
// The framing of OpenPGP (RFC 4880, sections 3 and 4). Packets are read in both formats, and
// written in the new one with a definite length. See pgp_int.h.
#include "func/pgp/pgp_int.h"
#include "os/crypto.h"
#include "os/random.h"

Status pgp_fail(const Pgp *self, const char *message)
{
    return error_raise(self->ctx, E_EXTERNAL_ROUTINE, "%s", message);
}

Status pgp_expect(const Pgp *self, bool condition)
{
    return condition ? OK : pgp_fail(self, PGP_CORRUPT);
}

Status pgp_buffer(Pgp *self, size_t bytes, StrBuf **out)
{
    *out = scope_new(self->scope, StrBuf);
    strbuf_init_in(*out, self->scope);
    Status st = scope_charge(self->ctx, self->scope, bytes);

    if (st == OK)
        strbuf_reserve(*out, bytes + 1);
    return st;
}

Status pgp_random(Pgp *self, size_t bytes, Str *out)
{
    char *random = scope_alloc(self->scope, bytes);

    *out = str_make(random, bytes);
    return random_entropy(self->ctx, random, bytes);
}

uint32_t pgp_take_integer(ByteReader *from, size_t bytes)
{
    uint32_t value = 0;

    for (size_t i = 0; i < bytes; i++)
        value = value << 8 | bytes_take_u8(from);
    return value;
}

void pgp_put_integer(StrBuf *out, uint32_t value, size_t bytes)
{
    while (bytes--)
        bytes_put_u8(out, (uint8_t)(value >> 8 * bytes));
}

Str pgp_take_number(ByteReader *from)
{
    return bytes_take(from, (pgp_take_integer(from, 2) + 7) / 8);
}

void pgp_put_number(StrBuf *out, Str number)
{
    while (number.len && number.ptr[0] == 0)
        number = str_make(number.ptr + 1, number.len - 1);
    int unused_bits = number.len ? __builtin_clz((uint8_t)number.ptr[0]) - 24 : 0;

    pgp_put_integer(out, (uint32_t)(8 * number.len) - (uint32_t)unused_bits, 2);
    strbuf_append_str(out, number);
}

uint32_t pgp_checksum(Str bytes)
{
    uint32_t sum = 0;

    for (size_t i = 0; i < bytes.len; i++)
        sum += (uint8_t)bytes.ptr[i];
    return sum & 0xFFFF;
}

Status pgp_sha1(Pgp *self, Str bytes, Str *out)
{
    Status st = OK;
    StrBuf *digest;

    TRY(pgp_buffer(self, SHA1_BYTES, &digest));
    TRY(crypto_named_digest(self->ctx, "SHA1", NULL, bytes, digest));
    *out = strbuf_str(digest);
done:
    return st;
}

/* One part of a body in the new format. */
static Str take_part(ByteReader *from, bool *is_last)
{
    uint32_t first = bytes_take_u8(from);

    *is_last = first < 224 || first == 255;
    if (first < 192)
        return bytes_take(from, first);
    if (first < 224)
        return bytes_take(from, ((first - 192) << 8) + bytes_take_u8(from) + 192);
    return bytes_take(from, first == 255 ? pgp_take_integer(from, 4) : 1u << (first & 31));
}

static Status take_parts(Pgp *self, ByteReader *from, Str *out)
{
    Status st = OK;
    bool is_last;
    StrBuf *whole;

    *out = take_part(from, &is_last);
    if (is_last)
        return OK;
    ByteReader ahead = *from;

    while (!is_last)
        take_part(&ahead, &is_last);
    TRY(pgp_buffer(self, out->len + from->rest.len - ahead.rest.len, &whole));
    strbuf_append_str(whole, *out);
    do
        strbuf_append_str(whole, take_part(from, &is_last));
    while (!is_last);
    *out = strbuf_str(whole);
done:
    return st;
}

Status pgp_take_packet(Pgp *self, ByteReader *from, Packet *out)
{
    Status st = OK;
    uint32_t head = bytes_take_u8(from), length_type = head & 3;

    *out = (Packet){.tag = (PacketTag)(head & 0x40 ? head & 0x3F : (head >> 2) & 0x0F)};
    TRY(ctx_check_cancel(self->ctx));
    if (head & 0x40)
        TRY(take_parts(self, from, &out->body.rest));
    else
        out->body.rest =
            bytes_take(from, length_type == 3 ? from->rest.len
                                              : pgp_take_integer(from, (size_t)1 << length_type));
    TRY(pgp_expect(self, (head & 0x80) && !from->bad));
done:
    return st;
}

void pgp_put_packet(StrBuf *out, PacketTag tag, Str body)
{
    uint32_t length = (uint32_t)body.len;

    ASSERT(body.len <= UINT32_MAX);
    bytes_put_u8(out, (uint8_t)(0xC0 | tag));
    if (length < 192) {
        pgp_put_integer(out, length, 1);
    } else if (length < 8384) {
        pgp_put_integer(out, length - 192 + (192 << 8), 2);
    } else {
        bytes_put_u8(out, 255);
        pgp_put_integer(out, length, 4);
    }
    strbuf_append_str(out, body);
}
