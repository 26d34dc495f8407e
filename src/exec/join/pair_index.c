// SPDX-License-Identifier: Apache-2.0
//
// Each arm of the condition makes every row of either side an interval of numbers, such that rows
// can only match if their intervals overlap. The right rows are sorted by where theirs begin, and a
// tree over them has the greatest end in each run of rows. A search skips the runs that end before
// its own interval, and stops at the first that begins behind it. See pair_index.h.
#include "exec/join/pair_index.h"

#include "exec/eval/eval.h"
#include "exec/eval/own_error.h"
#include "exec/join/join.h"
#include "func/index/interval_terms.h"
#include "sql/plan/traits.h"
#include "types/compare.h"
#include "types/range/range.h"

#include <stdio.h>
#include <stdlib.h>

#define ARMS_MAX    8
#define FAN_BITS    4
#define LEVELS_MAX  16
/* Covers the rounding of numerics to doubles. */
#define NUMERIC_GAP 1024

static_assert(BATCH_ROWS_MAX <= UINT16_MAX + 1, "a pair has 16 bits for a row");

enum { LEFT, RIGHT };

typedef struct Entry {
    uint64_t first, last;
    uint64_t pair; /* with the left row 0 */
} Entry;

typedef struct Arm {
    Expr *first[2], *last[2]; /* by side: where its intervals begin and end */
    bool is_hashed;           /* an equality of values that have no numbers */
    Entry *entries;
    uint64_t count;
    uint64_t *ends[LEVELS_MAX]; /* level n has the greatest `last` of each 16^(n + 1) entries */
    uint32_t levels;
} Arm;

struct PairIndex {
    const Plan *join;
    Arm arms[ARMS_MAX];
    uint32_t arms_count;
};

/* The intervals of one side's batch, for one arm. */
typedef struct Intervals {
    Eval *first_eval, *last_eval;
    uint64_t first[BATCH_ROWS_MAX], last[BATCH_ROWS_MAX];
    bool is_null[BATCH_ROWS_MAX];
} Intervals;

struct PairSearch {
    const PairIndex *index;
    Intervals *arms;
};

// --- reading the conditions ----------------------------------------------------------------------

typedef struct SideSearch {
    uint32_t left_count;
    bool uses[2];
} SideSearch;

static bool note_side(void *arg, Expr *expr)
{
    SideSearch *search = arg;

    if (expr->kind == EXPR_COLUMN && expr->column.slot >= 0)
        search->uses[(uint32_t)expr->column.slot >= search->left_count] = true;
    return true;
}

/* The only side that the operand reads; -1 if there is none, or it cannot be evaluated alone. */
static int side_of(const Plan *join, Expr *operand)
{
    SideSearch search = {.left_count = join->children[0]->columns_count};

    expr_walk(operand, note_side, &search);
    if (search.uses[LEFT] == search.uses[RIGHT] || expr_has_subquery(operand) ||
        expr_is_volatile(operand) || expr_traits(operand).has_routine)
        return -1;
    return search.uses[RIGHT];
}

/* Sorts two operands by side; false unless there is one of each. */
static bool by_side(const Plan *join, Expr *a, Expr *b, Expr *out[2])
{
    int side = side_of(join, a);

    if (side < 0 || side_of(join, b) != !side)
        return false;
    out[side] = a;
    out[!side] = b;
    return true;
}

/* The same for types whose values interval_extent numbers alike; OID_INVALID for the others. */
static Oid scale_of(Oid type)
{
    switch (type) {
    case OID_INT2:
    case OID_INT4: return OID_INT8;
    case OID_FLOAT4: return OID_FLOAT8;
    case OID_INT8:
    case OID_FLOAT8:
    case OID_NUMERIC:
    case OID_DATE:
    case OID_TIME:
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ: return type;
    default: return OID_INVALID;
    }
}

static bool have_one_scale(Oid a, Oid b)
{
    return scale_of(a) != OID_INVALID && scale_of(a) == scale_of(b);
}

static bool hash_alike(Oid a, Oid b)
{
    bool are_texts = (a == OID_TEXT || a == OID_VARCHAR) && (b == OID_TEXT || b == OID_VARCHAR);

    return are_texts || (a == b && (a == OID_UUID || a == OID_BYTEA || a == OID_BPCHAR));
}

