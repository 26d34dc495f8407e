// SPDX-License-Identifier: Apache-2.0
//
// Joins that work row by row. A table is looked up through its indexes. Any other relation, such as
// the aggregate that unnesting makes of a subquery, is planned again as a probe. See join_order.h.
#include "sql/optimise/access.h"
#include "sql/optimise/index_match.h"
#include "sql/optimise/join_order.h"
#include "sql/optimise/paths/early.h"
#include "sql/optimise/paths/probe.h"
#include "sql/optimise/paths/steering.h"
#include "sql/plan/effects.h"

/* Too few estimated left rows make a probe far dearer than they make a hash join. So its cost
   counts more, and one run must be much cheaper than computing the whole relation. */
#define PROBE_RISK      2.0
#define PROBE_GAIN_MIN  10.0
#define SEMI_ROWS       4.0  /* read before the first match */
#define MISS_SHARE      0.25 /* of outer rows, which have no match at all */
/* A join that is expected to give a few rows often gives hundreds. Whole reads in a probe then cost
   about so many runs, since the executor goes on with a hash table (plan/fallback.h). */
#define DOUBTED_RUNS    16.0
#define LARGE_READ_COST 1000.0

/* A hash join whose keys have no more rows looks these up too (exec/index/join_keys.h). */
#define LISTED_ROWS 4096.0

#define LOOKUPS_KEPT_MAX 8 /* for each relation */

/* Whether an index serves these conditions of a join, and the cost of one search. */
typedef struct Lookup {
    struct Lookup *next;
    const Plan *scan;
    ExprList conditions;
    bool is_possible;
    double cost, rows;
    double doubt; /* see lookup_doubt */
} Lookup;

typedef struct Probe {
    struct Probe *next;
    ExprList conditions;
    Plan *plan; /* NULL: there is none */
} Probe;

static BlockRel *single_rel(const JoinGraph *g, const JoinNode *node)
{
    return (node->set & (node->set - 1)) || node->plan ? NULL
                                                       : &g->b->rels[__builtin_ctzll(node->set)];
}

static bool needs_one_match(JoinType op)
{
    return op == JOIN_SEMI || op == JOIN_ANTI || op == JOIN_MARK;
}

/* The conditions of joining one relation to a set. Equalities name its column first. */
static ExprList join_conditions(const JoinGraph *g, RelMask left, RelMask right)
{
    Block *b = g->b;
    const BlockRel *rel = &b->rels[__builtin_ctzll(right)];
    ExprList out = {0};

    if (rel->op != JOIN_INNER)
        return rel->conds;
    for (uint32_t i = 0; i < b->classes.count; i++) {
        const EqualClass *class = &b->classes.data[i];
        const ClassMember *outer = class_member_in(class, left),
                          *inner = class_member_in(class, right);
        if (outer && inner)
            array_push(b->o->scope, &out, class_equality(b, class, inner->column, outer->column));
    }
    for (uint32_t i = 0; i < b->conds.count; i++) {
        RelMask mask = b->conds.data[i].mask;
        if ((mask & ~(left | right)) == 0 && (mask & left) && (mask & right))
            array_push(b->o->scope, &out, b->conds.data[i].expr);
    }
    return out;
}

// --- index joins ---

/* The path's conjuncts are the scan's filters, then the conditions. False if it uses none of these.
 */
static bool find_path(Optimiser *o, const Plan *scan, const ExprList *conditions, AccessPath *out)
{
    ExprList all = {0};
    bool uses_outer = false;

    if (scan->kind != PLAN_SCAN || scan->scan.method != SCAN_METHOD_NONE)
        return false;
    list_append(o->scope, &all, &scan->scan.filters);
    list_append(o->scope, &all, conditions);
    access_choose(o, scan, &all, out);
    for (uint32_t i = scan->scan.filters.count; i < all.count; i++)
        uses_outer |= out->served[i];
    return uses_outer;
}

/* On top of COST_COLUMNAR_LOOKUP, since a join's many look-ups go all over the table. */
#define COST_COLUMNAR_JUMP 6.0
/* Of decoding a page of keys, and one of a column, for a single row. */
#define COST_KEY_PAGE      40.0
#define COST_PAGE          5.0

double lookup_jump_cost(Optimiser *o, const Plan *scan)
{
    const TableSize *size = table_size(o, scan->scan.table);

    return size->columnar *
           (COST_COLUMNAR_JUMP + size->paged * (COST_KEY_PAGE + scan->columns_count * COST_PAGE));
}

