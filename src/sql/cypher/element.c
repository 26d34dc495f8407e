// SPDX-License-Identifier: Apache-2.0
//
// Maps vertices and edges to the relations of a graph: one table where the labels leave one, else
// a UNION ALL. See compile_int.h.
#include "sql/cypher/compile_int.h"

AstNode *ref_id(Compiler *c, Ref ref)
{
    return ref.table ? CALL_AGE(&c->b, "agtype_graph_id",
                                &build_int(&c->b, (int32_t)ref.table)->node, ref.key)
                     : ref.key;
}

AstNode *ref_equals(Compiler *c, Ref a, Ref b)
{
    if (a.table && b.table && a.table != b.table)
        return build_bool(&c->b, false);
    if (a.table == b.table)
        return build_op(&c->b, a.key, "=", b.key);
    Ref key = a.table ? a : b, id = a.table ? b : a;
    AstNode *same = build_op(&c->b, ref_id(c, key), "=", id.key);
    if (!key.is_integer)
        return same;
    /* An id of another table gives a number that no key in range can equal. */
    AstNode *prefix = build_bigint(&c->b, (int64_t)key.table << GRAPH_KEY_BITS);
    return build_op(&c->b, key.key, "=", build_op(&c->b, id.key, "#", prefix));
}

static Ref ref_of(Compiler *c, Str alias, GraphKey key)
{
    return (Ref){key.column.ptr ? build_column(&c->b, alias, key.column) : NULL, key.table,
                 key.is_integer};
}

static AstNode *string_value(Compiler *c, Str text, bool as_list)
{
    Str list = cypher_name_list(c->b.scope, (Names){&text, 1, 1});

    return build_value(&c->b, as_list ? list : ag_item(list, 0));
}

static AstNode *row_properties(Compiler *c, const GraphTable *table, Str alias)
{
    Nodes pairs = {0};

    for (uint32_t i = 0; i < table->properties_count; i++) {
        array_push(c->b.scope, &pairs, build_text(&c->b, table->properties[i].name));
        array_push(c->b.scope, &pairs, build_column(&c->b, alias, table->properties[i].name));
    }
    return CALL_AGE(&c->b, "agtype_strip_nulls", compile_container(c, CY_MAP, pairs));
}

static bool can_match(const Compiler *c, const GraphTable *table, bool is_edge, Names labels)
{
    uint32_t same = 0;

    for (uint32_t i = 0; i < labels.count; i++)
        same += str_equal(labels.data[i], table->relation->name);
    return table->is_edge == is_edge &&
           (c->graph->is_stored || same == labels.count || (is_edge && same));
}

static Element *scan_table(Compiler *c, Block *block, const GraphTable *table, Names labels)
{
    const Builder *b = &c->b;
    AstTableRef *ref = BUILD(b, AST_TABLE_REF, AstTableRef);
    Element *e = scope_new(b->scope, Element);
    Str alias = compile_alias(c, table->is_edge ? "edge" : "node");
    Nodes types = {0};

    ref->name = (AstName){.schema = c->graph->schema->object.name, .name = table->relation->name};
    ref->alias = build_alias(b, alias);
    array_push(b->scope, &block->from, &ref->node);
    *e = (Element){.is_edge = table->is_edge,
                   .id = ref_of(c, alias, table->id),
                   .table = table,
                   .alias = alias};
    e->near = e->start = ref_of(c, alias, table->start);
    e->far = e->end = ref_of(c, alias, table->end);
    if (!c->graph->is_stored) {
        e->labels = string_value(c, table->relation->name, !e->is_edge);
        e->properties = row_properties(c, table, alias);
        return e;
    }
    e->labels = build_column(b, alias, e->is_edge ? STR("label") : STR("labels"));
    e->properties = build_column(b, alias, STR("properties"));
    if (!e->is_edge && labels.count)
        block_add_condition(c, block,
                            CALL_AGE(b, "agtype_has_labels", e->labels,
                                     build_value(b, cypher_name_list(b->scope, labels))));
    for (uint32_t i = 0; e->is_edge && i < labels.count; i++)
        array_push(b->scope, &types, build_op(b, e->labels, "=", build_text(b, labels.data[i])));
    block_add_condition(c, block, build_logic(b, AST_OR, build_list(types)));
    e->labels = e->is_edge ? CALL_AGE(b, "to_agtype", e->labels) : e->labels;
    return e;
}

static void turn(Element *edge)
{
    edge->near = edge->end;
    edge->far = edge->start;
}

/* One table in one orientation. */
typedef struct Branch {
    Block block;
    Element *element;
} Branch;
typedef ARRAY(Branch) Branches;