static bool read_equality(const Plan *join, Expr *a, Expr *b, Arm *out)
{
    *out = (Arm){.is_hashed = hash_alike(a->type.oid, b->type.oid)};
    return (out->is_hashed || have_one_scale(a->type.oid, b->type.oid)) &&
           by_side(join, a, b, out->first) && by_side(join, a, b, out->last);
}

static Oid point_type(Oid type)
{
    return type_info(type)->subtype ? range_bound_type(type) : type;
}

/* Whether the built-in operator can only hold for operands that share a point, or an empty one. */
static bool needs_overlap(const Expr *call)
{
    const OperatorInfo *op = call->func.op;
    Oid a = call->args[0]->type.oid, b = call->args[1]->type.oid;
    char name[8];

    if (op->oid >= OID_USER_MIN || strlen(op->name) > 3)
        return false;
    snprintf(name, sizeof name, " %.3s ", op->name);
    if ((a == OID_INET || a == OID_CIDR) && (b == OID_INET || b == OID_CIDR))
        return strstr(" && << <<= >> >>= ", name) != NULL;
    return (type_info(a)->subtype || type_info(b)->subtype) &&
           have_one_scale(point_type(a), point_type(b)) && strstr(" && @> <@ ", name);
}

/* Notes `lower <= upper` in the arm. Two bounds on the same right value replace any others. */
static void read_bound(const Plan *join, Expr *lower, Expr *upper, Arm *arm)
{
    Expr *sides[2];

    if (!have_one_scale(lower->type.oid, upper->type.oid) || !by_side(join, lower, upper, sides))
        return;
    bool is_upper_bound = sides[RIGHT] == lower;
    Expr **own = is_upper_bound ? &arm->first[RIGHT] : &arm->last[RIGHT];
    const Expr *opposite = is_upper_bound ? arm->last[RIGHT] : arm->first[RIGHT];
    if (*own && !(opposite && expr_equal(opposite, sides[RIGHT])))
        return;
    *own = sides[RIGHT];
    if (is_upper_bound)
        arm->last[LEFT] = sides[LEFT];
    else
        arm->first[LEFT] = sides[LEFT];
}

static bool read_arm(const Plan *join, const ExprList *conjuncts, Arm *out)
{
    Arm bounded = {0};

    for (uint32_t i = 0; i < conjuncts->count; i++) {
        const Expr *call = conjuncts->data[i];
        if (call->kind != EXPR_FUNC || call->args_count != 2 || call->func.op == NULL)
            continue;
        Expr *a = call->args[0], *b = call->args[1];
        CompareOp op = call->func.op->means.compare;
        if (op == COMPARE_EQ && read_equality(join, a, b, out))
            return true;
        if (op == COMPARE_LT || op == COMPARE_LE)
            read_bound(join, a, b, &bounded);
        if (op == COMPARE_GT || op == COMPARE_GE)
            read_bound(join, b, a, &bounded);
        *out = (Arm){0};
        if (needs_overlap(call) && by_side(join, a, b, out->first))
            return by_side(join, a, b, out->last);
    }
    *out = bounded;
    return bounded.first[RIGHT] && bounded.last[RIGHT];
}

/* An OR, or an IN over columns. */
static bool read_alternatives(Scope *scope, const Expr *any, PairIndex *index)
{
    bool is_list = any->kind == EXPR_IN && !any->test.negated;
    uint32_t count = any->args_count - is_list;

    if ((!is_list && any->kind != EXPR_OR) || count == 0 || count > ARMS_MAX)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        ExprList conjuncts = {0};
        if (!is_list)
            expr_conjuncts(scope, any->args[i], &conjuncts);
        if (is_list ? !read_equality(index->join, any->args[0], any->args[i + 1], &index->arms[i])
                    : !read_arm(index->join, &conjuncts, &index->arms[i]))
            return false;
    }
    index->arms_count = count;
    return true;
}

static bool read_conditions(Scope *scope, PairIndex *index)
{
    const ExprList *conditions = &index->join->join.conditions;

    index->arms_count = 1;
    if (read_arm(index->join, conditions, &index->arms[0]))
        return true;
    for (uint32_t i = 0; i < conditions->count; i++) {
        if (read_alternatives(scope, conditions->data[i], index))
            return true;
    }
    return false;
}

