// SPDX-License-Identifier: Apache-2.0
//
// Splitters are taken from a sample of the entries' words, and all workers move the entries into
// the buckets between them. Words that equal a splitter have a bucket of their own, which goes on
// with the next word, so a frequent value does no harm. A bucket that is too large for one worker
// is split again. The others are sorted independently (radix.h), and nothing is merged. Buckets
// that hold no wanted position are dropped. See sample_sort.h.
#include "exec/sort/sample_sort.h"

#include "base/hash.h"
#include "exec/sort/tasks.h"

#include <stdlib.h>

#define LEVELS_MAX         8
#define BUCKETS_MAX        (2u << LEVELS_MAX)
#define SAMPLES_PER_BUCKET 8
#define BUCKET_ROWS        8192 /* fewer splitters are used rather than smaller buckets */
#define BLOCK_ROWS_MIN     16384
#define BLOCKS_MAX         256
#define CACHED_ROWS        1024
#define LEAVES_PER_WORKER  4
#define SEARCHES           8 /* run side by side, as each waits for its own loads */

typedef struct Scratch {
    Scope *scope;
    SortEntry *entries;
    uint32_t capacity;
} Scratch;

typedef struct SampleSort {
    SampleSortSpec spec;
    Query *query;
    Scope *scope;
    uint16_t *buckets; /* of each entry of the input */
    uint32_t leaf_rows_max;
    ARRAY(SortRange) large; /* in the output, to be split again */
    ARRAY(SortRange) leaves;
    Scratch scratch[QUERY_WORKERS_MAX];
    /* The split that is under way. It moves a range from the input to the output. */
    SortRange range;
    uint32_t blocks_count, levels;
    uint64_t splitters[BUCKETS_MAX / 2]; /* ascending; the last one in use is UINT64_MAX */
    uint32_t shared_bytes[BLOCKS_MAX];
    uint32_t (*places)[BUCKETS_MAX]; /* by block: counts at first, then places in the output */
} SampleSort;

/* The block ends where the next one begins. */
static uint32_t block_begin(const SampleSort *self, uint32_t block)
{
    uint64_t count = self->range.end - self->range.begin;

    return self->range.begin + (uint32_t)(count * block / self->blocks_count);
}

// --- splitters ----------------------------------------------------------------------------------

static Status copy_block(Worker *worker UNUSED, void *arg, uint32_t block)
{
    const SampleSort *self = arg;
    uint32_t begin = block_begin(self, block), count = block_begin(self, block + 1) - begin;

    memcpy(self->spec.input + begin, self->spec.output + begin, count * sizeof(SortEntry));
    return OK;
}

static Status find_shared_bytes(Worker *worker UNUSED, void *arg, uint32_t block)
{
    SampleSort *self = arg;
    const SortEntry *input = self->spec.input;
    uint32_t begin = block_begin(self, block), count = block_begin(self, block + 1) - begin;

    self->shared_bytes[block] = order_shared_bytes(
        self->spec.order, self->range.step, input[self->range.begin].tuple, input + begin, count);
    return OK;
}

static Status skip_shared_bytes(SampleSort *self)
{
    Status st = OK;
    uint32_t shared = UINT32_MAX;

    if (self->spec.order->keys[self->range.step.key].field.phys != PHYS_STRING)
        return OK;
    TRY(sort_tasks_run(self->query, self->blocks_count, find_shared_bytes, self));
    for (uint32_t i = 0; i < self->blocks_count; i++)
        shared = MIN(shared, self->shared_bytes[i]);
    self->range.step.part += shared;
done:
    return st;
}

static int compare_words(const void *a, const void *b)
{
    uint64_t left = ((const SortEntry *)a)->word, right = ((const SortEntry *)b)->word;

    return (left > right) - (left < right);
}

static void choose_splitters(SampleSort *self)
{
    SortEntry samples[BUCKETS_MAX / 2 * SAMPLES_PER_BUCKET];
    uint32_t count = self->range.end - self->range.begin;

    self->levels = 1;
    while (self->levels < LEVELS_MAX && count >> self->levels > BUCKET_ROWS)
        self->levels++;
    uint32_t splitters = 1u << self->levels, samples_count = splitters * SAMPLES_PER_BUCKET;
    for (uint32_t i = 0; i < samples_count; i++)
        samples[i] = self->spec.input[self->range.begin + hash_u64(i + count) % count];
    order_load_words(self->spec.order, self->range.step, samples, samples_count);
    qsort(samples, samples_count, sizeof *samples, compare_words);
    for (uint32_t i = 0; i + 1 < splitters; i++)
        self->splitters[i] = samples[(i + 1) * SAMPLES_PER_BUCKET].word;
    self->splitters[splitters - 1] = UINT64_MAX;
}

// --- one split ----------------------------------------------------------------------------------

/* Bucket 2i has the words between splitters i - 1 and i, and bucket 2i + 1 those that equal
   splitter i. */
static ALWAYS_INLINE void find_buckets(const SampleSort *self, uint32_t first, uint32_t count,
                                       uint32_t *sizes)
{
    const SortEntry *entries = self->spec.input + first;
    const uint64_t *splitters = self->splitters;
    size_t at[SEARCHES] = {0};

    for (size_t half = (size_t)1 << (self->levels - 1); half > 0; half /= 2) {
#pragma GCC unroll 8
        for (uint32_t i = 0; i < count; i++)
            at[i] += half & -(size_t)(splitters[at[i] + half - 1] < entries[i].word);
    }
#pragma GCC unroll 8
    for (uint32_t i = 0; i < count; i++) {
        size_t bucket = 2 * at[i] + (splitters[at[i]] == entries[i].word);

        self->buckets[first + i] = (uint16_t)bucket;
        sizes[bucket]++;
    }
}

