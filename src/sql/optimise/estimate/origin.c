// SPDX-License-Identifier: Apache-2.0
//
// Where columns come from: a column that is a table's, through any number of projections, has the
// statistics of that table's column. Tables that were never analysed have the size that storage
// knows, and guesses made of keys and types: a column that is a key by itself has as many values
// as the table rows, a boolean two, a short char(n) is a code with few.
#include "catalog/row_stamp.h"
#include "catalog/system_views.h"
#include "sql/optimise/optimise_int.h"
#include "sql/plan/partition.h"
#include "storage/parquet/set.h"

#include <math.h>

#define ROWS_OF_EMPTY      1000.0 /* plans outlive a table's first rows */
#define ROW_OVERHEAD_BYTES 24.0
#define INLINE_WIDTH_MAX   2000.0
#define DISTINCT_OF_DATE   2500.0
#define DISTINCT_OF_CODE   10.0
#define DISTINCT_OF_CHAR   50.0
#define DISTINCT_OF_OTHER  200.0
#define DISTINCT_OF_CALL   100.0
/* A partition with so many rows for each of its values has probably met them all. */
#define REPEATS_OF_SHARED  5.0

/* The row store knows only a table's share of its bytes, and so counts too many rows if they are
   wide. The analysed width corrects that. */
static bool is_as_analysed(const TableSize *size, const TableStatistics *statistics)
{
    double rows = size->rows, width = ROW_OVERHEAD_BYTES;

    if (rows >= statistics->rows * 2 && size->columnar == 0) {
        for (uint32_t i = 0; i < statistics->columns_count; i++)
            width += MIN(statistics->columns[i].width, INLINE_WIDTH_MAX) *
                     (1 - statistics->columns[i].null_fraction);
        rows = size->bytes / width;
    }
    return rows > statistics->rows / 2 && rows < statistics->rows * 2;
}

const TableSize *table_size(Optimiser *o, const Table *table)
{
    TableSize *size = u64map_get(o->tables, table->object.oid);
    uint64_t rows = 0, bytes = 0;

    if (size)
        return size;
    size = scope_new(o->scope, TableSize);
    if (o->storage)
        storage_relation_size(o->storage, table->relation_id, &rows, &bytes);
    size->rows = (double)rows;
    size->bytes = (double)bytes;
    if (o->storage && rows)
        size->columnar =
            (double)storage_relation_columnar_rows(o->storage, table->relation_id) / (double)rows;
    size->columnar = MIN(size->columnar, 1);
    if (size->columnar > 0)
        size->paged = storage_relation_paged_share(o->storage, table->relation_id);
    const TableStatistics *statistics = table->statistics;
    if (statistics && is_as_analysed(size, statistics))
        size->rows = statistics->rows;
    if (size->rows < 1)
        size->rows = statistics ? MAX(statistics->rows, 1) : ROWS_OF_EMPTY;
    u64map_put(o->tables, table->object.oid, size);
    return size;
}

// --- distinct values ---------------------------------------------------------------------------

static bool is_key_alone(const Table *table, uint32_t position)
{
    if (table->key_columns_count == 1 && table->key_column_at[0] == position)
        return true;
    for (uint32_t i = 0; i < table->indexes_count; i++) {
        const Index *index = table->indexes[i];
        if (index->unique && index->columns_count == 1 && index->predicate_sql.len == 0 &&
            index->columns[0].column == table_stored_column(table, position)->id)
            return true;
    }
    return false;
}

/* Of a column that is no key. */
static double guess_by_type(SqlType type, double rows)
{
    double guess = MAX(DISTINCT_OF_OTHER, sqrt(rows));

    switch (type.oid) {
    case OID_BOOL: guess = 2; break;
    case OID_DATE: guess = DISTINCT_OF_DATE; break;
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: guess = rows / 2; break;
    case OID_CHAR: guess = DISTINCT_OF_CODE; break;
    case OID_BPCHAR:
        if (type.typmod == 5)
            guess = 3;
        else if (type.typmod > 0 && type.typmod <= 14)
            guess = DISTINCT_OF_CODE;
        else if (type.typmod > 0)
            guess = DISTINCT_OF_CHAR;
        break;
    default: break;
    }
    return MAX(MIN(guess, rows), 1);
}

