// SPDX-License-Identifier: Apache-2.0
//
// Copies the tuples of a dense table into columns, in the order of their buckets. An empty bucket
// repeats the values of the one before, since a predicate may be evaluated for all values of a
// dictionary. See hash_columns.h.
#include "exec/join/hash_join.h"

#include "base/scratch.h"

/* The columns may take one in so many bytes of work_mem. */
#define WORK_MEM_SHARE 2

static Tuple tuple_at(const HashTable *table, uint64_t bucket)
{
    return (Tuple)(uintptr_t)(atomic_load_explicit(&table->buckets[bucket], memory_order_relaxed) &
                              HASH_ADDRESS_MASK);
}

static bool have_room(const Query *query, const HashJoin *join)
{
    uint64_t bytes = 0;

    for (uint32_t i = 0; i < join->build_plan->columns_count; i++)
        bytes += phys_size[join->table.layout.fields[i].phys] * join->table.buckets_count;
    return bytes <= query->env->work_mem / WORK_MEM_SHARE &&
           !memory_pool_is_short(query->env->memory);
}

/* Puts `count` values into the column from `first` on, which is a multiple of 64. */
static void put_values(Scope *scope, const Vector *values, uint32_t first, uint32_t count,
                       uint32_t all, Vector *column)
{
    size_t size = phys_size[column->phys];

    memcpy((char *)column->values + first * size, values->values, count * size);
    if (values->validity)
        memcpy(vector_make_validity(column, scope, all) + first / 64, values->validity,
               bitmap_words(count) * sizeof *values->validity);
}

static Status make_columns(Worker *worker, Scope *scope, const HashJoin *join, Vector **out)
{
    Status st = OK;
    const HashTable *table = &join->table;
    uint32_t columns_count = join->build_plan->columns_count, all = (uint32_t)table->buckets_count;
    Vector *columns = *out = scope_new_array(scope, Vector, columns_count + 1), values;
    VectorBuffer *buffers = vector_buffers_new(scope, columns_count);
    Tuple *tuples = scope_new_scratch(scope, Tuple, BATCH_ROWS_MAX), last = NULL;

    for (uint32_t i = 0; i < columns_count; i++) {
        const TupleField *field = &table->layout.fields[i];

        columns[i] = (Vector){.type = field->type, .phys = field->phys};
        if (i != hash_join_shared_field(join))
            TRY(scope_alloc_data(worker->ctx, scope, (size_t)all * phys_size[field->phys],
                                 &columns[i].values));
    }
    for (uint32_t bucket = 0; last == NULL; bucket++)
        last = tuple_at(table, bucket);
    for (uint32_t first = 0, count; first < all; first += count) {
        TRY(ctx_check_cancel(worker->ctx));
        count = MIN(all - first, (uint32_t)BATCH_ROWS_MAX);
        for (uint32_t i = 0; i < count; i++) {
            Tuple tuple = tuple_at(table, first + i);

            tuples[i] = last = tuple ? tuple : last;
        }
        for (uint32_t i = 0; i < columns_count; i++) {
            if (columns[i].values == NULL)
                continue;
            tuple_gather(&table->layout, i, tuples, count, &buffers[i], &values);
            put_values(scope, &values, first, count, all, &columns[i]);
        }
    }
done:
    return st;
}

Status hash_columns_note_matches(Worker *worker, HashJoin *join, uint32_t count)
{
    HashColumns *self = &join->columns;
    const HashTable *table = &join->table;
    Vector *vectors;

    if (count == 0 || !table->dense || !table->is_unique || join->mark_build || join->marks ||
        atomic_load_explicit(&self->is_tried, memory_order_relaxed))
        return OK;
    /* Copying a bucket costs about as much as reading a match from its tuple. */
    if (atomic_fetch_add(&self->matches, count) + count < table->buckets_count + BATCH_ROWS_MAX ||
        atomic_exchange(&self->is_tried, true) || table->buckets_count > INT32_MAX ||
        !have_room(worker->query, join))
        return OK;
    Scope *scope = scope_open(worker->scope, "join columns");
    Status st = make_columns(worker, scope, join, &vectors);

    if (st == OK) {
        self->vectors = vectors;
        return OK;
    }
    scope_close(scope);
    if (st != E_OUT_OF_MEMORY)
        return st;
    error_clear(worker->ctx); /* the tuples go on serving */
    return OK;
}
