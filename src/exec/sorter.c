// SPDX-License-Identifier: Apache-2.0
//
// Rows are only appended to the tuples as they come. Entries are made when they are sorted. With a
// limit, rows beyond the best so far are dropped as they come, and now and then the best are
// selected and copied into fresh memory. See sorter.h.
#include "exec/sorter.h"

#include "base/vectorize.h"
#include "exec/sort/sample_sort.h"
#include "exec/sort/tasks.h"

#define PRUNE_ROWS_MORE   500 /* soon, so that a limit is known soon */
#define RUNS_JOINED       64
#define CACHE_LINE_BYTES  64
#define FETCHED_BYTES_MAX 256
#define FETCHED_ROWS      256

/* A normalised key has the direction and the place of NULLs in its bytes. */
static const KeyColumn normalised_column = {.type = {OID_BYTEA, -1}};

static void init_order(Scope *scope, Sorter *sorter)
{
    const SorterSpec *spec = &sorter->spec;
    uint32_t count = spec->columns_count;
    SqlType *types = scope_new_array(scope, SqlType, count + spec->keys_count + 1);
    OrderKey *keys = scope_new_array(scope, OrderKey, spec->keys_count + 1);

    for (uint32_t i = 0; i < count; i++)
        types[i] = spec->types[i];
    sorter->key_fields = scope_new_array(scope, uint32_t, spec->keys_count + 1);
    for (uint32_t i = 0; i < spec->keys_count; i++) {
        bool is_plain = order_reads_plainly(&spec->keys[i]);
        uint32_t field = spec->key_columns ? spec->key_columns[i] : SORT_KEY_COMPUTED;

        /* A relabelled column may order otherwise than its own type does. */
        if (!is_plain || field == SORT_KEY_COMPUTED || types[field].oid != spec->keys[i].type.oid) {
            field = count++;
            types[field] = is_plain ? spec->keys[i].type : normalised_column.type;
        }
        sorter->key_fields[i] = field;
    }
    tuple_layout_init(&sorter->layout, scope, types, count, 0, 0);
    for (uint32_t i = 0; i < spec->keys_count; i++)
        keys[i] =
            order_key_of(order_reads_plainly(&spec->keys[i]) ? &spec->keys[i] : &normalised_column,
                         &sorter->layout.fields[sorter->key_fields[i]]);
    sorter->order = (SortOrder){&sorter->layout, keys, spec->keys_count};
}

Sorter *sorter_new(Scope *scope, const SorterSpec *spec)
{
    Sorter *sorter = scope_new(scope, Sorter);

    sorter->spec = *spec;
    sorter->scopes[0] = scope_open(scope, "sort");
    sorter->scopes[1] = spec->limit ? scope_open(scope, "sort") : NULL;
    init_order(scope, sorter);
    tuple_buffer_init(&sorter->tuples, sorter->scopes[0], &sorter->layout);
    sorter->key_values = scope_new_array(scope, const Vector *, spec->keys_count + 1);
    sorter->fields = scope_new_array(scope, Vector, sorter->layout.fields_count + 1);
    sorter->buffers = vector_buffers_new(scope, sorter->layout.fields_count);
    strbuf_init_in(&sorter->normalised, scope);
    return sorter;
}

void sorter_clear(Sorter *sorter)
{
    scope_reset(sorter->scopes[sorter->current]);
    tuple_buffer_init(&sorter->tuples, sorter->scopes[sorter->current], &sorter->layout);
    sorter->entries = NULL;
    sorter->threshold = NULL;
    sorter->count = 0;
}

// --- adding -------------------------------------------------------------------------------------

/* Appends the normalised keys of the rows to the buffer. Their views get only their lengths, since
   the buffer may still move. */
static void normalise_key(Sorter *sorter, uint32_t key, const Vector *values, const uint32_t *rows,
                          uint32_t count)
{
    uint32_t field = sorter->key_fields[key];

    vector_buffer_flat(&sorter->buffers[field], normalised_column.type, rows[count - 1] + 1,
                       &sorter->fields[field]);
    StrView *views = sorter->fields[field].values;
    for (uint32_t i = 0; i < count; i++) {
        size_t start = sorter->normalised.len;

        key_append(&sorter->normalised, &sorter->spec.keys[key], values, rows[i]);
        views[rows[i]].len = (uint32_t)(sorter->normalised.len - start);
    }
}

