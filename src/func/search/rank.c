// SPDX-License-Identifier: Apache-2.0
//
// ts_rank, by the frequency and proximity of matches, and ts_rank_cd, by cover density. The
// formulas and their float precision are PostgreSQL's, so that rankings agree. See search.h.
#include "func/search/search.h"

#include <math.h>
#include <stdlib.h>

/* The bits of the normalization argument. */
enum {
    BY_LOG_LENGTH = 1,
    BY_LENGTH = 2,
    BY_COVER_DISTANCE = 4,
    BY_UNIQUE = 8,
    BY_LOG_UNIQUE = 16,
    BY_ITSELF = 32
};

/* The sum of 1/n^2. */
#define BASEL_SUM 1.64493406685

typedef struct Ranking {
    Matcher matcher;
    const TsNode *query;
    float weights[4];
    int32_t method;
    ARRAY(const TsNode *) terms;
} Ranking;

static void add_terms(Ranking *r, const TsNode *node)
{
    if (node == NULL)
        return;
    if (node->kind == TS_LEXEME)
        array_push(r->matcher.call->scope, &r->terms, node);
    add_terms(r, node->right);
    add_terms(r, node->left);
}

static int by_lexeme(const void *a, const void *b)
{
    return str_compare((*(const TsNode *const *)a)->lexeme, (*(const TsNode *const *)b)->lexeme);
}

/* A stripped lexeme counts as one occurrence at the last position. */
static TsEntry entry_at(const Ranking *r, uint32_t at)
{
    static const uint16_t last = TS_POSITION_MAX;
    TsEntry entry = tsvector_entry(r->matcher.vector, at);

    return entry.positions_count ? entry : (TsEntry){entry.lexeme, (const char *)&last, 1};
}

static float frequency_rank(const Ranking *r, const TsEntry *entry, float rank)
{
    float sum = 0, highest = -1, its_share = 0;

    for (uint32_t i = 0; i < entry->positions_count; i++) {
        float weight = r->weights[ts_entry_position(entry, i) >> TS_WEIGHT_SHIFT],
              share = weight / (float)((i + 1) * (i + 1));
        sum += share;
        its_share = weight > highest ? share : its_share;
        highest = MAX(highest, weight);
    }
    return (float)((double)rank + (double)(highest + sum - its_share) / BASEL_SUM);
}

/* `rank` is negative before the first pair. */
static float proximity_rank(const Ranking *r, const TsEntry *a, const TsEntry *b, float rank)
{
    for (uint32_t i = 0; i < a->positions_count; i++) {
        for (uint32_t k = 0; k < b->positions_count; k++) {
            uint16_t x = ts_entry_position(a, i), y = ts_entry_position(b, k);
            int distance = abs((x & TS_POSITION_MAX) - (y & TS_POSITION_MAX));
            if (distance == 0 && x != TS_POSITION_MAX)
                continue;
            float nearness = distance == 0 || distance > 100
                                 ? 1e-30f
                                 : (float)(1 / (1.005 + 0.05 * exp(distance / 1.5 - 2)));
            float pair = sqrtf(r->weights[x >> TS_WEIGHT_SHIFT] * r->weights[y >> TS_WEIGHT_SHIFT] *
                               nearness);
            rank = rank < 0 ? pair : (float)(1 - (1 - (double)rank) * (1 - (double)pair));
        }
    }
    return rank;
}

