// SPDX-License-Identifier: Apache-2.0
//
// Values fill one batch, which goes to the store when it is full. Reading takes the store's
// batches, and then that last one. See set_result.h.
#include "exec/set_result.h"

#include "exec/eval/scalar.h"

struct SetResult {
    SqlType type;
    ResultStore *full;
    Scope *scope; /* of `last` */
    ARRAY(Datum) last;
    uint64_t read_at;
};

SetResult *set_result_new(Scope *scope, SqlType type, ResultStore *store)
{
    SetResult *set = scope_new(scope, SetResult);

    set->type = type;
    set->full = store;
    set->scope = scope_open(scope, "set rows");
    return set;
}

Scope *set_result_scope(const SetResult *set)
{
    return set->scope;
}

static Batch last_batch(const SetResult *set)
{
    Vector *column = scope_new(set->scope, Vector);

    vector_init_flat(column, set->scope, set->type, set->last.count);
    for (uint32_t i = 0; i < set->last.count; i++)
        scalar_store(set->scope, &set->last.data[i], i, set->last.count, column);
    return (Batch){set->last.count, 1, column};
}

void set_result_clear(SetResult *set)
{
    scope_reset(set->scope);
    set->last.count = set->last.cap = 0;
    set->read_at = 0;
}

Status set_result_add(Ctx *ctx, SetResult *set, const Datum *value)
{
    Status st = OK;

    array_push(set->scope, &set->last, *value);
    if (set->last.count < BATCH_ROWS_MAX)
        return OK;
    Batch batch = last_batch(set);
    TRY(result_store_add(ctx, set->full, &batch, 1));
    set_result_clear(set);
done:
    return st;
}

Status set_result_read(Ctx *ctx, Scope *scope, SetResult *set, Batch *out, bool *done)
{
    Status st = OK;

    *done = set->read_at == result_store_rows(set->full);
    if (!*done)
        TRY(result_store_read(ctx, scope, set->full, set->read_at, out));
    else if (set->last.count)
        *out = last_batch(set);
    set->read_at += out->rows_count;
done:
    return st;
}
