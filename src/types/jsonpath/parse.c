// SPDX-License-Identifier: Apache-2.0
//
// Parses SQL/JSON paths by precedence climbing. After the first error every function returns a
// placeholder node and consumes nothing, so that callers need no checks. See jsonpath.h.
#include "types/jsonb.h"
#include "types/jsonpath/jsonpath.h"
#include "types/numeric.h"
#include "types/unicode.h"

#include <ctype.h>
#include <stdlib.h>

typedef struct Parser {
    Ctx *ctx;
    Scope *scope;
    const char *at; /* in a terminated copy */
    Status status;
    JsonbBuilder *builder;
    StrBuf text;
    uint32_t depth, filters, subscripts;
} Parser;

static PathNode *parse_expression(Parser *p, int precedence);

static void note(Parser *p, Status status)
{
    p->status = p->status == OK ? status : p->status;
    if (p->status != OK)
        p->at = "";
}

static void fail(Parser *p, Status status, const char *message)
{
    note(p, error_raise(p->ctx, status, "%s", message));
}

static bool is_word_byte(char c)
{
    return strchr("?%$.[]{}()|&!=<>@#,*:-+/\" \t\n\r\f", c) == NULL;
}

static void require(Parser *p, bool condition)
{
    int length = 1;

    if (condition)
        return;
    while (is_word_byte(*p->at) && is_word_byte(p->at[length]))
        length++;
    fail(p, E_SYNTAX,
         *p->at ? scope_printf(p->scope, "syntax error at or near \"%.*s\" of jsonpath input",
                               length, p->at)
                : "syntax error at end of jsonpath input");
}

static char peek(Parser *p)
{
    for (;;) {
        p->at += strspn(p->at, " \t\n\r\f");
        const char *end = p->at[0] == '/' && p->at[1] == '*' ? strstr(p->at + 2, "*/") : NULL;
        if (end == NULL)
            return *p->at;
        p->at = end + 2;
    }
}

static bool take(Parser *p, const char *token)
{
    size_t length = strlen(token);

    peek(p);
    if (!str_equal_nocase(str_make(p->at, strnlen(p->at, length)), str_from(token)) ||
        (is_word_byte(*token) && is_word_byte(p->at[length])))
        return false;
    p->at += length;
    return true;
}

static PathNode *new_node(Parser *p, PathKind kind, PathNode *left, PathNode *right)
{
    PathNode *node = scope_new(p->scope, PathNode);

    *node = (PathNode){.kind = kind,
                       .left = left,
                       .right = right,
                       .height = 1 + MAX(left ? left->height : 0, right ? right->height : 0)};
    note(p, scope_charge(p->ctx, p->scope, sizeof *node));
    if (node->height > JSONPATH_DEPTH_MAX)
        fail(p, E_STATEMENT_TOO_COMPLEX, "jsonpath is nested too deeply");
    return node;
}

/* The grammar keeps predicates and values apart. */
static PathNode *typed(Parser *p, PathNode *node, bool predicate)
{
    require(p, (node->kind <= PATH_EXISTS && node->next == NULL) == predicate);
    return node;
}

// --- strings and numbers ---

static uint32_t read_hex(Parser *p, int least, int most)
{
    uint32_t value = 0;
    int count = 0;

    for (; count < most && isxdigit((uint8_t)*p->at); count++, p->at++)
        value = value * 16 + (uint32_t)(*p->at & 15) + (*p->at > '9' ? 9 : 0);
    require(p, count >= least);
    return value;
}

/* After the x or u of an escape. */
static uint32_t read_code(Parser *p, char letter)
{
    if (letter == 'x')
        return read_hex(p, 2, 2);
    if (*p->at != '{')
        return read_hex(p, 4, 4);
    p->at++;
    uint32_t code = read_hex(p, 1, 6);
    require(p, take(p, "}"));
    return code;
}

