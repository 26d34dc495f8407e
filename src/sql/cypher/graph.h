// SPDX-License-Identifier: Apache-2.0
//
// A graph is a schema with the view GRAPH_MARKER. A stored graph has two tables in it. A declared
// graph has one view for each label, whose first columns are _id_N and, for edges, _start_N and
// _end_N, where N numbers the table that the key belongs to. Its other columns are properties.
#ifndef DBASPOT_SQL_CYPHER_GRAPH_H
#define DBASPOT_SQL_CYPHER_GRAPH_H

#include "base/array.h"
#include "catalog/catalog.h"

#define GRAPH_EXTENSION  "age"
/* The custom settings in which age_prepare_cypher() leaves the arguments of cypher(NULL, NULL).
 * As settings, they follow a session between the nodes of a cluster. */
#define PREPARED_GRAPH   "age.prepared_graph"
#define PREPARED_CYPHER  "age.prepared_cypher"
#define GRAPH_MARKER     "_ag_graph_v1"
#define GRAPH_VERTICES   "_ag_label_vertex"
#define GRAPH_EDGES      "_ag_label_edge"
#define GRAPH_TABLES_MAX 1000

typedef struct GraphKey {
    Str column;
    uint32_t table; /* 0: the column holds the id itself */
    bool is_integer;
} GraphKey;

typedef struct GraphTable {
    const Object *relation;
    bool is_edge;
    GraphKey id, start, end;
    const Column *properties; /* of a view */
    uint32_t properties_count;
} GraphTable;

typedef struct Graph {
    const Schema *schema;
    Str functions; /* the name of the extension's schema */
    bool is_stored;
    ARRAY(GraphTable) tables;
} Graph;

/* 3F000 if there is no such graph, 42501 without USAGE. The result points into the catalog. */
Status graph_find(Ctx *ctx, Scope *scope, const Catalog *catalog, Oid role, Str name, Graph *out);

#endif
