// SPDX-License-Identifier: Apache-2.0
//
// The grammar of filters and orders in a row route's URL. See row_request.h.
//
//     filter    = path "=" condition | ["not."] ("or" | "and") "=" group
//     group     = "(" item {"," item} ")"
//     item      = path "." condition | ["not."] ("or" | "and") group
//     condition = ["not."] operator "." value
//     path      = column {("->" | "->>") key}
//     order     = path [".asc" | ".desc"] [".nullsfirst" | ".nullslast"] {"," order}
#include "http/api/row_request.h"

#include "http/text.h"

#define DEPTH_MAX 16

/* An operator whose name ends in a dot takes a value. */
typedef struct FilterOperator {
    const char *name, *sql;
    bool takes_list;
} FilterOperator;

static const FilterOperator operators[] = {
    {"eq.", "=", false},           {"neq.", "<>", false},
    {"lt.", "<", false},           {"lte.", "<=", false},
    {"gt.", ">", false},           {"gte.", ">=", false},
    {"like.", "LIKE", false},      {"ilike.", "ILIKE", false},
    {"in.", "= ANY", true},        {"contains.", "@>", false},
    {"contained.", "<@", false},   {"overlaps.", "&&", false},
    {"has.", "?", false},          {"is.null", "IS NULL", false},
    {"is.true", "IS TRUE", false}, {"is.false", "IS FALSE", false},
};

static bool takes_value(const FilterOperator *op)
{
    return op->name[strlen(op->name) - 1] == '.';
}

/* Leaves the value in *condition. NULL: it does not start with an operator. */
static const FilterOperator *take_operator(Str *condition, bool *negates)
{
    *negates = http_skip(condition, "not.");
    for (const FilterOperator *op = operators; op < operators + ARRAY_COUNT(operators); op++) {
        if (takes_value(op) ? http_skip(condition, op->name) : str_is(*condition, op->name))
            return op;
    }
    return NULL;
}

/* Whether it starts with an operator, as eq.5 does. */
static bool is_condition(Str text)
{
    bool negates;

    return take_operator(&text, &negates) != NULL;
}

static bool is_between(Str text, char open, char close)
{
    return text.len >= 2 && text.ptr[0] == open && text.ptr[text.len - 1] == close;
}

static Str inside(Str text)
{
    return str_make(text.ptr + 1, text.len - 2);
}

/* Consumes *rest up to the first separator outside quotes and brackets, or all of it. */
static Str take_until(Str *rest, const char *separator, bool *found)
{
    bool is_quoted = false;
    int depth = 0;

    for (size_t i = 0; i < rest->len; i++) {
        Str tail = str_make(rest->ptr + i, rest->len - i), head = str_make(rest->ptr, i);
        char c = tail.ptr[0];

        if (!is_quoted && depth == 0 && http_skip(&tail, separator)) {
            *rest = tail;
            *found = true;
            return head;
        }
        if (c == '"')
            is_quoted = !is_quoted;
        else if (is_quoted)
            i += c == '\\';
        else
            depth += (c == '(' || c == '{' || c == '[') - (c == ')' || c == '}' || c == ']');
    }
    Str all = *rest;
    rest->len = 0;
    *found = false;
    return all;
}

static Str unquote(Scope *scope, Str text)
{
    if (!is_between(text, '"', '"'))
        return text;
    char *plain = scope_alloc(scope, text.len);
    size_t length = 0;
    for (size_t i = 1; i < text.len - 1; i++) {
        i += text.ptr[i] == '\\' && i + 2 < text.len;
        plain[length++] = text.ptr[i];
    }
    return str_make(plain, length);
}

static Status read_path(Ctx *ctx, RowRequest *request, Str path, const char **out)
{
    Status st = OK;
    StrBuf *sql = http_buffer(request->scope);
    bool more;
    Str column = take_until(&path, "->", &more);

    if (column.len > 2 && is_between(column, '"', '"'))
        column = inside(column);
    strbuf_printf(sql, "(t.%s", row_request_quote(request, column));
    for (int depth = 0; more; depth++) {
        strbuf_append_c(sql, http_skip(&path, ">") ? " ->> " : " -> ");
        Str key = take_until(&path, "->", &more), digits = key;
        bool is_negative = http_skip(&digits, "-");
        int64_t index;

        if (key.len == 0 || depth == DEPTH_MAX)
            FAIL(ctx, E_INVALID_PARAMETER_VALUE, "a JSON path has 1 to %d keys, as in data->a->>b",
                 DEPTH_MAX);
        if (http_parse_count(digits, &index) && index <= INT32_MAX)
            strbuf_printf(sql, "%lld", (long long)(is_negative ? -index : index));
        else
            strbuf_printf(sql, "$%u::pg_catalog.text",
                          row_request_bind(request, unquote(request->scope, key)));
    }
    strbuf_append_char(sql, ')');
    *out = strbuf_c(sql);
done:
    return st;
}

