// SPDX-License-Identifier: Apache-2.0
//
// Tests with a syntax of their own: ANY and ALL over arrays, IN lists, BETWEEN, LIKE and its kin,
// IS NULL, IS TRUE, IS DISTINCT FROM.
#include "sql/bind/expr/expr_int.h"
#include "sql/bind/expr/strict.h"
#include "sql/bind/routine/implied.h"
#include "sql/bind/row_shape.h"
#include "sql/bind/types/bind_collation.h"
#include "sql/plan/effects.h"

// --- ANY, ALL ----------------------------------------------------------------------------------

/* The type of the left side, unless the operator takes only one other, as in tsvector @@ tsquery.
 */
static Oid untyped_element(Str name, Oid left)
{
    uint32_t count, found = 0;
    const OperatorInfo *const *all = operator_overloads(name, &count);
    Oid right = left;

    if (left == OID_UNKNOWN)
        return OID_TEXT;
    for (uint32_t i = 0; i < count; i++) {
        if (all[i]->left == left && all[i]->result == OID_BOOL) {
            right = all[i]->right;
            found++;
        }
    }
    return found == 1 && !type_is_polymorphic(right) ? right : left;
}

/* The array operand: an unknown one gets its type from the operator and the left side. */
static Status any_array(Binder *b, Str name, const Expr *left, Expr **array, int32_t location)
{
    Status st = OK;

    if ((*array)->type.oid == OID_UNKNOWN) {
        Oid element = untyped_element(name, left->type.oid);
        Oid wanted = type_info(element)->array;
        if (wanted == OID_INVALID)
            BIND_FAIL(b, location, E_UNDEFINED_OBJECT, "could not find array type for data type %s",
                      bind_type_name(b, element));
        TRY(bind_coerce(b, *array, sql_type(wanted), CAST_IMPLICIT, location, array));
    }
    if (type_info((*array)->type.oid)->element == OID_INVALID)
        BIND_FAIL(b, location, E_WRONG_OBJECT_TYPE,
                  "op ANY/ALL (array) requires array on right side");
done:
    return st;
}

static Status in_of_one_type(Binder *b, Expr *left, Expr *const *items, uint32_t count,
                             const AstInList *ast, Expr **out);

/* Dumps spell an IN list as = ANY (ARRAY[...]). Both forms must match the same partial index. */
static Status any_as_in(Binder *b, Level *level, const AstOpAny *ast, Expr *left, Expr **out)
{
    Status st = OK;
    Oid type = left->type.oid;
    const AstNode *array = ast->right;

    if (ast_is(array, AST_CAST) && type == OID_VARCHAR &&
        str_is(((const AstCast *)array)->type->name.name, "text"))
        array = ((const AstCast *)array)->arg;
    if (!ast_is(array, AST_ARRAY) || ast->op.schema.ptr ||
        !str_is(ast->op.name, ast->all ? "<>" : "="))
        return OK;
    const AstList *elements = &((const AstArray *)array)->elements;
    Expr **items = scope_new_array(b->scope, Expr *, elements->count + 1);

    for (uint32_t i = 0; i < elements->count; i++) {
        const AstNode *literal = elements->items[i];

        while (ast_is(literal, AST_CAST))
            literal = ((const AstCast *)literal)->arg;
        if (!ast_is(literal, AST_CONST))
            return OK;
        TRY(bind_expr(b, level, elements->items[i], &items[i]));
        if (items[i]->type.oid != (type == OID_INT2 ? OID_INT4 : type))
            return OK;
    }
    if (elements->count > 1)
        TRY(in_of_one_type(b, left, items, elements->count,
                           &(AstInList){.node = ast->node, .negated = ast->all}, out));
done:
    return st;
}

