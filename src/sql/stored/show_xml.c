// SPDX-License-Identifier: Apache-2.0
//
// Recognizes the calls by call_syntax.h and their constant arguments, which may have gained casts.
// A call that was written by hand with other arguments stays a call. See show_xml.h.
#include "sql/stored/show_xml.h"

#include "sql/deparse.h"
#include "sql/parse/call_syntax.h"

typedef struct Printer {
    ShowStyle style;
    StrBuf *out;
} Printer;

static const AstFuncCall *call_of(const AstNode *node, CallSyntax syntax)
{
    const AstFuncCall *call = ast_is(node, AST_FUNC_CALL) ? (const AstFuncCall *)node : NULL;

    return call && call->name.schema.ptr && call_syntax(call) == syntax && !call->variadic ? call
                                                                                           : NULL;
}

static AstNode *without_cast(AstNode *node)
{
    return ast_is(node, AST_CAST) ? ((AstCast *)node)->arg : node;
}

/* NULL unless it is a constant of that kind. */
static const AstConst *constant_of(AstNode *node, AstConstKind kind)
{
    while (ast_is(node, AST_CAST))
        node = without_cast(node);
    return ast_is(node, AST_CONST) && ((AstConst *)node)->kind == kind ? (AstConst *)node : NULL;
}

static void put(const Printer *p, const char *text)
{
    strbuf_append_c(p->out, text);
}

static void put_value(const Printer *p, const char *before, AstNode *value)
{
    put(p, before);
    show_append(p->out, show_print_expr(p->style, value));
}

static void put_name(const Printer *p, const char *before, AstNode *name)
{
    put(p, before);
    sql_quote_identifier(p->out, constant_of(name, AST_CONST_STRING)->text);
}

static void put_values(const Printer *p, const AstList *args, uint32_t first)
{
    for (uint32_t i = first; i < args->count; i++)
        put_value(p, i ? ", " : "", args->items[i]);
}

/* Names and values in turn. */
static bool are_pairs(AstNode *const *items, size_t count)
{
    for (size_t i = 0; i < count; i += 2) {
        if (!constant_of(items[i], AST_CONST_STRING))
            return false;
    }
    return count % 2 == 0;
}

static void put_pairs(const Printer *p, AstNode *const *items, size_t count)
{
    for (size_t i = 0; i < count; i += 2) {
        put_value(p, i ? ", " : "", items[i + 1]);
        put_name(p, " AS ", items[i]);
    }
}

static size_t attribute_items(const AstList *args)
{
    return 2 * (size_t)(uint32_t)constant_of(args->items[1], AST_CONST_INT)->integer;
}

static const char *document_word(const AstList *args)
{
    return constant_of(args->items[1], AST_CONST_BOOL)->boolean ? "DOCUMENT " : "CONTENT ";
}

// --- expressions --------------------------------------------------------------------------------

static bool is_named(const AstList *args)
{
    return constant_of(args->items[0], AST_CONST_STRING);
}

static bool is_element(const AstList *args)
{
    return is_named(args) && constant_of(args->items[1], AST_CONST_INT) &&
           attribute_items(args) <= args->count - 2 &&
           are_pairs(args->items + 2, attribute_items(args));
}

static bool is_forest(const AstList *args)
{
    return are_pairs(args->items, args->count);
}

static bool is_flagged(const AstList *args)
{
    return constant_of(args->items[1], AST_CONST_BOOL);
}

static bool is_root(const AstList *args)
{
    const AstConst *standalone = constant_of(args->items[2], AST_CONST_INT);

    return standalone && standalone->integer >= 0 && standalone->integer <= 3;
}

static void print_concat(const Printer *p, const AstList *args)
{
    put(p, "XMLCONCAT(");
    put_values(p, args, 0);
}

static void print_element(const Printer *p, const AstList *args)
{
    size_t count = attribute_items(args);

    put_name(p, "XMLELEMENT(NAME ", args->items[0]);
    put(p, count ? ", XMLATTRIBUTES(" : "");
    put_pairs(p, args->items + 2, count);
    put(p, count ? ")" : "");
    put_values(p, args, 2 + (uint32_t)count);
}

static void print_forest(const Printer *p, const AstList *args)
{
    put(p, "XMLFOREST(");
    put_pairs(p, args->items, args->count);
}

