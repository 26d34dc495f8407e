// SPDX-License-Identifier: Apache-2.0
//
// Parses Cypher expressions by precedence climbing, and folds lists and maps of constants. See
// parse_int.h.
#include "sql/cypher/parse_int.h"

/* Loosest first. */
typedef enum Precedence {
    AT_OR,
    AT_XOR,
    AT_AND,
    AT_NOT,
    AT_COMPARISON,
    AT_PREDICATE,
    AT_SUM,
    AT_PRODUCT,
    AT_POWER,
    AT_UNARY
} Precedence;

static const struct {
    const char *text;
    Precedence level;
    CypherOp op;
} operators[] = {{"=", AT_COMPARISON, CY_EQ},
                 {"<>", AT_COMPARISON, CY_NE},
                 {"!=", AT_COMPARISON, CY_NE},
                 {"<", AT_COMPARISON, CY_LT},
                 {"<=", AT_COMPARISON, CY_LE},
                 {">", AT_COMPARISON, CY_GT},
                 {">=", AT_COMPARISON, CY_GE},
                 {"IN", AT_PREDICATE, CY_IN},
                 {"STARTS", AT_PREDICATE, CY_STARTS},
                 {"ENDS", AT_PREDICATE, CY_ENDS},
                 {"CONTAINS", AT_PREDICATE, CY_CONTAINS},
                 {"+", AT_SUM, CY_ADD},
                 {"-", AT_SUM, CY_SUB},
                 {"*", AT_PRODUCT, CY_MUL},
                 {"/", AT_PRODUCT, CY_DIV},
                 {"%", AT_PRODUCT, CY_MOD},
                 {"^", AT_POWER, CY_POW}};

static Term *parse_level(Parser *p, Precedence level);

static void too_deep(Parser *p)
{
    parser_fail(p, E_STATEMENT_TOO_COMPLEX, "expression is nested too deeply");
}

/* An operand that two terms share counts twice, which bounds the size of the expanded tree. */
static Term *add(Parser *p, Term *term, Term *arg)
{
    array_push(p->scope, &term->args, arg);
    term->height = MAX(term->height, arg->height + 1);
    term->size += arg->size;
    term->is_random |= arg->is_random;
    if (term->height > CYPHER_DEPTH_MAX || term->size > 4 * CYPHER_TOKENS_MAX)
        too_deep(p);
    return term;
}

static Term *make(Parser *p, TermKind kind, Term *first)
{
    Term *term = scope_new(p->scope, Term);

    term->kind = kind;
    term->size = 1;
    return first ? add(p, term, first) : term;
}

static Term *apply(Parser *p, CypherOp op, Term *left, Term *right)
{
    Term *term = make(p, TERM_OPERATOR, left);

    term->op = op;
    return right ? add(p, term, right) : term;
}

static Term *named(Parser *p, TermKind kind, Str name)
{
    Term *term = make(p, kind, NULL);

    term->name = name;
    return term;
}

Term *parser_constant(Parser *p, Str value)
{
    return named(p, TERM_CONSTANT, value);
}

static Term *from_buffer(Parser *p)
{
    Term *term = parser_constant(p, str_copy(p->scope, strbuf_str(&p->buffer)));

    strbuf_clear(&p->buffer);
    return term;
}

static Term *scalar(Parser *p, AgKind kind, int64_t value)
{
    strbuf_clear(&p->buffer);
    if (kind == AG_BOOL)
        ag_put_bool(&p->buffer, value);
    else
        ag_put_int(&p->buffer, value);
    return from_buffer(p);
}

static Term *fold(Parser *p, Term *term)
{
    StrBuf items = {0};

    for (uint32_t i = 0; i < term->args.count; i++) {
        if (term->args.data[i]->kind != TERM_CONSTANT)
            return term;
    }
    for (uint32_t i = 0; i < term->args.count; i++)
        strbuf_append_str(&items, term->args.data[i]->name);
    strbuf_clear(&p->buffer);
    if (term->op == CY_MAP) {
        ag_put_map(&p->buffer, strbuf_str(&items), false);
    } else {
        ag_open(&p->buffer, AG_LIST);
        strbuf_append_str(&p->buffer, strbuf_str(&items));
        ag_close(&p->buffer, 0);
    }
    strbuf_free(&items);
    return from_buffer(p);
}