Status bind_op_any(Binder *b, Level *level, const AstOpAny *ast, Expr **out)
{
    Status st = OK;
    int32_t location = ast->node.location;
    Expr *left, *array;
    const OperatorInfo *op;
    Str name;

    TRY(bind_expr(b, level, ast->left, &left));
    TRY(bind_expr(b, level, ast->right, &array));
    TRY(any_array(b, ast->op.name, left, &array, location));
    TRY(bind_tid_variable(b, &left, array));
    TRY(bind_tid_variable(b, &array, left));
    TRY(bind_user_quantifier(b, ast, left, array, out));
    if (*out)
        return OK;
    TRY(bind_op_name(b, &ast->op, location, &name));
    Expr element = {.kind = EXPR_COLUMN,
                    .type = sql_type(type_info(array->type.oid)->element),
                    .location = location};
    TRY(bind_find_operator(b, name, left, &element, location, &op));
    if (op->result != OID_BOOL)
        BIND_FAIL(b, location, E_WRONG_OBJECT_TYPE,
                  "op ANY/ALL (array) requires operator to yield boolean");
    if (!bind_passes_as_text(b, left, op->left))
        TRY(bind_coerce(b, left, sql_type(operand_type(op->left, left, element.type.oid)),
                        CAST_IMPLICIT, location, &left));
    if (b->env->trace == NULL) /* a grouped cast must stay, but conditions come before grouping */
        TRY(any_as_in(b, level, ast,
                      b->is_expression || level->clause == CLAUSE_WHERE ||
                              level->clause == CLAUSE_INDEX_PREDICATE
                          ? expr_without_text_cast(left)
                          : left,
                      out));
    if (*out)
        return OK;
    if (op->right != element.type.oid && type_info(op->right)->array != OID_INVALID)
        TRY(bind_coerce(b, array, sql_type(type_info(op->right)->array), CAST_IMPLICIT, location,
                        &array));
    if (op->left == OID_NUMERIC)
        TRY(bind_plain_numeric(b, &left));
    Expr *expr = expr_new(b->scope, EXPR_ANY, sql_type(OID_BOOL), 2);
    expr->args[0] = left;
    expr->args[1] = array;
    expr->func.info = op->func;
    expr->func.op = op;
    expr->func.all = ast->all;
    expr->location = location;
    TRY(bind_collate_call(b, &expr));
    *out = bind_fold(b, expr);
done:
    return st;
}

// --- IN ----------------------------------------------------------------------------------------

/* All numerics of an IN to one exact type. */
static Status align_in(Binder *b, Expr *in)
{
    Status st = OK;
    SqlType common = {OID_INVALID, -1};

    for (uint32_t i = 0; i < in->args_count; i++) {
        const Expr *arg = in->args[i];
        if (arg->kind == EXPR_CONST && arg->constant.is_null)
            continue;
        common = common.oid ? numeric_common_exact(common, arg->type) : arg->type;
    }
    for (uint32_t i = 0; i < in->args_count; i++) {
        if (common.typmod < 0 && !type_is_scaled(in->args[i]->type))
            continue; /* see bind_align_numeric */
        if (common.oid == OID_INVALID || common.typmod < 0)
            TRY(bind_plain_numeric(b, &in->args[i]));
        else
            TRY(bind_coerce(b, in->args[i], common, CAST_IMPLICIT, in->location, &in->args[i]));
    }
done:
    return st;
}

