// SPDX-License-Identifier: Apache-2.0
//
// The PCRE2 adapter; see regex.h. JIT does the searching within a small budget; beyond it, and for
// patterns that PCRE2 refuses, the NFA takes over. Back references need backtracking, which a
// callout before each item keeps cancellable.
#include "func/regex.h"

#include "base/find.h"
#include "base/map.h"
#include "base/memory.h"
#include "func/regex_nfa.h"
#include "os/clock.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#define HEAP_LIMIT_KIB          65536u
#define PATTERN_BYTES_MAX       (1u << 20)
/* PCRE2's match limit applies to each start position, and a step may scan the whole text. Longer
 * texts than this are therefore searched with a callout at each start, which watches the time. */
#define SHORT_TEXT_BYTES        512u
#define MATCH_LIMIT_MAX         4000u
#define MATCH_LIMIT_TIMES_BYTES 100000000u
#define SEARCH_GRACE_NS         1000000
#define SEARCH_NS_PER_BYTE      50
#define CALLOUTS_PER_CLOCK      8u
#define CALLOUT_WORK            16u
/* PCRE2 itself looks for single characters that a match needs. */
#define REQUIRED_BYTES_MIN      3u

enum { CALLOUT_START = 1, CALLOUT_END = 2 };

struct Regex {
    pcre2_general_context *general;
    pcre2_compile_context *compile;
    pcre2_match_context *context;
    pcre2_code *code;    /* NULL: the NFA does everything */
    pcre2_code *watched; /* with callouts; compiled on first use */
    pcre2_match_data *match;
    Scope *scope;
    RegexTranslation translation;
    RegexSpan *spans;
    Str pattern;      /* PCRE2's */
    Str required;     /* a part of every match; may be empty */
    uint32_t options; /* it was compiled with */
    RegexNfa *nfa;
    StrMap *atoms;  /* by their text */
    Scope *scratch; /* of one search */
};

struct RegexAtom {
    Regex *regex;
    pcre2_code *code;
    bool constraint;
    bool is_anchor;
    int8_t ascii[128]; /* 1 matches, -1 does not, 0 not tried */
};

/* One search, as its callouts see it. */
typedef struct Search {
    Ctx *ctx;
    Regex *regex;
    Str text;
    size_t start;
    bool wants_spans;
    bool by_nfa;
    uint32_t callouts;
    int64_t started_ns;
} Search;

static void *allocate(size_t bytes, UNUSED void *arg)
{
    return mem_try_alloc(bytes);
}

static void release(void *ptr, UNUSED void *arg)
{
    mem_free(ptr);
}

static void close_regex(void *arg)
{
    Regex *regex = arg;

    pcre2_code_free(regex->watched);
    pcre2_match_data_free(regex->match);
    pcre2_match_context_free(regex->context);
    pcre2_compile_context_free(regex->compile);
    pcre2_code_free(regex->code);
    pcre2_general_context_free(regex->general);
}

static Status no_memory(Ctx *ctx)
{
    return error_raise(ctx, E_OUT_OF_MEMORY, "out of memory");
}

/* What the translator let through and PCRE2 refuses: lookbehind of no fixed length, size. */
static Status refused(Ctx *ctx, int code)
{
    PCRE2_UCHAR message[120];

    pcre2_get_error_message(code, message, sizeof message);
    if (code == PCRE2_ERROR_LOOKBEHIND_NOT_FIXED_LENGTH)
        return error_raise(ctx, E_FEATURE_NOT_SUPPORTED,
                           "lookbehind of variable length is not supported in regular expressions");
    return error_raise(ctx, E_INVALID_REGULAR_EXPRESSION, "invalid regular expression: %s",
                       (const char *)message);
}

static Status open_contexts(Ctx *ctx, Regex *regex)
{
    regex->general = pcre2_general_context_create(allocate, release, NULL);
    if (regex->general)
        regex->compile = pcre2_compile_context_create(regex->general);
    if (regex->compile)
        regex->context = pcre2_match_context_create(regex->general);
    if (regex->context == NULL)
        return no_memory(ctx);
    pcre2_set_newline(regex->compile, PCRE2_NEWLINE_LF);
    pcre2_set_heap_limit(regex->context, HEAP_LIMIT_KIB);
    return OK;
}

