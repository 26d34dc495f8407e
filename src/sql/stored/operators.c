// SPDX-License-Identifier: Apache-2.0
//
// Spells out the constructs that imply a user's operator, one function for each.
// See operators.h.
#include "sql/stored/operators.h"

#include "sql/ast_walk.h"

typedef struct Expander {
    Scope *scope;
    const U64Map *operators;
} Expander;

static const Object *implied(const Expander *e, const char *name, const AstNode *right)
{
    return u64map_get(e->operators, trace_operator_key(right, str_from(name)));
}

static AstNode *apply(const Expander *e, AstName name, AstNode *left, AstNode *right)
{
    AstOp *op = ast_new(e->scope, AST_OP, AstOp, -1);

    op->op = name;
    op->left = left;
    op->right = right;
    return &op->node;
}

static AstNode *compare_values(const Expander *e, const char *name, AstNode *left, AstNode *right)
{
    const Object *user = implied(e, name, right);

    return apply(e, user ? stored_object_name(e->scope, user) : (AstName){.name = str_from(name)},
                 left, right);
}

static AstNode *combine(const Expander *e, AstBoolOp op, AstNode **args, uint32_t count)
{
    AstBoolExpr *all = ast_new(e->scope, AST_BOOL_EXPR, AstBoolExpr, -1);

    all->op = op;
    all->args = ast_list(e->scope, args, count);
    return count == 1 && op != AST_NOT ? args[0] : &all->node;
}

/* The entries of the right row, if both operands are written rows; else none. */
static AstList right_entries(const AstNode *left, const AstNode *right)
{
    return ast_is(left, AST_ROW) && ast_is(right, AST_ROW) ? ((const AstRow *)right)->args
                                                           : (AstList){0};
}

static bool rows_imply(const Expander *e, const char *name, const AstNode *left,
                       const AstNode *right)
{
    AstList entries = right_entries(left, right);
    bool found = false;

    for (uint32_t i = 0; i < entries.count; i++)
        found |= implied(e, name, entries.items[i]) || implied(e, "=", entries.items[i]);
    return found;
}

static bool implies(const Expander *e, const char *name, const AstNode *left, const AstNode *right)
{
    return implied(e, name, right) || rows_imply(e, name, left, right);
}

/* Rows are spelled out as in bind/expr/bind_row.c. */
static AstNode *compare(const Expander *e, const char *name, AstNode *left, AstNode *right)
{
    if (!rows_imply(e, name, left, right))
        return compare_values(e, name, left, right);
    AstNode **a = ((AstRow *)left)->args.items, **b = ((AstRow *)right)->args.items;
    uint32_t count = ((AstRow *)right)->args.count;
    AstNode **tests = scope_new_array(e->scope, AstNode *, count);

    for (uint32_t i = 0; i < count; i++)
        tests[i] = compare_values(e, name, a[i], b[i]);
    if (strcmp(name, "=") == 0 || strcmp(name, "<>") == 0)
        return combine(e, name[0] == '=' ? AST_AND : AST_OR, tests, count);
    AstNode *rest = tests[count - 1];

    for (uint32_t i = count - 1; i-- > 0;) {
        AstNode *strict = compare_values(e, name[0] == '<' ? "<" : ">", a[i], b[i]);

        rest = combine(e, AST_AND, (AstNode *[]){compare_values(e, "=", a[i], b[i]), rest}, 2);
        rest = combine(e, AST_OR, (AstNode *[]){strict, rest}, 2);
    }
    return rest;
}

static AstNode *expand_op(const Expander *e, const AstOp *op)
{
    if (right_entries(op->left, op->right).count == 0)
        return NULL;
    const char *name = str_to_c(e->scope, op->op.name);

    return rows_imply(e, name, op->left, op->right) ? compare(e, name, op->left, op->right) : NULL;
}

static AstNode *call(const Expander *e, const char *name, AstNode **args, uint32_t count)
{
    AstFuncCall *function = ast_new(e->scope, AST_FUNC_CALL, AstFuncCall, -1);

    function->name = (AstName){.schema = STR("pg_catalog"), .name = str_from(name)};
    function->args = ast_list(e->scope, args, count);
    return &function->node;
}

