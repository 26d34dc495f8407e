// SPDX-License-Identifier: Apache-2.0
//
// What the files of this folder share. The session's thread.
// Its functions run inside the frame that graph_call opens, and raise errors in the session's Ctx.
#ifndef DBASPOT_GRAPH_GRAPH_INT_H
#define DBASPOT_GRAPH_GRAPH_INT_H

#include "exec/graph/adjacency.h"
#include "features/graph/graph.h"
#include "sql/cypher/compile.h"
#include "sql/sql.h"

#define DECLARATIONS "features/graph/graph.def"
#include "catalog/declare/prototypes.def"

/* graph.c */
/* The graph, valid until `scope` ends. */
Status graph_open(Session *session, Scope *scope, Str name, Graph *out);
/* An identifier as SQL text. */
const char *graph_quote(Scope *scope, Str name);
NestedQuery *graph_query(Scope *scope, const AstNode *ast);
Status graph_parse(Session *session, Scope *scope, const char *sql, NestedQuery **out);
Status graph_run(Session *session, NestedQuery *query, const Datum *args, uint32_t count,
                 NestedResult *result);
/* The work_mem of one operator. */
size_t graph_memory(Session *session);

static inline Datum graph_id(int64_t id)
{
    return (Datum){.type = sql_type(OID_INT8), .int64 = id};
}

/* An agtype argument or result, which may be NULL. */
static inline Str graph_value(const Datum *value)
{
    return value->is_null ? AG_NULL_VALUE : datum_str(value);
}

/* define.c. The variant makes a stored graph instead of a declared one, or adds edges instead of
   vertices. */
Status graph_create(Session *session, FuncCall *call, const Datum *arg, Datum *out);
Status graph_drop(Session *session, FuncCall *call, const Datum *arg, Datum *out);
Status graph_check_label(Session *session, FuncCall *call, const Datum *arg, Datum *out);
Status graph_add_table(Session *session, FuncCall *call, const Datum *arg, Datum *out);
/* read.c. A set function leaves its GraphRows in call->state. */
typedef struct GraphSession {
    struct GraphReader *readers;    /* of the active statements, innermost first */
    struct CheckedSources *checked; /* by topology.c, most recently used first */
} GraphSession;
/* Releases what the traversals of the innermost active statement hold. */
void graph_end_statement(const Session *session, GraphSession *state);
Status graph_traverse(Session *session, FuncCall *call, const Datum *arg, Datum *out);
Status graph_fetch_path(Session *session, FuncCall *call, const Datum *arg, Datum *out);
/* The labels of a stored graph's vertices or edges; NULL if the role may not read them. */
Status graph_labels(Session *session, FuncCall *call, const Datum *arg, Datum *out);
/* update.c */
Status graph_update(Session *session, FuncCall *call, const Datum *arg, Datum *out);

/* topology.c: the edges of some types and properties, as one statement sees them. */
typedef struct Topology Topology;
/* What a traversal can reach. */
typedef struct Region {
    int64_t start;
    bool follows[2];
    int64_t hops;
} Region;
/* `types` and `filter`, as cypher_traverse takes them, must live as long as `scope`. */
Status topology_open(Session *session, Scope *scope, const Graph *graph, Str types, Str filter,
                     Topology **out);
/* A structure that covers at least the region, and is valid until `scope` ends. */
Status topology_load(Topology *topology, Scope *scope, const Region *region, Adjacency **out);

/* write.c: applies an updating query's writes, and remembers what they did to entities. */
typedef struct GraphWriter GraphWriter;
GraphWriter *graph_writer_new(Session *session, Scope *scope, const Graph *graph, Datum parameters);
/* Appends the row as a list, with its entities as they are now. */
void graph_writer_encode(const GraphWriter *writer, const Str *row, uint32_t width, StrBuf *out);
/* Runs a query of the program, with `input` as $2. */
Status graph_writer_query(GraphWriter *writer, const AstNode *query, Str input,
                          NestedResult *result);
Status graph_writer_apply(GraphWriter *writer, const GraphStep *step, GraphWrites writes, Str *row);
/* Deletes the vertices of a DELETE, after the edges of all its rows. */
Status graph_writer_end_step(GraphWriter *writer);

#endif
