// SPDX-License-Identifier: Apache-2.0
//
// Expressions that the catalog keeps as text: defaults, CHECKs, expressions and predicates of
// indexes. They are checked as they were written, then stored resolved (sql/stored/stored.h). A
// rename of a column rewrites the texts of its table. One thread.
#include "catalog/types/domain.h"
#include "commands/stored/stored.h"
#include "commands/type_ddl.h"
#include "sql/ast_walk.h"
#include "sql/deparse.h"
#include "sql/parse/parse.h"
#include "sql/stored/stored.h"

Status ddl_store_expr(Ddl *d, const AstNode *expr, const Table *table, SqlType target, Str *out)
{
    *out = stored_text(d->scope, expr);
    return stored_resolve_expr(d->ctx, d->scope, d->bind, table, target, out);
}

/* The standard's names "character" and "bit" imply a length of one. */
static const char *name_without_length(Ddl *d, Oid type)
{
    Oid element = type_info(type)->element ? type_info(type)->element : type;

    if (element != OID_BPCHAR && element != OID_BIT)
        return ddl_type_name(d, sql_type(type));
    return scope_printf(d->scope, "%s%s", element == OID_BIT ? "\"bit\"" : "bpchar",
                        element == type ? "" : "[]");
}

/* PostgreSQL shows a literal with its type. */
static Str literal_text(Ddl *d, const AstConst *literal, SqlType type)
{
    StrBuf buf;

    strbuf_init(&buf);
    sql_quote_literal(&buf, literal->text);
    strbuf_append_c(&buf, "::");
    strbuf_append_c(&buf, name_without_length(d, type.oid));
    Str text = str_copy(d->scope, strbuf_str(&buf));
    strbuf_free(&buf);
    return text;
}

static Status default_mismatch(Ddl *d, const Column *column, const AstNode *expr)
{
    Status st = OK;
    Expr *bound;

    error_clear(d->ctx);
    TRY(sql_bind_expr(d->ctx, d->scope, d->bind, expr, NULL, sql_type(OID_INVALID), &bound));
    st = error_raise(d->ctx, E_DATATYPE_MISMATCH,
                     "column \"%.*s\" is of type %s but default expression is of type %s",
                     STR_ARGS(column->name), ddl_type_name(d, column->type),
                     ddl_type_name(d, sql_type(bound->type.oid)));
    error_hint(d->ctx, "You will need to rewrite or cast the expression.");
done:
    return st;
}

/* As in PostgreSQL, NULL is stored only if a cast applies the type's modifier to it. */
static Status store_null_default(Ddl *d, SqlType type, Str *out)
{
    if (type.typmod < 0 || type.oid == OID_INTERVAL)
        return OK;
    *out = str_from(scope_printf(d->scope, "NULL::%s", name_without_length(d, type.oid)));
    if (type_info(type.oid)->extension) /* qualifies the type */
        return stored_resolve_expr(d->ctx, d->scope, d->bind, NULL, type, out);
    return OK;
}

Status ddl_store_default(Ddl *d, const Column *column, const AstNode *expr, Str *out)
{
    Status st = OK;
    Expr *bound;

    *out = (Str){0};
    st = sql_bind_expr(d->ctx, d->scope, d->bind, expr, NULL, column->type, &bound);
    if (st == E_DATATYPE_MISMATCH)
        return default_mismatch(d, column, expr);
    TRY(st);
    if (ast_is(expr, AST_CONST) && ((const AstConst *)expr)->kind == AST_CONST_NULL &&
        (column->domain == 0 || domain_is_array(column->domain)))
        return store_null_default(d, column->type, out);
    if (ast_is_string(expr) && !stored_type_needs_resolving(column->type.oid))
        *out = literal_text(d, (const AstConst *)expr, column->type);
    else
        TRY(ddl_store_expr(d, expr, NULL, column->type, out));
    if (ast_is_string(expr) && type_info(column->type.oid)->extension) /* qualifies the type */
        TRY(stored_resolve_expr(d->ctx, d->scope, d->bind, NULL, column->type, out));
done:
    return st;
}

static bool collect_column(void *arg, Expr *expr)
{
    PositionList *list = ((void **)arg)[0];
    Ddl *d = ((void **)arg)[1];

    if (expr->kind != EXPR_COLUMN)
        return true;
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->data[i] == expr->column.id - 1)
            return true;
    }
    array_push(d->scope, list, expr->column.id - 1);
    return true;
}

void ddl_expr_columns(Ddl *d, Expr *expr, PositionList *out)
{
    void *arg[2] = {out, d};

    expr_walk(expr, collect_column, arg);
}

