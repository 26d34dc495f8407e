// SPDX-License-Identifier: Apache-2.0
//
// Applies the writes of an updating query with nested statements. Rows hold copies of entities, so
// the current version of each changed entity is kept and substituted whenever a row is read. SET
// locks and rereads its target before it evaluates the value, so that no update is lost.
#include "features/graph/graph_int.h"

typedef enum Statement {
    INSERT_VERTEX,
    INSERT_EDGE,
    LOCK_VERTEX,
    LOCK_EDGE,
    UPDATE_VERTEX,
    UPDATE_EDGE,
    DELETE_VERTEX,
    DELETE_EDGE,
    DELETE_OUTGOING,
    DELETE_INCOMING,
    STATEMENTS
} Statement;

/* The graph's schema goes between the two parts. */
static const char *const statements[STATEMENTS][2] = {
    {"INSERT INTO", GRAPH_VERTICES " (labels, properties) VALUES ($1, $2) RETURNING id"},
    {"INSERT INTO",
     GRAPH_EDGES " (label, properties, start_id, end_id) VALUES ($1, $2, $3, $4) RETURNING id"},
    {"SELECT properties, labels FROM", GRAPH_VERTICES " WHERE id = $1 FOR NO KEY UPDATE"},
    {"SELECT properties FROM", GRAPH_EDGES " WHERE id = $1 FOR NO KEY UPDATE"},
    {"UPDATE", GRAPH_VERTICES " SET properties = $2, labels = $3 WHERE id = $1"},
    {"UPDATE", GRAPH_EDGES " SET properties = $2 WHERE id = $1"},
    {"DELETE FROM", GRAPH_VERTICES " WHERE id = $1"},
    {"DELETE FROM", GRAPH_EDGES " WHERE id = $1"},
    {"DELETE FROM", GRAPH_EDGES " WHERE start_id = $1 RETURNING id"},
    {"DELETE FROM", GRAPH_EDGES " WHERE end_id = $1 RETURNING id"}};

/* What an entity has become. Its properties are null once it is deleted. */
typedef struct Version {
    Str labels, properties;
} Version;

typedef struct Doomed {
    int64_t id;
    bool detach;
} Doomed;

struct GraphWriter {
    Session *session;
    Ctx *ctx;
    Scope *scope, *scratch; /* the latter lasts for one write */
    const Graph *graph;
    Datum parameters;
    NestedQuery *statements[STATEMENTS];
    U64Map *queries;    /* by syntax tree */
    U64Map *changed[2]; /* Versions of vertices and edges, by id */
    ARRAY(Doomed) doomed;
    StrBuf buffer;
};

GraphWriter *graph_writer_new(Session *session, Scope *scope, const Graph *graph, Datum parameters)
{
    GraphWriter *w = scope_new(scope, GraphWriter);

    *w = (GraphWriter){session,
                       session_ctx(session),
                       scope,
                       scope_open(scope, "write"),
                       graph,
                       parameters,
                       .queries = u64map_new(scope),
                       .changed = {u64map_new(scope), u64map_new(scope)}};
    strbuf_init_in(&w->buffer, scope);
    return w;
}

static int64_t id_of(Str entity)
{
    return ag_int(ag_item(entity, AG_ID));
}

static Version *version_of(const GraphWriter *w, Str entity)
{
    return u64map_get(w->changed[ag_kind(entity) == AG_EDGE], (uint64_t)id_of(entity));
}

static void put_current(const GraphWriter *w, Str value, StrBuf *out)
{
    const Version *version = ag_is(value, IS_ENTITY) ? version_of(w, value) : NULL;
    uint32_t at = 0;

    if (!version && !ag_is(value, IS_MAP | IS_LIST | IS_PATH)) {
        strbuf_append_str(out, value);
        return;
    }
    size_t opened = ag_open(out, ag_kind(value));
    for (Str items = ag_items(value), item; ag_next(&items, &item); at++) {
        if (!version)
            put_current(w, item, out);
        else
            strbuf_append_str(out, at == AG_PROPERTIES                      ? version->properties
                                   : at == AG_LABELS && version->labels.len ? version->labels
                                                                            : item);
    }
    ag_close(out, opened);
}

