// SPDX-License-Identifier: Apache-2.0
//
// Compiles MATCH. A pattern of fixed length becomes joins, which the optimiser orders. A
// variable-length relationship becomes a lateral call of cypher_traverse, starting from the side
// that is bound or filtered. See compile_int.h.
#include "sql/cypher/compile_int.h"

typedef struct Match {
    Compiler *c;
    Block *block;
    const CypherClause *clause;
    Values edges; /* of the whole clause: no edge may match twice */
    Names edge_names;
} Match;

AstNode *traverse_trail(Compiler *c, const Traverse *traverse)
{
    traverse->flags->integer |= TRAVERSE_TRAIL;
    return build_column(&c->b, traverse->alias, STR("trail"));
}

AstNode *traverse_path(Compiler *c, const Traverse *traverse)
{
    return CALL_AGE(&c->b, "agtype_fetch_path", build_text(&c->b, c->graph->schema->object.name),
                    traverse_trail(c, traverse));
}

static const Variable *find_bound(Match *m, Str name, unsigned kinds)
{
    const Variable *bound = block_find(m->block, name);

    if (bound && bound->value.kinds && !(bound->value.kinds & kinds))
        compile_fail(m->c, E_DATATYPE_MISMATCH, "variable `%.*s` is already bound to a %s",
                     (int)name.len, name.ptr,
                     ag_kind_name((AgKind)__builtin_ctz(bound->value.kinds)));
    return bound;
}

static Value define(Match *m, const PatternItem *item, Value value)
{
    if (item->name.ptr)
        block_define(m->c, m->block, item->name, value);
    return value;
}

/* `traverse`, if given, ends at the node. */
static Value match_node(Match *m, const PatternItem *item, const Traverse *traverse)
{
    Compiler *c = m->c;
    const Variable *bound = find_bound(m, item->name, IS_VERTEX);

    if (bound == NULL)
        return define(
            m, item,
            (Value){IS_VERTEX, .element = traverse
                                              ? element_at_end(c, m->block, traverse, item->labels)
                                              : element_scan(c, m->block, item, false)});
    Value value = bound->value;
    if (value.element == NULL)
        block_add_condition(
            c, m->block,
            build_logic(&c->b, AST_NOT,
                        NODES(build_is_null(&c->b, compile_ref(c, value, AG_VERTEX).key))));
    if (item->labels.count)
        block_add_condition(
            c, m->block,
            CALL_AGE(&c->b, "agtype_has_labels", compile_sql(c, value),
                     build_value(&c->b, cypher_name_list(c->b.scope, item->labels))));
    return value;
}

static void add_edge(Match *m, const PatternItem *item, Value edge)
{
    Compiler *c = m->c;

    for (uint32_t i = 0; item->name.ptr && i < m->edge_names.count; i++) {
        if (str_equal(m->edge_names.data[i], item->name))
            compile_fail(c, E_DUPLICATE_ALIAS, "relationship `%.*s` occurs twice in one MATCH",
                         (int)item->name.len, item->name.ptr);
    }
    if (c->status == OK)
        c->status = ctx_charge(c->ctx, m->edges.count);
    for (uint32_t i = 0; i < m->edges.count && c->status == OK; i++) {
        Value a = m->edges.data[i].traverse ? m->edges.data[i] : edge,
              b = m->edges.data[i].traverse ? edge : m->edges.data[i];
        if (a.traverse == NULL) {
            block_add_condition(
                c, m->block,
                build_logic(&c->b, AST_NOT, NODES(ref_equals(c, a.element->id, b.element->id))));
            continue;
        }
        AstNode *other = b.traverse ? traverse_trail(c, b.traverse)
                                    : CALL_AGE(&c->b, "to_agtype", ref_id(c, b.element->id));
        block_add_condition(
            c, m->block,
            CALL_AGE(&c->b, "agtype_trails_disjoint", traverse_trail(c, a.traverse), other));
    }
    array_push(c->b.scope, &m->edges, edge);
    if (item->name.ptr)
        array_push(c->b.scope, &m->edge_names, item->name);
}

