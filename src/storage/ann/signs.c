// SPDX-License-Identifier: Apache-2.0
//
// The Hamming distance of two vectors' signs estimates their inner product, once it is scaled by
// their magnitudes. A search takes the members with the best estimates, and ranks those by their
// codes. See signs.h.
#include "storage/ann/signs.h"

#include "base/scratch.h"
#include "storage/ann/ranked.h"
#include "types/contrib/embedding.h"

#include <math.h>

/* The words of so many members are interleaved, so that their counts are independent. */
#define BLOCK                8u
/* Narrower searches stay in the graph, whatever its size. */
#define BREADTH_MIN          128u
/* One more candidate in a graph costs as much as comparing so many words. */
#define WORDS_PER_BREADTH    3300u
#define CANDIDATES_PER_FOUND 5u
/* In clustered data, a graph needs so many times the breadth for about the recall of a scan. */
#define GRAPH_WIDENING       4u
/* One of so many blocks is scanned first, to guess a bound of the candidates' estimates. */
#define SAMPLE_STEP          16u
/* Of so many nearest candidates, only a few may have had an estimate in the worse half. */
#define CHECKED              32u
#define CHECKED_LATE_MAX     3u
#define PREFETCH_AHEAD       4u /* blocks, or candidates */

static_assert(CHECKED <= BREADTH_MIN, "the checked candidates are among those found");

/* A member's estimate is offset + factor * (the target's magnitude) * (unequal - equal signs). */
typedef struct Block {
    float offsets[BLOCK], factors[BLOCK];
    uint64_t words[][BLOCK];
} Block;

struct Signs {
    const Quantizer *quantizer;
    const char *codes;
    uint32_t count, words_count;
    size_t block_bytes;
    char *blocks;
};

static size_t block_bytes(const Quantizer *quantizer)
{
    return sizeof(Block) + codes_sign_words(quantizer) * sizeof(uint64_t[BLOCK]);
}

size_t signs_bytes(const Quantizer *quantizer, uint32_t count)
{
    return quantizer->has_bytes ? ((size_t)count + BLOCK - 1) / BLOCK * block_bytes(quantizer) : 0;
}

static const char *code_at(const Signs *self, uint32_t slot)
{
    return self->codes + slot * self->quantizer->code_bytes;
}

Status signs_new(Ctx *ctx, Scope *scope, const Quantizer *quantizer, const char *codes,
                 uint32_t count, const Signs **out)
{
    Status st = OK;

    *out = NULL;
    if (!quantizer->has_bytes)
        return OK;
    Signs *self = scope_new(scope, Signs);
    *self =
        (Signs){quantizer, codes, count, codes_sign_words(quantizer), block_bytes(quantizer), NULL};
    uint64_t *words = scope_new_array(scope, uint64_t, self->words_count);
    bool is_product = quantizer->metric == NEAREST_PRODUCT;
    TRY(codes_alloc(ctx, scope, signs_bytes(quantizer, count), &self->blocks));
    memset(self->blocks, 0, signs_bytes(quantizer, count));
    for (uint32_t slot = 0; slot < count; slot++) {
        Block *block = (Block *)(self->blocks + slot / BLOCK * self->block_bytes);
        CodeSize size = codes_signs(quantizer, code_at(self, slot), words);

        block->offsets[slot % BLOCK] = is_product ? 0 : size.squared_length;
        block->factors[slot % BLOCK] = is_product ? size.magnitude : 2 * size.magnitude;
        for (uint32_t i = 0; i < self->words_count; i++)
            block->words[i][slot % BLOCK] = words[i];
    }
    *out = self;
done:
    return st;
}

/* The breadth at which a search of the graph costs as much as a scan. */
static uint64_t even_breadth(const Signs *self)
{
    return ((uint64_t)self->count * self->words_count + WORDS_PER_BREADTH - 1) / WORDS_PER_BREADTH;
}

bool signs_pay(const Signs *self, uint32_t breadth)
{
    return self && breadth >= BREADTH_MIN && breadth >= even_breadth(self);
}

uint32_t signs_widen(const Signs *self, uint32_t breadth)
{
    if (!self || breadth < BREADTH_MIN || signs_pay(self, breadth))
        return breadth;
    return (uint32_t)MIN(even_breadth(self), (uint64_t)breadth * GRAPH_WIDENING);
}