/* One EXPR_IN if all have a common type with an equality of its own, else *out NULL. */
static Status in_of_one_type(Binder *b, Expr *left, Expr *const *items, uint32_t count,
                             const AstInList *ast, Expr **out)
{
    Status st = OK;
    Expr *in = expr_new(b->scope, EXPR_IN, sql_type(OID_BOOL), count + 1);
    Oid type;

    *out = NULL;
    in->args[0] = left;
    memcpy(in->args + 1, items, count * sizeof *items);
    TRY(bind_common_type(b, in->args, count + 1, NULL, &type));
    if (type == OID_VARCHAR)
        type = left->type.oid == OID_VARCHAR ? OID_VARCHAR : OID_TEXT;
    for (uint32_t i = 0; type && !type_is_row(type) && i < count; i++) {
        if (items[i]->kind == EXPR_PARAM && items[i]->type.oid == OID_UNKNOWN)
            TRY(bind_param_type(b, items[i], type));
    }
    for (uint32_t i = 0; type && type_info(type)->is_oid_alias && i < count; i++) {
        if (items[i]->type.oid == OID_UNKNOWN) /* a name, which = would read as a number */
            TRY(bind_coerce(b, items[i], sql_type(type), CAST_IMPLICIT, -1, (Expr **)&items[i]));
    }
    const OperatorInfo *equals = operator_exact("=", type, type);

    /* Rows may be of different types, which only their operator sees. */
    if (type == OID_INVALID || type == OID_RECORD ||
        (type != OID_VARCHAR && (equals == NULL || equals->means.compare != COMPARE_EQ)))
        goto done;
    for (uint32_t i = 0; i <= count; i++) {
        if (!bind_can_coerce(in->args[i]->type.oid, type, CAST_IMPLICIT))
            goto done;
    }
    for (uint32_t i = 0; i <= count; i++) {
        if (bind_equality_key(b, in->args[i]) != in->args[i])
            goto done;
    }
    in->location = ast->node.location;
    in->test.negated = ast->negated;
    for (uint32_t i = 0; i <= count; i++)
        TRY(bind_coerce(b, in->args[i], sql_type(type), CAST_IMPLICIT, in->location, &in->args[i]));
    if (type == OID_NUMERIC)
        TRY(align_in(b, in));
    *out = bind_fold(b, in);
done:
    return st;
}

/* The items that are brought to one type come first. */
typedef struct InOperands {
    Expr *left, **items;
    AstNode **written; /* by item */
    uint32_t shared;
} InOperands;

/* The items from `first` on. If there are items before it, *out is their test. */
static Status in_of_equalities(Binder *b, Level *level, const InOperands *in, uint32_t first,
                               const AstInList *ast, Expr **out)
{
    Status st = OK;
    Expr *left = in->left;
    int32_t location = ast->node.location;
    uint32_t count = ast->items.count;
    ExprKind kind = ast->negated ? EXPR_AND : EXPR_OR;
    Str op = ast->negated ? STR("<>") : STR("=");
    Expr *expr = expr_new(b->scope, kind, sql_type(OID_BOOL), count);
    Expr *shared = first == 0 && count > 1 && expr_is_volatile(left) ? left : NULL;

    expr->args[0] = *out;
    expr->args_count = first > 0;
    for (uint32_t i = first; i < count; i++) {
        Expr **test = &expr->args[expr->args_count++];
        if (shared)
            left = bind_operand_for(b, shared);
        else if (i > 0)
            TRY(bind_again(b, level, ast->arg, &left));
        TRY(bind_implied(
            b, &(ImpliedOperator){op, left, in->items[i], in->written[i], location, count > 1},
            test));
        TRY(bind_coerce_bool(b, *test, "IN", test));
        TRY(bind_check_no_set(b, level, *test, "IN"));
    }
    expr->location = location;
    *out = count == 1 ? expr->args[0] : expr;
    if (shared)
        *out = expr_with_operand(b->scope, shared, *out);
done:
    return st;
}

static Status in_of_rows(Binder *b, Level *level, const AstInList *ast, Expr **out)
{
    Status st = OK;
    uint32_t count = ast->items.count;
    ExprKind kind = ast->negated ? EXPR_AND : EXPR_OR;
    Str op = ast->negated ? STR("<>") : STR("=");
    Expr *expr = expr_new(b->scope, kind, sql_type(OID_BOOL), count);

    for (uint32_t i = 0; i < count; i++) {
        const AstNode *item = ast->items.items[i];
        if (!ast_is(item, AST_ROW)) {
            Expr *left, *right;
            TRY(bind_again(b, level, ast->arg, &left));
            TRY(bind_expr(b, level, item, &right));
            TRY(bind_apply_op(b, op, left, right, ast->node.location, &expr->args[i]));
            continue;
        }
        RowPair rows = {level, (const AstRow *)ast->arg, (const AstRow *)item,
                        NULL,  ast->node.location,       false};
        TRY(bind_row_op(b, &rows, op, &expr->args[i]));
    }
    *out = count == 1 ? expr->args[0] : expr;
done:
    return st;
}

typedef struct ColumnSearch {
    Binder *b;
    const Level *level;
    bool found;
} ColumnSearch;

