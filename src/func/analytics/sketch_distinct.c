// SPDX-License-Identifier: Apache-2.0
//
// approx_count_distinct. A state is a set of the values' hashes until that would outgrow the
// registers of a HyperLogLog, and then becomes one. Neither form depends on the order of the rows,
// or on how they were divided among threads and shards. The estimator is that of Ertl, "New
// cardinality estimation algorithms for HyperLogLog sketches", which needs no table of biases.
// See sketch_int.h.
#include "func/analytics/sketch_int.h"

#include "base/hash.h"
#include "types/compare.h"

#include <math.h>

#define INDEX_BITS 14
#define REGISTERS  (1u << INDEX_BITS)
#define RANK_MAX   (64 - INDEX_BITS + 1)
#define SLOTS_MIN  8u
#define HASHES_MAX 1024u

typedef struct Distinct {
    uint8_t *registers; /* NULL: it is still a set */
    uint64_t *slots;    /* at most half of them are taken; 0: free */
    uint32_t count, capacity;
} Distinct;
static_assert(sizeof(Distinct) <= SKETCH_STATE_BYTES, "it is a state");

static inline void raise_register(uint8_t *registers, uint64_t hash)
{
    uint8_t *at = &registers[hash >> (64 - INDEX_BITS)];
    uint8_t rank = (uint8_t)(__builtin_clzll(hash << INDEX_BITS | 1u << (INDEX_BITS - 1)) + 1);

    *at = MAX(*at, rank);
}

static inline uint64_t *find_slot(const Distinct *self, uint64_t hash)
{
    uint32_t mask = self->capacity - 1, at = (uint32_t)(hash >> 1) & mask;

    while (self->slots[at] != hash && self->slots[at])
        at = (at + 1) & mask;
    return &self->slots[at];
}

static Status make_registers(AggCall *call, Distinct *self)
{
    Status st = OK;

    TRY(sketch_alloc(call, REGISTERS, (void **)&self->registers));
    for (uint32_t i = 0; i < self->capacity; i++) {
        if (self->slots[i])
            raise_register(self->registers, self->slots[i]);
    }
    self->count = self->capacity = 0;
done:
    return st;
}

static Status grow_set(AggCall *call, Distinct *self)
{
    Status st = OK;
    Distinct grown = {.count = self->count, .capacity = MAX(SLOTS_MIN, 4 * self->capacity)};

    TRY(sketch_alloc(call, grown.capacity * sizeof *grown.slots, (void **)&grown.slots));
    for (uint32_t i = 0; i < self->capacity; i++) {
        if (self->slots[i])
            *find_slot(&grown, self->slots[i]) = self->slots[i];
    }
    *self = grown;
done:
    return st;
}

static NOINLINE Status add_new_hash(AggCall *call, Distinct *self, uint64_t hash)
{
    Status st = OK;

    if (self->count == HASHES_MAX) {
        TRY(make_registers(call, self));
        raise_register(self->registers, hash);
        return OK;
    }
    if (2 * self->count >= self->capacity)
        TRY(grow_set(call, self));
    *find_slot(self, hash) = hash;
    self->count++;
done:
    return st;
}

static inline Status add_hash(AggCall *call, Distinct *self, uint64_t hash)
{
    hash |= 1;
    if (self->registers)
        raise_register(self->registers, hash);
    else if (self->count == 0 || *find_slot(self, hash) == 0)
        return add_new_hash(call, self, hash);
    return OK;
}

static inline void fetch_place(const Distinct *self, uint64_t hash)
{
    if (self->registers)
        __builtin_prefetch(&self->registers[hash >> (64 - INDEX_BITS)]);
    else if (self->slots)
        __builtin_prefetch(&self->slots[(hash >> 1) & (self->capacity - 1)]);
}

