// SPDX-License-Identifier: Apache-2.0
//
// Rows as values, and comparisons of written rows, which are spelled out column by column:
// (a, b) < (c, d) is a < c OR (a = c AND b < d), (a, b) = (c, d) is a = c AND b = d. Each column's
// operator is found on its own. One thread.
#include "catalog/types/row_type.h"
#include "sql/bind/query_int.h"
#include "sql/bind/row_shape.h"
#include "types/array.h"

static Expr *make_row(Binder *b, const TargetList *fields, int32_t location)
{
    Expr *row = expr_new(b->scope, EXPR_FUNC, sql_type(OID_RECORD), fields->count);

    for (uint32_t i = 0; i < fields->count; i++)
        row->args[i] = fields->data[i].expr;
    row->func.info = func_by_oid(ROW_FUNC_OID);
    row->location = location;
    return row;
}

Status bind_row_value(Binder *b, Level *level, const AstRow *ast, Expr **out)
{
    Status st = OK;
    TargetList fields = {0};

    for (uint32_t i = 0; i < ast->args.count; i++) {
        const AstNode *arg = ast->args.items[i];
        Target field = {0};
        if (ast_is(arg, AST_COLUMN_REF) && ((const AstColumnRef *)arg)->star) {
            TRY(bind_star(b, level, (const AstColumnRef *)arg, &fields));
            continue;
        }
        if (bind_is_field_star(arg)) {
            TRY(bind_field_star(b, level, (const AstIndirection *)arg, &fields));
            continue;
        }
        TRY(bind_expr(b, level, arg, &field.expr));
        if (field.expr->kind != EXPR_CONST) /* a cast of the row may still type a literal */
            TRY(bind_resolve_unknown(b, &field.expr));
        array_push(b->scope, &fields, field);
    }
    if (fields.count > TARGETS_MAX)
        BIND_FAIL(b, ast->node.location, E_TOO_MANY_COLUMNS,
                  "ROW expressions can have at most %d entries", TARGETS_MAX);
    *out = make_row(b, &fields, ast->node.location);
done:
    return st;
}

/* A table's row knows its columns' names: JSON shows them. */
Status bind_named_row(Binder *b, const TargetList *fields, int32_t location, Expr **out)
{
    Status st = OK;
    Datum *names = scope_new_array(b->scope, Datum, fields->count + 1);
    Datum array = {.type = sql_type(OID_TEXT_ARRAY)};
    TargetList all = {0};

    for (uint32_t i = 0; i < fields->count; i++)
        names[i] = datum_string(OID_TEXT, fields->data[i].name);
    TRY(array_make_1d(b->ctx, b->scope, sql_type(OID_TEXT), names, fields->count, &array.string));
    array_push(b->scope, &all, (Target){.expr = expr_const(b->scope, &array)});
    for (uint32_t i = 0; i < fields->count; i++)
        array_push(b->scope, &all, fields->data[i]);
    *out = make_row(b, &all, location);
    (*out)->func.info = func_by_oid(NAMED_ROW_FUNC_OID);
done:
    return st;
}

static bool gives(const Plan *plan, ColumnId id)
{
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        if (plan->columns[i].id == id)
            return true;
    }
    return false;
}

static const char marker_name[] = "present";

/* The constant column that with_marker added; NULL for other plans. */
static const PlanColumn *marker_of(const Plan *plan)
{
    const PlanColumn *last = plan->columns_count ? &plan->columns[plan->columns_count - 1] : NULL;

    return plan->kind == PLAN_PROJECT && last && last->name == marker_name ? last : NULL;
}

static Plan *with_marker(Binder *b, Plan *child, ColumnId id)
{
    uint32_t count = child->columns_count;
    Plan *project = plan_new(b->scope, PLAN_PROJECT, count + 1);
    project->children[0] = child;
    for (uint32_t i = 0; i < count; i++) {
        PlanColumn column = project->columns[i] = child->columns[i];
        array_push(b->scope, &project->project.exprs,
                   expr_column(b->scope, column.id, column.type, column.name));
    }
    project->columns[count] = (PlanColumn){id, sql_type(OID_BOOL), marker_name};
    array_push(b->scope, &project->project.exprs, expr_bool(b->scope, true));
    return project;
}

