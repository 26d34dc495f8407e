// SPDX-License-Identifier: Apache-2.0
//
// Compiles Cypher expressions, and infers the kinds that their values can have, so that evident
// type errors are reported before the query runs. See compile_int.h.
#include "sql/cypher/compile_int.h"

/* Items in one call of a variadic function. */
#define CHUNK_ITEMS 96

void compile_expect(Compiler *c, Value value, unsigned kinds, const char *what)
{
    if (value.kinds && !(value.kinds & kinds) && c->status == OK)
        c->status = cypher_type_error(c->ctx, what, (AgKind)__builtin_ctz(value.kinds));
}

AstNode *compile_container(Compiler *c, CypherOp op, Nodes items)
{
    const char *name = cypher_functions[op].name;

    if (items.count == 0)
        return build_value(&c->b, op == CY_MAP ? AG_EMPTY_MAP : AG_EMPTY_LIST);
    if (items.count <= CHUNK_ITEMS)
        return build_call(&c->b, c->b.functions, name, build_list(items));
    uint32_t half = items.count / 4 * 2;
    /* The halves of a path share a vertex. */
    AstNode *left = compile_container(c, op, (Nodes){items.data, half + (op == CY_PATH), 0});
    AstNode *right = compile_container(c, op, (Nodes){items.data + half, items.count - half, 0});
    return CALL_AGE(&c->b,
                    op == CY_MAP    ? "agtype_overlay"
                    : op == CY_LIST ? "agtype_add"
                                    : name,
                    left, right);
}

AstNode *compile_sql(Compiler *c, Value value)
{
    Nodes parts = {0};

    if (value.sql)
        return value.sql;
    if (value.truth)
        return CALL_AGE(&c->b, "to_agtype", value.truth);
    if (value.element)
        return element_value(c, value.element);
    if (value.traverse)
        return CALL_AGE(&c->b, "age_relationships", traverse_path(c, value.traverse));
    for (uint32_t i = 0; value.parts && i < value.parts->count; i++) {
        Value part = value.parts->data[i];
        array_push(c->b.scope, &parts,
                   part.traverse ? traverse_path(c, part.traverse) : compile_sql(c, part));
    }
    return parts.count ? compile_container(c, CY_PATH, parts) : build_null(&c->b, "agtype");
}

Ref compile_ref(Compiler *c, Value value, AgKind kind)
{
    if (value.element)
        return value.element->id;
    if (value.id == NULL)
        value.id = CALL_AGE(&c->b, kind == AG_EDGE ? "agtype_edge_id" : "agtype_vertex_id",
                            compile_sql(c, value));
    return (Ref){value.id, 0, true};
}

AstNode *compile_collected(Compiler *c, AstSelect *query)
{
    return CALL_AGE(&c->b, "to_agtype", build_sublink(&c->b, AST_SUBLINK_ARRAY, &query->node));
}

bool term_equal(const Term *a, const Term *b)
{
    bool same = a->kind == b->kind && a->op == b->op && a->size == b->size &&
                a->distinct == b->distinct && a->query == b->query &&
                a->args.count == b->args.count && str_equal(a->name, b->name);

    for (uint32_t i = 0; same && i < a->args.count; i++)
        same = term_equal(a->args.data[i], b->args.data[i]);
    return same;
}

/* A subquery is taken to mention every name. */
bool term_mentions(const Term *term, Str name)
{
    bool found =
        term && (term->query || (term->kind == TERM_VARIABLE && str_equal(term->name, name)));

    for (uint32_t i = 0; term && !found && i < term->args.count; i++)
        found = term_mentions(term->args.data[i], name);
    return found;
}

static Value truth(AstNode *condition)
{
    return (Value){IS_BOOL, .truth = condition};
}

static Block *inner_block(Compiler *c, Block *outer)
{
    Block *block = scope_new(c->b.scope, Block);

    block->outer = outer;
    return block;
}

