// SPDX-License-Identifier: Apache-2.0
//
// Conversion of SQL/JSON constructs, which become calls with clauses (sql/ast_json.h). Part of one
// sql_parse call; see parse_int.h for the sticky status.
#include "sql/parse/parse_int.h"

static AstJsonEncoding convert_format(Parse *p, const JsonFormat *format)
{
    if (format == NULL || format->format_type == JS_FORMAT_DEFAULT)
        return AST_JSON_UNFORMATTED;
    if (format->encoding == JS_ENC_UTF16 || format->encoding == JS_ENC_UTF32)
        parse_fail(p, E_FEATURE_NOT_SUPPORTED, format->location, "unsupported JSON encoding");
    return format->encoding == JS_ENC_DEFAULT ? AST_JSON_FORMATTED : AST_JSON_UTF8;
}

static AstNode *convert_argument(Parse *p, const Node *node)
{
    if (IsA(node, JsonArgument)) {
        AstNamedArg *named = PARSE_NEW(p, AST_NAMED_ARG, AstNamedArg, -1);
        named->name = parse_str(p, ((const JsonArgument *)node)->name);
        if (!parse_enter(p))
            return NULL;
        named->arg = convert_argument(p, (const Node *)((const JsonArgument *)node)->val);
        parse_leave(p);
        return &named->node;
    }
    if (!IsA(node, JsonValueExpr))
        return parse_expr(p, node);
    const JsonValueExpr *value = (const JsonValueExpr *)node;
    if (value->format->format_type == JS_FORMAT_DEFAULT)
        return parse_expr(p, (const Node *)value->raw_expr);
    if (!parse_enter(p))
        return NULL;
    AstJsonFormat *out = PARSE_NEW(p, AST_JSON_FORMAT, AstJsonFormat, value->format->location);
    out->encoding = convert_format(p, value->format);
    out->value = parse_expr(p, (const Node *)value->raw_expr);
    parse_leave(p);
    return &out->node;
}

static AstNode *typed_null(Parse *p, const TypeName *type)
{
    AstCast *cast = PARSE_NEW(p, AST_CAST, AstCast, type->location);
    AstConst *null = PARSE_NEW(p, AST_CONST, AstConst, -1);

    null->kind = AST_CONST_NULL;
    cast->arg = &null->node;
    cast->type = parse_type_name(p, type);
    if (type->setof)
        parse_unsupported(p, type->location, "returning SETOF types in SQL/JSON functions");
    return &cast->node;
}

static AstFuncCall *new_call(Parse *p, AstJsonKind kind, int location, const List *args,
                             const JsonOutput *output)
{
    static const char *const names[] = {
        [AST_JSON_PARSE] = "json",
        [AST_JSON_SCALAR] = "json_scalar",
        [AST_JSON_SERIALIZE] = "json_serialize",
        [AST_JSON_OBJECT] = "json_object",
        [AST_JSON_ARRAY] = "json_array",
        [AST_JSON_ARRAY_QUERY] = "json_array",
        [AST_JSON_OBJECTAGG] = "json_objectagg",
        [AST_JSON_ARRAYAGG] = "json_arrayagg",
        [AST_JSON_IS] = "is_json",
        [AST_JSON_EXISTS] = "json_exists",
        [AST_JSON_VALUE] = "json_value",
        [AST_JSON_QUERY] = "json_query",
        [AST_JSON_TABLE] = "json_table",
    };
    AstFuncCall *out = PARSE_NEW(p, AST_FUNC_CALL, AstFuncCall, location);
    AstJson *json = out->json = PARSE_NEW(p, AST_JSON, AstJson, -1);

    out->name.name = str_from(names[kind]);
    out->args = parse_list(p, args, convert_argument);
    json->kind = kind;
    json->is_plain = output == NULL;
    for (uint32_t i = 0; i < out->args.count; i++)
        json->is_plain &= !ast_is(out->args.items[i], AST_JSON_FORMAT) &&
                          !ast_is(out->args.items[i], AST_NAMED_ARG);
    if (output) {
        json->returning = typed_null(p, output->typeName);
        json->format = convert_format(p, output->returning->format);
    }
    return out;
}

