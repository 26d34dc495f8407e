// SPDX-License-Identifier: Apache-2.0
//
// Converts XMLELEMENT and the other SQL/XML expressions into calls of the functions in
// func/xml/xml_build.c. Part of one sql_parse call; see parse_int.h for the conventions.
#include "sql/parse/parse_int.h"

static AstFuncCall *new_call(Parse *p, const char *name, int location, int args_max)
{
    AstFuncCall *call = PARSE_NEW(p, AST_FUNC_CALL, AstFuncCall, location);

    call->name = (AstName){.schema = STR("pg_catalog"), .name = str_from(name)};
    call->args.items = scope_new_array(p->scope, AstNode *, args_max + 1);
    return call;
}

static void add(AstFuncCall *call, AstNode *arg)
{
    call->args.items[call->args.count++] = arg;
}

static AstConst *add_const(Parse *p, AstFuncCall *call, AstConstKind kind)
{
    AstConst *value = PARSE_NEW(p, AST_CONST, AstConst, -1);

    value->kind = kind;
    add(call, &value->node);
    return value;
}

static const char *label_of(const ResTarget *item)
{
    const Node *last =
        IsA(item->val, ColumnRef) ? llast(((const ColumnRef *)item->val)->fields) : NULL;

    return item->name ? item->name : last && IsA(last, String) ? strVal(last) : NULL;
}

/* The names and values of attributes, or of the elements of a forest, in turn. */
static void add_named(Parse *p, const XmlExpr *raw, AstFuncCall *call)
{
    bool are_attributes = raw->op == IS_XMLELEMENT;

    for (int i = 0; i < list_length(raw->named_args); i++) {
        const ResTarget *item = list_nth(raw->named_args, i);
        const char *label = label_of(item);

        if (label == NULL) {
            parse_fail(p, E_SYNTAX, item->location,
                       "unnamed XML %s value must be a column reference",
                       are_attributes ? "attribute" : "element");
            return;
        }
        add_const(p, call, AST_CONST_STRING)->text = parse_str(p, label);
        add(call, parse_expr(p, item->val));
    }
}

AstNode *parse_xml_expr(Parse *p, const XmlExpr *raw)
{
    static const char *const names[] = {[IS_XMLCONCAT] = "xmlconcat",
                                        [IS_XMLELEMENT] = "xmlelement",
                                        [IS_XMLFOREST] = "xmlforest",
                                        [IS_XMLPARSE] = "xmlparse",
                                        [IS_XMLPI] = "xmlpi",
                                        [IS_XMLROOT] = "xmlroot",
                                        [IS_DOCUMENT] = "xml_is_document"};
    int count = raw->op == IS_XMLPARSE ? 1 : list_length(raw->args); /* not its WHITESPACE option */
    AstFuncCall *call =
        new_call(p, names[raw->op], raw->location, 2 + 2 * list_length(raw->named_args) + count);

    if (raw->name)
        add_const(p, call, AST_CONST_STRING)->text = parse_str(p, raw->name);
    if (raw->op == IS_XMLELEMENT)
        add_const(p, call, AST_CONST_INT)->integer = list_length(raw->named_args);
    add_named(p, raw, call);
    for (int i = 0; i < count; i++)
        add(call, parse_expr(p, list_nth(raw->args, i)));
    if (raw->op == IS_XMLPARSE)
        add_const(p, call, AST_CONST_BOOL)->boolean = raw->xmloption == XMLOPTION_DOCUMENT;
    return &call->node;
}

AstNode *parse_xml_serialize(Parse *p, const XmlSerialize *raw)
{
    AstFuncCall *call = new_call(p, "xmlserialize", raw->location, 2);
    AstCast *cast = PARSE_NEW(p, AST_CAST, AstCast, raw->location);

    if (raw->indent)
        parse_unsupported(p, raw->location, "XMLSERIALIZE with INDENT");
    add(call, parse_expr(p, raw->expr));
    add_const(p, call, AST_CONST_BOOL)->boolean = raw->xmloption == XMLOPTION_DOCUMENT;
    cast->arg = &call->node;
    cast->type = parse_type_name(p, raw->typeName);
    return &cast->node;
}