/* In a copy of the scan, which other orders of the joins may still need. */
static void use_index(Optimiser *o, Plan *join)
{
    Plan *scan = plan_copy(o, join->children[1]);
    ExprList filters = scan->scan.filters;
    AccessPath path;
    bool found = find_path(o, scan, &join->join.conditions, &path);

    if (!optimiser_expect(o, found, "the index of an index join cannot be used"))
        return;
    for (uint32_t i = 0; i < join->join.conditions.count; i++) {
        if (!path.used[filters.count + i])
            array_push(o->scope, &join->join.residual, join->join.conditions.data[i]);
    }
    access_apply(o, scan, &filters, &path);
    scan->rows_estimate = path.rows;
    join->children[1] = scan;
}

// --- probes ---

static bool are_same(const ExprList *a, const ExprList *b)
{
    bool same = a->count == b->count;

    for (uint32_t i = 0; same && i < a->count; i++)
        same = expr_equal(a->data[i], b->data[i]);
    return same;
}

/* Whether it is a join that works row by row, on left rows that no outer value narrows. */
static bool repeats_for_all_rows(Optimiser *o, const Plan *plan)
{
    ColumnList outer = {0};

    if (plan->kind != PLAN_JOIN || (!plan->join.dependent && plan->join.method != JOIN_INDEX))
        return false;
    plan_outer_columns(o->scope, plan->children[0], &outer);
    return outer.count == 0;
}

/* A probe that finds nothing starts each of its scans, and reads those to their end that no outer
   value narrows. */
static double miss_cost(Optimiser *o, const Plan *plan)
{
    if (plan == NULL || plan->kind == PLAN_LIMIT)
        return 0;
    if (plan->kind == PLAN_CTE_REF)
        return plan->cost;
    if (plan->kind != PLAN_SCAN) {
        double left = miss_cost(o, plan->children[0]), right = miss_cost(o, plan->children[1]);
        if (repeats_for_all_rows(o, plan))
            right = MAX(right, COST_LOOKUP) * MAX(plan->children[0]->rows_estimate, 1);
        return plan->kind == PLAN_SETOP && plan->setop.picks_one ? MAX(left, right) : left + right;
    }
    return access_reads_all(o, plan) ? plan->cost : COST_LOOKUP;
}

/* Of the large tables and common table expressions that each run reads whole. */
static double whole_reads_cost(Optimiser *o, const Plan *plan)
{
    if (plan == NULL)
        return 0;
    if (plan->kind != PLAN_SCAN && plan->kind != PLAN_CTE_REF)
        return whole_reads_cost(o, plan->children[0]) + whole_reads_cost(o, plan->children[1]);
    bool is_whole =
        plan->cost > LARGE_READ_COST &&
        (plan->kind == PLAN_CTE_REF || (!plan->scan.guard && access_reads_all(o, plan)));
    return is_whole ? plan->cost : 0;
}

static Plan *find_probe(Optimiser *o, BlockRel *rel, const ExprList *conditions)
{
    ExprList all = {0};

    for (const Probe *probe = rel->probes; probe; probe = probe->next) {
        if (are_same(&probe->conditions, conditions))
            return probe->plan;
    }
    Probe *probe = scope_new(o->scope, Probe);
    *probe = (Probe){.next = rel->probes, .conditions = *conditions};
    rel->probes = probe;
    /* A scan's only condition meets the same pairs of rows as in a join, after the filters. */
    bool is_alone = conditions->count == 1 && rel->plan->kind == PLAN_SCAN;
    for (uint32_t i = 0; !is_alone && i < conditions->count; i++) {
        if (expr_is_partial(conditions->data[i]))
            return NULL;
    }
    list_append(o->scope, &all, &rel->local);
    list_append(o->scope, &all, conditions);
    Plan *logical = plan_filter(o->scope, rel->logical, &all);
    if (probe_is_possible(logical))
        probe->plan = probe_plan(
            o, needs_one_match(rel->op) ? early_first_row(o, logical) : logical, &(ExprList){0});
    if (probe->plan && probe->plan->kind == PLAN_LIMIT && needs_one_match(rel->op))
        probe->plan->cost =
            MAX(probe->plan->cost, MISS_SHARE * miss_cost(o, probe->plan->children[0]));
    else if (probe->plan && conditions->count)
        probe->plan = early_search_extremes(o, probe->plan, rel->plan, conditions);
    return probe->plan;
}

