// SPDX-License-Identifier: Apache-2.0
//
// cypher(graph, query [, parameters]) in FROM, and the visibility of the extension age.
// Called by the binder of range functions and by overload resolution.
#ifndef DBASPOT_SQL_BIND_GRAPH_BIND_CYPHER_H
#define DBASPOT_SQL_BIND_GRAPH_BIND_CYPHER_H

#include "sql/bind/query_int.h"

bool bind_is_cypher(Binder *b, const AstNode *function);
/* Compiles the query and binds the result as a subquery. */
Status bind_cypher(Binder *b, Level *level, const AstRangeFunction *ast, Plan **out);
/* True if `extension` is age and is not installed: users' functions then keep their names. */
bool bind_lacks_graphs(Binder *b, const char *extension);
/* True for the functions that install the extension, and so are visible without it. */
bool bind_installs_graphs(Binder *b, const char *extension, Str schema, Str name);

#endif
