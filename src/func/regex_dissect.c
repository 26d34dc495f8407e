// SPDX-License-Identifier: Apache-2.0
//
// Which text a group has, where several would do: PostgreSQL lets each part, from the left, take as
// much as it can (or as little, if it is non-greedy) while the rest still reaches the match's end;
// of alternatives the first that fits counts. PCRE2 would take the first alternative that lets the
// rest succeed. Only expressions with alternatives that may begin alike come here, and
// matches that the NFA found. See regex.h.
#include "func/regex_nfa.h"
#include "types/vector.h"

typedef struct Dissection {
    Ctx *ctx;
    Scope *scratch;
    RegexNfa *nfa;
    Str text;
    RegexSpan *spans;
} Dissection;

static Status dissect(Dissection *d, const RegexNode *node, size_t start, size_t end);

static RegexPart part_of(const RegexNode *node)
{
    return (RegexPart){node, false, 1, 1};
}

static Status reaches(Dissection *d, RegexPart part, size_t start, size_t end, bool *out)
{
    RegexScan scan = {.text = d->text, .from = start, .to = end};
    RegexSpan found;
    Status st = regex_nfa_scan(d->ctx, d->nfa, part, &scan, &found);

    *out = found.end == end;
    return st;
}

/* Prepares a scan of the span that may end only where `rest` matches the remainder. */
static Status scan_before(Dissection *d, RegexPart rest, RegexSpan span, RegexScan *out)
{
    Status st = OK;
    size_t bytes = ((span.end - span.start) / 64 + 1) * sizeof(uint64_t);
    RegexScan scan = {
        .text = d->text, .from = span.end, .to = span.start, .backward = true, .base = span.start};
    RegexSpan unused;
    void *starts;

    TRY(scope_alloc_data(d->ctx, d->scratch, bytes, &starts));
    scan.found_ends = memset(starts, 0, bytes);
    TRY(regex_nfa_scan(d->ctx, d->nfa, rest, &scan, &unused));
    *out = (RegexScan){.text = d->text,
                       .from = span.start,
                       .to = span.end,
                       .allowed_ends = starts,
                       .base = span.start};
done:
    return st;
}

/* The end of `first` that it likes best and from which `rest` reaches `end`. */
static Status split(Dissection *d, RegexPart first, bool prefers_short, size_t start,
                    RegexPart rest, size_t end, size_t *out)
{
    Status st = OK;
    RegexScan scan;
    RegexSpan found;

    TRY(scan_before(d, rest, (RegexSpan){start, end}, &scan));
    scan.shortest = prefers_short;
    TRY(regex_nfa_scan(d->ctx, d->nfa, first, &scan, &found));
    *out = MIN(found.end, end);
done:
    return st;
}

static Status dissect_branch(Dissection *d, const RegexNode *node, size_t start, size_t end)
{
    Status st = OK;

    for (const RegexNode *piece = node->first; piece; piece = piece->next) {
        size_t middle = end;
        if (piece->next) {
            RegexPart rest = {piece->next, true, 1, 1};
            TRY(split(d, part_of(piece), piece->prefers_short, start, rest, end, &middle));
        }
        TRY(dissect(d, piece, start, middle));
        start = middle;
    }
done:
    return st;
}

static Status dissect_choice(Dissection *d, const RegexNode *node, size_t start, size_t end)
{
    Status st = OK;

    for (const RegexNode *branch = node->first; branch; branch = branch->next) {
        bool fits;
        TRY(reaches(d, part_of(branch), start, end, &fits));
        if (fits)
            return dissect(d, branch, start, end);
    }
done:
    return st;
}

static void forget_groups(Dissection *d, const RegexNode *node)
{
    if (node->group)
        d->spans[node->group] = (RegexSpan){REGEX_NO_MATCH, REGEX_NO_MATCH};
    for (const RegexNode *child = node->first; child; child = child->next)
        forget_groups(d, child);
}

/* x{m,n} with m > 0 is x{m-1,n-1} that takes what it can, then an x for the groups to be found in.
 */
static Status dissect_last(Dissection *d, const RegexNode *node, size_t start, size_t end)
{
    Status st = OK;
    const RegexNode *child = node->first;
    RegexPart before = {child, false, node->low - 1, node->high < 0 ? -1 : node->high - 1};
    size_t middle = start;

    if (before.high != 0)
        TRY(split(d, before, node->prefers_short, start, part_of(child), end, &middle));
    TRY(dissect(d, child, middle, end));
done:
    return st;
}

/* Groups inside keep the texts of the last round. */
static Status dissect_repeat(Dissection *d, const RegexNode *node, size_t start, size_t end)
{
    Status st = OK;
    const RegexNode *child = node->first;
    RegexPart rest = {child, false, 0, node->high};
    RegexScan scan = {0};
    RegexSpan round;

    if (node->low > 0)
        return dissect_last(d, node, start, end);
    if (start == end && node->high != 0 &&
        !child->prefers_short) { /* one empty round, if possible */
        bool fits;
        TRY(reaches(d, part_of(child), start, end, &fits));
        return fits ? dissect(d, child, start, end) : OK;
    }
    while (start < end) {
        rest.high -= rest.high > 0;
        if (rest.high >= 0 || scan.allowed_ends == NULL)
            TRY(scan_before(d, rest, (RegexSpan){start, end}, &scan));
        /* A round that takes nothing gets nowhere. */
        bitmap_clear((uint64_t *)scan.allowed_ends, (uint32_t)(start - scan.base));
        scan.from = start;
        scan.shortest = child->prefers_short;
        TRY(regex_nfa_scan(d->ctx, d->nfa, part_of(child), &scan, &round));
        if (round.end >= end)
            return dissect(d, child, start, end);
        start = round.end;
    }
done:
    return st;
}

static Status dissect(Dissection *d, const RegexNode *node, size_t start, size_t end)
{
    if (!node->captures)
        return OK;
    switch (node->kind) {
    case REGEX_PLAIN: return OK;
    case REGEX_BRANCH: return dissect_branch(d, node, start, end);
    case REGEX_CHOICE: return dissect_choice(d, node, start, end);
    case REGEX_REPEAT: return dissect_repeat(d, node, start, end);
    case REGEX_GROUP: break;
    }
    if (node->group)
        d->spans[node->group] = (RegexSpan){start, end};
    return dissect(d, node->first, start, end);
}

Status regex_dissect(Ctx *ctx, Scope *scratch, RegexNfa *nfa, Str text, const RegexNode *root,
                     RegexSpan *spans)
{
    Dissection d = {.ctx = ctx, .scratch = scratch, .nfa = nfa, .text = text, .spans = spans};

    forget_groups(&d, root);
    return dissect(&d, root, spans[0].start, spans[0].end);
}
