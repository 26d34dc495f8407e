// SPDX-License-Identifier: Apache-2.0
//
// Chunks give back what they were made from, in every physical form, with and without NULLs, as
// runs and as picked rows. The cache keeps what is pinned and what is used again, loads a chunk
// once for all who ask at the same time, and gives up a load that fails.
#include "storage/cache/cache.h"

#include "os/random.h"
#include "os/thread.h"
#include "types/compare.h"

#include <setjmp.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { ROWS = 5000, SLOTS = 40, CHUNK_ROWS = 4096 };

static Ctx ctx;

/* --- chunks --------------------------------------------------------------------------------- */

static const SqlType types[] = {{OID_BOOL, -1},        {OID_INT2, -1},     {OID_INT4, -1},
                                {OID_INT8, -1},        {OID_FLOAT4, -1},   {OID_FLOAT8, -1},
                                {OID_UUID, -1},        {OID_INTERVAL, -1}, {OID_TEXT, -1},
                                {OID_TIMESTAMPTZ, -1}, {OID_NUMERIC, -1}};

static int64_t random_integer(Random *random, uint32_t bits)
{
    uint64_t value = random_below(random, UINT64_MAX) >> (64 - bits);

    return random_below(random, 2) ? (int64_t)value : -(int64_t)(value >> 1);
}

/* A value of few or of many bits. */
static void random_value(Scope *scope, Random *random, uint8_t phys, uint32_t bits, void *out)
{
    char text[40];

    switch (phys) {
    case PHYS_BOOL: *(uint8_t *)out = random_below(random, 2); break;
    case PHYS_INT16: *(int16_t *)out = (int16_t)random_integer(random, MIN(bits, 16u)); break;
    case PHYS_INT32: *(int32_t *)out = (int32_t)random_integer(random, MIN(bits, 32u)); break;
    case PHYS_INT64: *(int64_t *)out = random_integer(random, bits); break;
    case PHYS_INT128:
        *(int128_t *)out = (int128_t)random_integer(random, bits) << (bits == 64 ? 40 : 0);
        break;
    case PHYS_STRING: {
        int len = snprintf(text, sizeof text, "%0*d", (int)random_below(random, bits / 2), 7);
        *(StrView *)out = strview_make(scope_strdup(scope, text), (size_t)len);
        break;
    }
    default:
        for (uint32_t i = 0; i < phys_size[phys]; i++)
            ((uint8_t *)out)[i] = (uint8_t)random_below(random, 3);
    }
}

static void make_vector(Scope *scope, Random *random, SqlType type, Vector *out)
{
    uint32_t bits = 3 + (uint32_t)random_below(random, 62);
    bool nulls = random_below(random, 2);

    vector_init_flat(out, scope, type, ROWS);
    for (uint32_t i = 0; i < ROWS; i++) {
        random_value(scope, random, out->phys, bits,
                     (char *)out->values + i * phys_size[out->phys]);
        if (nulls && random_below(random, 5) == 0)
            bitmap_clear(vector_make_validity(out, scope, ROWS), i);
    }
}

static void expect_same(const Vector *a, uint32_t a_row, const Vector *b, uint32_t b_row)
{
    bool null = vector_is_null(a, a_row);

    assert_int_equal(null, vector_is_null(b, b_row));
    if (null)
        return;
    if (a->phys == PHYS_STRING)
        assert_true(strview_equal(&vector_at(a, StrView, a_row), &vector_at(b, StrView, b_row)));
    else
        assert_memory_equal((const char *)a->values + vector_index(a, a_row) * phys_size[a->phys],
                            (const char *)b->values + vector_index(b, b_row) * phys_size[b->phys],
                            phys_size[a->phys]);
}

static void check_chunk(Scope *scope, Random *random, const Vector *v, const Chunk *chunk)
{
    uint32_t count = 1 + (uint32_t)random_below(random, BATCH_ROWS_MAX);
    uint32_t first = (uint32_t)random_below(random, ROWS - count + 1);
    uint32_t *rows = scope_new_array(scope, uint32_t, count);
    ChunkBuffer buffer;
    Vector out;

    chunk_buffer_init(&buffer, scope, v->type, count);
    chunk_read(chunk, first, count, &buffer, &out);
    for (uint32_t i = 0; i < count; i++)
        expect_same(v, first + i, &out, i);
    for (uint32_t i = 0; i < count; i++)
        rows[i] = (uint32_t)random_below(random, ROWS);
    chunk_gather(chunk, rows, count, &buffer, &out);
    for (uint32_t i = 0; i < count; i++)
        expect_same(v, rows[i], &out, i);
}

