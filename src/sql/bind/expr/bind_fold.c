// SPDX-License-Identifier: Apache-2.0
//
// Constant folding: an immutable function of constants becomes its value while the statement is
// bound. What evaluates is the executor, given here at start as a hook, because it lies above this
// room. An evaluation that fails leaves the expression as it is.
#include "sql/bind/expr/expr_int.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/bind/types/bind_domain_of.h"
#include "sql/plan/collation_key.h"

/* Planning may run on an event loop: anything more expensive is left to the executor. */
#define EVALUATION_WORK_MAX (UINT64_C(1) << 21)

/* Every node that opens sets it, beside the sessions of others. */
static _Atomic ExprEvaluator evaluator;

void sql_set_evaluator(ExprEvaluator given)
{
    evaluator = given;
}

static bool evaluate_until(_Atomic bool *cancel, Scope *scope, const BindEnv *env, const Expr *expr,
                           const Batch *input, Vector *out)
{
    ExprEvaluator evaluate = atomic_load_explicit(&evaluator, memory_order_relaxed);
    Ctx ctx;

    if (evaluate == NULL)
        return false;
    ctx_init(&ctx);
    ctx.work_left = EVALUATION_WORK_MAX;
    ctx.cancel = cancel;
    bool evaluated = evaluate(&ctx, scope, expr, env, input, out) == OK;
    ctx_free(&ctx);
    return evaluated;
}

bool sql_evaluate(Scope *scope, const BindEnv *env, const Expr *expr, const Batch *input,
                  Vector *out)
{
    return evaluate_until(NULL, scope, env, expr, input, out);
}

/* Casts need no evaluator. */
static bool fold_cast(Scope *scope, const Expr *expr, const TypeIoContext *io, Datum *out)
{
    const Expr *arg = expr->args[0];
    Ctx ctx;

    if (arg->constant.is_null) {
        *out = datum_null(expr->type);
        return true;
    }
    ctx_init(&ctx);
    bool folded = cast_datum(&ctx, scope, &arg->constant, expr->type, expr->cast.explicit_cast, io,
                             out) == OK;
    ctx_free(&ctx);
    return folded;
}

static bool fold_value(_Atomic bool *cancel, Scope *scope, const BindEnv *env, const Expr *expr,
                       Datum *out)
{
    Vector v;

    if (expr->kind == EXPR_CAST && expr->args[0]->kind == EXPR_CONST)
        return fold_cast(scope, expr, env->io, out);
    if (!evaluate_until(cancel, scope, env, expr, NULL, &v))
        return false;
    *out = datum_from_vector(&v, 0);
    return true;
}

static Expr *fold_until(_Atomic bool *cancel, Scope *scope, const BindEnv *env, Expr *expr)
{
    Datum value;

    if (collation_order_is_lossy(collation_key_order(expr))) /* an index is searched by the value */
        return expr;

    if (expr->kind == EXPR_CONST || !expr_is_constant(expr) ||
        !fold_value(cancel, scope, env, expr, &value))
        return expr;
    Expr *folded = expr_const(scope, &value);
    folded->type = folded->constant.type = expr->type;
    folded->location = expr->location;
    return folded;
}

Expr *sql_fold(Scope *scope, const BindEnv *env, Expr *expr)
{
    return fold_until(NULL, scope, env, expr);
}

Expr *bind_fold(Binder *b, Expr *expr)
{
    for (uint32_t i = 0; i < expr->args_count; i++) {
        if (expr->args[i]->kind != EXPR_CONST)
            return expr;
    }
    Expr *folded = fold_until(b->ctx->cancel, b->scope, b->env, expr);
    if (folded != expr) {
        folded->location = bind_start(expr);
        folded->typmod_use = bind_reported_typmod(expr) < 0 ? TYPMOD_HIDDEN : TYPMOD_REPORTED;
        folded->domain = bind_domain_of(b, expr);
        folded->collation = bind_collation_of(b, expr);
    }
    return folded;
}
