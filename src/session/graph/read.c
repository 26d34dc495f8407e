// SPDX-License-Identifier: Apache-2.0
//
// cypher_traverse and agtype_fetch_path. A statement loads the topology once, with queries that run
// as the caller at the statement's snapshot. It shares the result with other statements only if
// that is the same for every role that may read the tables.
#include "session/graph/graph_int.h"

#include "catalog/external/property.h"
#include "catalog/security/policy.h"
#include "exec/graph/cache.h"
#include "exec/graph/traversal.h"
#include "func/kernel.h"
#include "storage/write/load.h"

#define FETCHED_BYTES_MAX ((size_t)16 << 20)

/* One statement's use of one graph. */
typedef struct GraphReader {
    struct GraphReader *outer;
    const ActiveStatement *statement;
    Oid role;
    Scope *scope;
    Graph graph;
    StrMap *adjacencies; /* by edge types and properties */
    size_t held_bytes;
    NestedQuery *lookups[2];
    Scope *fetched_scope;
    U64Map *fetched[2]; /* vertices and edges by id */
} GraphReader;

void graph_end_statement(Session *session)
{
    NestedState *state = &session->nested;

    while (state->graph_readers && state->graph_readers->statement == state->active) {
        GraphReader *reader = state->graph_readers;
        state->graph_readers = reader->outer;
        scope_close(reader->scope);
    }
}

static Status find_reader(Session *session, Str name, GraphReader **out)
{
    NestedState *state = &session->nested;

    if (state->active == NULL)
        return error_raise(&session->ctx, E_FEATURE_NOT_SUPPORTED,
                           "a traversal must be part of a query");
    for (*out = state->graph_readers; *out && (*out)->statement == state->active;
         *out = (*out)->outer) {
        if ((*out)->role == session->role && str_equal((*out)->graph.schema->object.name, name))
            return OK;
    }
    Scope *scope = scope_open(session->scope, "graph reader");
    GraphReader *reader = *out = scope_new(scope, GraphReader);
    *reader = (GraphReader){state->graph_readers, state->active, session->role, scope,
                            .adjacencies = strmap_new(scope)};
    Status st = graph_open(session, scope, name, &reader->graph);
    if (st == OK)
        state->graph_readers = reader;
    else
        scope_close(scope);
    return st;
}

// --- loading the topology -----------------------------------------------------------------------

/* What a query's result depends on. */
typedef struct Sources {
    const Snapshot *snapshot;
    Storage *storage;
    bool is_private; /* to this statement */
    Timestamp changed_ts;
    StrBuf name;
} Sources;

static void check_expr(void *arg, Expr **expr)
{
    ((Sources *)arg)->is_private |= !expr_is_immutable(*expr) || expr_has_subquery(*expr);
}

static void check_plan(Sources *sources, Plan *plan)
{
    if (plan == NULL)
        return;
    plan_each_expr(plan, check_expr, sources);
    check_plan(sources, plan->children[0]);
    check_plan(sources, plan->children[1]);
    if (plan->kind != PLAN_SCAN) {
        sources->is_private |= plan->children[0] == NULL && plan->kind != PLAN_VALUES;
        return;
    }
    const WriteSet *own = sources->snapshot->own;
    RelationId relation = plan->scan.table->relation_id;

    sources->is_private |=
        relation_is_sharded(relation) || plan->scan.table->definition ||
        (own && (writeset_has_relation(own, relation) || writeset_has_load(own, relation)));
    sources->changed_ts =
        MAX(sources->changed_ts, storage_relation_changed(sources->storage, relation));
    strbuf_append(&sources->name, &relation, sizeof relation);
}

