// SPDX-License-Identifier: Apache-2.0
//
// A run: sorted rows of whole partitions. One pass over the tuples gathers the columns that
// functions read, so that they can look at any row by its number, and notes in which key each row
// first differs from the one before. Where partitions and peers begin follows from that. Each pass
// works on slices of the rows, in one worker or in all.
#include "exec/sort/tasks.h"
#include "exec/window/window.h"
#include "types/compare.h"

static_assert(BATCH_ROWS_MAX % 64 == 0, "a batch begins at a word of the validity");

typedef struct RunBuild {
    Run *run;
    bool in_parallel;
    uint32_t slices_count;
    uint16_t *equal_keys;    /* by row: how many leading keys it shares with the row before */
    _Atomic bool *has_nulls; /* by field */
    /* The starts that are being found: of rows that share fewer than `keys`. */
    uint32_t keys;
    uint32_t *places; /* by slice: how many starts it has, then where they go */
    uint32_t *starts;
} RunBuild;

Status run_alloc(Run *run, size_t bytes, void **out)
{
    Status st = OK;

    TRY(ctx_check_cancel(run->worker->ctx));
    TRY(scope_alloc_data(run->worker->ctx, run->scope, bytes + 16, out));
    memset(*out, 0, bytes + 16);
done:
    return st;
}

const Vector *run_operand(const Run *run, Scope *scope, const Operand *operand)
{
    if (operand->constant == NULL)
        return &run->fields[operand->field];
    Vector *v = scope_new(scope, Vector);
    datum_to_vector(&operand->constant->constant, scope, v);
    return v;
}

static Status each_slice(RunBuild *build, SortTask task)
{
    Status st = OK;
    Worker *worker = build->run->worker;

    if (build->in_parallel)
        return sort_tasks_run(worker->query, build->slices_count, task, build);
    for (uint32_t slice = 0; slice < build->slices_count; slice++) {
        TRY(ctx_check_cancel(worker->ctx));
        TRY(task(worker, build, slice));
    }
done:
    return st;
}

static RowRange slice_rows(const RunBuild *build, uint32_t slice)
{
    uint32_t begin = slice * WINDOW_SLICE_ROWS;

    return (RowRange){begin, begin + MIN(build->run->rows_count - begin, WINDOW_SLICE_ROWS)};
}

// --- the pass over the tuples -------------------------------------------------------------------

static void gather_field(RunBuild *build, uint32_t field, const Tuple *tuples, uint32_t first,
                         uint32_t rows)
{
    const Vector *whole = &build->run->fields[field];
    VectorBuffer buffer = {.values = (char *)whole->values + (size_t)first * phys_size[whole->phys],
                           .validity = whole->validity + first / 64,
                           .capacity = BATCH_ROWS_MAX};
    Vector part;

    tuple_gather(build->run->layout, field, tuples, rows, &buffer, &part);
    if (part.validity)
        atomic_store_explicit(&build->has_nulls[field], true, memory_order_relaxed);
    else
        memset(buffer.validity, 0xff, bitmap_words(rows) * sizeof(uint64_t));
}

#define MARK_CHANGES(T)                 \
    for (uint32_t i = 0; i < rows; i++) \
    equal_keys[i] = ((const T *)v->values)[i] != ((const T *)v->values)[i + 1] ? key : equal_keys[i]

/* Sets equal_keys[i] to `key` where rows i and i + 1 of the vector differ. */
static void mark_changes(const Vector *v, uint32_t rows, uint16_t key, uint16_t *equal_keys)
{
    if (v->validity == NULL && v->phys == PHYS_INT32) {
        MARK_CHANGES(int32_t);
    } else if (v->validity == NULL && v->phys == PHYS_INT64) {
        MARK_CHANGES(int64_t);
    } else {
        for (uint32_t i = 0; i < rows; i++)
            equal_keys[i] = vector_equal(v, i, v, i + 1) ? equal_keys[i] : key;
    }
}

