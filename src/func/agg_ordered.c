// SPDX-License-Identifier: Apache-2.0
//
// Ordered-set aggregates: percentile_cont, percentile_disc and mode. They take their values in any
// order and keep them as they lie in a vector. Nothing is sorted: percentiles are found by
// quickselect, the mode by counting in a hash table. The fraction is the first argument of any row.
// After the declared arguments, the executor passes a boolean: whether the order is descending.
// median and quantile_cont are ordinary aggregates on the same states, with the value first.
#include "base/hash.h"
#include "func/agg.h"
#include "func/elements.h"
#include "types/compare.h"
#include "types/datetime.h"

#include <math.h>

#define PIECE_VALUES_MIN 4
#define PIECE_VALUES_MAX 4096
#define STEP_VALUES      65536 /* between checks for cancellation */
#define TALLIES_MIN      16
#define SIGN_BIT         (UINT64_C(1) << 63)

/* Values that lie side by side. Several states may share them, since they never change. */
typedef struct Piece {
    struct Piece *older;
    uint8_t *values;
    uint32_t count, capacity;
} Piece;

typedef struct OrderedState {
    Piece newest;
    double fraction;
    const Str *fractions; /* an array instead, which gives an array of results */
    bool has_options;     /* a row has set the fraction and the direction */
    bool fraction_is_null;
    bool descending;
} OrderedState;

AGG_BYTES(percentile_cont, OrderedState)
AGG_BYTES(percentile_cont_interval, OrderedState)
AGG_BYTES(percentile_disc, OrderedState)
AGG_BYTES(mode, OrderedState)
AGG_BYTES(mode_of_keys, OrderedState)

// --- collecting ---------------------------------------------------------------------------------

static uint32_t value_argument(const AggCall *call)
{
    return call->agg->ordered_set ? call->agg->args_count - 1U : 0;
}

static void set_options(AggCall *call, OrderedState *s, const Vector *const *in, uint32_t row)
{
    const AggInfo *info = call->agg;

    s->has_options = true;
    s->descending = info->ordered_set && vector_at(in[info->args_count], bool, row);
    s->fraction = 0.5;
    if (info->args_count == 1)
        return;
    const Vector *fraction = in[info->ordered_set ? 0 : 1];

    s->fraction_is_null = vector_is_null(fraction, row);
    if (s->fraction_is_null)
        return;
    if (fraction->phys == PHYS_STRING) {
        Str *fractions = scope_new(call->scope, Str);
        *fractions = str_copy(call->scope, strview_str(&vector_at(fraction, StrView, row)));
        s->fractions = fractions;
    } else {
        s->fraction = vector_at(fraction, double, row);
    }
}

/* Links the piece's values in behind the newest piece. */
static Status link_piece(AggCall *call, OrderedState *s, const Piece *piece)
{
    Status st = OK;
    void *memory;

    if (piece->count == 0)
        return OK;
    TRY(scope_alloc_data(call->ctx, call->scope, sizeof(Piece), &memory));
    Piece *link = memory;
    *link = (Piece){s->newest.older, piece->values, piece->count, piece->count};
    s->newest.older = link;
done:
    return st;
}

static Status add_piece(AggCall *call, OrderedState *s, size_t width)
{
    Status st = OK;
    uint32_t capacity = MIN(MAX(s->newest.capacity * 2, PIECE_VALUES_MIN), PIECE_VALUES_MAX);
    void *memory;

    TRY(scope_alloc_data(call->ctx, call->scope, capacity * width, &memory));
    TRY(link_piece(call, s, &s->newest));
    s->newest = (Piece){s->newest.older, memory, 0, capacity};
done:
    return st;
}

