// SPDX-License-Identifier: Apache-2.0
//
// Binds SQL text with operands in place of its parameters or columns.
// See derived.h.
#include "sql/ast_walk.h"
#include "sql/bind/derived/derived.h"
#include "sql/parse/parse.h"

static bool substitute(void *args, AstNode **node)
{
    if ((*node)->kind == AST_PARAM) {
        *node = ((AstNode **)args)[((AstParam *)*node)->number - 1];
        return false;
    }
    (*node)->location = -1; /* not in the client's text */
    return true;
}

Status bind_template(Binder *b, Level *level, const char *sql, AstNode *const *args, Expr **out)
{
    Status st = OK;
    AstNode *ast;

    TRY(sql_parse_expr(b->ctx, b->scope, str_from(sql), &ast));
    ast_walk(&ast, substitute, (void *)args);
    TRY(bind_again(b, level, ast, out));
done:
    return st;
}

Status bind_over_values(Binder *b, const char *sql, const TargetList *values, Expr **out)
{
    Level *level = scope_new(b->scope, Level);

    level_init(level, NULL);
    RangeItem *item = bind_add_item(b, level, STR("operands"), values->count);
    for (uint32_t i = 0; i < values->count; i++)
        item->columns[i] = (RangeColumn){.name = str_from(scope_printf(b->scope, "c%u", i)),
                                         .expr = values->data[i].expr};
    return bind_stored_expr(b, level, CLAUSE_WHERE, str_from(sql), out);
}

void bind_query_values(Binder *b, const BoundQuery *query, TargetList *out)
{
    for (uint32_t i = 0; i < query->columns_count; i++) {
        const BoundColumn *column = &query->columns[i];
        Expr *value = expr_column(b->scope, column->id, column->type, bind_c(b, column->name));
        value->column.declared = column->declared;
        array_push(b->scope, out, (Target){.expr = value, .name = column->name});
    }
}

void bind_reproject(Binder *b, Level *level, const TargetList *targets, BoundQuery *query)
{
    ColumnId *ids = scope_new_array(b->scope, ColumnId, targets->count + 1);

    query->plan = bind_project(b, level, query->plan, targets, ids);
    query->columns_count = targets->count;
    query->columns = scope_new_array(b->scope, BoundColumn, targets->count + 1);
    for (uint32_t i = 0; i < targets->count; i++) {
        const Expr *expr = targets->data[i].expr;
        query->columns[i] =
            (BoundColumn){.name = targets->data[i].name,
                          .id = ids[i],
                          .type = expr->type,
                          .declared = bind_reported_typmod(expr) == expr->type.typmod,
                          .location = -1};
    }
}

const char bind_row_test_name[] = "test";

Status bind_fold_row_test(Binder *b, Level *level, Str op, ExprList *left, BoundQuery *query)
{
    Status st = OK;
    TargetList values = {0};
    Target test = {.name = STR("test")};
    StrBuf sql = {0};

    for (uint32_t i = 0; i < left->count; i++) {
        Expr *value = left->data[i];
        if (expr_has_subquery(value) || expr_is_volatile(value))
            TRY(bind_unsupported(b, value->location,
                                 "subqueries and volatile calls in such a row are"));
        array_push(b->scope, &values, (Target){.expr = value});
    }
    bind_query_values(b, query, &values);
    for (uint32_t i = 0; i < values.count; i++) {
        if (i == left->count)
            strbuf_printf(&sql, ") %.*s ", STR_ARGS(op));
        strbuf_printf(&sql, "%sc%u", i == 0 || i == left->count ? "(" : ", ", i);
    }
    strbuf_append_char(&sql, ')');
    TRY(bind_over_values(b, strbuf_c(&sql), &values, &test.expr));
    bind_reproject(b, level, &(TargetList){&test, 1, 1}, query);
    query->plan->columns[0].name = bind_row_test_name;
    left->data[0] = expr_bool(b->scope, true);
    left->count = 1;
done:
    strbuf_free(&sql);
    return st;
}
