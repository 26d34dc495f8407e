// SPDX-License-Identifier: Apache-2.0
//
// The similarity functions and operators of pg_trgm; see trigram.h.
// The variant has the TRIGRAM_ bits.
#include "func/contrib/trigram.h"

#include "base/sort.h"
#include "func/datum_kernel.h"
#include "types/float.h"
#include "types/unicode.h"

#include <stdlib.h>

#define CHARACTER_BITS 21
#define CHARACTER_MASK ((1 << CHARACTER_BITS) - 1)
#define WORD_START     ((Trigram)' ' << CHARACTER_BITS | ' ')

/* Growing a long array step by step would copy it several times, without a check for a cancel. */
static Status reserve(FuncCall *call, Trigrams *trigrams, size_t more)
{
    size_t needed = trigrams->count + more, cap = MAX(needed, 2 * (size_t)trigrams->cap);
    void *room;

    if (needed <= trigrams->cap)
        return OK;
    if (scope_alloc_data(call->ctx, call->scope, cap * sizeof(Trigram), &room) != OK)
        return call->ctx->error.status;
    if (trigrams->count)
        memcpy(room, trigrams->data, trigrams->count * sizeof(Trigram));
    trigrams->data = room;
    trigrams->cap = (uint32_t)MIN(cap, UINT32_MAX);
    return OK;
}

Status trigrams_add(FuncCall *call, Str text, bool open_start, bool open_end, Trigrams *out)
{
    Status st = reserve(call, out, text.len + 1);
    Trigram window = open_start ? 0 : WORD_START;
    uint32_t code = 1;

    for (size_t at = 0; st == OK && code && !(open_end && at == text.len);) {
        st = ctx_charge(call->ctx, 16);
        code = unicode_next(text, &at);
        bool in_word = unicode_is_letter(code) || code - '0' < 10;
        Trigram next =
            (window << CHARACTER_BITS | (in_word ? unicode_lower(code) : ' ')) & INT64_MAX;
        if (next >> 2 * CHARACTER_BITS && (in_word || window != WORD_START))
            array_push(call->scope, out, next);
        window = in_word ? next : WORD_START;
    }
    return st;
}

static int compare(const void *a, const void *b)
{
    return (*(const Trigram *)a > *(const Trigram *)b) -
           (*(const Trigram *)a < *(const Trigram *)b);
}

Status trigrams_sort_unique(Ctx *ctx, Trigrams *trigrams)
{
    uint32_t kept = 0;

    if (sort_array(ctx, trigrams->data, trigrams->count, sizeof(Trigram), compare) != OK)
        return ctx->error.status;
    for (uint32_t i = 0; i < trigrams->count; i++) {
        if (kept == 0 || trigrams->data[kept - 1] != trigrams->data[i])
            trigrams->data[kept++] = trigrams->data[i];
    }
    trigrams->count = kept;
    return OK;
}

void trigram_print(StrBuf *out, Trigram trigram)
{
    for (int i = 2; i >= 0; i--)
        unicode_append(out, trigram >> i * CHARACTER_BITS & CHARACTER_MASK);
}

static const char *threshold_name(int variant)
{
    return variant & TRIGRAM_STRICT ? "pg_trgm.strict_word_similarity_threshold"
           : variant & TRIGRAM_WORD ? "pg_trgm.word_similarity_threshold"
                                    : "pg_trgm.similarity_threshold";
}

Status trigram_threshold(FuncCall *call, int variant, double *out)
{
    Str text;
    Status st = kernel_setting(call, threshold_name(variant), "", &text);

    if (st == OK && float_parse(text, out) != FLOAT_OK)
        return error_raise(call->ctx, E_FEATURE_NOT_SUPPORTED, "%s needs a session",
                           threshold_name(variant));
    return st;
}

static Status distinct_trigrams(FuncCall *call, const Datum *text, Trigrams *out)
{
    *out = (Trigrams){0};
    Status st = trigrams_add(call, datum_str(text), false, false, out);
    return st == OK ? trigrams_sort_unique(call->ctx, out) : st;
}

