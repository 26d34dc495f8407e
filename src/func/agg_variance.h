// SPDX-License-Identifier: Apache-2.0
//
// Variances and standard deviations for callers that keep the sums of the values and of their
// squares themselves, as incremental views do. Any thread.
#ifndef DBASPOT_FUNC_AGG_VARIANCE_H
#define DBASPOT_FUNC_AGG_VARIANCE_H

#include "func/func.h"

typedef struct VarianceKind {
    bool is_sample, is_deviation;
} VarianceKind;

/* False for any other aggregate. */
bool agg_is_variance(const AggInfo *info, VarianceKind *out);
/* The aggregate's result, with its digits, for `count` values. The scale of `squares` is twice that
   of `sum`. REQUIRES: there are enough values for a result. */
Status variance_of_sums(AggCall *call, VarianceKind kind, int64_t count, Numeric sum,
                        Numeric squares, Numeric *out);

#endif