static Status put_condition(Ctx *ctx, RowRequest *request, Str path, Str value, bool in_group)
{
    Status st = OK;
    const char *operand;
    bool negates;
    const FilterOperator *op = take_operator(&value, &negates);

    if (op == NULL)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE,
             "the filter on %s needs an operator, as in eq.5 or is.null",
             row_request_quote(request, path));
    TRY(read_path(ctx, request, path, &operand));
    if (op->takes_list && is_between(value, '(', ')'))
        value = str_from(scope_printf(request->scope, "{%.*s}", (int)value.len - 2, value.ptr + 1));
    else if (in_group)
        value = unquote(request->scope, value);
    strbuf_printf(request->where, "%s%s %s", negates ? "NOT " : "", operand, op->sql);
    if (takes_value(op))
        strbuf_printf(request->where, " ($%u)", row_request_bind_value(ctx, request, value));
done:
    return st;
}

/* Consumes "or", "and" or their negation, and returns the operator; NULL if there is none. */
static const char *take_connective(Str *text, bool *negates)
{
    *negates = http_skip(text, "not.");
    return http_skip(text, "or") ? " OR " : http_skip(text, "and") ? " AND " : NULL;
}

static Status put_group(Ctx *ctx, RowRequest *request, const char *connective, bool negates,
                        Str group, int depth)
{
    Status st = OK;

    if (!is_between(group, '(', ')') || group.len == 2)
        FAIL(ctx, E_INVALID_PARAMETER_VALUE, "a group lists filters, as in or=(a.eq.1,b.is.null)");
    if (depth == DEPTH_MAX)
        FAIL(ctx, E_STATEMENT_TOO_COMPLEX, "filters are nested more than %d levels deep",
             DEPTH_MAX);
    strbuf_append_c(request->where, negates ? "NOT (" : "(");
    Str rest = inside(group);
    for (bool more = true; more;) {
        Str item = take_until(&rest, ",", &more), inner = item;
        bool negates_inner, has_dot;
        const char *inner_connective = take_connective(&inner, &negates_inner);

        if (inner_connective && inner.len && inner.ptr[0] == '(') {
            TRY(put_group(ctx, request, inner_connective, negates_inner, inner, depth + 1));
        } else {
            Str path = take_until(&item, ".", &has_dot);
            TRY(put_condition(ctx, request, path, item, true));
        }
        strbuf_append_c(request->where, more ? connective : ")");
    }
done:
    return st;
}

Status row_request_filter(Ctx *ctx, RowRequest *request, Str name, Str value)
{
    Str rest = name;
    bool negates;
    const char *connective = take_connective(&rest, &negates);

    row_request_and(request);
    if (connective && rest.len == 0 && !is_condition(value))
        return put_group(ctx, request, connective, negates, value, 0);
    return put_condition(ctx, request, name, value, false);
}

Status row_request_order(Ctx *ctx, RowRequest *request)
{
    Status st = OK;
    Str rest = request->order;

    request->descends = str_is(rest, "desc");
    for (bool more = rest.len && !request->descends && !str_is(rest, "asc"); more;) {
        Str item = take_until(&rest, ",", &more);
        bool has_word;
        Str path = take_until(&item, ".", &has_word), word = http_split(&item, '.');
        RowKey key = {.descends = str_is(word, "desc"), .is_nullable = true};

        if (key.descends || str_is(word, "asc"))
            word = http_split(&item, '.');
        key.has_nulls_first = word.len ? str_is(word, "nullsfirst") : key.descends;
        if (path.len == 0 || item.len || request->keys.count == DEPTH_MAX ||
            (word.len && !key.has_nulls_first && !str_is(word, "nullslast")))
            FAIL(ctx, E_INVALID_PARAMETER_VALUE,
                 "\"order\" is asc, desc, or up to %d columns as in price.desc.nullslast,name",
                 DEPTH_MAX);
        TRY(read_path(ctx, request, path, &key.sql));
        array_push(request->scope, &request->keys, key);
    }
done:
    return st;
}