static void chunks_give_back_what_they_were_made_from(void **state)
{
    static const uint32_t different[] = {1, 200, ROWS};
    Random random;

    (void)state;
    random_seed(&random, 7);
    for (uint32_t turn = 0; turn < 8 * ARRAY_COUNT(types); turn++) {
        Scope *scope = scope_open(NULL, "test");
        SqlType type = types[turn % ARRAY_COUNT(types)];
        uint32_t *indexes = scope_new_array(scope, uint32_t, ROWS);
        Vector v, sliced;
        Chunk chunk;

        make_vector(scope, &random, type, &v);
        if (random_below(&random, 2)) { /* as from a dictionary */
            for (uint32_t i = 0; i < ROWS; i++)
                indexes[i] = (uint32_t)random_below(&random, different[turn % 3]);
            vector_slice(&sliced, scope, &v, indexes, ROWS);
            v = sliced;
        }
        assert_int_equal(chunk_make(&ctx, scope, &v, ROWS, &chunk), OK);
        for (uint32_t i = 0; i < 4; i++)
            check_chunk(scope, &random, &v, &chunk);
        scope_close(scope);
    }
}

static void integers_of_a_small_range_are_small(void **state)
{
    Scope *scope = scope_open(NULL, "test");
    Vector v;
    Chunk chunk;

    (void)state;
    vector_init_flat(&v, scope, sql_type(OID_INT8), ROWS);
    for (int64_t i = 0; i < ROWS; i++)
        vector_flat(&v, int64_t)[i] = INT64_C(1) << 40 | i % 256;
    assert_int_equal(chunk_make(&ctx, scope, &v, ROWS, &chunk), OK);
    assert_int_equal(chunk.width, 1);
    for (int64_t i = 0; i < ROWS; i++)
        vector_flat(&v, int64_t)[i] = INT64_MIN;
    assert_int_equal(chunk_make(&ctx, scope, &v, ROWS, &chunk), OK);
    assert_int_equal(chunk.width, 0);
    assert_null(chunk.values);
    scope_close(scope);
}

/* --- the cache ------------------------------------------------------------------------------ */

typedef struct Loader {
    _Atomic uint32_t loads[SLOTS];
    Status answer;
} Loader;

typedef struct Load {
    Loader *loader;
    uint32_t slot;
} Load;

static Status load(Ctx *to, void *arg, Scope *scope, Chunk *out)
{
    Load *self = arg;
    Scope *own = scope_open(NULL, "load");
    Vector v;

    atomic_fetch_add(&self->loader->loads[self->slot], 1);
    vector_init_flat(&v, own, sql_type(OID_INT8), CHUNK_ROWS);
    for (int64_t i = 0; i < CHUNK_ROWS; i++)
        vector_flat(&v, int64_t)[i] = (i << 40) + self->slot;
    Status st = self->loader->answer;
    if (st == OK)
        st = chunk_make(to, scope, &v, CHUNK_ROWS, out);
    else
        error_raise(to, st, "no");
    scope_close(own);
    return st;
}

static const Chunk *pin(ColumnCache *cache, CacheSlot *slots, Loader *loader, uint32_t slot)
{
    Load self = {loader, slot};
    const Chunk *chunk;

    assert_int_equal(column_cache_pin(&ctx, cache, &slots[slot], load, &self, &chunk), OK);
    return chunk;
}

/* Reads the chunks as a scan does; returns how many of them were cached. */
static uint32_t scan(ColumnCache *cache, CacheSlot *slots, uint32_t first, uint32_t count)
{
    CacheUse use = {CACHE_WEIGHT_WHOLE, CACHE_WEIGHT_WHOLE, CHUNK_ROWS * sizeof(int64_t) * 5 / 4};
    Loader loader = {0};
    uint32_t hits = 0;

    for (uint32_t i = first; i < first + count; i++) {
        hits += column_cache_has(&slots[i]);
        if (column_cache_has(&slots[i]) || column_cache_ask(cache, &slots[i], use) == CACHE_ADMITS)
            column_cache_unpin(pin(cache, slots, &loader, i));
    }
    return hits;
}

static ColumnCacheStats stats_of(ColumnCache *cache)
{
    ColumnCacheStats stats;

    column_cache_stats(cache, &stats);
    return stats;
}

