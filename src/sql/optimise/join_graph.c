// SPDX-License-Identifier: Apache-2.0
//
// A block as a graph: which sets of relations can be joined, how many rows that gives and what it
// costs. The rows of a set are estimated of the set as a whole, so that they do not depend on how
// it is made: join_class.c tells what a class of equal columns does to them; several columns that
// two relations share are looked at together.
#include "sql/optimise/join_order.h"

#include "sql/optimise/paced.h"
#include "sql/optimise/paths/steering.h"

#include <float.h>
#include <math.h>

#define SPILL_ROWS        10000.0
#define COST_FILTERED_ROW 0.006
#define COST_PAIR         0.02 /* gathered, looked at, dropped */
/* A paced input is read whole only if that spares hashing so many rows. */
#define PACED_ROWS        1e6
#define ROWS_MAX          1e100L
#define SHARE_LEAST       1e-9
#define NEGLIGIBLE_SHARE  0.03
/* Nobody would test a mark that is always true. */
#define MARK_SHARE_MAX    0.5

static RelMask class_mask(const EqualClass *class)
{
    RelMask mask = 0;

    for (uint32_t i = 0; i < class->members.count; i++)
        mask |= rel_bit(class->members.data[i].rel);
    return mask;
}

static void connect(JoinGraph *g, RelMask mask)
{
    for (uint32_t i = 0; i < g->b->rels_count; i++) {
        if (mask & rel_bit(i))
            g->neighbours[i] |= mask & ~rel_bit(i);
    }
}

/* A column without statistics, such as one of several partitions, has more values the more rows. */
static double outer_distinct(const Block *b, const Expr *outer)
{
    double distinct = expr_distinct(b->o, outer, INFINITY);
    RelMask mask = outer->kind == EXPR_COLUMN ? block_mask(b, outer) : 0;

    return mask ? fmax(distinct, expr_distinct(b->o, outer, b->rels[__builtin_ctzll(mask)].rows))
                : distinct;
}

/* A policy's table of members may name the largest tenant. 0 for any other join. */
static double member_share(const Block *b, const BlockRel *rel, const Expr *outer)
{
    const ColumnOrigin *origin =
        outer->kind == EXPR_COLUMN ? column_origin(b->o, outer->column.id) : NULL;

    return rel->op == JOIN_SEMI && rel->conds.count == 1 && origin && origin->hidden_skew > 1
               ? tenant_share(origin)
               : 0;
}

static void count_matches(Block *b, BlockRel *rel)
{
    IdSet own = idset_of_plan(b->o->scope, rel->plan), matched = {0};
    double share = 1, passing = 1, least = 0;
    bool has_others = false;

    for (uint32_t i = 0; i < rel->conds.count; i++) {
        Expr *inner, *outer;
        if (!condition_separates(b->o, rel->conds.data[i], &own, &inner, &outer)) {
            passing *= selectivity_of(b->o, rel->conds.data[i]);
            has_others = true;
            continue;
        }
        share /= MAX(expr_distinct(b->o, inner, rel->rows), outer_distinct(b, outer));
        least = member_share(b, rel, outer);
        if (inner->kind == EXPR_COLUMN)
            idset_add(b->o->scope, &matched, inner->column.id);
    }
    double most = plan_is_unique(b->o, rel->plan, &matched) ? 1 : INFINITY;
    rel->matches = MIN(MAX(rel->rows * share * passing, least), most);
    rel->tested = has_others ? MIN(rel->rows * share, most) : 0;
}

/* The relation's columns in these classes are a key of a table, which holds what others refer to;
   a subquery may be unique in them and have few. */
static bool is_key(Block *b, uint32_t rel, uint64_t classes)
{
    IdSet columns = {0};

    if (b->rels[rel].plan->kind != PLAN_SCAN)
        return false;
    for (uint64_t left = classes; left; left &= left - 1) {
        const EqualClass *class = &b->classes.data[__builtin_ctzll(left)];
        const ClassMember *member = class_member_in(class, rel_bit(rel));
        idset_add(b->o->scope, &columns, member->column->column.id);
    }
    return plan_is_unique(b->o, b->rels[rel].plan, &columns);
}