/* Under a policy, the looked-up value may be common among the rows of other tenants. An index join
   would read all its entries, whereas a hash join turns to the tenant's rows. Returns the factor by
   which the search may be dearer, or 1 unless a hash join is as good for other values. */
static double lookup_doubt(Optimiser *o, const Plan *scan, const AccessPath *path)
{
    const Table *table = scan->scan.table;
    bool has_equality = false;

    if (!scan->scan.is_protected || path->method != SCAN_INDEX || path->unique ||
        path->bounds.equal_count != 1 || path->index->predicate_sql.len ||
        relation_is_sharded(table->relation_id))
        return 1;
    for (uint32_t i = 0; i < scan->scan.filters.count; i++)
        has_equality |= predicate_compare(scan->scan.filters.data[i]) == COMPARE_EQ;
    const KeyColumn *column = key_part_column(table, path->index, 0);
    Oid type = column->type.oid;
    bool is_listed =
        (type == OID_INT4 || type == OID_INT8 || type == OID_TEXT || type == OID_UUID) &&
        path->bounds.equal[0]->type.oid == type && !key_column_collation(column);

    return has_equality && is_listed ? access_hidden_skew(o, scan, path) : 1;
}

/* Many sets of relations join a table by the same conditions. */
static Lookup find_lookup(Optimiser *o, BlockRel *rel, const ExprList *conditions)
{
    uint32_t count = 0;
    AccessPath path;

    if (rel->plan->kind != PLAN_SCAN || rel->plan->scan.method != SCAN_METHOD_NONE)
        return (Lookup){0};
    for (const Lookup *known = rel->lookups; known; known = known->next, count++) {
        if (known->scan == rel->plan && are_same(&known->conditions, conditions))
            return *known;
    }
    Lookup found = {.next = rel->lookups, .scan = rel->plan, .conditions = *conditions};
    found.is_possible = find_path(o, rel->plan, conditions, &path);
    if (found.is_possible) {
        found.cost = path.cost;
        found.rows = path.rows;
        found.doubt = lookup_doubt(o, rel->plan, &path);
    }
    if (count < LOOKUPS_KEPT_MAX) {
        rel->lookups = scope_new(o->scope, Lookup);
        *rel->lookups = found;
    }
    return found;
}

static bool is_disabled(const JoinGraph *g, const JoinNode *left, const JoinNode *right)
{
    uint32_t disabled = steering_disabled_joins(g->b, left->set | right->set);

    return (disabled & PLANNER_NESTED_LOOP) && graph_has_equality(g, left, right);
}

void lookup_offer(const JoinGraph *g, const JoinNode *left, const JoinNode *right, JoinNode *best)
{
    Optimiser *o = g->b->o;
    BlockRel *rel = single_rel(g, right);
    JoinNode node = {.left = left, .right = right, .method = JOIN_INDEX};

    if (rel == NULL || rel->op == JOIN_ANTI_NULL || is_disabled(g, left, right) ||
        (rel->op == JOIN_MARK && !idset_has(&o->two_valued, rel->mark)) ||
        left->cost + left->rows * COST_LOOKUP >= best->cost)
        return;
    ExprList conditions = join_conditions(g, left->set, right->set);
    Lookup lookup = find_lookup(o, rel, &conditions);
    if (lookup.is_possible) {
        double share = needs_one_match(rel->op) ? MIN(SEMI_ROWS / MAX(rel->matches, 1), 1) : 1;
        if (best->left && best->method == JOIN_HASH && left->rows * lookup.rows <= LISTED_ROWS)
            share *= lookup.doubt;
        node.cost = left->cost + left->rows * (MAX(lookup.cost * share, COST_LOOKUP) +
                                               lookup_jump_cost(o, rel->plan));
        graph_offer(best, node);
        return;
    }
    bool is_scan = rel->plan->kind == PLAN_SCAN;
    bool has_terms = is_scan && index_serves_join(o, rel->plan, &conditions);
    /* Without a rival, as when the order must be kept, any probe will do. */
    double cost_max =
        best->left && !has_terms && !paths_are_forced(o) ? rel->cost / PROBE_GAIN_MIN : best->cost;
    if (rel->logical == NULL || (best->left && is_scan && !has_terms) ||
        cost_max < COST_NESTED_RUN || best->cost < probe_planning_cost(rel->logical) ||
        left->cost + left->rows * COST_NESTED_RUN * PROBE_RISK >= best->cost)
        return;
    node.method = JOIN_NESTED_LOOP;
    node.probe = find_probe(o, rel, &conditions);
    if (node.probe == NULL)
        return;
    /* Searches that take too long, alone or together, give way to computing the whole relation
       once. So they need no margin for wrong estimates. */
    bool is_bounded = node.probe->kind == PLAN_SETOP && node.probe->setop.op == SETOP_ATTEMPT;
    if (!is_bounded && probe_cost(node.probe) > cost_max)
        return;
    double each = probe_cost_in_join(g, left, node.probe);
    node.cost = left->cost + left->rows * (is_bounded ? each : each * PROBE_RISK);
    if (!is_bounded && best->left && left->left && left->rows < DOUBTED_RUNS &&
        !paths_are_forced(o))
        node.cost += (DOUBTED_RUNS - left->rows) * whole_reads_cost(o, node.probe);
    graph_offer(best, node);
}

