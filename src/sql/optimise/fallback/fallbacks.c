// SPDX-License-Identifier: Apache-2.0
//
// What the makers of fallbacks share. The planned node stays as it is, so they change copies. See
// fallbacks.h.
#include "sql/optimise/fallback/fallbacks.h"

#include "catalog/row_stamp.h"

void fallback_set(Optimiser *o, Plan *node, Fallback fallback)
{
    Fallback *own = scope_new(o->scope, Fallback);

    *own = fallback;
    own->node = node;
    node->fallback = own;
}

Plan *fallback_copy_node(Optimiser *o, const Plan *node)
{
    Plan *copy = scope_new(o->scope, Plan);

    *copy = *node;
    copy->fallback = NULL;
    return copy;
}

Expr *fallback_key_column(Optimiser *o, Plan *scan, const Index *index, uint32_t part)
{
    uint32_t position = key_part_position(scan->scan.table, index, part);
    uint32_t count = scan->columns_count, slot = 0;

    if (position == UINT32_MAX || scan->scan.with_key ||
        key_column_collation(key_part_column(scan->scan.table, index, part)))
        return NULL;
    while (slot < count && scan->scan.column_at[slot] != position)
        slot++;
    if (slot == count) {
        PlanColumn *columns = scope_new_array(o->scope, PlanColumn, count + 1);
        uint32_t *column_at = scope_new_array(o->scope, uint32_t, count + 1);
        for (uint32_t i = 0; i < count; i++) {
            columns[i] = scan->columns[i];
            column_at[i] = scan->scan.column_at[i];
        }
        columns[count] = (PlanColumn){column_new(o),
                                      table_stored_column(scan->scan.table, position)->type, "key"};
        column_at[count] = position;
        scan->columns = columns;
        scan->columns_count++;
        scan->scan.column_at = column_at;
        scan->scan.index_only = false;
    }
    Expr *column = plan_column_expr(o->scope, &scan->columns[slot]);
    column->column.slot = (int32_t)slot;
    return column;
}
