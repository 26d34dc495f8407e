// SPDX-License-Identifier: Apache-2.0
//
// Compiles an updating query to steps. Between steps a row is a list with one slot for each
// variable, so a step's variables are elements of its parameter. See compile.h.
#include "sql/cypher/compile_int.h"

static Value slot_value(Compiler *c, AstNode *row, uint32_t slot, unsigned kinds)
{
    return (Value){kinds,
                   .sql = build_op(&c->b, row, "->", &build_int(&c->b, (int32_t)slot)->node)};
}

/* A block in which the variables are the slots of `row`. */
static Block *open_row(Compiler *c, const Block *earlier, AstNode *row)
{
    Block *block = scope_new(c->b.scope, Block);

    c->sources = 0;
    for (uint32_t i = 0; i < earlier->variables.count; i++) {
        const Variable *variable = &earlier->variables.data[i];
        block_define(c, block, variable->name, slot_value(c, row, i, variable->value.kinds));
    }
    return block;
}

static uint32_t add_slot(Compiler *c, Block *block, Str name, unsigned kinds)
{
    uint32_t slot = block->variables.count;

    block_define(c, block, name, slot_value(c, build_param(&c->b, 2), slot, kinds));
    return slot;
}

static AstNode *select_value(Compiler *c, Value value)
{
    c->sources = 0;
    return &build_select(&c->b, NODES(compile_sql(c, value)), (AstList){0}, NULL)->node;
}

static AstNode *select_term(Compiler *c, Block *block, const Term *term, unsigned kinds,
                            const char *what)
{
    if (term == NULL)
        return NULL;
    Value value = compile_term(c, block, term);

    compile_expect(c, value, kinds, what);
    return select_value(c, value);
}

static Str constant_properties(const PatternItem *item)
{
    return item->properties && item->properties->kind == TERM_CONSTANT ? item->properties->name
                                                                       : STR("");
}

static uint32_t create_node(Compiler *c, Block *block, const PatternItem *item, bool is_alone,
                            GraphWrites *writes)
{
    const Variable *bound = block_find(block, item->name);

    if (bound) {
        compile_expect(c, bound->value, IS_VERTEX, "a node pattern");
        if (is_alone || item->labels.count || item->properties)
            block_check_new(c, block, item->name);
        return (uint32_t)(bound - block->variables.data);
    }
    GraphWrite write = {.kind = CHANGE_NEW_VERTEX,
                        .value = select_term(c, block, item->properties, IS_MAP, "CREATE"),
                        .constant = constant_properties(item),
                        .key = cypher_name_list(c->b.scope, item->labels)};
    write.slot = add_slot(c, block, item->name, IS_VERTEX);
    array_push(c->b.scope, writes, write);
    return write.slot;
}

static void create_pattern(Compiler *c, Block *block, const Pattern *pattern, bool merges,
                           GraphWrites *writes)
{
    uint32_t count = pattern->items.count, *slots = scope_new_array(c->b.scope, uint32_t, count);
    Values parts = {0};

    for (uint32_t i = 0; i < count && c->status == OK; i += 2)
        slots[i] = create_node(c, block, &pattern->items.data[i], count == 1, writes);
    for (uint32_t i = 1; i < count && c->status == OK; i += 2) {
        const PatternItem *item = &pattern->items.data[i];
        bool backwards = item->points_left && !item->points_right;
        block_check_new(c, block, item->name);
        if (item->repeats || pattern->search)
            compile_fail(c, E_SYNTAX, "a variable-length relationship cannot be created");
        if (item->labels.count != 1)
            compile_fail(c, E_SYNTAX, "a relationship to create needs exactly one type");
        if (item->points_left == item->points_right && !merges)
            compile_fail(c, E_SYNTAX, "a relationship to create needs exactly one direction");
        GraphWrite write = {.kind = CHANGE_NEW_EDGE,
                            .value = select_term(c, block, item->properties, IS_MAP, "CREATE"),
                            .constant = constant_properties(item),
                            .key = ag_item(cypher_name_list(c->b.scope, item->labels), 0),
                            .start = slots[backwards ? i + 1 : i - 1],
                            .end = slots[backwards ? i - 1 : i + 1]};
        slots[i] = write.slot = add_slot(c, block, item->name, IS_EDGE);
        array_push(c->b.scope, writes, write);
    }
    block_check_new(c, block, pattern->name);
    if (pattern->name.ptr == NULL || c->status != OK)
        return;
    for (uint32_t i = 0; i < count; i++)
        array_push(c->b.scope, &parts, block->variables.data[slots[i]].value);
    AstNode *path = select_value(c, (Value){IS_PATH, .parts = &parts});
    array_push(c->b.scope, writes,
               (GraphWrite){.kind = CHANGE_NAME_PATH,
                            .value = path,
                            .slot = add_slot(c, block, pattern->name, IS_PATH)});
}

