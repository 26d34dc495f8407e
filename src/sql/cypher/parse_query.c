// SPDX-License-Identifier: Apache-2.0
//
// Parses Cypher's patterns and clauses. See parse_int.h.
// Which variables a clause may bind or use is left to the compiler.
#include "sql/cypher/parse_int.h"

Str cypher_name_list(Scope *scope, Names names)
{
    StrBuf list = {0};

    ag_open(&list, AG_LIST);
    for (uint32_t i = 0; i < names.count; i++)
        ag_put_string(&list, names.data[i]);
    ag_close(&list, 0);
    Str copy = str_copy(scope, strbuf_str(&list));
    strbuf_free(&list);
    return copy;
}

static void add_label(Parser *p, Names *labels)
{
    Str name = parser_name(p);

    if (name.len == 0 || memchr(name.ptr, ':', name.len))
        parser_fail(p, E_INVALID_NAME, "a label cannot be empty or contain a colon,");
    if (labels->count == CYPHER_LABELS_MAX)
        parser_fail(p, E_STATEMENT_TOO_COMPLEX, "too many labels");
    for (uint32_t i = 0; i < labels->count; i++) {
        if (str_equal(labels->data[i], name))
            return;
    }
    array_push(p->scope, labels, name);
}

Names parser_labels(Parser *p)
{
    Names labels = {0};

    while (parser_take(p, ":"))
        add_label(p, &labels);
    return labels;
}

/* Tells a pattern from a parenthesized expression by its first node and the start of an arrow. */
bool parser_sees_pattern(const Parser *p, uint32_t at)
{
    if (!parser_is(p, at++, "("))
        return false;
    at += parser_is_name(p, at);
    while (parser_is(p, at, ":") && parser_is_name(p, at + 1))
        at += 2;
    if (parser_is(p, at, "{"))
        at = MAX(at, parser_token(p, at)->partner) + 1;
    if (!parser_is(p, at++, ")"))
        return false;
    at += parser_is(p, at, "<");
    if (!parser_is(p, at++, "-"))
        return false;
    if (parser_is(p, at, "["))
        at = MAX(at, parser_token(p, at)->partner) + 1;
    return parser_is(p, at, "-") && (parser_is(p, at + 1, "(") || parser_is(p, at + 1, ">"));
}

static PatternItem parse_node(Parser *p)
{
    PatternItem node = {0};

    parser_expect(p, "(");
    if (parser_is_name(p, p->at))
        node.name = parser_name(p);
    node.labels = parser_labels(p);
    node.properties = parser_properties(p);
    parser_expect(p, ")");
    return node;
}

static int64_t parse_bound(Parser *p, int64_t otherwise)
{
    if (parser_token(p, p->at)->kind != TOKEN_NUMBER)
        return otherwise;
    Str value = parser_number(p, false);
    if (ag_kind(value) != AG_INT)
        parser_fail(p, E_SYNTAX, "the length of a path must be an integer");
    return ag_int(value);
}

static PatternItem parse_relationship(Parser *p)
{
    PatternItem edge = {.points_left = parser_take(p, "<"), .min = 1, .max = 1};

    parser_expect(p, "-");
    if (parser_take(p, "[")) {
        if (parser_is_name(p, p->at))
            edge.name = parser_name(p);
        for (bool more = parser_is(p, p->at, ":"); more; more = parser_take(p, "|")) {
            parser_take(p, ":");
            add_label(p, &edge.labels);
        }
        edge.repeats = parser_take(p, "*");
        if (edge.repeats) {
            int64_t first = parse_bound(p, -1);
            edge.min = first < 0 ? 1 : first;
            edge.max = parser_take(p, "..") ? parse_bound(p, INT64_MAX)
                       : first < 0          ? INT64_MAX
                                            : first;
        }
        edge.properties = parser_properties(p);
        parser_expect(p, "]");
    }
    parser_expect(p, "-");
    edge.points_right = parser_take(p, ">");
    return edge;
}