/* Row i goes to states[i & mask]. */
static ALWAYS_INLINE Status add_values(AggCall *call, const Vector *const *in, uint32_t rows,
                                       void *const *states, uint32_t mask, size_t width)
{
    Status st = OK;
    const Vector v = *in[value_argument(call)];

    for (uint32_t row = 0; row < rows; row++) {
        OrderedState *s = states[row & mask];
        if (UNLIKELY(!s->has_options))
            set_options(call, s, in, row);
        if (vector_is_null(&v, row))
            continue;
        if (UNLIKELY(s->newest.count == s->newest.capacity))
            TRY(add_piece(call, s, width));
        uint8_t *to = s->newest.values + s->newest.count++ * width;
        memcpy(to, (const uint8_t *)v.values + vector_index(&v, row) * width, width);
        if (width > sizeof(uint64_t) && value_payload(v.phys, to))
            TRY(value_own(call->ctx, call->scope, v.phys, to));
    }
done:
    return st;
}

static Status update(AggCall *call, const Vector *const *in, uint32_t rows, void *const *states,
                     uint32_t mask)
{
    size_t width = phys_size[in[value_argument(call)]->phys];

    switch (width) {
    case 4: return add_values(call, in, rows, states, mask, 4);
    case 8: return add_values(call, in, rows, states, mask, 8);
    case 16: return add_values(call, in, rows, states, mask, 16);
    default: return add_values(call, in, rows, states, mask, width);
    }
}

/* REQUIRES: the memory of `from` lives as long as `into` is read. */
static Status combine(AggCall *call, OrderedState *into, const OrderedState *from)
{
    Status st = OK;

    if (!into->has_options) {
        *into = *from;
        into->newest.capacity = into->newest.count; /* the rest of the piece remains from's */
        return OK;
    }
    for (const Piece *piece = &from->newest; piece; piece = piece->older)
        TRY(link_piece(call, into, piece));
done:
    return st;
}

/* The values of one state, while its result is computed. */
typedef struct Group {
    AggCall *call;
    Scope *scope; /* for this group only */
    const OrderedState *state;
    SqlType type;
    PhysType phys;
    size_t count;
    /* For percentiles. Values of up to 8 bytes become integers with the same order. Of wider
       values, the items are indexes into `values`. */
    uint64_t *items;
    Vector values;
    uint64_t *cuts; /* bit i: no item before i is greater than an item from i on */
    uint64_t draws;
} Group;

static Vector view_values(const Group *group, const void *values)
{
    return (Vector){.type = group->type, .phys = (uint8_t)group->phys, .values = (void *)values};
}

// --- percentiles --------------------------------------------------------------------------------

static uint64_t key_of_float(double value)
{
    uint64_t bits;

    memcpy(&bits, &value, sizeof bits);
    if (isnan(value))
        bits &= ~SIGN_BIT;
    return bits ^ ((uint64_t)((int64_t)bits >> 63) | SIGN_BIT);
}

static double float_of_key(uint64_t key)
{
    uint64_t bits = key & SIGN_BIT ? key ^ SIGN_BIT : ~key;
    double value;

    memcpy(&value, &bits, sizeof value);
    return value;
}

static uint64_t key_of_integer(int64_t value)
{
    return (uint64_t)value ^ SIGN_BIT;
}

#define MAKE_KEYS(T, key_of)                    \
    for (uint32_t i = 0; i < piece->count; i++) \
    keys[i] = key_of(((const T *)piece->values)[i])

static void make_keys(PhysType phys, const Piece *piece, uint64_t *keys)
{
    switch (phys) {
    case PHYS_BOOL: MAKE_KEYS(uint8_t, key_of_integer); break;
    case PHYS_INT16: MAKE_KEYS(int16_t, key_of_integer); break;
    case PHYS_INT32: MAKE_KEYS(int32_t, key_of_integer); break;
    case PHYS_INT64: MAKE_KEYS(int64_t, key_of_integer); break;
    case PHYS_FLOAT32: MAKE_KEYS(float, key_of_float); break;
    default: MAKE_KEYS(double, key_of_float); break;
    }
}

