// SPDX-License-Identifier: Apache-2.0
//
// Linking: chunks of tuples are claimed one by one; each tuple is pushed onto its bucket's chain
// with a compare-and-swap. See hash_table.h.
#include "exec/join/hash_table.h"
#include "base/vectorize.h"

#define BUCKETS_MIN           256
#define PARALLEL_ROWS_MIN     50000
#define AHEAD                 16 /* tuples whose buckets are fetched before they are needed */
/* Keys are dense if their span has at most so many values, and so many more for each tuple. */
#define SPAN_VALUES_MIN       16384
#define SPAN_PER_TUPLE        8
/* A bit for each value of a span then takes no more than the tuples do, or next to nothing. */
#define BITS_MIN              262144
#define BITS_PER_TUPLE        256
/* Many probes pay for more. */
#define BITS_PER_PROBE        16
#define PROBED_BITS_MAX       (1u << 26)
/* Keys are ranked unless counting the bits takes longer than it saves. */
#define RANKED_BITS_PER_TUPLE 1024

typedef struct Linking {
    HashTable *table;
    const TupleChunk **chunks;
    uint32_t chunks_count;
    _Atomic uint32_t next;
    void (*step)(HashTable *table, const TupleChunk *chunk, bool alone);
} Linking;

static void link_tuple(HashTable *table, Tuple tuple)
{
    BuildTuple *header = build_tuple(tuple);
    _Atomic uint64_t *bucket = &table->buckets[header->hash & table->mask];
    uint64_t old = atomic_load_explicit(bucket, memory_order_relaxed), linked;

    do {
        header->next = (Tuple)(uintptr_t)(old & HASH_ADDRESS_MASK);
        linked =
            (uint64_t)(uintptr_t)tuple | (old & ~HASH_ADDRESS_MASK) | hash_table_tag(header->hash);
    } while (!atomic_compare_exchange_weak_explicit(bucket, &old, linked, memory_order_release,
                                                    memory_order_relaxed));
}

static void link_tuple_alone(HashTable *table, Tuple tuple)
{
    BuildTuple *header = build_tuple(tuple);
    _Atomic uint64_t *bucket = &table->buckets[header->hash & table->mask];
    uint64_t old = atomic_load_explicit(bucket, memory_order_relaxed);

    header->next = (Tuple)(uintptr_t)(old & HASH_ADDRESS_MASK);
    atomic_store_explicit(bucket,
                          (uint64_t)(uintptr_t)tuple | (old & ~HASH_ADDRESS_MASK) |
                              hash_table_tag(header->hash),
                          memory_order_relaxed);
}

/* From 1; bucket 0 stays empty for the keys that are absent. */
static ALWAYS_INLINE uint64_t rank_of(const uint64_t *present, const uint32_t *ranks,
                                      uint64_t distance)
{
    uint64_t up_to = present[distance / 64] << (63 - distance % 64);

    return (ranks[distance / 64] + (uint64_t)__builtin_popcountll(up_to)) & -(up_to >> 63);
}

void hash_table_places(const HashTable *table, const Vector *keys, uint32_t rows, uint64_t *out)
{
    const uint64_t *present = table->present;
    const uint32_t *ranks = table->ranks;

    key_span_distances(&table->span, keys, rows, out);
    for (uint32_t row = 0; ranks && row < rows; row++)
        out[row] = rank_of(present, ranks, out[row]);
}

static void set_places(const HashTable *table, const TupleChunk *chunk)
{
    const TupleField *field = &table->layout.fields[table->key_field];
    Tuple tuple = chunk->tuples;

    for (uint32_t i = 0; i < chunk->count; i++, tuple += table->layout.tuple_bytes) {
        uint64_t distance = key_span_distance(&table->span, field, tuple);
        build_tuple(tuple)->hash =
            table->ranks ? rank_of(table->present, table->ranks, distance) : distance;
    }
}

static void set_bits(uint64_t *word, uint64_t bits, bool alone)
{
    if (alone)
        *word |= bits;
    else if (~__atomic_load_n(word, __ATOMIC_RELAXED) & bits)
        __atomic_fetch_or(word, bits, __ATOMIC_RELAXED);
}