/* A cache that has room for `count` chunks, and half of another. */
static ColumnCache *cache_for(uint32_t count, size_t *chunk_bytes)
{
    ColumnCache *cache = column_cache_new(SIZE_MAX / 2);
    CacheSlot slot = {0};

    scan(cache, &slot, 0, 1);
    *chunk_bytes = stats_of(cache).bytes;
    column_cache_forget(cache, &slot, 1);
    column_cache_limit(cache, *chunk_bytes * count + *chunk_bytes / 2);
    return cache;
}

static void a_repeated_scan_keeps_what_fits(void **state)
{
    size_t chunk_bytes;
    ColumnCache *cache = cache_for(SLOTS / 2, &chunk_bytes);
    CacheSlot slots[SLOTS] = {0};

    (void)state;
    assert_int_equal(scan(cache, slots, 0, SLOTS), 0);
    for (uint32_t i = 0; i < 20; i++)
        assert_int_equal(scan(cache, slots, 0, SLOTS), SLOTS / 2);
    assert_int_equal(stats_of(cache).evictions, 0);
    /* The workload changes. */
    for (uint32_t i = 0; i < 4; i++)
        scan(cache, slots, SLOTS - 5, 5);
    assert_int_equal(scan(cache, slots, SLOTS - 5, 5), 5);
    assert_int_equal(stats_of(cache).evictions, 5);
    column_cache_forget(cache, slots, SLOTS);
    column_cache_free(cache);
}

static void what_is_used_again_outlives_a_scan(void **state)
{
    size_t chunk_bytes;
    ColumnCache *cache = cache_for(4, &chunk_bytes);
    CacheSlot slots[SLOTS] = {0};

    (void)state;
    scan(cache, slots, 0, 4);
    scan(cache, slots, 4, SLOTS - 4);
    assert_int_equal(scan(cache, slots, 0, 4), 4);
    column_cache_forget(cache, slots, SLOTS);
    column_cache_free(cache);
}

static void room_that_queries_keep_taking_is_not_refilled(void **state)
{
    size_t chunk_bytes;
    ColumnCache *cache = cache_for(10, &chunk_bytes);
    size_t room = column_cache_room(cache);
    CacheSlot slots[SLOTS] = {0};

    (void)state;
    scan(cache, slots, 0, 10);
    for (uint32_t i = 0; i < 5; i++) {
        column_cache_limit(cache, room / 2);
        column_cache_limit(cache, room);
        assert_int_equal(scan(cache, slots, 0, 10), 5);
    }
    assert_int_equal(stats_of(cache).evictions, 5);
    for (uint32_t i = 0; i < 2; i++)
        scan(cache, slots, 0, 10);
    assert_int_equal(scan(cache, slots, 0, 10), 10);
    column_cache_forget(cache, slots, SLOTS);
    column_cache_free(cache);
}

static void pinned_new_chunks_do_not_stop_eviction(void **state)
{
    size_t bytes_max = 10 * CHUNK_ROWS * sizeof(int64_t);
    ColumnCache *cache = column_cache_new(bytes_max);
    CacheSlot slots[SLOTS] = {0};
    Loader loader = {0};
    ColumnCacheStats stats;

    (void)state;
    const Chunk *first = pin(cache, slots, &loader, 0), *second = pin(cache, slots, &loader, 1);
    for (uint32_t i = 2; i < SLOTS; i++) {
        column_cache_unpin(pin(cache, slots, &loader, i));
        column_cache_unpin(pin(cache, slots, &loader, i));
    }
    column_cache_stats(cache, &stats);
    assert_true(stats.bytes <= bytes_max);
    column_cache_unpin(first);
    column_cache_unpin(second);
    column_cache_forget(cache, slots, SLOTS);
    column_cache_free(cache);
}

static void only_what_nobody_reads_is_dropped(void **state)
{
    ColumnCache *cache = column_cache_new(10 * CHUNK_ROWS * sizeof(int64_t));
    CacheSlot slots[SLOTS] = {0};
    Loader loader = {0};
    ColumnCacheStats stats;

    (void)state;
    const Chunk *pinned = pin(cache, slots, &loader, 0);
    assert_false(column_cache_drop(cache, &slots[0]));
    column_cache_unpin(pinned);
    assert_true(column_cache_drop(cache, &slots[0]));
    assert_true(column_cache_drop(cache, &slots[0]));
    assert_null(column_cache_peek(cache, &slots[0]));
    column_cache_stats(cache, &stats);
    assert_int_equal(stats.bytes, 0);
    assert_int_equal(stats.chunks, 0);
    column_cache_free(cache);
}