/* Sets key_values, and the fields that keys have for themselves. REQUIRES: there are rows. */
static void prepare_keys(Sorter *sorter, const Vector *const *keys, const uint32_t *rows,
                         uint32_t count)
{
    const SorterSpec *spec = &sorter->spec;
    size_t at = 0;

    strbuf_clear(&sorter->normalised);
    for (uint32_t i = 0; i < spec->keys_count; i++) {
        sorter->key_values[i] = &sorter->fields[sorter->key_fields[i]];
        if (order_reads_plainly(&spec->keys[i]))
            sorter->fields[sorter->key_fields[i]] = *keys[i];
        else
            normalise_key(sorter, i, keys[i], rows, count);
    }
    for (uint32_t i = 0; i < spec->keys_count && at < sorter->normalised.len; i++) {
        if (order_reads_plainly(&spec->keys[i]))
            continue;
        for (uint32_t k = 0; k < count; k++) {
            StrView *view = (StrView *)sorter->key_values[i]->values + rows[k];

            *view = strview_make(sorter->normalised.ptr + at, view->len);
            at += view->len;
        }
    }
}

uint32_t sorter_admit(Sorter *sorter, const Vector *const *keys, uint32_t *rows, uint32_t count)
{
    if (count == 0 || sorter->threshold == NULL)
        return count;
    prepare_keys(sorter, keys, rows, count);
    return order_select_before(&sorter->order, sorter->key_values, sorter->threshold, rows, count);
}

bool sorter_bound(const Sorter *sorter, uint32_t column, Datum *out)
{
    const TupleField *field = &sorter->layout.fields[column];

    if (sorter->threshold == NULL || field->phys == PHYS_STRING ||
        tuple_field_is_null(field, sorter->threshold) ||
        value_payload(field->phys, sorter->threshold + field->offset))
        return false;
    *out = (Datum){.type = field->type};
    memcpy(out->bytes, sorter->threshold + field->offset, phys_size[field->phys]);
    return true;
}

/* REQUIRES: the keys of the rows are prepared. */
static Status append_rows(Ctx *ctx, Sorter *sorter, const Batch *batch, const uint32_t *rows,
                          uint32_t count)
{
    Tuple tuples[BATCH_ROWS_MAX];
    Batch fields = {batch->rows_count, sorter->layout.fields_count, sorter->fields};

    for (uint32_t i = 0; i < sorter->spec.columns_count; i++)
        sorter->fields[i] = batch->columns[i];
    Status st =
        tuple_buffer_append(ctx, &sorter->tuples, &fields, &(TupleRows){tuples, rows, count});
    sorter->entries = NULL;
    sorter->count = sorter->tuples.count;
    return st;
}

Status sorter_add_rows(Ctx *ctx, Sorter *sorter, const Batch *batch, const Vector *const *keys,
                       const uint32_t *rows, uint32_t count)
{
    ASSERT(sorter->spec.limit == 0);
    if (count == 0)
        return OK;
    prepare_keys(sorter, keys, rows, count);
    return append_rows(ctx, sorter, batch, rows, count);
}

static Status prune(Ctx *ctx, Sorter *sorter);

Status sorter_add(Ctx *ctx, Sorter *sorter, const Batch *batch, const Vector *const *keys)
{
    Status st = OK;
    uint32_t rows[BATCH_ROWS_MAX], count = batch->rows_count;

    TRY(ctx_check_cancel(ctx));
    if (count == 0)
        return OK;
    for (uint32_t row = 0; row < count; row++)
        rows[row] = row;
    prepare_keys(sorter, keys, rows, count);
    if (sorter->threshold)
        count =
            order_select_before(&sorter->order, sorter->key_values, sorter->threshold, rows, count);
    TRY(append_rows(ctx, sorter, batch, rows, count));
    if (sorter->spec.limit && sorter->count >= 2 * sorter->spec.limit + PRUNE_ROWS_MORE)
        TRY(prune(ctx, sorter));
done:
    return st;
}

// --- sorting ------------------------------------------------------------------------------------