/* The combinations of values that a relation has in these classes: at most one a row. */
static double combinations(const Block *b, uint32_t rel, uint64_t classes)
{
    double product = 1;

    for (uint64_t left = classes; left; left &= left - 1)
        product *= class_member_in(&b->classes.data[__builtin_ctzll(left)], rel_bit(rel))->distinct;
    return MIN(product, MAX(b->rels[rel].base_rows, 1));
}

/* Each row meets the key of its combination. Without a key the larger side is taken to have all
   combinations once, unless the columns are so skewed that even independent ones match more often.
 */
static void try_bond(JoinGraph *g, uint32_t i, uint32_t j)
{
    Block *b = g->b;
    JoinBond bond = {0};
    long double independent = 1;

    for (uint32_t c = 0; c < MIN(b->classes.count, 64); c++) {
        const EqualClass *class = &b->classes.data[c];
        if (!class_member_in(class, rel_bit(i)) || !class_member_in(class, rel_bit(j)))
            continue;
        bond.classes |= UINT64_C(1) << c;
        independent *= class_share(class, rel_bit(i) | rel_bit(j));
    }
    if ((bond.classes & (bond.classes - 1)) == 0)
        return;
    double of_i = combinations(b, i, bond.classes), of_j = combinations(b, j, bond.classes);
    bool key_i = is_key(b, i, bond.classes), key_j = is_key(b, j, bond.classes);
    bool first = key_i == key_j ? of_i > of_j : key_i;
    bond.tied = first ? i : j;
    bond.other = first ? j : i;
    bond.combinations = first ? of_i : of_j;
    bond.correction = (double)(1 / (bond.combinations * independent));
    if (key_i || key_j || bond.correction > 1)
        array_push(b->o->scope, &g->bonds, bond);
}

static void find_bonds(JoinGraph *g)
{
    for (uint32_t j = 0; j < g->b->rels_count && g->b->classes.count > 1; j++) {
        for (uint32_t i = 0; i < j; i++)
            try_bond(g, i, j);
    }
}

/* As selectivity_of, but a mark is true as often as its join has a match. */
static double share_with_marks(const Block *b, const Expr *cond)
{
    double missed = 1;

    if (cond->kind == EXPR_IS_BOOL && cond->test.test == IS_TRUE && !cond->test.negated)
        return share_with_marks(b, cond->args[0]);
    if (cond->kind == EXPR_OR || cond->kind == EXPR_AND) {
        double all = 1;
        for (uint32_t i = 0; i < cond->args_count; i++) {
            double share = share_with_marks(b, cond->args[i]);
            all *= share;
            missed *= 1 - share;
        }
        return cond->kind == EXPR_AND ? all : 1 - missed;
    }
    for (uint32_t i = 0; i < b->rels_count; i++) {
        if (b->rels[i].op == JOIN_MARK && expr_is_column(cond, b->rels[i].mark))
            return MIN(b->rels[i].matches, MARK_SHARE_MAX);
    }
    return selectivity_of(b->o, cond);
}

static void estimate_marks(Block *b)
{
    RelMask marks = 0;

    for (uint32_t i = 0; i < b->rels_count; i++)
        marks |= b->rels[i].op == JOIN_MARK ? rel_bit(i) : 0;
    for (uint32_t i = 0; i < b->conds.count; i++) {
        if (b->conds.data[i].mask & marks)
            b->conds.data[i].share = MAX(share_with_marks(b, b->conds.data[i].expr), SHARE_LEAST);
    }
}

void graph_init(JoinGraph *g, Block *b)
{
    *g = (JoinGraph){.b = b};
    for (uint32_t i = 0; i < b->classes.count; i++) {
        connect(g, class_mask(&b->classes.data[i]));
        class_describe(b, &b->classes.data[i]);
    }
    find_bonds(g);
    for (uint32_t i = 0; i < b->conds.count; i++) {
        if (__builtin_popcountll(b->conds.data[i].mask) == 2)
            connect(g, b->conds.data[i].mask);
    }
    for (uint32_t i = 0; i < b->rels_count; i++) {
        g->paced |= plan_is_paced(b->rels[i].plan) ? rel_bit(i) : 0;
        if (b->rels[i].op == JOIN_INNER)
            continue;
        g->operators |= rel_bit(i);
        count_matches(b, &b->rels[i]);
    }
    estimate_marks(b);
}

