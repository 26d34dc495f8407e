// SPDX-License-Identifier: Apache-2.0
//
// A merge sort over pieces that qsort sorts. Cancellation is checked between pieces and during each
// merge. See sort.h.
#include "base/sort.h"

#include "base/memory.h"

#include <stdlib.h>

#define PIECE_ITEMS 4096

typedef struct Sorting {
    Ctx *ctx;
    size_t item_bytes;
    SortCompare compare;
    char *spare; /* room for half of the items */
} Sorting;

static Status merge(const Sorting *self, char *to, const char *right, const char *end)
{
    Status st = OK;
    const char *left = memcpy(self->spare, to, (size_t)(right - to)),
               *left_end = left + (right - to);

    for (size_t done = 1; st == OK && left < left_end && right < end;
         done++, to += self->item_bytes) {
        const char **next = self->compare(left, right) <= 0 ? &left : &right;
        memcpy(to, *next, self->item_bytes);
        *next += self->item_bytes;
        st = done % PIECE_ITEMS ? OK : ctx_check_cancel(self->ctx);
    }
    memcpy(to, left, (size_t)(left_end - left));
    return st;
}

static Status sort_part(const Sorting *self, char *items, size_t count)
{
    Status st = OK;
    char *middle = items + count / 2 * self->item_bytes;

    if (count <= PIECE_ITEMS) {
        qsort(items, count, self->item_bytes, self->compare);
        return ctx_check_cancel(self->ctx);
    }
    TRY(sort_part(self, items, count / 2));
    TRY(sort_part(self, middle, count - count / 2));
    TRY(merge(self, items, middle, items + count * self->item_bytes));
done:
    return st;
}

Status sort_array(Ctx *ctx, void *items, size_t count, size_t item_bytes, SortCompare compare)
{
    if (count <= PIECE_ITEMS) {
        if (count > 1)
            qsort(items, count, item_bytes, compare);
        return OK;
    }
    Sorting self = {ctx, item_bytes, compare, mem_try_alloc(count / 2 * item_bytes)};
    if (self.spare == NULL)
        return error_raise(ctx, E_OUT_OF_MEMORY, "out of memory");
    Status st = sort_part(&self, items, count);
    mem_free(self.spare);
    return st;
}
