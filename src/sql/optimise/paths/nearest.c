// SPDX-License-Identifier: Apache-2.0
//
// Follows the first key of each top-N sort down to a scan whose table has a vector index for it,
// or a geometric one. The sort stays, so the plan is right whether or not the executor uses the
// index. A scan that another index makes selective is left alone. See sql/plan/nearest.h.
#include "sql/optimise/paths/nearest.h"

#include "func/index/cells.h"
#include "sql/optimise/index_match.h"
#include "sql/optimise/paths/early.h"
#include "sql/optimise/paths/paths.h"
#include "sql/plan/nearest.h"
#include "types/contrib/cube.h"

#define IVFFLAT_LISTS_DEFAULT 100
#define COST_SEARCH           300.0
#define COST_DISTANCE         0.1 /* of a row in a top-N sort by the distance of points */
/* So few rows are cheaper to find through the indexes of the filters. */
#define SELECTIVE_ROWS        2000.0
/* A cut does not pay if fewer of the scan's rows get through the joins above it. */
#define JOINED_SHARE_MIN      0.01
#define CANDIDATES_PER_ROW    4.0
/* A sweep's reads of the index cost about as much as fetching so many rows. */
#define SWEEP_ROWS            20.0
/* A sweep and its scan both fetch a row, and later rounds fetch it again. */
#define FETCHES_PER_ROW       3.0

typedef struct Wanted {
    Expr *key; /* over the columns of the plan at hand */
    Expr *count;
    double rows;
    double input_rows; /* of the sort */
    bool has_ties;     /* further sort keys follow */
    bool is_cut;       /* a sort by this key alone will choose among the rows */
    bool is_exact;     /* no vector index will do */
    bool is_chosen;    /* the costs were compared before */
} Wanted;

static bool holds_cells(const Index *index, uint32_t column)
{
    const TermOps *terms = index_is_inverted(index) ? index_opclass(index, column)->terms : NULL;

    return terms == &cell_terms || terms == &spatial_terms;
}

static bool serves_distances(const Index *index)
{
    bool serves = index_methods[index->method].nearest;

    for (uint32_t i = 0; !serves && i < index->columns_count; i++)
        serves = holds_cells(index, i);
    return serves;
}

static bool has_distance_index(const Plan *plan)
{
    if (plan == NULL)
        return false;
    for (uint32_t i = 0; plan->kind == PLAN_SCAN && i < plan->scan.table->indexes_count; i++) {
        if (serves_distances(plan->scan.table->indexes[i]))
            return true;
    }
    return has_distance_index(plan->children[0]) || has_distance_index(plan->children[1]);
}

static Wanted wanted_below(Optimiser *o, Wanted wanted, const Plan *plan, int child)
{
    U64Map *map = u64map_new(o->scope);

    for (uint32_t i = 0; i < plan->columns_count; i++)
        u64map_put(map, plan->columns[i].id,
                   plan->kind == PLAN_PROJECT
                       ? plan->project.exprs.data[i]
                       : plan_column_expr(o->scope, &plan->children[child]->columns[i]));
    wanted.key = expr_substitute(o, wanted.key, map);
    return wanted;
}

/* The costs above a changed node fall with its own. */
static void pass_saving(Plan *plan, double saved)
{
    plan->cost = MAX(plan->cost - saved, COST_SEARCH);
}

// --- scans --------------------------------------------------------------------------------------

/* A value of the type earth is a cube as it is. */
static const Expr *as_indexed(const Expr *value)
{
    bool is_earth = value->kind == EXPR_CAST && value->args[0]->type.oid == OID_EARTH;

    return is_earth && value->type.oid == OID_CUBE ? value->args[0] : value;
}

/* The other side of the index's distance, if that is the key; else NULL. It goes by the operator's
   function, since the binder reuses an equal call from the select list as the sort key. */
static Expr *match_operand(Optimiser *o, const Plan *scan, const Index *index, uint32_t column,
                           const Expr *key)
{
    const OpClass *opclass = index_opclass(index, column);
    const char *name = holds_cells(index, column)
                           ? "<->"
                           : str_to_c(o->scope, str_trim(str_from(opclass->terms->operators)));
    Oid other = holds_cells(index, column) ? cell_target_type(opclass->type) : opclass->type;

    if (key->kind != EXPR_FUNC ||
        (key->func.info != operator_exact(name, opclass->type, other)->func &&
         key->func.info != operator_exact(name, other, opclass->type)->func))
        return NULL;
    const Expr *indexed = index_column_expr(o, scan, index, column);
    IdSet own = idset_of_plan(o->scope, scan);
    for (int side = 0; indexed && side < 2; side++) {
        Expr *operand = key->args[!side];
        if (index_exprs_match(as_indexed(key->args[side]), indexed) &&
            (other != OID_POINT || operand->type.oid == OID_POINT) &&
            !expr_uses(o, operand, &own) && !expr_is_volatile(operand))
            return operand;
    }
    return NULL;
}