void graph_writer_encode(const GraphWriter *w, const Str *row, uint32_t width, StrBuf *out)
{
    size_t opened = ag_open(out, AG_LIST);

    for (uint32_t i = 0; i < width; i++)
        put_current(w, row[i], out);
    ag_close(out, opened);
}

Status graph_writer_query(GraphWriter *w, const AstNode *query, Str input, NestedResult *result)
{
    if (u64map_get(w->queries, (uintptr_t)query) == NULL)
        u64map_put(w->queries, (uintptr_t)query, graph_query(w->scope, query));
    return graph_run(w->session, u64map_get(w->queries, (uintptr_t)query),
                     (Datum[]){w->parameters, datum_string(OID_AGTYPE, input)}, 2, result);
}

/* Passes as many arguments as the longest statement takes. */
static Status run(GraphWriter *w, Statement which, const Datum args[4], NestedResult *result)
{
    Status st = OK;

    if (w->statements[which] == NULL)
        TRY(graph_parse(w->session, w->scope,
                        scope_printf(w->scope, "%s %s.%s", statements[which][0],
                                     graph_quote(w->scope, w->graph->schema->object.name),
                                     statements[which][1]),
                        &w->statements[which]));
    result->scope = w->scratch;
    TRY(graph_run(w->session, w->statements[which], args, 4, result));
done:
    return st;
}

static Status evaluate(GraphWriter *w, const AstNode *query, const Str *row, uint32_t width,
                       Str *out)
{
    Status st = OK;
    NestedResult result = {.scope = w->scratch, .keep = KEEP_FIRST};

    strbuf_clear(&w->buffer);
    graph_writer_encode(w, row, width, &w->buffer);
    TRY(graph_writer_query(w, query, strbuf_str(&w->buffer), &result));
    *out = result.first ? graph_value(result.first) : AG_NULL_VALUE;
done:
    return st;
}

static Status remember(GraphWriter *w, bool is_edge, int64_t id, Version version)
{
    Status st = OK;
    void *kept;

    TRY(ag_keep(w->ctx, w->scope, version.properties, &version.properties));
    if (version.labels.len)
        TRY(ag_keep(w->ctx, w->scope, version.labels, &version.labels));
    TRY(scope_alloc_data(w->ctx, w->scope, sizeof version, &kept));
    u64map_put(w->changed[is_edge], (uint64_t)id, memcpy(kept, &version, sizeof version));
done:
    return st;
}

/* The map of `base` overlaid with `pairs`, without nulls. */
static Status make_properties(GraphWriter *w, Str base, Str pairs, Str *out)
{
    Status st = OK;
    StrBuf all = {0}, map = {0};

    strbuf_append_str(&all, ag_items(base));
    strbuf_append_str(&all, pairs);
    for (Str item; ag_next(&pairs, &item);) {
        if (ag_is(item, IS_ENTITY | IS_PATH))
            TRY(cypher_type_error(w->ctx, "a property", ag_kind(item)));
    }
    ag_put_map(&map, strbuf_str(&all), true);
    TRY(ag_keep(w->ctx, w->scratch, strbuf_str(&map), out));
done:
    strbuf_free(&all);
    strbuf_free(&map);
    return st;
}

// --- creating and changing ----------------------------------------------------------------------

