// SPDX-License-Identifier: Apache-2.0
//
// approx_quantile. A state counts the values by their leading bits, in a hash table. At first all
// bits count, so the result is exact. Whenever there are too many buckets, fewer bits count. The
// final precision is the finest at which the values fit, so it depends neither on their order nor
// on how they were divided among threads and shards. See sketch_int.h.
#include "func/analytics/sketch_int.h"

#include "base/memory.h"
#include "func/elements.h"

#include <math.h>
#include <stdlib.h>

#define BUCKETS_MAX 2048u
#define SLOTS_MIN   8u
/* One bit of the mantissa always counts, which tells NaN from infinity. The buckets may then
   exceed BUCKETS_MAX, but not 8,192. */
#define SHIFT_MAX   51u

typedef struct Bucket {
    uint64_t key;   /* a value's bits, shifted right */
    uint64_t count; /* 0: the slot is free */
} Bucket;

typedef struct Quantiles {
    Bucket *slots; /* at most half of them are taken */
    uint32_t count, capacity;
    uint32_t shift;
    bool has_fractions;
    double least, greatest; /* without NaN */
    Str fractions;          /* the flat bytes of that argument; none for NULL */
} Quantiles;
static_assert(sizeof(Quantiles) <= SKETCH_STATE_BYTES, "it is a state");

// --- counting -----------------------------------------------------------------------------------

static inline uint32_t home_of(const Quantiles *self, uint64_t key)
{
    return (uint32_t)((key ^ key >> 32) * UINT64_C(0x9e3779b97f4a7c15) >> 48) &
           (self->capacity - 1);
}

static inline Bucket *find_slot(const Quantiles *self, uint64_t key)
{
    uint32_t mask = self->capacity - 1, at = home_of(self, key);

    while (self->slots[at].key != key && self->slots[at].count)
        at = (at + 1) & mask;
    return &self->slots[at];
}

/* REQUIRES: there is room. */
static void put_bucket(Quantiles *self, Bucket bucket)
{
    Bucket *slot = find_slot(self, bucket.key);

    self->count += slot->count == 0;
    *slot = (Bucket){bucket.key, slot->count + bucket.count};
}

/* `out` needs room for one more. */
static void list_buckets(const Quantiles *self, Bucket *out)
{
    const Bucket *slots = self->slots;

    for (uint32_t i = 0, capacity = self->capacity; i < capacity; i++) {
        Bucket bucket = slots[i];

        *out = bucket;
        out += bucket.count != 0;
    }
}

/* Each step rebuilds the table, so the steps are long while the error stays below 0.02 %. */
static uint32_t next_shift(uint32_t shift)
{
    if (shift < 24)
        return shift ? 24 : 16;
    return shift < 40 ? shift + 4 : shift + 1;
}

static void coarsen(Quantiles *self, uint32_t shift)
{
    uint32_t count = self->count, step = shift - self->shift;

    self->shift = shift;
    if (count == 0)
        return;
    Bucket *buckets = mem_alloc((count + 1) * sizeof *buckets);

    list_buckets(self, buckets);
    memset(self->slots, 0, self->capacity * sizeof *self->slots);
    self->count = 0;
    for (uint32_t i = 0; i < count; i++)
        put_bucket(self, (Bucket){buckets[i].key >> step, buckets[i].count});
    mem_free(buckets);
}

static Status grow(AggCall *call, Quantiles *self)
{
    Status st = OK;
    const Quantiles old = *self;
    uint32_t capacity = old.capacity ? 8 * old.capacity : SLOTS_MIN;

    if (old.count >= BUCKETS_MAX)
        capacity = 2 * old.capacity;
    TRY(sketch_alloc(call, capacity * sizeof(Bucket), (void **)&self->slots));
    self->capacity = capacity;
    self->count = 0;
    for (uint32_t i = 0; i < old.capacity; i++) {
        if (old.slots[i].count)
            put_bucket(self, old.slots[i]);
    }
done:
    return st;
}
static_assert(SLOTS_MIN * 8 * 8 * 8 == 2 * BUCKETS_MAX, "a full table has no spare slots");