static Datum value_of_item(const Group *group, uint64_t item)
{
    Datum value = {.type = group->type};
    int64_t integer = (int64_t)(item ^ SIGN_BIT);

    switch (group->phys) {
    case PHYS_BOOL: value.boolean = integer != 0; break;
    case PHYS_INT16: value.int16 = (int16_t)integer; break;
    case PHYS_INT32: value.int32 = (int32_t)integer; break;
    case PHYS_INT64: value.int64 = integer; break;
    case PHYS_FLOAT32: value.float32 = (float)float_of_key(item); break;
    case PHYS_FLOAT64: value.float64 = float_of_key(item); break;
    default: return datum_from_vector(&group->values, (uint32_t)item);
    }
    return value;
}

static Status make_items(Group *group)
{
    Status st = OK;
    Ctx *ctx = group->call->ctx;
    size_t width = phys_size[group->phys], at = group->count;
    void *items, *values = NULL;

    if (group->count >= UINT32_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "a percentile cannot have more than %u values",
             UINT32_MAX - 1);
    TRY(scope_alloc_data(ctx, group->scope, group->count * sizeof(uint64_t), &items));
    if (width > sizeof(uint64_t))
        TRY(scope_alloc_data(ctx, group->scope, group->count * width, &values));
    group->items = items;
    group->values = view_values(group, values);
    group->cuts = scope_new_array(group->scope, uint64_t, group->count / 64 + 1);
    bitmap_set(group->cuts, 0);
    bitmap_set(group->cuts, (uint32_t)group->count);
    for (const Piece *piece = &group->state->newest; piece; piece = piece->older) {
        if (piece->count == 0)
            continue;
        TRY(ctx_check_cancel(ctx));
        at -= piece->count;
        if (values == NULL) {
            make_keys(group->phys, piece, group->items + at);
            continue;
        }
        memcpy((uint8_t *)values + at * width, piece->values, piece->count * width);
        for (size_t i = at; i < at + piece->count; i++)
            group->items[i] = i;
    }
done:
    return st;
}

/* Equal wide values may differ in form. They rank by their arrival, in either direction. */
static bool precedes(const Group *group, uint64_t a, uint64_t b)
{
    if (group->values.values == NULL)
        return a < b;
    int order = vector_compare(&group->values, (uint32_t)a, &group->values, (uint32_t)b);
    if (order)
        return order < 0;
    return group->state->descending ? a > b : a < b;
}

/* The median of three pseudo-random items, so that no usual order of the input is slow. */
static uint64_t choose_pivot(Group *group, size_t low, size_t high)
{
    uint64_t picks[3];

    for (size_t i = 0; i < ARRAY_COUNT(picks); i++)
        picks[i] = group->items[low + ((hash_u64(++group->draws) >> 32) * (high - low) >> 32)];
    bool rises = precedes(group, picks[0], picks[1]);
    if (rises == precedes(group, picks[1], picks[2]))
        return picks[1];
    return rises == precedes(group, picks[0], picks[2]) ? picks[2] : picks[0];
}

#define PARTITION(goes_first)            \
    for (size_t i = low; i < end; i++) { \
        uint64_t item = items[i];        \
        items[i] = items[cut];           \
        items[cut] = item;               \
        cut += (goes_first);             \
    }

/* Moves the items before the pivot, or those up to it, to the front. *out is where they end. */
static Status partition(Group *group, size_t low, size_t high, uint64_t pivot, bool with_pivot,
                        size_t *out)
{
    Status st = OK;
    uint64_t *items = group->items;
    size_t cut = low;

    for (size_t end; low < high; low = end) {
        end = MIN(low + STEP_VALUES, high);
        if (end - low > BATCH_ROWS_MAX)
            TRY(ctx_check_cancel(group->call->ctx));
        if (with_pivot)
            PARTITION(!precedes(group, pivot, item))
        else if (group->values.values)
            PARTITION(precedes(group, item, pivot))
        else
            PARTITION(item < pivot)
    }
    bitmap_set(group->cuts, (uint32_t)cut);
    *out = cut;
done:
    return st;
}

