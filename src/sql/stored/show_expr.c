// SPDX-License-Identifier: Apache-2.0
//
// Prints an expression in PostgreSQL's style. Children are printed first and replaced by their
// text; the plain deparser then prints the node, unless its style differs. See show.h.
#include "sql/stored/show.h"

#include "sql/ast_walk.h"
#include "sql/deparse.h"
#include "sql/parse/call_syntax.h"
#include "sql/stored/show_xml.h"
#include "sql/stored/stored.h"

enum { CASE_INDENT = 4, INDENT_MAX = 80 };

typedef struct Children {
    ShowStyle style;
    AstNode *parent;
} Children;

StrBuf *show_buffer(ShowStyle style)
{
    StrBuf *out = scope_new(style.scope, StrBuf);

    strbuf_init_in(out, style.scope);
    return out;
}

void show_append(StrBuf *out, Str text)
{
    while (text.len && text.ptr[0] == '\n' && out->len && out->ptr[out->len - 1] == ' ')
        out->len--;
    strbuf_append_str(out, text);
}

void show_line(StrBuf *out, int indent, const char *words)
{
    show_append(out, STR("\n"));
    strbuf_printf(out, "%*s%s", MIN(indent, INDENT_MAX), "", words);
}

/* The plain deparser encloses these in parentheses. */
static bool is_operation(const AstNode *node)
{
    switch (node->kind) {
    case AST_OP:
    case AST_OP_ANY:
    case AST_BOOL_EXPR:
    case AST_NULL_TEST:
    case AST_BOOLEAN_TEST:
    case AST_DISTINCT_FROM:
    case AST_BETWEEN:
    case AST_IN_LIST:
    case AST_LIKE:
    case AST_COLLATE: return true;
    case AST_FUNC_CALL: {
        const AstJson *json = ((const AstFuncCall *)node)->json;
        return json && json->kind == AST_JSON_IS;
    }
    default: return false;
    }
}

/* 1 for + and -, 2 for *, / and %, else 0. */
static int arithmetic_rank(const AstNode *node)
{
    const AstOp *op = ast_is(node, AST_OP) ? (const AstOp *)node : NULL;

    if (op == NULL || op->left == NULL || op->op.name.len != 1 || op->op.schema.ptr)
        return 0;
    return strchr("*/%", op->op.name.ptr[0]) ? 2 : strchr("+-", op->op.name.ptr[0]) != NULL;
}

static bool needs_parentheses(const AstNode *node, const AstNode *parent)
{
    if (node->kind == AST_CAST && node->location == SHOW_PLAIN_CAST)
        return needs_parentheses(((const AstCast *)node)->arg, node) &&
               (is_operation(parent) || parent->kind == AST_CAST);
    if (!is_operation(node) && node->kind != AST_SUBLINK)
        return false;
    if (parent->kind == AST_BOOL_EXPR) {
        AstBoolOp outer = ((const AstBoolExpr *)parent)->op;

        if (node->kind != AST_BOOL_EXPR)
            return node->kind == AST_OP_ANY;
        return outer == AST_NOT || (outer == AST_AND && ((const AstBoolExpr *)node)->op == AST_OR);
    }
    int rank = arithmetic_rank(node), outer = arithmetic_rank(parent);

    if (rank && outer)
        return rank < outer || (rank == outer && node != ((const AstOp *)parent)->left);
    if (parent->kind == AST_FUNC_CALL) {
        const AstFuncCall *call = (const AstFuncCall *)parent;
        CallSyntax syntax = call->sql_syntax ? call_syntax(call) : CALL_SYNTAX_NONE;

        return syntax == CALL_SYNTAX_AT_TIME_ZONE || syntax == CALL_SYNTAX_AT_LOCAL;
    }
    return is_operation(parent) || parent->kind == AST_CAST || parent->kind == AST_SUBLINK;
}

static Str parenthesize(ShowStyle style, Str text)
{
    return str_from(scope_printf(style.scope, "(%.*s)", (int)text.len, text.ptr));
}

static Str print_operand(ShowStyle style, AstNode *node, const AstNode *parent)
{
    bool wraps = style.pretty && needs_parentheses(node, parent);
    Str text = show_print_expr(style, node);

    return wraps ? parenthesize(style, text) : text;
}

static bool is_array_query(const AstNode *node)
{
    const AstJson *json = ast_is(node, AST_FUNC_CALL) ? ((const AstFuncCall *)node)->json : NULL;

    return json && json->kind == AST_JSON_ARRAY_QUERY;
}

static bool print_child(void *arg, AstNode **slot)
{
    const Children *children = arg;
    AstNode *node = *slot;

    if (node == children->parent)
        return true;
    if (ast_is(children->parent, AST_JSON) && slot == &((AstJson *)children->parent)->returning)
        return false;
    if (ast_is(children->parent, AST_TRY_CAST) &&
        slot == &((AstTryCast *)children->parent)->fallback)
        return false;
    if (node->kind == AST_SORT_KEY && ((AstSortKey *)node)->order == AST_SORT_ASC)
        ((AstSortKey *)node)->order = AST_SORT_DEFAULT;
    if (!show_is_xml(node) && (ast_is(children->parent, AST_ROWS_FROM_ITEM) ||
                               (!is_operation(node) && node->kind != AST_CAST &&
                                node->kind != AST_CASE && node->kind != AST_SUBLINK))) {
        show_print_children(children->style, node);
        return false;
    }
    AstConst *text = ast_new(children->style.scope, AST_CONST, AstConst, -1);

    text->kind = AST_CONST_FLOAT; /* the one kind that the deparser copies verbatim */
    text->text = print_operand(children->style, node, children->parent);
    if (is_array_query(children->parent)) /* the construct has its own parentheses */
        text->text = str_make(text->text.ptr + 1, text->text.len - 2);
    *slot = &text->node;
    return false;
}

