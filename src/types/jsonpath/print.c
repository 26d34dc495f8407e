// SPDX-License-Identifier: Apache-2.0
//
// The canonical text of SQL/JSON paths, and the operations of the type jsonpath.
// Any thread.
#include "types/jsonb.h"
#include "types/jsonpath/jsonpath.h"

#define WIRE_VERSION 1

const PathSyntax jsonpath_syntax[PATH_KINDS] = {
    [PATH_OR] = {"||", 1},
    [PATH_AND] = {"&&", 2},
    [PATH_EQ] = {"==", 3},
    [PATH_NE] = {"!=", 3},
    [PATH_LE] = {"<=", 3},
    [PATH_GE] = {">=", 3},
    [PATH_LT] = {"<", 3},
    [PATH_GT] = {">", 3},
    [PATH_STARTS_WITH] = {"starts", 3},
    [PATH_LIKE_REGEX] = {"like_regex", 3},
    [PATH_NOT] = {"!", 0},
    [PATH_IS_UNKNOWN] = {"", 0},
    [PATH_EXISTS] = {"exists ", 0},
    [PATH_ADD] = {"+", 4},
    [PATH_SUB] = {"-", 4},
    [PATH_MUL] = {"*", 5},
    [PATH_DIV] = {"/", 5},
    [PATH_MOD] = {"%", 5},
    [PATH_PLUS] = {"+", 0},
    [PATH_MINUS] = {"-", 0},
    [PATH_LITERAL] = {"", 0},
    [PATH_VARIABLE] = {"$", 0},
    [PATH_ROOT] = {"$", 0},
    [PATH_CURRENT] = {"@", 0},
    [PATH_LAST] = {"last", 0},
    [PATH_KEY] = {".", 0},
    [PATH_ANY_KEY] = {".*", 0},
    [PATH_ANY_INDEX] = {"[*]", 0},
    [PATH_INDEX] = {"[", 0},
    [PATH_SUBSCRIPT] = {"", 0},
    [PATH_DESCEND] = {".**", 0},
    [PATH_FILTER] = {"?", 0},
    [PATH_TYPE] = {"type", 0},
    [PATH_SIZE] = {"size", 0},
    [PATH_ABS] = {"abs", 0},
    [PATH_FLOOR] = {"floor", 0},
    [PATH_CEILING] = {"ceiling", 0},
    [PATH_DOUBLE] = {"double", 0},
    [PATH_KEYVALUE] = {"keyvalue", 0},
    [PATH_DATETIME] = {"datetime", 0},
    [PATH_BIGINT] = {"bigint", 0},
    [PATH_INTEGER] = {"integer", 0},
    [PATH_NUMBER] = {"number", 0},
    [PATH_DECIMAL] = {"decimal", 0},
    [PATH_BOOLEAN] = {"boolean", 0},
    [PATH_STRING] = {"string", 0},
    [PATH_DATE] = {"date", 0},
    [PATH_TIME] = {"time", 0},
    [PATH_TIME_TZ] = {"time_tz", 0},
    [PATH_TIMESTAMP] = {"timestamp", 0},
    [PATH_TIMESTAMP_TZ] = {"timestamp_tz", 0},
};

enum { PRECEDENCE_SIGN = 6, PRECEDENCE_PRIMARY };

static int precedence_of(const PathNode *node)
{
    if (node->kind == PATH_PLUS || node->kind == PATH_MINUS)
        return PRECEDENCE_SIGN;
    return jsonpath_syntax[node->kind].precedence ? jsonpath_syntax[node->kind].precedence
                                                  : PRECEDENCE_PRIMARY;
}

/* Operators of at most the precedence `outer` get parentheses. */
static void print_path(StrBuf *out, const PathNode *node, int outer);

static void print_level(StrBuf *out, const char *before, uint32_t level)
{
    strbuf_append_c(out, before);
    if (level == PATH_LEVEL_LAST)
        strbuf_append_c(out, "last");
    else
        strbuf_printf(out, "%u", level);
}

