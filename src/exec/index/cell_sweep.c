// SPDX-License-Identifier: Apache-2.0
//
// The values nearest to a point, through a GiST or SP-GiST index with cells (func/index/cells.h). A
// best-first search keeps cells and entries in a queue, by the least distance that their values can
// have. It fetches the rows of the entries and applies the scan's filters. Once enough rows have
// passed, the distance of the last wanted one bounds how far it must go. The entries of a cell
// come from a read of the index. If they are a run in the cache, the cells below it need no more
// reads, and are always cut to their entries. See term_search.h.
#include "base/sort.h"
#include "exec/eval/eval.h"
#include "exec/index/cell_tree.h"
#include "exec/index/nearest.h"
#include "exec/index/sweep_reads.h"
#include "exec/index/term_search.h"
#include "exec/join/join.h"
#include "func/datum_kernel.h"
#include "func/index/cells.h"
#include "storage/table/table_run.h"

#include <math.h>

#define STEP_ROWS_MAX   128u
/* A cell with more entries is split. */
#define CELL_ENTRIES    48u
#define RUN_ENTRIES     8u /* the same for a run */
/* A shorter run is bisected without a tree. */
#define TREE_ENTRIES    256u
#define RUNS_MAX        16u /* that are tried at the start */
#define PROBE_ENTRIES   12u
/* A cell that is so many times as wide as the circle of the search is split without reading it. */
#define SPLIT_FACTOR    4
/* Cells are cut to their entries at the first levels, which part the signs of the coordinates, and
   then after so many splits. */
#define SIGN_BITS       2u
#define TIGHTEN_BITS    4u
/* Fetching a row costs about as much as reading so many entries. */
#define ENTRIES_PER_ROW 4
/* Under SERIALIZABLE, a part of a run with fewer entries counts as read even if it lies outside. */
#define SPARED_ENTRIES  256u
#define CHARGE_BYTES    ((size_t)16 << 10)

typedef struct Neighbour {
    double distance;
    Str key;
} Neighbour;

/* A cell whose entries must be read from the index. */
typedef struct Unread {
    Cell cell;
    double expected;    /* a guess at the radius, from the values of its size class */
    Str from;           /* the first entry that has not been read yet, if known */
    uint8_t tight_bits; /* of the last cell above it that was cut to its entries */
} Unread;

typedef struct Run {
    EntryRun entries;
    const CellNode *tree; /* of its row group; may be NULL */
} Run;

typedef enum QueuedKind { QUEUED_ENTRY, QUEUED_CELL, QUEUED_RUN, QUEUED_NODE } QueuedKind;

typedef struct Queued {
    double distance; /* none of its values is nearer */
    QueuedKind kind;
    union {
        Str row_key;
        const Unread *unread;
        struct {
            const EntryRun *run;
            uint32_t low, high;
        } part;
        struct {
            const Run *run;
            const CellNode *node;
        } tree;
    };
} Queued;

