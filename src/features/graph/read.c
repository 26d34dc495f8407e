// SPDX-License-Identifier: Apache-2.0
//
// cypher_traverse, agtype_fetch_path and agtype_labels_in_use. A statement keeps the topologies
// that it has opened and the entities that it has fetched until it ends.
#include "features/graph/graph_int.h"

#include "catalog/acl.h"
#include "exec/graph/traversal.h"
#include "func/kernel.h"

#define FETCHED_BYTES_MAX ((size_t)16 << 20)
#define FILTERED_MAX      8

typedef struct Topologies {
    Scope *scope;
    StrMap *by_key; /* edge types, then properties */
} Topologies;

/* One statement's use of one graph. */
typedef struct GraphReader {
    struct GraphReader *outer;
    const ActiveStatement *statement;
    Oid role;
    Scope *scope;
    Graph graph;
    Topologies topologies[2]; /* without and with properties */
    NestedQuery *lookups[2];
    Scope *fetched_scope;
    U64Map *fetched[2]; /* vertices and edges by id */
} GraphReader;

void graph_end_statement(const Session *session, GraphSession *state)
{
    const ActiveStatement *active = nested_active_statement(session);

    while (state->readers && state->readers->statement == active) {
        GraphReader *reader = state->readers;
        state->readers = reader->outer;
        scope_close(reader->scope);
    }
}

static Status find_reader(Session *session, Str name, GraphReader **out)
{
    GraphSession *state = session_feature(session, &graph_feature);
    const ActiveStatement *active = nested_active_statement(session);

    if (active == NULL)
        return error_raise(session_ctx(session), E_FEATURE_NOT_SUPPORTED,
                           "a traversal must be part of a query");
    for (*out = state->readers; *out && (*out)->statement == active; *out = (*out)->outer) {
        if ((*out)->role == session_role(session) &&
            str_equal((*out)->graph.schema->object.name, name))
            return OK;
    }
    Scope *scope = scope_open(session_scope(session), "graph reader");
    GraphReader *reader = *out = scope_new(scope, GraphReader);
    *reader = (GraphReader){state->readers, active, session_role(session), scope, .graph = {0}};
    Status st = graph_open(session, scope, name, &reader->graph);
    if (st == OK)
        state->readers = reader;
    else
        scope_close(scope);
    return st;
}

static bool is_filter(Str filter)
{
    if (ag_kind(filter) != AG_LIST)
        return ag_kind(filter) == AG_MAP;
    return ag_kind(ag_item(filter, 0)) == AG_MAP && ag_kind(ag_item(filter, 1)) == AG_LIST &&
           ag_kind(ag_item(filter, 2)) == AG_LIST;
}

/* Properties may vary by row, so only a few topologies that depend on them are kept. */
static Status find_topology(Session *session, FuncCall *call, const Datum *arg, Topology **out)
{
    Status st = OK;
    Str types = graph_value(&arg[1]), properties = graph_value(&arg[2]);
    GraphReader *reader = NULL;

    if (ag_kind(types) != AG_LIST || !is_filter(properties))
        FAIL(session_ctx(session), E_INVALID_PARAMETER_VALUE,
             "a traversal needs a list of types and a map of properties");
    TRY(find_reader(session, datum_str(&arg[0]), &reader));
    Topologies *known = &reader->topologies[ag_count(properties) > 0];
    char *both = scope_alloc(call->state_scope, types.len + properties.len);
    Str key = str_make(both, types.len + properties.len);
    memcpy(both, types.ptr, types.len);
    memcpy(both + types.len, properties.ptr, properties.len);
    *out = known->scope ? strmap_get(known->by_key, key) : NULL;
    if (*out)
        return OK;
    if (!known->scope || (ag_count(properties) && strmap_count(known->by_key) == FILTERED_MAX)) {
        scope_close(known->scope);
        known->scope = scope_open(reader->scope, "topologies");
        known->by_key = strmap_new(known->scope);
    }
    key = str_copy(known->scope, key);
    TRY(topology_open(session, known->scope, &reader->graph, str_make(key.ptr, types.len),
                      str_make(key.ptr + types.len, properties.len), out));
    strmap_put(known->by_key, key, *out);
done:
    return st;
}

// --- traversals ---------------------------------------------------------------------------------

typedef struct PathRows {
    GraphRows rows;
    const Adjacency *graph;
    Traversal *traversal;
    int32_t flags;
    StrBuf trail;
} PathRows;

