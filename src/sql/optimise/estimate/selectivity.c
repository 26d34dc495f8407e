// SPDX-License-Identifier: Apache-2.0
//
// How many rows pass a condition, as a share. With statistics: common values and histograms;
// without: the guesses below, of which those about ranges look at how wide the range is where the
// type allows it. Conditions count as independent, but for two bounds or values of one column.
#include "sql/optimise/optimise_int.h"

#include "catalog/row_stamp.h"
#include "sql/optimise/estimate/common_value.h"
#include "types/compare.h"
#include "types/decimal/scaled.h"
#include "types/numeric.h"

#include <math.h>

#define SHARE_RANGE     0.33
#define SHARE_TWO_SIDED 0.1
#define SHARE_BETWEEN   0.005 /* two parameters: a statement that is run often, for a few rows */
#define SHARE_LIKE      0.05
#define SHARE_PREFIX    0.02
#define SHARE_SEARCH    0.005 /* text search, containment and overlap, as in PostgreSQL */
#define SHARE_NULL      0.02
#define SHARE_UNKNOWN   0.33
#define SHARE_RARE      2e-4
#define HIDDEN_ROWS_MIN 10000.0
#define SHARE_MIN       1e-9
#define DATE_SPAN_DAYS  2500.0 /* of a date column that nothing is known of */
#define DAY_US          86400e6

static double clamp_share(double share)
{
    return share < SHARE_MIN ? SHARE_MIN : share > 1 ? 1 : share;
}

// --- values as numbers -------------------------------------------------------------------------

/* False: the type has no place on a line. */
static bool datum_number(const Datum *datum, double *out)
{
    if (datum->is_null)
        return false;
    switch (type_phys(datum->type)) {
    case PHYS_BOOL: *out = datum->boolean; break;
    case PHYS_INT16: *out = datum->int16; break;
    case PHYS_INT32: *out = datum->int32; break;
    case PHYS_INT64: *out = (double)datum->int64; break;
    case PHYS_INT128: *out = (double)datum->int128; break;
    case PHYS_FLOAT32: *out = datum->float32; break;
    case PHYS_FLOAT64: *out = datum->float64; break;
    case PHYS_NUMERIC:
        if (!isfinite(numeric_to_double(&datum->numeric)))
            return false;
        *out = numeric_to_double(&datum->numeric);
        return true;
    default: return false;
    }
    if (datum->type.oid == OID_NUMERIC && scaled_of_datum(datum) == SCALED_NAN)
        return false;
    if (datum->type.oid == OID_NUMERIC)
        *out *= pow(10, -type_numeric_scale(datum->type));
    if (datum->type.oid == OID_DATE)
        *out *= DAY_US;
    return true;
}

static inline bool datum_integer(const Datum *datum, int64_t *out)
{
    switch (datum->type.oid) {
    case OID_INT2: *out = datum->int16; return true;
    case OID_INT4: *out = datum->int32; return true;
    case OID_INT8: *out = datum->int64; return true;
    default: return false;
    }
}

static bool order_by_types(const Datum *a, const Datum *b, int *out)
{
    double x, y;

    if (!type_equal(a->type, b->type) && datum_number(a, &x) && datum_number(b, &y)) {
        *out = (x > y) - (x < y);
        return true;
    }
    bool are_strings =
        type_info(a->type.oid)->category == 'S' && type_info(b->type.oid)->category == 'S';
    if (type_phys(a->type) != type_phys(b->type) || (a->type.oid != b->type.oid && !are_strings))
        return false;
    *out = datum_compare(a, b);
    return true;
}

/* Each estimate compares a constant with all common values, and keys are mostly integers. */
static inline bool datum_order(const Datum *a, const Datum *b, int *out)
{
    int64_t x, y;

    if (a->is_null || b->is_null)
        return false;
    if (!datum_integer(a, &x) || !datum_integer(b, &y))
        return order_by_types(a, b, out);
    *out = (x > y) - (x < y);
    return true;
}

bool estimate_datum_order(const Datum *a, const Datum *b, int *out)
{
    return datum_order(a, b, out);
}

// --- statistics --------------------------------------------------------------------------------

static double common_total(const ColumnStatistics *s)
{
    double total = 0;

    for (uint32_t i = 0; i < s->common_count; i++)
        total += s->common_fraction[i];
    return total;
}

