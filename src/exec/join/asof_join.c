// SPDX-License-Identifier: Apache-2.0
//
// The as-of join. The right rows are sorted by the equality keys and then by the ordering key, in
// the direction in which the match is the last row that does not come after the left value. A hash
// table leads from the equality keys to their group of rows, which each left row then searches by
// bisection. Both sides are read in parallel, and the left rows keep their order. The right rows
// stay in memory, charged to the query.
#include "base/scratch.h"
#include "exec/builders.h"
#include "exec/eval/eval.h"
#include "exec/sorter.h"
#include "types/compare.h"

typedef struct AsofJoin {
    Stage probe;
    Stage build;
    const Plan *plan;
    uint32_t keys_count;  /* the equalities, and then the ordering key */
    uint32_t *key_fields; /* of the right tuples: the child's columns, then the computed keys */
    uint32_t *sources;    /* by output column: its place among the left and then the right ones */
    bool admits_equal;
    SorterSpec sort;
    /* Set when the right side has been read. */
    const TupleLayout *layout;
    SortEntry *rows; /* in order; a row's word is the hash of its equality keys */
    uint32_t rows_count;
    uint64_t *order_words; /* by row; NULL unless one word decides the order */
    uint32_t *starts;      /* the first row of each group, and then rows_count */
    uint32_t *slots;       /* open addressing: a group's number + 1, or 0 */
    uint64_t slots_mask;
} AsofJoin;

/* A worker's state for either side. */
typedef struct AsofSide {
    Eval **evals;
    Vector *keys;
    Vector *columns;
    Sorter *sorter;        /* right */
    VectorBuffer *buffers; /* left: by output column */
    uint64_t *hashes, *words;
    Tuple *matches;
} AsofSide;

static AsofJoin *join_of_build(Stage *stage)
{
    return (AsofJoin *)((char *)stage - offsetof(AsofJoin, build));
}

static Status side_open(Worker *worker, const AsofJoin *self, int child, AsofSide **out)
{
    const JoinPlan *join = &self->plan->join;
    Visible visible = visible_of(self->plan->children[child]);
    AsofSide *side = *out = scope_new(worker->scope, AsofSide);

    side->keys = scope_new_array(worker->scope, Vector, self->keys_count);
    side->columns = scope_new_array(worker->scope, Vector,
                                    self->plan->columns_count + self->sort.columns_count);
    return eval_compile_list(worker, child ? &join->right_keys : &join->left_keys, &visible,
                             &side->evals);
}

/* Computes the keys, and lists the rows that can have a match. */
static Status side_keys(Worker *worker, const AsofJoin *self, AsofSide *side, const Batch *in,
                        uint32_t *rows, uint32_t *count)
{
    Status st = OK;
    const Vector *key;

    for (*count = 0; *count < in->rows_count; ++*count)
        rows[*count] = *count;
    for (uint32_t k = 0; k < self->keys_count; k++) {
        uint32_t kept = 0;

        TRY(eval_run(worker, side->evals[k], in, &key));
        side->keys[k] = *key;
        if (self->plan->join.null_safe[k])
            continue;
        for (uint32_t i = 0; i < *count; i++) {
            rows[kept] = rows[i];
            kept += !vector_is_null(key, rows[i]);
        }
        *count = kept;
    }
done:
    return st;
}

static void hash_equalities(const AsofJoin *self, const Vector *keys, uint32_t rows, uint64_t *out)
{
    if (self->keys_count == 1)
        memset(out, 0, rows * sizeof *out);
    for (uint32_t k = 0; k + 1 < self->keys_count; k++)
        vector_hash(&keys[k], rows, out, k > 0);
}

/* Key `k` of a right row, as a constant vector. REQUIRES: it is not NULL. */
static Vector key_of_tuple(const AsofJoin *self, Tuple tuple, uint32_t k)
{
    const TupleField *field = &self->layout->fields[self->key_fields[k]];

    return (Vector){.type = field->type,
                    .phys = field->phys,
                    .form = VECTOR_CONST,
                    .values = tuple + field->offset};
}

static bool has_equal_keys(const AsofJoin *self, Tuple tuple, const Vector *keys, uint32_t row)
{
    for (uint32_t k = 0; k + 1 < self->keys_count; k++) {
        bool is_null = tuple_field_is_null(&self->layout->fields[self->key_fields[k]], tuple);
        Vector stored = key_of_tuple(self, tuple, k);

        if (is_null != vector_is_null(&keys[k], row) ||
            (!is_null && !vector_equal(&stored, 0, &keys[k], row)))
            return false;
    }
    return true;
}

