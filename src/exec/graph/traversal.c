// SPDX-License-Identifier: Apache-2.0
//
// Trails are enumerated depth first, with an explicit stack. Ends are found breadth first.
// A shortest path to a target is searched from both sides; all shortest paths are walked
// back along the levels of one breadth-first search. See traversal.h.
#include "exec/graph/traversal.h"

#include "types/vector.h"

#define NO_EDGE       UINT32_MAX
#define SCANNED_STEPS 32 /* a trail's first edges are searched, the later ones kept in a bitmap */
#define CHECK_EVERY   4096
#define PREFETCHED    8 /* vertices of the queue */

#define FEW_BITS     10
#define FEW_ENDS_MAX (1u << (FEW_BITS - 1))

/* The vertices that a search for ends has met. Clearing a bitmap of a large graph takes longer than
   a small search, so the first ones are in a hash table. */
typedef struct Seen {
    uint64_t *bitmap;
    uint32_t few[1 << FEW_BITS]; /* a vertex + 1, or 0; unused once there is a bitmap */
} Seen;

/* Iterates over a vertex's edges. */
typedef struct Cursor {
    uint32_t side, at;
} Cursor;

typedef struct Visit {
    uint32_t distance;
    uint32_t parent, edge; /* the visit before it, and the edge from there */
} Visit;

/* A breadth-first search. Vertices are numbered in the order of their visits. */
typedef struct Search {
    bool is_backward;
    KeySet vertices;
    Growing visits;
    uint32_t expanded; /* the vertices before this one */
    uint32_t depth;
    uint64_t frontier_edges;
} Search;

struct Traversal {
    TraversalSpec spec;
    Scope *scope;
    uint32_t work;
    Search forward, backward;
    uint32_t avoided; /* an edge that searches ignore */
    Growing ends;     /* TRAVERSAL_ENDS */
    uint32_t ends_count, next;
    Growing steps, cursors;
    uint32_t depth; /* steps on the stack */
    uint64_t *used_edges;
    bool has_path; /* `steps` holds the only result */
};

static Status tick(Ctx *ctx, Traversal *t)
{
    return ++t->work % CHECK_EVERY ? OK : ctx_check_cancel(ctx);
}

static Status new_bitmap(Ctx *ctx, Scope *scope, uint32_t bits, uint64_t **out)
{
    size_t bytes = ((size_t)bits / 64 + 1) * sizeof **out;
    void *memory;
    Status st = scope_alloc_data(ctx, scope, bytes, &memory);

    if (st == OK)
        *out = memset(memory, 0, bytes);
    return st;
}

static bool next_edge(const Traversal *t, bool is_backward, uint32_t from, Cursor *cursor,
                      PathStep *out)
{
    for (; cursor->side < 2; *cursor = (Cursor){cursor->side + 1, 0}) {
        const Neighbours *side = &t->spec.graph->sides[cursor->side];
        if (!t->spec.follows[cursor->side ^ is_backward])
            continue;
        while (side->first[from] + cursor->at < side->first[from + 1]) {
            uint32_t at = side->first[from] + cursor->at++;
            *out = (PathStep){side->vertices[at], side->edges[at]};
            /* A loop is on both sides, and counts once. */
            if (out->vertex != from || cursor->side == OUTGOING ||
                !t->spec.follows[OUTGOING ^ is_backward])
                return true;
        }
    }
    return false;
}

// --- breadth-first searches ---------------------------------------------------------------------

static Visit *visit_at(const Search *search, uint32_t at)
{
    return (Visit *)search->visits.data + at;
}

static Status add_visit(Ctx *ctx, Traversal *t, Search *search, uint32_t vertex, Visit visit)
{
    Status st = OK;

    TRY(growing_reserve(ctx, t->scope, &search->visits,
                        ((size_t)search->vertices.count + 1) * sizeof visit));
    *visit_at(search, search->vertices.count) = visit;
    TRY(key_set_add(ctx, t->scope, &search->vertices, vertex));
    for (uint32_t side = 0; side < 2; side++) {
        const uint32_t *first = t->spec.graph->sides[side].first;
        if (t->spec.follows[side ^ search->is_backward])
            search->frontier_edges += first[vertex + 1] - first[vertex];
    }
done:
    return st;
}

