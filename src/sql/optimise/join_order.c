// SPDX-License-Identifier: Apache-2.0
//
// The order of joins: dynamic programming over connected subsets of up to a dozen relations (bushy
// trees; what DPccp and DPhyp enumerate). Beyond, the relations are put in a row, in several ways,
// and the best tree over neighbours is found for each (linearised dynamic programming, after
// Neumann and Radke): first as greedy operator ordering (GOO) has them, then as they follow from
// each relation when the next one is always that which leaves the fewest rows. Cross products are
// considered only if there is no other way. Ties keep what was found first, in the block's
// canonical order.
#include "sql/optimise/join_order.h"

#include <math.h>

#define ROW_PAIRS_MAX 30000 /* looked at, in all rows together */

/* A cancelled search finds no order. */
static bool is_cancelled(const JoinGraph *g)
{
    return ctx_check_cancel(g->b->o->ctx) != OK;
}

// --- dynamic programming -----------------------------------------------------------------------

static void try_pair(const JoinGraph *g, const JoinNode *a, const JoinNode *b, JoinNode *best)
{
    JoinNode node = {0};
    bool straight = graph_joinable(g, a, b), swapped = !straight && graph_joinable(g, b, a);

    if (!straight && !swapped)
        return;
    if (best->left == NULL)
        best->rows = graph_rows(g, a->set | b->set);
    node.rows = best->rows;
    graph_join(g, straight ? a : b, straight ? b : a, &node);
    if (best->left == NULL || node.cost < best->cost) {
        bool operand = best->operand;
        *best = node;
        best->operand = operand;
    }
}

/* nodes[set]; a set without a plan has set 0. */
static const JoinNode *order_exactly(const JoinGraph *g, Scope *scope)
{
    uint32_t count = g->b->rels_count;
    RelMask all = rel_bit(count) - 1;
    JoinNode *nodes = scope_new_array(scope, JoinNode, (size_t)1 << count);

    for (uint32_t i = 0; i < count; i++)
        graph_leaf(g, i, &nodes[rel_bit(i)]);
    for (RelMask set = 1; set <= all; set++) {
        if ((set & (set - 1)) == 0)
            continue;
        if (is_cancelled(g))
            return NULL;
        JoinNode *best = &nodes[set];
        RelMask lowest = set & -set, rest = set & ~lowest;
        /* `part` runs over the subsets of the rest; its complement holds the lowest relation. */
        for (RelMask part = rest; part; part = (part - 1) & rest) {
            const JoinNode *a = &nodes[set & ~part], *b = &nodes[part];
            if (a->set && b->set)
                try_pair(g, a, b, best);
        }
        if (best->left == NULL)
            best->set = 0;
    }
    return nodes[all].set ? &nodes[all] : NULL;
}

// --- greedy ------------------------------------------------------------------------------------

/* Joins the two that give the fewest rows, again and again. */
static const JoinNode *order_greedily(const JoinGraph *g, Scope *scope)
{
    const JoinNode *trees[BLOCK_RELATIONS_MAX];
    uint32_t count = g->b->rels_count;

    for (uint32_t i = 0; i < count; i++) {
        JoinNode *leaf = scope_new(scope, JoinNode);
        graph_leaf(g, i, leaf);
        trees[i] = leaf;
    }
    while (count > 1) {
        double fewest = INFINITY;
        uint32_t left = 0, right = 0;
        for (uint32_t i = 0; i < count; i++) {
            for (uint32_t j = 0; j < count; j++) {
                if (i == j || !graph_joinable(g, trees[i], trees[j]))
                    continue;
                double rows = graph_rows(g, trees[i]->set | trees[j]->set);
                if (rows < fewest) {
                    fewest = rows;
                    left = i;
                    right = j;
                }
            }
        }
        if (left == right || is_cancelled(g))
            return NULL;
        JoinNode *joined = scope_new(scope, JoinNode);
        joined->rows = fewest;
        graph_join(g, trees[left], trees[right], joined);
        trees[MIN(left, right)] = joined;
        trees[MAX(left, right)] = trees[--count];
    }
    return trees[0];
}

// --- in a row -----------------------------------------------------------------------------------