/* The nearest cuts around an item. Earlier selections have left them. */
static void find_cuts(const uint64_t *cuts, size_t at, size_t *low, size_t *high)
{
    uint64_t up_to = UINT64_MAX >> (63 - at % 64);
    size_t word = at / 64;
    uint64_t bits = cuts[word] & up_to;

    while (bits == 0)
        bits = cuts[--word];
    *low = word * 64 + 63 - (size_t)__builtin_clzll(bits);
    word = at / 64;
    bits = cuts[word] & ~up_to;
    while (bits == 0)
        bits = cuts[++word];
    *high = word * 64 + (size_t)__builtin_ctzll(bits);
}

/* The value that would be number `rank`, from 0, if they were sorted as the call asks. */
static Status select_rank(Group *group, size_t rank, Datum *out)
{
    Status st = OK;
    size_t at = group->state->descending ? group->count - 1 - rank : rank, low, high, cut;

    if (group->items == NULL)
        TRY(make_items(group));
    find_cuts(group->cuts, at, &low, &high);
    while (high - low > 1) {
        uint64_t pivot = choose_pivot(group, low, high);
        TRY(partition(group, low, high, pivot, false, &cut));
        if (cut == low) { /* the pivot is the least item: split off its copies */
            TRY(partition(group, low, high, pivot, true, &cut));
            for (; low + 1 < cut; low++)
                bitmap_set(group->cuts, (uint32_t)low + 1);
        }
        if (at < cut)
            high = cut;
        else
            low = cut;
    }
    *out = value_of_item(group, group->items[at]);
done:
    return st;
}

/* Computes the result of a group that has values. */
typedef Status (*Finish)(Group *group, double fraction, Datum *out);

/* The two values that the fraction lies between, and how far it is from the first. */
static Status select_pair(Group *group, double fraction, Datum pair[2], double *part)
{
    Status st = OK;
    double at = fraction * (double)(group->count - 1);

    *part = at - floor(at);
    TRY(select_rank(group, (size_t)floor(at), &pair[0]));
    TRY(select_rank(group, (size_t)ceil(at), &pair[1]));
done:
    return st;
}

static Status between_floats(Group *group, double fraction, Datum *out)
{
    Status st = OK;
    Datum pair[2];
    double part;

    TRY(select_pair(group, fraction, pair, &part));
    out->float64 = pair[0].float64;
    if (part != 0)
        out->float64 += part * (pair[1].float64 - pair[0].float64);
done:
    return st;
}

static Status between_intervals(Group *group, double fraction, Datum *out)
{
    Status st = OK;
    Ctx *ctx = group->call->ctx;
    Interval difference;
    Datum pair[2];
    double part;

    TRY(select_pair(group, fraction, pair, &part));
    out->interval = pair[0].interval;
    if (part == 0)
        goto done;
    TRY(interval_subtract(ctx, pair[1].interval, pair[0].interval, &difference));
    TRY(interval_multiply(ctx, difference, part, &difference));
    TRY(interval_add(ctx, pair[0].interval, difference, &out->interval));
done:
    return st;
}

static Status first_reaching(Group *group, double fraction, Datum *out)
{
    double row = ceil(fraction * (double)group->count);

    return select_rank(group, row < 1 ? 0 : (size_t)row - 1, out);
}

// --- the mode -----------------------------------------------------------------------------------

typedef struct Tally {
    uint64_t hash;
    uint64_t count; /* 0: the slot is free */
    const uint8_t *value;
} Tally;

typedef struct Tallies {
    Tally *slots;
    size_t capacity, count;
    bool by_sort_key;
} Tallies;

/* The sort key of a collation key, without the spelling behind it (scalar/collation.c). */
static Str sort_key_of(const uint8_t *key)
{
    Str text = strview_str((const StrView *)key);
    const char *blank = memchr(text.ptr, ' ', text.len);

    return blank ? str_make(text.ptr, (size_t)(blank - text.ptr)) : text;
}

