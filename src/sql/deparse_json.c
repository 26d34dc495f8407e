// SPDX-License-Identifier: Apache-2.0
//
// Syntax tree -> SQL text: the constructs of SQL/JSON. Recursion is bounded by the tree's depth.
// Callable from any thread.
#include "sql/deparse.h"

static const char *const formats[] = {[AST_JSON_UNFORMATTED] = "",
                                      [AST_JSON_FORMATTED] = " FORMAT JSON",
                                      [AST_JSON_UTF8] = " FORMAT JSON ENCODING UTF8"};

void sql_deparse_json_format(StrBuf *buf, const AstJsonFormat *format)
{
    sql_deparse_expr(buf, format->value);
    strbuf_append_c(buf, formats[format->encoding]);
}

static void deparse_type(StrBuf *buf, const char *before, const AstJson *json)
{
    if (json->returning == NULL)
        return;
    strbuf_append_c(buf, before);
    sql_deparse_type(buf, ((const AstCast *)json->returning)->type);
    strbuf_append_c(buf, formats[json->format]);
}

static void deparse_behavior(StrBuf *buf, const AstJsonBehavior *behavior, const char *when)
{
    static const char *const actions[] = {
        [AST_JSON_ON_NULL] = " NULL",
        [AST_JSON_ON_ERROR] = " ERROR",
        [AST_JSON_ON_TRUE] = " TRUE",
        [AST_JSON_ON_FALSE] = " FALSE",
        [AST_JSON_ON_UNKNOWN] = " UNKNOWN",
        [AST_JSON_ON_EMPTY_ARRAY] = " EMPTY ARRAY",
        [AST_JSON_ON_EMPTY_OBJECT] = " EMPTY OBJECT",
        [AST_JSON_ON_DEFAULT] = " DEFAULT ",
    };

    if (behavior->action == AST_JSON_ON_UNSAID)
        return;
    strbuf_append_c(buf, actions[behavior->action]);
    if (behavior->value)
        sql_deparse_expr(buf, behavior->value);
    strbuf_append_c(buf, when);
}

static void deparse_query_clauses(StrBuf *buf, const AstJson *json)
{
    static const char *const wrappers[] = {
        [AST_JSON_WRAPPER_UNSAID] = "",
        [AST_JSON_WITHOUT_WRAPPER] = " WITHOUT WRAPPER",
        [AST_JSON_CONDITIONAL_WRAPPER] = " WITH CONDITIONAL WRAPPER",
        [AST_JSON_WITH_WRAPPER] = " WITH UNCONDITIONAL WRAPPER",
    };
    static const char *const quotes[] = {[AST_JSON_QUOTES_UNSAID] = "",
                                         [AST_JSON_KEEP_QUOTES] = " KEEP QUOTES",
                                         [AST_JSON_OMIT_QUOTES] = " OMIT QUOTES"};

    strbuf_append_c(buf, wrappers[json->wrapper]);
    strbuf_append_c(buf, quotes[json->quotes]);
    deparse_behavior(buf, &json->on_empty, " ON EMPTY");
    deparse_behavior(buf, &json->on_error, " ON ERROR");
}

static void deparse_name(StrBuf *buf, const char *before, Str name)
{
    strbuf_append_c(buf, before);
    sql_quote_identifier(buf, name);
}

static void deparse_passing(StrBuf *buf, const AstList *args, uint32_t first)
{
    for (uint32_t i = first; i < args->count; i++) {
        const AstNamedArg *named = (const AstNamedArg *)args->items[i];
        strbuf_append_c(buf, i == first ? " PASSING " : ", ");
        sql_deparse_expr(buf, named->arg);
        deparse_name(buf, " AS ", named->name);
    }
}

static void deparse_row_path(StrBuf *buf, const AstJson *json)
{
    sql_quote_literal(buf, json->path);
    if (json->name.ptr)
        deparse_name(buf, " AS ", json->name);
}