static Term *parse_map(Parser *p)
{
    Term *map = apply(p, CY_MAP, NULL, NULL);

    if (parser_take(p, "}"))
        return fold(p, map);
    do {
        strbuf_clear(&p->buffer);
        ag_put_string(&p->buffer, parser_name(p));
        add(p, map, from_buffer(p));
        parser_expect(p, ":");
        add(p, map, parser_term(p));
    } while (parser_take(p, ","));
    parser_expect(p, "}");
    return fold(p, map);
}

Term *parser_properties(Parser *p)
{
    if (!parser_take(p, "$"))
        return parser_take(p, "{") ? parse_map(p) : NULL;
    if (parser_token(p, p->at)->kind == TOKEN_NUMBER)
        return named(p, TERM_PARAMETER, parser_token(p, p->at++)->text);
    return named(p, TERM_PARAMETER, parser_name(p));
}

/* name IN list [WHERE filter] */
static Term *parse_iteration(Parser *p, TermKind kind)
{
    Term *term = named(p, kind, parser_name(p));

    parser_expect(p, "IN");
    add(p, term, parser_term(p));
    if (kind != TERM_COMPREHENSION && !parser_is(p, p->at, "WHERE"))
        parser_expect(p, "WHERE");
    return add(p, term, parser_take(p, "WHERE") ? parser_term(p) : scalar(p, AG_BOOL, true));
}

/* Whether the bracket that was just taken holds the symbol, outside inner brackets. */
static bool holds(const Parser *p, const char *symbol)
{
    for (uint32_t at = p->at; at < parser_token(p, p->at - 1)->partner; at++) {
        if (parser_is(p, at, symbol))
            return true;
        at = MAX(at, parser_token(p, at)->partner);
    }
    return false;
}

static Term *parse_list(Parser *p)
{
    bool is_named = parser_is_name(p, p->at);
    Term *term;

    if (is_named && parser_is(p, p->at + 1, "IN") && !holds(p, ",")) {
        term = parse_iteration(p, TERM_COMPREHENSION);
        add(p, term, parser_take(p, "|") ? parser_term(p) : named(p, TERM_VARIABLE, term->name));
    } else if (parser_sees_pattern(p, p->at + (is_named && parser_is(p, p->at + 1, "=") ? 2 : 0)) &&
               holds(p, "|")) {
        term = make(p, TERM_PATTERN_LIST, NULL);
        term->query = parser_match_query(p, true, true);
        parser_expect(p, "|");
        add(p, term, parser_term(p));
    } else {
        term = apply(p, CY_LIST, NULL, NULL);
        for (bool more = !parser_is(p, p->at, "]"); more; more = parser_take(p, ","))
            add(p, term, parser_term(p));
        term = fold(p, term);
    }
    parser_expect(p, "]");
    return term;
}

static Term *parse_case(Parser *p)
{
    Term *term = make(p, TERM_CASE, NULL);
    Term *subject = parser_is(p, p->at, "WHEN") ? NULL : parser_term(p);

    if (subject)
        term->op = CY_EQ;
    parser_expect(p, "WHEN");
    do {
        add(p, term, subject ? apply(p, CY_EQ, subject, parser_term(p)) : parser_term(p));
        parser_expect(p, "THEN");
        add(p, term, parser_term(p));
    } while (parser_take(p, "WHEN"));
    add(p, term, parser_take(p, "ELSE") ? parser_term(p) : parser_constant(p, AG_NULL_VALUE));
    parser_expect(p, "END");
    return term;
}

static Str in_lower_case(Parser *p, Str text)
{
    Str name = str_copy(p->scope, text);

    for (char *c = (char *)name.ptr; c < name.ptr + name.len; c++)
        *c = *c >= 'A' && *c <= 'Z' ? (char)(*c + 'a' - 'A') : *c;
    return name;
}

/* As in SQL, a name keeps its case only in quotes. */
static Str take_sql_name(Parser *p)
{
    bool is_quoted = parser_token(p, p->at)->kind == TOKEN_QUOTED;
    Str name = parser_name(p);

    return is_quoted ? str_copy(p->scope, name) : in_lower_case(p, name);
}

/* schema.function(arguments) */
static Term *parse_sql_call(Parser *p)
{
    static const char *const temporal[] = {"date",      "datetime", "localdatetime",
                                           "localtime", "time",     "duration"};

    for (size_t i = 0; i < ARRAY_COUNT(temporal); i++) {
        if (parser_is(p, p->at, temporal[i]))
            parser_fail(p, E_FEATURE_NOT_SUPPORTED, "temporal functions are not supported");
    }
    strbuf_clear(&p->buffer);
    ag_put_string(&p->buffer, take_sql_name(p));
    Term *term = make(p, TERM_SQL_CALL, from_buffer(p));

    parser_expect(p, ".");
    term->name = take_sql_name(p);
    term->is_random = true; /* it may be volatile, so no operand that holds it is repeated */
    p->rand_calls++;
    parser_expect(p, "(");
    for (bool more = !parser_is(p, p->at, ")"); more; more = parser_take(p, ","))
        add(p, term, parser_term(p));
    parser_expect(p, ")");
    return term;
}