/* Adds a marker to one side of a join, once, and passes it up through the level's joins. */
static Expr *mark_side(Binder *b, Level *level, Plan **side)
{
    bool added = marker_of(*side) == NULL;

    if (added)
        *side = with_marker(b, *side, bind_new_column(b, level));
    for (uint32_t i = 0; added && i < level->joins.count; i++) {
        Plan *join = level->joins.data[i];
        for (Plan **child = join->children; child < join->children + 2; child++) {
            if (marker_of(*child))
                *child = with_marker(b, (*child)->children[0], marker_of(*child)->id);
        }
        const Plan *left = join->children[0], *right = join->children[1];
        join->columns_count = left->columns_count + right->columns_count;
        join->columns = scope_new_array(b->scope, PlanColumn, join->columns_count + 1);
        for (uint32_t k = 0; k < join->columns_count; k++)
            join->columns[k] = k < left->columns_count ? left->columns[k]
                                                       : right->columns[k - left->columns_count];
    }
    return expr_column(b->scope, marker_of(*side)->id, sql_type(OID_BOOL), marker_name);
}

/* A column that is NULL only where an outer join found no row. */
static Expr *never_null(Binder *b, const RangeItem *item, int32_t location)
{
    for (uint32_t i = 0; item->table && i < item->columns_count; i++) {
        if (item->table->columns[i].not_null)
            return bind_range_ref(b, &item->columns[i], location);
    }
    if (item->columns_count == 0 || item->columns[0].expr->kind != EXPR_COLUMN)
        return NULL;
    ColumnId id = item->columns[0].expr->column.id;
    Level *level = bind_column_info(b, id)->level;
    for (uint32_t i = 0; level && level->joins_open && i < level->joins.count; i++) {
        Plan *join = level->joins.data[i];
        for (int side = 0; side < 2; side++) {
            if ((join->join.type == JOIN_FULL ||
                 join->join.type == (side ? JOIN_LEFT : JOIN_RIGHT)) &&
                gives(join->children[side], id))
                return mark_side(b, level, &join->children[side]);
        }
    }
    return NULL;
}

/* The row type of a table or view whose columns the item shows, under any names; else record. */
static SqlType item_row_type(Binder *b, const RangeItem *item)
{
    Oid type = item->table ? type_of_relation(item->table->object.oid) : item->row_type;
    RowType row = catalog_row_type(b->env->catalog, type);
    bool same = row.count > 0 && row.count == item->columns_count + item->later_count;

    for (uint32_t i = 0; same && i < row.count; i++)
        same = row.columns[i].type.oid == item->columns[i].expr->type.oid;
    return sql_type(same ? type : OID_RECORD);
}

Status bind_whole_row(Binder *b, const RangeItem *item, int32_t location, Expr **out)
{
    Status st = OK;
    TargetList fields = {0};

    if (item->is_scalar) {
        *out = bind_range_ref(b, &item->columns[0], location);
        return OK;
    }
    for (uint32_t i = 0; i < item->columns_count + item->later_count; i++) {
        Target field = {.expr = bind_range_ref(b, &item->columns[i], location),
                        .name = item->columns[i].name};
        array_push(b->scope, &fields, field);
    }
    SqlType type = item_row_type(b, item);
    if (type.oid == OID_RECORD)
        TRY(bind_named_row(b, &fields, location, out));
    else
        *out = make_row(b, &fields, location);
    (*out)->type = type;
    if (item->exists) {
        Expr *row = *out;
        *out = expr_new(b->scope, EXPR_CASE, type, 3);
        (*out)->args[0] = expr_copy(b->scope, item->exists);
        (*out)->args[1] = row;
        (*out)->args[2] = expr_null(b->scope, type);
    }
    if (!item->nullable || item->is_join) /* PostgreSQL 15 gives a missing join a row of NULLs. */
        goto done;
    Expr *marker = never_null(b, item, location);
    if (marker == NULL)
        TRY(bind_unsupported(b, location,
                             "whole rows of an outer join's optional side without a column that is "
                             "NOT NULL are"));
    Expr *choice = expr_new(b->scope, EXPR_CASE, type, 3);
    Expr *missing = expr_new(b->scope, EXPR_IS_NULL, sql_type(OID_BOOL), 1);
    missing->args[0] = marker;
    choice->args[0] = missing;
    choice->args[1] = expr_null(b->scope, type);
    choice->args[2] = *out;
    choice->location = location;
    *out = choice;
done:
    return st;
}