/* The binder spells out a whole-row reference as a row of columns at that one location. */
bool ddl_is_whole_row(const Expr *expr)
{
    bool is_whole = expr->kind == EXPR_FUNC && type_is_composite(expr->type.oid) &&
                    expr->args_count > 0 && expr->location >= 0;

    for (uint32_t i = 0; is_whole && i < expr->args_count; i++)
        is_whole = expr->args[i]->kind == EXPR_COLUMN && expr->args[i]->location == expr->location;
    return is_whole;
}

static bool collect_named_column(void *arg, Expr *expr)
{
    return !ddl_is_whole_row(expr) && collect_column(arg, expr);
}

void ddl_expr_named_columns(Ddl *d, Expr *expr, PositionList *out)
{
    void *arg[2] = {out, d};

    expr_walk(expr, collect_named_column, arg);
}

static bool strip_domain_checks(void *arg UNUSED, Expr *expr)
{
    while (expr->kind == EXPR_FUNC && expr->func.info->oid == DOMAIN_FUNC_OID)
        *expr = *expr->args[0];
    return true;
}

enum { TEXTANYCAT_FUNC_OID = 2003, ANYTEXTCAT_FUNC_OID = 2004 };

static bool is_array_or_range(Oid type)
{
    return type_info(type)->category == 'A' || type_info(type)->category == 'R';
}

/* The input and output functions of arrays and ranges are STABLE, whatever their elements are. */
static bool is_stable_text_cast(Oid from, Oid to)
{
    const TypeInfo *source = type_info(from), *target = type_info(to);

    if (source->element && target->element)
        return is_stable_text_cast(source->element, target->element);
    return (is_array_or_range(from) && target->category == 'S') ||
           (is_array_or_range(to) && source->category == 'S');
}

static bool find_stable_text_cast(void *found, Expr *expr)
{
    Oid function = expr->kind == EXPR_FUNC ? expr->func.info->oid : OID_INVALID;

    if (expr->kind == EXPR_CAST)
        *(bool *)found |= is_stable_text_cast(expr->args[0]->type.oid, expr->type.oid);
    else if (function == TEXTANYCAT_FUNC_OID || function == ANYTEXTCAT_FUNC_OID)
        *(bool *)found |= is_stable_text_cast(expr->args[0]->type.oid, expr->args[1]->type.oid);
    return true;
}

bool ddl_is_immutable(Ddl *d, const Expr *expr)
{
    Expr *copy = expr_copy(d->scope, expr);
    bool is_stable = false;

    expr_walk(copy, strip_domain_checks, NULL);
    if (stored_is_client_text(d->bind))
        expr_walk(copy, find_stable_text_cast, &is_stable);
    return !is_stable && expr_is_immutable(copy);
}

Status ddl_store_check(Ddl *d, const Table *table, const AstNode *expr, Str *out,
                       PositionList *columns)
{
    Status st = OK;
    Expr *bound;

    TRY(sql_bind_expr(d->ctx, d->scope, d->bind, expr, table, sql_type(OID_BOOL), &bound));
    if (columns)
        ddl_expr_columns(d, bound, columns);
    TRY(ddl_store_expr(d, expr, table, sql_type(OID_BOOL), out));
done:
    return st;
}

Status ddl_bind_stored(Ddl *d, const Table *table, Str sql, SqlType target, Expr **out)
{
    Status st = OK;
    BindEnv env = *d->bind;
    AstNode *ast;

    env.text = (Str){0};
    env.params_count = 0;
    env.stored = true;
    TRY(sql_parse_expr(d->ctx, d->scope, sql, &ast));
    st = sql_bind_expr(d->ctx, d->scope, &env, ast, table, target, out);
    if (st != OK)
        d->ctx->error.position = 0; /* it would count in a text that nobody has seen */
done:
    return st;
}

typedef struct Renaming {
    Str from, to;
} Renaming;

static bool visit_rename(void *arg, AstNode **node)
{
    const Renaming *renaming = arg;
    AstColumnRef *ref = (AstColumnRef *)*node;

    if ((*node)->kind == AST_COLUMN_REF && ref->path.count > 0 && !ref->star &&
        str_equal(ref->path.items[ref->path.count - 1], renaming->from))
        ref->path.items[ref->path.count - 1] = renaming->to;
    return true;
}

Status ddl_rename_in_expr(Ddl *d, Str sql, Str from, Str to, Str *out)
{
    Status st = OK;
    Renaming renaming = {from, to};
    AstNode *ast;

    *out = sql;
    if (sql.len == 0)
        return OK;
    TRY(sql_parse_expr(d->ctx, d->scope, sql, &ast));
    ast_walk(&ast, visit_rename, &renaming);
    *out = stored_text(d->scope, ast);
done:
    return st;
}

Str ddl_nextval_sql(Ddl *d, Oid sequence)
{
    return str_from(scope_printf(d->scope, "nextval('%u'::regclass)", sequence));
}