static void deparse_columns(StrBuf *buf, const AstList *columns)
{
    for (uint32_t i = 0; i < columns->count; i++) {
        const AstJson *column = (const AstJson *)columns->items[i];
        strbuf_append_c(buf, i == 0 ? " COLUMNS (" : ", ");
        if (column->kind == AST_JSON_NESTED) {
            strbuf_append_c(buf, "NESTED PATH ");
            deparse_row_path(buf, column);
            deparse_columns(buf, &column->columns);
            continue;
        }
        sql_deparse_column_name(buf, column->name);
        deparse_type(buf, " ", column);
        if (column->kind == AST_JSON_ORDINALITY)
            strbuf_append_c(buf, " FOR ORDINALITY");
        if (column->kind == AST_JSON_EXISTS)
            strbuf_append_c(buf, " EXISTS");
        if (column->path.ptr) {
            strbuf_append_c(buf, " PATH ");
            sql_quote_literal(buf, column->path);
        }
        deparse_query_clauses(buf, column);
    }
    strbuf_append_char(buf, ')');
}

static void deparse_constructor(StrBuf *buf, const AstFuncCall *call)
{
    const AstJson *json = call->json;
    bool has_keys = json->kind == AST_JSON_OBJECT || json->kind == AST_JSON_OBJECTAGG;
    bool has_elements = json->kind == AST_JSON_ARRAY || json->kind == AST_JSON_ARRAYAGG;

    for (uint32_t i = 0; i < call->args.count; i++) {
        if (i > 0)
            strbuf_append_c(buf, has_keys && i % 2 ? " : " : ", ");
        sql_deparse_expr(buf, call->args.items[i]);
    }
    if (call->order.count > 0) {
        strbuf_append_c(buf, " ORDER BY ");
        sql_deparse_sort_keys(buf, &call->order);
    }
    if (has_keys && json->absent_on_null)
        strbuf_append_c(buf, " ABSENT ON NULL");
    if (has_elements && !json->absent_on_null)
        strbuf_append_c(buf, " NULL ON NULL");
    if (json->unique_keys)
        strbuf_append_c(buf, " WITH UNIQUE KEYS");
    deparse_type(buf, call->args.count ? " RETURNING " : "RETURNING ", json);
}

static void deparse_predicate(StrBuf *buf, const AstFuncCall *call)
{
    static const char *const items[] = {[AST_JSON_ANY_ITEM] = "",
                                        [AST_JSON_OBJECT_ITEM] = " OBJECT",
                                        [AST_JSON_ARRAY_ITEM] = " ARRAY",
                                        [AST_JSON_SCALAR_ITEM] = " SCALAR"};

    strbuf_append_char(buf, '(');
    sql_deparse_expr(buf, call->args.items[0]);
    strbuf_printf(buf, " IS JSON%s%s)", items[call->json->item],
                  call->json->unique_keys ? " WITH UNIQUE KEYS" : "");
}

void sql_deparse_json(StrBuf *buf, const AstFuncCall *call)
{
    const AstJson *json = call->json;

    if (json->kind == AST_JSON_IS) {
        deparse_predicate(buf, call);
        return;
    }
    for (size_t i = 0; i < call->name.name.len; i++) {
        char c = call->name.name.ptr[i];
        strbuf_append_char(buf, (char)(c == '_' ? c : c - 'a' + 'A'));
    }
    strbuf_append_char(buf, '(');
    if (json->kind == AST_JSON_TABLE) {
        sql_deparse_expr(buf, call->args.items[0]);
        strbuf_append_c(buf, ", ");
        deparse_row_path(buf, json);
        deparse_passing(buf, &call->args, 1);
        deparse_columns(buf, &json->columns);
    } else if (json->kind >= AST_JSON_EXISTS) {
        sql_deparse_exprs(buf, &(AstList){call->args.items, 2});
        deparse_passing(buf, &call->args, 2);
        deparse_type(buf, " RETURNING ", json);
    } else if (json->kind == AST_JSON_ARRAY_QUERY && ast_is(call->args.items[0], AST_SUBLINK)) {
        sql_deparse_query(buf, ((const AstSublink *)call->args.items[0])->query);
        deparse_type(buf, " RETURNING ", json);
    } else {
        deparse_constructor(buf, call);
    }
    deparse_query_clauses(buf, json);
    strbuf_append_char(buf, ')');
}