static double guess_distinct(const ColumnOrigin *origin)
{
    const Table *table = origin->table;
    double rows = origin->size->rows;

    if (origin->unique)
        return rows;
    if (table->key_columns_count > 1 && table->key_column_at[0] == origin->position)
        return MAX(rows / 4, 1);
    return guess_by_type(table_stored_column(table, origin->position)->type, rows);
}

static void set_origin(Optimiser *o, ColumnId id, const ColumnOrigin *origin)
{
    while (o->origins.count <= id)
        array_push(o->scope, &o->origins, NULL);
    o->origins.data[id] = origin;
}

/* What the footers of files say, as if ANALYZE had found it. */
static void note_files(Optimiser *o, const Plan *plan)
{
    const ParquetSet *files = plan->virtual_table.files;
    TableSize *size = scope_new(o->scope, TableSize);

    size->rows = MAX(files->rows_estimate, 1);
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        ColumnOrigin *origin = scope_new(o->scope, ColumnOrigin);
        ColumnStatistics *statistics = scope_new(o->scope, ColumnStatistics);
        const ParquetSummary *summary = &files->summaries[plan->virtual_table.column_at[i]];

        statistics->null_fraction = summary->null_fraction;
        statistics->distinct = summary->distinct > 0
                                   ? summary->distinct
                                   : guess_by_type(plan->columns[i].type, size->rows);
        if (summary->has_bounds) {
            statistics->bounds = scope_new_array(o->scope, Datum, 2);
            statistics->bounds[0] = summary->min;
            statistics->bounds[1] = summary->max;
            statistics->bounds_count = 2;
        }
        *origin = (ColumnOrigin){.scan = plan,
                                 .position = plan->virtual_table.column_at[i],
                                 .statistics = statistics,
                                 .size = size,
                                 .distinct = statistics->distinct};
        set_origin(o, plan->columns[i].id, origin);
    }
}

/* An oid that is no key refers to one of few schemas, owners or types. */
static void note_system_view(Optimiser *o, const Plan *plan)
{
    enum { DISTINCT_OF_REFERENCE = 10 };
    const SystemView *view = plan->virtual_table.view;
    TableSize *size = scope_new(o->scope, TableSize);

    size->rows = system_view_estimate(view, o->env->catalog);
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        const ViewKey *key = system_view_key(view, plan->virtual_table.column_at[i]);
        ColumnOrigin *origin = scope_new(o->scope, ColumnOrigin);
        ColumnStatistics *statistics = scope_new(o->scope, ColumnStatistics);
        SqlType type = plan->columns[i].type;

        statistics->distinct = key ? MAX(size->rows / MAX(key->rows, 1), 1)
                               : type.oid == OID_NAME || plan->virtual_table.column_at[i] == 0
                                   ? size->rows
                               : type.oid == OID_OID ? MIN(DISTINCT_OF_REFERENCE, size->rows)
                                                     : guess_by_type(type, size->rows);
        *origin = (ColumnOrigin){.scan = plan,
                                 .position = plan->virtual_table.column_at[i],
                                 .statistics = statistics,
                                 .size = size,
                                 .distinct = statistics->distinct};
        set_origin(o, plan->columns[i].id, origin);
    }
}

/* Estimates would reveal the values of hidden rows. */
static void hide_statistics(ColumnOrigin *origin)
{
    const ColumnStatistics *s = origin->statistics;

    for (uint32_t i = 0; s && i < s->common_count; i++)
        origin->hidden_skew = MAX(origin->hidden_skew, s->common_fraction[i] * origin->distinct);
    origin->statistics = NULL;
}

