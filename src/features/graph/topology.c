// SPDX-License-Identifier: Apache-2.0
//
// Loads what a traversal needs, with queries that run as the caller at the statement's snapshot.
// The whole topology is shared with other statements if it is the same for every role that may read
// the tables. Where none is at hand, a stored graph is first explored through its indexes, until
// that has cost a fraction of loading it whole.
#include "features/graph/graph_int.h"

#include "catalog/partition/partition.h"
#include "catalog/property/property.h"
#include "catalog/security/policy.h"
#include "exec/graph/cache.h"
#include "session/audit/audit.h"
#include "storage/write/load.h"

/* Exploring is counted in edges read. It may take this share of the table, but less if the whole
 * topology would serve later statements too. */
#define EXPLORED_SHARE       32
#define EXPLORED_SHARED_MAX  4096
#define EXPLORED_QUERY_EDGES 4

#define CHECKED_MAX        8
#define CHECKED_FILTER_MAX 1024 /* bytes */

/* What the two queries of a topology read, and that the role may read it. Binding them takes longer
   than a small search, so the session keeps this for as long as it would keep a plan. */
typedef struct CheckedSources {
    struct CheckedSources *next;
    Scope *scope;
    uint64_t plan_epoch, catalog_version;
    Oid graph;
    size_t filter_bytes; /* `name` begins with the types and the properties */
    StrBuf name;         /* as in AdjacencyKey */
    ARRAY(Oid) objects;
    ARRAY(RelationId) relations;
    bool is_private;     /* the result differs between roles or statements */
    bool is_short_lived; /* another statement may read other relations */
} CheckedSources;

static void check_expr(void *arg, Expr **expr)
{
    ((CheckedSources *)arg)->is_private |= !expr_is_immutable(*expr) || expr_has_subquery(*expr);
}

static void check_plan(CheckedSources *sources, Plan *plan)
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
    RelationId relation = plan->scan.table->relation_id;

    sources->is_private |= relation_is_sharded(relation) || plan->scan.table->definition;
    array_push(sources->scope, &sources->relations, relation);
    strbuf_append(&sources->name, &relation, sizeof relation);
}

/* Also checks the caller's privileges, which a cached result must not bypass. */
static Status check_query(Session *session, Scope *scope, const AstNode *query,
                          CheckedSources *sources)
{
    Status st = OK;
    const Catalog *catalog = session_catalog(session);
    PlannedStatement statement;
    BindEnv env;

    session_bind_env(session, &env, NULL, 0);
    TRY(sql_bind(session_ctx(session), scope, &env, query, &statement));
    for (uint32_t i = 0; i < statement.plan->columns_count; i++) {
        if (statement.plan->columns[i].type.oid != OID_INT8)
            FAIL(session_ctx(session), E_DATATYPE_MISMATCH,
                 "the ids of a graph must be of type bigint");
    }
    check_plan(sources, statement.plan);
    for (uint32_t i = 0; i < statement.tables_count; i++) {
        const Object *object = catalog_by_oid(catalog, statement.tables[i]);
        sources->is_private |= object->version == UINT64_MAX || catalog_is_temp(catalog, object) ||
                               property_is_true(object, PROPERTY_ROW_SECURITY);
        /* The snapshot decides whether a partition that is being detached is read. */
        sources->is_short_lived |= catalog_partition_key(catalog, scope, object->oid) != NULL;
        array_push(sources->scope, &sources->objects, object->oid);
        strbuf_append(&sources->name, &object->oid, sizeof object->oid);
        strbuf_append(&sources->name, &object->version, sizeof object->version);
    }
done:
    return st;
}

/* False if one of the row's ids is NULL. */
static bool read_ids(const Batch *batch, uint32_t row, int64_t *ids)
{
    for (uint32_t k = 0; k < batch->columns_count; k++) {
        if (vector_is_null(&batch->columns[k], row))
            return false;
        ids[k] = vector_at(&batch->columns[k], int64_t, row);
    }
    return true;
}