static double equal_share(const ColumnOrigin *origin, const Datum *value)
{
    const ColumnStatistics *s = origin->statistics;
    int order;

    if (origin->unique || s == NULL)
        return 1 / origin->distinct;
    for (uint32_t i = 0; value && i < s->common_count; i++) {
        if (datum_order(&s->common[i], value, &order) && order == 0)
            return s->common_fraction[i];
    }
    double rest = MAX(1 - s->null_fraction - (value ? common_total(s) : 0), 0);
    double values = MAX(s->distinct - (value ? s->common_count : 0), 1);
    return rest / values;
}

/* The share of the histogram's values below the value. */
static bool histogram_below(const ColumnStatistics *s, const Datum *value, double *out)
{
    uint32_t buckets = s->bounds_count - 1, at = 0;
    double low, high, x;
    int order;

    if (!estimate_datum_order(&s->bounds[0], value, &order))
        return false;
    for (uint32_t end = s->bounds_count; at < end;) {
        uint32_t middle = (at + end) / 2;
        if (estimate_datum_order(&s->bounds[middle], value, &order) && order < 0)
            at = middle + 1;
        else
            end = middle;
    }
    if (at == 0 || at == s->bounds_count) {
        *out = at == 0 ? 0 : 1;
        return true;
    }
    double within = 0.5;
    if (datum_number(&s->bounds[at - 1], &low) && datum_number(&s->bounds[at], &high) &&
        datum_number(value, &x) && high > low)
        within = (x - low) / (high - low);
    *out = (at - 1 + within) / buckets;
    return true;
}

/* The share of rows below (or at, if inclusive) the value. */
static bool below_share(const ColumnStatistics *s, const Datum *value, bool inclusive, double *out)
{
    double common = 0, below = 0;
    int order;

    for (uint32_t i = 0; i < s->common_count; i++) {
        if (!datum_order(&s->common[i], value, &order))
            return false;
        if (order < 0 || (inclusive && order == 0))
            common += s->common_fraction[i];
    }
    if (s->bounds_count >= 2 && !histogram_below(s, value, &below))
        return false;
    *out = common + below * MAX(1 - s->null_fraction - common_total(s), 0);
    return s->bounds_count >= 2 || s->common_count > 0;
}

// --- ranges ------------------------------------------------------------------------------------

/* A column's bounds among the conditions of a list. */
typedef struct Range {
    ColumnId id;
    const Expr *low, *high;
    bool low_inclusive, high_inclusive;
} Range;

static double one_sided(const ColumnStatistics *s, const Range *r, double otherwise)
{
    double below;

    if (r->high && r->high->kind == EXPR_CONST &&
        below_share(s, &r->high->constant, r->high_inclusive, &below))
        return below;
    if (r->low && r->low->kind == EXPR_CONST &&
        below_share(s, &r->low->constant, !r->low_inclusive, &below))
        return 1 - s->null_fraction - below;
    return otherwise;
}

static double range_without_statistics(const Range *r)
{
    double low, high;

    if (r->low == NULL || r->high == NULL)
        return SHARE_RANGE;
    Oid type = r->low->type.oid;
    bool dates = type == OID_DATE || type == OID_TIMESTAMP || type == OID_TIMESTAMPTZ;
    if (dates && r->low->kind == EXPR_CONST && r->high->kind == EXPR_CONST &&
        datum_number(&r->low->constant, &low) && datum_number(&r->high->constant, &high)) {
        double share = (high - low + DAY_US) / DAY_US / DATE_SPAN_DAYS;
        return share < 1e-4 ? 1e-4 : share > 0.5 ? 0.5 : share;
    }
    if (r->low->kind != EXPR_CONST && r->high->kind != EXPR_CONST)
        return SHARE_BETWEEN;
    return SHARE_TWO_SIDED;
}

/* A range has about as many rows as the values that fit into it. Keys seldom start below zero. */
static double range_by_width(const ColumnOrigin *origin, const Range *r, double share)
{
    double low = 0, high;

    if (origin == NULL || origin->table == NULL || r->high == NULL || r->high->kind != EXPR_CONST ||
        (r->low && r->low->kind != EXPR_CONST))
        return share;
    int order;
    if (r->low && estimate_datum_order(&r->low->constant, &r->high->constant, &order) && order >= 0)
        return MIN(share, 1 / origin->distinct);
    Oid type = table_stored_column(origin->table, origin->position)->type.oid;
    if ((type != OID_INT2 && type != OID_INT4 && type != OID_INT8) ||
        (!origin->unique && !origin->table->statistics) ||
        (r->low && !datum_number(&r->low->constant, &low)) ||
        !datum_number(&r->high->constant, &high) || (!r->low && high <= 0))
        return share;
    return MIN(share, (high - low + 1) / origin->distinct);
}

