// SPDX-License-Identifier: Apache-2.0
//
// Reads the rows of the groups whose states have become unknown. Conditions on the GROUP BY
// expressions, and on the spans of the columns below them, let the optimiser use indexes and leave
// out partitions and files. An accumulator is filled again row by row. An aggregate of which only
// the result is kept is left to the executor, whatever its ORDER BY or DISTINCT.
#include "exec/incremental/groups.h"

#include "sql/plan/effects.h"
#include "sql/plan/idset.h"
#include "types/compare.h"

#include <stdlib.h>

/* With more groups to read again, a scan is cheaper than a list of their keys. */
#define LISTED_GROUPS_MAX 4096
/* Groups whose spans lie apart are read by separate queries, up to this many. */
#define QUERIES_MAX       32

/* The span of a column that has had a NULL, which no comparison would find. */
static const Span unbounded = {INT64_MIN, INT64_MAX};

// --- spans --------------------------------------------------------------------------------------

static Span span_union(Span a, Span b)
{
    return (Span){MIN(a.low, b.low), MAX(a.high, b.high)};
}

static bool find_column(void *found, Expr *expr)
{
    if (expr->kind == EXPR_COLUMN)
        *(Expr **)found = expr;
    return true;
}

static bool has_spans(Oid type)
{
    return type == OID_TIMESTAMPTZ || type == OID_TIMESTAMP || type == OID_DATE ||
           type == OID_INT8 || type == OID_INT4;
}

ExprList spans_choose(Scope *scope, const ExprList *keys)
{
    ExprList columns = {0};

    for (uint32_t i = 0; i < keys->count; i++) {
        IdSet used = idset_of_expr(scope, keys->data[i]);
        Expr *column = NULL;

        expr_walk(keys->data[i], find_column, (void *)&column);
        if (column && column != keys->data[i] && has_spans(column->type.oid) &&
            idset_next(&used, idset_next(&used, 0)) == 0)
            array_push(scope, &columns, column);
    }
    return columns;
}

Span *spans_new(Scope *scope, const Groups *groups)
{
    Span *spans =
        groups->spanned.count ? scope_new_array(scope, Span, groups->spanned.count) : NULL;

    for (uint32_t i = 0; i < groups->spanned.count; i++)
        spans[i] = (Span){INT64_MAX, INT64_MIN};
    return spans;
}

/* The bits that a bound loses when its row is removed, so that an erased value does not remain:
   18 minutes of a timestamp, 32 days of a date, or 1,024 of an integer. */
static int64_t blurred_bits(Oid type)
{
    if (type == OID_TIMESTAMP || type == OID_TIMESTAMPTZ)
        return (1 << 30) - 1;
    return type == OID_DATE ? 31 : 1023;
}

void spans_widen(const Maintenance *m, Group *group, const Batch *batch, uint32_t row, int sign)
{
    uint32_t count = m->groups->spanned.count;

    for (uint32_t i = 0; i < count; i++) {
        const Vector *v = &batch->columns[m->outputs.count - count + i];
        Span *span = &group->spans[i];

        if (vector_is_null(v, row)) {
            *span = unbounded;
            continue;
        }
        int64_t value =
            v->phys == PHYS_INT32 ? vector_at(v, int32_t, row) : vector_at(v, int64_t, row);
        *span = span_union(*span, (Span){value, value});
        if (sign < 0 && value == span->low)
            span->low &= ~blurred_bits(v->type.oid);
        if (sign < 0 && value == span->high)
            span->high |= blurred_bits(v->type.oid);
    }
}

// --- conditions ---------------------------------------------------------------------------------

/* "key IN (the groups' values)"; NULL if that would not be safe or would miss a group. */
static Expr *key_condition(Scope *scope, Expr *key, uint32_t column, const GroupList *stale)
{
    if (stale->count > LISTED_GROUPS_MAX || expr_is_partial(key) || !type_has_one_form(key->type))
        return NULL;
    Expr *in = expr_new(scope, EXPR_IN, sql_type(OID_BOOL), stale->count + 1);
    in->args[0] = key;
    for (uint32_t i = 0; i < stale->count; i++) {
        if (stale->data[i]->values[column].is_null)
            return NULL;
        in->args[i + 1] = expr_const(scope, &stale->data[i]->values[column]);
    }
    return in;
}

static Expr *compare_with(Scope *scope, Expr *column, const char *symbol, int64_t value)
{
    Datum bound = {.type = column->type, .int64 = value};
    Expr *test = expr_new(scope, EXPR_FUNC, sql_type(OID_BOOL), 2);

    if (type_phys(column->type) == PHYS_INT32)
        bound = (Datum){.type = column->type, .int32 = (int32_t)value};
    test->func.op = operator_exact(symbol, column->type.oid, column->type.oid);
    test->func.info = test->func.op->func;
    test->args[0] = column;
    test->args[1] = expr_const(scope, &bound);
    return test;
}

/* Adds "the column lies within the groups' spans". */
static void add_span_conditions(Maintenance *m, uint32_t at, const GroupList *stale, ExprList *out)
{
    Expr *column = m->groups->spanned.data[at];
    Span all = stale->data[0]->spans[at];

    for (uint32_t i = 1; i < stale->count; i++)
        all = span_union(all, stale->data[i]->spans[at]);
    if (all.low == unbounded.low && all.high == unbounded.high)
        return;
    array_push(m->scope, out, compare_with(m->scope, column, ">=", all.low));
    array_push(m->scope, out, compare_with(m->scope, column, "<=", all.high));
}

