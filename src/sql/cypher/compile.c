// SPDX-License-Identifier: Apache-2.0
//
// The compiler's entry point, its blocks and scopes, and the order of clauses. See compile.h.
// OPTIONAL MATCH becomes a lateral left join, and UNWIND a lateral function.
#include "sql/cypher/compile_int.h"

#include "sql/ast_walk.h"

#include <stdio.h>

void compile_fail(Compiler *c, Status status, const char *format, ...)
{
    char message[512];
    va_list args;
    size_t valid;

    va_start(args, format);
    vsnprintf(message, sizeof message, format, args);
    va_end(args);
    if (!str_utf8_valid(str_from(message), &valid))
        message[valid] = 0;
    if (c->status == OK)
        c->status = error_raise(c->ctx, status, "%s", message);
}

Str compile_alias(Compiler *c, const char *prefix)
{
    return str_from(scope_printf(c->b.scope, "_%s%u", prefix, ++c->aliases));
}

void block_add_source(Compiler *c, Block *block, AstNode *item)
{
    if (++c->sources > CYPHER_SOURCES_MAX)
        compile_fail(c, E_STATEMENT_TOO_COMPLEX, "Cypher query has too many patterns and clauses");
    array_push(c->b.scope, &block->from, item);
}

void block_add_condition(Compiler *c, Block *block, AstNode *condition)
{
    if (condition)
        array_push(c->b.scope, &block->where, condition);
}

AstSelect *block_select(Compiler *c, const Block *block, AstList values)
{
    return build_select(&c->b, values, build_list(block->from),
                        build_logic(&c->b, AST_AND, build_list(block->where)));
}

Variable *block_find(const Block *block, Str name)
{
    for (; block && name.ptr; block = block->outer) {
        for (uint32_t i = 0; i < block->variables.count; i++) {
            Variable *variable = &block->variables.data[i];
            if (variable->name.ptr && str_equal(variable->name, name))
                return variable;
        }
    }
    return NULL;
}

void block_define(Compiler *c, Block *block, Str name, Value value)
{
    if (block->variables.count == CYPHER_VARIABLES_MAX)
        compile_fail(c, E_STATEMENT_TOO_COMPLEX, "Cypher query has too many variables");
    array_push(c->b.scope, &block->variables, (Variable){.name = name, .value = value});
}

void block_check_new(Compiler *c, const Block *block, Str name)
{
    if (block_find(block, name))
        compile_fail(c, E_DUPLICATE_ALIAS, "variable `%.*s` is already bound", (int)name.len,
                     name.ptr);
}

/* LEFT JOIN LATERAL (the match) ON true. */
static void compile_optional(Compiler *c, Block *block, const CypherClause *clause)
{
    Block *inner = scope_new(c->b.scope, Block);
    Str alias = compile_alias(c, "optional");
    Nodes columns = {0};

    inner->outer = block;
    compile_match(c, inner, clause);
    for (uint32_t i = 0; i < inner->variables.count; i++) {
        const Variable *variable = &inner->variables.data[i];
        block_define(c, block, variable->name, compile_export(c, variable->value, alias, &columns));
    }
    AstNode *left = block->from.count
                        ? block->from.data[0]
                        : build_subquery(&c->b, &BUILD(&c->b, AST_SELECT, AstSelect)->node,
                                         compile_alias(c, "one"), false);
    for (uint32_t i = 1; i < block->from.count; i++)
        left = build_joined(&c->b, AST_JOIN_INNER, left, block->from.data[i]);
    AstNode *right =
        build_subquery(&c->b, &block_select(c, inner, build_list(columns))->node, alias, true);
    block->from.count = 0;
    block_add_source(c, block, build_joined(&c->b, AST_JOIN_LEFT, left, right));
}

static void compile_unwind(Compiler *c, Block *block, const Projected *item)
{
    AstNode *list = compile_sql(c, compile_term(c, block, item->term));
    Str alias = compile_alias(c, "unwind");

    block_check_new(c, block, item->name);
    block_add_source(c, block,
                     build_lateral_call(&c->b, CALL_AGE(&c->b, "agtype_unwind", list), alias));
    block_define(c, block, item->name,
                 (Value){IS_ANY, .sql = build_column(&c->b, alias, STR("c1"))});
}