/* A histogram gives a single value no width, but BETWEEN holds that value's rows at least. */
static double least_share(const ColumnOrigin *origin, const Range *r)
{
    double row = 1 / MAX(origin->size->rows, 1);
    int order;
    bool holds_end = r->high_inclusive &&
                     estimate_datum_order(&r->low->constant, &r->high->constant, &order) &&
                     (order < 0 || (order == 0 && r->low_inclusive));

    return holds_end ? MAX(row, equal_share(origin, &r->high->constant)) : row;
}

static double range_share(Optimiser *o, const Range *r)
{
    const ColumnOrigin *origin = column_origin(o, r->id);
    const ColumnStatistics *s = origin ? origin->statistics : NULL;
    double low, high;

    if (s == NULL)
        return range_by_width(origin, r, range_without_statistics(r));
    if (r->low && r->high && r->low->kind == EXPR_CONST && r->high->kind == EXPR_CONST &&
        below_share(s, &r->low->constant, !r->low_inclusive, &low) &&
        below_share(s, &r->high->constant, r->high_inclusive, &high))
        return clamp_share(MAX(high - low, least_share(origin, r)));
    return clamp_share(one_sided(s, r, range_without_statistics(r)));
}

static bool free_of_columns(Optimiser *o, const Expr *expr)
{
    IdSet used = idset_of_expr(o->scope, expr);

    return idset_empty(&used);
}

static bool find_unknown(void *found, Expr *expr)
{
    *(bool *)found |= expr->kind == EXPR_PARAM || expr->kind == EXPR_SUBQUERY ||
                      (expr->kind == EXPR_FUNC &&
                       (expr->func.info->is_routine || expr->func.info->volatility == VOLATILE));
    return true;
}

/* What an expression such as now() - interval '1 day' is at present. */
static const Expr *present_value(Optimiser *o, const Expr *value)
{
    bool unknown = value->kind == EXPR_CONST;
    Vector result;

    expr_walk((Expr *)value, find_unknown, &unknown);
    if (unknown || !sql_evaluate(o->scope, o->env, value, &(Batch){.rows_count = 1}, &result))
        return value;
    Datum datum = datum_from_vector(&result, 0);
    return expr_const(o->scope, &datum);
}

/* The condition as a bound of a column; false: it is none. */
static bool as_bound(Optimiser *o, const Expr *cond, Range *out)
{
    CompareOp op = predicate_compare(cond);

    if (op == COMPARE_NONE || op == COMPARE_EQ || op == COMPARE_NE)
        return false;
    const Expr *column = expr_uncast(cond->args[0]), *value = cond->args[1];
    if (column->kind != EXPR_COLUMN) {
        column = cond->args[1];
        value = cond->args[0];
        op = compare_commute(op);
    }
    if (column->kind != EXPR_COLUMN || !free_of_columns(o, value))
        return false;
    value = present_value(o, value);
    *out = (Range){.id = column->column.id};
    if (op == COMPARE_GT || op == COMPARE_GE) {
        out->low = value;
        out->low_inclusive = op == COMPARE_GE;
    } else {
        out->high = value;
        out->high_inclusive = op == COMPARE_LE;
    }
    return true;
}

// --- conditions --------------------------------------------------------------------------------

double tenant_share(const ColumnOrigin *origin)
{
    double factor =
        origin->size->rows < HIDDEN_ROWS_MIN ? 1 : exp2(floor(log2(origin->hidden_skew) / 2));

    return factor / origin->distinct;
}

static double equality_share(Optimiser *o, const Expr *left, const Expr *right)
{
    left = expr_uncast(left);
    right = expr_uncast(right);
    const ColumnOrigin *a = left->kind == EXPR_COLUMN ? column_origin(o, left->column.id) : NULL;
    const ColumnOrigin *b = right->kind == EXPR_COLUMN ? column_origin(o, right->column.id) : NULL;

    if (a && b)
        return 1 / MAX(a->distinct, b->distinct);
    if (!a && b) {
        const Expr *swap = left;
        left = right;
        right = swap;
        a = b;
    }
    if (a && a->hidden_skew > 1 && right->args_count)
        return tenant_share(a);
    if (a)
        return equal_share(a, right->kind == EXPR_CONST ? &right->constant : NULL);
    double distinct = expr_distinct(o, left, 1000);
    return 1 / MAX(distinct, expr_distinct(o, right, 1000));
}

/* The greatest value that ANALYZE saw if `sign` is 1, the least if it is -1. NULL: it saw none. */
static const Datum *extreme_value(const ColumnStatistics *s, int sign)
{
    const Datum *best = s->bounds_count ? &s->bounds[sign > 0 ? s->bounds_count - 1 : 0] : NULL;
    int order;

    for (uint32_t i = 0; i < s->common_count; i++) {
        if (best == NULL || (estimate_datum_order(&s->common[i], best, &order) && order * sign > 0))
            best = &s->common[i];
    }
    return best;
}

