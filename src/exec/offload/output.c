// SPDX-License-Identifier: Apache-2.0
//
// Decodes a launch's entries into rows. Rows of filters and joins are put back into the order of
// input 0. Groups are partial (OFFLOAD-2): the CPU's aggregation merges them, with aggregates that
// add up counts and 128-bit sums. See run.h.
#include "exec/offload/run.h"

#include "exec/builders.h"
#include "exec/cte.h"
#include "types/numeric.h"

#include <math.h>

#define SIGN_BIT (UINT64_C(1) << 63)

static bool is_extreme(const FusedAgg *agg)
{
    return agg->kind == FUSED_MIN || agg->kind == FUSED_MAX;
}

/* The keys; then for each aggregate its count, and its sum or extreme. */
RowStore *output_store_new(Scope *scope, const Fused *fused)
{
    const Plan *root = fused->root;
    uint32_t count = fused->keys.count;
    SqlType *types = scope_new_array(scope, SqlType, count + 2 * fused->aggs.count + 1);
    RowStore *store = scope_new(scope, RowStore);

    for (uint32_t i = 0; i < count; i++)
        types[i] =
            fused_aggregates(fused) ? root->aggregate.groups.data[i]->type : root->columns[i].type;
    for (uint32_t i = 0; i < fused->aggs.count; i++) {
        const FusedAgg *agg = &fused->aggs.data[i];

        types[count++] = sql_type(OID_INT8);
        if (is_extreme(agg))
            types[count++] = root->aggregate.aggs.data[i]->args[0]->type;
        else if (agg->argument.form == FORM_DOUBLE)
            types[count++] = sql_type(OID_FLOAT8);
        else
            types[count++] = type_numeric(NUMERIC_PRECISION_MAX, agg->argument.scale);
    }
    row_store_init(store, scope, types, count);
    return store;
}

// --- decoding -----------------------------------------------------------------------------------

static double word_double(uint64_t word)
{
    double value;

    memcpy(&value, &word, sizeof value);
    return value;
}

static void put_number(Vector *v, uint32_t row, uint64_t word, int scale)
{
    int64_t number = (int64_t)word;

    switch (v->phys) {
    case PHYS_BOOL: vector_flat(v, uint8_t)[row] = (uint8_t)number; break;
    case PHYS_INT16: vector_flat(v, int16_t)[row] = (int16_t)number; break;
    case PHYS_INT32: vector_flat(v, int32_t)[row] = (int32_t)number; break;
    case PHYS_INT128: vector_flat(v, int128_t)[row] = number; break;
    case PHYS_NUMERIC: vector_flat(v, Numeric)[row] = numeric_from_scaled(number, scale); break;
    case PHYS_FLOAT32: vector_flat(v, float)[row] = (float)word_double(word); break;
    default: vector_flat(v, uint64_t)[row] = word;
    }
}

static void decode_key(const DeviceRun *run, Scope *scope, uint32_t at,
                       const uint64_t *const *entries, uint32_t rows, Vector *out)
{
    const Value *key = &run->fused->keys.data[at];
    const Dictionary *dictionary =
        key->form > FORM_DOUBLE ? run->chunks[key->column]->dictionary : NULL;
    size_t size = phys_size[out->phys];

    for (uint32_t row = 0; row < rows; row++) {
        uint64_t word = entries[row][at + 1];

        if (entries[row][0] >> at & 1) {
            bitmap_clear(vector_make_validity(out, scope, rows), row);
            memset((char *)out->values + row * size, 0, size);
        } else if (key->form > FORM_DOUBLE) {
            ASSERT(dictionary && word < dictionary->count);
            memcpy((char *)out->values + row * size, (const char *)dictionary->values + word * size,
                   size);
        } else {
            put_number(out, row, word, key->scale);
        }
    }
}

/* Into a column of counts and the one after it. False if a sum of doubles has overflowed. */
static bool decode_states(const DeviceRun *run, Scope *scope, const FusedAgg *agg,
                          const uint64_t *const *entries, uint32_t rows, Vector *out)
{
    bool is_double = agg->argument.form == FORM_DOUBLE, is_finite = true;

    for (uint32_t row = 0; row < rows; row++) {
        const uint64_t *state = entries[row] + 1 + run->fused->keys.count + agg->state;
        uint64_t word = agg->kind == FUSED_COUNT ? 0 : state[1];

        put_number(&out[0], row, state[0], 0);
        if (state[0] == 0 || agg->kind == FUSED_COUNT) {
            bitmap_clear(vector_make_validity(&out[1], scope, rows), row);
            put_number(&out[1], row, 0, 0);
        } else if (is_extreme(agg)) {
            word = agg->kind == FUSED_MIN ? ~word : word;
            put_number(&out[1], row, is_double && !(word & SIGN_BIT) ? ~word : word ^ SIGN_BIT,
                       agg->argument.scale);
        } else if (is_double) {
            put_number(&out[1], row, word, 0);
            is_finite &= isfinite(word_double(word)) != 0;
        } else {
            vector_flat(&out[1], int128_t)[row] =
                (int128_t)(int64_t)state[2] * (INT64_C(1) << 32) + word;
        }
    }
    return is_finite;
}