/* Queries without rows stand in where no table matches. */
static Branches find_branches(Compiler *c, const PatternItem *item, bool is_edge)
{
    bool both_ways = is_edge && item->points_left == item->points_right;
    Branches all = {0};

    for (uint32_t i = 0; i < 2 * c->graph->tables.count; i++) {
        const GraphTable *table = &c->graph->tables.data[i / 2];
        Branch branch = {0};
        if (!can_match(c, table, is_edge, item->labels) ||
            (!both_ways && i % 2 != item->points_left))
            continue;
        Element *e = branch.element = scan_table(c, &branch.block, table, item->labels);
        if (i % 2)
            turn(e);
        if (i % 2 && both_ways) /* a loop matches once */
            block_add_condition(
                c, &branch.block,
                build_logic(&c->b, AST_NOT, NODES(ref_equals(c, e->start, e->end))));
        array_push(c->b.scope, &all, branch);
    }
    if (all.count == 0) {
        Branch none = {.element = scope_new(c->b.scope, Element)};
        Ref id = {build_null(&c->b, "int8"), 0, true};
        AstNode *null = build_null(&c->b, "agtype");
        *none.element = (Element){is_edge, id, id, id, id, id, .labels = null, .properties = null};
        block_add_condition(c, &none.block, build_bool(&c->b, false));
        array_push(c->b.scope, &all, none);
    }
    return all;
}

static Ref *ref_at(Element *e, uint32_t at)
{
    return (Ref *[]){&e->id, &e->start, &e->end, &e->near, &e->far}[at];
}

Element *element_scan(Compiler *c, Block *block, const PatternItem *item, bool is_edge)
{
    const Builder *b = &c->b;
    Branches branches = find_branches(c, item, is_edge);
    const Branch *first = branches.data;

    if (branches.count == 1 && first->element->table) {
        block_add_source(c, block, first->block.from.data[0]);
        block_add_condition(c, block, build_logic(b, AST_AND, build_list(first->block.where)));
        return first->element;
    }
    Element *e = scope_new(b->scope, Element);
    uint32_t refs = is_edge ? 5 : 1;
    Nodes selects = {0};

    *e = (Element){.is_edge = is_edge, .alias = compile_alias(c, is_edge ? "edge" : "node")};
    e->labels = build_column(b, e->alias, build_column_name(b, 0));
    e->properties = build_column(b, e->alias, build_column_name(b, 1));
    for (uint32_t k = 0; k < refs; k++) {
        Ref *ref = ref_at(e, k);
        *ref = *ref_at(first->element, k);
        ref->key = build_column(b, e->alias, build_column_name(b, 2 + k));
        for (uint32_t i = 1; i < branches.count; i++)
            ref->table = ref_at(branches.data[i].element, k)->table == ref->table ? ref->table : 0;
    }
    for (const Branch *branch = first; branch < first + branches.count; branch++) {
        AstNode *values[7] = {branch->element->labels, branch->element->properties};
        for (uint32_t k = 0; k < refs; k++)
            values[2 + k] = ref_at(e, k)->table ? ref_at(branch->element, k)->key
                                                : ref_id(c, *ref_at(branch->element, k));
        array_push(b->scope, &selects,
                   &block_select(c, &branch->block, (AstList){values, 2 + refs})->node);
    }
    block_add_source(c, block,
                     build_subquery(b, build_union(b, build_list(selects), true), e->alias, false));
    return e;
}

static Element *joined(Compiler *c, Element *e)
{
    Block *block = e->unjoined;
    Ref id = e->id;

    if (block) {
        *e = *element_scan(c, block, &(PatternItem){.labels = e->wanted_labels}, false);
        block_add_condition(c, block, ref_equals(c, e->id, id));
    }
    return e;
}

/* Whether every path of such edges ends in that vertex table. */
static bool ends_in(const Compiler *c, const PatternItem *edge, int32_t flags, uint32_t number)
{
    bool always = edge->min > 0;

    for (uint32_t i = 0; i < c->graph->tables.count; i++) {
        const GraphTable *table = &c->graph->tables.data[i];
        if (can_match(c, table, true, edge->labels))
            always &= (!(flags & TRAVERSE_OUTGOING) || table->end.table == number) &&
                      (!(flags & TRAVERSE_INCOMING) || table->start.table == number);
    }
    return always;
}

Element *element_at_end(Compiler *c, Block *block, const Traverse *traverse, Names labels)
{
    AstNode *id = build_column(&c->b, traverse->alias, STR("c1"));
    Element *e = scope_new(c->b.scope, Element);

    *e = (Element){.id = {id, 0, true}, .unjoined = block, .wanted_labels = labels};
    for (uint32_t i = 0; labels.count && !c->graph->is_stored && i < c->graph->tables.count; i++) {
        const GraphTable *table = &c->graph->tables.data[i];
        if (!can_match(c, table, false, labels))
            continue;
        if (ends_in(c, traverse->edge, traverse->flags->integer, table->id.table))
            return e;
        if (!table->id.is_integer)
            break;
        AstNode *number = build_op(&c->b, id, ">>", &build_int(&c->b, GRAPH_KEY_BITS)->node);
        block_add_condition(c, block,
                            build_op(&c->b, number, "=", build_bigint(&c->b, table->id.table)));
        return e;
    }
    return labels.count ? joined(c, e) : e;
}