/* The aggregate, window or set-returning call whose result the column is; else NULL. */
static Expr *call_behind(const Level *level, ColumnId id)
{
    for (uint32_t i = 0; i < level->aggs.count; i++) {
        if (level->aggs.data[i].id == id)
            return level->aggs.data[i].agg;
    }
    for (uint32_t i = 0; i < level->window_calls.count; i++) {
        if (level->window_calls.data[i].id == id)
            return level->window_calls.data[i].call;
    }
    for (uint32_t i = 0; i < level->sets.count; i++) {
        if (level->sets.data[i].id == id)
            return level->sets.data[i].call;
    }
    return NULL;
}

static bool find_column(void *arg, Expr *expr)
{
    ColumnSearch *search = arg;
    Expr *call = expr->kind == EXPR_COLUMN ? call_behind(search->level, expr->column.id) : NULL;

    if (call) /* count(*) has no column */
        expr_walk(call, find_column, search);
    else if (expr->kind == EXPR_COLUMN)
        search->found |= bind_column_info(search->b, expr->column.id)->level == search->level;
    for (uint32_t i = 0; expr->kind == EXPR_SUBQUERY && i < expr->subquery.outer_count; i++)
        search->found |=
            bind_column_info(search->b, expr->subquery.outer[i])->level == search->level;
    return !search->found;
}

/* As in PostgreSQL, items with columns are compared one by one instead of being brought to one
   type, which makes a difference only if there are several types. */
static void put_shared_first(Binder *b, const Level *level, InOperands *in, uint32_t count)
{
    Expr **apart = scope_new_array(b->scope, Expr *, count);
    AstNode **written = scope_new_array(b->scope, AstNode *, count);
    uint32_t shared = 0, apart_count = 0;
    bool is_uniform = true;

    for (uint32_t i = 0; i < count; i++)
        is_uniform &= in->items[i]->type.oid == in->left->type.oid;
    for (uint32_t i = 0; !is_uniform && i < count; i++) {
        ColumnSearch search = {b, level, false};
        expr_walk(in->items[i], find_column, &search);
        if (search.found) {
            written[apart_count] = in->written[i];
            apart[apart_count++] = in->items[i];
        } else {
            in->written[shared] = in->written[i];
            in->items[shared++] = in->items[i];
        }
    }
    memcpy(in->items + shared, apart, apart_count * sizeof *apart);
    memcpy(in->written + shared, written, apart_count * sizeof *written);
    in->shared = count - apart_count;
}

/* If a user's operator takes the shared items' common type, they get it and are no longer shared.
 */
static Status offer_to_user(Binder *b, const AstInList *ast, InOperands *in)
{
    Status st = OK;
    ImpliedOperator test = {.name = str_from(ast->negated ? "<>" : "="),
                            .left = in->left,
                            .location = ast->node.location};
    const UserOperator *op;
    ClassObjects visible;
    Oid type;

    TRY(bind_find_visible(b, OBJECT_OPERATOR, &(AstName){.name = test.name}, &visible));
    if (visible.count == 0)
        return OK;
    Expr **all = scope_new_array(b->scope, Expr *, in->shared + 1);

    all[0] = in->left;
    memcpy(all + 1, in->items, in->shared * sizeof *all);
    TRY(bind_common_type(b, all, in->shared + 1, NULL, &type));
    for (uint32_t i = 0; type && i <= in->shared; i++) {
        if (!bind_has_cast(b, all[i]->type.oid, type, CAST_IMPLICIT))
            return OK;
    }
    if (type == OID_INVALID || type == OID_RECORD)
        return OK;
    test.right = expr_null(b->scope, sql_type(type));
    TRY(bind_find_implied(b, &test, &op));
    for (; op && in->shared > 0; in->shared--) {
        Expr **item = &in->items[in->shared - 1];

        TRY(bind_coerce(b, *item, sql_type(type), CAST_IMPLICIT, test.location, item));
    }
done:
    return st;
}

