// SPDX-License-Identifier: Apache-2.0
//
// Rows as values, and comparisons of written rows, which are spelled out column by column:
// (a, b) < (c, d) is a < c OR (a = c AND b < d), (a, b) = (c, d) is a = c AND b = d. Each column's
// operator is found on its own. One thread.
#include "catalog/types/row_type.h"
#include "sql/bind/expr/strict.h"
#include "sql/bind/query_int.h"
#include "sql/bind/routine/implied.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/row_shape.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/plan/effects.h"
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

static bool is_star(const AstNode *node)
{
    return (ast_is(node, AST_COLUMN_REF) && ((const AstColumnRef *)node)->star) ||
           bind_is_field_star(node);
}

static Status expand_star(Binder *b, Level *level, const AstNode *star, TargetList *out)
{
    if (ast_is(star, AST_COLUMN_REF))
        return bind_star(b, level, (const AstColumnRef *)star, out);
    return bind_field_star(b, level, (const AstIndirection *)star, out);
}

Status bind_row_entries(Binder *b, Level *level, const AstRow *row, RowEntries *out)
{
    Status st = OK;

    *out = (RowEntries){0};
    for (uint32_t i = 0; i < row->args.count; i++) {
        TargetList columns = {0};

        if (is_star(row->args.items[i]))
            TRY(expand_star(b, level, row->args.items[i], &columns));
        else
            array_push(b->scope, out, (RowEntry){.ast = row->args.items[i]});
        for (uint32_t k = 0; k < columns.count; k++)
            array_push(b->scope, out, (RowEntry){.column = columns.data[k].expr});
    }
done:
    return st;
}

Status bind_values_entries(Binder *b, Level *level, const AstValuesRow *row, RowEntries *out)
{
    Status st = OK;
    Clause before = level->clause;

    *out = (RowEntries){0};
    if (bind_reads_stored_names(b)) {
        for (uint32_t i = 0; i < row->values.count; i++)
            array_push(b->scope, out, (RowEntry){.ast = row->values.items[i]});
        return OK;
    }
    level->clause = CLAUSE_VALUES;
    st = bind_row_entries(b, level, &(AstRow){.args = row->values}, out);
    level->clause = before;
    return st;
}

Status bind_row_entry(Binder *b, Level *level, RowEntry entry, Expr **out)
{
    if (entry.ast)
        return bind_again(b, level, entry.ast, out);
    *out = expr_copy(b->scope, entry.column);
    return OK;
}

static Expr *collated_like(Binder *b, Expr *expr, const Expr *model)
{
    DerivedCollation derived = bind_derive_collation(b, model);

    if (derived.collation)
        bind_force_collation(b, &expr, derived);
    return expr;
}

Expr *bind_operand_for(Binder *b, const Expr *value)
{
    return collated_like(b, expr_operand(b->scope, value), value);
}