static Status put_trail(PathRows *self, FuncCall *call, const FoundPath *path, StrView *out)
{
    Str kept = {0};

    strbuf_clear(&self->trail);
    ag_open(&self->trail, AG_LIST);
    for (size_t i = 0; i <= 2 * (size_t)path->length; i++) {
        size_t at = self->flags & TRAVERSE_REVERSED ? 2 * (size_t)path->length - i : i;
        ag_put_int(&self->trail,
                   at % 2
                       ? ((const int64_t *)self->graph->edge_ids.data)[path->steps[at / 2 + 1].edge]
                       : key_set_at(&self->graph->vertices, path->steps[at / 2].vertex));
    }
    ag_close(&self->trail, 0);
    Status st = ag_keep(call->ctx, call->scope, strbuf_str(&self->trail), &kept);
    if (st == OK)
        *out = kernel_string(kept);
    return st;
}

static Status next_paths(GraphRows *rows, FuncCall *call, Batch *out, bool *finished)
{
    Status st = OK;
    PathRows *self = (PathRows *)rows;
    bool has_trail = self->flags & TRAVERSE_TRAIL;
    FoundPath path;
    const uint32_t *ends;
    uint32_t count = traversal_take_ends(self->traversal, BATCH_ROWS_MAX - out->rows_count, &ends);

    key_set_gather(&self->graph->vertices, ends, count,
                   vector_flat(&out->columns[0], int64_t) + out->rows_count);
    for (StrView none = kernel_string(AG_EMPTY_LIST); count > 0; count--)
        vector_flat(&out->columns[1], StrView)[out->rows_count++] = none;
    for (uint32_t row = out->rows_count; row < BATCH_ROWS_MAX; out->rows_count = ++row) {
        if (has_trail && row && scope_data_bytes(call->scope) > FETCHED_BYTES_MAX)
            break;
        TRY(traversal_next(call->ctx, self->traversal, &path));
        *finished = path.end == NO_VERTEX;
        if (*finished)
            break;
        vector_flat(&out->columns[0], int64_t)[row] = key_set_at(&self->graph->vertices, path.end);
        vector_flat(&out->columns[1], StrView)[row] = kernel_string(AG_EMPTY_LIST);
        if (has_trail)
            TRY(put_trail(self, call, &path, &vector_flat(&out->columns[1], StrView)[row]));
    }
done:
    return st;
}

Status graph_traverse(Session *session, FuncCall *call, const Datum *arg, Datum *out UNUSED)
{
    Status st = OK;
    int32_t flags = arg[3].is_null ? 0 : arg[3].int32;
    Topology *topology = NULL;
    Adjacency *graph = NULL;

    for (uint32_t i = 3; i < (flags & TRAVERSE_TO_TARGET ? 8 : 7); i++) {
        if (arg[i].is_null)
            return OK;
    }
    Region region = {
        arg[6].int64, {flags & TRAVERSE_OUTGOING, flags & TRAVERSE_INCOMING}, arg[5].int64};
    TRY(find_topology(session, call, arg, &topology));
    TRY(topology_load(topology, call->state_scope, &region, &graph));
    TraversalSpec spec = {.graph = graph,
                          .follows = {region.follows[OUTGOING], region.follows[INCOMING]},
                          .min = arg[4].int64,
                          .max = arg[5].int64,
                          .start = key_set_find(&graph->vertices, arg[6].int64),
                          .target = flags & TRAVERSE_TO_TARGET
                                        ? key_set_find(&graph->vertices, arg[7].int64)
                                        : NO_VERTEX,
                          .wants_steps = flags & TRAVERSE_TRAIL};
    if (spec.start == NO_VERTEX || (flags & TRAVERSE_TO_TARGET && spec.target == NO_VERTEX) ||
        spec.max < MAX(spec.min, 0))
        return OK;
    spec.kind = flags & TRAVERSE_ONE_SHORTEST         ? TRAVERSAL_ONE_SHORTEST
                : flags & TRAVERSE_ALL_SHORTEST       ? TRAVERSAL_ALL_SHORTEST
                : traverse_ends_once(flags, spec.min) ? TRAVERSAL_ENDS
                                                      : TRAVERSAL_TRAILS;
    PathRows *rows = scope_new(call->state_scope, PathRows);
    *rows = (PathRows){.rows = {next_paths}, .graph = graph, .flags = flags};
    strbuf_init_in(&rows->trail, call->state_scope);
    scope_set_budget(call->state_scope, graph_memory(session));
    TRY(traversal_open(session_ctx(session), call->state_scope, &spec, &rows->traversal));
    call->state = rows;
done:
    return st;
}

