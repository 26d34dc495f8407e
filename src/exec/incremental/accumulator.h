// SPDX-License-Identifier: Apache-2.0
//
// Aggregate states from which values can also be removed. Additions and removals may come in any
// order; the state is meaningful once all of them are in. Sums are exact, also of floats. One
// thread.
#ifndef DBASPOT_EXEC_INCREMENTAL_ACCUMULATOR_H
#define DBASPOT_EXEC_INCREMENTAL_ACCUMULATOR_H

#include "base/bytes.h"
#include "sql/plan/expr.h"

typedef enum AccumulatorKind {
    ACCUMULATE_NONE,
    ACCUMULATE_COUNT,
    ACCUMULATE_SUM,
    ACCUMULATE_AVG,
    ACCUMULATE_MIN,
    ACCUMULATE_MAX,
} AccumulatorKind;

/* What all groups share for one aggregate. */
typedef struct AccumulatorSpec {
    AccumulatorKind kind;
    SqlType input;
    Ctx *ctx;
    Scope *scope; /* of the states */
    StrBuf *buffer;
} AccumulatorSpec;

/* All zero at first. */
typedef struct Accumulator {
    int64_t count;             /* of values that are not NULL */
    struct Extremes *extremes; /* min and max; for a sum of numerics, their greatest scale */
    union {
        int128_t whole;
        Interval interval;
        struct WideSum *wide;
    };
} Accumulator;

/* ACCUMULATE_NONE if the aggregate cannot be maintained. */
AccumulatorKind accumulator_kind(const Expr *agg);
/* `sign` is 1 or -1. */
Status accumulator_add(const AccumulatorSpec *spec, Accumulator *state, const Vector *v,
                       uint32_t row, int sign);
/* False if removals have exhausted the known extremes: the group must be read again. */
bool accumulator_is_known(const Accumulator *state);
/* A value of `type`, with its bytes in the state or in `scope`. */
Status accumulator_result(const AccumulatorSpec *spec, const Accumulator *state, Scope *scope,
                          SqlType type, Datum *out);
void accumulator_encode(const AccumulatorSpec *spec, const Accumulator *state, StrBuf *out);
/* The state keeps pointers into the bytes, and may overwrite them. */
void accumulator_decode(const AccumulatorSpec *spec, ByteReader *in, Accumulator *out);

#endif