Status bind_in_list(Binder *b, Level *level, const AstInList *ast, Expr **out)
{
    Status st = OK;
    uint32_t count = ast->items.count;
    InOperands in = {.items = scope_new_array(b->scope, Expr *, count),
                     .written = ast_list(b->scope, ast->items.items, count).items};

    if (ast_is(ast->arg, AST_ROW))
        return in_of_rows(b, level, ast, out);
    TRY(bind_expr(b, level, ast->arg, &in.left));
    for (uint32_t i = 0; i < count; i++)
        TRY(bind_expr(b, level, in.written[i], &in.items[i]));
    put_shared_first(b, level, &in, count);
    *out = NULL;
    if (in.shared > 1)
        TRY(offer_to_user(b, ast, &in));
    if (in.shared > 1)
        TRY(in_of_one_type(b, in.left, in.items, in.shared, ast, out));
    if (*out == NULL || in.shared < count)
        TRY(in_of_equalities(b, level, &in, *out ? in.shared : 0, ast, out));
done:
    return st;
}

// --- BETWEEN -----------------------------------------------------------------------------------

static Status bind_bound(Binder *b, Level *level, const AstBetween *ast, Str op, const AstNode *end,
                         Expr **out)
{
    Status st = OK;
    Expr *arg, *bound;

    if (ast_is(ast->arg, AST_ROW) && ast_is(end, AST_ROW)) {
        RowPair rows = {level, (const AstRow *)ast->arg, (const AstRow *)end,
                        NULL,  ast->node.location,       false};
        return bind_row_op(b, &rows, op, out);
    }
    TRY(bind_again(b, level, ast->arg, &arg));
    TRY(bind_expr(b, level, end, &bound));
    TRY(bind_implied(b, &(ImpliedOperator){op, arg, bound, end, ast->node.location, false}, out));
done:
    return st;
}

static Status bind_range(Binder *b, Level *level, const AstBetween *ast, const AstNode *low,
                         const AstNode *high, Expr **out)
{
    Status st = OK;
    int32_t location = ast->node.location;
    Expr *from, *to;

    TRY(bind_bound(b, level, ast, ast->negated ? STR("<") : STR(">="), low, &from));
    TRY(bind_bound(b, level, ast, ast->negated ? STR(">") : STR("<="), high, &to));
    *out = bind_bool_expr(b, ast->negated ? EXPR_OR : EXPR_AND, from, to, location);
    TRY(bind_check_no_set(b, level, *out, ast->negated ? "OR" : "AND"));
done:
    return st;
}

Status bind_between(Binder *b, Level *level, const AstBetween *ast, Expr **out)
{
    Status st = OK;
    Expr *straight, *swapped;

    TRY(bind_range(b, level, ast, ast->low, ast->high, &straight));
    *out = straight;
    if (!ast->symmetric)
        goto done;
    TRY(bind_range(b, level, ast, ast->high, ast->low, &swapped));
    *out =
        bind_bool_expr(b, ast->negated ? EXPR_AND : EXPR_OR, straight, swapped, ast->node.location);
done:
    return st;
}

// --- LIKE --------------------------------------------------------------------------------------

static Status like_pattern(Binder *b, Level *level, const AstLike *ast, Expr **pattern)
{
    Status st = OK;
    Expr *args[2];
    uint32_t count = 1;
    bool similar = ast->kind == AST_LIKE_SIMILAR;

    TRY(bind_expr(b, level, ast->pattern, &args[0]));
    *pattern = args[0];
    if (ast->escape == NULL && !similar)
        goto done;
    if (ast->escape) {
        TRY(bind_expr(b, level, ast->escape, &args[1]));
        count = 2;
    }
    Str name = similar ? STR("similar_to_escape") : STR("like_escape");
    TRY(bind_call(b, name, args, count, ast->node.location, pattern));
done:
    return st;
}

Status bind_like(Binder *b, Level *level, const AstLike *ast, Expr **out)
{
    static const char *const ops[][2] = {[AST_LIKE_LIKE] = {"~~", "!~~"},
                                         [AST_LIKE_ILIKE] = {"~~*", "!~~*"},
                                         [AST_LIKE_SIMILAR] = {"~", "!~"}};
    Status st = OK;
    Expr *arg, *pattern;

    TRY(bind_expr(b, level, ast->arg, &arg));
    TRY(like_pattern(b, level, ast, &pattern));
    TRY(bind_implied(b,
                     &(ImpliedOperator){str_from(ops[ast->kind][ast->negated]), arg, pattern,
                                        ast->pattern, ast->node.location, false},
                     out));
done:
    return st;
}