static pcre2_code *compile(Regex *regex, Str pattern, uint32_t options, int *error)
{
    PCRE2_SIZE offset = 0;

    return pcre2_compile((PCRE2_SPTR)(pattern.ptr ? pattern.ptr : ""), pattern.len,
                         regex->options | options, error, &offset, regex->compile);
}

/* NULL if PCRE2 or its JIT compiler refuses the pattern. */
static pcre2_code *compile_jit(Regex *regex, Str pattern)
{
    int error = 0;
    pcre2_code *code = compile(regex, pattern, 0, &error);

    if (code && pcre2_jit_compile(code, PCRE2_JIT_COMPLETE) == 0)
        return code;
    pcre2_code_free(code);
    return NULL;
}

static Status compile_backtracking(Ctx *ctx, Regex *regex)
{
    int error = 0;
    const char *pattern = scope_printf(regex->scope, "(?:%.*s)(?C%d)", (int)regex->pattern.len,
                                       regex->pattern.ptr, CALLOUT_END);

    regex->watched =
        compile(regex, str_from(pattern), PCRE2_AUTO_CALLOUT | PCRE2_NO_AUTO_POSSESS, &error);
    return regex->watched ? OK : refused(ctx, error);
}

/* The longest run of literal ASCII characters in the outermost branch. */
static Str find_required(const Regex *regex)
{
    const RegexNode *root = regex->translation.root;
    Str longest = {0};

    if (root->kind != REGEX_BRANCH || regex->translation.flags.ignore_case)
        return longest;
    char *bytes = scope_alloc(regex->scope, regex->pattern.len + 1);
    Str run = {bytes, 0};
    for (const RegexNode *node = root->first; node; node = node->next) {
        if (node->kind == REGEX_PLAIN && node->literal) {
            *bytes++ = node->literal;
            run.len++;
        } else {
            run = (Str){bytes, 0};
        }
        if (run.len > longest.len)
            longest = run;
    }
    return longest;
}

Status regex_compile(Ctx *ctx, Scope *scope, Str pattern, RegexFlags flags, Regex **out)
{
    Status st = OK;
    Regex *regex = scope_new(scope, Regex);
    RegexTranslation *translation = &regex->translation;
    StrBuf text;

    strbuf_init(&text);
    regex->scope = scope;
    scope_defer(scope, close_regex, regex);
    if (pattern.len > PATTERN_BYTES_MAX)
        TRY(refused(ctx, PCRE2_ERROR_PATTERN_TOO_LARGE));
    TRY(ctx_charge(ctx, pattern.len * sizeof(RegexNode)));
    TRY(regex_translate(ctx, scope, pattern, flags, &text, translation));
    TRY(open_contexts(ctx, regex));
    regex->pattern = str_copy(scope, strbuf_str(&text));
    regex->required = find_required(regex);
    regex->options = PCRE2_UTF | PCRE2_UCP | PCRE2_NO_UTF_CHECK | PCRE2_DOLLAR_ENDONLY |
                     PCRE2_NEVER_BACKSLASH_C |
                     (translation->flags.ignore_case ? PCRE2_CASELESS : 0);
    if (translation->backreferences)
        TRY(compile_backtracking(ctx, regex));
    else
        regex->code = compile_jit(regex, regex->pattern);
    regex->match = pcre2_match_data_create(translation->groups + 1, regex->general);
    if (regex->match == NULL)
        TRY(no_memory(ctx));
    regex->spans = scope_new_array(scope, RegexSpan, translation->groups + 1);
    regex->nfa = regex_nfa_new(scope, regex);
    regex->atoms = strmap_new(scope);
    regex->scratch = scope_open(scope, "regular expression");
    *out = regex;
done:
    strbuf_free(&text);
    return st;
}

uint32_t regex_groups(const Regex *regex)
{
    return regex->translation.groups;
}

/* --- atoms of the NFA --- */

static void free_code(void *code)
{
    pcre2_code_free(code);
}