static void what_is_read_outlives_its_slot_and_the_cache(void **state)
{
    ColumnCache *cache = column_cache_new(10 * CHUNK_ROWS * sizeof(int64_t));
    CacheSlot slots[SLOTS] = {0};
    Loader loader = {0};
    ColumnCacheStats stats;

    (void)state;
    const Chunk *first = pin(cache, slots, &loader, 0), *again = pin(cache, slots, &loader, 0);
    column_cache_unpin(pin(cache, slots, &loader, 1));
    column_cache_forget(cache, slots, SLOTS);
    column_cache_stats(cache, &stats);
    assert_int_equal(stats.chunks, 0);
    column_cache_free(cache);
    column_cache_unpin(first);
    assert_int_equal(again->rows_count, CHUNK_ROWS);
    column_cache_unpin(again);
}

static void a_failed_load_leaves_nothing(void **state)
{
    ColumnCache *cache = column_cache_new(0);
    CacheSlot slots[SLOTS] = {0};
    Loader loader = {.answer = E_IO};
    Load self = {&loader, 3};
    const Chunk *chunk;

    (void)state;
    assert_int_equal(column_cache_pin(&ctx, cache, &slots[3], load, &self, &chunk), E_IO);
    assert_null(chunk);
    error_clear(&ctx);
    loader.answer = OK;
    column_cache_unpin(pin(cache, slots, &loader, 3));
    assert_int_equal(loader.loads[3], 2);
    column_cache_forget(cache, slots, SLOTS);
    column_cache_free(cache);
}

typedef struct Reader {
    ColumnCache *cache;
    CacheSlot *slots;
    Loader *loader;
    uint64_t seed;
    bool right;
} Reader;

static void read_much(void *arg)
{
    Reader *self = arg;
    Random random;
    Ctx own;

    ctx_init(&own);
    random_seed(&random, self->seed);
    self->right = true;
    for (uint32_t i = 0; i < 3000; i++) {
        uint32_t slot = (uint32_t)random_below(&random, SLOTS);
        Load one = {self->loader, slot};
        const Chunk *chunk;
        int64_t value[1];
        ChunkBuffer buffer = {.values = value};
        Vector out;

        if (column_cache_pin(&own, self->cache, &self->slots[slot], load, &one, &chunk) != OK)
            break;
        chunk_read(chunk, 1, 1, &buffer, &out);
        self->right = self->right && vector_at(&out, int64_t, 0) == (INT64_C(1) << 40) + slot;
        column_cache_unpin(chunk);
    }
    ctx_free(&own);
}

static void threads_share_chunks_while_they_are_evicted(void **state)
{
    ColumnCache *cache = column_cache_new(5 * CHUNK_ROWS * sizeof(int64_t));
    CacheSlot slots[SLOTS] = {0};
    Loader loader = {0};
    Thread threads[4] = {0};
    Reader readers[4];

    (void)state;
    for (uint32_t i = 0; i < ARRAY_COUNT(threads); i++) {
        readers[i] = (Reader){cache, slots, &loader, i, false};
        assert_int_equal(thread_start(&ctx, &threads[i], "reader", read_much, &readers[i]), OK);
    }
    for (uint32_t i = 0; i < ARRAY_COUNT(threads); i++) {
        thread_join(&threads[i]);
        assert_true(readers[i].right);
    }
    column_cache_forget(cache, slots, SLOTS);
    column_cache_free(cache);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(chunks_give_back_what_they_were_made_from),
        cmocka_unit_test(integers_of_a_small_range_are_small),
        cmocka_unit_test(a_repeated_scan_keeps_what_fits),
        cmocka_unit_test(what_is_used_again_outlives_a_scan),
        cmocka_unit_test(room_that_queries_keep_taking_is_not_refilled),
        cmocka_unit_test(pinned_new_chunks_do_not_stop_eviction),
        cmocka_unit_test(only_what_nobody_reads_is_dropped),
        cmocka_unit_test(what_is_read_outlives_its_slot_and_the_cache),
        cmocka_unit_test(a_failed_load_leaves_nothing),
        cmocka_unit_test(threads_share_chunks_while_they_are_evicted),
    };

    ctx_init(&ctx);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    ctx_free(&ctx);
    return failed;
}