struct Topology {
    Session *session;
    Scope *scope;
    const Graph *graph;
    Names types;
    Str properties;
    KeySet avoided[2]; /* ids of vertices, and of edges */
    bool is_private;
    AdjacencyKey key;
    Adjacency *whole;
    int64_t budget; /* left for exploring */
    NestedQuery *lookup, *steps[2];
};

/* The query of all vertices, or of all edges. */
static AstNode *whole_query(const Topology *t, Scope *scope, bool of_edges)
{
    return of_edges ? cypher_edge_ids(scope, t->graph, t->types, t->properties)
                    : cypher_vertex_ids(scope, t->graph);
}

/* Takes the entry for the topology out of the session's list, and drops those that are of no more
   use. NULL if there is none. */
static CheckedSources *take_checked(const Topology *t, Str types, GraphSession *state)
{
    uint64_t version = catalog_version(session_catalog(t->session));
    uint32_t kept = 0;

    for (CheckedSources **link = &state->checked, *s; (s = *link);) {
        if (s->catalog_version == version && s->plan_epoch == session_plan_epoch(t->session) &&
            s->graph == t->graph->schema->object.oid &&
            s->filter_bytes == types.len + t->properties.len &&
            str_equal(str_make(strbuf_str(&s->name).ptr, types.len), types) &&
            str_equal(str_make(strbuf_str(&s->name).ptr + types.len, t->properties.len),
                      t->properties)) {
            *link = s->next;
            return s;
        }
        if (s->catalog_version == version && ++kept < CHECKED_MAX) {
            link = &s->next;
        } else {
            *link = s->next;
            scope_close(s->scope);
        }
    }
    return NULL;
}

static Status check_sources(const Topology *t, Str types, CheckedSources **out)
{
    Status st = OK;
    Session *session = t->session;
    Scope *scope = scope_open(session_scope(session), "graph sources");
    CheckedSources *sources = scope_new(scope, CheckedSources);

    *sources = (CheckedSources){.scope = scope,
                                .plan_epoch = session_plan_epoch(session),
                                .catalog_version = catalog_version(session_catalog(session)),
                                .graph = t->graph->schema->object.oid,
                                .filter_bytes = types.len + t->properties.len};
    sources->is_short_lived = sources->filter_bytes > CHECKED_FILTER_MAX;
    strbuf_init_in(&sources->name, scope);
    strbuf_append_str(&sources->name, types);
    strbuf_append_str(&sources->name, t->properties);
    for (uint32_t i = 0; i < 2; i++)
        TRY(check_query(session, t->scope, whole_query(t, t->scope, i), sources));
    *out = sources;
done:
    if (st != OK)
        scope_close(scope);
    return st;
}

/* Checks and audits the read, and finds out whether and under which key it can be shared. */
static Status identify(Topology *t, Str types)
{
    Session *session = t->session;
    GraphSession *state = session_feature(session, &graph_feature);
    const Snapshot *snapshot = &nested_frame(session)->inherited;
    const WriteSet *own = snapshot->own;
    CheckedSources *sources = take_checked(t, types, state);
    Status st = sources ? OK : check_sources(t, types, &sources);

    if (st != OK)
        return st;
    for (uint32_t i = 0; i < sources->objects.count; i++)
        session_audit_access(session, sources->objects.data[i], AUDIT_READ);
    t->is_private |= sources->is_private;
    t->key = (AdjacencyKey){str_copy(t->scope, strbuf_str(&sources->name)), 0, snapshot->read_ts};
    for (uint32_t i = 0; i < sources->relations.count; i++) {
        RelationId relation = sources->relations.data[i];
        t->is_private |=
            own && (writeset_has_relation(own, relation) || writeset_has_load(own, relation));
        t->key.changed_ts = MAX(t->key.changed_ts,
                                storage_relation_changed(session_node(session)->storage, relation));
    }
    if (sources->is_private || sources->is_short_lived) {
        scope_close(sources->scope);
    } else {
        sources->next = state->checked;
        state->checked = sources;
    }
    return OK;
}