static bool scan_may_search(const Optimiser *o, const Plan *plan)
{
    const ScanPlan *scan = &plan->scan;

    if (scan->terms || scan->is_ordered || scan->descending || plan_is_volatile(plan))
        return false;
    if (scan->method == SCAN_FULL)
        return !scan->branches.count || plan->rows_estimate > SELECTIVE_ROWS || paths_are_forced(o);
    return scan->method == SCAN_KEY_RANGE && !scan->unique_match && !scan->bounds.is_point &&
           !scan->branches.count;
}

/* Gives the scan a search by that column of the index. NULL if it does not serve the key. */
static NearestPlan *add_search(Optimiser *o, Plan *plan, const Index *index, uint32_t column,
                               Wanted wanted)
{
    ScanPlan *scan = &plan->scan;
    ExprList predicate = index->predicate_sql.len ? index_predicate(o, plan, index) : (ExprList){0};
    Expr *operand = match_operand(o, plan, index, column, wanted.key);

    if (!operand || !conjuncts_imply(&scan->filters, &predicate))
        return NULL;
    TermPlan *terms = scope_new(o->scope, TermPlan);
    *terms = (TermPlan){.index = index,
                        .column = column,
                        .operand = expr_copy(o->scope, operand),
                        .nearest = scope_new(o->scope, NearestPlan)};
    *terms->nearest = (NearestPlan){.wants_ties = wanted.has_ties,
                                    .is_forced = paths_are_forced(o),
                                    .count = expr_copy(o->scope, wanted.count),
                                    .distance = expr_copy(o->scope, wanted.key)};
    if (expr_has_subquery(operand)) /* the sort's key shows its plan */
        terms->nearest->distance = NULL;
    scan->terms = terms;
    scan->branches = (ScanBranches){0};
    return terms->nearest;
}

static bool use_vector_index(Optimiser *o, Plan *plan, const Index *index, Wanted wanted)
{
    AnnSpec spec;

    if (!vector_index_spec(o->scope, plan->scan.table, index, &spec))
        return false;
    NearestPlan *search = add_search(o, plan, index, 0, wanted);
    if (search == NULL)
        return false;
    search->spec = spec;
    if (index->method == METHOD_IVFFLAT)
        search->lists = vector_index_option(index->options, "lists", IVFFLAT_LISTS_DEFAULT);
    return true;
}

static double fetch_cost(Optimiser *o, const Plan *scan)
{
    double each = access_lookup_cost(o, scan);

    return relation_is_sharded(scan->scan.table->relation_id) ? each + 2 * COST_REMOTE_ROW : each;
}

/* A sweep fetches the rows in the circle around the wanted ones. */
static double sweep_cost(Optimiser *o, const Plan *plan, Wanted wanted)
{
    const Table *table = plan->scan.table;
    double circle = table_size(o, table)->rows * wanted.rows / MAX(plan->rows_estimate, 1);

    return (circle + SWEEP_ROWS) * fetch_cost(o, plan);
}

static bool sweep_pays(Optimiser *o, const Plan *plan, Wanted wanted)
{
    return sweep_cost(o, plan, wanted) < plan->cost + plan->rows_estimate * COST_DISTANCE;
}

static bool use_cell_index(Optimiser *o, Plan *plan, const Index *index, Wanted wanted)
{
    /* A cut drops some of the ties that further sort keys choose from. */
    if (plan->scan.method != SCAN_FULL || (wanted.is_cut && wanted.has_ties) ||
        !index_is_readable(index) ||
        !(wanted.is_chosen || paths_are_forced(o) || sweep_pays(o, plan, wanted)))
        return false;
    for (uint32_t i = 0; i < index->columns_count; i++) {
        NearestPlan *search = holds_cells(index, i) ? add_search(o, plan, index, i, wanted) : NULL;
        if (search) {
            search->point = index_column_expr(o, plan, index, i);
            return true;
        }
    }
    return false;
}

static bool use_index(Optimiser *o, Plan *plan, const Index *index, Wanted wanted)
{
    if (index_methods[index->method].nearest)
        return !wanted.is_exact && use_vector_index(o, plan, index, wanted);
    return serves_distances(index) && use_cell_index(o, plan, index, wanted);
}

