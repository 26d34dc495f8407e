// SPDX-License-Identifier: Apache-2.0
//
// Approximate counts of recent keys: a count-min sketch whose counters are halved periodically.
// One thread at a time.
#ifndef DBASPOT_STORAGE_SPOT_SKETCH_H
#define DBASPOT_STORAGE_SPOT_SKETCH_H

#include "base/str.h"

typedef struct Sketch {
    uint32_t size;      /* counters, a power of two, at least 64; the rest starts as zero */
    uint8_t *counters;  /* allocated at the first use */
    uint32_t allocated; /* of them: a power of two that grows to `size` */
    uint32_t added;     /* since the last halving */
    uint32_t halvings;
} Sketch;

/* Counts the key; returns its estimate, which saturates at `count_max`. */
uint8_t sketch_add(Sketch *sketch, uint64_t hash, uint8_t count_max);
void sketch_free(Sketch *sketch);

#endif