/* Room for an entry for each row of the sorters. */
static Status allocate_entries(Ctx *ctx, Scope *scope, Sorters sorters, SortEntry **out,
                               uint64_t *count)
{
    Status st = OK;
    void *memory;

    *count = 0;
    for (uint32_t i = 0; i < sorters.count; i++)
        *count += sorters.list[i]->tuples.count;
    if (*count >= UINT32_MAX)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "too many rows to sort in memory");
    TRY(scope_alloc_data(ctx, scope, *count * sizeof(SortEntry), &memory));
    *out = memory;
done:
    return st;
}

/* Returns the end of the entries that it wrote. */
static SortEntry *list_tuples(const Sorter *sorter, SortEntry *to)
{
    size_t width = sorter->layout.tuple_bytes;

    for (const TupleChunk *chunk = sorter->tuples.first; chunk; chunk = chunk->next) {
        for (uint32_t i = 0; i < chunk->count; i++)
            *to++ = (SortEntry){.tuple = chunk->tuples + i * width};
    }
    return to;
}

static Status sort_alone(Ctx *ctx, Scope *scope, Sorters sorters, SortWanted wanted,
                         SortEntry **out, uint64_t *count)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "sort");
    RadixSort sort = {.wanted = wanted};

    TRY(allocate_entries(ctx, scope, sorters, out, count));
    if (*count == 0)
        goto done;
    SortEntry *end = sort.entries = *out;
    for (uint32_t i = 0; i < sorters.count; i++)
        end = list_tuples(sorters.list[i], end);
    sort.order = &sorters.list[0]->order;
    TRY(allocate_entries(ctx, scratch, sorters, &sort.scratch, count));
    TRY(radix_sort(ctx, &sort, (SortRange){.end = (uint32_t)*count}));
done:
    scope_close(scratch);
    return st;
}

Status sorters_merge(Ctx *ctx, Scope *scope, Sorter *const *sorters, uint32_t count,
                     SortEntry **out, uint64_t *out_count)
{
    SortWanted wanted = SORT_WANTS_ALL;

    if (count == 1 && sorters[0]->entries) {
        *out = sorters[0]->entries;
        *out_count = sorters[0]->count;
        return OK;
    }
    if (count && sorters[0]->spec.limit)
        wanted.end = sorters[0]->spec.limit;
    Status st = sort_alone(ctx, scope, (Sorters){sorters, count}, wanted, out, out_count);
    *out_count = MIN(*out_count, wanted.end);
    return st;
}

Status sorter_sort(Ctx *ctx, Sorter *sorter)
{
    return sorters_merge(ctx, sorter->scopes[sorter->current], &sorter, 1, &sorter->entries,
                         &sorter->count);
}

typedef struct Listing {
    Sorters sorters;
    SortEntry *entries;
} Listing;

static Status list_sorter(Worker *worker UNUSED, void *arg, uint32_t number)
{
    const Listing *listing = arg;
    SortEntry *to = listing->entries;

    for (uint32_t i = 0; i < number; i++)
        to += listing->sorters.list[i]->tuples.count;
    list_tuples(listing->sorters.list[number], to);
    return OK;
}

Status sorters_sort(Query *query, Scope *scope, Sorters sorters, SortWanted wanted, SortEntry **out,
                    uint64_t *out_count)
{
    Status st = OK;
    Listing listing = {.sorters = sorters};
    uint64_t count = 0;

    for (uint32_t i = 0; i < sorters.count; i++)
        count += sorters.list[i]->tuples.count;
    if (count < SAMPLE_SORT_ROWS_MIN || sorters.list[0]->order.keys_count == 0)
        return sort_alone(query->ctx, scope, sorters, wanted, out, out_count);
    Scope *scratch = scope_open(scope, "sort");
    TRY(allocate_entries(query->ctx, scope, sorters, out, out_count));
    TRY(allocate_entries(query->ctx, scratch, sorters, &listing.entries, &count));
    TRY(sort_tasks_run(query, sorters.count, list_sorter, &listing));
    TRY(sample_sort(query, &(SampleSortSpec){.order = &sorters.list[0]->order,
                                             .input = listing.entries,
                                             .output = *out,
                                             .count = (uint32_t)count,
                                             .wanted = wanted}));
done:
    scope_close(scratch);
    return st;
}