static void parse_pattern(Parser *p, CypherClause *clause)
{
    Pattern pattern = {0};

    if (parser_is(p, p->at + 1, "=")) {
        pattern.name = parser_name(p);
        p->at++;
    }
    pattern.search = parser_take(p, "shortestPath")       ? SEARCH_ONE_SHORTEST
                     : parser_take(p, "allShortestPaths") ? SEARCH_ALL_SHORTEST
                                                          : SEARCH_EVERY_PATH;
    if (pattern.search)
        parser_expect(p, "(");
    array_push(p->scope, &pattern.items, parse_node(p));
    while (parser_is(p, p->at, "-") || (parser_is(p, p->at, "<") && parser_is(p, p->at + 1, "-"))) {
        array_push(p->scope, &pattern.items, parse_relationship(p));
        array_push(p->scope, &pattern.items, parse_node(p));
    }
    if (pattern.search && (pattern.items.count != 3 || pattern.items.data[1].min > 1))
        parser_fail(p, E_SYNTAX, "a shortest path needs one relationship of minimum length 0 or 1");
    if (pattern.search)
        parser_expect(p, ")");
    array_push(p->scope, &clause->patterns, pattern);
}

static void parse_patterns(Parser *p, CypherClause *clause, bool is_single)
{
    do
        parse_pattern(p, clause);
    while (!is_single && parser_take(p, ","));
}

CypherQuery *parser_match_query(Parser *p, bool is_single, bool may_filter)
{
    CypherQuery *query = scope_new(p->scope, CypherQuery);
    CypherClause clause = {.kind = CYPHER_MATCH};

    parse_patterns(p, &clause, is_single);
    clause.where = may_filter && parser_take(p, "WHERE") ? parser_term(p) : NULL;
    array_push(p->scope, &query->clauses, clause);
    return query;
}

static Projected parse_item(Parser *p)
{
    const char *start = parser_token(p, p->at)->text.ptr;
    Projected item = {.term = parser_term(p), .name = STR("")};
    Str last = parser_token(p, p->at - 1)->text;

    if (p->status == OK)
        item.name = item.term->kind == TERM_VARIABLE
                        ? item.term->name
                        : str_make(start, (size_t)(last.ptr + last.len - start));
    item.is_aliased = parser_take(p, "AS");
    if (item.is_aliased)
        item.name = parser_name(p);
    return item;
}

static void parse_projection(Parser *p, CypherClause *clause)
{
    clause->distinct = parser_take(p, "DISTINCT");
    clause->star = parser_take(p, "*");
    for (bool more = !clause->star || parser_take(p, ","); more; more = parser_take(p, ","))
        array_push(p->scope, &clause->items, parse_item(p));
    bool is_ordered = parser_take(p, "ORDER");
    if (is_ordered)
        parser_expect(p, "BY");
    for (; is_ordered; is_ordered = parser_take(p, ",")) {
        Projected key = {.term = parser_term(p)};
        key.descending = parser_take(p, "DESC") || parser_take(p, "DESCENDING");
        if (!key.descending && !parser_take(p, "ASC"))
            parser_take(p, "ASCENDING");
        array_push(p->scope, &clause->order, key);
    }
    clause->skip = parser_take(p, "SKIP") ? parser_term(p) : NULL;
    clause->limit = parser_take(p, "LIMIT") ? parser_term(p) : NULL;
}

/* The items of SET or REMOVE. */
static void parse_changes(Parser *p, Changes *changes, bool removes)
{
    do {
        Term *target = parser_postfix(p);
        Change change = {.target = target};
        if (target->kind == TERM_OPERATOR && target->op == CY_HAS_LABELS) {
            change = (Change){removes ? CHANGE_REMOVE_LABELS : CHANGE_ADD_LABELS,
                              target->args.data[0],
                              target->args.data[1],
                              {0}};
        } else if (target->kind == TERM_PROPERTY) {
            change = (Change){CHANGE_PROPERTY, target->args.data[0],
                              parser_constant(p, AG_NULL_VALUE), target->name};
        } else if (removes || target->kind != TERM_VARIABLE) {
            parser_fail(p, E_SYNTAX, "syntax error: expected a property or a label");
        } else {
            change.kind = parser_take(p, "+=") ? CHANGE_EXTEND : CHANGE_REPLACE;
        }
        if (!removes && change.kind <= CHANGE_REPLACE)
            parser_expect(p, "=");
        if (!removes && change.kind <= CHANGE_EXTEND)
            change.value = parser_term(p);
        array_push(p->scope, changes, change);
    } while (parser_take(p, ","));
}