static void note_scan(Optimiser *o, const Plan *plan)
{
    const Table *table = plan->scan.table;
    uint32_t count = plan->columns_count - plan->scan.with_key;
    const TableSize *size = table_size(o, table);

    o->hides_statistics |= plan->scan.is_protected;
    for (uint32_t i = 0; i < count; i++) {
        ColumnOrigin *origin = scope_new(o->scope, ColumnOrigin);
        origin->scan = plan;
        origin->table = table;
        origin->position = plan->scan.column_at[i];
        origin->size = size;
        origin->statistics =
            statistics_column(table->statistics, table_stored_column(table, origin->position)->id);
        origin->unique = is_key_alone(table, origin->position);
        if (origin->statistics && !origin->unique)
            origin->distinct = MAX(origin->statistics->distinct, 1);
        else
            origin->distinct = guess_distinct(origin);
        if (plan->scan.is_protected)
            hide_statistics(origin);
        set_origin(o, plan->columns[i].id, origin);
    }
}

static void note_rename(Optimiser *o, ColumnId id, const Expr *expr)
{
    if (expr->kind != EXPR_COLUMN || column_origin(o, id))
        return;
    const ColumnOrigin *origin = column_origin(o, expr->column.id);
    if (origin)
        set_origin(o, id, origin);
}

static bool is_partition_key(const ColumnOrigin *origin)
{
    const ScanPartition *level = origin->scan->scan.partition;

    return level && !level->surveyed && !level->above && level->key->columns_count == 1 &&
           level->keys[0]->kind == EXPR_PARAM && level->keys[0]->param.at == origin->position;
}

static bool has_shared_values(const ColumnOrigin *origin)
{
    return origin->table->statistics && origin->distinct * REPEATS_OF_SHARED <= origin->size->rows;
}

/* Partitions have no value of their key in common, and share those that repeat often. Of other
   columns, their statistics do not tell. */
static void note_partitions(Optimiser *o, const Plan *plan)
{
    for (uint32_t i = 0; i < plan->columns_count; i++) {
        const ColumnOrigin *a = column_origin(o, plan->children[0]->columns[i].id);
        const ColumnOrigin *b = column_origin(o, plan->children[1]->columns[i].id);

        if (!a || !b || !a->table || !b->table)
            continue;
        const ColumnOrigin *larger = a->size->rows < b->size->rows ? b : a;
        bool is_key = is_partition_key(a) && is_partition_key(b);
        if (!is_key && !has_shared_values(larger))
            continue;
        ColumnOrigin *both = scope_new(o->scope, ColumnOrigin);
        TableSize *size = scope_new(o->scope, TableSize);
        size->rows = a->size->rows + b->size->rows;
        *both = (ColumnOrigin){.scan = larger->scan,
                               .table = larger->table,
                               .position = larger->position,
                               .size = size,
                               .distinct = is_key ? a->distinct + b->distinct
                                                  : MAX(a->distinct, b->distinct)};
        set_origin(o, plan->columns[i].id, both);
    }
}

static void note_nested(void *arg, Expr **expr);

void columns_note_read(Optimiser *o, const Plan *plan)
{
    for (uint32_t i = 0; i < plan->columns_count; i++)
        idset_add(o->scope, &o->referenced, plan->columns[i].id);
}