/* `ids`: a vertex's, or an edge's and those of its vertices in either order. */
static Status fetch(Session *session, GraphReader *reader, bool is_edge, const int64_t ids[3],
                    Str *out)
{
    Status st = OK;
    Str *known = u64map_get(reader->fetched[is_edge], (uint64_t)ids[0]);
    Scope *scope = known ? NULL : scope_open(reader->scope, "lookup");

    if (reader->lookups[is_edge] == NULL)
        reader->lookups[is_edge] =
            graph_query(reader->scope, cypher_lookup(reader->scope, &reader->graph, is_edge));
    for (uint32_t turn = 0; known == NULL && turn <= is_edge; turn++) {
        NestedResult result = {.scope = scope, .keep = KEEP_FIRST};
        Datum args[] = {graph_id(ids[0]), graph_id(ids[1 + turn]), graph_id(ids[2 - turn])};
        TRY(graph_run(session, reader->lookups[is_edge], args, 3, &result));
        if (result.first == NULL)
            continue;
        known = scope_new(reader->fetched_scope, Str);
        TRY(ag_keep(session_ctx(session), reader->fetched_scope, graph_value(result.first), known));
        u64map_put(reader->fetched[is_edge], (uint64_t)ids[0], known);
    }
    if (known == NULL || ag_is_null(*known))
        FAIL(session_ctx(session), E_UNDEFINED_OBJECT, "the graph has no %s with id %lld",
             is_edge ? "edge" : "vertex", (long long)ids[0]);
    *out = *known;
done:
    scope_close(scope);
    return st;
}

Status graph_fetch_path(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Str trail = graph_value(&arg[1]), item, entity = {0};
    int64_t previous = 0;
    GraphReader *reader;
    StrBuf path = {0};

    if (ag_kind(trail) != AG_LIST || ag_count(trail) % 2 == 0)
        FAIL(session_ctx(session), E_INVALID_PARAMETER_VALUE,
             "a trail must be a list of odd length");
    TRY(find_reader(session, datum_str(&arg[0]), &reader));
    if (reader->fetched_scope == NULL ||
        scope_data_bytes(reader->fetched_scope) > FETCHED_BYTES_MAX) {
        scope_close(reader->fetched_scope);
        reader->fetched_scope = scope_open(reader->scope, "fetched entities");
        reader->fetched[0] = u64map_new(reader->fetched_scope);
        reader->fetched[1] = u64map_new(reader->fetched_scope);
    }
    ag_open(&path, AG_PATH);
    bool is_edge = false;
    for (Str rest = ag_items(trail); path.len <= AG_BYTES_MAX && ag_next(&rest, &item);
         is_edge = !is_edge) {
        if (ag_kind(item) != AG_INT || (rest.len && ag_kind(rest) != AG_INT))
            FAIL(session_ctx(session), E_INVALID_PARAMETER_VALUE, "a trail must be a list of ids");
        TRY(fetch(session, reader, is_edge,
                  (int64_t[]){ag_int(item), previous, rest.len ? ag_int(rest) : 0}, &entity));
        strbuf_append_str(&path, entity);
        previous = ag_int(item);
    }
    ag_close(&path, 0);
    TRY(ag_keep(session_ctx(session), call->scope, strbuf_str(&path), &entity));
    out->string = kernel_string(entity);
done:
    strbuf_free(&path);
    return st;
}

// --- labels -------------------------------------------------------------------------------------

static bool may_read(const Session *session, Str graph, const char *table)
{
    const Catalog *catalog = session_catalog(session);
    const Schema *schema = catalog_schema(catalog, graph);
    const Object *rows =
        schema ? catalog_relation(catalog, schema->object.oid, str_from(table)) : NULL;

    return rows && acl_privileges(catalog, session_role(session), &schema->object) & ACL_USAGE &&
           acl_privileges(catalog, session_role(session), rows) & ACL_SELECT;
}

Status graph_labels(Session *session, FuncCall *call, const Datum *arg, Datum *out)
{
    Status st = OK;
    Str name = datum_str(&arg[0]);
    bool of_edges = arg[1].boolean;
    Scope *scope = scope_open(call->scope, "labels");
    NestedResult result = {.scope = scope, .keep = KEEP_FIRST};
    NestedQuery *query;
    Graph graph;

    out->is_null = !may_read(session, name, of_edges ? GRAPH_EDGES : GRAPH_VERTICES);
    if (out->is_null)
        goto done;
    TRY(graph_open(session, scope, name, &graph));
    const char *labels =
        of_edges ? scope_printf(scope, "%s." GRAPH_EDGES, graph_quote(scope, name))
                 : scope_printf(scope,
                                "(SELECT DISTINCT labels FROM %s." GRAPH_VERTICES
                                ") v, %s.agtype_unwind(labels) l (label)",
                                graph_quote(scope, name), graph_quote(scope, graph.functions));
    TRY(graph_parse(
        session, scope,
        scope_printf(scope, "SELECT ARRAY(SELECT DISTINCT label::pg_catalog.text FROM %s)", labels),
        &query));
    TRY(graph_run(session, query, NULL, 0, &result));
    *out = datum_copy(call->scope, result.first);
done:
    scope_close(scope);
    return st;
}
