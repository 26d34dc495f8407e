// SPDX-License-Identifier: Apache-2.0
//
// Walks syntax trees by a table of each node kind's children; see ast_walk.h. Recursion is bounded
// by AST_DEPTH_MAX.
#include "sql/ast_walk.h"
#include "sql/ast_define.h"
#include "sql/ast_merge.h"
#include "sql/ast_partition.h"
#include "sql/ast_routine.h"

#define CHILDREN_MAX 14

typedef struct Child {
    uint16_t offset; /* 0 ends the row */
    bool is_list;
} Child;

#define CHILD(T, field)                                                                           \
    {                                                                                             \
        offsetof(T, field), __builtin_types_compatible_p(__typeof__(((T *)NULL)->field), AstList) \
    }

static const Child children[AST_KIND_COUNT][CHILDREN_MAX + 1] = {
    [AST_INDIRECTION] = {CHILD(AstIndirection, arg), CHILD(AstIndirection, steps)},
    [AST_SUBSCRIPT] = {CHILD(AstSubscript, lower), CHILD(AstSubscript, upper)},
    [AST_FUNC_CALL] = {CHILD(AstFuncCall, args), CHILD(AstFuncCall, order),
                       CHILD(AstFuncCall, filter), CHILD(AstFuncCall, over),
                       CHILD(AstFuncCall, json)},
    [AST_JSON] = {CHILD(AstJson, returning), CHILD(AstJson, on_empty.value),
                  CHILD(AstJson, on_error.value), CHILD(AstJson, columns)},
    [AST_JSON_FORMAT] = {CHILD(AstJsonFormat, value)},
    [AST_NAMED_ARG] = {CHILD(AstNamedArg, arg)},
    [AST_OP] = {CHILD(AstOp, left), CHILD(AstOp, right)},
    [AST_OP_ANY] = {CHILD(AstOpAny, left), CHILD(AstOpAny, right)},
    [AST_BOOL_EXPR] = {CHILD(AstBoolExpr, args)},
    [AST_NULL_TEST] = {CHILD(AstNullTest, arg)},
    [AST_BOOLEAN_TEST] = {CHILD(AstBooleanTest, arg)},
    [AST_DISTINCT_FROM] = {CHILD(AstDistinctFrom, left), CHILD(AstDistinctFrom, right)},
    [AST_BETWEEN] = {CHILD(AstBetween, arg), CHILD(AstBetween, low), CHILD(AstBetween, high)},
    [AST_IN_LIST] = {CHILD(AstInList, arg), CHILD(AstInList, items)},
    [AST_LIKE] = {CHILD(AstLike, arg), CHILD(AstLike, pattern), CHILD(AstLike, escape)},
    [AST_CASE] = {CHILD(AstCase, arg), CHILD(AstCase, whens), CHILD(AstCase, otherwise)},
    [AST_CASE_WHEN] = {CHILD(AstCaseWhen, condition), CHILD(AstCaseWhen, result)},
    [AST_COALESCE] = {CHILD(AstCoalesce, args)},
    [AST_NULLIF] = {CHILD(AstNullIf, left), CHILD(AstNullIf, right)},
    [AST_MIN_MAX] = {CHILD(AstMinMax, args)},
    [AST_CAST] = {CHILD(AstCast, arg), CHILD(AstCast, type)},
    [AST_TRY_CAST] = {CHILD(AstTryCast, arg), CHILD(AstTryCast, fallback)},
    [AST_COLLATE] = {CHILD(AstCollate, arg)},
    [AST_ROW] = {CHILD(AstRow, args)},
    [AST_ARRAY] = {CHILD(AstArray, elements)},
    [AST_SUBLINK] = {CHILD(AstSublink, test), CHILD(AstSublink, query)},
    [AST_GROUPING] = {CHILD(AstGrouping, args)},
    [AST_TARGET] = {CHILD(AstTarget, value), CHILD(AstTarget, indirection)},
    [AST_MULTI_ASSIGN] = {CHILD(AstMultiAssign, source)},
    [AST_SORT_KEY] = {CHILD(AstSortKey, expr)},
    [AST_GROUPING_SET] = {CHILD(AstGroupingSet, content)},
    [AST_WINDOW_DEF] = {CHILD(AstWindowDef, partition), CHILD(AstWindowDef, order),
                        CHILD(AstWindowDef, start_offset), CHILD(AstWindowDef, end_offset)},
    [AST_SUBSELECT] = {CHILD(AstSubselect, query)},
    [AST_RANGE_FUNCTION] = {CHILD(AstRangeFunction, functions)},
    [AST_ROWS_FROM_ITEM] = {CHILD(AstRowsFromItem, function)},
    [AST_TABLE_SAMPLE] = {CHILD(AstTableSample, relation), CHILD(AstTableSample, args),
                          CHILD(AstTableSample, repeatable)},
    [AST_JOIN] = {CHILD(AstJoin, left), CHILD(AstJoin, right), CHILD(AstJoin, on)},
    [AST_RESHAPE] = {CHILD(AstReshape, source), CHILD(AstReshape, measures),
                     CHILD(AstReshape, keys), CHILD(AstReshape, group)},
    [AST_PIVOT_KEY] = {CHILD(AstPivotKey, key), CHILD(AstPivotKey, values)},
    [AST_WITH] = {CHILD(AstWith, ctes)},
    [AST_CTE] = {CHILD(AstCte, query)},
    [AST_VALUES_ROW] = {CHILD(AstValuesRow, values)},
    [AST_SELECT] = {CHILD(AstSelect, with), CHILD(AstSelect, distinct_on),
                    CHILD(AstSelect, targets), CHILD(AstSelect, from), CHILD(AstSelect, where),
                    CHILD(AstSelect, group), CHILD(AstSelect, having), CHILD(AstSelect, windows),
                    CHILD(AstSelect, qualify), CHILD(AstSelect, values), CHILD(AstSelect, args),
                    CHILD(AstSelect, order), CHILD(AstSelect, limit), CHILD(AstSelect, offset)},
    [AST_INSERT] = {CHILD(AstInsert, with), CHILD(AstInsert, table), CHILD(AstInsert, columns),
                    CHILD(AstInsert, source), CHILD(AstInsert, on_conflict),
                    CHILD(AstInsert, returning)},
    [AST_ON_CONFLICT] = {CHILD(AstOnConflict, infer), CHILD(AstOnConflict, infer_where),
                         CHILD(AstOnConflict, set), CHILD(AstOnConflict, where)},
    [AST_INDEX_KEY] = {CHILD(AstIndexKey, expr)},
    [AST_UPDATE] = {CHILD(AstUpdate, with), CHILD(AstUpdate, table), CHILD(AstUpdate, set),
                    CHILD(AstUpdate, from), CHILD(AstUpdate, where), CHILD(AstUpdate, returning)},
    [AST_DELETE] = {CHILD(AstDelete, with), CHILD(AstDelete, table), CHILD(AstDelete, from),
                    CHILD(AstDelete, where), CHILD(AstDelete, returning)},
    [AST_MERGE] = {CHILD(AstMerge, with), CHILD(AstMerge, table), CHILD(AstMerge, source),
                   CHILD(AstMerge, condition), CHILD(AstMerge, when), CHILD(AstMerge, returning)},
    [AST_MERGE_WHEN] = {CHILD(AstMergeWhen, condition), CHILD(AstMergeWhen, targets),
                        CHILD(AstMergeWhen, values)},
};

