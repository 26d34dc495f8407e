// SPDX-License-Identifier: Apache-2.0
//
// Each time that the scan has read four times as many entries, it counts those of its rivals up to
// the same number. So it reads at most a few times the entries of the best index, and a search for
// a rare value never counts any. All values are computed before the first row is read, so that
// neither their errors nor their calls depend on hidden rows (BIND-4). See rivals.h.
#include "exec/index/rivals.h"

#include "base/map.h"
#include "exec/eval/own_error.h"
#include "exec/index/join_keys.h"
#include "sql/plan/leakproof.h"

#define FIRST_ENTRIES     256u
#define GROWTH            4
#define ENTRIES_MAX       (1u << 16)
/* The keys of the given rows are kept, so a scan that gives more has no rivals any longer. */
#define GIVEN_MAX         16384u
#define GIVEN_ENTRY_BYTES 64

struct Rivals {
    Query *query;
    const Plan *original;
    Plan plan;          /* an adaptive scan with the rivals as branches, and with all conditions */
    uint32_t next_try;  /* in entries; 0: never */
    bool has_join_keys; /* among its branches */
    bool has_turned;
    Scope *scope;
    StrMap *given;
};

/* Replaces the value by a constant. */
static Status freeze(Query *query, Expr **value)
{
    Status st = OK;
    Datum datum;
    Eval *eval;

    if ((*value)->kind == EXPR_CONST)
        return OK;
    TRY(eval_compile(query->caller, *value, NULL, &eval));
    TRY(eval_datum(query->caller, eval, &datum));
    datum = datum_copy(query->scope, &datum);
    *value = expr_const(query->scope, &datum);
done:
    return st;
}

static Status add_rival(Rivals *self, ScanBranch rival)
{
    Status st = OK;
    Query *query = self->query;
    KeyBounds *bounds = &rival.bounds;
    Expr **equal = scope_new_array(query->scope, Expr *, bounds->equal_count + 1);
    Expr **range[] = {&bounds->low, &bounds->high, &bounds->prefix};

    ASSERT(!key_bounds_has_list(bounds));
    for (uint32_t i = 0; i < bounds->equal_count; i++) {
        equal[i] = bounds->equal[i];
        TRY(freeze(query, &equal[i]));
    }
    bounds->equal = equal;
    for (size_t i = 0; i < ARRAY_COUNT(range); i++) {
        if (*range[i])
            TRY(freeze(query, range[i]));
    }
    array_push(query->scope, &self->plan.scan.branches, rival);
done:
    return st;
}

static Status add_recheck(Rivals *self, const Expr *comparison)
{
    Query *query = self->query;
    Expr *copy = expr_copy(query->scope, comparison);

    array_push(query->scope, &self->plan.scan.filters, copy);
    return freeze(query, &copy->args[leakproof_but_for_value(comparison)]);
}

static Status prepare_plan(Rivals *self, const ScanPlan *scan)
{
    Status st = OK;
    const ScanRivals *rivals = scan->rivals;

    self->plan.scan = (ScanPlan){.table = scan->table,
                                 .column_at = scan->column_at,
                                 .with_key = scan->with_key,
                                 .descending = scan->descending,
                                 .is_protected = true,
                                 .method = SCAN_FULL};
    for (uint32_t i = 0; i < rivals->branches.count; i++)
        TRY(add_rival(self, rivals->branches.data[i]));
    /* These go first, so that the other filters meet no row that they would not have met. */
    for (uint32_t i = 0; i < rivals->rechecks.count; i++)
        TRY(add_recheck(self, rivals->rechecks.data[i]));
    for (uint32_t i = 0; i < scan->filters.count; i++)
        array_push(self->query->scope, &self->plan.scan.filters, scan->filters.data[i]);
done:
    return st;
}

Status rivals_new(Query *query, const Plan *scan, Rivals **out)
{
    const ScanRivals *rivals = scan->scan.rivals;

    *out = NULL;
    if (rivals == NULL || query->env->snapshot->hidden ||
        (rivals->branches.count == 0 && query->join_filters == NULL))
        return OK;
    Rivals *self = scope_new(query->scope, Rivals);

    *self = (Rivals){.query = query, .plan = *scan, .next_try = FIRST_ENTRIES, .original = scan};
    Status st = prepare_plan(self, &scan->scan);
    if (eval_is_own_error(st)) { /* the scan's filter raises it, if a row gets there */
        error_clear(query->ctx);
        return OK;
    }
    self->scope = scope_open(query->scope, "given rows");
    self->given = strmap_new(self->scope);
    *out = self;
    return st;
}

static void add_join_keys(Rivals *self, uint32_t rows_max)
{
    ScanBranch keys = {.group = UINT32_MAX};

    if (self->has_join_keys || !join_keys_as_list(self->query, self->original, rows_max, &keys))
        return;
    array_push(self->query->scope, &self->plan.scan.branches, keys);
    self->has_join_keys = true;
}

static void stop_trying(Rivals *self)
{
    self->next_try = 0;
    if (!self->has_turned)
        scope_reset(self->scope);
}

Status rivals_try(Rivals *self, uint64_t entries_count, KeyCursor **cursor, Filter **filter)
{
    Status st = OK;
    KeyCursor *rival = NULL;

    if (self->next_try == 0 || entries_count < self->next_try)
        return OK;
    self->plan.scan.candidates_max = self->next_try;
    add_join_keys(self, self->next_try);
    /* A rival has at least the rows that were given, unless a join drops them. */
    if (self->plan.scan.branches.count &&
        (self->has_join_keys || strmap_count(self->given) < entries_count / 2))
        TRY(scan_seek(self->query, &self->plan, &rival));
    self->has_turned = rival && !key_cursor_overflowed(rival);
    self->next_try *= GROWTH;
    if (self->has_turned || self->next_try > ENTRIES_MAX)
        stop_trying(self);
    if (!self->has_turned)
        return OK;
    *cursor = rival;
    TRY(scan_filter_new(self->query->caller, &self->plan, filter));
done:
    return st;
}

Status rivals_note_given(Rivals *self, const RowKeys *rows, const uint32_t *selected,
                         uint32_t given_count)
{
    size_t bytes = 0;

    if (self->next_try == 0)
        return OK;
    /* `fetched` numbers the rows that exist, as `selected` does. */
    for (uint32_t i = 0, fetched = 0, given = 0; given < given_count; fetched += rows->found[i++]) {
        if (!rows->found[i] || (selected && selected[given] != fetched))
            continue;
        strmap_put(self->given, str_copy(self->scope, rows->keys[i]), self);
        bytes += GIVEN_ENTRY_BYTES + rows->keys[i].len;
        given++;
    }
    Status st = scope_charge(self->query->ctx, self->scope, bytes);
    if (st != E_OUT_OF_MEMORY && strmap_count(self->given) <= GIVEN_MAX)
        return st;
    if (st != OK) /* the scan can go on without rivals */
        error_clear(self->query->ctx);
    stop_trying(self);
    return OK;
}

void rivals_drop_given(const Rivals *self, RowKeys *rows)
{
    uint32_t kept = 0;

    if (!self->has_turned)
        return;
    for (uint32_t i = 0; i < rows->count; i++) {
        if (strmap_get(self->given, rows->keys[i]) == NULL)
            rows->keys[kept++] = rows->keys[i];
    }
    rows->count = kept;
}