void sort_entries_fetch(const TupleLayout *layout, const SortEntry *entries, uint32_t count,
                        Tuple *out)
{
    uint32_t last = MIN(layout->tuple_bytes, FETCHED_BYTES_MAX) - 1;

    for (uint32_t i = 0; i < count; i++) {
        out[i] = entries[i].tuple;
        for (uint32_t at = 0; at < last; at += CACHE_LINE_BYTES)
            prefetch_far(out[i] + at);
        prefetch_far(out[i] + last);
    }
    for (uint32_t k = 0; k < layout->fields_count; k++) {
        const TupleField *field = &layout->fields[k];

        for (uint32_t i = 0; field->phys == PHYS_STRING && i < count; i++) {
            const StrView *view = (const StrView *)(out[i] + field->offset);

            if (view->len > STRVIEW_INLINE_MAX) {
                prefetch_far(view->ptr);
                prefetch_far(view->ptr + MIN(view->len, CACHE_LINE_BYTES) - 1);
            }
        }
    }
}

/* Keeps only the rows within the limit. They need not be in order, apart from the last one. */
static Status prune(Ctx *ctx, Sorter *sorter)
{
    Status st = OK;
    Scope *old = sorter->scopes[sorter->current];
    uint64_t limit = sorter->spec.limit, count;
    Tuple tuples[FETCHED_ROWS];
    SortEntry *entries;

    TRY(sort_alone(ctx, old, (Sorters){&sorter, 1}, (SortWanted){limit - 1, limit}, &entries,
                   &count));
    sorter->current = !sorter->current;
    sorter_clear(sorter);
    for (uint64_t first = 0; first < limit; first += FETCHED_ROWS) {
        uint32_t rows = (uint32_t)MIN(limit - first, FETCHED_ROWS);

        TRY(ctx_check_cancel(ctx));
        sort_entries_fetch(&sorter->layout, entries + first, rows, tuples);
        for (uint32_t i = 0; i < rows; i++)
            TRY(tuple_buffer_copy(ctx, &sorter->tuples, tuples[i], &sorter->threshold));
    }
    sorter->count = limit;
    scope_reset(old);
done:
    return st;
}

// --- spilling -----------------------------------------------------------------------------------

bool sort_memory_is_full(const Query *query, SortMemory *memory, size_t bytes, size_t *noted)
{
    if (!spill_is_possible(query))
        return false;
    size_t share = spill_threshold(query), change = bytes - *noted;
    size_t total = atomic_fetch_add_explicit(&memory->bytes, change, memory_order_relaxed) + change;

    *noted = bytes;
    return bytes > share && total / query->workers_max > share;
}

/* Many files would take as many descriptors and buffers: the newest that have been joined equally
   often become one. */
static Status add_run(Worker *worker, Sorter *sorter, SpillFile *run)
{
    Status st = OK;
    uint8_t level = 0;

    array_push(worker->scope, &sorter->runs, run);
    array_push(worker->scope, &sorter->levels, level);
    while (sorter->runs.count >= RUNS_JOINED &&
           sorter->levels.data[sorter->runs.count - RUNS_JOINED] == level) {
        uint32_t first = sorter->runs.count - RUNS_JOINED;
        TRY(runs_join(worker, &sorter->order, sorter->runs.data + first, RUNS_JOINED, &run));
        sorter->runs.count = sorter->levels.count = first + 1;
        sorter->runs.data[first] = run;
        sorter->levels.data[first] = ++level;
    }
done:
    return st;
}

Status sorter_spill(Worker *worker, Sorter *sorter)
{
    Status st = OK;
    Tuple tuples[FETCHED_ROWS];
    SpillFile *run;

    if (sorter->count == 0)
        goto done;
    TRY(sorter_sort(worker->ctx, sorter));
    TRY(spill_file_open(worker, worker->scope, &sorter->layout, &run));
    for (uint64_t first = 0; first < sorter->count; first += FETCHED_ROWS) {
        uint32_t rows = (uint32_t)MIN(sorter->count - first, FETCHED_ROWS);

        sort_entries_fetch(&sorter->layout, sorter->entries + first, rows, tuples);
        for (uint32_t i = 0; i < rows; i++)
            TRY(spill_write_marked(worker->ctx, worker->scope, run, tuples[i]));
    }
    TRY(spill_finish(worker->ctx, run));
    sorter_clear(sorter);
    TRY(add_run(worker, sorter, run));
done:
    return st;
}
