// SPDX-License-Identifier: Apache-2.0
//
// (array_agg(x ORDER BY k))[1] is PostgreSQL's idiom for the first or last value of a group. If
// nothing else of the array is read, an aggregate that keeps only that row replaces array_agg, so
// that nothing is sorted. Of rows with equal keys, any may win. See agg.h.
#include "exec/agg/agg.h"

#include "types/compare.h"
#include "types/value.h"

#define ARRAY_AGG_OID 2335 /* of elements, not of arrays */

typedef struct FirstInfo {
    AggInfo info; /* its arguments are the value and the key */
    const AggInfo *array_agg;
    bool descending, nulls_first;
    uint32_t value_at; /* in the state */
} FirstInfo;

enum { VALUE, KEY };

/* The value follows the key. */
typedef struct FirstState {
    bool any;
    uint64_t validity[2];
    alignas(16) uint8_t key[];
} FirstState;

static uint32_t padded_bytes(SqlType type)
{
    return (uint32_t)align_up(phys_size[type_phys(type)], 16);
}

static uint32_t first_bytes(const SqlType *args)
{
    return (uint32_t)sizeof(FirstState) + padded_bytes(args[KEY]) + padded_bytes(args[VALUE]);
}

static ALWAYS_INLINE uint8_t *held_bytes(const AggCall *call, const FirstState *s, int arg)
{
    return arg == KEY ? (uint8_t *)s->key : (uint8_t *)s + ((const FirstInfo *)call->agg)->value_at;
}

static Vector held_vector(const AggCall *call, const FirstState *s, int arg)
{
    return (Vector){.type = call->arg_types[arg],
                    .phys = (uint8_t)type_phys(call->arg_types[arg]),
                    .form = VECTOR_CONST,
                    .values = held_bytes(call, s, arg),
                    .validity = (uint64_t *)&s->validity[arg]};
}

static ALWAYS_INLINE bool comes_first(const AggCall *call, const FirstState *s, const Vector *keys,
                                      uint32_t row)
{
    const FirstInfo *info = (const FirstInfo *)call->agg;
    bool is_null = vector_is_null(keys, row), is_held_null = !s->validity[KEY];
    int order;

    if (!s->any)
        return true;
    if (is_null || is_held_null)
        return is_null != is_held_null && is_null == info->nulls_first;
    if (keys->type.oid == OID_TIMESTAMP || keys->type.oid == OID_TIMESTAMPTZ ||
        keys->type.oid == OID_INT8) {
        int64_t key = vector_at(keys, int64_t, row), held;

        memcpy(&held, s->key, sizeof held);
        order = (key > held) - (key < held);
    } else {
        Vector held = held_vector(call, s, KEY);

        order = vector_compare(keys, row, &held, 0);
    }
    return info->descending ? order > 0 : order < 0;
}

static ALWAYS_INLINE Status keep(AggCall *call, FirstState *s, int arg, const Vector *v,
                                 uint32_t row)
{
    size_t bytes = phys_size[v->phys];
    const char *from = (const char *)v->values + vector_index(v, row) * bytes;
    uint8_t *to = held_bytes(call, s, arg);

    s->validity[arg] = !vector_is_null(v, row);
    if (!s->validity[arg])
        return OK;
    if (bytes == sizeof(uint64_t)) {
        memcpy(to, from, sizeof(uint64_t));
        return OK;
    }
    memcpy(to, from, bytes);
    return value_own(call->ctx, call->scope, v->phys, to);
}

static Status first_update(AggCall *call, const Vector *const *in, uint32_t rows,
                           void *const *states)
{
    Status st = OK;

    for (uint32_t row = 0; row < rows; row++) {
        FirstState *s = states[row];

        if (!comes_first(call, s, in[KEY], row))
            continue;
        s->any = true;
        TRY(keep(call, s, KEY, in[KEY], row));
        TRY(keep(call, s, VALUE, in[VALUE], row));
    }
done:
    return st;
}

static Status first_combine(AggCall *call, void *into, const void *from)
{
    const FirstState *other = from;
    Vector value = held_vector(call, other, VALUE), key = held_vector(call, other, KEY);

    return first_update(call, (const Vector *[]){&value, &key}, other->any, &into);
}

/* array_agg itself makes the arrays, each of one element. */
static Status first_finish(AggCall *call, void *const *states, uint32_t count, Vector *out)
{
    Status st = OK;
    AggCall inner = *call;
    void **arrays = scope_new_array(call->scope, void *, count + 1);

    inner.agg = ((const FirstInfo *)call->agg)->array_agg;
    for (uint32_t i = 0; i < count; i++) {
        const FirstState *s = states[i];
        Vector value = held_vector(call, s, VALUE);

        arrays[i] = scope_alloc(call->scope, inner.agg->state_bytes(call->arg_types));
        TRY(inner.agg->update(&inner, (const Vector *[]){&value}, s->any, &arrays[i]));
    }
    TRY(inner.agg->finish(&inner, arrays, count, out));
done:
    return st;
}

// --- where it applies ---------------------------------------------------------------------------

typedef struct ArrayUse {
    ColumnId column;
    bool reads_more;
} ArrayUse;

static bool is_column(const Expr *expr, ColumnId column)
{
    return expr->kind == EXPR_COLUMN && expr->column.id == column;
}

static bool is_one(const Expr *expr)
{
    return expr->kind == EXPR_CONST && expr->type.oid == OID_INT4 && !expr->constant.is_null &&
           expr->constant.int32 == 1;
}

static bool note_use(void *arg, Expr *expr)
{
    ArrayUse *use = arg;

    if (expr->kind == EXPR_SUBSCRIPT && expr->args_count == 2 &&
        is_column(expr->args[0], use->column) && is_one(expr->args[1]))
        return false;
    use->reads_more |= expr->kind == EXPR_SUBQUERY || is_column(expr, use->column);
    return true;
}

static bool is_only_first_read(const Query *query, const Plan *plan, uint32_t at)
{
    const Plan *above = query->consumer;
    ArrayUse use = {.column = plan->columns[plan->aggregate.groups.count + at].id};

    if (above == NULL || above->kind != PLAN_PROJECT || above->children[0] != plan)
        return false;
    for (uint32_t i = 0; i < above->project.exprs.count; i++)
        expr_walk(above->project.exprs.data[i], note_use, &use);
    return !use.reads_more;
}

const Expr *agg_first_or_same(Query *query, const Plan *plan, uint32_t at)
{
    const Expr *expr = plan->aggregate.aggs.data[at];
    const AggInfo *info = expr->agg.info;

    if (info->is_routine || info->oid != ARRAY_AGG_OID || expr->agg.distinct ||
        expr->agg.order_count != 1 || plan->aggregate.is_partial || expr_is_volatile(expr) ||
        !is_only_first_read(query, plan, at))
        return expr;
    const SortKey *key = &expr->agg.order[0];
    FirstInfo *first = scope_new(query->scope, FirstInfo);
    Expr *call = expr_new(query->scope, EXPR_AGG, expr->type, 2);

    *first = (FirstInfo){.info = {.name = info->name,
                                  .args_count = 2,
                                  .state_bytes = first_bytes,
                                  .update = first_update,
                                  .combine = first_combine,
                                  .finish = first_finish},
                         .array_agg = info,
                         .descending = key->descending,
                         .nulls_first = key->nulls_first,
                         .value_at = (uint32_t)sizeof(FirstState) + padded_bytes(key->expr->type)};
    call->args[VALUE] = expr->args[0];
    call->args[KEY] = key->expr;
    call->agg.info = &first->info;
    call->agg.filter = expr->agg.filter;
    return call;
}
