// SPDX-License-Identifier: Apache-2.0
//
// Keeps the codes of a segment's newer rows in the columnar cache, so that searches read only what
// was written since. A new set is made from the one before once searches have read as many rows as
// making it costs. A graph has room for two sets, since older snapshots cannot use the later one
// (ANN-3). Any thread. See newer.h.
#include "storage/ann/newer.h"

#include "storage/table/table_int.h"

/* Fewer rows are read by each search. */
#define READ_ROWS_MIN 256u
/* One in so many bytes of the cache is the most that a set may take. */
#define CACHE_SHARE   8u
/* After an attempt that failed, so many times as many rows are read before the next. */
#define RETRY_FACTOR  8u

typedef struct Renewal {
    Ctx *ctx;
    const NewerSpec *spec;
    const NewerCache *base; /* the set before, or NULL */
    uint32_t base_at;
    Scope *work, *cached;
    ARRAY(CachedRow) rows;
} Renewal;

static const NewerCache *set_of(const Chunk *chunk)
{
    return chunk ? chunk->values : NULL;
}

// --- making a set -------------------------------------------------------------------------------

/* Copies the row. *code is where its code goes, if it has one. */
static Status append(Renewal *r, CachedRow row, bool has_code, void **code)
{
    Status st = OK;
    size_t code_bytes = has_code ? r->spec->graph->quantizer.code_bytes : 0;

    if (!has_code && !row.is_in_file)
        return OK; /* it hides nothing */
    TRY(scope_charge(r->ctx, r->cached, sizeof row));
    TRY(scope_alloc_data(r->ctx, r->cached, code_bytes + row.key.len, code));
    row.key = str_make(memcpy((char *)*code + code_bytes, row.key.ptr, row.key.len), row.key.len);
    row.code = has_code ? *code : NULL;
    array_push(r->work, &r->rows, row);
done:
    return st;
}

/* Takes over the base's rows that are below the key, and passes the key's own. NULL: all. */
static Status keep_base(Renewal *r, const Str *key)
{
    Status st = OK;

    for (; r->base && r->base_at < r->base->count; r->base_at++) {
        const CachedRow *row = &r->base->rows[r->base_at];
        int order = key ? str_compare(row->key, *key) : -1;
        void *code = NULL;

        if (order > 0)
            break;
        if (order < 0)
            TRY(append(r, *row, row->code != NULL, &code));
        if (code && row->code)
            memcpy(code, row->code, r->spec->graph->quantizer.code_bytes);
    }
done:
    return st;
}

static Status add_row(void *arg, Str key, float *vector)
{
    Status st = OK;
    Renewal *r = arg;
    const Quantizer *quantizer = &r->spec->graph->quantizer;
    bool has_code = vector && quantizer_prepare(quantizer, vector);
    CachedRow row = {.key = key};
    uint32_t place;
    void *code = NULL;

    TRY(keep_base(r, &key));
    TRY(ros_file_find(r->ctx, r->spec->file, key, &place, &row.is_in_file));
    TRY(append(r, row, has_code, &code));
    if (has_code)
        quantizer_encode(quantizer, vector, code);
done:
    return st;
}

static Status load(Ctx *ctx, void *arg, Scope *scope, Chunk *out)
{
    Status st = OK;
    Renewal *r = arg;
    NewerCache *set = scope_new(scope, NewerCache);
    /* ANN-3: without the transaction's own writes. */
    Snapshot committed = {.view = r->spec->snapshot->view, .read_ts = r->spec->snapshot->read_ts};
    NewerSpec spec = *r->spec;
    bool is_complete;

    r->work = scope_open(NULL, "newer codes");
    r->cached = scope;
    scope_set_budget(scope, column_cache_room(spec.file->store->cache) / CACHE_SHARE);
    spec.snapshot = &committed;
    spec.range = spec.whole;
    spec.rows_max = UINT32_MAX;
    if (r->base)
        spec.floor = r->base->ts;
    TRY(newer_read(ctx, r->work, &spec, add_row, r, &is_complete));
    ASSERT(is_complete);
    TRY(keep_base(r, NULL));
    CachedRow *rows = scope_new_array(scope, CachedRow, r->rows.count);
    if (r->rows.count)
        memcpy(rows, r->rows.data, r->rows.count * sizeof *rows);
    *set = (NewerCache){committed.read_ts, spec.whole, r->rows.count, rows};
    set->whole.low = str_copy(scope, spec.whole.low);
    if (spec.whole.has_high)
        set->whole.high = str_copy(scope, spec.whole.high);
    *out = (Chunk){.values = set};
done:
    scope_close(r->work);
    return st;
}