// --- semijoins from the right ---

static bool is_integer(Oid type)
{
    return type == OID_INT2 || type == OID_INT4 || type == OID_INT8;
}

/* The right side's columns, if the conditions are equalities that each left row satisfies with at
   most one combination of their values. */
static bool semi_columns(Optimiser *o, const BlockRel *semi, IdSet *out)
{
    IdSet own = idset_of_plan(o->scope, semi->plan);
    Expr *inner, *outer;

    for (uint32_t i = 0; i < semi->conds.count; i++) {
        if (!condition_separates(o, semi->conds.data[i], &own, &inner, &outer) ||
            inner->kind != EXPR_COLUMN || expr_is_volatile(outer))
            return false;
        Oid a = inner->type.oid, b = outer->type.oid;
        if (a != b && !(is_integer(a) && is_integer(b)) && !(a == OID_TEXT && b == OID_VARCHAR) &&
            !(a == OID_VARCHAR && b == OID_TEXT))
            return false;
        idset_add(o->scope, out, inner->column.id);
    }
    return true;
}

void lookup_offer_reversed(const JoinGraph *g, const JoinNode *left, const JoinNode *right,
                           JoinNode *best)
{
    Optimiser *o = g->b->o;
    BlockRel *table = single_rel(g, left), *semi = single_rel(g, right);
    JoinNode node = {.left = left, .right = right, .method = JOIN_INDEX, .reversed = true};
    AccessPath path;

    if (is_disabled(g, left, right))
        return;
    if (table == NULL || semi == NULL || right->cost + right->rows * COST_LOOKUP >= best->cost ||
        !semi_columns(o, semi, &(IdSet){0}))
        return;
    double each;
    if (find_path(o, table->plan, &semi->conds, &path)) {
        each = path.cost + lookup_jump_cost(o, table->plan);
    } else {
        if (semi->conds.count == 0 || table->logical == NULL || table->plan->kind == PLAN_SCAN ||
            (left->set & g->paced) ||
            (!paths_are_forced(o) &&
             probe_planning_cost(table->logical) + right->rows * COST_NESTED_RUN * PROBE_RISK >=
                 table->cost))
            return;
        node.method = JOIN_NESTED_LOOP;
        node.probe = find_probe(o, table, &semi->conds);
        if (node.probe == NULL ||
            (!paths_are_forced(o) && probe_cost(node.probe) * PROBE_GAIN_MIN > table->cost))
            return;
        each = probe_cost(node.probe) * PROBE_RISK;
    }
    node.cost = right->cost + right->rows * (COST_GROUP_ROW + each);
    graph_offer(best, node);
}

static void reverse(Optimiser *o, const BlockRel *semi, Plan *join)
{
    IdSet columns = {0};

    semi_columns(o, semi, &columns);
    join->children[1] = join->children[0];
    join->children[0] =
        plan_over(o->scope, PLAN_DISTINCT, plan_narrow(o->scope, semi->plan, &columns));
    join->join.type = JOIN_INNER;
}

void lookup_plan(const JoinGraph *g, const JoinNode *node, Plan *join)
{
    if (node->reversed)
        reverse(g->b->o, single_rel(g, node->right), join);
    if (node->probe) {
        join->children[1] = node->probe;
        join->join.dependent = true;
        join->join.conditions = (ExprList){0};
        return;
    }
    if (!node->reversed && join->join.type == JOIN_INNER)
        join->join.conditions = join_conditions(g, node->left->set, node->right->set);
    use_index(g->b->o, join);
    join->children[1]->scan.is_ordered = node->keeps_order;
}