static NOINLINE Status add_new_bucket(AggCall *call, Quantiles *self, uint64_t bits, uint64_t count)
{
    Status st = OK;

    while (2 * self->count >= self->capacity &&
           (self->count == 0 || find_slot(self, bits >> self->shift)->count == 0)) {
        if (self->count < BUCKETS_MAX || self->shift == SHIFT_MAX)
            TRY(grow(call, self));
        else
            coarsen(self, next_shift(self->shift));
    }
    put_bucket(self, (Bucket){bits >> self->shift, count});
done:
    return st;
}

static inline Status add_bits(AggCall *call, Quantiles *self, uint64_t bits, uint64_t count)
{
    Bucket *slot = self->count ? find_slot(self, bits >> self->shift) : NULL;

    if (!slot || slot->count == 0)
        return add_new_bucket(call, self, bits, count);
    slot->count += count;
    return OK;
}

static Status start(AggCall *call, Quantiles *self, Str fractions)
{
    void *copy = NULL;
    Status st = fractions.len ? scope_alloc_data(call->ctx, call->scope, fractions.len, &copy) : OK;

    if (copy)
        self->fractions = str_make(memcpy(copy, fractions.ptr, fractions.len), fractions.len);
    self->has_fractions = true;
    self->least = INFINITY;
    self->greatest = -INFINITY;
    return st;
}

static inline void fetch_slot(const Quantiles *self, const double *value)
{
    uint64_t bits;

    memcpy(&bits, value, sizeof bits);
    if (self->slots)
        __builtin_prefetch(&self->slots[home_of(self, bits >> self->shift)]);
}

static Status add(AggCall *call, const SketchRows *rows)
{
    Status st = OK;
    const Vector values = *rows->args[0];
    const SketchRows own = *rows;

    for (uint32_t i = 0; i < own.count; i++) {
        Quantiles *self = own.states[i & own.mask];
        uint64_t bits;

        if (own.mask && i + SKETCH_ROWS_AHEAD < own.count)
            fetch_slot(own.states[i + SKETCH_ROWS_AHEAD],
                       &vector_at(&values, double, i + SKETCH_ROWS_AHEAD));
        if (vector_is_null(&values, i))
            continue;
        if (UNLIKELY(!self->has_fractions)) {
            Datum fractions = datum_from_vector(own.args[1], i);

            TRY(start(call, self, datum_flat_bytes(&fractions)));
        }
        double value = vector_at(&values, double, i) + 0.0; /* that makes -0 into 0 */
        if (UNLIKELY(isnan(value)))
            value = NAN;
        self->least = value < self->least ? value : self->least;
        self->greatest = value > self->greatest ? value : self->greatest;
        memcpy(&bits, &value, sizeof bits);
        TRY(add_bits(call, self, bits, 1));
    }
done:
    return st;
}

// --- merging ------------------------------------------------------------------------------------

/* All of `other` except its buckets. */
static Status adopt(AggCall *call, Quantiles *self, const Quantiles *other)
{
    Status st = self->has_fractions ? OK : start(call, self, other->fractions);

    self->least = MIN(self->least, other->least);
    self->greatest = MAX(self->greatest, other->greatest);
    if (other->shift > self->shift)
        coarsen(self, other->shift);
    return st;
}

static Status combine(AggCall *call, void *into, const void *from)
{
    Status st = OK;
    const Quantiles *other = from;

    if (other->count == 0)
        return OK;
    TRY(adopt(call, into, other));
    for (uint32_t i = 0; i < other->capacity; i++) {
        if (other->slots[i].count)
            TRY(add_bits(call, into, other->slots[i].key << other->shift, other->slots[i].count));
    }
done:
    return st;
}

static void save(const void *state, StrBuf *out)
{
    const Quantiles *self = state;
    uint64_t range[2];

    memcpy(&range[0], &self->least, sizeof range[0]);
    memcpy(&range[1], &self->greatest, sizeof range[1]);
    bytes_put_u64(out, range[0]);
    bytes_put_u64(out, range[1]);
    bytes_put_str(out, self->fractions);
    bytes_put_u32(out, self->shift);
    bytes_put_u32(out, self->count);
    for (uint32_t i = 0; i < self->capacity; i++) {
        if (self->slots[i].count) {
            bytes_put_u64(out, self->slots[i].key);
            bytes_put_u64(out, self->slots[i].count);
        }
    }
}

static double float_of(uint64_t bits)
{
    double value;

    memcpy(&value, &bits, sizeof value);
    return value;
}