static Status begin_search(Ctx *ctx, Traversal *t, Search *search, uint32_t vertex)
{
    scope_close(search->vertices.slots.scope);
    *search = (Search){.is_backward = search == &t->backward,
                       .vertices.keys = search->vertices.keys,
                       .visits = search->visits};
    return add_visit(ctx, t, search, vertex, (Visit){0, NO_VERTEX, NO_EDGE});
}

static bool is_exhausted(const Search *search)
{
    return search->expanded == search->vertices.count;
}

/* Visits the next level. Stops early at a vertex that `other` has visited, and sets *met to it. */
static Status expand_level(Ctx *ctx, Traversal *t, Search *search, const Search *other,
                           uint32_t *met)
{
    Status st = OK;
    PathStep step;

    search->depth++;
    search->frontier_edges = 0;
    for (uint32_t end = search->vertices.count; search->expanded < end; search->expanded++) {
        uint32_t from = (uint32_t)key_set_at(&search->vertices, search->expanded);
        for (Cursor cursor = {0}; next_edge(t, search->is_backward, from, &cursor, &step);) {
            TRY(tick(ctx, t));
            if (step.edge == t->avoided ||
                key_set_find(&search->vertices, step.vertex) != NO_VERTEX)
                continue;
            TRY(add_visit(ctx, t, search, step.vertex,
                          (Visit){search->depth, search->expanded, step.edge}));
            if (other && key_set_find(&other->vertices, step.vertex) != NO_VERTEX) {
                *met = step.vertex;
                return OK;
            }
        }
    }
done:
    return st;
}

/* Visits whole levels, up to the spec's maximum or the level of `until`. */
static Status search_levels(Ctx *ctx, Traversal *t, Search *search, uint32_t from, uint32_t until)
{
    Status st = begin_search(ctx, t, search, from);

    while (st == OK && !is_exhausted(search) && search->depth < t->spec.max &&
           key_set_find(&search->vertices, until) == NO_VERTEX)
        st = expand_level(ctx, t, search, NULL, NULL);
    return st;
}

/* Expands the cheaper side until the two meet. *met is NO_VERTEX if no path is short enough. */
static Status meet(Ctx *ctx, Traversal *t, uint32_t from, uint32_t to, int64_t max, uint32_t *met)
{
    Status st = OK;
    Search *a = &t->forward, *b = &t->backward;

    TRY(begin_search(ctx, t, a, from));
    TRY(begin_search(ctx, t, b, to));
    *met = from == to ? from : NO_VERTEX;
    while (*met == NO_VERTEX && !is_exhausted(a) && !is_exhausted(b) &&
           (int64_t)a->depth + b->depth < max) {
        bool forward = a->frontier_edges <= b->frontier_edges;
        TRY(expand_level(ctx, t, forward ? a : b, forward ? b : a, met));
    }
done:
    return st;
}

static PathStep *step_at(const Traversal *t, uint32_t at)
{
    return (PathStep *)t->steps.data + at;
}

static Status reserve_steps(Ctx *ctx, Traversal *t, size_t count)
{
    Status st = growing_reserve(ctx, t->scope, &t->steps, count * sizeof(PathStep));

    return st == OK ? growing_reserve(ctx, t->scope, &t->cursors, count * sizeof(Cursor)) : st;
}

/* Writes the steps from the start to a visit of the forward search. */
static void trace_forward(Traversal *t, uint32_t at)
{
    for (const Visit *visit; at != NO_VERTEX; at = visit->parent) {
        visit = visit_at(&t->forward, at);
        *step_at(t, visit->distance) =
            (PathStep){(uint32_t)key_set_at(&t->forward.vertices, at), visit->edge};
    }
}

