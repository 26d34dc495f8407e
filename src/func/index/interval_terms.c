// SPDX-License-Identifier: Apache-2.0
//
// Terms of ranges, multiranges and networks. A value is widened to an interval of 64-bit numbers,
// and its one term is a size class and the interval's start. The intervals of a class that overlap
// [a, b] start between a minus the class's size and b: one key range per class. See opclass.h.
#include "func/index/interval_terms.h"

#include "func/datum_kernel.h"
#include "func/index/opclass.h"
#include "types/range/range.h"
#include "types/scalar/inet.h"

/* Each class holds intervals up to 8 times as long as the one before. */
#include <math.h>

#define CLASS_BITS 3
#define CLASSES    ((64 + CLASS_BITS - 1) / CLASS_BITS + 1)
#define SIGN_BIT   (UINT64_C(1) << 63)

/* Monotone, but different values may get the same number. */
static uint64_t number_of(const Datum *bound, uint64_t if_infinite)
{
    Datum value = element_from_datum(*bound);
    uint64_t bits;

    if (value.is_null)
        return if_infinite;
    double real;

    switch (value.type.oid) {
    case OID_NUMERIC:
        if (value.numeric.kind == NUMERIC_NAN)
            return UINT64_MAX;
        real = numeric_to_double(&value.numeric);
        break;
    case OID_FLOAT4: real = value.float32; break;
    case OID_FLOAT8: real = value.float64; break;
    case OID_INT4:
    case OID_DATE: return (uint64_t)value.int32 ^ SIGN_BIT;
    case OID_INT8:
    case OID_TIME:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: return (uint64_t)value.int64 ^ SIGN_BIT;
    default: return SIGN_BIT; /* all bounds of other types look alike */
    }
    real += 0.0;
    memcpy(&bits, &real, sizeof bits);
    return isnan(real) ? UINT64_MAX : bits & SIGN_BIT ? ~bits : bits | SIGN_BIT;
}

IntervalExtent interval_extent(const Datum *value)
{
    RangeSpan span = {.lower.value = *value, .upper.value = *value};

    if (type_ops(value->type.oid) == &inet_ops) {
        Inet network = inet_masked(inet_unpack(datum_str(value)));
        int shift = network.width > 64 ? 64 : 0;
        return (IntervalExtent){
            (uint64_t)(network.address >> shift),
            (uint64_t)((network.address | inet_host_mask(network, network.bits)) >> shift), false};
    }
    if (type_info(value->type.oid)->subtype && !range_extent(datum_str(value), &span))
        return (IntervalExtent){.empty = true};
    return (IntervalExtent){number_of(&span.lower.value, 0),
                            number_of(&span.upper.value, UINT64_MAX), false};
}

static uint64_t class_size(int size_class)
{
    return size_class * CLASS_BITS >= 64 ? UINT64_MAX
                                         : (UINT64_C(1) << size_class * CLASS_BITS) - 1;
}

static Str make_term(int size_class, uint64_t start, char room[static 9])
{
    room[0] = (char)size_class;
    start = __builtin_bswap64(start);
    memcpy(room + 1, &start, sizeof start);
    return str_make(room, 9);
}

static Status interval_extract(FuncCall *call, const Datum *value, Terms *out)
{
    IntervalExtent extent = interval_extent(value);
    int size_class = 0;
    char room[9];

    while (class_size(size_class) < extent.last - extent.first)
        size_class++;
    return terms_add(call, out, extent.empty ? STR("") : make_term(size_class, extent.first, room));
}

/* Bounds count as inclusive, so adjacent ranges overlap here. */
static Status interval_search(FuncCall *call, const char *op, const Datum *operand, TermSearch *out)
{
    IntervalExtent extent = interval_extent(operand);
    bool is_range = type_ops(operand->type.oid) != &inet_ops;
    char low[9], high[9];

    if (extent.empty && strcmp(op, "@>") == 0)
        return OK;
    out->needed = 1;
    if (strcmp(op, "<@") == 0 || (extent.empty && *op == '='))
        search_add_range(call, out, STR(""), STR(""));
    extent.first = is_range && strcmp(op, "<<") == 0 ? 0 : extent.first;
    extent.last = is_range && strcmp(op, ">>") == 0 ? UINT64_MAX : extent.last;
    for (int c = 0; c < CLASSES && !extent.empty; c++)
        search_add_range(call, out,
                         make_term(c, extent.first - MIN(extent.first, class_size(c)), low),
                         make_term(c, extent.last, high));
    return OK;
}

const TermOps interval_terms = {" && @> <@ = -|- << >> <<= >>= ", interval_extract,
                                interval_search};
