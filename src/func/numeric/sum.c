// SPDX-License-Identifier: Apache-2.0
//
// Exact sums of numerics; see sum.h. The overflow part reuses its buffer, so a sum's memory does
// not grow with the number of rows.
#include "func/numeric/sum.h"

typedef struct SumOverflow {
    Numeric value;
    size_t capacity;
    char text[];
} SumOverflow;

static Status add_overflow(AggCall *call, Scope *scratch, NumericSum *sum, Numeric value)
{
    Status st = OK;

    if (sum->overflow)
        TRY(numeric_add(call->ctx, scratch, &sum->overflow->value, &value, &value));
    size_t bytes = value.kind == NUMERIC_LONG ? value.text.len : 0;
    if (sum->overflow == NULL || sum->overflow->capacity < bytes || call->states_are_copied) {
        size_t capacity = bytes + bytes / 4;
        void *memory;
        TRY(scope_alloc_data(call->ctx, call->scope, sizeof(SumOverflow) + capacity, &memory));
        sum->overflow = memory;
        sum->overflow->capacity = capacity;
    }
    if (bytes > 0)
        value.text.ptr = memcpy(sum->overflow->text, value.text.ptr, bytes);
    sum->overflow->value = value;
done:
    return st;
}

/* Multiplies by 10^digits; false if the result does not fit. */
static bool shift(int128_t value, int digits, int128_t *out)
{
    *out = value;
    return digits == 0 || (digits <= NUMERIC_PRECISION_MAX &&
                           !__builtin_mul_overflow(value, int128_pow10[digits], out));
}

Status numeric_sum_add_scaled(AggCall *call, NumericSum *sum, int128_t value, int scale)
{
    Status st = OK;
    int common = MAX(scale, sum->scale);
    int128_t partial, addend;
    Numeric old, added;

    if (shift(sum->partial, common - sum->scale, &partial) &&
        shift(value, common - scale, &addend) && numeric_sum_try(&partial, addend)) {
        sum->partial = partial;
        sum->scale = common;
        return OK;
    }
    Scope *scratch = scope_open(call->scope, "sum");
    TRY(numeric_from_int128(call->ctx, scratch, sum->partial, sum->scale, &old));
    TRY(numeric_from_int128(call->ctx, scratch, value, scale, &added));
    TRY(numeric_add(call->ctx, scratch, &old, &added, &added));
    TRY(add_overflow(call, scratch, sum, added));
    sum->partial = 0;
    sum->scale = scale;
done:
    scope_close(scratch);
    return st;
}

Status numeric_sum_add(AggCall *call, NumericSum *sum, const Numeric *value)
{
    if (LIKELY(value->kind == NUMERIC_FINITE))
        return numeric_sum_add_scaled(call, sum, value->coefficient, value->scale);
    Scope *scratch = scope_open(call->scope, "sum");
    Status st = add_overflow(call, scratch, sum, *value);
    scope_close(scratch);
    return st;
}

Status numeric_sum_add_square(AggCall *call, NumericSum *sum, const Numeric *value)
{
    Status st = OK;
    int128_t scaled;
    Numeric square;

    if (value->kind == NUMERIC_FINITE &&
        !__builtin_mul_overflow(value->coefficient, value->coefficient, &scaled))
        return numeric_sum_add_scaled(call, sum, scaled, 2 * value->scale);
    Scope *scratch = scope_open(call->scope, "sum");
    TRY(numeric_mul(call->ctx, scratch, value, value, &square));
    TRY(add_overflow(call, scratch, sum, square));
done:
    scope_close(scratch);
    return st;
}

Status numeric_sum_combine(AggCall *call, NumericSum *into, const NumericSum *from)
{
    Status st = numeric_sum_add_scaled(call, into, from->partial, from->scale);

    into->count += from->count;
    if (st != OK || from->overflow == NULL)
        return st;
    Scope *scratch = scope_open(call->scope, "sum");
    st = add_overflow(call, scratch, into, from->overflow->value);
    scope_close(scratch);
    return st;
}

Status numeric_sum_total(AggCall *call, const NumericSum *sum, Numeric *out)
{
    Status st = numeric_from_int128(call->ctx, call->scope, sum->partial, sum->scale, out);

    if (st != OK || sum->overflow == NULL)
        return st;
    return numeric_add(call->ctx, call->scope, out, &sum->overflow->value, out);
}
