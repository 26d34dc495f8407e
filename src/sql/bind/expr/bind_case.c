// SPDX-License-Identifier: Apache-2.0
//
// CASE, COALESCE, NULLIF, GREATEST, LEAST: expressions whose branches meet in one type
// (bind_types.c). CASE x WHEN v becomes CASE WHEN x = v. Set-returning functions may not stand in
// what is evaluated only sometimes. One thread.
#include "sql/bind/derived/derived.h"
#include "sql/bind/expr/expr_int.h"
#include "sql/bind/routine/implied.h"
#include "sql/bind/row_shape.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/plan/effects.h"

/* Set-returning functions may not stand in conditional parts; restores by leave_conditional. */
static bool enter_conditional(Level *level, const char *words)
{
    bool before = level->no_sets;

    if (!before)
        level->no_sets_words = words;
    level->no_sets = true;
    return before;
}

static void leave_conditional(Level *level, bool before)
{
    level->no_sets = before;
}

/* Each WHEN has the argument anew. A volatile one is bound once, as *shared, and referred to. */
static Status bind_case_arg(Binder *b, Level *level, const AstNode *arg, Expr **shared, Expr **out)
{
    Status st = OK;

    *out = NULL;
    if (arg == NULL)
        goto done;
    if (*shared == NULL) {
        TRY(bind_again(b, level, arg, out));
        TRY(bind_resolve_unknown(b, out));
        if (!expr_is_volatile(*out))
            goto done;
        *shared = *out;
    }
    *out = bind_operand_for(b, *shared);
done:
    return st;
}

/* WHEN: a condition, or with CASE x WHEN v the equality x = v. */
static Status bind_when(Binder *b, Level *level, Expr *arg, const AstCaseWhen *when, Expr **out)
{
    Status st = OK;

    TRY(bind_expr(b, level, when->condition, out));
    /* A COLLATE clause of v overrides that of x. */
    if (arg && bind_derive_collation(b, *out).is_explicit)
        bind_force_collation(b, &arg, (DerivedCollation){0});
    if (arg)
        TRY(bind_implied(
            b, &(ImpliedOperator){STR("="), arg, *out, when->condition, when->node.location, true},
            out));
    TRY(bind_coerce_bool(b, *out, "CASE/WHEN", out));
done:
    return st;
}

/* The results in the order PostgreSQL looks at them: ELSE first. */
static Status unify_results(Binder *b, Expr *expr, uint32_t whens)
{
    Status st = OK;
    Expr **results = scope_new_array(b->scope, Expr *, whens + 1);
    Oid type;

    results[0] = expr->args[2 * whens];
    for (uint32_t i = 0; i < whens; i++)
        results[i + 1] = expr->args[2 * i + 1];
    TRY(bind_common_type(b, results, whens + 1, "CASE", &type));
    TRY(bind_to_common(b, results, whens + 1, type, "CASE", &expr->type));
    expr->args[2 * whens] = results[0];
    for (uint32_t i = 0; i < whens; i++)
        expr->args[2 * i + 1] = results[i + 1];
done:
    return st;
}

static Status bind_case_parts(Binder *b, Level *level, const AstCase *ast, Expr **out)
{
    Status st = OK;
    uint32_t whens = ast->whens.count;
    Expr *expr = expr_new(b->scope, EXPR_CASE, sql_type(OID_INVALID), 2 * whens + 1);
    Expr *shared = NULL;

    for (uint32_t i = 0; i < whens; i++) {
        const AstCaseWhen *when = (const AstCaseWhen *)ast->whens.items[i];
        Expr *arg;
        TRY(bind_case_arg(b, level, ast->arg, &shared, &arg));
        TRY(bind_when(b, level, arg, when, &expr->args[2 * i]));
        TRY(bind_expr(b, level, when->result, &expr->args[2 * i + 1]));
    }
    if (ast->otherwise)
        TRY(bind_expr(b, level, ast->otherwise, &expr->args[2 * whens]));
    else
        expr->args[2 * whens] = expr_null(b->scope, sql_type(OID_UNKNOWN));
    TRY(unify_results(b, expr, whens));
    expr->location = ast->node.location;
    *out = shared ? expr_with_operand(b->scope, shared, expr) : expr;
done:
    return st;
}