Status regex_atom_compile(Ctx *ctx, Regex *regex, const RegexNode *node, RegexAtom **out)
{
    Str text = {regex->pattern.ptr + node->from, node->to - node->from};
    int error = 0;

    *out = strmap_get(regex->atoms, text);
    if (*out)
        return OK;
    pcre2_code *code = compile(regex, text, PCRE2_ANCHORED, &error);
    if (code == NULL)
        return refused(ctx, error);
    scope_defer(regex->scope, free_code, code);
    *out = scope_new(regex->scope, RegexAtom);
    **out = (RegexAtom){.regex = regex, .code = code, .constraint = node->constraint};
    (*out)->is_anchor = str_equal(text, STR("\\A")) || str_equal(text, STR("\\z"));
    strmap_put(regex->atoms, text, *out);
    return OK;
}

bool regex_atom_is_anchor(const RegexAtom *atom)
{
    return atom->is_anchor;
}

bool regex_atom_matches(RegexAtom *atom, Str text, size_t at)
{
    PCRE2_SPTR subject = (PCRE2_SPTR)text.ptr;
    int8_t *known = !atom->constraint && subject[at] < 0x80 ? &atom->ascii[subject[at]] : NULL;

    if (known && *known)
        return *known > 0;
    bool matches = pcre2_match(atom->code, subject, text.len, at, PCRE2_NO_UTF_CHECK,
                               atom->regex->match, NULL) >= 0;
    if (known)
        *known = matches ? 1 : -1;
    return matches;
}

/* --- searching --- */

static void read_spans(Regex *regex, const PCRE2_SIZE *offsets, size_t count)
{
    for (size_t i = 0; i <= regex->translation.groups; i++) {
        bool took_part = i < count && offsets[2 * i] != PCRE2_UNSET;
        regex->spans[i].start = took_part ? offsets[2 * i] : REGEX_NO_MATCH;
        regex->spans[i].end = took_part ? offsets[2 * i + 1] : REGEX_NO_MATCH;
    }
}

/* Gives up a search that advances more slowly than the NFA would. */
static int watch_progress(pcre2_callout_block *block, void *arg)
{
    Search *search = arg;

    if (ctx_check_cancel(search->ctx) != OK)
        return PCRE2_ERROR_CALLOUT;
    if (++search->callouts % CALLOUTS_PER_CLOCK)
        return 0;
    int64_t now_ns = clock_mono_ns();
    int64_t bytes = (int64_t)(block->start_match - search->start);
    if (search->started_ns == 0)
        search->started_ns = now_ns;
    return now_ns - search->started_ns > SEARCH_GRACE_NS + bytes * SEARCH_NS_PER_BYTE
               ? PCRE2_ERROR_MATCHLIMIT
               : 0;
}

/* Keeps the preferred one of the leftmost matches, and backtracks while there may be a better. */
static int watch_backtracking(pcre2_callout_block *block, void *arg)
{
    Search *search = arg;
    Regex *regex = search->regex;
    RegexSpan *best = &regex->spans[0];
    bool shortest = regex->translation.prefers_short;
    size_t end = block->current_position;

    if (ctx_charge(search->ctx, CALLOUT_WORK) != OK)
        return PCRE2_ERROR_CALLOUT;
    if (block->start_match > best->start)
        return PCRE2_ERROR_NOMATCH;
    if (block->callout_number != CALLOUT_END)
        return 0;
    if (best->end == REGEX_NO_MATCH || (shortest ? end < best->end : end > best->end)) {
        read_spans(regex, block->offset_vector, block->capture_top);
        *best = (RegexSpan){block->start_match, end};
    }
    return search->wants_spans && regex->translation.ambiguous &&
           (shortest || end < search->text.len);
}

static Status search_backtracking(Search *search)
{
    Regex *regex = search->regex;

    pcre2_set_match_limit(regex->context, UINT32_MAX);
    pcre2_set_callout(regex->context, watch_backtracking, search);
    int code = pcre2_match(regex->watched, (PCRE2_SPTR)search->text.ptr, search->text.len,
                           search->start, PCRE2_NO_UTF_CHECK, regex->match, regex->context);
    if (code >= 0 || code == PCRE2_ERROR_NOMATCH)
        return OK;
    if (code == PCRE2_ERROR_CALLOUT)
        return search->ctx->error.status;
    return error_raise(search->ctx, E_STATEMENT_TOO_COMPLEX,
                       "regular expression is too complex for its input");
}