// --- constructors ------------------------------------------------------------------------------

static AstFuncCall *convert_parse(Parse *p, const JsonParseExpr *raw)
{
    AstFuncCall *out = new_call(p, AST_JSON_PARSE, raw->location, list_make1(raw->expr), NULL);

    out->json->unique_keys = raw->unique_keys;
    if (out->json->is_plain && !raw->unique_keys)
        out->json = NULL; /* a cast, as it was in PostgreSQL 15 */
    else
        out->json->is_plain = false;
    return out;
}

static AstFuncCall *convert_object(Parse *p, const JsonObjectConstructor *raw)
{
    List *args = NIL;
    ListCell *cell;

    foreach(cell, raw->exprs) {
        const JsonKeyValue *pair = lfirst_node(JsonKeyValue, cell);
        args = lappend(lappend(args, pair->key), pair->value);
    }
    AstFuncCall *out = new_call(p, AST_JSON_OBJECT, raw->location, args, raw->output);
    out->json->is_plain &= args == NIL;
    out->json->absent_on_null = raw->absent_on_null;
    out->json->unique_keys = raw->unique;
    return out;
}

static AstFuncCall *convert_array(Parse *p, const JsonArrayConstructor *raw)
{
    AstFuncCall *out = new_call(p, AST_JSON_ARRAY, raw->location, raw->exprs, raw->output);

    out->json->absent_on_null = raw->absent_on_null;
    out->json->is_plain &= raw->absent_on_null;
    return out;
}

static AstFuncCall *convert_array_query(Parse *p, const JsonArrayQueryConstructor *raw)
{
    SubLink link = {.xpr.type = T_SubLink,
                    .subLinkType = EXPR_SUBLINK,
                    .subselect = raw->query,
                    .location = raw->location};
    AstFuncCall *out =
        new_call(p, AST_JSON_ARRAY_QUERY, raw->location, list_make1(&link), raw->output);

    if (convert_format(p, raw->format) != AST_JSON_UNFORMATTED)
        parse_unsupported(p, raw->format->location, "FORMAT JSON after a query");
    out->json->is_plain = false;
    out->json->absent_on_null = true;
    return out;
}

static AstFuncCall *new_aggregate(Parse *p, AstJsonKind kind, const JsonAggConstructor *raw,
                                  const List *args)
{
    AstFuncCall *out = new_call(p, kind, raw->location, args, raw->output);

    out->order = parse_list(p, raw->agg_order, parse_sort_key);
    out->filter = parse_expr(p, raw->agg_filter);
    if (raw->over)
        out->over = (AstWindowDef *)parse_window(p, (const Node *)raw->over);
    return out;
}

static AstFuncCall *convert_array_aggregate(Parse *p, const JsonArrayAgg *raw)
{
    AstFuncCall *out = new_aggregate(p, AST_JSON_ARRAYAGG, raw->constructor, list_make1(raw->arg));

    out->json->absent_on_null = raw->absent_on_null;
    out->json->is_plain &= raw->absent_on_null;
    return out;
}

static AstFuncCall *convert_object_aggregate(Parse *p, const JsonObjectAgg *raw)
{
    AstFuncCall *out = new_aggregate(p, AST_JSON_OBJECTAGG, raw->constructor,
                                     list_make2(raw->arg->key, raw->arg->value));

    out->json->is_plain = false;
    out->json->absent_on_null = raw->absent_on_null;
    out->json->unique_keys = raw->unique;
    return out;
}

