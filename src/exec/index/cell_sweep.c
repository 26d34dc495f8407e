// SPDX-License-Identifier: Apache-2.0
//
// The values nearest to a point, through a GiST or SP-GiST index with cells (func/index/cells.h). A
// best-first search keeps cells and entries in a queue, by the least distance that their values can
// have. It fetches the rows of the entries and applies the scan's filters. Once enough rows have
// passed, the distance of the last wanted one bounds how far it must go. See term_search.h.
#include "base/sort.h"
#include "exec/eval/eval.h"
#include "exec/index/nearest.h"
#include "exec/index/term_search.h"
#include "exec/join/join.h"
#include "func/datum_kernel.h"
#include "func/index/cells.h"

#include <math.h>

#define STEP_ROWS_MAX   128u
/* A cell with more entries is split. */
#define CELL_ENTRIES    48u
#define PROBE_ENTRIES   12u
/* A cell that is so many times as wide as the circle of the search is split without reading it. */
#define SPLIT_FACTOR    4
/* Fetching a row costs about as much as reading so many entries. */
#define ENTRIES_PER_ROW 4

typedef struct Neighbour {
    double distance;
    Str key;
} Neighbour;

/* A cell, or an entry. */
typedef struct Queued {
    Cell cell;
    double distance; /* none of its values is nearer */
    double expected; /* of a cell: a guess at the radius, from the values of its size class */
    Str key; /* of an entry's row; of a cell, the first entry that has not been read yet, if known
              */
    bool is_entry;
} Queued;

typedef struct Sweep {
    Worker *worker;
    const ScanSource *table;
    Scope *scope;
    Scope *scratch; /* of one read of the index */
    Point target;
    uint64_t wanted;
    Filter *filter;
    Eval *value;              /* the indexed one */
    const FuncInfo *distance; /* from that to the target */
    Datum operand;
    RowCodec *codec; /* of the columns that these two read */
    bool *is_read;   /* by column of the scan */
    Vector *nulls;   /* for the others */
    ARRAY(Neighbour) found;
    uint32_t ranked;                    /* of `found`, the last time that they were sorted */
    double radius;                      /* infinite until enough rows have passed */
    ARRAY(Queued) queue;                /* a binary heap, nearest first */
    uint64_t entries_count, rows_count; /* that were read */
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
    s->distance = operator_exact("<->", scan_sweep(scan)->point->type.oid, OID_POINT)->func;
    Status st = scan_filter_new(s->worker, plan, &s->filter);
    return st == OK ? eval_compile(s->worker, scan_sweep(scan)->point, &visible, &s->value) : st;
}

