// SPDX-License-Identifier: Apache-2.0
//
// A binary heap, and quickselect with Hoare's partition, which stays linear on equal distances. See
// ranked.h.
#include "storage/ann/ranked.h"

static void sift_down(Ranked *heap, uint32_t count, uint32_t at)
{
    Ranked moved = heap[at];

    for (uint32_t child; at < count / 2; at = child) {
        child = 2 * at + 1;
        child += child + 1 < count && heap[child + 1].distance < heap[child].distance;
        if (moved.distance <= heap[child].distance)
            break;
        heap[at] = heap[child];
    }
    heap[at] = moved;
}

void ranked_make_heap(Ranked *items, uint32_t count)
{
    for (uint32_t at = count / 2; at-- > 0;)
        sift_down(items, count, at);
}

Ranked ranked_pop(Ranked *heap, uint32_t *count)
{
    Ranked nearest = heap[0];

    ASSERT(*count > 0);
    heap[0] = heap[--*count];
    sift_down(heap, *count, 0);
    return nearest;
}

void ranked_select(Ranked *items, uint32_t count, uint32_t wanted)
{
    int64_t low = 0, high = (int64_t)count - 1, last = (int64_t)wanted - 1;

    ASSERT(wanted > 0 && wanted <= count);
    while (low < high) {
        float pivot = items[low + (high - low) / 2].distance;
        int64_t up = low, down = high;

        while (up <= down) {
            while (items[up].distance < pivot)
                up++;
            while (items[down].distance > pivot)
                down--;
            if (up <= down) {
                Ranked moved = items[up];
                items[up++] = items[down];
                items[down--] = moved;
            }
        }
        if (down < last)
            low = up;
        if (last < up)
            high = down;
    }
}