// --- the right side ----------------------------------------------------------------------------

static Status build_open(Worker *worker, Stage *stage, void **out)
{
    const AsofJoin *self = join_of_build(stage);
    AsofSide *side;
    Status st = side_open(worker, self, 1, &side);

    side->sorter = sorter_new(worker->scope, &self->sort);
    *out = side;
    return st;
}

static Status build_push(Worker *worker, Stage *stage, void *state, const Batch *in)
{
    Status st = OK;
    const AsofJoin *self = join_of_build(stage);
    AsofSide *side = state;
    const Vector **keys = scope_new_array(worker->batch, const Vector *, self->keys_count);
    uint32_t rows[BATCH_ROWS_MAX], count;

    TRY(side_keys(worker, self, side, in, rows, &count));
    for (uint32_t i = 0; i < self->plan->children[1]->columns_count; i++)
        side->columns[i] = in->columns[i];
    for (uint32_t k = 0; k < self->keys_count; k++) {
        side->columns[self->key_fields[k]] = side->keys[k];
        keys[k] = &side->keys[k];
    }
    Batch all = {in->rows_count, self->sort.columns_count, side->columns};

    if (count > 0)
        TRY(sorter_add_rows(worker->ctx, side->sorter, &all, keys, rows, count));
done:
    return st;
}

static const StageOps build_ops = {.name = "as-of build", .open = build_open, .push = build_push};

/* Sets the hashes, the order words and the starts. */
static Status find_groups(Query *query, AsofJoin *self, uint32_t *groups_count)
{
    Status st = OK;
    uint32_t last = self->keys_count - 1;
    VectorBuffer *buffers = vector_buffers_new(query->scope, self->keys_count);
    Vector *keys = scope_new_array(query->scope, Vector, self->keys_count);
    Tuple tuples[BATCH_ROWS_MAX];
    uint64_t hashes[BATCH_ROWS_MAX];

    *groups_count = 0;
    for (uint32_t first = 0, count; first < self->rows_count; first += count) {
        count = MIN(self->rows_count - first, BATCH_ROWS_MAX);
        TRY(ctx_check_cancel(query->ctx));
        sort_entries_fetch(self->layout, self->rows + first, count, tuples);
        for (uint32_t k = 0; k <= last; k++)
            tuple_gather(self->layout, self->key_fields[k], tuples, count, &buffers[k], &keys[k]);
        hash_equalities(self, keys, count, hashes);
        if (self->order_words)
            order_first_words(&self->sort.keys[last], &keys[last], count,
                              self->order_words + first);
        for (uint32_t i = 0, row = first; i < count; i++, row++) {
            self->rows[row].word = hashes[i];
            if (row == 0 || !has_equal_keys(self, self->rows[row - 1].tuple, keys, i))
                self->starts[(*groups_count)++] = row;
        }
    }
    self->starts[*groups_count] = self->rows_count;
done:
    return st;
}

static Status index_groups(Query *query, AsofJoin *self)
{
    Status st = OK;
    const KeyColumn *ordering = &self->sort.keys[self->keys_count - 1];
    size_t rows = self->rows_count, slots_count = 2;
    uint32_t groups_count;
    void *memory;

    if (order_reads_plainly(ordering) && phys_size[type_phys(ordering->type)] <= sizeof(uint64_t)) {
        TRY(scope_alloc_data(query->ctx, query->scope, rows * sizeof(uint64_t), &memory));
        self->order_words = memory;
    }
    TRY(scope_alloc_data(query->ctx, query->scope, (rows + 1) * sizeof(uint32_t), &memory));
    self->starts = memory;
    TRY(find_groups(query, self, &groups_count));
    while (slots_count < 2 * (size_t)groups_count)
        slots_count *= 2;
    TRY(scope_alloc_data(query->ctx, query->scope, slots_count * sizeof(uint32_t), &memory));
    self->slots = memset(memory, 0, slots_count * sizeof(uint32_t));
    self->slots_mask = slots_count - 1;
    for (uint32_t group = 0; group < groups_count; group++) {
        uint64_t at = self->rows[self->starts[group]].word & self->slots_mask;

        if (group % BATCH_ROWS_MAX == 0)
            TRY(ctx_check_cancel(query->ctx));
        while (self->slots[at])
            at = (at + 1) & self->slots_mask;
        self->slots[at] = group + 1;
    }
done:
    return st;
}

