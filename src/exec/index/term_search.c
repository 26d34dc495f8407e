// SPDX-License-Identifier: Apache-2.0
//
// Evaluates term searches. Posting lists are read in rounds with a growing limit, and a list that
// exceeds it counts as matching every row. So a conjunction costs about as much as its rarest
// terms, without statistics; the scan's filters remove the extra candidates. See term_search.h.
#include "exec/index/term_search.h"
#include "base/scratch.h"
#include "exec/index/key_cursor.h"
#include "exec/index/prefetch.h"
#include "exec/index/window_search.h"
#include "exec/spill.h"
#include "types/array.h"

#include <stdlib.h>

#define ENTRIES_PER_READ 64
#define FIRST_LIMIT      128
#define RESERVED_MAX     UINT64_C(65536)
/* Row keys are mostly this short, and a call of memcpy or memcmp costs more than their bytes. */
#define SHORT_KEY_BYTES  8
#define LIMIT_GROWTH     4
/* Fetching and rechecking a row costs about as much as reading so many entries. */
#define ENTRIES_PER_ROW  16

/* What has been read of a range of terms, or of an ordered index. */
typedef struct Postings {
    KeyCursor *cursor; /* of an ordered index; else NULL */
    RelationId relation;
    KeyRange rest;
    const CellBounds *window; /* of a spatial index: other entries are skipped */
    Candidates found;
    bool sorted;     /* or else a union above sorts it */
    uint32_t number; /* in Search.lists */
} Postings;

typedef struct Search {
    Query *query;
    const Plan *scan;
    FuncCall call;
    Scope *scratch;
    uint64_t limit;
    uint32_t unfinished;      /* lists, in this round */
    uint64_t entries;         /* read in all */
    int64_t window_keys_left; /* before the windows have found too many rows together */
    ARRAY(Postings *) lists;  /* of terms, in the order in which they are read */
    Prefetch prefetch;
} Search;

static void attach(Search *s, const TermPlan *leaf, TermSearch *search)
{
    for (uint32_t i = 0; i < search->parts.count; i++)
        attach(s, leaf, search->parts.data[i]);
    if (!search->is_range)
        return;
    const CellBounds *window = search->source;
    Postings *postings = scope_new(s->call.scope, Postings);
    *postings =
        (Postings){.relation = leaf->index->relation_id,
                   .rest = inverted_key_range(
                       s->call.scope, str_make(&(char){(char)(leaf->column + 1)}, 1), search),
                   .window = window,
                   .found.overflow = true,
                   .sorted = window || str_equal(search->low, search->high),
                   .number = s->lists.count};
    array_push(s->call.scope, &s->lists, postings);
    search->source = postings;
}

static Status search_value(Search *s, const TermPlan *leaf, const Datum *value, TermSearch *out)
{
    out->needed = value->is_null;
    if (value->is_null)
        return OK;
    const TermOps *terms = index_opclass(leaf->index, leaf->column)->terms;

    if (terms == &spatial_terms)
        return window_search(s->query, &s->call, leaf, value, out);
    return terms->search(&s->call, leaf->op, value, out);
}

static Status search_operand(Search *s, const TermPlan *leaf, TermSearch *out)
{
    Status st = OK;
    ArrayView array;
    Eval *eval;
    Datum operand;

    TRY(eval_compile(s->query->caller, leaf->operand, &(Visible){0}, &eval));
    TRY(eval_datum(s->query->caller, eval, &operand));
    if (!leaf->is_array || operand.is_null)
        return search_value(s, leaf, &operand, out);
    array_view(datum_str(&operand), &array);
    out->needed = 1;
    for (uint32_t i = 0; i < array.count; i++) {
        Datum element = array_get(&array, i);
        TRY(ctx_check_cancel(s->call.ctx));
        TRY(search_value(s, leaf, &element, search_add(&s->call, out, false)));
    }
done:
    return st;
}

static Status attach_ordered(Search *s, const TermPlan *leaf, TermSearch *search)
{
    Postings *postings = scope_new(s->call.scope, Postings);
    Plan *scan = scope_new(s->query->scope, Plan);

    *scan = (Plan){.kind = PLAN_SCAN,
                   .scan = {.table = s->scan->scan.table,
                            .method = SCAN_INDEX,
                            .index = leaf->index,
                            .bounds = *leaf->bounds}};
    postings->found.overflow = true;
    search->source = postings;
    return scan_seek(s->query, scan, &postings->cursor);
}

static Status prepare(Search *s, const TermPlan *plan, TermSearch *out)
{
    Status st = OK;

    out->needed = plan->any;
    for (uint32_t i = 0; i < plan->parts.count; i++)
        TRY(prepare(s, plan->parts.data[i], search_add(&s->call, out, !plan->any)));
    if (plan->index == NULL)
        return OK;
    st = plan->bounds ? attach_ordered(s, plan, out) : search_operand(s, plan, out);
    if (st != OK && plan->may_fail && eval_is_value_error(st)) {
        error_clear(s->call.ctx);
        *out = (TermSearch){0};
        return OK;
    }
    TRY(st);
    attach(s, plan, out);
    usage_add(s->query->env->usage, plan->index->object.oid, USAGE_INDEX_SCANS, 1);
done:
    return st;
}

