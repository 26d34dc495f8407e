// SPDX-License-Identifier: Apache-2.0
//
// round(double precision, integer), as in DuckDB: the value is scaled by a power of ten in floating
// point, and halves go away from zero. Any thread.
#include "func/rows.h"

#include <math.h>

static inline double round_to(double value, int32_t digits, double power)
{
    if (digits < 0)
        return isinf(power) ? 0 : round(value / power) * power;
    double rounded = round(value * power) / power;

    return isfinite(rounded) ? rounded : value; /* it has no digits that far to the right */
}

Status func_float8_round_to(KERNEL_PARAMS)
{
    int32_t digits = 0;
    double power = 1;

    for (uint32_t i = 0; i < rows; i++) {
        if (!kernel_row_valid(out, i))
            continue;
        double value = KERNEL_ARG(double, 0);

        if (KERNEL_ARG(int32_t, 1) != digits) {
            digits = KERNEL_ARG(int32_t, 1);
            power = pow(10, fabs((double)digits));
        }
        double rounded = isfinite(value) ? round_to(value, digits, power) : value;
        if (isinf(rounded) && !isinf(value))
            return error_raise(call->ctx, E_NUMERIC_OUT_OF_RANGE, "value out of range: overflow");
        KERNEL_RESULT(double) = rounded;
    }
    return OK;
}