static Status find_one_path(Ctx *ctx, Traversal *t)
{
    Status st = OK;
    uint32_t met;

    TRY(meet(ctx, t, t->spec.start, t->spec.target, t->spec.max, &met));
    if (met == NO_VERTEX)
        return OK;
    uint32_t at = key_set_find(&t->forward.vertices, met),
             length = visit_at(&t->forward, at)->distance;
    const Visit *visit = visit_at(&t->backward, key_set_find(&t->backward.vertices, met));
    TRY(reserve_steps(ctx, t, (size_t)length + visit->distance + 1));
    trace_forward(t, at);
    for (; visit->distance; visit = visit_at(&t->backward, visit->parent))
        *step_at(t, ++length) =
            (PathStep){(uint32_t)key_set_at(&t->backward.vertices, visit->parent), visit->edge};
    t->depth = length;
    t->has_path = length >= t->spec.min;
done:
    return st;
}

// --- ends ---------------------------------------------------------------------------------------

/* Whether a path leads back to the start, by another edge than it left by. */
static Status has_cycle(Ctx *ctx, Traversal *t, bool *out)
{
    Status st = OK;
    uint32_t met = NO_VERTEX;
    PathStep first;

    for (Cursor cursor = {0}; met == NO_VERTEX && t->spec.max > 0 &&
                              next_edge(t, false, t->spec.start, &cursor, &first);) {
        t->avoided = first.edge;
        TRY(tick(ctx, t));
        TRY(meet(ctx, t, first.vertex, t->spec.start, t->spec.max - 1, &met));
    }
    *out = met != NO_VERTEX;
done:
    return st;
}

/* The queue's next vertices are known, so their two cache misses can overlap with this one's.
   GCC drops calls of a function that only prefetches, unless it is inlined first. */
static ALWAYS_INLINE void prefetch_neighbours(const Traversal *t, const Neighbours *side,
                                              uint32_t position)
{
    const uint32_t *queue = t->ends.data;

    if (position + 2 * PREFETCHED < t->ends_count)
        __builtin_prefetch(&side->first[queue[position + 2 * PREFETCHED]]);
    if (position + PREFETCHED < t->ends_count) {
        const uint32_t *first = &side->first[queue[position + PREFETCHED]];
        __builtin_prefetch(&side->vertices[first[0]]);
        __builtin_prefetch(&side->vertices[first[1]]);
    }
}

/* False if it was there already. REQUIRES: there is no bitmap. */
static bool add_to_few(Seen *seen, uint32_t vertex)
{
    uint32_t at = vertex * UINT32_C(0x9e3779b1) >> (32 - FEW_BITS);

    for (; seen->few[at]; at = (at + 1) % ARRAY_COUNT(seen->few)) {
        if (seen->few[at] == vertex + 1)
            return false;
    }
    seen->few[at] = vertex + 1;
    return true;
}

static Status change_to_bitmap(Ctx *ctx, Traversal *t, Seen *seen)
{
    Status st = new_bitmap(ctx, t->scope, t->spec.graph->vertices.count, &seen->bitmap);

    for (size_t i = 0; st == OK && i < ARRAY_COUNT(seen->few); i++) {
        if (seen->few[i])
            bitmap_set(seen->bitmap, seen->few[i] - 1);
    }
    return st;
}

/* Appends the unseen neighbours on one side of the vertex at `position` in the queue. */
static Status add_neighbours(Ctx *ctx, Traversal *t, const Neighbours *side, uint32_t position,
                             Seen *seen)
{
    uint32_t from = ((const uint32_t *)t->ends.data)[position];
    size_t count = t->ends_count, first = side->first[from], last = side->first[from + 1];
    size_t needed = (count + last - first + 1) * sizeof(uint32_t);
    Status st = needed > t->ends.bytes ? growing_reserve(ctx, t->scope, &t->ends, needed) : OK;
    uint32_t *ends = t->ends.data;

    if (st == OK && seen->bitmap == NULL && count + last - first > FEW_ENDS_MAX)
        st = change_to_bitmap(ctx, t, seen);
    if (st != OK)
        return st;
    prefetch_neighbours(t, side, position);
    uint64_t *bitmap = seen->bitmap;
    if (bitmap) {
        for (size_t at = first; at < last; at++) {
            uint32_t vertex = ends[count] = side->vertices[at];
            count += !bitmap_get(bitmap, vertex);
            bitmap_set(bitmap, vertex);
        }
    } else {
        for (size_t at = first; at < last; at++) {
            ends[count] = side->vertices[at];
            count += add_to_few(seen, ends[count]);
        }
    }
    t->ends_count = (uint32_t)count;
    return tick(ctx, t);
}

