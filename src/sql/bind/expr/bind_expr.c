// SPDX-License-Identifier: Apache-2.0
//
// Expressions: the dispatch over the tree's nodes, and the nodes that need a few lines only. Every
// other file here binds one family of nodes and comes back through bind_expr for its operands. One
// thread.
#include "sql/bind/analytic/analytic.h"
#include "sql/bind/bind_stored.h"
#include "sql/bind/derived/derived.h"
#include "sql/bind/expr/expr_int.h"
#include "sql/bind/expr/strict.h"
#include "sql/bind/json/bind_json.h"
#include "sql/bind/routine/routine_int.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/bind/types/bind_domain_of.h"
#include "sql/parse/call_syntax.h"
#include "sql/stored/stored.h"

static Status bind_bool_op(Binder *b, Level *level, const AstBoolExpr *ast, Expr **out)
{
    static const ExprKind kinds[] = {
        [AST_AND] = EXPR_AND, [AST_OR] = EXPR_OR, [AST_NOT] = EXPR_NOT};
    static const char *const words[] = {[AST_AND] = "AND", [AST_OR] = "OR", [AST_NOT] = "NOT"};
    Status st = OK;
    Expr *expr = expr_new(b->scope, kinds[ast->op], sql_type(OID_BOOL), ast->args.count);

    for (uint32_t i = 0; i < ast->args.count; i++) {
        TRY(bind_expr(b, level, ast->args.items[i], &expr->args[i]));
        TRY(bind_coerce_bool(b, expr->args[i], words[ast->op], &expr->args[i]));
        TRY(bind_check_no_set(b, level, expr->args[i], words[ast->op]));
    }
    expr->location = ast->node.location;
    *out = expr;
done:
    return st;
}

static Status bind_cast(Binder *b, Level *level, const AstCast *ast, Expr **out)
{
    Status st = OK;
    SqlType target;
    const UserType *domain;
    Expr *arg;

    TRY(bind_type_domain(b, ast->type, &target, &domain));
    if (stored_is_enum_literal(ast))
        TRY(bind_enum_literal(b, ast, target, &arg));
    else if (ast_is(ast->arg, AST_ARRAY))
        TRY(bind_array(b, level, (const AstArray *)ast->arg, target.oid, &arg));
    else
        TRY(bind_expr(b, level, ast->arg, &arg));
    bool is_parsed = target.oid >= OID_ROW_TYPE_MIN &&
                     (arg->type.oid == OID_UNKNOWN || type_info(arg->type.oid)->category == 'S');
    TRY(bind_coerce(b, arg, target, CAST_EXPLICIT, ast->node.location, out));
    if (*out != arg && (*out)->kind == EXPR_CAST && call_syntax_is_xml_table_text(ast->arg))
        (*out)->cast.explicit_cast = false; /* a text that is too long is refused, not cut */
    if (*out == arg && arg->kind == EXPR_COLUMN && (target.typmod < 0 || domain))
        *out = expr_copy(b->scope, arg);
    if (domain || is_parsed)
        TRY(bind_domain_value(b, domain ? domain->object.oid : OID_INVALID, *out, out));
    (*out)->typmod_use = target.typmod < 0 ? TYPMOD_HIDDEN : TYPMOD_REPORTED;
    bind_mark_domain(*out, domain ? domain->object.oid : OID_INVALID);
    if (domain && domain->collation && domain->collation != OID_COLLATION_DEFAULT)
        bind_force_collation(b, out, (DerivedCollation){.collation = domain->collation});
done:
    return st;
}