static AstNode *choose(const Expander *e, AstNode *condition, AstNode *result, AstNode *otherwise)
{
    AstCase *choice = ast_new(e->scope, AST_CASE, AstCase, -1);
    AstCaseWhen *when = ast_new(e->scope, AST_CASE_WHEN, AstCaseWhen, -1);

    when->condition = condition;
    when->result = result;
    choice->whens = ast_list(e->scope, &(AstNode *){&when->node}, 1);
    choice->otherwise = otherwise;
    return &choice->node;
}

/* num_nulls(left, right) = count. A literal is left out, as it would be read as text there. */
static AstNode *has_nulls(const Expander *e, AstNode *left, AstNode *right, int32_t count)
{
    AstConst *number = ast_new(e->scope, AST_CONST, AstConst, -1);
    AstNode *args[2];
    uint32_t args_count = 0;

    if (!ast_is_string(left))
        args[args_count++] = left;
    if (!ast_is_string(right) || args_count == 0)
        args[args_count++] = right;
    number->kind = AST_CONST_INT;
    number->integer = count;
    return apply(e, (AstName){.schema = STR("pg_catalog"), .name = STR("=")},
                 call(e, "num_nulls", args, args_count), &number->node);
}

static AstNode *expand_in(const Expander *e, const AstInList *in)
{
    const char *name = in->negated ? "<>" : "=";
    bool found = false;

    for (uint32_t i = 0; i < in->items.count; i++)
        found |= implies(e, name, in->arg, in->items.items[i]);
    if (!found)
        return NULL;
    AstNode **tests = scope_new_array(e->scope, AstNode *, in->items.count);

    for (uint32_t i = 0; i < in->items.count; i++)
        tests[i] = compare(e, name, in->arg, in->items.items[i]);
    return combine(e, in->negated ? AST_AND : AST_OR, tests, in->items.count);
}

static AstNode *expand_case(const Expander *e, const AstCase *simple)
{
    bool found = false;

    for (uint32_t i = 0; simple->arg && i < simple->whens.count; i++)
        found |= implied(e, "=", ((const AstCaseWhen *)simple->whens.items[i])->condition) != NULL;
    if (!found)
        return NULL;
    AstCase *searched = scope_new(e->scope, AstCase);

    *searched = *simple;
    searched->arg = NULL;
    searched->whens = ast_list(e->scope, simple->whens.items, simple->whens.count);
    for (uint32_t i = 0; i < simple->whens.count; i++) {
        AstCaseWhen *when = scope_new(e->scope, AstCaseWhen);

        *when = *(const AstCaseWhen *)simple->whens.items[i];
        when->condition = compare(e, "=", simple->arg, when->condition);
        searched->whens.items[i] = &when->node;
    }
    return &searched->node;
}

static AstNode *expand_between(const Expander *e, const AstBetween *between)
{
    const char *from = between->negated ? "<" : ">=", *to = between->negated ? ">" : "<=";
    AstNode *ends[] = {between->low, between->high}, *ranges[2];
    uint32_t count = between->symmetric ? 2 : 1;
    bool found = false;

    for (uint32_t i = 0; i < count; i++)
        found |=
            implies(e, from, between->arg, ends[i]) || implies(e, to, between->arg, ends[1 - i]);
    if (!found)
        return NULL;
    for (uint32_t i = 0; i < count; i++)
        ranges[i] = combine(e, between->negated ? AST_OR : AST_AND,
                            (AstNode *[]){compare(e, from, between->arg, ends[i]),
                                          compare(e, to, between->arg, ends[1 - i])},
                            2);
    return combine(e, between->negated ? AST_AND : AST_OR, ranges, count);
}