static int64_t exploring_budget(const Topology *t)
{
    const Object *edges = t->graph->is_stored ? array_last(&t->graph->tables).relation : NULL;
    uint64_t rows, bytes;

    if (edges == NULL || edges->kind != OBJECT_TABLE)
        return 0;
    storage_relation_size(session_node(t->session)->storage, ((const Table *)edges)->relation_id,
                          &rows, &bytes);
    return (int64_t)MIN(rows / EXPLORED_SHARE, t->is_private ? UINT32_MAX : EXPLORED_SHARED_MAX);
}

static Status read_avoided(Topology *t, Str filter)
{
    Status st = OK;
    Ctx *ctx = session_ctx(t->session);

    for (uint32_t i = 0; i < 2; i++) {
        for (Str ids = ag_items(ag_item(filter, 1 + i)), id; ag_next(&ids, &id);) {
            TRY(ctx_charge(ctx, 1));
            if (ag_kind(id) == AG_INT && key_set_find(&t->avoided[i], ag_int(id)) == NO_VERTEX)
                TRY(key_set_add(ctx, t->scope, &t->avoided[i], ag_int(id)));
        }
    }
done:
    return st;
}

static bool is_avoided(const Topology *t, bool is_edge, int64_t id)
{
    return t->avoided[is_edge].count && key_set_find(&t->avoided[is_edge], id) != NO_VERTEX;
}

Status topology_open(Session *session, Scope *scope, const Graph *graph, Str types, Str filter,
                     Topology **out)
{
    Status st = OK;
    const NestedFrame *frame = nested_frame(session);
    Topology *t = *out = scope_new(scope, Topology);
    bool avoids = ag_kind(filter) == AG_LIST;
    Str properties = avoids ? ag_item(filter, 0) : filter;

    *t = (Topology){session, scope, graph, .properties = properties};
    if (avoids)
        TRY(read_avoided(t, filter));
    /* A serializable transaction must record its reads. */
    t->is_private = t->avoided[0].count || t->avoided[1].count || !frame->inherits ||
                    frame->inherited.observer || txn_past(session_txn(session));
    for (Str items = ag_items(types), type; ag_next(&items, &type);) {
        if (ag_kind(type) != AG_STRING)
            FAIL(session_ctx(session), E_INVALID_PARAMETER_VALUE,
                 "the types of a traversal must be strings");
        array_push(scope, &t->types, ag_string(type));
    }
    TRY(identify(t, types));
    if (!t->is_private)
        t->whole = adjacency_cache_get(node_feature(session_node(session), &graph_feature), scope,
                                       &t->key);
    t->budget = t->whole ? 0 : exploring_budget(t);
done:
    return st;
}

typedef struct Load {
    const Topology *topology;
    Adjacency *whole;
} Load;

static Status load_batch(void *arg, Ctx *ctx, const Batch *batch)
{
    Status st = OK;
    const Load *load = arg;
    bool is_edge = batch->columns_count > 1;
    int64_t ids[3] = {0};

    for (uint32_t i = 0; i < batch->rows_count && st == OK; i++) {
        if (read_ids(batch, i, ids) && !is_avoided(load->topology, is_edge, ids[0]))
            st = is_edge ? adjacency_add_edge(ctx, load->whole, ids[0], ids[1], ids[2])
                         : adjacency_add_vertex(ctx, load->whole, ids[0]);
    }
    return st;
}