static Status build_complete(Query *query, void *arg)
{
    Status st = OK;
    AsofJoin *self = arg;
    Sorter *sorters[QUERY_WORKERS_MAX];
    uint32_t count = 0;
    uint64_t rows = 0;

    for (uint32_t i = 0; i < query->workers_max; i++) {
        const AsofSide *side = stage_state(&self->build, i);

        if (side && side->sorter->count > 0) {
            sorters[count++] = side->sorter;
            rows += side->sorter->count;
        }
    }
    if (count == 0)
        return OK;
    if (rows >= UINT32_MAX - BATCH_ROWS_MAX)
        FAIL(query->ctx, E_PROGRAM_LIMIT_EXCEEDED, "too many rows on the right of an as-of join");
    self->layout = &sorters[0]->layout;
    TRY(sorters_sort(query, query->scope, (Sorters){sorters, count}, SORT_WANTS_ALL, &self->rows,
                     &rows));
    self->rows_count = (uint32_t)rows;
    TRY(index_groups(query, self));
done:
    return st;
}

// --- the left side -----------------------------------------------------------------------------

static Status probe_open(Worker *worker, Stage *stage, void **out)
{
    const AsofJoin *self = (AsofJoin *)stage;
    AsofSide *side;
    Status st = side_open(worker, self, 0, &side);

    side->buffers = vector_buffers_new(worker->scope, self->plan->columns_count + 1);
    side->hashes = scope_new_scratch(worker->scope, uint64_t, BATCH_ROWS_MAX);
    side->words = scope_new_scratch(worker->scope, uint64_t, BATCH_ROWS_MAX);
    side->matches = scope_new_scratch(worker->scope, Tuple, BATCH_ROWS_MAX);
    *out = side;
    return st;
}

/* The right rows among which a left row's match is, if it has one. */
typedef struct Search {
    uint32_t row; /* of the left batch */
    uint32_t first, count;
} Search;

/* Starts a search for each of the rows that has a group, and returns their number. */
static uint32_t start_searches(const AsofJoin *self, const AsofSide *side, const uint32_t *rows,
                               uint32_t count, Search *out)
{
    uint32_t found = 0;

    for (uint32_t i = 0; i < count; i++) {
        uint64_t hash = side->hashes[rows[i]];

        for (uint64_t at = hash & self->slots_mask; self->slots[at];
             at = (at + 1) & self->slots_mask) {
            const uint32_t *start = &self->starts[self->slots[at] - 1];
            const SortEntry *first = &self->rows[start[0]];

            if (first->word == hash && has_equal_keys(self, first->tuple, side->keys, rows[i])) {
                out[found++] = (Search){rows[i], start[0], start[1] - start[0]};
                break;
            }
        }
    }
    return found;
}

/* Whether the inequality holds for right row `at` and left row `row`. */
static inline bool is_candidate(const AsofJoin *self, const AsofSide *side, uint32_t at,
                                uint32_t row)
{
    if (self->order_words) {
        uint64_t right = self->order_words[at], left = side->words[row];

        return (right < left) | ((right == left) & self->admits_equal);
    }
    uint32_t last = self->keys_count - 1;
    Vector stored = key_of_tuple(self, self->rows[at].tuple, last);
    int order = vector_compare(&stored, 0, &side->keys[last], row);

    return order == 0 ? self->admits_equal : (order > 0) == self->sort.keys[last].descending;
}

/* Narrows each search to one row. They take their steps in turn and without branches, so that their
   cache misses overlap. */
static void bisect(const AsofJoin *self, const AsofSide *side, Search *searches, uint32_t count)
{
    for (uint32_t widths = 2; widths > 1;) {
        widths = 0;
        for (uint32_t i = 0; i < count; i++) {
            Search *search = &searches[i];
            uint32_t half = search->count / 2;

            if (half == 0)
                continue;
            search->first += half * is_candidate(self, side, search->first + half, search->row);
            search->count -= half;
            widths |= search->count;
        }
    }
}

static void fill_output(Worker *worker, const AsofJoin *self, AsofSide *side, const Batch *left)
{
    uint32_t left_count = self->plan->children[0]->columns_count;

    for (uint32_t i = 0; i < self->plan->columns_count; i++) {
        uint32_t source = self->sources[i];
        Datum null = datum_null(self->plan->columns[i].type);

        if (source < left_count)
            side->columns[i] = left->columns[source];
        else if (self->rows_count == 0)
            datum_to_vector(&null, worker->batch, &side->columns[i]);
        else
            tuple_gather(self->layout, source - left_count, side->matches, left->rows_count,
                         &side->buffers[i], &side->columns[i]);
    }
}

