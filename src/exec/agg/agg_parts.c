// SPDX-License-Identifier: Apache-2.0
//
// A table knows how many of its tuples are in each part, so one pass sorts their addresses. Merging
// then touches a tuple only where another one with its hash is there already. See agg_parts.h.
#include "exec/agg/agg_parts.h"
#include "base/vectorize.h"

/* Tables with no more tuples in all are merged by one thread. */
#define SERIAL_ROWS_MAX 20000
#define MORSEL_ROWS_MIN 4096

void agg_parts_add_rows(AggParts *self, RowParts *rows)
{
    if (rows)
        array_push(self->scope, &self->rows, rows);
}

void agg_parts_add(AggParts *self, LocalGroups *local)
{
    array_push(self->scope, &self->locals, local);
    agg_parts_add_rows(self, local->rows);
}

/* Adopts tuples[0..rows) and merges those whose key was there. */
static Status adopt(Ctx *ctx, AggTable *into, Tuple *tuples, uint32_t rows, const SameKeys *same)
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

static Status merge_table(Ctx *ctx, AggTable *into, const AggTable *from, const SameKeys *same)
{
    Status st = OK;
    AggScan scan = agg_scan(from);
    Tuple tuples[BATCH_ROWS_MAX];
    uint32_t rows;

    TRY(agg_table_expect(ctx, into, agg_table_count(from)));
    while ((rows = agg_scan_next(&scan, tuples, BATCH_ROWS_MAX)) > 0)
        TRY(adopt(ctx, into, tuples, rows, same));
done:
    return st;
}

static Status split_table(Worker *worker, const AggTable *table, Tuple *sorted)
{
    Status st = OK;
    uint64_t ends[AGG_PARTS], at = 0;
    size_t width = table->layout.tuple_bytes;
    bool is_mixed = true;

    ASSERT(table->adopted_count == 0);
    for (uint32_t i = 0; i < AGG_PARTS; i++) {
        ends[i] = at;
        at += table->parts[i];
    }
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
    AggParts *self = arg;
    uint32_t at;

    while ((at = atomic_fetch_add(&self->next, 1)) < self->locals.count)
        TRY(split_table(worker, self->locals.data[at]->table, self->sorted[at]));
done:
    return st;
}

static Status sort_by_part(Worker *worker, AggParts *self, uint64_t tuples_count)
{
    Status st = OK;
    void *memory;

    self->sorted = scope_new_array(self->scope, Tuple *, self->locals.count);
    for (uint32_t i = 0; i < self->locals.count; i++) {
        AggTable *table = self->locals.data[i]->table;
        agg_table_seal(table);
        TRY(scope_alloc_data(worker->ctx, self->scope, agg_table_count(table) * sizeof(Tuple),
                             &memory));
        self->sorted[i] = memory;
    }
    if (self->locals.count > 1 && tuples_count > SERIAL_ROWS_MAX)
        return query_parallel(worker->query, self->locals.count, split_tables, self);
    TRY(split_tables(worker, self));
done:
    return st;
}

static Status merge_whole(Ctx *ctx, AggParts *self, const SameKeys *same)
{
    Status st = OK;

    self->whole = self->locals.data[0]->table;
    for (uint32_t i = 1; i < self->locals.count; i++)
        TRY(merge_table(ctx, self->whole, self->locals.data[i]->table, same));
done:
    return st;
}

Status agg_parts_prepare(Worker *worker, AggParts *self, const SameKeys *same)
{
    Status st = OK;
    uint64_t tuples = 0, work = worker->query->workers_max > 1 ? self->more_work : 0;
    bool is_split = false, has_spilled = false;

    for (uint32_t i = 0; i < self->locals.count; i++)
        tuples += agg_table_count(self->locals.data[i]->table);
    self->morsels = 1;
    if (self->rows.count == 0 && work + (self->locals.count > 1 ? tuples : 0) <= SERIAL_ROWS_MAX)
        return merge_whole(worker->ctx, self, same);
    for (uint32_t i = 0; i < self->rows.count; i++) {
        work += row_parts_count(self->rows.data[i]);
        is_split |= row_parts_is_split(self->rows.data[i]);
        has_spilled |= row_parts_has_spilled(self->rows.data[i]);
    }
    while (self->morsels < AGG_PARTS &&
           (has_spilled || (work + tuples) / self->morsels >= 2 * MORSEL_ROWS_MIN))
        self->morsels *= 2;
    for (uint32_t i = 0; i < self->rows.count && (is_split || self->morsels > 1); i++)
        TRY(row_parts_split(worker->ctx, self->rows.data[i]));
    TRY(sort_by_part(worker, self, tuples));
done:
    return st;
}

PartRange agg_parts_range(const AggParts *self, uint32_t morsel)
{
    uint32_t parts = AGG_PARTS / self->morsels;

    return (PartRange){morsel * parts, (morsel + 1) * parts};
}

static uint64_t count_tuples(const AggTable *table, PartRange range)
{
    uint64_t count = 0;

    for (uint32_t part = range.first; part < range.end; part++)
        count += table->parts[part];
    return count;
}

Status agg_parts_merge(Ctx *ctx, const AggParts *self, uint32_t morsel, const SameKeys *same,
                       MorselTable *into)
{
    Status st = OK;
    const AggTable *like = self->locals.data[0]->table;
    PartRange range = agg_parts_range(self, morsel);
    uint64_t before = into->table ? agg_table_count(into->table) : 0, total = 0;

    if (self->whole) {
        into->table = self->whole;
        return OK;
    }
    scope_reset(into->scope);
    into->table =
        agg_table_new(into->scope, self->key_types, like->layout.fields_count, like->states_bytes);
    for (uint32_t i = 0; i < self->locals.count; i++)
        total += count_tuples(self->locals.data[i]->table, range);
    /* Hashes spread the keys evenly, so this morsel will have about as many as the one before. */
    if (self->rows.count)
        TRY(agg_table_reserve(ctx, into->table, before + before / 16 + BATCH_ROWS_MAX));
    TRY(agg_table_expect(ctx, into->table, total));
    for (uint32_t i = 0; i < self->locals.count; i++) {
        const AggTable *table = self->locals.data[i]->table;
        Tuple *tuples = self->sorted[i] + count_tuples(table, (PartRange){0, range.first});
        for (uint64_t left = count_tuples(table, range), rows; left; left -= rows, tuples += rows) {
            rows = MIN(left, BATCH_ROWS_MAX);
            TRY(adopt(ctx, into->table, tuples, (uint32_t)rows, same));
        }
    }
done:
    return st;
}