void ast_walk(AstNode **node, AstVisitor visit, void *arg)
{
    if (*node == NULL || !visit(arg, node))
        return;
    /* The targets of one row share their source. */
    if ((*node)->kind == AST_MULTI_ASSIGN && ((AstMultiAssign *)*node)->column > 1)
        return;
    for (const Child *child = children[(*node)->kind]; child->offset != 0; child++) {
        void *field = (char *)*node + child->offset;
        AstList list = child->is_list ? *(AstList *)field : (AstList){field, 1};
        for (uint32_t i = 0; i < list.count; i++)
            ast_walk(&list.items[i], visit, arg);
    }
}

static bool copy_node(void *scope, AstNode **node)
{
    static const size_t bytes[AST_KIND_COUNT] = {
#define AST_DEF(kind, structure) [kind] = sizeof(structure),
#include "sql/ast.def"
#undef AST_DEF
    };
    AstKind kind = (*node)->kind;

    *node = memcpy(scope_alloc(scope, bytes[kind]), *node, bytes[kind]);
    for (const Child *child = children[kind]; child->offset != 0; child++) {
        AstList *list = (AstList *)((char *)*node + child->offset);

        if (child->is_list && list->count > 0)
            *list = ast_list(scope, list->items, list->count);
    }
    return true;
}

AstNode *ast_copy(Scope *scope, const AstNode *node)
{
    AstNode *copy = (AstNode *)node;

    ast_walk(&copy, copy_node, scope);
    return copy;
}
