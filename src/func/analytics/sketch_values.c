// SPDX-License-Identifier: Apache-2.0
//
// approx_top_k and histogram(value): how often each value occurs. A histogram keeps all counters.
// approx_top_k is the summary of Misra and Gries: when its table is full, the smaller half of the
// counters is dropped, and the largest of those is subtracted from the others. No counter is then
// too low by more than the number of rows over half the table's size. See sketch_int.h.
#include "func/analytics/sketch_int.h"

#include "func/json_out.h"
#include "types/compare.h"

#include <stdlib.h>

#define COUNTERS_MIN      4u
#define TOP_COUNTERS_MIN  1024u
#define COUNTERS_PER_RANK 8u
#define RANKS_MAX         100000
#define COUNTERS_MAX      (1u << 26)
#define JSON_BYTES_MAX    ((size_t)0x3fffffff)

typedef struct Counter {
    uint64_t hash, count;
    Datum value;
    /* For the value's payload. A dropped counter keeps it for the next value. */
    char *room;
    size_t room_bytes;
} Counter;

typedef struct Frequencies {
    Counter *counters;
    uint32_t *slots; /* twice as many; a counter's index plus one, or 0 */
    uint32_t count, capacity;
    uint32_t ranks; /* the k of approx_top_k; 0 in a histogram, and before the first row */
} Frequencies;
static_assert(sizeof(Frequencies) <= SKETCH_STATE_BYTES, "it is a state");

// --- the table ----------------------------------------------------------------------------------

static void link_counter(Frequencies *self, uint32_t index)
{
    uint32_t mask = 2 * self->capacity - 1, at = (uint32_t)self->counters[index].hash & mask;

    while (self->slots[at])
        at = (at + 1) & mask;
    self->slots[at] = index + 1;
}

static Status grow(AggCall *call, Frequencies *self)
{
    Status st = OK;
    Frequencies grown = *self;

    if (self->capacity == COUNTERS_MAX)
        FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED, "a histogram cannot have more than %u values",
             COUNTERS_MAX);
    TRY(ctx_check_cancel(call->ctx));
    grown.capacity = MAX(COUNTERS_MIN, 2 * self->capacity);
    TRY(sketch_alloc(call, grown.capacity * sizeof(Counter), (void **)&grown.counters));
    TRY(sketch_alloc(call, 2 * (size_t)grown.capacity * sizeof(uint32_t), (void **)&grown.slots));
    for (uint32_t i = 0; i < self->count; i++) {
        grown.counters[i] = self->counters[i];
        link_counter(&grown, i);
    }
    *self = grown;
done:
    return st;
}

static uint32_t count_above(const Frequencies *self, uint64_t threshold)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < self->count; i++)
        count += self->counters[i].count > threshold;
    return count;
}