static const Trigram *find(const Trigrams *set, Trigram trigram)
{
    return set->count ? bsearch(&trigram, set->data, set->count, sizeof trigram, compare) : NULL;
}

static float ratio(uint32_t common, uint32_t a, uint32_t b)
{
    return common ? (float)common / (float)(a + b - common) : 0;
}

/* The greatest similarity of `wanted` to a run of the text's trigrams; if strict, of whole words.
 */
static Status best_extent(FuncCall *call, const Trigrams *wanted, const Datum *text,
                          const Trigrams *distinct, float *out)
{
    Status st = OK;
    bool strict = call->func->variant & TRIGRAM_STRICT;
    uint32_t *seen_from = scope_new_array(call->scope, uint32_t, distinct->count + 1);
    Trigrams all = {0};

    TRY(trigrams_add(call, datum_str(text), false, false, &all));
    for (uint32_t first = 0; first < all.count; first++) {
        uint32_t common = 0, size = 0, at = first;
        if (strict ? all.data[first] >> CHARACTER_BITS != WORD_START
                   : !find(wanted, all.data[first]))
            continue;
        for (;
             at < all.count && (float)wanted->count > *out * (float)(wanted->count + size - common);
             at++) {
            uint32_t *seen = &seen_from[find(distinct, all.data[at]) - distinct->data];
            size += *seen != first + 1;
            common += *seen != first + 1 && find(wanted, all.data[at]);
            *seen = first + 1;
            if (!strict || (all.data[at] & CHARACTER_MASK) == ' ')
                *out = MAX(*out, ratio(common, wanted->count, size));
        }
        TRY(ctx_charge(call->ctx, at - first));
    }
done:
    return st;
}

DATUM_KERNEL(func_similarity)
{
    Status st = OK;
    int variant = call->func->variant, commuted = (variant & TRIGRAM_COMMUTED) != 0;
    Trigrams a, b;
    uint32_t common = 0;
    float similarity = 0;
    double threshold = 0;

    TRY(distinct_trigrams(call, &arg[commuted], &a));
    TRY(distinct_trigrams(call, &arg[!commuted], &b));
    for (uint32_t i = 0; i < a.count; i++)
        common += find(&b, a.data[i]) != NULL;
    if (common && (variant & (TRIGRAM_WORD | TRIGRAM_STRICT)))
        TRY(best_extent(call, &a, &arg[!commuted], &b, &similarity));
    else
        similarity = ratio(common, a.count, b.count);
    if (out->type.oid == OID_BOOL) {
        TRY(trigram_threshold(call, variant, &threshold));
        out->boolean = (double)similarity >= threshold;
    } else {
        out->float32 = variant & TRIGRAM_DISTANCE ? 1 - similarity : similarity;
    }
done:
    return st;
}

DATUM_KERNEL(func_show_trgm)
{
    Status st = OK;
    StrBuf *text = kernel_buffer(call);
    DatumList texts = {0};
    Trigrams trigrams;

    TRY(distinct_trigrams(call, arg, &trigrams));
    for (uint32_t i = 0; i < trigrams.count; i++) {
        strbuf_clear(text);
        trigram_print(text, trigrams.data[i]); /* at most 12 bytes: the datum holds them */
        TRY(kernel_push(call, &texts, datum_string(OID_TEXT, strbuf_str(text))));
    }
    TRY(kernel_return_array(call, &texts, out));
done:
    return st;
}

/* show_limit() and set_limit(threshold) */
DATUM_KERNEL(func_similarity_limit)
{
    Status st = OK;
    StrBuf *text = kernel_buffer(call);
    double threshold = 0;

    if (call->args_count && call->session && call->session->hooks) {
        float32_print(text, arg->float32, 0);
        TRY(call->session->hooks->setting_set(call->session->session, call->ctx,
                                              str_from(threshold_name(0)), strbuf_str(text),
                                              false));
    }
    TRY(trigram_threshold(call, 0, &threshold));
    out->float32 = (float)threshold;
done:
    return st;
}