static AstNode *pattern_exists(Compiler *c, Block *block, const Term *term)
{
    Block *inner = inner_block(c, block);

    compile_match(c, inner, term->query->clauses.data);
    block_allow_distinct(c, inner, (Terms){0});
    if (inner->variables.count)
        compile_fail(c, E_UNDEFINED_COLUMN,
                     "a pattern in an expression cannot bind variable `%.*s`",
                     (int)inner->variables.data->name.len, inner->variables.data->name.ptr);
    return build_sublink(&c->b, AST_SUBLINK_EXISTS, &block_select(c, inner, (AstList){0})->node);
}

AstNode *compile_condition(Compiler *c, Block *block, const Term *term)
{
    if (term->kind == TERM_PATTERN && c->status == OK)
        return pattern_exists(c, block, term);
    Value value = compile_term(c, block, term);

    compile_expect(c, value, IS_BOOL, "a condition");
    return value.truth ? value.truth : CALL_AGE(&c->b, "agtype_truth", compile_sql(c, value));
}

static Value property_of(Compiler *c, Value owner, Str key)
{
    compile_expect(c, owner, IS_KEYED, "property access");
    if (owner.element)
        return (Value){IS_ANY, .sql = element_property(c, owner.element, key)};
    return (Value){IS_ANY,
                   .sql = build_op(&c->b, compile_sql(c, owner), "->", build_text(&c->b, key))};
}

static AstNode *count_where(Compiler *c, AstNode *condition)
{
    AstFuncCall *count = (AstFuncCall *)build_call(&c->b, STR("pg_catalog"), "count", (AstList){0});

    count->star = true;
    count->filter = condition;
    return &count->node;
}

/* Decides a quantifier from the numbers of true and of unknown outcomes. */
static AstNode *quantify(Compiler *c, TermKind kind, AstNode *outcome)
{
    const Builder *b = &c->b;
    AstNode *hits =
        count_where(c, kind == TERM_ALL ? build_logic(b, AST_NOT, NODES(outcome)) : outcome);
    AstNode *unknown = count_where(c, build_is_null(b, outcome)), *zero = &build_int(b, 0)->node;
    AstNode *enough = &build_int(b, kind == TERM_SINGLE)->node;

    return build_case(b, NODES(build_op(b, hits, ">", enough), build_bool(b, kind == TERM_ANY),
                               build_op(b, unknown, ">", zero), build_null(b, "bool"),
                               kind == TERM_SINGLE ? build_op(b, hits, "=", enough)
                                                   : build_bool(b, kind != TERM_ANY)));
}

static unsigned item_kinds(const Term *list)
{
    unsigned kinds = 0;

    if (list->kind != TERM_CONSTANT || ag_kind(list->name) != AG_LIST)
        return IS_ANY;
    for (Str items = ag_items(list->name), item; ag_next(&items, &item);)
        kinds |= 1u << ag_kind(item) & IS_ANY;
    return kinds;
}

static AstNode *value_is_null(Compiler *c, Value value)
{
    return build_is_null(&c->b, value.element ? value.element->id.key
                                : value.id    ? value.id
                                : value.truth ? value.truth
                                              : compile_sql(c, value));
}

/* A true condition that reads the variables. SQL runs a subquery that reads none only once. */
static AstNode *correlation(Compiler *c, const Block *block)
{
    const Builder *b = &c->b;
    AstNode *random = build_call(b, STR("pg_catalog"), "random", (AstList){0});
    Nodes any = {0};

    array_push(b->scope, &any, build_op(b, random, "<", &build_int(b, 2)->node));
    for (; block; block = block->outer) {
        for (uint32_t i = 0; i < block->variables.count; i++) {
            Value value = block->variables.data[i].value;
            if (!value.traverse && !value.parts)
                array_push(b->scope, &any, value_is_null(c, value));
        }
    }
    return build_logic(b, AST_OR, build_list(any));
}

