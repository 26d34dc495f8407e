// SPDX-License-Identifier: Apache-2.0
//
// Conversion of SQL/JSON expressions. Those without clauses were calls of functions in PostgreSQL
// 15, and become calls again. Part of one sql_parse call; see parse_int.h for the sticky status.
#include "sql/parse/parse_int.h"

static AstNode *convert_value(Parse *p, const Node *node)
{
    if (!IsA(node, JsonValueExpr))
        return parse_expr(p, node);
    const JsonValueExpr *value = (const JsonValueExpr *)node;
    if (value->format->format_type != JS_FORMAT_DEFAULT)
        parse_unsupported(p, value->format->location, "FORMAT JSON");
    return parse_expr(p, (const Node *)value->raw_expr);
}

static AstFuncCall *plain_call(Parse *p, const char *name, int location, const List *args,
                               bool has_clauses)
{
    AstFuncCall *out = PARSE_NEW(p, AST_FUNC_CALL, AstFuncCall, location);

    if (has_clauses)
        parse_unsupported(p, location, "SQL/JSON");
    out->name.name = str_from(name);
    out->args = parse_list(p, args, convert_value);
    return out;
}

static AstFuncCall *convert_query_function(Parse *p, const JsonFuncExpr *e)
{
    static const char *const names[] = {[JSON_EXISTS_OP] = "json_exists",
                                        [JSON_QUERY_OP] = "json_query",
                                        [JSON_VALUE_OP] = "json_value"};

    return plain_call(p, names[e->op], e->location, list_make2(e->context_item, e->pathspec),
                      e->passing || e->output || e->on_empty || e->on_error || e->wrapper ||
                          e->quotes);
}

static AstFuncCall *convert_array_aggregate(Parse *p, const JsonArrayAgg *e)
{
    const JsonAggConstructor *common = e->constructor;
    AstFuncCall *out = plain_call(p, "json_arrayagg", common->location, list_make1(e->arg),
                                  common->output || !e->absent_on_null);

    out->order = parse_list(p, common->agg_order, parse_sort_key);
    out->filter = parse_expr(p, common->agg_filter);
    if (common->over)
        out->over = (AstWindowDef *)parse_window(p, (const Node *)common->over);
    return out;
}

static AstFuncCall *convert(Parse *p, const Node *node)
{
    switch (nodeTag(node)) {
    case T_JsonFuncExpr: return convert_query_function(p, (const JsonFuncExpr *)node);
    case T_JsonArrayAgg: return convert_array_aggregate(p, (const JsonArrayAgg *)node);
    case T_JsonParseExpr: {
        const JsonParseExpr *e = (const JsonParseExpr *)node;
        return plain_call(p, "json", e->location, list_make1(e->expr), e->unique_keys);
    }
    case T_JsonScalarExpr: {
        const JsonScalarExpr *e = (const JsonScalarExpr *)node;
        return plain_call(p, "json_scalar", e->location, list_make1(e->expr), false);
    }
    case T_JsonSerializeExpr: {
        const JsonSerializeExpr *e = (const JsonSerializeExpr *)node;
        return plain_call(p, "json_serialize", e->location, list_make1(e->expr), e->output);
    }
    case T_JsonObjectConstructor: {
        const JsonObjectConstructor *e = (const JsonObjectConstructor *)node;
        return plain_call(p, "json_object", e->location, NIL, e->exprs || e->output);
    }
    case T_JsonArrayConstructor: {
        const JsonArrayConstructor *e = (const JsonArrayConstructor *)node;
        return plain_call(p, "json_array", e->location, e->exprs, e->output || !e->absent_on_null);
    }
    case T_MergeSupportFunc:
        return plain_call(p, "merge_action", ((const MergeSupportFunc *)node)->location, NIL,
                          false);
    case T_JsonArrayQueryConstructor:
    case T_JsonObjectAgg:
    case T_JsonIsPredicate: parse_unsupported(p, -1, "SQL/JSON"); return NULL;
    default: parse_unsupported(p, -1, "this expression"); return NULL;
    }
}

AstNode *parse_json_expr(Parse *p, const Node *node)
{
    return (AstNode *)convert(p, node);
}
