// SPDX-License-Identifier: Apache-2.0
//
// Parts that did not fit the memory: their sorted files are merged, and rows are collected until
// there are enough and a partition ends. A partition is never cut: it must fit the query's budget.
#include "exec/window/window.h"
#include "types/compare.h"

struct PartReader {
    const WindowStage *stage;
    const TupleLayout *layout;
    RunMerge *merge;
    Scope *scopes[2]; /* of the rows given out, and of those kept for the next call, in turn */
    uint32_t current;
    TupleBuffer tuples;
    SortEntry *rows;
    uint32_t count, capacity;
    uint32_t given; /* rows of the last call; those behind them are still to come */
    uint32_t last;  /* where the last partition begins */
};

Status part_reader_open(Worker *worker, Scope *scope, const WindowStage *stage, Sorters part,
                        PartReader **out)
{
    Status st = OK;
    PartReader *reader = scope_new(scope, PartReader);
    ARRAY(SpillFile *) runs = {0};

    for (uint32_t i = 0; i < part.count; i++) {
        Sorter *sorter = part.list[i];
        TRY(sorter_spill(worker, sorter));
        for (uint32_t k = 0; k < sorter->runs.count; k++)
            array_push(scope, &runs, sorter->runs.data[k]);
    }
    reader->stage = stage;
    reader->layout = &part.list[0]->layout;
    reader->scopes[0] = scope_open(scope, "partitions");
    reader->scopes[1] = scope_open(scope, "partitions");
    TRY(run_merge_open(worker->ctx, scope, &part.list[0]->order, runs.data, runs.count,
                       &reader->merge));
    *out = reader;
done:
    return st;
}

static bool same_partition(const PartReader *reader, Tuple a, Tuple b)
{
    for (uint32_t i = 0; i < reader->stage->plan->window.partition_count; i++) {
        const TupleField *field = &reader->layout->fields[reader->stage->key_fields[i]];
        Vector left = {.type = field->type, .phys = field->phys, .form = VECTOR_CONST};
        Vector right = left;
        bool missing = tuple_field_is_null(field, a);
        left.values = a + field->offset;
        right.values = b + field->offset;
        if (missing != tuple_field_is_null(field, b) ||
            (!missing && !vector_equal(&left, 0, &right, 0)))
            return false;
    }
    return true;
}

static Status keep(Ctx *ctx, PartReader *reader, Tuple tuple)
{
    Status st = OK;
    void *memory;

    if (reader->count == reader->capacity) {
        uint32_t capacity = MAX(2 * reader->capacity, BATCH_ROWS_MAX);
        if (reader->capacity > NO_ROW / 4)
            FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "too many rows in one window");
        TRY(scope_alloc_data(ctx, reader->scopes[reader->current], capacity * sizeof(SortEntry),
                             &memory));
        if (reader->count)
            memcpy(memory, reader->rows, reader->count * sizeof(SortEntry));
        reader->rows = memory;
        reader->capacity = capacity;
    }
    TRY(tuple_buffer_copy(ctx, &reader->tuples, tuple, &reader->rows[reader->count].tuple));
    if (reader->count && !same_partition(reader, reader->rows[reader->count - 1].tuple, tuple))
        reader->last = reader->count;
    reader->count++;
done:
    return st;
}

/* What was read but not given out moves to the other scope. */
static Status turn(Ctx *ctx, PartReader *reader)
{
    Status st = OK;
    SortEntry *rows = reader->rows;
    uint32_t from = reader->given, to = reader->count;

    reader->current = !reader->current;
    scope_reset(reader->scopes[reader->current]);
    tuple_buffer_init(&reader->tuples, reader->scopes[reader->current], reader->layout);
    reader->count = reader->capacity = reader->last = reader->given = 0;
    for (uint32_t i = from; i < to; i++)
        TRY(keep(ctx, reader, rows[i].tuple));
done:
    return st;
}

Status part_reader_next(Worker *worker, PartReader *reader, SortEntry **entries, uint32_t *count)
{
    Status st = OK;
    Tuple read[BATCH_ROWS_MAX];
    uint32_t more = 1;

    TRY(turn(worker->ctx, reader));
    while (reader->tuples.bytes < spill_threshold(worker->query) || reader->last == 0) {
        TRY(run_merge_next(worker->ctx, reader->merge, read, BATCH_ROWS_MAX, &more));
        for (uint32_t i = 0; i < more; i++)
            TRY(keep(worker->ctx, reader, read[i]));
        if (more == 0)
            break;
    }
    reader->given = more ? reader->last : reader->count;
    *entries = reader->rows;
    *count = reader->given;
done:
    return st;
}