/* A list comprehension or a quantifier: a subquery over the list's items. */
static Value compile_iteration(Compiler *c, Block *block, const Term *term)
{
    const Builder *b = &c->b;
    Value source = compile_term(c, block, term->args.data[0]);
    Block *inner = inner_block(c, block), outcomes = {0};
    Str alias = compile_alias(c, "item"), list_alias = compile_alias(c, "list");
    AstNode *list = build_column(b, list_alias, STR("c1")), *result;

    compile_expect(c, source, IS_LIST, "IN");
    block_add_source(c, inner, build_lateral_call(b, CALL_AGE(b, "agtype_unwind", list), alias));
    block_define(c, inner, term->name,
                 (Value){item_kinds(term->args.data[0]), .sql = build_column(b, alias, STR("c1"))});
    AstNode *filter = compile_condition(c, inner, term->args.data[1]);
    if (term->is_random) /* a constant list would leave this subquery uncorrelated */
        block_add_condition(c, inner, correlation(c, block));
    if (term->kind == TERM_COMPREHENSION) {
        block_add_condition(c, inner, filter);
        result = compile_sql(c, compile_term(c, inner, term->args.data[2]));
        result = compile_collected(c, block_select(c, inner, NODES(result)));
    } else {
        alias = compile_alias(c, "outcome");
        block_add_source(
            c, &outcomes,
            build_subquery(b, &block_select(c, inner, NODES(filter))->node, alias, false));
        result = quantify(c, term->kind, build_column(b, alias, STR("c1")));
        result =
            build_sublink(b, AST_SUBLINK_SCALAR, &block_select(c, &outcomes, NODES(result))->node);
    }
    /* The list is evaluated once; if it is null, so is the result. */
    AstSelect *once = build_select(b, NODES(CALL_AGE(b, "agtype_list", compile_sql(c, source))),
                                   (AstList){0}, term->is_random ? correlation(c, block) : NULL);
    AstNode *is_given = build_logic(b, AST_NOT, NODES(build_is_null(b, list)));
    result = build_sublink(b, AST_SUBLINK_SCALAR,
                           &build_select(b, NODES(result),
                                         NODES(build_subquery(b, &once->node, list_alias, false)),
                                         is_given)
                                ->node);
    return term->kind == TERM_COMPREHENSION ? (Value){IS_LIST, .sql = result} : truth(result);
}

static Value compile_pattern_list(Compiler *c, Block *block, const Term *term)
{
    Block *inner = inner_block(c, block);

    compile_match(c, inner, term->query->clauses.data);
    AstNode *item = compile_sql(c, compile_term(c, inner, term->args.data[0]));
    return (Value){IS_LIST, .sql = compile_collected(c, block_select(c, inner, NODES(item)))};
}

static Value compile_count(Compiler *c, Block *block, const Term *term)
{
    const Builder *b = &c->b;
    AstNode *rows = build_subquery(b, compile_query(c, block, term->query, &(Names){0}),
                                   compile_alias(c, "counted"), false);
    AstSelect *count = build_select(b, NODES(count_where(c, NULL)), NODES(rows), NULL);

    return (Value){IS_INT, .sql = CALL_AGE(b, "to_agtype",
                                           build_sublink(b, AST_SUBLINK_SCALAR, &count->node))};
}

static Value compile_logic(Compiler *c, Block *block, const Term *term)
{
    Nodes args = {0};

    for (uint32_t i = 0; i < term->args.count; i++)
        array_push(c->b.scope, &args, compile_condition(c, block, term->args.data[i]));
    if (term->kind == TERM_XOR && args.count == 2)
        return truth(build_op(&c->b, args.data[0], "<>", args.data[1]));
    return truth(build_logic(&c->b,
                             term->kind == TERM_AND  ? AST_AND
                             : term->kind == TERM_OR ? AST_OR
                                                     : AST_NOT,
                             build_list(args)));
}

/* A random subject must be evaluated once, as SQL's simple CASE does. */
static Value compile_case(Compiler *c, Block *block, const Term *term)
{
    const Term *subject = term->op == CY_EQ ? term->args.data[0]->args.data[0] : NULL;
    bool is_simple = subject && subject->is_random;
    Nodes args = {0};

    for (uint32_t i = 0; i < term->args.count; i++) {
        const Term *arg = term->args.data[i];
        bool is_when = i % 2 == 0 && i + 1 < term->args.count;
        array_push(c->b.scope, &args,
                   is_when && !is_simple
                       ? compile_condition(c, block, arg)
                       : compile_sql(c, compile_term(c, block, is_when ? arg->args.data[1] : arg)));
    }
    AstCase *choice = (AstCase *)build_case(&c->b, build_list(args));
    if (is_simple)
        choice->arg = compile_sql(c, compile_term(c, block, subject));
    return (Value){IS_ANY, .sql = &choice->node};
}