static Value match_edge(Match *m, const PatternItem *item, Value left, Value right)
{
    Compiler *c = m->c;
    const Variable *bound = find_bound(m, item->name, IS_EDGE);
    Value edge = {IS_EDGE, .element = element_scan(c, m->block, item, true)};

    block_add_condition(c, m->block,
                        ref_equals(c, edge.element->near, compile_ref(c, left, AG_VERTEX)));
    block_add_condition(c, m->block,
                        ref_equals(c, edge.element->far, compile_ref(c, right, AG_VERTEX)));
    if (bound)
        block_add_condition(c, m->block,
                            ref_equals(c, edge.element->id, compile_ref(c, bound->value, AG_EDGE)));
    add_edge(m, item, edge);
    return bound ? edge : define(m, item, edge);
}

static bool has_equality(const Term *term, Str name)
{
    bool found = false;

    if (term && term->kind == TERM_OPERATOR && (term->op == CY_EQ || term->op == CY_IN))
        return term_mentions(term, name);
    for (uint32_t i = 0; term && term->kind == TERM_AND && i < term->args.count; i++)
        found |= has_equality(term->args.data[i], name);
    return found;
}

/* Whether few vertices are likely to match. */
static bool is_anchored(const Match *m, const PatternItem *node)
{
    return node->properties || block_find(m->block, node->name) ||
           (node->name.ptr && has_equality(m->clause->where, node->name));
}

static int32_t traverse_flags(const Pattern *pattern, const PatternItem *item, bool backwards)
{
    int32_t flags = item->points_left == item->points_right ? TRAVERSE_OUTGOING | TRAVERSE_INCOMING
                    : item->points_left == backwards        ? TRAVERSE_OUTGOING
                                                            : TRAVERSE_INCOMING;

    if (pattern->search)
        flags |=
            pattern->search == SEARCH_ONE_SHORTEST ? TRAVERSE_ONE_SHORTEST : TRAVERSE_ALL_SHORTEST;
    return backwards ? flags | TRAVERSE_REVERSED : flags;
}

/* Matches the relationship at `at` and the node after it, or before it if `backwards`. */
static void match_traversal(Match *m, const Pattern *pattern, uint32_t at, bool backwards,
                            Value *parts)
{
    Compiler *c = m->c;
    const Builder *b = &c->b;
    uint32_t from = backwards ? at + 1 : at - 1, to = backwards ? at - 1 : at + 1;
    const PatternItem *item = &pattern->items.data[at], *node = &pattern->items.data[to];
    Traverse *traverse = scope_new(b->scope, Traverse);
    AstNode *target = build_null(b, "int8");
    const Term *where = m->clause->where;
    bool has_target = block_find(m->block, node->name) ||
                      (pattern->search && is_anchored(m, node)) ||
                      shortest_needs(pattern, where, node->name);

    *traverse = (Traverse){build_int(b, traverse_flags(pattern, item, backwards)),
                           compile_alias(c, "walk"), item};
    if (has_target) {
        parts[to] = match_node(m, node, NULL);
        target = ref_id(c, compile_ref(c, parts[to], AG_VERTEX));
        traverse->flags->integer |= TRAVERSE_TO_TARGET;
    }
    AstNode *filter = item->properties ? compile_sql(c, compile_term(c, m->block, item->properties))
                                       : build_value(b, AG_EMPTY_MAP);
    if (shortest_is_restricted(pattern, where))
        filter = shortest_filter(c, m->block, pattern, where, filter);
    AstNode *call =
        CALL_AGE(b, "cypher_traverse", build_text(b, c->graph->schema->object.name),
                 build_value(b, cypher_name_list(b->scope, item->labels)), filter,
                 &traverse->flags->node, build_bigint(b, item->min), build_bigint(b, item->max),
                 ref_id(c, compile_ref(c, parts[from], AG_VERTEX)), target);
    block_add_source(c, m->block, build_lateral_call(b, call, traverse->alias));
    array_push(b->scope, &m->block->traverses, traverse);
    if (!has_target)
        parts[to] = match_node(m, node, traverse);
    parts[at] = (Value){IS_LIST, .traverse = traverse};
    const Variable *bound = find_bound(m, item->name, IS_LIST);
    if (bound)
        block_add_condition(
            c, m->block, build_op(b, compile_sql(c, bound->value), "=", compile_sql(c, parts[at])));
    else if (item->repeats)
        define(m, item, parts[at]);
    else if (item->name.ptr)
        define(m, item,
               (Value){IS_EDGE, .sql = CALL_AGE(b, "age_head", compile_sql(c, parts[at]))});
    add_edge(m, item, parts[at]);
}