void graph_leaf(const JoinGraph *g, uint32_t rel, JoinNode *out)
{
    *out = (JoinNode){.set = rel_bit(rel),
                      .rows = MAX(g->b->rels[rel].rows, 1),
                      .cost = g->b->rels[rel].cost,
                      .operand = (g->operators & rel_bit(rel)) != 0};
}

// --- connections -------------------------------------------------------------------------------

static bool are_neighbours(const JoinGraph *g, RelMask left, RelMask right)
{
    for (RelMask rest = left; rest; rest &= rest - 1) {
        if (g->neighbours[__builtin_ctzll(rest)] & right)
            return true;
    }
    for (uint32_t i = 0; i < g->b->conds.count; i++) {
        RelMask mask = g->b->conds.data[i].mask;
        if ((mask & left) && (mask & right) && (mask & ~(left | right)) == 0)
            return true;
    }
    return false;
}

bool graph_joinable(const JoinGraph *g, const JoinNode *left, const JoinNode *right)
{
    if (left->operand)
        return false;
    if (right->operand) { /* OPT-5 */
        RelMask required = g->b->rels[__builtin_ctzll(right->set)].required;
        return (required & ~left->set) == 0;
    }
    return g->cross || are_neighbours(g, left->set, right->set);
}

// --- rows --------------------------------------------------------------------------------------

/* The set's strongest bond of each relation that has one. */
static uint32_t bonds_within(const JoinGraph *g, RelMask set, const JoinBond **out)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < g->bonds.count; i++) {
        const JoinBond *bond = &g->bonds.data[i];
        uint32_t at = 0;
        if (!(set & rel_bit(bond->tied)) || !(set & rel_bit(bond->other)))
            continue;
        while (at < count && out[at]->tied != bond->tied)
            at++;
        if (at == count || bond->correction > out[at]->correction)
            out[at] = bond;
        count = MAX(count, at + 1);
    }
    return count;
}

/* Of all combinations of the set's rows the share that is equal in all classes. What a bond ties
   meets the other relation by all their columns at once, and the rest through that. */
static long double equal_share(const JoinGraph *g, RelMask set)
{
    const JoinBond *bonds[BLOCK_RELATIONS_MAX];
    uint32_t count = g->bonds.count ? bonds_within(g, set, bonds) : 0;
    long double share = 1;

    for (uint32_t i = 0; i < g->b->classes.count; i++) {
        RelMask members = set;
        for (uint32_t j = 0; j < count && i < 64; j++) {
            if (bonds[j]->classes >> i & 1)
                members &= ~rel_bit(bonds[j]->tied);
        }
        share *= class_share(&g->b->classes.data[i], members);
    }
    for (uint32_t j = 0; j < count; j++)
        share /= bonds[j]->combinations;
    return share;
}

static double rows_after_operator(const BlockRel *rel, double left)
{
    double share = rel->matches / MAX(rel->rows, 1);

    return estimate_join_rows(rel->op, left, MAX(rel->rows, 1), share);
}

/* May be far below one row. */
static long double unrounded_rows(const JoinGraph *g, RelMask set)
{
    const Block *b = g->b;
    RelMask plain = set & ~g->operators;
    long double rows = 1; /* of many large tables they exceed a double */

    for (RelMask rest = plain; rest; rest &= rest - 1)
        rows *= MAX(b->rels[__builtin_ctzll(rest)].rows, 1);
    rows = MAX(rows * equal_share(g, plain), 1);
    for (RelMask rest = set & g->operators; rest; rest &= rest - 1)
        rows = rows_after_operator(&b->rels[__builtin_ctzll(rest)], (double)rows);
    for (uint32_t i = 0; i < b->conds.count; i++) {
        if ((b->conds.data[i].mask & ~set) == 0)
            rows *= b->conds.data[i].share;
    }
    return rows;
}

double graph_rows(const JoinGraph *g, RelMask set)
{
    long double rows = unrounded_rows(g, set);

    return (double)MIN(MAX(rows, 1), ROWS_MAX);
}

// --- costs -------------------------------------------------------------------------------------

static double cache_penalty(double build)
{
    return build > SPILL_ROWS ? log2(build / SPILL_ROWS) : 0;
}

static double build_cost(double rows)
{
    return rows * (COST_BUILD_ROW + cache_penalty(rows) * 0.01);
}

