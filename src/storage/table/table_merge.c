// SPDX-License-Identifier: Apache-2.0
//
// The merge: sources in order of precedence (own writes, generations from the newest to the oldest,
// tier 3), each at its next key. A step takes the source with the least key and emits all of its
// block that lies before every other source's key, without comparing row by row; when several stand
// at one key, the first in precedence that has a visible version decides. One thread a merge.
#include "base/array.h"
#include "base/scratch.h"
#include "storage/table/dead_runs.h"
#include "storage/table/row_diff.h"
#include "storage/table/table_int.h"

/* Versions are touched this far ahead: a miss costs as much as a dozen rows. */
#define PREFETCH_AHEAD 8

typedef struct Source {
    uint32_t at;      /* in delta.block */
    Timestamp ts;     /* the newest version at or below it is seen */
    Timestamp floor;  /* if it is newer than this */
    WosCursor cursor; /* tier 3 */
    bool is_wos;
    bool at_end;
    Str key;         /* the next one; undefined at the end */
    DeltaIter delta; /* own writes and generations; last, because it is not cleared */
} Source;

struct TableMerge {
    const Snapshot *snapshot;
    Source *sources;
    uint32_t sources_count;
    TableMergeSpec spec;
    Source *own; /* NULL: no own writes */
    uint64_t own_rollbacks;
    StrBuf next_key; /* beside own writes only: where the next call goes on; empty: the start */
    bool at_end;
    bool has_wos;
    Scope *scope;
    Scope *copies; /* tier 3's rows of the current call */
};

/* Where a call's rows go. */
typedef struct Output {
    Str *keys;
    Str *rows;
    uint32_t max;
    uint32_t count;
    uint32_t stored_count; /* rows of tier 3 among them */
    uint32_t passed;       /* entries since the last step that gave a row */
    ARRAY(RowDiff) diffs;  /* those of its rows that are still diffs */
} Output;

/* --- sources -------------------------------------------------------------------------------- */

/* <0: a comes before b in the direction of the merge. */
static int compare(const TableMerge *merge, Str a, Str b)
{
    return merge->spec.descending ? str_compare(b, a) : str_compare(a, b);
}

static void refill_delta(Source *source)
{
    source->at = 0;
    source->at_end = delta_iter_next(&source->delta) == 0;
    if (source->at_end)
        return;
    for (uint32_t i = 0; i < MIN(source->delta.count, (uint32_t)PREFETCH_AHEAD); i++)
        __builtin_prefetch(source->delta.block[i]);
    source->key = delta_version_key(source->delta.block[0]);
}

static void set_wos_key(Source *source)
{
    source->key = source->cursor.key;
    source->at_end = !source->cursor.valid;
}

static Status advance(Ctx *ctx, Source *source, uint32_t steps)
{
    Status st = OK;

    if (source->is_wos) {
        TRY(wos_cursor_next(ctx, &source->cursor));
        set_wos_key(source);
        goto done;
    }
    source->at += steps;
    if (source->at == source->delta.count)
        refill_delta(source);
    else
        source->key = delta_version_key(source->delta.block[source->at]);
done:
    return st;
}

static void close_cursor(void *cursor)
{
    wos_cursor_close(cursor);
}

static Status open_wos(Ctx *ctx, Scope *scope, TableMerge *merge, Source *source)
{
    Status st = OK;
    const KeyRange *range = &merge->spec.range;

    WosCursorSpec spec = {.relation = merge->spec.relation,
                          .ts = merge->snapshot->read_ts,
                          .floor = merge->spec.floor,
                          .descending = merge->spec.descending,
                          .tombstones = true,
                          .has_end = merge->spec.descending || range->has_high,
                          .end = merge->spec.descending ? range->low : range->high};

    source->is_wos = true;
    TRY(wos_cursor_open(ctx, merge->snapshot->view->wos, &spec, &source->cursor));
    scope_defer(scope, close_cursor, &source->cursor);
    if (merge->spec.descending)
        TRY(wos_cursor_seek(ctx, &source->cursor, range->high, range->has_high));
    else
        TRY(wos_cursor_seek(ctx, &source->cursor, range->low, true));
    set_wos_key(source);
done:
    return st;
}