/* nodes[first * count + last]: the relations between two places of the row. */
static const JoinNode *order_row(const JoinGraph *g, Scope *scope, const uint32_t *row)
{
    uint32_t count = g->b->rels_count;
    JoinNode *nodes = scope_new_array(scope, JoinNode, (size_t)count * count);

    for (uint32_t i = 0; i < count; i++)
        graph_leaf(g, row[i], &nodes[i * count + i]);
    for (uint32_t length = 1; length < count; length++) {
        for (uint32_t first = 0; first + length < count; first++) {
            if (is_cancelled(g))
                return NULL;
            JoinNode *best = &nodes[first * count + first + length];
            for (uint32_t at = first; at < first + length; at++) {
                const JoinNode *a = &nodes[first * count + at];
                const JoinNode *b = &nodes[(at + 1) * count + first + length];
                if (a->set && b->set)
                    try_pair(g, a, b, best);
            }
        }
    }
    return nodes[count - 1].set ? &nodes[count - 1] : NULL;
}

static void leaves_of(const JoinNode *node, uint32_t *row, uint32_t *count)
{
    if (node->left == NULL) {
        row[(*count)++] = (uint32_t)__builtin_ctzll(node->set);
        return;
    }
    leaves_of(node->left, row, count);
    leaves_of(node->right, row, count);
}

/* The relations from `first` on, each time the one with which there are the fewest rows; false: one
   cannot be reached. */
static bool row_from(const JoinGraph *g, uint32_t first, uint32_t *row)
{
    JoinNode set, leaf;

    graph_leaf(g, first, &set);
    row[0] = first;
    for (uint32_t at = 1; at < g->b->rels_count; at++) {
        double fewest = INFINITY;
        for (uint32_t i = 0; i < g->b->rels_count; i++) {
            graph_leaf(g, i, &leaf);
            if ((set.set & leaf.set) || !graph_joinable(g, &set, &leaf))
                continue;
            double rows = graph_rows(g, set.set | leaf.set);
            if (rows < fewest) {
                fewest = rows;
                row[at] = i;
            }
        }
        if (isinf(fewest) || is_cancelled(g))
            return false;
        set.set |= rel_bit(row[at]);
    }
    return true;
}

static const JoinNode *copy_tree(Scope *scope, const JoinNode *node)
{
    JoinNode *copy = scope_new(scope, JoinNode);

    *copy = *node;
    if (node->left) {
        copy->left = copy_tree(scope, node->left);
        copy->right = copy_tree(scope, node->right);
    }
    return copy;
}

/* The better one of the best tree so far and the best over the row. */
static const JoinNode *better_of(const JoinGraph *g, Scope *scope, const JoinNode *best,
                                 const uint32_t *row)
{
    Scope *own = scope_open(scope, "row");
    const JoinNode *found = order_row(g, own, row);

    if (found && (best == NULL || found->cost < best->cost))
        best = copy_tree(scope, found);
    scope_close(own);
    return best;
}

static const JoinNode *order_rows(const JoinGraph *g, Scope *scope)
{
    uint32_t row[BLOCK_RELATIONS_MAX], count = 0;
    uint32_t rels = g->b->rels_count, rows_max = ROW_PAIRS_MAX / (rels * rels * rels / 6 + 1);
    const JoinNode *best = order_greedily(g, scope);

    if (best == NULL)
        return NULL;
    leaves_of(best, row, &count);
    best = better_of(g, scope, best, row);
    for (uint32_t first = 0; first < MIN(rels, rows_max); first++) {
        if (!(g->operators & rel_bit(first)) && row_from(g, first, row))
            best = better_of(g, scope, best, row);
    }
    return best;
}

/* Up to how many relations all orders are looked at: fewer, where almost any two can be joined. */
static uint32_t exact_max(const JoinGraph *g)
{
    uint32_t edges = 0;

    for (uint32_t i = 0; i < g->b->rels_count; i++)
        edges += (uint32_t)__builtin_popcountll(g->neighbours[i]);
    return g->cross || edges > 6 * g->b->rels_count ? BLOCK_DP_DENSE_MAX : BLOCK_DP_MAX;
}