/* Of the side's rows, the share that a join filter tests in column files. */
static double filtered_share(const JoinGraph *g, const JoinNode *side)
{
    const Plan *plan = g->b->rels[__builtin_ctzll(side->set)].plan;

    return !side->left && !side->plan && plan->kind == PLAN_SCAN
               ? table_size(g->b->o, plan->scan.table)->columnar
               : 0;
}

/* Only rows with a match miss the cache. The others meet just the table's filter, if the join drops
   them; if it does not, `matched` is infinite. */
static double hash_cost(const JoinGraph *g, double build, const JoinNode *probe, double matched)
{
    double kept = MIN(probe->rows, matched);
    double each = COST_PROBE_ROW - filtered_share(g, probe) * (COST_PROBE_ROW - COST_FILTERED_ROW);

    return build_cost(build) + kept * (COST_PROBE_ROW + cache_penalty(build) * 0.006) +
           (probe->rows - kept) * each;
}

/* Of reading all rows of a side before the join gives any. */
static double collecting_penalty(const JoinGraph *g, const JoinNode *side)
{
    return side->set & g->paced ? build_cost(PACED_ROWS) : 0;
}

bool graph_has_equality(const JoinGraph *g, const JoinNode *left, const JoinNode *right)
{
    const Block *b = g->b;

    if (right->operand) {
        const BlockRel *rel = &b->rels[__builtin_ctzll(right->set)];
        for (uint32_t i = 0; i < rel->conds.count; i++) {
            Expr *inner, *outer;
            IdSet own = idset_of_plan(b->o->scope, rel->plan);
            if (condition_separates(b->o, rel->conds.data[i], &own, &inner, &outer))
                return true;
        }
        return false;
    }
    for (uint32_t i = 0; i < b->classes.count; i++) {
        if (class_member_in(&b->classes.data[i], left->set) &&
            class_member_in(&b->classes.data[i], right->set))
            return true;
    }
    for (uint32_t i = 0; i < b->conds.count; i++) {
        const BlockCond *cond = &b->conds.data[i];
        if ((cond->mask & left->set) == 0 || (cond->mask & right->set) == 0 ||
            (cond->mask & ~(left->set | right->set)) || predicate_compare(cond->expr) != COMPARE_EQ)
            continue;
        RelMask a = block_mask(b, cond->expr->args[0]), c = block_mask(b, cond->expr->args[1]);
        if (a && c && ((a & ~left->set) == 0 || (a & ~right->set) == 0) &&
            ((c & ~left->set) == 0 || (c & ~right->set) == 0) && !(a & c))
            return true;
    }
    return false;
}

/* Pairs with equal columns, before the other conditions over both sides drop some. */
static double pairs_met(const JoinGraph *g, const JoinNode *left, const JoinNode *right,
                        double rows)
{
    RelMask set = left->set | right->set;
    double share = 1;

    for (uint32_t i = 0; i < g->b->conds.count; i++) {
        const BlockCond *cond = &g->b->conds.data[i];
        if ((cond->mask & ~set) == 0 && (cond->mask & ~left->set) && (cond->mask & ~right->set) &&
            predicate_compare(cond->expr) != COMPARE_EQ)
            share *= MAX(cond->share, SHARE_LEAST);
    }
    /* An estimate that was rounded up to one row must not be multiplied. */
    if (rows <= 1 && share < 1)
        return (double)MAX(MIN(unrounded_rows(g, set), rows) / MAX(share, DBL_MIN), rows);
    return rows / MAX(share, DBL_MIN);
}

/* A semijoin or antijoin that probes with its left side stops at a row's first match. Mirrored, it
   tests all pairs with equal keys. */
static double mirroring_penalty(const JoinGraph *g, const JoinNode *left, const JoinNode *right)
{
    const BlockRel *rel = &g->b->rels[__builtin_ctzll(right->set)];

    if (!right->operand || rel->op == JOIN_LEFT || rel->matches <= 1)
        return 0;
    return left->rows * (rel->tested - rel->tested / rel->matches) * COST_PAIR;
}

void graph_offer(JoinNode *best, JoinNode node)
{
    if (best->left && node.cost >= best->cost)
        return;
    node.set = best->set;
    node.rows = best->rows;
    *best = node;
}

static void offer(JoinNode *best, const JoinNode *left, const JoinNode *right, JoinMethod method,
                  bool build_left, double cost)
{
    graph_offer(best, (JoinNode){.cost = cost,
                                 .left = left,
                                 .right = right,
                                 .method = method,
                                 .build_left = build_left});
}