static Status count_block(Worker *worker UNUSED, void *arg, uint32_t block)
{
    const SampleSort *self = arg;
    uint32_t at = block_begin(self, block), end = block_begin(self, block + 1);
    uint32_t *sizes = memset(self->places[block], 0, sizeof *self->places);

    while (at < end) {
        uint32_t stop = at + MIN(end - at, CACHED_ROWS);

        order_load_words(self->spec.order, self->range.step, self->spec.input + at, stop - at);
        for (; stop - at >= SEARCHES; at += SEARCHES)
            find_buckets(self, at, SEARCHES, sizes);
        for (; at < stop; at++)
            find_buckets(self, at, 1, sizes);
    }
    return OK;
}

#define DROPPED UINT32_MAX

static Status move_block(Worker *worker UNUSED, void *arg, uint32_t block)
{
    const SampleSort *self = arg;
    const SortEntry *input = self->spec.input;
    SortEntry *output = self->spec.output;
    const uint16_t *buckets = self->buckets;
    uint32_t *places = self->places[block], end = block_begin(self, block + 1);

    for (uint32_t i = block_begin(self, block); i < end; i++) {
        if (places[buckets[i]] != DROPPED)
            output[places[buckets[i]]++] = input[i];
    }
    return OK;
}

static void add_bucket(SampleSort *self, uint32_t bucket, uint32_t begin, uint32_t end)
{
    SortRange range = {begin, end, self->range.step, true};

    if (bucket % 2) {
        range.step = order_next_step(self->spec.order, range.step, self->splitters[bucket / 2]);
        range.has_words = false;
    }
    if (end - begin < 2 || order_has_ended(self->spec.order, range.step))
        return;
    if (end - begin > self->leaf_rows_max)
        array_push(self->scope, &self->large, range);
    else
        array_push(self->scope, &self->leaves, range);
}

static void place_buckets(SampleSort *self)
{
    uint32_t at = self->range.begin;

    for (uint32_t bucket = 0; bucket < 2u << self->levels; bucket++) {
        uint32_t begin = at;

        for (uint32_t block = 0; block < self->blocks_count; block++) {
            uint32_t size = self->places[block][bucket];

            self->places[block][bucket] = at;
            at += size;
        }
        if (sort_wants_any(self->spec.wanted, begin, at)) {
            add_bucket(self, bucket, begin, at);
            continue;
        }
        for (uint32_t block = 0; block < self->blocks_count; block++)
            self->places[block][bucket] = DROPPED;
    }
}

static uint32_t count_blocks(uint32_t rows)
{
    return MIN(rows / BLOCK_ROWS_MIN + 1, BLOCKS_MAX);
}

static Status split(SampleSort *self, SortRange range, bool is_in_output)
{
    Status st = OK;

    self->range = range;
    self->blocks_count = count_blocks(range.end - range.begin);
    if (is_in_output)
        TRY(sort_tasks_run(self->query, self->blocks_count, copy_block, self));
    TRY(skip_shared_bytes(self));
    choose_splitters(self);
    TRY(sort_tasks_run(self->query, self->blocks_count, count_block, self));
    place_buckets(self);
    TRY(sort_tasks_run(self->query, self->blocks_count, move_block, self));
done:
    return st;
}

// --- the whole sort -----------------------------------------------------------------------------

/* A worker uses the same scratch memory for all of its leaves, so that it stays in the cache. */
static Status sort_leaf(Worker *worker, void *arg, uint32_t leaf)
{
    Status st = OK;
    SampleSort *self = arg;
    SortRange range = self->leaves.data[leaf];
    Scratch *scratch = &self->scratch[worker->id];
    void *memory;

    if (range.end - range.begin > scratch->capacity) {
        scope_close(scratch->scope);
        scratch->scope = scope_open(worker->scope, "sort");
        scratch->capacity = range.end - range.begin;
        TRY(scope_alloc_data(worker->ctx, scratch->scope, scratch->capacity * sizeof(SortEntry),
                             &memory));
        scratch->entries = memory;
    }
    RadixSort sort = {self->spec.order, self->spec.output, self->spec.wanted, scratch->entries};
    TRY(radix_sort(worker->ctx, &sort, range));
done:
    return st;
}

Status sample_sort(Query *query, const SampleSortSpec *spec)
{
    Status st = OK;
    Scope *scope = scope_open(query->scope, "sort");
    SampleSort *self = scope_new(scope, SampleSort);
    void *memory;

    ASSERT(spec->count > 0 && spec->order->keys_count > 0);
    self->spec = *spec;
    self->query = query;
    self->scope = scope;
    self->leaf_rows_max =
        MAX(spec->count / (LEAVES_PER_WORKER * query->workers_max), SAMPLE_SORT_ROWS_MIN);
    self->places = scope_alloc(scope, count_blocks(spec->count) * sizeof *self->places);
    TRY(scope_alloc_data(query->ctx, scope, spec->count * sizeof *self->buckets, &memory));
    self->buckets = memory;
    TRY(split(self, (SortRange){.end = spec->count}, false));
    while (self->large.count)
        TRY(split(self, self->large.data[--self->large.count], true));
    TRY(sort_tasks_run(query, self->leaves.count, sort_leaf, self));
done:
    for (uint32_t i = 0; i < query->workers_max; i++)
        scope_close(self->scratch[i].scope);
    scope_close(scope);
    return st;
}