static Status merge(AggCall *call, void *into, ByteReader *saved)
{
    Status st = OK;
    Quantiles other = {0};

    other.least = float_of(bytes_take_u64(saved));
    other.greatest = float_of(bytes_take_u64(saved));
    other.fractions = bytes_take_str(saved);
    other.shift = bytes_take_u32(saved);
    other.count = bytes_take_count(saved, sizeof(Bucket));
    saved->bad |= other.shift > SHIFT_MAX;
    if (saved->bad || other.count == 0)
        return OK;
    TRY(adopt(call, into, &other));
    for (uint32_t i = 0; i < other.count; i++) {
        uint64_t key = bytes_take_u64(saved);

        TRY(add_bits(call, into, key << other.shift, bytes_take_u64(saved)));
    }
done:
    return st;
}

// --- results ------------------------------------------------------------------------------------

/* Its unsigned order is that of the values, with NaN last. */
static uint64_t flip_negative(uint64_t bits)
{
    return bits >> 63 ? ~bits : bits | UINT64_C(1) << 63;
}

static int by_key(const void *a, const void *b)
{
    uint64_t x = flip_negative(((const Bucket *)a)->key);
    uint64_t y = flip_negative(((const Bucket *)b)->key);

    return (x > y) - (x < y);
}

/* The middle of the bucket that begins with these bits, or its zero, infinity or NaN. */
static double value_of(const Quantiles *self, uint64_t bits)
{
    double first = float_of(bits);

    if (first == 0 || !isfinite(first))
        return isnan(first) ? first : MIN(MAX(first, self->least), self->greatest);
    double middle = float_of(bits + (UINT64_C(1) << self->shift >> 1));
    return MIN(MAX(middle, self->least), self->greatest);
}

/* In `ranked`, a key is a bucket's first bits, and a count includes all earlier buckets. */
static Status find_quantile(Ctx *ctx, const Quantiles *self, const Bucket *ranked, double fraction,
                            double *out)
{
    uint64_t total = ranked[self->count - 1].count;
    uint32_t low = 0, high = self->count - 1;

    if (!(fraction >= 0 && fraction <= 1))
        return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE,
                           "percentile value %g is not between 0 and 1", fraction);
    uint64_t rank = (uint64_t)ceil(fraction * (double)total);
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (ranked[middle].count < rank)
            low = middle + 1;
        else
            high = middle;
    }
    *out = value_of(self, ranked[low].key);
    if (!isnan(*out) && rank <= 1)
        *out = self->least;
    else if (!isnan(*out) && rank >= total)
        *out = self->greatest;
    return OK;
}

static Status find_quantiles(AggCall *call, Scope *scratch, const Quantiles *self,
                             const Bucket *ranked, StrView *out)
{
    Status st = OK;
    ArrayView fractions;
    Datum *results;

    array_view(self->fractions, &fractions);
    ArrayShape shape = array_shape(&fractions);
    TRY(scope_alloc_data(call->ctx, scratch, (fractions.count + 1) * sizeof *results,
                         (void **)&results));
    for (uint32_t i = 0; i < fractions.count; i++) {
        results[i] = array_get(&fractions, i);
        if (!results[i].is_null)
            TRY(find_quantile(call->ctx, self, ranked, results[i].float64, &results[i].float64));
    }
    TRY(array_make(call->ctx, call->scope, sql_type(OID_FLOAT8), &shape, results, out));
done:
    return st;
}

static Status finish(AggCall *call, Scope *scratch, const void *state, Datum *out)
{
    const Quantiles *self = state;
    double fraction;

    if (self->count == 0 || self->fractions.len == 0)
        return OK;
    Bucket *ranked = scope_new_array(scratch, Bucket, self->count + 1);

    list_buckets(self, ranked);
    for (uint32_t i = 0; i < self->count; i++)
        ranked[i].key <<= self->shift;
    qsort(ranked, self->count, sizeof *ranked, by_key);
    for (uint32_t i = 1; i < self->count; i++)
        ranked[i].count += ranked[i - 1].count;
    out->is_null = false;
    if (out->type.oid != OID_FLOAT8)
        return find_quantiles(call, scratch, self, ranked, &out->string);
    memcpy(&fraction, self->fractions.ptr, sizeof fraction);
    return find_quantile(call->ctx, self, ranked, fraction, &out->float64);
}

const SketchKind sketch_quantiles = {add, combine, save, merge, finish};
