// SPDX-License-Identifier: Apache-2.0
//
// Builds the adjacency structure by a counting sort of the edges; see adjacency.h.
// Vertex ids are numbered through an open-addressing hash set. One thread.
#include "exec/graph/adjacency.h"

#include "base/hash.h"
#include "exec/tuple.h"

#include <stdatomic.h>

Status growing_reserve(Ctx *ctx, Scope *parent, Growing *memory, size_t bytes)
{
    if (bytes <= memory->bytes)
        return OK;
    Growing grown = {scope_open(parent, "growing"), NULL,
                     MAX(MAX(bytes, 256), memory->bytes + memory->bytes / 2)};
    Status st = scope_alloc_data(ctx, grown.scope, grown.bytes, &grown.data);

    if (st != OK) {
        scope_close(grown.scope);
        return st;
    }
    if (memory->bytes)
        memcpy(grown.data, memory->data, memory->bytes);
    scope_close(memory->scope);
    *memory = grown;
    return OK;
}

/* The slot that holds the key's number, or the empty one where it belongs. */
static uint32_t *find_slot(const KeySet *set, int64_t key)
{
    uint32_t *slots = set->slots.data, at = (uint32_t)hash_u64((uint64_t)key) & set->mask;

    while (slots[at] != NO_VERTEX && key_set_at(set, slots[at]) != key)
        at = (at + 1) & set->mask;
    return &slots[at];
}

uint32_t key_set_find(const KeySet *set, int64_t key)
{
    if (set->count == 0)
        return NO_VERTEX;
    /* Serial ids arrive in order, so most keys are found without hashing. */
    uint64_t guess = (uint64_t)key - (uint64_t)key_set_at(set, 0);
    if (guess < set->consecutive)
        return (uint32_t)guess;
    return *find_slot(set, key);
}

void key_set_gather(const KeySet *set, const uint32_t *at, uint32_t count, int64_t *out)
{
    const int64_t *keys = set->keys.data;
    uint32_t consecutive = set->consecutive;

    for (uint32_t i = 0; i < count; i++)
        out[i] = at[i] < consecutive ? (int64_t)((uint64_t)keys[0] + at[i]) : keys[at[i]];
}

Status key_set_add(Ctx *ctx, Scope *scope, KeySet *set, int64_t key)
{
    Status st = OK;

    if (set->count >= UINT32_MAX / 4)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "the graph has too many vertices to traverse");
    TRY(growing_reserve(ctx, scope, &set->keys, ((size_t)set->count + 1) * sizeof key));
    if (set->count >= set->mask / 2) {
        size_t slots = MAX(2 * ((size_t)set->mask + 1), 256);
        TRY(growing_reserve(ctx, scope, &set->slots, slots * sizeof(uint32_t)));
        memset(set->slots.data, 0xff, slots * sizeof(uint32_t));
        set->mask = (uint32_t)slots - 1;
        for (uint32_t i = set->consecutive; i < set->count; i++)
            *find_slot(set, key_set_at(set, i)) = i;
    }
    ((int64_t *)set->keys.data)[set->count] = key;
    if (set->consecutive == set->count &&
        (uint64_t)key - (uint64_t)key_set_at(set, 0) == set->count)
        set->consecutive++;
    else
        *find_slot(set, key) = set->count;
    set->count++;
done:
    return st;
}

Adjacency *adjacency_new(Scope *owner, MemoryPool *pool, size_t bytes_max)
{
    Scope *scope = scope_open(NULL, "adjacency");
    Adjacency *graph = scope_new(scope, Adjacency);

    scope_set_pool(scope, pool);
    scope_set_budget(scope, bytes_max);
    graph->scope = scope;
    graph->refs = 1;
    scope_defer(owner, adjacency_unref, graph);
    return graph;
}

Adjacency *adjacency_ref(Adjacency *graph, Scope *owner)
{
    atomic_fetch_add(&graph->refs, 1);
    scope_defer(owner, adjacency_unref, graph);
    return graph;
}

void adjacency_unref(void *adjacency)
{
    Adjacency *graph = adjacency;

    if (graph && atomic_fetch_sub(&graph->refs, 1) == 1)
        scope_close(graph->scope);
}

Status adjacency_add_vertex(Ctx *ctx, Adjacency *graph, int64_t id)
{
    return key_set_find(&graph->vertices, id) == NO_VERTEX
               ? key_set_add(ctx, graph->scope, &graph->vertices, id)
               : OK;
}

Status adjacency_add_edge(Ctx *ctx, Adjacency *graph, int64_t id, int64_t start, int64_t end)
{
    Status st = OK;
    uint32_t ends[2] = {key_set_find(&graph->vertices, start), key_set_find(&graph->vertices, end)};
    size_t at = graph->edges_count;

    if (ends[0] == NO_VERTEX || ends[1] == NO_VERTEX)
        return OK;
    if (at == UINT32_MAX - 1)
        FAIL(ctx, E_PROGRAM_LIMIT_EXCEEDED, "the graph has too many edges to traverse");
    TRY(growing_reserve(ctx, graph->scope, &graph->edge_ids, (at + 1) * sizeof id));
    TRY(growing_reserve(ctx, graph->scope, &graph->ends, (at + 1) * sizeof ends));
    ((int64_t *)graph->edge_ids.data)[at] = id;
    memcpy((uint32_t *)graph->ends.data + 2 * at, ends, sizeof ends);
    graph->edges_count++;
done:
    return st;
}

static Status sort_side(Ctx *ctx, Adjacency *graph, uint32_t side)
{
    Status st = OK;
    size_t vertices = graph->vertices.count, edges = graph->edges_count;
    const uint32_t *ends = graph->ends.data;
    uint64_t *memory; /* zeroed, and in huge pages like other memory that is read at random */

    TRY(hash_slots_alloc(ctx, graph->scope, vertices / 2 + 2 + edges, &memory));
    uint32_t *first = (uint32_t *)memory;
    Neighbours *to = &graph->sides[side];
    *to = (Neighbours){first, first + vertices + 2, first + vertices + 2 + edges};
    for (size_t e = 0; e < edges; e++)
        first[ends[2 * e + side] + 2]++;
    for (size_t v = 2; v < vertices + 2; v++)
        first[v] += first[v - 1];
    for (size_t e = 0; e < edges; e++) {
        uint32_t at = first[ends[2 * e + side] + 1]++;
        to->vertices[at] = ends[2 * e + !side];
        to->edges[at] = (uint32_t)e;
        if (e % 65536 == 0)
            TRY(ctx_check_cancel(ctx));
    }
done:
    return st;
}

Status adjacency_finish(Ctx *ctx, Adjacency *graph)
{
    Status st = OK;

    TRY(sort_side(ctx, graph, OUTGOING));
    TRY(sort_side(ctx, graph, INCOMING));
    scope_close(graph->ends.scope);
    graph->ends = (Growing){0};
done:
    return st;
}