void compile_clause(Compiler *c, Block *block, const CypherClause *clause)
{
    if (c->status != OK)
        return;
    switch (clause->kind) {
    case CYPHER_MATCH:
        (clause->optional ? compile_optional : compile_match)(c, block, clause);
        break;
    case CYPHER_UNWIND: compile_unwind(c, block, clause->items.data); break;
    case CYPHER_WITH:
    case CYPHER_RETURN: compile_projection(c, block, clause); break;
    default: compile_fail(c, E_SYNTAX, "a subquery cannot update the graph");
    }
}

AstNode *compile_query(Compiler *c, Block *outer, const CypherQuery *query, Names *columns)
{
    Nodes selects = {0};

    for (const CypherQuery *part = query; part; part = part->next) {
        Block *block = scope_new(c->b.scope, Block);
        bool returns = array_last(&part->clauses).kind == CYPHER_RETURN;
        Nodes values = {0};

        block->outer = outer;
        for (uint32_t i = 0; i < part->clauses.count; i++)
            compile_clause(c, block, &part->clauses.data[i]);
        if (!returns) /* the body of EXISTS */
            block_allow_distinct(c, block, (Terms){0});
        for (uint32_t i = 0; returns && part == query && i < block->variables.count; i++)
            array_push(c->b.scope, columns, block->variables.data[i].name);
        bool same = query->next == NULL || (returns && block->variables.count == columns->count);
        for (uint32_t i = 0; same && i < columns->count; i++) {
            const Variable *column = block_find(block, columns->data[i]);
            same = column != NULL;
            if (same)
                array_push(c->b.scope, &values, compile_sql(c, column->value));
        }
        if (!same)
            compile_fail(c, E_SYNTAX, "all parts of a UNION must return the same column names");
        array_push(c->b.scope, &selects, &block_select(c, block, build_list(values))->node);
    }
    return build_union(&c->b, build_list(selects), query->union_all);
}

static bool count_node(void *count, AstNode **node UNUSED)
{
    return ++*(uint32_t *)count <= CYPHER_SQL_NODES_MAX;
}

/* The compiler shares subtrees, and the binder expands them: nesting can multiply their size. */
static void check_size(Compiler *c, const CompiledCypher *compiled)
{
    uint32_t count = 0;

    ast_walk(&(AstNode *){compiled->select}, count_node, &count);
    for (uint32_t i = 0; i < compiled->steps.count; i++) {
        const GraphStep *step = &compiled->steps.data[i];
        ast_walk(&(AstNode *){(AstNode *)step->query}, count_node, &count);
        for (uint32_t k = 0; k < step->writes.count + step->on_match.count; k++) {
            const GraphWrite *write = k < step->writes.count
                                          ? &step->writes.data[k]
                                          : &step->on_match.data[k - step->writes.count];
            ast_walk(&(AstNode *){(AstNode *)write->target}, count_node, &count);
            ast_walk(&(AstNode *){(AstNode *)write->value}, count_node, &count);
        }
    }
    if (count > CYPHER_SQL_NODES_MAX)
        compile_fail(c, E_STATEMENT_TOO_COMPLEX, "Cypher query has too many expressions");
}

Status cypher_compile(Ctx *ctx, Scope *scope, const Graph *graph, Str text, AstNode *parameters,
                      CompiledCypher *out)
{
    Compiler c = {
        .b = {scope, graph->functions}, .ctx = ctx, .graph = graph, .parameters = parameters};
    CypherQuery *query;
    Status st = cypher_parse(ctx, scope, text, &query);

    *out = (CompiledCypher){0};
    if (st != OK)
        return st;
    if (query->updates)
        compile_program(&c, query, out);
    else
        out->select = compile_query(&c, NULL, query, &out->columns);
    out->calls_routines = c.calls_routines;
    if (c.status == OK)
        check_size(&c, out);
    return c.status;
}