static Status create(GraphWriter *w, const GraphWrite *write, bool merges, Str given, Str *row)
{
    Status st = OK;
    bool is_edge = write->kind == CHANGE_NEW_EDGE;
    NestedResult result = {.keep = KEEP_FIRST};
    Datum args[4] = {is_edge ? datum_string(OID_TEXT, ag_string(write->key))
                             : datum_string(OID_AGTYPE, write->key)};
    Str properties = {0};

    if (ag_kind(given) != AG_MAP)
        return cypher_type_error(w->ctx, "the properties of a pattern", ag_kind(given));
    TRY(make_properties(w, AG_EMPTY_MAP, ag_items(given), &properties));
    if (merges && ag_count(properties) != ag_count(given))
        FAIL(w->ctx, E_NULL_VALUE_NOT_ALLOWED, "MERGE cannot match or create a null property");
    args[1] = datum_string(OID_AGTYPE, properties);
    for (uint32_t i = 0; is_edge && i < 2; i++) {
        Str vertex = row[i ? write->end : write->start];
        if (ag_kind(vertex) != AG_VERTEX)
            return cypher_type_error(w->ctx, "the end of a relationship", ag_kind(vertex));
        args[2 + i] = graph_id(id_of(vertex));
    }
    TRY(run(w, INSERT_VERTEX + is_edge, args, &result));
    if (result.first == NULL || result.first->type.oid != OID_INT8)
        FAIL(w->ctx, E_TRIGGERED_DATA_CHANGE, "the graph's table did not return the new id");
    strbuf_clear(&w->buffer);
    ag_open(&w->buffer, is_edge ? AG_EDGE : AG_VERTEX);
    ag_put_int(&w->buffer, result.first->int64);
    strbuf_append_str(&w->buffer, write->key);
    strbuf_append_str(&w->buffer, properties);
    for (uint32_t i = 0; is_edge && i < 2; i++)
        ag_put_int(&w->buffer, args[2 + i].int64);
    ag_close(&w->buffer, 0);
    TRY(ag_keep(w->ctx, w->scope, strbuf_str(&w->buffer), &row[write->slot]));
done:
    return st;
}

static Str change_labels(GraphWriter *w, Str labels, Str listed, bool adds)
{
    strbuf_clear(&w->buffer);
    ag_open(&w->buffer, AG_LIST);
    for (Str items = ag_items(labels), label; ag_next(&items, &label);) {
        if (adds || !ag_contains(listed, label))
            strbuf_append_str(&w->buffer, label);
    }
    for (Str items = ag_items(listed), label; adds && ag_next(&items, &label);) {
        if (!ag_contains(labels, label))
            strbuf_append_str(&w->buffer, label);
    }
    ag_close(&w->buffer, 0);
    return str_copy(w->scratch, strbuf_str(&w->buffer));
}

static Status change_properties(GraphWriter *w, const GraphWrite *write, Str value, Str *properties)
{
    if (write->kind == CHANGE_PROPERTY) {
        strbuf_clear(&w->buffer);
        ag_put_string(&w->buffer, write->key);
        strbuf_append_str(&w->buffer, value);
        return make_properties(w, *properties, strbuf_str(&w->buffer), properties);
    }
    Status st = cypher_properties(w->ctx, value, &value);
    return st == OK ? make_properties(w, write->kind == CHANGE_EXTEND ? *properties : AG_EMPTY_MAP,
                                      ag_items(value), properties)
                    : st;
}

static bool has_kind(const Datum *value, AgKind kind)
{
    return value->type.oid == OID_AGTYPE && ag_kind(graph_value(value)) == kind;
}

static Status change(GraphWriter *w, const GraphWrite *write, Str target, const Str *row,
                     uint32_t width)
{
    Status st = OK;
    bool is_edge = ag_kind(target) == AG_EDGE, relabels = write->kind >= CHANGE_ADD_LABELS;
    NestedResult locked = {.keep = KEEP_FIRST};
    Str value = {0};

    if (!ag_is(target, relabels ? IS_VERTEX : IS_ENTITY))
        return cypher_type_error(w->ctx, "SET or REMOVE", ag_kind(target));
    TRY(cypher_properties(w->ctx, target, &value));
    Datum args[4] = {graph_id(id_of(target))};
    TRY(run(w, LOCK_VERTEX + is_edge, args, &locked));
    if (locked.first == NULL) /* deleted concurrently, or a policy forbids the update */
        return OK;
    if (!has_kind(&locked.first[0], AG_MAP) || (!is_edge && !has_kind(&locked.first[1], AG_LIST)))
        FAIL(w->ctx, E_DATATYPE_MISMATCH, "the graph's table holds malformed labels or properties");
    Version version = {is_edge ? STR("") : graph_value(&locked.first[1]),
                       graph_value(&locked.first[0])};
    if (!str_equal(value, version.properties) ||
        (!is_edge && !str_equal(ag_item(target, AG_LABELS), version.labels)))
        TRY(remember(w, is_edge, args[0].int64, version));
    if (relabels) {
        version.labels =
            change_labels(w, version.labels, write->key, write->kind == CHANGE_ADD_LABELS);
    } else {
        TRY(evaluate(w, write->value, row, width, &value));
        TRY(change_properties(w, write, value, &version.properties));
    }
    args[1] = datum_string(OID_AGTYPE, version.properties);
    args[2] = datum_string(OID_AGTYPE, version.labels);
    TRY(run(w, UPDATE_VERTEX + is_edge, args, &(NestedResult){0}));
    TRY(remember(w, is_edge, args[0].int64, version));
done:
    return st;
}

