// SPDX-License-Identifier: Apache-2.0
//
// A filter that overtakes another sees rows that the other would have dropped, perhaps for a row
// policy. So it must be leakproof, and the other must have no side effect. See shard_filter.h.
#include "sql/plan/shard_filter.h"

#include "sql/plan/leakproof.h"

typedef struct ColumnUse {
    const Plan *scan;
    bool reads_column, reads_key;
} ColumnUse;

static bool note_column(void *arg, Expr *expr)
{
    ColumnUse *use = arg;
    const Plan *scan = use->scan;

    for (uint32_t i = 0; expr->kind == EXPR_COLUMN && i < scan->columns_count; i++) {
        if (scan->columns[i].id != expr->column.id)
            continue;
        if (scan->scan.with_key && i + 1 == scan->columns_count)
            use->reads_key = true;
        else
            use->reads_column = true;
    }
    return true;
}

ExprList shard_filters_of(Scope *scope, const Plan *scan, bool settings_may_change)
{
    const ExprList *filters = &scan->scan.filters;
    ExprList pushed = {0};
    bool overtakes = false;

    for (uint32_t i = 0; i < filters->count && !expr_is_volatile(filters->data[i]); i++) {
        Expr *filter = filters->data[i];
        ColumnUse use = {.scan = scan};

        expr_walk(filter, note_column, &use);
        if (use.reads_column && !use.reads_key && expr_is_shippable(filter) &&
            (!settings_may_change || expr_is_immutable(filter)) &&
            (!overtakes || expr_is_leakproof(filter)))
            array_push(scope, &pushed, filter);
        else
            overtakes = true;
    }
    return pushed;
}