/* tuples[0] is the row before the batch. */
static void compare_keys(const RunBuild *build, const Tuple *tuples, uint32_t first, uint32_t rows,
                         VectorBuffer *buffers)
{
    const WindowStage *stage = build->run->stage;
    uint16_t *equal_keys = build->equal_keys + first;
    Vector v;

    for (uint32_t i = 0; i < rows; i++)
        equal_keys[i] = (uint16_t)stage->compared_keys;
    for (uint32_t key = stage->compared_keys; key-- > 0;) {
        tuple_gather(build->run->layout, stage->key_fields[key], tuples, rows + 1, &buffers[key],
                     &v);
        mark_changes(&v, rows, (uint16_t)key, equal_keys);
    }
}

static Status read_slice(Worker *worker, void *arg, uint32_t slice)
{
    RunBuild *build = arg;
    const Run *run = build->run;
    const WindowStage *stage = run->stage;
    Scope *scope = scope_open(worker->scope, "window keys");
    VectorBuffer *buffers = vector_buffers_new(scope, stage->compared_keys);
    RowRange range = slice_rows(build, slice);
    Tuple tuples[BATCH_ROWS_MAX + 1];

    for (uint32_t first = range.begin, rows; first < range.end; first += rows) {
        rows = MIN(range.end - first, BATCH_ROWS_MAX);
        tuples[0] = run->entries[first ? first - 1 : 0].tuple;
        sort_entries_fetch(run->layout, run->entries + first, rows, tuples + 1);
        for (uint32_t field = 0; field < stage->fields_count; field++) {
            if (stage->is_read[field])
                gather_field(build, field, tuples + 1, first, rows);
        }
        if (stage->compared_keys)
            compare_keys(build, tuples, first, rows, buffers);
    }
    scope_close(scope);
    return OK;
}

static Status allocate_field(Run *run, uint32_t field)
{
    Status st = OK;
    const TupleField *stored = &run->layout->fields[field];
    Vector *to = &run->fields[field];
    Ctx *ctx = run->worker->ctx;
    void *validity;

    *to = (Vector){.type = stored->type, .phys = stored->phys, .form = VECTOR_FLAT};
    TRY(scope_alloc_data(ctx, run->scope, (size_t)run->rows_count * phys_size[to->phys],
                         &to->values));
    TRY(scope_alloc_data(ctx, run->scope, (run->rows_count / 64 + 1) * sizeof(uint64_t),
                         &validity));
    to->validity = validity;
done:
    return st;
}

static Status read_tuples(RunBuild *build)
{
    Status st = OK;
    Run *run = build->run;
    const WindowStage *stage = run->stage;
    bool reads_any = stage->compared_keys > 0;

    for (uint32_t field = 0; field < stage->fields_count; field++) {
        if (stage->is_read[field])
            TRY(allocate_field(run, field));
        reads_any |= stage->is_read[field];
    }
    if (reads_any)
        TRY(each_slice(build, read_slice));
    for (uint32_t field = 0; field < stage->fields_count; field++) {
        if (!build->has_nulls[field])
            run->fields[field].validity = NULL;
    }
done:
    return st;
}

// --- where partitions and peers begin -----------------------------------------------------------

static Status count_starts(Worker *worker UNUSED, void *arg, uint32_t slice)
{
    const RunBuild *build = arg;
    RowRange range = slice_rows(build, slice);
    uint32_t count = 0;

    for (size_t row = range.begin; row < range.end; row++)
        count += build->equal_keys[row] < build->keys;
    build->places[slice] = count;
    return OK;
}

static Status list_starts(Worker *worker UNUSED, void *arg, uint32_t slice)
{
    const RunBuild *build = arg;
    const uint16_t *equal_keys = build->equal_keys;
    uint32_t *starts = build->starts, keys = build->keys;
    uint32_t row = slice_rows(build, slice).begin, end = build->places[slice + 1];

    for (uint32_t at = build->places[slice]; at < end; row++) {
        starts[at] = row;
        at += equal_keys[row] < keys;
    }
    return OK;
}