static void read_escape(Parser *p)
{
    static const char letters[] = "bfnrtv", meanings[] = "\b\f\n\r\t\v";
    char c = *p->at;

    require(p, c != 0);
    p->at += c != 0;
    if (c != 'x' && c != 'u') {
        strbuf_append_char(&p->text,
                           strchr(letters, c) ? meanings[strchr(letters, c) - letters] : c);
        return;
    }
    uint32_t code = read_code(p, c);
    if (code >> 10 == 0xd800 >> 10 && strncmp(p->at, "\\u", 2) == 0) {
        p->at += 2;
        uint32_t low = read_code(p, 'u');
        code = low >> 10 == 0xdc00 >> 10 ? 0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff) : code;
    }
    if (code == 0)
        fail(p, E_UNTRANSLATABLE_CHARACTER, "unsupported Unicode escape sequence");
    else if (!unicode_append(&p->text, code))
        fail(p, E_INVALID_TEXT, "invalid input syntax for type jsonpath");
}

/* A string in quotes or, unless `quoted`, an identifier. */
static Str read_string(Parser *p, bool quoted)
{
    bool in_quotes = take(p, "\"");

    require(p, in_quotes || (!quoted && is_word_byte(*p->at)));
    strbuf_clear(&p->text);
    while (in_quotes ? *p->at && *p->at != '"' : is_word_byte(*p->at)) {
        char c = *p->at++;
        if (c == '\\')
            read_escape(p);
        else
            strbuf_append_char(&p->text, c);
    }
    require(p, !in_quotes || take(p, "\""));
    return str_copy(p->scope, str_from(strbuf_c(&p->text)));
}

/* Of the value that was put into the builder. */
static PathNode *new_literal(Parser *p)
{
    PathNode *node = new_node(p, PATH_LITERAL, NULL, NULL);
    StrView *value = scope_new(p->scope, StrView);

    note(p, jsonb_take(p->ctx, p->builder, p->scope, value));
    node->text = strview_str(value);
    return node;
}

static PathNode *parse_number(Parser *p)
{
    static const char digits[] = "0123456789";
    const char *start = p->at;
    Numeric value = {0};

    p->at += *p->at == '0' ? 1 : strspn(p->at, digits);
    if (*p->at == '.')
        p->at += 1 + strspn(p->at + 1, digits);
    if (*p->at == 'e' || *p->at == 'E') {
        const char *exponent = p->at + 1 + (p->at[1] == '+' || p->at[1] == '-');
        if (isdigit((uint8_t)*exponent))
            p->at = exponent + strspn(exponent, digits);
    }
    require(p, !is_word_byte(*p->at));
    if (p->status == OK)
        note(p, numeric_parse(p->ctx, p->scope, str_make(start, (size_t)(p->at - start)), &value));
    jsonb_put_number(p->builder, p->status == OK ? &value : &(Numeric){0});
    return new_literal(p);
}

// --- accessors ---

static PathNode *parse_parenthesized(Parser *p, bool predicate)
{
    require(p, take(p, "("));
    PathNode *node = typed(p, parse_expression(p, 1), predicate);
    require(p, take(p, ")"));
    return node;
}

static uint32_t parse_level(Parser *p)
{
    char *end;

    if (take(p, "last"))
        return PATH_LEVEL_LAST;
    require(p, isdigit((uint8_t)peek(p)));
    unsigned long level = strtoul(p->at, &end, 10);
    p->at = end;
    if (level > INT32_MAX)
        fail(p, E_NUMERIC_OUT_OF_RANGE, "jsonpath level is out of range");
    return (uint32_t)level;
}

/* The optional integers of .decimal(p,s) and .time(p). */
static void parse_precision(Parser *p, PathNode *node)
{
    uint32_t most = node->kind == PATH_DECIMAL ? 2 : node->kind >= PATH_TIME;

    while (node->args_count < most && peek(p) != ')' && (node->args_count == 0 || take(p, ","))) {
        bool is_negative = node->kind == PATH_DECIMAL && !take(p, "+") && take(p, "-");
        require(p, isdigit((uint8_t)peek(p)));
        int32_t value = (int32_t)parse_level(p);
        node->args[node->args_count++] = is_negative ? -value : value;
    }
}

