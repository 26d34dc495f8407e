// SPDX-License-Identifier: Apache-2.0
//
// Aggregate states from which values can also be removed. Additions and removals may come in any
// order; the state is meaningful once all of them are in. Where a removal cannot be applied, the
// state becomes unknown, and its group must be read again. Sums are exact, also of floats. One
// thread.
#ifndef DBASPOT_EXEC_INCREMENTAL_STATE_ACCUMULATOR_H
#define DBASPOT_EXEC_INCREMENTAL_STATE_ACCUMULATOR_H

#include "base/bytes.h"
#include "func/agg_variance.h"
#include "sql/plan/expr.h"

typedef enum AccumulatorKind {
    ACCUMULATE_NONE,
    ACCUMULATE_COUNT,
    ACCUMULATE_SUM,
    ACCUMULATE_AVG,
    ACCUMULATE_VARIANCE,
    ACCUMULATE_MIN,
    ACCUMULATE_MAX,
    ACCUMULATE_PICK,       /* the value of the row with the least or greatest key */
    ACCUMULATE_MERGED,     /* the aggregate's own state, which only grows (summary.h) */
    ACCUMULATE_RECOMPUTED, /* only the result, which any change makes unknown */
} AccumulatorKind;

/* What all groups share for one aggregate. */
typedef struct AccumulatorSpec {
    AccumulatorKind kind;
    const Expr *agg; /* NULL for a GROUP BY expression */
    SqlType input;
    uint32_t input_at, value_at; /* columns of the input; the second is for ACCUMULATE_PICK */
    bool is_descending;          /* of its extremes */
    bool is_distinct;            /* the caller must add each distinct value only once */
    VarianceKind variance;
    struct Summaries *summaries;
    Ctx *ctx;
    Scope *scope; /* of the states */
    StrBuf *buffer;
} AccumulatorSpec;

/* All zero at first. */
typedef struct Accumulator {
    int64_t count; /* of values that are not NULL */
    /* For min and max. A sum keeps the scales of plain numerics here, and the NaNs of narrow ones.
     */
    struct Extremes *extremes;
    struct WideSum *squares;
    bool is_stale; /* for the caller, while it reads the group again */
    union {
        int128_t whole;
        Interval interval;
        struct WideSum *wide;
        struct Summary *summary;
        const Datum *result; /* NULL: unknown */
    };
} Accumulator;

/* Whether a sum of the type is kept exactly, so that a value can be removed from it again. */
bool accumulator_can_subtract(SqlType type);
/* Sets what follows from spec->agg, but for the columns and the summaries. */
void accumulator_choose(AccumulatorSpec *spec);
/* What is accumulated, before FILTER: the aggregate skips the rows where it is NULL. */
Expr *accumulator_input(const AccumulatorSpec *spec);
/* `sign` is 1 or -1. */
Status accumulator_add(const AccumulatorSpec *spec, Accumulator *state, const Batch *batch,
                       uint32_t row, int sign);
/* REQUIRES: its summaries are settled. */
bool accumulator_is_known(const AccumulatorSpec *spec, const Accumulator *state);
/* For ACCUMULATE_RECOMPUTED. */
Status accumulator_set_result(const AccumulatorSpec *spec, Accumulator *state, Datum result);
/* A value of `type`, with its bytes in the state or in `scope`. */
Status accumulator_result(const AccumulatorSpec *spec, const Accumulator *state, Scope *scope,
                          SqlType type, Datum *out);
Status accumulator_encode(const AccumulatorSpec *spec, const Accumulator *state, Scope *scratch,
                          StrBuf *out);
/* The state keeps pointers into the bytes, and may overwrite them. */
void accumulator_decode(const AccumulatorSpec *spec, ByteReader *in, Accumulator *out);

#endif