static void add_changes(Compiler *c, Block *block, Changes changes, GraphWrites *writes)
{
    for (uint32_t i = 0; i < changes.count; i++) {
        const Change *change = &changes.data[i];
        bool deletes = change->kind >= CHANGE_DELETE,
             labels = !deletes && change->kind >= CHANGE_ADD_LABELS;
        GraphWrite write = {.kind = change->kind,
                            .key = labels ? change->value->name : change->key};

        write.target = select_term(c, block, change->target,
                                   deletes  ? IS_ENTITY | IS_PATH
                                   : labels ? IS_VERTEX
                                            : IS_ENTITY,
                                   deletes ? "DELETE" : "SET or REMOVE");
        if (!labels)
            write.value = select_term(c, block, change->value,
                                      change->kind == CHANGE_PROPERTY ? IS_ANY : IS_KEYED, "SET");
        array_push(c->b.scope, writes, write);
    }
}

/* A query of the block's rows, with the variables in the slots that they have in `shape`. */
static AstNode *select_rows(Compiler *c, const Block *block, const Block *shape)
{
    Nodes slots = {0};

    for (uint32_t i = 0; i < shape->variables.count; i++) {
        const Variable *variable = block_find(block, shape->variables.data[i].name);
        array_push(c->b.scope, &slots, compile_sql(c, variable ? variable->value : (Value){0}));
    }
    return &block_select(c, block, NODES(compile_container(c, CY_LIST, slots)))->node;
}

/* Turns the term's random parts into hidden variables, which `writes` fill. */
static void draw_term(Compiler *c, Block *block, Term *term, GraphWrites *writes)
{
    if (term == NULL || !term->is_random || c->status != OK)
        return;
    if (term->args.count && term->kind < TERM_COMPREHENSION) {
        term->is_random = false; /* its parent may share it with a sibling */
        for (uint32_t i = 0; i < term->args.count; i++)
            draw_term(c, block, term->args.data[i], writes);
        return;
    }
    Value value = compile_term(c, block, term);
    Str name = compile_alias(c, "-drawn");
    *(char *)name.ptr = '\0'; /* no query can spell it */
    GraphWrite write = {.kind = CHANGE_NAME_PATH, .value = select_value(c, value)};
    write.slot = add_slot(c, block, name, value.kinds);
    array_push(c->b.scope, writes, write);
    *term = (Term){.kind = TERM_VARIABLE, .name = name, .size = 1};
}

/* MERGE creates what it has searched for, so a step before it draws the pattern's random values. */
static void draw_pattern(Compiler *c, Block *block, const Pattern *pattern, CompiledCypher *out)
{
    GraphStep step = {.kind = STEP_WRITE};

    for (uint32_t i = 0; i < pattern->items.count; i++)
        draw_term(c, block, pattern->items.data[i].properties, &step.writes);
    step.width = block->variables.count;
    if (step.writes.count)
        array_push(c->b.scope, &out->steps, step);
}

/* `block` is over one row, and gains the clause's variables. */
static GraphStep compile_write(Compiler *c, Block *block, const CypherClause *clause)
{
    bool merges = clause->kind == CYPHER_MERGE;
    GraphStep step = {.kind = merges ? STEP_MERGE : STEP_WRITE};
    Block *match = merges ? open_row(c, block, build_param(&c->b, 2)) : NULL;

    for (uint32_t i = 0; i < clause->patterns.count; i++)
        create_pattern(c, block, &clause->patterns.data[i], merges, &step.writes);
    add_changes(c, block, clause->on_create, &step.writes);
    add_changes(c, block, clause->changes, merges ? &step.on_match : &step.writes);
    if (merges) {
        compile_match(c, match, clause);
        step.query = select_rows(c, match, block);
    }
    step.width = block->variables.count;
    return step;
}

void compile_program(Compiler *c, const CypherQuery *query, CompiledCypher *out)
{
    const Builder *b = &c->b;
    const CypherClause *clause = query->clauses.data, *end = clause + query->clauses.count;
    Block *block = scope_new(b->scope, Block);

    if (!c->graph->is_stored)
        compile_fail(c, E_FEATURE_NOT_SUPPORTED,
                     "graph \"%s\" is declared over tables: change it with SQL",
                     c->graph->schema->object.name.ptr);
    c->parameters = build_param(b, 1);
    while (clause < end && c->status == OK) {
        if (clause->kind >= CYPHER_CREATE) {
            uint32_t first = block->variables.count;
            if (clause->kind == CYPHER_MERGE)
                draw_pattern(c, block, clause->patterns.data, out);
            uint32_t drawn = block->variables.count;
            GraphStep step = compile_write(c, block, clause++);
            array_push(b->scope, &out->steps, step);
            while (first < drawn) /* RETURN * leaves out what has no name */
                block->variables.data[first++].name = (Str){0};
            continue;
        }
        Str alias = compile_alias(c, "row");
        block = open_row(c, block, build_column(b, alias, STR("c1")));
        if (out->steps.count)
            block_add_source(
                c, block,
                build_lateral_call(b, CALL_AGE(b, "agtype_unwind", build_param(b, 2)), alias));
        for (; clause < end && clause->kind < CYPHER_CREATE; clause++)
            compile_clause(c, block, clause);
        array_push(b->scope, &out->steps,
                   (GraphStep){.kind = STEP_READ,
                               .width = block->variables.count,
                               .query = select_rows(c, block, block)});
        block = open_row(c, block, build_param(b, 2));
    }
    for (uint32_t i = 0; end[-1].kind == CYPHER_RETURN && i < block->variables.count; i++)
        array_push(b->scope, &out->columns, block->variables.data[i].name);
}