/* The pattern must match the whole string. A leading (?i) ignores case. */
static Value compile_regex(Compiler *c, Value text, Value pattern)
{
    const Builder *b = &c->b;
    AstNode *whole = CALL_SQL(
        b, "regexp_replace", CALL_AGE(b, "agtype_if_string", compile_sql(c, pattern)),
        build_text(b, STR("^((?:\\(\\?[a-z]+\\))?)(.*)$")), build_text(b, STR("\\1^(?:\\2)$")));

    return truth(build_op(b, CALL_AGE(b, "agtype_if_string", compile_sql(c, text)), "~", whole));
}

static Value compile_lookup(Compiler *c, const ContainerOperator *op, Value container,
                            Value operand)
{
    const Builder *b = &c->b;
    AstNode *right = compile_sql(c, operand);

    if (op->takes_string)
        right = CALL_AGE(b, "agtype_if_string", right);
    AstNode *call = CALL_AGE(b, op->function, compile_sql(c, container), right);

    return op->gives_value ? (Value){IS_ANY, .sql = call} : truth(call);
}

/* After grouping, a term that was computed below. An inner variable of the same name hides it. */
static const Variable *find_computed(const Block *block, const Term *term)
{
    for (; block; block = block->outer) {
        bool is_hidden = false;
        for (uint32_t i = 0; i < block->variables.count; i++) {
            const Variable *variable = &block->variables.data[i];
            if (variable->term && term_equal(variable->term, term))
                return variable;
            is_hidden |= block->outer && block->from.count && variable->name.ptr &&
                         term_mentions(term, variable->name);
        }
        if (is_hidden)
            break;
    }
    return NULL;
}

static Value compile_strict(Compiler *c, Block *block, const Term *term)
{
    Values args = {0};

    for (uint32_t i = 0; i < term->args.count; i++)
        array_push(c->b.scope, &args, compile_term(c, block, term->args.data[i]));
    if (term->kind == TERM_OPERATOR || args.count == 0)
        return compile_operator(c, term->op, args);
    if (term->kind == TERM_PROPERTY)
        return property_of(c, args.data[0], term->name);
    if (term->kind == TERM_CONTAINER)
        return compile_lookup(c, term->container, args.data[0], array_last(&args));
    if (term->kind == TERM_REGEX)
        return compile_regex(c, args.data[0], array_last(&args));
    return truth(value_is_null(c, args.data[0]));
}

Value compile_term(Compiler *c, Block *block, const Term *term)
{
    const Builder *b = &c->b;

    if (++c->terms > CYPHER_TERMS_MAX)
        compile_fail(c, E_STATEMENT_TOO_COMPLEX, "Cypher query has too many expressions");
    if (c->status == OK)
        c->status = ctx_charge(c->ctx, 1);
    if (c->status != OK)
        return (Value){0};
    const Variable *found = term->kind == TERM_VARIABLE ? block_find(block, term->name) : NULL;
    if (found || (term->kind != TERM_CONSTANT && (found = find_computed(block, term))))
        return found->value;
    switch (term->kind) {
    case TERM_CONSTANT:
        return (Value){1u << ag_kind(term->name) & IS_ANY, .sql = build_value(b, term->name)};
    case TERM_PARAMETER:
        return (Value){IS_ANY,
                       .sql = CALL_AGE(b, "agtype_parameter", c->parameters,
                                       CALL_AGE(b, "to_agtype", build_text(b, term->name)))};
    case TERM_VARIABLE:
        compile_fail(c, E_UNDEFINED_COLUMN, "variable `%.*s` is not defined", (int)term->name.len,
                     term->name.ptr);
        return (Value){0};
    case TERM_PROPERTY:
    case TERM_OPERATOR:
    case TERM_IS_NULL:
    case TERM_CONTAINER:
    case TERM_REGEX: return compile_strict(c, block, term);
    case TERM_AND:
    case TERM_OR:
    case TERM_XOR:
    case TERM_NOT: return compile_logic(c, block, term);
    case TERM_CALL: return compile_call(c, block, term);
    case TERM_SQL_CALL: return compile_sql_call(c, block, term);
    case TERM_COUNT: return compile_count(c, block, term);
    case TERM_CASE: return compile_case(c, block, term);
    case TERM_PATTERN:
        compile_fail(c, E_SYNTAX,
                     "a pattern can only be used as a condition or in a pattern comprehension");
        return (Value){0};
    case TERM_PATTERN_LIST: return compile_pattern_list(c, block, term);
    case TERM_EXISTS:
        return truth(build_sublink(b, AST_SUBLINK_EXISTS,
                                   compile_query(c, block, term->query, &(Names){0})));
    default: return compile_iteration(c, block, term);
    }
}

