// SPDX-License-Identifier: Apache-2.0
//
// Row groups are left out when the statistics, or a Bloom filter, of a column say that a comparison
// is true for none of their rows. The filters themselves stay above the scan, so a comparison that
// is not understood here costs time only. Called by the thread that runs the query.
#include "base/array.h"
#include "exec/eval/eval.h"
#include "exec/fast_paths.h"
#include "exec/file_scan.h"
#include "exec/join/join_filter.h"
#include "types/cast.h"
#include "types/compare.h"

static bool find_column(void *arg, Expr *expr)
{
    *(bool *)arg |= expr->kind == EXPR_COLUMN || expr->kind == EXPR_SUBQUERY;
    return true;
}

static bool is_integer(Oid oid)
{
    return oid == OID_INT2 || oid == OID_INT4 || oid == OID_INT8;
}

/* The value as the column's type, if that is the same value and is compared alike. */
static bool as_column_type(Query *query, SqlType type, Datum *value)
{
    Ctx ctx;
    Datum cast, back;
    bool same = false;

    if (type_equal(value->type, type) || (value->type.oid == type.oid && type.oid != OID_NUMERIC))
        return true;
    if (type.oid == OID_VARCHAR && value->type.oid == OID_TEXT)
        return true;
    if (!(is_integer(type.oid) || type.oid == OID_NUMERIC) ||
        !(is_integer(value->type.oid) || value->type.oid == OID_NUMERIC))
        return false;
    ctx_init(&ctx);
    const TypeIoContext *io = query->env->io;
    if (cast_datum(&ctx, query->scope, value, type, false, io, &cast) == OK &&
        cast_datum(&ctx, query->scope, &cast, value->type, false, io, &back) == OK) {
        back.type = value->type;
        same = datum_equal(&back, value);
        cast.type = type;
        *value = cast;
    }
    ctx_free(&ctx);
    return same;
}

/* False if it is no value that can be known now. */
static bool known_value(Query *query, Expr *expr, SqlType type, Datum *out)
{
    bool found = false;
    Eval *eval;

    expr_walk(expr, find_column, &found);
    if (found || expr_is_volatile(expr))
        return false;
    if (eval_compile(query->caller, expr, NULL, &eval) != OK ||
        eval_datum(query->caller, eval, out) != OK) {
        /* If the value matters it is evaluated again, and the error comes then. */
        error_clear(query->ctx);
        return false;
    }
    *out = datum_copy(query->scope, out);
    return !out->is_null && as_column_type(query, type, out);
}

/* The column of the plan that the expression is, or -1. */
static int32_t column_of(const Plan *plan, const Expr *expr)
{
    for (uint32_t i = 0; expr->kind == EXPR_COLUMN && i < plan->columns_count; i++) {
        if (plan->columns[i].id == expr->column.id)
            return (int32_t)i;
    }
    return -1;
}

static bool is_bound(CompareOp op)
{
    return compare_bounds_below(op) || compare_bounds_above(op);
}

/* args[first..] are the values. */
static bool read_filter(Query *query, const Plan *plan, const Expr *filter, FileBound *out)
{
    int32_t column = column_of(plan, filter->args[0]);
    uint32_t first = 1, end = filter->args_count;

    if (filter->kind == EXPR_IN && !filter->test.negated) {
        out->op = COMPARE_EQ;
    } else if (filter->kind == EXPR_FUNC && filter->func.op && filter->args_count == 2 &&
               is_bound(filter->func.op->means.compare)) {
        out->op = filter->func.op->means.compare;
        if (column < 0) {
            column = column_of(plan, filter->args[1]);
            out->op = compare_commute(out->op);
            first = 0;
            end = 1;
        }
    } else {
        return false;
    }
    if (column < 0)
        return false;
    out->column = (uint32_t)column;
    out->values_count = end - first;
    out->values = scope_new_array(query->scope, Datum, out->values_count);
    for (uint32_t i = first; i < end; i++) {
        if (!known_value(query, filter->args[i], plan->columns[column].type,
                         &out->values[i - first]))
            return false;
    }
    return true;
}

/* Rows with keys outside of what a join above has. */
static void add_span(Query *query, const Plan *plan, const JoinFilter *join, FileBounds *out)
{
    uint32_t slot = join->slots[0];
    Datum *ends = scope_new_array(query->scope, Datum, 2);

    if (!join_filter_span(join, plan->columns[slot].type, &ends[0], &ends[1]))
        return;
    for (uint32_t i = 0; i < 2; i++)
        out->data[out->count++] = (FileBound){.column = slot,
                                              .op = i ? COMPARE_LE : COMPARE_GE,
                                              .values_count = 1,
                                              .values = &ends[i]};
}

Status file_bounds_new(Query *query, const Plan *plan, FileBounds *out)
{
    const ExprList *filters = &plan->virtual_table.filters;
    uint32_t room = filters->count + 1;

    for (const JoinFilter *join = query->join_filters; join; join = join->next)
        room += 2;
    *out = (FileBounds){.data = scope_new_array(query->scope, FileBound, room)};
    if (!query_has_fast_paths(query))
        return OK;
    for (uint32_t i = 0; i < filters->count; i++)
        out->count += read_filter(query, plan, filters->data[i], &out->data[out->count]);
    for (const JoinFilter *join = query->join_filters; join; join = join->next) {
        if (join->scan == plan)
            add_span(query, plan, join, out);
    }
    return OK;
}

/* True if a value between min and max may compare so. */
static bool may_hold(CompareOp op, const ParquetStats *stats, const Datum *value)
{
    int below = datum_compare(&stats->min, value);
    int above = datum_compare(&stats->max, value);

    switch (op) {
    case COMPARE_LT: return below < 0;
    case COMPARE_LE: return below <= 0;
    case COMPARE_GT: return above > 0;
    case COMPARE_GE: return above >= 0;
    default: return below <= 0 && above >= 0;
    }
}

static bool constant_may_hold(const FileBound *bound, const Datum *constant)
{
    ParquetStats stats = {.min = *constant, .max = *constant};

    for (uint32_t i = 0; i < bound->values_count && !constant->is_null; i++) {
        if (may_hold(bound->op, &stats, &bound->values[i]))
            return true;
    }
    return false;
}

Status file_bounds_admit(Ctx *ctx, const FileBounds *bounds, const ParquetFile *file,
                         uint32_t group, const ParquetSource *sources, bool *admitted)
{
    Status st = OK;

    *admitted = true;
    for (uint32_t i = 0; i < bounds->count && *admitted; i++) {
        const FileBound *bound = &bounds->data[i];
        const ParquetSource *source = &sources[bound->column];
        if (source->kind != PARQUET_STORED) {
            *admitted =
                source->kind != PARQUET_CONSTANT || constant_may_hold(bound, &source->constant);
            continue;
        }
        uint32_t column = source->column;
        const ParquetStats *stats = parquet_stats(file, group, column);
        bool any = false;
        for (uint32_t k = 0; k < bound->values_count && !any; k++) {
            const Datum *value = &bound->values[k];
            any = !stats->has_bounds || may_hold(bound->op, stats, value);
            if (any && bound->op == COMPARE_EQ)
                TRY(parquet_bloom_check(ctx, file, group, column,
                                        parquet_bloom_hash(file, column, value), &any));
        }
        *admitted = any;
    }
done:
    return st;
}