static bool parse_update(Parser *p, CypherClause *clause)
{
    clause->kind = parser_take(p, "CREATE")  ? CYPHER_CREATE
                   : parser_take(p, "MERGE") ? CYPHER_MERGE
                                             : CYPHER_CHANGE;
    if (clause->kind != CYPHER_CHANGE) {
        parse_patterns(p, clause, clause->kind == CYPHER_MERGE);
        while (clause->kind == CYPHER_MERGE && parser_take(p, "ON")) {
            bool on_create = parser_take(p, "CREATE");
            if (!on_create)
                parser_expect(p, "MATCH");
            parser_expect(p, "SET");
            parse_changes(p, on_create ? &clause->on_create : &clause->changes, false);
        }
    } else if (parser_is(p, p->at, "SET") || parser_is(p, p->at, "REMOVE")) {
        parse_changes(p, &clause->changes, parser_is(p, p->at++, "REMOVE"));
    } else if (parser_is(p, p->at, "DETACH") || parser_is(p, p->at, "DELETE")) {
        ChangeKind kind = parser_take(p, "DETACH") ? CHANGE_DETACH_DELETE : CHANGE_DELETE;
        parser_expect(p, "DELETE");
        do
            array_push(p->scope, &clause->changes,
                       (Change){.kind = kind, .target = parser_term(p)});
        while (parser_take(p, ","));
    } else {
        return false;
    }
    return true;
}

static bool parse_clause(Parser *p, CypherClause *clause)
{
    *clause = (CypherClause){.optional = parser_take(p, "OPTIONAL")};
    if (clause->optional || parser_is(p, p->at, "MATCH")) {
        parser_expect(p, "MATCH");
        parse_patterns(p, clause, false);
    } else if (parser_take(p, "UNWIND")) {
        clause->kind = CYPHER_UNWIND;
        array_push(p->scope, &clause->items, parse_item(p));
        if (!clause->items.data[0].is_aliased)
            parser_expect(p, "AS");
    } else if (parser_is(p, p->at, "WITH") || parser_is(p, p->at, "RETURN")) {
        clause->kind = parser_is(p, p->at++, "WITH") ? CYPHER_WITH : CYPHER_RETURN;
        parse_projection(p, clause);
    } else {
        if (parser_is(p, p->at, "CALL") || parser_is(p, p->at, "FOREACH") ||
            parser_is(p, p->at, "LOAD"))
            parser_fail(p, E_FEATURE_NOT_SUPPORTED, "clause is not supported");
        return parse_update(p, clause);
    }
    if ((clause->kind == CYPHER_MATCH || clause->kind == CYPHER_WITH) && parser_take(p, "WHERE"))
        clause->where = parser_term(p);
    return true;
}

static CypherQuery *parse_single_query(Parser *p)
{
    CypherQuery *query = scope_new(p->scope, CypherQuery);
    CypherClause clause = {0};

    while (clause.kind != CYPHER_RETURN && parse_clause(p, &clause)) {
        query->updates |= clause.kind >= CYPHER_CREATE;
        array_push(p->scope, &query->clauses, clause);
    }
    if (query->clauses.count == 0)
        parser_fail(p, E_SYNTAX, "syntax error: expected a clause");
    return query;
}

CypherQuery *parser_query(Parser *p)
{
    CypherQuery *first = parse_single_query(p);

    for (CypherQuery *last = first; parser_take(p, "UNION"); last = last->next) {
        bool all = parser_take(p, "ALL");
        if (last != first && all != first->union_all)
            parser_fail(p, E_SYNTAX, "UNION and UNION ALL cannot be mixed");
        first->union_all = all;
        last->next = parse_single_query(p);
        if (last->updates || last->next->updates)
            parser_fail(p, E_FEATURE_NOT_SUPPORTED, "a UNION cannot update the graph");
    }
    return first;
}

Status cypher_parse(Ctx *ctx, Scope *scope, Str text, CypherQuery **out)
{
    Parser p = {.ctx = ctx, .scope = scope, .text = text};

    if (!str_utf8_valid(text, &(size_t){0}))
        return error_raise(ctx, E_CHARACTER_NOT_IN_REPERTOIRE, "a Cypher query must be UTF-8");
    cypher_tokenize(&p);
    *out = parser_query(&p);
    parser_take(&p, ";");
    if (p.at < p.tokens.count)
        parser_fail(&p, E_SYNTAX, "syntax error");
    if (p.status == OK && array_last(&(*out)->clauses).kind < CYPHER_RETURN)
        parser_fail(&p, E_SYNTAX, "syntax error: expected RETURN or an updating clause");
    strbuf_free(&p.buffer);
    return p.status;
}