// --- intervals -----------------------------------------------------------------------------------

static Status intervals_compile(Worker *worker, const Plan *join, const Arm *arm, int side,
                                Intervals *out)
{
    Visible visible = join_visible(join);
    Status st = eval_compile(worker, arm->first[side], &visible, &out->first_eval);

    out->last_eval = out->first_eval;
    if (st != OK || arm->last[side] == arm->first[side])
        return st;
    return eval_compile(worker, arm->last[side], &visible, &out->last_eval);
}

static IntervalExtent extent_at(const Vector *v, uint32_t row)
{
    Datum value = datum_from_vector(v, row);

    if (value.type.oid == OID_INT2)
        value = (Datum){.type = sql_type(OID_INT8), .int64 = value.int16};
    IntervalExtent extent = interval_extent(&value);
    if (extent.empty) /* every range contains it */
        return (IntervalExtent){.last = UINT64_MAX};
    if (point_type(value.type.oid) == OID_NUMERIC) {
        extent.first -= MIN(extent.first, NUMERIC_GAP);
        extent.last += MIN(UINT64_MAX - extent.last, NUMERIC_GAP);
    }
    return extent;
}

static Status intervals_evaluate(Worker *worker, const Arm *arm, const Batch *in, Intervals *out)
{
    Status st = OK;
    const Vector *first, *last;

    TRY(eval_run(worker, out->first_eval, in, &first));
    last = first;
    if (out->last_eval != out->first_eval)
        TRY(eval_run(worker, out->last_eval, in, &last));
    if (arm->is_hashed) {
        vector_hash(first, in->rows_count, out->first, false);
        memcpy(out->last, out->first, in->rows_count * sizeof *out->last);
    }
    for (uint32_t row = 0; row < in->rows_count; row++) {
        out->is_null[row] = vector_is_null(first, row) || vector_is_null(last, row);
        if (out->is_null[row] || arm->is_hashed)
            continue;
        IntervalExtent extent = extent_at(first, row);
        out->first[row] = extent.first;
        out->last[row] = last == first ? extent.last : extent_at(last, row).last;
    }
done:
    return st;
}

// --- building ------------------------------------------------------------------------------------

static Status add_entries(Worker *worker, const Plan *join, const RowStore *right, Arm *arm)
{
    Status st = OK;
    Scope *batch_scope = worker->batch, *scope = scope_open(batch_scope, "pair index");
    uint32_t left_count = join->children[0]->columns_count;
    Intervals *intervals = scope_new(scope, Intervals);
    Batch pairs = {.columns_count = left_count + right->columns_count};

    pairs.columns = scope_new_array(scope, Vector, pairs.columns_count);
    memcpy(pairs.columns, join_null_columns(scope, join->children[0]), left_count * sizeof(Vector));
    worker->batch = scope_open(scope, "batch");
    TRY(intervals_compile(worker, join, arm, RIGHT, intervals));
    for (uint32_t i = 0; i < right->batches.count; i++) {
        const Batch *batch = &right->batches.data[i];
        pairs.rows_count = batch->rows_count;
        memcpy(pairs.columns + left_count, batch->columns, right->columns_count * sizeof(Vector));
        TRY(budget_spend(worker->ctx, worker->query->budget, batch->rows_count));
        TRY(intervals_evaluate(worker, arm, &pairs, intervals));
        for (uint32_t row = 0; row < batch->rows_count; row++) {
            if (!intervals->is_null[row])
                arm->entries[arm->count++] =
                    (Entry){intervals->first[row], intervals->last[row], pair_of(i, row, 0)};
        }
        scope_reset(worker->batch);
    }
done:
    worker->batch = batch_scope;
    scope_close(scope);
    return st;
}

static int compare_entries(const void *a, const void *b)
{
    uint64_t x = ((const Entry *)a)->first, y = ((const Entry *)b)->first;

    return (x > y) - (x < y);
}

