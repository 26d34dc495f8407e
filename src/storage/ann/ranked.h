// SPDX-License-Identifier: Apache-2.0
//
// Arrays of numbered distances: heaps and partial orders. No distance is NaN. Private to this
// folder; any thread.
#ifndef DBASPOT_STORAGE_ANN_RANKED_H
#define DBASPOT_STORAGE_ANN_RANKED_H

#include "base/base.h"

typedef struct Ranked {
    float distance;
    uint32_t at; /* the caller's number for it */
} Ranked;

/* With the nearest one first. */
void ranked_make_heap(Ranked *items, uint32_t count);
/* Removes the nearest one. REQUIRES: *count > 0. */
Ranked ranked_pop(Ranked *heap, uint32_t *count);
/* Moves the `wanted` nearest ones to the front, the farthest of them last. REQUIRES: 0 < wanted <=
   count. */
void ranked_select(Ranked *items, uint32_t count, uint32_t wanted);

#endif