static bool are_peers(const Group *group, const Tallies *tallies, const uint8_t *a,
                      const uint8_t *b)
{
    size_t width = phys_size[group->phys];

    if ((width == 4 && memcmp(a, b, 4) == 0) || (width == 8 && memcmp(a, b, 8) == 0) ||
        (width == 16 && memcmp(a, b, 16) == 0))
        return true;
    if (tallies->by_sort_key)
        return str_equal(sort_key_of(a), sort_key_of(b));
    Vector left = view_values(group, a), right = view_values(group, b);
    return vector_equal(&left, 0, &right, 0);
}

/* Room for `more` values, with at most half of the slots taken. */
static Status reserve_tallies(Group *group, Tallies *tallies, size_t more)
{
    Status st = OK;
    size_t capacity = MAX(tallies->capacity, TALLIES_MIN);
    void *memory;

    while (capacity < 2 * (tallies->count + more))
        capacity *= 2;
    if (capacity == tallies->capacity)
        return OK;
    TRY(scope_alloc_data(group->call->ctx, group->scope, capacity * sizeof(Tally), &memory));
    Tally *slots = memset(memory, 0, capacity * sizeof(Tally));
    for (size_t i = 0; i < tallies->capacity; i++) {
        if (tallies->slots[i].count == 0)
            continue;
        size_t at = tallies->slots[i].hash & (capacity - 1);
        while (slots[at].count)
            at = (at + 1) & (capacity - 1);
        slots[at] = tallies->slots[i];
    }
    tallies->slots = slots;
    tallies->capacity = capacity;
done:
    return st;
}

/* Counts backwards, so that the first of equal values to arrive stands for them. */
static Status count_piece(Group *group, Tallies *tallies, const Piece *piece)
{
    Status st = OK;
    size_t width = phys_size[group->phys];
    Vector values = view_values(group, piece->values);
    uint64_t hashes[PIECE_VALUES_MAX];

    TRY(ctx_check_cancel(group->call->ctx));
    TRY(reserve_tallies(group, tallies, piece->count));
    size_t mask = tallies->capacity - 1;
    if (!tallies->by_sort_key)
        vector_hash(&values, piece->count, hashes, false);
    for (uint32_t i = 0; i < piece->count; i++) {
        if (tallies->by_sort_key)
            hashes[i] = hash_str(sort_key_of(piece->values + i * width));
        __builtin_prefetch(&tallies->slots[hashes[i] & mask]);
    }
    for (uint32_t i = piece->count; i-- > 0;) {
        const uint8_t *value = piece->values + i * width;
        Tally *tally = &tallies->slots[hashes[i] & mask];
        for (size_t at = hashes[i]; tally->count; tally = &tallies->slots[++at & mask]) {
            if (tally->hash == hashes[i] && are_peers(group, tallies, tally->value, value))
                break;
        }
        tallies->count += tally->count == 0;
        *tally = (Tally){hashes[i], tally->count + 1, value};
    }
done:
    return st;
}

/* Of equally frequent values, the first in the call's order wins. */
static bool beats(const Group *group, const Tally *tally, const Tally *best)
{
    if (tally->count != best->count || tally->count == 0)
        return tally->count > best->count;
    Vector left = view_values(group, tally->value), right = view_values(group, best->value);
    int order = vector_compare(&left, 0, &right, 0);
    return group->state->descending ? order > 0 : order < 0;
}

static Status find_mode(Group *group, bool by_sort_key, Datum *out)
{
    Status st = OK;
    Tallies tallies = {.by_sort_key = by_sort_key};
    Tally best = {0};

    for (const Piece *piece = &group->state->newest; piece; piece = piece->older) {
        if (piece->count)
            TRY(count_piece(group, &tallies, piece));
    }
    for (size_t i = 0; i < tallies.capacity; i++) {
        if (i % STEP_VALUES == 0)
            TRY(ctx_check_cancel(group->call->ctx));
        if (beats(group, &tallies.slots[i], &best))
            best = tallies.slots[i];
    }
    Vector value = view_values(group, best.value);
    *out = datum_from_vector(&value, 0);
done:
    return st;
}