/* ends[0] is the start, which counts only if it is reached. */
static Status find_ends(Ctx *ctx, Traversal *t)
{
    Status st = OK;
    const TraversalSpec *spec = &t->spec;
    bool both_ways = spec->follows[OUTGOING] && spec->follows[INCOMING], has_start = spec->min <= 0;
    bool may_return = spec->kind == TRAVERSAL_ENDS && !has_start;
    Seen seen = {0};
    uint32_t at = 0;

    TRY(growing_reserve(ctx, t->scope, &t->ends, sizeof(uint32_t)));
    ((uint32_t *)t->ends.data)[t->ends_count++] = spec->start;
    /* In one direction, the search itself may find the start again. */
    if (!may_return || both_ways)
        add_to_few(&seen, spec->start);
    for (int64_t depth = 0; depth < spec->max && at < t->ends_count; depth++) {
        for (uint32_t end = t->ends_count; at < end; at++) {
            for (uint32_t side = 0; side < 2; side++) {
                if (spec->follows[side])
                    TRY(add_neighbours(ctx, t, &spec->graph->sides[side], at, &seen));
            }
        }
    }
    if (may_return && both_ways)
        TRY(has_cycle(ctx, t, &has_start));
    t->next = !has_start;
done:
    return st;
}

// --- enumeration --------------------------------------------------------------------------------

static Cursor *cursor_at(const Traversal *t, uint32_t at)
{
    return (Cursor *)t->cursors.data + at;
}

static bool may_extend(const Traversal *t, PathStep step)
{
    if (t->spec.target != NO_VERTEX) {
        uint32_t at = key_set_find(&t->backward.vertices, step.vertex);
        if (at == NO_VERTEX ||
            (int64_t)t->depth + visit_at(&t->backward, at)->distance > t->spec.max)
            return false;
    }
    for (uint32_t i = 1; i < MIN(t->depth, SCANNED_STEPS); i++) {
        if (step_at(t, i)->edge == step.edge)
            return false;
    }
    return t->used_edges == NULL || !bitmap_get(t->used_edges, step.edge);
}

static Status next_trail(Ctx *ctx, Traversal *t, FoundPath *out)
{
    Status st = OK;
    PathStep step = {t->spec.start, NO_EDGE};

    for (bool is_first = t->next == 0; is_first || t->depth; is_first = false) {
        TRY(tick(ctx, t));
        t->next = 1;
        if (!is_first &&
            (t->depth > t->spec.max || !next_edge(t, false, step_at(t, t->depth - 1)->vertex,
                                                  cursor_at(t, t->depth - 1), &step))) {
            if (--t->depth >= SCANNED_STEPS)
                bitmap_clear(t->used_edges, step_at(t, t->depth)->edge);
            continue;
        }
        if (!may_extend(t, step))
            continue;
        if (t->depth >= SCANNED_STEPS && t->used_edges == NULL)
            TRY(new_bitmap(ctx, t->scope, t->spec.graph->edges_count, &t->used_edges));
        if (t->depth >= SCANNED_STEPS)
            bitmap_set(t->used_edges, step.edge);
        TRY(reserve_steps(ctx, t, (size_t)t->depth + 1));
        *step_at(t, t->depth) = step;
        *cursor_at(t, t->depth) = (Cursor){0};
        if (t->depth++ >= t->spec.min &&
            (t->spec.target == NO_VERTEX || t->spec.target == step.vertex)) {
            *out = (FoundPath){step.vertex, t->depth - 1, t->steps.data};
            break;
        }
    }
done:
    return st;
}