static void print_parse(const Printer *p, const AstList *args)
{
    put(p, "XMLPARSE(");
    put_value(p, document_word(args), args->items[0]);
    put(p, " STRIP WHITESPACE");
}

static void print_instruction(const Printer *p, const AstList *args)
{
    put_name(p, "XMLPI(NAME ", args->items[0]);
    put_values(p, args, 1);
}

static void print_root(const Printer *p, const AstList *args)
{
    static const char *const standalone[] = {", STANDALONE YES", ", STANDALONE NO",
                                             ", STANDALONE NO VALUE", ""};

    put_value(p, "XMLROOT(", args->items[0]);
    if (constant_of(args->items[1], AST_CONST_NULL))
        put(p, ", VERSION NO VALUE");
    else
        put_value(p, ", VERSION ", args->items[1]);
    put(p, standalone[constant_of(args->items[2], AST_CONST_INT)->integer]);
}

static void print_is_document(const Printer *p, const AstList *args)
{
    Printer operand = *p;

    operand.style.pretty = false;
    put_value(&operand, "(", args->items[0]);
    put(p, " IS DOCUMENT");
}

/* Without the type, which is that of the cast around the call. */
static void print_serialize(const Printer *p, const AstList *args)
{
    put(p, "XMLSERIALIZE(");
    put_value(p, document_word(args), args->items[0]);
}

/* `print` leaves out the closing parenthesis. */
typedef struct Construct {
    CallSyntax syntax;
    bool (*accepts)(const AstList *args); /* NULL: any */
    void (*print)(const Printer *p, const AstList *args);
} Construct;

static const Construct constructs[] = {
    {CALL_SYNTAX_XML_CONCAT, NULL, print_concat},
    {CALL_SYNTAX_XML_ELEMENT, is_element, print_element},
    {CALL_SYNTAX_XML_FOREST, is_forest, print_forest},
    {CALL_SYNTAX_XML_PARSE, is_flagged, print_parse},
    {CALL_SYNTAX_XML_PI, is_named, print_instruction},
    {CALL_SYNTAX_XML_ROOT, is_root, print_root},
    {CALL_SYNTAX_IS_DOCUMENT, NULL, print_is_document},
    {CALL_SYNTAX_XML_SERIALIZE, is_flagged, print_serialize},
};

static const Construct *construct_of(const AstNode *node)
{
    bool is_cast = ast_is(node, AST_CAST);

    for (const Construct *c = constructs; c < constructs + ARRAY_COUNT(constructs); c++) {
        const AstFuncCall *call = call_of(without_cast((AstNode *)node), c->syntax);

        if (call && is_cast == (c->syntax == CALL_SYNTAX_XML_SERIALIZE) &&
            (!c->accepts || c->accepts(&call->args)))
            return c;
    }
    return NULL;
}

bool show_is_xml(const AstNode *node)
{
    return construct_of(node) != NULL;
}

void show_print_xml(ShowStyle style, AstNode *node, StrBuf *out)
{
    Printer p = {style, out};

    construct_of(node)->print(&p, &((AstFuncCall *)without_cast(node))->args);
    if (ast_is(node, AST_CAST)) {
        put(&p, " AS ");
        sql_deparse_type(out, ((AstCast *)node)->type);
    }
    put(&p, ")");
}

// --- XMLTABLE -----------------------------------------------------------------------------------

enum { TABLE_ROW_PATH, TABLE_DOCUMENT, TABLE_NAMESPACES, TABLE_PATHS, TABLE_TYPES };

typedef struct TableColumn {
    const AstTypeName *type; /* NULL: FOR ORDINALITY */
    AstNode *path, *fallback;
    bool not_null;
} TableColumn;

/* An empty array is a literal. */
static AstList elements_of(AstNode *array)
{
    return ast_is(array, AST_ARRAY) ? ((AstArray *)array)->elements : (AstList){0};
}

/* Without the cast that parse_xml_table has added, which a literal needs. */
static AstNode *as_written(AstNode *value)
{
    return ast_is(without_cast(value), AST_CONST) ? value : without_cast(value);
}

