// SPDX-License-Identifier: Apache-2.0
//
// inet and cidr. A value is the address's length, the network, the mask length and the address, so
// that memcmp order is the type's. Any thread.
#ifndef DBASPOT_TYPES_SCALAR_INET_H
#define DBASPOT_TYPES_SCALAR_INET_H

#include "types/ops.h"

typedef struct Inet {
    uint8_t width; /* 32 or 128 */
    uint8_t bits;  /* of the mask */
    uint128_t address;
} Inet;

/* The bits of an address that lie beyond a mask of `bits`. */
static inline uint128_t inet_host_mask(Inet value, int bits)
{
    return bits >= value.width ? 0 : ~(uint128_t)0 >> (128 - value.width + bits);
}

static inline Inet inet_masked(Inet value)
{
    value.address &= ~inet_host_mask(value, value.bits);
    return value;
}

Inet inet_unpack(Str bytes);
StrView inet_pack(Scope *scope, Inet value);
bool inet_parse(Str text, bool cidr, Inet *out);
void inet_print(StrBuf *out, Inet value, bool with_mask);

#endif