static Term *parse_call(Parser *p)
{
    static const char *const quantifiers[] = {"all", "any", "none", "single"};
    Term *term = named(p, TERM_CALL, in_lower_case(p, parser_name(p)));

    parser_expect(p, "(");
    term->is_random = str_is(term->name, "rand");
    p->rand_calls += term->is_random;
    for (size_t i = 0; i < ARRAY_COUNT(quantifiers); i++) {
        if (term->kind == TERM_CALL && str_is(term->name, quantifiers[i]))
            term = parse_iteration(p, (TermKind)(TERM_ALL + i));
    }
    if (term->kind == TERM_CALL && !(str_is(term->name, "count") && parser_take(p, "*"))) {
        term->distinct = parser_take(p, "DISTINCT");
        for (bool more = !parser_is(p, p->at, ")") || str_is(term->name, "count"); more;
             more = parser_take(p, ","))
            add(p, term, parser_term(p));
    }
    parser_expect(p, ")");
    return term;
}

static Term *parse_subquery(Parser *p, TermKind kind)
{
    Term *term = make(p, kind, NULL);

    p->at += 2;
    bool is_pattern = parser_is(p, p->at, "(") || parser_is(p, p->at + 1, "=");
    term->query = is_pattern ? parser_match_query(p, false, true) : parser_query(p);
    parser_expect(p, "}");
    /* Without RETURN, the compiler would be free to drop equal rows. */
    if (kind == TERM_COUNT && p->status == OK &&
        array_last(&term->query->clauses).kind != CYPHER_RETURN) {
        CypherClause each = {.kind = CYPHER_RETURN};

        array_push(p->scope, &each.items,
                   ((Projected){.term = scalar(p, AG_INT, 1), .name = STR("1")}));
        array_push(p->scope, &term->query->clauses, each);
    }
    return term;
}

/* After the brace of owner {.key, .*, key: value, variable}. A null owner gives null. */
static Term *parse_projection(Parser *p, Term *owner)
{
    Term *map = apply(p, CY_MAP, NULL, NULL);
    bool has_all = false;

    for (bool more = !parser_is(p, p->at, "}"); more; more = parser_take(p, ",")) {
        bool is_property = parser_take(p, ".");

        if (is_property && parser_take(p, "*")) {
            has_all = true;
            continue;
        }
        Str key = parser_name(p);

        strbuf_clear(&p->buffer);
        ag_put_string(&p->buffer, key);
        add(p, map, from_buffer(p));
        if (is_property)
            add(p, map, add(p, named(p, TERM_PROPERTY, key), owner));
        else
            add(p, map, parser_take(p, ":") ? parser_term(p) : named(p, TERM_VARIABLE, key));
    }
    parser_expect(p, "}");
    Term *choice = make(p, TERM_CASE, make(p, TERM_IS_NULL, owner));

    add(p, choice, parser_constant(p, AG_NULL_VALUE));
    return add(p, choice,
               has_all ? apply(p, CY_OVERLAY, apply(p, CY_PROPERTIES, owner, NULL), map) : map);
}

/* After the two colons of value::type. */
static Term *parse_cast(Parser *p, Term *value)
{
    static const struct {
        const char *type;
        CypherOp op;
    } casts[] = {{"int", CY_TO_INTEGER},       {"integer", CY_TO_INTEGER},
                 {"pg_bigint", CY_TO_INTEGER}, {"float", CY_TO_FLOAT},
                 {"pg_float8", CY_TO_FLOAT},   {"bool", CY_TO_BOOLEAN},
                 {"boolean", CY_TO_BOOLEAN},   {"pg_text", CY_TO_STRING}};

    for (size_t i = 0; i < ARRAY_COUNT(casts); i++) {
        if (parser_take(p, casts[i].type))
            return apply(p, casts[i].op, value, NULL);
    }
    parser_fail(p, E_FEATURE_NOT_SUPPORTED, "a cast to this type is not supported");
    return value;
}