static bool read_column(AstNode *value, const AstList *paths, TableColumn *out)
{
    if (!ast_is(value, AST_CAST))
        return call_of(value, CALL_SYNTAX_XML_TABLE_ORDINALITY) != NULL;
    out->type = ((AstCast *)value)->type;
    value = without_cast(value);
    const AstFuncCall *check = call_of(value, CALL_SYNTAX_XML_TABLE_NOT_NULL);

    out->not_null = check != NULL;
    value = out->not_null ? check->args.items[0] : value;
    if (ast_is(value, AST_COALESCE) && ((AstCoalesce *)value)->args.count == 2) {
        out->fallback = as_written(without_cast(((AstCoalesce *)value)->args.items[1]));
        value = ((AstCoalesce *)value)->args.items[0];
    }
    AstNode *step =
        ast_is(value, AST_INDIRECTION) ? ((AstIndirection *)value)->steps.items[0] : NULL;
    const AstConst *number = ast_is(step, AST_SUBSCRIPT)
                                 ? constant_of(((AstSubscript *)step)->upper, AST_CONST_INT)
                                 : NULL;

    if (number == NULL || number->integer < 1 || (uint32_t)number->integer > paths->count)
        return false;
    out->path = as_written(paths->items[number->integer - 1]);
    return true;
}

static void put_enclosed(const Printer *p, const char *before, AstNode *value)
{
    put(p, before);
    put_value(p, "(", value);
    put(p, ")");
}

static void print_column(const Printer *p, const TableColumn *column)
{
    put(p, column->type ? " " : " FOR ORDINALITY");
    if (column->type == NULL)
        return;
    sql_deparse_type(p->out, column->type);
    if (column->fallback)
        put_enclosed(p, " DEFAULT ", column->fallback);
    put_enclosed(p, " PATH ", column->path);
    put(p, column->not_null ? " NOT NULL" : "");
}

/* The call of xmltable, if the query only computes columns from its rows. */
static const AstFuncCall *table_call(const AstSelect *select)
{
    const AstNode *item = select->from.count == 1 ? select->from.items[0] : NULL;

    if (!ast_is(item, AST_RANGE_FUNCTION) || select->where || select->limit || select->offset ||
        select->distinct || select->group.count || select->order.count || select->with)
        return NULL;
    const AstNode *first = ((const AstRangeFunction *)item)->functions.items[0];

    return call_of(((const AstRowsFromItem *)first)->function, CALL_SYNTAX_XML_TABLE);
}

bool show_print_xml_table(ShowStyle style, AstNode *query, StrBuf *out)
{
    const AstFuncCall *call = ast_is(query, AST_SELECT) ? table_call((AstSelect *)query) : NULL;

    if (call == NULL)
        return false;
    Printer p = {style, out};
    const AstList *targets = &((AstSelect *)query)->targets;
    AstList namespaces = elements_of(call->args.items[TABLE_NAMESPACES]);
    AstList paths = elements_of(call->args.items[TABLE_PATHS]);
    TableColumn *columns = scope_new_array(style.scope, TableColumn, targets->count + 1);
    bool is_table = targets->count > 0 && are_pairs(namespaces.items, namespaces.count);

    for (uint32_t i = 0; is_table && i < targets->count; i++) {
        const AstTarget *target = (AstTarget *)targets->items[i];
        is_table = target->name.ptr && read_column(target->value, &paths, &columns[i]);
    }
    if (!is_table)
        return false;
    put(&p, namespaces.count ? "LATERAL XMLTABLE(XMLNAMESPACES (" : "LATERAL XMLTABLE(");
    for (uint32_t i = 0; i < namespaces.count; i += 2) {
        put_value(&p, i ? ", " : "", as_written(namespaces.items[i + 1]));
        put_name(&p, " AS ", namespaces.items[i]);
    }
    put_enclosed(&p, namespaces.count ? "), " : "", call->args.items[TABLE_ROW_PATH]);
    put_enclosed(&p, " PASSING ", call->args.items[TABLE_DOCUMENT]);
    for (uint32_t i = 0; i < targets->count; i++) {
        put(&p, i ? ", " : " COLUMNS ");
        sql_deparse_column_name(out, ((AstTarget *)targets->items[i])->name);
        print_column(&p, &columns[i]);
    }
    put(&p, ")");
    return true;
}