static Status add(AggCall *call, const SketchRows *rows)
{
    Status st = OK;
    const Vector values = *rows->args[0];
    const SketchRows own = *rows;
    uint64_t hashes[BATCH_ROWS_MAX];

    ASSERT(own.count <= BATCH_ROWS_MAX);
    vector_hash(&values, own.count, hashes, false);
    /* Hash tables ask less of a hash than HyperLogLog does, so those of other types are mixed. */
    if (values.type.oid != OID_INT4 && values.type.oid != OID_INT8) {
        for (uint32_t i = 0; i < own.count; i++)
            hashes[i] = hash_u64(hashes[i]);
    }
    for (uint32_t i = 0; i < own.count; i++) {
        if (own.mask && i + SKETCH_ROWS_AHEAD < own.count)
            fetch_place(own.states[i + SKETCH_ROWS_AHEAD], hashes[i + SKETCH_ROWS_AHEAD]);
        if (!vector_is_null(&values, i))
            TRY(add_hash(call, own.states[i & own.mask], hashes[i]));
    }
done:
    return st;
}

static Status add_registers(AggCall *call, Distinct *self, const uint8_t *restrict other)
{
    Status st = self->registers ? OK : make_registers(call, self);
    uint8_t *restrict registers = self->registers;

    if (st != OK)
        return st;
    for (uint32_t i = 0; i < REGISTERS; i++)
        registers[i] = MAX(registers[i], other[i]);
    return OK;
}

static Status combine(AggCall *call, void *into, const void *from)
{
    Status st = OK;
    const Distinct *other = from;

    if (other->registers)
        return add_registers(call, into, other->registers);
    for (uint32_t i = 0; i < other->capacity; i++) {
        if (other->slots[i])
            TRY(add_hash(call, into, other->slots[i]));
    }
done:
    return st;
}

static void save(const void *state, StrBuf *out)
{
    const Distinct *self = state;

    bytes_put_str(out, str_make((const char *)self->registers, self->registers ? REGISTERS : 0));
    bytes_put_u32(out, self->count);
    for (uint32_t i = 0; i < self->capacity; i++) {
        if (self->slots[i])
            bytes_put_u64(out, self->slots[i]);
    }
}

static Status merge(AggCall *call, void *into, ByteReader *saved)
{
    Status st = OK;
    Str registers = bytes_take_str(saved);

    if (registers.len == REGISTERS)
        TRY(add_registers(call, into, (const uint8_t *)registers.ptr));
    else
        saved->bad |= registers.len != 0;
    for (uint32_t left = bytes_take_count(saved, sizeof(uint64_t)); left > 0; left--)
        TRY(add_hash(call, into, bytes_take_u64(saved)));
done:
    return st;
}

/* The paper's correction for the share of registers that are still zero. */
static double sigma(double share)
{
    double sum = share, weight = 1, before = 0;

    while (sum != before) {
        before = sum;
        share *= share;
        sum += share * weight;
        weight += weight;
    }
    return sum;
}

/* The paper's other correction, for saturated registers, would take 2^50 values to matter. */
static double estimate(const uint8_t *registers)
{
    uint32_t counts[UINT8_MAX + 1] = {0};
    double sum = 0;

    for (uint32_t i = 0; i < REGISTERS; i++)
        counts[registers[i]]++;
    for (uint32_t rank = RANK_MAX; rank > 0; rank--)
        sum = (sum + counts[rank]) / 2;
    sum += REGISTERS * sigma((double)counts[0] / REGISTERS);
    return (double)REGISTERS * REGISTERS / (2 * M_LN2 * sum);
}

static Status finish(AggCall *call UNUSED, Scope *scratch UNUSED, const void *state, Datum *out)
{
    const Distinct *self = state;

    out->is_null = false;
    out->int64 = self->count;
    if (self->registers)
        out->int64 = llround(MAX(estimate(self->registers), HASHES_MAX + 1));
    return OK;
}

const SketchKind sketch_distinct = {add, combine, save, merge, finish};