/* At the start of the range, or at the start again. */
static void open_own(TableMerge *merge)
{
    merge->own_rollbacks = merge->snapshot->own->rollbacks_count;
    delta_iter_open_writes(&merge->own->delta, merge->snapshot->own, merge->spec.relation,
                           merge->spec.range, merge->spec.descending);
}

static Source *next_source(const TableMerge *merge)
{
    return memset(&merge->sources[merge->sources_count], 0, offsetof(Source, delta));
}

/* Forgets a source that has nothing. */
static void keep_if_any(TableMerge *merge, const Source *source)
{
    merge->sources_count += !source->at_end;
}

Status table_merge_open(Ctx *ctx, Scope *scope, const Snapshot *snapshot,
                        const TableMergeSpec *spec, TableMerge **out)
{
    Status st = OK;
    const StorageView *view = snapshot->view;
    TableMerge *merge = scope_new(scope, TableMerge);
    Source *source;

    merge->scope = scope;
    merge->snapshot = snapshot;
    merge->spec = *spec;
    merge->spec.range.low = str_copy(scope, spec->range.low);
    if (spec->range.has_high)
        merge->spec.range.high = str_copy(scope, spec->range.high);
    merge->sources = scope_new_scratch(scope, Source, view->generations_count + 2);
    if (snapshot->own && writeset_has_relation(snapshot->own, spec->relation)) {
        merge->own = next_source(merge);
        merge->sources_count++;
        merge->own->ts = snapshot_own_mark(snapshot) - 1;
        strbuf_init_in(&merge->next_key, scope);
        open_own(merge);
        refill_delta(merge->own);
    }
    for (uint32_t i = 0; i < view->generations_count; i++) {
        if (spec->floor && generation_last_ts(view->generations[i]) <= spec->floor)
            continue;
        source = next_source(merge);
        delta_iter_open(&source->delta, view->generations[i], spec->relation, merge->spec.range,
                        spec->descending);
        source->ts = snapshot->read_ts;
        source->floor = source->delta.floor = spec->floor;
        refill_delta(source);
        keep_if_any(merge, source);
    }
    if (!spec->skips_wos && view_asks_wos(view, spec->floor)) {
        source = next_source(merge);
        TRY(open_wos(ctx, scope, merge, source));
        merge->has_wos = !source->at_end;
        keep_if_any(merge, source);
    }
    if (merge->has_wos)
        merge->copies = scope_open(scope, "merge");
    *out = merge;
done:
    return st;
}

/* --- emitting ------------------------------------------------------------------------------- */

static void emit(Output *out, Str key, Str row)
{
    if (out->keys)
        out->keys[out->count] = key;
    out->rows[out->count++] = row;
}

/* What the source's snapshot sees of a chain; NULL: nothing. */
static ALWAYS_INLINE const DeltaVersion *visible(const Source *source, const DeltaVersion *head)
{
    const DeltaVersion *version = delta_version_at(head, source->ts);

    return version && version->commit_ts > source->floor ? version : NULL;
}

static ALWAYS_INLINE void emit_version(const TableMerge *merge, Output *out,
                                       const DeltaVersion *version)
{
    if (version && !delta_version_is_tombstone(version))
        emit(out, delta_version_key(version), delta_version_row(version));
    else if (version && merge->spec.tombstones)
        emit(out, delta_version_key(version), (Str){NULL, 0});
}

