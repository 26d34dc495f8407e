// SPDX-License-Identifier: Apache-2.0
//
// Constructors of SQL syntax trees; see build.h.
// Operators and core functions are qualified, so that the search path cannot replace them.
#include "sql/cypher/build.h"

#include "types/graph/agtype.h"

static AstList copy(const Builder *b, AstList list)
{
    return list.count ? ast_list(b->scope, list.items, list.count) : list;
}

AstNode *build_call(const Builder *b, Str schema, const char *name, AstList args)
{
    AstFuncCall *call = BUILD(b, AST_FUNC_CALL, AstFuncCall);

    call->name = (AstName){.schema = schema, .name = str_from(name)};
    call->args = copy(b, args);
    return &call->node;
}

AstNode *build_op(const Builder *b, AstNode *left, const char *op, AstNode *right)
{
    AstOp *node = BUILD(b, AST_OP, AstOp);

    node->op = (AstName){.schema = STR("pg_catalog"), .name = str_from(op)};
    node->left = left;
    node->right = right;
    return &node->node;
}

AstNode *build_logic(const Builder *b, AstBoolOp op, AstList args)
{
    if (op != AST_NOT && args.count < 2)
        return args.count ? args.items[0] : NULL;
    AstBoolExpr *node = BUILD(b, AST_BOOL_EXPR, AstBoolExpr);

    node->op = op;
    node->args = copy(b, args);
    return &node->node;
}

AstNode *build_is_null(const Builder *b, AstNode *arg)
{
    AstNullTest *test = BUILD(b, AST_NULL_TEST, AstNullTest);

    test->arg = arg;
    return &test->node;
}

AstNode *build_coalesce(const Builder *b, AstList args)
{
    AstCoalesce *node = BUILD(b, AST_COALESCE, AstCoalesce);

    node->args = copy(b, args);
    return &node->node;
}

AstNode *build_case(const Builder *b, AstList args)
{
    AstCase *node = BUILD(b, AST_CASE, AstCase);
    Nodes whens = {0};

    for (uint32_t i = 0; i + 1 < args.count; i += 2) {
        AstCaseWhen *when = BUILD(b, AST_CASE_WHEN, AstCaseWhen);
        when->condition = args.items[i];
        when->result = args.items[i + 1];
        array_push(b->scope, &whens, &when->node);
    }
    node->whens = build_list(whens);
    node->otherwise = args.items[args.count - 1];
    return &node->node;
}

AstNode *build_cast(const Builder *b, AstNode *arg, const char *type)
{
    AstCast *cast = BUILD(b, AST_CAST, AstCast);

    cast->arg = arg;
    cast->type = BUILD(b, AST_TYPE_NAME, AstTypeName);
    cast->type->name =
        (AstName){.schema = strcmp(type, "agtype") == 0 ? b->functions : STR("pg_catalog"),
                  .name = str_from(type)};
    return &cast->node;
}

static AstConst *constant(const Builder *b, AstConstKind kind, Str text)
{
    AstConst *node = BUILD(b, AST_CONST, AstConst);

    node->kind = kind;
    node->text = str_copy(b->scope, text);
    return node;
}

AstNode *build_null(const Builder *b, const char *type)
{
    return build_cast(b, &constant(b, AST_CONST_NULL, STR(""))->node, type);
}

AstNode *build_bool(const Builder *b, bool value)
{
    AstConst *node = constant(b, AST_CONST_BOOL, STR(""));

    node->boolean = value;
    return &node->node;
}

AstConst *build_int(const Builder *b, int32_t value)
{
    AstConst *node = constant(b, AST_CONST_INT, STR(""));

    node->integer = value;
    return node;
}

AstNode *build_bigint(const Builder *b, int64_t value)
{
    Str digits = str_from(scope_printf(b->scope, "%lld", (long long)value));

    return build_cast(b, &constant(b, AST_CONST_STRING, digits)->node, "int8");
}

AstNode *build_text(const Builder *b, Str text)
{
    return build_cast(b, &constant(b, AST_CONST_STRING, text)->node, "text");
}

