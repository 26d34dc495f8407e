// SPDX-License-Identifier: Apache-2.0
//
// Turns the conditions of WHERE on a shortest path into the edges and vertices that its search must
// avoid. Filtering afterwards would miss a longer path that meets them. See compile_int.h.
#include "sql/cypher/compile_int.h"

typedef struct Restriction {
    Compiler *c;
    Block *block;
    const Pattern *pattern;
    const PatternItem *edge;
    Nodes avoided[2]; /* queries of the ids of vertices, and of edges */
    bool is_unsupported;
} Restriction;

static bool term_uses(const Term *term, Str name);

static bool clause_uses(const CypherClause *clause, Str name)
{
    bool found = term_uses(clause->where, name) || term_uses(clause->skip, name) ||
                 term_uses(clause->limit, name);

    for (uint32_t i = 0; i < clause->items.count; i++)
        found |= term_uses(clause->items.data[i].term, name);
    for (uint32_t i = 0; i < clause->order.count; i++)
        found |= term_uses(clause->order.data[i].term, name);
    for (uint32_t i = 0; i < clause->patterns.count; i++) {
        const Pattern *pattern = &clause->patterns.data[i];
        for (uint32_t k = 0; k < pattern->items.count; k++)
            found |= str_equal(pattern->items.data[k].name, name) ||
                     term_uses(pattern->items.data[k].properties, name);
    }
    return found;
}

static bool is_variable(const Term *term, Str name)
{
    return name.ptr && term->kind == TERM_VARIABLE && str_equal(term->name, name);
}

/* Unlike term_mentions, it looks into subqueries, and knows that an iteration hides a name. */
static bool term_uses(const Term *term, Str name)
{
    if (term == NULL || name.ptr == NULL)
        return false;
    bool found = is_variable(term, name);
    bool hides = term->kind >= TERM_COMPREHENSION && term->kind <= TERM_SINGLE &&
                 str_equal(term->name, name);

    for (uint32_t i = 0; !found && i < (hides ? 1 : term->args.count); i++)
        found = term_uses(term->args.data[i], name);
    for (const CypherQuery *query = term->query; query; query = query->next) {
        for (uint32_t i = 0; !found && i < query->clauses.count; i++)
            found = clause_uses(&query->clauses.data[i], name);
    }
    return found;
}

static bool uses_path(const Pattern *pattern, const Term *term)
{
    return term_uses(term, pattern->name) || term_uses(term, pattern->items.data[1].name);
}

bool shortest_is_restricted(const Pattern *pattern, const Term *where)
{
    return pattern->search && uses_path(pattern, where);
}

bool shortest_needs(const Pattern *pattern, const Term *where, Str name)
{
    bool found = false;

    if (!shortest_is_restricted(pattern, where))
        return false;
    if (where->kind != TERM_AND)
        return term_uses(where, name);
    for (uint32_t i = 0; i < where->args.count; i++)
        found |= shortest_needs(pattern, where->args.data[i], name);
    return found;
}

static bool calls_on_path(const Restriction *r, const Term *term, CypherOp op)
{
    return term_calls(term, op) && term->args.count == 1 &&
           is_variable(term->args.data[0], r->pattern->name);
}

static bool lists_edges(const Restriction *r, const Term *term)
{
    return calls_on_path(r, term, CY_RELATIONSHIPS) ||
           (r->edge->repeats && is_variable(term, r->edge->name));
}

static bool lists_elements(const Restriction *r, const Term *term)
{
    return lists_edges(r, term) || calls_on_path(r, term, CY_NODES);
}

static bool is_length(const Restriction *r, const Term *term)
{
    return calls_on_path(r, term, CY_LENGTH) ||
           (term_calls(term, CY_SIZE) && term->args.count == 1 &&
            lists_elements(r, term->args.data[0]));
}

static bool body_uses_path(const Restriction *r, const Term *iteration)
{
    const Term *body = iteration->args.data[1];

    return (!str_equal(iteration->name, r->pattern->name) && term_uses(body, r->pattern->name)) ||
           (!str_equal(iteration->name, r->edge->name) && term_uses(body, r->edge->name));
}

