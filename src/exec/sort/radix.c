// SPDX-License-Identifier: Apache-2.0
//
// Entries are distributed by the highest bits in which their words differ, until a bucket is small
// enough for an insertion sort. Then each run of equal words is sorted by the next word. Buckets
// and runs that hold no wanted position are left as they are. See radix.h.
#include "exec/sort/radix.h"

#include "base/vectorize.h"

#define INSERTION_MAX   20
#define DIGIT_BITS_MAX  11
#define LAST_DIGIT_BITS 8          /* left for the last pass, if one pass is not enough */
#define STEP_ENTRIES    (1u << 16) /* between checks for cancellation */
#define TIES_AHEAD      32

// --- by one word --------------------------------------------------------------------------------

/* `from` and `to` may be the same. */
static void insertion_sort(const SortEntry *from, SortEntry *to, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        SortEntry moved = from[i];
        size_t at = i;

        for (; at > 0 && to[at - 1].word > moved.word; at--)
            to[at] = to[at - 1];
        to[at] = moved;
    }
}

static uint32_t bit_width(uint64_t value)
{
    return value ? 64 - (uint32_t)__builtin_clzll(value) : 0;
}

/* The bucket of a word is (word - least) >> shift. */
typedef struct Digit {
    uint64_t least;
    uint32_t shift, buckets_count;
} Digit;

/* False if the entries are in order already. */
static bool choose_digit(const SortEntry *entries, uint32_t count, Digit *out)
{
    uint32_t sorted = 1, bits = bit_width(count);

    while (sorted < count && entries[sorted - 1].word <= entries[sorted].word)
        sorted++;
    if (sorted == count)
        return false;
    uint64_t least = entries[0].word, greatest = entries[sorted - 1].word;
    for (uint32_t i = sorted; i < count; i++) {
        least = MIN(least, entries[i].word);
        greatest = MAX(greatest, entries[i].word);
    }
    uint32_t width = bit_width(greatest - least);
    if (bits > DIGIT_BITS_MAX + 1 && width > DIGIT_BITS_MAX)
        bits -= LAST_DIGIT_BITS;
    out->least = least;
    out->shift = width - MIN(width, MIN(bits, DIGIT_BITS_MAX));
    out->buckets_count = (uint32_t)((greatest - least) >> out->shift) + 1;
    return true;
}

/* Sets ends[i] to where bucket i ends in `to`. */
static void distribute(const SortEntry *from, uint32_t count, Digit digit, SortEntry *to,
                       uint32_t *ends)
{
    memset(ends, 0, digit.buckets_count * sizeof *ends);
    for (uint32_t i = 0; i < count; i++)
        ends[(from[i].word - digit.least) >> digit.shift]++;
    for (uint32_t i = 0, at = 0; i < digit.buckets_count; i++) {
        uint32_t size = ends[i];

        ends[i] = at;
        at += size;
    }
    for (uint32_t i = 0; i < count; i++)
        to[ends[(from[i].word - digit.least) >> digit.shift]++] = from[i];
}

/* Each level of the recursion takes at least five bits of the words. */
static NOINLINE Status sort_by_word(Ctx *ctx, const RadixSort *sort, uint32_t begin, uint32_t count,
                                    SortEntry *scratch)
{
    Status st = OK;
    SortEntry *entries = sort->entries + begin;
    uint32_t ends[1u << DIGIT_BITS_MAX], returned = 0;
    Digit digit;

    if (count <= INSERTION_MAX) {
        insertion_sort(entries, entries, count);
        return OK;
    }
    TRY(ctx_check_cancel(ctx));
    if (!choose_digit(entries, count, &digit))
        return OK;
    distribute(entries, count, digit, scratch, ends);
    /* Neighbouring small buckets return from the scratch memory in one insertion sort. */
    for (uint32_t i = 0, first = 0; i < digit.buckets_count; first = ends[i++]) {
        uint32_t size = ends[i] - first;

        if (size <= INSERTION_MAX)
            continue;
        insertion_sort(scratch + returned, entries + returned, first - returned);
        memcpy(entries + first, scratch + first, size * sizeof *entries);
        returned = ends[i];
        if (digit.shift && sort_wants_any(sort->wanted, begin + first, begin + ends[i]))
            TRY(sort_by_word(ctx, sort, begin + first, size, scratch + first));
    }
    insertion_sort(scratch + returned, entries + returned, count - returned);
done:
    return st;
}

// --- by all words -------------------------------------------------------------------------------

static Status load_words(Ctx *ctx, const RadixSort *sort, SortRange *range)
{
    Status st = OK;
    SortEntry *entries = sort->entries + range->begin;
    size_t count = range->end - range->begin;

    range->step.part +=
        order_shared_bytes(sort->order, range->step, entries[0].tuple, entries + 1, count - 1);
    for (size_t at = 0; at < count; at += STEP_ENTRIES) {
        TRY(ctx_check_cancel(ctx));
        order_load_words(sort->order, range->step, entries + at, MIN(count - at, STEP_ENTRIES));
    }
done:
    return st;
}

/* Short runs would each wait for their own tuples, so those of the next runs are fetched too. */
static uint32_t fetch_ties(const RadixSort *sort, SortStep step, uint32_t from, uint32_t end)
{
    const SortEntry *entries = sort->entries;
    uint32_t offset = sort->order->keys[step.key].field.offset;

    for (; from + 1 < end; from++) {
        if (entries[from].word == entries[from + 1].word) {
            prefetch_far(entries[from].tuple + offset);
            prefetch_far(entries[from + 1].tuple + offset);
        }
    }
    return from;
}

/* Sorts the runs of equal words. A run of more than half of the range is left in *rest instead,
   which keeps the recursion shallow. */
static Status sort_ties(Ctx *ctx, const RadixSort *sort, SortRange range, SortRange *rest)
{
    Status st = OK;
    const SortEntry *entries = sort->entries;
    uint32_t fetched = range.begin;

    *rest = (SortRange){0};
    for (uint32_t begin = range.begin, end; begin < range.end; begin = end) {
        uint64_t word = entries[begin].word;

        for (end = begin + 1; end < range.end && entries[end].word == word;)
            end++;
        if (end - begin == 1 || !sort_wants_any(sort->wanted, begin, end))
            continue;
        SortRange run = {begin, end, order_next_step(sort->order, range.step, word), false};
        if (order_has_ended(sort->order, run.step))
            continue;
        fetched = fetch_ties(sort, run.step, MAX(fetched, begin),
                             begin + MIN(range.end - begin, TIES_AHEAD));
        if (end - begin > (range.end - range.begin) / 2)
            *rest = run;
        else
            TRY(radix_sort(ctx, sort, run));
    }
done:
    return st;
}

Status radix_sort(Ctx *ctx, const RadixSort *sort, SortRange range)
{
    Status st = OK;

    while (range.end - range.begin > 1 && !order_has_ended(sort->order, range.step)) {
        if (!range.has_words)
            TRY(load_words(ctx, sort, &range));
        TRY(sort_by_word(ctx, sort, range.begin, range.end - range.begin, sort->scratch));
        TRY(sort_ties(ctx, sort, range, &range));
    }
done:
    return st;
}