/* Starts of rows that agree in the first `keys` keys. The first row is one by itself. */
static Status find_starts(RunBuild *build, uint32_t keys, Starts *out)
{
    Status st = OK;
    Run *run = build->run;
    uint32_t count = 1;
    void *memory;

    build->keys = keys;
    if (keys)
        TRY(each_slice(build, count_starts));
    for (uint32_t slice = 0; keys && slice < build->slices_count; slice++) {
        uint32_t found = build->places[slice];

        build->places[slice] = count;
        count += found;
    }
    TRY(scope_alloc_data(run->worker->ctx, run->scope, ((size_t)count + 1) * sizeof(uint32_t),
                         &memory));
    build->starts = memory;
    build->starts[0] = 0;
    build->starts[count] = run->rows_count;
    build->places[build->slices_count] = count;
    if (keys)
        TRY(each_slice(build, list_starts));
    *out = (Starts){build->starts, count};
done:
    return st;
}

// --- the run ------------------------------------------------------------------------------------

Status run_filter(Run *run, uint32_t first)
{
    Status st = OK;
    const WindowStage *stage = run->stage;
    void *memory;

    if (run->passed == NULL)
        run->passed = scope_new_array(run->scope, uint32_t *, stage->items_count + 1);
    for (uint32_t i = 0; i < stage->items_count; i++) {
        if (!stage->items[i].filtered)
            continue;
        if (run->passed[i] == NULL) {
            TRY(run_alloc(run, ((size_t)run->capacity + 1) * 2 * sizeof(uint32_t), &memory));
            run->passed[i] = memory;
        }
        const Vector *filter = run_operand(run, run->worker->batch, &stage->items[i].filter);
        uint32_t *rows = run->passed[i], *rank = rows + run->capacity + 1, count = rank[first];

        for (uint32_t row = first; row < run->rows_count; row++) {
            rank[row] = count;
            rows[count] = row;
            if (stage->items[i].agg)
                count += eval_bool_at(filter, row) == 1;
            else
                count += !vector_is_null(filter, row);
        }
        rank[run->rows_count] = count;
    }
done:
    return st;
}

Status run_begin(Run *run, const SortEntry *entries, uint32_t rows_count, bool in_parallel)
{
    Status st = OK;
    const WindowStage *stage = run->stage;
    const WindowPlan *plan = &stage->plan->window;
    Scope *scope = scope_open(run->scope, "window keys");
    RunBuild build = {.run = run,
                      .in_parallel = in_parallel,
                      .slices_count = (rows_count - 1) / WINDOW_SLICE_ROWS + 1,
                      .has_nulls = scope_new_array(scope, _Atomic bool, stage->fields_count + 1)};
    void *memory = NULL;

    ASSERT(rows_count > 0 && stage->compared_keys <= UINT16_MAX);
    run->entries = entries;
    run->passed = NULL;
    run->rows_count = run->capacity = rows_count;
    run->fields = scope_new_array(run->scope, Vector, stage->fields_count + 1);
    run->peers = scope_new_array(run->scope, Starts, plan->keys_count - plan->partition_count + 1);
    if (stage->compared_keys)
        TRY(scope_alloc_data(run->worker->ctx, scope, rows_count * sizeof(uint16_t), &memory));
    build.equal_keys = memory;
    build.places = scope_new_array(scope, uint32_t, build.slices_count + 1);
    TRY(read_tuples(&build));
    TRY(find_starts(&build, plan->partition_count, &run->partitions));
    run->peers[0] = run->partitions;
    for (uint32_t i = 0; i < plan->frames_count; i++) {
        uint32_t keys = plan->frames[i].order_count;

        if (stage->frame_uses[i].peers && run->peers[keys].rows == NULL)
            TRY(find_starts(&build, plan->partition_count + keys, &run->peers[keys]));
    }
    TRY(run_filter(run, 0));
done:
    scope_close(scope);
    return st;
}