/* Through nodes that drop no row. Returns whether some scan now searches; adds to *saved. */
static bool search_below(Optimiser *o, Plan *plan, Wanted wanted, double *saved)
{
    bool is_union = plan->kind == PLAN_SETOP && plan->setop.op == SETOP_UNION_ALL, found = false;
    double below = 0;

    if (plan->kind == PLAN_SCAN && scan_may_search(o, plan)) {
        for (uint32_t i = 0; !found && i < plan->scan.table->indexes_count; i++)
            found = use_index(o, plan, plan->scan.table->indexes[i], wanted);
        double cost = scan_sweep(&plan->scan) ? sweep_cost(o, plan, wanted) : COST_SEARCH;
        below = found ? plan->cost - cost : 0; /* a sweep saves more above the scan than in it */
    } else if (is_union || (plan->kind == PLAN_PROJECT && !plan_is_volatile(plan))) {
        for (int i = 0; i <= is_union; i++)
            found |= search_below(o, plan->children[i], wanted_below(o, wanted, plan, i), &below);
        below = found && !is_union ? plan->cost - plan->children[0]->cost : below;
    }
    if (found) {
        pass_saving(plan, below);
        plan->rows_estimate = MIN(plan->rows_estimate, wanted.rows * CANDIDATES_PER_ROW);
    }
    *saved += below;
    return found;
}

// --- below joins and filters --------------------------------------------------------------------

/* Whether each output row has one row of that child, whatever other rows the child has. */
static bool may_cut(const Plan *plan, int child)
{
    if (plan->kind == PLAN_FILTER || plan->kind == PLAN_PROJECT)
        return child == 0;
    if (plan->kind != PLAN_JOIN || plan->join.type == JOIN_FULL || plan->join.type == JOIN_RIGHT)
        return false;
    return child == 0 || (plan->join.type == JOIN_INNER && !plan->join.dependent &&
                          plan->join.method != JOIN_INDEX);
}

static bool cut_below(Optimiser *o, Plan *plan, Wanted wanted)
{
    IdSet own = idset_of_plan(o->scope, plan);
    double saved = 0;

    if (plan->kind == PLAN_PROJECT) {
        wanted = wanted_below(o, wanted, plan, 0);
        own = idset_of_plan(o->scope, plan->children[0]);
    }
    for (int i = 0; i < 2 && may_cut(plan, i); i++) {
        Plan *child = plan->children[i];
        IdSet others =
            plan->children[!i] ? idset_of_plan(o->scope, plan->children[!i]) : (IdSet){0};
        IdSet given = idset_of_plan(o->scope, child), used = idset_of_expr(o->scope, wanted.key);
        idset_union(o->scope, &others, &own);
        idset_subtract(&others, &given);
        if (idset_overlaps(&used, &others))
            continue;
        bool pays = wanted.input_rows >= child->rows_estimate * JOINED_SHARE_MIN;
        if ((pays || paths_are_forced(o)) && search_below(o, child, wanted, &saved)) {
            Plan *cut = plan->children[i] = plan_over(o->scope, PLAN_SORT, child);
            cut->sort.keys = scope_new(o->scope, SortKey);
            cut->sort.keys->expr = expr_copy(o->scope, wanted.key);
            cut->sort.keys_count = 1;
            cut->sort.limit = wanted.count;
            return true;
        }
        if (cut_below(o, child, wanted))
            return true;
    }
    return false;
}

static void choose_for_sort(Optimiser *o, Plan *sort)
{
    Plan *input = sort->children[0];
    Wanted wanted = {.key = sort->sort.keys[0].expr,
                     .count = early_rows_needed(o, sort->sort.limit, sort->sort.offset),
                     .rows = wanted_rows(sort->sort.limit, sort->sort.offset),
                     .input_rows = input->rows_estimate,
                     .has_ties = sort->sort.keys_count > 1};
    double saved = 0;

    if (!wanted.count || sort->sort.keys[0].descending || sort->sort.keys[0].nulls_first)
        return;
    if (search_below(o, input, wanted, &saved)) {
        sort->cost = input->cost + input->rows_estimate * COST_TOP_ROW;
    } else if (!plan_is_volatile(sort)) {
        wanted.count = nearest_open_limit(o->scope);
        wanted.is_cut = true;
        cut_below(o, input, wanted);
    }
}

