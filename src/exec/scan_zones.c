// SPDX-License-Identifier: Apache-2.0
//
// The filters of a scan as zones: conjuncts that compare a column with a value that is known when
// the query begins. Storage passes over the row groups that lie outside; the filters are evaluated
// on the rest all the same. Built once a query; any worker reads them. Joins above add the span of
// the keys that they look for, and a sort with a limit what it has learnt, morsel by morsel.
#include "catalog/row_stamp.h"
#include "catalog/statistics.h"
#include "exec/fast_paths.h"
#include "exec/join/join_filter.h"
#include "exec/scan.h"

/* Below this, the rows that sort first are not expected at one end of the table. */
#define CORRELATION_MIN 0.3

/* The value of a constant or a parameter of the column's type; false: something else. */
static bool known_value(const Query *query, const Expr *expr, SqlType type, Datum *out)
{
    if (expr->kind == EXPR_CONST)
        *out = expr->constant;
    else if (expr->kind == EXPR_PARAM && query->env->params)
        *out = query->env->params[expr->param.at];
    else
        return false;
    return !out->is_null && out->type.oid == type.oid;
}

/* Narrows the zone to what `column op value` leaves. */
static bool set_bounds(ScanZone *zone, CompareOp op, const Datum *value)
{
    zone->has_low = compare_bounds_below(op);
    zone->has_high = compare_bounds_above(op);
    zone->low = zone->high = *value;
    return zone->has_low || zone->has_high;
}

static bool make_zone(const Query *query, const ScanSource *self, const Expr *filter, ScanZone *out)
{
    const ScanPlan *scan = &self->plan->scan;
    const RowSchema *schema = relation_schema(&scan->table->relation);
    Datum value;

    if (filter->kind != EXPR_FUNC || filter->func.op == NULL || filter->args_count != 2)
        return false;
    bool turned = filter->args[1]->kind == EXPR_COLUMN;
    const Expr *column = filter->args[turned];
    CompareOp op = filter->func.op->means.compare;
    /* The row's key follows the columns, and has no zones. */
    if (column->kind != EXPR_COLUMN || column->column.slot < 0 ||
        (uint32_t)column->column.slot >= self->columns_count || op == COMPARE_NONE ||
        !known_value(query, filter->args[!turned], column->type, &value))
        return false;
    out->column_id = schema->columns[scan->column_at[column->column.slot]].column_id;
    return set_bounds(out, turned ? compare_commute(op) : op, &value);
}

void scan_make_zones(const Query *query, ScanSource *self)
{
    const ScanPlan *scan = &self->plan->scan;

    self->zones = scope_new_array(query->scope, ScanZone, scan->filters.count);
    for (uint32_t i = 0; i < scan->filters.count; i++) {
        ScanZone zone = {0};

        if (make_zone(query, self, scan->filters.data[i], &zone))
            self->zones[self->zones_count++] = zone;
    }
}

/* Rows beyond the last one that the sort above would keep. */
static bool make_bound(const Worker *worker, const ScanSource *self, ScanZone *out)
{
    const Stage *to = self->to;
    const void *state = to->states[worker->id];
    const ScanPlan *scan = &self->plan->scan;
    const RowSchema *schema = relation_schema(&scan->table->relation);
    const uint32_t *columns;
    StageBound bound;

    if (state == NULL || to->ops->bound == NULL || stage_deciding(worker, to, &columns) == 0 ||
        columns[0] >= self->columns_count || !to->ops->bound(to, state, &bound))
        return false;
    uint32_t at = scan->column_at[columns[0]];
    *out = (ScanZone){.column_id = schema->columns[at].column_id,
                      .has_low = bound.descending,
                      .has_high = !bound.descending,
                      .keeps_null = bound.keeps_null,
                      .low = bound.value,
                      .high = bound.value};
    return true;
}

/* Without statistics a column is taken to grow with the key, as times and serial numbers do. */
bool scan_wants_last_first(const Query *query, const ScanSource *self)
{
    const Stage *to = self->to;
    const ScanPlan *scan = &self->plan->scan;
    const RowSchema *schema = relation_schema(&scan->table->relation);
    const uint32_t *columns;
    StageBound bound;

    if (!query_has_fast_paths(query) || scan->descending || to->ops->bound == NULL ||
        to->ops->deciding(to, NULL, &columns) == 0 || columns[0] >= self->columns_count)
        return false;
    (void)to->ops->bound(to, NULL, &bound);
    const ColumnStatistics *statistics = statistics_column(
        scan->table->statistics, schema->columns[scan->column_at[columns[0]]].column_id);
    double correlation = statistics ? statistics->correlation : 1;

    return (bound.descending ? correlation : -correlation) > CORRELATION_MIN;
}

/* Rows with keys outside of what the join has. */
static bool make_span(const ScanSource *self, const JoinFilter *filter, ScanZone *out)
{
    const ScanPlan *scan = &self->plan->scan;
    const RowSchema *schema = relation_schema(&scan->table->relation);

    *out = (ScanZone){.has_low = true, .has_high = true};
    if (filter->scan != self->plan ||
        !join_filter_span(filter, self->plan->columns[filter->slots[0]].type, &out->low,
                          &out->high))
        return false;
    out->column_id = schema->columns[scan->column_at[filter->slots[0]]].column_id;
    return true;
}

const ScanZone *scan_zones_now(const Worker *worker, const ScanSource *self, Scope *scope,
                               uint32_t *count)
{
    const JoinFilter *filters = worker->query->join_filters;
    ScanZone learnt;
    ARRAY(ScanZone) zones = {0};

    *count = 0;
    if (!query_has_fast_paths(worker->query))
        return NULL;
    if (make_bound(worker, self, &learnt))
        array_push(scope, &zones, learnt);
    for (const JoinFilter *filter = filters; filter; filter = filter->next) {
        if (make_span(self, filter, &learnt))
            array_push(scope, &zones, learnt);
    }
    *count = self->zones_count;
    if (zones.count == 0)
        return self->zones;
    for (uint32_t i = 0; i < self->zones_count; i++)
        array_push(scope, &zones, self->zones[i]);
    *count = zones.count;
    return zones.data;
}