static Status standard_rank(Ranking *r, double *out)
{
    Status st = OK;
    uint32_t count = 0, first, end;

    add_terms(r, r->query);
    TRY(ctx_charge(r->matcher.call->ctx, (uint64_t)TS_STEP_WORK * r->terms.count));
    if (r->terms.count > 1)
        qsort(r->terms.data, r->terms.count, sizeof *r->terms.data, by_lexeme);
    for (uint32_t i = 0; i < r->terms.count; i++) {
        if (count == 0 || by_lexeme(&r->terms.data[count - 1], &r->terms.data[i]))
            r->terms.data[count++] = r->terms.data[i];
    }
    bool conjunction = count > 1 && (r->query->kind == TS_AND || r->query->kind == TS_PHRASE);
    TsEntry *found = scope_new_array(r->matcher.call->scope, TsEntry, count + 1);
    float rank = conjunction ? -1 : 0;
    for (uint32_t i = 0; i < count; i++) {
        for (tsvector_find(r->matcher.vector, r->terms.data[i]->lexeme, r->terms.data[i]->prefix,
                           &first, &end);
             first < end; first++) {
            found[i] = entry_at(r, first);
            uint64_t work = (uint64_t)TS_STEP_WORK * found[i].positions_count;
            TRY(ctx_charge(r->matcher.call->ctx, work));
            for (uint32_t k = 0; conjunction && k < i; k++) {
                TRY(ctx_charge(r->matcher.call->ctx, 1 + work * found[k].positions_count));
                rank = proximity_rank(r, &found[i], &found[k], rank);
            }
            if (!conjunction)
                rank = frequency_rank(r, &found[i], rank);
        }
    }
    *out = (double)(rank < 0 ? 1e-20f : conjunction ? rank : rank / (float)count);
done:
    return st;
}

static Status cover_density(Ranking *r, double *out)
{
    Status st = OK;
    double previous = 0, closeness = 0, covers = 0;
    TsWords hits;

    TRY(ts_hits(&r->matcher, r->query, &hits));
    for (uint32_t first = 0, last;; first++) {
        TRY(ts_next_cover(&r->matcher, r->query, &hits, &first, &last));
        if (first == hits.count)
            break;
        double inverse = 0, middle = (r->matcher.first + r->matcher.last) / 2.0;
        for (uint32_t i = first; i <= last; i++)
            inverse += 1 / (double)r->weights[hits.data[i].weight];
        uint32_t noise = (r->matcher.last - r->matcher.first) - (last - first);
        *out += (last - first + 1) / inverse / (1 + noise);
        if (covers++ > 0 && middle > previous)
            closeness += 1 / (middle - previous);
        previous = middle;
    }
    if ((r->method & BY_COVER_DISTANCE) && closeness > 0)
        *out /= covers / closeness;
done:
    return st;
}

static Status read_weights(Ctx *ctx, const Datum *array, float *out)
{
    ArrayView view;

    array_view(datum_str(array), &view);
    if (view.dimensions != 1 || view.count < 4)
        return error_raise(ctx, E_ARRAY_SUBSCRIPT,
                           "array of weight must be one-dimensional, with four elements");
    if (view.validity)
        return error_raise(ctx, E_NULL_VALUE_NOT_ALLOWED, "array of weight must not contain nulls");
    for (uint32_t i = 0; i < 4; i++) {
        float weight = array_get(&view, i).float32;
        if (weight > 1)
            return error_raise(ctx, E_INVALID_PARAMETER_VALUE, "weight out of range");
        out[i] = weight >= 0 ? weight : out[i];
    }
    return OK;
}

/* ([weights,] vector, query [, normalization]); the variant is true for ts_rank_cd. */
DATUM_KERNEL(func_ts_rank)
{
    Status st = OK;
    const Datum *last = &arg[call->args_count - 1];
    Ranking r = {.weights = {0.1f, 0.2f, 0.4f, 1},
                 .method = last->type.oid == OID_INT4 ? last->int32 : 0};
    bool density = call->func->variant;
    double rank = 0, length = 0;

    if (arg->type.oid != OID_TSVECTOR)
        TRY(read_weights(call->ctx, arg++, r.weights));
    TRY(ts_compiled_query(call, &arg[1], &r.query));
    r.matcher = (Matcher){.call = call, .vector = datum_str(arg)};
    uint32_t unique = tsvector_count(r.matcher.vector);
    if (r.query == NULL || unique == 0)
        return OK;
    TRY((density ? cover_density : standard_rank)(&r, &rank));
    for (uint32_t i = 0; (r.method & (BY_LOG_LENGTH | BY_LENGTH)) && i < unique; i++)
        length += entry_at(&r, i).positions_count;
    rank /= r.method & BY_LOG_LENGTH ? (density ? log : log2)(length + 1) : 1;
    rank /= r.method & BY_LENGTH ? length : 1;
    rank /= r.method & BY_UNIQUE ? unique : 1;
    rank /= r.method & BY_LOG_UNIQUE ? log2(unique + 1) : 1;
    out->float32 = (float)(r.method & BY_ITSELF ? rank / (rank + 1) : rank);
done:
    return st;
}
