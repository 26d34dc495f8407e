// SPDX-License-Identifier: Apache-2.0
//
// Looks for a user's operator as for a written one, and records it for resolved text under its
// right operand (sql/stored/operators.h). See implied.h.
#include "sql/bind/routine/implied.h"

#include "sql/bind/derived/derived.h"
#include "sql/bind/row_shape.h"
#include "sql/plan/effects.h"
#include "sql/stored/operators.h"

static void record(U64Map *operators, const AstNode *right, Str name, const UserOperator *op)
{
    u64map_put(operators, trace_operator_key(right, name), (void *)&op->head.object);
}

static bool is_traced(const Binder *b)
{
    return b->env->trace && b->stored_depth == 0;
}

static Status refuse_volatile(Binder *b, int32_t location)
{
    return bind_unsupported(b, location, "a volatile operand of a user's operator here is");
}

Status bind_find_implied(Binder *b, const ImpliedOperator *in, const UserOperator **out)
{
    return bind_find_user_operator(b, &(AstName){.name = in->name}, in->left, in->right,
                                   in->location, out);
}

Status bind_implied(Binder *b, const ImpliedOperator *in, Expr **out)
{
    Status st = OK;
    const UserOperator *op;

    TRY(bind_find_implied(b, in, &op));
    if (op == NULL)
        return bind_apply_op(b, in->name, in->left, in->right, in->location, out);
    if (is_traced(b) && in->repeats_left && expr_is_volatile(in->left))
        return refuse_volatile(b, in->location);
    if (is_traced(b))
        record(b->env->trace->routines, in->right_ast, in->name, op);
    TRY(bind_support_call(b, op->function, (Expr *[]){in->left, in->right}, 2, out));
done:
    return st;
}

static bool is_plain(const AstRow *row)
{
    for (uint32_t i = 0; i < row->args.count; i++) {
        const AstNode *entry = row->args.items[i];

        if (ast_is(entry, AST_ROW) || bind_is_field_star(entry) ||
            (ast_is(entry, AST_COLUMN_REF) && ((const AstColumnRef *)entry)->star))
            return false;
    }
    return true;
}

bool bind_rows_are_plain(const AstRow *left, const AstRow *right)
{
    return right && is_plain(left) && is_plain(right);
}

Status bind_refuse_implied(Binder *b, const ImpliedOperator *in)
{
    Status st = OK;
    const UserOperator *op;

    TRY(bind_find_implied(b, in, &op));
    if (op)
        BIND_FAIL(b, in->location, E_FEATURE_NOT_SUPPORTED,
                  "could not determine interpretation of row comparison operator %.*s",
                  STR_ARGS(in->name));
done:
    return st;
}

static AstNode *value_named(Binder *b, const char *name)
{
    AstColumnRef *ref = ast_new(b->scope, AST_COLUMN_REF, AstColumnRef, -1);

    ref->path = (AstNames){scope_new(b->scope, Str), 1};
    ref->path.items[0] = str_from(name);
    return &ref->node;
}

/* The construct over its operands' values, of which one is volatile and must be computed once. */
static Status bind_null_aware_once(Binder *b, const AstNode *node, const ImpliedOperator *in,
                                   const UserOperator *op, Expr **out)
{
    Status st = OK;
    Target values[] = {{.expr = in->left}, {.expr = in->right}};
    uint32_t at = expr_is_volatile(in->left) ? 0 : 1;
    Expr *shared = values[at].expr, *other = values[1 - at].expr;
    AstNode *left = value_named(b, "c0"), *right = value_named(b, "c1");
    AstNullIf nullif = {.node = *node, .left = left, .right = right};
    AstDistinctFrom distinct = {.node = *node, .left = left, .right = right};
    U64Map *operators = u64map_new(b->scope);

    if (is_traced(b) || expr_is_volatile(other) || expr_has_subquery(other))
        return refuse_volatile(b, in->location);
    distinct.negated = ast_is(node, AST_DISTINCT_FROM) && ((const AstDistinctFrom *)node)->negated;
    record(operators, right, in->name, op);
    values[at].expr = bind_operand_for(b, shared);
    Str sql = stored_text(b->scope, stored_expand_operators(
                                        b->scope, operators,
                                        ast_is(node, AST_NULLIF) ? &nullif.node : &distinct.node));

    TRY(bind_over_values(b, bind_c(b, sql), &(TargetList){values, 2, 2}, out));
    *out = expr_with_operand(b->scope, shared, *out);
done:
    return st;
}

Status bind_null_aware(Binder *b, Level *level, const AstNode *node, const ImpliedOperator *in,
                       Expr **out)
{
    Status st = OK;
    const UserOperator *op;

    *out = NULL;
    TRY(bind_find_implied(b, in, &op));
    if (op == NULL)
        return OK;
    if (op->result != OID_BOOL)
        BIND_FAIL(b, in->location, E_DATATYPE_MISMATCH, "%s requires = operator to yield boolean",
                  node->kind == AST_NULLIF ? "NULLIF" : "IS DISTINCT FROM");
    if (expr_is_volatile(in->left) || expr_is_volatile(in->right))
        return bind_null_aware_once(b, node, in, op, out);
    U64Map *operators = is_traced(b) ? b->env->trace->routines : u64map_new(b->scope);

    record(operators, in->right_ast, in->name, op);
    TRY(bind_again(b, level, stored_expand_operators(b->scope, operators, node), out));
done:
    return st;
}

Status bind_fold_user_test(Binder *b, Level *level, const AstSublink *ast, Expr **left,
                           BoundQuery *query, bool *is_folded)
{
    Status st = OK;
    AstName name = ast->op.name.ptr ? ast->op : (AstName){.name = STR("=")};
    int32_t location = ast->node.location;
    Target test = {.name = STR("test")};
    TargetList columns = {0};
    const UserOperator *op;

    bind_query_values(b, query, &columns);
    TRY(bind_find_user_operator(b, &name, *left, columns.data[0].expr, location, &op));
    *is_folded = op != NULL;
    if (op == NULL)
        return OK;
    if (op->result != OID_BOOL)
        BIND_FAIL(b, location, E_DATATYPE_MISMATCH,
                  "row comparison operator must yield type boolean, not type %s",
                  bind_type_name(b, op->result));
    if (expr_has_subquery(*left) || expr_is_volatile(*left))
        return bind_unsupported(
            b, location, "a volatile operand or a subquery before a user's operator here is");
    if (is_traced(b))
        record(b->env->trace->routines, ast->query, STR("="), op);
    TRY(bind_support_call(b, op->function, (Expr *[]){*left, columns.data[0].expr}, 2, &test.expr));
    bind_reproject(b, level, &(TargetList){&test, 1, 1}, query);
    query->plan->columns[0].name = bind_row_test_name;
    *left = expr_bool(b->scope, true);
done:
    return st;
}
