// SPDX-License-Identifier: Apache-2.0
//
// Linear probing over the distinct rows. A comparison with NULL is unknown, so a row that is not
// found is then compared with those that NULLs could make equal to it. See row_set.h.
#include "exec/eval/row_set.h"

#include "types/compare.h"

#define CANCEL_CHECK_ROWS 1024

typedef struct SetRow {
    const Batch *batch;
    uint32_t row;
    uint32_t hash;
} SetRow;

struct RowSet {
    /* Those without NULLs fill it from the front, and the others from the back. */
    SetRow *rows;
    uint32_t capacity, whole_end, partial_start;
    uint32_t *slots; /* index + 1; 0: free */
    uint32_t mask;
};

static void hash_rows(const Batch *batch, uint64_t *hashes)
{
    ASSERT(batch->rows_count <= BATCH_ROWS_MAX && batch->columns_count > 0);
    vector_hash(&batch->columns[0], batch->rows_count, hashes, false);
    for (uint32_t i = 1; i < batch->columns_count; i++)
        vector_hash(&batch->columns[i], batch->rows_count, hashes, true);
}

static bool has_null(const SetRow *a)
{
    for (uint32_t i = 0; i < a->batch->columns_count; i++) {
        if (vector_is_null(&a->batch->columns[i], a->row))
            return true;
    }
    return false;
}

/* A NULL agrees with any value if `is_lenient`, and otherwise with NULL. */
static bool agree(const SetRow *a, const SetRow *b, bool is_lenient)
{
    for (uint32_t i = 0; i < a->batch->columns_count; i++) {
        const Vector *x = &a->batch->columns[i], *y = &b->batch->columns[i];
        bool is_unknown = is_lenient && (vector_is_null(x, a->row) || vector_is_null(y, b->row));
        if (!is_unknown && !vector_equal(x, a->row, y, b->row))
            return false;
    }
    return true;
}

/* The row's slot, or the free one that it would take. */
static uint32_t *find_slot(const RowSet *set, const SetRow *row)
{
    uint32_t at = row->hash & set->mask;

    for (; set->slots[at]; at = (at + 1) & set->mask) {
        const SetRow *other = &set->rows[set->slots[at] - 1];
        if (other->hash == row->hash && agree(row, other, false))
            break;
    }
    return &set->slots[at];
}

Status row_set_new(Ctx *ctx, Scope *scope, const Batch *batches, uint32_t count, RowSet **out)
{
    Status st = OK;
    RowSet *set = scope_new(scope, RowSet);
    uint64_t hashes[BATCH_ROWS_MAX];

    for (uint32_t i = 0; i < count; i++)
        set->capacity += batches[i].rows_count;
    while (set->mask < 2 * set->capacity)
        set->mask = 2 * set->mask + 1;
    set->partial_start = set->capacity;
    set->rows = scope_new_array(scope, SetRow, set->capacity + 1);
    set->slots = scope_new_array(scope, uint32_t, set->mask + 1);
    for (const Batch *batch = batches; batch < batches + count; batch++) {
        TRY(ctx_check_cancel(ctx));
        hash_rows(batch, hashes);
        for (uint32_t i = 0; i < batch->rows_count; i++) {
            SetRow row = {batch, i, (uint32_t)hashes[i]};
            uint32_t *slot = find_slot(set, &row);
            if (*slot)
                continue;
            uint32_t at = has_null(&row) ? --set->partial_start : set->whole_end++;
            set->rows[at] = row;
            *slot = at + 1;
        }
    }
    *out = set;
done:
    return st;
}

/* Sets *found if one of the rows in [first, end) agrees with `row` wherever both have values. */
static Status find_unknown(Ctx *ctx, const SetRow *first, const SetRow *end, const SetRow *row,
                           bool *found)
{
    Status st = OK;

    for (const SetRow *other = first; other < end && !*found; other++) {
        if ((other - first + 1) % CANCEL_CHECK_ROWS == 0)
            TRY(ctx_check_cancel(ctx));
        *found = agree(row, other, true);
    }
done:
    return st;
}

Status row_set_probe(Ctx *ctx, const RowSet *set, const Batch *rows, uint8_t *out,
                     uint64_t *validity)
{
    Status st = OK;
    uint64_t hashes[BATCH_ROWS_MAX];

    hash_rows(rows, hashes);
    for (uint32_t i = 0; i < rows->rows_count; i++) {
        SetRow row = {rows, i, (uint32_t)hashes[i]};
        bool is_partial = has_null(&row), is_unknown = false;

        out[i] = !is_partial && *find_slot(set, &row);
        if (out[i])
            continue;
        TRY(find_unknown(ctx, set->rows + set->partial_start, set->rows + set->capacity, &row,
                         &is_unknown));
        if (is_partial)
            TRY(find_unknown(ctx, set->rows, set->rows + set->whole_end, &row, &is_unknown));
        if (is_unknown)
            bitmap_clear(validity, i);
    }
done:
    return st;
}