/* Whether the condition is false of every path if it is false of the shortest. */
static bool may_follow_search(const Restriction *r, const Term *term)
{
    if (term->kind == TERM_NOT && term->args.data[0]->kind == TERM_IS_NULL)
        return is_variable(term->args.data[0]->args.data[0], r->pattern->name);
    if (term->kind != TERM_OPERATOR || term->op < CY_LT || term->op > CY_GE)
        return false;
    uint32_t lesser = term->op >= CY_GT;
    return is_length(r, term->args.data[lesser]) &&
           !uses_path(r->pattern, term->args.data[1 - lesser]);
}

/* Avoids the elements, called `name` in the condition, for which it is not `wanted`. */
static void avoid(Restriction *r, bool is_edge, Str name, const Term *condition, bool wanted)
{
    Compiler *c = r->c;
    const Builder *b = &c->b;
    Block *inner = scope_new(b->scope, Block);
    PatternItem item = {.labels = is_edge ? r->edge->labels : (Names){0}, .points_right = true};

    inner->outer = r->block;
    Element *element = element_scan(c, inner, &item, is_edge);
    block_define(c, inner, name, (Value){is_edge ? IS_EDGE : IS_VERTEX, .element = element});
    AstNode *fails = compile_condition(c, inner, condition);
    if (wanted)
        fails = build_logic(b, AST_NOT, NODES(fails));
    block_add_condition(c, inner, build_coalesce(b, NODES(fails, build_bool(b, true))));
    array_push(b->scope, &r->avoided[is_edge],
               &block_select(c, inner, NODES(ref_id(c, element->id)))->node);
}

/* NOT x IN nodes(p), which is none(item IN nodes(p) WHERE item = x). */
static void avoid_item(Restriction *r, const Term *in)
{
    Term item = {.kind = TERM_VARIABLE, .name = compile_alias(r->c, "avoided")};
    Term equals = {.kind = TERM_OPERATOR, .op = CY_EQ};

    array_push(r->c->b.scope, &equals.args, &item);
    array_push(r->c->b.scope, &equals.args, in->args.data[0]);
    avoid(r, lists_edges(r, in->args.data[1]), item.name, &equals, false);
}

static void restrict_by(Restriction *r, const Term *term)
{
    bool is_negated = term->kind == TERM_NOT;
    const Term *inner = is_negated ? term->args.data[0] : term;
    Term *const *args = inner->args.data;
    bool is_universal =
        is_negated ? inner->kind == TERM_ANY : inner->kind == TERM_ALL || inner->kind == TERM_NONE;

    if (!uses_path(r->pattern, term) || may_follow_search(r, term))
        return;
    if (term->kind == TERM_AND) {
        for (uint32_t i = 0; i < term->args.count; i++)
            restrict_by(r, args[i]);
    } else if (!r->edge->repeats && !term_uses(term, r->pattern->name)) {
        avoid(r, true, r->edge->name, term, true);
    } else if (is_universal && lists_elements(r, args[0]) && !body_uses_path(r, inner)) {
        avoid(r, lists_edges(r, args[0]), inner->name, args[1], inner->kind == TERM_ALL);
    } else if (is_negated && inner->kind == TERM_OPERATOR && inner->op == CY_IN &&
               lists_elements(r, args[1]) && !uses_path(r->pattern, args[0])) {
        avoid_item(r, inner);
    } else {
        r->is_unsupported = true;
    }
}

AstNode *shortest_filter(Compiler *c, Block *block, const Pattern *pattern, const Term *where,
                         AstNode *properties)
{
    const Builder *b = &c->b;
    Restriction r = {.c = c, .block = block, .pattern = pattern, .edge = &pattern->items.data[1]};
    Nodes parts = {0};

    restrict_by(&r, where);
    if (r.is_unsupported && c->status == OK) {
        compile_fail(c, E_FEATURE_NOT_SUPPORTED,
                     "a shortest path cannot be searched under this condition");
        error_hint(c->ctx,
                   "Use all() or none() over its nodes or relationships, or an upper limit "
                   "on its length. To filter the paths that are found, write WITH * WHERE.");
    }
    if (c->status != OK || r.avoided[0].count + r.avoided[1].count == 0)
        return properties;
    array_push(b->scope, &parts, properties);
    for (uint32_t i = 0; i < 2; i++) {
        AstNode *ids = build_value(b, AG_EMPTY_LIST);
        if (r.avoided[i].count)
            ids = compile_collected(c, (AstSelect *)build_union(b, build_list(r.avoided[i]), true));
        array_push(b->scope, &parts, ids);
    }
    return compile_container(c, CY_LIST, parts);
}