// --- comparisons -------------------------------------------------------------------------------

Expr *bind_bool_expr(Binder *b, ExprKind kind, Expr *left, Expr *right, int32_t location)
{
    Expr *expr = expr_new(b->scope, kind, sql_type(OID_BOOL), 2);

    expr->args[0] = left;
    expr->args[1] = right;
    expr->location = location;
    return expr;
}

Expr *bind_not(Binder *b, Expr *arg, int32_t location)
{
    Expr *expr = expr_new(b->scope, EXPR_NOT, sql_type(OID_BOOL), 1);

    expr->args[0] = arg;
    expr->location = location;
    return expr;
}

/* The operands of column `at`, bound anew each time they are needed: a node has one parent. */
static Status bind_pair(Binder *b, const RowPair *rows, Str op, uint32_t at, Expr **out)
{
    Status st = OK;
    Expr *left, *right;

    TRY(bind_again(b, rows->level, rows->left->args.items[at], &left));
    if (rows->right)
        TRY(bind_again(b, rows->level, rows->right->args.items[at], &right));
    else
        TRY(bind_sublink_column(b, rows->level, rows->right_query, at, rows->left->args.count,
                                &right));
    TRY(bind_apply_op(b, op, left, right, rows->location, out));
    TRY(bind_coerce_bool(b, *out, "row comparison", out));
done:
    return st;
}

/* = ANDs, <> ORs the columns' results. */
static Status bind_flat(Binder *b, const RowPair *rows, Str op, Expr **out)
{
    Status st = OK;
    uint32_t count = rows->left->args.count;
    ExprKind kind = str_is(op, "=") ? EXPR_AND : EXPR_OR;
    Expr *expr = expr_new(b->scope, kind, sql_type(OID_BOOL), count);

    for (uint32_t i = 0; i < count; i++)
        TRY(bind_pair(b, rows, op, i, &expr->args[i]));
    expr->location = rows->location;
    *out = count == 1 ? expr->args[0] : expr;
done:
    return st;
}

/* From the last column outwards: strict(i) OR (equal(i) AND rest). */
static Status bind_ordered(Binder *b, const RowPair *rows, Str op, Expr **out)
{
    Status st = OK;
    Str strict = str_make(op.ptr, 1);
    uint32_t at = rows->left->args.count - 1;
    Expr *rest, *less, *equal;

    TRY(bind_pair(b, rows, op, at, &rest));
    while (at > 0) {
        at--;
        TRY(bind_pair(b, rows, strict, at, &less));
        TRY(bind_pair(b, rows, STR("="), at, &equal));
        rest = bind_bool_expr(b, EXPR_AND, equal, rest, rows->location);
        rest = bind_bool_expr(b, EXPR_OR, less, rest, rows->location);
    }
    *out = rest;
done:
    return st;
}

Status bind_row_op(Binder *b, const RowPair *rows, Str op, Expr **out)
{
    Status st = OK;

    if (rows->right && rows->left->args.count != rows->right->args.count)
        BIND_FAIL(b, rows->location, E_SYNTAX, "unequal number of entries in row expressions");
    if (rows->left->args.count == 0)
        BIND_FAIL(b, rows->location, E_FEATURE_NOT_SUPPORTED, "cannot compare rows of zero length");
    if (str_is(op, "=") || str_is(op, "<>"))
        TRY(bind_flat(b, rows, op, out));
    else if (str_is(op, "<") || str_is(op, "<=") || str_is(op, ">") || str_is(op, ">="))
        TRY(bind_ordered(b, rows, op, out));
    else
        BIND_FAIL(b, rows->location, E_FEATURE_NOT_SUPPORTED,
                  "could not determine interpretation of row comparison operator %.*s",
                  STR_ARGS(op));
done:
    return st;
}