static Status add_batch(DeviceRun *run, Scope *scope, const uint64_t *const *entries, uint32_t rows)
{
    const Fused *fused = run->fused;
    uint32_t count = run->rows->columns_count;
    Batch batch = {rows, count, scope_new_array(scope, Vector, count + 1)};

    for (uint32_t i = 0; i < count; i++)
        vector_init_flat(&batch.columns[i], scope, run->rows->types[i], rows);
    for (uint32_t i = 0; i < fused->keys.count; i++)
        decode_key(run, scope, i, entries, rows, &batch.columns[i]);
    for (uint32_t i = 0; i < fused->aggs.count; i++) {
        if (!decode_states(run, scope, &fused->aggs.data[i], entries, rows,
                           &batch.columns[fused->keys.count + 2 * i]))
            return chunk_refuse_value(run->query->ctx);
    }
    return row_store_append(run->query->ctx, run->rows, &batch);
}

/* A stable counting sort by the input's row, which is an entry's last word. */
static Status sort_entries(DeviceRun *run, Scope *scope, const uint64_t *entries, uint32_t count,
                           const uint64_t **out)
{
    Status st = OK;
    size_t words = fused_entry_words(run->fused), span = run->params[P_END] - run->params[P_BEGIN];
    const uint64_t *numbers = entries + words - 1;
    void *memory;

    TRY(scope_alloc_data(run->query->ctx, scope, (span + 1) * sizeof(uint32_t), &memory));
    uint32_t *starts = memset(memory, 0, (span + 1) * sizeof(uint32_t));
    for (size_t i = 0; i < count; i++) {
        ASSERT(numbers[i * words] - run->params[P_BEGIN] < span);
        starts[numbers[i * words] - run->params[P_BEGIN] + 1]++;
    }
    for (size_t i = 1; i < span; i++)
        starts[i] += starts[i - 1];
    for (size_t i = 0; i < count; i++)
        out[starts[numbers[i * words] - run->params[P_BEGIN]]++] = entries + i * words;
done:
    return st;
}

Status output_add(DeviceRun *run, const uint64_t *entries, uint32_t count)
{
    Status st = OK;
    Scope *scope = scope_open(run->scope, "entries"), *batch = scope_open(scope, "batch");
    void *memory;

    TRY(scope_alloc_data(run->query->ctx, scope, (count + 1) * sizeof entries, &memory));
    const uint64_t **ordered = memory;
    for (size_t i = 0; i < count; i++)
        ordered[i] = entries + i * fused_entry_words(run->fused);
    if (count && !fused_aggregates(run->fused))
        TRY(sort_entries(run, scope, entries, count, ordered));
    for (uint32_t first = 0; first < count; first += BATCH_ROWS_MAX) {
        TRY(ctx_check_cancel(run->query->ctx));
        TRY(add_batch(run, batch, ordered + first, MIN(count - first, BATCH_ROWS_MAX)));
        scope_reset(batch);
    }
done:
    scope_close(scope);
    return st;
}

// --- merging groups -----------------------------------------------------------------------------

typedef struct Total {
    int64_t count;
    double real;
    int128_t exact;
} Total;

static uint32_t total_bytes(const SqlType *args UNUSED)
{
    return sizeof(Total);
}

static Status float_overflow(Ctx *ctx)
{
    return error_raise(ctx, E_NUMERIC_OUT_OF_RANGE, "value out of range: overflow");
}

static Status total_combine(AggCall *call, void *into, const void *from)
{
    Total *total = into;
    const Total *part = from;

    *total =
        (Total){total->count + part->count, total->real + part->real, total->exact + part->exact};
    return isfinite(total->real) ? OK : float_overflow(call->ctx);
}

static Status total_update(AggCall *call, const Vector *const *args, uint32_t rows,
                           void *const *states)
{
    Status st = OK;
    bool is_real = args[1]->phys == PHYS_FLOAT64;

    for (uint32_t i = 0; i < rows; i++) {
        Total part = {.count = vector_at(args[0], int64_t, i)};

        if (!vector_is_null(args[1], i) && is_real)
            part.real = vector_at(args[1], double, i);
        else if (!vector_is_null(args[1], i))
            part.exact = vector_at(args[1], int128_t, i);
        TRY(total_combine(call, states[i], &part));
    }
done:
    return st;
}