static AstNode *expand_like(const Expander *e, const AstLike *like)
{
    const Object *user = implied(e, "~", like->pattern);
    bool is_similar = like->kind == AST_LIKE_SIMILAR;
    AstNode *pattern = like->pattern;

    if (user == NULL)
        return NULL;
    if (is_similar || like->escape)
        pattern = call(e, is_similar ? "similar_to_escape" : "like_escape",
                       (AstNode *[]){pattern, like->escape}, like->escape ? 2 : 1);
    return apply(e, stored_object_name(e->scope, user), like->arg, pattern);
}

/* The operator's result for a NULL does not count, here and in IS DISTINCT FROM. */
static AstNode *expand_nullif(const Expander *e, const AstNullIf *ast)
{
    if (!implied(e, "=", ast->right))
        return NULL;
    AstNode *tests[] = {compare(e, "=", ast->left, ast->right),
                        has_nulls(e, ast->left, ast->right, 0)};
    AstConst *null = ast_new(e->scope, AST_CONST, AstConst, -1);

    null->kind = AST_CONST_NULL;
    return choose(e, combine(e, AST_AND, tests, 2), &null->node, ast->left);
}

static AstNode *expand_distinct_rows(const Expander *e, const AstDistinctFrom *ast)
{
    AstList entries = right_entries(ast->left, ast->right);
    AstNode **tests = scope_new_array(e->scope, AstNode *, entries.count);

    for (uint32_t i = 0; i < entries.count; i++) {
        AstDistinctFrom *pair = ast_new(e->scope, AST_DISTINCT_FROM, AstDistinctFrom, -1);

        pair->left = ((const AstRow *)ast->left)->args.items[i];
        pair->right = entries.items[i];
        pair->negated = ast->negated;
        tests[i] = stored_expand_operators(e->scope, e->operators, &pair->node);
    }
    return combine(e, ast->negated ? AST_AND : AST_OR, tests, entries.count);
}

static AstNode *expand_distinct(const Expander *e, const AstDistinctFrom *ast)
{
    if (rows_imply(e, "=", ast->left, ast->right))
        return expand_distinct_rows(e, ast);
    if (!implied(e, "=", ast->right))
        return NULL;
    AstNode *same =
        choose(e, has_nulls(e, ast->left, ast->right, 0), compare(e, "=", ast->left, ast->right),
               has_nulls(e, ast->left, ast->right, 2));

    return ast->negated ? same : combine(e, AST_NOT, &same, 1);
}

AstNode *stored_expand_operators(Scope *scope, const U64Map *operators, const AstNode *node)
{
    Expander e = {scope, operators};
    AstNode *expanded = NULL;

    switch (node->kind) {
    case AST_OP: expanded = expand_op(&e, (const AstOp *)node); break;
    case AST_IN_LIST: expanded = expand_in(&e, (const AstInList *)node); break;
    case AST_CASE: expanded = expand_case(&e, (const AstCase *)node); break;
    case AST_BETWEEN: expanded = expand_between(&e, (const AstBetween *)node); break;
    case AST_LIKE: expanded = expand_like(&e, (const AstLike *)node); break;
    case AST_NULLIF: expanded = expand_nullif(&e, (const AstNullIf *)node); break;
    case AST_DISTINCT_FROM: expanded = expand_distinct(&e, (const AstDistinctFrom *)node); break;
    default: break;
    }
    return expanded ? expanded : (AstNode *)node;
}

const Object *stored_join_operator(const Catalog *catalog, const AstNames *list, uint32_t at)
{
    Oid oid = at > 0 && at < list->count ? stored_type_oid(&(AstName){.name = list->items[at]}) : 0;
    const Object *object = oid ? catalog_by_oid(catalog, oid) : NULL;

    return object && object->kind == OBJECT_OPERATOR ? object : NULL;
}

AstNames stored_join_columns(Scope *scope, const Catalog *catalog, const AstNames *list)
{
    AstNames columns = {scope_new_array(scope, Str, list->count + 1), 0};

    for (uint32_t i = 0; i < list->count; i++) {
        if (stored_join_operator(catalog, list, i) == NULL)
            columns.items[columns.count++] = list->items[i];
    }
    return columns;
}