static Status bind_node(Binder *b, Level *level, const AstNode *node, Expr **out)
{
    switch (node->kind) {
    case AST_CONST: return bind_const(b, (const AstConst *)node, out);
    case AST_PARAM:
        return (bind_has_variables(b) ? bind_variable_param : bind_param)(b, (const AstParam *)node,
                                                                          out);
    case AST_COLUMN_REF: return bind_name(b, level, (const AstColumnRef *)node, out);
    case AST_INDIRECTION: return bind_indirection(b, level, (const AstIndirection *)node, out);
    case AST_FUNC_CALL:
        if (stored_built_in_cast(node))
            return bind_built_in_cast(b, level, stored_built_in_cast(node), out);
        return bind_func_call(b, level, (const AstFuncCall *)node, out);
    case AST_OP: return bind_op(b, level, (const AstOp *)node, out);
    case AST_OP_ANY: return bind_op_any(b, level, (const AstOpAny *)node, out);
    case AST_BOOL_EXPR: return bind_bool_op(b, level, (const AstBoolExpr *)node, out);
    case AST_NULL_TEST: return bind_null_test(b, level, (const AstNullTest *)node, out);
    case AST_BOOLEAN_TEST: return bind_boolean_test(b, level, (const AstBooleanTest *)node, out);
    case AST_DISTINCT_FROM: return bind_distinct_from(b, level, (const AstDistinctFrom *)node, out);
    case AST_BETWEEN: return bind_between(b, level, (const AstBetween *)node, out);
    case AST_IN_LIST: return bind_in_list(b, level, (const AstInList *)node, out);
    case AST_LIKE: return bind_like(b, level, (const AstLike *)node, out);
    case AST_CASE: return bind_case(b, level, (const AstCase *)node, out);
    case AST_COALESCE: return bind_coalesce(b, level, (const AstCoalesce *)node, out);
    case AST_NULLIF: return bind_nullif(b, level, (const AstNullIf *)node, out);
    case AST_MIN_MAX: return bind_min_max(b, level, (const AstMinMax *)node, out);
    case AST_CAST: return bind_cast(b, level, (const AstCast *)node, out);
    case AST_TRY_CAST: return bind_try_cast(b, level, (const AstTryCast *)node, out);
    case AST_COLLATE: return bind_collate(b, level, (const AstCollate *)node, out);
    case AST_ARRAY: return bind_array(b, level, (const AstArray *)node, OID_INVALID, out);
    case AST_SUBLINK: return bind_sublink(b, level, (const AstSublink *)node, out);
    case AST_SQL_VALUE: return bind_sql_value(b, (const AstSqlValue *)node, out);
    case AST_ROW: return bind_row_value(b, level, (const AstRow *)node, out);
    case AST_GROUPING: return bind_grouping(b, level, (const AstGrouping *)node, out);
    case AST_CURRENT_OF: return bind_current_of(b, level, (const AstCurrentOf *)node, out);
    case AST_ASSIGN_PART: return bind_variable_part(b, level, (const AstAssignPart *)node, out);
    case AST_JSON_FORMAT: return bind_json_format(b, level, (const AstJsonFormat *)node, out);
    case AST_NAMED_ARG: return bind_unsupported(b, node->location, "named arguments are");
    case AST_DEFAULT:
        return bind_at(b, node->location,
                       error_raise(b->ctx, E_SYNTAX, "DEFAULT is not allowed in this context"));
    default:
        return bind_at(
            b, node->location,
            error_raise(b->ctx, E_INTERNAL, "%s is no expression", ast_kind_name(node->kind)));
    }
}

Status bind_expr(Binder *b, Level *level, const AstNode *node, Expr **out)
{
    Status st = bind_enter(b, node->location);
    uint32_t collates_before = b->collates_bound;

    if (st != OK)
        return st;
    st = bind_node(b, level, node, out);
    bind_leave(b);
    if (st == OK && b->collates_bound - collates_before > 1)
        st = bind_check_explicit_collations(b, *out);
    if (st == OK && b->env->trace)
        bind_trace_node(b, node, *out);
    if (st == OK && (*out)->location < 0)
        (*out)->location = node->location;
    return st;
}

Status bind_count_repeated(Binder *b, uint64_t nodes, int32_t location)
{
    Status st = OK;

    b->nodes_repeated += nodes;
    if (b->nodes_repeated > BIND_REPEATED_MAX)
        BIND_FAIL(b, location, E_STATEMENT_TOO_COMPLEX, "the statement repeats too much of itself");
done:
    return st;
}

Status bind_again(Binder *b, Level *level, const AstNode *node, Expr **out)
{
    uint64_t before = b->nodes_bound;
    Status st = bind_expr(b, level, node, out);

    return st == OK ? bind_count_repeated(b, b->nodes_bound - before, node->location) : st;
}

Status bind_expr_in(Binder *b, Level *level, Clause clause, const AstNode *node, Expr **out)
{
    Clause before = level->clause;

    level->clause = clause;
    Status st = bind_expr(b, level, node, out);
    level->clause = before;
    return st;
}

Status bind_condition(Binder *b, Level *level, Clause clause, const AstNode *node,
                      const char *construct, Expr **out)
{
    Status st = OK;

    TRY(bind_expr_in(b, level, clause, node, out));
    TRY(bind_coerce_bool(b, *out, construct, out));
done:
    return st;
}
