// SPDX-License-Identifier: Apache-2.0
//
// Scans, and the nodes with one input. Correlated subqueries and recursion steps run too often for
// a fragment each, and stay on the coordinator. See distribute.h.
#include "sql/optimise/distribute/distribute.h"

#include "catalog/row_stamp.h"
#include "catalog/statistics.h"
#include "catalog/table_shards.h"
#include "sql/optimise/first_rows.h"
#include "sql/plan/ctid.h"
#include "sql/plan/nearest.h"

#define TOP_ROWS_MAX      1e6
#define LARGE_VALUE_BYTES 2048.0
/* Sending so much takes about as long as starting a fragment. */
#define FRAGMENT_BYTES    65536.0

static void check_expr(void *arg, Expr **expr)
{
    *(bool *)arg &= expr_is_shippable(*expr);
}

bool distribute_can_ship(Plan *plan)
{
    bool can = true;

    plan_each_expr(plan, check_expr, &can);
    return can;
}

ColumnId distribute_column(const Expr *expr)
{
    if (expr->kind == EXPR_CAST && expr->type.typmod < 0 &&
        shard_key_types_match(expr->type, expr->args[0]->type))
        expr = expr->args[0];
    return expr->kind == EXPR_COLUMN ? expr->column.id : 0;
}

void distribute_gather(Optimiser *o, Plan **slot, const Spread *spread)
{
    if (!spread->table)
        return;
    *slot = plan_over(o->scope, PLAN_EXCHANGE, *slot);
    (*slot)->exchange = (ExchangePlan){.kind = EXCHANGE_GATHER,
                                       .keys = spread->pinned,
                                       .table = spread->table,
                                       .is_whole = spread->is_whole};
}

// --- scans --------------------------------------------------------------------------------------

ExprList distribute_bound_key(Optimiser *o, const ScanPlan *scan)
{
    const Table *table = scan->table;
    ShardColumns columns = table_shard_columns(table);
    ExprList key = {0};

    for (uint32_t i = 0; i < columns.count && key.count == i && scan->method != SCAN_FULL; i++) {
        const Column *column = &table->columns[columns.at[i]];
        for (uint32_t k = 0; k < scan->bounds.equal_count && key.count == i; k++) {
            const Index *index = scan->method == SCAN_INDEX ? scan->index : NULL;
            bool is_column = key_part_position(table, index, k) == columns.at[i] &&
                             !(scan->bounds.null_safe >> k & 1);
            if (is_column && shard_key_types_match(scan->bounds.equal[k]->type, column->type))
                array_push(o->scope, &key, scan->bounds.equal[k]);
        }
    }
    return key.count == columns.count ? key : (ExprList){0};
}

/* What a filter says that the column equals; NULL: nothing. */
static Expr *filtered_value(const ScanPlan *scan, ColumnId id)
{
    for (uint32_t i = 0; id && i < scan->filters.count; i++) {
        const Expr *filter = scan->filters.data[i];
        if (filter->kind != EXPR_FUNC || !filter->func.op ||
            filter->func.op->means.compare != COMPARE_EQ ||
            !shard_key_types_match(filter->args[0]->type, filter->args[1]->type))
            continue;
        for (int side = 0; side < 2; side++) {
            if (distribute_column(filter->args[side]) == id &&
                expr_is_invariant(filter->args[!side]))
                return filter->args[!side];
        }
    }
    return NULL;
}

static bool rounds_time(const KeyBounds *bounds)
{
    if (!bounds->is_rounded)
        return false;
    Oid type = (bounds->low ? bounds->low : bounds->high)->type.oid;
    return type != OID_NUMERIC && type != OID_INET;
}

/* A fragment does not have the session's time zone, and takes an array for values of one column. */
static bool is_local(const KeyBounds *bounds)
{
    return rounds_time(bounds) || ctid_gives_whole_keys(bounds->array);
}

static bool has_local_bounds(const ScanPlan *scan)
{
    bool needs = is_local(&scan->bounds);

    for (uint32_t i = 0; scan->method != SCAN_FULL && i < scan->branches.count; i++)
        needs |= is_local(&scan->branches.data[i].bounds);
    return needs;
}

