// SPDX-License-Identifier: Apache-2.0
//
// A table knows how many of its tuples are in each part, so one pass sorts their addresses. Merging
// then touches a tuple only where another one with its hash is there already. See agg_parts.h.
#include "exec/agg/agg_parts.h"
#include "base/vectorize.h"

/* Adopts tuples[0..rows) and merges those whose key was there. */
Status agg_adopt(Ctx *ctx, AggTable *into, Tuple *tuples, uint32_t rows, const SameKeys *same)
{
    Status st = OK;
    Tuple found[BATCH_ROWS_MAX], from[BATCH_ROWS_MAX];
    uint32_t count = 0;

    for (uint32_t i = 0; i < rows; i++)
        prefetch_far(tuples[i]);
    TRY(agg_table_adopt(ctx, into, tuples, rows, found));
    for (uint32_t i = 0; i < rows && same->merge; i++) {
        if (found[i] == tuples[i])
            continue;
        found[count] = found[i];
        from[count++] = tuples[i];
    }
    if (count)
        TRY(same->merge(same->arg, found, from, count));
done:
    return st;
}

Status agg_merge_table(Ctx *ctx, AggTable *into, const AggTable *from, const SameKeys *same)
{
    Status st = OK;
    AggScan scan = agg_scan(from);
    Tuple tuples[BATCH_ROWS_MAX];
    uint32_t rows;

    TRY(agg_table_expect(ctx, into, agg_table_count(from)));
    while ((rows = agg_scan_next(&scan, tuples, BATCH_ROWS_MAX)) > 0)
        TRY(agg_adopt(ctx, into, tuples, rows, same));
done:
    return st;
}

static Status split_table(Worker *worker, const AggTable *table, Tuple **out)
{
    Status st = OK;
    uint64_t ends[AGG_PARTS], at = 0;
    size_t width = table->layout.tuple_bytes;
    bool is_mixed = true;
    void *memory;

    ASSERT(table->adopted_count == 0);
    for (uint32_t i = 0; i < AGG_PARTS; i++) {
        ends[i] = at;
        at += table->parts[i];
    }
    TRY(scope_alloc_data(worker->ctx, worker->scope, at * sizeof(Tuple), &memory));
    Tuple *sorted = *out = memory;
    for (const TupleChunk *chunk = table->tuples.first; chunk; chunk = chunk->next) {
        for (uint32_t i = 0; i < chunk->count; i++) {
            Tuple tuple = chunk->tuples + i * width;
            sorted[ends[agg_part(agg_tuple_hash(is_mixed ? tuple : chunk->tuples))]++] = tuple;
        }
        is_mixed &= chunk != table->last_mixed;
        TRY(ctx_check_cancel(worker->ctx));
    }
done:
    return st;
}

static Status split_tables(Worker *worker, void *arg)
{
    Status st = OK;
    AggParts *parts = arg;
    uint32_t at;

    while ((at = atomic_fetch_add(&parts->next, 1)) < parts->tables_count)
        TRY(split_table(worker, parts->tables[at], &parts->tuples[at]));
done:
    return st;
}

Status agg_parts_split(Query *query, AggTable *const *tables, uint32_t count, AggParts *out)
{
    out->tables = tables;
    out->tables_count = count;
    out->tuples = scope_new_array(query->scope, Tuple *, count + 1);
    atomic_store(&out->next, 0);
    return query_parallel(query, count, split_tables, out);
}

Status agg_parts_merge(Ctx *ctx, const AggParts *parts, uint32_t part, AggTable *into,
                       const SameKeys *same)
{
    Status st = OK;
    uint64_t total = 0;

    for (uint32_t i = 0; i < parts->tables_count; i++)
        total += parts->tables[i]->parts[part];
    TRY(agg_table_expect(ctx, into, total));
    for (uint32_t i = 0; i < parts->tables_count; i++) {
        const AggTable *table = parts->tables[i];
        Tuple *tuples = parts->tuples[i];
        for (uint32_t p = 0; p < part; p++)
            tuples += table->parts[p];
        for (uint32_t left = table->parts[part], rows; left; left -= rows, tuples += rows) {
            rows = MIN(left, BATCH_ROWS_MAX);
            TRY(agg_adopt(ctx, into, tuples, rows, same));
        }
    }
done:
    return st;
}
