// SPDX-License-Identifier: Apache-2.0
//
// Ranks newer rows by distance, so that the executor has to fetch only the nearest ones. A heap
// orders them, since a filter decides how many are needed. See newer.h.
#include "storage/ann/newer.h"

#include <float.h>
#include <math.h>

#define PREFETCH_AHEAD 4u

typedef struct Ranker {
    Ctx *ctx;
    Scope *scope;
    const NewerSpec *spec;
    NewerTarget target;
    NewerRows *out;
} Ranker;

static bool was_read(const NewerRows *self, Str key)
{
    for (uint32_t low = 0, high = self->keys.count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        int order = str_compare(self->keys.data[middle], key);
        if (order == 0)
            return true;
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return false;
}

/* The number of rows that are below the key. */
static uint32_t count_below(const CachedRow *rows, uint32_t count, Str key)
{
    uint32_t low = 0;

    for (uint32_t high = count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (str_compare(rows[middle].key, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static Status rank_read(void *arg, Str key, float *vector)
{
    const Ranker *r = arg;
    const AnnSpec *spec = &r->spec->query->spec;
    NewerRows *out = r->out;

    key = str_copy(r->scope, key);
    if (vector) {
        float distance =
            codes_exact_distance(spec->metric, spec->dimensions, r->target.vector, vector);
        if (isnan(distance))
            array_push(r->scope, &out->unranked, key);
        else
            array_push(r->scope, &out->nearest, (Ranked){distance, out->keys.count});
    }
    array_push(r->scope, &out->keys, key);
    return scope_charge(r->ctx, r->scope, key.len + 2 * (sizeof key + sizeof(Ranked)));
}

static Status rank_cached(const Ranker *r)
{
    const Quantizer *quantizer = &r->spec->graph->quantizer;
    NewerRows *out = r->out;

    for (uint32_t i = 0; i < out->cached_count; i++) {
        const CachedRow *row = &out->cached[i];
        const void *ahead = out->cached[MIN(i + PREFETCH_AHEAD, out->cached_count - 1)].code;

        if (ahead)
            hnsw_prefetch_code(ahead, quantizer->code_bytes);
        out->cached_in_file_count += row->is_in_file;
        if (!row->code)
            continue;
        float distance = quantizer->distance(r->target.code, row->code, quantizer->code_bytes);
        if (fabsf(distance) < FLT_MAX)
            array_push(r->scope, &out->nearest, (Ranked){distance, out->keys.count + i});
        else if (!was_read(out, row->key))
            array_push(r->scope, &out->unranked, row->key);
    }
    return scope_charge(r->ctx, r->scope, 2 * sizeof(Ranked) * out->cached_count);
}

static void take_range(NewerRows *self, const NewerCache *cache, KeyRange range)
{
    uint32_t low = count_below(cache->rows, cache->count, range.low);

    self->cached = cache->rows + low;
    self->cached_count = cache->count - low;
    if (range.has_high)
        self->cached_count = count_below(self->cached, self->cached_count, range.high);
}

Status newer_rows_rank(Ctx *ctx, Scope *scope, const NewerSpec *spec, NewerTarget target,
                       NewerRows *out)
{
    Status st = OK;
    Ranker r = {ctx, scope, spec, target, out};
    NewerSpec rest = *spec;
    const NewerCache *cache;

    *out = (NewerRows){0};
    TRY(newer_cache_open(ctx, scope, spec, &cache));
    if (cache) {
        take_range(out, cache, spec->range);
        if (out->cached_count / NEWER_CACHED_PER_READ > spec->rows_max)
            return OK;
        rest.floor = cache->ts;
    }
    TRY(newer_read(ctx, scope, &rest, rank_read, &r, &out->is_complete));
    if (!out->is_complete)
        return OK;
    newer_cache_note_read(spec, out->keys.count);
    TRY(rank_cached(&r));
    ranked_make_heap(out->nearest.data, out->nearest.count);
done:
    return st;
}

bool newer_rows_hide(const NewerRows *self, Str key)
{
    uint32_t at = count_below(self->cached, self->cached_count, key);

    return (at < self->cached_count && str_equal(self->cached[at].key, key)) || was_read(self, key);
}

bool newer_rows_take(NewerRows *self, Str *out)
{
    while (self->nearest.count) {
        uint32_t at = ranked_pop(self->nearest.data, &self->nearest.count).at;

        if (at < self->keys.count) {
            *out = self->keys.data[at];
            return true;
        }
        *out = self->cached[at - self->keys.count].key;
        if (!was_read(self, *out))
            return true;
    }
    return false;
}