// --- filters ------------------------------------------------------------------------------------

/* Cypher's equality implies SQL's, which the optimiser knows. They differ for NaN and nested nulls.
 */
static void add_equality(Compiler *c, Block *block, Value left, Value right)
{
    AstNode *a = compile_sql(c, left), *b = compile_sql(c, right);
    unsigned common = left.kinds & right.kinds;

    if (!c->is_random)
        block_add_condition(c, block, build_op(&c->b, a, "=", b));
    if (c->is_random || common & (IS_FLOAT | IS_LIST | IS_MAP))
        block_add_condition(c, block, CALL_AGE(&c->b, "agtype_equals", a, b));
}

void compile_property_filter(Compiler *c, Block *block, Value owner, Str key, Value value)
{
    AstNode *native =
        owner.element ? element_column_equals(c, owner.element, key, compile_sql(c, value)) : NULL;

    if (native)
        block_add_condition(c, block, native);
    else
        add_equality(c, block, property_of(c, owner, key), value);
}

static bool has_subquery(const Term *term)
{
    bool found = term->kind >= TERM_COMPREHENSION;

    for (uint32_t i = 0; !found && i < term->args.count; i++)
        found = has_subquery(term->args.data[i]);
    return found;
}

static Element *element_named(const Block *block, const Term *term)
{
    const Variable *variable = term->kind == TERM_VARIABLE ? block_find(block, term->name) : NULL;

    return variable ? variable->value.element : NULL;
}

/* n.key = value or id(n) = value, where n is matched in an open block. */
static bool filter_element(Compiler *c, Block *block, const Term *side, const Term *other)
{
    Element *element = side->args.count == 1 ? element_named(block, side->args.data[0]) : NULL;

    if (element && side->kind == TERM_PROPERTY) {
        compile_property_filter(c, block, (Value){IS_ENTITY, .element = element}, side->name,
                                compile_term(c, block, other));
        return true;
    }
    if (!element || side->distinct || !term_calls(side, CY_ID))
        return false;
    AstNode *id =
        CALL_AGE(&c->b, "agtype_if_integer", compile_sql(c, compile_term(c, block, other)));
    block_add_condition(c, block, ref_equals(c, element->id, (Ref){id, 0, true}));
    return true;
}

void compile_filter(Compiler *c, Block *block, const Term *term)
{
    if (term == NULL)
        return;
    Term *const *args = term->args.data;

    if (term->kind == TERM_AND) {
        for (uint32_t i = 0; i < term->args.count; i++)
            compile_filter(c, block, args[i]);
    } else if (term->kind != TERM_OPERATOR || term->op != CY_EQ || has_subquery(term) ||
               element_named(block, args[0]) || find_computed(block, term)) {
        block_add_condition(c, block, compile_condition(c, block, term));
    } else if (!filter_element(c, block, args[0], args[1]) &&
               !filter_element(c, block, args[1], args[0])) {
        Value left = compile_term(c, block, args[0]);
        add_equality(c, block, left, compile_term(c, block, args[1]));
    }
}