static Term *parse_named(Parser *p)
{
    if (parser_is(p, p->at + 1, "("))
        return parse_call(p);
    if (parser_is(p, p->at + 1, ".") && parser_is_name(p, p->at + 2) &&
        parser_is(p, p->at + 3, "("))
        return parse_sql_call(p);
    Term *variable = named(p, TERM_VARIABLE, parser_name(p));

    return parser_take(p, "{") ? parse_projection(p, variable) : variable;
}

static Term *parse_atom(Parser *p)
{
    Term *term = parser_properties(p);

    if (term)
        return term;
    if (parser_token(p, p->at)->kind == TOKEN_NUMBER)
        return parser_constant(p, parser_number(p, false));
    if (parser_token(p, p->at)->kind == TOKEN_STRING)
        return parser_constant(p, parser_string(p));
    if (parser_take(p, "["))
        return parse_list(p);
    if (parser_sees_pattern(p, p->at)) {
        term = make(p, TERM_PATTERN, NULL);
        term->query = parser_match_query(p, true, false);
        return term;
    }
    if (parser_take(p, "(")) {
        term = parser_term(p);
        parser_expect(p, ")");
        return term;
    }
    if (parser_take(p, "NULL"))
        return parser_constant(p, AG_NULL_VALUE);
    if (parser_is(p, p->at, "TRUE") || parser_is(p, p->at, "FALSE"))
        return scalar(p, AG_BOOL, parser_is(p, p->at++, "TRUE"));
    if (parser_take(p, "CASE"))
        return parse_case(p);
    if (parser_is(p, p->at, "EXISTS") && parser_is(p, p->at + 1, "{"))
        return parse_subquery(p, TERM_EXISTS);
    if (parser_is(p, p->at, "COUNT") && parser_is(p, p->at + 1, "{") &&
        !parser_is(p, p->at + 2, "."))
        return parse_subquery(p, TERM_COUNT);
    if (parser_is(p, p->at, "shortestPath") || parser_is(p, p->at, "allShortestPaths"))
        parser_fail(p, E_FEATURE_NOT_SUPPORTED, "shortest paths are supported only in MATCH,");
    if (!parser_is_name(p, p->at))
        parser_fail(p, E_SYNTAX, "syntax error");
    return parse_named(p);
}

static Term *parse_subscript(Parser *p, Term *from)
{
    Term *low = parser_is(p, p->at, "..") ? scalar(p, AG_INT, 0) : parser_term(p);
    bool is_slice = parser_take(p, "..");
    Term *term = apply(p, is_slice ? CY_SLICE : CY_INDEX, from, low);

    if (is_slice)
        add(p, term, parser_is(p, p->at, "]") ? scalar(p, AG_INT, INT64_MAX) : parser_term(p));
    parser_expect(p, "]");
    return term;
}

Term *parser_postfix(Parser *p)
{
    Term *term = parse_atom(p);

    for (;;) {
        if (parser_take(p, "[")) {
            term = parse_subscript(p, term);
        } else if (parser_take(p, ".")) {
            term = add(p, named(p, TERM_PROPERTY, parser_name(p)), term);
            if (parser_is(p, p->at, "("))
                parser_fail(p, E_FEATURE_NOT_SUPPORTED, "namespaced functions are not supported");
        } else if (parser_is(p, p->at, ":") && parser_is(p, p->at + 1, ":")) {
            p->at += 2;
            term = parse_cast(p, term);
        } else if (parser_is(p, p->at, ":")) {
            return apply(p, CY_HAS_LABELS, term,
                         parser_constant(p, cypher_name_list(p->scope, parser_labels(p))));
        } else {
            return term;
        }
    }
}

static Term *parse_nested(Parser *p, Precedence level)
{
    if (++p->depth > CYPHER_DEPTH_MAX)
        too_deep(p);
    Term *term = p->status == OK ? parse_level(p, level) : parser_constant(p, AG_NULL_VALUE);
    p->depth--;
    return term;
}

Term *parser_term(Parser *p)
{
    return parse_nested(p, AT_OR);
}

static Term *parse_unary(Parser *p)
{
    if (parser_take(p, "+"))
        return apply(p, CY_MUL, parse_nested(p, AT_UNARY), scalar(p, AG_INT, 1));
    if (!parser_take(p, "-"))
        return parser_postfix(p);
    if (parser_token(p, p->at)->kind == TOKEN_NUMBER)
        return parser_constant(p, parser_number(p, true));
    return apply(p, CY_NEG, parse_nested(p, AT_UNARY), NULL);
}