/* Tier 3's bytes live until the cursor moves: they are copied. */
static Status emit_wos(Ctx *ctx, const TableMerge *merge, const Source *source, Output *out)
{
    Status st = OK;
    Str key = source->cursor.key, row = source->cursor.row;
    void *copy;

    if (source->cursor.tombstone && !merge->spec.tombstones)
        return OK;
    TRY(scope_alloc_data(ctx, merge->copies, key.len + row.len, &copy));
    memcpy(copy, key.ptr, key.len);
    if (row.len)
        memcpy((char *)copy + key.len, row.ptr, row.len);
    if (source->cursor.is_diff && !merge->spec.keys_only)
        array_push(merge->copies, &out->diffs,
                   (RowDiff){str_make(copy, key.len), &out->rows[out->count]});
    char *row_at = source->cursor.tombstone ? NULL : (char *)copy + key.len;
    emit(out, str_make(copy, key.len), str_make(row_at, row.len));
    out->stored_count += row_at != NULL;
done:
    return st;
}

/* How many entries of the block lie before `bound`: at least the current one. */
static uint32_t run_before(const TableMerge *merge, const Source *source, Str bound)
{
    const DeltaVersion *const *block = source->delta.block;
    uint32_t at = source->at, end = source->delta.count;

    if (compare(merge, delta_version_key(block[end - 1]), bound) < 0)
        return end - at;
    /* The next one mostly decides when sources are interleaved. */
    if (compare(merge, delta_version_key(block[at + 1]), bound) >= 0)
        return 1;
    for (at = at + 1; end - at > 1;) {
        uint32_t middle = (at + end) / 2;
        if (compare(merge, delta_version_key(block[middle]), bound) < 0)
            at = middle;
        else
            end = middle;
    }
    return end - source->at;
}

static Status emit_run(Ctx *ctx, TableMerge *merge, Source *source, uint32_t count, Output *out)
{
    const DeltaVersion *const *block = source->delta.block + source->at;
    uint32_t ahead = source->delta.count - source->at;

    count = MIN(count, out->max - out->count);
    out->passed += count - 1;
    for (uint32_t i = 0; i < count; i++) {
        if (i + PREFETCH_AHEAD < ahead) {
            __builtin_prefetch(block[i + PREFETCH_AHEAD]);
            __builtin_prefetch((const char *)block[i + PREFETCH_AHEAD] + 64);
        }
        emit_version(merge, out, visible(source, block[i]));
    }
    return advance(ctx, source, count);
}

/* Several sources stand at the key of `first`, which comes before them in precedence. */
static Status emit_tie(Ctx *ctx, TableMerge *merge, Source *first, Output *out)
{
    Status st = OK;
    Str key = first->key;
    bool decided = false;

    for (Source *source = first; source < merge->sources + merge->sources_count; source++) {
        if (source->at_end || !str_equal(source->key, key))
            continue;
        if (source->is_wos) {
            if (!decided)
                TRY(emit_wos(ctx, merge, source, out));
        } else if (!decided) {
            const DeltaVersion *version = visible(source, source->delta.block[source->at]);
            decided = version != NULL;
            emit_version(merge, out, version);
        }
        /* Delta keys outlive the step, and tier 3, whose do not, comes last. */
        TRY(advance(ctx, source, 1));
    }
done:
    return st;
}

/* --- steps ---------------------------------------------------------------------------------- */

/* The source with the least key, the first in precedence of those; *bound: the least key of the
   others, if there is one. */
static Source *find_least(const TableMerge *merge, Str *bound, bool *has_bound)
{
    Source *least = NULL;

    *has_bound = false;
    for (Source *source = merge->sources; source < merge->sources + merge->sources_count;
         source++) {
        if (source->at_end)
            continue;
        if (least == NULL) {
            least = source;
        } else if (compare(merge, source->key, least->key) < 0) {
            *bound = least->key;
            *has_bound = true;
            least = source;
        } else if (!*has_bound || compare(merge, source->key, *bound) < 0) {
            *bound = source->key;
            *has_bound = true;
        }
    }
    return least;
}

