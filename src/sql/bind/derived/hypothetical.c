// SPDX-License-Identifier: Apache-2.0
//
// Hypothetical-set aggregates count the rows that sort before the given one, so they need no sort.
// In the templates, $1 is FILTER, and each sort key follows its hypothetical value.
#include "sql/bind/derived/derived.h"

#define KEYS_MAX 32

/* The condition that a row sorts before the hypothetical one; `on_tie` decides among peers. */
static Status precedes(Binder *b, const AstFuncCall *ast, const char *on_tie, const char **out)
{
    Status st = OK;

    *out = on_tie;
    for (uint32_t i = ast->order.count; i > 0; i--) {
        uint32_t value = 2 * i, key = value + 1;
        OrderKey order = {0};
        TRY(bind_sort_options(b, (const AstSortKey *)ast->order.items[i - 1], &order));
        *out = scope_printf(
            b->scope,
            "CASE WHEN $%u IS DISTINCT FROM $%u THEN coalesce($%u %c $%u, $%u IS %s) ELSE %s END",
            key, value, key, order.descending ? '>' : '<', value, key,
            order.nulls_first ? "NULL" : "NOT NULL", *out);
    }
done:
    return st;
}

/* NULL for other functions. */
static const char *definition(Binder *b, const AstFuncCall *ast, const char *condition)
{
    const char *all = "pg_catalog.count(*) FILTER (WHERE $1)", *counted = "*";
    Str name = ast->name.name;

    if (str_is(name, "dense_rank")) {
        counted = "$3";
        for (uint32_t i = 1; i < ast->order.count; i++)
            counted = scope_printf(b->scope, "%s, $%u", counted, 2 * i + 3);
        counted = scope_printf(b->scope, "DISTINCT ROW(%s)", counted);
    }
    const char *before =
        scope_printf(b->scope, "pg_catalog.count(%s) FILTER (WHERE $1 AND %s)", counted, condition);
    if (str_is(name, "rank") || str_is(name, "dense_rank"))
        return scope_printf(b->scope, "1 + %s", before);
    if (str_is(name, "percent_rank"))
        return scope_printf(b->scope, "%s::float / greatest(%s, 1)", before, all);
    if (str_is(name, "cume_dist"))
        return scope_printf(b->scope, "(1 + %s)::float / (1 + %s)", before, all);
    return NULL;
}

Status bind_hypothetical(Binder *b, Level *level, const AstFuncCall *ast, Expr **out)
{
    Status st = OK;
    AstNode *args[2 * KEYS_MAX + 1];
    AstConst *always = ast_new(b->scope, AST_CONST, AstConst, -1);
    const char *sql;

    if (ast->args.count != ast->order.count || ast->args.count > KEYS_MAX)
        BIND_FAIL(b, ast->node.location, E_UNDEFINED_FUNCTION,
                  "function %.*s with %u direct arguments and %u ordering columns does not exist",
                  STR_ARGS(ast->name.name), ast->args.count, ast->order.count);
    TRY(precedes(b, ast, str_is(ast->name.name, "cume_dist") ? "true" : "false", &sql));
    sql = definition(b, ast, sql);
    if (sql == NULL)
        BIND_FAIL(b, ast->node.location, E_WRONG_OBJECT_TYPE,
                  "WITHIN GROUP specified, but %.*s is not an ordered-set aggregate",
                  STR_ARGS(ast->name.name));
    always->kind = AST_CONST_BOOL;
    always->boolean = true;
    args[0] = ast->filter ? ast->filter : &always->node;
    for (uint32_t i = 0; i < ast->args.count; i++) {
        args[2 * i + 1] = ast->args.items[i];
        args[2 * i + 2] = ((const AstSortKey *)ast->order.items[i])->expr;
        /* Naming a direct argument outside the aggregates subjects it to the grouping check. */
        sql = scope_printf(b->scope, "%s + 0 * ($%u IS NULL)::int", sql, 2 * i + 2);
    }
    TRY(bind_template(b, level, sql, args, out));
done:
    return st;
}
