// SPDX-License-Identifier: Apache-2.0
//
// PostgreSQL's hash functions, which applications use for advisory lock keys and sampling. They are
// Bob Jenkins's lookup3 with another initial state, and the last word shifted by one byte. The
// engine's own hash tables do not use them.
#include "func/hash/jenkins.h"

#include "func/datum_kernel.h"
#include "types/array.h"
#include "types/blanks.h"
#include "types/datetime.h"
#include "types/range/range.h"
#include "types/record.h"
#include "types/scalar/lsn.h"

#include <math.h>

static uint32_t rotate(uint32_t x, unsigned bits)
{
    return x << bits | x >> (32 - bits);
}

static void mix(uint32_t s[3])
{
    static const uint8_t bits[] = {4, 6, 8, 16, 19, 4};

    for (unsigned i = 0; i < ARRAY_COUNT(bits); i++) {
        uint32_t *previous = &s[(i + 2) % 3];
        s[i % 3] = (s[i % 3] - *previous) ^ rotate(*previous, bits[i]);
        *previous += s[(i + 1) % 3];
    }
}

static uint64_t hash(Str bytes, uint64_t seed)
{
    static const uint8_t bits[] = {14, 11, 25, 16, 4, 14, 24};
    uint32_t start = 0x9e3779b9U + (uint32_t)bytes.len + 3923095U;
    uint32_t s[3] = {start + (uint32_t)(seed >> 32), start + (uint32_t)seed, start};
    size_t whole = bytes.len - bytes.len % 12;

    if (seed)
        mix(s);
    for (size_t i = 0; i < bytes.len; i++) {
        size_t at = i % 12 + (i >= whole + 8);
        s[at / 4] += (uint32_t)(uint8_t)bytes.ptr[i] << (at % 4 * 8);
        if (i % 12 == 11)
            mix(s);
    }
    for (unsigned i = 0; i < ARRAY_COUNT(bits); i++) {
        uint32_t previous = s[(i + 1) % 3];
        s[(i + 2) % 3] = (s[(i + 2) % 3] ^ previous) - rotate(previous, bits[i]);
    }
    return (uint64_t)s[1] << 32 | s[2];
}

/* Equal integers of any width hash alike. */
static uint64_t hash_integer(int64_t n, uint64_t seed)
{
    uint32_t folded = (uint32_t)n ^ (uint32_t)((n < 0 ? ~n : n) >> 32);

    return hash(str_make((const char *)&folded, sizeof folded), seed);
}

static uint64_t hash_float(double value, uint64_t seed)
{
    double canonical = isnan(value) ? NAN : value;

    return value == 0 ? seed : hash(str_make((const char *)&canonical, sizeof canonical), seed);
}

static uint64_t big_endian(const char *bytes, size_t count)
{
    uint64_t number = 0;

    for (size_t i = 0; i < count; i++)
        number = number << 8 | (uint8_t)bytes[i];
    return number;
}

/* The binary form has a count, a weight, a sign, a scale, and digits to the base 10,000. */
static uint64_t hash_numeric(StrBuf *sent, uint64_t seed)
{
    enum { HEADER_BYTES = 8, SIGN_SPECIAL = 0xC000 };
    char *digits = (char *)strbuf_str(sent).ptr + HEADER_BYTES;
    size_t bytes = sent->len - HEADER_BYTES;
    int16_t weight = (int16_t)big_endian(digits - 6, 2);

    if (big_endian(digits - 4, 2) >= SIGN_SPECIAL)
        return seed;
    while (bytes && big_endian(digits + bytes - 2, 2) == 0)
        bytes -= 2;
    for (; bytes && big_endian(digits, 2) == 0; digits += 2, bytes -= 2)
        weight--;
    if (bytes == 0)
        return seed - 1;
    for (size_t i = 0; i < bytes; i += 2)
        memcpy(digits + i, &(uint16_t){(uint16_t)big_endian(digits + i, 2)}, 2);
    return hash(str_make(digits, bytes), seed) ^ (uint64_t)(int64_t)weight;
}

/* For types whose stored form is not PostgreSQL's: the binary form has the same fields. */
static uint64_t hash_sent(const Datum *value, uint64_t seed)
{
    Scope *scope = scope_open(NULL, "hash");
    StrBuf sent;
    Vector one;
    uint64_t result;

    strbuf_init_in(&sent, scope);
    datum_to_vector(value, scope, &one);
    type_send(&sent, value->type, &one, 0, NULL);
    char *bytes = (char *)strbuf_str(&sent).ptr;
    if (value->type.oid == OID_NUMERIC) {
        result = hash_numeric(&sent, seed);
    } else if (value->type.oid == OID_TIMETZ) {
        result = hash_integer((int64_t)big_endian(bytes, 8), seed) ^
                 hash_integer((int32_t)big_endian(bytes + 8, 4), seed);
    } else { /* inet: the family and the mask's length, without the two bytes before the address */
        memmove(bytes + 2, bytes, 2);
        result = hash(str_make(bytes + 2, sent.len - 2), seed);
    }
    scope_close(scope);
    return result;
}

static uint64_t hash_elements(const Datum *array, uint64_t seed)
{
    uint64_t result = 1;
    ArrayView view;

    array_view(datum_str(array), &view);
    for (uint32_t i = 0; i < view.count; i++) {
        Datum element = array_get(&view, i);
        result = result * 31 + (element.is_null ? 0 : jenkins_hash(&element, seed));
    }
    return result;
}

static uint64_t hash_oids(const Datum *vector, uint64_t seed)
{
    StrBuf oids = {0};
    ArrayView view;

    array_view(datum_str(vector), &view);
    for (uint32_t i = 0; i < view.count; i++)
        strbuf_append(&oids, &(Oid){(Oid)array_get(&view, i).int64}, sizeof(Oid));
    uint64_t result = hash(strbuf_str(&oids), seed);

    strbuf_free(&oids);
    return result;
}

