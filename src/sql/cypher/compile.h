// SPDX-License-Identifier: Apache-2.0
//
// Compiles Cypher to SQL syntax trees, which the binder then treats like any other query. A query
// that only reads becomes one SELECT. An updating query becomes a program of steps, which
// graph/ runs one after the other. Everything lies in the scope that is passed.
#ifndef DBASPOT_SQL_CYPHER_COMPILE_H
#define DBASPOT_SQL_CYPHER_COMPILE_H

#include "func/graph/cypher.h"
#include "sql/ast.h"
#include "sql/cypher/graph.h"
#include "sql/cypher/syntax.h"

/* One write for each row. Its queries get the parameters as $1 and the row, a list, as $2. */
typedef struct GraphWrite {
    ChangeKind kind;
    AstNode *target, *value;   /* queries of one value; may be NULL */
    Str constant;              /* the properties to create, if they need no query */
    Str key;                   /* a property's name, or the encoded labels or type */
    uint32_t slot, start, end; /* positions in the row: what is made, and an edge's vertices */
} GraphWrite;
typedef ARRAY(GraphWrite) GraphWrites;

typedef enum GraphStepKind { STEP_READ, STEP_WRITE, STEP_MERGE } GraphStepKind;

typedef struct GraphStep {
    GraphStepKind kind;
    uint32_t width; /* of the rows after it */
    /* Gives the new rows as lists. $2 is the list of all rows for STEP_READ, one row for MERGE. */
    AstNode *query;
    GraphWrites writes; /* of MERGE: if nothing matches */
    GraphWrites on_match;
} GraphStep;

typedef struct CompiledCypher {
    Names columns;   /* of RETURN */
    AstNode *select; /* NULL for an updating query. Its columns are of type agtype. */
    ARRAY(GraphStep) steps;
    bool calls_routines; /* SQL functions outside pg_catalog, by name */
} CompiledCypher;

/* `parameters` is an expression of type agtype; an updating query ignores it. */
Status cypher_compile(Ctx *ctx, Scope *scope, const Graph *graph, Str text, AstNode *parameters,
                      CompiledCypher *out);
/* SELECT id of all vertices. */
AstNode *cypher_vertex_ids(Scope *scope, const Graph *graph);
/* SELECT id, start, end of the edges that have one of the types (none: any) and the properties. */
AstNode *cypher_edge_ids(Scope *scope, const Graph *graph, Names types, Str properties);
/* The same for the edges that start, or end, at vertex $1, and whose other vertex exists. */
AstNode *cypher_edges_at(Scope *scope, const Graph *graph, Names types, Str properties,
                         bool at_end);
/* SELECT the vertex with id $1, or the edge with id $1 from $2 to $3. */
AstNode *cypher_lookup(Scope *scope, const Graph *graph, bool is_edge);

#endif
