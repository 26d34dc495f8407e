// SPDX-License-Identifier: Apache-2.0
//
// Binds cypher() in FROM as a subquery: the compiled SELECT or, for an updating query, a call of
// cypher_update, with the columns cast to the types of the column definition list.
#include "sql/bind/graph/bind_cypher.h"

#include "sql/ast_walk.h"
#include "sql/bind/external/bind_external.h"
#include "sql/bind/row_shape.h"
#include "sql/cypher/build.h"
#include "sql/cypher/compile.h"
#include "sql/stored/trace.h"
#include "types/array.h"

bool bind_lacks_graphs(Binder *b, const char *extension)
{
    return extension && strcmp(extension, GRAPH_EXTENSION) == 0 &&
           !catalog_extension(b->env->catalog, extension);
}

bool bind_installs_graphs(Binder *b, const char *extension, Str schema, Str name)
{
    return (str_is(name, "create_graph") || str_is(name, "declare_graph")) && schema.ptr == NULL &&
           bind_lacks_graphs(b, extension);
}

bool bind_is_cypher(Binder *b, const AstNode *function)
{
    const AstFuncCall *call = (const AstFuncCall *)function;

    return ast_is(function, AST_FUNC_CALL) && str_is(call->name.name, "cypher") &&
           bind_sees_extension(b, GRAPH_EXTENSION, call->name.schema);
}

/* A string literal, possibly cast. */
static Status read_literal(Binder *b, const AstFuncCall *call, uint32_t at, Str *out)
{
    Status st = OK;
    const AstNode *node = call->args.items[at];

    while (ast_is(node, AST_CAST))
        node = ((const AstCast *)node)->arg;
    if (!ast_is_string(node)) {
        st = error_raise(b->ctx, E_SYNTAX,
                         "the graph and the query of cypher() must be string constants");
        error_hint(b->ctx, "Pass values in the third argument, and refer to them as $name.");
        return bind_at(b, node->location, st);
    }
    *out = str_copy(b->scope, ((const AstConst *)node)->text);
    return st;
}

static bool is_null_literal(const AstNode *node)
{
    return ast_is(node, AST_CONST) && ((const AstConst *)node)->kind == AST_CONST_NULL;
}

/* The session plans its statements again when these settings change. */
static Status read_prepared(Binder *b, int32_t location, const char *setting, Str *out)
{
    Status st = OK;
    const SessionInfo *info = b->env->session;
    bool found = false;

    if (b->env->trace || (b->env->defines && b->env->variables))
        return bind_unsupported(b, location, "cypher(NULL, NULL) in a definition is");
    if (info && info->hooks)
        TRY(info->hooks->setting_get(info->session, b->ctx, b->scope, str_from(setting), true, out,
                                     &found));
    if (!found || out->len == 0)
        BIND_FAIL(b, location, E_NOT_IN_PREREQUISITE_STATE,
                  "cypher(NULL, NULL) needs a graph and a query from age_prepare_cypher()");
    *out = str_copy(b->scope, *out);
done:
    return st;
}

static Status read_arguments(Binder *b, const AstFuncCall *call, Str *graph, Str *query)
{
    Status st = OK;

    if (is_null_literal(call->args.items[0]) && is_null_literal(call->args.items[1])) {
        TRY(read_prepared(b, call->node.location, PREPARED_GRAPH, graph));
        TRY(read_prepared(b, call->node.location, PREPARED_CYPHER, query));
    } else {
        TRY(read_literal(b, call, 0, graph));
        TRY(read_literal(b, call, 1, query));
    }
done:
    return st;
}

/* Types without a cast from agtype are read from a string's text. */
static AstNode *castable(const Builder *build, AstNode *value, Oid type)
{
    return cast_find(OID_AGTYPE, type, CAST_EXPLICIT) == CAST_FUNCTION || type == OID_AGTYPE
               ? value
               : build_cast(build, value, "text");
}

/* The items of a list, as an array that casts to one of `element`. */
static AstNode *castable_items(const Builder *build, AstNode *list, Oid element)
{
    AstNode *items =
        build_lateral_call(build, CALL_AGE(build, "agtype_unwind", list), STR("_item"));
    AstNode *item = castable(build, build_column(build, STR("_item"), STR("c1")), element);
    AstSelect *select = build_select(build, NODES(item), NODES(items), NULL);

    return build_case(build, NODES(build_logic(build, AST_NOT, NODES(build_is_null(build, list))),
                                   build_sublink(build, AST_SUBLINK_ARRAY, &select->node), NULL));
}

static AstNode *typed_column(const Builder *build, AstNode *value, const AstColumnDef *definition,
                             Oid type)
{
    AstCast *cast = BUILD(build, AST_CAST, AstCast);

    cast->arg = type_is_array(type_info(type))
                    ? castable_items(build, value, array_element_type(sql_type(type)).oid)
                    : castable(build, value, type);
    cast->type = definition->type;
    if (definition->collation.name.ptr == NULL)
        return &cast->node;
    AstCollate *collate = BUILD(build, AST_COLLATE, AstCollate);
    collate->arg = &cast->node;
    collate->collation = definition->collation;
    return &collate->node;
}

