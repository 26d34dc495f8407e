// SPDX-License-Identifier: Apache-2.0
//
// A graph's topology in compressed sparse row form, in both directions. Vertices and edges are
// numbered from 0. One thread builds it; after adjacency_finish it is immutable.
#ifndef DBASPOT_EXEC_GRAPH_ADJACENCY_H
#define DBASPOT_EXEC_GRAPH_ADJACENCY_H

#include "base/memory_pool.h"
#include "base/str.h"

#define NO_VERTEX UINT32_MAX

enum { OUTGOING, INCOMING };

/* The edges of vertex v are at first[v] .. first[v + 1] in `vertices` and `edges`. */
typedef struct Neighbours {
    uint32_t *first, *vertices, *edges;
} Neighbours;

/* Growing memory that is charged to a scope's budget. */
typedef struct Growing {
    Scope *scope;
    void *data;
    size_t bytes;
} Growing;

/* Makes room for `bytes` in all, keeping the contents. */
Status growing_reserve(Ctx *ctx, Scope *parent, Growing *memory, size_t bytes);

/* A hash set of 64-bit keys, which are numbered in the order of insertion. */
typedef struct KeySet {
    Growing keys, slots;
    uint32_t count, mask;
    uint32_t consecutive; /* so many of the first keys ascend by one, and have no slots */
} KeySet;

/* NO_VERTEX if it is absent. */
uint32_t key_set_find(const KeySet *set, int64_t key);
/* REQUIRES: it is absent. */
Status key_set_add(Ctx *ctx, Scope *scope, KeySet *set, int64_t key);

static inline int64_t key_set_at(const KeySet *set, uint32_t at)
{
    return ((const int64_t *)set->keys.data)[at];
}

/* key_set_at for each of `count` numbers. */
void key_set_gather(const KeySet *set, const uint32_t *at, uint32_t count, int64_t *out);

typedef struct Adjacency {
    Scope *scope;
    _Atomic uint32_t refs;
    KeySet vertices;
    uint32_t edges_count;
    Growing edge_ids;
    Growing ends; /* while it is built: start and end of each edge */
    Neighbours sides[2];
} Adjacency;

/* Its one reference belongs to `owner`. Building fails with 53200 beyond bytes_max. */
Adjacency *adjacency_new(Scope *owner, MemoryPool *pool, size_t bytes_max);
/* Adds a reference that belongs to `owner`. */
Adjacency *adjacency_ref(Adjacency *graph, Scope *owner);
void adjacency_unref(void *adjacency);
Status adjacency_add_vertex(Ctx *ctx, Adjacency *graph, int64_t id);
/* Ignores an edge unless both its vertices have been added. */
Status adjacency_add_edge(Ctx *ctx, Adjacency *graph, int64_t id, int64_t start, int64_t end);
Status adjacency_finish(Ctx *ctx, Adjacency *graph);

#endif