static AstFuncCall *convert_predicate(Parse *p, const JsonIsPredicate *raw)
{
    static const AstJsonItem items[] = {[JS_TYPE_ANY] = AST_JSON_ANY_ITEM,
                                        [JS_TYPE_OBJECT] = AST_JSON_OBJECT_ITEM,
                                        [JS_TYPE_ARRAY] = AST_JSON_ARRAY_ITEM,
                                        [JS_TYPE_SCALAR] = AST_JSON_SCALAR_ITEM};
    /* Stored definitions tell nodes apart by location, and the grammar gives it the operand's. */
    AstFuncCall *out = new_call(p, AST_JSON_IS, -1, list_make1(raw->expr), NULL);

    out->json->is_plain = false;
    out->json->item = items[raw->item_type];
    out->json->unique_keys = raw->unique_keys;
    return out;
}

// --- queries -----------------------------------------------------------------------------------

static AstJsonBehavior convert_behavior(Parse *p, const JsonBehavior *raw)
{
    static const AstJsonAction actions[] = {
        [JSON_BEHAVIOR_NULL] = AST_JSON_ON_NULL,
        [JSON_BEHAVIOR_ERROR] = AST_JSON_ON_ERROR,
        [JSON_BEHAVIOR_EMPTY] = AST_JSON_ON_EMPTY_ARRAY,
        [JSON_BEHAVIOR_TRUE] = AST_JSON_ON_TRUE,
        [JSON_BEHAVIOR_FALSE] = AST_JSON_ON_FALSE,
        [JSON_BEHAVIOR_UNKNOWN] = AST_JSON_ON_UNKNOWN,
        [JSON_BEHAVIOR_EMPTY_ARRAY] = AST_JSON_ON_EMPTY_ARRAY,
        [JSON_BEHAVIOR_EMPTY_OBJECT] = AST_JSON_ON_EMPTY_OBJECT,
        [JSON_BEHAVIOR_DEFAULT] = AST_JSON_ON_DEFAULT,
    };

    if (raw == NULL || !parse_enter(p))
        return (AstJsonBehavior){0};
    AstJsonBehavior out = {actions[raw->btype], parse_expr(p, raw->expr)};
    parse_leave(p);
    return out;
}

static void convert_wrapping(JsonWrapper wrapper, JsonQuotes quotes, AstJson *out)
{
    static const AstJsonWrapper wrappers[] = {[JSW_UNSPEC] = AST_JSON_WRAPPER_UNSAID,
                                              [JSW_NONE] = AST_JSON_WITHOUT_WRAPPER,
                                              [JSW_CONDITIONAL] = AST_JSON_CONDITIONAL_WRAPPER,
                                              [JSW_UNCONDITIONAL] = AST_JSON_WITH_WRAPPER};
    static const AstJsonQuotes quoting[] = {[JS_QUOTES_UNSPEC] = AST_JSON_QUOTES_UNSAID,
                                            [JS_QUOTES_KEEP] = AST_JSON_KEEP_QUOTES,
                                            [JS_QUOTES_OMIT] = AST_JSON_OMIT_QUOTES};

    out->wrapper = wrappers[wrapper];
    out->quotes = quoting[quotes];
}

static AstFuncCall *convert_query_function(Parse *p, const JsonFuncExpr *raw)
{
    static const AstJsonKind kinds[] = {[JSON_EXISTS_OP] = AST_JSON_EXISTS,
                                        [JSON_QUERY_OP] = AST_JSON_QUERY,
                                        [JSON_VALUE_OP] = AST_JSON_VALUE};
    List *args = list_concat(list_make2(raw->context_item, raw->pathspec), raw->passing);
    AstFuncCall *out = new_call(p, kinds[raw->op], raw->location, args, raw->output);
    AstJson *json = out->json;

    convert_wrapping(raw->wrapper, raw->quotes, json);
    json->on_empty = convert_behavior(p, raw->on_empty);
    json->on_error = convert_behavior(p, raw->on_error);
    json->is_plain &= !raw->on_empty && !raw->on_error && !json->wrapper && !json->quotes;
    return out;
}

static void convert_path(Parse *p, const JsonTablePathSpec *spec, AstJson *out)
{
    if (spec == NULL)
        return;
    out->path = parse_str(p, castNode(A_Const, spec->string)->val.sval.sval);
    if (spec->name)
        out->name = parse_str(p, spec->name);
}

