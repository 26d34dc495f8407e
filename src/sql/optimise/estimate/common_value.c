// SPDX-License-Identifier: Apache-2.0
//
// Compares the parameters in each scan's last equality or list with that column's most common
// values. Scans under a policy are left out, since a plan must not depend on hidden values. See
// common_value.h.
#include "sql/optimise/estimate/common_value.h"

#include "sql/optimise/optimise_int.h"
#include "types/array.h"

/* Every run asks, so a sample of 2 to this power partitions stands for all. */
#define SAMPLE_DEPTH 5

/* A value is common with so many times the average's rows, if these cost more than planning. */
#define FACTOR_MIN   10.0
#define ROWS_MIN     100.0
#define ELEMENTS_MAX 100u

typedef struct Search {
    const ParamReader *params;
    const ColumnStatistics *column;
    double fraction_min;
} Search;

static bool is_common(const Search *s, const Datum *value)
{
    const ColumnStatistics *column = s->column;
    int order;

    for (uint32_t i = 0; i < column->common_count && column->common_fraction[i] >= s->fraction_min;
         i++) {
        if (estimate_datum_order(&column->common[i], value, &order) && order == 0)
            return true;
    }
    return false;
}

/* NULL unless the expression is a parameter with a value. */
static const Datum *value_of(const Search *s, const Expr *expr)
{
    while (expr->kind == EXPR_CAST)
        expr = expr->args[0];
    if (expr->kind != EXPR_PARAM || expr->param.at >= s->params->count)
        return NULL;
    const Datum *value = s->params->read(s->params->arg, expr->param.at);
    return value && !value->is_null ? value : NULL;
}

static bool list_has_common(const Search *s, Expr *const *list, uint32_t count)
{
    for (uint32_t i = 0; i < MIN(count, ELEMENTS_MAX); i++) {
        const Datum *value = value_of(s, list[i]);
        if (value && is_common(s, value))
            return true;
    }
    return false;
}

static bool array_has_common(const Search *s, const Expr *array)
{
    const Datum *value = value_of(s, array);
    ArrayView view;

    if (array->kind == EXPR_ARRAY)
        return list_has_common(s, array->args, array->args_count);
    if (value == NULL || type_info(value->type.oid)->category != 'A')
        return false;
    array_view(datum_str(value), &view);
    for (uint32_t i = 0; i < MIN(view.count, ELEMENTS_MAX); i++) {
        Datum element = array_get(&view, i);
        if (is_common(s, &element))
            return true;
    }
    return false;
}

static bool scan_seeks_common(const ScanPlan *scan, const ParamReader *params)
{
    const KeyBounds *bounds = &scan->bounds;
    uint32_t parts = bounds->equal_count + key_bounds_has_list(bounds);

    if (parts == 0 || bounds->is_point || scan->is_protected ||
        (scan->is_ordered && scan->stops_early))
        return false;
    uint32_t position =
        key_part_position(scan->table, scan->method == SCAN_INDEX ? scan->index : NULL, parts - 1);
    if (position == UINT32_MAX)
        return false;
    Search s = {.params = params,
                .column =
                    statistics_column(scan->table->statistics, scan->table->columns[position].id)};
    if (s.column == NULL || s.column->common_count == 0)
        return false;
    s.fraction_min =
        MAX(FACTOR_MIN, ROWS_MIN / MAX(scan->rows_read, 1)) / MAX(s.column->distinct, 1);
    if (bounds->array)
        return array_has_common(&s, bounds->array);
    return bounds->in_count ? list_has_common(&s, bounds->in, bounds->in_count)
                            : list_has_common(&s, &bounds->equal[parts - 1], 1);
}

/* `depth` counts the unions of partitions above the plan. */
static bool plan_seeks_common(const Plan *plan, const ParamReader *params, uint32_t depth)
{
    bool is_union = plan->kind == PLAN_SETOP && plan->setop.of_partitions;
    int children_max = is_union && depth >= SAMPLE_DEPTH ? 1 : 2;

    for (int i = 0; i < children_max && plan->children[i]; i++) {
        if (plan_seeks_common(plan->children[i], params, depth + is_union))
            return true;
    }
    return plan->kind == PLAN_SCAN && scan_seeks_common(&plan->scan, params);
}

bool common_value_is_sought(const Plan *plan, const ParamReader *params)
{
    return plan_seeks_common(plan, params, 0);
}