static void match_step(Match *m, const Pattern *pattern, uint32_t at, bool backwards, Value *parts)
{
    uint32_t to = backwards ? at - 1 : at + 1;

    if (pattern->items.data[at].repeats || pattern->search) {
        match_traversal(m, pattern, at, backwards, parts);
        return;
    }
    parts[to] = match_node(m, &pattern->items.data[to], NULL);
    parts[at] = match_edge(m, &pattern->items.data[at], parts[at - 1], parts[at + 1]);
}

static void match_properties(Match *m, const Term *map, Value owner)
{
    Compiler *c = m->c;

    if (map->kind == TERM_PARAMETER)
        compile_fail(c, E_SYNTAX,
                     "a parameter cannot stand for the properties of a pattern to match");
    if (owner.traverse)
        return;
    for (uint32_t i = 0; i + 1 < map->args.count; i += 2)
        compile_property_filter(c, m->block, owner, ag_string(map->args.data[i]->name),
                                compile_term(c, m->block, map->args.data[i + 1]));
    for (Str items = map->kind == TERM_CONSTANT ? ag_items(map->name) : STR(""), key, value;
         ag_next(&items, &key) && ag_next(&items, &value);)
        compile_property_filter(
            c, m->block, owner, ag_string(key),
            compile_term(c, m->block, &(Term){.kind = TERM_CONSTANT, .name = value}));
}

static Values *match_pattern(Match *m, const Pattern *pattern)
{
    Compiler *c = m->c;
    uint32_t count = pattern->items.count, first = 0;
    Values *parts = scope_new(c->b.scope, Values);

    *parts = (Values){scope_new_array(c->b.scope, Value, count), count, count};
    while (first < count && !is_anchored(m, &pattern->items.data[first]))
        first += 2;
    first = first < count ? first : 0;
    parts->data[first] = match_node(m, &pattern->items.data[first], NULL);
    for (uint32_t at = first + 1; at < count && c->status == OK; at += 2)
        match_step(m, pattern, at, false, parts->data);
    for (uint32_t at = first; at > 0 && c->status == OK; at -= 2)
        match_step(m, pattern, at - 1, true, parts->data);
    block_check_new(c, m->block, pattern->name);
    if (pattern->name.ptr)
        block_define(c, m->block, pattern->name, (Value){IS_PATH, .parts = parts});
    return parts;
}

void compile_match(Compiler *c, Block *block, const CypherClause *clause)
{
    Match m = {.c = c, .block = block, .clause = clause};
    Values **parts = scope_new_array(c->b.scope, Values *, clause->patterns.count);

    /* Conditions on a shortest path may use the variables of other patterns, so those go first. */
    for (int is_late = 0; is_late < 2; is_late++) {
        for (uint32_t i = 0; i < clause->patterns.count && c->status == OK; i++) {
            if (shortest_is_restricted(&clause->patterns.data[i], clause->where) == is_late)
                parts[i] = match_pattern(&m, &clause->patterns.data[i]);
        }
    }
    /* Properties may refer to any variable of the clause. */
    for (uint32_t i = 0; i < clause->patterns.count && c->status == OK; i++) {
        for (uint32_t k = 0; k < parts[i]->count; k++) {
            const Term *map = clause->patterns.data[i].items.data[k].properties;
            if (map)
                match_properties(&m, map, parts[i]->data[k]);
        }
    }
    compile_filter(c, block, clause->where);
}