/* Moves to the next visit of the forward search that is a wanted end. */
static bool next_end(Traversal *t)
{
    for (; t->next < t->forward.vertices.count; t->next++) {
        if (visit_at(&t->forward, t->next)->distance >= t->spec.min &&
            (t->spec.target == NO_VERTEX ||
             t->spec.target == key_set_at(&t->forward.vertices, t->next)))
            return true;
    }
    return false;
}

/* The stack grows from the end toward the start; `depth` counts its steps. */
static Status next_shortest(Ctx *ctx, Traversal *t, FoundPath *out)
{
    Status st = OK;
    PathStep step;

    while (t->depth || next_end(t)) {
        uint32_t length = visit_at(&t->forward, t->next)->distance, at = length + 1 - t->depth;
        TRY(tick(ctx, t));
        if (t->depth == 0) {
            trace_forward(t, t->next);
            *cursor_at(t, length) = (Cursor){0};
            t->depth = t->spec.kind == TRAVERSAL_ALL_SHORTEST;
        } else if (at == 0 ||
                   !next_edge(t, true, step_at(t, at)->vertex, cursor_at(t, at), &step)) {
            t->next += --t->depth == 0;
            continue;
        } else {
            uint32_t visit = key_set_find(&t->forward.vertices, step.vertex);
            if (visit == NO_VERTEX || visit_at(&t->forward, visit)->distance != at - 1)
                continue;
            step_at(t, at)->edge = step.edge;
            step_at(t, at - 1)->vertex = step.vertex;
            *cursor_at(t, at - 1) = (Cursor){0};
            t->depth++;
        }
        if (t->depth == 0 || t->depth == length + 1) {
            t->next += t->depth == 0;
            *out = (FoundPath){step_at(t, length)->vertex, length, t->steps.data};
            break;
        }
    }
done:
    return st;
}

Status traversal_open(Ctx *ctx, Scope *scope, const TraversalSpec *spec, Traversal **out)
{
    Status st = OK;
    Traversal *t = *out = scope_new(scope, Traversal);
    bool has_target = spec->target != NO_VERTEX;

    *t = (Traversal){.spec = *spec, .scope = scope, .avoided = NO_EDGE};
    if (spec->kind == TRAVERSAL_TRAILS)
        return has_target ? search_levels(ctx, t, &t->backward, spec->target, NO_VERTEX) : OK;
    if (spec->kind == TRAVERSAL_ALL_SHORTEST || (spec->wants_steps && !has_target)) {
        TRY(search_levels(ctx, t, &t->forward, spec->start, spec->target));
        return reserve_steps(ctx, t, (size_t)t->forward.depth + 1);
    }
    if (!has_target)
        return find_ends(ctx, t);
    TRY(find_one_path(ctx, t));
    if (spec->kind == TRAVERSAL_ENDS && !t->has_path && spec->start == spec->target)
        TRY(has_cycle(ctx, t, &t->has_path));
done:
    return st;
}

uint32_t traversal_take_ends(Traversal *t, uint32_t max, const uint32_t **out)
{
    uint32_t count = t->next < t->ends_count ? MIN(max, t->ends_count - t->next) : 0;

    *out = count ? (const uint32_t *)t->ends.data + t->next : NULL;
    t->next += count;
    return count;
}

Status traversal_next(Ctx *ctx, Traversal *t, FoundPath *out)
{
    const TraversalSpec *spec = &t->spec;

    *out = (FoundPath){.end = NO_VERTEX};
    if (t->ends_count) {
        const uint32_t *end;
        if (traversal_take_ends(t, 1, &end))
            out->end = *end;
        return OK;
    }
    if (spec->kind == TRAVERSAL_TRAILS)
        return next_trail(ctx, t, out);
    if (spec->kind == TRAVERSAL_ALL_SHORTEST || spec->target == NO_VERTEX)
        return next_shortest(ctx, t, out);
    if (t->has_path)
        *out = (FoundPath){spec->target, t->depth, t->steps.data};
    t->has_path = false;
    return OK;
}