static AstNode *convert_column(Parse *p, const Node *node)
{
    static const AstJsonKind kinds[] = {[JTC_FOR_ORDINALITY] = AST_JSON_ORDINALITY,
                                        [JTC_REGULAR] = AST_JSON_VALUE,
                                        [JTC_EXISTS] = AST_JSON_EXISTS,
                                        [JTC_FORMATTED] = AST_JSON_QUERY,
                                        [JTC_NESTED] = AST_JSON_NESTED};
    const JsonTableColumn *raw = castNode(JsonTableColumn, node);
    AstJson *out = PARSE_NEW(p, AST_JSON, AstJson, raw->location);

    if (!parse_enter(p))
        return NULL;
    out->kind = kinds[raw->coltype];
    out->name = parse_str(p, raw->name);
    convert_path(p, raw->pathspec, out);
    if (raw->typeName)
        out->returning = typed_null(p, raw->typeName);
    out->format = convert_format(p, raw->format);
    if (raw->coltype == JTC_REGULAR || raw->coltype == JTC_FORMATTED)
        convert_wrapping(raw->wrapper, raw->quotes, out);
    out->on_empty = convert_behavior(p, raw->on_empty);
    out->on_error = convert_behavior(p, raw->on_error);
    out->columns = parse_list(p, raw->columns, convert_column);
    parse_leave(p);
    return &out->node;
}

AstNode *parse_json_table(Parse *p, const JsonTable *raw)
{
    AstRangeFunction *out = PARSE_NEW(p, AST_RANGE_FUNCTION, AstRangeFunction, raw->location);
    AstRowsFromItem *item = PARSE_NEW(p, AST_ROWS_FROM_ITEM, AstRowsFromItem, raw->location);
    AstFuncCall *call = new_call(p, AST_JSON_TABLE, raw->location,
                                 list_concat(list_make1(raw->context_item), raw->passing), NULL);

    call->json->is_plain = false;
    convert_path(p, raw->pathspec, call->json);
    call->json->columns = parse_list(p, raw->columns, convert_column);
    call->json->on_error = convert_behavior(p, raw->on_error);
    item->function = &call->node;
    out->functions = ast_list(p->scope, (AstNode *[]){&item->node}, 1);
    out->alias = parse_alias(p, raw->alias);
    out->lateral = raw->lateral;
    return &out->node;
}

static AstFuncCall *convert(Parse *p, const Node *node)
{
    switch (nodeTag(node)) {
    case T_JsonFuncExpr: return convert_query_function(p, (const JsonFuncExpr *)node);
    case T_JsonParseExpr: return convert_parse(p, (const JsonParseExpr *)node);
    case T_JsonObjectConstructor: return convert_object(p, (const JsonObjectConstructor *)node);
    case T_JsonArrayConstructor: return convert_array(p, (const JsonArrayConstructor *)node);
    case T_JsonArrayQueryConstructor:
        return convert_array_query(p, (const JsonArrayQueryConstructor *)node);
    case T_JsonObjectAgg: return convert_object_aggregate(p, (const JsonObjectAgg *)node);
    case T_JsonArrayAgg: return convert_array_aggregate(p, (const JsonArrayAgg *)node);
    case T_JsonIsPredicate: return convert_predicate(p, (const JsonIsPredicate *)node);
    case T_JsonScalarExpr: {
        const JsonScalarExpr *raw = (const JsonScalarExpr *)node;
        return new_call(p, AST_JSON_SCALAR, raw->location, list_make1(raw->expr), NULL);
    }
    case T_JsonSerializeExpr: {
        const JsonSerializeExpr *raw = (const JsonSerializeExpr *)node;
        return new_call(p, AST_JSON_SERIALIZE, raw->location, list_make1(raw->expr), raw->output);
    }
    default: parse_unsupported(p, -1, "this expression"); return NULL;
    }
}

AstNode *parse_json_expr(Parse *p, const Node *node)
{
    return (AstNode *)convert(p, node);
}