static PathNode *parse_member(Parser *p)
{
    PathNode *node = new_node(p,
                              take(p, "**")  ? PATH_DESCEND
                              : take(p, "*") ? PATH_ANY_KEY
                                             : PATH_KEY,
                              NULL, NULL);

    node->last = PATH_LEVEL_LAST;
    if (node->kind == PATH_DESCEND && take(p, "{")) {
        node->first = parse_level(p);
        node->last = take(p, "to") ? parse_level(p) : node->first;
        require(p, take(p, "}"));
    }
    if (node->kind != PATH_KEY)
        return node;
    char first = peek(p);
    require(p, !isdigit((uint8_t)first));
    node->text = read_string(p, false);
    for (int kind = PATH_TYPE; first != '"' && kind < PATH_KINDS; kind++) {
        if (!str_equal_nocase(node->text, str_from(jsonpath_syntax[kind].text)) || !take(p, "("))
            continue;
        node->kind = (PathKind)kind;
        node->text = kind == PATH_DATETIME && peek(p) == '"' ? read_string(p, true) : (Str){0};
        parse_precision(p, node);
        require(p, take(p, ")"));
    }
    return node;
}

static PathNode *parse_subscripts(Parser *p)
{
    PathNode *node = new_node(p, take(p, "*") ? PATH_ANY_INDEX : PATH_INDEX, NULL, NULL);

    p->subscripts++;
    for (PathNode **link = &node->left;
         node->kind == PATH_INDEX && (node->left == NULL || take(p, ",")); link = &(*link)->next) {
        PathNode *from = typed(p, parse_expression(p, 1), false);
        *link = new_node(p, PATH_SUBSCRIPT, from,
                         take(p, "to") ? typed(p, parse_expression(p, 1), false) : NULL);
        node->height = MAX(node->height, (*link)->height);
    }
    p->subscripts--;
    require(p, take(p, "]"));
    return node;
}

static PathNode *parse_accessors(Parser *p, PathNode *head)
{
    for (PathNode *tail = head; tail; tail = tail->next) {
        head->height = MAX(head->height, tail->height);
        if (tail->next)
            continue;
        if (take(p, ".")) {
            tail->next = parse_member(p);
        } else if (take(p, "[")) {
            tail->next = parse_subscripts(p);
        } else if (take(p, "?")) {
            p->filters++;
            tail->next = new_node(p, PATH_FILTER, parse_parenthesized(p, true), NULL);
            p->filters--;
        }
    }
    return head;
}

// --- expressions ---

static PathNode *parse_primary(Parser *p)
{
    char c = peek(p);

    if (isdigit((uint8_t)c) || (c == '.' && isdigit((uint8_t)p->at[1])))
        return parse_number(p);
    if (take(p, "$")) {
        PathNode *node = new_node(
            p, *p->at == '"' || is_word_byte(*p->at) ? PATH_VARIABLE : PATH_ROOT, NULL, NULL);
        if (node->kind == PATH_VARIABLE)
            node->text = read_string(p, false);
        return node;
    }
    if (take(p, "@") || take(p, "last")) {
        if (c == '@' ? p->filters == 0 : p->subscripts == 0)
            fail(p, E_SYNTAX,
                 c == '@' ? "@ is not allowed in root expressions"
                          : "LAST is allowed only in array subscripts");
        return new_node(p, c == '@' ? PATH_CURRENT : PATH_LAST, NULL, NULL);
    }
    if (islower((uint8_t)c) && (take(p, "true") || take(p, "false")))
        jsonb_put_bool(p->builder, c == 't');
    else if (c == 'n' && take(p, "null"))
        jsonb_put_null(p->builder);
    else
        jsonb_put_string(p->builder, read_string(p, true));
    return new_literal(p);
}

static PathNode *parse_signed(Parser *p, bool negative)
{
    PathNode *operand =
        typed(p, parse_expression(p, jsonpath_syntax[PATH_MUL].precedence + 1), false);

    if (p->status != OK || operand->kind != PATH_LITERAL || operand->next ||
        jsonb_kind(operand->text) != JSON_NUMBER)
        return new_node(p, negative ? PATH_MINUS : PATH_PLUS, operand, NULL);
    Numeric value = jsonb_number(operand->text), result = value;
    if (negative)
        note(p, numeric_negate(p->ctx, p->scope, &value, &result));
    jsonb_put_number(p->builder, &result);
    return new_literal(p);
}