// --- the cache ----------------------------------------------------------------------------------

static const Chunk *find(const NewerSpec *spec)
{
    GroupNews *news = spec->graph->newer;
    uint32_t latest = atomic_load(&news->latest);

    for (uint32_t i = 0; i < ARRAY_COUNT(news->slots); i++) {
        CacheSlot *slot = &news->slots[(latest + i) % ARRAY_COUNT(news->slots)];
        const Chunk *chunk = column_cache_peek(spec->file->store->cache, slot);
        const NewerCache *set = set_of(chunk);

        if (set && set->ts <= spec->snapshot->read_ts && set->ts >= spec->floor && /* ANN-3 */
            key_range_equal(&set->whole, &spec->whole))
            return chunk;
        if (chunk)
            column_cache_unpin(chunk);
    }
    return NULL;
}

/* Replaces *chunk, which is pinned or NULL. REQUIRES: news->busy is ours. */
static Status renew(Ctx *ctx, const NewerSpec *spec, const Chunk **chunk)
{
    GroupNews *news = spec->graph->newer;
    ColumnCache *cache = spec->file->store->cache;
    Renewal renewal = {.ctx = ctx, .spec = spec, .base = set_of(*chunk)};
    uint32_t next = (atomic_load(&news->latest) + 1) % ARRAY_COUNT(news->slots);
    uint32_t met = atomic_exchange(&news->met, 0);
    Timestamp ts = spec->snapshot->read_ts;
    const Chunk *renewed;

    /* The latest set may have been evicted, and is then made again for the same time. */
    if (ts < news->ts || (*chunk && renewal.base->ts == ts) ||
        !column_cache_drop(cache, &news->slots[next]))
        return OK;
    Status st = column_cache_pin(ctx, cache, &news->slots[next], load, &renewal, &renewed);
    if (st == E_OUT_OF_MEMORY) {
        error_clear(ctx);
        atomic_store(&news->enough, MIN(met, UINT32_MAX / 2 / RETRY_FACTOR) * RETRY_FACTOR);
        return OK;
    }
    if (st != OK)
        return st;
    if (*chunk)
        column_cache_unpin(*chunk);
    *chunk = renewed;
    news->ts = ts;
    atomic_store(&news->enough, set_of(renewed)->count);
    atomic_store(&news->latest, next);
    return OK;
}

static void unpin(void *chunk)
{
    column_cache_unpin(chunk);
}

Status newer_cache_open(Ctx *ctx, Scope *scope, const NewerSpec *spec, const NewerCache **out)
{
    Status st = OK;
    GroupNews *news = spec->graph->newer;

    *out = NULL;
    if (spec->snapshot->manifest) /* a transaction that has loaded rows sees other segments */
        return OK;
    const Chunk *chunk = find(spec);
    if (atomic_load(&news->met) >= (uint64_t)atomic_load(&news->enough) + READ_ROWS_MIN) {
        if (spec->query->on_loop) {
            st = STATUS_TO_POOL;
        } else if (!atomic_exchange(&news->busy, true)) {
            st = renew(ctx, spec, &chunk);
            atomic_store(&news->busy, false);
        }
    }
    if (chunk)
        scope_defer(scope, unpin, (void *)chunk);
    *out = set_of(chunk);
    return st;
}

void newer_cache_note_read(const NewerSpec *spec, uint32_t rows)
{
    if (rows && !spec->snapshot->manifest)
        atomic_fetch_add_explicit(&spec->graph->newer->met, rows, memory_order_relaxed);
}
