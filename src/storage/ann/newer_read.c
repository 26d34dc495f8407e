// SPDX-License-Identifier: Apache-2.0
//
// Reads the rows that are newer than a file, for a search or for the cache of their codes. It
// merges the row tiers and decodes the indexed column alone, a batch at a time. See newer.h.
#include "storage/ann/newer.h"

#include "storage/overflow/overflow.h"
#include "storage/table/table_int.h"
#include "types/contrib/embedding.h"
#include "types/ops.h"

#define STEP_ROWS 256u

typedef struct Reader {
    Ctx *ctx;
    Scope *batch;
    const NewerSpec *spec;
    RowBuffer *buffer;
    float *vector;
    NewerVisit visit;
    void *arg;
} Reader;

static float *vector_of(const Reader *r, const Vector *column, uint32_t row)
{
    const AnnQuery *query = r->spec->query;
    Oid type = row_codec_column(query->codec, 0)->type.oid;
    size_t bytes = (size_t)query->spec.dimensions * embedding_element_bytes(type);

    if (vector_is_null(column, row) || vector_str(column, row).len != bytes)
        return NULL;
    embedding_widen(type, vector_str(column, row), r->vector);
    return r->vector;
}

static Status visit_rows(Reader *r, const Str *keys, const Str *rows, uint32_t count)
{
    Status st = OK;
    const AnnQuery *query = r->spec->query;
    OverflowReader overflow = {r->spec->snapshot, query->relation, query->codec};
    Str live_keys[STEP_ROWS], live_rows[STEP_ROWS];
    uint32_t live = 0;
    Batch batch = {0};

    for (uint32_t i = 0; i < count; i++) {
        live_keys[live] = keys[i];
        live_rows[live] = rows[i];
        live += rows[i].ptr != NULL;
    }
    scope_reset(r->batch);
    if (live) {
        TRY(overflow_expand(r->ctx, r->batch, &overflow, live_keys, live_rows, live));
        TRY(row_decode_into(r->ctx, query->codec, live_rows, live, r->buffer, &batch));
    }
    for (uint32_t i = 0, at = 0; i < count; i++)
        TRY(r->visit(r->arg, keys[i], rows[i].ptr ? vector_of(r, batch.columns, at++) : NULL));
done:
    return st;
}

Status newer_read(Ctx *ctx, Scope *scope, const NewerSpec *spec, NewerVisit visit, void *arg,
                  bool *is_complete)
{
    Status st = OK;
    const AnnQuery *query = spec->query;
    TableMergeSpec above = {.relation = query->relation,
                            .range = spec->range,
                            .floor = spec->floor,
                            .tombstones = true};
    Reader r = {.ctx = ctx, .spec = spec, .visit = visit, .arg = arg};
    Str keys[STEP_ROWS], rows[STEP_ROWS];
    uint32_t count;
    TableMerge *merge;

    *is_complete = false;
    TRY(table_merge_open(ctx, scope, spec->snapshot, &above, &merge));
    TRY(table_merge_next(ctx, merge, keys, rows, STEP_ROWS, &count));
    if (count) {
        r.batch = scope_open(scope, "newer rows");
        r.buffer = row_buffer_new(scope, query->codec, STEP_ROWS, 0);
        r.vector = scope_alloc(scope, codes_padded_bytes(query->spec.dimensions));
    }
    for (uint64_t total = count; count; total += count) {
        if (total > spec->rows_max)
            return OK;
        TRY(ctx_check_cancel(ctx));
        TRY(visit_rows(&r, keys, rows, count));
        TRY(table_merge_next(ctx, merge, keys, rows, STEP_ROWS, &count));
    }
    *is_complete = true;
done:
    return st;
}