static const ColumnOrigin *analysed_origin(Optimiser *o, const Expr *expr)
{
    expr = expr_uncast(expr);
    const ColumnOrigin *origin =
        expr->kind == EXPR_COLUMN ? column_origin(o, expr->column.id) : NULL;

    return origin && origin->statistics ? origin : NULL;
}

/* Of `lesser <= greater`, between two tables: only rows within the other's range can pass. */
static double inequality_share(Optimiser *o, const Expr *lesser, const Expr *greater)
{
    const ColumnOrigin *a = analysed_origin(o, lesser), *b = analysed_origin(o, greater);
    double a_below, b_below;

    if (!a || !b || a->scan == b->scan)
        return SHARE_RANGE;
    const Datum *a_min = extreme_value(a->statistics, -1), *b_max = extreme_value(b->statistics, 1);
    if (!a_min || !b_max || !below_share(a->statistics, b_max, true, &a_below) ||
        !below_share(b->statistics, a_min, false, &b_below))
        return SHARE_RANGE;
    return MIN(MAX(a_below * (1 - b_below), SHARE_RARE), SHARE_RANGE);
}

static double compare_share(Optimiser *o, const Expr *cond, CompareOp op)
{
    Range range;

    if (op == COMPARE_EQ)
        return equality_share(o, cond->args[0], cond->args[1]);
    if (op == COMPARE_NE)
        return 1 - equality_share(o, cond->args[0], cond->args[1]);
    if (as_bound(o, cond, &range))
        return range_share(o, &range);
    bool is_less = op == COMPARE_LT || op == COMPARE_LE;
    return inequality_share(o, cond->args[!is_less], cond->args[is_less]);
}

static double in_share(Optimiser *o, const Expr *cond)
{
    double share = 0;

    for (uint32_t i = 1; i < cond->args_count; i++)
        share += equality_share(o, cond->args[0], cond->args[i]);
    share = MIN(share, 0.9);
    return cond->test.negated ? 1 - share : share;
}

static double call_share(const Expr *cond)
{
    OperatorMeaning means = cond->func.op ? cond->func.op->means : (OperatorMeaning){0};
    bool is_like = means.kind == OPERATOR_LIKE || means.kind == OPERATOR_ILIKE;
    double share = SHARE_LIKE;

    if (means.kind == OPERATOR_SEARCH)
        return SHARE_SEARCH;
    if (!is_like && means.kind != OPERATOR_REGEX)
        return SHARE_UNKNOWN;
    const Expr *pattern = cond->args[1];
    if (pattern->kind == EXPR_CONST && !pattern->constant.is_null && is_like &&
        cond->kind == EXPR_FUNC && type_info(pattern->type.oid)->category == 'S') {
        Str text = strview_str(&pattern->constant.string);
        if (text.len && text.ptr[0] != '%' && text.ptr[0] != '_')
            share = SHARE_PREFIX;
    }
    return means.is_negated ? 1 - share : share;
}

/* Under a policy: only of large tables and in coarse steps, so that it tells nothing of one row. */
static double hidden_null_share(const ColumnOrigin *origin)
{
    const TableStatistics *all = origin->table->statistics;
    const ColumnStatistics *s =
        statistics_column(all, table_stored_column(origin->table, origin->position)->id);

    if (s == NULL || all->rows < HIDDEN_ROWS_MIN)
        return SHARE_NULL;
    return MIN(MAX(round(s->null_fraction / SHARE_NULL) * SHARE_NULL, SHARE_RARE), 1 - SHARE_RARE);
}

static double null_share(Optimiser *o, const Expr *cond)
{
    const Expr *arg = cond->args[0];
    const ColumnOrigin *origin = arg->kind == EXPR_COLUMN ? column_origin(o, arg->column.id) : NULL;
    double share = SHARE_NULL;

    if (origin && origin->statistics)
        share = origin->statistics->null_fraction;
    else if (origin && table_stored_column(origin->table, origin->position)->not_null)
        share = SHARE_MIN;
    else if (origin && origin->scan->scan.is_protected)
        share = hidden_null_share(origin);
    return cond->test.negated ? 1 - share : share;
}

static double or_share(Optimiser *o, const Expr *cond)
{
    double none = 1;

    for (uint32_t i = 0; i < cond->args_count; i++)
        none *= 1 - selectivity_of(o, cond->args[i]);
    return 1 - none;
}