Spread distribute_scan(Optimiser *o, Plan *scan)
{
    const ScanPlan *plan = &scan->scan;

    if (!relation_is_sharded(plan->table->relation_id) || plan->is_ordered ||
        (plan->terms && !scan_nearest(plan)) || has_local_bounds(plan) ||
        (plan->guard && !expr_is_invariant(plan->guard)) || plan->method > SCAN_INDEX ||
        (plan->method == SCAN_INDEX && !table_index_is_local(plan->table, plan->index)) ||
        !distribute_can_ship(scan))
        return (Spread){0};
    if (table_placement(o->env->catalog, plan->table) == PLACEMENT_AUTO)
        return (Spread){.table = plan->table, .is_whole = true};
    ShardColumns columns = table_shard_columns(plan->table);
    ColumnId *key = scope_new_array(o->scope, ColumnId, columns.count + 1);
    Spread spread = {.table = plan->table, .key_length = columns.count};
    for (uint32_t i = 0; i < columns.count; i++) {
        for (uint32_t k = 0; k < scan->columns_count - plan->with_key; k++)
            key[i] = plan->column_at[k] == columns.at[i] ? scan->columns[k].id : key[i];
        Expr *value = filtered_value(plan, key[i]);
        if (value)
            array_push(o->scope, &spread.pinned, value);
    }
    if (spread.pinned.count < columns.count)
        spread.pinned = distribute_bound_key(o, plan);
    if (columns.count)
        array_push(o->scope, &spread.keys, key);
    return spread;
}

/* Filters that need the session go above the scan, with all that follow them. */
static void lift_filters(Optimiser *o, Plan **slot)
{
    ExprList *filters = &(*slot)->scan.filters;
    uint32_t kept = 0;

    while (kept < filters->count && expr_is_shippable(filters->data[kept]))
        kept++;
    if (kept == filters->count || scan_sweep(&(*slot)->scan)) /* a sweep runs on the coordinator */
        return;
    if (scan_nearest(&(*slot)->scan)) /* its candidates might all fail above it */
        (*slot)->scan.terms = NULL;
    *slot = plan_over(o->scope, PLAN_FILTER, *slot);
    for (uint32_t i = kept; i < filters->count; i++)
        array_push(o->scope, &(*slot)->filter.conditions, filters->data[i]);
    filters->count = kept;
}

typedef struct OperandSearch {
    ColumnId id;
    bool is_found;
} OperandSearch;

static bool find_operand(void *arg, Expr *expr)
{
    OperandSearch *search = arg;

    for (uint32_t i = 0; i < expr->args_count; i++)
        search->is_found |= expr_is_column(expr->args[i], search->id);
    return !search->is_found;
}

static void find_operand_in(void *arg, Expr **expr)
{
    expr_walk(*expr, find_operand, arg);
}

/* Whether an expression of the plan computes something from the column. */
static bool has_operand(Plan *plan, ColumnId id)
{
    OperandSearch search = {.id = id};

    if (plan == NULL)
        return false;
    plan_each_expr(plan, find_operand_in, &search);
    return search.is_found || has_operand(plan->children[0], id) ||
           has_operand(plan->children[1], id);
}

/* Whether the statement computes on values of the scan, such as their lengths or slices, that take
   longer to send than a fragment takes to start. */
static bool computes_on_large_values(const Optimiser *o, const Plan *plan)
{
    const Table *table = plan->scan.table;

    for (uint32_t i = 0; !plan->scan.with_key && i < plan->columns_count; i++) {
        const ColumnStatistics *column = statistics_column(
            table->statistics, table_stored_column(table, plan->scan.column_at[i])->id);

        if (column && column->width >= LARGE_VALUE_BYTES &&
            column->width * MAX(plan->scan.rows_read, 1) >= FRAGMENT_BYTES &&
            has_operand(o->statement->plan, plan->columns[i].id))
            return true;
    }
    return false;
}

