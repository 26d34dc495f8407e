// SPDX-License-Identifier: Apache-2.0
//
// The nearest points, through a GiST or SP-GiST index. Its terms are the points' x coordinates, so
// the sweep reads entries outwards from the target's x in both directions, fetches their rows and
// applies the scan's filters. Once enough rows have passed, the distance of the last wanted one
// bounds how far it must go: a point is at least as far away as its x. See term_search.h.
#include "base/sort.h"
#include "exec/eval/eval.h"
#include "exec/index/nearest.h"
#include "exec/index/term_search.h"
#include "exec/join/join.h"
#include "types/scalar/point.h"

#include <math.h>

#define STEP_ENTRIES_MIN 16u
#define STEP_ENTRIES_MAX 128u
/* Rows a little beyond the radius are kept too, so that rounding cannot decide. */
#define RADIUS_SLACK     (1 + 1e-9)
/* After this share of its limit, a sweep judges whether it will end in time. */
#define JUDGED_SHARE     0.125

typedef struct Neighbour {
    double distance;
    Str key;
} Neighbour;

typedef struct Side {
    RawScan *entries; /* NULL: no further entry is within the radius */
    bool descending;
} Side;

typedef struct Sweep {
    Worker *worker;
    const ScanSource *table;
    Scope *scope;
    Scope *step_scope; /* of what lives until the radius changes */
    Point target;
    uint64_t wanted;
    Filter *filter;
    Eval *point;
    RowCodec *codec; /* of the columns that these two read */
    bool *is_read;   /* by column of the scan */
    Vector *nulls;   /* for the others */
    ARRAY(Neighbour) found;
    uint32_t ranked; /* of `found`, the last time that they were sorted */
    double radius;   /* infinite until enough rows have passed */
    KeyRange strip;  /* the entries within the radius */
    double reach;    /* the greatest distance along x of a row so far */
    uint64_t entries_count;
} Sweep;

// --- rows ---------------------------------------------------------------------------------------

static bool note_column(void *arg, Expr *expr)
{
    Sweep *s = arg;

    if (expr->kind == EXPR_COLUMN && expr->column.slot >= 0)
        s->is_read[expr->column.slot] = true;
    if (expr->kind == EXPR_SUBQUERY && expr->subquery.outer_count)
        memset(s->is_read, true, s->table->columns_count);
    return true;
}

static Status prepare_rows(Sweep *s)
{
    const Plan *plan = s->table->plan;
    const ScanPlan *scan = &plan->scan;
    Visible visible = visible_of(plan);
    uint32_t *column_at = scope_new_array(s->scope, uint32_t, plan->columns_count), count = 0;

    s->is_read = scope_new_array(s->scope, bool, plan->columns_count);
    expr_walk(scan_sweep(scan)->point, note_column, s);
    for (uint32_t i = 0; i < scan->filters.count; i++)
        expr_walk(scan->filters.data[i], note_column, s);
    for (uint32_t i = 0; i < s->table->columns_count; i++) {
        if (s->is_read[i])
            column_at[count++] = scan->column_at[i];
    }
    s->codec = row_codec_new(s->scope, &scan->table->relation, column_at, count);
    s->nulls = join_null_columns(s->scope, plan);
    Status st = scan_filter_new(s->worker, plan, &s->filter);
    return st == OK ? eval_compile(s->worker, scan_sweep(scan)->point, &visible, &s->point) : st;
}

/* The rows in the layout of the scan. The keys of those that exist move to the front. */
static Status fetch(const Sweep *s, Str *keys, uint32_t count, Batch *out)
{
    Status st = OK;
    Worker *worker = s->worker;
    const ScanPlan *scan = &s->table->plan->scan;
    uint32_t columns = s->table->columns_count;
    bool found[STEP_ENTRIES_MAX];
    Batch read;

    scope_reset(worker->batch);
    TRY(budget_spend(worker->ctx, worker->query->budget, (uint64_t)count * BUDGET_OF_LOOKUP));
    TRY(table_get_many(worker->ctx, worker->batch, s->table->snapshot, &scan->table->relation,
                       s->codec, keys, count, found, &read));
    *out = (Batch){read.rows_count, columns, scope_new_array(worker->batch, Vector, columns + 1)};
    for (uint32_t i = 0, next = 0; read.rows_count && i < columns; i++)
        out->columns[i] = s->is_read[i] ? read.columns[next++] : s->nulls[i];
    if (scan->with_key)
        scan_add_key_column(worker->batch, keys, found, count, out);
    for (uint32_t i = 0, kept = 0; i < count; i++) {
        if (found[i])
            keys[kept++] = keys[i];
    }
done:
    return st;
}