void show_print_children(ShowStyle style, AstNode *node)
{
    ast_walk(&node, print_child, &(Children){style, node});
}

/* A row constructor takes a row type as its own. A cast to text is an operation on it. */
static bool only_names_row_type(const AstCast *cast)
{
    const TypeInfo *type = type_by_name(cast->type->name.name);

    return cast->arg->kind == AST_ROW && (type == NULL || type->category != 'S');
}

/* t.*::t only keeps the star from being expanded. */
static bool names_whole_row(const AstCast *cast)
{
    return ast_is(cast->arg, AST_COLUMN_REF) && ((const AstColumnRef *)cast->arg)->star &&
           type_by_name(cast->type->name.name) == NULL;
}

static void print_cast(ShowStyle style, AstCast *cast, StrBuf *out)
{
    const AstConst *constant = ast_is(cast->arg, AST_CONST) ? (AstConst *)cast->arg : NULL;

    if (constant && constant->kind == AST_CONST_STRING) {
        strbuf_append_char(out, '\'');
        for (size_t i = 0; i < constant->text.len; i++) {
            if (constant->text.ptr[i] == '\'')
                strbuf_append_char(out, '\'');
            strbuf_append_char(out, constant->text.ptr[i]);
        }
        strbuf_append_char(out, '\'');
    } else {
        Str text = print_operand(style, cast->arg, &cast->node);
        bool bare = (style.pretty && text.ptr[0] != '-') || only_names_row_type(cast) ||
                    names_whole_row(cast) || str_is(text, "NULL") || str_is(text, "ARRAY[]");

        bare &=
            cast->node.location != SHOW_HIDDEN_CAST || !needs_parentheses(cast->arg, &cast->node);
        strbuf_append_str(out, bare ? text : parenthesize(style, text));
    }
    strbuf_append_c(out, "::");
    size_t start = out->len, kept = start;

    sql_deparse_type(out, cast->type);
    for (size_t i = start; i < out->len; i++) { /* numeric(8,2) has no space */
        if (cast->type->typmods.count < 2 || out->ptr[i] != ' ')
            out->ptr[kept++] = out->ptr[i];
    }
    out->len = kept;
}

static void print_case(ShowStyle style, AstCase *expr, StrBuf *out)
{
    show_line(out, style.indent, "CASE ");
    style.indent += CASE_INDENT;
    if (expr->arg)
        show_append(out, show_print_expr(style, expr->arg));
    for (uint32_t i = 0; i < expr->whens.count; i++) {
        AstCaseWhen *when = (AstCaseWhen *)expr->whens.items[i];

        show_line(out, style.indent, "WHEN ");
        show_append(out, show_print_expr(style, when->condition));
        strbuf_append_c(out, " THEN ");
        show_append(out, show_print_expr(style, when->result));
    }
    if (expr->otherwise) {
        show_line(out, style.indent, "ELSE ");
        show_append(out, show_print_expr(style, expr->otherwise));
    }
    show_line(out, style.indent - CASE_INDENT, "END");
}

static void print_sublink(ShowStyle style, AstSublink *link, StrBuf *out)
{
    bool tests = link->kind == AST_SUBLINK_ANY || link->kind == AST_SUBLINK_ALL;

    if (tests && link->op.schema.ptr) {
        sql_deparse_expr(out, &link->node);
        return;
    }
    strbuf_append_c(out, link->kind == AST_SUBLINK_ARRAY    ? "ARRAY("
                         : link->kind == AST_SUBLINK_EXISTS ? "(EXISTS ("
                                                            : "(");
    if (tests) {
        strbuf_append_str(out, print_operand(style, link->test, &link->node));
        if (link->op.name.ptr == NULL)
            strbuf_append_c(out, " IN (");
        else
            strbuf_printf(out, " %.*s %s (", (int)link->op.name.len, link->op.name.ptr,
                          link->kind == AST_SUBLINK_ANY ? "ANY" : "ALL");
    }
    strbuf_append_str(out, show_print_query(style, link->query));
    strbuf_append_c(out, tests || link->kind == AST_SUBLINK_EXISTS ? "))" : ")");
}

Str show_print_expr(ShowStyle style, AstNode *expr)
{
    Scope *outer = style.scope;

    style.scope = scope_open(outer, "printed expression");
    StrBuf *out = show_buffer(style);

    if (show_is_xml(expr)) {
        show_print_xml(style, expr, out);
    } else if (expr->kind == AST_CAST) {
        print_cast(style, (AstCast *)expr, out);
    } else if (expr->kind == AST_CASE) {
        print_case(style, (AstCase *)expr, out);
    } else if (expr->kind == AST_SUBLINK) {
        print_sublink(style, (AstSublink *)expr, out);
    } else {
        show_print_children(style, expr);
        sql_deparse_expr(out, expr);
    }
    Str text =
        str_copy(outer, style.pretty && is_operation(expr) ? (Str){out->ptr + 1, out->len - 2}
                                                           : strbuf_str(out));

    scope_close(style.scope);
    return text;
}