AstNode *build_value(const Builder *b, Str value)
{
    StrBuf text = {0};

    if (ag_is_null(value))
        return build_null(b, "agtype");
    ag_print(&text, value, false);
    AstConst *literal = constant(b, AST_CONST_STRING, strbuf_str(&text));
    strbuf_free(&text);
    return build_cast(b, &literal->node, "agtype");
}

AstNode *build_param(const Builder *b, int32_t number)
{
    AstParam *param = BUILD(b, AST_PARAM, AstParam);

    param->number = number;
    return &param->node;
}

AstNode *build_column(const Builder *b, Str table, Str column)
{
    AstColumnRef *ref = BUILD(b, AST_COLUMN_REF, AstColumnRef);

    ref->path = (AstNames){scope_new_array(b->scope, Str, 2), 2};
    ref->path.items[0] = table;
    ref->path.items[1] = column;
    return &ref->node;
}

Str build_column_name(const Builder *b, uint32_t at)
{
    static const char first[][3] = {"c1", "c2", "c3", "c4", "c5", "c6", "c7", "c8", "c9"};

    return str_from(at < ARRAY_COUNT(first) ? first[at] : scope_printf(b->scope, "c%u", at + 1));
}

AstAlias *build_alias(const Builder *b, Str name)
{
    AstAlias *alias = BUILD(b, AST_ALIAS, AstAlias);

    alias->name = name;
    return alias;
}

AstSelect *build_select(const Builder *b, AstList values, AstList from, AstNode *where)
{
    AstSelect *select = BUILD(b, AST_SELECT, AstSelect);

    select->targets = copy(b, values);
    for (uint32_t i = 0; i < values.count; i++) {
        AstTarget *target = BUILD(b, AST_TARGET, AstTarget);
        target->name = build_column_name(b, i);
        target->value = values.items[i];
        select->targets.items[i] = &target->node;
    }
    select->from = copy(b, from);
    select->where = where;
    return select;
}

AstNode *build_union(const Builder *b, AstList queries, bool all)
{
    if (queries.count == 1)
        return queries.items[0];
    AstSelect *select = BUILD(b, AST_SELECT, AstSelect);

    select->setop = AST_SETOP_UNION;
    select->setop_all = all;
    select->args = copy(b, queries);
    return &select->node;
}

AstNode *build_sublink(const Builder *b, AstSublinkKind kind, AstNode *query)
{
    AstSublink *link = BUILD(b, AST_SUBLINK, AstSublink);

    link->kind = kind;
    link->query = query;
    return &link->node;
}

AstNode *build_sort_key(const Builder *b, AstNode *value, bool descending)
{
    AstSortKey *key = BUILD(b, AST_SORT_KEY, AstSortKey);

    key->expr = value;
    key->order = descending ? AST_SORT_DESC : AST_SORT_DEFAULT;
    return &key->node;
}

AstNode *build_subquery(const Builder *b, AstNode *query, Str alias, bool lateral)
{
    AstSubselect *item = BUILD(b, AST_SUBSELECT, AstSubselect);

    item->query = query;
    item->alias = build_alias(b, alias);
    item->lateral = lateral;
    return &item->node;
}

AstNode *build_lateral_call(const Builder *b, AstNode *call, Str alias)
{
    AstRangeFunction *item = BUILD(b, AST_RANGE_FUNCTION, AstRangeFunction);
    AstRowsFromItem *function = BUILD(b, AST_ROWS_FROM_ITEM, AstRowsFromItem);

    function->function = call;
    item->functions = copy(b, NODES(&function->node));
    item->alias = build_alias(b, alias);
    item->alias->columns = (AstNames){scope_new(b->scope, Str), 1};
    item->alias->columns.items[0] = build_column_name(b, 0);
    return &item->node;
}

AstNode *build_joined(const Builder *b, AstJoinType type, AstNode *left, AstNode *right)
{
    AstJoin *join = BUILD(b, AST_JOIN, AstJoin);

    join->type = type;
    join->left = left;
    join->right = right;
    join->on = type == AST_JOIN_LEFT ? build_bool(b, true) : NULL;
    return &join->node;
}