typedef struct Target {
    const uint64_t *words;
    float magnitude;
} Target;

/* Reads one of `step` blocks. Leaves fewer than twice `wanted` slots in `out`, among them those
   with the best estimates below the bound. */
static uint32_t scan(const Signs *self, Target target, uint32_t step, float bound, uint32_t wanted,
                     Ranked *out)
{
    int32_t dimensions = (int32_t)self->quantizer->dimensions;
    size_t ahead_bytes = self->block_bytes * step * PREFETCH_AHEAD;
    uint32_t count = 0;

    for (uint64_t first = 0; first < self->count; first += (uint64_t)step * BLOCK) {
        const Block *block = (const Block *)(self->blocks + first / BLOCK * self->block_bytes);
        int32_t unequal[BLOCK] = {0};
        float estimates[BLOCK];

        for (uint32_t i = 0; i < self->words_count; i++) {
            __builtin_prefetch((const void *)((uintptr_t)block->words[i] + ahead_bytes));
            for (uint32_t k = 0; k < BLOCK; k++)
                unequal[k] += __builtin_popcountll(block->words[i][k] ^ target.words[i]);
        }
        for (uint32_t k = 0; k < BLOCK; k++)
            estimates[k] = block->offsets[k] + block->factors[k] * target.magnitude *
                                                   (float)(2 * unequal[k] - dimensions);
        for (uint32_t k = 0; k < BLOCK; k++) {
            if (LIKELY(!(estimates[k] < bound)) || first + k >= self->count)
                continue;
            out[count++] = (Ranked){estimates[k], (uint32_t)first + k};
            if (count == 2 * wanted) {
                ranked_select(out, count, wanted);
                count = wanted;
                bound = out[wanted - 1].distance;
            }
        }
    }
    return count;
}

/* Moves the slots with the best estimates to the front of `out`, which has room for twice as many.
   False if too many estimates overflow. */
static bool find_candidates(const Signs *self, Target target, uint32_t wanted, Ranked *out)
{
    uint32_t sampled = wanted / SAMPLE_STEP * 3 / 2;
    uint32_t found = scan(self, target, SAMPLE_STEP, INFINITY, sampled, out);

    if (found >= sampled) {
        ranked_select(out, found, sampled);
        found = scan(self, target, 1, out[sampled - 1].distance, wanted, out);
    }
    if (found < wanted)
        found = scan(self, target, 1, INFINITY, wanted, out);
    if (found < wanted)
        return false;
    ranked_select(out, found, wanted);
    return true;
}

/* Numbers the candidates by their places. */
static void measure(const Signs *self, const void *code, const Ranked *candidates, uint32_t count,
                    Ranked *out)
{
    const Quantizer *quantizer = self->quantizer;

    for (uint32_t i = 0; i < count; i++) {
        const char *ahead = code_at(self, candidates[MIN(i + PREFETCH_AHEAD, count - 1)].at);

        hnsw_prefetch_code(ahead, quantizer->code_bytes);
        out[i] = (Ranked){
            quantizer->distance(code, code_at(self, candidates[i].at), quantizer->code_bytes), i};
    }
}

bool signs_search(Scope *scratch, const Signs *self, const void *code, uint32_t count,
                  uint32_t *out)
{
    uint32_t wanted = MIN(count * CANDIDATES_PER_FOUND, self->count), late = 0;
    uint64_t *words = scope_new_array(scratch, uint64_t, self->words_count);
    Ranked *candidates = scope_new_scratch(scratch, Ranked, 2 * (size_t)wanted);
    Ranked *measured = candidates + wanted;
    Target target = {words, codes_signs(self->quantizer, code, words).magnitude};

    ASSERT(count >= BREADTH_MIN && count <= self->count);
    if (!find_candidates(self, target, wanted, candidates))
        return false;
    ranked_select(candidates, wanted, wanted / 2);
    measure(self, code, candidates, wanted, measured);
    ranked_make_heap(measured, wanted);
    for (uint32_t i = 0, left = wanted; i < count; i++) {
        uint32_t place = ranked_pop(measured, &left).at;

        late += i < CHECKED && place >= wanted / 2;
        out[i] = candidates[place].at;
    }
    /* ANN-4: if many of the nearest almost missed the cut, others probably did miss it. */
    return late <= CHECKED_LATE_MAX || wanted == self->count;
}