/* Whether `side` is a filtered table that costs next to nothing beside `other`. Hashing it then
   risks little even if `other` gives few rows. If that gives many, its scans skip those without a
   match, which no other method lets them do. */
static bool is_cheap_filter(const JoinGraph *g, const JoinNode *side, const JoinNode *other)
{
    const BlockRel *rel = &g->b->rels[__builtin_ctzll(side->set)];

    return !side->left && !side->plan && rel->plan->kind == PLAN_SCAN &&
           rel->plan->scan.filters.count > 0 && !paths_are_forced(g->b->o) &&
           side->cost + build_cost(side->rows) <= other->cost * NEGLIGIBLE_SHARE;
}

static void offer_hash_joins(const JoinGraph *g, const JoinNode *left, const JoinNode *right,
                             double inputs_cost, JoinNode *out)
{
    const BlockRel *rel = &g->b->rels[__builtin_ctzll(right->set)];
    JoinType op = right->operand ? rel->op : JOIN_INNER;
    bool mirrored = op == JOIN_INNER || op == JOIN_LEFT || op == JOIN_SEMI || op == JOIN_ANTI;
    bool must_build_right = op == JOIN_INNER && is_cheap_filter(g, right, left);
    bool must_build_left = op == JOIN_INNER && is_cheap_filter(g, left, right);
    double pairs = pairs_met(g, left, right, out->rows);
    double left_matched = op == JOIN_INNER || op == JOIN_SEMI ? pairs : INFINITY;
    double right_matched = right->operand ? left->rows * MAX(rel->matches, rel->tested) : pairs;
    double both = inputs_cost + (pairs - out->rows) * COST_PAIR;

    if (!must_build_left)
        offer(out, left, right, JOIN_HASH, false,
              both + hash_cost(g, right->rows, left, left_matched) + collecting_penalty(g, right));
    if (mirrored && !must_build_right)
        offer(out, left, right, JOIN_HASH, true,
              both + hash_cost(g, left->rows, right, right_matched) + collecting_penalty(g, left) +
                  mirroring_penalty(g, left, right));
}

void graph_join(const JoinGraph *g, const JoinNode *left, const JoinNode *right, JoinNode *out)
{
    JoinType op = right->operand ? g->b->rels[__builtin_ctzll(right->set)].op : JOIN_INNER;
    double both = left->cost + right->cost;
    bool is_hashable = graph_has_equality(g, left, right);
    bool avoids_hash = steering_disabled_joins(g->b, left->set | right->set) & PLANNER_HASH_JOIN;
    bool is_inner_hash = is_hashable && op == JOIN_INNER && !avoids_hash;
    bool is_symmetric = !right->operand && !left->operand && op == JOIN_INNER;

    if (paths_are_forced(g->b->o))
        both += COST_FORCED * left->rows;
    g->b->o->statement->joins_tried++;
    out->cost = INFINITY;
    out->left = NULL;
    out->set = left->set | right->set;
    if (is_hashable) {
        offer_hash_joins(g, left, right, both + (avoids_hash ? COST_DISABLED : 0), out);
    } else {
        both += left->rows * right->rows * COST_NESTED_PAIR;
        offer(out, left, right, JOIN_NESTED_LOOP, false,
              both + right->rows * COST_BUILD_ROW + collecting_penalty(g, right));
        if (is_symmetric && (right->set & g->paced))
            offer(out, right, left, JOIN_NESTED_LOOP, false,
                  both + left->rows * COST_BUILD_ROW + collecting_penalty(g, left));
    }
    /* A cheap filter is never looked up, but its rows may look up those of the other side. */
    if (!(right->set & g->paced) && !(is_inner_hash && is_cheap_filter(g, right, left)))
        lookup_offer(g, left, right, out);
    if (is_symmetric && !(left->set & g->paced) &&
        !(is_inner_hash && is_cheap_filter(g, left, right)))
        lookup_offer(g, right, left, out);
    if (op == JOIN_SEMI)
        lookup_offer_reversed(g, left, right, out);
    out->cost += out->rows * COST_OUTPUT_ROW;
    if (steering_breaks_order(g->b, out->set))
        out->cost += COST_DISABLED;
}
