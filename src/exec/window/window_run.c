// SPDX-License-Identifier: Apache-2.0
//
// A run: sorted rows of whole partitions, their columns gathered once and whole, so that functions
// look at any row by its number; and where partitions and peers begin.
#include "exec/window/window.h"
#include "types/compare.h"

Status run_alloc(Run *run, size_t bytes, void **out)
{
    Status st = OK;

    TRY(ctx_check_cancel(run->worker->ctx));
    TRY(scope_alloc_data(run->worker->ctx, run->scope, bytes + 16, out));
    memset(*out, 0, bytes + 16);
done:
    return st;
}

Status run_identity(Run *run, const uint32_t **out)
{
    Status st = OK;
    void *memory;

    if (run->identity == NULL) {
        TRY(run_alloc(run, ((size_t)run->capacity + 1) * sizeof(uint32_t), &memory));
        run->identity = memory;
        for (uint32_t i = 0; i <= run->capacity; i++)
            run->identity[i] = i;
    }
    *out = run->identity;
done:
    return st;
}

Status run_field(Run *run, uint32_t field, const Vector **out)
{
    Status st = OK;
    VectorBuffer buffer = {.scope = run->scope};

    if (!run->gathered[field]) {
        size_t bytes = (size_t)run->rows_count * phys_size[run->layout->fields[field].phys];
        TRY(ctx_check_cancel(run->worker->ctx));
        TRY(scope_charge(run->worker->ctx, run->scope, bytes));
        tuple_gather(run->layout, field, run->tuples, run->rows_count, &buffer,
                     &run->fields[field]);
        run->gathered[field] = true;
    }
    *out = &run->fields[field];
done:
    return st;
}

Status run_operand(Run *run, const Operand *operand, const Vector **out)
{
    if (operand->constant == NULL)
        return run_field(run, operand->field, out);
    Vector *v = scope_new(run->scope, Vector);
    datum_to_vector(&operand->constant->constant, run->scope, v);
    *out = v;
    return OK;
}

// --- where values change -----------------------------------------------------------------------

#define MARK_CHANGES(T)                 \
    for (uint32_t i = 1; i < rows; i++) \
    marks[i] |= ((const T *)v->values)[i] != ((const T *)v->values)[i - 1]

/* marks[i] is set where row i differs from the one before. */
static void mark_changes(const Vector *v, uint32_t rows, uint8_t *marks)
{
    if (v->validity == NULL && v->phys == PHYS_INT32) {
        MARK_CHANGES(int32_t);
    } else if (v->validity == NULL && v->phys == PHYS_INT64) {
        MARK_CHANGES(int64_t);
    } else {
        for (uint32_t i = 1; i < rows; i++)
            marks[i] |= !vector_equal(v, i, v, i - 1);
    }
}

static Status collect_starts(Run *run, const uint8_t *marks, Starts *out)
{
    Status st = OK;
    uint32_t count = 0, rows = run->rows_count;
    void *memory;

    for (uint32_t i = 0; i < rows; i++)
        count += marks[i];
    TRY(run_alloc(run, ((size_t)count + 2) * sizeof(uint32_t), &memory));
    *out = (Starts){.rows = memory};
    for (uint32_t i = 0; i < rows; i++) {
        out->rows[out->count] = i;
        out->count += marks[i];
    }
    out->rows[out->count] = rows;
done:
    return st;
}

/* Starts of rows that agree in the first `keys` keys. */
static Status find_starts(Run *run, uint32_t keys, Starts *out)
{
    Status st = OK;
    const Vector *v;
    void *memory;

    TRY(run_alloc(run, run->rows_count, &memory));
    uint8_t *marks = memory;
    marks[0] = 1;
    for (uint32_t i = 0; i < keys; i++) {
        TRY(run_field(run, run->stage->key_fields[i], &v));
        mark_changes(v, run->rows_count, marks);
    }
    TRY(collect_starts(run, marks, out));
done:
    return st;
}

Status run_peers(Run *run, uint32_t order_count, const Starts **out)
{
    Status st = OK;
    Starts *peers = &run->peers[order_count];

    if (peers->rows == NULL)
        TRY(find_starts(run, run->stage->plan->window.partition_count + order_count, peers));
    *out = peers;
done:
    return st;
}

Status run_begin(Run *run, Tuple *tuples, uint32_t rows_count)
{
    Status st = OK;
    const WindowPlan *plan = &run->stage->plan->window;

    ASSERT(rows_count > 0);
    run->tuples = tuples;
    run->rows_count = run->capacity = rows_count;
    run->fields = scope_new_array(run->scope, Vector, run->stage->fields_count + 1);
    run->gathered = scope_new_array(run->scope, bool, run->stage->fields_count + 1);
    run->peers = scope_new_array(run->scope, Starts, plan->keys_count - plan->partition_count + 1);
    run->identity = NULL;
    TRY(find_starts(run, plan->partition_count, &run->partitions));
    run->peers[0] = run->partitions;
done:
    return st;
}