// --- IS ----------------------------------------------------------------------------------------

static Expr *null_test(Binder *b, Expr *arg, bool negated, int32_t location)
{
    Expr *expr = expr_new(b->scope, EXPR_IS_NULL, sql_type(OID_BOOL), 1);

    expr->args[0] = arg;
    expr->test.negated = negated;
    expr->location = location;
    return bind_fold(b, expr);
}

/* An AND or OR needs two arguments. */
static Expr *simplest(Binder *b, Expr *tests)
{
    if (tests->args_count == 0)
        return expr_const(b->scope,
                          &(Datum){.type = tests->type, .boolean = tests->kind == EXPR_AND});
    return tests->args_count == 1 ? tests->args[0] : tests;
}

/* ROW(a, b) IS [NOT] NULL holds when it holds for every column. */
static Status bind_row_null_test(Binder *b, Level *level, const AstNullTest *ast, Expr **out)
{
    Status st = OK;
    RowEntries row;

    TRY(bind_row_entries(b, level, (const AstRow *)ast->arg, &row));
    Expr *all = expr_new(b->scope, EXPR_AND, sql_type(OID_BOOL), row.count);

    for (uint32_t i = 0; i < row.count; i++) {
        Expr *arg;
        TRY(bind_row_entry(b, level, row.data[i], &arg));
        all->args[i] = null_test(b, arg, ast->negated, ast->node.location);
    }
    *out = simplest(b, all);
done:
    return st;
}

Status bind_null_test(Binder *b, Level *level, const AstNullTest *ast, Expr **out)
{
    Status st = OK;
    Expr *arg;
    Str of_row = ast->negated ? STR("row_is_not_null") : STR("row_is_null");

    if (ast_is(ast->arg, AST_ROW))
        return bind_row_null_test(b, level, ast, out);
    TRY(bind_expr(b, level, ast->arg, &arg));
    if (type_is_row(arg->type.oid))
        return bind_call(b, of_row, &arg, 1, ast->node.location, out);
    *out = null_test(b, arg, ast->negated, ast->node.location);
done:
    return st;
}

Status bind_boolean_test(Binder *b, Level *level, const AstBooleanTest *ast, Expr **out)
{
    static const struct {
        BoolTest test;
        const char *words[2];
    } tests[] = {[AST_TRUTH_TRUE] = {IS_TRUE, {"IS TRUE", "IS NOT TRUE"}},
                 [AST_TRUTH_FALSE] = {IS_FALSE, {"IS FALSE", "IS NOT FALSE"}},
                 [AST_TRUTH_UNKNOWN] = {IS_UNKNOWN, {"IS UNKNOWN", "IS NOT UNKNOWN"}}};
    Status st = OK;
    Expr *expr = expr_new(b->scope, EXPR_IS_BOOL, sql_type(OID_BOOL), 1);

    TRY(bind_expr(b, level, ast->arg, &expr->args[0]));
    TRY(bind_coerce_bool(b, expr->args[0], tests[ast->truth].words[ast->negated], &expr->args[0]));
    TRY(bind_check_no_set(b, level, expr->args[0], tests[ast->truth].words[ast->negated]));
    expr->test.test = tests[ast->truth].test;
    expr->test.negated = ast->negated;
    expr->location = ast->node.location;
    *out = bind_fold(b, expr);
done:
    return st;
}

