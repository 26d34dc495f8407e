// SPDX-License-Identifier: Apache-2.0
//
// The parts of OpenPGP that messages and keys share: packets, numbers, ciphers, and keys that are
// derived from passwords (S2K). One thread.
#ifndef DBASPOT_FUNC_PGP_PGP_INT_H
#define DBASPOT_FUNC_PGP_PGP_INT_H

#include "base/bytes.h"
#include "func/pgp/pgp.h"
#include "os/primitives/primitives.h"

#define PGP_CORRUPT "Wrong key or corrupt data"
#define SHA1_BYTES  20

typedef enum PacketTag {
    PACKET_FOR_KEY = 1,
    PACKET_FOR_PASSWORD = 3,
    PACKET_SECRET_KEY = 5,
    PACKET_PUBLIC_KEY = 6,
    PACKET_SECRET_SUBKEY = 7,
    PACKET_COMPRESSED = 8,
    PACKET_ENCRYPTED = 9,
    PACKET_MARKER = 10,
    PACKET_LITERAL = 11,
    PACKET_PUBLIC_SUBKEY = 14,
    PACKET_PROTECTED = 18,
} PacketTag;

typedef struct Packet {
    PacketTag tag;
    ByteReader body;
} Packet;

/* A cipher by its number, with a key of the right length. */
typedef struct SessionKey {
    uint8_t cipher;
    Str key;
} SessionKey;

/* packets.c */
Status pgp_fail(const Pgp *self, const char *message);
/* Raises PGP_CORRUPT unless the condition holds. */
Status pgp_expect(const Pgp *self, bool condition);
/* An empty buffer. The scope pays for `bytes`, which is about what it will hold. */
Status pgp_buffer(Pgp *self, size_t bytes, StrBuf **out);
Status pgp_random(Pgp *self, size_t bytes, Str *out);
Status pgp_take_packet(Pgp *self, ByteReader *from, Packet *out);
void pgp_put_packet(StrBuf *out, PacketTag tag, Str body);
/* Big-endian integers, and multiprecision ones. */
uint32_t pgp_take_integer(ByteReader *from, size_t bytes);
void pgp_put_integer(StrBuf *out, uint32_t value, size_t bytes);
Str pgp_take_number(ByteReader *from);
void pgp_put_number(StrBuf *out, Str number);
uint32_t pgp_checksum(Str bytes);
Status pgp_sha1(Pgp *self, Str bytes, Str *out);

/* ciphers.c. Both sizes are 0 for an unknown cipher. */
size_t pgp_key_bytes(uint8_t cipher);
size_t pgp_block_bytes(uint8_t cipher);
/* In cipher feedback mode. An absent `iv` has zeros. */
Status pgp_cipher(Pgp *self, SessionKey key, Str iv, bool decrypts, Str in, Str *out);
/* Appends a specifier as the options want it. */
Status pgp_put_s2k(Pgp *self, StrBuf *out);
/* Reads a specifier, and derives a key for out->cipher from the password. */
Status pgp_take_s2k(Pgp *self, ByteReader *from, SessionKey *out);

/* keys.c: the body of a PACKET_FOR_KEY, for self->key. */
Status pgp_wrap_key(Pgp *self, SessionKey key, StrBuf *out);
/* Leaves *out as it is if the packet is for another key. */
Status pgp_unwrap_key(Pgp *self, ByteReader *body, SessionKey *out);

#endif