static const AggInfo totals[FUSED_AVG + 1];

static Status finish_total(AggCall *call, const Total *total, Vector *out, uint32_t row)
{
    Status st = OK;
    bool is_avg = call->agg == &totals[FUSED_AVG];
    Numeric sum, count = numeric_from_int64(total->count);

    switch (out->phys) {
    case PHYS_FLOAT64:
        vector_flat(out, double)[row] = total->real / (is_avg ? (double)total->count : 1);
        break;
    case PHYS_FLOAT32:
        vector_flat(out, float)[row] = (float)total->real;
        return isfinite((float)total->real) ? OK : float_overflow(call->ctx);
    case PHYS_INT128: vector_flat(out, int128_t)[row] = total->exact; break;
    case PHYS_INT64:
        if (total->exact != (int64_t)total->exact)
            FAIL(call->ctx, E_NUMERIC_OUT_OF_RANGE, "bigint out of range");
        vector_flat(out, int64_t)[row] = (int64_t)total->exact;
        break;
    default:
        TRY(numeric_from_int128(call->ctx, call->scope, total->exact,
                                type_numeric_scale(call->arg_types[1]), &sum));
        vector_flat(out, Numeric)[row] = sum;
        if (is_avg)
            TRY(numeric_div(call->ctx, call->scope, &sum, &count, &vector_flat(out, Numeric)[row]));
    }
done:
    return st;
}

static Status total_finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    Status st = OK;

    for (uint32_t i = 0; i < count; i++) {
        const Total *total = states[i];

        if (call->agg == &totals[FUSED_COUNT])
            vector_flat(out, int64_t)[i] = total->count;
        else if (total->count == 0)
            bitmap_clear(vector_make_validity(out, call->scope, count), i);
        else
            TRY(finish_total(call, total, out, i));
    }
done:
    return st;
}

#define TOTAL                                                                                 \
    {                                                                                         \
        .name = "total", .args_count = 2, .state_bytes = total_bytes, .update = total_update, \
        .combine = total_combine, .finish = total_finish                                      \
    }
static const AggInfo totals[FUSED_AVG + 1] = {TOTAL, TOTAL, TOTAL};

static Expr *slot_expr(Scope *scope, const RowStore *rows, uint32_t slot)
{
    Expr *expr = expr_column(scope, slot + 1, rows->types[slot], NULL);

    expr->column.slot = (int32_t)slot;
    return expr;
}

/* The pipeline's aggregation, over partial groups in a common table. */
static Plan *merging_plan(Scope *scope, const Fused *fused, const RowStore *rows, uint32_t cte)
{
    Plan *plan = scope_new(scope, Plan),
         *partial = plan_new(scope, PLAN_CTE_REF, rows->columns_count);
    uint32_t slot = 0;

    for (uint32_t i = 0; i < rows->columns_count; i++)
        partial->columns[i] = (PlanColumn){i + 1, rows->types[i], NULL};
    partial->cte.id = cte;
    partial->node_id = UINT32_MAX;
    partial->rows_estimate = (double)rows->rows_count;
    *plan = *fused->root;
    plan->children[0] = partial;
    plan->aggregate.groups = plan->aggregate.aggs = (ExprList){0};
    for (; slot < fused->keys.count; slot++)
        array_push(scope, &plan->aggregate.groups, slot_expr(scope, rows, slot));
    for (uint32_t i = 0; i < fused->aggs.count; i++, slot += 2) {
        const Expr *original = fused->root->aggregate.aggs.data[i];
        bool is_kept = is_extreme(&fused->aggs.data[i]);
        Expr *call = expr_new(scope, EXPR_AGG, original->type, 2 - is_kept);

        call->agg.info = is_kept ? original->agg.info : &totals[fused->aggs.data[i].kind];
        for (uint32_t k = 0; k < call->args_count; k++)
            call->args[k] = slot_expr(scope, rows, slot + is_kept + k);
        array_push(scope, &plan->aggregate.aggs, call);
    }
    return plan;
}

Status output_build(Query *query, const Fused *fused, RowStore *rows, Stage *to)
{
    CteSlot *slot = scope_new(query->scope, CteSlot);

    *slot = (CteSlot){.id = UINT32_MAX, .rows = rows};
    if (!fused_aggregates(fused)) {
        pipeline_add(query, store_source_new(query, &slot->rows), to);
        return OK;
    }
    query_add_cte(query, slot);
    Status st = build_aggregate(query, merging_plan(query->scope, fused, rows, slot->id), to);
    query->ctes = slot->next;
    return st;
}
