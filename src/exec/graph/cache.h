// SPDX-License-Identifier: Apache-2.0
//
// The adjacency structures that a node's statements share. An entry serves a reader if none of its
// tables changed between the two snapshots. Entries are reference-counted. Any thread.
#ifndef DBASPOT_EXEC_GRAPH_CACHE_H
#define DBASPOT_EXEC_GRAPH_CACHE_H

#include "exec/graph/adjacency.h"
#include "storage/relation.h"

typedef struct AdjacencyCache AdjacencyCache;

/* What a reader wants. */
typedef struct AdjacencyKey {
    Str name;             /* identifies the tables, their definitions and the filter */
    Timestamp changed_ts; /* the last commit that may have written one of the tables */
    Timestamp read_ts;
} AdjacencyKey;

AdjacencyCache *adjacency_cache_new(Scope *scope);
/* Before the memory pool is closed. NULL is allowed. */
void adjacency_cache_close(AdjacencyCache *cache);
/* NULL if there is none. The result stays valid until `scope` ends. */
Adjacency *adjacency_cache_get(AdjacencyCache *cache, Scope *scope, const AdjacencyKey *key);
/* Evicts the least recently used entries until all fit in bytes_max. */
void adjacency_cache_put(AdjacencyCache *cache, const AdjacencyKey *key, Adjacency *adjacency,
                         size_t bytes_max);

#endif