/* Notes the rows that pass the filters and lie within the radius. */
static Status visit_rows(Sweep *s, Str *keys, uint32_t count)
{
    Status st = OK;
    const uint32_t *selected = NULL;
    const Vector *points;
    Batch rows;

    TRY(fetch(s, keys, count, &rows));
    if (s->filter && rows.rows_count)
        TRY(filter_run(s->worker, s->filter, &rows, &rows, &selected));
    if (rows.rows_count == 0)
        return OK;
    TRY(eval_run(s->worker, s->point, &rows, &points));
    for (uint32_t i = 0; i < rows.rows_count; i++) {
        Datum value = datum_from_vector(points, i);
        if (value.is_null)
            continue;
        Point point = point_unpack(datum_str(&value));
        s->reach = MAX(s->reach, fabs(point.x - s->target.x));
        if (fabs(point.y - s->target.y) > s->radius)
            continue;
        double distance = hypot(point.x - s->target.x, point.y - s->target.y);
        if (!isfinite(distance) || distance > s->radius)
            continue;
        Str key = keys[selected ? selected[i] : i];
        TRY(scope_charge(s->worker->ctx, s->scope, 2 * sizeof(Neighbour) + key.len));
        array_push(s->scope, &s->found, (Neighbour){distance, str_copy(s->scope, key)});
    }
done:
    return st;
}

// --- the radius ---------------------------------------------------------------------------------

/* The entries of the points whose x is in this interval, and perhaps a few more. */
static Status entries_between(const Sweep *s, Scope *scope, double low, double high, KeyRange *out)
{
    Status st = OK;
    const TermPlan *terms = s->table->plan->scan.terms;
    FuncCall call = inverted_call(s->worker->ctx, scope, s->worker->query->env);
    double ends[2] = {low, high};
    TermSearch around[2] = {0};

    for (int i = 0; i < 2; i++) {
        Datum point = {.type = sql_type(OID_POINT)};
        TRY(point_pack(call.ctx, scope, (Point){ends[i], 0}, &point));
        TRY(point_terms.search(&call, "~=", &point, &around[i]));
    }
    *out = inverted_key_range(
        scope, str_make(&(char){(char)(terms->column + 1)}, 1),
        &(TermSearch){.low = around[0].parts.data[0]->low, .high = around[1].parts.data[0]->high});
done:
    return st;
}

static int compare_neighbours(const void *left, const void *right)
{
    const Neighbour *a = left, *b = right;

    if (a->distance != b->distance)
        return a->distance < b->distance ? -1 : 1;
    return str_compare(a->key, b->key);
}

/* A stale entry may lead to a row a second time, and the row must count once. */
static Status shrink_radius(Sweep *s)
{
    Status st = OK;
    Neighbour *found = s->found.data;
    uint32_t kept = 0;

    TRY(sort_array(s->worker->ctx, found, s->found.count, sizeof *found, compare_neighbours));
    for (uint32_t i = 0; i < s->found.count && found[i].distance <= s->radius; i++) {
        if (kept && str_equal(found[kept - 1].key, found[i].key))
            continue;
        found[kept++] = found[i];
        if (kept == s->wanted)
            s->radius = found[i].distance * RADIUS_SLACK;
    }
    s->ranked = s->found.count = kept;
    scope_reset(s->step_scope);
    double reach = s->radius * RADIUS_SLACK;
    TRY(entries_between(s, s->step_scope, nextafter(s->target.x - reach, -INFINITY),
                        nextafter(s->target.x + reach, INFINITY), &s->strip));
done:
    return st;
}

// --- entries ------------------------------------------------------------------------------------

static Status open_sides(Sweep *s, Side sides[static 2])
{
    Status st = OK;
    const Query *query = s->worker->query;
    RelationId index = s->table->plan->scan.terms->index->relation_id;
    KeyRange right;

    TRY(entries_between(s, s->scope, -INFINITY, INFINITY, &s->strip));
    TRY(entries_between(s, s->scope, s->target.x, INFINITY, &right));
    KeyRange left = {.low = s->strip.low, .high = right.low, .has_high = true};
    sides[0].descending = true;
    for (int i = 0; i < 2; i++)
        TRY(table_raw_scan_open(query->ctx, s->scope, query->env->snapshot, index, i ? right : left,
                                sides[i].descending, &sides[i].entries));
done:
    return st;
}