/* The least count that at most half of the counters exceed. It is mostly very small. */
static uint64_t find_median(const Frequencies *self)
{
    uint64_t low = 0, high = 1;

    while (count_above(self, high) > self->count / 2) {
        low = high + 1;
        high *= 2;
    }
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;

        if (count_above(self, middle) > self->count / 2)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Counters that become zero stay until enough are left, so that the result has its k values. */
static void drop_smaller_half(Frequencies *self)
{
    uint64_t median = find_median(self);
    uint32_t kept = 0, above = count_above(self, median);
    uint32_t zeros = self->ranks - MIN(self->ranks, above);

    memset(self->slots, 0, 2 * (size_t)self->capacity * sizeof *self->slots);
    for (uint32_t i = 0; i < self->count; i++) {
        Counter counter = self->counters[i];

        if (counter.count < median || (counter.count == median && zeros == 0))
            continue;
        zeros -= counter.count == median;
        counter.count -= median;
        self->counters[i] = self->counters[kept];
        self->counters[kept] = counter;
        link_counter(self, kept++);
    }
    self->count = kept;
}

static Status add_counter(AggCall *call, Frequencies *self, const Datum *value, uint64_t hash,
                          uint64_t count)
{
    Status st = OK;
    bool is_full = self->count == self->capacity;

    if (is_full && self->ranks &&
        self->capacity >= MAX(TOP_COUNTERS_MIN, COUNTERS_PER_RANK * self->ranks))
        drop_smaller_half(self);
    else if (is_full)
        TRY(grow(call, self));
    Counter *counter = &self->counters[self->count];
    counter->hash = hash;
    counter->count = count;
    counter->value = *value;
    StrView *payload = datum_payload(&counter->value);
    if (payload && payload->len > counter->room_bytes) {
        size_t bytes = MAX(align_up(payload->len, 16), 2 * counter->room_bytes);

        TRY(scope_alloc_data(call->ctx, call->scope, bytes, (void **)&counter->room));
        counter->room_bytes = bytes;
    }
    if (payload)
        payload->ptr = memcpy(counter->room, payload->ptr, payload->len);
    link_counter(self, self->count++);
done:
    return st;
}

static inline bool is_value_of(const Counter *counter, const Vector *values, uint32_t row)
{
    const Datum *held = &counter->value;

    if (values->phys == PHYS_INT32)
        return held->int32 == vector_at(values, int32_t, row);
    if (values->phys == PHYS_INT64)
        return held->int64 == vector_at(values, int64_t, row);
    if (values->phys == PHYS_STRING &&
        strview_equal(&held->string, &vector_at(values, StrView, row)))
        return true;
    Datum value = datum_from_vector(values, row);
    return datum_equal(held, &value);
}

static ALWAYS_INLINE Status add_value(AggCall *call, Frequencies *self, const Vector *values,
                                      uint32_t row, uint64_t hash, uint64_t count)
{
    uint32_t mask = 2 * self->capacity - 1;

    for (uint32_t at = (uint32_t)hash & mask; self->count && self->slots[at];
         at = (at + 1) & mask) {
        Counter *counter = &self->counters[self->slots[at] - 1];

        if (counter->hash == hash && is_value_of(counter, values, row)) {
            counter->count += count;
            return OK;
        }
    }
    Datum value = datum_from_vector(values, row);
    return add_counter(call, self, &value, hash, count);
}

static Status add_datum(AggCall *call, Frequencies *self, const Datum *value, uint64_t hash,
                        uint64_t count)
{
    Vector view = {.type = value->type,
                   .phys = (uint8_t)type_phys(value->type),
                   .values = (void *)value->bytes};

    return add_value(call, self, &view, 0, hash, count);
}

// --- adding -------------------------------------------------------------------------------------

static Status read_ranks(Ctx *ctx, const Vector *argument, uint32_t row, uint32_t *out)
{
    int32_t ranks = vector_is_null(argument, row) ? 0 : vector_at(argument, int32_t, row);

    if (ranks < 1 || ranks > RANKS_MAX)
        return error_raise(ctx, E_INVALID_PARAMETER_VALUE,
                           "the second argument of approx_top_k must be between 1 and %d",
                           RANKS_MAX);
    *out = (uint32_t)ranks;
    return OK;
}

static Status add(AggCall *call, const SketchRows *rows)
{
    Status st = OK;
    const Vector values = *rows->args[0];
    const SketchRows own = *rows;
    uint64_t hashes[BATCH_ROWS_MAX];

    ASSERT(own.count <= BATCH_ROWS_MAX);
    vector_hash(&values, own.count, hashes, false);
    for (uint32_t i = 0; i < own.count; i++) {
        Frequencies *self = own.states[i & own.mask];

        if (vector_is_null(&values, i))
            continue;
        if (UNLIKELY(self->count == 0) && call->agg->args_count > 1)
            TRY(read_ranks(call->ctx, own.args[1], i, &self->ranks));
        TRY(add_value(call, self, &values, i, hashes[i], 1));
    }
done:
    return st;
}

static Status combine(AggCall *call, void *into, const void *from)
{
    Status st = OK;
    Frequencies *self = into;
    const Frequencies *other = from;

    self->ranks = MAX(self->ranks, other->ranks);
    for (uint32_t i = 0; i < other->count; i++) {
        const Counter *counter = &other->counters[i];

        TRY(add_datum(call, self, &counter->value, counter->hash, counter->count));
    }
done:
    return st;
}

static void save(const void *state, StrBuf *out)
{
    const Frequencies *self = state;
    SqlType type = self->count ? self->counters[0].value.type : sql_type(OID_TEXT);

    bytes_put_u32(out, type.oid);
    bytes_put_u32(out, (uint32_t)type.typmod);
    bytes_put_u32(out, self->ranks);
    bytes_put_u32(out, self->count);
    for (uint32_t i = 0; i < self->count; i++) {
        bytes_put_u64(out, self->counters[i].count);
        bytes_put_str(out, datum_flat_bytes(&self->counters[i].value));
    }
}

static Status merge(AggCall *call, void *into, ByteReader *saved)
{
    Status st = OK;
    Frequencies *self = into;
    Datum value = {0};

    value.type.oid = bytes_take_u32(saved);
    value.type.typmod = (int32_t)bytes_take_u32(saved);
    uint32_t ranks = bytes_take_u32(saved);
    self->ranks = MAX(self->ranks, ranks);
    for (uint32_t left = bytes_take_count(saved, sizeof(uint64_t)); left > 0; left--) {
        uint64_t count = bytes_take_u64(saved);

        saved->bad |= !datum_from_flat_bytes(bytes_take_str(saved), &value);
        if (saved->bad)
            break;
        TRY(add_datum(call, self, &value, datum_hash(&value), count));
    }
done:
    return st;
}

// --- results ------------------------------------------------------------------------------------

static int by_value(const void *a, const void *b)
{
    return datum_compare(&(*(const Counter *const *)a)->value,
                         &(*(const Counter *const *)b)->value);
}

static int by_falling_count(const void *a, const void *b)
{
    uint64_t x = (*(const Counter *const *)a)->count, y = (*(const Counter *const *)b)->count;

    if (x == y)
        return by_value(a, b);
    return x > y ? -1 : 1;
}

static Status sort_counters(Ctx *ctx, Scope *scope, const Frequencies *self,
                            int (*order)(const void *, const void *), const Counter ***out)
{
    Status st = OK;

    TRY(scope_alloc_data(ctx, scope, self->count * sizeof(void *), (void **)out));
    for (uint32_t i = 0; i < self->count; i++)
        (*out)[i] = &self->counters[i];
    qsort((void *)*out, self->count, sizeof(void *), order);
done:
    return st;
}

static Status finish_top(AggCall *call, Scope *scratch, const void *state, Datum *out)
{
    Status st = OK;
    const Frequencies *self = state;
    uint32_t count = MIN(self->count, self->ranks);
    const Counter **sorted;
    Datum *elements;

    if (count == 0)
        return OK;
    TRY(sort_counters(call->ctx, scratch, self, by_falling_count, &sorted));
    TRY(scope_alloc_data(call->ctx, scratch, count * sizeof *elements, (void **)&elements));
    for (uint32_t i = 0; i < count; i++)
        elements[i] = element_from_datum(sorted[i]->value);
    TRY(array_make_1d(call->ctx, call->scope, sql_type(elements[0].type.oid), elements, count,
                      &out->string));
    out->is_null = false;
done:
    return st;
}

static Status finish_all(AggCall *call, Scope *scratch, const void *state, Datum *out)
{
    Status st = OK;
    const Frequencies *self = state;
    const Counter **sorted;
    StrBuf json = {0};

    if (self->count == 0)
        return OK;
    TRY(sort_counters(call->ctx, scratch, self, by_value, &sorted));
    for (uint32_t i = 0; i < self->count; i++) {
        TRY(ctx_check_cancel(call->ctx));
        strbuf_append_str(&json, i ? STR(", ") : STR("{"));
        TRY(json_append_key(call->ctx, &json, call->io, &sorted[i]->value));
        strbuf_printf(&json, ": %llu", (unsigned long long)sorted[i]->count);
        if (json.len >= JSON_BYTES_MAX)
            FAIL(call->ctx, E_PROGRAM_LIMIT_EXCEEDED, "string buffer exceeds maximum length");
    }
    strbuf_append_str(&json, STR("}"));
    *out = datum_string(OID_JSON, strbuf_str(&json));
    TRY(value_own(call->ctx, call->scope, PHYS_STRING, &out->string));
done:
    strbuf_free(&json);
    return st;
}

const SketchKind sketch_top_values = {add, combine, save, merge, finish_top};
const SketchKind sketch_all_values = {add, combine, save, merge, finish_all};