/* The aggregate's input, with all rows of these groups and few others. */
static const Plan *rows_of(Maintenance *m, const GroupList *stale)
{
    const Groups *groups = m->groups;
    ExprList conditions = {0};

    if (m->rebuilds)
        return m->input;
    for (uint32_t i = 0; i < groups->spanned.count; i++)
        add_span_conditions(m, i, stale, &conditions);
    for (uint32_t i = 0; i < groups->keys_count; i++) {
        Expr *condition = key_condition(m->scope, m->outputs.data[i], i, stale);
        if (condition)
            array_push(m->scope, &conditions, condition);
    }
    return variant_filter(m->scope, m->input, conditions);
}

// --- reading ------------------------------------------------------------------------------------

/* Empties the unknown states that are, or else are not, recomputed, and lists their groups. */
static GroupList take_stale(Maintenance *m, bool is_recomputed)
{
    const Groups *groups = m->groups;
    GroupList stale = {0};

    for (uint32_t g = 0; g < groups->all.count; g++) {
        Group *group = groups->all.data[g];
        bool is_stale = false;

        for (uint32_t i = 0; group_exists(groups, group) && i < groups->width; i++) {
            const AccumulatorSpec *spec = &groups->specs[i];

            if ((spec->kind == ACCUMULATE_RECOMPUTED) != is_recomputed ||
                accumulator_is_known(spec, &group->states[i]))
                continue;
            group->states[i] = (Accumulator){.is_stale = true};
            is_stale = true;
        }
        if (is_stale)
            array_push(m->scope, &stale, group);
    }
    return stale;
}

static Status refill(void *arg, Ctx *ctx UNUSED, const Batch *batch)
{
    Status st = OK;
    Maintenance *m = arg;

    for (uint32_t row = 0; row < batch->rows_count; row++) {
        TRY(group_encode_key(m, batch, row));
        Group *group = strmap_get(m->changes, strbuf_str(&m->key));
        for (uint32_t i = 0; group && i < m->groups->width; i++) {
            if (group->states[i].is_stale)
                TRY(accumulator_add(&m->groups->specs[i], &group->states[i], batch, row, 1));
        }
    }
done:
    return st;
}

/* The batch has the GROUP BY expressions and the recomputed aggregates. */
static Status keep_results(void *arg, Ctx *ctx UNUSED, const Batch *batch)
{
    Status st = OK;
    Maintenance *m = arg;
    const Groups *groups = m->groups;

    for (uint32_t row = 0; row < batch->rows_count; row++) {
        TRY(group_encode_key(m, batch, row));
        Group *group = strmap_get(m->changes, strbuf_str(&m->key));
        for (uint32_t i = 0, at = groups->keys_count; group && i < groups->width; i++) {
            if (groups->specs[i].kind != ACCUMULATE_RECOMPUTED)
                continue;
            if (group->states[i].is_stale)
                TRY(accumulator_set_result(&groups->specs[i], &group->states[i],
                                           datum_from_vector(&batch->columns[at], row)));
            at++;
        }
    }
done:
    return st;
}

static Status recompute(Maintenance *m, const GroupList *stale)
{
    const Groups *groups = m->groups;
    const Plan *whole = m->shape.aggregate;
    Plan *plan = plan_new(m->scope, PLAN_AGGREGATE, groups->width);
    ExprList outputs = {0};

    plan->aggregate.groups = whole->aggregate.groups;
    plan->children[0] = (Plan *)rows_of(m, stale);
    for (uint32_t i = 0; i < groups->width; i++) {
        bool is_key = i < groups->keys_count;

        if (!is_key && groups->specs[i].kind != ACCUMULATE_RECOMPUTED)
            continue;
        if (!is_key)
            array_push(m->scope, &plan->aggregate.aggs,
                       whole->aggregate.aggs.data[i - groups->keys_count]);
        plan->columns[outputs.count] = whole->columns[i];
        array_push(m->scope, &outputs, column_reference(m->scope, &whole->columns[i]));
    }
    plan->columns_count = outputs.count;
    return variant_run(m, plan, NULL, outputs, &(ExecSink){keep_results, m});
}

static int by_first_span(const void *a, const void *b)
{
    int64_t x = (*(Group *const *)a)->spans->low, y = (*(Group *const *)b)->spans->low;

    return (x > y) - (x < y);
}

/* How many of the sorted groups have first spans that overlap, from the first group on. */
static uint32_t count_overlapping(Group *const *groups, uint32_t count)
{
    Span all = groups[0]->spans[0];
    uint32_t taken = 1;

    while (taken < count && groups[taken]->spans->low <= all.high)
        all = span_union(all, groups[taken++]->spans[0]);
    return taken;
}

/* A late change to an old time bucket must not read all that lies between it and the newest. */
static Status reread(Maintenance *m, bool is_recomputed)
{
    Status st = OK;
    GroupList stale = take_stale(m, is_recomputed), part = {.data = stale.data};
    bool splits = stale.count > 1 && m->groups->spanned.count && !m->rebuilds;

    if (splits)
        qsort((void *)stale.data, stale.count, sizeof *stale.data, by_first_span);
    for (uint32_t queries = 1, left = stale.count; left; queries++) {
        part.count = splits && queries < QUERIES_MAX ? count_overlapping(part.data, left) : left;
        TRY(is_recomputed
                ? recompute(m, &part)
                : variant_run(m, rows_of(m, &part), NULL, m->outputs, &(ExecSink){refill, m}));
        part.data += part.count;
        left -= part.count;
    }
done:
    return st;
}

Status reread_groups(Maintenance *m)
{
    Status st = OK;

    for (uint32_t g = 0; g < m->groups->all.count; g++) {
        if (m->groups->all.data[g]->rows < 0)
            return incremental_corrupt(m->ctx);
    }
    TRY(reread(m, false));
    TRY(reread(m, true));
done:
    return st;
}