Status bind_case(Binder *b, Level *level, const AstCase *ast, Expr **out)
{
    bool before = enter_conditional(level, "CASE");
    Status st = bind_case_parts(b, level, ast, out);

    leave_conditional(level, before);
    return st;
}

/* The arguments of one type each: COALESCE, GREATEST, LEAST. */
static Status bind_alike(Binder *b, Level *level, ExprKind kind, const AstList *args,
                         int32_t location, Expr **out)
{
    Status st = OK;
    const char *words = kind == EXPR_COALESCE ? "COALESCE"
                        : kind == EXPR_LEAST  ? "LEAST"
                                              : "GREATEST";
    Expr *expr = expr_new(b->scope, kind, sql_type(OID_INVALID), args->count);
    Oid type;

    for (uint32_t i = 0; i < args->count; i++)
        TRY(bind_expr(b, level, args->items[i], &expr->args[i]));
    TRY(bind_common_type(b, expr->args, expr->args_count, words, &type));
    TRY(bind_to_common(b, expr->args, expr->args_count, type, words, &expr->type));
    expr->location = location;
    if (kind != EXPR_COALESCE)
        TRY(bind_collate_call(b, &expr));
    *out = bind_fold(b, expr);
done:
    return st;
}

Status bind_coalesce(Binder *b, Level *level, const AstCoalesce *ast, Expr **out)
{
    bool before = enter_conditional(level, "COALESCE");
    Status st = bind_alike(b, level, EXPR_COALESCE, &ast->args, ast->node.location, out);

    leave_conditional(level, before);
    return st;
}

Status bind_min_max(Binder *b, Level *level, const AstMinMax *ast, Expr **out)
{
    return bind_alike(b, level, ast->least ? EXPR_LEAST : EXPR_GREATEST, &ast->args,
                      ast->node.location, out);
}

/* NULLIF as a CASE that evaluates the first argument once. */
static Status nullif_once(Binder *b, Expr *sides[2], int32_t location, Expr **out)
{
    Expr *choice = expr_new(b->scope, EXPR_CASE, sides[0]->type, 3);

    choice->args[1] = expr_null(b->scope, choice->type);
    choice->args[2] = bind_operand_for(b, sides[0]);
    *out = expr_with_operand(b->scope, sides[0], choice);
    return bind_apply_op(b, STR("="), bind_operand_for(b, sides[0]), sides[1], location,
                         &choice->args[0]);
}

Status bind_nullif(Binder *b, Level *level, const AstNullIf *ast, Expr **out)
{
    Status st = OK;
    int32_t location = ast->node.location;
    const OperatorInfo *op;
    Expr *sides[2];
    Expr *expr = expr_new(b->scope, EXPR_NULLIF, sql_type(OID_INVALID), 2);

    TRY(bind_expr(b, level, ast->left, &sides[0]));
    TRY(bind_expr(b, level, ast->right, &sides[1]));
    TRY(bind_null_aware(
        b, level, &ast->node,
        &(ImpliedOperator){STR("="), sides[0], sides[1], ast->right, location, true}, out));
    if (*out)
        return OK;
    TRY(bind_find_operator(b, STR("="), sides[0], sides[1], location, &op));
    if (op->result != OID_BOOL)
        BIND_FAIL(b, location, E_DATATYPE_MISMATCH, "NULLIF requires = operator to yield boolean");
    Oid types[2] = {operand_type(op->left, sides[0], sides[1]->type.oid),
                    operand_type(op->right, sides[1], sides[0]->type.oid)};
    for (int i = 0; i < 2; i++)
        TRY(bind_coerce(b, sides[i], sql_type(types[i]), CAST_IMPLICIT, location, &sides[i]));
    if (bind_equality_key(b, sides[0]) != sides[0] || bind_equality_key(b, sides[1]) != sides[1]) {
        if (expr_is_volatile(sides[0]))
            return nullif_once(b, sides, location, out);
        return bind_template(b, level, "CASE WHEN $1 = $2 THEN NULL ELSE $1 END",
                             (AstNode *[]){ast->left, ast->right}, out);
    }
    expr->type = sides[0]->type;
    memcpy(expr->args, sides, sizeof sides);
    expr->func.info = op->func;
    expr->func.op = op;
    expr->location = location;
    *out = bind_fold(b, expr);
done:
    return st;
}