static bool is_beyond_radius(const Sweep *s, const Side *side, Str entry)
{
    if (side->descending)
        return str_compare(entry, s->strip.low) < 0;
    return str_compare(entry, s->strip.high) >= 0;
}

static Status advance(Sweep *s, Side *side)
{
    Status st = OK;
    Str entries[STEP_ENTRIES_MAX], keys[STEP_ENTRIES_MAX];
    uint32_t step = (uint32_t)MIN(MAX(s->entries_count / 2, STEP_ENTRIES_MIN), STEP_ENTRIES_MAX);
    uint32_t count;

    TRY(table_raw_scan_next(s->worker->ctx, side->entries, entries, keys, step, &count));
    uint32_t within = count;
    while (within && is_beyond_radius(s, side, entries[within - 1]))
        within--;
    if (within < count || count == 0)
        side->entries = NULL;
    s->entries_count += within;
    if (within)
        TRY(visit_rows(s, keys, within));
    /* Sorting after each new row would be quadratic if many are wanted. */
    if (s->found.count >= s->wanted && s->found.count > s->ranked + s->ranked / 8)
        TRY(shrink_radius(s));
done:
    return st;
}

/* Among evenly spread points, the reach grows with the entries and the radius shrinks as fast. If
   they would not meet within the limit, the target is far from all points. */
static bool is_hopeless(const Sweep *s, uint32_t limit)
{
    double share = (double)s->entries_count / limit;

    if (share < JUDGED_SHARE || !isfinite(s->radius))
        return share > 1;
    return share > 1 || s->reach / share < s->radius * share;
}

/* s->wanted stays 0 if the index is of no use. An operand that fails is left for the sort, which
   raises the error if there is a row. */
static Status read_operands(Sweep *s)
{
    Status st = OK;
    const TermPlan *terms = s->table->plan->scan.terms;
    Datum target;
    int64_t count = 0;
    Eval *eval;

    TRY(eval_compile(s->worker, terms->operand, NULL, &eval));
    st = eval_datum(s->worker, eval, &target);
    if (st == OK && !target.is_null) {
        s->target = point_unpack(datum_str(&target));
        st = eval_count(s->worker->query, terms->nearest->count, false, &count);
    }
    if (st != OK && eval_is_value_error(st)) {
        error_clear(s->worker->ctx);
        return OK;
    }
    if (count > 0 && isfinite(s->target.x) && isfinite(s->target.y))
        s->wanted = (uint64_t)count;
done:
    return st;
}

static int compare_keys(const void *a, const void *b)
{
    return str_compare(*(const Str *)a, *(const Str *)b);
}

Status point_sweep_run(Query *query, const ScanSource *table, uint32_t limit, Candidates *out)
{
    Status st = OK;
    Sweep s = {.worker = query->caller,
               .table = table,
               .scope = scope_open(query->scope, "sweep"),
               .radius = INFINITY};
    Oid index = table->plan->scan.terms->index->object.oid;
    Side sides[2] = {0};

    *out = (Candidates){.overflow = true};
    s.step_scope = scope_open(s.scope, "strip");
    TRY(read_operands(&s));
    if (s.wanted == 0 || s.wanted > limit)
        goto done;
    TRY(prepare_rows(&s));
    TRY(open_sides(&s, sides));
    for (int i = 0; (sides[0].entries || sides[1].entries) && !is_hopeless(&s, limit); i = !i) {
        if (sides[i].entries)
            TRY(advance(&s, &sides[i]));
    }
    usage_add(query->env->usage, index, USAGE_INDEX_SCANS, 1);
    usage_add(query->env->usage, index, USAGE_INDEX_ROWS, s.entries_count);
    TRY(shrink_radius(&s));
    /* With too few rows at a finite distance, those with NULL or NaN are wanted too. */
    if (sides[0].entries || sides[1].entries || !isfinite(s.radius))
        goto done;
    out->overflow = false;
    for (uint32_t i = 0; i < s.found.count; i++)
        array_push(query->scope, &out->keys, str_copy(query->scope, s.found.data[i].key));
    TRY(sort_array(query->ctx, out->keys.data, out->keys.count, sizeof(Str), compare_keys));
done:
    scope_reset(query->caller->batch);
    scope_close(s.scope);
    return st;
}
