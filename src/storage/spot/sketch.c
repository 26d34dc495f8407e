// SPDX-License-Identifier: Apache-2.0
//
// A key's counters lie within 64 bytes, and only the lowest of them are raised. See sketch.h.
// Halving after size / 2 additions keeps most counters at zero or one.
#include "storage/spot/sketch.h"

#include "base/hash.h"
#include "base/memory.h"

#define BLOCK_BYTES        64u
#define DEPTH              4u
#define LANE_BYTES         (BLOCK_BYTES / DEPTH)
#define FIRST_BYTES        4096u
/* While it grows, the sketch has at least so many counters for each addition. */
#define BYTES_PER_ADDITION 32u

/* At its full size from the start, each of the first thousands of keys would fault a page in. The
   new half is a copy, so a key finds its counts in whichever half it now belongs to. */
static void grow(Sketch *sketch)
{
    uint32_t before = sketch->allocated;

    sketch->allocated = before ? 2 * before : MIN(sketch->size, FIRST_BYTES);
    uint8_t *counters = mem_alloc_zero(sketch->allocated);
    if (before) {
        memcpy(counters, sketch->counters, before);
        memcpy(counters + before, sketch->counters, before);
    }
    mem_free(sketch->counters);
    sketch->counters = counters;
}

uint8_t sketch_add(Sketch *sketch, uint64_t hash, uint8_t count_max)
{
    uint8_t *counters[DEPTH], least = count_max;

    if (sketch->allocated < sketch->size && sketch->added >= sketch->allocated / BYTES_PER_ADDITION)
        grow(sketch);
    if (++sketch->added == sketch->size / 2) {
        for (uint8_t *at = sketch->counters, *end = at + sketch->allocated; at < end; at++)
            *at /= 2;
        sketch->added = 0;
        sketch->halvings++;
    }
    hash = hash_u64(hash);
    uint8_t *lane = sketch->counters + ((hash >> 32) & (sketch->allocated - BLOCK_BYTES));
    for (uint32_t i = 0; i < DEPTH; i++, hash /= LANE_BYTES, lane += LANE_BYTES) {
        counters[i] = lane + hash % LANE_BYTES;
        least = MIN(least, *counters[i]);
    }
    if (least == count_max)
        return least;
    for (uint32_t i = 0; i < DEPTH; i++)
        *counters[i] += *counters[i] == least;
    return least + 1;
}

void sketch_free(Sketch *sketch)
{
    mem_free(sketch->counters);
}
