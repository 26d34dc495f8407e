// SPDX-License-Identifier: Apache-2.0
//
// Joins in a wanted order and without start-up cost: one relation is read in that order, and the
// others are looked up row by row, the one that leaves the fewest rows first. A subquery that takes
// next to no time is hashed instead.
#include "sql/optimise/join_order.h"
#include "sql/optimise/paths/early.h"

#include <math.h>

/* Worth spending at the start, in case far more rows must be read than expected. */
#define COST_NEGLIGIBLE 100.0
#define SPARSE_RISK     20.0

/* A sort key on another relation may have an equal column in this one. */
static Goal goal_of_rel(const Block *b, const Goal *goal, uint32_t rel)
{
    SortKey *keys = scope_new_array(b->o->scope, SortKey, goal->keys_count + 1);
    Goal own = *goal;

    for (uint32_t i = 0; i < goal->keys_count; i++) {
        keys[i] = goal->keys[i];
        for (uint32_t c = 0; block_mask(b, keys[i].expr) != rel_bit(rel) && c < b->classes.count;
             c++) {
            const EqualClass *class = &b->classes.data[c];
            const ClassMember *member = class_member_in(class, rel_bit(rel));
            for (uint32_t m = 0; member && m < class->members.count; m++) {
                if (expr_is_column(keys[i].expr, class->members.data[m].column->column.id))
                    keys[i].expr = member->column;
            }
        }
    }
    own.keys = keys;
    return order_goal_within(b->o, &own, &b->rels[rel].columns);
}

/* Most values of its first key have no match, and those that have one may all come last. */
static bool is_sparse(const Block *b, const Goal *goal, uint32_t rel)
{
    for (uint32_t c = 0; goal->keys_count && c < b->classes.count; c++) {
        const EqualClass *class = &b->classes.data[c];
        const ClassMember *own = class_member_in(class, rel_bit(rel));
        if (own == NULL || !expr_equal(own->column, goal->keys[0].expr))
            continue;
        double values = expr_distinct(b->o, own->column, b->rels[rel].base_rows);
        for (uint32_t m = 0; m < class->members.count; m++) {
            const ClassMember *other = &class->members.data[m];
            if (2 * expr_distinct(b->o, other->column, b->rels[other->rel].base_rows) < values)
                return true;
        }
    }
    return false;
}

/* The share of the order that lies before any match, if its first key must be beyond a value of
   another relation: the first of N values lies about 1 / (N + 1) in. */
static double share_before_bound(const Block *b, const Goal *goal, uint32_t rel)
{
    double share = 0;

    for (uint32_t i = 0; goal->keys_count && i < b->conds.count; i++) {
        const Expr *cond = b->conds.data[i].expr;
        RelMask other = b->conds.data[i].mask & ~rel_bit(rel);
        CompareOp op = predicate_compare(cond);
        if (op == COMPARE_NONE || op == COMPARE_EQ || op == COMPARE_NE ||
            __builtin_popcountll(other) != 1)
            continue;
        bool is_less = op == COMPARE_LT || op == COMPARE_LE;
        if (expr_equal(cond->args[is_less != goal->keys[0].descending], goal->keys[0].expr))
            share = MAX(share, 1 / (b->rels[__builtin_ctzll(other)].rows + 1));
    }
    return share;
}

/* Joins that only test their left rows keep them in order. */
static void hash_if_small(const JoinGraph *g, const JoinNode *right, JoinNode *join)
{
    const BlockRel *rel = &g->b->rels[__builtin_ctzll(right->set)];
    double build = right->cost + right->rows * COST_BUILD_ROW;
    double cost = join->left->cost + build + join->left->rows * COST_PROBE_ROW;

    if (!right->operand || (rel->op != JOIN_MARK && rel->op != JOIN_SEMI && rel->op != JOIN_ANTI) ||
        (right->set & g->paced) || build > COST_NEGLIGIBLE || cost >= join->cost ||
        !graph_has_equality(g, join->left, right))
        return;
    graph_offer(join,
                (JoinNode){.cost = cost, .left = join->left, .right = right, .method = JOIN_HASH});
}

/* NULL if no other relation of `all` can be looked up. */
static JoinNode *extend(const JoinGraph *g, const JoinNode *left, RelMask all)
{
    JoinNode *best = NULL;

    for (RelMask rest = all & ~left->set; rest; rest &= rest - 1) {
        JoinNode *right = scope_new_array(g->b->o->scope, JoinNode, 2), *join = right + 1;
        graph_leaf(g, (uint32_t)__builtin_ctzll(rest), right);
        if (!graph_joinable(g, left, right))
            continue;
        *join = (JoinNode){.set = left->set | right->set, .cost = INFINITY};
        join->rows = graph_rows(g, join->set);
        if (best && join->rows >= best->rows)
            continue;
        lookup_offer(g, left, right, join);
        if (join->left == NULL)
            continue;
        hash_if_small(g, right, join);
        best = join;
    }
    return best;
}

Stream ordered_join(Optimiser *o, const Plan *plan, const Goal *goal)
{
    const JoinChoice *choice = u64map_get(o->joins, (uintptr_t)plan);
    const JoinGraph *g = choice->graph;
    RelMask all = choice->node->set;
    Stream best = {0};
    double least = INFINITY; /* its cost, times its risk */

    for (RelMask rest = all & ~g->operators; rest; rest &= rest - 1) {
        uint32_t rel = (uint32_t)__builtin_ctzll(rest);
        Goal own = goal_of_rel(g->b, goal, rel);
        own.may_merge = own.is_joined = true;
        own.share += share_before_bound(g->b, &own, rel);
        own.share = MIN(MAX(own.share, 1 / MAX(g->b->rels[rel].rows, 1)), 1);
        Stream stream = order_stream(o, g->b->rels[rel].plan, &own);
        double risk = stream.plan && is_sparse(g->b, &own, rel) ? SPARSE_RISK : 1;
        if (order_stream_cost(&stream) * risk >= least)
            continue;
        JoinNode *node = scope_new(o->scope, JoinNode);
        graph_leaf(g, rel, node);
        node->plan = stream.plan;
        node->cost = stream.plan->cost;
        while (node && node->set != all) {
            node = extend(g, node, all);
            if (node)
                node->keeps_order = goal->keys_count > 0;
        }
        stream.plan = node ? graph_plan(g, node) : NULL;
        if (order_stream_cost(&stream) * risk < least) {
            best = stream;
            least = order_stream_cost(&stream) * risk;
        }
    }
    if (best.plan)
        best.plan = graph_reshape(o, best.plan, plan);
    return best;
}