static void set_present(HashTable *table, const TupleChunk *chunk, bool alone)
{
    const TupleField *field = &table->layout.fields[table->key_field];
    uint32_t width = table->layout.tuple_bytes;
    Tuple tuple = chunk->tuples;
    uint64_t word = 0, bits = 0; /* sorted keys share words */

    for (uint32_t i = 0; i < chunk->count; i++, tuple += width) {
        uint64_t at = key_span_distance(&table->span, field, tuple);
        prefetch_far(tuple + (size_t)MIN(2 * AHEAD, chunk->count - 1 - i) * width + field->offset);
        if (at / 64 != word) {
            set_bits(&table->present[word], bits, alone);
            word = at / 64;
            bits = 0;
        }
        bits |= UINT64_C(1) << (at % 64);
    }
    set_bits(&table->present[word], bits, alone);
}

static void link_chunk(HashTable *table, const TupleChunk *chunk, bool alone)
{
    uint32_t width = table->layout.tuple_bytes;
    Tuple tuple = chunk->tuples;

    for (uint32_t i = 0; !alone && i < chunk->count; i++) /* atomics wait for each miss */
        prefetch_far(tuple + (size_t)i * width);
    if (table->dense)
        set_places(table, chunk);
    else if (table->present)
        set_present(table, chunk, alone);
    for (uint32_t i = 0; i < chunk->count; i++, tuple += width) {
        if (i + AHEAD < chunk->count) {
            const BuildTuple *next = build_tuple(tuple + (size_t)AHEAD * width);
            __builtin_prefetch((const void *)&table->buckets[next->hash & table->mask], 1);
        }
        if (alone || table->is_unique)
            link_tuple_alone(table, tuple);
        else
            link_tuple(table, tuple);
    }
}

static Status link_some(Worker *worker, void *arg)
{
    Status st = OK;
    Linking *linking = arg;
    uint32_t at;

    while ((at = atomic_fetch_add(&linking->next, 1)) < linking->chunks_count) {
        TRY(ctx_check_cancel(worker->ctx));
        linking->step(linking->table, linking->chunks[at], false);
    }
done:
    return st;
}

static Status each_chunk(Query *query, Linking *linking)
{
    atomic_store(&linking->next, 0);
    if (query->workers_max > 1 && linking->table->count >= PARALLEL_ROWS_MIN)
        return query_parallel(query, query->workers_max, link_some, linking);
    for (uint32_t i = 0; i < linking->chunks_count; i++)
        linking->step(linking->table, linking->chunks[i], true);
    return OK;
}

static void list_chunks(Scope *scope, const HashTable *table, Linking *linking)
{
    for (int pass = 0; pass < 2; pass++) {
        uint32_t count = 0;
        for (uint32_t i = 0; i < table->buffers_count; i++) {
            const TupleChunk *chunk = table->buffers[i] ? table->buffers[i]->first : NULL;
            for (; chunk; chunk = chunk->next, count++) {
                if (pass == 1)
                    linking->chunks[count] = chunk;
            }
        }
        linking->chunks_count = count;
        if (pass == 0)
            linking->chunks = scope_new_array(scope, const TupleChunk *, count + 1);
    }
}

static bool wants_present(const Query *query, const HashTable *table, uint64_t values)
{
    bool is_probed = values <= PROBED_BITS_MAX &&
                     (double)values <= table->probes * BITS_PER_PROBE &&
                     values / 8 <= query->env->work_mem / 4;

    return values &&
           (is_probed || values / BITS_PER_TUPLE <= BITS_MIN / BITS_PER_TUPLE + table->count);
}