static Status load_whole(Topology *t)
{
    Status st = OK;
    Session *session = t->session;
    MemoryPool *pool = storage_pool(session_node(session)->storage);
    Scope *scope = scope_open(t->scope, "load");
    Adjacency *whole = adjacency_new(t->scope, pool, graph_memory(session));

    for (uint32_t i = 0; i < 2; i++) {
        NestedResult result = {.scope = scope, .sink = &(ExecSink){load_batch, &(Load){t, whole}}};
        TRY(graph_run(session, graph_query(scope, whole_query(t, scope, i)), NULL, 0, &result));
    }
    TRY(adjacency_finish(session_ctx(session), whole));
    if (!t->is_private)
        adjacency_cache_put(node_feature(session_node(session), &graph_feature), &t->key, whole,
                            memory_pool_share(pool));
    t->whole = whole;
done:
    scope_close(scope);
    return st;
}

typedef struct Exploration {
    Topology *topology;
    Adjacency *part;
    KeySet edges; /* an edge is read twice if both directions are followed */
} Exploration;

static Status explore_batch(void *arg, Ctx *ctx, const Batch *batch)
{
    Status st = OK;
    Exploration *e = arg;

    e->topology->budget -= batch->rows_count;
    for (uint32_t i = 0; i < batch->rows_count; i++) {
        int64_t ids[3] = {0};
        if (!read_ids(batch, i, ids) || key_set_find(&e->edges, ids[0]) != NO_VERTEX)
            continue;
        if (is_avoided(e->topology, true, ids[0]) || is_avoided(e->topology, false, ids[1]) ||
            is_avoided(e->topology, false, ids[2]))
            continue;
        TRY(key_set_add(ctx, e->part->scope, &e->edges, ids[0]));
        TRY(adjacency_add_vertex(ctx, e->part, ids[1]));
        TRY(adjacency_add_vertex(ctx, e->part, ids[2]));
        TRY(adjacency_add_edge(ctx, e->part, ids[0], ids[1], ids[2]));
    }
    return e->topology->budget > 0 ? OK : STATUS_ENOUGH;
done:
    return st;
}

/* Breadth first, with the part's vertices as the queue. It is complete if some budget is left. */
static Status explore(Topology *t, const Region *region, Adjacency *part)
{
    Status st = OK;
    Session *session = t->session;
    Exploration e = {t, part, .edges = {.count = 0}};
    NestedResult result = {.scope = scope_open(t->scope, "explore")};

    if (t->lookup == NULL) {
        t->lookup = graph_query(t->scope, cypher_lookup(t->scope, t->graph, false));
        for (uint32_t side = 0; side < 2; side++)
            t->steps[side] =
                graph_query(t->scope, cypher_edges_at(t->scope, t->graph, t->types, t->properties,
                                                      side == INCOMING));
    }
    TRY(graph_run(session, t->lookup, (Datum[]){graph_id(region->start)}, 1, &result));
    if (result.count && !is_avoided(t, false, region->start))
        TRY(adjacency_add_vertex(session_ctx(session), part, region->start));
    result.sink = &(ExecSink){explore_batch, &e};
    for (uint32_t at = 0, level_end = 1, depth = 0;
         at < part->vertices.count && depth < region->hops && t->budget > 0;) {
        for (uint32_t side = 0; side < 2; side++) {
            t->budget -= EXPLORED_QUERY_EDGES;
            if (region->follows[side])
                TRY(graph_run(session, t->steps[side],
                              (Datum[]){graph_id(key_set_at(&part->vertices, at))}, 1, &result));
        }
        scope_reset(result.scope);
        if (++at == level_end) {
            level_end = part->vertices.count;
            depth++;
        }
    }
    TRY(adjacency_finish(session_ctx(session), part));
done:
    scope_close(result.scope);
    return st;
}

Status topology_load(Topology *t, Scope *scope, const Region *region, Adjacency **out)
{
    Status st = OK;

    if (t->budget > 0) {
        *out = adjacency_new(scope, storage_pool(session_node(t->session)->storage),
                             graph_memory(t->session));
        TRY(explore(t, region, *out));
        if (t->budget > 0)
            return OK;
    }
    if (t->whole == NULL)
        TRY(load_whole(t));
    *out = adjacency_ref(t->whole, scope);
done:
    return st;
}
