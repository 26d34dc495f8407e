// SPDX-License-Identifier: Apache-2.0
//
// Distances are computed while the rows pass by, so that the executor has to fetch only the nearest
// ones. A heap orders them, since a filter decides how many are needed. See newer.h.
#include "storage/ann/newer.h"

#include "storage/overflow/overflow.h"
#include "storage/table/table_int.h"
#include "types/contrib/embedding.h"
#include "types/ops.h"

#include <math.h>

#define STEP_ROWS 256u

typedef struct Reader {
    Ctx *ctx;
    Scope *scope, *batch;
    const NewerSpec *spec;
    RowBuffer *buffer;
    float *vector;
    NewerRows *out;
} Reader;

static float distance_of(const Reader *r, const Vector *column, uint32_t row)
{
    const AnnQuery *query = r->spec->query;
    Oid type = row_codec_column(query->codec, 0)->type.oid;
    size_t bytes = (size_t)query->spec.dimensions * embedding_element_bytes(type);

    if (vector_is_null(column, row) || vector_str(column, row).len != bytes)
        return NAN;
    embedding_widen(type, vector_str(column, row), r->vector);
    return codes_exact_distance(query->spec.metric, query->spec.dimensions, r->spec->target,
                                r->vector);
}

static Status add_rows(Reader *r, Str *keys, Str *rows, uint32_t count)
{
    Status st = OK;
    const AnnQuery *query = r->spec->query;
    NewerRows *out = r->out;
    uint32_t places[STEP_ROWS], live = 0;
    size_t bytes = 0;
    Batch batch;

    for (uint32_t i = 0; i < count; i++) {
        Str key = str_copy(r->scope, keys[i]);
        bytes += key.len + 2 * (sizeof key + sizeof(RankedKey));
        if (rows[i].ptr) {
            places[live] = out->keys.count;
            keys[live] = key;
            rows[live++] = rows[i];
        }
        array_push(r->scope, &out->keys, key);
    }
    TRY(scope_charge(r->ctx, r->scope, bytes));
    if (live == 0)
        return OK;
    scope_reset(r->batch);
    TRY(overflow_expand(r->ctx, r->batch,
                        &(OverflowReader){r->spec->snapshot, query->relation, query->codec}, keys,
                        rows, live));
    TRY(row_decode_into(r->ctx, query->codec, rows, live, r->buffer, &batch));
    for (uint32_t i = 0; i < live; i++) {
        float distance = distance_of(r, &batch.columns[0], i);
        if (isnan(distance))
            array_push(r->scope, &out->unranked, keys[i]);
        else
            array_push(r->scope, &out->nearest, (RankedKey){distance, places[i]});
    }
done:
    return st;
}

static void sift_down(RankedKey *heap, uint32_t count, uint32_t at)
{
    RankedKey moved = heap[at];

    for (uint32_t child; at < count / 2; at = child) {
        child = 2 * at + 1;
        child += child + 1 < count && heap[child + 1].distance < heap[child].distance;
        if (moved.distance <= heap[child].distance)
            break;
        heap[at] = heap[child];
    }
    heap[at] = moved;
}

Status newer_rows_read(Ctx *ctx, Scope *scope, const NewerSpec *spec, NewerRows *out)
{
    Status st = OK;
    const AnnQuery *query = spec->query;
    TableMergeSpec above = {.relation = query->relation,
                            .range = spec->range,
                            .floor = spec->floor,
                            .tombstones = true};
    Reader r = {.ctx = ctx, .scope = scope, .spec = spec, .out = out};
    Str keys[STEP_ROWS], rows[STEP_ROWS];
    uint32_t count;
    TableMerge *merge;

    *out = (NewerRows){0};
    TRY(table_merge_open(ctx, scope, spec->snapshot, &above, &merge));
    TRY(table_merge_next(ctx, merge, keys, rows, STEP_ROWS, &count));
    if (count) {
        r.batch = scope_open(scope, "newer rows");
        r.buffer = row_buffer_new(scope, query->codec, STEP_ROWS, 0);
        r.vector = scope_alloc(scope, codes_padded_bytes(query->spec.dimensions));
    }
    while (count) {
        if (out->keys.count + (uint64_t)count > spec->rows_max)
            return OK;
        TRY(add_rows(&r, keys, rows, count));
        TRY(table_merge_next(ctx, merge, keys, rows, STEP_ROWS, &count));
    }
    for (uint32_t at = out->nearest.count / 2; at-- > 0;)
        sift_down(out->nearest.data, out->nearest.count, at);
    out->is_complete = true;
done:
    return st;
}

bool newer_rows_hide(const NewerRows *self, Str key)
{
    for (uint32_t low = 0, high = self->keys.count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        int order = str_compare(self->keys.data[middle], key);
        if (order == 0)
            return true;
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return false;
}

bool newer_rows_take(NewerRows *self, Str *out)
{
    if (self->nearest.count == 0)
        return false;
    *out = self->keys.data[self->nearest.data[0].at];
    self->nearest.data[0] = self->nearest.data[--self->nearest.count];
    sift_down(self->nearest.data, self->nearest.count, 0);
    return true;
}