static Status probe_push(Worker *worker, Stage *stage, void *state, const Batch *in)
{
    Status st = OK;
    const AsofJoin *self = (AsofJoin *)stage;
    AsofSide *side = state;
    bool keeps_all = self->plan->join.type == JOIN_LEFT;
    uint32_t *rows = scope_new_scratch(worker->batch, uint32_t, in->rows_count);
    Search *searches = scope_new_scratch(worker->batch, Search, in->rows_count);
    uint32_t last = self->keys_count - 1, count = 0, matched = 0;
    Batch left = *in;

    if (self->rows_count > 0) {
        TRY(side_keys(worker, self, side, in, rows, &count));
        hash_equalities(self, side->keys, in->rows_count, side->hashes);
    }
    if (self->order_words)
        order_first_words(&self->sort.keys[last], &side->keys[last], in->rows_count, side->words);
    memset(side->matches, 0, in->rows_count * sizeof(Tuple));
    count = start_searches(self, side, rows, count, searches);
    bisect(self, side, searches, count);
    for (const Search *search = searches; search < searches + count; search++) {
        if (!is_candidate(self, side, search->first, search->row))
            continue;
        side->matches[keeps_all ? search->row : matched] = self->rows[search->first].tuple;
        rows[matched++] = search->row;
    }
    if (!keeps_all && matched == 0)
        return OK;
    if (!keeps_all && matched < in->rows_count)
        batch_slice(&left, worker->batch, in, rows, matched);
    fill_output(worker, self, side, &left);
    TRY(stage_emit(worker, stage,
                   &(Batch){left.rows_count, self->plan->columns_count, side->columns}));
done:
    return st;
}

static const StageOps probe_ops = {.name = "as-of join", .open = probe_open, .push = probe_push};

// --- building ----------------------------------------------------------------------------------

static void init_sort(Query *query, AsofJoin *self)
{
    const JoinPlan *join = &self->plan->join;
    const Plan *right = self->plan->children[1];
    uint32_t count = right->columns_count;
    SqlType *types = scope_new_array(query->scope, SqlType, count + self->keys_count);
    KeyColumn *keys = scope_new_array(query->scope, KeyColumn, self->keys_count);

    self->key_fields = scope_new_array(query->scope, uint32_t, self->keys_count);
    for (uint32_t i = 0; i < count; i++)
        types[i] = right->columns[i].type;
    for (uint32_t k = 0; k < self->keys_count; k++) {
        const Expr *key = join->right_keys.data[k];
        bool is_column = key->kind == EXPR_COLUMN && key->column.slot >= 0;

        self->key_fields[k] = is_column ? (uint32_t)key->column.slot : count++;
        keys[k].type = types[self->key_fields[k]] = key->type;
    }
    keys[self->keys_count - 1].descending = join->match == ASOF_LE || join->match == ASOF_LT;
    self->sort = (SorterSpec){.types = types,
                              .columns_count = count,
                              .keys = keys,
                              .keys_count = self->keys_count,
                              .key_columns = self->key_fields};
}

static uint32_t source_of(const Plan *plan, ColumnId id)
{
    const Plan *left = plan->children[0], *right = plan->children[1];
    uint32_t at = 0;

    for (uint32_t i = 0; i < left->columns_count; i++) {
        if (left->columns[i].id == id)
            return i;
    }
    while (at < right->columns_count && right->columns[at].id != id)
        at++;
    ASSERT(at < right->columns_count);
    return left->columns_count + at;
}

Status build_asof_join(Query *query, const Plan *plan, Stage *to)
{
    Status st = OK;
    AsofJoin *self = scope_new(query->scope, AsofJoin);

    self->plan = plan;
    self->keys_count = plan->join.left_keys.count;
    self->sources = scope_new_array(query->scope, uint32_t, plan->columns_count + 1);
    for (uint32_t i = 0; i < plan->columns_count; i++)
        self->sources[i] = source_of(plan, plan->columns[i].id);
    self->admits_equal = plan->join.match == ASOF_GE || plan->join.match == ASOF_LE;
    init_sort(query, self);
    TRY(build_plan(query, plan->children[1],
                   stage_init(query, &self->build, &build_ops, NULL, false)));
    query_add_step(query, build_complete, self);
    TRY(build_plan(query, plan->children[0],
                   stage_init(query, &self->probe, &probe_ops, to, false)));
done:
    return st;
}