static Status step(Ctx *ctx, TableMerge *merge, Output *out, bool *at_end)
{
    Status st = OK;
    Str bound;
    bool has_bound;
    Source *source = find_least(merge, &bound, &has_bound);

    out->passed++;
    *at_end = source == NULL;
    if (source == NULL)
        goto done;
    if (has_bound && str_equal(source->key, bound)) {
        TRY(emit_tie(ctx, merge, source, out));
    } else if (source->is_wos) {
        TRY(emit_wos(ctx, merge, source, out));
        TRY(advance(ctx, source, 1));
    } else {
        uint32_t run =
            has_bound ? run_before(merge, source, bound) : source->delta.count - source->at;
        TRY(emit_run(ctx, merge, source, run, out));
    }
done:
    return st;
}

/* --- runs of deleted rows ------------------------------------------------------------------- */

/* Moves the sources that stand before the key to it. */
static Status seek(Ctx *ctx, Scope *scope, TableMerge *merge, Str key)
{
    Status st = OK;
    Str bound = merge->spec.descending ? key_behind(scope, key) : key;

    for (uint32_t i = 0; i < merge->sources_count; i++) {
        Source *source = &merge->sources[i];
        if (source->at_end || compare(merge, source->key, key) >= 0)
            continue;
        if (source->is_wos) {
            TRY(wos_cursor_seek(ctx, &source->cursor, bound, true));
            set_wos_key(source);
        } else {
            delta_iter_seek(&source->delta, bound);
            refill_delta(source);
        }
    }
done:
    return st;
}

Status table_dead_run_end(Ctx *ctx, Scope *scope, const Snapshot *snapshot, const DeadRun *known,
                          Str from, Str *out)
{
    Status st = OK;
    Snapshot uncounted = *snapshot;
    TableMergeSpec spec = {.relation = known->relation,
                           .descending = known->descending,
                           .floor = known->ts,
                           .keys_only = true};
    TableMerge *newer;
    Str key, row;
    uint32_t count;

    uncounted.counts = NULL;
    spec.range = spec.descending ? (KeyRange){known->to, key_behind(scope, from), true}
                                 : (KeyRange){from, known->to, true};
    TRY(table_merge_open(ctx, scope, &uncounted, &spec, &newer));
    TRY(table_merge_next(ctx, newer, &key, &row, 1, &count));
    *out = count ? key : known->to;
done:
    return st;
}

static Status skip_known(Ctx *ctx, Scope *scope, TableMerge *merge, Str from, const DeadRun *known)
{
    Snapshot unobserved = *merge->snapshot;
    Str end = {0};

    unobserved.observer = NULL;
    Status st = table_dead_run_end(ctx, scope, &unobserved, known, from, &end);
    return st == OK ? seek(ctx, scope, merge, end) : st;
}

/* Steps on to the next live row, and remembers how far away it was. */
static Status cross_dead_run(Ctx *ctx, TableMerge *merge, Output *out, bool *at_end)
{
    Status st = OK;
    DeadRuns *cache = merge->snapshot->view->dead_runs;
    Scope *scope = scope_open(merge->scope, "dead run");
    DeadRun run = {.relation = merge->spec.relation,
                   .descending = merge->spec.descending,
                   .ts = merge->snapshot->read_ts},
            known;
    uint32_t count = out->count;
    uint64_t next_look = 0;
    StrBuf last = {0};
    const Source *least;
    Str bound;
    bool has_bound;

    for (out->passed = 0; out->count == count && (least = find_least(merge, &bound, &has_bound));) {
        DeadRun here = run;
        strbuf_clear(&last);
        strbuf_append_str(&last, least->key);
        run.to = here.from = strbuf_str(&last);
        if (run.from.ptr == NULL)
            run.from = str_copy(scope, here.from);
        if (out->passed < next_look) {
            TRY(step(ctx, merge, out, at_end));
            continue;
        }
        next_look = 2 * (uint64_t)out->passed + DEAD_ENTRIES;
        TRY(ctx_check_cancel(ctx));
        if (dead_runs_find(cache, scope, &here, &known))
            TRY(skip_known(ctx, scope, merge, here.from, &known));
    }
    /* Others do not see this transaction's deletions. */
    if (out->passed >= DEAD_ENTRIES && !merge->own && run.ts && run.ts != TIMESTAMP_MAX)
        dead_runs_add(cache, &run);
done:
    strbuf_free(&last);
    scope_close(scope);
    return st;
}

