// SPDX-License-Identifier: Apache-2.0
//
// Rows are kept when their values come for the second time, so distinct outer rows cost only a
// hash. The memo stops growing at its budget, and is then given up if few values repeat. See
// memo.h.
#include "exec/join/memo.h"

#include "base/bytes.h"
#include "base/hash.h"
#include "base/map.h"
#include "exec/fast_paths.h"
#include "exec/spill.h"
#include "sql/plan/traits.h"

#define RUNS_MIN      16 /* fewer do not pay for the set-up */
#define REPEAT_SHARE  32 /* once it is full, one in so many runs must have been a repeat */
#define KEY_BYTES_MAX 512
#define ROWS_MAX      256
#define BYTES_MAX     ((size_t)16 << 20)
#define ENTRY_BYTES   96
#define SEEN_BITS     (1u << 18)
#define SEEN_MAX      (SEEN_BITS / 8) /* about as many values as the memo can keep */

typedef struct MemoEntry {
    Str key; /* absent until the rows are kept */
    RowStore rows;
} MemoEntry;

/* Stands for values that have come once. */
static const char seen_once;

static void open_memo(Worker *worker, Memo *memo, const NestedRun *run)
{
    const Visible *visible = &run->row->visible;
    ColumnList outer = {0};

    /* A recursion may run the same steps again over another working table. */
    memo->is_off = !query_has_fast_paths(worker->query) || worker->query->row_by_row ||
                   plan_is_volatile(run->plan) || plan_traits(run->plan).reads_cte;
    if (memo->is_off)
        return;
    memo->scope = scope_open(worker->scope, "memo");
    memo->entries = u64map_new(memo->scope);
    strbuf_init_in(&memo->key, memo->scope);
    plan_outer_columns(memo->scope, run->plan, &outer);
    for (uint32_t at = 0; at < visible->first_count + visible->second_count; at++) {
        ColumnId id = at < visible->first_count ? visible->first[at].id
                                                : visible->second[at - visible->first_count].id;
        for (uint32_t i = 0; i < outer.count; i++) {
            if (outer.data[i] == id)
                array_push(memo->scope, &memo->slots, at);
        }
    }
}

/* Equal only for identical values: 1.0 and 1.00 differ. False if they are too long. */
static bool make_key(Memo *memo, const OuterFrame *row)
{
    strbuf_clear(&memo->key);
    bytes_put_u8(&memo->key, 0); /* so that it is never absent */
    for (uint32_t i = 0; i < memo->slots.count; i++) {
        Datum value = datum_from_vector(&row->batch->columns[memo->slots.data[i]], row->row);
        Str bytes = value.is_null ? STR("") : datum_flat_bytes(&value);
        if (memo->key.len + bytes.len > KEY_BYTES_MAX)
            return false;
        bytes_put_u32(&memo->key, value.is_null ? UINT32_MAX : (uint32_t)bytes.len);
        bytes_put_u32(&memo->key, (uint32_t)value.type.typmod);
        strbuf_append_str(&memo->key, bytes);
    }
    return true;
}

static bool is_full(const Worker *worker, const Memo *memo)
{
    size_t bytes = memo->bytes + scope_data_bytes(memo->scope);

    return bytes > MIN(BYTES_MAX, spill_threshold(worker->query) / 4) ||
           !scope_fits(memo->scope, BYTES_MAX / 16);
}

const RowStore *memo_find(Worker *worker, Memo *memo, const NestedRun *run)
{
    memo->wanted = NULL;
    if (++memo->runs == RUNS_MIN)
        open_memo(worker, memo, run);
    if (memo->runs < RUNS_MIN || memo->is_off || !make_key(memo, run->row))
        return NULL;
    uint64_t hash = hash_str(strbuf_str(&memo->key)) | 1;
    void *found = u64map_get(memo->entries, hash);
    const MemoEntry *entry = found == &seen_once ? NULL : found;
    memo->repeats += found != NULL;
    if (entry)
        return str_equal(entry->key, strbuf_str(&memo->key)) ? &entry->rows : NULL;
    if (is_full(worker, memo)) {
        memo->is_off = memo->repeats < memo->runs / REPEAT_SHARE;
        return NULL;
    }
    memo->bytes += ENTRY_BYTES;
    memo->wanted = found ? scope_new(memo->scope, MemoEntry) : NULL;
    u64map_put(memo->entries, hash, found ? memo->wanted : (void *)&seen_once);
    return NULL;
}

Status memo_keep(Worker *worker, Memo *memo, const RowStore *rows)
{
    Status st = OK;
    MemoEntry *entry = memo->wanted;

    if (entry == NULL || rows->rows_count > ROWS_MAX)
        return OK;
    row_store_init(&entry->rows, memo->scope, rows->types, rows->columns_count);
    for (uint32_t i = 0; i < rows->batches.count; i++)
        TRY(row_store_append(worker->ctx, &entry->rows, &rows->batches.data[i]));
    entry->key = str_copy(memo->scope, strbuf_str(&memo->key));
    memo->bytes += entry->key.len + rows->columns_count * sizeof(Vector) + ENTRY_BYTES;
done:
    return st;
}

static uint32_t count_repeats(Memo *memo, OuterFrame row)
{
    uint32_t repeats = 0;

    if (memo->seen == NULL)
        memo->seen = scope_new_array(memo->scope, uint64_t, SEEN_BITS / 64);
    for (row.row = 0; row.row < row.batch->rows_count; row.row++) {
        if (!make_key(memo, &row))
            continue;
        uint32_t bit = (uint32_t)(hash_str(strbuf_str(&memo->key)) % SEEN_BITS);
        if (bitmap_get(memo->seen, bit))
            repeats++;
        else
            memo->seen_count++;
        bitmap_set(memo->seen, bit);
    }
    return repeats;
}

bool memo_serves_batch(Worker *worker, Memo *memo, const NestedRun *run)
{
    uint32_t rows = run->row->batch->rows_count;
    bool has_served = 2 * (memo->repeats - memo->repeats_before) > memo->runs - memo->runs_before;

    if (memo->runs < RUNS_MIN) {
        memo->runs += rows;
        if (memo->runs < RUNS_MIN)
            return false;
        open_memo(worker, memo, run);
    }
    memo->runs_before = memo->runs;
    memo->repeats_before = memo->repeats;
    if (memo->is_off)
        return false;
    return has_served || (memo->seen_count < SEEN_MAX && 2 * count_repeats(memo, *run->row) > rows);
}
