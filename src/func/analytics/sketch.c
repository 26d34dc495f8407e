// SPDX-License-Identifier: Apache-2.0
//
// The kernels of all sketches and their stages. They find the sketch's kind and the stage by the
// aggregate's oid, and leave the state itself to that kind. See sketch.h.
#include "func/analytics/sketch.h"

#include "func/analytics/sketch_int.h"
#include "func/elements.h"

/* Each row of analytics_aggregates.def from here on takes one oid for each stage. */
#define FIRST_OID 16250u

static const SketchKind *const kinds[] = {&sketch_distinct,   &sketch_quantiles,  &sketch_quantiles,
                                          &sketch_top_values, &sketch_all_values, &sketch_buckets};

bool agg_is_sketch(const AggInfo *info)
{
    return info->update == agg_sketch_update;
}

static SketchStage stage_of(const AggInfo *info)
{
    return (SketchStage)((info->oid - FIRST_OID) % SKETCH_STAGES);
}

static const SketchKind *kind_of(const AggInfo *info)
{
    uint32_t index = (info->oid - FIRST_OID) / SKETCH_STAGES;

    ASSERT(index < ARRAY_COUNT(kinds));
    return kinds[index];
}

bool sketch_is_stage(const AggInfo *info)
{
    return agg_is_sketch(info) && stage_of(info) != SKETCH_WHOLE;
}

const AggInfo *sketch_stage(const AggInfo *whole, SketchStage stage)
{
    ASSERT(agg_is_sketch(whole) && stage_of(whole) == SKETCH_WHOLE);
    return agg_by_oid(whole->oid + stage);
}

bool sketch_lists_values(const AggInfo *info)
{
    return agg_is_sketch(info) &&
           (kind_of(info) == &sketch_top_values || kind_of(info) == &sketch_all_values);
}

Status sketch_alloc(AggCall *call, size_t bytes, void **out)
{
    Status st = scope_alloc_data(call->ctx, call->scope, bytes, out);

    if (st == OK)
        memset(*out, 0, bytes);
    return st;
}

uint32_t agg_sketch_bytes(UNUSED const SqlType *args)
{
    return SKETCH_STATE_BYTES;
}

static Status merge_rows(AggCall *call, const SketchRows *rows)
{
    Status st = OK;

    for (uint32_t i = 0; i < rows->count; i++) {
        if (vector_is_null(rows->args[0], i))
            continue;
        ByteReader saved = {.rest = strview_str(&vector_at(rows->args[0], StrView, i))};

        TRY(ctx_check_cancel(call->ctx));
        TRY(kind_of(call->agg)->merge(call, rows->states[i & rows->mask], &saved));
        if (saved.bad || saved.rest.len)
            FAIL(call->ctx, E_DATA_CORRUPTED, "%s has received a damaged state", call->agg->name);
    }
done:
    return st;
}

static Status update(AggCall *call, const SketchRows *rows)
{
    if (stage_of(call->agg) == SKETCH_MERGE)
        return merge_rows(call, rows);
    return kind_of(call->agg)->add(call, rows);
}

Status agg_sketch_update(AggCall *call, const Vector *const *in, uint32_t rows, void *const *states)
{
    return update(call, &(SketchRows){in, rows, UINT32_MAX, states});
}

Status agg_sketch_update_one(AggCall *call, const Vector *const *in, uint32_t rows, void *state)
{
    return update(call, &(SketchRows){in, rows, 0, &state});
}

Status agg_sketch_combine(AggCall *call, void *into, const void *from)
{
    Status st = ctx_check_cancel(call->ctx);

    return st == OK ? kind_of(call->agg)->combine(call, into, from) : st;
}

static Status save(AggCall *call, const void *state, Datum *out)
{
    StrBuf bytes = {0};

    kind_of(call->agg)->save(state, &bytes);
    *out = datum_string(OID_BYTEA, strbuf_str(&bytes));
    Status st = value_own(call->ctx, call->scope, PHYS_STRING, &out->string);
    strbuf_free(&bytes);
    return st;
}

Status agg_sketch_finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    Status st = OK;
    Scope *scratch = scope_open(call->scope, "sketch result");

    for (uint32_t i = 0; i < count; i++) {
        Datum result = datum_null(call->result_type);

        TRY(ctx_check_cancel(call->ctx));
        if (stage_of(call->agg) == SKETCH_SAVE)
            TRY(save(call, states[i], &result));
        else
            TRY(kind_of(call->agg)->finish(call, scratch, states[i], &result));
        vector_put_datum(out, call->scope, i, count, &result);
        scope_reset(scratch);
    }
done:
    scope_close(scratch);
    return st;
}