/* *keys: how many different ones there are. */
static Status rank_keys(Query *query, Scope *scope, Linking *linking, uint64_t *keys)
{
    Status st = OK;
    HashTable *table = linking->table;
    uint64_t words = key_span_values(&table->span) / 64 + 1;
    const uint64_t *present = table->present;
    uint32_t count = 0;
    void *memory;

    linking->step = set_present;
    TRY(each_chunk(query, linking));
    TRY(scope_alloc_data(query->ctx, scope, words * sizeof *table->ranks, &memory));
    uint32_t *ranks = table->ranks = memory;
    for (uint64_t i = 0; i < words; i++) {
        ranks[i] = count;
        count += (uint32_t)__builtin_popcountll(present[i]);
    }
    table->dense = true;
    table->is_unique = count == table->count;
    *keys = count;
done:
    return st;
}

/* Buckets by hash; or one for each value, and an empty one for all others. */
static Status make_buckets(Query *query, Scope *scope, Linking *linking)
{
    Status st = OK;
    HashTable *table = linking->table;
    uint64_t buckets = BUCKETS_MIN, values = key_span_values(&table->span);
    uint64_t *memory;

    table->dense = values && !table->has_more_keys &&
                   values <= SPAN_VALUES_MIN + SPAN_PER_TUPLE * table->count;
    table->present = NULL;
    table->ranks = NULL;
    table->is_unique = false;
    if (wants_present(query, table, values))
        TRY(hash_slots_alloc(query->ctx, scope, values / 64 + 1, &table->present));
    if (table->present && !table->dense && !table->has_more_keys && table->count < UINT32_MAX &&
        values / RANKED_BITS_PER_TUPLE <= table->count)
        TRY(rank_keys(query, scope, linking, &values));
    while (buckets < table->count * 2)
        buckets *= 2;
    if (table->count < BUCKETS_MIN / 8)
        buckets = 32;
    if (table->dense)
        buckets = values + 1;
    TRY(hash_slots_alloc(query->ctx, scope, buckets, &memory));
    table->buckets = (_Atomic uint64_t *)memory;
    table->buckets_count = buckets;
    table->mask = table->dense ? UINT64_MAX : buckets - 1;
done:
    return st;
}

/* Of a dense table, whose buckets lie in the same order. */
VECTORIZED static void note_present(HashTable *table)
{
    const uint64_t *buckets = (const uint64_t *)table->buckets; /* linking has ended */
    uint64_t values = key_span_values(&table->span), chains = 0;

    for (uint64_t first = 0; first < values; first += 64) {
        uint64_t word = 0, count = MIN(values - first, 64);
        for (uint64_t i = 0; i < count; i++)
            word |= (uint64_t)(buckets[first + i] != 0) << i;
        table->present[first / 64] = word;
        chains += (uint64_t)__builtin_popcountll(word);
    }
    table->is_unique = chains == table->count;
}

Status hash_table_link(Query *query, Scope *scope, HashTable *table)
{
    Status st = OK;
    Linking linking = {.table = table};

    table->count = table->null_count = 0;
    for (uint32_t i = 0; i < table->buffers_count; i++) {
        table->count += table->buffers[i] ? table->buffers[i]->count : 0;
        table->null_count += table->nulls[i] ? table->nulls[i]->count : 0;
    }
    list_chunks(scope, table, &linking);
    TRY(make_buckets(query, scope, &linking));
    linking.step = link_chunk;
    TRY(each_chunk(query, &linking));
    if (table->dense && !table->ranks)
        note_present(table);
done:
    return st;
}

void hash_table_reverse_chains(HashTable *table)
{
    for (uint64_t i = 0; i < table->buckets_count && !table->is_unique; i++) {
        uint64_t bucket = atomic_load_explicit(&table->buckets[i], memory_order_relaxed);
        Tuple reversed = NULL, tuple = (Tuple)(uintptr_t)(bucket & HASH_ADDRESS_MASK);
        while (tuple) {
            Tuple next = build_tuple(tuple)->next;
            build_tuple(tuple)->next = reversed;
            reversed = tuple;
            tuple = next;
        }
        atomic_store_explicit(&table->buckets[i],
                              (bucket & ~HASH_ADDRESS_MASK) | (uint64_t)(uintptr_t)reversed,
                              memory_order_relaxed);
    }
}