static inline int key_order(Str a, Str b)
{
    if (a.len != b.len || a.len > SHORT_KEY_BYTES)
        return str_compare(a, b);
    for (size_t i = 0; i < a.len; i++) {
        if (a.ptr[i] != b.ptr[i])
            return (uint8_t)a.ptr[i] - (uint8_t)b.ptr[i];
    }
    return 0;
}

static inline Str copy_key(char *to, Str key)
{
    enum { HALF = SHORT_KEY_BYTES / 2 };

    if (key.len < HALF || key.len > SHORT_KEY_BYTES)
        return str_make(memcpy(to, key.ptr, key.len), key.len);
    memcpy(to, key.ptr, HALF);
    memcpy(to + key.len - HALF, key.ptr + key.len - HALF, HALF);
    return str_make(to, key.len);
}

static int compare_keys(const void *a, const void *b)
{
    return key_order(*(const Str *)a, *(const Str *)b);
}

/* Sorts the keys and keeps, once, those that occur at least `needed` times. */
static void keep_frequent(Candidates *c, uint32_t needed)
{
    uint32_t kept = 0, run = 0;
    Str previous = {0};

    if (c->keys.count > 1)
        qsort(c->keys.data, c->keys.count, sizeof(Str), compare_keys);
    for (uint32_t i = 0; i < c->keys.count; i++) {
        run = str_equal(previous, c->keys.data[i]) ? run + 1 : 1;
        previous = c->keys.data[i];
        if (run == needed)
            c->keys.data[kept++] = previous;
    }
    c->keys.count = kept;
}

/* Growing by doubling would zero and copy the list many times. */
static void reserve_keys(Scope *scope, Candidates *c, uint32_t count)
{
    if (c->keys.count == 0 || c->keys.cap >= count)
        return;
    c->keys.data =
        memcpy(scope_new_scratch(scope, Str, count), c->keys.data, c->keys.count * sizeof(Str));
    c->keys.cap = count;
}

/* A list that has been begun is long, and reads enough in a round trip of its own. */
static Status want_list(void *arg, uint32_t at, ReadAhead *cache)
{
    const Postings *p = ((const Search *)arg)->lists.data[at];

    if (p->found.overflow && p->found.keys.count == 0)
        read_ahead_want_scan(cache, p->relation, p->rest, false);
    return OK;
}

static Status open_list(Search *s, const Postings *p, RawScan **out)
{
    ReadSeries lists = {.scope = s->call.scope,
                        .env = s->query->env,
                        .snapshot = s->query->env->snapshot,
                        .table = s->scan->scan.table->relation_id,
                        .count = s->lists.count,
                        .want = want_list,
                        .arg = s};
    Status st = prefetch_prepare(s->call.ctx, &s->prefetch, &lists, p->number);

    if (st != OK)
        return st;
    return table_raw_scan_open(s->call.ctx, s->scratch,
                               prefetch_snapshot(&s->prefetch, lists.snapshot), p->relation,
                               p->rest, false, out);
}

static bool may_read(const Search *s, const Postings *p)
{
    return p->window == NULL || s->window_keys_left >= 0;
}

static Status read_postings(Search *s, Postings *p)
{
    Status st = OK;
    Str keys[ENTRIES_PER_READ], values[ENTRIES_PER_READ];
    uint32_t count;
    RawScan *scan;
    void *copy;

    TRY(open_list(s, p, &scan));
    reserve_keys(s->call.scope, &p->found,
                 (uint32_t)MIN(s->limit, RESERVED_MAX) + ENTRIES_PER_READ);
    do {
        size_t bytes = 1;
        TRY(table_raw_scan_next(s->call.ctx, scan, keys, values, ENTRIES_PER_READ, &count));
        TRY(budget_spend(s->call.ctx, s->query->budget,
                         BUDGET_OF_LOOKUP + (uint64_t)count * BUDGET_OF_POSTING));
        for (uint32_t i = 0; i < count; i++)
            bytes += values[i].len;
        TRY(scope_alloc_data(s->call.ctx, s->call.scope, bytes, &copy));
        for (uint32_t i = 0; i < count; copy = (char *)copy + values[i++].len) {
            if (p->window && !window_admits(p->window, keys[i]))
                continue;
            array_push(s->call.scope, &p->found.keys, copy_key(copy, values[i]));
            s->window_keys_left -= p->window != NULL;
        }
        s->entries += count;
    } while (count && p->found.keys.count < s->limit && may_read(s, p));
    p->found.overflow = count > 0;
    if (count) /* the copy's terminator makes it the next possible key */
        p->rest.low =
            str_make(str_copy(s->call.scope, keys[count - 1]).ptr, keys[count - 1].len + 1);
    else if (!p->sorted)
        keep_frequent(&p->found, 1);
done:
    scope_reset(s->scratch);
    return st;
}