void origins_note(Optimiser *o, Plan *plan)
{
    if (plan->kind == PLAN_RECURSIVE)
        u64map_put(o->ctes, plan->cte.id, plan);
    for (int i = 0; i < 2; i++) {
        if (plan->children[i])
            origins_note(o, plan->children[i]);
        if (plan->children[i] && plan_is_positional(plan))
            columns_note_read(o, plan->children[i]);
        if (i == 0 && plan->kind == PLAN_CTE)
            u64map_put(o->ctes, plan->cte.id, plan->children[0]);
    }
    plan_each_expr(plan, note_nested, o);
    if (plan->kind == PLAN_SCAN)
        note_scan(o, plan);
    if (plan->kind == PLAN_SETOP && plan->setop.of_partitions)
        note_partitions(o, plan);
    if (plan->kind == PLAN_VIRTUAL && plan->virtual_table.files)
        note_files(o, plan);
    if (plan->kind == PLAN_VIRTUAL && plan->virtual_table.view && plan->virtual_table.view->rows)
        note_system_view(o, plan);
    for (uint32_t i = 0; plan->kind == PLAN_PROJECT && i < plan->columns_count; i++)
        note_rename(o, plan->columns[i].id, plan->project.exprs.data[i]);
    for (uint32_t i = 0; plan->kind == PLAN_AGGREGATE && i < plan->aggregate.groups.count; i++)
        note_rename(o, plan->columns[i].id, plan->aggregate.groups.data[i]);
    Plan *made = plan->kind == PLAN_CTE_REF ? u64map_get(o->ctes, plan->cte.id) : NULL;
    for (uint32_t i = 0; made && i < plan->columns_count; i++) {
        Expr column = {.kind = EXPR_COLUMN, .column.id = made->columns[i].id};
        note_rename(o, plan->columns[i].id, &column);
    }
}

static bool note_nested_node(void *arg, Expr *expr)
{
    Optimiser *o = arg;

    if (expr->kind == EXPR_COLUMN)
        idset_add(o->scope, &o->referenced, expr->column.id);
    if (expr->kind == EXPR_SUBQUERY)
        origins_note(arg, expr->subquery.plan);
    return true;
}

static void note_nested(void *arg, Expr **expr)
{
    expr_walk(*expr, note_nested_node, arg);
}

const ColumnOrigin *column_origin(Optimiser *o, ColumnId id)
{
    return id < o->origins.count ? o->origins.data[id] : NULL;
}

// --- of expressions ----------------------------------------------------------------------------

/* The most values of an integer's remainder by a constant, if few are negative; else infinite. */
static double remainders_max(const Expr *call)
{
    if (!call->func.op || call->func.op->means.kind != OPERATOR_MODULO ||
        call->args[1]->kind != EXPR_CONST || call->args[1]->constant.is_null)
        return INFINITY;
    const Datum *divisor = &call->args[1]->constant;
    switch (divisor->type.oid) {
    case OID_INT2: return fabs((double)divisor->int16);
    case OID_INT4: return fabs((double)divisor->int32);
    case OID_INT8: return fabs((double)divisor->int64);
    default: return INFINITY;
    }
}

static double call_distinct(const Expr *expr, double of_args)
{
    KnownFunc known = expr->func.info->known;

    if (known == KNOWN_DATE_PART)
        return MIN(of_args, 12);
    if (expr->type.oid == OID_BOOL)
        return 2;
    if (known == KNOWN_SUBSTRING)
        return MIN(of_args, DISTINCT_OF_CALL);
    return MIN(of_args, remainders_max(expr));
}

static double unknown_distinct(double rows)
{
    return isinf(rows) ? DISTINCT_OF_OTHER : MAX(rows / 10, DISTINCT_OF_OTHER);
}

double expr_distinct(Optimiser *o, const Expr *expr, double rows)
{
    const ColumnOrigin *origin;
    double product = 1;

    switch (expr->kind) {
    case EXPR_CONST:
    case EXPR_PARAM: return 1;
    case EXPR_COLUMN:
        origin = column_origin(o, expr->column.id);
        return MAX(MIN(origin ? origin->distinct : unknown_distinct(rows), rows), 1);
    default: break;
    }
    for (uint32_t i = 0; i < expr->args_count && product < rows; i++)
        product *= expr_distinct(o, expr->args[i], rows);
    if (expr->kind == EXPR_FUNC)
        product = call_distinct(expr, product);
    else if (expr->type.oid == OID_BOOL)
        product = 2;
    return MAX(MIN(product, rows), 1);
}