/* Row locks may drop rows, and WITH TIES adds some, so the sort below them has no limit. */
static void choose_for_limit(Optimiser *o, Plan *limit)
{
    Plan *sort = limit->children[0];
    bool locks = false;
    double saved = 0;

    for (; sort->kind == PLAN_PROJECT || sort->kind == PLAN_LOCK_ROWS; sort = sort->children[0])
        locks |= sort->kind == PLAN_LOCK_ROWS;
    if (sort->kind != PLAN_SORT || sort->sort.limit || sort->sort.offset ||
        !sort->sort.keys_count || sort->sort.presorted || sort->sort.has_sorted_arms ||
        sort->sort.keys[0].descending || sort->sort.keys[0].nulls_first || plan_is_volatile(sort))
        return;
    /* A sweep keeps all ties, so without locks one is enough. */
    Expr *count = locks ? NULL : early_rows_needed(o, limit->limit.limit, limit->limit.offset);
    Wanted wanted = {.key = sort->sort.keys[0].expr,
                     .count = count ? count : nearest_rounds_limit(o->scope),
                     .rows = wanted_rows(limit->limit.limit, limit->limit.offset),
                     .has_ties = sort->sort.keys_count > 1,
                     .is_exact = true};
    if (wanted.rows == 0 || !search_below(o, sort->children[0], wanted, &saved))
        return;
    sort->sort.limit = count ? NULL : wanted.count;
    double cost = sort->children[0]->cost + sort->children[0]->rows_estimate * COST_TOP_ROW;
    for (Plan *above = limit; above != sort->children[0]; above = above->children[0]) {
        above->cost = cost;
        above->rows_estimate = MIN(above->rows_estimate, sort->children[0]->rows_estimate);
    }
}

static Wanted wanted_in_rounds(Optimiser *o, const SortKey *key)
{
    return (Wanted){.key = key->expr,
                    .count = nearest_rounds_limit(o->scope),
                    .rows = SWEEP_ROWS,
                    .is_exact = true,
                    .is_chosen = true};
}

Stream nearest_stream(Optimiser *o, const Plan *scan, const Goal *goal)
{
    const SortKey *key = goal->keys;
    double saved = 0;

    if (goal->keys_count == 0 || (goal->needs_all_keys && goal->keys_count > 1) ||
        key->descending || key->nulls_first || !has_distance_index(scan))
        return (Stream){0};
    Plan trial = *scan;
    trial.scan.method = SCAN_FULL;
    if (!search_below(o, &trial, wanted_in_rounds(o, key), &saved))
        return (Stream){0};
    Plan *sort = plan_over(o->scope, PLAN_SORT, plan_copy(o, scan));
    double rows = MAX(table_size(o, scan->scan.table)->rows, 1);
    sort->sort.keys = scope_new(o->scope, SortKey);
    sort->sort.keys->expr = expr_copy(o->scope, key->expr);
    sort->sort.keys_count = 1;
    sort->sort.limit = nearest_rounds_limit(o->scope);
    sort->cost = rows * FETCHES_PER_ROW * fetch_cost(o, scan);
    return (Stream){sort, 1, MIN(goal->share + SWEEP_ROWS / rows, 1)};
}

/* If the scan has found a better path for its filters, an ordinary sort gives the same rows. */
static void complete_stream(Optimiser *o, Plan *sort)
{
    double saved = 0;

    if (!search_below(o, sort->children[0], wanted_in_rounds(o, sort->sort.keys), &saved))
        sort->sort.limit = NULL;
}

/* Returns the cost saved. */
static double choose_each(Optimiser *o, Plan *plan)
{
    double before = plan->cost, saved = 0;

    for (int i = 0; i < 2 && plan->children[i]; i++)
        saved += choose_each(o, plan->children[i]);
    if (saved > 0 && plan->kind == PLAN_PROJECT) /* its own cost was that of all rows */
        plan->cost = plan->children[0]->cost + plan->rows_estimate * COST_OUTPUT_ROW;
    else if (saved > 0)
        pass_saving(plan, saved);
    if (plan->kind == PLAN_SORT && nearest_limit_is_of_rounds(plan->sort.limit))
        complete_stream(o, plan);
    else if (plan->kind == PLAN_SORT && plan->sort.limit && plan->sort.keys_count)
        choose_for_sort(o, plan);
    if (plan->kind == PLAN_LIMIT && !plan->limit.drops_repeats)
        choose_for_limit(o, plan);
    return before - plan->cost;
}

void nearest_choose(Optimiser *o, Plan *plan)
{
    if (!paths_are_off(o) && !o->env->planner.as_written && has_distance_index(plan))
        choose_each(o, plan);
}
