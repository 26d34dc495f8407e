// SPDX-License-Identifier: Apache-2.0
//
// Converts XMLELEMENT and the other SQL/XML expressions into calls of the functions in
// func/xml/xml_build.c. Part of one sql_parse call; see parse_int.h for the conventions.
#include "sql/parse/call_syntax.h"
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

// --- XMLTABLE ----------------------------------------------------------------------------------

#define TABLE_COLUMNS_MAX 1664
/* Names inside the subquery, which a user's expression is unlikely to have. */
#define TABLE_ROWS        "xmltable rows"
#define TABLE_ORDINAL     "xmltable ordinal"

/* These build nodes of PostgreSQL's raw tree. */
static Node *raw_const(char *text)
{
    A_Const *value = makeNode(A_Const);

    value->val.sval.type = T_String;
    value->val.sval.sval = text;
    value->isnull = text == NULL;
    value->location = -1;
    return (Node *)value;
}

static Node *raw_cast(Node *value, TypeName *type)
{
    TypeCast *cast = makeNode(TypeCast);

    cast->arg = value;
    cast->typeName = type;
    cast->location = -1;
    return (Node *)cast;
}

static Node *raw_text(Node *value)
{
    TypeName *type = makeNode(TypeName);

    type->names = list_make2(makeString(pstrdup("pg_catalog")), makeString(pstrdup("text")));
    type->typemod = -1;
    type->location = -1;
    return raw_cast(value, type);
}

static Node *raw_call(const char *name, List *args)
{
    FuncCall *call = makeNode(FuncCall);

    call->funcname = list_make2(makeString(pstrdup("pg_catalog")), makeString(pstrdup(name)));
    call->args = args;
    call->location = -1;
    return (Node *)call;
}

static Node *raw_array(List *elements)
{
    A_ArrayExpr *array = makeNode(A_ArrayExpr);

    array->elements = elements;
    array->location = -1;
    return elements ? (Node *)array : raw_const(pstrdup("{}"));
}

static Node *raw_column(const char *name)
{
    ColumnRef *column = makeNode(ColumnRef);

    column->fields = list_make2(makeString(pstrdup(TABLE_ROWS)), makeString(pstrdup(name)));
    column->location = -1;
    return (Node *)column;
}

static Alias *raw_alias(const char *name, List *columns)
{
    Alias *alias = makeNode(Alias);

    alias->aliasname = pstrdup(name);
    alias->colnames = columns;
    return alias;
}

/* The column's text is element `number` of the function's row. */
static Node *column_value(const RangeTableFuncCol *column, int number)
{
    A_Const *subscript = makeNode(A_Const);
    A_Indices *index = makeNode(A_Indices);
    A_Indirection *element = makeNode(A_Indirection);

    subscript->val.ival = (Integer){.type = T_Integer, .ival = number};
    subscript->location = -1;
    index->uidx = (Node *)subscript;
    element->arg = raw_column(XML_TABLE_TEXTS);
    element->indirection = list_make1(index);
    Node *value = (Node *)element;

    if (column->coldefexpr) {
        CoalesceExpr *either = makeNode(CoalesceExpr);
        either->args = list_make2(value, raw_text(raw_cast(column->coldefexpr, column->typeName)));
        either->location = -1;
        value = (Node *)either;
    }
    if (column->is_not_null)
        value = raw_call("xmltable_not_null", list_make2(value, raw_const(column->colname)));
    return raw_cast(value, column->typeName);
}

/* pg_typeof(CASE WHEN false THEN NULL::type END): a domain that refuses NULL must not see one. */
static Node *type_of_column(const RangeTableFuncCol *column)
{
    CaseExpr *choice = makeNode(CaseExpr);
    CaseWhen *never = makeNode(CaseWhen);

    never->expr = (Expr *)raw_const(pstrdup("false"));
    never->result = (Expr *)raw_cast(raw_const(NULL), column->typeName);
    never->location = choice->location = -1;
    choice->args = list_make1(never);
    return raw_call("pg_typeof", list_make1(choice));
}

/* Prefixes and their URIs in turn. */
static Node *namespace_array(Parse *p, const List *namespaces)
{
    List *texts = NIL;

    for (int i = 0; i < list_length(namespaces); i++) {
        const ResTarget *item = list_nth(namespaces, i);
        if (item->name == NULL)
            parse_unsupported(p, item->location, "DEFAULT namespace");
        texts = lappend(lappend(texts, raw_text(raw_const(item->name))), raw_text(item->val));
    }
    return raw_array(texts);
}

static void check_column(Parse *p, const RangeTableFunc *raw, int at)
{
    const RangeTableFuncCol *column = list_nth(raw->columns, at);

    for (int i = 0; i < at; i++) {
        const RangeTableFuncCol *earlier = list_nth(raw->columns, i);
        if (earlier->for_ordinality && column->for_ordinality)
            parse_fail(p, E_SYNTAX, column->location, "only one FOR ORDINALITY column is allowed");
        if (strcmp(earlier->colname, column->colname) == 0)
            parse_fail(p, E_SYNTAX, column->location, "column name \"%s\" is not unique",
                       column->colname);
    }
}

/* A lateral subquery that casts the texts which the function xmltable finds. */
AstNode *parse_xml_table(Parse *p, const RangeTableFunc *raw)
{
    RangeSubselect *table = makeNode(RangeSubselect);
    RangeFunction *rows = makeNode(RangeFunction);
    SelectStmt *select = makeNode(SelectStmt);
    List *paths = NIL, *types = NIL;

    if (list_length(raw->columns) > TABLE_COLUMNS_MAX)
        parse_fail(p, E_TOO_MANY_COLUMNS, raw->location, "XMLTABLE has too many columns");
    for (int i = 0; p->status == OK && i < list_length(raw->columns); i++) {
        const RangeTableFuncCol *column = list_nth(raw->columns, i);
        ResTarget *target = makeNode(ResTarget);

        check_column(p, raw, i);
        if (column->for_ordinality) {
            target->val = raw_call("int4", list_make1(raw_column(TABLE_ORDINAL)));
        } else {
            paths = lappend(
                paths, raw_text(column->colexpr ? column->colexpr : raw_const(column->colname)));
            types = lappend(types, type_of_column(column));
            target->val = column_value(column, list_length(paths));
        }
        target->name = column->colname;
        target->location = column->location;
        select->targetList = lappend(select->targetList, target);
    }
    List *args = list_make4(raw->rowexpr, raw->docexpr, namespace_array(p, raw->namespaces),
                            raw_array(paths));

    rows->functions =
        list_make1(list_make2(raw_call("xmltable", lappend(args, raw_array(types))), NIL));
    rows->ordinality = true;
    rows->alias = raw_alias(TABLE_ROWS, list_make2(makeString(pstrdup(XML_TABLE_TEXTS)),
                                                   makeString(pstrdup(TABLE_ORDINAL))));
    select->fromClause = list_make1(rows);
    table->lateral = true;
    table->subquery = (Node *)select;
    table->alias = raw->alias ? raw->alias : raw_alias("xmltable", NIL);
    return parse_from_item(p, (Node *)table);
}