static void print_binary(StrBuf *out, const PathNode *node)
{
    print_path(out, node->left, node->right ? precedence_of(node) : PRECEDENCE_SIGN);
    strbuf_printf(out, " %s%s ", jsonpath_syntax[node->kind].text,
                  node->kind == PATH_STARTS_WITH ? " with" : "");
    if (node->right)
        print_path(out, node->right, precedence_of(node));
    else
        json_append_string(out, node->text);
    if (node->flags[0])
        strbuf_printf(out, " flag \"%s\"", node->flags);
}

static void print_node(StrBuf *out, const PathNode *node)
{
    strbuf_printf(out, node->kind >= PATH_TYPE ? ".%s(" : "%s", jsonpath_syntax[node->kind].text);
    switch (node->kind) {
    case PATH_LITERAL: jsonb_print(out, node->text, false); break;
    case PATH_PLUS:
    case PATH_MINUS: print_path(out, node->left, PRECEDENCE_SIGN); break;
    case PATH_NOT:
    case PATH_IS_UNKNOWN:
    case PATH_EXISTS:
    case PATH_FILTER:
        strbuf_append_char(out, '(');
        print_path(out, node->left, 0);
        strbuf_append_c(out, node->kind == PATH_IS_UNKNOWN ? ") is unknown" : ")");
        break;
    case PATH_INDEX:
        for (const PathNode *subscript = node->left; subscript; subscript = subscript->next) {
            print_path(out, subscript->left, 0);
            strbuf_append_c(out, subscript->right ? " to " : "");
            print_path(out, subscript->right, 0);
            strbuf_append_char(out, subscript->next ? ',' : ']');
        }
        break;
    case PATH_DESCEND:
        if (node->first == 0 && node->last == PATH_LEVEL_LAST)
            break;
        print_level(out, "{", node->first);
        if (node->last != node->first)
            print_level(out, " to ", node->last);
        strbuf_append_char(out, '}');
        break;
    default:
        if (node->text.ptr)
            json_append_string(out, node->text);
        for (uint32_t i = 0; i < node->args_count; i++)
            strbuf_printf(out, "%s%d", i ? "," : "", node->args[i]);
        strbuf_append_c(out, node->kind >= PATH_TYPE ? ")" : "");
    }
}

static void print_path(StrBuf *out, const PathNode *node, int outer)
{
    for (; node; node = node->next) {
        bool is_number = node->kind == PATH_LITERAL && jsonb_kind(node->text) == JSON_NUMBER;
        bool parentheses = precedence_of(node) <= outer ||
                           (node->next && (node->kind < PATH_LITERAL || is_number));
        strbuf_append_c(out, parentheses ? "(" : "");
        (jsonpath_syntax[node->kind].precedence ? print_binary : print_node)(out, node);
        strbuf_append_c(out, parentheses ? ")" : "");
    }
}

static Status jsonpath_input(TYPE_READ_PARAMS)
{
    Status st = OK;
    Scope *scratch = scope_open(scope, "jsonpath");
    StrBuf canonical;
    JsonPath path;

    strbuf_init_in(&canonical, scratch);
    TRY(jsonpath_parse(ctx, scratch, text, &path));
    strbuf_append_c(&canonical, path.strict ? "strict " : "");
    print_path(&canonical, path.root, PRECEDENCE_SIGN);
    TRY(type_keep_bytes(ctx, scope, strbuf_str(&canonical), out));
done:
    scope_close(scratch);
    return st;
}

static Status jsonpath_receive(TYPE_READ_PARAMS)
{
    if (text.len == 0 || text.ptr[0] != WIRE_VERSION)
        return error_raise(ctx, E_INVALID_BINARY, "unsupported jsonpath version number");
    Status st = type_check_utf8(ctx, text);
    return st == OK
               ? jsonpath_input(ctx, scope, type, str_make(text.ptr + 1, text.len - 1), io, out)
               : st;
}

static void jsonpath_send(TYPE_WRITE_PARAMS)
{
    strbuf_append_char(out, WIRE_VERSION);
    strbuf_append_str(out, vector_str(v, row));
}

const TypeOps jsonpath_ops = {
    .io = {jsonpath_input, type_write_bytes, jsonpath_receive, jsonpath_send}, .unordered = true};