/* A column with a value: what its statistics are for. */
static bool is_plain_comparison(const Expr *cond)
{
    bool left = cond->args[0]->kind == EXPR_COLUMN, right = cond->args[1]->kind == EXPR_COLUMN;

    return (left && !cond->args[1]->args_count && !right) ||
           (right && !cond->args[0]->args_count && !left);
}

double selectivity_of(Optimiser *o, const Expr *cond)
{
    CompareOp op = predicate_compare(cond);
    ExprList list = {0};

    if (op != COMPARE_NONE) {
        double share = compare_share(o, cond, op);
        return clamp_share(is_plain_comparison(cond) ? share
                                                     : sample_correct(sample_try(o, cond), share));
    }
    switch (cond->kind) {
    case EXPR_CONST: return expr_is_true(cond) ? 1 : SHARE_MIN;
    case EXPR_AND:
        expr_conjuncts(o->scope, (Expr *)cond, &list);
        return selectivity_of_list(o, &list);
    case EXPR_OR: return clamp_share(sample_correct(sample_try(o, cond), or_share(o, cond)));
    case EXPR_NOT: return clamp_share(1 - selectivity_of(o, cond->args[0]));
    case EXPR_IN: return clamp_share(in_share(o, cond));
    case EXPR_ANY:
        return clamp_share(MIN(estimate_array_length(cond->args[1]) *
                                   equality_share(o, cond->args[0], cond->args[1]),
                               0.5));
    case EXPR_IS_NULL: return clamp_share(null_share(o, cond));
    case EXPR_IS_BOOL:
        return cond->test.negated || cond->test.test == IS_UNKNOWN
                   ? 0.5
                   : selectivity_of(o, cond->args[0]);
    case EXPR_FUNC: return clamp_share(sample_correct(sample_try(o, cond), call_share(cond)));
    case EXPR_DISTINCT: {
        double share = equality_share(o, cond->args[0], cond->args[1]);
        return clamp_share(cond->test.negated ? share : 1 - share);
    }
    case EXPR_COLUMN: {
        const ColumnOrigin *origin = column_origin(o, cond->column.id);
        return origin
                   ? clamp_share(equal_share(origin, &(Datum){.type = cond->type, .boolean = true}))
                   : 0.5;
    }
    case EXPR_SUBQUERY: return 0.5;
    default: return clamp_share(sample_correct(sample_try(o, cond), SHARE_UNKNOWN));
    }
}

static bool is_of_other_scan(Optimiser *o, const Expr *expr, const Expr *column)
{
    if (expr->kind != EXPR_COLUMN)
        return false;
    const ColumnOrigin *a = column_origin(o, column->column.id),
                       *b = column_origin(o, expr->column.id);
    return a && (b == NULL || a->scan != b->scan);
}

/* Adds the column that the condition sets equal to a value; false if it was there. An application
   often repeats the condition of a policy or view. */
static bool note_fixed(Optimiser *o, const Expr *cond, IdSet *fixed)
{
    for (int side = 0; side < 2 && predicate_compare(cond) == COMPARE_EQ; side++) {
        const Expr *column = expr_uncast(cond->args[side]);

        if (column->kind != EXPR_COLUMN)
            continue;
        bool is_value = free_of_columns(o, cond->args[!side]);
        if (idset_has(fixed, column->column.id) &&
            (is_value || is_of_other_scan(o, cond->args[!side], column)))
            return false;
        if (is_value)
            idset_add(o->scope, fixed, column->column.id);
    }
    return true;
}

double selectivity_of_list(Optimiser *o, const ExprList *conditions)
{
    ARRAY(Range) ranges = {0};
    IdSet fixed = {0};
    double share = 1;

    for (uint32_t i = 0; i < conditions->count && ctx_check_cancel(o->ctx) == OK; i++) {
        Range range;
        uint32_t at = 0;
        if (!as_bound(o, conditions->data[i], &range)) {
            if (conditions->count == 1 || note_fixed(o, conditions->data[i], &fixed))
                share *= selectivity_of(o, conditions->data[i]);
            continue;
        }
        while (at < ranges.count && ranges.data[at].id != range.id)
            at++;
        if (at == ranges.count) {
            array_push(o->scope, &ranges, range);
        } else if (range.low) {
            ranges.data[at].low = range.low;
            ranges.data[at].low_inclusive = range.low_inclusive;
        } else {
            ranges.data[at].high = range.high;
            ranges.data[at].high_inclusive = range.high_inclusive;
        }
    }
    for (uint32_t i = 0; i < ranges.count; i++)
        share *= range_share(o, &ranges.data[i]);
    return clamp_share(share);
}