/* Returns PCRE2's result code. */
static int search_jit(Search *search)
{
    Regex *regex = search->regex;
    size_t bytes = search->text.len - search->start;
    pcre2_code *code = regex->code;
    uint32_t limit = MATCH_LIMIT_MAX;

    if (code && bytes > SHORT_TEXT_BYTES) {
        if (regex->watched == NULL)
            regex->watched = compile_jit(
                regex, str_from(scope_printf(regex->scope, "(?C%d)(?:%.*s)", CALLOUT_START,
                                             (int)regex->pattern.len, regex->pattern.ptr)));
        code = regex->watched;
        limit = (uint32_t)MIN(limit, MATCH_LIMIT_TIMES_BYTES / bytes + 2);
        pcre2_set_callout(regex->context, watch_progress, search);
    }
    if (code == NULL)
        return PCRE2_ERROR_JIT_BADOPTION;
    pcre2_set_match_limit(regex->context, limit);
    return pcre2_jit_match(code, (PCRE2_SPTR)search->text.ptr, search->text.len, search->start,
                           PCRE2_NO_UTF_CHECK, regex->match, regex->context);
}

static Status search_nfa(const Search *search, size_t from, bool unanchored)
{
    Regex *regex = search->regex;
    RegexScan scan = {.text = search->text,
                      .from = from,
                      .to = search->text.len,
                      .unanchored = unanchored,
                      .shortest = regex->translation.prefers_short || !search->wants_spans};

    return regex_nfa_scan(search->ctx, regex->nfa,
                          (RegexPart){regex->translation.root, false, 1, 1}, &scan,
                          &regex->spans[0]);
}

/* Leaves a leftmost match in spans[0], or REGEX_NO_MATCH. */
static Status find_match(Search *search)
{
    Status st = OK;
    Regex *regex = search->regex;

    regex->spans[0] = (RegexSpan){REGEX_NO_MATCH, REGEX_NO_MATCH};
    if (search->text.ptr == NULL)
        search->text = STR("");
    TRY(ctx_charge(search->ctx, search->text.len - search->start));
    if (regex->translation.backreferences)
        return search_backtracking(search);
    int code = search_jit(search);
    if (code == PCRE2_ERROR_CALLOUT)
        return search->ctx->error.status;
    if (code >= 0)
        read_spans(regex, pcre2_get_ovector_pointer(regex->match), (size_t)code);
    search->by_nfa = code < 0 && code != PCRE2_ERROR_NOMATCH;
    if (search->by_nfa)
        TRY(search_nfa(search, search->start, true));
done:
    return st;
}

Status regex_test(Ctx *ctx, Regex *regex, Str text, bool *out)
{
    if (regex->required.len >= REQUIRED_BYTES_MIN && str_find(text, regex->required) == NULL) {
        *out = false;
        return ctx_charge(ctx, text.len);
    }
    Status st = find_match(&(Search){.ctx = ctx, .regex = regex, .text = text});

    *out = regex->spans[0].end != REGEX_NO_MATCH;
    return st;
}

Status regex_search(Ctx *ctx, Regex *regex, Str text, size_t start, const RegexSpan **out)
{
    Status st = OK;
    const RegexTranslation *translation = &regex->translation;
    Search search = {.ctx = ctx, .regex = regex, .text = text, .start = start, .wants_spans = true};

    TRY(find_match(&search));
    RegexSpan first = regex->spans[0];
    *out = first.end == REGEX_NO_MATCH ? NULL : regex->spans;
    if (*out == NULL || translation->backreferences)
        goto done;
    /* PostgreSQL may prefer another end than Perl; none is beyond the text. */
    if (!search.by_nfa && translation->ambiguous &&
        (translation->prefers_short || first.end < text.len))
        TRY(search_nfa(&search, first.start, false));
    if (translation->groups &&
        (translation->choices || search.by_nfa || first.end != regex->spans[0].end)) {
        scope_reset(regex->scratch);
        TRY(regex_dissect(ctx, regex->scratch, regex->nfa, search.text, translation->root,
                          regex->spans));
    }
done:
    return st;
}