/* Binding also checks the caller's privileges, which a cached result must not bypass. */
static Status check_query(Session *session, Scope *scope, const AstNode *query, Sources *sources)
{
    Status st = OK;
    PlannedStatement statement;
    BindEnv env;

    session_bind_env(session, &env, NULL, 0);
    TRY(sql_bind(&session->ctx, scope, &env, query, &statement));
    check_plan(sources, statement.plan);
    for (uint32_t i = 0; i < statement.tables_count; i++) {
        const Object *object = catalog_by_oid(session->catalog, statement.tables[i]);
        sources->is_private |= object->version == UINT64_MAX ||
                               catalog_is_temp(session->catalog, object) ||
                               property_is_true(object, PROPERTY_ROW_SECURITY);
        strbuf_append(&sources->name, &object->oid, sizeof object->oid);
        strbuf_append(&sources->name, &object->version, sizeof object->version);
    }
done:
    return st;
}

static Status load_batch(void *adjacency, Ctx *ctx, const Batch *batch)
{
    Status st = OK;
    const Vector *column = batch->columns;

    for (uint32_t k = 0; k < batch->columns_count; k++) {
        if (column[k].type.oid != OID_INT8)
            FAIL(ctx, E_DATATYPE_MISMATCH, "the ids of a graph must be of type bigint");
    }
    for (uint32_t i = 0; i < batch->rows_count; i++) {
        int64_t id = vector_at(&column[0], int64_t, i);
        if (vector_is_null(&column[0], i))
            continue;
        if (batch->columns_count == 1)
            TRY(adjacency_add_vertex(ctx, adjacency, id));
        else if (!vector_is_null(&column[1], i) && !vector_is_null(&column[2], i))
            TRY(adjacency_add_edge(ctx, adjacency, id, vector_at(&column[1], int64_t, i),
                                   vector_at(&column[2], int64_t, i)));
    }
done:
    return st;
}

static Status load(Session *session, Scope *scope, AstNode *const queries[2], Adjacency *adjacency)
{
    Status st = OK;

    for (uint32_t i = 0; i < 2; i++) {
        NestedResult result = {.scope = scope, .sink = &(ExecSink){load_batch, adjacency}};
        TRY(graph_run(session, graph_query(scope, queries[i]), NULL, 0, &result));
    }
    TRY(adjacency_finish(&session->ctx, adjacency));
done:
    return st;
}

static Status open_adjacency(Session *session, GraphReader *reader, Str types, Str properties,
                             Adjacency **out)
{
    Status st = OK;
    Scope *scope = scope_open(reader->scope, "adjacency queries");
    const NestedFrame *frame = session->nested.frame;
    Node *node = session->node;
    Sources sources = {.snapshot = &frame->inherited, .storage = node->storage};
    Names names = {0};

    /* A serializable transaction must record its reads. */
    sources.is_private = !frame->inherits || frame->inherited.observer || txn_past(session->txn);
    strbuf_append_str(&sources.name, types);
    strbuf_append_str(&sources.name, properties);
    for (Str items = ag_items(types), type; ag_next(&items, &type);) {
        if (ag_kind(type) != AG_STRING)
            FAIL(&session->ctx, E_INVALID_PARAMETER_VALUE,
                 "the types of a traversal must be strings");
        array_push(scope, &names, ag_string(type));
    }
    AstNode *queries[] = {cypher_vertex_ids(scope, &reader->graph),
                          cypher_edge_ids(scope, &reader->graph, names, properties)};
    TRY(check_query(session, scope, queries[0], &sources));
    TRY(check_query(session, scope, queries[1], &sources));
    AdjacencyKey key = {strbuf_str(&sources.name), sources.changed_ts, frame->inherited.read_ts};
    *out = sources.is_private ? NULL : adjacency_cache_get(node->adjacencies, reader->scope, &key);
    if (*out)
        goto done;
    *out = adjacency_new(reader->scope, storage_pool(node->storage), graph_memory(session));
    TRY(load(session, scope, queries, *out));
    if (!sources.is_private)
        adjacency_cache_put(node->adjacencies, &key, *out,
                            memory_pool_share(storage_pool(node->storage)));
done:
    strbuf_free(&sources.name);
    scope_close(scope);
    return st;
}