static bool is_large_scan(const Optimiser *o, const Plan *plan)
{
    if (plan->kind != PLAN_SCAN || !relation_is_sharded(plan->scan.table->relation_id))
        return false;
    return (!(plan->scan.unique_match && plan->scan.bounds.in_count == 0) &&
            plan->scan.rows_read >= o->env->planner.fragment_rows) ||
           computes_on_large_values(o, plan);
}

// --- nodes with one input -----------------------------------------------------------------------

/* How many rows a LIMIT and its OFFSET need; NULL: unknown, or too many. */
static Expr *top_rows(Optimiser *o, Expr *limit, const Expr *offset)
{
    if (!limit || !offset)
        return limit && expr_is_invariant(limit) && !expr_has_subquery(limit) ? limit : NULL;
    for (const Expr *part = limit; part; part = part == offset ? NULL : offset) {
        if (part->kind != EXPR_CONST || part->constant.is_null || part->type.oid != OID_INT8)
            return NULL;
    }
    double rows = wanted_rows(limit, offset);
    return rows > TOP_ROWS_MAX
               ? NULL
               : expr_const(o->scope, &(Datum){.type = limit->type, .int64 = (int64_t)rows});
}

/* Repeats a top-N, LIMIT or DISTINCT on the data nodes, where it drops most rows. */
static void reduce_below(Optimiser *o, Plan *plan)
{
    Plan *copy = plan_over(o->scope, plan->kind, plan->children[0]);
    bool reduces = plan->kind == PLAN_DISTINCT && plan->distinct.on.count == 0;

    if (plan->kind == PLAN_SORT) {
        copy->sort = plan->sort;
        copy->sort.offset = NULL;
        copy->sort.limit = top_rows(o, plan->sort.limit, plan->sort.offset);
        reduces = copy->sort.limit != NULL;
    } else if (plan->kind == PLAN_LIMIT && !plan->limit.with_ties) {
        copy->limit.limit = top_rows(o, plan->limit.limit, plan->limit.offset);
        reduces = copy->limit.limit != NULL;
    }
    copy->rows_estimate = plan->rows_estimate;
    if (reduces)
        plan->children[0] = copy;
}

/* The offsets of RANGE can depend on the session's time zone. */
static bool regroup_window(Optimiser *o, Plan *plan, Spread *spread)
{
    const WindowPlan *window = &plan->window;
    ExprList partition = {0};

    for (uint32_t i = 0; i < window->frames_count; i++) {
        const WindowFrame *frame = &window->frames[i];
        if (frame->mode == AST_FRAME_RANGE && (frame->start_offset || frame->end_offset))
            return false;
    }
    for (uint32_t i = 0; i < window->partition_count; i++)
        array_push(o->scope, &partition, window->keys[i].expr);
    return distribute_regroup(o, &plan->children[0], spread, &partition,
                              plan->children[0]->rows_estimate);
}

static bool regroup_distinct(Optimiser *o, Plan *plan, Spread *spread)
{
    ExprList columns = {0};

    for (uint32_t i = 0; i < plan->columns_count; i++)
        array_push(o->scope, &columns, plan_column_expr(o->scope, &plan->columns[i]));

    if (distribute_is_grouped(spread, &columns))
        return true;
    reduce_below(o, plan);
    return distribute_regroup(o, &plan->children[0], spread, &columns, plan->rows_estimate);
}

/* True if the node needs no gather below it; *spread is then that of its output. */
static bool place_on_shards(Optimiser *o, Plan **slot, Spread *spread)
{
    Plan *plan = *slot;

    switch (plan->kind) {
    case PLAN_FILTER: return true;
    case PLAN_PROJECT:
        *spread = distribute_renamed(o, spread, plan, &plan->project.exprs);
        return true;
    case PLAN_AGGREGATE:
        return plan->aggregate.sets_count == 0 && distribute_aggregate(o, slot, spread);
    case PLAN_WINDOW: return regroup_window(o, plan, spread);
    case PLAN_DISTINCT: return plan->distinct.on.count == 0 && regroup_distinct(o, plan, spread);
    default: reduce_below(o, plan); return false;
    }
}