// --- deleting -----------------------------------------------------------------------------------

static Status delete (GraphWriter *w, Str target, bool detach)
{
    Status st = OK;

    if (ag_kind(target) == AG_PATH) {
        for (Str items = ag_items(target), item; st == OK && ag_next(&items, &item);)
            st = delete (w, item, detach);
        return st;
    }
    if (!ag_is(target, IS_ENTITY))
        return cypher_type_error(w->ctx, "DELETE", ag_kind(target));
    const Version *version = version_of(w, target);
    if (version && ag_is_null(version->properties))
        return OK;
    if (ag_kind(target) == AG_EDGE)
        TRY(run(w, DELETE_EDGE, (Datum[4]){graph_id(id_of(target))}, &(NestedResult){0}));
    else
        array_push(w->scope, &w->doomed, (Doomed){id_of(target), detach});
    TRY(remember(w, ag_kind(target) == AG_EDGE, id_of(target),
                 (Version){.properties = AG_NULL_VALUE}));
done:
    return st;
}

static Status remember_deleted_edges(void *w, Ctx *ctx UNUSED, const Batch *batch)
{
    Status st = OK;

    for (uint32_t i = 0; batch->columns->type.oid == OID_INT8 && i < batch->rows_count && st == OK;
         i++)
        st = remember(w, true, vector_at(batch->columns, int64_t, i),
                      (Version){.properties = AG_NULL_VALUE});
    return st;
}

Status graph_writer_end_step(GraphWriter *w)
{
    Status st = OK;

    for (uint32_t i = 0; i < w->doomed.count; i++) {
        Datum args[4] = {graph_id(w->doomed.data[i].id)};
        for (Statement edges = DELETE_OUTGOING;
             w->doomed.data[i].detach && edges <= DELETE_INCOMING; edges++)
            TRY(run(w, edges, args,
                    &(NestedResult){.sink = &(ExecSink){remember_deleted_edges, w}}));
        TRY(run(w, DELETE_VERTEX, args, &(NestedResult){0}));
        scope_reset(w->scratch);
    }
    w->doomed.count = 0;
done:
    if (st == E_FOREIGN_KEY_VIOLATION)
        error_hint(w->ctx, "Delete the node's relationships first, or use DETACH DELETE.");
    return st;
}

Status graph_writer_apply(GraphWriter *w, const GraphStep *step, GraphWrites writes, Str *row)
{
    Status st = OK;

    for (uint32_t i = 0; i < writes.count; i++) {
        const GraphWrite *write = &writes.data[i];
        const AstNode *first = write->target ? write->target : write->value;
        Str value = write->constant.len ? write->constant : AG_EMPTY_MAP;

        scope_reset(w->scratch);
        if (first && write->constant.len == 0)
            TRY(evaluate(w, first, row, step->width, &value));
        if (write->kind == CHANGE_NAME_PATH)
            TRY(ag_keep(w->ctx, w->scope, value, &row[write->slot]));
        else if (write->kind >= CHANGE_NEW_VERTEX)
            TRY(create(w, write, step->kind == STEP_MERGE, value, row));
        else if (!ag_is_null(value) && write->kind >= CHANGE_DELETE)
            TRY(delete (w, value, write->kind == CHANGE_DETACH_DELETE));
        else if (!ag_is_null(value))
            TRY(change(w, write, value, row, step->width));
    }
done:
    return st;
}