static Status most_frequent(Group *group, UNUSED double fraction, Datum *out)
{
    return find_mode(group, false, out);
}

/* Under a nondeterministic collation, the spellings of a value count together. */
static Status most_frequent_key(Group *group, UNUSED double fraction, Datum *out)
{
    return find_mode(group, true, out);
}

// --- results ------------------------------------------------------------------------------------

static Status check_fraction(Ctx *ctx, double fraction)
{
    if (fraction >= 0 && fraction <= 1)
        return OK;
    return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "percentile value %g is not between 0 and 1",
                       fraction);
}

static Status finish_array(Group *group, Finish one, Datum *out)
{
    Status st = OK;
    AggCall *call = group->call;
    SqlType element = array_element_type(call->result_type);
    ArrayView fractions;
    Datum *results;

    array_view(*group->state->fractions, &fractions);
    ArrayShape shape = {.dimensions = fractions.dimensions};
    memcpy(shape.lengths, fractions.lengths, sizeof shape.lengths);
    memcpy(shape.lower, fractions.lower, sizeof shape.lower);
    TRY(scope_alloc_data(call->ctx, group->scope, sizeof(Datum) * (fractions.count + 1),
                         (void **)&results));
    for (uint32_t i = 0; i < fractions.count; i++) {
        Datum fraction = array_get(&fractions, i);
        results[i] = (Datum){.type = element, .is_null = fraction.is_null};
        if (fraction.is_null)
            continue;
        TRY(ctx_check_cancel(call->ctx));
        TRY(check_fraction(call->ctx, fraction.float64));
        TRY(one(group, fraction.float64, &results[i]));
        results[i] = element_from_datum(results[i]);
    }
    TRY(array_make(call->ctx, call->scope, element, &shape, results, &out->string));
done:
    return st;
}

static Status finish(AggCall *call, void *const *states, uint32_t count, Vector *out, Finish one)
{
    Status st = OK;
    SqlType type = call->arg_types[value_argument(call)];
    Scope *scope = scope_open(call->scope, "ordered set");

    for (uint32_t i = 0; i < count; i++) {
        const OrderedState *s = states[i];
        Group group = {
            .call = call, .scope = scope, .state = s, .type = type, .phys = type_phys(type)};
        for (const Piece *piece = &s->newest; piece; piece = piece->older)
            group.count += piece->count;
        TRY(check_fraction(call->ctx, s->fraction));
        Datum value = {.is_null = group.count == 0 || s->fraction_is_null};
        if (!value.is_null && s->fractions)
            TRY(finish_array(&group, one, &value));
        else if (!value.is_null)
            TRY(one(&group, s->fraction, &value));
        vector_put_datum(out, call->scope, i, count, &value);
        scope_reset(scope);
    }
done:
    scope_close(scope);
    return st;
}

#define ORDERED_AGG(prefix, one)                                                                  \
    Status agg_##prefix##_update(AggCall *call, const Vector *const *in, uint32_t rows,           \
                                 void *const *states)                                             \
    {                                                                                             \
        return update(call, in, rows, states, UINT32_MAX);                                        \
    }                                                                                             \
    Status agg_##prefix##_update_one(AggCall *call, const Vector *const *in, uint32_t rows,       \
                                     void *state)                                                 \
    {                                                                                             \
        return update(call, in, rows, &state, 0);                                                 \
    }                                                                                             \
    Status agg_##prefix##_combine(AggCall *call, void *into, const void *from)                    \
    {                                                                                             \
        return combine(call, into, from);                                                         \
    }                                                                                             \
    Status agg_##prefix##_finish(AggCall *call, void *const *states, uint32_t count, Vector *out) \
    {                                                                                             \
        return finish(call, states, count, out, one);                                             \
    }

ORDERED_AGG(percentile_cont, between_floats)
ORDERED_AGG(percentile_cont_interval, between_intervals)
ORDERED_AGG(percentile_disc, first_reaching)
ORDERED_AGG(mode, most_frequent)
ORDERED_AGG(mode_of_keys, most_frequent_key)
