// SPDX-License-Identifier: Apache-2.0
//
// histogram(value, low, high, buckets), as in TimescaleDB: the number of values for each result of
// width_bucket. See sketch_int.h.
#include "func/analytics/sketch_int.h"

#include "func/elements.h"
#include "func/width_bucket.h"

#define BUCKETS_MAX 1000000

typedef struct Buckets {
    int64_t *counts; /* the first is of the values before `low`, the last of those from `high` on */
    uint32_t count;
} Buckets;
static_assert(sizeof(Buckets) <= SKETCH_STATE_BYTES, "it is a state");

/* The number can differ between calls only if a function is declared stable, but is not. */
static Status expect_count(AggCall *call, Buckets *self, uint32_t count)
{
    Status st = OK;

    if (self->count == count)
        return OK;
    if (self->count)
        FAIL(call->ctx, E_INVALID_PARAMETER_VALUE,
             "argument 4 of histogram must be the same for all rows");
    TRY(sketch_alloc(call, count * sizeof *self->counts, (void **)&self->counts));
    self->count = count;
done:
    return st;
}

static Status add(AggCall *call, const SketchRows *rows)
{
    Status st = OK;
    const Vector values = *rows->args[0];
    const SketchRows own = *rows;

    if (own.count == 0 || vector_is_null(own.args[1], 0) || vector_is_null(own.args[2], 0) ||
        vector_is_null(own.args[3], 0))
        return OK;
    double low = vector_at(own.args[1], double, 0), high = vector_at(own.args[2], double, 0);
    int32_t count = vector_at(own.args[3], int32_t, 0), bucket;

    if (count > BUCKETS_MAX)
        FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED, "a histogram cannot have more than %d buckets",
             BUCKETS_MAX);
    for (uint32_t i = 0; i < own.count; i++) {
        Buckets *self = own.states[i & own.mask];

        if (vector_is_null(&values, i))
            continue;
        TRY(width_bucket(call->ctx, vector_at(&values, double, i), low, high, count, &bucket));
        if (UNLIKELY(self->count != (uint32_t)count + 2))
            TRY(expect_count(call, self, (uint32_t)count + 2));
        self->counts[bucket]++;
    }
done:
    return st;
}

static Status combine(AggCall *call, void *into, const void *from)
{
    Status st = OK;
    Buckets *self = into;
    const Buckets *other = from;

    if (other->count)
        TRY(expect_count(call, self, other->count));
    for (uint32_t i = 0; i < other->count; i++)
        self->counts[i] += other->counts[i];
done:
    return st;
}

static void save(const void *state, StrBuf *out)
{
    const Buckets *self = state;

    bytes_put_u32(out, self->count);
    for (uint32_t i = 0; i < self->count; i++)
        bytes_put_u64(out, (uint64_t)self->counts[i]);
}

static Status merge(AggCall *call, void *into, ByteReader *saved)
{
    Status st = OK;
    Buckets *self = into;
    uint32_t count = bytes_take_count(saved, sizeof(uint64_t));

    if (count)
        TRY(expect_count(call, self, count));
    for (uint32_t i = 0; i < count; i++)
        self->counts[i] += (int64_t)bytes_take_u64(saved);
done:
    return st;
}

static Status finish(AggCall *call, Scope *scratch, const void *state, Datum *out)
{
    Status st = OK;
    const Buckets *self = state;
    SqlType type = sql_type(OID_INT8);
    Datum *elements;

    if (self->count == 0)
        return OK;
    TRY(scope_alloc_data(call->ctx, scratch, self->count * sizeof *elements, (void **)&elements));
    for (uint32_t i = 0; i < self->count; i++)
        elements[i] = (Datum){.type = type, .int64 = self->counts[i]};
    TRY(array_make_1d(call->ctx, call->scope, type, elements, self->count, &out->string));
    out->is_null = false;
done:
    return st;
}

const SketchKind sketch_buckets = {add, combine, save, merge, finish};
