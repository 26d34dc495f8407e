// SPDX-License-Identifier: Apache-2.0
//
// Target lists: what stands behind SELECT and RETURNING, with * spelled out, and their projection.
// Names are PostgreSQL's (ast_target_name). One thread.
#include "sql/bind/access.h"
#include "sql/bind/analytic/analytic.h"
#include "sql/bind/bind_stored.h"
#include "sql/bind/query_int.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/row_shape.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/bind/types/bind_domain_of.h"

static void push_target(Binder *b, TargetList *out, Expr *expr, Str name)
{
    Target target = {.expr = expr, .name = name};

    array_push(b->scope, out, target);
}

static void push_item(Binder *b, const Level *level, const AstColumnRef *star,
                      const RangeItem *item, TargetList *out)
{
    for (uint32_t i = 0; i < item->columns_count; i++) {
        if (bind_star_includes(level, star, &item->columns[i]))
            push_target(b, out, bind_named_ref(b, &item->columns[i], star->node.location),
                        item->columns[i].name);
    }
}

static Status star_of_all(Binder *b, Level *level, const AstColumnRef *star, TargetList *out)
{
    Status st = OK;
    bool any = false;

    for (uint32_t i = level->visible_from; i < level->items.count; i++) {
        if (!level->items.data[i]->cols_visible)
            continue;
        push_item(b, level, star, level->items.data[i], out);
        any = true;
    }
    bind_trace_star(b, level, NULL, star);
    if (!any)
        BIND_FAIL(b, star->node.location, E_SYNTAX,
                  "SELECT * with no tables specified is not valid");
    TRY(bind_check_excluded(b, level, NULL, star));
done:
    return st;
}

Status bind_star(Binder *b, Level *level, const AstColumnRef *ref, TargetList *out)
{
    Status st = OK;
    const AstNames *path = &ref->path;
    int32_t location = ref->node.location;
    RangeItem *item;

    if (path->count == 0)
        return star_of_all(b, level, ref, out);
    if (path->count > 3)
        BIND_FAIL(b, location, E_SYNTAX, "improper qualified name (too many dotted names)");
    Str name = path->items[path->count - 1];
    Str schema = path->count > 1 ? path->items[path->count - 2] : (Str){0};
    TRY(bind_find_item(b, level, schema, name, location, &item));
    if (item == NULL && ref->excluded.count > 0)
        return bind_missing_item(b, level, name, location);
    if (item == NULL)
        return bind_variable_star(b, level, ref, out);
    TRY(bind_check_excluded(b, level, item, ref));
    bind_trace_star(b, level, item, ref);
    push_item(b, level, ref, item, out);
done:
    return st;
}

static bool is_star(const AstNode *value)
{
    return ast_is(value, AST_COLUMN_REF) && ((const AstColumnRef *)value)->star;
}

/* (t).* is t.*; NULL for anything else. */
static const AstColumnRef *star_of_row(Binder *b, const AstNode *value)
{
    const AstIndirection *ast = (const AstIndirection *)value;

    if (!ast_is(value, AST_INDIRECTION) || ast->steps.count != 1 ||
        !ast_is(ast->steps.items[0], AST_FIELD) || !((const AstField *)ast->steps.items[0])->star ||
        !ast_is(ast->arg, AST_COLUMN_REF) || ((const AstColumnRef *)ast->arg)->star)
        return NULL;
    AstColumnRef *ref = scope_new(b->scope, AstColumnRef);
    *ref = *(const AstColumnRef *)ast->arg;
    ref->star = true;
    return ref;
}

static Status bind_target(Binder *b, Level *level, const AstTarget *ast, TargetList *out)
{
    Status st = OK;
    const AstColumnRef *row = star_of_row(b, ast->value);
    Expr *expr;

    RangeItem *item = NULL;
    if (row && row->path.count == 1)
        TRY(bind_find_item(b, level, (Str){0}, row->path.items[0], -1, &item));
    if (item)
        return bind_star(b, level, row, out);
    if (bind_is_field_star(ast->value))
        return bind_field_star(b, level, (const AstIndirection *)ast->value, out);

    if (is_star(ast->value))
        return bind_star(b, level, (const AstColumnRef *)ast->value, out);
    Str name = ast_target_name(ast);
    StarName star = {name.ptr ? NULL : ast_naming_sublink(ast->value), "?column?"};
    StarName *outer = b->star_name;

    b->star_name = &star;
    st = bind_expr(b, level, ast->value, &expr);
    b->star_name = outer;
    TRY(st);
    push_target(b, out, expr, name.ptr ? name : str_from(star.name));
done:
    return st;
}

Status bind_targets(Binder *b, Level *level, const AstList *ast, Clause clause, TargetList *out)
{
    Status st = OK;
    Clause before = level->clause;

    level->clause = clause;
    for (uint32_t i = 0; i < ast->count; i++)
        TRY(bind_target(b, level, (const AstTarget *)ast->items[i], out));
    if (out->count > TARGETS_MAX)
        BIND_FAIL(b, -1, E_TOO_MANY_COLUMNS, "target lists can have at most %d entries",
                  TARGETS_MAX);
done:
    level->clause = before;
    return st;
}

// --- projection --------------------------------------------------------------------------------

static bool has_id(const PlanColumn *columns, uint32_t count, ColumnId id)
{
    for (uint32_t i = 0; i < count; i++) {
        if (columns[i].id == id)
            return true;
    }
    return false;
}

ColumnId bind_column_for(Binder *b, Level *level, const Expr *expr)
{
    ColumnId id = bind_new_column(b, level);

    bind_column_info(b, id)->source = bind_row_shape(b, expr);
    bind_column_info(b, id)->domain = bind_domain_of(b, expr);
    bind_set_collation(b, id, bind_collation_of(b, expr));
    if (expr->kind == EXPR_COLUMN) {
        const ColumnInfo origin = *bind_column_info(b, expr->column.id);
        bind_column_info(b, id)->table = origin.table;
        bind_column_info(b, id)->attnum = origin.attnum;
    }
    return id;
}

/* PLAN-1: a plain column of the child keeps its id the first time it is projected. */
static ColumnId target_id(Binder *b, Level *level, const Plan *child, const Plan *project,
                          uint32_t at, const Expr *expr)
{
    bool column = expr->kind == EXPR_COLUMN;

    if (column &&
        (!expr->domain ||
         bind_domain_of(b, expr) == bind_column_info(b, expr->column.id)->domain) &&
        !expr->collation && has_id(child->columns, child->columns_count, expr->column.id) &&
        !has_id(project->columns, at, expr->column.id))
        return expr->column.id;
    return bind_column_for(b, level, expr);
}

static bool is_identity(const Plan *project, const Plan *child)
{
    if (project->columns_count != child->columns_count)
        return false;
    for (uint32_t i = 0; i < child->columns_count; i++) {
        if (project->columns[i].id != child->columns[i].id)
            return false;
    }
    return true;
}

Plan *bind_project(Binder *b, Level *level, Plan *child, const TargetList *targets, ColumnId *ids)
{
    Plan *plan = plan_new(b->scope, PLAN_PROJECT, targets->count);

    plan->children[0] = child;
    for (uint32_t i = 0; i < targets->count; i++) {
        Expr *expr = targets->data[i].expr;
        ids[i] = target_id(b, level, child, plan, i, expr);
        plan->columns[i] = (PlanColumn){ids[i], expr->type, bind_c(b, targets->data[i].name)};
        array_push(b->scope, &plan->project.exprs, expr);
    }
    return is_identity(plan, child) ? child : plan;
}
