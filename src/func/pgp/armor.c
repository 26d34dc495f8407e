// SPDX-License-Identifier: Apache-2.0
//
// ASCII armor (RFC 4880, section 6): headers, base64 in lines, and a CRC-24.
// See pgp.h.
#include "func/pgp/pgp_int.h"
#include "os/crypto.h"

#define LINE_DATA_BYTES 57 /* make 76 characters */
#define CORRUPT_ARMOR   "Corrupt ascii-armor"

static Str checksum_of(Str data, char bytes[3])
{
    uint32_t crc = 0xB704CE;

    for (size_t i = 0; i < data.len; i++) {
        crc ^= (uint32_t)(uint8_t)data.ptr[i] << 16;
        for (int bit = 0; bit < 8; bit++)
            crc = crc & 0x800000 ? (crc << 1) ^ 0x1864CFB : crc << 1;
    }
    for (int i = 0; i < 3; i++)
        bytes[i] = (char)(crc >> (16 - 8 * i));
    return str_make(bytes, 3);
}

Status pgp_armor(Pgp *self, Str data, const PgpHeaders *headers, Str *out)
{
    Status st = OK;
    char checksum[3];
    StrBuf *text;

    TRY(pgp_buffer(self, data.len + data.len / 2, &text));
    strbuf_append_c(text, "-----BEGIN PGP MESSAGE-----\n");
    for (uint32_t i = 0; i < headers->count; i++) {
        strbuf_append_str(text, headers->data[i]);
        strbuf_append_c(text, i % 2 ? "\n" : ": ");
    }
    strbuf_append_char(text, '\n');
    for (size_t at = 0; at < data.len; at += LINE_DATA_BYTES) {
        TRY(ctx_check_cancel(self->ctx));
        crypto_base64_append(text,
                             str_make(data.ptr + at, MIN(data.len - at, (size_t)LINE_DATA_BYTES)));
        strbuf_append_char(text, '\n');
    }
    strbuf_append_char(text, '=');
    crypto_base64_append(text, checksum_of(data, checksum));
    strbuf_append_c(text, "\n-----END PGP MESSAGE-----\n");
    *out = strbuf_str(text);
done:
    return st;
}

/* Without its end. Reading past the last line sets from->bad. */
static Str take_line(ByteReader *from)
{
    const char *end = from->rest.len ? memchr(from->rest.ptr, '\n', from->rest.len) : NULL;
    Str line =
        bytes_take(from, end ? (size_t)(end + 1 - from->rest.ptr) : MAX(from->rest.len, (size_t)1));

    while (line.len && (line.ptr[line.len - 1] == '\n' || line.ptr[line.len - 1] == '\r'))
        line.len--;
    return line;
}

static bool starts_with(Str line, const char *prefix)
{
    return line.len >= strlen(prefix) && memcmp(line.ptr, prefix, strlen(prefix)) == 0;
}

static Status take_headers(Pgp *self, ByteReader *from, PgpHeaders *out)
{
    Status st = OK;

    for (Str line; str_trim(line = take_line(from)).len;) {
        size_t at = 0;

        while (at + 1 < line.len && memcmp(line.ptr + at, ": ", 2) != 0)
            at++;
        if (at + 1 >= line.len)
            return pgp_fail(self, CORRUPT_ARMOR);
        TRY(scope_charge(self->ctx, self->scope, 4 * sizeof(Str)));
        array_push(self->scope, out, str_make(line.ptr, at));
        array_push(self->scope, out, str_make(line.ptr + at + 2, line.len - at - 2));
    }
done:
    return st;
}

Status pgp_dearmor(Pgp *self, Str text, PgpHeaders *headers, Str *out)
{
    Status st = OK;
    ByteReader from = {.rest = text};
    Str line, given;
    char checksum[3];
    StrBuf *encoded;

    do
        line = take_line(&from);
    while (!from.bad && !starts_with(line, "-----BEGIN"));
    TRY(take_headers(self, &from, headers));
    TRY(pgp_buffer(self, 2 * from.rest.len, &encoded));
    /* A line of padding alone is shorter than the checksum's. */
    while (!from.bad && !(starts_with(line = str_trim(take_line(&from)), "=") && line.len > 2))
        strbuf_append_str(encoded, line);
    if (from.bad || !starts_with(take_line(&from), "-----END"))
        return pgp_fail(self, CORRUPT_ARMOR);
    if (out && (!crypto_base64_decode(self->scope, strbuf_str(encoded), out) ||
                !crypto_base64_decode(self->scope, str_make(line.ptr + 1, line.len - 1), &given) ||
                !str_equal(given, checksum_of(*out, checksum))))
        return pgp_fail(self, CORRUPT_ARMOR);
done:
    return st;
}