/* Both sides as the equality operator's operands. */
static Status distinct_pair(Binder *b, Expr *left, Expr *right, const AstDistinctFrom *ast,
                            Expr **out)
{
    Status st = OK;
    int32_t location = ast->node.location;
    Expr *equality;
    Expr *expr = expr_new(b->scope, EXPR_DISTINCT, sql_type(OID_BOOL), 2);
    const OperatorInfo *op;

    if (left->type.oid == OID_UNKNOWN && right->type.oid == OID_UNKNOWN)
        TRY(bind_resolve_unknown(b, &left));
    TRY(bind_tid_variable(b, &left, right));
    TRY(bind_tid_variable(b, &right, left));
    TRY(bind_find_operator(b, STR("="), left, right, location, &op));
    if (op->left != op->right) {
        Expr *both[2] = {left, right};
        SqlType type;
        Oid common;
        TRY(bind_common_type(b, both, 2, "IS DISTINCT FROM", &common));
        TRY(bind_to_common(b, both, 2, common, "IS DISTINCT FROM", &type));
        left = both[0];
        right = both[1];
        TRY(bind_find_operator(b, STR("="), left, right, location, &op));
    }
    TRY(bind_apply_op(b, STR("="), left, right, location, &equality));
    if (equality->kind == EXPR_FUNC) {
        memcpy(expr->args, equality->args, 2 * sizeof(Expr *));
    } else {
        Oid types[2] = {operand_type(op->left, left, right->type.oid),
                        operand_type(op->right, right, left->type.oid)};
        TRY(bind_coerce(b, left, sql_type(types[0]), CAST_IMPLICIT, location, &expr->args[0]));
        TRY(bind_coerce(b, right, sql_type(types[1]), CAST_IMPLICIT, location, &expr->args[1]));
        TRY(bind_align_numeric(b, &expr->args[0], &expr->args[1]));
    }
    expr->test.negated = ast->negated;
    expr->location = location;
    *out = bind_fold(b, expr);
done:
    return st;
}

static Status distinct_rows(Binder *b, Level *level, const AstDistinctFrom *ast, Expr **out)
{
    Status st = OK;
    bool is_plain = bind_rows_are_plain((const AstRow *)ast->left, (const AstRow *)ast->right);
    RowEntries left, right;

    TRY(bind_row_entries(b, level, (const AstRow *)ast->left, &left));
    TRY(bind_row_entries(b, level, (const AstRow *)ast->right, &right));
    Expr *expr =
        expr_new(b->scope, ast->negated ? EXPR_AND : EXPR_OR, sql_type(OID_BOOL), left.count);

    if (left.count != right.count)
        BIND_FAIL(b, ast->node.location, E_SYNTAX, "unequal number of entries in row expressions");
    for (uint32_t i = 0; i < left.count; i++) {
        Expr *l, *r;
        TRY(bind_row_entry(b, level, left.data[i], &l));
        TRY(bind_row_entry(b, level, right.data[i], &r));
        AstDistinctFrom pair = *ast;

        pair.left = (AstNode *)left.data[i].ast;
        pair.right = (AstNode *)right.data[i].ast;
        if (is_plain)
            TRY(bind_null_aware(
                b, level, &pair.node,
                &(ImpliedOperator){STR("="), l, r, pair.right, ast->node.location, true},
                &expr->args[i]));
        if (expr->args[i] == NULL)
            TRY(distinct_pair(b, l, r, ast, &expr->args[i]));
    }
    *out = simplest(b, expr);
done:
    return st;
}

Status bind_distinct_from(Binder *b, Level *level, const AstDistinctFrom *ast, Expr **out)
{
    Status st = OK;
    Expr *left, *right;

    if (ast_is(ast->left, AST_ROW) && ast_is(ast->right, AST_ROW)) {
        st = distinct_rows(b, level, ast, out);
        if (st != E_UNDEFINED_FUNCTION ||
            !bind_compares_as_records(b, (const AstRow *)ast->left, (const AstRow *)ast->right))
            return st;
        error_clear(b->ctx); /* They are compared as records, as in bind_row_op. */
        st = OK;
    }
    TRY(bind_expr(b, level, ast->left, &left));
    TRY(bind_expr(b, level, ast->right, &right));
    TRY(bind_null_aware(
        b, level, &ast->node,
        &(ImpliedOperator){STR("="), left, right, ast->right, ast->node.location, true}, out));
    if (*out == NULL)
        TRY(distinct_pair(b, left, right, ast, out));
done:
    return st;
}