/* SELECT the typed columns FROM the parameters, the query. */
static Status select_columns(Binder *b, const Builder *build, const AstList *definitions,
                             const CompiledCypher *compiled, Nodes from, AstSelect **out)
{
    Status st = OK;
    TargetList columns = {0};
    Nodes values = {0};

    TRY(bind_column_definitions(b, definitions, &columns));
    if (compiled->columns.count && compiled->columns.count != columns.count)
        FAIL(b->ctx, E_DATATYPE_MISMATCH,
             "the query returns %u columns, but the column definition list has %u",
             compiled->columns.count, columns.count);
    for (uint32_t i = 0; i < columns.count; i++) {
        AstNode *value =
            build_column(build, STR("_cypher"), build_column_name(build, compiled->select ? i : 0));
        if (compiled->select == NULL)
            value = build_op(build, value, "->", &build_int(build, (int32_t)i)->node);
        array_push(b->scope, &values,
                   typed_column(build, value, (const AstColumnDef *)definitions->items[i],
                                columns.data[i].expr->type.oid));
    }
    *out = build_select(build, build_list(values), build_list(from), NULL);
    for (uint32_t i = 0; i < columns.count; i++)
        ((AstTarget *)(*out)->targets.items[i])->name = columns.data[i].name;
done:
    return st;
}

/* An expression is computed outside the query, whose tables could capture its column names. */
static AstNode *pass_parameters(const Builder *build, const AstFuncCall *call, Nodes *from)
{
    if (call->args.count < 3)
        return build_null(build, "agtype");
    AstNode *given = call->args.items[2], *inner = given,
            *value = build_cast(build, given, "agtype");

    while (ast_is(inner, AST_CAST))
        inner = ((AstCast *)inner)->arg;
    if (ast_is(inner, AST_CONST) || ast_is(inner, AST_PARAM))
        return value;
    array_push(build->scope, from,
               build_subquery(build, &build_select(build, NODES(value), (AstList){0}, NULL)->node,
                              STR("_parameters"), false));
    return build_column(build, STR("_parameters"), STR("c1"));
}

static void depend_on(Binder *b, const Object *relation)
{
    if (b->env->trace) /* a view */
        stored_add_reference(b->scope, &b->env->trace->keys, relation->oid);
    else if (b->env->named && b->env->variables) /* a routine's body */
        b->env->named(b->env->named_arg,
                      &(AstName){.schema = catalog_by_oid(b->env->catalog, relation->schema)->name,
                                 .name = relation->name},
                      relation);
}

/* Definitions depend on the relations that make a schema a graph, so dumps restore those first. */
static void depend_on_graph(Binder *b, const Graph *graph)
{
    if (b->stored_depth > 0)
        return;
    depend_on(b, catalog_relation(b->env->catalog, graph->schema->object.oid, STR(GRAPH_MARKER)));
    for (uint32_t i = 0; graph->is_stored && i < graph->tables.count; i++)
        depend_on(b, graph->tables.data[i].relation);
}

/* Of a query that is compiled on an event loop. */
#define LOOP_TERMS_MAX 2048

static Status compile(Binder *b, const Graph *graph, Str text, AstNode *parameters,
                      CompiledCypher *out)
{
    uint64_t work_left = b->ctx->work_left;

    b->ctx->work_left = b->env->on_loop ? LOOP_TERMS_MAX : 0;
    Status st = cypher_compile(b->ctx, b->scope, graph, text, parameters, out);
    b->ctx->work_left = work_left;
    /* A definition names routines by oid, which the text of a Cypher query cannot. */
    if (st == OK && out->calls_routines &&
        (b->env->trace || (b->env->defines && b->env->variables)))
        return bind_unsupported(b, -1, "calling a user's function from Cypher in a definition is");
    return st == E_PROGRAM_LIMIT_EXCEEDED && b->env->on_loop ? STATUS_TO_POOL : st;
}

Status bind_cypher(Binder *b, Level *level, const AstRangeFunction *ast, Plan **out)
{
    Status st = OK;
    const AstRowsFromItem *item = (const AstRowsFromItem *)ast->functions.items[0];
    const AstFuncCall *call = (const AstFuncCall *)item->function;
    const AstList *definitions = item->column_defs.count ? &item->column_defs : &ast->column_defs;
    int32_t location = call->node.location;
    CompiledCypher compiled;
    Str name = {0}, text = {0};
    Nodes from = {0};
    AstSelect *select = NULL;
    Graph graph;

    if (call->args.count < 2 || call->args.count > 3)
        BIND_FAIL(b, location, E_UNDEFINED_FUNCTION,
                  "cypher() takes a graph, a query and optional parameters");
    if (definitions->count == 0)
        BIND_FAIL(b, location, E_SYNTAX,
                  "a column definition list is required for functions returning \"record\"");
    if (ast->ordinality)
        return bind_unsupported(b, location, "cypher() WITH ORDINALITY is");
    TRY(read_arguments(b, call, &name, &text));
    TRY(bind_at(b, location, graph_find(b->ctx, b->scope, b->env->catalog, b->role, name, &graph)));
    bind_trace_extension(b, GRAPH_EXTENSION, location);
    depend_on_graph(b, &graph);
    Builder build = {b->scope, graph.functions};
    AstNode *parameters = pass_parameters(&build, call, &from);
    TRY(bind_at(b, call->args.items[1]->location, compile(b, &graph, text, parameters, &compiled)));
    AstNode *rows =
        compiled.select
            ? build_subquery(&build, compiled.select, STR("_cypher"), true)
            : build_lateral_call(&build,
                                 CALL_AGE(&build, "cypher_update", build_text(&build, name),
                                          build_text(&build, text), parameters),
                                 STR("_cypher"));
    array_push(b->scope, &from, rows);
    TRY(select_columns(b, &build, definitions, &compiled, from, &select));
    rows =
        build_subquery(&build, &select->node, ast->alias ? ast->alias->name : STR("cypher"), true);
    TRY(bind_subselect_item(b, level, (const AstSubselect *)rows, out));
done:
    return st;
}