static Status build_arm(Worker *worker, Scope *scope, const Plan *join, const RowStore *right,
                        Arm *arm)
{
    Status st = OK;
    void *memory;

    TRY(scope_alloc_data(worker->ctx, scope, (right->rows_count + 1) * sizeof(Entry), &memory));
    arm->entries = memory;
    TRY(add_entries(worker, join, right, arm));
    qsort(arm->entries, arm->count, sizeof(Entry), compare_entries);
    for (uint64_t count = arm->count; arm->levels == 0 || count > 1; arm->levels++) {
        uint64_t runs = (count >> FAN_BITS) + 1;
        TRY(scope_alloc_data(worker->ctx, scope, runs * sizeof(uint64_t), &memory));
        uint64_t *ends = arm->ends[arm->levels] = memset(memory, 0, runs * sizeof *ends);
        for (uint64_t i = 0; i < count; i++) {
            uint64_t last = arm->levels ? arm->ends[arm->levels - 1][i] : arm->entries[i].last;
            ends[i >> FAN_BITS] = MAX(ends[i >> FAN_BITS], last);
        }
        count = runs;
    }
done:
    return st;
}

/* The join's conditions may guard an operand, so they decide whether its error is raised. */
static Status unless_own_error(Ctx *ctx, Status st)
{
    if (!eval_is_own_error(st))
        return st;
    error_clear(ctx);
    return OK;
}

Status pair_index_new(Worker *worker, Scope *scope, const Plan *join, const RowStore *right,
                      const PairIndex **out)
{
    Status st = OK;
    PairIndex *index = scope_new(scope, PairIndex);

    *out = NULL;
    index->join = join;
    if (!read_conditions(scope, index))
        return OK;
    for (uint32_t i = 0; i < index->arms_count; i++)
        TRY(build_arm(worker, scope, join, right, &index->arms[i]));
    *out = index;
done:
    return unless_own_error(worker->ctx, st);
}

// --- searching -----------------------------------------------------------------------------------

Status pair_search_new(Worker *worker, const PairIndex *index, PairSearch **out)
{
    Status st = OK;
    PairSearch *search = scope_new(worker->scope, PairSearch);

    search->index = index;
    search->arms = scope_new_array(worker->scope, Intervals, index->arms_count);
    for (uint32_t i = 0; i < index->arms_count; i++)
        TRY(intervals_compile(worker, index->join, &index->arms[i], LEFT, &search->arms[i]));
    *out = search;
done:
    return st;
}

Status pair_search_begin(Worker *worker, PairSearch *search, const Batch *left, bool *is_ready)
{
    Status st = OK;

    for (uint32_t i = 0; i < search->index->arms_count && st == OK; i++)
        st = intervals_evaluate(worker, &search->index->arms[i], left, &search->arms[i]);
    *is_ready = st == OK;
    return unless_own_error(worker->ctx, st);
}

typedef struct Collector {
    const Arm *arm;
    uint64_t first, last; /* of the left row */
    uint32_t left_row;
    uint64_t *pairs;
    uint32_t count, count_max;
} Collector;

/* Visits the 16 runs from `at` on, which are single entries at level 0. False ends the search. */
static bool collect(Collector *c, uint32_t level, uint64_t at)
{
    const Arm *arm = c->arm;

    for (uint64_t run = at; run < at + (1 << FAN_BITS); run++) {
        uint64_t start = run << (FAN_BITS * level);
        if (start >= arm->count || c->count == c->count_max)
            return false;
        if ((level ? arm->ends[level - 1][run] : arm->entries[run].last) < c->first)
            continue;
        if (arm->entries[start].first > c->last)
            return false;
        if (level == 0)
            c->pairs[c->count++] = arm->entries[run].pair | c->left_row;
        else if (!collect(c, level - 1, run << FAN_BITS))
            return false;
    }
    return true;
}

uint32_t pair_search_row(const PairSearch *search, uint32_t row, uint64_t *pairs,
                         uint32_t count_max)
{
    Collector c = {.left_row = row, .count_max = count_max};

    c.pairs = pairs;
    for (uint32_t i = 0; i < search->index->arms_count; i++) {
        const Intervals *own = &search->arms[i];
        if (own->is_null[row])
            continue;
        c.arm = &search->index->arms[i];
        c.first = own->first[row];
        c.last = own->last[row];
        collect(&c, c.arm->levels - 1, 0);
    }
    return c.count;
}