Status bind_row_value(Binder *b, Level *level, const AstRow *ast, Expr **out)
{
    Status st = OK;
    TargetList fields = {0};

    for (uint32_t i = 0; i < ast->args.count; i++) {
        const AstNode *arg = ast->args.items[i];
        Target field = {0};
        if (is_star(arg)) {
            TRY(expand_star(b, level, arg, &fields));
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

typedef struct RowComparison {
    const RowPair *rows;
    RowEntries left, right;
    bool is_plain;  /* bind_rows_are_plain */
    bool is_shared; /* the subquery's columns and the volatile entries are fields of one operand */
} RowComparison;

/* The operands of column `at`, bound anew each time they are needed: a node has one parent. */
static Status bind_sides(Binder *b, const RowComparison *c, uint32_t at, Expr *out[2])
{
    Status st = OK;
    const RowPair *rows = c->rows;

    TRY(bind_row_entry(b, rows->level, c->left.data[at], &out[0]));
    if (rows->right || c->is_shared)
        TRY(bind_row_entry(b, rows->level, c->right.data[at], &out[1]));
    else
        TRY(bind_sublink_column(b, rows->level, rows->right_query, at, c->left.count, &out[1]));
done:
    return st;
}

static ImpliedOperator implied_at(const RowComparison *c, Str op, uint32_t at, Expr *sides[2])
{
    return (ImpliedOperator){.name = op,
                             .left = sides[0],
                             .right = sides[1],
                             .right_ast = c->is_plain ? c->right.data[at].ast : NULL,
                             .location = c->rows->location,
                             .repeats_left = true};
}

/* A column is compared with users' operators if the written operator is a user's for it. */
static Status find_users(Binder *b, const RowComparison *c, const ImpliedOperator *in, bool *out)
{
    Status st = OK;
    const UserOperator *op = NULL;

    if (!c->rows->is_built_in)
        TRY(bind_find_implied(b, in, &op));
    *out = op != NULL;
    if (op && (!c->is_plain || expr_is_volatile(in->left) || expr_is_volatile(in->right)))
        TRY(bind_refuse_implied(b, in));
done:
    return st;
}

static Status compare_sides(Binder *b, const ImpliedOperator *in, bool is_users, Expr **out)
{
    Status st = is_users ? bind_implied(b, in, out)
                         : bind_apply_op(b, in->name, in->left, in->right, in->location, out);

    return st == OK ? bind_coerce_bool(b, *out, "row comparison", out) : st;
}

static Status bind_pair(Binder *b, const RowComparison *c, Str op, uint32_t at, Expr **out)
{
    Status st = OK;
    Expr *sides[2];
    bool is_users;

    TRY(bind_sides(b, c, at, sides));
    ImpliedOperator in = implied_at(c, op, at, sides);

    TRY(find_users(b, c, &in, &is_users));
    TRY(compare_sides(b, &in, is_users, out));
    TRY(bind_check_no_set(b, c->rows->level, *out, "a row comparison"));
done:
    return st;
}

/* = ANDs, <> ORs the columns' results. */
static Status bind_flat(Binder *b, const RowComparison *c, Str op, Expr **out)
{
    Status st = OK;
    uint32_t count = c->left.count;
    ExprKind kind = str_is(op, "=") ? EXPR_AND : EXPR_OR;
    Expr *expr = expr_new(b->scope, kind, sql_type(OID_BOOL), count);

    for (uint32_t i = 0; i < count; i++)
        TRY(bind_pair(b, c, op, i, &expr->args[i]));
    expr->location = c->rows->location;
    *out = count == 1 ? expr->args[0] : expr;
done:
    return st;
}

/* Moves the volatile sides into a row, and replaces them with its fields. NULL: there are none. */
static Expr *share_volatile(Binder *b, Expr *sides[2])
{
    TargetList shared = {0};
    Expr row = {.type = sql_type(OID_RECORD), .location = -1};

    for (int i = 0; i < 2; i++) {
        if (!expr_is_volatile(sides[i]))
            continue;
        Expr *field = bind_field_at(b, expr_operand(b->scope, &row), shared.count, sides[i]->type);

        array_push(b->scope, &shared, (Target){.expr = sides[i]});
        sides[i] = collated_like(b, field, sides[i]);
    }
    return shared.count ? make_row(b, &shared, -1) : NULL;
}

static bool find_volatile_query(void *found, Expr *expr)
{
    *(bool *)found |= expr->kind == EXPR_SUBQUERY && plan_is_volatile(expr->subquery.plan);
    return true;
}

/* (a, b) < (SELECT x, y) implies a <= x, which can bound an index. The optimiser finds the bounds
   in the arms of an OR itself, but not if they have subqueries. `op` is <, <=, > or >=. */
static Status add_leading_bound(Binder *b, const RowComparison *c, Str op, Expr **test)
{
    Status st = OK;
    Expr *sides[2], *bound;
    bool is_volatile = expr_is_volatile(*test);

    expr_walk(*test, find_volatile_query, &is_volatile);
    if (is_volatile)
        return OK;
    TRY(bind_sides(b, c, 0, sides));
    ImpliedOperator in = implied_at(c, op.ptr[0] == '<' ? STR("<=") : STR(">="), 0, sides);

    /* A correlated subquery would run once more for each row. */
    if (sides[0]->kind != EXPR_COLUMN || sides[1]->kind != EXPR_SUBQUERY ||
        sides[1]->subquery.outer_count)
        return OK;
    if (compare_sides(b, &in, false, &bound) == OK)
        *test = bind_bool_expr(b, EXPR_AND, bound, *test, c->rows->location);
    error_clear(b->ctx); /* the type may lack that operator */
done:
    return st;
}

/* From the last column outwards: strict(i) OR (equal(i) AND rest). */
static Status bind_ordered(Binder *b, const RowComparison *c, Str op, Expr **out)
{
    Status st = OK;
    Str strict = str_make(op.ptr, 1);

    if (op.ptr[0] == '~')
        strict = op.ptr[1] == '<' ? STR("~<~") : STR("~>~");
    uint32_t at = c->left.count - 1;
    Expr *rest, *less = NULL, *equal, *sides[2];
    bool is_users;

    TRY(bind_pair(b, c, op, at, &rest));
    while (at > 0) {
        at--;
        TRY(bind_sides(b, c, at, sides));
        ImpliedOperator in = implied_at(c, op, at, sides);

        TRY(find_users(b, c, &in, &is_users));
        Expr *shared = c->is_shared ? NULL : share_volatile(b, sides);

        in = implied_at(c, strict, at, sides);
        TRY(compare_sides(b, &in, is_users, &less));
        TRY(bind_check_no_set(b, c->rows->level, less, "a row comparison"));
        TRY(bind_sides(b, c, at, sides));
        if (shared)
            share_volatile(b, sides);
        in = implied_at(c, STR("="), at, sides);
        TRY(compare_sides(b, &in, is_users, &equal));
        rest = bind_bool_expr(b, EXPR_AND, equal, rest, c->rows->location);
        rest = bind_bool_expr(b, EXPR_OR, less, rest, c->rows->location);
        if (shared)
            rest = expr_with_operand(b->scope, shared, rest);
    }
    *out = rest;
    if (c->left.count > 1 && op.ptr[0] != '~' && !is_users && expr_has_subquery(less))
        TRY(add_leading_bound(b, c, op, out));
done:
    return st;
}

/* An inequality with a volatile subquery, which must run once for all its columns. */
static Status bind_ordered_once(Binder *b, RowComparison *c, Str op, Expr **out)
{
    Status st = OK;
    Level *level = c->rows->level;
    Expr row = {.type = sql_type(OID_RECORD), .location = -1};
    Expr *operand = expr_operand(b->scope, &row), *value;
    TargetList columns = {0}, shared = {0};

    for (uint32_t i = 0; i < c->left.count; i++) {
        TRY(bind_row_entry(b, level, c->left.data[i], &value));
        if (!expr_is_volatile(value))
            continue;
        Expr *field = bind_field_at(b, operand, shared.count, value->type);

        c->left.data[i] = (RowEntry){.column = collated_like(b, field, value)};
        array_push(b->scope, &shared, (Target){.expr = value});
    }
    TRY(bind_query_as_row(b, level, c->rows->right_query, &columns, &value));
    Expr *query = bind_field_at(b, operand, shared.count, value->type);

    array_push(b->scope, &shared, (Target){.expr = value});
    for (uint32_t i = 0; i < columns.count; i++) {
        const Expr *column = columns.data[i].expr;
        Expr *field = bind_field_at(b, query, i, column->type);

        array_push(b->scope, &c->right, (RowEntry){.column = collated_like(b, field, column)});
    }
    c->is_shared = true;
    TRY(bind_ordered(b, c, op, out));
    *out = expr_with_operand(b->scope, make_row(b, &shared, -1), *out);
done:
    return st;
}

static bool is_inequality(Str op)
{
    if (op.len > 2 && op.ptr[0] == '~' && op.ptr[op.len - 1] == '~') /* of text_pattern_ops */
        op = str_make(op.ptr + 1, op.len - 2);
    return str_is(op, "<") || str_is(op, "<=") || str_is(op, ">") || str_is(op, ">=");
}

static Status compare_entries(Binder *b, const RowComparison *c, Str op, Expr **out)
{
    Status st = OK;
    const RowPair *rows = c->rows;

    if (rows->right && c->left.count != c->right.count)
        BIND_FAIL(b, rows->location, E_SYNTAX, "unequal number of entries in row expressions");
    if (c->left.count == 0)
        BIND_FAIL(b, rows->location, E_FEATURE_NOT_SUPPORTED, "cannot compare rows of zero length");
    if (str_is(op, "=") || str_is(op, "<>"))
        TRY(bind_flat(b, c, op, out));
    else if (is_inequality(op))
        TRY(bind_ordered(b, c, op, out));
    else
        BIND_FAIL(b, rows->location, E_FEATURE_NOT_SUPPORTED,
                  "could not determine interpretation of row comparison operator %.*s",
                  STR_ARGS(op));
done:
    return st;
}

static bool is_lone_star(const AstRow *row)
{
    return row && row->args.count == 1 && ast_is(row->args.items[0], AST_COLUMN_REF) &&
           is_star(row->args.items[0]);
}

bool bind_compares_as_records(const Binder *b, const AstRow *left, const AstRow *right)
{
    return !bind_is_strict(b) && is_lone_star(left) && is_lone_star(right);
}

Status bind_row_op(Binder *b, const RowPair *rows, Str op, Expr **out)
{
    Status st = OK;
    RowComparison c = {
        .rows = rows, .is_plain = op.ptr[0] != '~' && bind_rows_are_plain(rows->left, rows->right)};
    bool is_volatile = false;

    TRY(bind_row_entries(b, rows->level, rows->left, &c.left));
    if (rows->right)
        TRY(bind_row_entries(b, rows->level, rows->right, &c.right));
    st = compare_entries(b, &c, op, out);
    /* Each column has its own copy of a subquery, and volatile ones could return different rows. */
    if (st == OK && rows->right == NULL && c.left.count > 1)
        expr_walk(*out, find_volatile_query, &is_volatile);
    if (is_volatile)
        return is_inequality(op) ? bind_ordered_once(b, &c, op, out)
                                 : bind_row_with_query(b, rows, op, out);
    if (st == E_UNDEFINED_FUNCTION && bind_compares_as_records(b, rows->left, rows->right)) {
        error_clear(b->ctx);
        c.left.data[0] = (RowEntry){.ast = rows->left->args.items[0]};
        c.right.data[0] = (RowEntry){.ast = rows->right->args.items[0]};
        c.left.count = c.right.count = 1;
        st = compare_entries(b, &c, op, out);
    }
done:
    return st;
}