static bool take_operator(Parser *p, Precedence level, CypherOp *out)
{
    for (size_t i = 0; i < ARRAY_COUNT(operators); i++) {
        if (operators[i].level != level || !parser_take(p, operators[i].text))
            continue;
        *out = operators[i].op;
        if (*out == CY_STARTS || *out == CY_ENDS)
            parser_expect(p, "WITH");
        return true;
    }
    return false;
}

static Term *operand_at(Parser *p, Str list, uint32_t at)
{
    return apply(p, CY_INDEX, named(p, TERM_VARIABLE, list), scalar(p, AG_INT, at));
}

/* Evaluates each operand of a chain once: any(v IN [[a, b, c]] WHERE v[0] < v[1] < v[2]). */
static Term *share_operands(Parser *p, const Term *chain)
{
    Term *any = named(p, TERM_ANY, STR("\0operands")), *all = make(p, TERM_AND, NULL);
    Term *operands = apply(p, CY_LIST, chain->args.data[0]->args.data[0], NULL);

    for (uint32_t i = 0; i < chain->args.count; i++) {
        const Term *link = chain->args.data[i];
        add(p, operands, link->args.data[1]);
        add(p, all,
            apply(p, link->op, operand_at(p, any->name, i), operand_at(p, any->name, i + 1)));
    }
    return add(p, add(p, any, apply(p, CY_LIST, operands, NULL)), all);
}

/* a < b < c means a < b AND b < c. */
static Term *parse_comparisons(Parser *p, Term *left)
{
    Term *all = make(p, TERM_AND, NULL);

    for (CypherOp op; take_operator(p, AT_COMPARISON, &op);) {
        Term *right = parse_level(p, AT_PREDICATE);
        add(p, all, apply(p, op, left, right));
        left = right;
    }
    for (uint32_t i = 1; i < all->args.count && p->status == OK; i++) {
        if (all->args.data[i]->args.data[0]->is_random)
            return share_operands(p, all);
    }
    return all->args.count > 1 ? all : all->args.count ? all->args.data[0] : left;
}

/* NULL if none follows. */
static const ContainerOperator *take_container_operator(Parser *p)
{
    static const ContainerOperator operators[] = {
        {"?", .function = "agtype_exists", .takes_string = true},
        {"?|", .function = "agtype_exists_any"},
        {"?&", .function = "agtype_exists_all"},
        {"@>", .function = "agtype_holds"},
        {"<@", .function = "agtype_contained_by"},
        {"#>", .function = "agtype_extract_path", .gives_value = true},
    };

    for (size_t i = 0; i < ARRAY_COUNT(operators); i++) {
        if (parser_take(p, operators[i].symbol))
            return &operators[i];
    }
    return NULL;
}

static Term *parse_level(Parser *p, Precedence level)
{
    static const char *const words[] = {"OR", "XOR", "AND"};
    static const TermKind kinds[] = {TERM_OR, TERM_XOR, TERM_AND};
    const ContainerOperator *container;
    CypherOp op;

    if (level == AT_UNARY) {
        uint32_t rand_calls = p->rand_calls;
        Term *unary = parse_unary(p);
        unary->is_random |= p->rand_calls != rand_calls;
        return unary;
    }
    if (level == AT_NOT && parser_take(p, "NOT"))
        return make(p, TERM_NOT, parse_nested(p, AT_NOT));
    Term *term = parse_level(p, level + 1);
    if (level == AT_COMPARISON)
        return parse_comparisons(p, term);
    for (bool first = true; level < AT_NOT && parser_take(p, words[level]); first = false)
        term = add(p, first || level == AT_XOR ? make(p, kinds[level], term) : term,
                   parse_level(p, level + 1));
    for (;;) {
        if (take_operator(p, level, &op)) {
            term = apply(p, op, term, parse_level(p, level + 1));
        } else if (level == AT_PREDICATE && parser_take(p, "=~")) {
            term = add(p, make(p, TERM_REGEX, term), parse_level(p, level + 1));
        } else if (level == AT_PREDICATE && (container = take_container_operator(p))) {
            term = add(p, make(p, TERM_CONTAINER, term), parse_level(p, level + 1));
            term->name = str_from(container->function);
            term->container = container;
        } else if (level == AT_PREDICATE && parser_take(p, "IS")) {
            term = make(p, TERM_IS_NULL, term);
            term = parser_take(p, "NOT") ? make(p, TERM_NOT, term) : term;
            parser_expect(p, "NULL");
        } else {
            return term;
        }
    }
}
