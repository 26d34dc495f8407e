// SPDX-License-Identifier: Apache-2.0
//
// Ranges and multiranges share one form: a list of disjoint, non-adjacent spans in ascending order.
// A range has at most one span, and none if it is empty. Bytes: the bounds' type oid (4), then for
// each bound its flags (1) and, unless it is infinite, a length (4) and the value.
//
// If the bounds can vary in length, each block of four spans before the last span has a link: the
// distance to a later span, for binary search. It lies in spare bits of the flags, which release
// 0.2.0 ignores. Values without links are searched by stepping over their spans. Any thread.
#ifndef DBASPOT_TYPES_RANGE_RANGE_H
#define DBASPOT_TYPES_RANGE_RANGE_H

#include "base/array.h"
#include "types/ops.h"

typedef struct RangeBound {
    Datum value; /* NULL: infinite */
    bool inclusive;
    bool is_lower;
} RangeBound;

typedef struct RangeSpan {
    RangeBound lower, upper;
} RangeSpan;
typedef ARRAY(RangeSpan) RangeSpans;

static inline bool type_is_multirange(Oid type)
{
    return type_info(type)->ops == &multirange_ops;
}

/* The type of the bounds of a range or multirange type; 0 for other types. */
static inline Oid range_bound_type(Oid type)
{
    return type_info(type_is_multirange(type) ? type_info(type)->subtype : type)->subtype;
}

/* The oid of a user's range type holds the type of its bounds and a serial number, so that values
   can be handled without the catalog. The next three oids are those of its array type, its
   multirange type, and that one's array type. These oids lie above those of enums. */
#define OID_RANGE_TYPE_MIN     0x58000000u
#define RANGE_TYPE_SERIALS     2048u
#define RANGE_BOUND_OID_END    16384u
#define RANGE_MULTIRANGE_DELTA 2u

static inline Oid user_range_oid(Oid bound_type, uint32_t serial)
{
    return OID_RANGE_TYPE_MIN + 4 * (bound_type * RANGE_TYPE_SERIALS + serial);
}

/* The bounds' type for any of the four oids; 0 for other types. */
static inline Oid user_range_bound_type(Oid type)
{
    return type >= OID_RANGE_TYPE_MIN && type < OID_ROW_TYPE_MIN
               ? (type - OID_RANGE_TYPE_MIN) / 4 / RANGE_TYPE_SERIALS
               : OID_INVALID;
}

/* The built-in range type over a type, or the multirange type over a range type; 0 if there is
 * none. */
Oid range_type_over(Oid subtype);

typedef struct RangeReader {
    Oid bound_type;
    Str rest;
} RangeReader;
RangeReader range_read(Str bytes);
bool range_next(RangeReader *reader, RangeSpan *out);
/* Passes the spans that end below `bound`. It compares only a few of them. */
void range_skip_below(RangeReader *reader, const RangeBound *bound);
/* Appends the spans of a value. */
void range_spans(Scope *scope, Str bytes, RangeSpans *out);
/* From the first lower bound to the last upper one; false if the value is empty. */
bool range_extent(Str bytes, RangeSpan *out);

/* Decides whether two ranges or multiranges overlap, if each is one finite span of integers, dates
   or timestamps. Returns false for all others. */
bool range_overlaps_quickly(Str a, Str b, bool *out);

/* Orders lower and upper bounds alike, by the points that they admit. */
int range_compare_bounds(const RangeBound *a, const RangeBound *b);
/* The bound of what lies on the other side. REQUIRES: it is finite. */
static inline RangeBound range_flip(RangeBound bound)
{
    return (RangeBound){bound.value, !bound.inclusive, !bound.is_lower};
}
/* True if `lower` begins exactly where `upper` ends. */
bool range_bounds_touch(const RangeBound *upper, const RangeBound *lower);

/* Appends a span as a user gave it: checks its order, makes the bounds of a discrete `type` [),
   and drops it if it is empty. */
Status range_add(Ctx *ctx, Scope *scope, Oid type, RangeSpan span, RangeSpans *spans);
/* Sorts and merges the spans, which are not empty, and packs them as a value of out->type. */
Status range_make(Ctx *ctx, Scope *scope, RangeSpans *spans, Datum *out);

/* For the TypeOps in range_io.c. */
int range_compare(Str a, Str b);
uint64_t range_hash(Str bytes);
void range_sort_key(StrBuf *out, Str bytes);

#endif