typedef struct Sweep {
    Worker *worker;
    const ScanSource *table;
    Scope *scope;
    Scope *scratch;    /* of one read of the index */
    Snapshot snapshot; /* for the index */
    SweepReads *reads; /* NULL: the snapshot's observer, if any, is told by each read */
    CellTarget target;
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
    uint64_t reads_count;               /* of the index; each costs about as much as a row */
    size_t uncharged_bytes;             /* of the queue */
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
    Oid type = index_opclass(scan->terms->index, scan->terms->column)->type;
    s->distance = operator_exact("<->", type, cell_target_type(type))->func;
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
    *out = st == OK && !result.is_null ? cell_target_distance(&s->target, result.float64) : NAN;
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

        if (!value.is_null && !cell_value_is_beyond(&value, &s->target, s->radius))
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

static double distance_to(const Sweep *s, Cell cell)
{
    CellBounds bounds = cell_bounds(cell);

    return cell_bounds_distance(&bounds, &s->target);
}

static void enqueue(Sweep *s, Queued item)
{
    uint32_t at = s->queue.count;

    s->uncharged_bytes += 2 * sizeof item;
    array_push(s->scope, &s->queue, item);
    for (; at > 0 && s->queue.data[(at - 1) / 2].distance > item.distance; at = (at - 1) / 2)
        s->queue.data[at] = s->queue.data[(at - 1) / 2];
    s->queue.data[at] = item;
}

static void enqueue_cell(Sweep *s, const Unread *unread, double distance)
{
    if (s->reads) {
        sweep_reads_add_class(s->reads, unread->cell.size_class);
        s->uncharged_bytes += sweep_reads_add_cell(s->reads, unread->cell, distance);
    }
    if (distance > s->radius)
        return;
    Unread *copy = scope_new(s->scope, Unread);

    *copy = *unread;
    s->uncharged_bytes += sizeof *copy;
    enqueue(s, (Queued){distance, QUEUED_CELL, .unread = copy});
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

// --- runs ---------------------------------------------------------------------------------------

static Status decode_entry(const Sweep *s, Str entry, Cell *out)
{
    if (cell_of_entry(entry, out))
        return OK;
    return error_raise(s->worker->ctx, E_INDEX_CORRUPTED,
                       "a geometric index has a malformed entry");
}

/* Of a cell with so many entries of a run. */
static void note_cell(Sweep *s, Cell cell, uint32_t entries_count)
{
    sweep_reads_add_class(s->reads, cell.size_class);
    if (entries_count >= SPARED_ENTRIES)
        s->uncharged_bytes += sweep_reads_add_cell(s->reads, cell, distance_to(s, cell));
}

/* REQUIRES: low < high. */
static Status enqueue_part(Sweep *s, const EntryRun *run, uint32_t low, uint32_t high)
{
    Status st = OK;
    Queued item = {.kind = QUEUED_RUN, .part = {run, low, high}};
    Cell first, last;

    TRY(decode_entry(s, chunk_string(run->keys, low), &first));
    last = first;
    if (high - low > 1)
        TRY(decode_entry(s, chunk_string(run->keys, high - 1), &last));
    if (first.size_class == last.size_class) {
        Cell cell = cell_around(first, last);

        item.distance = distance_to(s, cell);
        if (s->reads)
            note_cell(s, cell, high - low);
    }
    s->entries_count++;
    if (item.distance <= s->radius)
        enqueue(s, item);
done:
    return st;
}

/* Replaces a part of a run by its entries, or by its halves if those are many. */
static Status visit_part(Sweep *s, const EntryRun *run, uint32_t low, uint32_t high)
{
    Status st = OK;

    if (high - low <= RUN_ENTRIES) {
        for (uint32_t row = low; row < high; row++)
            TRY(enqueue_part(s, run, row, row + 1));
        return OK;
    }
    uint32_t middle = cell_run_middle(run->keys, low, high);
    TRY(enqueue_part(s, run, low, middle));
    TRY(enqueue_part(s, run, middle, high));
done:
    return st;
}

static void enqueue_node(Sweep *s, const Run *run, const CellNode *node)
{
    Queued item = {.kind = QUEUED_NODE, .tree = {run, node}};

    if (node->high <= run->entries.low || node->low >= run->entries.high)
        return;
    item.distance = cell_bounds_distance(&node->bounds, &s->target);
    if (s->reads && node->has_cell)
        note_cell(s, (Cell){node->position, node->size_class, node->bits}, node->high - node->low);
    s->entries_count++;
    if (item.distance > s->radius)
        return;
    __builtin_prefetch(&run->tree[node->halves]);
    __builtin_prefetch(&run->tree[node->halves] + 1);
    enqueue(s, item);
}

static Status visit_node(Sweep *s, const Run *run, const CellNode *node)
{
    if (node->halves == 0)
        return visit_part(s, &run->entries, MAX(node->low, run->entries.low),
                          MIN(node->high, run->entries.high));
    enqueue_node(s, run, &run->tree[node->halves]);
    enqueue_node(s, run, &run->tree[node->halves + 1]);
    return OK;
}

/* Enqueues the entries of the scan if they are a run. */
static Status try_run(Sweep *s, const RawScan *scan, bool *is_run)
{
    EntryRun run;
    Status st = table_raw_scan_as_run(s->worker->ctx, s->scope, scan, &run, is_run);

    if (st != OK || !*is_run || run.low == run.high)
        return st;
    Run *kept = scope_new(s->scope, Run);

    kept->entries = run;
    if (run.high - run.low >= TREE_ENTRIES)
        st = cell_tree_pin(s->worker->ctx, s->scope, &run, &kept->tree);
    if (st != OK || kept->tree == NULL)
        return st == OK ? enqueue_part(s, &kept->entries, run.low, run.high) : st;
    enqueue_node(s, kept, kept->tree);
    return OK;
}

// --- cells --------------------------------------------------------------------------------------

/* Some entries in a row, valid until the next read. */
typedef struct Entries {
    uint32_t count;
    bool is_crowded; /* they are too many: none is given, but `next` and cells[0] are the first */
    Cell cells[CELL_ENTRIES];
    Str row_keys[CELL_ENTRIES];
    Str next; /* the least key that has not been read; empty at the end of the range */
} Entries;

/* From the start of one cell to the end of another, in s->scratch, which it resets. */
static KeyRange range_of(Sweep *s, const Cell ends[static 2])
{
    scope_reset(s->scratch);
    return sweep_key_range(s->scratch, s->table->plan->scan.terms, ends[0], ends[1]);
}

static Status open_entries(Sweep *s, KeyRange range, bool descending, uint32_t max, RawScan **out)
{
    const Query *query = s->worker->query;
    RelationId relation = s->table->plan->scan.terms->index->relation_id;
    Status st = budget_spend(query->ctx, query->budget,
                             BUDGET_OF_LOOKUP + (uint64_t)max * BUDGET_OF_POSTING);

    s->reads_count++;
    if (st == OK)
        st = ctx_check_cancel(query->ctx);
    if (st != OK)
        return st;
    return table_raw_scan_open(query->ctx, s->scratch, &s->snapshot, relation, range, descending,
                               out);
}

/* Up to `max` entries. With `may_be_crowded`, so many are not given. */
static Status read_entries(Sweep *s, RawScan *scan, uint32_t max, bool may_be_crowded, Entries *out)
{
    Status st = OK;
    Str keys[CELL_ENTRIES], values[CELL_ENTRIES];

    out->count = 0;
    out->is_crowded = false;
    out->next = (Str){0};
    for (uint32_t count = 1; count && out->count < max;) {
        TRY(table_raw_scan_next(s->worker->ctx, scan, keys, values, max - out->count, &count));
        s->entries_count += count;
        if (count == max && may_be_crowded) {
            out->next = str_copy(s->scope, keys[0]);
            out->is_crowded = true;
            return decode_entry(s, keys[0], &out->cells[0]);
        }
        for (uint32_t i = 0; i < count; i++, out->count++) {
            TRY(decode_entry(s, keys[i], &out->cells[out->count]));
            out->row_keys[out->count] = str_copy(s->scratch, values[i]);
        }
        if (out->count == max) /* the copy's terminator makes it the next possible key */
            out->next = str_make(str_copy(s->scope, keys[count - 1]).ptr, keys[count - 1].len + 1);
    }
done:
    return st;
}

/* Up to `max` entries, from the start of one cell to the end of another. */
static Status probe(Sweep *s, Cell first, Cell last, uint32_t max, Entries *out)
{
    RawScan *scan;
    Status st = open_entries(s, range_of(s, (Cell[]){first, last}), false, max, &scan);

    return st == OK ? read_entries(s, scan, max, false, out) : st;
}

static void split(Sweep *s, Unread item)
{
    Cell whole = item.cell;

    if (whole.bits == CELL_BITS) { /* many values lie in one place */
        enqueue_cell(s, &item, distance_to(s, whole));
        return;
    }
    for (int i = 0; i < 2; i++) {
        item.cell = cell_half(whole, i);
        enqueue_cell(s, &item, distance_to(s, item.cell));
    }
}

/* Cuts a cell to the smallest one with all its entries, which spares the reads of each level
   between the two. */
static Status tighten(Sweep *s, Unread *item, Cell first)
{
    Status st = OK;
    uint32_t count;
    RawScan *scan;
    Str key, value;
    Cell last = first;

    TRY(open_entries(s, range_of(s, (Cell[]){first, item->cell}), true, 1, &scan));
    TRY(table_raw_scan_next(s->worker->ctx, scan, &key, &value, 1, &count));
    if (count)
        TRY(decode_entry(s, key, &last));
    s->entries_count += count;
    item->cell = cell_around(first, last);
    item->tight_bits = item->cell.bits;
done:
    return st;
}

static void enqueue_entries(Sweep *s, const Entries *entries)
{
    for (uint32_t i = 0; i < entries->count; i++) {
        double distance = distance_to(s, entries->cells[i]);

        if (distance > s->radius)
            continue;
        enqueue(s, (Queued){distance, .row_key = str_copy(s->scope, entries->row_keys[i])});
        s->uncharged_bytes += entries->row_keys[i].len;
    }
}

static bool is_too_wide(const Sweep *s, const Unread *item, double distance)
{
    double radius = MAX(distance, MIN(item->expected, s->radius));

    return cell_clearance(item->cell) > SPLIT_FACTOR * (radius + s->target.blur);
}

/* Splits a cell without reading it, and goes on with its nearer half. */
static void descend(Sweep *s, Unread item, double distance)
{
    do {
        Unread other = item;

        other.cell = cell_half(item.cell, true);
        item.cell = cell_half(item.cell, false);
        double other_distance = distance_to(s, other.cell);
        if (other_distance <= distance) { /* one half is as near as the whole */
            Cell upper = other.cell;

            other.cell = item.cell;
            other_distance = distance_to(s, other.cell);
            item.cell = upper;
        }
        enqueue_cell(s, &other, other_distance);
    } while (is_too_wide(s, &item, distance));
    enqueue_cell(s, &item, distance_to(s, item.cell));
}

/* Replaces a cell by its entries, or by its halves if those are many. */
static Status visit_cell(Sweep *s, Unread item, double distance)
{
    Status st = OK;
    bool is_run;
    RawScan *scan;
    Entries entries;

    /* Another quadrant than the target's is cut to its entries sooner than it is split. */
    if (is_too_wide(s, &item, distance) && (distance == 0 || item.cell.bits > SIGN_BITS)) {
        descend(s, item, distance);
        return OK;
    }
    KeyRange range = range_of(s, (Cell[]){item.cell, item.cell});
    if (item.from.len && str_compare(item.from, range.low) > 0)
        range.low = item.from;
    if (str_compare(range.low, range.high) >= 0)
        return OK;
    TRY(open_entries(s, range, false, CELL_ENTRIES, &scan));
    TRY(try_run(s, scan, &is_run));
    if (is_run)
        return OK;
    TRY(read_entries(s, scan, CELL_ENTRIES, item.cell.bits < CELL_BITS, &entries));
    enqueue_entries(s, &entries);
    if (entries.is_crowded &&
        (item.cell.bits <= SIGN_BITS || item.cell.bits >= item.tight_bits + TIGHTEN_BITS))
        TRY(tighten(s, &item, entries.cells[0]));
    item.from = entries.next;
    if (item.from.len)
        split(s, item);
done:
    return st;
}

static Status try_range(Sweep *s, KeyRange range, bool *is_run)
{
    RawScan *scan;
    Status st = open_entries(s, range, false, 0, &scan);

    return st == OK ? try_run(s, scan, is_run) : st;
}

/* Unless the class is a run, the entries that follow the target's position tell how dense it is
   there. */
static Status enqueue_class(Sweep *s, uint8_t size_class)
{
    Status st = OK;
    Cell all = {.size_class = size_class};
    double nearest = INFINITY, second = INFINITY;
    bool is_run = false;
    Entries entries;

    if (s->snapshot.observer == NULL) /* it would count the whole range as read */
        TRY(try_range(s, range_of(s, (Cell[]){all, all}), &is_run));
    if (is_run)
        return OK;
    TRY(probe(s, cell_at(s->target.centre, size_class), all, PROBE_ENTRIES, &entries));
    if (entries.count < 2) /* the target lies behind them all */
        TRY(probe(s, all, all, PROBE_ENTRIES, &entries));
    for (uint32_t i = 0; i < entries.count; i++) {
        double distance = distance_to(s, entries.cells[i]);

        second = MIN(second, MAX(nearest, distance));
        nearest = MIN(nearest, distance);
    }
    enqueue_cell(s, &(Unread){all, .expected = second}, 0);
done:
    return st;
}

/* Enqueues the whole index if it is a few runs; otherwise the queue stays empty. */
static Status try_all_runs(Sweep *s, bool *are_runs)
{
    Status st = OK;
    KeyRange all = range_of(s, (Cell[]){{.size_class = 0}, {.size_class = CELL_SIZE_MAX}});
    KeyRange pieces[RUNS_MAX];
    uint32_t count =
        table_cut_at_groups(s->worker->query->env->snapshot,
                            s->table->plan->scan.terms->index->relation_id, all, RUNS_MAX, pieces);

    *are_runs = count > 0;
    for (uint32_t i = 0; *are_runs && i < count; i++)
        TRY(try_range(s, pieces[i], are_runs));
    if (!*are_runs)
        s->queue.count = 0;
done:
    return st;
}

static Status enqueue_classes(Sweep *s)
{
    Status st = OK;
    bool are_runs;
    Entries first;

    TRY(try_all_runs(s, &are_runs));
    if (are_runs)
        return OK;
    if (scan_sweep(&s->table->plan->scan)->point->type.oid == OID_POINT)
        return enqueue_class(s, 0);
    for (uint32_t next = 0; next <= CELL_SIZE_MAX; next = first.cells[0].size_class + 1u) {
        TRY(probe(s, (Cell){.size_class = (uint8_t)next}, (Cell){.size_class = CELL_SIZE_MAX}, 1,
                  &first));
        if (first.count == 0)
            break;
        TRY(enqueue_class(s, first.cells[0].size_class));
    }
done:
    return st;
}

static bool is_too_long(const Sweep *s, uint32_t limit)
{
    return s->rows_count + s->reads_count + s->entries_count / ENTRIES_PER_ROW > limit;
}

static Status account(Sweep *s)
{
    Status st = scope_charge(s->worker->ctx, s->scope, s->uncharged_bytes);

    s->uncharged_bytes = 0;
    return st == OK ? ctx_check_cancel(s->worker->ctx) : st;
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

        switch (item.kind) {
        case QUEUED_ENTRY: keys[count++] = item.row_key; break;
        case QUEUED_CELL: TRY(visit_cell(s, *item.unread, item.distance)); break;
        case QUEUED_NODE: TRY(visit_node(s, item.tree.run, item.tree.node)); break;
        case QUEUED_RUN:
            if (item.part.high - item.part.low == 1)
                TRY(entry_run_value(s->worker->ctx, item.part.run, item.part.low, &keys[count++]));
            else
                TRY(visit_part(s, item.part.run, item.part.low, item.part.high));
            break;
        }
        if (s->uncharged_bytes >= CHARGE_BYTES)
            TRY(account(s));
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
    if (st == OK && !s->operand.is_null && cell_target_of(s->scope, &s->operand, &s->target)) {
        s->operand = datum_copy(s->scope, &s->operand);
        st = eval_count(s->worker->query, terms->nearest->count, false, &count);
    }
    if (st != OK && eval_is_value_error(st)) {
        error_clear(s->worker->ctx);
        return OK;
    }
    if (count > 0)
        s->wanted = (uint64_t)count;
done:
    return st;
}

/* The reads of a sharded index are observed one by one, since they are never runs. */
static void prepare_snapshot(Sweep *s)
{
    const TermPlan *terms = s->table->plan->scan.terms;

    s->snapshot = *s->worker->query->env->snapshot;
    if (s->snapshot.observer == NULL || relation_is_sharded(terms->index->relation_id))
        return;
    s->reads = sweep_reads_new(s->scope, terms, s->snapshot.observer);
    s->snapshot.observer = NULL;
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
    prepare_snapshot(&s);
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
    if (s.reads) /* also after an error, which a row may have caused */
        sweep_reads_report(s.reads, &s.target, s.radius);
    scope_reset(query->caller->batch);
    scope_close(s.scope);
    return st;
}