static const JoinNode *choose_order(JoinGraph *g, Scope *scope)
{
    const JoinNode *best = NULL;

    for (int cross = 0; cross < 2 && best == NULL; cross++) {
        g->cross = cross;
        best = g->b->rels_count <= exact_max(g) ? order_exactly(g, scope) : order_rows(g, scope);
    }
    return best;
}

// --- the plan ----------------------------------------------------------------------------------

static void inner_conditions(const JoinGraph *g, const JoinNode *node, ExprList *out)
{
    Block *b = g->b;

    for (uint32_t i = 0; i < b->classes.count; i++) {
        const ClassMember *left = class_member_in(&b->classes.data[i], node->left->set);
        const ClassMember *right = class_member_in(&b->classes.data[i], node->right->set);
        if (left && right)
            array_push(b->o->scope, out,
                       class_equality(b, &b->classes.data[i], left->column, right->column));
    }
}

/* Conditions that see all they need for the first time. */
static void block_conditions(const JoinGraph *g, const JoinNode *node, ExprList *out)
{
    const Block *b = g->b;

    for (uint32_t i = 0; i < b->conds.count; i++) {
        RelMask mask = b->conds.data[i].mask;
        if ((mask & ~node->set) == 0 && (mask & ~node->left->set) && (mask & ~node->right->set))
            array_push(b->o->scope, out, b->conds.data[i].expr);
        else if ((mask & ~node->set) == 0 && node->right->operand &&
                 (mask & ~node->right->set) == 0)
            array_push(b->o->scope, out, b->conds.data[i].expr);
    }
}

Plan *graph_plan(const JoinGraph *g, const JoinNode *node)
{
    Optimiser *o = g->b->o;
    ExprList above = {0};

    if (node->plan)
        return node->plan;
    if (node->left == NULL)
        return g->b->rels[__builtin_ctzll(node->set)].plan;
    const BlockRel *rel =
        node->right->operand ? &g->b->rels[__builtin_ctzll(node->right->set)] : NULL;
    Plan *join = plan_new(o->scope, PLAN_JOIN, 0);
    join->join.type = rel ? rel->op : JOIN_INNER;
    join->join.mark = rel ? rel->mark : 0;
    join->join.method = node->method;
    join->join.build_left = node->build_left;
    join->join.keeps_order = node->keeps_order && node->method == JOIN_HASH;
    join->children[0] = graph_plan(g, node->left);
    join->children[1] = graph_plan(g, node->right);
    if (rel) {
        list_append(o->scope, &join->join.conditions, &rel->conds);
        block_conditions(g, node, &above);
    } else {
        inner_conditions(g, node, &join->join.conditions);
        block_conditions(g, node, &join->join.conditions);
    }
    if (node->method == JOIN_INDEX || node->probe)
        lookup_plan(g, node, join);
    join_set_columns(o, join);
    join->rows_estimate = node->rows;
    join->cost = node->cost;
    Plan *plan = plan_filter(o->scope, join, &above);
    if (node->reversed)
        plan = plan_shaped(o->scope, plan, join->children[1]->columns,
                           join->children[1]->columns_count);
    JoinChoice *choice = scope_new(o->scope, JoinChoice);
    *choice = (JoinChoice){g, node};
    u64map_put(o->joins, (uintptr_t)plan, choice);
    return plan;
}

Plan *graph_reshape(Optimiser *o, Plan *plan, const Plan *like)
{
    Plan *copy = scope_new(o->scope, Plan); /* unknown to Optimiser.joins */

    *copy = *plan;
    return plan_shaped(o->scope, copy, like->columns, like->columns_count);
}

Status block_join(Block *b, Plan **out)
{
    JoinGraph *graph = scope_new(b->o->scope, JoinGraph);

    graph_init(graph, b);
    const JoinNode *best = choose_order(graph, b->o->scope);
    if (is_cancelled(graph))
        return E_QUERY_CANCELED;
    if (best == NULL)
        return error_raise(b->o->ctx, E_INTERNAL, "no order for %u relations", b->rels_count);
    *out = graph_plan(graph, best);
    return OK;
}
