// SPDX-License-Identifier: Apache-2.0
//
// uuid-ossp: the UUID versions of RFC 4122. Version 1 has a random multicast node instead of the
// MAC address, and a random clock sequence.
#include "func/datum_kernel.h"
#include "os/clock.h"
#include "os/crypto.h"
#include "os/random.h"

/* From 1582-10-15 to 1970-01-01, in units of 100 ns. */
#define GREGORIAN_OFFSET UINT64_C(122192928000000000)

static void stamp(Uuid *uuid, int version)
{
    uuid->bytes[6] = (uint8_t)((uuid->bytes[6] & 0x0f) | version << 4);
    uuid->bytes[8] = (uuid->bytes[8] & 0x3f) | 0x80;
}

static Uuid name_space(uint8_t number)
{
    return (Uuid){{0x6b, 0xa7, 0xb8, number, 0x9d, 0xad, 0x11, 0xd1, 0x80, 0xb4, 0x00, 0xc0, 0x4f,
                   0xd4, 0x30, 0xc8}};
}

KERNEL_ROWS(func_uuid_nil, KERNEL_RESULT(Uuid) = (Uuid){0};)
KERNEL_ROWS(func_uuid_ns_dns, KERNEL_RESULT(Uuid) = name_space(0x10);)
KERNEL_ROWS(func_uuid_ns_url, KERNEL_RESULT(Uuid) = name_space(0x11);)
KERNEL_ROWS(func_uuid_ns_oid, KERNEL_RESULT(Uuid) = name_space(0x12);)
KERNEL_ROWS(func_uuid_ns_x500, KERNEL_RESULT(Uuid) = name_space(0x14);)

DATUM_KERNEL(func_uuid_v1)
{
    static const uint8_t shifts[] = {24, 16, 8, 0, 40, 32, 56, 48};
    uint64_t ticks = (uint64_t)clock_wall_us() * 10 + GREGORIAN_OFFSET;
    Status st = random_entropy(call->ctx, &out->uuid, sizeof out->uuid);

    for (size_t i = 0; i < ARRAY_COUNT(shifts); i++)
        out->uuid.bytes[i] = (uint8_t)(ticks >> shifts[i]);
    out->uuid.bytes[10] |= 0x03;
    stamp(&out->uuid, 1);
    return st;
}

static Status from_name(FuncCall *call, const Datum *arg, const char *hash, int version, Datum *out)
{
    Status st = OK;
    StrBuf *name = kernel_buffer(call), *digest = kernel_buffer(call);

    strbuf_append(name, &arg[0].uuid, sizeof(Uuid));
    strbuf_append_str(name, strview_str(&arg[1].string));
    TRY(crypto_named_digest(call->ctx, hash, NULL, strbuf_str(name), digest));
    memcpy(&out->uuid, digest->ptr, sizeof(Uuid));
    stamp(&out->uuid, version);
done:
    return st;
}

DATUM_KERNEL(func_uuid_v3)
{
    return from_name(call, arg, "md5", 3, out);
}

DATUM_KERNEL(func_uuid_v5)
{
    return from_name(call, arg, "sha1", 5, out);
}