/* Own writes were rolled back since the last call: their block may hold what is gone. */
static void reread_own(TableMerge *merge)
{
    Source *own = merge->own;

    if (own == NULL || merge->own_rollbacks == merge->snapshot->own->rollbacks_count)
        return;
    own->at_end = merge->at_end;
    if (own->at_end)
        return;
    open_own(merge);
    if (merge->next_key.len) {
        /* Descending, a walk begins below a key: the one behind the next serves. */
        if (merge->spec.descending)
            strbuf_append_char(&merge->next_key, 0);
        delta_iter_seek(&own->delta, strbuf_str(&merge->next_key));
    }
    refill_delta(own);
}

static void keep_next_key(TableMerge *merge)
{
    Str bound;
    bool has_bound;

    if (merge->own == NULL)
        return;
    const Source *next = find_least(merge, &bound, &has_bound);
    merge->at_end = next == NULL;
    strbuf_clear(&merge->next_key);
    if (next)
        strbuf_append_str(&merge->next_key, next->key);
}

/* What has been read is the range up to the last row given; all of it, if there are no more. A
   reader that has enough early is not disturbed by what is written behind that row. */
static void note_read(const TableMerge *merge, const Str *keys, uint32_t count, uint32_t max)
{
    ReadObserver *observer = merge->snapshot->observer;
    KeyRange read = merge->spec.range;
    StrBuf behind;

    if (observer == NULL)
        return;
    strbuf_init(&behind);
    if (keys && count == max && merge->spec.descending) {
        read.low = keys[count - 1];
    } else if (keys && count == max) {
        strbuf_append_str(&behind, keys[count - 1]);
        strbuf_append_char(&behind, 0);
        read.high = strbuf_str(&behind);
        read.has_high = true;
    }
    observer->note(observer, merge->spec.relation, &read, NULL);
    strbuf_free(&behind);
}

static void count_rows(const Snapshot *snapshot, const Output *out)
{
    uint32_t rows = 0;

    if (!snapshot->counts)
        return;
    for (uint32_t i = 0; i < out->count; i++)
        rows += out->rows[i].ptr != NULL;
    snapshot_count(snapshot, COUNT_STORE, out->stored_count);
    snapshot_count(snapshot, COUNT_MEMORY, rows - out->stored_count);
}

Status table_merge_next(Ctx *ctx, TableMerge *merge, Str *keys, Str *rows, uint32_t max,
                        uint32_t *count)
{
    Status st = OK;
    Output out = {.keys = keys, .rows = rows, .max = max};
    bool at_end = false;

    TRY(ctx_check_cancel(ctx));
    if (merge->has_wos)
        scope_reset(merge->copies);
    reread_own(merge);
    bool skips =
        snapshot_dead_runs(merge->snapshot) && !merge->spec.floor && !merge->spec.tombstones;
    while (out.count < max && !at_end) {
        uint32_t before = out.count;
        if (skips && out.passed >= DEAD_ENTRIES)
            TRY(cross_dead_run(ctx, merge, &out, &at_end));
        TRY(out.count == before ? step(ctx, merge, &out, &at_end) : OK);
        if (out.count > before)
            out.passed = 0;
    }
    if (out.diffs.count)
        TRY(row_diffs_apply(ctx, merge->copies, merge->snapshot, merge->spec.relation,
                            out.diffs.data, out.diffs.count));
    keep_next_key(merge);
    note_read(merge, keys, out.count, max);
    count_rows(merge->snapshot, &out);
    *count = out.count;
done:
    return st;
}