static AstNode *id_value(Compiler *c, Ref ref)
{
    return CALL_AGE(&c->b, "to_agtype", ref_id(c, ref));
}

AstNode *element_value(Compiler *c, Element *element)
{
    const Element *e = joined(c, element);

    if (!e->is_edge)
        return CALL_AGE(&c->b, "agtype_build_vertex", id_value(c, e->id), e->labels, e->properties);
    return CALL_AGE(&c->b, "agtype_build_edge", id_value(c, e->id), e->labels, e->properties,
                    id_value(c, e->start), id_value(c, e->end));
}

static const Column *find_column(const Element *e, Str key)
{
    for (uint32_t i = 0; e->table && i < e->table->properties_count; i++) {
        if (str_equal(e->table->properties[i].name, key))
            return &e->table->properties[i];
    }
    return NULL;
}

AstNode *element_property(Compiler *c, Element *element, Str key)
{
    const Element *e = joined(c, element);

    if (find_column(e, key))
        return CALL_AGE(&c->b, "to_agtype", build_column(&c->b, e->alias, key));
    return build_op(&c->b, e->properties, "->", build_text(&c->b, key));
}

AstNode *element_column_equals(Compiler *c, Element *element, Str key, AstNode *value)
{
    const Column *column = find_column(joined(c, element), key);
    Oid type = column ? column->type.oid : OID_INVALID;
    const char *probe = type == OID_INT2 || type == OID_INT4 || type == OID_INT8
                            ? "agtype_if_integer"
                        : type == OID_TEXT || type == OID_VARCHAR ? "agtype_if_string"
                                                                  : NULL;

    return probe ? build_op(&c->b, build_column(&c->b, element->alias, key), "=",
                            CALL_AGE(&c->b, probe, value))
                 : NULL;
}

AstNode *element_lookup(Compiler *c, AstList ids)
{
    bool is_edge = ids.count > 1;
    Branches branches = find_branches(c, &(PatternItem){.points_right = true}, is_edge);
    Nodes selects = {0};

    for (Branch *branch = branches.data; branch < branches.data + branches.count; branch++) {
        for (uint32_t k = 0; k < ids.count; k++)
            block_add_condition(
                c, &branch->block,
                ref_equals(c, *ref_at(branch->element, k), (Ref){ids.items[k], 0, true}));
        array_push(
            c->b.scope, &selects,
            &block_select(c, &branch->block, NODES(element_value(c, branch->element)))->node);
    }
    return build_union(&c->b, build_list(selects), true);
}

// --- the queries of traversals ------------------------------------------------------------------

AstNode *cypher_lookup(Scope *scope, const Graph *graph, bool is_edge)
{
    Compiler c = {.b = {scope, graph->functions}, .graph = graph};
    AstNode *ids[] = {build_param(&c.b, 1), build_param(&c.b, 2), build_param(&c.b, 3)};

    return element_lookup(&c, (AstList){ids, is_edge ? 3 : 1});
}

AstNode *cypher_vertex_ids(Scope *scope, const Graph *graph)
{
    Compiler c = {.b = {scope, graph->functions}, .graph = graph};
    Block block = {0};
    const Element *e = element_scan(&c, &block, &(PatternItem){0}, false);

    return &block_select(&c, &block, NODES(ref_id(&c, e->id)))->node;
}

/* `near`, if given, is the id of the edges' first vertex in the item's order. */
static AstNode *select_edges(Compiler *c, const PatternItem *item, Str properties, AstNode *near)
{
    Block block = {0};
    const Element *e = element_scan(c, &block, item, true);

    if (ag_count(properties))
        block_add_condition(c, &block,
                            CALL_AGE(&c->b, "agtype_has_properties", e->properties,
                                     build_value(&c->b, properties)));
    if (near) {
        const Element *far = element_scan(c, &block, &(PatternItem){0}, false);
        block_add_condition(c, &block, ref_equals(c, e->near, (Ref){near, 0, true}));
        block_add_condition(c, &block, ref_equals(c, e->far, far->id));
    }
    return &block_select(c, &block, NODES(ref_id(c, e->id), ref_id(c, e->start), ref_id(c, e->end)))
                ->node;
}

AstNode *cypher_edge_ids(Scope *scope, const Graph *graph, Names types, Str properties)
{
    Compiler c = {.b = {scope, graph->functions}, .graph = graph};

    return select_edges(&c, &(PatternItem){.labels = types, .points_right = true}, properties,
                        NULL);
}

AstNode *cypher_edges_at(Scope *scope, const Graph *graph, Names types, Str properties, bool at_end)
{
    Compiler c = {.b = {scope, graph->functions}, .graph = graph};
    PatternItem item = {.labels = types, .points_left = at_end, .points_right = !at_end};

    return select_edges(&c, &item, properties, build_param(&c.b, 1));
}