/* `span` is NULL for the empty range. */
static uint64_t hash_span(const RangeSpan *span, uint64_t seed)
{
    enum {
        EMPTY = 1,
        LOWER_INCLUSIVE = 2,
        LOWER_INFINITE = 8
    }; /* the upper bound has the next bits */
    uint64_t bounds[2] = {0};
    int flags = span ? 0 : EMPTY;

    for (int side = 0; span && side < 2; side++) {
        const RangeBound *bound = side ? &span->upper : &span->lower;

        if (bound->value.is_null) {
            flags |= LOWER_INFINITE << side;
            continue;
        }
        if (bound->inclusive)
            flags |= LOWER_INCLUSIVE << side;
        bounds[side] = jenkins_hash(&bound->value, seed);
    }
    uint64_t start = hash_integer(flags, seed) ^ bounds[0];

    return ((uint64_t)rotate((uint32_t)(start >> 32), 1) << 32 | rotate((uint32_t)start, 1)) ^
           bounds[1];
}

static uint64_t hash_spans(const Datum *value, uint64_t seed)
{
    RangeReader reader = range_read(datum_str(value));
    uint64_t result = 1;
    RangeSpan span;

    if (!type_is_multirange(value->type.oid))
        return hash_span(range_next(&reader, &span) ? &span : NULL, seed);
    while (range_next(&reader, &span))
        result = result * 31 + hash_span(&span, seed);
    return result;
}

bool jenkins_supports(Oid type)
{
    static const Oid types[] = {
        OID_BOOL,   OID_INT2,    OID_INT4,      OID_INT8,        OID_OID,
        OID_DATE,   OID_TIME,    OID_TIMESTAMP, OID_TIMESTAMPTZ, OID_UUID,
        OID_TEXT,   OID_VARCHAR, OID_BPCHAR,    OID_NAME,        OID_BYTEA,
        OID_FLOAT4, OID_FLOAT8,  OID_NUMERIC,   OID_INTERVAL,    OID_TIMETZ,
        OID_INET,   OID_CIDR,    OID_MACADDR,   OID_MACADDR8,    OID_PG_LSN};
    const TypeInfo *info = type_info(type);

    if (info->subtype)
        return info->subtype != OID_BPCHAR && jenkins_supports(info->subtype);
    if (info->element) /* the elements of a char array keep their padding */
        return info->category == 'A' && info->element != OID_BPCHAR &&
               jenkins_supports(info->element);
    for (size_t i = 0; i < ARRAY_COUNT(types); i++) {
        if (types[i] == type)
            return true;
    }
    return false;
}

uint64_t jenkins_hash(const Datum *value, uint64_t seed)
{
    switch (value->type.oid) {
    case OID_NUMERIC:
    case OID_TIMETZ:
    case OID_INET:
    case OID_CIDR: return hash_sent(value, seed);
    case OID_CHAR:
        return hash_integer(value->string.len ? (int8_t)datum_str(value).ptr[0] : 0, seed);
    case OID_BPCHAR: return hash(strip_blanks(datum_str(value)), seed);
    case OID_OIDVECTOR: return hash_oids(value, seed);
    case OID_PG_LSN: return hash_integer((int64_t)lsn_number(datum_str(value)), seed);
    default: break;
    }
    switch (type_phys(value->type)) {
    case PHYS_BOOL: return hash_integer(value->boolean, seed);
    case PHYS_INT16: return hash_integer(value->int16, seed);
    case PHYS_INT32: return hash_integer(value->int32, seed);
    case PHYS_INT64: return hash_integer(value->int64, seed);
    case PHYS_FLOAT32: return hash_float(value->float32, seed);
    case PHYS_FLOAT64: return hash_float(value->float64, seed);
    case PHYS_INTERVAL: return hash_integer((int64_t)interval_sort_value(value->interval), seed);
    default: break;
    }
    if (type_info(value->type.oid)->subtype)
        return hash_spans(value, seed);
    return type_info(value->type.oid)->element ? hash_elements(value, seed)
                                               : hash(datum_flat_bytes(value), seed);
}

/* (value) or (value, seed). */
DATUM_KERNEL(func_jenkins)
{
    if (call->args_count == 1)
        out->int32 = (int32_t)jenkins_hash(&arg[0], 0);
    else
        out->int64 = (int64_t)jenkins_hash(&arg[0], (uint64_t)arg[1].int64);
    return OK;
}

static Status hash_container(FuncCall *call, const Datum *value, uint64_t seed, uint64_t *out)
{
    Status st = OK;
    uint32_t count;

    *out = 0;
    if (value->is_null)
        return OK;
    if (jenkins_supports(value->type.oid)) {
        *out = jenkins_hash(value, seed);
        return OK;
    }
    if (!type_is_row(value->type.oid))
        FAIL(call->ctx, E_UNDEFINED_FUNCTION, "could not identify a hash function for type %s",
             type_format(call->scope, value->type));
    const Datum *fields = record_fields(call->scope, datum_str(value), &count);

    for (uint32_t i = 0; i < count; i++) {
        uint64_t field;

        TRY(hash_container(call, &fields[i], seed, &field));
        *out = *out * 31 + field;
    }
done:
    return st;
}

/* The same for arrays, ranges and rows, whose parts may have no hash function. */
DATUM_KERNEL(func_jenkins_container)
{
    uint64_t result;
    Status st =
        hash_container(call, arg, call->args_count > 1 ? (uint64_t)arg[1].int64 : 0, &result);

    if (call->args_count == 1)
        out->int32 = (int32_t)result;
    else
        out->int64 = (int64_t)result;
    return st;
}