static Spread distribute_above(Optimiser *o, Plan **slot)
{
    Plan *plan = *slot;
    Spread spread = distribute_plan(o, &plan->children[0]);

    if (spread.table && distribute_can_ship(plan) && place_on_shards(o, slot, &spread))
        return spread;
    distribute_gather(o, &plan->children[0], &spread);
    return (Spread){0};
}

// --- the walk -----------------------------------------------------------------------------------

/* In place, since copies of the expression share the plan. */
static bool distribute_subquery(void *arg, Expr *expr)
{
    Optimiser *o = arg;
    ColumnList outer = {0};

    if (expr->kind != EXPR_SUBQUERY || u64map_get(o->distributed, (uintptr_t)expr->subquery.plan))
        return true;
    u64map_put(o->distributed, (uintptr_t)expr->subquery.plan, expr);
    plan_outer_columns(o->scope, expr->subquery.plan, &outer);
    if (outer.count == 0) {
        Plan *moved = scope_new(o->scope, Plan);
        *moved = *expr->subquery.plan;
        distribute(o, &moved);
        *expr->subquery.plan = *moved;
    }
    return true;
}

static void find_subqueries(void *arg, Expr **expr)
{
    expr_walk(*expr, distribute_subquery, arg);
}

void distribute_all_subqueries(Optimiser *o, Plan *plan)
{
    plan_each_expr(plan, find_subqueries, o);
    for (int i = 0; i < 2 && plan->children[i]; i++)
        distribute_all_subqueries(o, plan->children[i]);
}

/* The LIMIT that tells whether a trial or a head has enough rows stays with the node that asks. */
static Plan **first_input(Plan *plan)
{
    Plan **slot = &plan->children[0];

    if (plan->kind != PLAN_SETOP ||
        (plan->setop.op != SETOP_ENOUGH && plan->setop.op != SETOP_HEAD))
        return slot;
    while ((*slot)->kind == PLAN_PROJECT)
        slot = &(*slot)->children[0];
    return &(*slot)->children[0];
}

/* Of a join that works row by row below a small LIMIT. A fragment would send all its left rows. */
static bool reads_few_rows_by_row(const Plan *plan)
{
    const Plan *left = plan->children[0];

    return plan->kind == PLAN_JOIN && left->kind == PLAN_SCAN && left->scan.stops_early &&
           left->scan.filters.count == 0;
}

/* The coordinator plans each round of such a sort anew, so its input must not be in a fragment. */
static bool runs_in_rounds(const Plan *plan)
{
    return plan->kind == PLAN_SORT && nearest_limit_is_of_rounds(plan->sort.limit);
}

Spread distribute_plan(Optimiser *o, Plan **slot)
{
    if ((*slot)->kind == PLAN_EXCHANGE || runs_in_rounds(*slot)) {
        distribute_all_subqueries(o, *slot);
        return (Spread){0};
    }
    if (is_large_scan(o, *slot))
        lift_filters(o, slot);
    Plan *plan = *slot;
    plan_each_expr(plan, find_subqueries, o);
    if (is_large_scan(o, plan))
        return distribute_scan(o, plan);
    Spread partitions = distribute_partitions(o, plan);
    if (partitions.table)
        return partitions;
    if (plan->kind == PLAN_JOIN && !plan->join.dependent)
        return distribute_join(o, plan);
    if (plan->children[0] && !plan->children[1])
        return distribute_above(o, slot);
    if (plan->children[0] && !reads_few_rows_by_row(plan))
        distribute(o, first_input(plan));
    if (plan->children[1] && plan->kind != PLAN_JOIN && plan->kind != PLAN_RECURSIVE)
        distribute(o, &plan->children[1]);
    return (Spread){0};
}

void distribute(Optimiser *o, Plan **slot)
{
    distribute_to_one_shard(o, slot);
    Spread spread = distribute_plan(o, slot);

    distribute_gather(o, slot, &spread);
}

bool distribute_is_needed(const Optimiser *o)
{
    const PlannedStatement *statement = o->statement;

    for (uint32_t i = 0; i < statement->tables_count; i++) {
        if (table_reaches_shards(o->env->catalog, statement->tables[i],
                                 statement->table_modes[i] > TABLE_ROW_SHARE))
            return true;
    }
    return false;
}