static Status read_ordered(Search *s, Postings *p)
{
    Status st = OK;
    Str keys[ENTRIES_PER_READ];
    uint32_t outer[ENTRIES_PER_READ];

    while (p->found.overflow && p->found.keys.count < s->limit) {
        RowKeys rows = {.capacity = ENTRIES_PER_READ, .keys = keys, .outer = outer};
        size_t bytes = 0;

        TRY(key_cursor_next(p->cursor, s->call.scope, ENTRIES_PER_READ, &rows));
        for (uint32_t i = 0; i < rows.count; i++) {
            array_push(s->call.scope, &p->found.keys, keys[i]);
            bytes += keys[i].len;
        }
        TRY(scope_charge(s->call.ctx, s->call.scope, bytes));
        s->entries += rows.count;
        p->found.overflow = rows.count == ENTRIES_PER_READ;
    }
    if (!p->found.overflow)
        keep_frequent(&p->found, 1);
done:
    return st;
}

static bool is_full(const Search *s)
{
    return s->entries * 4 * sizeof(Str) > spill_threshold(s->query);
}

/* The first position from `low` on whose key is not less, expected about `stride` keys ahead. */
static uint32_t seek_key(const Candidates *list, uint32_t low, uint32_t stride, Str key)
{
    const Str *keys = list->keys.data;

    while (list->keys.count - low >= stride && key_order(keys[low + stride - 1], key) < 0)
        low += stride;
    for (uint32_t high = MIN(low + stride - 1, list->keys.count); low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (key_order(keys[middle], key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static Candidates intersect(Scope *scope, Candidates a, Candidates b)
{
    Candidates both = {0};

    if (a.keys.count > b.keys.count)
        return intersect(scope, b, a);
    for (uint32_t i = 0, k = 0; i < a.keys.count; i++) {
        k = seek_key(&b, k, b.keys.count / a.keys.count, a.keys.data[i]);
        if (k < b.keys.count && key_order(a.keys.data[i], b.keys.data[k]) == 0)
            array_push(scope, &both.keys, b.keys.data[k++]);
    }
    return both;
}

static Status evaluate(Search *s, const TermSearch *search, Candidates *out)
{
    Status st = OK;
    Postings *postings = (Postings *)search->source;
    bool all = search->needed == search->parts.count;
    uint32_t needed = search->needed, lists = 0;
    Candidates part;

    if (postings) {
        if (postings->found.overflow && !is_full(s) && may_read(s, postings))
            st = postings->cursor ? read_ordered(s, postings) : read_postings(s, postings);
        *out = postings->found;
        s->unfinished += out->overflow;
        return st;
    }
    *out = (Candidates){0};
    /* A conjunction stops when a further list would cost more than the rows that are left. */
    for (uint32_t i = 0;
         i < search->parts.count && needed > 0 && !(all && lists && out->keys.count <= 2); i++) {
        TRY(evaluate(s, search->parts.data[i], &part));
        needed -= part.overflow;
        if (part.overflow)
            continue;
        if (all)
            *out = lists++ ? intersect(s->call.scope, *out, part) : part;
        for (uint32_t k = 0; !all && k < part.keys.count; k++)
            array_push(s->call.scope, &out->keys, part.keys.data[k]);
    }
    out->overflow = needed == 0;
    if (!all && needed)
        keep_frequent(out, needed);
done:
    return st;
}

Status term_search_run(Query *query, const Plan *scan, uint32_t limit, Candidates *out)
{
    Status st = OK;
    Search s = {.query = query,
                .scan = scan,
                .window_keys_left = limit,
                .call =
                    inverted_call(query->ctx, scope_open(query->scope, "candidates"), query->env)};
    TermSearch search = {0};

    *out = (Candidates){.overflow = true};
    s.scratch = scope_open(s.call.scope, "postings");
    TRY(prepare(&s, scan->scan.terms, &search));
    for (s.limit = FIRST_LIMIT;; s.limit *= LIMIT_GROWTH) {
        s.unfinished = 0;
        TRY(evaluate(&s, &search, out));
        prefetch_end(&s.prefetch);
        uint64_t rows = out->overflow ? limit : out->keys.count;
        if (s.unfinished == 0 || is_full(&s) ||
            (out->overflow ? s.limit > rows
                           : rows * ENTRIES_PER_ROW < s.limit * LIMIT_GROWTH * s.unfinished))
            break;
    }
    out->overflow |= out->keys.count > limit;
    if (out->overflow)
        scope_close(s.call.scope);
done:
    return st;
}