/* The rows in the layout of the scan. The keys of those that exist move to the front. */
static Status fetch(const Sweep *s, Str *keys, uint32_t count, Batch *out)
{
    Status st = OK;
    Worker *worker = s->worker;
    const ScanPlan *scan = &s->table->plan->scan;
    uint32_t columns = s->table->columns_count;
    bool found[STEP_ROWS_MAX];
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

/* The same as the sort will compute. */
static Status measure(const Sweep *s, const Datum *value, double *out)
{
    Worker *worker = s->worker;
    FuncCall call = inverted_call(worker->ctx, worker->batch, worker->query->env);
    Datum result = {.type = sql_type(OID_FLOAT8)};

    call.func = s->distance;
    Status st = kernel_apply(&call, s->distance->kernel, (Datum[]){*value, s->operand}, 2, &result);
    *out = st == OK && !result.is_null ? result.float64 : NAN;
    return st;
}

/* Notes the rows that pass the filters and lie within the radius. */
static Status visit_rows(Sweep *s, Str *keys, uint32_t count)
{
    Status st = OK;
    const uint32_t *selected = NULL;
    const Vector *values;
    Batch rows;

    TRY(fetch(s, keys, count, &rows));
    if (s->filter && rows.rows_count)
        TRY(filter_run(s->worker, s->filter, &rows, &rows, &selected));
    if (rows.rows_count == 0)
        return OK;
    TRY(eval_run(s->worker, s->value, &rows, &values));
    for (uint32_t i = 0; i < rows.rows_count; i++) {
        Datum value = datum_from_vector(values, i);
        double distance = NAN;

        if (!value.is_null)
            TRY(measure(s, &value, &distance));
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
            s->radius = found[i].distance;
    }
    s->ranked = s->found.count = kept;
done:
    return st;
}

// --- the queue ----------------------------------------------------------------------------------

static void enqueue(Sweep *s, Queued item)
{
    item.distance = cell_distance(item.cell, s->target);
    if (item.distance > s->radius)
        return;
    uint32_t at = s->queue.count;

    array_push(s->scope, &s->queue, item);
    for (; at > 0 && s->queue.data[(at - 1) / 2].distance > item.distance; at = (at - 1) / 2)
        s->queue.data[at] = s->queue.data[(at - 1) / 2];
    s->queue.data[at] = item;
}

static Queued dequeue(Sweep *s)
{
    Queued *heap = s->queue.data;
    Queued first = heap[0], last = heap[--s->queue.count];
    uint32_t at = 0;

    for (uint32_t child; (child = 2 * at + 1) < s->queue.count; at = child) {
        child += child + 1 < s->queue.count && heap[child + 1].distance < heap[child].distance;
        if (heap[child].distance >= last.distance)
            break;
        heap[at] = heap[child];
    }
    heap[at] = last;
    return first;
}

static bool has_candidates(const Sweep *s)
{
    return s->queue.count > 0 && s->queue.data[0].distance <= s->radius;
}

// --- cells --------------------------------------------------------------------------------------

/* Some entries in a row, valid until the next read. */
typedef struct Entries {
    uint32_t count;
    Cell cells[CELL_ENTRIES];
    Str row_keys[CELL_ENTRIES];
    Str next; /* the least key that has not been read; empty at the end of the range */
} Entries;

static Status decode_entry(const Sweep *s, Str entry, Cell *out)
{
    Ctx *ctx = s->worker->ctx;
    Datum head;
    Status st =
        key_decode(ctx, s->scratch, &(KeyColumn){.type = sql_type(OID_BYTEA)}, &entry, &head);

    if (st != OK)
        return st;
    Str bytes = datum_str(&head); /* the column's number and the term */
    if (head.is_null || bytes.len == 0 ||
        !cell_of_term(str_make(bytes.ptr + 1, bytes.len - 1), out))
        return error_raise(ctx, E_INDEX_CORRUPTED, "a geometric index has a malformed entry");
    return OK;
}

/* Up to `max` entries, from the start of one cell to the end of another, but none before `from`. */
static Status read_entries(Sweep *s, const Cell ends[static 2], Str from, uint32_t max,
                           Entries *out)
{
    Status st = OK;
    const Query *query = s->worker->query;
    const TermPlan *terms = s->table->plan->scan.terms;
    char low[CELL_TERM_BYTES], high[CELL_TERM_BYTES];
    Str keys[CELL_ENTRIES], values[CELL_ENTRIES];
    RawScan *scan;

    out->count = 0;
    out->next = (Str){0};
    scope_reset(s->scratch);
    KeyRange range = inverted_key_range(s->scratch, str_make(&(char){(char)(terms->column + 1)}, 1),
                                        &(TermSearch){.low = cell_term(ends[0], false, low),
                                                      .high = cell_term(ends[1], true, high)});
    if (from.len && str_compare(from, range.low) > 0)
        range.low = from;
    if (str_compare(range.low, range.high) >= 0)
        return OK;
    TRY(budget_spend(query->ctx, query->budget,
                     BUDGET_OF_LOOKUP + (uint64_t)max * BUDGET_OF_POSTING));
    TRY(table_raw_scan_open(query->ctx, s->scratch, query->env->snapshot, terms->index->relation_id,
                            range, false, &scan));
    for (uint32_t count = 1; count && out->count < max;) {
        TRY(table_raw_scan_next(query->ctx, scan, keys, values, max - out->count, &count));
        if (count == CELL_ENTRIES && ends[0].bits < CELL_BITS) { /* its halves are read instead */
            out->next = str_copy(s->scope, keys[0]);
            s->entries_count += count;
            return OK;
        }
        for (uint32_t i = 0; i < count; i++, out->count++) {
            TRY(decode_entry(s, keys[i], &out->cells[out->count]));
            out->row_keys[out->count] = str_copy(s->scratch, values[i]);
        }
        if (out->count == max) /* the copy's terminator makes it the next possible key */
            out->next = str_make(str_copy(s->scope, keys[count - 1]).ptr, keys[count - 1].len + 1);
    }
    s->entries_count += out->count;
done:
    return st;
}

static void split(Sweep *s, Queued item)
{
    Cell whole = item.cell;

    if (whole.bits == CELL_BITS) { /* many values lie in one place */
        enqueue(s, item);
        return;
    }
    for (int i = 0; i < 2; i++) {
        item.cell = cell_half(whole, i);
        enqueue(s, item);
    }
}

/* Replaces a cell by its entries, or by its halves if those are many. */
static Status visit_cell(Sweep *s, Queued item)
{
    Status st = OK;
    Entries entries;

    if (cell_clearance(item.cell) >
        SPLIT_FACTOR * MAX(item.distance, MIN(item.expected, s->radius))) {
        split(s, item);
        return OK;
    }
    TRY(read_entries(s, (Cell[]){item.cell, item.cell}, item.key, CELL_ENTRIES, &entries));
    for (uint32_t i = 0; i < entries.count; i++) {
        TRY(scope_charge(s->worker->ctx, s->scope, 2 * sizeof(Queued) + entries.row_keys[i].len));
        enqueue(s, (Queued){entries.cells[i], .key = str_copy(s->scope, entries.row_keys[i]),
                            .is_entry = true});
    }
    item.key = entries.next;
    if (item.key.len)
        split(s, item);
done:
    return st;
}

/* The entries that follow the target's position tell how dense the class is there. */
static Status enqueue_class(Sweep *s, uint8_t size_class)
{
    Status st = OK;
    Cell all = {.size_class = size_class};
    double nearest = INFINITY, second = INFINITY;
    Entries entries;

    TRY(read_entries(s, (Cell[]){cell_at(s->target, size_class), all}, (Str){0}, PROBE_ENTRIES,
                     &entries));
    for (uint32_t i = 0; i < entries.count; i++) {
        double distance = cell_distance(entries.cells[i], s->target);

        second = MIN(second, MAX(nearest, distance));
        nearest = MIN(nearest, distance);
    }
    enqueue(s, (Queued){all, .expected = second});
done:
    return st;
}

static Status enqueue_classes(Sweep *s)
{
    Status st = OK;
    Entries first;

    if (scan_sweep(&s->table->plan->scan)->point->type.oid == OID_POINT)
        return enqueue_class(s, 0);
    for (uint32_t next = 0; next <= CELL_SIZE_MAX; next = first.cells[0].size_class + 1u) {
        TRY(read_entries(s, (Cell[]){{.size_class = (uint8_t)next}, {.size_class = CELL_SIZE_MAX}},
                         (Str){0}, 1, &first));
        if (first.count == 0)
            break;
        TRY(enqueue_class(s, first.cells[0].size_class));
    }
done:
    return st;
}

static bool is_too_long(const Sweep *s, uint32_t limit)
{
    return s->rows_count + s->entries_count / ENTRIES_PER_ROW > limit;
}

/* Fetches the next rows: those that are missing, or more if many have failed the filters. */
static Status advance(Sweep *s, uint32_t limit)
{
    Status st = OK;
    uint64_t missing = s->wanted - MIN(s->found.count, s->wanted);
    uint64_t step = MIN(MAX(missing, s->rows_count / 2), STEP_ROWS_MAX);
    Str keys[STEP_ROWS_MAX];
    uint32_t count = 0;

    while (count < MAX(step, 1) && has_candidates(s) && !is_too_long(s, limit)) {
        Queued item = dequeue(s);

        if (item.is_entry)
            keys[count++] = item.key;
        else
            TRY(visit_cell(s, item));
    }
    s->rows_count += count;
    if (count)
        TRY(visit_rows(s, keys, count));
    /* Sorting after each new row would be quadratic if many are wanted. */
    if (s->found.count >= s->wanted && s->found.count > s->ranked + s->ranked / 8)
        TRY(shrink_radius(s));
done:
    return st;
}

/* s->wanted stays 0 if the index is of no use. An operand that fails is left for the sort, which
   raises the error if there is a row. */
static Status read_operands(Sweep *s)
{
    Status st = OK;
    const TermPlan *terms = s->table->plan->scan.terms;
    int64_t count = 0;
    Eval *eval;

    TRY(eval_compile(s->worker, terms->operand, NULL, &eval));
    st = eval_datum(s->worker, eval, &s->operand);
    if (st == OK && !s->operand.is_null) {
        s->operand = datum_copy(s->scope, &s->operand);
        s->target = point_unpack(datum_str(&s->operand));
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

Status cell_sweep_run(Query *query, const ScanSource *table, uint32_t limit, Candidates *out)
{
    Status st = OK;
    Sweep s = {.worker = query->caller,
               .table = table,
               .scope = scope_open(query->scope, "sweep"),
               .radius = INFINITY};
    Oid index = table->plan->scan.terms->index->object.oid;

    *out = (Candidates){.overflow = true};
    s.scratch = scope_open(s.scope, "entries");
    TRY(read_operands(&s));
    if (s.wanted == 0 || s.wanted > limit)
        goto done;
    TRY(prepare_rows(&s));
    TRY(enqueue_classes(&s));
    while (has_candidates(&s) && !is_too_long(&s, limit))
        TRY(advance(&s, limit));
    usage_add(query->env->usage, index, USAGE_INDEX_SCANS, 1);
    usage_add(query->env->usage, index, USAGE_INDEX_ROWS, s.entries_count);
    TRY(shrink_radius(&s));
    /* With too few rows at a finite distance, those with NULL or NaN are wanted too. */
    if (has_candidates(&s) || !isfinite(s.radius))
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
