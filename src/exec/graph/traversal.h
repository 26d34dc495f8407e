// SPDX-License-Identifier: Apache-2.0
//
// Finds paths from one vertex of an adjacency structure, one at a time. No path repeats an edge.
// Memory is charged to the scope, and every loop checks for cancellation. One thread.
#ifndef DBASPOT_EXEC_GRAPH_TRAVERSAL_H
#define DBASPOT_EXEC_GRAPH_TRAVERSAL_H

#include "exec/graph/adjacency.h"

typedef enum TraversalKind {
    TRAVERSAL_TRAILS,       /* every path */
    TRAVERSAL_ENDS,         /* each end of such a path once, without steps */
    TRAVERSAL_ONE_SHORTEST, /* to each end; the start is an end only if `min` is 0 */
    TRAVERSAL_ALL_SHORTEST
} TraversalKind;

typedef struct TraversalSpec {
    const Adjacency *graph;
    TraversalKind kind;
    bool follows[2]; /* OUTGOING and INCOMING edges */
    bool wants_steps;
    int64_t min, max; /* edges in a path; only TRAVERSAL_TRAILS supports a `min` above 1 */
    uint32_t start;
    uint32_t target; /* NO_VERTEX: any */
} TraversalSpec;

typedef struct PathStep {
    uint32_t vertex;
    uint32_t edge; /* that leads to it */
} PathStep;

typedef struct FoundPath {
    uint32_t end; /* NO_VERTEX: there are no more */
    uint32_t length;
    const PathStep *steps; /* length + 1 of them if wanted, valid until the next call */
} FoundPath;

typedef struct Traversal Traversal;

Status traversal_open(Ctx *ctx, Scope *scope, const TraversalSpec *spec, Traversal **out);
Status traversal_next(Ctx *ctx, Traversal *traversal, FoundPath *out);
/* Takes up to `max` results at once, if they are ends that have all been found; else returns 0. */
uint32_t traversal_take_ends(Traversal *traversal, uint32_t max, const uint32_t **out);

#endif