static Status find_adjacency(Session *session, FuncCall *call, const Datum *arg, Adjacency **out)
{
    Status st = OK;
    Str types = graph_value(&arg[1]), properties = graph_value(&arg[2]);
    GraphReader *reader;

    if (ag_kind(types) != AG_LIST || ag_kind(properties) != AG_MAP)
        FAIL(&session->ctx, E_INVALID_PARAMETER_VALUE,
             "a traversal needs a list of types and a map of properties");
    TRY(find_reader(session, datum_str(&arg[0]), &reader));
    char *both = scope_alloc(call->state_scope, types.len + properties.len);
    Str key = str_make(both, types.len + properties.len);
    memcpy(both, types.ptr, types.len);
    memcpy(both + types.len, properties.ptr, properties.len);
    *out = strmap_get(reader->adjacencies, key);
    if (*out)
        return OK;
    TRY(open_adjacency(session, reader, types, properties, out));
    /* Properties that vary by row would otherwise pile up structures without bound. */
    reader->held_bytes += scope_data_bytes((*out)->scope);
    if (strmap_count(reader->adjacencies) && reader->held_bytes / 2 > graph_memory(session))
        FAIL(&session->ctx, E_OUT_OF_MEMORY, "the traversals of the statement exceed work_mem");
    strmap_put(reader->adjacencies, str_copy(reader->scope, key), *out);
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

Status graph_traverse(Session *session, FuncCall *call, const Datum *arg)
{
    Status st = OK;
    int32_t flags = arg[3].is_null ? 0 : arg[3].int32;
    Adjacency *graph = NULL;

    for (uint32_t i = 3; i < (flags & TRAVERSE_TO_TARGET ? 8 : 7); i++) {
        if (arg[i].is_null)
            return OK;
    }
    TRY(find_adjacency(session, call, arg, &graph));
    TraversalSpec spec = {.graph = graph,
                          .follows = {flags & TRAVERSE_OUTGOING, flags & TRAVERSE_INCOMING},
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
    spec.kind = flags & TRAVERSE_ONE_SHORTEST   ? TRAVERSAL_ONE_SHORTEST
                : flags & TRAVERSE_ALL_SHORTEST ? TRAVERSAL_ALL_SHORTEST
                : flags & TRAVERSE_DISTINCT && !spec.wants_steps && spec.min <= 1
                    ? TRAVERSAL_ENDS
                    : TRAVERSAL_TRAILS;
    PathRows *rows = scope_new(call->state_scope, PathRows);
    *rows = (PathRows){.rows = {next_paths}, .graph = graph, .flags = flags};
    strbuf_init_in(&rows->trail, call->state_scope);
    scope_set_budget(call->state_scope, graph_memory(session));
    TRY(traversal_open(&session->ctx, call->state_scope, &spec, &rows->traversal));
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
        TRY(ag_keep(&session->ctx, reader->fetched_scope, graph_value(result.first), known));
        u64map_put(reader->fetched[is_edge], (uint64_t)ids[0], known);
    }
    if (known == NULL || ag_is_null(*known))
        FAIL(&session->ctx, E_UNDEFINED_OBJECT, "the graph has no %s with id %lld",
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
        FAIL(&session->ctx, E_INVALID_PARAMETER_VALUE, "a trail must be a list of odd length");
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
            FAIL(&session->ctx, E_INVALID_PARAMETER_VALUE, "a trail must be a list of ids");
        TRY(fetch(session, reader, is_edge,
                  (int64_t[]){ag_int(item), previous, rest.len ? ag_int(rest) : 0}, &entity));
        strbuf_append_str(&path, entity);
        previous = ag_int(item);
    }
    ag_close(&path, 0);
    TRY(ag_keep(&session->ctx, call->scope, strbuf_str(&path), &entity));
    out->string = kernel_string(entity);
done:
    strbuf_free(&path);
    return st;
}
