// SPDX-License-Identifier: Apache-2.0
//
// Bob Jenkins' lookup3 hash with PostgreSQL's initial state, seed and 64-bit result. See
// partition_hash.h.
#include "func/hash/partition_hash.h"

#include "func/func_int.h"

#define SEED UINT64_C(0x7A5B22367996DCFD)

static uint32_t rotate(uint32_t x, int bits)
{
    return x << bits | x >> (32 - bits);
}

static void mix(uint32_t s[3])
{
    static const int shifts[] = {4, 6, 8, 16, 19, 4};

    for (int i = 0; i < 6; i++) {
        uint32_t *x = &s[i % 3], *z = &s[(i + 2) % 3];
        *x = (*x - *z) ^ rotate(*z, shifts[i]);
        *z += s[(i + 1) % 3];
    }
}

static uint64_t lookup3(Str bytes)
{
    static const int shifts[] = {14, 11, 25, 16, 4, 14, 24};
    uint32_t start = 0x9e3779b9u + (uint32_t)bytes.len + 3923095,
             s[3] = {start + (uint32_t)(SEED >> 32), start + (uint32_t)SEED, start};
    size_t whole = bytes.len - bytes.len % 12;

    mix(s);
    for (size_t i = 0; i < bytes.len; i++) {
        size_t at = i % 12 + (i >= whole + 8); /* the tail skips the third word's lowest byte */
        s[at / 4] += (uint32_t)(uint8_t)bytes.ptr[i] << at % 4 * 8;
        if (i % 12 == 11)
            mix(s);
    }
    for (int i = 0; i < 7; i++) {
        uint32_t *x = &s[(i + 2) % 3], y = s[(i + 1) % 3];
        *x = (*x ^ y) - rotate(y, shifts[i]);
    }
    return (uint64_t)s[1] << 32 | s[2];
}

bool partition_hash_supports(Oid type)
{
    static const Oid types[] = {OID_BOOL, OID_INT2,    OID_INT4,      OID_INT8,        OID_OID,
                                OID_DATE, OID_TIME,    OID_TIMESTAMP, OID_TIMESTAMPTZ, OID_UUID,
                                OID_TEXT, OID_VARCHAR, OID_BPCHAR,    OID_NAME,        OID_BYTEA};

    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        if (types[i] == type)
            return true;
    }
    return false;
}

uint64_t partition_hash_add(uint64_t hash, const Datum *value)
{
    uint32_t word = 0;
    Str bytes = {(const char *)&word, sizeof word};

    if (value->is_null)
        return hash;
    switch (type_phys(value->type)) {
    case PHYS_BOOL: word = value->boolean; break;
    case PHYS_INT16: word = (uint32_t)value->int16; break;
    case PHYS_INT32: word = (uint32_t)value->int32; break;
    case PHYS_INT64: /* folded so that equal integers of any width hash alike */
        word = (uint32_t)value->int64 ^
               (uint32_t)((value->int64 < 0 ? ~value->int64 : value->int64) >> 32);
        break;
    default: bytes = datum_flat_bytes(value);
    }
    return hash ^ (lookup3(bytes) + UINT64_C(0x49a0f4dd15e5a8e3) + (hash << 54) + (hash >> 7));
}

/* (table, modulus, remainder, key columns ...) */
Status func_satisfies_hash_partition(FuncCall *call, const Vector *const *args, uint32_t rows,
                                     Vector *out)
{
    Status st = OK;

    for (uint32_t row = 0; row < rows; row++) {
        Datum modulus = datum_from_vector(args[1], row),
              remainder = datum_from_vector(args[2], row);
        bool known = !modulus.is_null && !remainder.is_null;
        uint64_t hash = 0;
        if (known && (remainder.int32 < 0 || remainder.int32 >= modulus.int32))
            FAIL(call->ctx, E_INVALID_PARAMETER_VALUE,
                 "remainder for hash partition must be at least zero and less than modulus");
        for (uint32_t i = 3; i < call->args_count; i++) {
            Datum value = datum_from_vector(args[i], row);
            hash = partition_hash_add(hash, &value);
        }
        vector_flat(out, uint8_t)[row] =
            known && hash % (uint64_t)modulus.int32 == (uint64_t)remainder.int32;
    }
done:
    return st;
}
