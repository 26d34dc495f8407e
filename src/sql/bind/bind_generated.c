// SPDX-License-Identifier: Apache-2.0
//
// Generated columns: a projection over the new rows computes them from the other columns, after
// defaults and SET lists have had their say. One thread.
#include "sql/bind/expr/strict.h"
#include "sql/bind/query_int.h"
#include "sql/bind/stream/copied.h"
#include "sql/plan/recheck.h"

static bool has_generated(const Table *table)
{
    for (uint32_t i = 0; i < table->columns_count; i++) {
        if (table->columns[i].generated == GENERATED_STORED)
            return true;
    }
    return false;
}

ColumnId *bind_generated_ids(Binder *b, Level *level, const Table *table, const ColumnId *ids)
{
    ColumnId *inner = scope_new_array(b->scope, ColumnId, table->columns_count + 1);

    for (uint32_t i = 0; i < table->columns_count; i++)
        inner[i] =
            table->columns[i].generated == GENERATED_STORED ? bind_new_column(b, level) : ids[i];
    return inner;
}

Status bind_generated_value(Binder *b, const Table *table, uint32_t at, Expr *const *row,
                            Expr **out)
{
    Status st = OK;
    const Column *column = &table->columns[at];
    Level *level = scope_new(b->scope, Level);
    bool keeps_calls = b->keeps_calls;

    level_init(level, NULL);
    RangeItem *item = bind_add_item(b, level, table->object.name, table->columns_count);
    item->table = table; /* for tableoid */
    for (uint32_t i = 0; i < table->columns_count; i++)
        item->columns[i] = (RangeColumn){.name = table->columns[i].name, .expr = row[i]};
    b->keeps_calls |= copied_needs_confining(b->env, table);
    TRY(bind_stored_expr(b, level, CLAUSE_CHECK, column->default_sql, out));
    TRY(bind_assign_stored(b, column, out));
    TRY(copied_confine(b->ctx, b->env, table, *out));
done:
    b->keeps_calls = keeps_calls;
    return st;
}

Status bind_generated_plan(Binder *b, const Table *table, const ColumnId *ids, Plan **plan)
{
    Status st = OK;
    Plan *child = *plan;

    if (!has_generated(table))
        return OK;
    Plan *project = plan_new(b->scope, PLAN_PROJECT, child->columns_count);
    Expr **row = scope_new_array(b->scope, Expr *, child->columns_count + 1);
    project->children[0] = child;
    for (uint32_t i = 0; i < child->columns_count; i++)
        row[i] = expr_column(b->scope, child->columns[i].id, child->columns[i].type,
                             child->columns[i].name);
    for (uint32_t i = 0; i < child->columns_count; i++) {
        Expr *expr = row[i];
        project->columns[i] = child->columns[i];
        if (i < table->columns_count && table->columns[i].generated == GENERATED_STORED) {
            TRY(bind_generated_value(b, table, i, row, &expr));
            project->columns[i].id = ids[i];
            project->columns[i].type = expr->type;
        }
        array_push(b->scope, &project->project.exprs, expr);
    }
    *plan = project;
done:
    return st;
}

void bind_update_generated(ModifyPlan *modify)
{
    for (uint32_t i = 0; modify->updated && i < modify->table->columns_count; i++)
        modify->updated[i] |= modify->table->columns[i].generated == GENERATED_STORED;
}

void bind_leave_generated_to_triggers(Binder *b, const ModifyPlan *modify, Plan *project)
{
    const Table *table = modify->table;

    for (uint32_t i = 0; modify_has_before_row(modify) && i < table->columns_count; i++) {
        if (table->columns[i].generated == GENERATED_STORED)
            project->project.exprs.data[i] = expr_null(b->scope, project->columns[i].type);
    }
}