static PathNode *parse_operand(Parser *p)
{
    char c = peek(p);

    if (take(p, "+") || take(p, "-"))
        return parse_signed(p, c == '-');
    bool negated = take(p, "!");
    PathNode *node =
        take(p, "exists") ? new_node(p, PATH_EXISTS, parse_parenthesized(p, false), NULL) : NULL;
    if (negated)
        return new_node(p, PATH_NOT, node ? node : parse_parenthesized(p, true), NULL);
    if (node)
        return node;
    if (!take(p, "("))
        return parse_accessors(p, parse_primary(p));
    node = parse_expression(p, 1);
    require(p, take(p, ")"));
    if (!take(p, "is"))
        return parse_accessors(p, node);
    require(p, take(p, "unknown"));
    return new_node(p, PATH_IS_UNKNOWN, typed(p, node, true), NULL);
}

static PathNode *parse_regex(Parser *p, PathNode *subject)
{
    PathNode *node = new_node(p, PATH_LIKE_REGEX, subject, NULL);
    size_t count = 0;

    node->text = read_string(p, true);
    const char *flags = take(p, "flag") ? read_string(p, true).ptr : "";
    if (flags[strspn(flags, "ismxq")])
        fail(p, E_SYNTAX, "unrecognized flag character in LIKE_REGEX predicate");
    if (strchr(flags, 'x') && !strchr(flags, 'q'))
        fail(p, E_FEATURE_NOT_SUPPORTED,
             "XQuery \"x\" flag (expanded regular expressions) is not implemented");
    for (const char *flag = "ismxq"; *flag; flag++) {
        if (strchr(flags, *flag))
            node->flags[count++] = *flag;
    }
    return node;
}

/* PATH_KINDS if no operator of at least this precedence follows. */
static PathKind take_operator(Parser *p, int precedence)
{
    int kind = 0;

    while (kind < PATH_KINDS &&
           (jsonpath_syntax[kind].precedence < precedence ||
            !(take(p, jsonpath_syntax[kind].text) || (kind == PATH_NE && take(p, "<>")))))
        kind++;
    return (PathKind)kind;
}

static PathNode *parse_expression(Parser *p, int precedence)
{
    /* The canonical text has up to two levels for each level of the tree. */
    if (++p->depth > 2 * JSONPATH_DEPTH_MAX + 2)
        fail(p, E_STATEMENT_TOO_COMPLEX, "jsonpath is nested too deeply");
    PathNode *node = parse_operand(p);
    for (PathKind kind; (kind = take_operator(p, precedence)) != PATH_KINDS;) {
        typed(p, node, kind <= PATH_AND);
        if (kind == PATH_LIKE_REGEX) {
            node = parse_regex(p, node);
        } else if (kind == PATH_STARTS_WITH) {
            require(p, take(p, "with") && (peek(p) == '"' || peek(p) == '$'));
            node = new_node(p, kind, node, parse_primary(p));
        } else {
            node = new_node(p, kind, node,
                            typed(p, parse_expression(p, jsonpath_syntax[kind].precedence + 1),
                                  kind <= PATH_AND));
        }
    }
    p->depth--;
    return node;
}

Status jsonpath_parse(Ctx *ctx, Scope *scope, Str text, JsonPath *out)
{
    Parser p = {.ctx = ctx,
                .scope = scope,
                .at = str_to_c(scope, text),
                .builder = jsonb_builder_new(scope)};

    if (peek(&p) == 0)
        fail(&p, E_INVALID_TEXT, "invalid input syntax for type jsonpath: \"\"");
    strbuf_init(&p.text);
    *out = (JsonPath){.scope = scope, .strict = !take(&p, "lax") && take(&p, "strict")};
    out->root = parse_expression(&p, 1);
    require(&p, peek(&p) == 0);
    strbuf_free(&p.text);
    return p.status;
}
